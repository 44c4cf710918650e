#include "site/rules/state/retired.h"

#include "base/numbers.h"
#include "promql/pace.h"
#include "site/rules/state/alarm_times.h"
#include "site/rules/state/index.h"
#include "site/rules/state/search.h"
#include "site/series/format/origin.h"
#include "site/series/state/absences.h"
#include "site/series/state/index.h"
#include "site/series/state/merged_gaps.h"
#include "site/series/state/restamp.h"
#include "site/series/state/value.h"
#include "wire/codec.h"

enum { DEVICE_SERIES_MAX = 4096 };    // it bounds the work of one entry, and so decides outcomes
enum { CLOCKS_APART_MS = 60 * 1000 }; // a device's and the site's; this decides outcomes too

static const enum sk_rule_row_kind mark_kinds[] = {SK_RULE_ROW_RETIRED, SK_RULE_ROW_UNREAD};

static uint64_t newest_of(const sk_series *series)
{
    return series->filled ? series->newest.time + 1 : 0;
}

static uint64_t marked_since(const sk_tree *table, const sk_rule_row *row, const sk_series *series)
{
    sk_value value;
    // Retention may have taken all its samples since.
    if (!sk_rule_row_get_in(table, row, &value) || (series->filled && value.meta != newest_of(series))) return 0;
    sk_reader reader = sk_reader_make(value.bytes);
    return sk_read_u64(&reader);
}

static void put_mark(sk_rule_editor *editor, const sk_rule_row *row, uint64_t since_ms, uint64_t newest)
{
    uint8_t bytes[sizeof since_ms];
    sk_put_u64(bytes, since_ms ? since_ms : 1);
    sk_rule_row_put(editor, row, sk_slice_make(bytes, sizeof bytes), newest);
}

// False: it has the mark already.
static bool mark(sk_rule_editor *editor, const sk_rule_row *row, const sk_series *series, uint64_t now_ms)
{
    if (marked_since(sk_rule_table(editor->keyspace), row, series)) return false;
    put_mark(editor, row, now_ms, newest_of(series));
    return true;
}

uint64_t sk_series_retired_since(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    return sk_series_retired_in(sk_rule_table(keyspace), key, series);
}

uint64_t sk_series_retired_in(const sk_tree *table, sk_slice key, const sk_series *series)
{
    return marked_since(table, SK_RULE_ROW(RETIRED, .name = key), series);
}

uint64_t sk_series_unread_since(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    if (!keyspace) return sk_merged_open_gap(series).since_ms;
    uint64_t since_ms = marked_since(sk_rule_table(keyspace), SK_RULE_ROW(UNREAD, .name = key), series);
    if (since_ms) return since_ms;
    // A space without rules makes no marks. Behind a sample that is ahead, the series' own absence has no true beginning.
    since_ms = sk_absence_unread_since(keyspace, key);
    return since_ms > series->newest.time ? since_ms : 0;
}

bool sk_series_retire(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t now_ms)
{
    sk_rule_search search;
    if (!mark(editor, SK_RULE_ROW(RETIRED, .name = key), series, now_ms)) return false;
    // Each rule's next step finds the mark, and ends the alarms.
    for (sk_rule_search_begin(&search, editor->keyspace, key, false); sk_rule_search_next(&search);) {
        search.track.due = 0;
        if (search.has_track) sk_rule_track_put(editor, search.rule->id, key, &search.track);
    }
    editor->keyspace->machine.work += 1 + search.work;
    sk_rule_stamp_change(editor);
    return true;
}

// Whether a reading is due once its device is enabled. A value that holds until it changes would be last season's.
static bool is_expected(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t left_ms)
{
    if (sk_series_retired_since(keyspace, key, series) < left_ms) return false;
    keyspace->machine.work += SK_PACE_INTERVALS / SK_SERIES_WORK_SAMPLES;
    return !sk_series_holds_on(series);
}

static void mark_device(sk_rule_editor *editor, sk_slice device, bool retires, uint64_t since_ms)
{
    sk_filter filter = {.count = 1, .matchers = {{.name = sk_slice_text("device"), .values = device}}};
    sk_series_store store = sk_series_store_of(editor->keyspace);
    sk_series_search search;
    sk_series_search_begin(&search, &store, &filter, NULL);
    for (size_t i = 0; i < DEVICE_SERIES_MAX && sk_series_search_next(&search); i++) {
        if (!search.matches || sk_labels_are_of_copy(search.series.labels)) continue;
        if (retires) (void)sk_series_retire(editor, search.key, &search.series, since_ms);
        else if (!since_ms || is_expected(editor->keyspace, search.key, &search.series, since_ms))
            sk_rule_row_discard(editor, SK_RULE_ROW(RETIRED, .name = search.key));
    }
    editor->keyspace->machine.work += search.work;
}

void sk_series_retire_device(sk_rule_editor *editor, sk_slice device, uint64_t now_ms)
{
    mark_device(editor, device, true, now_ms);
}

void sk_series_revive_device(sk_rule_editor *editor, sk_slice device, uint64_t since_ms)
{
    mark_device(editor, device, false, since_ms);
    sk_rule_stamp_change(editor);
}

void sk_series_note_unread(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t now_ms)
{
    (void)mark(editor, SK_RULE_ROW(UNREAD, .name = key), series, now_ms);
}

void sk_series_note_late(sk_rule_editor *editor, sk_slice key, const sk_series *series, uint64_t time)
{
    for (size_t i = 0; i < sizeof mark_kinds / sizeof *mark_kinds; i++) {
        const sk_rule_row row = {.kind = mark_kinds[i], .name = key};
        uint64_t since_ms = marked_since(sk_rule_table(editor->keyspace), &row, series);
        if (since_ms && time + CLOCKS_APART_MS >= since_ms) sk_rule_row_remove(editor, &row);
    }
}

// Whether a reading has come after the mark, and has only passed for a late one (restamp.h).
static bool has_successor(const sk_keyspace *keyspace, const sk_series_event *removing, const sk_rule_row *row,
                          uint64_t since_ms)
{
    if (row->kind == SK_RULE_ROW_UNREAD) return sk_restamp_end_of_unread(keyspace, removing);
    if (since_ms >= removing->from) since_ms += (uint64_t)removing->step_ms;
    return sk_restamp_successor(keyspace, removing).came_ms > since_ms;
}

void sk_series_marks_follow_move(sk_rule_editor *editor, const sk_series_event *event)
{
    for (size_t i = 0; i < sizeof mark_kinds / sizeof *mark_kinds; i++) {
        const sk_rule_row row = {.kind = mark_kinds[i], .name = event->key};
        sk_value value;
        if (!sk_rule_row_get(editor->keyspace, &row, &value)) continue;
        uint64_t since_ms = sk_get_u64(value.bytes.data);
        // Marks that have ended go before the samples do. So any that is left afterwards belongs to the newest.
        if (event->kind != SK_SERIES_REMOVING) put_mark(editor, &row, since_ms, newest_of(event->series));
        else if (value.meta != newest_of(event->series) || has_successor(editor->keyspace, event, &row, since_ms))
            sk_rule_row_remove(editor, &row);
    }
}

static void move_marks(sk_rule_editor *editor, enum sk_rule_row_kind kind, const sk_outage *outage)
{
    sk_buffer key = {0};
    sk_slice name;
    sk_value value;
    for (uint64_t i = 0; sk_rule_row_at(editor->keyspace, &(sk_rule_row){.kind = kind}, i, &name, &value); i++) {
        uint64_t old_ms = sk_get_u64(value.bytes.data), new_ms = sk_confirmed_time(outage, old_ms);
        if (kind == SK_RULE_ROW_UNREAD) new_ms = sk_min(new_ms, outage->now_ms);
        editor->keyspace->machine.work++;
        if (new_ms == old_ms) continue;
        sk_buffer_set(&key, name);
        put_mark(editor, &(sk_rule_row){.kind = kind, .name = sk_buffer_slice(&key)}, new_ms, value.meta);
    }
    sk_buffer_deinit(&key);
}

void sk_series_marks_follow_outage(sk_rule_editor *editor, const sk_outage *outage)
{
    if (outage->kind != SK_OUTAGE_CONFIRMED) return;
    move_marks(editor, SK_RULE_ROW_UNREAD, outage);
    // The registry keeps the time when a device was disabled, and enabling it revives no series that retired earlier.
    if (outage->step_ms > 0) move_marks(editor, SK_RULE_ROW_RETIRED, outage);
}

void sk_series_forget_marks(sk_rule_editor *editor, sk_slice key)
{
    sk_rule_row_discard(editor, SK_RULE_ROW(RETIRED, .name = key));
    sk_rule_row_discard(editor, SK_RULE_ROW(UNREAD, .name = key));
    sk_rule_row_discard(editor, SK_RULE_ROW(OUTRANKED, .name = key));
    sk_rule_row_discard(editor, SK_RULE_ROW(LATE, .name = key));
    sk_rule_row_discard(editor, SK_RULE_ROW(STUCK, .name = key));
    sk_rule_row_discard(editor, SK_RULE_ROW(UPLOADED, .name = key));
}

void sk_series_forget_all_marks(sk_rule_editor *editor)
{
    static const enum sk_rule_row_kind kinds[] = {SK_RULE_ROW_RETIRED, SK_RULE_ROW_UNREAD, SK_RULE_ROW_OUTRANKED,
                                                  SK_RULE_ROW_LATE,    SK_RULE_ROW_STUCK,  SK_RULE_ROW_UPLOADED};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        for (sk_rule_row row = {.kind = kinds[i]};
             sk_rule_row_at(editor->keyspace, &(sk_rule_row){.kind = kinds[i]}, 0, &row.name, &(sk_value){0});)
            sk_rule_row_remove(editor, &row);
    }
}
