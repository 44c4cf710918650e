#include "redis/blocking.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "redis/arguments.h"
#include "redis/keyspace/feed.h"
#include "redis/keyspace/lock.h"
#include "redis/keyspace/packed.h"
#include "resp/number.h"
#include "redis/part.h"

// ---- Arguments ----

// Returns the error, or NULL.
static const char *parse_seconds(sk_slice text, uint64_t *ms)
{
    double seconds;
    if (!sk_double_parse(text, &seconds)) return "ERR timeout is not a float or out of range";
    if (seconds < 0) return "ERR timeout is negative";
    if (seconds > 9e15) return "ERR timeout is out of range";
    *ms = (uint64_t)(seconds * 1000);
    if (seconds > 0 && !*ms) *ms = 1;
    return NULL;
}

bool sk_call_timeout(sk_command_call *call, size_t index)
{
    uint64_t ms;
    const char *error = parse_seconds(call->argv[index], &ms);
    return !error || sk_call_fail(call, error);
}

static bool parse_natural(sk_slice text, uint64_t *out)
{
    int64_t number;
    if (!sk_number_parse(text, &number) || number < 0) return false;
    *out = (uint64_t)number;
    return true;
}

// key... timeout, or for a move: source destination ... timeout
static bool parse_pop(size_t argc, const sk_slice *argv, sk_blocking *out)
{
    out->keys = 1;
    out->key_count = out->moves ? 1 : argc - 2;
    return !parse_seconds(argv[argc - 1], &out->timeout_ms);
}

// timeout numkeys key... end [COUNT count]
static bool parse_many_pop(size_t argc, const sk_slice *argv, sk_blocking *out)
{
    uint64_t count;
    if (parse_seconds(argv[1], &out->timeout_ms) || !parse_natural(argv[2], &count) || !count || count > argc - 4)
        return false;
    out->keys = 3;
    out->key_count = (size_t)count;
    out->last = sk_slice_equal_nocase(argv[3 + count], "right");
    return argc == 4 + count || (parse_natural(argv[argc - 1], &out->wanted) && out->wanted);
}

// [GROUP group consumer] [COUNT count] [BLOCK ms] [NOACK] STREAMS key... id...
static bool parse_stream_read(size_t argc, const sk_slice *argv, sk_blocking *out)
{
    bool blocks = false;
    size_t at = 1;
    out->wanted = UINT64_MAX;
    for (; at + 2 < argc && !sk_slice_equal_nocase(argv[at], "streams"); at++) {
        if (sk_slice_equal_nocase(argv[at], "block")) {
            blocks = parse_natural(argv[++at], &out->timeout_ms);
        } else if (sk_slice_equal_nocase(argv[at], "count")) {
            if (!parse_natural(argv[++at], &out->wanted) || !out->wanted) out->wanted = UINT64_MAX;
        } else if (sk_slice_equal_nocase(argv[at], "group")) {
            out->group = at + 1;
            at += 2;
        }
    }
    if (at + 2 >= argc) return false;
    out->keys = at + 1;
    out->key_count = (argc - out->keys) / 2;
    return blocks && (out->kind == SK_BLOCKING_GROUP) == (out->group != 0);
}

// Two arguments, of which that at `key` is the key, and [option value]...
static bool parse_option(size_t argc, const sk_slice *argv, size_t key, const char *option, sk_blocking *out)
{
    out->keys = key;
    out->key_count = 1;
    for (size_t at = 3; at + 1 < argc; at += 2) {
        if (sk_slice_equal_nocase(argv[at], option)) return parse_natural(argv[at + 1], &out->timeout_ms);
    }
    return false;
}

static bool parse_lock(size_t argc, const sk_slice *argv, sk_blocking *out)
{
    return parse_option(argc, argv, 1, "wait", out);
}

static const struct blocking_form {
    const char *name;
    bool (*parse)(size_t argc, const sk_slice *argv, sk_blocking *out);
    sk_blocking fixed;
} forms[] = {
    {"blpop", parse_pop, {.kind = SK_BLOCKING_LIST}},
    {"brpop", parse_pop, {.kind = SK_BLOCKING_LIST, .last = true}},
    {"blmove", parse_pop, {.kind = SK_BLOCKING_LIST, .moves = true}},
    {"brpoplpush", parse_pop, {.kind = SK_BLOCKING_LIST, .moves = true}},
    {"blmpop", parse_many_pop, {.kind = SK_BLOCKING_LIST}},
    {"bzpopmin", parse_pop, {.kind = SK_BLOCKING_ZSET}},
    {"bzpopmax", parse_pop, {.kind = SK_BLOCKING_ZSET}},
    {"bzmpop", parse_many_pop, {.kind = SK_BLOCKING_ZSET}},
    {"lock", parse_lock, {.kind = SK_BLOCKING_LOCK}},
    {"xread", parse_stream_read, {.kind = SK_BLOCKING_READ}},
    {"xreadgroup", parse_stream_read, {.kind = SK_BLOCKING_GROUP}},
};

bool sk_blocking_parse(const sk_request *request, sk_blocking *out)
{
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        if (strcmp(forms[i].name, request->command->name) != 0) continue;
        *out = forms[i].fixed;
        out->wanted = 1;
        return forms[i].parse(request->argc, request->argv, out);
    }
    const char *option =
        request->command->flags & SK_COMMAND_BLOCKING ? sk_part_for(request->command)->blocks_with : NULL;
    if (option) *out = (sk_blocking){.kind = SK_BLOCKING_READ, .wanted = 1, .names_no_key = true};
    return option && parse_option(request->argc, request->argv, 2, option, out);
}

// ---- Looking at the state ----

static bool look(const sk_keyspace *keyspace, sk_slice key, enum sk_key_type type, sk_value *out)
{
    return sk_keyspace_look(keyspace, key, out) && (out->tag & SK_TYPE_MASK) == type;
}

static const sk_branch *stream_at(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    return look(keyspace, key, SK_TYPE_STREAM, &value) ? sk_value_branch(&value) : NULL;
}

static uint64_t element_count(const sk_keyspace *keyspace, sk_slice key, enum sk_key_type type)
{
    sk_value value;
    sk_summary summary;
    return look(keyspace, key, type, &value) && sk_value_summary(&value, &summary) ? summary.count : 0;
}

static uint64_t undelivered_count(const sk_branch *stream, sk_slice name)
{
    sk_stream_group group;
    if (!sk_stream_get_group(stream, name, &group)) return UINT64_MAX;
    return sk_stream_id_next(&group.last) ? sk_stream_entries(stream, group.last, SK_STREAM_ID_MAX).count : 0;
}

uint64_t sk_blocking_supply(sk_machine *machine, const sk_blocking *blocking, const sk_slice *argv, sk_slice key)
{
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    switch (blocking->kind) {
    case SK_BLOCKING_LIST: return element_count(keyspace, key, SK_TYPE_LIST);
    case SK_BLOCKING_ZSET: return element_count(keyspace, key, SK_TYPE_ZSET);
    case SK_BLOCKING_GROUP: return undelivered_count(stream_at(keyspace, key), argv[blocking->group]);
    case SK_BLOCKING_LOCK: return sk_lock_room(keyspace, key);
    case SK_BLOCKING_READ: break;
    }
    return 0;
}

uint64_t sk_blocking_deadline(sk_machine *machine, sk_slice key)
{
    sk_value value;
    return sk_keyspace_look(SK_CONTAINER(machine, sk_keyspace, machine), key, &value) ? value.meta : 0;
}

void sk_blocking_pin(sk_machine *machine, const sk_blocking *blocking, const sk_request *request, sk_buffer *out)
{
    const sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_slice *argv = memcpy(sk_alloc(request->argc * sizeof *argv), request->argv, request->argc * sizeof *argv);
    char(*texts)[2 * SK_NUMBER_SIZE_MAX + 2] = sk_alloc(blocking->key_count * sizeof *texts);
    for (size_t i = 0; i < blocking->key_count; i++) {
        sk_slice key = argv[blocking->keys + i], *id = &argv[blocking->keys + blocking->key_count + i];
        bool with_last = sk_slice_equal(*id, sk_slice_text("+")) && !sk_feed_is_name(key);
        if (!with_last && !sk_slice_equal(*id, sk_slice_text("$"))) continue;
        sk_stream_id last =
            sk_feed_is_name(key) ? sk_feed_newest(keyspace) : sk_stream_get_head(stream_at(keyspace, key)).last;
        if (with_last) last = sk_stream_before_last(stream_at(keyspace, key));
        snprintf(texts[i], sizeof *texts, "%" PRIu64 "-%" PRIu64, last.ms, last.sequence);
        *id = sk_slice_text(texts[i]);
    }
    sk_command_encode(out, request->argc, argv);
    sk_free(texts);
    sk_free(argv);
}

sk_slice sk_blocking_notice_name(sk_slice key)
{
    return sk_feed_is_name(key) ? sk_slice_text(SK_FEED_NAME) : key;
}

// ---- Replies ----

bool sk_blocking_is_nil(sk_slice reply)
{
    return sk_slice_equal(reply, sk_slice_text("*-1\r\n")) || sk_slice_equal(reply, sk_slice_text("$-1\r\n")) ||
           sk_slice_equal(reply, sk_slice_text("_\r\n"));
}

// `popped` is [key, element], [key, [element...]], [key, member, score] or [key, [[member, score]...]].
static void encode_undo(const sk_blocking *blocking, const sk_resp_value *popped, sk_buffer *out)
{
    const sk_resp_value *taken = &popped->items[1];
    bool list = blocking->kind == SK_BLOCKING_LIST, many = taken->type == SK_RESP_ARRAY;
    size_t count = many ? taken->count : 1, argc = 0;
    sk_slice *argv = sk_alloc((3 + 2 * count) * sizeof *argv);
    argv[argc++] = sk_slice_text(!list ? "zadd" : blocking->last ? "rpush" : "lpush");
    argv[argc++] = popped->items[0].text;
    if (!list) argv[argc++] = sk_slice_text("nx");
    for (size_t i = count; i-- > 0;) {
        const sk_resp_value *one = !many ? taken : list ? &taken->items[i] : taken->items[i].items;
        if (!list) argv[argc++] = one[1].text;
        argv[argc++] = one[0].text;
    }
    sk_command_encode(out, argc, argv);
    sk_free(argv);
}

bool sk_blocking_undo(const sk_blocking *blocking, sk_slice reply, sk_buffer *out)
{
    if (blocking->kind != SK_BLOCKING_LIST && blocking->kind != SK_BLOCKING_ZSET) return false;
    sk_resp_value value;
    size_t used;
    bool popped = sk_resp_value_parse(reply, &value, &used) == 1 && value.type == SK_RESP_ARRAY && value.count >= 2;
    if (popped) encode_undo(blocking, &value, out);
    sk_resp_value_deinit(&value);
    return popped;
}

// Replies the DUMP of what `undo` makes of an absent key.
static void dump_undone(sk_machine *machine, sk_slice key, sk_slice undo, sk_buffer *reply)
{
    sk_command_context context = {.clock_ms = SK_CONTAINER(machine, sk_keyspace, machine)->clock_ms, .resp = 2};
    sk_machine *fork = machine->ops->fork(machine);
    sk_metadata_drop(&SK_CONTAINER(fork, sk_keyspace, machine)->metadata); // the key may be locked
    sk_buffer command = {0};
    sk_command_encode(&command, 2, (sk_slice[]){sk_slice_text("del"), key});
    fork->ops->apply(fork, &context, sk_buffer_slice(&command), reply);
    fork->ops->apply(fork, &context, undo, reply);
    sk_buffer_clear(&command);
    sk_buffer_clear(reply);
    sk_command_encode(&command, 2, (sk_slice[]){sk_slice_text("dump"), key});
    sk_machine_job *job = fork->ops->query(fork, &context, sk_buffer_slice(&command), reply);
    SK_ASSERT(!job);
    fork->ops->close(fork);
    sk_buffer_deinit(&command);
}

bool sk_blocking_undo_with_ttl(sk_machine *machine, sk_slice key, sk_slice undo, uint64_t ttl_ms, sk_buffer *out)
{
    sk_buffer reply = {0};
    sk_resp_value dump;
    size_t used;
    dump_undone(machine, key, undo, &reply);
    bool dumped = sk_resp_value_parse(sk_buffer_slice(&reply), &dump, &used) == 1 && dump.type == SK_RESP_BULK;
    char ttl[SK_NUMBER_SIZE_MAX + 1];
    snprintf(ttl, sizeof ttl, "%" PRIu64, ttl_ms);
    if (dumped) sk_command_encode(out, 4, (sk_slice[]){sk_slice_text("restore"), key, sk_slice_text(ttl), dump.text});
    sk_resp_value_deinit(&dump);
    sk_buffer_deinit(&reply);
    return dumped;
}
