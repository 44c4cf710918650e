#include "sim/history/request.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/assert.h"
#include "base/hash.h"
#include "protocol/protocol.h"
#include "resp/number.h"
#include "sim/history/churn.h"
#include "sim/history/collections.h"
#include "sim/history/transaction.h"

typedef struct verb {
    const char *command, *shown;
    bool read, token;
} verb;

static const verb verbs[SIM_OPERATION_END] = {
    [SIM_OPERATION_SET] = {"SET", "SET", false, false},
    [SIM_OPERATION_GET] = {"GET", "GET", true, false},
    [SIM_OPERATION_CAS] = {"SET", "CAS", false, false},
    [SIM_OPERATION_INCREMENT] = {"INCR", "INCR", false, false},
    [SIM_OPERATION_COUNT] = {"GET", "GET", true, false},
    [SIM_OPERATION_APPEND] = {"APPEND", "APPEND", false, true},
    [SIM_OPERATION_LIST] = {"GET", "GET", true, false},
    [SIM_OPERATION_ADD] = {"APPEND", "ADD", false, true},
    [SIM_OPERATION_MEMBERS] = {"GET", "GET", true, false},
    [SIM_OPERATION_LEND] = {"SET", "LEND", false, false},
    [SIM_OPERATION_LEFT] = {"PTTL", "LEFT", true, false},
    [SIM_OPERATION_PUT] = {"SETNX", "PUT", false, false},
    [SIM_OPERATION_TAKE] = {"GETDEL", "TAKE", false, false},
    [SIM_OPERATION_COLLECTION] = {NULL, "COLLECTION", false, false},
    [SIM_OPERATION_TRANSACT] = {NULL, "TRANSACT", false, false},
    [SIM_OPERATION_READ_ALL] = {NULL, "READ_ALL", true, false},
    [SIM_OPERATION_WATCH] = {NULL, "WATCH", true, false},
    [SIM_OPERATION_COMMIT] = {NULL, "COMMIT", false, false},
    [SIM_OPERATION_SPACE] = {"SPACE", "SPACE", false, false},
    [SIM_OPERATION_OPERATE] = {"SPACE", "OPERATE", false, false},
    [SIM_OPERATION_KEEP] = {"SET", "SET", false, false},
    [SIM_OPERATION_LOOK] = {"GET", "GET", true, false},
    [SIM_OPERATION_FORGET] = {"DEL", "DEL", false, false},
    [SIM_OPERATION_SESSION_TOKEN] = {"SESSION", "TOKEN", true, false},
    [SIM_OPERATION_SESSION_USE] = {"SESSION", "USE", true, false},
    [SIM_OPERATION_FOUND] = {"SPACE", "FOUND", false, false},
    [SIM_OPERATION_MERGE_SET] = {"SET", "SET", false, false},
    [SIM_OPERATION_MERGE_LEND] = {"SET", "LEND", false, false},
    [SIM_OPERATION_MERGE_EXPIRE] = {"PEXPIRE", "PEXPIRE", false, false},
    [SIM_OPERATION_MERGE_DEL] = {"DEL", "DEL", false, false},
    [SIM_OPERATION_MERGE_GET] = {"GET", "GET", true, false},
    [SIM_OPERATION_MERGE_COUNT] = {"INCRBY", "INCRBY", false, false},
    [SIM_OPERATION_MERGE_TOTAL] = {"GET", "GET", true, false},
    [SIM_OPERATION_MERGE_ADD] = {"SADD", "SADD", false, false},
    [SIM_OPERATION_MERGE_REMOVE] = {"SREM", "SREM", false, false},
    [SIM_OPERATION_MERGE_MEMBERS] = {"SMEMBERS", "SMEMBERS", true, false},
    [SIM_OPERATION_MERGE_HSET] = {"HSET", "HSET", false, false},
    [SIM_OPERATION_MERGE_HDEL] = {"HDEL", "HDEL", false, false},
    [SIM_OPERATION_MERGE_HCOUNT] = {"HINCRBY", "HINCRBY", false, false},
    [SIM_OPERATION_MERGE_FIELDS] = {"HGETALL", "HGETALL", true, false},
};

bool sim_request_reads(enum sim_operation_kind kind)
{
    SK_ASSERT(kind < SIM_OPERATION_END);
    return verbs[kind].read;
}

bool sim_request_appends(enum sim_operation_kind kind)
{
    SK_ASSERT(kind < SIM_OPERATION_END);
    return verbs[kind].token;
}

const char *sim_request_verb(enum sim_operation_kind kind)
{
    SK_ASSERT(kind < SIM_OPERATION_END);
    return verbs[kind].shown;
}

size_t sim_request_padding_of(const sim_request_padding *padding, uint64_t value)
{
    uint64_t mixed = sk_hash_mix(padding->seed, value);
    return (size_t)((mixed >> 20) % (padding->size_max + 1));
}

static void write_header(sk_buffer *out, uint8_t type, int64_t count)
{
    sk_buffer_append_byte(out, type);
    uint8_t digits[24];
    sk_buffer_append(out, digits, sk_number_format(digits, count));
    sk_buffer_append_text(out, "\r\n");
}

static void write_argument(sk_buffer *out, const char *text, size_t padding)
{
    size_t size = strlen(text);
    write_header(out, '$', (int64_t)(size + padding));
    sk_buffer_append(out, text, size);
    memset(sk_buffer_reserve(out, padding + 2), 'x', padding);
    out->size += padding;
    sk_buffer_append_text(out, "\r\n");
}

static void write_number(sk_buffer *out, const char *prefix, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%s%" PRId64, prefix, number);
    write_argument(out, text, 0);
}

static void write_value(sk_buffer *out, const sim_request_padding *padding, uint64_t value)
{
    char text[32];
    snprintf(text, sizeof text, "v%" PRIu64 ".", value);
    write_argument(out, text, sim_request_padding_of(padding, value) + padding->more);
}

// Uses the prefixes of the other workloads' keys, so that their operations race with creating and dropping spaces.
static void write_space(sk_buffer *out, uint64_t lot)
{
    static const char *const prefixes[] = {"r", "c", "a", "e", "s", "r1", "a3", "e1"};
    const char *prefix = prefixes[lot / 2 % 8];
    bool drop = lot % 2;
    char name[8];
    snprintf(name, sizeof name, "s%s", prefix);
    write_header(out, '*', drop ? 3 : 7);
    write_argument(out, "SPACE", 0);
    write_argument(out, drop ? "DROP" : "CREATE", 0);
    write_argument(out, name, 0);
    if (drop) return;
    write_argument(out, "PREFIX", 0);
    write_argument(out, prefix, 0);
    write_argument(out, "PROTOCOL", 0);
    write_argument(out, SK_PROTOCOL_DEFAULT, 0);
}

bool sim_request_changes(enum sim_operation_kind kind)
{
    return kind == SIM_OPERATION_MERGE_SET || kind == SIM_OPERATION_MERGE_COUNT || kind == SIM_OPERATION_MERGE_HSET ||
           kind == SIM_OPERATION_MERGE_HCOUNT;
}

bool sim_request_moves(enum sim_operation_kind kind)
{
    return kind == SIM_OPERATION_SESSION_TOKEN || kind == SIM_OPERATION_SESSION_USE;
}

bool sim_request_repeats(enum sim_operation_kind kind)
{
    return !sim_request_moves(kind) && !sim_is_transaction(kind) && kind != SIM_OPERATION_OPERATE &&
           kind != SIM_OPERATION_KEEP;
}

bool sim_request_merges(enum sim_operation_kind kind)
{
    return kind > SIM_OPERATION_FOUND && kind < SIM_OPERATION_END;
}

// For `window` see sim_swarm_window. The rule picks one of the siblings, as the check requires, but not the last
// writer's.
static void write_found(sk_buffer *out, const char *protocol, int64_t window, bool rule, bool topics)
{
    char ms[24];
    snprintf(ms, sizeof ms, "%" PRId64, window);
    const char *words[20] = {"SPACE", "CREATE", "merge", "PREFIX", "m", "PROTOCOL", protocol};
    int count = 7;
    const char *durability[] = {"DURABILITY", window < 0 ? "VOLATILE" : "GROUP", "MS", ms};
    for (int i = 0; i < (window < 0 ? 2 : window > 0 ? 4 : 0); i++) words[count++] = durability[i];
    const char *conflict[] = {"OPTION", "conflict", "custom", "rule", "return function(s) return s[1] end"};
    for (int i = 0; i < (rule ? 5 : 0); i++) words[count++] = conflict[i];
    const char *mqtt[] = {"OPTION", "mqtt", "yes"};
    for (int i = 0; i < (topics ? 3 : 0); i++) words[count++] = mqtt[i];
    write_header(out, '*', count);
    for (int i = 0; i < count; i++) write_argument(out, words[i], 0);
}

static void write_session(sk_buffer *out, const char *token)
{
    sk_buffer_append_text(out, token ? "*3\r\n" : "*2\r\n");
    write_argument(out, "SESSION", 0);
    write_argument(out, token ? "USE" : "TOKEN", 0);
    if (token) write_argument(out, token, 0);
}

// INCR, DECR, INCRBY and DECRBY, by the amount.
static void write_count(sk_buffer *out, const char *key, int64_t amount)
{
    char text[24];
    bool one = amount == 1 || amount == -1;
    sk_buffer_append_text(out, one ? "*2\r\n" : "*3\r\n");
    write_argument(out, one ? amount > 0 ? "INCR" : "DECR" : amount > 0 ? "INCRBY" : "DECRBY", 0);
    write_argument(out, key, 0);
    if (one) return;
    snprintf(text, sizeof text, "%" PRId64, amount > 0 ? amount : -amount);
    write_argument(out, text, 0);
}

static void write_merging(const sim_operation *op, const char *key, const sim_request_padding *padding, sk_buffer *out)
{
    bool value = op->kind == SIM_OPERATION_MERGE_SET || op->kind == SIM_OPERATION_MERGE_LEND ||
                 op->kind == SIM_OPERATION_MERGE_HSET;
    bool member = op->kind == SIM_OPERATION_MERGE_ADD || op->kind == SIM_OPERATION_MERGE_REMOVE;
    bool field = op->kind >= SIM_OPERATION_MERGE_HSET && op->kind <= SIM_OPERATION_MERGE_HCOUNT;
    bool lend = op->kind == SIM_OPERATION_MERGE_LEND, count = op->kind == SIM_OPERATION_MERGE_HCOUNT;
    bool expire = op->kind == SIM_OPERATION_MERGE_EXPIRE;
    if (op->kind == SIM_OPERATION_MERGE_COUNT) {
        write_count(out, key, op->amount);
        return;
    }
    write_header(out, '*', 2 + value + member + field + count + expire + 2 * lend);
    write_argument(out, verbs[op->kind].command, 0);
    write_argument(out, key, 0);
    if (member || field) write_number(out, member ? "e" : "f", op->cell);
    if (value) write_value(out, padding, op->value);
    if (lend) write_argument(out, "PX", 0);
    if (lend || expire) write_number(out, "", (int64_t)(op->length / SK_MS));
    if (count) write_number(out, "", op->amount);
}

// The same replies as INCR's and APPEND's, if nothing comes between what it reads and what it sets.
static void write_script(const sim_operation *op, const char *key, sk_buffer *out)
{
    bool append = op->kind == SIM_OPERATION_APPEND;
    write_header(out, '*', append ? 5 : 4);
    write_argument(out, "EVAL", 0);
    write_argument(
        out,
        append ? "local v = (redis.call('GET', KEYS[1]) or '') .. ARGV[1] redis.call('SET', KEYS[1], v) return #v"
               : "local n = (redis.call('GET', KEYS[1]) or 0) + 1 redis.call('SET', KEYS[1], n) return n",
        0);
    write_argument(out, "1", 0);
    write_argument(out, key, 0);
    if (!append) return;
    char token[32];
    sim_history_token(token, op->value);
    write_argument(out, token, 0);
}

void sim_request_write(const sim_operation *op, const char *key, const sim_request_padding *padding, sk_buffer *out)
{
    bool lend = op->kind == SIM_OPERATION_LEND, swap = op->kind == SIM_OPERATION_CAS;
    bool value = op->kind == SIM_OPERATION_SET || op->kind == SIM_OPERATION_KEEP || op->kind == SIM_OPERATION_PUT ||
                 swap || lend,
         token = sim_request_appends(op->kind);
    char text[32];
    if (op->kind == SIM_OPERATION_SPACE) {
        write_space(out, op->expect);
        return;
    }
    if (op->kind == SIM_OPERATION_OPERATE) {
        sim_churn_write_change(op, out);
        return;
    }
    if (op->kind == SIM_OPERATION_FOUND) {
        write_found(out, key, op->amount, op->expect != 0, op->value != 0);
        return;
    }
    if (sim_request_moves(op->kind)) {
        write_session(out, op->kind == SIM_OPERATION_SESSION_USE ? key : NULL);
        return;
    }
    if (sim_request_merges(op->kind)) {
        write_merging(op, key, padding, out);
        return;
    }
    if (sim_is_transaction(op->kind)) {
        sim_transaction_write(op, key, out);
        return;
    }
    if (op->kind == SIM_OPERATION_COLLECTION) {
        sim_collections_write(op, key, out);
        return;
    }
    if (op->scripted) {
        write_script(op, key, out);
        return;
    }
    write_header(out, '*', swap || lend ? 5 : value || token ? 3 : 2);
    write_argument(out, verbs[op->kind].command, 0);
    write_argument(out, key, 0);
    if (token) {
        sim_history_token(text, op->value);
        write_argument(out, text, 0);
    }
    if (value) write_value(out, padding, op->value);
    if (lend) {
        write_argument(out, op->amount ? "PXAT" : "PX", 0);
        snprintf(text, sizeof text, "%" PRIu64, op->length / SK_MS + (op->amount ? op->wall_ms : 0));
        write_argument(out, text, 0);
    }
    if (swap) {
        write_argument(out, "IFEQ", 0);
        write_value(out, padding, op->expect);
    }
}
