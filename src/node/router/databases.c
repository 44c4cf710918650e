#include "node/router/databases.h"

#include "base/alloc.h"
#include "base/words.h"
#include "node/members/level.h"
#include "node/space/note_use.h"
#include "redis/keyspace/data.h"
#include "resp/number.h"

static const sk_ns make_pause = 200 * SK_MS;

void sk_databases_init(sk_databases *databases, sk_clients *clients, sk_spaces *spaces)
{
    *databases = (sk_databases){.clients = clients, .spaces = spaces, .future.resolved = &databases->resolved};
    sk_subrequests_init(&databases->subrequests);
    sk_list_init(&databases->resolved);
}

void sk_databases_deinit(sk_databases *databases)
{
    sk_subrequests_deinit(&databases->subrequests);
    sk_buffer_deinit(&databases->future.reply);
}

static const sk_catalogue *known_by(const sk_databases *databases)
{
    return &databases->spaces->cache.known;
}

static bool is_named(const sk_command *command, const char *name)
{
    return !strcmp(command->name, name);
}

// ---- SELECT ----

typedef struct selection {
    uint32_t number, id; // as sk_client has them
    const char *error;
    bool unknown; // a newer catalogue may have it
} selection;

static selection choose_number(const sk_catalogue *known, int64_t number)
{
    if (number == 0) return (selection){0};
    const sk_space_record *record = number > 0 ? sk_catalogue_by_number(known, (uint32_t)number) : NULL;
    if (record && sk_space_record_is_open(record)) return (selection){.number = record->number, .id = record->id};
    if (number > 0 && number < SK_DATABASES) return (selection){.number = (uint32_t)number, .id = SK_SPACE_UNMADE};
    return (selection){.error = "ERR DB index is out of range", .unknown = number > 0 && number <= SK_SPACE_NUMBER_MAX};
}

static selection choose(const sk_catalogue *known, sk_slice which)
{
    int64_t number;
    if (sk_number_parse(which, &number) && number >= INT32_MIN && number <= INT32_MAX)
        return choose_number(known, number);
    if (sk_slice_equal_nocase(which, "default")) return (selection){.id = SK_SPACE_DEFAULT};
    const sk_space_record *record = sk_catalogue_by_name(known, which);
    if (record && sk_space_record_is_open(record)) return (selection){.number = record->number, .id = record->id};
    return (selection){.error = SK_ERR_NOT_INTEGER, .unknown = !sk_space_name_refused(which)};
}

static bool is_alias(selection chosen)
{
    return chosen.number == 1 && chosen.id == SK_SPACE_DEFAULT;
}

// A new database becomes active once its log has its memory-max. An earlier write would have no bound.
static bool is_opening(const sk_databases *databases, uint32_t id)
{
    const sk_space_record *record = sk_catalogue_by_id(known_by(databases), id);
    if (sk_space_record_is_database(record) && record->phase == SK_PHASE_FENCED) return true;
    return sk_space_record_is_open(record) && !sk_spaces_find(databases->spaces, id);
}

static void bind_to(const sk_databases *databases, sk_client *client, selection chosen)
{
    client->selected = chosen.number;
    client->bound = chosen.id;
    client->unsettled = is_opening(databases, chosen.id) || is_alias(chosen);
}

const char *sk_databases_select(const sk_databases *databases, sk_client *client, sk_slice which)
{
    selection chosen = choose(known_by(databases), which);
    if (!chosen.error) bind_to(databases, client, chosen);
    return chosen.error;
}

void sk_databases_follow(const sk_databases *databases, sk_client *client)
{
    bool alias = client->selected == 1 && client->bound == SK_SPACE_DEFAULT;
    if (alias ? sk_catalogue_is_separate(known_by(databases)) : client->bound == SK_SPACE_UNMADE && client->selected)
        bind_to(databases, client, choose_number(known_by(databases), client->selected));
}

// ---- What requests wait for ----

static bool is_confirmed(sk_databases *databases, sk_client *client)
{
    if (!client->confirmation) client->confirmation = databases->asked + 1;
    if (databases->confirmed >= client->confirmation) return !sk_catalogue_cache_lost(&databases->spaces->cache);
    if (client->confirmation > databases->asked || !databases->asking) databases->wanted = databases->asked + 1;
    return false;
}

static enum sk_hold confirm(sk_databases *databases, sk_client *client)
{
    return is_confirmed(databases, client) ? SK_HOLD_PASS : SK_HOLD_WAIT;
}

// Only a catalogue that is up to date can say that nothing stands in the way.
static enum sk_hold make(sk_databases *databases, sk_client *client, uint32_t number, sk_reply *refusal)
{
    const sk_catalogue *known = known_by(databases);
    sk_space *system = databases->spaces->list[SK_SPACE_SYSTEM];
    sk_ns now = system->env->now;
    if (!is_confirmed(databases, client) || !sk_catalogue_by_id(known, SK_SPACE_DEFAULT)) return SK_HOLD_WAIT;
    if (sk_catalogue_by_number(known, number) || sk_catalogue_under_way(known)) return SK_HOLD_WAIT;
    if (known->count > SK_SPACES_CREATED_MAX) {
        sk_reply_errorf(refusal, "ERR database %u needs a space, and a cluster has at most %d: drop one first", number,
                        SK_SPACES_CREATED_MAX);
        return SK_HOLD_REFUSED;
    }
    char why[SK_LEVEL_WHY_MAX];
    enum sk_level_answer level = sk_level_need(system->members, SK_LEVEL_3, why, sizeof why);
    if (level == SK_LEVEL_REFUSED) sk_reply_error(refusal, why);
    if (level != SK_LEVEL_REACHED) return level == SK_LEVEL_WAIT ? SK_HOLD_WAIT : SK_HOLD_REFUSED;
    if (now < databases->make_at[number] || sk_proposals_full(&sk_engine_of(system)->pending.proposals))
        return SK_HOLD_WAIT;
    databases->make_at[number] = now + make_pause;
    sk_buffer request = {0};
    sk_catalogue_write_database(&request, number);
    sk_engine_submit_encoded(sk_engine_of(system), NULL, 0, 2, sk_buffer_slice(&request));
    sk_buffer_deinit(&request);
    return SK_HOLD_WAIT;
}

// EXEC routes at once, so the spaces of a transaction must be open here before.
static enum sk_hold check_select(sk_databases *databases, sk_client *client, sk_slice which, sk_reply *refusal)
{
    selection chosen = choose(known_by(databases), which);
    bool lost = chosen.id == SK_SPACE_UNMADE && sk_catalogue_cache_lost(&databases->spaces->cache);
    if (chosen.unknown || lost) return confirm(databases, client);
    if (!chosen.id || !client->gates[SK_GATE_TRANSACTION]) return SK_HOLD_PASS;
    if (chosen.id == SK_SPACE_UNMADE) return make(databases, client, chosen.number, refusal);
    if (is_opening(databases, chosen.id)) return SK_HOLD_WAIT;
    return is_alias(chosen) ? confirm(databases, client) : SK_HOLD_PASS;
}

// Reads, and writes such as DEL that can only take away.
static bool leaves_empty(const sk_client *client, const sk_command *command)
{
    if (client->gates[SK_GATE_TRANSACTION] || (command->flags & (SK_COMMAND_BLOCKING | SK_COMMAND_NODE))) return false;
    if (!(command->flags & SK_COMMAND_WRITE)) return true;
    return !(command->flags & SK_COMMAND_DENY_OOM) &&
           (!strcmp(command->family, "generic") || is_named(command, "flushdb"));
}

// SPACE ALTER and CONFIG SET maxmemory look their space up here, where it may be missing in a cluster's first moments
// too.
static bool alters_unknown(const sk_catalogue *known, const sk_request *request)
{
    if (request->argc < 4) return false;
    const sk_slice *argv = request->argv;
    if (is_named(request->command, "space"))
        return sk_slice_equal_nocase(argv[1], "alter") && !sk_catalogue_by_name(known, argv[2]);
    return is_named(request->command, "config") && sk_slice_equal_nocase(argv[1], "set") &&
           (sk_slice_equal_nocase(argv[2], "maxmemory") || sk_slice_equal_nocase(argv[2], "maxmemory-policy")) &&
           !sk_catalogue_by_id(known, SK_SPACE_DEFAULT);
}

static enum sk_hold check(sk_databases *databases, sk_client *client, const sk_request *request, sk_reply *refusal)
{
    const sk_command *command = request->command;
    if (is_named(command, "select")) return check_select(databases, client, request->argv[1], refusal);
    if (alters_unknown(known_by(databases), request))
        return sk_catalogue_by_id(known_by(databases), SK_SPACE_DEFAULT) ? confirm(databases, client) : SK_HOLD_WAIT;
    if ((command->flags & SK_COMMAND_NODE) && !is_named(command, "watch")) return SK_HOLD_PASS;
    if (is_named(command, "flushall")) return confirm(databases, client);
    if (sk_databases_share(databases, client, command)) return SK_HOLD_PASS;
    if (client->bound == SK_SPACE_UNMADE && !client->selected) {
        sk_reply_error(refusal, "ERR the last SELECT has failed, so no database is chosen: SELECT again");
        return SK_HOLD_REFUSED;
    }
    if (client->bound == SK_SPACE_UNMADE && !leaves_empty(client, command))
        return make(databases, client, client->selected, refusal);
    if (client->unsettled && client->bound != SK_SPACE_DEFAULT)
        client->unsettled = is_opening(databases, client->bound);
    if (client->bound != SK_SPACE_UNMADE && !client->unsettled) return SK_HOLD_PASS;
    if (client->bound != SK_SPACE_UNMADE && client->bound != SK_SPACE_DEFAULT) return SK_HOLD_WAIT;
    if ((command->flags & SK_COMMAND_READ) && client->read_mode > SK_READS_LINEARIZABLE) return SK_HOLD_PASS;
    if (!is_confirmed(databases, client) || !sk_catalogue_by_id(known_by(databases), SK_SPACE_DEFAULT))
        return SK_HOLD_WAIT;
    client->unsettled = false;
    return SK_HOLD_PASS;
}

// What was sent behind a SELECT that has failed this way must not go to the database before it.
static void give_up(const sk_databases *databases, sk_client *client, const sk_request *request, sk_reply *refusal)
{
    if (is_named(request->command, "select") && !client->gates[SK_GATE_TRANSACTION])
        bind_to(databases, client, (selection){.id = SK_SPACE_UNMADE});
    if (sk_catalogue_cache_lost(&databases->spaces->cache)) sk_buffer_append_text(refusal->out, SK_REPLY_LIST_LOST);
    else if (databases->confirmed >= client->confirmation)
        sk_buffer_append_text(refusal->out, SK_REPLY_SPACES_CHANGING);
    else
        sk_reply_error(refusal, "CLUSTERDOWN no leader has confirmed this node's list of spaces within "
                                "request-timeout: certainly not applied, try again");
}

enum sk_hold sk_databases_hold(sk_databases *databases, sk_client *client, const sk_request *request, sk_reply *refusal)
{
    const sk_env *env = client->env;
    if (env->identity.witness) return SK_HOLD_PASS;
    // A confirmation serves one run of the request, so nothing may hold that up afterwards.
    bool plain =
        !(request->command->flags & SK_COMMAND_WRITE) && client->bound != SK_SPACE_UNMADE && !client->unsettled;
    if (!plain && !sk_client_idle(client)) return SK_HOLD_WAIT;
    enum sk_hold hold = check(databases, client, request, refusal);
    if (hold == SK_HOLD_WAIT) {
        if (!client->held_since) client->held_since = env->now;
        sk_ns end = client->held_since + env->config.request_timeout;
        if (env->now < end) {
            sk_client_hold(client, sk_earlier(end, env->now + make_pause));
            return SK_HOLD_WAIT;
        }
        give_up(databases, client, request, refusal);
        hold = SK_HOLD_REFUSED;
    }
    client->held_since = client->confirmation = 0;
    return hold;
}

// ---- Requests for no one space ----

bool sk_databases_share(const sk_databases *databases, const sk_client *client, const sk_command *command)
{
    if (client->gates[SK_GATE_TRANSACTION]) return false;
    bool function = command->name[0] == 'f' && !strncmp(command->name, "function|", strlen("function|"));
    if (client->bound == SK_SPACE_UNMADE)
        return function || (command->flags & SK_COMMAND_PUBLISH) || is_named(command, "flushall");
    return function && sk_space_record_is_database(sk_catalogue_by_id(known_by(databases), client->bound));
}

static void answer_empty(sk_client *client, const sk_request *request)
{
    sk_buffer command = {0};
    sk_command_encode(&command, request->argc, request->argv);
    client->last_command = request->command;
    uint64_t slot = sk_client_open_slot(client, request->command);
    sk_machine *empty = sk_keyspace_open(&(sk_keyspace_limits){0});
    empty->ops->apply(empty, &(sk_command_context){.resp = client->resp, .level = (uint8_t)client->env->level},
                      sk_buffer_slice(&command), sk_client_reply_at(client, slot));
    empty->ops->close(empty);
    sk_buffer_deinit(&command);
    sk_client_complete(client, slot);
}

typedef struct flushing {
    sk_subrequest subrequest;
    sk_spaces *spaces;
    uint32_t id; // of the last space that was asked; 0: none yet
    bool with_site;
} flushing;

static const sk_space_record *next_to_flush(const flushing *flush)
{
    const sk_catalogue *known = &flush->spaces->cache.known;
    for (const sk_space_record *record = known->records; record < known->records + known->count; record++) {
        if (record->id > flush->id && !record->prefix.size && sk_space_record_is_open(record)) return record;
    }
    return NULL;
}

static enum sk_wait_result poll_flush(sk_wait *wait, sk_reply *reply, bool late)
{
    flushing *flush = SK_CONTAINER(wait, flushing, subrequest.wait);
    if (flush->subrequest.asking && !late) return SK_WAIT_ON;
    sk_slice answer = sk_buffer_slice(&flush->subrequest.future.reply);
    bool good = !flush->subrequest.asking && (!flush->id || sk_slice_equal(answer, sk_slice_text("+OK\r\n")));
    const sk_space_record *next = next_to_flush(flush);
    sk_space *space = next ? sk_spaces_find(flush->spaces, next->id) : NULL;
    if (good && !next) {
        sk_reply_simple(reply, "OK");
        return SK_WAIT_DONE;
    }
    if (!flush->subrequest.asking && sk_text_begins(answer, sk_slice_text("-" SK_ERR_FLUSH_PERMANENT))) {
        sk_reply_error(reply,
                       SK_ERR_FLUSH_PERMANENT ": FLUSHALL has stopped there, and may have emptied other databases");
        return SK_WAIT_DONE;
    }
    if (!good || late || !space || space->closing) {
        sk_reply_error(reply, "UNKNOWN not every database could be emptied, though some may have been: try again");
        return SK_WAIT_DONE;
    }
    sk_buffer command = {0};
    const sk_slice words[] = {sk_slice_text("FLUSHALL"), sk_slice_text(SK_FLUSH_SITE)};
    sk_command_encode(&command, flush->with_site ? 2 : 1, words);
    flush->id = space->id;
    sk_used_spaces_add(&wait->client->written, space);
    sk_subrequest_submit(&flush->subrequest, space, sk_buffer_slice(&command));
    sk_buffer_deinit(&command);
    return SK_WAIT_ON;
}

static bool start_flush(sk_databases *databases, sk_client *client, const sk_request *request)
{
    static const sk_wait_ops ops = {.poll = poll_flush, .close = sk_subrequest_close};
    if (sk_catalogue_created(known_by(databases)) || !sk_catalogue_has_databases(known_by(databases))) return false;
    bool with_site = request->argc == 2 && client->env->level >= SK_LEVEL_6 &&
                     sk_slice_equal_nocase(request->argv[1], SK_FLUSH_SITE);
    if (request->argc > 2 || (request->argc == 2 && !with_site && !sk_slice_equal_nocase(request->argv[1], "sync") &&
                              !sk_slice_equal_nocase(request->argv[1], "async"))) {
        answer_empty(client, request); // the error
        return true;
    }
    if (sk_client_close_if_overtaking(client)) {
        sk_client_answer(client, sk_client_open_slot(client, NULL), sk_slice_text("-" SK_ERR_OVERTAKING "\r\n"));
        return true;
    }
    flushing *flush = sk_alloc_zeroed(sizeof *flush);
    flush->spaces = databases->spaces;
    flush->with_site = with_site;
    client->last_command = request->command;
    sk_subrequest_begin(&databases->subrequests, &flush->subrequest, &ops, client,
                        sk_client_open_slot(client, request->command));
    return true;
}

bool sk_databases_start(sk_databases *databases, sk_client *client, const sk_request *request)
{
    if (is_named(request->command, "flushall")) return start_flush(databases, client, request);
    if (client->bound != SK_SPACE_UNMADE || sk_databases_share(databases, client, request->command)) return false;
    answer_empty(client, request);
    return true;
}

// ---- Turns ----

// Each part only grows, but for a dropped space, which changes the catalogue's version.
static uint64_t progress_of(const sk_databases *databases)
{
    const sk_spaces *spaces = databases->spaces;
    return databases->confirmed + spaces->cache.known.version + spaces->cache.heard + spaces->count;
}

void sk_databases_turn(sk_databases *databases)
{
    sk_subrequests_turn(&databases->subrequests);
    if (!sk_list_empty(&databases->resolved)) {
        sk_list_remove(&databases->future.link);
        databases->asking = false;
        if (!databases->future.reply.size) databases->confirmed = databases->asked;
    }
    if (!databases->asking && databases->wanted > databases->asked) {
        databases->asking = true;
        databases->asked++;
        sk_reads_add(&sk_engine_of(databases->spaces->list[SK_SPACE_SYSTEM])->pending.reads,
                     &(sk_task){.future = &databases->future, .command = sk_slice_text("")});
    }
    if (sk_list_empty(&databases->clients->held) || databases->seen == progress_of(databases)) return;
    databases->seen = progress_of(databases);
    sk_clients_release(databases->clients);
}

sk_ns sk_databases_deadline(const sk_databases *databases)
{
    if (!sk_list_empty(&databases->resolved) || !sk_list_empty(&databases->subrequests.resolved)) return 0;
    if (!databases->asking && databases->wanted > databases->asked) return 0;
    return !sk_list_empty(&databases->clients->held) && databases->seen != progress_of(databases) ? 0 : SK_NEVER;
}
