#include "site/series/state/absences.h"

#include "base/log.h"
#include "base/numbers.h"
#include "base/wall_apart.h"
#include "redis/part.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"
#include "site/series/state/merged_gaps.h"
#include "site/series/state/senders.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

enum { ITEM_SIZE = 1 + 2 * 8, ID_SIZE_MAX = 128 };
// These decide outcomes. Rows stop growing beyond CROWDED_MAX absences when the table has an eighth of the space's room.
enum { CROWDED_MAX = 16, TABLE_PART = 8 };
enum { PAUSE_MS = 10 * 1000 }; // It is the shortest outage, and decides outcomes too.

static size_t count_of(sk_slice row)
{
    return row.size / ITEM_SIZE;
}

static sk_absence item_at(sk_slice row, size_t index)
{
    const uint8_t *at = row.data + index * ITEM_SIZE;
    return (sk_absence){at[0] % SK_ABSENCE_KINDS, (int64_t)sk_get_u64(at + 1), (int64_t)sk_get_u64(at + 9)};
}

static sk_absence last_of(sk_slice row)
{
    return count_of(row) ? item_at(row, count_of(row) - 1) : (sk_absence){0};
}

static size_t count_begun(sk_slice row, int64_t time)
{
    size_t low = 0, high = count_of(row);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (item_at(row, middle).from <= time) low = middle + 1;
        else high = middle;
    }
    return low;
}

static sk_slice row_of(const sk_tree *rows, sk_slice device)
{
    return sk_series_row_bytes(rows, SK_SERIES_ROW_ABSENCES, device);
}

// No device's id begins with a zero byte.
static sk_slice id_of_site(uint8_t room[static ID_SIZE_MAX], sk_slice site)
{
    room[0] = 0;
    if (site.size >= ID_SIZE_MAX) site.size = ID_SIZE_MAX - 1;
    return sk_slice_make(room, (size_t)(sk_slice_put(room + 1, site) - room));
}

int64_t sk_absence_true_time(const sk_tree *record, int64_t time)
{
    sk_time_period dark;
    bool is_dark = time > 0 && sk_time_period_after(record, SK_PERIOD_DARK, (uint64_t)time, &dark) &&
                   dark.from_ms < (uint64_t)time;
    if (!is_dark || (uint64_t)time - dark.from_ms > SK_GUESS_WAIT_MS) return time;
    return time + (int64_t)(dark.to_ms - dark.from_ms);
}

// ---- Writing ----

static void write_item(sk_buffer *row, sk_absence absence)
{
    if (absence.from >= absence.end) return;
    sk_write_u8(row, (uint8_t)absence.kind);
    sk_write_u64(row, (uint64_t)absence.from);
    sk_write_u64(row, (uint64_t)absence.end);
}

// The first of the two neighbours that span the least time.
static size_t closest_pair(sk_slice row)
{
    size_t best = 0;
    for (size_t i = 1; i + 1 < count_of(row); i++) {
        if (item_at(row, i + 1).end - item_at(row, i).from < item_at(row, best + 1).end - item_at(row, best).from)
            best = i;
    }
    return best;
}

// The absence replaces what the row had for its time. Later absences exist only if the clock has been set back.
static void write_row(sk_keyspace *keyspace, sk_slice old, sk_absence absence, sk_buffer *row)
{
    uint64_t room = keyspace->limits.memory_max / TABLE_PART;
    bool is_crowded = room && sk_series_table(keyspace)->bytes > room;
    size_t count = count_of(old),
           merged = count >= (is_crowded ? CROWDED_MAX : SK_ABSENCES_MAX) ? closest_pair(old) : count;
    bool is_written = false;
    for (size_t i = 0; i < count; i++) {
        sk_absence item = item_at(old, i);
        if (i == merged) item = (sk_absence){SK_ABSENCE_PATCHY, item.from, item_at(old, ++i).end};
        if (item.from >= absence.end && item.end != INT64_MAX) {
            if (!is_written) write_item(row, absence);
            is_written = true;
        } else if (item.end > absence.from) {
            item.end = absence.from;
        }
        write_item(row, item);
    }
    if (!is_written) write_item(row, absence);
    keyspace->machine.work += 1 + count / SK_SERIES_WORK_SAMPLES;
}

static void append(sk_keyspace *keyspace, sk_slice device, sk_absence absence)
{
    sk_slice old = row_of(sk_series_table(keyspace), device);
    sk_buffer row = {0};
    write_row(keyspace, old, absence, &row);
    if (row.size) sk_series_row_put(keyspace, SK_SERIES_ROW_ABSENCES, device, sk_buffer_slice(&row), 0);
    else if (old.size) sk_series_row_remove(keyspace, SK_SERIES_ROW_ABSENCES, device);
    sk_buffer_deinit(&row);
}

// An absence that began while the clock was behind must not take the place of others.
static int64_t not_before_others(const sk_keyspace *keyspace, sk_slice device, sk_absence absence)
{
    sk_absence last = last_of(row_of(sk_series_table(keyspace), device));
    return absence.from < last.end && last.end <= absence.end ? last.end : absence.from;
}

void sk_absence_record(sk_keyspace *keyspace, sk_slice device, sk_absence absence)
{
    absence.from = sk_absence_true_time(sk_time_record(keyspace), absence.from);
    absence.from = not_before_others(keyspace, device, absence);
    if (absence.kind == SK_ABSENCE_NONE || absence.from < 0 || absence.from >= absence.end) return;
    if (absence.kind != SK_ABSENCE_LEFT || absence.end - absence.from >= SK_GOODBYE_PATIENCE_MS)
        append(keyspace, device, absence);
}

void sk_absence_record_removal(sk_keyspace *keyspace, sk_slice device, int64_t now_ms)
{
    sk_absence_record(keyspace, device, (sk_absence){SK_ABSENCE_REMOVED, now_ms, INT64_MAX});
}

void sk_absence_end_removal(sk_keyspace *keyspace, sk_slice device, int64_t now_ms)
{
    sk_absence last = last_of(row_of(sk_series_table(keyspace), device));
    // A series that goes on has been missed meanwhile.
    if (last.end == INT64_MAX) append(keyspace, device, (sk_absence){SK_ABSENCE_LOST, last.from, now_ms});
}

bool sk_absence_hear_site(sk_keyspace *keyspace, sk_slice site, int64_t now_ms)
{
    uint8_t room[ID_SIZE_MAX];
    sk_slice id = id_of_site(room, site);
    bool was_overdue = last_of(row_of(sk_series_table(keyspace), id)).from <= now_ms;
    sk_buffer row = {0};
    write_item(&row, (sk_absence){SK_ABSENCE_LOST, now_ms + SK_SITE_PATIENCE_MS, INT64_MAX});
    sk_series_row_put(keyspace, SK_SERIES_ROW_ABSENCES, id, sk_buffer_slice(&row), 0);
    sk_buffer_deinit(&row);
    return was_overdue;
}

void sk_absence_step_back_sites(sk_keyspace *keyspace, uint64_t now_ms)
{
    sk_slice id;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_ABSENCES, i, &id, &row) && id.size && !id.data[0];
         i++) {
        if (last_of(row.bytes).from > (int64_t)now_ms + SK_SITE_PATIENCE_MS)
            (void)sk_absence_hear_site(keyspace, sk_slice_make(id.data + 1, id.size - 1), (int64_t)now_ms);
    }
    sk_senders_step_back(keyspace, now_ms);
}

// It takes `row`.
static void put_unread(sk_keyspace *keyspace, sk_slice key, sk_buffer *row)
{
    if (row->size) sk_series_row_put(keyspace, SK_SERIES_ROW_UNREAD, key, sk_buffer_slice(row), 0);
    else sk_series_row_remove(keyspace, SK_SERIES_ROW_UNREAD, key);
    sk_buffer_deinit(row);
}

void sk_absence_begin_unread(sk_keyspace *keyspace, sk_slice key, const sk_series *series, int64_t now_ms)
{
    sk_description description = sk_description_of(series->description);
    if (!series->filled || sk_description_hold_ms(&description) != SK_HOLD_CHANGE) return;
    sk_slice old = sk_absence_unread_row(keyspace, key);
    if (last_of(old).end == INT64_MAX) return;
    if (now_ms < (int64_t)series->newest.time) now_ms = (int64_t)series->newest.time; // its clock is fast
    sk_buffer row = {0};
    write_row(keyspace, old, (sk_absence){SK_ABSENCE_UNREAD, now_ms, INT64_MAX}, &row);
    put_unread(keyspace, key, &row);
}

// A slow clock or an upload may stamp the sample before the absence began. That is then dropped, or it would end the sample.
void sk_absence_end_unread(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_slice key = event->key, old = sk_absence_unread_row(keyspace, key);
    sk_absence last = last_of(old);
    if (last.end != INT64_MAX || event->step_ms) return;
    // A late sample may be a present reading, behind one that is ahead or in its place.
    bool is_present = event->wall_ms && event->to + SK_SERIES_OLD_MS >= event->wall_ms;
    if (event->kind != SK_SERIES_ADDED && !(event->kind == SK_SERIES_LATE && is_present)) return;
    sk_buffer row = {0};
    sk_buffer_append(&row, old.data, old.size - ITEM_SIZE);
    last.end = (int64_t)sk_min(event->from, INT64_MAX - 1);
    write_item(&row, last);
    keyspace->machine.work += 1 + count_of(old) / SK_SERIES_WORK_SAMPLES;
    put_unread(keyspace, key, &row);
}

// The row's number is the time of the last sample that came ahead of the log, and its bytes are that of the last one
// before a pause. The second is for a device that writes again after an outage, before that is entered.
void sk_absence_note_ahead(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->kind != SK_SERIES_ADDED || event->step_ms || event->is_history ||
        event->to <= event->wall_ms + SK_WALL_APART_MS)
        return;
    sk_value row = {0};
    uint8_t bytes[8];
    (void)sk_series_row_get(keyspace, SK_SERIES_ROW_AHEAD, event->key, &row);
    sk_reader reader = sk_reader_make(row.bytes);
    sk_put_u64(bytes, row.meta + PAUSE_MS <= event->from ? row.meta : sk_read_u64(&reader));
    sk_series_row_put(keyspace, SK_SERIES_ROW_AHEAD, event->key, sk_slice_make(bytes, sizeof bytes), event->to);
}

static void mark_sample(sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    sk_slice old = sk_absence_unread_row(keyspace, key);
    if (last_of(old).end == INT64_MAX) return; // its value has ended already
    sk_buffer row = {0};
    write_row(keyspace, old, (sk_absence){SK_ABSENCE_DARK, (int64_t)time + 1, (int64_t)time + 2}, &row);
    put_unread(keyspace, key, &row);
}

// A time without a majority is entered later, and readings that have waited through it may be there by then. Another
// space may have run meanwhile, or have been back first. But a sample that came ahead of the log is none of those.
static void mark_samples_ahead(sk_keyspace *keyspace, sk_time_period dark)
{
    sk_buffer key = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_AHEAD, i, &name, &row); i++) {
        sk_reader reader = sk_reader_make(row.bytes);
        uint64_t time = row.meta <= dark.to_ms ? row.meta : sk_read_u64(&reader);
        keyspace->machine.work++;
        if (time <= dark.from_ms + SK_WALL_APART_MS || time > dark.to_ms) continue;
        sk_buffer_set(&key, name);
        mark_sample(keyspace, sk_buffer_slice(&key), time);
    }
    sk_buffer_deinit(&key);
}

// A return's entry comes before anything new is stored, so there the newest samples tell.
void sk_absence_mark_last_samples(sk_keyspace *keyspace, const sk_outage *outage)
{
    bool is_measured = outage->kind == SK_OUTAGE_MEASURED;
    if (is_measured) mark_samples_ahead(keyspace, outage->dark);
    if (is_measured ? !outage->lost_ms : outage->kind != SK_OUTAGE_GUESSED) return;
    // The darkness reaches so far by itself (reception.h), but a guessed one may be shorter than that.
    uint64_t from_ms = outage->dark.from_ms + (is_measured ? SK_WALL_APART_MS : 0), last_ms = INT64_MAX - 3;
    if (outage->awake_ms) last_ms = sk_min(last_ms, outage->awake_ms);
    // Only an outage whose length is not proven may yet reach a later sample.
    if (is_measured && !outage->leap_ms) last_ms = sk_min(last_ms, outage->dark.to_ms);
    if (last_ms <= from_ms) return;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    sk_filter all;
    all.count = 0;
    for (sk_series_search_begin(&search, &store, &all, NULL); sk_series_search_next(&search);
         keyspace->machine.work++) {
        if (!search.matches || !search.series.filled) continue;
        uint64_t time = search.series.newest.time;
        if (from_ms < time && time <= last_ms) mark_sample(keyspace, search.key, time);
    }
}

static int64_t moved(int64_t time, sk_window window, int64_t step_ms)
{
    return window.from <= (uint64_t)time && (uint64_t)time < window.end ? time + step_ms : time;
}

static int64_t newest_time_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    return sk_series_get(&store, key, &series) ? (int64_t)series.newest.time : 0;
}

void sk_absence_move_unread(sk_keyspace *keyspace, sk_slice key, sk_window window, int64_t step_ms, uint64_t read_ms)
{
    sk_slice old = sk_absence_unread_row(keyspace, key);
    if (!old.size) return;
    sk_buffer row = {0};
    for (size_t i = 0; i < count_of(old); i++) {
        sk_absence item = item_at(old, i);
        // A mark stays with its outage. But it must not keep later absences from moving back.
        if (item.kind != SK_ABSENCE_DARK)
            item = (sk_absence){item.kind, moved(item.from, window, step_ms), moved(item.end, window, step_ms)};
        else if (i + 1 < count_of(old) && moved(item_at(old, i + 1).from, window, step_ms) < item.end) continue;
        int64_t least = last_of(sk_buffer_slice(&row)).end, newest = 0;
        if (item.end == INT64_MAX && read_ms) item.end = (int64_t)sk_min(read_ms, INT64_MAX - 1);
        if (item.end == INT64_MAX) newest = newest_time_of(keyspace, key);
        if (item.from < least) item.from = least;
        if (item.from < newest) item.from = newest;
        write_item(&row, item);
    }
    keyspace->machine.work += 1 + count_of(old) / SK_SERIES_WORK_SAMPLES;
    put_unread(keyspace, key, &row);
}

void sk_absence_step_back_unread(sk_keyspace *keyspace, uint64_t now_ms)
{
    sk_buffer key = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_UNREAD, i, &name, &row); i++) {
        sk_absence last = last_of(row.bytes);
        keyspace->machine.work++;
        if (last.end != INT64_MAX || last.from <= (int64_t)now_ms) continue;
        sk_buffer_set(&key, name);
        sk_window beginning = {(uint64_t)last.from, (uint64_t)last.from + 1};
        sk_absence_move_unread(keyspace, sk_buffer_slice(&key), beginning, (int64_t)now_ms - last.from, 0);
    }
    sk_buffer_deinit(&key);
}

sk_slice sk_absence_unread_row(const sk_keyspace *keyspace, sk_slice key)
{
    return sk_series_row_bytes(sk_series_table(keyspace), SK_SERIES_ROW_UNREAD, key);
}

void sk_absence_put_unread_row(sk_keyspace *keyspace, sk_slice key, sk_slice row)
{
    if (!row.size) return;
    sk_buffer copy = {0};
    sk_buffer_set(&copy, row);
    put_unread(keyspace, key, &copy);
}

// ---- Rows that come from elsewhere ----

bool sk_absence_is_unread_row(sk_slice row)
{
    // An insertion does not count the open absence.
    if (!row.size || row.size % ITEM_SIZE || count_of(row) > SK_ABSENCES_MAX + 1) return false;
    int64_t least = 0;
    for (size_t i = 0; i < count_of(row); i++) {
        sk_absence item = item_at(row, i);
        bool is_past = (item.kind == SK_ABSENCE_PATCHY || item.kind == SK_ABSENCE_DARK) && item.end != INT64_MAX;
        if ((item.kind != SK_ABSENCE_UNREAD && !is_past) || item.from < least || item.from >= item.end) return false;
        least = item.end;
    }
    return true;
}

// It leaves the absences after its beginning as they are, so a repeated import changes nothing.
void sk_absence_insert_unread(sk_keyspace *keyspace, sk_slice key, sk_absence absence, uint64_t sample_ms)
{
    sk_slice old = sk_absence_unread_row(keyspace, key);
    size_t begun = old.size ? count_begun(old, absence.from) : 0;
    sk_absence before = begun ? item_at(old, begun - 1) : (sk_absence){0}, open = {0};
    if (before.end > absence.from && (before.kind == SK_ABSENCE_PATCHY || before.from >= (int64_t)sample_ms)) return;
    if (begun < count_of(old) && item_at(old, begun).from < absence.end) absence.end = item_at(old, begun).from;
    if (begun < count_of(old) && last_of(old).end == INT64_MAX) {
        open = last_of(old);
        old.size -= ITEM_SIZE;
    }
    sk_buffer row = {0};
    write_row(keyspace, old, absence, &row);
    write_item(&row, open);
    put_unread(keyspace, key, &row);
}

void sk_absence_join_unread_row(sk_keyspace *keyspace, sk_slice key, sk_slice row, uint64_t next_sample_ms)
{
    sk_buffer copy = {0};
    sk_buffer_set(&copy, row);
    for (size_t i = 0; i < count_of(row); i++) {
        sk_absence item = item_at(sk_buffer_slice(&copy), i);
        if (item.end == INT64_MAX && next_sample_ms) item.end = (int64_t)sk_min(next_sample_ms, INT64_MAX - 1);
        if (item.from < item.end) sk_absence_insert_unread(keyspace, key, item, 0);
    }
    sk_buffer_deinit(&copy);
}

// ---- The records ----

int64_t sk_absence_unread_from(const sk_keyspace *keyspace, sk_slice key, int64_t time)
{
    sk_slice row = sk_absence_unread_row(keyspace, key);
    for (size_t i = count_begun(row, time - 1); i < count_of(row); i++) {
        if (item_at(row, i).kind == SK_ABSENCE_UNREAD) return item_at(row, i).from;
    }
    return INT64_MAX;
}

uint64_t sk_absence_unread_since(const sk_keyspace *keyspace, sk_slice key)
{
    sk_absence last = last_of(sk_absence_unread_row(keyspace, key));
    return last.end == INT64_MAX ? (uint64_t)last.from : 0;
}

void sk_absence_append_sites(const sk_keyspace *keyspace, sk_buffer *out)
{
    sk_slice id;
    for (uint64_t i = 0;
         sk_series_row_at(keyspace, SK_SERIES_ROW_ABSENCES, i, &id, &(sk_value){0}) && id.size && !id.data[0]; i++) {
        char name[4 * ID_SIZE_MAX];
        sk_buffer_printf(out, " %s", sk_log_escape(name, sizeof name, sk_slice_make(id.data + 1, id.size - 1)));
    }
}

sk_slice sk_absence_device_after(const sk_keyspace *keyspace, sk_slice id)
{
    const sk_tree *rows = sk_series_table(keyspace);
    uint8_t first[2 + ID_SIZE_MAX] = {SK_SERIES_ROW_ABSENCES};
    if (!rows->count || id.size > ID_SIZE_MAX) return (sk_slice){0};
    *sk_slice_put(first + 1, id) = 1; // No id has a zero byte, and the rows of sites begin with one.
    sk_slice name;
    bool found = sk_tree_at(rows, sk_tree_rank(rows, sk_slice_make(first, 2 + id.size)), &name, &(sk_value){0});
    return found && name.data[0] == SK_SERIES_ROW_ABSENCES ? sk_slice_make(name.data + 1, name.size - 1)
                                                           : (sk_slice){0};
}

sk_absence_records sk_absence_records_of(const sk_keyspace *site, const sk_keyspace *own, int64_t now_ms)
{
    sk_absence_records records = {.now_ms = now_ms};
    if (site) {
        records.rows = *sk_series_table(site);
        records.devices = site->metadata.tables[SK_TABLE_DEVICES];
        records.time = *sk_time_record(site);
    }
    if (own) {
        records.rules = own->metadata.tables[SK_TABLE_RULES];
        records.own_rows = *sk_series_table(own);
        if (own != site) records.own_time = *sk_time_record(own);
    }
    SK_EACH_PART (part, NULL, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->find_absence && records.devices.count) records.find_absence = hooks->find_absence;
        if (hooks->retired_since && records.rules.count) records.retired_since = hooks->retired_since;
    }
    return records;
}

sk_absence_records sk_absence_records_for_answer(const sk_keyspace *site, const sk_keyspace *own, int64_t now_ms)
{
    sk_absence_records records = sk_absence_records_of(site, own, now_ms);
    records.kept = own ? *sk_time_record(own) : records.time;
    records.kept_kind = own ? SK_PERIOD_GUESSED : SK_PERIOD_UNMOVED;
    return records;
}

bool sk_absence_guess_after(const sk_absence_records *records, uint64_t time_ms, sk_time_period *out)
{
    sk_time_period kept;
    bool found = sk_time_period_after(&records->time, SK_PERIOD_GUESSED, time_ms, out);
    if (!sk_time_period_after(&records->kept, records->kept_kind, time_ms, &kept)) return found;
    if (!found || kept.from_ms < out->from_ms) *out = kept;
    return true;
}

void sk_absence_records_hold(sk_absence_records *records)
{
    sk_tree *trees[] = {&records->rows,     &records->devices,  &records->time, &records->rules,
                        &records->own_rows, &records->own_time, &records->kept};
    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++)
        *trees[i] = trees[i]->count ? sk_tree_snapshot(trees[i]) : (sk_tree){0};
}

void sk_absence_records_release(sk_absence_records *records)
{
    sk_tree *trees[] = {&records->rows,     &records->devices,  &records->time, &records->rules,
                        &records->own_rows, &records->own_time, &records->kept};
    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++) {
        if (trees[i]->count) sk_tree_drop(trees[i]);
    }
}

// ---- One series ----

// A sample shows that something sends the copy, even if its uplink could not say so, as in a full space.
static sk_absence absence_of_site(const sk_absence_records *records, sk_slice key, const sk_series *series)
{
    uint8_t room[ID_SIZE_MAX];
    sk_slice site, labels = series->labels;
    if (!records->rows.count || !sk_labels_are_of_copy(labels) || !sk_labels_get(labels, sk_slice_text("site"), &site))
        return (sk_absence){0};
    sk_absence absence = last_of(row_of(&records->rows, id_of_site(room, site)));
    if (!absence.kind) return absence;
    uint64_t heard_ms = sk_senders_heard_ms(&records->rows, key, site);
    if (series->newest.time > heard_ms && (int64_t)series->newest.time - SK_SITE_PATIENCE_MS <= records->now_ms)
        heard_ms = series->newest.time;
    heard_ms = sk_min(heard_ms, (uint64_t)(absence.from - SK_SITE_PATIENCE_MS));
    absence.from = sk_absence_true_time(&records->time, (int64_t)heard_ms) + SK_SITE_PATIENCE_MS;
    return absence;
}

void sk_series_absences_init(sk_series_absences *absences, const sk_absence_records *records, sk_slice key,
                             const sk_series *series, int64_t declared_ms)
{
    sk_slice id = sk_labels_own_device(series->labels);
    absences->of_site = id.size ? (sk_absence){0} : absence_of_site(records, key, series);
    absences->records = records;
    absences->patience_ms = sk_goodbye_patience_ms(declared_ms);
    absences->retired_ms = records->retired_since ? (int64_t)records->retired_since(&records->rules, key, series) : 0;
    absences->marks = sk_series_row_bytes(&records->own_rows, SK_SERIES_ROW_UNREAD, key);
    absences->unread = declared_ms == SK_HOLD_CHANGE ? absences->marks : (sk_slice){0};
    absences->merged = declared_ms == SK_HOLD_CHANGE && key.size && series->store ? series : NULL;
    absences->count = 0;
    for (; id.size && absences->count < SK_ABSENCE_DEVICES_MAX; absences->count++) {
        sk_absence *present = &absences->devices[absences->count].present;
        *present = (sk_absence){0};
        sk_slice past = row_of(&records->rows, id);
        // A gateway's removal retires nothing behind it, so those values are missed.
        if (absences->count && last_of(past).kind == SK_ABSENCE_REMOVED) {
            *present = (sk_absence){SK_ABSENCE_LOST, last_of(past).from, INT64_MAX};
            past.size -= ITEM_SIZE;
        }
        absences->devices[absences->count].past = past;
        id = records->find_absence ? records->find_absence(&records->devices, id, present) : (sk_slice){0};
        if (present->kind) present->from = sk_absence_true_time(&records->time, present->from);
    }
}

// Returns false if the absence does not count for this series.
static bool take(const sk_series_absences *absences, sk_absence absence, int64_t time, sk_reception *out)
{
    if (absence.kind == SK_ABSENCE_NONE) return false;
    if (absence.kind == SK_ABSENCE_LEFT && absence.end - absence.from < absences->patience_ms) return false;
    // The device may yet return in time.
    if (absence.kind == SK_ABSENCE_LEFT && absence.end == INT64_MAX &&
        absences->records->now_ms - absence.from < absences->patience_ms)
        absence.from += absences->patience_ms;
    if (time < absence.end) sk_reception_limit(out, time < absence.from ? absence.from : absence.end);
    if (time < absence.from) return true;
    sk_reception_add_period(out, absence, time);
    return true;
}

uint64_t sk_absence_ms_within(const sk_keyspace *keyspace, sk_slice device, sk_time_period period)
{
    sk_slice row = row_of(sk_series_table(keyspace), device);
    uint64_t sum_ms = 0;
    for (size_t i = count_begun(row, (int64_t)period.to_ms); i--;) {
        sk_absence one = item_at(row, i);
        if (one.end <= (int64_t)period.from_ms) break;
        uint64_t from_ms = one.from > (int64_t)period.from_ms ? (uint64_t)one.from : period.from_ms;
        uint64_t ms = sk_minus(sk_min((uint64_t)one.end, period.to_ms), from_ms);
        sum_ms += one.kind == SK_ABSENCE_PATCHY ? ms / 2 : ms; // the device was there in between
    }
    return sum_ms;
}

static bool take_unless_mark(const sk_series_absences *absences, sk_absence item, int64_t time, sk_reception *out)
{
    return item.kind != SK_ABSENCE_DARK && take(absences, item, time, out);
}

static void take_past(const sk_series_absences *absences, sk_slice row, int64_t time, sk_reception *out)
{
    size_t low = count_begun(row, time), high = low;
    while (low && !take_unless_mark(absences, item_at(row, low - 1), time, out)) low--;
    while (high < count_of(row) && !take_unless_mark(absences, item_at(row, high), time, out)) high++;
}

static sk_absence absence_of(sk_time_period period)
{
    return (sk_absence){SK_ABSENCE_DARK, (int64_t)sk_min(period.from_ms, INT64_MAX),
                        (int64_t)sk_min(period.to_ms, INT64_MAX)};
}

// Each mark within the period begins an absence, which lasts at least until `end`.
static void take_marks(const sk_series_absences *absences, sk_absence period, int64_t end, int64_t time,
                       sk_reception *out)
{
    for (size_t i = count_begun(absences->marks, period.from); i < count_of(absences->marks); i++) {
        sk_absence mark = item_at(absences->marks, i);
        if (mark.from >= period.end) return;
        if (mark.end < end) mark.end = end;
        if (mark.kind == SK_ABSENCE_DARK) take(absences, mark, time, out);
    }
}

static void take_darkness(const sk_series_absences *absences, sk_time_period period, int64_t time, sk_reception *out)
{
    sk_absence dark = absence_of(period);
    sk_time_period own;
    take(absences, dark, time, out);
    take_marks(absences, dark, dark.end, time, out);
    // A mergeable space has no entry for an outage, so any sample within it may be from before the cut.
    if (absences->merged && time >= dark.end) sk_reception_add(out, SK_ABSENCE_DARK, dark.end - 1, false);
    if (!sk_time_period_after(&absences->records->own_time, SK_PERIOD_DARK, period.from_ms, &own)) return;
    if (period.from_ms < own.from_ms && own.from_ms < period.to_ms)
        take(absences, absence_of((sk_time_period){own.from_ms, period.to_ms}), time, out);
}

static void take_site_time(const sk_series_absences *absences, int64_t time, sk_reception *out)
{
    const sk_tree *record = &absences->records->time;
    uint64_t at = time < 0 ? 0 : (uint64_t)time;
    sk_time_period period;
    if (sk_time_period_after(record, SK_PERIOD_DARK, at, &period)) take_darkness(absences, period, time, out);
    // What belongs to no device, such as a tariff, cannot have changed unheard.
    if (absences->count && sk_time_period_before(record, SK_PERIOD_DARK, at, &period))
        take_darkness(absences, period, time, out);
    if (!sk_absence_guess_after(absences->records, at, &period)) return;
    sk_absence guessed = absence_of(period);
    if (absences->count) take_marks(absences, guessed, 0, time, out); // nobody knows yet how long it was dark
    out->is_time_guessed = guessed.from <= time;
    sk_reception_limit(out, out->is_time_guessed ? guessed.end : guessed.from);
}

sk_reception sk_series_reception(const sk_series_absences *absences, int64_t time)
{
    sk_reception reception = sk_reception_clear();
    for (size_t i = 0; i < absences->count; i++) {
        take_past(absences, absences->devices[i].past, time, &reception);
        take(absences, absences->devices[i].present, time, &reception);
    }
    take_past(absences, absences->unread, time, &reception);
    if (absences->merged) {
        int64_t next;
        take(absences, sk_merged_gap_at(absences->merged, time, &next), time, &reception);
        sk_reception_limit(&reception, next);
    }
    if (absences->of_site.kind) take(absences, absences->of_site, time, &reception);
    if (absences->retired_ms)
        take(absences, (sk_absence){SK_ABSENCE_REMOVED, absences->retired_ms, INT64_MAX}, time, &reception);
    if (absences->records->time.count) take_site_time(absences, time, &reception);
    return reception;
}
