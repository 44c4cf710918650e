#include "node/query/ask.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/words.h"
#include "node/client/wait.h"
#include "node/query/serve.h"
#include "node/query/targets.h"
#include "node/space/rights.h"

enum target_state { ASKED, ANSWERED, NO_TARGET, NO_LINK, CROWDED, LATE, TOO_OLD };

static const char *const excuses[] = {
    [NO_LINK] = "has no link to this node",
    [CROWDED] = "has a link that is full",
    [LATE] = "did not answer in time",
    [TOO_OLD] = "runs a program that is too old for queries",
};

typedef struct query_target {
    sk_node_id id;
    enum target_state state;
    sk_buffer reply;
} query_target;

typedef struct asked_query {
    sk_wait wait;
    sk_list link;
    uint64_t number;
    bool any, partial;
    size_t count;
    query_target targets[SK_NODES_MAX];
} asked_query;

static uint64_t own_life(const sk_env *env)
{
    return env->identity.boot ^ env->identity.mark;
}

// ---- The reply ----

static bool has_found(const query_target *target)
{
    static const char *const nothing[] = {"-", "$-1\r", "*-1\r", "_\r", "*0\r", "%0\r", "~0\r", ":0\r"};
    for (size_t i = 0; i < sizeof nothing / sizeof *nothing; i++) {
        if (sk_text_begins(sk_buffer_slice(&target->reply), sk_slice_text(nothing[i]))) return false;
    }
    return target->state == ANSWERED;
}

// Only an old program does not pass by itself.
static const char *code_of(const query_target *target)
{
    return target->state == TOO_OLD ? "ERR" : "CLUSTERDOWN";
}

static void reply_entry(const query_target *target, sk_reply *reply)
{
    sk_reply_integer(reply, target->id);
    if (target->state == ANSWERED) sk_reply_ready(reply, sk_buffer_slice(&target->reply));
    else sk_reply_errorf(reply, "%s node %u %s", code_of(target), target->id, excuses[target->state]);
}

// True: some did not answer, and the error has been replied.
static bool reply_silent(const asked_query *query, sk_reply *reply)
{
    size_t count = 0;
    for (const query_target *target = query->targets; target < query->targets + query->count; target++) {
        if (!excuses[target->state]) continue;
        if (!count++) sk_buffer_printf(reply->out, "-%s ", code_of(target));
        sk_buffer_printf(reply->out, "node %u %s; ", target->id, excuses[target->state]);
    }
    if (count) sk_buffer_append_text(reply->out, "PARTIAL returns what the others say\r\n");
    return count > 0;
}

static enum sk_wait_result poll(sk_wait *wait, sk_reply *reply, bool late)
{
    asked_query *query = SK_CONTAINER(wait, asked_query, wait);
    size_t waiting = 0, count = 0;
    for (query_target *target = query->targets; target < query->targets + query->count; target++) {
        if (query->any && has_found(target)) {
            sk_reply_map(reply, 1);
            reply_entry(target, reply);
            return SK_WAIT_DONE;
        }
        if (late && target->state == ASKED) target->state = LATE;
        waiting += target->state == ASKED;
        count += target->state != NO_TARGET;
    }
    if (waiting) return SK_WAIT_ON;
    if (!count) {
        sk_reply_error(reply, "ERR no node fits the query: NODE LIST has the labels, and OWN needs an own space");
    } else if (query->partial || !reply_silent(query, reply)) {
        sk_reply_map(reply, count);
        for (const query_target *target = query->targets; target < query->targets + query->count; target++) {
            if (target->state != NO_TARGET) reply_entry(target, reply);
        }
    }
    return SK_WAIT_DONE;
}

static void close_query(sk_wait *wait)
{
    asked_query *query = SK_CONTAINER(wait, asked_query, wait);
    for (size_t i = 0; i < query->count; i++) sk_buffer_deinit(&query->targets[i].reply);
    sk_list_remove(&query->link);
    sk_free(query);
}

// ---- Asking ----

// False: the node has not exactly one own space, or the caller may not SELECT it, and that is its answer.
static bool choose_space(const sk_queries *queries, const sk_query *query, const sk_client *client,
                         query_target *target, char out[16])
{
    const sk_space_record *own = NULL;
    size_t count = query->own ? sk_query_own_spaces(&queries->router->spaces->cache.known, target->id, &own) : 1;
    if (count != 1) {
        sk_reply_errorf(&(sk_reply){.out = &target->reply}, "ERR OWN needs one own space, and node %u has %zu",
                        target->id, count);
        return false;
    }
    if (!own && !client->selected && client->bound == SK_SPACE_DEFAULT) (void)snprintf(out, 16, "default");
    else (void)snprintf(out, 16, "%u", own ? own->number : client->selected);
    sk_request select = {query->select, 2, (sk_slice[]){sk_slice_text("select"), sk_slice_text(out)}};
    return !own || sk_space_allows_request(queries->router->spaces->list[SK_SPACE_DEFAULT], client->caller, &select,
                                           &(sk_reply){.out = &target->reply, .resp = client->resp});
}

static enum target_state ask(sk_queries *queries, const sk_query *query, const sk_client *client, query_target *target,
                             size_t reply_max)
{
    const sk_env *env = queries->env;
    const sk_peer *peer = sk_members_peer(queries->members, target->id);
    if (peer && !peer->linked) return NO_LINK;
    if (peer && peer->feature_level < SK_LEVEL_3) return TOO_OLD;
    if (peer && peer->queue.waiting > env->config.peer_output_max / 2) return CROWDED;
    char space[16];
    if (!choose_space(queries, query, client, target, space)) return ANSWERED;
    const uint64_t numbers[] = {own_life(env), queries->number,     query->timeout_ms,
                                client->resp,  client->caller.user, client->all->users->table.version,
                                reply_max};
    sk_buffer frame = {0};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(&frame, numbers[i]);
    sk_write_sized(&frame, sk_slice_text(query->labels));
    sk_write_sized(&frame, sk_slice_text(space));
    sk_command_encode(&frame, query->request.argc, query->request.argv);
    if (peer) sk_peer_queue(queries->members, peer->id, SK_FRAME_ASK, SK_QUERY_STREAM, sk_buffer_slice(&frame), false);
    else sk_query_on_ask(queries, target->id, sk_buffer_slice(&frame));
    sk_buffer_deinit(&frame);
    return ASKED;
}

void sk_query_begin(sk_queries *queries, const sk_query *query, sk_client *client, uint64_t slot)
{
    static const sk_wait_ops ops = {.poll = poll, .close = close_query};
    const sk_members *members = queries->members;
    asked_query *asked = sk_alloc(sizeof *asked);
    *asked = (asked_query){
        .wait.memory = sizeof *asked, .number = ++queries->number, .any = query->any, .partial = query->partial};
    for (const sk_member_record *member = members->list; member < members->list + members->count; member++) {
        if (sk_query_is_for(queries, query, member)) asked->targets[asked->count++].id = member->id;
    }
    // Equal shares, so that the whole is within the bound of one reply.
    for (size_t i = 0; i < asked->count; i++)
        asked->targets[i].state =
            ask(queries, query, client, &asked->targets[i], queries->env->config.reply_size_max / asked->count);
    sk_list_push_back(&queries->asked, &asked->link);
    sk_wait_init(&asked->wait, &ops, SK_WAIT_TOLD, queries->env->now + query->timeout_ms * SK_MS);
    sk_wait_begin(&asked->wait, client, slot);
}

// ---- Answers ----

static void settle(asked_query *query, sk_node_id id, enum target_state state, sk_slice reply)
{
    for (query_target *target = query->targets; target < query->targets + query->count; target++) {
        if (target->id != id || target->state != ASKED) continue;
        target->state = state;
        sk_buffer_append_slice(&target->reply, reply);
        query->wait.memory += target->reply.capacity;
        sk_wait_look(&query->wait);
    }
}

void sk_query_on_tell(sk_queries *queries, sk_node_id from, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t life = sk_read_varint(&reader), number = sk_read_varint(&reader);
    sk_slice reply = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (reader.bad || life != own_life(queries->env)) return;
    for (sk_list *at = queries->asked.next; at != &queries->asked; at = at->next) {
        asked_query *query = SK_CONTAINER(at, asked_query, link);
        if (query->number != number) continue;
        settle(query, from, reply.size ? ANSWERED : NO_TARGET, reply);
        return;
    }
}

void sk_query_lose(sk_queries *queries, sk_node_id id)
{
    for (sk_list *at = queries->asked.next; at != &queries->asked; at = at->next)
        settle(SK_CONTAINER(at, asked_query, link), id, NO_LINK, (sk_slice){0});
}

void sk_queries_turn(sk_queries *queries)
{
    sk_buffer told = {0};
    while (sk_queries_serve(queries, &told))
        sk_query_on_tell(queries, queries->env->identity.node, sk_buffer_slice(&told));
    sk_buffer_deinit(&told);
}
