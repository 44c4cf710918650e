// A new dialect. Each line is the name of a counter in the default space; the answer is a line with its next value.
#ifndef SK_TEST_EXTEND_DIALECT_H
#define SK_TEST_EXTEND_DIALECT_H

#include "base/alloc.h"
#include "node/client/dialect.h"
#include "node/client/wait.h"
#include "node/engine/engine.h"

// Its room: the node calls tally_turn after the engines' turn.
typedef struct tally {
    sk_spaces *spaces;
    sk_list resolved;
} tally;

// Apart from the client, since it may outlive the connection.
typedef struct tally_request {
    sk_future future;
    sk_client *client;
} tally_request;

typedef struct tally_state {
    tally *room;
    tally_request *open;
} tally_state;

static void tally_open(sk_client *client, void *room)
{
    ((tally_state *)sk_client_state(client))->room = room;
}

static size_t tally_receive(sk_client *client, sk_slice input)
{
    tally_state *state = sk_client_state(client);
    const uint8_t *end = input.size && !state->open ? memchr(input.data, '\n', input.size) : NULL;
    size_t used = end ? (size_t)(end - input.data) + 1 : 0;
    if (end) {
        state->open = sk_alloc_zeroed(sizeof *state->open);
        *state->open =
            (tally_request){.future = {.resolved = &state->room->resolved, .caller = client->caller}, .client = client};
        sk_buffer command = {0};
        sk_command_encode(&command, 2, (sk_slice[]){sk_slice_text("INCR"), sk_slice_make(input.data, used - 1)});
        sk_engine_submit_future(sk_engine_of(state->room->spaces->list[SK_SPACE_DEFAULT]), &state->open->future, 2,
                                sk_buffer_slice(&command));
        sk_buffer_deinit(&command);
    }
    client->stalled = state->open != NULL;
    client->input_left = input.size - used;
    sk_client_memory_count(client);
    return used;
}

static void tally_turn(tally *room)
{
    while (!sk_list_empty(&room->resolved)) {
        tally_request *request = SK_CONTAINER(room->resolved.next, tally_request, future.link);
        sk_list_remove(&request->future.link);
        if (request->client) {
            const sk_buffer *reply = &request->future.reply; // ":7\r\n"
            sk_client_push(request->client, sk_buffer_part(reply, 1, reply->size - 1));
            ((tally_state *)sk_client_state(request->client))->open = NULL;
            request->client->resume = true;
        }
        sk_buffer_deinit(&request->future.reply);
        sk_free(request);
    }
}

static size_t tally_memory(const sk_client *client)
{
    return ((const tally_state *)sk_client_state(client))->open ? sizeof(tally_request) : 0;
}

static void tally_farewell(sk_client *client, const char *why)
{
    sk_buffer_printf(&client->out, "bye: %s\n", why);
}

static void tally_turn_away(sk_buffer *out, enum sk_turned_away reason, const char *why)
{
    sk_buffer_printf(out, "no: %s\n", why);
}

static void tally_close(sk_client *client)
{
    tally_request *open = ((tally_state *)sk_client_state(client))->open;
    if (open) open->client = NULL;
}

static const sk_dialect tally_dialect = {
    .state_size = sizeof(tally_state),
    .open = tally_open,
    .receive = tally_receive,
    .memory = tally_memory,
    .farewell = tally_farewell,
    .turn_away = tally_turn_away,
    .close = tally_close,
};

#endif
