#include "node/client/client.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "node/client/client_memory.h"
#include "node/client/share.h"
#include "node/command/command.h"
#include "node/router/route.h"
#include "node/state.h"

typedef struct slot {
    sk_buffer reply;           // only when it is finished before those in front of it
    const sk_command *command; // NULL: none ran
    sk_ns since;
    bool done, silent;
    bool placed; // a read behind writes
} slot;

enum {
    OUTPUT_SOFT_MAX = 1024 * 1024, // unread replies above this: its input waits
    OUTPUT_KEPT = 16 * 1024,
    REPLY_BYTES_OF_UNIT = 64, // of the node's own commands, which write their replies piece by piece
    QUICK_ARGUMENTS_MAX = 16,
    SLOW_TOGETHER_MAX = 16, // reads that may cost much, of one client, under way at once
    PLACED_AT_FIRST = 16,   // quick reads behind writes: as many more as turn out to be cheap
    PLACED_COST_MAX = 16,   // units of one that is
    HEAVY_MIN = 64 * 1024,  // bytes that a write costs every node beyond its own: one at a time of each client
};

static const char no_room_reply[] =
    "-CLUSTERDOWN too many requests wait for this space's leader: certainly not applied, try again\r\n";

// ---- Life ----

sk_client *sk_node_client_open(sk_node *node, void *handle, const char *address)
{
    if (node->client_count >= node->config.clients_max || node->stopping) {
        node->rejected++;
        return NULL;
    }
    sk_client *client = sk_alloc_zeroed(sizeof *client);
    client->node = node;
    client->handle = handle;
    client->id = node->next_client_id++;
    snprintf(client->address, sizeof client->address, "%s", address);
    client->opened = client->active = node->now;
    client->resp = 2;
    client->slot_first = 1;
    client->placed_max = PLACED_AT_FIRST;
    sk_resp_limits limits = {.inline_size_max = 64 * 1024,
                             .bulk_size_max = node->config.request_size_max,
                             .argument_max = 1024 * 1024,
                             .request_size_max = node->config.request_size_max};
    sk_resp_parser_init(&client->parser, &limits);
    sk_ring_init(&client->slots, sizeof(slot));
    sk_list_init(&client->dirty);
    sk_list_init(&client->working);
    sk_list_init(&client->blocked);
    sk_share_init(&client->share);
    sk_list_push_back(&node->clients, &client->link);
    node->client_count++;
    node->connections++;
    sk_client_memory_count(client);
    return client;
}

void sk_client_free(sk_client *client)
{
    sk_client_memory_forget(client);
    sk_wait_end(client);
    for (int kind = 0; kind < SK_GATES; kind++) sk_client_set_gate(client, (enum sk_gate_kind)kind, NULL);
    for (size_t i = 0; i < client->slots.count; i++) sk_buffer_deinit(&((slot *)sk_ring_at(&client->slots, i))->reply);
    sk_ring_deinit(&client->slots);
    sk_share_deinit(&client->share);
    sk_resp_parser_deinit(&client->parser);
    sk_buffer_deinit(&client->out);
    sk_buffer_deinit(&client->pushes);
    sk_list_remove(&client->link);
    sk_list_remove(&client->dirty);
    sk_list_remove(&client->working);
    sk_list_remove(&client->blocked);
    client->node->client_count--;
    sk_free(client);
}

// The handle is gone (or given up): what is under way ends on its own, what only runs for this client ends now.
static void orphan(sk_client *client)
{
    client->handle = NULL;
    sk_client_memory_forget(client);
    sk_list_remove(&client->blocked);
    sk_list_remove(&client->dirty);
    bool waits = client->wait, queued = client->share.queue.count;
    uint64_t slot = waits ? client->wait->slot : 0;
    sk_wait_end(client);
    sk_list_remove(&client->working);
    sk_buffer_deinit(&client->out);
    client->reply_in = &client->out; // none is being made
    client->reply_from = 0;
    sk_buffer_deinit(&client->pushes);
    if (client->slots.count == 0) sk_client_free(client);
    // The last of these frees it.
    else if (waits) sk_client_complete(client, slot);
    if (queued) sk_share_drop(client);
}

void sk_node_client_gone(sk_node *node, sk_client *client)
{
    SK_ASSERT(client->node == node && client->handle);
    orphan(client);
}

void sk_client_touch(sk_client *client)
{
    if (client->handle && sk_list_empty(&client->dirty)) sk_list_push_back(&client->node->dirty, &client->dirty);
}

void sk_client_close(sk_client *client)
{
    client->closing = true;
    sk_client_touch(client);
}

bool sk_client_idle(const sk_client *client)
{
    return client->slots.count == 0;
}

// ---- Slots ----

static slot *slot_at(const sk_client *client, uint64_t number)
{
    SK_ASSERT(number >= client->slot_first && number - client->slot_first < client->slots.count);
    return sk_ring_at(&client->slots, (size_t)(number - client->slot_first));
}

static uint64_t open_slot(sk_client *client, const sk_command *command)
{
    bool silent = client->reply_mode == SK_REPLY_OFF || client->reply_mode == SK_REPLY_SKIP;
    if (client->reply_mode == SK_REPLY_SKIP) client->reply_mode = SK_REPLY_ON;
    *(slot *)sk_ring_push(&client->slots) = (slot){.command = command, .since = client->node->now, .silent = silent};
    return client->slot_first + client->slots.count - 1;
}

bool sk_client_hears(const sk_client *client, uint64_t number)
{
    return client->handle && !client->flooded && !slot_at(client, number)->silent;
}

bool sk_client_is_behind(const sk_client *client)
{
    return client->out.size + client->held > OUTPUT_SOFT_MAX;
}

void sk_client_learn_cost(sk_client *client, uint64_t units)
{
    if (units > PLACED_COST_MAX) client->placed_max = 1;
    else if (client->placed_max < client->node->config.client_pending_max) client->placed_max++;
}

void sk_client_reply_too_large(const sk_client *client, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = client->resp};
    sk_reply_errorf(
        &reply,
        "ERR the reply would be larger than %zu bytes, as much as this node makes at once: ask for less at a time",
        client->node->config.reply_size_max);
}

sk_buffer *sk_client_reply_at(sk_client *client, uint64_t number)
{
    slot *at = slot_at(client, number);
    SK_ASSERT(!at->done);
    // Looked at before each reply and not only at the end of the turn: one turn may answer a thousand requests for a
    // large value.
    if (client->out.size + client->held > client->node->config.client_output_max) client->flooded = true;
    if (at->silent || client->flooded || !client->handle) {
        sk_buffer_reset(&client->node->silent, OUTPUT_KEPT);
        client->reply_in = &client->node->silent;
        client->reply_from = 0;
        return &client->node->silent;
    }
    sk_buffer *reply = number == client->slot_first ? &client->out : &at->reply;
    client->reply_in = reply;
    client->reply_from = reply->size;
    client->writing |= reply == &client->out;
    return reply;
}

// What the reply that has just been made says for the statistics.
static void count(const sk_client *client, const slot *at)
{
    sk_node *node = client->node;
    const sk_buffer *in = client->reply_in;
    size_t from = client->reply_from;
    size_t size = in->size > from ? in->size - from : 0;
    bool failed = size && in->data[from] == '-';
    if (failed) sk_statistics_error(&node->statistics, sk_buffer_part(in, from, size));
    if (in != &node->silent) node->statistics.total.output_bytes += size;
    if (!at->command) return;
    sk_ns took = node->now - at->since;
    sk_statistics_called(&node->statistics, at->command, took, failed);
    if (took >= node->slow_log.slower_than) sk_slow_log_add(&node->slow_log, at->command, node->now, took, client);
}

// A reply has come to its end: what waited for that leaves before the next.
static void land_pushes(sk_client *client)
{
    client->writing = false;
    sk_buffer_append_slice(&client->out, sk_buffer_slice(&client->pushes));
    sk_buffer_deinit(&client->pushes);
}

// Room again for input that waits?
static void reconsider(sk_client *client)
{
    if (!client->stalled || client->draining) return;
    bool half =
        !client->exclusive && client->ordered && client->slots.count < client->node->config.client_pending_max / 2;
    if (client->slots.count && !(half && client->slots.count + 1 < client->stalled_at)) return;
    client->resume = true;
    sk_client_touch(client);
}

void sk_client_complete(sk_client *client, uint64_t number)
{
    slot *at = slot_at(client, number);
    at->done = true;
    count(client, at);
    client->placed -= at->placed;
    client->held += at->reply.size;
    while (client->slots.count) {
        slot *first = sk_ring_at(&client->slots, 0);
        if (!first->done) break;
        SK_ASSERT(first->reply.size == 0);
        sk_buffer_deinit(&first->reply);
        sk_ring_pop_front(&client->slots, 1);
        client->slot_first++;
        if (client->writing) land_pushes(client);
        if (!client->slots.count) break;
        slot *next = sk_ring_at(&client->slots, 0);
        if (client->handle) sk_buffer_append_slice(&client->out, sk_buffer_slice(&next->reply));
        if (next->done) client->held -= next->reply.size;
        sk_buffer_clear(&next->reply);
    }
    if (!client->handle) {
        if (!client->slots.count) sk_client_free(client);
        return;
    }
    if (!client->slots.count) {
        client->ordered = client->exclusive = false;
        client->tries = 0;
    }
    sk_client_memory_count(client);
    sk_client_touch(client);
    reconsider(client);
}

void sk_client_waited(sk_client *client, uint64_t number)
{
    slot_at(client, number)->since = client->node->now;
}

void sk_client_answer(sk_client *client, uint64_t number, sk_slice reply)
{
    sk_gate *gate = client->gates[SK_GATE_TRANSACTION];
    sk_buffer *out = sk_client_reply_at(client, number);
    if (gate) gate->ops->answer(gate, client, reply, &(sk_reply){.out = out, .resp = client->resp});
    else sk_buffer_append_slice(out, reply);
    sk_client_complete(client, number);
}

void sk_client_set_gate(sk_client *client, enum sk_gate_kind kind, sk_gate *gate)
{
    sk_gate *before = client->gates[kind];
    client->gates[kind] = gate;
    if (before) before->ops->close(before);
}

// ---- Requests ----

static void error_reply(sk_client *client, const char *text)
{
    uint64_t number = open_slot(client, NULL);
    sk_reply reply = {.out = sk_client_reply_at(client, number), .resp = client->resp};
    sk_reply_error(&reply, text);
    sk_client_complete(client, number);
}

// The error in `refusal` to this command (NULL: there is none of that name), unless something exclusive is under way:
// then false, it must wait.
static bool refuse(sk_client *client, const sk_command *command, const sk_buffer *refusal)
{
    if (client->exclusive) return false;
    if (command) sk_statistics_rejected(&client->node->statistics, command);
    sk_client_answer(client, open_slot(client, NULL), sk_buffer_slice(refusal));
    return true;
}

// No room for the next request: it waits, as long as any request may, and then has its answer too.
static bool no_room(sk_client *client, const sk_command *command)
{
    sk_node *node = client->node;
    if (!client->blocked_since) client->blocked_since = node->now;
    if (node->now - client->blocked_since < node->config.request_timeout) {
        if (sk_list_empty(&client->blocked)) sk_list_push_back(&node->blocked, &client->blocked);
        return false;
    }
    client->blocked_since = 0;
    sk_statistics_rejected(&node->statistics, command);
    sk_client_answer(client, open_slot(client, NULL), sk_slice_text(no_room_reply));
    return true;
}

// Its space is not open here yet.
static bool park(sk_client *client, const sk_command *command, size_t argc, const sk_slice *argv)
{
    if (client->slots.count) return false;
    sk_buffer bytes = {0};
    sk_command_encode(&bytes, argc, argv);
    bool write = command->flags & SK_COMMAND_WRITE;
    sk_route_park(client, open_slot(client, command), client->resp, write, sk_buffer_slice(&bytes), 0,
                  client->node->now + client->node->config.request_timeout);
    sk_buffer_deinit(&bytes);
    return true;
}

static void read_by_mode(sk_space *space, sk_client *client, uint64_t number, size_t argc, const sk_slice *argv)
{
    enum sk_reads_mode mode = client->read_mode ? client->read_mode : space->read_mode;
    if (mode == SK_READS_LINEARIZABLE) sk_reads_add(space, client, number, client->resp, argc, argv);
    else sk_local_reads_add(space, client, number, client->resp, argc, argv, mode == SK_READS_SESSION);
}

static bool is_heavy(const sk_space *space, const sk_command *command, size_t argc, const sk_slice *argv)
{
    return space->kind->weight && space->kind->weight(space->machine, command, argc, argv) >= HEAVY_MIN;
}

// A request for a space: false when the input must wait.
static bool data_request(sk_client *client, const sk_command *command, size_t argc, const sk_slice *argv)
{
    sk_node *node = client->node;
    sk_buffer *refusal = &node->scratch;
    sk_route route;
    switch (sk_route_find(client, command, argc, argv, &route, &(sk_reply){.out = refusal, .resp = client->resp})) {
    case SK_ROUTE_GO: break;
    case SK_ROUTE_WAIT: return park(client, command, argc, argv);
    case SK_ROUTE_REFUSED: return refuse(client, command, refusal);
    }
    sk_space *space = route.space;
    bool write = command->flags & SK_COMMAND_WRITE;
    bool sliced = command->flags & SK_COMMAND_SLICED;
    bool quick = (command->flags & SK_COMMAND_FAST) && argc <= QUICK_ARGUMENTS_MAX;
    bool busy = client->slots.count > 0;
    if (busy && (client->exclusive || space->id != client->space || sliced)) return false;
    if (busy && write && !client->ordered) return false;
    bool placed = busy && !write && client->ordered;
    if (placed && (!quick || client->placed >= client->placed_max)) return false;
    if (!write && !quick && client->slots.count >= SLOW_TOGETHER_MAX) return false;
    if (busy && write && is_heavy(space, command, argc, route.argv)) return false;
    bool ordered = write || placed;
    if (ordered ? sk_origin_full(space) : sk_reads_full(space)) return no_room(client, command);
    client->blocked_since = 0;
    client->space = space->id;
    client->ordered = ordered;
    client->exclusive = sliced;
    client->last_command = command;
    if (space->protocol->mergeable) sk_seen_spaces_add(&client->seen, space->id);
    else if (write) client->written = space->id;
    uint64_t number = open_slot(client, command);
    slot_at(client, number)->placed = placed;
    client->placed += placed;
    if (ordered) sk_origin_submit(space, client, number, client->resp, !write, argc, route.argv);
    else read_by_mode(space, client, number, argc, route.argv);
    return true;
}

static void node_request(sk_client *client, const sk_node_command *command, size_t argc, const sk_slice *argv)
{
    sk_node *node = client->node;
    client->last_command = &command->row;
    uint64_t number = open_slot(client, &command->row);
    sk_node_call call = {.node = node,
                         .client = client,
                         .argc = argc,
                         .argv = argv,
                         .slot = number,
                         .reply = {.out = sk_client_reply_at(client, number), .resp = client->resp}};
    size_t size = call.reply.out->size;
    command->run(&call);
    slot_at(client, number)->command = call.rejected ? NULL : client->last_command; // of a container the subcommand
    if (call.rejected) sk_statistics_rejected(&node->statistics, client->last_command);
    if (call.reply.out->size > size) sk_share_take(client, (call.reply.out->size - size) / REPLY_BYTES_OF_UNIT);
    if (call.deferred || client->wait) {
        client->exclusive = true;
        client->writing = false;
        return;
    }
    sk_client_complete(client, number);
}

// True: one of its gates has answered it.
static bool is_kept(sk_client *client, const sk_request *request, sk_reply *reply)
{
    for (size_t i = 0; i < SK_GATES; i++) {
        sk_gate *gate = client->gates[i];
        if (gate && gate->ops->keeps(gate, client, request, reply)) return true;
    }
    return false;
}

// False when it must wait for what is under way.
static bool request(sk_client *client, size_t argc, const sk_slice *argv)
{
    if (client->exclusive || client->slots.count >= client->node->config.client_pending_max) return false;
    const sk_command *row = sk_command_find(argv[0]);
    const sk_node_command *own = row ? NULL : sk_node_command_find(argv[0]);
    if (own && client->slots.count) return false;
    sk_buffer *refusal = &client->node->scratch;
    sk_buffer_clear(refusal);
    sk_reply reply = {.out = refusal, .resp = client->resp};
    sk_request asked = {.argc = argc, .argv = argv};
    if (!own) asked.command = sk_command_select_in(row, argc, argv, &reply);
    else if (sk_command_arity_ok(&own->row, argc)) asked.command = &own->row;
    else sk_command_reply_arity(&reply, &own->row);
    size_t wrong = refusal->size;
    if (is_kept(client, &asked, &reply)) {
        sk_buffer_consume(refusal, wrong);
        return refuse(client, NULL, refusal);
    }
    if (!asked.command) return refuse(client, own ? &own->row : sk_row_of_request(argc, argv), refusal);
    if (!own) return data_request(client, asked.command, argc, argv);
    node_request(client, own, argc, argv);
    return true;
}

size_t sk_node_client_receive(sk_node *node, sk_client *client, sk_slice input)
{
    SK_ASSERT(client->node == node && client->handle);
    client->stalled = false;
    client->active = node->now;
    size_t consumed = 0;
    while (!client->closing && consumed < input.size) {
        if (client->out.size > OUTPUT_SOFT_MAX || node->stopping) {
            client->stalled = true;
            break;
        }
        if (!sk_share_is_left(client)) { // goes on in the next turn
            client->stalled = client->resume = true;
            sk_client_touch(client);
            break;
        }
        size_t used = 0;
        sk_resp_verdict verdict =
            sk_resp_parse(&client->parser, sk_slice_make(input.data + consumed, input.size - consumed), &used);
        if (verdict == SK_RESP_MORE) break;
        if (verdict == SK_RESP_ERROR) {
            if (client->slots.count) {
                client->stalled = true;
                break;
            }
            error_reply(client, client->parser.error);
            consumed = input.size;
            sk_client_close(client);
            break;
        }
        if (client->parser.argc && sk_resp_is_http(client->parser.argv[0])) {
            char shown[SK_ADDRESS_SIZE_MAX];
            sk_log(node->sink, SK_LOG_WARN, "msg=\"HTTP on the RESP port: closed\" client=%s",
                   sk_log_escape(shown, sizeof shown, sk_slice_text(client->address)));
            consumed = input.size;
            sk_client_close(client);
            break;
        }
        if (client->parser.argc && !request(client, client->parser.argc, client->parser.argv)) {
            client->stalled = true;
            client->stalled_at = client->slots.count;
            break;
        }
        consumed += used;
        sk_share_take(client, 1 + used / SK_WORK_BYTES);
    }
    client->input_left = input.size - consumed;
    node->statistics.total.input_bytes += consumed;
    sk_client_memory_count(client);
    return consumed;
}

// ---- End of turn ----

static bool has_room(const sk_node *node)
{
    for (size_t i = 0; i < node->space_count; i++) {
        if (sk_origin_full(node->spaces[i]) || sk_reads_full(node->spaces[i])) return false;
    }
    return true;
}

// When there is room again, all; those who have waited long enough, for their answer, in any case.
static void wake_blocked(sk_node *node)
{
    if (sk_list_empty(&node->blocked)) return;
    bool all = has_room(node);
    sk_list *at = node->blocked.next;
    while (at != &node->blocked) {
        sk_client *client = SK_CONTAINER(at, sk_client, blocked);
        at = at->next;
        if (!all && node->now - client->blocked_since < node->config.request_timeout) continue;
        sk_list_remove(&client->blocked);
        client->resume = true;
        sk_client_touch(client);
    }
}

static void hang_up(sk_client *client)
{
    sk_node *node = client->node;
    node->host->ops->client_close(node->host, client->handle, &client->out);
    client->out = (sk_buffer){0};
    orphan(client);
}

void sk_client_evict(sk_client *client)
{
    sk_node *node = client->node;
    sk_log(
        node->sink, SK_LOG_WARN,
        "msg=\"client closed: clients hold too much memory together, and it holds most\" client=%s bytes=%zu limit=%zu",
        client->address, client->memory, node->config.clients_memory_max);
    bool hears = !client->out.size; // else it has not read what it was told before
    sk_buffer_deinit(&client->out);
    sk_reply reply = {.out = &client->out, .resp = client->resp};
    if (hears)
        sk_reply_errorf(
            &reply,
            "ERR clients of this node hold more than clients-memory-max (%zu bytes) together, and this one holds most: "
            "send smaller requests, or fewer at once",
            node->config.clients_memory_max);
    hang_up(client);
}

static void flush(sk_client *client)
{
    sk_node *node = client->node;
    if (client->out.size && !client->draining && !client->flooded) {
        node->host->ops->client_output(node->host, client->handle, &client->out);
        client->draining = client->out.size > 0;
        if (!client->draining) sk_buffer_reset(&client->out, OUTPUT_KEPT);
    }
    if (client->flooded || client->out.size > node->config.client_output_max) {
        sk_log(node->sink, SK_LOG_WARN,
               "msg=\"client closed: it does not read its replies\" client=%s bytes=%zu limit=%zu", client->address,
               client->out.size + client->held, node->config.client_output_max);
        sk_buffer_deinit(&client->out);
        hang_up(client);
        return;
    }
    // Closed by another (CLIENT KILL): what runs for this client alone need not come to its end.
    if (client->closing && (!client->slots.count || client->wait)) {
        hang_up(client);
        return;
    }
    if (client->stalled && !client->draining) reconsider(client);
    if (client->resume) {
        client->resume = false;
        node->host->ops->client_resume(node->host, client->handle);
    }
}

void sk_clients_flush(sk_node *node)
{
    wake_blocked(node);
    while (!sk_list_empty(&node->dirty)) {
        sk_client *client = SK_CONTAINER(node->dirty.next, sk_client, dirty);
        flush(client);
        // Closing frees it; else reconsidering may have put it there again, and nothing is left to do.
        if (!sk_list_empty(&node->dirty) && node->dirty.next == &client->dirty) sk_list_remove(&client->dirty);
    }
}

void sk_node_client_drained(sk_node *node, sk_client *client)
{
    SK_ASSERT(client->handle && client->out.size == 0);
    client->draining = false;
    sk_buffer_reset(&client->out, OUTPUT_KEPT);
    sk_client_memory_count(client);
    if (client->stalled || client->closing) sk_client_touch(client);
    (void)node;
}

sk_ns sk_clients_deadline(const sk_node *node)
{
    sk_ns at = sk_waits_deadline(node);
    for (const sk_list *link = node->working.next; link != &node->working; link = link->next) {
        const sk_wait *wait = SK_CONTAINER(link, sk_client, working)->wait;
        sk_ns wanted = wait ? wait->deadline : 0;
        if (wanted < at) at = wanted;
    }
    for (const sk_list *link = node->blocked.next; link != &node->blocked; link = link->next) {
        const sk_client *client = SK_CONTAINER(link, sk_client, blocked);
        sk_ns answer_at = client->blocked_since + node->config.request_timeout;
        if (answer_at < at) at = answer_at;
    }
    return at;
}
