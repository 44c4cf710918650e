#include "node/notify/waiters.h"

#include "base/alloc.h"
#include "node/catalogue/internal_reply.h"
#include "node/client/rights.h"
#include "node/client/wait.h"
#include "node/space/rights.h"
#include "node/space/note_use.h"
#include "redis/commit/prepared.h"
#include "redis/commit/step.h"
#include "redis/reply_prefix.h"

enum { KEYS_MAX = 1024, NAMES_SIZE_MAX = 128 * 1024, SCRATCH_KEPT = 16 * 1024 };

static const sk_ns yield_max = 50 * SK_MS;
static const uint64_t timeout_ms_max = (uint64_t)1 << 40; // 35 years; longer is for ever

static const char copy_moved[] =
    "-TRYAGAIN this node's copy of the space has been moved: certainly not applied, wait at a node that has one\r\n";

// All but the first two have their future under way. The last two put back a pop, with and without a time to live.
enum waiter_state { ASLEEP, MISROUTED, CONFIRMING, TAKING, RESTORING, RETURNING };

typedef struct waiter {
    sk_wait wait; // wait.client is NULL once the client has gone, or has been answered
    sk_future future;
    sk_waiters *all;
    sk_list link, yielding;
    enum waiter_state state;
    bool confirmed; // its node has been up to date at some time since it began
    bool late;      // its timeout has passed: the attempt under way is the last
    bool locked;    // its attempt is held back, and its future is in all->locked
    uint8_t resp;
    uint32_t space;
    uint64_t routing; // the version that it was routed by; MISROUTED: that it needs
    uint64_t ticket;
    sk_ns yield_until; // 0: it does not yield
    sk_blocking blocking;
    sk_buffer request;   // as it came
    sk_buffer derived;   // XREAD: with its IDs pinned. RETURNING: the command that puts back
    sk_buffer restore;   // RESTORING: the command
    uint64_t *deadlines; // of its keys, as last seen before the pop; NULL: none had one
    size_t argc;
    sk_slice argv[]; // into `request`
} waiter;

static bool is_reader(const waiter *one)
{
    return one->blocking.kind == SK_BLOCKING_READ;
}

static sk_slice key_at(const waiter *one, size_t index)
{
    return one->argv[one->blocking.keys + index];
}

// NULL: it has been dropped.
static sk_space *space_of(const waiter *one)
{
    sk_space *space = sk_spaces_find(one->all->spaces, one->space);
    return space && !space->closing ? space : NULL;
}

static bool is_error(sk_slice reply, const char *code)
{
    return sk_text_begins(reply, sk_slice_text(code));
}

static void note_deadlines(waiter *one, const sk_space *space)
{
    for (size_t i = 0; i < one->blocking.key_count; i++) {
        uint64_t deadline = sk_blocking_deadline(space->machine, key_at(one, i));
        if (deadline && !one->deadlines) one->deadlines = sk_alloc_zeroed(one->blocking.key_count * sizeof deadline);
        if (one->deadlines) one->deadlines[i] = deadline;
    }
}

static sk_slice command_of(const waiter *one)
{
    return sk_buffer_slice(one->state == TAKING      ? &one->request
                           : one->state == RESTORING ? &one->restore
                                                     : &one->derived);
}

static bool is_locked_out(const waiter *one, const sk_space *space)
{
    return !space->status.remote && sk_prepared_blocks(sk_keyspace_of(space->machine), command_of(one));
}

// Ends an attempt that is held back as if the space had replied.
static void unlock(waiter *one, const char *reply)
{
    one->locked = false;
    sk_list_remove(&one->future.link);
    sk_future_resolve(&one->future, sk_slice_text(reply));
}

// An attempt that would meet the lock of a transaction waits here, and not by one log entry after another.
static void submit(waiter *one, sk_space *space, enum waiter_state state)
{
    one->state = state;
    if (state >= RESTORING) one->future.caller.user = SK_USER_NODE;
    if (state == TAKING) note_deadlines(one, space);
    if (one->wait.client && space->protocol->failover_may_lose) sk_client_may_lose_write(one->wait.client);
    one->locked = !(state == TAKING && one->late) && is_locked_out(one, space);
    one->all->attempts += !one->locked;
    if (one->locked) sk_list_push_back(&one->all->locked, &one->future.link);
    else sk_engine_submit_future(sk_engine_of(space), &one->future, one->resp, command_of(one));
}

// ---- Queues. Their names are: SK_ADVERT_QUEUE, space, sized key, kind of waiter, consumer group ----

// The beginning of the names of a key's queues or, without a key, of a space's.
static sk_slice name_prefix(sk_waiters *waiters, uint32_t space, const sk_slice *key)
{
    sk_buffer_reset(&waiters->name, SCRATCH_KEPT);
    sk_write_u8(&waiters->name, SK_ADVERT_QUEUE);
    sk_write_u32(&waiters->name, space);
    if (key) sk_write_sized(&waiters->name, *key);
    return sk_buffer_slice(&waiters->name);
}

static sk_topic queue_at(const waiter *one, size_t index)
{
    sk_buffer *name = &one->all->name;
    name_prefix(one->all, one->space, &one->argv[one->blocking.keys + index]);
    sk_write_u8(name, (uint8_t)one->blocking.kind);
    if (one->blocking.group) sk_buffer_append_slice(name, one->argv[one->blocking.group]);
    return (sk_topic){.kind = SK_TOPIC_QUEUE, .name = sk_buffer_slice(name)};
}

static sk_slice key_of(const sk_topic *queue)
{
    sk_reader reader = sk_reader_make(queue->name);
    sk_read_bytes(&reader, 1 + sizeof(uint32_t));
    return sk_read_sized(&reader);
}

static waiter *waiter_of(sk_wait *wait)
{
    return SK_CONTAINER(wait, waiter, wait);
}

// It has joined its queues, left them, or fallen asleep in them.
static void update_queues(const waiter *one)
{
    sk_waiters *waiters = one->all;
    for (size_t i = 0; !is_reader(one) && i < one->blocking.key_count; i++) {
        sk_topic queue = queue_at(one, i);
        const sk_interest *first = sk_interests_next(&waiters->clients->interests, &queue, NULL);
        sk_adverts_set(waiters->adverts, queue.name, first ? waiter_of(first->wait)->ticket : 0);
        if (first) sk_tree_put(&waiters->due, queue.name, (sk_value){0});
    }
}

static void stop_yielding(waiter *one)
{
    one->yield_until = 0;
    sk_list_remove(&one->yielding);
}

// Should it leave these elements to waiters of other nodes?
static bool yields(waiter *one, const sk_topic *queue, uint64_t supply)
{
    sk_waiters *waiters = one->all;
    const sk_members *members = waiters->adverts->members;
    uint64_t earlier = 0;
    for (size_t i = 0; i < members->peer_count; i++) {
        uint64_t ticket = sk_adverts_get(waiters->adverts, members->peers[i].slot, queue->name);
        if (ticket == one->ticket) earlier += members->peers[i].id < waiters->env->identity.node;
        else earlier += ticket && ticket < one->ticket;
    }
    if (earlier < supply) return false;
    if (!one->yield_until) {
        one->yield_until = waiters->env->now + yield_max;
        sk_list_push_back(&waiters->yielding, &one->yielding);
    }
    return waiters->env->now < one->yield_until;
}

static bool has_supply(const waiter *one, const sk_space *space)
{
    for (size_t i = 0; i < one->blocking.key_count; i++) {
        if (sk_blocking_supply(space->machine, &one->blocking, one->argv, key_at(one, i))) return true;
    }
    return false;
}

// Starts as many waiters from the front as the key can satisfy.
static void serve(sk_waiters *waiters, const sk_topic *queue)
{
    const sk_interests *interests = &waiters->clients->interests;
    const sk_interest *at = sk_interests_next(interests, queue, NULL);
    waiter *one = at ? waiter_of(at->wait) : NULL;
    sk_space *space = one ? space_of(one) : NULL;
    if (!space || waiters->env->stopping) return;
    uint64_t supply = sk_blocking_supply(space->machine, &one->blocking, one->argv, key_of(queue));
    if (one->yield_until && !has_supply(one, space)) stop_yielding(one);
    for (; at && supply; at = sk_interests_next(interests, queue, at)) {
        one = waiter_of(at->wait);
        if (one->state == ASLEEP) {
            if (yields(one, queue, supply)) return;
            stop_yielding(one);
            submit(one, space, TAKING);
        }
        supply -= one->blocking.wanted < supply ? one->blocking.wanted : supply;
    }
}

static void serve_own_queues(waiter *one)
{
    for (size_t i = 0; one->state == ASLEEP && i < one->blocking.key_count; i++) {
        sk_topic queue = queue_at(one, i);
        serve(one->all, &queue);
    }
}

// ---- The end of a wait ----

static void free_waiter(waiter *one)
{
    sk_list_remove(&one->link);
    sk_buffer_deinit(&one->future.reply);
    sk_buffer_deinit(&one->request);
    sk_buffer_deinit(&one->derived);
    sk_buffer_deinit(&one->restore);
    sk_free(one->deadlines);
    sk_free(one);
}

static void on_close(sk_wait *wait)
{
    waiter *one = waiter_of(wait);
    wait->client = NULL;
    stop_yielding(one);
    update_queues(one);
    if (one->locked) unlock(one, SK_REPLY_LOCKED);
    one->all->misrouted -= one->state == MISROUTED;
    if (one->state <= MISROUTED) free_waiter(one);
}

static void write_reply(const waiter *one, sk_slice reply, sk_buffer *out)
{
    const sk_space *space = space_of(one);
    sk_slice prefix = space && !one->wait.client->bound ? sk_buffer_slice(&space->prefix) : (sk_slice){0};
    if (one->blocking.names_no_key) prefix.size = 0;
    sk_reply_with_prefix(out, reply, prefix);
}

// Frees a waiter that is asleep.
static void finish(waiter *one, sk_slice reply)
{
    sk_client *client = one->wait.client;
    uint64_t slot = one->wait.slot;
    write_reply(one, reply, sk_client_reply_at(client, slot));
    sk_client_waited(client, slot);
    sk_wait_end(client);
    sk_client_complete(client, slot);
}

// True: its user has lost the right meanwhile, and all->reply has the error.
static bool is_revoked(const waiter *one, const sk_space *space)
{
    sk_buffer_clear(&one->all->reply);
    return sk_space_doubts(space, one->future.caller) &&
           !sk_space_allows(space, one->future.caller, space->env->identity.node, sk_buffer_slice(&one->request),
                            &one->all->reply);
}

// What the command would reply now, without changing anything. Valid until the next call.
static sk_slice try_out(waiter *one, const sk_space *space)
{
    sk_buffer *reply = &one->all->reply;
    sk_machine *machine = space->machine;
    sk_command_context context;
    sk_space_context(space, one->resp, &context);
    context.reply_max = space->env->config.reply_size_max;
    sk_buffer_reset(reply, SCRATCH_KEPT);
    if (is_revoked(one, space)) return sk_buffer_slice(reply);
    if (is_reader(one)) {
        sk_space_lend_rights(space, &context);
        uint64_t work = machine->work;
        sk_machine_job *job = machine->ops->query(machine, &context, sk_buffer_slice(&one->derived), reply);
        SK_ASSERT(!job);
        sk_quota_take(one->wait.client, machine->work - work);
        if (!reply->size) sk_client_reply_too_large(one->wait.client, reply);
    } else {
        sk_machine *fork = machine->ops->fork(machine);
        context.clock_ms = space->clock.applied_ms;
        fork->ops->apply(fork, &context, sk_buffer_slice(&one->request), reply);
        fork->ops->close(fork);
    }
    return sk_buffer_slice(reply);
}

static enum sk_wait_result on_timeout(waiter *one, sk_space *space, sk_reply *reply)
{
    if (one->state == ASLEEP && space && has_supply(one, space)) submit(one, space, TAKING);
    if (one->state == ASLEEP) {
        sk_reply_null_array(reply);
    } else if (!one->late) {
        one->late = true;
        if (one->locked) unlock(one, SK_REPLY_LOCKED);
        one->wait.deadline =
            one->all->env->now + one->all->env->config.request_timeout + (space ? sk_space_patience(space) : 0);
        return SK_WAIT_ON;
    } else if (one->state == TAKING) {
        sk_reply_error(reply, "UNKNOWN no answer within request-timeout: what a pop has taken is put back, a move or a "
                              "group's read may have been applied");
    } else {
        sk_reply_error(reply, "CLUSTERDOWN no leader confirmed within request-timeout: try again, or elsewhere");
    }
    return SK_WAIT_DONE;
}

static enum sk_wait_result on_poll(sk_wait *wait, sk_reply *reply, bool late)
{
    waiter *one = waiter_of(wait);
    sk_space *space = space_of(one);
    if (wait->client->hung_up && !is_reader(one)) sk_client_close(wait->client);
    if (is_reader(one) && one->confirmed && space && !space->status.remote) {
        if (!late && sk_quota_all_taken(one->all->clients)) {
            sk_wait_look(wait); // in the next round
            return SK_WAIT_ON;
        }
        sk_slice found = try_out(one, space);
        if (sk_is_locked_reply(found) && !late) return SK_WAIT_ON;
        if (!sk_blocking_is_nil(found) && !is_error(found, "-WRONGTYPE")) { // as Redis, wait for a stream again
            write_reply(one, found, reply->out);
            return SK_WAIT_DONE;
        }
    }
    // A reader takes nothing away, so it gets what is there, however early its client has hung up.
    if (wait->client->hung_up && one->confirmed) sk_client_close(wait->client);
    return late ? on_timeout(one, space, reply) : SK_WAIT_ON;
}

static const sk_wait_ops wait_ops = {.poll = on_poll, .close = on_close};

// ---- Results of futures ----

static bool has_moved(const waiter *one)
{
    const sk_catalogue *known = &one->all->spaces->cache.known;
    if (one->space != SK_SPACE_DEFAULT) return !sk_space_record_is_open(sk_catalogue_by_id(known, one->space));
    for (size_t i = 0; i < one->blocking.key_count; i++) {
        if (sk_catalogue_owner(known, key_at(one, i))) return true;
    }
    return false;
}

// Why nothing would wake it on this node any more; NULL: something will.
static const char *why_stranded(const waiter *one)
{
    const sk_space *space = space_of(one);
    if (has_moved(one)) return SK_REPLY_SPACE_MOVED;
    return space && space->status.remote ? copy_moved : NULL;
}

static void fall_asleep(waiter *one)
{
    one->confirmed = true;
    if (one->wait.client && one->wait.client->hung_up) sk_wait_look(&one->wait);
    const char *why = why_stranded(one);
    if (why) finish(one, sk_slice_text(why));
    else update_queues(one);
}

static void on_confirmed(waiter *one, sk_space *space)
{
    if (is_reader(one))
        sk_blocking_pin(space->machine, &one->blocking, &(sk_request){.argc = one->argc, .argv = one->argv},
                        &one->derived);
    if (has_supply(one, space)) {
        if (one->late) submit(one, space, TAKING);
        else fall_asleep(one);
        return;
    }
    sk_slice reply = try_out(one, space); // also finds wrong arguments and types
    bool locked = sk_is_locked_reply(reply);
    if (one->late || !(locked || sk_blocking_is_nil(reply))) finish(one, reply);
    else if (locked && !is_reader(one)) submit(one, space, TAKING);
    else fall_asleep(one);
}

static void on_taken(waiter *one, sk_slice reply)
{
    bool nothing = sk_blocking_is_nil(reply) || (one->confirmed && is_error(reply, "-CLUSTERDOWN"));
    if (nothing && !one->late) fall_asleep(one);
    else if (sk_is_locked_reply(reply) && !one->late && space_of(one)) submit(one, space_of(one), TAKING);
    else finish(one, reply);
}

// A pop that empties a key deletes its deadline too. False: there is none to bring back.
static bool prepare_restore(waiter *one, const sk_space *space)
{
    sk_slice undo = sk_buffer_slice(&one->derived), argv[2];
    sk_command_peek(undo, argv, 2);
    sk_command_context now;
    sk_space_context(space, one->resp, &now);
    sk_buffer_clear(&one->restore);
    for (size_t i = 0; one->deadlines && i < one->blocking.key_count; i++) {
        if (!one->deadlines[i] || !sk_slice_equal(key_at(one, i), argv[1])) continue;
        uint64_t ttl_ms = one->deadlines[i] > now.clock_ms ? one->deadlines[i] - now.clock_ms : 1;
        return sk_blocking_undo_with_ttl(space->machine, argv[1], undo, ttl_ms, &one->restore);
    }
    return false;
}

// The next step in putting a pop back, after one that ended with this reply. ASLEEP: there is none.
static enum waiter_state next_undo(waiter *one, const sk_space *space, enum waiter_state state, sk_slice reply)
{
    bool begins = state == TAKING
                      ? sk_blocking_undo(&one->blocking, reply, &one->derived)
                      : state >= RESTORING && (is_error(reply, "-CLUSTERDOWN") || sk_is_locked_reply(reply));
    if (begins) return prepare_restore(one, space) ? RESTORING : RETURNING;
    return state == RESTORING && is_error(reply, "-") && !is_error(reply, "-UNKNOWN") ? RETURNING : ASLEEP;
}

// Its client has gone, or has been told UNKNOWN.
static void on_abandoned(waiter *one, sk_space *space, enum waiter_state state, sk_slice reply)
{
    enum waiter_state next = space ? next_undo(one, space, state, reply) : ASLEEP;
    if (next != ASLEEP) {
        submit(one, space, next);
        return;
    }
    if (state >= RESTORING && !is_error(reply, "-")) {
        one->all->returned++;
    } else if (state >= RESTORING || is_error(reply, "-UNKNOWN")) {
        char shown[128];
        one->all->lost++;
        sk_log(one->all->env->sink, SK_LOG_WARN,
               "msg=\"a pop for a client that has gone could not be undone\" why=\"%s\"",
               sk_log_escape(shown, sizeof shown, reply));
    }
    free_waiter(one);
}

static bool is_misrouted(waiter *one)
{
    const sk_client *client = one->wait.client;
    sk_slice reply = sk_buffer_slice(&one->future.reply);
    if (one->confirmed || one->space != SK_SPACE_DEFAULT || !client || client->bound) return false;
    if (one->state == CONFIRMING ? reply.size : !sk_is_internal_reply(reply)) return false;
    uint64_t needed = sk_space_turns_away(space_of(one), one->routing, sk_buffer_slice(&one->request));
    if (needed) one->routing = needed;
    return needed;
}

static void on_resolved(waiter *one)
{
    if (is_misrouted(one)) {
        one->state = MISROUTED;
        one->all->misrouted++;
        return;
    }
    sk_slice reply = sk_buffer_slice(&one->future.reply);
    sk_space *space = space_of(one);
    enum waiter_state state = one->state;
    if (sk_is_internal_reply(reply) || (state == CONFIRMING && !space)) reply = sk_slice_text(SK_REPLY_SPACE_MOVED);
    sk_client *client = one->wait.client;
    if (client && client->hung_up && !is_reader(one)) sk_client_close(client);
    if (client && client->closing) finish(one, sk_slice_text("")); // it would not read the reply
    one->state = ASLEEP;
    if (!one->wait.client) on_abandoned(one, space, state, reply);
    else if (state == TAKING) on_taken(one, reply);
    else if (reply.size) finish(one, reply);
    else on_confirmed(one, space);
}

// ---- Inputs ----

void sk_waiters_init(sk_waiters *waiters, sk_router *router, sk_adverts *adverts)
{
    *waiters = (sk_waiters){
        .env = router->env, .router = router, .clients = router->clients, .spaces = router->spaces, .adverts = adverts};
    sk_list_init(&waiters->list);
    sk_list_init(&waiters->resolved);
    sk_list_init(&waiters->yielding);
    sk_list_init(&waiters->locked);
    sk_tree_init(&waiters->due, &adverts->garbage);
}

void sk_waiters_deinit(sk_waiters *waiters)
{
    while (!sk_list_empty(&waiters->list)) free_waiter(SK_CONTAINER(waiters->list.next, waiter, link));
    sk_tree_drop(&waiters->due);
    sk_buffer_deinit(&waiters->name);
    sk_buffer_deinit(&waiters->reply);
}

// The error, or NULL.
static const char *check_room(const sk_waiters *waiters, const sk_space *space, const sk_request *request,
                              const sk_blocking *blocking)
{
    uint64_t size = blocking->group ? (uint64_t)blocking->key_count * request->argv[blocking->group].size : 0;
    for (size_t i = 0; i < request->argc; i++) size += request->argv[i].size + sizeof(sk_slice);
    if (blocking->key_count > KEYS_MAX || size > NAMES_SIZE_MAX)
        return "-ERR a blocking command may have at most 1024 keys and 128 KiB of arguments\r\n";
    // Waiters outlive their clients while a leader is missing, so the number of clients is no bound for them.
    const sk_pending *pending = &sk_engine_of(space)->pending;
    size_t under_way = pending->proposals.waiting.count + pending->proposals.sent.count + pending->reads.count;
    if (!sk_adverts_have_room(waiters->adverts, blocking->key_count, (size_t)size) ||
        (under_way > 2 * (size_t)waiters->env->config.clients_max && sk_proposals_full(&pending->proposals)))
        return "-TRYAGAIN too much is waiting on this node: certainly not applied, try again\r\n";
    return NULL;
}

static void add_interests(waiter *one)
{
    sk_interests *interests = &one->all->clients->interests;
    for (size_t i = 0; i < one->blocking.key_count; i++) {
        sk_topic topic = {.kind = SK_TOPIC_KEY, .space = one->space, .name = sk_blocking_notice_name(key_at(one, i))};
        if (!is_reader(one)) topic = queue_at(one, i);
        sk_interests_add_wait(interests, &one->wait, &topic);
    }
    if (is_reader(one))
        sk_interests_add_wait(interests, &one->wait, &(sk_topic){.kind = SK_TOPIC_SPACE, .space = one->space});
    update_queues(one);
}

static void begin(sk_waiters *waiters, sk_client *client, uint64_t slot, sk_space *space, const sk_request *request,
                  const sk_blocking *blocking)
{
    const char *error = check_room(waiters, space, request, blocking);
    if (sk_client_close_if_overtaking(client)) error = "-" SK_ERR_OVERTAKING "\r\n";
    if (error) {
        sk_client_answer(client, slot, sk_slice_text(error));
        return;
    }
    waiter *one = sk_alloc(sizeof *one + request->argc * sizeof *one->argv);
    *one = (waiter){.future = {.resolved = &waiters->resolved, .caller = client->caller},
                    .all = waiters,
                    .resp = client->resp,
                    .space = space->id,
                    .routing = sk_space_routing(space),
                    .ticket = ++waiters->ticket,
                    .blocking = *blocking,
                    .argc = request->argc};
    sk_command_encode(&one->request, request->argc, request->argv);
    sk_command_decode(sk_buffer_slice(&one->request), one->argv, one->argc);
    sk_list_push_back(&waiters->list, &one->link);
    sk_list_init(&one->yielding);
    bool ends = blocking->timeout_ms && blocking->timeout_ms < timeout_ms_max;
    sk_wait_init(&one->wait, &wait_ops, SK_WAIT_TOLD,
                 ends ? waiters->env->now + blocking->timeout_ms * SK_MS : SK_NEVER);
    if (!is_reader(one)) sk_adverts_set(waiters->adverts, sk_slice_make(&(uint8_t){SK_ADVERT_QUEUE}, 1), one->ticket);
    add_interests(one);
    client->exclusive = true;
    if (space->protocol->token) sk_used_spaces_add(&client->used, space);
    if (!is_reader(one)) sk_used_spaces_add(&client->written, space);
    sk_wait_begin(&one->wait, client, slot);
    // XREADGROUP registers its consumer even if there is nothing to read; an owner gets the lock that it holds.
    if (blocking->kind == SK_BLOCKING_GROUP || blocking->kind == SK_BLOCKING_LOCK) submit(one, space, TAKING);
    else if (!is_reader(one)) serve_own_queues(one);
    if (one->state != ASLEEP) return;
    one->state = CONFIRMING;
    sk_reads_add(&sk_engine_of(space)->pending.reads, &(sk_task){.future = &one->future, .command = sk_slice_text("")});
}

void sk_waiters_add(sk_waiters *waiters, sk_client *client, sk_space *space, const sk_request *request,
                    const sk_blocking *blocking)
{
    begin(waiters, client, sk_client_open_slot(client, request->command), space, request, blocking);
}

void sk_waiters_notice(sk_waiters *waiters, const sk_space *space, const sk_notice *change)
{
    bool all = change->kind == SK_NOTICE_ALL_KEYS;
    waiters->changed = true;
    waiters->copy_moved |= space->status.remote;
    sk_waits_told(&waiters->clients->interests,
                  &(sk_topic){.kind = all ? SK_TOPIC_SPACE : SK_TOPIC_KEY, .space = space->id, .name = change->name});
    if (!waiters->adverts->tables[0].count) return;
    sk_slice prefix = name_prefix(waiters, space->id, all ? NULL : &change->name);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &waiters->adverts->tables[0], prefix);
    for (sk_slice name; sk_adverts_next(&cursor, prefix, &name, NULL);) sk_tree_put(&waiters->due, name, (sk_value){0});
}

void sk_waiters_advert(sk_waiters *waiters, sk_slice queue, uint64_t ticket)
{
    if (ticket > waiters->ticket) waiters->ticket = ticket;
    if (sk_adverts_get(waiters->adverts, 0, queue)) sk_tree_put(&waiters->due, queue, (sk_value){0});
}

// ---- Turns ----

static void end_moved(sk_waiters *waiters)
{
    waiters->catalogue_version = waiters->spaces->cache.known.version;
    waiters->copy_moved = false;
    waiters->changed = true;
    for (sk_list *at = waiters->list.next; at != &waiters->list;) {
        waiter *one = SK_CONTAINER(at, waiter, link);
        at = at->next;
        const char *why = one->state == ASLEEP || (one->locked && one->state == TAKING) ? why_stranded(one) : NULL;
        if (why && one->locked) unlock(one, why);
        else if (why) finish(one, sk_slice_text(why));
    }
}

static void retry_unlocked(sk_waiters *waiters)
{
    waiters->changed = false;
    for (sk_list *at = waiters->locked.next; at != &waiters->locked;) {
        waiter *one = SK_CONTAINER(at, waiter, future.link);
        at = at->next;
        if (!space_of(one)) unlock(one, SK_REPLY_SPACE_MOVED);
        else if (!is_locked_out(one, space_of(one))) unlock(one, SK_REPLY_LOCKED); // which is tried again
    }
}

static void route_again(waiter *one)
{
    sk_waiters *waiters = one->all;
    sk_client *client = one->wait.client;
    sk_request_read read;
    sk_route route;
    sk_buffer request = {0};
    sk_buffer_append_slice(&request, sk_buffer_slice(&one->request));
    sk_request_read_begin(&read, sk_buffer_slice(&request));
    sk_buffer_clear(&waiters->reply);
    sk_reply refusal = {.out = &waiters->reply, .resp = one->resp};
    enum sk_route_result result =
        sk_route_find(waiters->router, client, read.request.command, one->argc, read.argv, &route, &refusal);
    if (result == SK_ROUTE_GO && !sk_client_allows(client, &read.request, "toplevel", NULL, &refusal))
        result = SK_ROUTE_REFUSED;
    if (result == SK_ROUTE_REFUSED) {
        finish(one, sk_buffer_slice(&waiters->reply));
    } else if (result == SK_ROUTE_GO && (!sk_keyspace_of(route.space->machine) || route.space->status.remote)) {
        finish(one, sk_slice_text(SK_REPLY_SPACE_MOVED));
    } else if (result == SK_ROUTE_GO) {
        sk_blocking blocking = one->blocking;
        uint64_t slot = one->wait.slot;
        sk_wait_end(client);
        read.request.argv = route.argv;
        begin(waiters, client, slot, route.space, &read.request, &blocking);
    }
    sk_request_read_end(&read);
    sk_buffer_deinit(&request);
}

static void route_misrouted(sk_waiters *waiters)
{
    for (sk_list *at = waiters->list.next; at != &waiters->list;) {
        waiter *one = SK_CONTAINER(at, waiter, link);
        at = at->next;
        if (one->state == MISROUTED && one->routing <= waiters->spaces->cache.known.routing) route_again(one);
    }
}

static void end_revoked(sk_waiters *waiters)
{
    waiters->users_version = waiters->spaces->users->table.version;
    for (sk_list *at = waiters->list.next; at != &waiters->list;) {
        waiter *one = SK_CONTAINER(at, waiter, link);
        at = at->next;
        if (one->state == ASLEEP && space_of(one) && is_revoked(one, space_of(one)))
            finish(one, sk_buffer_slice(&waiters->reply));
    }
}

static waiter *first_yielding(const sk_waiters *waiters)
{
    return sk_list_empty(&waiters->yielding) ? NULL : SK_CONTAINER(waiters->yielding.next, waiter, yielding);
}

void sk_waiters_turn(sk_waiters *waiters)
{
    if (waiters->copy_moved || waiters->catalogue_version != waiters->spaces->cache.known.version) end_moved(waiters);
    if (waiters->changed) retry_unlocked(waiters);
    if (waiters->users_version != waiters->spaces->users->table.version) end_revoked(waiters);
    while (!sk_list_empty(&waiters->resolved)) {
        waiter *one = SK_CONTAINER(waiters->resolved.next, waiter, future.link);
        sk_list_remove(&one->future.link);
        on_resolved(one);
    }
    if (waiters->misrouted) route_misrouted(waiters);
    for (waiter *one; (one = first_yielding(waiters)) && one->yield_until <= waiters->env->now;) {
        serve_own_queues(one);
        stop_yielding(one);
    }
    if (!waiters->due.count) return;
    sk_topic queue = {.kind = SK_TOPIC_QUEUE};
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &waiters->due, (sk_slice){0});
    while (sk_tree_next(&cursor, &queue.name, NULL)) serve(waiters, &queue);
    sk_tree_drop(&waiters->due);
}

sk_ns sk_waiters_deadline(const sk_waiters *waiters)
{
    if (waiters->due.count || !sk_list_empty(&waiters->resolved)) return 0;
    const waiter *first = first_yielding(waiters);
    return first ? first->yield_until : SK_NEVER;
}
