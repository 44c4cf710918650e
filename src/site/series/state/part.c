#include "base/numbers.h"
#include "redis/keyspace/long_run.h"
#include "redis/part.h"
#include "redis/table.h"
#include "site/series/format/account.h"
#include "site/series/format/batch.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/copies.h"
#include "site/series/state/describe.h"
#include "site/series/state/downsample.h"
#include "site/series/state/ending.h"
#include "site/series/state/events.h"
#include "site/series/state/index.h"
#include "site/series/state/paging.h"
#include "site/series/state/patterns.h"
#include "site/series/state/payload.h"
#include "site/series/state/receipts.h"
#include "site/series/state/restamp.h"
#include "site/series/state/room.h"
#include "site/series/state/drop_oldest.h"
#include "site/series/state/slices.h"
#include "site/series/state/stamps.h"
#include "site/series/state/table.h"
#include "site/series/state/write.h"
#include "site/series/state/views.h"
#include "site/series/state/last_deleted.h"
#include "site/series/state/senders.h"
#include "site/series/state/wrong_date.h"

enum { SAMPLES_PER_EXPIRED = 64 };

static void tell_whole(sk_keyspace *keyspace, enum sk_series_event_kind kind, sk_slice key, const sk_value *value)
{
    sk_series series;
    sk_series_view(sk_value_branch(value), &series);
    sk_series_tell(keyspace, &(sk_series_event){.kind = kind, .key = key, .series = &series, .to = SK_TIME_MAX});
}

static void enter(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    sk_series_index_add(&keyspace->index, key, value);
    sk_copies_note_entering(keyspace, key, sk_value_branch(value));
    sk_ending_plan(keyspace, sk_value_branch(value));
    sk_series_index_deleted(keyspace, key, sk_series_part(sk_value_branch(value), SK_PART_DESCRIPTION));
    tell_whole(keyspace, SK_SERIES_APPEARED, key, value);
}

static void leave(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    tell_whole(keyspace, SK_SERIES_DROPPING, key, value);
    sk_stamp_forget(keyspace, key);
    sk_senders_forget(keyspace, key);
    sk_series_index_deleted(keyspace, key, (sk_slice){0});
    sk_receipts_give_up(keyspace, key, sk_series_part(sk_value_branch(value), SK_PART_LABELS));
    sk_copies_note_leaving(keyspace, key, sk_value_branch(value));
    sk_series_index_remove(&keyspace->index, key, value);
}

static void note_lost_nesting(sk_branch *branch, sk_series *series)
{
    sk_sample tail[SK_TAIL_MAX];
    uint8_t head[SK_SERIES_HEAD_SIZE_MAX];
    series->had_other_nesting = true;
    size_t size = sk_series_head_put(head, series, tail, sk_series_tail(series, tail));
    sk_series_put_part(branch, SK_PART_HEAD, sk_slice_make(head, size));
}

// An older member cannot read a series that spares samples (retention.h), a tier, a description, buckets, or gaps.
static sk_branch *restore(sk_keyspace *keyspace, sk_slice body, unsigned level, sk_slice *gaps)
{
    sk_branch *branch = sk_series_undump(keyspace, body, gaps);
    sk_series series = {0};
    if (branch) sk_series_view(branch, &series);
    sk_slice maker = branch ? sk_series_part(branch, SK_PART_MAKER) : (sk_slice){0};
    bool is_of_level_5 =
        series.resolutions.size || maker.size || (branch && sk_series_part(branch, SK_PART_SPLIT).size);
    unsigned needed = is_of_level_5 ? SK_LEVEL_5 : series.spared_ms || series.settings.is_tier ? SK_LEVEL_4 : 0;
    if (gaps->size || sk_account_is(maker, SK_ACCOUNT_CALLER)) needed = SK_LEVEL_6;
    bool is_dumped = !series.written_ms && !series.nesting && !series.had_other_nesting; // DUMP leaves these out
    if (level < needed || level < sk_description_level(series.description) || !is_dumped) {
        sk_branch_release(branch);
        return NULL;
    }
    if (level >= SK_LEVEL_6 && keyspace->is_default && series.filled) note_lost_nesting(branch, &series);
    return branch;
}

static void advance(sk_keyspace *keyspace, size_t budget)
{
    if (sk_series_table(keyspace)->count) sk_downsample_advance(keyspace, budget * SAMPLES_PER_EXPIRED);
    if (sk_series_table(keyspace)->count) sk_ending_advance(keyspace, budget * SAMPLES_PER_EXPIRED);
    if (keyspace->index.due.count) sk_series_advance(keyspace, budget * SAMPLES_PER_EXPIRED);
    sk_trash_advance(keyspace, budget);
    if (sk_trash_is_in_the_way(keyspace)) return; // it goes before any sample does
    if (keyspace->history.bytes) sk_drop_oldest_advance(keyspace, budget * SAMPLES_PER_EXPIRED);
}

static uint64_t deadline(const sk_keyspace *keyspace)
{
    if (sk_series_is_behind(keyspace)) return keyspace->clock_ms;
    uint64_t first = sk_min(sk_downsample_deadline(keyspace), sk_drop_oldest_deadline(keyspace));
    return sk_min(first, sk_min(sk_ending_deadline(keyspace), sk_trash_deadline(keyspace)));
}

static bool is_long(const sk_keyspace *keyspace, const sk_request *request)
{
    if (request->command->run == sk_run_ts_undo || request->command->run == sk_run_ts_downsample_preview) return true;
    if (!strcmp(request->command->name, "ts.madd")) return request->argc / 3 > SK_INGEST_SAMPLES;
    if (strcmp(request->command->name, "ts.ingest") != 0) return sk_keyspace_walks_far(keyspace, request);
    return sk_batches_are_long(request->argc, request->argv);
}

static bool has_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    return sk_series_policies_have_prefix(keyspace, prefix) || sk_series_patterns_have_prefix(keyspace, prefix);
}

static void copy_rows(sk_keyspace *keyspace, sk_slice from, sk_slice to)
{
    sk_wrong_date_copy(keyspace, from, to);
    sk_last_deleted_copy(keyspace, from, to);
    sk_restamp_copy_unordered(keyspace, from, to);
    sk_absence_put_unread_row(keyspace, to, sk_absence_unread_row(keyspace, from));
}

static const sk_collection_type type = {.number = SK_TYPE_SERIES,
                                        .name = "TSDB-TYPE",
                                        .encoding = {"raw", "raw"},
                                        .stays = true,
                                        .trees = SK_SERIES_TREES,
                                        .kept = SK_SERIES_TREES,
                                        .paging = &sk_series_paging,
                                        .valid = sk_series_valid,
                                        .is_whole = sk_series_is_whole,
                                        .index = sk_series_index_add,
                                        .index_all = sk_series_index_all,
                                        .enter = enter,
                                        .leave = leave,
                                        .copied = copy_rows,
                                        .renamed = sk_series_renamed,
                                        .linked = sk_series_downsampling_keys,
                                        .views = sk_series_view_suffixes,
                                        .payload = SK_PAYLOAD_SERIES,
                                        .dump = sk_series_dump,
                                        .restore = restore,
                                        .restored = sk_absence_put_unread_row,
                                        .deferred_event = "ts.add:dest"};

static const sk_event_alias events[] = {{"ts.add", "ts.add", "ts.add:dest"},
                                        {"ts.createrule", "ts.createrule:src", "ts.createrule:dest"},
                                        {"ts.decrby", "ts.decrby", "ts.add:dest"},
                                        {"ts.deleterule", "ts.deleterule:src", "ts.deleterule:dest"},
                                        {"ts.incrby", "ts.incrby", "ts.add:dest"},
                                        {"ts.ingest", "ts.add", NULL},
                                        {"ts.madd", "ts.add", NULL},
                                        {0}};

static const sk_series_hooks own_hooks = {.hear = sk_downsample_hear};

static uint32_t weigh(const sk_keyspace *keyspace, const sk_request *request)
{
    const char *name = request->command->name;
    return !strcmp(name, "ts.add") || !strcmp(name, "ts.madd") || !strcmp(name, "ts.ingest");
}

static void outage(sk_keyspace *keyspace, const sk_outage *latest)
{
    sk_restamp_outage(keyspace, latest);
    sk_absence_mark_last_samples(keyspace, latest);
}

static void flush(sk_keyspace *keyspace)
{
    sk_trash_empty(keyspace);
    sk_last_deleted_forget_all(keyspace);
}

static const char *const deleting[] = {
    "ts.del", "ts.alter", "ts.remove", "ts.downsample|set", "ts.downsample|drop", "trash|empty", NULL};

const sk_part sk_part_series = {.type = &type,
                                .deleting = deleting,
                                .has_history = true,
                                .hooks = {[SK_PART_series] = &own_hooks},
                                .level = SK_LEVEL_3,
                                .needs = "series",
                                .events = events,
                                .is_long = is_long,
                                .weigh = weigh,
                                .uses_type = sk_request_uses_series,
                                .makes_room = sk_series_makes_room,
                                .make_room = sk_series_make_room,
                                .advance = advance,
                                .deadline = deadline,
                                .outage = outage,
                                .has_prefix = has_prefix,
                                .flush = flush,
                                .merge_allows = sk_merge_guard_series,
                                .merge_del = sk_merge_clear_slices,
                                .merge_bytes = sk_merge_slices_bytes,
                                .derive = sk_slices_derive};
