// Server commands: configuration, time, roles, WAIT.
#include "node/command/family.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "node/client/wait.h"
#include "node/command/acks.h"
#include "node/members/wall.h"
#include "redis/number.h"

// ---- CONFIG ----

// The node's settings under Redis's names. Those without a counterpart show Redis's default and have no effect; tools
// ask for them and programs set them blindly.
enum { VALUE_SIZE_MAX = 96 };

typedef struct parameter {
    const char *name;
    const char *fixed;                             // its value, or
    void (*write)(const sk_node *node, char *out); // VALUE_SIZE_MAX bytes
    void (*set)(sk_node *node, int64_t value);     // it can be set while the node runs, to -1 and more, or
    bool natural;                                  // to 0 and more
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
    uint32_t greatest = 1; // the default space's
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

static void write_key_events(const sk_node *node, char *out)
{
    sk_key_events_format(node->notifier.subscribers.events, out);
}

#define FIXED(name_, value_)         {.name = name_, .fixed = value_}
#define FIXED_FOR_ALL(name_, value_) {.name = name_, .fixed = value_, .immutable = true}
#define SHOWN(name_, write_)         {.name = name_, .write = write_}
#define SHOWN_FOR_ALL(name_, write_) {.name = name_, .write = write_, .immutable = true}

static const parameter parameters[] = {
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
    FIXED("latency-monitor-threshold", "0"),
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
    SHOWN("maxmemory-clients", write_maxmemory_clients),
    FIXED("maxmemory-policy", "noeviction"),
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

// ---- CONFIG GET ----

static bool is_wanted(const sk_node_call *call, const parameter *candidate)
{
    for (size_t i = 2; i < call->argc; i++) {
        if (sk_call_matches(call->argv[i], candidate->name)) return true;
    }
    return false;
}

void sk_node_run_config_get(sk_node_call *call)
{
    if (sk_call_too_many(call, 2)) return;
    const parameter *wanted[PARAMETER_COUNT];
    size_t count = 0;
    for (size_t i = 0; i < PARAMETER_COUNT; i++) {
        if (is_wanted(call, &parameters[i])) wanted[count++] = &parameters[i];
    }
    sk_reply_map(&call->reply, count);
    for (size_t i = 0; i < count; i++) {
        char value[VALUE_SIZE_MAX];
        sk_reply_text(&call->reply, wanted[i]->name);
        sk_reply_text(&call->reply, value_of(call->node, wanted[i], value));
    }
}

// ---- CONFIG SET: all of it, or nothing ----

static void refuse(sk_node_call *call, const parameter *what, const char *why)
{
    sk_reply_errorf(&call->reply, "ERR CONFIG SET failed (possibly related to argument '%s') - %s", what->name, why);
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
    if (sk_slice_equal_nocase(value, value_of(node, what, now))) return NULL;
    if (what->write == write_maxmemory) return "maxmemory must be set in a CONFIG SET of its own";
    return what->write ? "this node reads it once, at start" : "Skein supports no other value";
}

static const parameter *find(sk_slice name)
{
    for (size_t i = 0; i < PARAMETER_COUNT; i++) {
        if (sk_slice_equal_nocase(name, parameters[i].name)) return &parameters[i];
    }
    return NULL;
}

// False: answered with an error.
static bool all_good(sk_node_call *call)
{
    bool given[PARAMETER_COUNT] = {false};
    for (size_t i = 2; i < call->argc; i += 2) {
        const parameter *what = find(call->argv[i]);
        if (!what) {
            sk_reply_errorf(&call->reply, "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
                            SK_CALL_TEXT(call->argv[i]));
            return false;
        }
        const char *why =
            given[what - parameters] ? "duplicate parameter" : why_not(call->node, what, call->argv[i + 1]);
        if (why) {
            refuse(call, what, why);
            return false;
        }
        given[what - parameters] = true;
    }
    return true;
}

// The default space's bound, the same on every node.
static void set_maxmemory(sk_node_call *call)
{
    const sk_slice argv[] = {sk_slice_text("space"),  sk_slice_text("alter"),      sk_slice_text("default"),
                             sk_slice_text("option"), sk_slice_text("memory-max"), call->argv[3]};
    sk_node_call alter = *call;
    alter.argc = sizeof argv / sizeof argv[0];
    alter.argv = argv;
    sk_node_run_space_alter(&alter);
    call->deferred = alter.deferred;
}

void sk_node_run_config_set(sk_node_call *call)
{
    if (call->argc % 2) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (sk_call_too_many(call, 2)) return;
    if (call->argc == 4 && sk_slice_equal_nocase(call->argv[2], "maxmemory")) {
        set_maxmemory(call);
        return;
    }
    if (!all_good(call)) return;
    for (size_t i = 2; i < call->argc; i += 2) {
        const parameter *what = find(call->argv[i]);
        int64_t number;
        if (what->write == write_key_events)
            sk_key_events_parse(call->argv[i + 1], &call->node->notifier.subscribers.events);
        if (what->set && sk_number_parse(call->argv[i + 1], &number)) what->set(call->node, number);
    }
    sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_config_rewrite(sk_node_call *call)
{
    sk_reply_error(&call->reply, "ERR The server is running without a config file");
}

void sk_node_run_config_resetstat(sk_node_call *call)
{
    sk_node *node = call->node;
    node->clients.connections = node->clients.rejected = 0;
    sk_statistics_reset(&node->clients.statistics, node->env.now);
    for (size_t i = 0; i < node->spaces.count; i++) {
        sk_machine *machine = node->spaces.list[i]->machine;
        machine->hits = machine->misses = machine->expired = 0;
    }
    sk_reply_simple(&call->reply, "OK");
}

// ---- Time ----

void sk_node_run_time(sk_node_call *call)
{
    uint64_t us = call->node->env.host->ops->wall_us(call->node->env.host);
    char text[24];
    sk_reply_array(&call->reply, 2);
    snprintf(text, sizeof text, "%" PRIu64, us / 1000000);
    sk_reply_text(&call->reply, text);
    snprintf(text, sizeof text, "%" PRIu64, us % 1000000);
    sk_reply_text(&call->reply, text);
}

void sk_node_run_lastsave(sk_node_call *call)
{
    sk_reply_integer(&call->reply, (int64_t)(sk_wall_own_ms(&call->node->members) / 1000));
}

typedef struct replicas_wait {
    sk_wait wait;
    sk_acks *acks;
} replicas_wait;

static enum sk_wait_result poll_replicas(sk_wait *wait, sk_reply *reply, bool late)
{
    const sk_acks *acks = SK_CONTAINER(wait, replicas_wait, wait)->acks;
    int64_t count = sk_acks_count(acks);
    if (count < acks->wanted && !late) return SK_WAIT_ON;
    sk_reply_integer(reply, count);
    return SK_WAIT_DONE;
}

static void close_replicas(sk_wait *wait)
{
    replicas_wait *waits = SK_CONTAINER(wait, replicas_wait, wait);
    sk_free(waits->acks);
    sk_free(waits);
}

// As in Redis, but never longer than request-timeout.
void sk_node_run_wait(sk_node_call *call)
{
    int64_t replicas, timeout_ms;
    if (!sk_number_parse(call->argv[1], &replicas)) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    } else if (!sk_number_parse(call->argv[2], &timeout_ms)) {
        sk_reply_error(&call->reply, "ERR timeout is not an integer or out of range");
    } else if (timeout_ms < 0) {
        sk_reply_error(&call->reply, "ERR timeout is negative");
    } else if (timeout_ms > INT64_MAX / 2) { // Redis adds its clock to it
        sk_reply_error(&call->reply, "ERR timeout is out of range");
    } else {
        sk_acks *acks = sk_acks_begin(call->node, call->client, replicas);
        int64_t count = sk_acks_count(acks);
        if (count >= replicas) {
            sk_free(acks);
            sk_reply_integer(&call->reply, count);
            return;
        }
        sk_ns most = call->node->env.config.request_timeout;
        bool bounded = timeout_ms > 0 && (uint64_t)timeout_ms < most / SK_MS;
        static const sk_wait_ops ops = {.poll = poll_replicas, .close = close_replicas};
        replicas_wait *waits = sk_alloc_zeroed(sizeof *waits);
        waits->acks = acks;
        sk_wait_init(&waits->wait, &ops, SK_WAIT_TURNS,
                     call->node->env.now + (bounded ? (sk_ns)timeout_ms * SK_MS : most));
        sk_wait_begin(&waits->wait, call->client, call->slot);
    }
}

// ---- What is not kept ----

void sk_node_run_debug(sk_node_call *call)
{
    sk_reply_error(&call->reply, "ERR DEBUG command not allowed.");
}

void sk_node_run_module_list(sk_node_call *call)
{
    sk_reply_array(&call->reply, 0);
}
