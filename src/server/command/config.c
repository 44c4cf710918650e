#include "server/command/config.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "node/access/change.h"
#include "node/client/wait.h"
#include "server/command/family.h"
#include "node/env/operator.h"
#include "redis/arguments.h"
#include "resp/number.h"

// The node's settings under Redis's names. Those without a counterpart show Redis's default and have no effect; tools
// ask for them and programs set them blindly.
enum { VALUE_SIZE_MAX = 96, ACL_LOG_MAX = 16 * 1024 };

typedef struct parameter {
    const char *name;
    const char *fixed;                             // its value, or
    void (*write)(const sk_node *node, char *out); // VALUE_SIZE_MAX bytes
    void (*set)(sk_node *node, int64_t value);     // it can be set while the node runs, to -1 and more, or
    bool natural;                                  // to 0 and more
    const char *setting;                           // or it is another name for this setting of the daemon
    bool immutable;                                // in Redis, too
} parameter;

static void write_number(char *out, uint64_t value)
{
    snprintf(out, VALUE_SIZE_MAX, "%" PRIu64, value);
}

// The host part of the address that clients are told.
static void write_bind(const sk_node *node, char *out)
{
    const char *address = node->env.config.client_address;
    const char *colon = strrchr(address, ':');
    snprintf(out, VALUE_SIZE_MAX, "%.*s", colon ? (int)(colon - address) : (int)strlen(address), address);
}

static void write_databases(const sk_node *node, char *out)
{
    uint32_t greatest = SK_DATABASES - 1;
    const sk_catalogue *known = &node->spaces.cache.known;
    for (size_t i = 0; i < known->count; i++) {
        if (known->records[i].number > greatest) greatest = known->records[i].number;
    }
    write_number(out, (uint64_t)greatest + 1);
}

static void write_request_size(const sk_node *node, char *out)
{
    write_number(out, node->env.config.request_size_max);
}

static void write_maxclients(const sk_node *node, char *out)
{
    write_number(out, node->env.config.clients_max);
}

// From the catalogue, which may be ahead of the default space.
static void write_maxmemory(const sk_node *node, char *out)
{
    const sk_space_record *record = sk_catalogue_by_id(&node->spaces.cache.known, SK_SPACE_DEFAULT);
    write_number(out, record ? record->memory_max : node->spaces.list[SK_SPACE_DEFAULT]->controls.memory_max);
}

static void write_policy(const sk_node *node, char *out)
{
    const sk_space_record *record = sk_catalogue_by_id(&node->spaces.cache.known, SK_SPACE_DEFAULT);
    snprintf(out, VALUE_SIZE_MAX, "%s", sk_policy_name(sk_space_record_policy(record)));
}

static void write_maxmemory_clients(const sk_node *node, char *out)
{
    write_number(out, node->env.config.clients_memory_max);
}

static void write_output_limit(const sk_node *node, char *out)
{
    snprintf(out, VALUE_SIZE_MAX, "normal %zu 0 0", node->env.config.client_output_max);
}

static void write_port(const sk_node *node, char *out)
{
    write_number(out, node->env.config.resp_port);
}

static void write_slower_than(const sk_node *node, char *out)
{
    snprintf(out, VALUE_SIZE_MAX, "%" PRId64, sk_slow_log_threshold(&node->clients.slow_log));
}

static void write_slow_length(const sk_node *node, char *out)
{
    write_number(out, node->clients.slow_log.length_max);
}

static void set_slower_than(sk_node *node, int64_t us)
{
    sk_slow_log_set_threshold(&node->clients.slow_log, us);
}

static void set_slow_length(sk_node *node, int64_t length)
{
    sk_slow_log_set_length(&node->clients.slow_log, length);
}

static void write_acl_log(const sk_node *node, char *out)
{
    write_number(out, node->env.config.acl_log_max);
}

static void set_acl_log(sk_node *node, int64_t length)
{
    node->env.config.acl_log_max = length > ACL_LOG_MAX ? ACL_LOG_MAX : (size_t)length;
    sk_users_keep_refusals(&node->users, node->env.config.acl_log_max);
}

static void write_latency(const sk_node *node, char *out)
{
    write_number(out, node->clients.latency.threshold / SK_MS);
}

static void set_latency(sk_node *node, int64_t ms)
{
    node->clients.latency.threshold = (uint64_t)ms > SK_NEVER / SK_MS ? SK_NEVER : (sk_ns)ms * SK_MS;
}

static void write_key_events(const sk_node *node, char *out)
{
    sk_key_events_format(node->notifier.subscribers.events, out);
}

#define FIXED(name_, value_)         {.name = name_, .fixed = value_}
#define FIXED_FOR_ALL(name_, value_) {.name = name_, .fixed = value_, .immutable = true}
#define SHOWN(name_, write_)         {.name = name_, .write = write_}
#define SHOWN_FOR_ALL(name_, write_) {.name = name_, .write = write_, .immutable = true}

static const parameter parameters[] = {
    FIXED("acl-pubsub-default", "resetchannels"),
    {.name = "acllog-max-len", .write = write_acl_log, .set = set_acl_log, .natural = true},
    FIXED("activedefrag", "no"),
    FIXED("appendfsync", "always"),
    FIXED("appendonly", "yes"),
    SHOWN("bind", write_bind),
    FIXED("busy-reply-threshold", "5000"),
    SHOWN("client-output-buffer-limit", write_output_limit),
    SHOWN("client-query-buffer-limit", write_request_size),
    FIXED_FOR_ALL("cluster-enabled", "no"),
    FIXED_FOR_ALL("daemonize", "no"),
    SHOWN_FOR_ALL("databases", write_databases),
    FIXED_FOR_ALL("enable-debug-command", "no"),
    FIXED("hash-max-listpack-entries", "512"),
    FIXED("hash-max-listpack-value", "64"),
    FIXED("hash-max-ziplist-entries", "512"),
    FIXED("hash-max-ziplist-value", "64"),
    FIXED_FOR_ALL("io-threads", "1"),
    {.name = "latency-monitor-threshold", .write = write_latency, .set = set_latency, .natural = true},
    FIXED("latency-tracking", "yes"),
    FIXED("latency-tracking-info-percentiles", "50 99 99.9"),
    FIXED("lazyfree-lazy-user-del", "yes"),
    FIXED("lazyfree-lazy-user-flush", "yes"),
    FIXED("list-compress-depth", "0"),
    FIXED("list-max-listpack-size", "-2"),
    FIXED("list-max-ziplist-size", "-2"),
    FIXED_FOR_ALL("logfile", ""),
    FIXED("lua-time-limit", "5000"),
    FIXED("masterauth", ""),
    SHOWN("maxclients", write_maxclients),
    SHOWN("maxmemory", write_maxmemory),
    {.name = "maxmemory-clients", .write = write_maxmemory_clients, .setting = "clients-memory-max"},
    SHOWN("maxmemory-policy", write_policy),
    FIXED("maxmemory-samples", "5"),
    FIXED("min-replicas-max-lag", "10"),
    FIXED("min-replicas-to-write", "0"),
    SHOWN("notify-keyspace-events", write_key_events),
    SHOWN("port", write_port),
    SHOWN("proto-max-bulk-len", write_request_size),
    FIXED("repl-backlog-size", "1048576"),
    FIXED("replica-read-only", "yes"),
    FIXED_FOR_ALL("replicaof", ""),
    FIXED("requirepass", ""),
    FIXED("save", ""),
    FIXED("set-max-intset-entries", "512"),
    FIXED("set-max-listpack-entries", "128"),
    FIXED("set-max-listpack-value", "64"),
    FIXED("slave-read-only", "yes"),
    FIXED_FOR_ALL("slaveof", ""),
    {.name = "slowlog-log-slower-than", .write = write_slower_than, .set = set_slower_than},
    {.name = "slowlog-max-len", .write = write_slow_length, .set = set_slow_length, .natural = true},
    FIXED("stream-node-max-bytes", "4096"),
    FIXED("stream-node-max-entries", "100"),
    FIXED("timeout", "0"),
    FIXED("tls-port", "0"),
    FIXED_FOR_ALL("unixsocket", ""),
    FIXED("zset-max-listpack-entries", "128"),
    FIXED("zset-max-listpack-value", "64"),
    FIXED("zset-max-ziplist-entries", "128"),
    FIXED("zset-max-ziplist-value", "64"),
};
enum { PARAMETER_COUNT = sizeof parameters / sizeof parameters[0] };

// `out` has VALUE_SIZE_MAX bytes.
static const char *value_of(const sk_node *node, const parameter *from, char *out)
{
    if (!from->write) return from->fixed;
    from->write(node, out);
    return out;
}

static const parameter *find(sk_slice name)
{
    for (size_t i = 0; i < PARAMETER_COUNT; i++) {
        if (sk_slice_equal_nocase(name, parameters[i].name)) return &parameters[i];
    }
    return NULL;
}

// The daemon's setting number `index`, or NULL.
static const char *setting_at(const sk_node *node, size_t index, char value[SK_OPERATOR_TEXT_MAX])
{
    sk_operator *outside = node->env.config.outside;
    return outside ? outside->ops->get(outside, index, value) : NULL;
}

// Its name as the daemon writes it, or NULL.
static const char *find_setting(const sk_node *node, sk_slice wanted, char value[SK_OPERATOR_TEXT_MAX])
{
    const char *name;
    for (size_t i = 0; (name = setting_at(node, i, value)) && !sk_slice_equal_nocase(wanted, name);) i++;
    return name;
}

// ---- CONFIG GET ----

static bool reply_if_wanted(sk_node_call *call, const char *name, const char *value)
{
    for (size_t i = 2; i < call->argc; i++) {
        if (!sk_call_matches(call->argv[i], name)) continue;
        sk_pair_text(&call->reply, name, value);
        return true;
    }
    return false;
}

void sk_node_run_config_get(sk_node_call *call)
{
    if (sk_call_too_many(call, 2)) return;
    char value[SK_OPERATOR_TEXT_MAX];
    size_t count = 0, begin = call->reply.out->size;
    for (size_t i = 0; i < PARAMETER_COUNT; i++)
        count += reply_if_wanted(call, parameters[i].name, value_of(call->node, &parameters[i], value));
    const char *name;
    for (size_t i = 0; (name = setting_at(call->node, i, value)); i++)
        count += !find(sk_slice_text(name)) && reply_if_wanted(call, name, value);
    sk_reply_insert_head(&call->reply, begin, sk_reply_map, count);
}

// ---- CONFIG SET: all of it, or nothing ----

static bool refuse(sk_node_call *call, const char *name, const char *why)
{
    sk_reply_errorf(&call->reply, "ERR CONFIG SET failed (possibly related to argument '%s') - %s", name, why);
    return false;
}

static bool is_settable(const parameter *what)
{
    return what->set || what->write == write_key_events;
}

static void set(sk_node *node, const parameter *what, sk_slice value)
{
    int64_t number;
    if (what->write == write_key_events) sk_key_events_parse(value, &node->notifier.subscribers.events);
    if (what->set && sk_number_parse(value, &number)) what->set(node, number);
}

static const char *why_no_number(const parameter *what, sk_slice value)
{
    int64_t number;
    if (!sk_number_parse(value, &number)) return "argument couldn't be parsed into an integer";
    if (what->natural) return number < 0 ? "argument must be between 0 and 9223372036854775807 inclusive" : NULL;
    return number < -1 ? "argument must be between -1 and 9223372036854775807 inclusive" : NULL;
}

// Why the parameter cannot take this value; NULL: it can, or already has it.
static const char *why_not(sk_node *node, const parameter *what, sk_slice value)
{
    char now[VALUE_SIZE_MAX];
    if (what->immutable) return "can't set immutable config";
    if (what->write == write_key_events)
        return sk_key_events_parse(value, &(uint32_t){0}) ? NULL
                                                          : "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
    if (what->set) return why_no_number(what, value);
    if (what->setting && node->env.config.outside) return NULL;
    if (!strcmp(what->name, "requirepass")) return "requirepass must be set in a CONFIG SET of its own";
    if (sk_slice_equal_nocase(value, value_of(node, what, now))) return NULL;
    if (what->write == write_policy && !sk_policy_parse(value, &(enum sk_eviction_policy){0}))
        return "argument(s) must be one of the following: " SK_POLICY_NAMES;
    if (what->write == write_maxmemory || what->write == write_policy)
        return "maxmemory must be set in a CONFIG SET of its own, or with maxmemory-policy";
    return what->write ? "this node reads it once, at start" : "Skein supports no other value";
}

static const char *tell_daemon(sk_operator *outside, const char *name, sk_slice value)
{
    char text[SK_OPERATOR_TEXT_MAX];
    sk_call_set_text(text, sizeof text, value);
    if (strlen(text) != value.size) return "the value is too long, or has a null character";
    return outside->ops->set(outside, name, text) ? NULL : outside->problem;
}

// Checks the name and value at argv[at]. False: answered with an error.
static bool prepare(sk_node_call *call, size_t at)
{
    sk_operator *outside = call->node->env.config.outside;
    const parameter *what = find(call->argv[at]);
    char now[SK_OPERATOR_TEXT_MAX];
    const char *name = what ? what->name : find_setting(call->node, call->argv[at], now);
    if (!name) {
        sk_reply_errorf(&call->reply, "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
                        SK_CALL_TEXT(call->argv[at]));
        return false;
    }
    for (size_t i = 2; i < at; i += 2) {
        if (sk_slice_equal_nocase(call->argv[i], name)) return refuse(call, name, "duplicate parameter");
    }
    const char *why = what ? why_not(call->node, what, call->argv[at + 1]) : NULL;
    const char *setting = !what || is_settable(what) ? name : what->setting;
    if (!why && setting && outside) why = tell_daemon(outside, setting, call->argv[at + 1]);
    return !why || refuse(call, name, why);
}

// The bound and the policy of every database, the same on every node. False: it sets something else too, or nothing.
static bool set_memory(sk_node_call *call)
{
    sk_slice argv[8] = {sk_slice_text("space"), sk_slice_text("alter"), sk_slice_text("default"),
                        sk_slice_text("option")};
    sk_node_call alter = *call;
    alter.argc = 4;
    alter.argv = argv;
    if (call->argc > 6 || (call->argc == 6 && find(call->argv[2]) == find(call->argv[4]))) return false;
    for (size_t i = 2; i < call->argc; i += 2) {
        bool bound = sk_slice_equal_nocase(call->argv[i], "maxmemory");
        if (!bound && !(sk_slice_equal_nocase(call->argv[i], "maxmemory-policy") &&
                        sk_policy_parse(call->argv[i + 1], &(enum sk_eviction_policy){0})))
            return false;
        if (!bound && call->node->env.level < SK_LEVEL_3) continue; // noeviction, as it has always been
        argv[alter.argc++] = sk_slice_text(bound ? "memory-max" : SK_OPTION_POLICY);
        argv[alter.argc++] = call->argv[i + 1];
    }
    if (alter.argc == 4) return false;
    sk_call_alter_space(&alter, SK_ALTER_DATABASES);
    call->deferred = alter.deferred;
    return true;
}

void sk_node_run_config_set(sk_node_call *call)
{
    if (call->argc % 2) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (sk_call_too_many(call, 2)) return;
    if (set_memory(call)) return;
    if (call->argc == 4 && sk_slice_equal_nocase(call->argv[2], "requirepass")) {
        sk_change_users(&call->node->access, call->client, call->slot, SK_USERS_PASSWORD, 1, &call->argv[3]);
        return;
    }
    sk_operator *outside = call->node->env.config.outside;
    if (outside) outside->ops->begin(outside);
    for (size_t i = 2; i < call->argc; i += 2) {
        if (!prepare(call, i)) return;
    }
    if (outside && !outside->ops->commit(outside)) {
        sk_reply_errorf(&call->reply, "ERR CONFIG SET failed - %s", outside->problem);
        return;
    }
    for (size_t i = 2; i < call->argc; i += 2) {
        const parameter *what = find(call->argv[i]);
        if (what) set(call->node, what, call->argv[i + 1]);
    }
    sk_reply_simple(&call->reply, "OK");
}

int sk_config_start(sk_node *node, char *problem, size_t problem_size)
{
    char value[SK_OPERATOR_TEXT_MAX];
    for (const parameter *what = parameters; what < parameters + PARAMETER_COUNT; what++) {
        if (!is_settable(what) || !find_setting(node, sk_slice_text(what->name), value)) continue;
        const char *why = why_not(node, what, sk_slice_text(value));
        if (why) {
            snprintf(problem, problem_size, "%s: %s", what->name, why);
            return SK_EINVAL;
        }
        set(node, what, sk_slice_text(value));
    }
    return 0;
}

// ---- Files ----

static enum sk_wait_result poll_save(sk_wait *wait, sk_reply *reply, bool late)
{
    const sk_operator *outside = wait->client->env->config.outside;
    if (outside->saving && !late) return SK_WAIT_ON;
    if (outside->saving) sk_reply_error(reply, "UNKNOWN the file was not written within request-timeout");
    else if (outside->save_error) sk_reply_errorf(reply, "ERR the file cannot be replaced: %s", outside->save_error);
    else sk_reply_simple(reply, "OK");
    return SK_WAIT_DONE;
}

static void close_save(sk_wait *wait)
{
    sk_free(wait);
}

void sk_call_await_save(sk_node_call *call, bool begun)
{
    static const sk_wait_ops ops = {.poll = poll_save, .close = close_save};
    const sk_env *env = &call->node->env;
    if (!begun) {
        sk_reply_errorf(&call->reply, "ERR %s", env->config.outside->problem);
        return;
    }
    sk_wait *wait = sk_alloc_zeroed(sizeof *wait);
    sk_wait_init(wait, &ops, SK_WAIT_TURNS, env->now + env->config.request_timeout);
    sk_wait_begin(wait, call->client, call->slot);
}

void sk_node_run_config_rewrite(sk_node_call *call)
{
    sk_operator *outside = call->node->env.config.outside;
    if (outside) sk_call_await_save(call, outside->ops->save_settings(outside));
    else sk_reply_error(&call->reply, "ERR The server is running without a config file");
}

void sk_node_run_config_resetstat(sk_node_call *call)
{
    sk_node *node = call->node;
    node->clients.connections = node->clients.rejected = 0;
    memset(node->users.refused, 0, sizeof node->users.refused);
    sk_statistics_reset(&node->clients.statistics, node->env.now);
    for (size_t i = 0; i < node->spaces.count; i++) {
        sk_machine *machine = node->spaces.list[i]->machine;
        machine->hits = machine->misses = machine->expired = machine->evicted = 0;
    }
    sk_reply_simple(&call->reply, "OK");
}
