#include "node/access/change.h"

#include <stdio.h>
#include "acl/ended.h"
#include "acl/rules.h"
#include "base/alloc.h"
#include "node/access/spread.h"
#include "node/client/credential.h"
#include "node/client/rights.h"
#include "node/client/wait.h"
#include "node/env/operator.h"
#include "node/env/secret.h"
#include "node/members/level.h"

enum change_state { PREPARING, PROPOSED, SPREADING };

// Lives while its client waits, or it is in the queue.
typedef struct user_change {
    sk_wait wait; // wait.client is NULL if it has none any more
    sk_access *access;
    sk_list link;
    sk_future future;
    enum change_state state;
    enum sk_user_change_kind kind;
    bool first;          // from the settings
    bool closes;         // its client's connection, after the reply
    bool anonymous;      // its client had not logged in
    sk_buffer arguments; // encoded
    sk_user_edit edit;
    sk_ring derivations; // that the rules have asked for
    size_t derived;      // how many of them are complete
    uint32_t version;    // that it makes
    int64_t deleted;
    sk_ns retry_at, patient_until;
    sk_buffer error; // the reply, if it has failed
} user_change;

static user_change *first_change(const sk_access *access)
{
    return sk_list_empty(&access->changes) ? NULL : SK_CONTAINER(access->changes.next, user_change, link);
}

static void free_change(user_change *change)
{
    sk_list_remove(&change->link);
    explicit_bzero(change->arguments.data, change->arguments.size);
    for (size_t i = 0; i < change->derivations.count; i++)
        explicit_bzero(sk_ring_at(&change->derivations, i), sizeof(sk_derivation));
    sk_buffer_deinit(&change->arguments);
    sk_ring_deinit(&change->derivations);
    sk_buffer_deinit(&change->future.reply);
    sk_buffer_deinit(&change->error);
    sk_free(change);
}

static void leave_queue(user_change *change)
{
    sk_list_remove(&change->link);
    if (!change->wait.client) free_change(change);
}

// ---- The new table ----

static bool is_command(sk_user_edit *edit, sk_slice name)
{
    const sk_access *access = SK_CONTAINER(edit, user_change, edit)->access;
    return access->is_command(access, name);
}

// For a hash that is not ready this returns a stand-in. The edit is then thrown away, and repeated later.
static sk_password_hash derive(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest)
{
    user_change *change = SK_CONTAINER(edit, user_change, edit);
    for (size_t i = 0; i < change->derived; i++) {
        const sk_derivation *one = sk_ring_at(&change->derivations, i);
        if (!memcmp(&one->salt, salt, sizeof *salt) && sk_password_hash_equal(&one->digest, digest)) return one->result;
    }
    *(sk_derivation *)sk_ring_push(&change->derivations) = (sk_derivation){.salt = *salt, .digest = *digest};
    return *digest;
}

static bool delete_users(user_change *change, size_t count, const sk_slice *names)
{
    change->deleted = 0;
    for (size_t i = 0; i < count; i++) {
        sk_user *user = sk_user_by_name(change->edit.table, names[i]);
        if (!user) continue;
        if (user->id == SK_USER_DEFAULT) {
            snprintf(change->edit.problem, sizeof change->edit.problem, "The 'default' user cannot be removed");
            return false;
        }
        sk_user_remove(change->edit.table, user, change->edit.now_ms);
        change->deleted++;
    }
    return true;
}

static bool set_password(sk_user_edit *edit, sk_slice password)
{
    sk_buffer rule = {0};
    sk_buffer_append_text(&rule, password.size ? ">" : "nopass");
    sk_buffer_append_slice(&rule, password);
    sk_slice rules[] = {sk_slice_text("resetpass"), sk_buffer_slice(&rule)};
    bool good = sk_rules_apply(edit, sk_slice_text("default"), 2, rules);
    explicit_bzero(rule.data, rule.size);
    sk_buffer_deinit(&rule);
    return good;
}

static bool apply_arguments(user_change *change, size_t argc, const sk_slice *argv)
{
    sk_user_edit *edit = &change->edit;
    const sk_access *access = change->access;
    edit->now_ms = access->env->level < SK_LEVEL_6 ? 0 : sk_certificates_end_ms(access->members);
    switch (change->kind) {
    case SK_USERS_SET: return sk_rules_apply(edit, argv[0], argc - 1, argv + 1);
    case SK_USERS_DELETE: return delete_users(change, argc, argv);
    case SK_USERS_PASSWORD: return set_password(edit, argv[0]);
    case SK_USERS_LOAD: return sk_rules_load(edit, argv[0]);
    }
    SK_UNREACHABLE();
}

static bool is_open(const sk_user_table *table)
{
    return sk_user_by_id(table, SK_USER_ANONYMOUS) != NULL;
}

// Applies the change to a copy of the current table. False: see edit.problem. `closes`: it ends access without a login.
static bool compute(user_change *change, sk_buffer *out, bool *closes)
{
    const sk_users *users = change->access->users;
    sk_user_table table;
    sk_user_table_init(&table);
    int error = users->bytes.size ? sk_user_table_read(&table, sk_buffer_slice(&users->bytes)) : 0;
    SK_ASSERT(!error);
    change->version = ++table.version;
    change->edit.table = &table;
    sk_request_read read;
    sk_request_read_begin(&read, sk_buffer_slice(&change->arguments));
    bool good = apply_arguments(change, read.request.argc, read.argv);
    sk_request_read_end(&read);
    if (good && change->edit.now_ms) sk_ended_note(&table, sk_buffer_slice(&users->bytes));
    *closes = is_open(&users->table) && !is_open(&table);
    sk_user_table_write(&table, out);
    sk_user_table_deinit(&table);
    change->edit.table = NULL;
    if (!good || (out->size <= SK_USER_TABLE_SIZE_MAX && change->version)) return good;
    snprintf(change->edit.problem, sizeof change->edit.problem, "All users together have at most 256 KiB of rules");
    return false;
}

// ---- Proposing ----

static bool client_may(const user_change *change, sk_reply *error)
{
    sk_client *client = change->wait.client;
    return !client || sk_client_allows(client, &(sk_request){.command = client->last_command}, "toplevel", NULL, error);
}

// A node that misses the first password would stay open. Nodes that have it in their settings close by themselves.
static bool peers_can_follow(const user_change *change, bool closes, sk_reply *error)
{
    const sk_members *members = change->access->members;
    for (size_t i = 0; i < members->peer_count; i++) {
        const sk_peer *peer = &members->peers[i];
        if (!peer->linked && closes && !change->first)
            sk_reply_errorf(error,
                            "TRYAGAIN node %u is away and would stay open to everybody: nothing was changed, bring it "
                            "back or remove it first",
                            peer->id);
        if (error->out->size) return false;
    }
    return true;
}

// False without an error: the level is being raised.
static bool level_allows(user_change *change, sk_slice table, sk_reply *error)
{
    char why[SK_LEVEL_WHY_MAX];
    if (!sk_user_table_has_mqtt(table)) return true;
    enum sk_level_answer answer = sk_level_need(change->access->members, 3, why, sizeof why);
    if (answer == SK_LEVEL_REFUSED) sk_reply_error(error, why);
    if (answer == SK_LEVEL_WAIT) change->retry_at = change->access->env->now + 10 * SK_MS;
    return answer == SK_LEVEL_REACHED;
}

static void on_failed(user_change *change)
{
    if (!change->first) {
        leave_queue(change);
        return;
    }
    char shown[SK_RULE_PROBLEM_SIZE];
    const char *field = *change->edit.problem ? "rule" : "why"; // a rule may name keys, and all users see `why`
    sk_log(change->access->env->sink, SK_LOG_WARN, "msg=\"the users of the settings are not set yet\" %s=\"%s\"", field,
           sk_log_escape(shown, sizeof shown, sk_buffer_slice(&change->error)));
    sk_buffer_clear(&change->error);
    change->retry_at = change->access->env->now + SK_S;
}

static void propose(user_change *change)
{
    sk_buffer table = {0};
    sk_reply error = {.out = &change->error, .resp = 2};
    bool closes, good = compute(change, &table, &closes);
    if (client_may(change, &error) && change->derived == change->derivations.count) {
        if (!good) {
            sk_reply_errorf(&error, "ERR %s", change->edit.problem);
        } else if (peers_can_follow(change, closes, &error) && level_allows(change, sk_buffer_slice(&table), &error)) {
            change->state = PROPOSED;
            sk_spread_propose(change->access, &change->future, sk_buffer_slice(&change->access->users->bytes),
                              sk_buffer_slice(&table));
        }
    }
    sk_buffer_deinit(&table);
    if (change->error.size) on_failed(change);
}

// The time for hashing does not count towards request-timeout.
static void hash_some(user_change *change)
{
    const sk_env *env = change->access->env;
    change->derived += sk_derivation_run(sk_ring_at(&change->derivations, change->derived), SK_ROUNDS_PER_TURN);
    change->wait.deadline = env->now + env->config.request_timeout;
}

static void on_resolved(user_change *change)
{
    const sk_env *env = change->access->env;
    sk_slice reply = sk_buffer_slice(&change->future.reply);
    uint8_t type = reply.size ? reply.data[0] : 0;
    sk_list_remove(&change->future.link);
    change->state = type == '+' ? SPREADING : PREPARING;
    if (type == '+') {
        // Whoever sets the first password stays logged in.
        if (change->wait.client && change->anonymous && !is_open(&change->access->users->table)) {
            change->wait.client->caller.user = SK_USER_DEFAULT;
            change->wait.client->credential.kind = SK_CREDENTIAL_PASSWORD;
        }
        change->patient_until = change->wait.deadline;
        change->wait.deadline = sk_earlier(change->patient_until, env->now + env->config.request_timeout / 2);
        leave_queue(change);
    } else if (type == '-') {
        sk_buffer_append_slice(&change->error, reply);
        on_failed(change);
    } else if (!change->wait.client && !change->first) {
        leave_queue(change);
    }
}

// ---- The reply ----

// A node that has not stored the version, one with a link if possible; 0: there is none.
static sk_node_id node_behind(const user_change *change, bool *reachable)
{
    const sk_access *access = change->access;
    *reachable = access->durable < change->version;
    sk_node_id found = *reachable ? access->env->identity.node : 0;
    for (size_t i = 0; !*reachable && i < access->members->peer_count; i++) {
        const sk_peer *peer = &access->members->peers[i];
        if (peer->users.durable >= change->version) continue;
        found = peer->id;
        *reachable = peer->linked;
    }
    return found;
}

static const sk_space *space_behind(const user_change *change)
{
    const sk_spaces *spaces = change->access->spaces;
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (!sk_protocol_trusts_leader(space->protocol)) continue; // each node checks only its own clients
        // Without a copy we cannot see its log. Its primary follows the new rights once that node has confirmed them.
        if (space->status.remote) continue;
        if (!space->closing && space->controls.users_version < change->version) return space;
        if (change->access->copier->lacks(space, change->version)) return space;
    }
    return NULL;
}

static void reply_done(const user_change *change, sk_node_id behind, sk_reply *reply)
{
    char text[160] = "OK";
    if (behind) {
        snprintf(
            text, sizeof text,
            "OK, but node %u has not confirmed it: until it does, its leaderless spaces and local reads follow the "
            "old rights",
            behind);
        sk_log(change->access->env->sink, SK_LOG_WARN, "msg=\"a node has not confirmed a change of users\" node=%u",
               behind);
    }
    if (change->kind == SK_USERS_DELETE) sk_reply_integer(reply, change->deleted);
    else sk_reply_simple(reply, text);
}

// Waits for all nodes for half of request-timeout, and for the spaces until its end. False: not yet.
static bool reply_spread(user_change *change, sk_reply *reply, bool late)
{
    bool reachable, hurried = late || change->wait.deadline == change->patient_until;
    sk_node_id behind = node_behind(change, &reachable);
    if (reachable && !hurried) return false;
    // Writes that were ordered under the old rights must not take effect after the reply. A witness cannot see that.
    const sk_space *space = behind || !change->access->env->identity.witness ? space_behind(change) : NULL;
    if (!space) {
        reply_done(change, behind, reply);
    } else if (change->access->env->now >= change->patient_until) {
        sk_reply_errorf(reply,
                        "UNKNOWN the users are changed, but space '%s' has not confirmed it within request-timeout",
                        space->name);
    } else {
        if (late) change->wait.deadline = change->patient_until;
        return false;
    }
    return true;
}

static enum sk_wait_result on_poll(sk_wait *wait, sk_reply *reply, bool late)
{
    user_change *change = SK_CONTAINER(wait, user_change, wait);
    if (change->error.size) {
        sk_reply_ready(reply, sk_buffer_slice(&change->error));
    } else if (change->state == SPREADING) {
        if (!reply_spread(change, reply, late)) return SK_WAIT_ON;
    } else if (!late) {
        return SK_WAIT_ON;
    } else if (change->state == PROPOSED) {
        sk_reply_error(reply, "UNKNOWN may or may not have been applied: no answer within request-timeout");
    } else {
        sk_reply_error(reply, "TRYAGAIN other changes of users came first: certainly not applied, try again");
    }
    return SK_WAIT_DONE;
}

static void on_close(sk_wait *wait)
{
    user_change *change = SK_CONTAINER(wait, user_change, wait);
    if (change->closes) sk_client_close(wait->client);
    wait->client = NULL;
    if (change->state != PROPOSED) free_change(change);
}

static const sk_wait_ops wait_ops = {.poll = on_poll, .close = on_close};

// ---- Beginning ----

static user_change *add_change(sk_access *access, enum sk_user_change_kind kind, size_t argc, const sk_slice *argv)
{
    user_change *change = sk_alloc(sizeof *change);
    *change = (user_change){.access = access,
                            .kind = kind,
                            .future.resolved = &access->resolved,
                            .edit = {.is_command = is_command, .derive = derive}};
    change->edit.salt.rounds = access->env->config.password_rounds;
    sk_secret_bytes(access->env, change->edit.salt.bytes, SK_SALT_SIZE);
    sk_command_encode(&change->arguments, argc, argv);
    sk_ring_init(&change->derivations, sizeof(sk_derivation));
    sk_list_push_back(&access->changes, &change->link);
    return change;
}

void sk_change_users(sk_access *access, sk_client *client, uint64_t slot, enum sk_user_change_kind kind, size_t argc,
                     const sk_slice *argv)
{
    user_change *change = add_change(access, kind, argc, argv);
    change->anonymous = client->caller.user == SK_USER_ANONYMOUS;
    sk_wait_init(&change->wait, &wait_ops, SK_WAIT_TURNS, access->env->now + access->env->config.request_timeout);
    sk_wait_begin(&change->wait, client, slot);
}

bool sk_change_closes_later(sk_access *access, const sk_client *client)
{
    user_change *change = first_change(access);
    if (!change || change->wait.client != client || client->gates[SK_GATE_SUBSCRIBER]) return false;
    change->closes = true;
    return true;
}

// ---- The first users: aclfile while there are none, requirepass while no login is needed ----

static bool is_needed(const sk_access *access, enum sk_user_change_kind kind)
{
    if (kind == SK_USERS_SET) return true; // reset-default-user
    return kind == SK_USERS_LOAD ? !access->users->table.version : is_open(&access->users->table);
}

// The way back in when nobody can administer the users any more. The other users stay.
static void reset_default_user(sk_access *access, const char *password)
{
    sk_buffer rule = {0};
    sk_buffer_printf(&rule, ">%s", password);
    sk_slice words[] = {sk_slice_text("default"), sk_slice_text("reset"), sk_slice_text("on"),
                        sk_buffer_slice(&rule),   sk_slice_text("~*"),    sk_slice_text("&*"),
                        sk_slice_text("alldbs"),  sk_slice_text("+@all")};
    add_change(access, SK_USERS_SET, sizeof words / sizeof *words, words)->first = access->awaits_first = true;
    explicit_bzero(rule.data, rule.size);
    sk_buffer_deinit(&rule);
    sk_log(access->env->sink, SK_LOG_WARN,
           "msg=\"resetting the default user: remove reset-default-user before the next start\"");
}

int sk_changes_start(sk_access *access, char *problem, size_t problem_size)
{
    sk_operator *given = access->env->config.outside;
    if (!given || (!given->has_acl_file && !*given->requirepass)) return 0;
    if (given->reset_default_user) {
        reset_default_user(access, given->requirepass);
        return 0;
    }
    enum sk_user_change_kind kind = given->has_acl_file ? SK_USERS_LOAD : SK_USERS_PASSWORD;
    if (!is_needed(access, kind)) return 0;
    sk_buffer text = {0}, table = {0};
    const char *wrong = NULL;
    if (given->has_acl_file && !given->ops->read_users(given, &text)) wrong = given->problem;
    sk_slice argument = given->has_acl_file ? sk_buffer_slice(&text) : sk_slice_text(given->requirepass);
    user_change *change = add_change(access, kind, 1, &argument);
    change->first = access->awaits_first = true;
    if (!wrong && !compute(change, &table, &(bool){false})) wrong = change->edit.problem;
    if (wrong) snprintf(problem, problem_size, "%s", wrong);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&table);
    return wrong ? SK_EINVAL : 0;
}

// ---- A turn ----

void sk_changes_turn(sk_access *access)
{
    user_change *change = first_change(access);
    if (!change) return;
    if (change->first && !is_needed(access, change->kind)) change->first = access->awaits_first = false;
    if (!sk_list_empty(&access->resolved)) {
        if (change->first && sk_slice_equal_nocase(sk_buffer_slice(&change->future.reply), "+ok\r\n"))
            access->awaits_first = false; // although a later change has undone it
        on_resolved(change);
    } else if (sk_changes_deadline(access) <= access->env->now) {
        if (!change->first && !change->wait.client) leave_queue(change);
        else if (change->derived < change->derivations.count) hash_some(change);
        else propose(change);
    }
}

sk_ns sk_changes_deadline(const sk_access *access)
{
    const user_change *change = first_change(access);
    if (!sk_list_empty(&access->resolved)) return 0;
    return change && change->state == PREPARING && access->heard && !access->env->stopping ? change->retry_at
                                                                                           : SK_NEVER;
}

void sk_changes_deinit(sk_access *access)
{
    while (first_change(access)) free_change(first_change(access));
}
