// MULTI, EXEC, DISCARD, WATCH and UNWATCH. docs/programming/transactions.md says what they promise.
//
// From its first WATCH or MULTI on a connection has a gate (client/client.h), which keeps what it watches and queues.
// EXEC routes the data commands and submits them as one entry (redis/transaction.h). If it meets a second space, it
// starts over and makes a plan for two-phase commit (commit/coordinator.h).
// Queued node commands (PING, SELECT, INFO) run here when that entry has been answered, unless it was aborted, and
// their replies are put in their places.
#include "server/command/family.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "node/client/rights.h"
#include "node/users/audited.h"
#include "node/space/note_use.h"
#include "resp/number.h"
#include "redis/reply_prefix.h"
#include "redis/transaction.h"

enum { WATCHED_MAX = 4096, QUEUED_MAX = 100 * 1000, QUEUED_LOCAL_MAX = 1024, BYTES_FIRST = 2048 };

// The state of a connection that routing depends on.
typedef struct view {
    uint32_t selected, bound;
} view;

// A watch or a queued command.
typedef struct multi_item {
    const sk_command *row;
    size_t from, size;               // in `bytes`, encoded
    view view;                       // a watch: as the connection was then,
    uint32_t space;                  // where it went,
    uint64_t ticket;                 // and what it was answered
    size_t prefix_from, prefix_size; // in `prefixes`: what routing has cut from the keys that its reply names
} multi_item;

enum multi_state { WATCHING, WATCH_SENT, QUEUEING, EXEC_SENT };

typedef struct transaction {
    sk_gate gate;
    sk_node *node;
    enum multi_state state;
    bool failed;   // a WATCH or a command was refused: EXEC does nothing
    sk_ring items; // the watches, then the commands
    sk_buffer bytes;
    sk_buffer prefixes;
    size_t watch_count, watched_keys, local_count;
} transaction;

static transaction *transaction_of(const sk_client *client)
{
    sk_gate *gate = client->gates[SK_GATE_TRANSACTION];
    return gate ? SK_CONTAINER(gate, transaction, gate) : NULL;
}

static void end(sk_client *client)
{
    sk_client_set_gate(client, SK_GATE_TRANSACTION, NULL);
}

static multi_item *add_item(transaction *multi, const sk_command *row, size_t argc, const sk_slice *argv)
{
    multi_item *added = sk_ring_push(&multi->items);
    *added = (multi_item){.row = row, .from = multi->bytes.size};
    sk_command_encode(&multi->bytes, argc, argv);
    added->size = multi->bytes.size - added->from;
    multi->gate.memory = multi->bytes.capacity + multi->items.count * sizeof *added;
    return added;
}

static void read_item(const transaction *multi, const multi_item *one, sk_request_read *read)
{
    bool good = sk_request_read_begin(read, sk_buffer_part(&multi->bytes, one->from, one->size));
    SK_ASSERT(good);
}

// Is it one of these commands, or a subcommand of one? The list ends with NULL.
static bool is_among(const sk_command *row, const char *const *names)
{
    for (; *names; names++) {
        if (row->name[0] != **names) continue;
        size_t size = strlen(*names);
        if (!strncmp(row->name, *names, size) && (!row->name[size] || row->name[size] == '|')) return true;
    }
    return false;
}

// ---- Queueing ----

static const char *const never_queued[] = {"exec", "discard", "multi", "watch", "reset", "quit", NULL};
// The node commands that may be queued: they reply at once, with one value.
static const char *const local_commands[] = {
    "ping",      "echo",        "select",      "time",           "info",           "unwatch",        "role",
    "lastsave",  "command",     "slowlog",     "latency",        "readmode",       "config|get",     "config|resetstat",
    "client|id", "client|info", "client|list", "client|getname", "client|setname", "client|setinfo", "acl|whoami",
    "pubsub",    NULL};

// NULL: the error has been replied.
static const sk_command *queueable(const sk_node *node, const sk_request *request, sk_reply *reply)
{
    // A search that scripts may not call takes any time, and has no reply that all replicas would agree on.
    const uint32_t alone = SK_COMMAND_FINDS | SK_COMMAND_NO_SCRIPT;
    if ((request->command->flags & alone) == alone) {
        sk_reply_error(reply, "ERR Command not allowed inside a transaction");
        return NULL;
    }
    if (!(request->command->flags & SK_COMMAND_NODE)) return request->command;
    const sk_command *row = sk_row_of_request(node->commands, request->argc, request->argv);
    if (!sk_command_arity_ok(row, request->argc)) sk_command_reply_arity(reply, row);
    else if (sk_node_command_find(node->commands, request->argv[0])->run == sk_node_run_container &&
             row == request->command)
        sk_command_reply_unknown_subcommand(reply, request->argv);
    else if (!is_among(row, local_commands)) sk_reply_error(reply, "ERR Command not allowed inside a transaction");
    else return row;
    return NULL;
}

static bool enqueue(transaction *multi, const sk_node *node, const sk_request *request, sk_reply *reply)
{
    const sk_command *row = queueable(node, request, reply);
    if (!row) return false;
    if (!multi->failed) {
        add_item(multi, row, request->argc, request->argv);
        multi->local_count += (row->flags & SK_COMMAND_NODE) != 0;
    }
    if (multi->items.count - multi->watch_count > QUEUED_MAX || multi->local_count > QUEUED_LOCAL_MAX ||
        multi->bytes.size > node->env.config.request_size_max) {
        sk_reply_errorf(
            reply, "ERR a transaction has at most %zu bytes and %d commands, %d of them about the connection or server",
            node->env.config.request_size_max, QUEUED_MAX, QUEUED_LOCAL_MAX);
        return false;
    }
    sk_reply_simple(reply, "QUEUED");
    return true;
}

static bool keeps(sk_gate *gate, sk_client *client, const sk_request *request, sk_reply *reply)
{
    transaction *multi = SK_CONTAINER(gate, transaction, gate);
    if (multi->state != QUEUEING) return false;
    if (!request->command) {
        multi->failed = true;
        if (!sk_slice_equal_nocase(request->argv[0], "exec")) return false;
        sk_reply_error(reply,
                       "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
        end(client);
        return true;
    }
    if ((request->command->flags & SK_COMMAND_NODE) && is_among(request->command, never_queued)) return false;
    if (!enqueue(multi, multi->node, request, reply)) multi->failed = true;
    return true;
}

// ---- Replies ----

static void run_local(const transaction *multi, const multi_item *one, sk_client *client, sk_buffer *out)
{
    sk_request_read read;
    read_item(multi, one, &read);
    sk_node_call call = {.node = multi->node,
                         .client = client,
                         .argc = read.request.argc,
                         .argv = read.argv,
                         .reply = {.out = out, .resp = client->resp}};
    const sk_command *running = client->last_command;
    client->last_command = one->row;
    sk_node_command_find(multi->node->commands, read.argv[0])->run(&call);
    client->last_command = running;
    SK_ASSERT(!call.deferred && !client->wait);
    sk_request_read_end(&read);
}

static inline bool skip(sk_slice *bytes, const char *reply)
{
    size_t size = strlen(reply);
    if (bytes->size < size || memcmp(bytes->data, reply, size) != 0) return false;
    *bytes = sk_slice_make(bytes->data + size, bytes->size - size);
    return true;
}

// Moves one value from the front of `replies` to `reply`.
static void pass_reply(sk_slice *replies, sk_reply *reply)
{
    sk_resp_value value;
    size_t used = 0;
    if (skip(replies, "+OK\r\n")) { // the usual one, without parsing
        sk_buffer_append_text(reply->out, "+OK\r\n");
        return;
    }
    if (sk_resp_value_parse(*replies, &value, &used) == 1) {
        sk_buffer_append(reply->out, replies->data, used);
        *replies = sk_slice_make(replies->data + used, replies->size - used);
    } else {
        sk_reply_error(reply, "ERR the command has run, but its reply cannot be read");
    }
    sk_resp_value_deinit(&value);
}

static void audit(const transaction *multi, const multi_item *one, const sk_client *client, sk_slice reply)
{
    if (!client->env->config.audit || (one->row->flags & SK_COMMAND_FAST)) return;
    sk_request_read read;
    sk_buffer text = {0};
    read_item(multi, one, &read);
    read.request.command = one->row;
    if (sk_audited_describe(&text, client->all->users, client->caller.user, client->selected, &read.request))
        sk_client_audit(client, (const char *)text.data, reply);
    sk_buffer_deinit(&text);
    sk_request_read_end(&read);
}

// The reply of EXEC, from those of the data commands.
static void reply_each(const transaction *multi, sk_client *client, sk_slice replies, sk_reply *reply)
{
    sk_buffer *out = reply->out;
    sk_statistics *statistics = &multi->node->clients.statistics;
    size_t size_max = out->size + replies.size + SK_TRANSACTION_REPLY_MAX;
    sk_reply_array(reply, multi->items.count - multi->watch_count);
    for (size_t i = multi->watch_count; i < multi->items.count; i++) {
        const multi_item *one = sk_ring_at(&multi->items, i);
        size_t before = out->size;
        if (!(one->row->flags & SK_COMMAND_NODE)) pass_reply(&replies, reply);
        else if (before > size_max) sk_reply_error(reply, SK_ERR_TRANSACTION_REPLY);
        else run_local(multi, one, client, out);
        if (one->prefix_size)
            sk_reply_add_prefix(out, before, sk_buffer_part(&multi->prefixes, one->prefix_from, one->prefix_size));
        audit(multi, one, client, sk_buffer_part(out, before, out->size - before));
        bool failed = out->data[before] == '-';
        if (failed) sk_statistics_error(statistics, sk_buffer_part(out, before, out->size - before));
        sk_statistics_called(statistics, one->row, 0, failed);
    }
}

// The number in a first line such as ":7" or "*3", and what follows that line. False: it is another reply, or nil.
static bool read_head(sk_slice answer, uint8_t type, int64_t *number, sk_slice *rest)
{
    const uint8_t *line_end = answer.size && answer.data[0] == type ? memchr(answer.data, '\n', answer.size) : NULL;
    size_t size = line_end ? (size_t)(line_end - answer.data) + 1 : 0;
    if (size < 4) return false;
    *rest = sk_slice_make(answer.data + size, answer.size - size);
    return sk_number_parse(sk_slice_make(answer.data + 1, size - 3), number) && *number >= 0;
}

static void on_answer(sk_gate *gate, sk_client *client, sk_slice answer, sk_reply *reply)
{
    transaction *multi = SK_CONTAINER(gate, transaction, gate);
    int64_t number;
    sk_slice rest;
    if (multi->state == EXEC_SENT && read_head(answer, '*', &number, &rest)) {
        reply_each(multi, client, rest, reply);
    } else if (multi->state == WATCH_SENT && read_head(answer, ':', &number, &rest)) {
        ((multi_item *)sk_ring_at(&multi->items, multi->watch_count - 1))->ticket = (uint64_t)number;
        sk_reply_simple(reply, "OK");
    } else {
        multi->failed |= multi->state == WATCH_SENT;
        sk_buffer_append_slice(reply->out, answer);
        // It may have been applied all the same.
        bool is_error = multi->state == EXEC_SENT && answer.size && answer.data[0] == '-';
        for (size_t i = multi->watch_count; is_error && i < multi->items.count; i++)
            audit(multi, sk_ring_at(&multi->items, i), client, answer);
    }
    if (multi->state == WATCH_SENT) multi->state = WATCHING;
    if (multi->state == EXEC_SENT) end(client);
}

static void close_transaction(sk_gate *gate)
{
    transaction *multi = SK_CONTAINER(gate, transaction, gate);
    sk_ring_deinit(&multi->items);
    sk_buffer_deinit(&multi->bytes);
    sk_buffer_deinit(&multi->prefixes);
    sk_free(multi);
}

static const sk_gate_ops ops = {.keeps = keeps, .answer = on_answer, .close = close_transaction};

static transaction *begin(sk_node *node, sk_client *client)
{
    if (transaction_of(client)) return transaction_of(client);
    transaction *multi = sk_alloc_zeroed(sizeof *multi);
    multi->node = node;
    multi->gate.ops = &ops;
    sk_ring_init(&multi->items, sizeof(multi_item));
    sk_buffer_reserve(&multi->bytes, BYTES_FIRST);
    sk_client_set_gate(client, SK_GATE_TRANSACTION, &multi->gate);
    return multi;
}

// ---- The entry ----

typedef struct entry {
    sk_space *space; // of the last command; NULL: none yet
    sk_buffer bytes;
    uint64_t key_hash; // of the last command, where each key is ordered by itself
    bool needs_plan;   // routing has stopped, without an error
    sk_plan *plan;     // if set, it takes the commands in place of `bytes`
} entry;

static view view_of(const sk_client *client)
{
    return (view){.selected = client->selected, .bound = client->bound};
}

static void set_view(sk_client *client, view to)
{
    client->selected = to.selected;
    client->bound = to.bound;
}

static bool accepts(const sk_space *space, sk_reply *reply)
{
    if (space->protocol->refuses.transactions)
        sk_reply_errorf(reply,
                        "ERR transactions need %s, which space '%s' does not have: nothing was "
                        "done. Send the commands without MULTI and WATCH, or use a " SK_PROTOCOL_DEFAULT " space",
                        space->protocol->refuses.transactions, space->name);
    else if (sk_proposals_full(&sk_engine_of(space)->pending.proposals))
        sk_reply_error(reply, "CLUSTERDOWN too many requests wait for this space: certainly not applied, try again");
    else return true;
    return false;
}

static bool add_request(entry *made, sk_space *space, const sk_request *request, const multi_item *one, sk_reply *reply)
{
    if (made->plan) return sk_plan_add(made->plan, space, request, one->space ? &one->ticket : NULL, reply);
    sk_key key = {0};
    uint64_t key_hash = 0;
    if (space->kind->votes_by_key && sk_request_next_key(request, &key))
        key_hash = sk_hash64(0, request->argv[key.at].data, request->argv[key.at].size);
    made->needs_plan = made->space && (space != made->space || key_hash != made->key_hash);
    made->key_hash = key_hash;
    if (made->needs_plan) return false;
    if (!made->space) sk_transaction_begin(&made->bytes);
    sk_transaction_add(&made->bytes, request->argc, request->argv);
    return true;
}

// Routes a command and adds it. False: it needs a plan, or the error has been replied.
static bool add_routed(entry *made, transaction *multi, multi_item *one, sk_node_call *call)
{
    sk_request_read read;
    sk_route route;
    read_item(multi, one, &read);
    enum sk_route_result result =
        sk_route_find(&call->node->router, call->client, one->row, read.request.argc, read.argv, &route, &call->reply);
    if (result == SK_ROUTE_GO && route.space->protocol->token == SK_TOKEN_POSITION)
        sk_used_spaces_add(&call->client->used, route.space);
    if (result == SK_ROUTE_WAIT)
        sk_reply_error(&call->reply,
                       "TRYAGAIN the space is not open on this node yet: certainly not applied, try again");
    sk_request routed = {.command = one->row, .argc = read.request.argc, .argv = route.argv};
    bool good = result == SK_ROUTE_GO && add_request(made, route.space, &routed, one, &call->reply);
    if (good) {
        if (one->row->flags & SK_COMMAND_WRITE) sk_used_spaces_add(&call->client->written, route.space);
        if ((one->row->flags & SK_COMMAND_WRITE) && route.space->protocol->failover_may_lose)
            sk_client_may_lose_write(call->client);
        made->space = route.space;
        one->prefix_from = multi->prefixes.size;
        one->prefix_size = route.reply_prefix.size;
        sk_buffer_append_slice(&multi->prefixes, route.reply_prefix);
    }
    sk_request_read_end(&read);
    return good;
}

// Changes the connection's view, as the next one does.
static bool add_watches(entry *made, transaction *multi, sk_node_call *call)
{
    for (size_t i = 0; i < multi->watch_count; i++) {
        multi_item *watch = sk_ring_at(&multi->items, i);
        set_view(call->client, watch->view);
        if (!add_routed(made, multi, watch, call)) return false;
        if (made->space->id != watch->space) { // the keys have gone to another space, where the ticket means nothing
            sk_reply_null_array(&call->reply);
            return false;
        }
    }
    return true;
}

// The rights may have changed since it was queued, and a queued SELECT may have led to another space.
static bool is_still_allowed(const transaction *multi, const multi_item *one, sk_node_call *call)
{
    static const char head[] = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
                               "EXEC call. This command is no longer allowed for the following reason:";
    if (!call->node->users.table.version) return true;
    sk_request_read read;
    read_item(multi, one, &read);
    read.request.command = one->row;
    bool good = sk_client_allows(call->client, &read.request, "multi", head, &call->reply);
    sk_request_read_end(&read);
    return good;
}

static bool add_commands(entry *made, transaction *multi, sk_node_call *call)
{
    bool good = true;
    sk_buffer ignored = {0};
    for (size_t i = multi->watch_count; good && i < multi->items.count; i++) {
        multi_item *one = sk_ring_at(&multi->items, i);
        if (!is_still_allowed(multi, one, call)) good = false;
        else if (!(one->row->flags & SK_COMMAND_NODE)) good = add_routed(made, multi, one, call);
        else if (!strcmp(one->row->name, "select")) run_local(multi, one, call->client, &ignored);
    }
    sk_buffer_deinit(&ignored);
    return good;
}

static void submit(sk_node_call *call, const entry *made)
{
    call->deferred = true;
    sk_engine_submit_encoded(sk_engine_of(made->space), call->client, call->slot, call->client->resp,
                             sk_buffer_slice(&made->bytes));
}

static bool add_all(entry *made, transaction *multi, sk_node_call *call)
{
    view present = view_of(call->client);
    bool good = add_watches(made, multi, call);
    set_view(call->client, present);
    good = good && add_commands(made, multi, call);
    set_view(call->client, present);
    return good;
}

static void execute_across(transaction *multi, sk_node_call *call)
{
    sk_plan plan = {0};
    entry made = {.plan = &plan};
    if (add_all(&made, multi, call)) {
        const char *refusal = sk_coordinator_begin(&call->node->coordinator, &plan, call->client, call->slot);
        call->deferred = !refusal;
        if (refusal) sk_reply_error(&call->reply, refusal);
    }
    sk_plan_deinit(&plan);
}

// A client that has sent EXEC without waiting for its QUEUEDs gets them with the result: one write, and one wake-up.
static void delay_receipts(sk_client *client)
{
    sk_slice rest = sk_buffer_slice(&client->out);
    (void)skip(&rest, "+OK\r\n");
    while (skip(&rest, "+QUEUED\r\n")) continue;
    if (!rest.size && !client->draining) client->unhurried = client->out.size;
}

static void execute(transaction *multi, sk_node_call *call)
{
    entry made = {0};
    sk_buffer_reserve(&made.bytes, multi->bytes.size + multi->items.count * 2 + 32); // nearly always enough
    multi->state = EXEC_SENT;
    bool good = add_all(&made, multi, call) && (!made.space || accepts(made.space, &call->reply));
    if (made.needs_plan) {
        execute_across(multi, call);
    } else if (good && made.space) {
        sk_transaction_end(&made.bytes);
        for (size_t i = 0; i < multi->watch_count; i++)
            sk_transaction_add_ticket(&made.bytes, ((const multi_item *)sk_ring_at(&multi->items, i))->ticket);
        delay_receipts(call->client);
        submit(call, &made);
    } else if (good) {
        reply_each(multi, call->client, (sk_slice){0}, &call->reply);
    }
    sk_buffer_deinit(&made.bytes);
}

// ---- The commands ----

int64_t sk_client_queued(const sk_client *client)
{
    const transaction *multi = transaction_of(client);
    return multi && multi->state == QUEUEING ? (int64_t)(multi->items.count - multi->watch_count) : -1;
}

bool sk_client_has_queued_writes(const sk_client *client)
{
    const transaction *multi = transaction_of(client);
    for (size_t i = 0; multi && i < multi->items.count; i++) {
        if (((const multi_item *)sk_ring_at(&multi->items, i))->row->flags & SK_COMMAND_WRITE) return true;
    }
    return false;
}

void sk_client_fail_transaction(sk_node *node, sk_client *client, const sk_command *row)
{
    const char *name = row ? row->name : "";
    if (!strcmp(name, "exec")) end(client);
    else if (sk_client_queued(client) >= 0 || !strcmp(name, "watch")) begin(node, client)->failed = true;
}

void sk_node_run_multi(sk_node_call *call)
{
    transaction *multi = begin(call->node, call->client);
    if (multi->state == QUEUEING) sk_reply_error(&call->reply, "ERR MULTI calls can not be nested");
    else sk_reply_simple(&call->reply, "OK");
    multi->state = QUEUEING;
}

void sk_node_run_exec(sk_node_call *call)
{
    transaction *multi = transaction_of(call->client);
    if (!multi || multi->state != QUEUEING) {
        sk_reply_error(&call->reply, "ERR EXEC without MULTI");
        return;
    }
    if (multi->failed) sk_reply_error(&call->reply, "EXECABORT Transaction discarded because of previous errors.");
    else if (sk_members_is_retired(&call->node->members)) sk_reply_error(&call->reply, SK_ERR_NODE_RETIRED);
    else if (sk_members_is_leaving(&call->node->members)) sk_reply_error(&call->reply, SK_ERR_NODE_LEAVING);
    else execute(multi, call);
    if (!call->deferred) end(call->client);
}

void sk_node_run_discard(sk_node_call *call)
{
    if (sk_client_queued(call->client) < 0) {
        sk_reply_error(&call->reply, "ERR DISCARD without MULTI");
        return;
    }
    end(call->client);
    sk_reply_simple(&call->reply, "OK");
}

// A watch travels as EXISTS of its keys (redis/transaction.h).
static multi_item *add_watch(transaction *multi, const sk_node_call *call)
{
    sk_slice *argv = memcpy(sk_alloc(call->argc * sizeof *argv), call->argv, call->argc * sizeof *argv);
    argv[0] = sk_slice_text("exists");
    multi_item *watch = add_item(multi, sk_command_find(argv[0]), call->argc, argv);
    watch->view = view_of(call->client);
    multi->watch_count++;
    multi->watched_keys += call->argc - 1;
    sk_free(argv);
    return watch;
}

// A WATCH that fails makes the next EXEC fail: a pipeline has sent that already, and relies on the watch.
void sk_node_run_watch(sk_node_call *call)
{
    transaction *multi = begin(call->node, call->client);
    if (multi->state == QUEUEING) {
        sk_reply_error(&call->reply, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    if (multi->watched_keys + call->argc - 1 > WATCHED_MAX ||
        multi->bytes.size > call->node->env.config.request_size_max) {
        sk_reply_errorf(&call->reply, "ERR a connection watches at most %d keys of %zu bytes together", WATCHED_MAX,
                        call->node->env.config.request_size_max);
        multi->failed = true;
        return;
    }
    entry made = {0};
    multi_item *watch = add_watch(multi, call);
    if (add_routed(&made, multi, watch, call) && accepts(made.space, &call->reply)) {
        watch->space = made.space->id;
        multi->state = WATCH_SENT;
        sk_transaction_end_watch(&made.bytes);
        submit(call, &made);
    } else {
        multi->failed = true;
    }
    sk_buffer_deinit(&made.bytes);
}

void sk_node_run_unwatch(sk_node_call *call)
{
    const transaction *multi = transaction_of(call->client);
    if (multi && multi->state == WATCHING) end(call->client);
    sk_reply_simple(&call->reply, "OK");
}
