#include "site/series/state/overwritten.h"

#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/site_time.h"
#include "redis/keyspace/trash.h"
#include "resp/pairs.h"
#include "site/series/format/origin.h"
#include "site/series/state/write.h"
#include "wire/codec.h"

// These decide outcomes.
enum {
    MINUTE_MS = 60 * 1000,
    OLD_DATE_MS = 24 * 60 * MINUTE_MS, // what lies further back is a correction
    LINGER_MS = 2 * 60 * MINUTE_MS,    // twice as long as a date that is saved hourly takes to reach the cut
    KEPT_MAX = 100 * 1000,             // values per power cut: an hour of 277 series that change every ten seconds
    UNDONE_AT_ONCE = 1024,
};

typedef struct kept_value {
    sk_slice key;
    uint64_t time;
    uint64_t former, given; // the bits of doubles
} kept_value;

static kept_value value_of(const sk_trash_item *item)
{
    sk_reader name = sk_reader_make(item->name), bytes = sk_reader_make(item->bytes);
    kept_value kept = {.key = sk_read_sized(&name), .former = sk_read_u64(&bytes)};
    kept.time = sk_min(sk_read_varint(&name), SK_TIME_MAX);
    kept.given = sk_read_u64(&bytes);
    return kept;
}

static bool sample_at(sk_series_writer *writer, uint64_t time, sk_sample *out)
{
    return time >= writer->series.horizon && sk_series_writer_get(writer, time, out);
}

// ---- Keeping ----

// A confirmation neither empties the writer's buffer, nor need it set the writer's clock.
static bool expects_old_dates(const sk_outage *latest, uint64_t wall_ms)
{
    if (latest->kind == SK_OUTAGE_GUESSED) return wall_ms < latest->now_ms + OLD_DATE_MS;
    bool was_off = latest->dark.from_ms != latest->dark.to_ms;
    return latest->kind == SK_OUTAGE_CONFIRMED && was_off && wall_ms < latest->now_ms + LINGER_MS;
}

// The newest of sparse samples, such as today's total, is written again on purpose.
static bool is_running_total(sk_series_writer *writer, uint64_t time)
{
    sk_sample before;
    return time == writer->series.newest.time &&
           (!time || !sk_series_writer_last_until(writer, time - 1, &before) || before.time + MINUTE_MS < time);
}

static void store(sk_keyspace *keyspace, uint64_t cut_ms, kept_value kept)
{
    uint8_t room[SK_TIME_KEY_SIZE], bytes[2 * 8];
    sk_slice subject = sk_time_key(room, cut_ms);
    sk_buffer name = {0};
    sk_deletion open;
    sk_trash_item item;
    if (!sk_deletion_find_open(keyspace, SK_BY_OLD_DATE, subject, &open))
        open.id = sk_deletion_begin(keyspace, SK_BY_OLD_DATE, subject, (sk_slice){0});
    sk_write_sized(&name, kept.key);
    sk_write_varint(&name, kept.time);
    if (sk_trash_get(keyspace, open.id, SK_ITEM_PIECE, sk_buffer_slice(&name), &item))
        kept.former = value_of(&item).former;
    sk_put_u64(sk_put_u64(bytes, kept.former), kept.given);
    item.bytes = sk_slice_make(bytes, sizeof bytes);
    sk_trash_put(keyspace, &item);
    // A writer must not push the owner's deletions out. The value counts as lost instead.
    if (sk_trash_is_in_the_way(keyspace) || sk_deletion_count(keyspace, open.id, SK_ITEM_PIECE) > KEPT_MAX)
        sk_trash_remove(keyspace, open.id, SK_ITEM_PIECE, item.name, true);
    sk_buffer_deinit(&name);
}

void sk_overwritten_keep(const sk_outage *latest, sk_series_writer *writer, sk_sample sample)
{
    uint64_t time = sample.time, cut_ms = latest->dark.from_ms, newest = writer->series.newest.time;
    sk_sample old;
    // Without a time server, a board falls further behind the site with each cut, and its series with it.
    if (time > newest || time + OLD_DATE_MS < sk_min(newest, cut_ms)) return;
    if (!expects_old_dates(latest, writer->wall_ms)) return;
    if (sk_labels_are_of_copy(writer->series.labels)) return; // its own site has decided
    if (!sample_at(writer, time, &old) || sk_bits_of(old.value) == sk_bits_of(sample.value)) return;
    if (is_running_total(writer, time)) return;
    sk_time_note_guessed(writer->keyspace, latest->now_ms,
                         (sk_time_period){time, sk_min(time + MINUTE_MS, cut_ms - 1)});
    store(writer->keyspace, cut_ms, (kept_value){writer->key, time, sk_bits_of(old.value), sk_bits_of(sample.value)});
}

uint64_t sk_overwritten_count(const sk_keyspace *keyspace, uint64_t id, sk_slice *first)
{
    sk_deletion deletion;
    sk_trash_item item;
    if (!sk_deletion_get(keyspace, id, &deletion) || deletion.cause != SK_BY_OLD_DATE ||
        !sk_trash_at(keyspace, id, SK_ITEM_PIECE, 0, &item))
        return 0;
    *first = value_of(&item).key;
    return sk_deletion_count(keyspace, id, SK_ITEM_PIECE);
}

uint64_t sk_overwritten_newest(const sk_keyspace *keyspace, sk_slice *first)
{
    enum { LOOKED_AT_MAX = 256 };
    sk_deletion one = {.id = UINT64_MAX};
    for (size_t i = 0; i < LOOKED_AT_MAX && sk_deletion_before(keyspace, one.id, &one); i++) {
        if (sk_overwritten_count(keyspace, one.id, first)) return one.id;
    }
    return 0;
}

// ---- Undoing ----

// Returns NULL, or why the value stays in the trash.
static const char *put_back(sk_series_writes *writes, kept_value kept, bool forces)
{
    sk_series_writer *writer = &writes->writer;
    sk_sample present;
    if (sk_keyspace_is_locked(writes->keyspace, kept.key)) return "a transaction has locked it: try again";
    if (sk_series_open(writes, kept.key) != SK_FOUND) return "the series is gone: bring that back first";
    if (!forces && !(sample_at(writer, kept.time, &present) && sk_bits_of(present.value) == kept.given))
        return "a sample has changed again: undo later deletions first, or use force";
    const char *refusal =
        sk_series_writer_put(writer, (sk_sample){kept.time, sk_double_of(kept.former)}, SK_DUPLICATES_LAST);
    writer->is_history = true; // rules have judged it before; set only now, so that retention holds
    return refusal;
}

void sk_overwritten_undo(sk_command_call *call, uint64_t id, uint64_t skipped, bool forces)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_series_writes writes;
    sk_buffer name = {0};
    sk_trash_item item;
    sk_series_begin(&writes, keyspace, call->context);
    sk_reply_map(&call->reply, 2);
    sk_reply_text(&call->reply, "skipped");
    size_t begin = call->reply.out->size, listed = 0;
    for (size_t i = 0; i < UNDONE_AT_ONCE && sk_trash_at(keyspace, id, SK_ITEM_PIECE, skipped + listed, &item); i++) {
        sk_buffer_set(&name, item.name);
        item.name = sk_buffer_slice(&name);
        kept_value kept = value_of(&item);
        const char *obstacle = put_back(&writes, kept, forces);
        sk_series_close(&writes);
        if (!obstacle) {
            sk_trash_remove(keyspace, id, SK_ITEM_PIECE, item.name, false);
            continue;
        }
        sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, kept.key);
        sk_reply_text(&call->reply, obstacle);
        listed++;
    }
    sk_buffer_deinit(&name);
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, listed);
    sk_pair_integer(&call->reply, "left", sk_minus(sk_deletion_count(keyspace, id, SK_ITEM_PIECE), skipped + listed));
}
