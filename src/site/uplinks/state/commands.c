// UPLINK (docs/manual/uplinks.md). An uplink's name counts as a key, so it chooses the space and is subject to rights.
#include <inttypes.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "redis/family/stream_call.h"
#include "redis/keyspace/feed.h"
#include "redis/keyspace/site_time.h"
#include "resp/error_codes.h"
#include "resp/pairs.h"
#include "site/series/format/labels.h"
#include "redis/table.h"
#include "site/series/state/stored_selector.h"
#include "site/uplinks/state/absent.h"
#include "site/uplinks/state/aside.h"
#include "site/uplinks/state/confirmed.h"
#include "site/uplinks/state/maker.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/resend.h"
#include "site/uplinks/state/series.h"
#include "site/uplinks/state/source.h"

enum { COUNT_DEFAULT = 500 };
enum { REJECTED_KEPT = 1000, REJECTED_SIZE_MAX = 4096 }; // decide outcomes

static bool find(sk_command_call *call, sk_uplink *out)
{
    if (sk_uplink_get(call->keyspace, call->argv[2], out)) return true;
    sk_reply_errorf(&call->reply, SK_ERR_NO_UPLINK " '%.*s'", SK_QUOTED(call->argv[2]));
    return false;
}

static uint64_t now_ms(const sk_command_call *call)
{
    int64_t wall_ms = sk_call_wall_ms(call);
    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

// ---- CREATE, DROP ----

static bool set_source(sk_command_call *call, sk_uplink *uplink, sk_slice source)
{
    if (source.size > SK_UPLINK_SOURCE_MAX) return sk_call_fail(call, "ERR an uplink's source has at most 1024 bytes");
    uplink->source_size = source.size;
    if (source.size) memcpy(uplink->source, source.data, source.size);
    return true;
}

// SERIES [FILTER condition...]. Each condition has an equals sign, and no option has.
static bool parse_filter(sk_command_call *call, sk_uplink *uplink, size_t *at)
{
    size_t first = *at = sk_call_is(call, 4, "filter") ? 5 : 4;
    while (first == 5 && *at < call->argc && call->argv[*at].size &&
           memchr(call->argv[*at].data, '=', call->argv[*at].size))
        ++*at;
    if (*at == 5) return sk_call_fail(call, "ERR FILTER needs conditions such as site=north");
    sk_buffer *encoded = &call->keyspace->scratch;
    sk_buffer_clear(encoded);
    sk_command_encode(encoded, *at - first, call->argv + first);
    uplink->kind = SK_UPLINK_SERIES;
    if (!set_source(call, uplink, sk_buffer_slice(encoded))) return false;
    const char *error = sk_uplink_filter(uplink, &(sk_filter){0});
    return !error || sk_call_fail(call, error);
}

// SERIES MATCH selector
static bool parse_selector(sk_command_call *call, sk_uplink *uplink, size_t *at)
{
    sk_buffer *encoded = &call->keyspace->scratch;
    sk_buffer_clear(encoded);
    sk_command_encode(encoded, 2, (sk_slice[]){SK_MATCH_WORD, call->argv[5]});
    uplink->kind = SK_UPLINK_SERIES;
    uplink->has_members = true;
    *at = 6;
    return set_source(call, uplink, sk_buffer_slice(encoded));
}

// It needs the options, which say whether the uplink may know the devices.
static bool check_selection(sk_command_call *call, sk_uplink *uplink)
{
    sk_filter filter;
    if (uplink->kind != SK_UPLINK_SERIES || call->context->level < SK_LEVEL_6) return true;
    if (uplink->has_members) {
        const char *error = sk_stored_selector_check(call->keyspace, call->argv[5], sk_uplink_may_know_devices(uplink));
        return !error || sk_call_fail(call, error);
    }
    uplink->has_members =
        sk_uplink_may_know_devices(uplink) && !sk_uplink_filter(uplink, &filter) && sk_device_labels_in(&filter);
    return true;
}

// Leaves *at behind it.
static bool parse_source(sk_command_call *call, sk_uplink *uplink, size_t *at)
{
    sk_branch *stream;
    if (call->context->level >= SK_LEVEL_4) uplink->maker = sk_uplink_maker_named(call->argv[3]);
    if (uplink->maker || sk_call_is(call, 3, "series")) {
        bool matches = call->context->level >= SK_LEVEL_6 && sk_call_option(call, 4, "match", 1);
        return matches ? parse_selector(call, uplink, at) : parse_filter(call, uplink, at);
    }
    if (!sk_call_option(call, 3, "stream", 1)) return sk_call_fail(call, SK_ERR_SYNTAX);
    if (sk_feed_is_name(call->argv[4])) return sk_call_fail(call, "ERR the change feed cannot have an uplink");
    *at = 5;
    return sk_call_collection(call, call->argv[4], SK_TYPE_STREAM, &stream) != SK_WRONG &&
           set_source(call, uplink, call->argv[4]);
}

static bool parse_keys(sk_command_call *call, sk_uplink *uplink, sk_slice pattern)
{
    if (uplink->keys_size || !pattern.size || pattern.size > SK_UPLINK_KEYS_MAX)
        return sk_call_fail(call, "ERR KEYS is given once, with a pattern of 1 to 256 bytes");
    memcpy(uplink->keys, pattern.data, uplink->keys_size = pattern.size);
    return true;
}

static bool parse_uplink(sk_command_call *call, sk_uplink *uplink)
{
    size_t at;
    if (!sk_uplink_name_valid(call->argv[2]))
        return sk_call_fail(call, "ERR an uplink's name has 1 to 64 letters, digits and - . / : _");
    uplink->name_size = call->argv[2].size;
    memcpy(uplink->name, call->argv[2].data, uplink->name_size);
    if (!parse_source(call, uplink, &at)) return false;
    for (int64_t age_ms; at < call->argc; at++) {
        if (uplink->kind == SK_UPLINK_STREAM && sk_call_is(call, at, "trim")) {
            uplink->trim = true;
            continue;
        }
        if (uplink->kind == SK_UPLINK_SERIES && call->context->level >= SK_LEVEL_4 &&
            sk_call_option(call, at, "keys", 1)) {
            if (!parse_keys(call, uplink, call->argv[++at])) return false;
            continue;
        }
        if (uplink->kind == SK_UPLINK_SERIES && call->context->level >= SK_LEVEL_6 &&
            sk_call_option(call, at, "with", 1) && sk_call_is(call, at + 1, "descriptions")) {
            uplink->tells_changes = true;
            at++;
            continue;
        }
        if (!sk_call_option(call, at, "maxage", 1)) return sk_call_fail(call, SK_ERR_SYNTAX);
        if (!sk_call_at_least(call, ++at, 1, "ERR MAXAGE is a positive number of milliseconds", &age_ms)) return false;
        uplink->age_max_ms = (uint64_t)age_ms;
    }
    return check_selection(call, uplink);
}

// Said again for the same source, it changes the options and keeps the progress.
static void alter(sk_command_call *call, sk_uplink *old, const sk_uplink *wanted)
{
    if (old->kind != wanted->kind || !sk_slice_equal(sk_uplink_source(old), sk_uplink_source(wanted)) ||
        !sk_slice_equal(sk_uplink_keys(old), sk_uplink_keys(wanted))) {
        sk_reply_errorf(&call->reply, "ERR uplink '%s' already exists, with another source", old->name);
        return;
    }
    old->trim = wanted->trim;
    old->tells_changes |= wanted->tells_changes;
    old->maker = wanted->maker;
    old->age_max_ms = wanted->age_max_ms;
    sk_uplink_put(call->keyspace, old);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_uplink_create(sk_command_call *call)
{
    sk_uplink uplink = {0}, other;
    if (!parse_uplink(call, &uplink)) return;
    if (sk_uplink_get(call->keyspace, call->argv[2], &other)) {
        alter(call, &other, &uplink);
        return;
    }
    if (sk_uplink_at(call->keyspace, SK_UPLINKS_MAX - 1, &other)) {
        sk_reply_errorf(&call->reply, "ERR a space has at most %d uplinks", SK_UPLINKS_MAX);
        return;
    }
    // Unlike that of any earlier uplink, or of another site's.
    uint64_t count = sk_metadata_next(&call->keyspace->metadata, "uplink", now_ms(call));
    uplink.epoch = uplink.serial = sk_hash_mix(sk_hash_mix(0x0b11, call->context->seed), count) >> 20;
    if (sk_uplink_source_of(&uplink)->begin) sk_uplink_source_of(&uplink)->begin(call, &uplink);
    sk_uplink_put(call->keyspace, &uplink);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_uplink_drop(sk_command_call *call)
{
    sk_uplink uplink;
    if (!find(call, &uplink)) return;
    uint64_t depth = sk_uplink_source_of(&uplink)->backlog(call->keyspace, &uplink).depth;
    if (sk_uplink_source_of(&uplink)->end) sk_uplink_source_of(&uplink)->end(call, &uplink);
    sk_aside_forget(call->keyspace, &uplink, true);
    sk_uplink_forget_confirmed(call->keyspace, &uplink);
    sk_uplink_forget_resend(call->keyspace, &uplink);
    sk_uplink_remove(call->keyspace, &uplink);
    sk_uplink_announce(call->keyspace, &uplink);
    sk_reply_integer(&call->reply, (int64_t)depth);
}

// ---- NEXT ----

// The start of every cursor.
typedef struct cursor_head {
    uint64_t serial, count, lost;
} cursor_head;

static const char no_cursor[] = "ERR this is no cursor of UPLINK NEXT";

static bool take_head(sk_slice *cursor, cursor_head *out)
{
    return sk_uplink_cursor_take(cursor, &out->serial) && sk_uplink_cursor_take(cursor, &out->count) &&
           out->count <= SK_UPLINK_COUNT_MAX && sk_uplink_cursor_take(cursor, &out->lost);
}

// The batch that AFTER names. Zeroed, there is none.
typedef struct held_batch {
    sk_slice cursor, marks;
    cursor_head head;
} held_batch;

static bool asks_for_absences(const sk_command_call *call)
{
    return call->argc == 5 && sk_call_is(call, 3, "absences");
}

static bool parse_next(sk_command_call *call, int64_t *count, held_batch *held)
{
    // Within an entry the reply must be what an older replica gives.
    bool is_level_5 = call->context->level < SK_LEVEL_6 && !call->context->user_may;
    for (size_t at = 3; at < call->argc; at += 2) {
        int64_t block_ms;
        if (sk_call_option(call, at, "count", 1)) {
            if (!sk_call_at_least(call, at + 1, 1, "ERR COUNT must be positive", count)) return false;
        } else if (asks_for_absences(call) ||
                   (sk_call_option(call, at, "with", 1) && sk_call_is(call, at + 1, "descriptions"))) {
            if (is_level_5) return sk_call_fail(call, SK_ERR_SYNTAX);
        } else if (sk_call_option(call, at, "after", 1) && !is_level_5) {
            held->cursor = held->marks = call->argv[at + 1];
            if (!take_head(&held->marks, &held->head)) return sk_call_fail(call, no_cursor);
        } else if (!sk_call_option(call, at, "block", 1)) {
            return sk_call_fail(call, SK_ERR_SYNTAX);
        } else if (!sk_call_at_least(call, at + 1, 0, "ERR BLOCK is a number of milliseconds", &block_ms)) {
            return false;
        }
    }
    if (*count > SK_UPLINK_COUNT_MAX) *count = SK_UPLINK_COUNT_MAX;
    return true;
}

// Three pairs.
static void reply_head(sk_reply *reply, const sk_uplink *uplink)
{
    sk_reply_text(reply, "name");
    sk_reply_bulk(reply, sk_uplink_name(uplink));
    sk_reply_text(reply, "type");
    sk_reply_text(reply, sk_uplink_source_of(uplink)->name);
    sk_reply_text(reply, "source");
    if (uplink->kind == SK_UPLINK_STREAM) {
        sk_reply_bulk(reply, sk_uplink_source(uplink));
        return;
    }
    sk_slice conditions[SK_MATCHERS_MAX];
    size_t count = sk_command_peek(sk_uplink_source(uplink), conditions, SK_MATCHERS_MAX);
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(reply, conditions[i]);
}

// As the source's `next`. If something has changed that cannot be added to the held batch, the reply has no records and
// the same cursor, so that the sender acknowledges that one first.
static uint64_t reply_after(sk_command_call *call, const sk_uplink *uplink, uint64_t wanted, uint64_t since_ms,
                            const held_batch *held, sk_buffer *rest)
{
    const sk_uplink_source_ops *source = sk_uplink_source_of(uplink);
    size_t begin = call->reply.out->size;
    bool is_current = held->head.serial == uplink->serial && held->head.lost == uplink->lost;
    if (is_current && source->backlog(call->keyspace, uplink).depth == held->head.count) return 0;
    wanted = sk_min(wanted, SK_UPLINK_COUNT_MAX - held->head.count);
    uint64_t count =
        is_current && wanted ? source->after(call, uplink, wanted, since_ms, held->head.count, held->marks, rest) : 0;
    if (count) return count;
    call->reply.out->size = begin;
    sk_reply_array(&call->reply, 0);
    sk_buffer_set(rest, held->cursor);
    return 0;
}

void sk_run_uplink_next(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    sk_uplink uplink;
    int64_t wanted = COUNT_DEFAULT;
    held_batch held = {0};
    if (!parse_next(call, &wanted, &held) || !find(call, &uplink) || !sk_uplink_maker_may(call, &uplink)) return;
    uint64_t since_ms = uplink.age_max_ms && uplink.age_max_ms < now_ms(call) ? now_ms(call) - uplink.age_max_ms : 0;
    if (asks_for_absences(call)) {
        sk_uplink_reply_absences(call, &uplink, since_ms, call->argv[4]);
        return;
    }
    size_t begin = reply->out->size;
    sk_buffer rest = {0}, cursor = {0};
    sk_reply_map(reply, 6);
    reply_head(reply, &uplink);
    sk_pair_integer(reply, "epoch", uplink.epoch);
    sk_reply_text(reply, "records");
    uint64_t count = held.cursor.size
                         ? reply_after(call, &uplink, (uint64_t)wanted, since_ms, &held, &rest)
                         : sk_uplink_source_of(&uplink)->next(call, &uplink, (uint64_t)wanted, since_ms, &rest);
    if (count == SK_UPLINK_FAILED) {
        reply->out->size = begin;
        sk_reply_errorf(reply, "%.*s", (int)rest.size, (const char *)rest.data);
    } else if (rest.size) {
        if (count || !held.cursor.size)
            sk_buffer_printf(&cursor, "%" PRIu64 ".%" PRIu64 ".%" PRIu64, uplink.serial, held.head.count + count,
                             uplink.lost);
        sk_buffer_append_slice(&cursor, sk_buffer_slice(&rest));
        sk_reply_text(reply, "cursor");
        sk_reply_bulk(reply, sk_buffer_slice(&cursor));
    } else {
        reply->out->size = begin;
        sk_reply_null_array(reply);
    }
    sk_buffer_deinit(&rest);
    sk_buffer_deinit(&cursor);
}

// ---- ACK ----

static sk_slice cut(sk_slice text)
{
    return sk_slice_make(text.data, text.size < REJECTED_SIZE_MAX ? text.size : REJECTED_SIZE_MAX);
}

// id, why, and a stream's entry if it is small.
static void encode_rejected(const sk_keyspace *keyspace, const sk_uplink *uplink, const sk_slice *id_and_why,
                            sk_buffer *out)
{
    enum { FIELDS_MAX = 128 };
    sk_slice words[4 + FIELDS_MAX] = {sk_slice_text("id"), cut(id_and_why[0]), sk_slice_text("why"),
                                      cut(id_and_why[1])};
    sk_stream_id id;
    sk_slice fields;
    int count = 0;
    if (sk_stream_id_parse(id_and_why[0], 0, &id) &&
        sk_stream_get(sk_uplink_stream_of(keyspace, uplink), id, &fields) && fields.size <= REJECTED_SIZE_MAX)
        count = sk_command_decode(fields, words + 4, FIELDS_MAX);
    sk_buffer_clear(out);
    sk_command_encode(out, 4 + (count > 0 ? (size_t)count : 0), words);
}

// Also in a full space: the stream is bounded, and the ACK may be what makes room.
static void keep_rejected(sk_command_call *call, sk_slice key, sk_slice fields)
{
    sk_branch *stream = sk_collection_begin(call->keyspace, key, SK_TYPE_STREAM);
    sk_stream_head head = sk_stream_get_head(stream);
    if (sk_stream_id_next(&head.last)) {
        if (now_ms(call) > head.last.ms) head.last = (sk_stream_id){now_ms(call), 0};
        head.added++;
        sk_stream_put(stream, head.last, fields);
        sk_stream_put_head(stream, &head);
    }
    if (sk_collection_count(stream) > REJECTED_KEPT) {
        sk_uplinks_entries_leave(call->keyspace, key, stream, (sk_stream_span){SK_STREAM_ENTRIES, 0, 1});
        sk_stream_remove_oldest(stream, 1);
    }
    sk_collection_end(call->keyspace);
}

// They are counted even if the key is not free for them.
static void keep_all_rejected(sk_command_call *call, const sk_uplink *uplink)
{
    sk_buffer name = {0}, fields = {0};
    sk_buffer_printf(&name, "uplink:%s:rejected", uplink->name);
    sk_slice key = sk_buffer_slice(&name);
    sk_value value;
    bool taken = sk_keyspace_look(call->keyspace, key, &value) && (value.tag & SK_TYPE_MASK) != SK_TYPE_STREAM;
    taken |= sk_keyspace_is_locked(call->keyspace, key) || sk_slice_equal(key, sk_uplink_source(uplink));
    for (size_t at = 4; !taken && at < call->argc; at += 3) {
        encode_rejected(call->keyspace, uplink, call->argv + at + 1, &fields);
        keep_rejected(call, key, sk_buffer_slice(&fields));
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&fields);
}

static uint64_t oldest_waiting(sk_command_call *call, const sk_uplink *uplink)
{
    sk_uplink_backlog backlog = sk_uplink_source_of(uplink)->backlog(call->keyspace, uplink);
    return backlog.depth ? backlog.oldest_ms : UINT64_MAX;
}

// UPLINK ACK name cursor [REJECTED id why]...
void sk_run_uplink_ack(sk_command_call *call)
{
    sk_uplink uplink;
    sk_slice cursor = call->argv[3];
    cursor_head head = {0};
    uint64_t rejected = 0;
    for (size_t at = 4; at < call->argc; at += 3, rejected++) {
        if (!sk_call_option(call, at, "rejected", 2) && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    }
    if (!find(call, &uplink)) return;
    bool good = take_head(&cursor, &head);
    uint64_t count = head.count;
    if (good && rejected > count && !sk_call_fail(call, "ERR more records are REJECTED than the batch had")) return;
    uint64_t oldest_ms = uplink.tells_changes ? oldest_waiting(call, &uplink) : 0; // A batch begins with that one.
    if (good && count > rejected) uplink.losing = false;
    bool is_retry = uplink.kind == SK_UPLINK_STREAM && uplink.depth;
    enum sk_uplink_passed passed = good ? SK_UPLINK_STALE : SK_UPLINK_MALFORMED;
    if (good && head.serial == uplink.serial)
        passed = sk_uplink_source_of(&uplink)->pass(call, &uplink, cursor, count, uplink.lost > head.lost);
    if (passed != SK_UPLINK_PASSED) {
        if (passed == SK_UPLINK_STALE) sk_reply_integer(&call->reply, 0);
        else sk_reply_error(&call->reply, no_cursor);
        return;
    }
    uplink.serial++;
    uplink.sent += count - rejected;
    uplink.rejected += rejected;
    uplink.losing |= rejected > 0;
    if (count) uplink.acknowledged_ms = now_ms(call);
    if (count) sk_uplink_pass_batch(call->keyspace, &uplink, oldest_ms, now_ms(call));
    sk_uplink_resend_successors(call->keyspace, &uplink);
    sk_uplink_put(call->keyspace, &uplink);
    if (is_retry || (rejected && call->context->level >= SK_LEVEL_4))
        sk_aside_keep(call, &uplink, call->argv + 4, (size_t)rejected);
    if (rejected) keep_all_rejected(call, &uplink);
    sk_uplink_trim(call, &uplink);
    sk_reply_integer(&call->reply, 1);
}

// ---- RESEND ----

// UPLINK RESEND name from to
void sk_run_uplink_resend(sk_command_call *call)
{
    static const char wrong[] = "ERR a period is two times in milliseconds since 1970, the earlier first";
    sk_uplink uplink;
    int64_t from, to;
    if (!sk_call_at_least(call, 3, 0, wrong, &from) || !sk_call_at_least(call, 4, from, wrong, &to)) return;
    if (!find(call, &uplink)) return;
    if (uplink.kind != SK_UPLINK_SERIES && !sk_call_fail(call, "ERR only an uplink of series can send again")) return;
    uint64_t depth = uplink.depth;
    sk_time_span period = {(uint64_t)from, (uint64_t)to};
    uint64_t whole_from = sk_uplink_resend(call->keyspace, &uplink, period, now_ms(call));
    uplink.serial++; // The receiver may have lost what a sender holds, too.
    sk_uplink_put(call->keyspace, &uplink);
    sk_reply_map(&call->reply, 2);
    sk_pair_integer(&call->reply, "samples", sk_minus(uplink.depth, depth));
    sk_pair_integer(&call->reply, "whole-from", whole_from);
}

// ---- REJECTED, RETRY, FORGET ----

void sk_run_uplink_rejected(sk_command_call *call)
{
    sk_uplink uplink;
    if (find(call, &uplink) && sk_uplink_maker_may(call, &uplink)) sk_aside_reply(call, &uplink);
}

void sk_run_uplink_retry(sk_command_call *call)
{
    sk_uplink uplink;
    if (!find(call, &uplink)) return;
    uint64_t count = sk_aside_retry(call, &uplink);
    uplink.serial += count && uplink.kind == SK_UPLINK_STREAM; // its next batch is another
    sk_uplink_put(call->keyspace, &uplink);
    sk_uplink_announce(call->keyspace, &uplink);
    sk_reply_integer(&call->reply, (int64_t)count);
}

void sk_run_uplink_forget(sk_command_call *call)
{
    sk_uplink uplink;
    if (!find(call, &uplink)) return;
    sk_reply_integer(&call->reply, (int64_t)sk_aside_forget(call->keyspace, &uplink, false));
    uplink.losing = false;
    sk_uplink_put(call->keyspace, &uplink);
}

// ---- INFO, LIST ----

static void reply_guessed(sk_command_call *call)
{
    sk_deleted_periods periods = {0};
    for (sk_time_period one = {0};
         sk_time_period_after(sk_time_record(call->keyspace), SK_PERIOD_GUESSED, one.to_ms, &one); call->steps++)
        sk_deleted_periods_add(
            &periods, (sk_deleted_period){sk_min(one.from_ms, SK_TIME_MAX), sk_min(one.to_ms - 1, SK_TIME_MAX)});
    sk_buffer text = {0};
    sk_deleted_periods_write(&text, &periods);
    sk_pair_bytes(&call->reply, "guessed", sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

// Seven pairs, which a claim passes on (site/series/format/progress.h).
static void reply_progress(sk_command_call *call, const sk_uplink *uplink, const sk_uplink_backlog *backlog)
{
    uint64_t oldest_ms = backlog->depth ? backlog->oldest_ms : UINT64_MAX;
    uint64_t complete_ms = sk_min(oldest_ms, now_ms(call));
    sk_resend resend;
    bool has_arrived = sk_uplink_last_resend(call->keyspace, uplink, &resend) && oldest_ms > resend.said_ms &&
                       uplink->lost + uplink->rejected == resend.failures;
    sk_pair_integer(&call->reply, "complete", !uplink->sent ? 0 : complete_ms ? complete_ms : 1);
    sk_pair_integer(&call->reply, "last-resend", resend.said_ms);
    sk_pair_integer(&call->reply, "resent-from", has_arrived ? resend.whole_from : 0);
    sk_pair_integer(&call->reply, "resent-to", has_arrived ? resend.period.to : 0);
    sk_late_batches late;
    sk_uplink_late_batches(call->keyspace, uplink, &late);
    sk_reply_text(&call->reply, "late");
    sk_reply_array(&call->reply, 2 * late.count);
    for (size_t i = 0; i < late.count; i++) {
        sk_reply_integer(&call->reply, (int64_t)late.list[i].confirmed_ms);
        sk_reply_integer(&call->reply, (int64_t)late.list[i].from);
    }
    reply_guessed(call);
    sk_pair_integer(&call->reply, "epoch", uplink->epoch);
}

static void reply_info(sk_command_call *call, const sk_uplink *uplink)
{
    sk_reply *reply = &call->reply;
    sk_uplink_backlog backlog = sk_uplink_source_of(uplink)->backlog(call->keyspace, uplink);
    sk_reply_map(reply, (uplink->keys_size ? 12u : 11u) + (uplink->tells_changes ? 7u : 0u));
    reply_head(reply, uplink);
    if (uplink->keys_size) sk_pair_bytes(reply, "keys", sk_uplink_keys(uplink));
    sk_pair_integer(reply, "trim", uplink->trim);
    sk_pair_integer(reply, "maxage", uplink->age_max_ms);
    sk_pair_integer(reply, "depth", backlog.depth);
    sk_pair_integer(reply, "age", sk_uplink_age_ms(&backlog, now_ms(call)));
    sk_pair_integer(reply, "sent", uplink->sent);
    sk_pair_integer(reply, "rejected", uplink->rejected);
    sk_pair_integer(reply, "lost", uplink->lost);
    sk_pair_integer(reply, "last-success", uplink->acknowledged_ms);
    if (uplink->tells_changes) reply_progress(call, uplink, &backlog);
}

void sk_run_uplink_info(sk_command_call *call)
{
    sk_uplink uplink;
    if (find(call, &uplink)) reply_info(call, &uplink);
}

// UPLINK LIST [prefix]
void sk_run_uplink_list(sk_command_call *call)
{
    if (call->argc > 3 && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    sk_slice prefix = call->argc > 2 ? call->argv[2] : sk_slice_text("");
    size_t begin = call->reply.out->size, count = 0;
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(call->keyspace, i, &uplink); i++) {
        if (!sk_uplink_has_prefix(&uplink, prefix)) continue;
        reply_info(call, &uplink);
        count++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}

void sk_run_uplink_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "UPLINK <subcommand> [<arg> ...]. Subcommands are:",
        "CREATE <name> STREAM <key> [TRIM] [MAXAGE <ms>]",
        "CREATE <name> SERIES [FILTER <condition> ...] [KEYS <pattern>] [MAXAGE <ms>]",
        "    Makes these records a queue for another system. `skein uplink run` sends them.",
        "NEXT <name> [COUNT <count>] [BLOCK <ms>] [AFTER <cursor>]",
        "    Returns the oldest records that are not acknowledged, and a cursor.",
        "ACK <name> <cursor> [REJECTED <id> <why> ...]",
        "    Says that the receiver has these records. Returns 0 if the cursor is out of date.",
        "RESEND <name> <from> <to>",
        "    Lets the samples of that period wait again. Returns how many do, and from when on that is all.",
        "REJECTED <name>",
        "    Lists the records that were set aside, with the reasons.",
        "RETRY <name>",
        "    Lets them wait again, and returns how many do.",
        "FORGET <name>",
        "    Gives them up, and returns how many they were.",
        "INFO <name>",
        "    Returns depth, age, and how many records were sent, rejected and lost.",
        "LIST [<prefix>]",
        "    The same for all uplinks of one space.",
        "DROP <name>",
        "    Removes the uplink, and returns how many records were still waiting.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
