#include "site/series/state/ending.h"

#include "base/numbers.h"
#include "redis/keyspace/trash.h"
#include "redis/part.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/state/events.h"
#include "site/series/state/index.h"
#include "site/series/state/resolutions.h"
#include "site/series/state/table.h"
#include "site/series/state/tiers.h"
#include "wire/codec.h"

// These decide outcomes.
enum { VISIT_WORK = 128, REST_MS = 1000, OVERDUE_MS = 10 * 60 * 1000, DAY_MS = 24 * 3600 * 1000 };
static const uint64_t rest_max_ms = UINT64_C(7) * DAY_MS, leap_min_ms = UINT64_C(35) * DAY_MS;

#define NEVER UINT64_MAX

enum sweep_stage { STAGE_RESTING, STAGE_POSTPONED, STAGE_SWEEPING };

// The row ENDING. Its number is `due`.
typedef struct series_sweep {
    uint64_t due;
    uint8_t stage;
    uint64_t next; // while it sweeps: when the next sweep is due, by the series so far
    sk_buffer last_key;
    uint64_t leapt_ms, leapt_to; // all leaps of the space's clock together, at most; and where the last one ended
} series_sweep;

static sk_value row_of(const sk_keyspace *keyspace)
{
    const uint8_t name = SK_SERIES_ROW_ENDING;
    sk_value row;
    return sk_tree_get(sk_series_table(keyspace), sk_slice_make(&name, 1), &row) ? row : (sk_value){.meta = NEVER};
}

static series_sweep load(const sk_keyspace *keyspace)
{
    sk_value row = row_of(keyspace);
    series_sweep state = {.due = row.meta, .next = NEVER};
    if (!row.bytes.size) return state;
    sk_reader in = sk_reader_make(row.bytes);
    state.stage = sk_read_u8(&in);
    state.next = sk_read_varint(&in);
    sk_buffer_set(&state.last_key, sk_read_sized(&in));
    if (!sk_reader_left(&in)) return state;
    state.leapt_ms = sk_read_varint(&in);
    state.leapt_to = sk_read_varint(&in);
    return state;
}

// Frees the state.
static void store(sk_keyspace *keyspace, series_sweep *state)
{
    sk_buffer row = {0};
    sk_write_u8(&row, state->stage);
    sk_write_varint(&row, state->next);
    sk_write_sized(&row, sk_buffer_slice(&state->last_key));
    if (state->leapt_ms) {
        sk_write_varint(&row, state->leapt_ms);
        sk_write_varint(&row, state->leapt_to);
    }
    // Only a sweep that is overdue tells a leap from an idle site.
    if (state->due != NEVER) state->due = sk_min(state->due, keyspace->clock_ms + rest_max_ms);
    if (state->due == NEVER) sk_series_row_remove(keyspace, SK_SERIES_ROW_ENDING, (sk_slice){0});
    else sk_series_row_put(keyspace, SK_SERIES_ROW_ENDING, (sk_slice){0}, sk_buffer_slice(&row), state->due);
    sk_buffer_deinit(&row);
    sk_buffer_deinit(&state->last_key);
}

// ---- One series ----

static uint64_t longer(uint64_t life_ms, uint64_t retention_ms, uint64_t bucket_ms)
{
    if (!retention_ms || retention_ms > SK_TIME_MAX / 4 || bucket_ms > SK_TIME_MAX / 4) return NEVER;
    return retention_ms + bucket_ms > life_ms ? retention_ms + bucket_ms : life_ms;
}

// For how long after its last write it has something to show, apart from its tiers.
static uint64_t life_of(const sk_series *series)
{
    sk_resolutions all;
    if (!series->written_ms || series->source.size) return NEVER;
    uint64_t life_ms = longer(0, series->settings.retention_ms, 0);
    sk_resolutions_read(series->resolutions, &all);
    for (const sk_resolution *one = all.list; one < all.list + all.count; one++)
        life_ms = longer(life_ms, one->retention_ms, one->bucket_ms);
    return life_ms;
}

// Its tiers would go with it, and a rule of TS.CREATERULE would be lost.
static uint64_t life_with_rules(const sk_series_store *store, sk_slice key, const sk_series *series)
{
    uint64_t life_ms = life_of(series);
    sk_downsampling rule;
    sk_series fed;
    for (sk_slice rules = series->rules; sk_downsampling_next(&rules, &rule);) {
        if (sk_series_feeds(store, key, rule.destination, &fed))
            life_ms = longer(life_ms, fed.settings.is_tier ? fed.settings.retention_ms : 0, rule.duration);
    }
    return life_ms;
}

// A little after its end, so that one sweep ends many.
static uint64_t due_of(const sk_series *series, uint64_t life_ms)
{
    return life_ms == NEVER ? NEVER : series->written_ms + life_ms + sk_min(life_ms / 16, DAY_MS);
}

// A door that has been shut for longer than its retention is still shut, as long as its device is there. Whether a
// copy's original is, only its own site knows.
static bool holds_for_device(const sk_keyspace *keyspace, const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    sk_slice id, labels[SK_DEVICE_LABEL_COUNT];
    if (sk_description_hold_ms(&description) != SK_HOLD_CHANGE) return false;
    if (sk_labels_are_of_copy(series->labels)) return true;
    if (!sk_labels_get(series->labels, sk_slice_text("device"), &id)) return false;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->find_device && hooks->find_device(&keyspace->metadata.tables[SK_TABLE_DEVICES], id, labels))
            return true;
    }
    return false;
}

static bool is_needed(sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->needs && hooks->needs(keyspace, key, series)) return true;
    }
    if (holds_for_device(keyspace, series)) return true;
    if (sk_trash_copy_before(keyspace, key, UINT64_MAX, &(sk_value){0})) return true; // its retention may be a slip
    uint64_t unsent = UINT64_MAX;
    sk_series_tell(keyspace,
                   &(sk_series_event){.kind = SK_SERIES_ASKING, .key = key, .series = series, .unsent = &unsent});
    return unsent != UINT64_MAX || sk_keyspace_is_locked(keyspace, key);
}

// Returns when to look at it again. For one that is still needed, the pauses double.
static uint64_t visit(sk_keyspace *keyspace, const series_sweep *state, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    if (!sk_series_get(&store, key, &series)) return NEVER;
    uint64_t life_ms = life_with_rules(&store, key, &series);
    series.written_ms += sk_min(state->leapt_ms, sk_minus(state->leapt_to, series.written_ms));
    uint64_t silent_ms = sk_minus(keyspace->clock_ms, series.written_ms);
    if (silent_ms < life_ms) return due_of(&series, life_ms);
    if (is_needed(keyspace, key, &series)) return keyspace->clock_ms + sk_min(silent_ms - life_ms, DAY_MS);
    sk_keyspace_remove(keyspace, key);
    return NEVER;
}

bool sk_ending_is_due(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_minus(keyspace->clock_ms, series->written_ms) >= life_with_rules(&store, key, series);
}

// A forecast has not expired before its time has come.
void sk_ending_renew(const sk_keyspace *keyspace, sk_series *series, uint64_t wall_ms)
{
    uint64_t ahead_ms = sk_min(sk_minus(series->newest.time, wall_ms), SK_TIME_MAX / 4);
    series->written_ms = keyspace->clock_ms + ahead_ms + 1;
}

void sk_ending_plan(sk_keyspace *keyspace, const sk_branch *branch)
{
    sk_series series;
    sk_series_view(branch, &series);
    uint64_t due = due_of(&series, life_of(&series));
    if (due == NEVER) return;
    if (due < keyspace->clock_ms + REST_MS) due = keyspace->clock_ms + REST_MS;
    series_sweep state = load(keyspace);
    if (state.stage == STAGE_SWEEPING) state.next = sk_min(state.next, due);
    if (state.stage == STAGE_RESTING) state.due = sk_min(state.due, due);
    store(keyspace, &state);
}

// ---- Sweeps ----

static void step(sk_keyspace *keyspace, series_sweep *state)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    sk_slice after = sk_buffer_slice(&state->last_key);
    sk_filter all;
    all.count = 0;
    sk_series_search_begin(&search, &store, &all, state->stage == STAGE_SWEEPING ? &after : NULL);
    if (sk_series_search_next(&search)) {
        sk_buffer_set(&state->last_key, search.key);
        state->stage = STAGE_SWEEPING;
        state->due = keyspace->clock_ms;
        state->next = sk_min(state->next, visit(keyspace, state, sk_buffer_slice(&state->last_key)));
        return;
    }
    uint64_t rested = keyspace->clock_ms + REST_MS + sk_series_total(&store); // a millisecond for each
    state->stage = STAGE_RESTING;
    state->due = state->next > rested ? state->next : rested;
    state->next = NEVER;
    sk_buffer_clear(&state->last_key);
}

void sk_ending_advance(sk_keyspace *keyspace, uint64_t budget)
{
    if (row_of(keyspace).meta > keyspace->clock_ms) return;
    series_sweep state = load(keyspace);
    uint64_t late_ms = keyspace->clock_ms - state.due;
    // A start with a wrong date moves the space's clock for good, so a long outage counts as nobody's silence.
    if (late_ms > leap_min_ms) {
        state.leapt_ms += late_ms + rest_max_ms;
        state.leapt_to = keyspace->clock_ms;
    }
    // The site was dark. The devices that are still there get time to say so.
    if (late_ms > OVERDUE_MS && state.stage != STAGE_POSTPONED) {
        state.stage = STAGE_POSTPONED;
        state.due = keyspace->clock_ms + sk_min(late_ms, DAY_MS);
    }
    for (; budget >= VISIT_WORK && state.due <= keyspace->clock_ms; budget -= VISIT_WORK) {
        step(keyspace, &state);
        keyspace->machine.work += VISIT_WORK / SK_SERIES_WORK_SAMPLES;
    }
    store(keyspace, &state);
}

uint64_t sk_ending_deadline(const sk_keyspace *keyspace)
{
    uint64_t due = row_of(keyspace).meta;
    return due > keyspace->clock_ms ? due : keyspace->clock_ms;
}
