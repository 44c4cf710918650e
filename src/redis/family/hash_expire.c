// Deadlines of hash fields, as Redis has them since 7.4 and 8.0: the HEXPIRE family, HGETEX, HSETEX and HGETDEL.
#include "redis/arguments.h"
#include "redis/keyspace/hash.h"
#include "redis/table.h"

enum { NO_FIELD = -2, NO_DEADLINE = -1, UNCHANGED = 0, CHANGED = 1, REMOVED = 2 }; // replies, one for each field
#define WALL_MS_MAX (((int64_t)1 << 46) - 1)                                       // as in Redis

typedef struct expire_request {
    sk_branch *hash;        // NULL: there is none
    const sk_slice *fields; // for HSETEX, each is followed by its value
    size_t count;
    uint32_t condition; // enum sk_expiry_condition; for HSETEX, IF_NONE and IF_SET speak of the fields themselves
    bool timed;         // EX, PX, EXAT, PXAT, PERSIST or KEEPTTL was given
    uint64_t deadline;  // 0 for the last two
} expire_request;

// ---- Arguments. False: the error has been replied ----

static bool fail_unknown(sk_command_call *call, sk_slice word)
{
    sk_reply_errorf(&call->reply, "ERR unknown argument: %.*s", word.size < 128 ? (int)word.size : 128,
                    (const char *)word.data);
    return false;
}

static bool find_hash(sk_command_call *call, expire_request *out)
{
    *out = (expire_request){0};
    return sk_call_collection(call, call->argv[1], SK_TYPE_HASH, &out->hash) != SK_WRONG;
}

static bool parse_time(sk_command_call *call, size_t at, int64_t unit_ms, bool relative, uint64_t *deadline)
{
    int64_t time, base = relative ? sk_call_date_ms(call) : 0;
    if (at == call->argc) return sk_call_fail(call, "ERR missing expire time");
    if (!sk_call_integer(call, at, &time)) return false;
    if (time < 0) return sk_call_fail(call, "ERR invalid expire time, must be >= 0");
    if (time > WALL_MS_MAX / unit_ms || base > WALL_MS_MAX - time * unit_ms) {
        sk_reply_errorf(&call->reply, "ERR invalid expire time in '%s' command", call->command->name);
        return false;
    }
    *deadline = sk_call_deadline(call, base + time * unit_ms);
    return true;
}

// key FIELDS count field...
static bool parse_plain(sk_command_call *call, expire_request *out)
{
    int64_t count;
    if (!find_hash(call, out)) return false;
    if (!sk_slice_equal_nocase(call->argv[2], "fields"))
        return sk_call_fail(call, "ERR Mandatory argument FIELDS is missing or not at the right position");
    if (!sk_call_at_least(call, 3, 1, "ERR Number of fields must be a positive integer", &count)) return false;
    if ((uint64_t)count != call->argc - 4)
        return sk_call_fail(call, "ERR The `numfields` parameter must match the number of arguments");
    out->fields = call->argv + 4;
    out->count = (size_t)count;
    return true;
}

// FIELDS count field... among options. Leaves *at on its last argument.
static bool parse_fields(sk_command_call *call, size_t *at, size_t step, const char *bad_count, expire_request *out)
{
    int64_t count;
    if (out->fields) return sk_call_fail(call, "ERR FIELDS keyword specified multiple times");
    if (*at + 2 >= call->argc)
        return sk_call_fail(call, "ERR FIELDS requires at least numfields and one field argument");
    if (!sk_call_at_least(call, *at + 1, 1, bad_count, &count)) return false;
    if ((uint64_t)count > (call->argc - *at - 2) / step) return sk_call_fail(call, "ERR wrong number of arguments");
    out->fields = call->argv + *at + 2;
    out->count = (size_t)count;
    *at += 1 + out->count * step;
    return true;
}

static bool parse_expire(sk_command_call *call, int64_t unit_ms, bool relative, expire_request *out)
{
    if (!find_hash(call, out) || !parse_time(call, 2, unit_ms, relative, &out->deadline)) return false;
    bool several = false;
    for (size_t at = 3; at < call->argc; at++) {
        if (sk_slice_equal_nocase(call->argv[at], "fields")) {
            if (!parse_fields(call, &at, 1, "ERR Parameter `numFields` should be greater than 0", out)) return false;
            continue;
        }
        uint32_t condition = sk_expiry_condition_of(call->argv[at]);
        if (!condition) return fail_unknown(call, call->argv[at]);
        several = out->condition != 0;
        out->condition = condition;
    }
    if (several) return sk_call_fail(call, "ERR Multiple condition flags specified");
    return out->fields || sk_call_fail(call, "ERR missing FIELDS argument");
}

// EX, PX, EXAT or PXAT with its time, or the word `other`.
static bool parse_time_option(sk_command_call *call, size_t *at, const char *other, expire_request *out)
{
    sk_slice word = call->argv[*at];
    bool seconds = sk_slice_equal_nocase(word, "ex") || sk_slice_equal_nocase(word, "exat");
    bool has_time = seconds || sk_slice_equal_nocase(word, "px") || sk_slice_equal_nocase(word, "pxat");
    if (!has_time && !sk_slice_equal_nocase(word, other)) return fail_unknown(call, word);
    if (out->timed) {
        sk_reply_errorf(&call->reply, "ERR Only one of EX, PX, EXAT, PXAT or %s arguments can be specified", other);
        return false;
    }
    out->timed = true;
    return !has_time || parse_time(call, ++*at, seconds ? 1000 : 1, word.size == 2, &out->deadline);
}

// Of HSETEX, or else of HGETEX.
static bool parse_options(sk_command_call *call, bool set, expire_request *out)
{
    for (size_t at = 2; at < call->argc; at++) {
        sk_slice word = call->argv[at];
        if (sk_slice_equal_nocase(word, "fields")) {
            if (!parse_fields(call, &at, set ? 2 : 1, "ERR invalid number of fields", out)) return false;
        } else if (set && (sk_slice_equal_nocase(word, "fnx") || sk_slice_equal_nocase(word, "fxx"))) {
            if (out->condition) return sk_call_fail(call, "ERR Only one of FXX or FNX arguments can be specified");
            out->condition = sk_slice_equal_nocase(word, "fnx") ? SK_IF_NONE : SK_IF_SET;
        } else if (!parse_time_option(call, &at, set ? "KEEPTTL" : "PERSIST", out)) {
            return false;
        }
    }
    return out->fields || sk_call_fail(call, "ERR missing FIELDS argument");
}

// ---- Writes ----

// Checks the bound on the values named, and begins the reply.
static bool begin_write(sk_command_call *call, const expire_request *asked)
{
    uint64_t bytes = 0;
    sk_value value;
    for (size_t i = 0; i < asked->count; i++) {
        if (sk_hash_get(call->keyspace, asked->hash, asked->fields[i], &value)) bytes += value.bytes.size;
    }
    if (asked->count == 1) sk_collection_charge(call, 0, bytes);
    else if (!sk_collection_allows_bytes(call, bytes)) return false;
    sk_reply_array(&call->reply, asked->count);
    return true;
}

// The hash, to be changed. Begun at the first change, so that a command which changes nothing does not count as a
// write.
static sk_branch *to_change(sk_command_call *call, expire_request *asked)
{
    if (!call->keyspace->changing) asked->hash = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_HASH);
    return asked->hash;
}

static void end_write(sk_command_call *call)
{
    if (call->keyspace->changing) sk_collection_end(call->keyspace);
}

static void set_deadline(sk_command_call *call, expire_request *asked, sk_slice field)
{
    sk_value value;
    sk_hash_get(call->keyspace, to_change(call, asked), field, &value);
    value.meta = asked->deadline;
    sk_hash_put(call->keyspace, asked->hash, field, value);
}

// `unmet` is replied for a field whose deadline does not meet the condition.
static void set_deadlines(sk_command_call *call, expire_request *asked, int unmet)
{
    if (!begin_write(call, asked)) return;
    for (size_t i = 0; i < asked->count; i++) {
        sk_value value;
        int result = sk_expired(asked->deadline, call->keyspace->clock_ms) ? REMOVED : CHANGED;
        if (!sk_hash_get(call->keyspace, asked->hash, asked->fields[i], &value)) result = NO_FIELD;
        else if (!sk_expiry_conditions_hold(asked->condition, value.meta, asked->deadline)) result = unmet;
        else set_deadline(call, asked, asked->fields[i]);
        sk_reply_integer(&call->reply, result);
    }
    end_write(call);
}

static void expire(sk_command_call *call, int64_t unit_ms, bool relative)
{
    expire_request asked;
    if (parse_expire(call, unit_ms, relative, &asked)) set_deadlines(call, &asked, UNCHANGED);
}

void sk_run_hexpire(sk_command_call *call)
{
    expire(call, 1000, true);
}

void sk_run_hpexpire(sk_command_call *call)
{
    expire(call, 1, true);
}

void sk_run_hexpireat(sk_command_call *call)
{
    expire(call, 1000, false);
}

void sk_run_hpexpireat(sk_command_call *call)
{
    expire(call, 1, false);
}

void sk_run_hpersist(sk_command_call *call)
{
    expire_request asked;
    if (!parse_plain(call, &asked)) return;
    asked.condition = SK_IF_SET;
    set_deadlines(call, &asked, NO_DEADLINE);
}

static void get_and_change(sk_command_call *call, expire_request *asked, bool remove)
{
    if (!begin_write(call, asked)) return;
    for (size_t i = 0; i < asked->count; i++) {
        sk_value value;
        if (!sk_hash_get(call->keyspace, asked->hash, asked->fields[i], &value)) {
            sk_reply_null(&call->reply);
            continue;
        }
        sk_reply_bulk(&call->reply, value.bytes);
        if (remove) sk_hash_remove(call->keyspace, to_change(call, asked), asked->fields[i]);
        else if (asked->timed && value.meta != asked->deadline) set_deadline(call, asked, asked->fields[i]);
    }
    end_write(call);
}

void sk_run_hgetex(sk_command_call *call)
{
    expire_request asked;
    if (find_hash(call, &asked) && parse_options(call, false, &asked)) get_and_change(call, &asked, false);
}

void sk_run_hgetdel(sk_command_call *call)
{
    expire_request asked;
    if (parse_plain(call, &asked)) get_and_change(call, &asked, true);
}

void sk_run_hsetex(sk_command_call *call)
{
    expire_request asked = {0};
    sk_value old;
    if (!parse_options(call, true, &asked)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_HASH, &asked.hash) == SK_WRONG) return;
    bool allowed = true;
    for (size_t i = 0; asked.condition && allowed && i < asked.count; i++)
        allowed = sk_hash_get(call->keyspace, asked.hash, asked.fields[2 * i], &old) == (asked.condition == SK_IF_SET);
    for (size_t i = 0; allowed && i < asked.count; i++) {
        sk_slice field = asked.fields[2 * i];
        bool keep = asked.timed && !asked.deadline && sk_hash_get(call->keyspace, asked.hash, field, &old);
        sk_value value = {.bytes = asked.fields[2 * i + 1], .meta = keep ? old.meta : asked.deadline};
        sk_hash_put(call->keyspace, to_change(call, &asked), field, value);
    }
    end_write(call);
    sk_reply_integer(&call->reply, allowed);
}

// ---- Reads ----

static void reply_deadlines(sk_command_call *call, int64_t unit_ms, int64_t (*in_ms)(const sk_command_call *, uint64_t))
{
    expire_request asked;
    if (!parse_plain(call, &asked)) return;
    sk_reply_array(&call->reply, asked.count);
    for (size_t i = 0; i < asked.count; i++) {
        sk_value value;
        bool found = sk_hash_get(call->keyspace, asked.hash, asked.fields[i], &value);
        if (!found || !value.meta) {
            sk_reply_integer(&call->reply, found ? NO_DEADLINE : NO_FIELD);
            continue;
        }
        int64_t ms = in_ms(call, value.meta);
        sk_reply_integer(&call->reply, ms / unit_ms + (ms % unit_ms > 0)); // rounded up, unlike a key's
    }
}

void sk_run_httl(sk_command_call *call)
{
    reply_deadlines(call, 1000, sk_call_left_ms);
}

void sk_run_hpttl(sk_command_call *call)
{
    reply_deadlines(call, 1, sk_call_left_ms);
}

void sk_run_hexpiretime(sk_command_call *call)
{
    reply_deadlines(call, 1000, sk_call_wall_of);
}

void sk_run_hpexpiretime(sk_command_call *call)
{
    reply_deadlines(call, 1, sk_call_wall_of);
}
