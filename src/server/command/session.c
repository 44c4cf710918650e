// SESSION: a session that moves from one node to another (command/token.h, docs/programming/crdt-and-causal.md).
#include "server/command/family.h"

#include "base/alloc.h"
#include "base/level.h"
#include "node/client/wait.h"
#include "server/command/token.h"
#include "node/engine/durability.h"
#include "node/space/note_use.h"
#include "resp/number.h"

typedef struct session_wait {
    sk_wait wait;
    sk_node *node;
    sk_token token;
    bool captured; // TOKEN: it is filled in
} session_wait;

static void close_wait(sk_wait *wait)
{
    session_wait *session = SK_CONTAINER(wait, session_wait, wait);
    sk_token_deinit(&session->token);
    sk_free(session);
}

// Answered in this turn if it can be, else later.
static session_wait *begin(sk_node_call *call, const sk_wait_ops *ops, sk_ns time)
{
    session_wait *session = sk_alloc_zeroed(sizeof *session);
    session->node = call->node;
    sk_wait_init(&session->wait, ops, SK_WAIT_TURNS, call->node->env.now + time);
    sk_wait_begin(&session->wait, call->client, call->slot);
    return session;
}

// Of a mergeable space's replica. Within one life its state only grows.
static sk_actor life_of(const sk_space *space)
{
    return sk_actor_make(space->env->identity.node, space->protocol->status(space->replica).epoch);
}

// ---- TOKEN ----

// Has this node applied all the writes that it has answered?
static bool has_own_writes(const sk_space *space)
{
    uint64_t applied = sk_dedup_last(&space->dedup, space->env->identity.node, sk_space_own_life(space));
    return !space->status.remote && applied >= sk_pending_session_needs(&sk_engine_of(space)->pending);
}

// Captures what the spaces show now. False: some of that is only logged at the end of the turn.
static bool capture(sk_node *node, sk_token *token)
{
    for (size_t i = 0; i < token->count; i++) {
        const sk_space *space = sk_spaces_find(&node->spaces, token->parts[i].space);
        if (!space || space->closing) continue;
        if (space->protocol->token == SK_TOKEN_POSITION ? !has_own_writes(space)
                                                        : space->protocol->deadline(space->replica) == 0)
            return false;
    }
    size_t kept = 0;
    for (size_t i = 0; i < token->count; i++) {
        const sk_space *space = sk_spaces_find(&node->spaces, token->parts[i].space);
        if (!space || space->closing) continue; // dropped
        sk_token_part *part = &token->parts[kept++];
        part->space = space->id;
        if (space->protocol->token == SK_TOKEN_POSITION) {
            if (space->applied) sk_vector_raise(&part->seen, sk_actor_make(1, space->applied_epoch), space->applied);
            continue;
        }
        part->number = space->protocol->status(space->replica).last;
        // While a peer's state is partly merged, reads may show more than the version vector covers, unless the space
        // is loading.
        if (space->status.loading) sk_vector_copy(&part->seen, space->machine->mergeable->seen(space->machine));
        else space->machine->mergeable->shown(space->machine, &part->seen);
        bool counted = sk_vector_covers(space->machine->mergeable->seen(space->machine), &part->seen);
        if (!counted && node->env.level >= SK_LEVEL_6) part->giver = life_of(space);
    }
    token->count = kept;
    return true;
}

static enum sk_wait_result poll_token(sk_wait *wait, sk_reply *reply, bool late)
{
    session_wait *session = SK_CONTAINER(wait, session_wait, wait);
    sk_node *node = session->node;
    sk_token *token = &session->token;
    if (!session->captured) session->captured = capture(node, token);
    bool durable = session->captured;
    for (size_t i = 0; durable && i < token->count; i++) {
        sk_space *space = sk_spaces_find(&node->spaces, token->parts[i].space);
        durable = !space || sk_engine_is_durable(sk_engine_of(space), token->parts[i].number);
        if (!durable) sk_engine_ask_sync(sk_engine_of(space));
    }
    if (!durable) {
        if (!late) return SK_WAIT_ON;
        sk_reply_error(reply, "TRYAGAIN this node's disk does not yet hold everything this session has seen");
        return SK_WAIT_DONE;
    }
    sk_buffer text = {0};
    sk_token_write(node, token, &text);
    sk_reply_bulk(reply, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return SK_WAIT_DONE;
}

static const sk_wait_ops token_ops = {.poll = poll_token, .close = close_wait};

void sk_node_run_session_token(sk_node_call *call)
{
    const sk_used_spaces *seen = &call->client->used;
    if (seen->more) {
        sk_reply_errorf(
            &call->reply,
            "ERR a token covers at most %d spaces, and this connection has used more: use one connection per space",
            SK_USED_SPACES_MAX);
        return;
    }
    for (uint32_t i = 0; i < seen->count; i++) {
        const sk_space *space = sk_spaces_find(&call->node->spaces, seen->list[i]);
        if (!space || !space->status.remote) continue;
        sk_reply_errorf(&call->reply, "ERR this node has no copy of space '%s', and cannot make a token for it",
                        space->name);
        return;
    }
    sk_token *token = &begin(call, &token_ops, call->node->env.config.request_timeout)->token;
    token->count = seen->count;
    for (uint32_t i = 0; i < seen->count; i++) token->parts[i].space = seen->list[i];
}

// ---- USE ----

// K09. A later epoch has whatever has survived of the token's. Without a copy, reads go to the primary.
static bool has_reached(const sk_space *space, const sk_vector *seen)
{
    if (!seen->count) return true;
    uint64_t epoch = sk_actor_life(seen->list[0].actor);
    if (space->status.remote) return space->status.epoch >= epoch;
    return space->applied_epoch > epoch || (space->applied_epoch == epoch && space->applied >= seen->list[0].counter);
}

static bool is_here(sk_node *node, const sk_token_part *part)
{
    if (sk_catalogue_has_dropped(&node->spaces.cache.known, part->space)) return true;
    const sk_space *space = sk_spaces_find(&node->spaces, part->space);
    if (space && space->protocol->token == SK_TOKEN_POSITION) return has_reached(space, &part->seen);
    if (!space || space->closing || !space->machine->mergeable || space->status.loading) return false;
    if (part->giver == life_of(space)) return true;
    return sk_vector_covers(space->machine->mergeable->seen(space->machine), &part->seen);
}

static enum sk_wait_result poll_use(sk_wait *wait, sk_reply *reply, bool late)
{
    session_wait *session = SK_CONTAINER(wait, session_wait, wait);
    const sk_token *token = &session->token;
    bool here = true;
    for (size_t i = 0; i < token->count; i++) here &= is_here(session->node, &token->parts[i]);
    if (!here && !late) return SK_WAIT_ON;
    if (here) {
        for (size_t i = 0; i < token->count; i++) {
            const sk_space *space = sk_spaces_find(&session->node->spaces, token->parts[i].space);
            if (space) sk_used_spaces_add(&wait->client->used, space);
        }
        sk_reply_simple(reply, "OK");
    } else {
        sk_reply_error(reply,
                       "TRYAGAIN this node is behind the session: wait longer, or use the node that issued the token");
    }
    return SK_WAIT_DONE;
}

static const sk_wait_ops use_ops = {.poll = poll_use, .close = close_wait};

static bool read_wait(sk_node_call *call, sk_ns *time)
{
    int64_t milliseconds;
    sk_ns most = call->node->env.config.request_timeout;
    *time = most;
    if (call->argc == 3) return true;
    if (call->argc != 5 || !sk_slice_equal_nocase(call->argv[3], "wait")) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (!sk_number_parse(call->argv[4], &milliseconds) || milliseconds < 0) {
        sk_reply_error(&call->reply, "ERR WAIT is a number of milliseconds, at most request-timeout");
    } else {
        if ((uint64_t)milliseconds < most / SK_MS) *time = (sk_ns)milliseconds * SK_MS;
        return true;
    }
    return false;
}

void sk_node_run_session_use(sk_node_call *call)
{
    sk_ns time;
    if (!read_wait(call, &time)) return;
    sk_token read = {0};
    int status = sk_token_read(call->node, call->argv[2], &read);
    if (status == 0) {
        begin(call, &use_ops, time)->token = read;
        return;
    }
    sk_token_deinit(&read);
    if (status == SK_EFOREIGN) sk_reply_error(&call->reply, "ERR this token is of another cluster");
    else if (status == SK_EVERSION)
        sk_reply_error(&call->reply, "ERR this token is of a later version: upgrade this node first");
    else sk_reply_error(&call->reply, "ERR invalid session token: pass it exactly as SESSION TOKEN returned it");
}
