// The commands of one connection take effect in the order sent. What may start depends on what is unanswered:
//
//     nothing               anything
//     writes to one space   more writes to it. Also cheap reads, which take an empty log entry behind the writes
//                           (pending/proposals.h) and so save a round trip
//     reads of one space    more reads of it, but only a few costly ones
//     anything else         nothing: the input waits
//
// A heavy write runs alone. Its weight is judged by the keys as they are, and by what the connection's unanswered
// writes may yet add to them. Others may do so too, so only a few writes that read whole values are under way at a time.
#include "base/phrases.h"
#include "node/router/router.h"

#include "base/assert.h"
#include "node/members/level.h"
#include "node/client/rights.h"
#include "node/pending/last_room.h"
#include "node/space/note_use.h"
#include "redis/registers/registers.h"
#include "redis/table.h"

enum {
    QUICK_ARGUMENTS_MAX = 16,
    SLOW_TOGETHER_MAX = 16, // costly commands of one client at a time
    SCRIPTS_AT_FIRST = 2,
    HEAVY_MIN = 64 * 1024, // a write that copies this many bytes besides its own is not pipelined
};

static const char no_room_reply[] =
    "-CLUSTERDOWN too many requests wait for this space's leader: certainly not applied, try again\r\n";

static bool is_full(const sk_space *space, bool ordered)
{
    return ordered ? sk_proposals_full(&sk_engine_of(space)->pending.proposals)
                   : sk_pending_reads_full(&sk_engine_of(space)->pending);
}

// The space is full. The request waits for up to request-timeout, then fails. The time starts again whenever a long
// command advances there, as for the requests that have found room.
static bool no_room(const sk_space *space, sk_client *client, const sk_command *command)
{
    sk_ns patient_until = sk_engine_of(space)->pending.proposals.patient_until;
    sk_ns timeout = client->env->config.request_timeout;
    if (client->blocked_since && client->blocked_since + timeout < patient_until)
        client->blocked_since = patient_until - timeout;
    if (sk_client_block(client, space->id)) return false;
    client->blocked_since = 0;
    sk_statistics_rejected(&client->all->statistics, command);
    sk_client_answer(client, sk_client_open_slot(client, NULL), sk_slice_text(no_room_reply));
    return true;
}

// Its space is not open here yet.
static bool park(sk_router *router, sk_client *client, const sk_command *command, size_t argc, const sk_slice *argv)
{
    if (client->slots.count) return false;
    sk_buffer bytes = {0};
    sk_command_encode(&bytes, argc, argv);
    bool write = command->flags & SK_COMMAND_WRITE;
    sk_task task = {.client = client,
                    .slot = sk_client_open_slot(client, command),
                    .deadline = router->env->now + router->env->config.request_timeout,
                    .command = sk_buffer_slice(&bytes),
                    .resp = client->resp};
    sk_park(router->parking, &task, write, 0);
    sk_buffer_deinit(&bytes);
    return true;
}

static bool is_long(const sk_space *space, const sk_request *request)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    return keyspace && sk_keyspace_is_long(keyspace, request);
}

// A string beyond SK_GROWN_MAX raises the cluster's level. If that cannot be done, the space refuses the command.
static bool waits_for_level(sk_space *space, sk_client *client, const sk_request *request)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    char why[SK_LEVEL_WHY_MAX];
    return keyspace && sk_protocol_trusts_leader(space->protocol) &&
           sk_keyspace_outgrows(keyspace, request->command, request->argv, SK_GROWN_MAX) &&
           sk_level_need(space->members, SK_LEVEL_3, why, sizeof why) == SK_LEVEL_WAIT &&
           sk_client_block(client, SK_SPACE_SYSTEM);
}

static bool is_heavy(const sk_space *space, const sk_request *write, uint64_t ahead)
{
    return space->kind->weight &&
           space->kind->weight(space->machine, write->command, write->argc, write->argv, ahead) >= HEAVY_MIN;
}

// What a write adds to a value that a later one may copy. Small ones add up only in a string.
static size_t growth_of(const sk_request *write)
{
    const sk_command *command = write->command;
    if (command->run == sk_run_iftoken) command = sk_command_find_fenced(write->argc, write->argv);
    if (!command) return 0;
    if (command->run == sk_run_restore || (command->flags & SK_COMMAND_NO_SCRIPT)) return HEAVY_MIN; // cannot be told
    size_t size = 0;
    for (size_t i = 2; i < write->argc; i++) size += write->argv[i].size;
    return size >= HEAVY_MIN / 4 || command->run == sk_run_append ? size : 0;
}

// Nobody can tell what one costs, and all writes of its space wait behind it. So a client begins with few at a time.
static bool may_start_script(const sk_client *client)
{
    return client->scripts < SLOW_TOGETHER_MAX && client->scripts < SCRIPTS_AT_FIRST + client->quick_scripts;
}

// Does it take the path of a write? Where each key is ordered by itself, reads of a key do too.
static bool is_submitted(const sk_space *space, const sk_command *command)
{
    return (command->flags & SK_COMMAND_WRITE) || (space->protocol->per_key && sk_registers_is_keyed(command));
}

// There, a listing first fetches what a majority holds. Once is enough for a whole SCAN.
static enum sk_reads_mode read_mode(const sk_client *client, const sk_space *space, const sk_request *request)
{
    if (!space->protocol->per_key) return client->read_mode;
    bool continues = !strcmp(request->command->name, "scan") && !sk_slice_equal(request->argv[1], sk_slice_text("0"));
    return continues ? SK_READS_LOCAL : client->read_mode;
}

static void submit_once(sk_engine *engine, sk_client *client, uint64_t slot, const sk_request *write,
                        const sk_once *once)
{
    sk_buffer *entry = &client->env->scratch;
    sk_buffer_clear(entry);
    sk_once_write(entry, once, write->argc, write->argv);
    sk_client_slot(client, slot)->once = true;
    sk_engine_submit_encoded(engine, client, slot, client->resp, sk_buffer_slice(entry));
}

// It is not parked, since it would lose its ONCE. Its client repeats it anyway.
static enum sk_route_result route_once(enum sk_route_result result, const sk_client *client, const sk_space *space,
                                       sk_buffer *refusal)
{
    // A write that would leave a database empty does not make it, so waiting would not help.
    static const char unmade[] =
        "-NOONCE this database is empty, and keeps no replies: send the command without ONCE\r\n";
    const char *why = NULL;
    if (result == SK_ROUTE_WAIT)
        sk_buffer_append_text(refusal, client->bound == SK_SPACE_UNMADE ? unmade : SK_REPLY_SPACES_CHANGING);
    if (result != SK_ROUTE_GO) return SK_ROUTE_REFUSED;
    if (space->protocol->kind != SK_KIND_KEYS) why = "does not put all writes in one order";
    else if (!sk_protocol_trusts_leader(space->protocol)) why = "has signed calls in its place";
    else if (space->status.may_lose) why = "replicates asynchronously, so a failover could forget the call";
    if (!why) return SK_ROUTE_GO;
    sk_buffer_printf(refusal, "-" SK_PHRASE_NO_ONCE_IN_SPACE "%s' (%s) %s: send the command without ONCE\r\n",
                     space->name, space->protocol->name, why);
    return SK_ROUTE_REFUSED;
}

// It runs alone, since the leader may send it back to go through the log.
static bool asks_for_lease(const sk_client *client, const sk_space *space, const sk_request *request)
{
    if (!sk_leases_concern(space, request) || client->slots.count > 1) return false;
    enum sk_reads_mode mode = client->read_mode == SK_READS_DEFAULT ? space->read_mode : client->read_mode;
    return is_submitted(space, request->command) || mode == SK_READS_LINEARIZABLE;
}

static void ask_leader(sk_engine *engine, sk_client *client, uint64_t slot, const sk_request *routed)
{
    sk_buffer command = {0};
    sk_command_encode(&command, routed->argc, routed->argv);
    sk_task task = {.client = client,
                    .slot = slot,
                    .deadline = client->env->now + client->env->config.request_timeout,
                    .routing = sk_space_routing(&engine->space),
                    .command = sk_buffer_slice(&command),
                    .caller = client->caller,
                    .resp = client->resp};
    client->exclusive = true;
    sk_remote_reads_add(&engine->pending.remote_reads, &task);
    sk_buffer_deinit(&command);
    if (!sk_space_leads(&engine->space)) sk_engine_step(engine, (sk_event){.kind = SK_EVENT_WAITING});
}

// Hands a routed request to its space.
static void start(sk_client *client, uint64_t slot, const sk_request *request, const sk_route *route, bool ordered,
                  const sk_once *once)
{
    sk_space *space = route->space;
    sk_engine *engine = sk_engine_of(space);
    sk_request routed = {.command = request->command, .argc = request->argc, .argv = route->argv};
    sk_buffer *prefix = &sk_client_slot(client, slot)->key_prefix;
    sk_buffer_clear(prefix);
    sk_buffer_append_slice(prefix, route->reply_prefix);
    client->space = space->id;
    if (space->protocol->token) sk_used_spaces_add(&client->used, space);
    else if (request->command->flags & SK_COMMAND_WRITE) sk_used_spaces_add(&client->written, space);
    if ((space->protocol->failover_may_lose || engine->sync_every_ms) && (request->command->flags & SK_COMMAND_WRITE))
        sk_client_may_lose_write(client);
    bool submitted = is_submitted(space, request->command);
    ordered = submitted || (ordered && !space->protocol->per_key); // it may have been parked
    if (once) submit_once(engine, client, slot, &routed, once);
    else if (asks_for_lease(client, space, request)) ask_leader(engine, client, slot, &routed);
    else if (ordered) sk_engine_submit_request(engine, client, slot, &routed);
    else sk_pending_read(&engine->pending, read_mode(client, space, request), client, slot, routed.argc, routed.argv);
}

bool sk_router_admit(sk_router *router, sk_client *client, const sk_request *request)
{
    const sk_command *command = request->command;
    if (sk_databases_concern(client, command) && sk_databases_start(&router->databases, client, request)) return true;
    if (command->flags & SK_COMMAND_FINDS) {
        if (!sk_client_idle(client)) return false;
        if (sk_routing_of(command)->find(&router->databases.subrequests, router->spaces, client, request)) return true;
    }
    return sk_router_admit_once(router, client, request, NULL);
}

bool sk_router_admit_once(sk_router *router, sk_client *client, const sk_request *request, const sk_once *once)
{
    const sk_command *command = request->command;
    size_t argc = request->argc;
    const sk_slice *argv = request->argv;
    sk_buffer *refusal = &router->env->scratch;
    sk_buffer_clear(refusal);
    sk_route route;
    enum sk_route_result result =
        sk_route_find(router, client, command, argc, argv, &route, &(sk_reply){.out = refusal, .resp = client->resp});
    switch (once ? route_once(result, client, route.space, refusal) : result) {
    case SK_ROUTE_GO: break;
    case SK_ROUTE_WAIT: return park(router, client, command, argc, argv);
    case SK_ROUTE_REFUSED: return sk_client_refuse(client, command, refusal);
    }
    sk_space *space = route.space;
    bool write = is_submitted(space, command);
    sk_request routed = {command, argc, route.argv};
    if (router->env->level < SK_LEVEL_3 && waits_for_level(space, client, &routed)) return false;
    // These run alone.
    bool sliced = (command->flags & SK_COMMAND_SLICED) || (!write && (space->status.remote || is_long(space, &routed)));
    sliced |= (command->flags & SK_COMMAND_WHOLE_SPACE) && space->kind->transient;
    bool quick = (command->flags & SK_COMMAND_FAST) && argc <= QUICK_ARGUMENTS_MAX;
    bool busy = client->slots.count > 0;
    if (busy && (client->exclusive || space->id != client->space || sliced)) return false;
    if (busy && write && !client->ordered) return false;
    bool placed = busy && !write && client->ordered;
    if (placed && (!quick || space->protocol->per_key || client->placed >= client->placed_max)) return false;
    if (!(command->flags & SK_COMMAND_WRITE) && !quick && client->slots.count >= SLOW_TOGETHER_MAX) return false;
    bool is_script = command->run == sk_run_eval && !sk_command_part(command);
    if (is_script && !may_start_script(client)) return false;
    bool modifies = command->flags & SK_COMMAND_RMW;
    if (modifies && client->slots.count >= SLOW_TOGETHER_MAX && sk_command_reads_sources(command, argc, argv))
        return false;
    if (!busy) client->ahead = 0;
    bool heavy = write && (busy || modifies) && is_heavy(space, &routed, client->ahead);
    if (busy && heavy) return false;
    bool ordered = write || placed;
    bool passes = !busy && sk_engine_of(space)->pending.proposals.only_frees && sk_last_room_takes(&routed);
    if (!passes && is_full(space, ordered)) return no_room(space, client, command);
    client->blocked_since = 0;
    client->ordered = ordered;
    client->exclusive = sliced || heavy;
    if (write && client->ahead < HEAVY_MIN) client->ahead += growth_of(&routed);
    client->last_command = command;
    uint64_t number = sk_client_open_slot(client, command);
    sk_client_slot(client, number)->placed = placed;
    client->placed += placed;
    sk_client_slot(client, number)->is_script = is_script;
    client->scripts += is_script;
    start(client, number, request, &route, ordered, once);
    return true;
}

// A space that is stuck holds up only its own clients.
void sk_router_unblock(sk_router *router)
{
    sk_list *blocked = &router->clients->blocked;
    if (sk_list_empty(blocked)) return;
    bool ready = router->clients->users->known && !sk_level_is_rising(router->spaces->list[SK_SPACE_SYSTEM]->members);
    for (sk_list *at = blocked->next; at != blocked;) {
        sk_client *client = SK_CONTAINER(at, sk_client, blocked);
        at = at->next;
        const sk_space *space = sk_spaces_find(router->spaces, client->blocked_by);
        bool has_room = !space || (!is_full(space, true) && !is_full(space, false));
        if ((ready && has_room) || router->env->now - client->blocked_since >= router->env->config.request_timeout)
            sk_client_unblock(client);
    }
}

// ---- Parked requests ----

static void retry(sk_router *router, sk_parked *one)
{
    if (one->version > router->spaces->cache.known.routing) return;
    sk_request_read read;
    bool good = sk_request_read_begin(&read, one->task.command);
    SK_ASSERT(good && read.request.command); // it was checked when it arrived
    const sk_request *request = &read.request;
    sk_buffer refusal = {0};
    sk_reply reply = {.out = &refusal, .resp = one->task.resp};
    sk_route route;
    enum sk_route_result result =
        sk_route_find(router, one->task.client, request->command, request->argc, request->argv, &route, &reply);
    if (result == SK_ROUTE_GO && !sk_client_allows(one->task.client, request, "toplevel", NULL, &reply))
        result = SK_ROUTE_REFUSED; // its space or its user may be another now
    bool full = result == SK_ROUTE_GO && is_full(route.space, one->ordered);
    bool stays = full || result == SK_ROUTE_WAIT;
    router->parking->look |= full;
    if (!stays) {
        if (result == SK_ROUTE_REFUSED) sk_client_answer(one->task.client, one->task.slot, sk_buffer_slice(&refusal));
        else start(one->task.client, one->task.slot, request, &route, one->ordered, NULL);
        sk_parked_free(one);
    }
    sk_buffer_deinit(&refusal);
    sk_request_read_end(&read);
}

void sk_router_retry(sk_router *router)
{
    bool look = router->parking->look;
    router->parking->look = false;
    for (sk_list *at = router->parking->parked.next; at != &router->parking->parked;) {
        sk_parked *one = SK_CONTAINER(at, sk_parked, link);
        at = at->next;
        if (one->task.deadline <= router->env->now) {
            const char *reply =
                sk_catalogue_cache_lost(&router->spaces->cache) ? SK_REPLY_LIST_LOST : SK_REPLY_SPACES_CHANGING;
            sk_client_answer(one->task.client, one->task.slot, sk_slice_text(reply));
            sk_parked_free(one);
        } else if (look) {
            retry(router, one);
        }
    }
}
