// An uplink of a stream: everything after `last` is waiting. A cursor ends with the ID of its batch's last entry, and
// the digests.
#include "base/hash.h"
#include "redis/family/stream_call.h"
#include "site/uplinks/state/aside.h"
#include "site/uplinks/state/source.h"

// How many entries have an ID up to this one.
static uint64_t count_to(const sk_branch *stream, sk_stream_id id)
{
    return stream ? sk_stream_entries(stream, SK_STREAM_ID_MIN, id).count : 0;
}

static sk_stream_span waiting(const sk_branch *stream, const sk_uplink *uplink)
{
    uint64_t passed = count_to(stream, uplink->last);
    return (sk_stream_span){SK_STREAM_ENTRIES, passed, stream ? sk_collection_count(stream) - passed : 0};
}

static sk_uplink_backlog backlog(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    const sk_branch *stream = sk_uplink_stream_of(keyspace, uplink);
    sk_stream_span span = waiting(stream, uplink);
    if (uplink->depth) return (sk_uplink_backlog){span.count + uplink->depth, sk_aside_oldest_ms(keyspace, uplink)};
    return (sk_uplink_backlog){span.count, span.count ? sk_stream_id_at(stream, span, 0).ms : 0};
}

// ---- Trimming ----

static uint64_t trimmable(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_stream_id least = uplink->last;
    bool trim = false;
    sk_uplink other;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &other); i++) {
        if (!sk_uplink_reads(&other, sk_uplink_source(uplink))) continue;
        trim |= other.trim;
        if (sk_stream_id_less(other.last, least)) least = other.last;
    }
    if (!trim || !sk_keyspace_look(keyspace, sk_uplink_source(uplink), &(sk_value){0})) return 0;
    // A transaction in doubt can hold its lock for long. NEXT must not offer an ACK that does nothing meanwhile.
    if (sk_keyspace_is_locked(keyspace, sk_uplink_source(uplink))) return 0;
    return count_to(sk_uplink_stream_of(keyspace, uplink), least);
}

void sk_uplink_trim(sk_command_call *call, const sk_uplink *uplink)
{
    uint64_t count = uplink->kind == SK_UPLINK_STREAM ? trimmable(call->keyspace, uplink) : 0;
    if (!count) return;
    sk_branch *stream = sk_collection_begin(call->keyspace, sk_uplink_source(uplink), SK_TYPE_STREAM);
    count = sk_collection_fit(&stream->tree[SK_STREAM_ENTRIES], 0, count);
    sk_stream_remove_oldest(stream, count);
    sk_collection_end(call->keyspace);
    sk_collection_charge(call, count, 0);
}

// ---- Batches ----

// Of the last `count` entries up to `last`, but no more than a batch can have.
static uint32_t digest(sk_command_call *call, const sk_branch *stream, sk_stream_id last, uint64_t count)
{
    uint64_t end = count_to(stream, last), hash = 0, done = 0;
    size_t bytes = 0;
    for (; done < count && done < end && bytes <= SK_UPLINK_BATCH_BYTES; done++) {
        sk_slice key;
        sk_value entry;
        sk_tree_at(&stream->tree[SK_STREAM_ENTRIES], end - 1 - done, &key, &entry);
        hash = sk_hash64(sk_hash64(hash, key.data, key.size), entry.bytes.data, entry.bytes.size);
        bytes += entry.bytes.size;
    }
    sk_collection_charge(call, done, bytes);
    return (uint32_t)hash;
}

// Replies at most `count` entries of `span`, from the first that is not too old.
static sk_stream_span reply_entries(sk_command_call *call, const sk_branch *stream, sk_stream_span span, uint64_t count,
                                    uint64_t since_ms)
{
    uint64_t end = span.from + span.count,
             old = since_ms ? count_to(stream, (sk_stream_id){since_ms - 1, UINT64_MAX}) : 0;
    sk_stream_span batch = {SK_STREAM_ENTRIES, old > span.from ? old : span.from, 0};
    size_t bytes = 0;
    for (; batch.count < count && batch.from + batch.count < end; batch.count++) {
        sk_slice key;
        sk_value entry;
        sk_tree_at(&stream->tree[SK_STREAM_ENTRIES], batch.from + batch.count, &key, &entry);
        if (batch.count && !sk_uplink_has_room(sk_uplink_answers_as_level_3(call) ? UINT64_MAX : batch.count,
                                               bytes + entry.bytes.size))
            break;
        bytes += entry.bytes.size;
    }
    sk_collection_charge(call, batch.count, bytes);
    sk_reply_array(&call->reply, (size_t)batch.count);
    if (batch.count) sk_reply_stream_entries(&call->reply, stream, batch);
    return batch;
}

typedef struct stream_mark {
    sk_stream_id last;
    uint64_t whole, tail;
} stream_mark;

static void add_mark(sk_command_call *call, const sk_branch *stream, sk_stream_id last, uint64_t count,
                     sk_buffer *cursor)
{
    sk_uplink_cursor_add(cursor, last.ms);
    sk_uplink_cursor_add(cursor, last.sequence);
    sk_uplink_cursor_add(cursor, digest(call, stream, last, count));
    sk_uplink_cursor_add(cursor, digest(call, stream, last, count > 0));
}

static bool read_mark(sk_slice cursor, stream_mark *out)
{
    return sk_uplink_cursor_take(&cursor, &out->last.ms) && sk_uplink_cursor_take(&cursor, &out->last.sequence) &&
           sk_uplink_cursor_take(&cursor, &out->whole) && sk_uplink_cursor_take(&cursor, &out->tail) && !cursor.size;
}

static uint64_t next(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms,
                     sk_buffer *cursor)
{
    if (uplink->depth) return sk_aside_next(call, uplink, count, cursor);
    const sk_branch *stream = sk_uplink_stream_of(call->keyspace, uplink);
    sk_stream_span span = waiting(stream, uplink), batch = reply_entries(call, stream, span, count, since_ms);
    if (!span.count && !trimmable(call->keyspace, uplink)) return 0;
    sk_stream_id last =
        span.count ? sk_stream_id_at(stream, span, batch.from + batch.count - 1 - span.from) : uplink->last;
    add_mark(call, stream, last, batch.count, cursor);
    return batch.count;
}

// The new digests must not vouch for entries that the sender has not seen, so it checks the old one first.
static uint64_t after(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms, uint64_t held,
                      sk_slice marks, sk_buffer *cursor)
{
    const sk_branch *stream = sk_uplink_stream_of(call->keyspace, uplink);
    stream_mark mark;
    if (uplink->depth || !stream || !read_mark(marks, &mark)) return 0;
    uint64_t passed = count_to(stream, mark.last);
    if (passed < waiting(stream, uplink).from + held || digest(call, stream, mark.last, held) != mark.whole) return 0;
    sk_stream_span span = {SK_STREAM_ENTRIES, passed, sk_collection_count(stream) - passed};
    sk_stream_span batch = reply_entries(call, stream, span, count, since_ms);
    if (!batch.count || batch.from != passed) return 0;
    add_mark(call, stream, sk_stream_id_at(stream, batch, batch.count - 1), held + batch.count, cursor);
    return batch.count;
}

static enum sk_uplink_passed pass(sk_command_call *call, sk_uplink *uplink, sk_slice cursor, uint64_t count,
                                  bool thinned)
{
    if (uplink->depth) return sk_aside_pass(call, uplink, cursor, count);
    const sk_branch *stream = sk_uplink_stream_of(call->keyspace, uplink);
    stream_mark mark;
    if (!read_mark(cursor, &mark)) return SK_UPLINK_MALFORMED;
    sk_stream_id last = mark.last;
    if (sk_stream_id_less(last, uplink->last) || sk_stream_id_less(sk_stream_get_head(stream).last, last))
        return SK_UPLINK_STALE;
    uint64_t present = count_to(stream, last) - count_to(stream, uplink->last);
    bool same = present >= count && digest(call, stream, last, count) == mark.whole;
    if (!same && !(thinned && (!present || digest(call, stream, last, 1) == mark.tail))) return SK_UPLINK_STALE;
    sk_uplink_recount(uplink, present, count);
    if (present > count) sk_uplink_lose(uplink, present - count); // too old
    uplink->last = last;
    return SK_UPLINK_PASSED;
}

const sk_uplink_source_ops sk_uplink_stream = {"stream", backlog, next, after, pass, NULL, NULL};

// ---- Changes of the stream ----

void sk_uplinks_stream_changed(const sk_keyspace *keyspace, sk_slice key)
{
    sk_uplink uplink;
    for (size_t i = 0; keyspace->machine.notices && sk_uplink_at(keyspace, i, &uplink); i++) {
        if (sk_uplink_reads(&uplink, key)) sk_uplink_announce(keyspace, &uplink);
    }
}

void sk_uplinks_entries_leave(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream, sk_stream_span span)
{
    sk_uplink uplink;
    for (size_t i = 0; span.count && sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!sk_uplink_reads(&uplink, key)) continue;
        uint64_t passed = count_to(stream, uplink.last), end = span.from + span.count;
        if (passed >= end) continue;
        sk_uplink_lose(&uplink, passed > span.from ? end - passed : span.count);
        sk_uplink_put(keyspace, &uplink);
    }
}

void sk_uplinks_stream_rewinds(sk_keyspace *keyspace, sk_slice key, sk_stream_id last)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!sk_uplink_reads(&uplink, key)) continue;
        if (sk_stream_id_less(last, uplink.last)) uplink.last = last;
        sk_aside_forget(keyspace, &uplink, true);
        uplink.epoch++;
        uplink.serial++;
        sk_uplink_put(keyspace, &uplink);
    }
}
