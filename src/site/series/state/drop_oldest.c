#include "site/series/state/drop_oldest.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/history.h"
#include "site/series/state/chunks.h"
#include "site/series/state/copies.h"
#include "site/series/state/history_share.h"
#include "site/series/state/index.h"
#include "site/series/state/retention.h"
#include "site/series/state/table.h"
#include "site/series/state/tiers.h"
#include "site/series/state/wide_accounts.h"
#include "site/series/state/write.h"
#include "wire/codec.h"

// These decide which samples go, so all replicas must have the same values.
enum { VISIT_WORK = 64, DROP_WORK = 256, BLOCKED_REST_MS = 1000, EXHAUSTED_REST_MS = 10000, EXPIRED_PART = 4 };
enum { STAGE_SENT, STAGE_UNSENT, STAGE_ALL, STAGE_LAST, STAGE_BACKLOG };

enum { LOSING_SHOWN_MS = 24 * 3600 * 1000, BEGINNING_SHOWN_MS = 7 * LOSING_SHOWN_MS };

// The row DROPPING: these numbers as varints, and then the last key of the pass. The row's own number is 1 while there is
// nothing to drop (sk_history_is_full).
typedef struct drop_state {
    uint64_t in_round, stage;
    uint64_t level;      // in bytes; UINT64_MAX: the pass only measures
    uint64_t largest;    // so far in this pass, of the series that could lose more
    uint64_t is_blocked; // one of them must wait for a lock or for its buckets
    uint64_t has_key;
    uint64_t rests_until;
    uint64_t is_exhausted;
    uint64_t dropped_under; // the history-max of the last drop
    uint64_t lost_until;
    // Level 5. These are in the row only if HAS_MORE is added to its first number.
    uint64_t backlog;     // bytes so far in this pass, of the series whose oldest run is unsent
    uint64_t begun_under; // the bound at which dropping was last announced
    uint64_t begun_until;
    sk_history_share share;
} drop_state;

enum { DROPPING_NUMBERS = sizeof(drop_state) / sizeof(uint64_t) };
enum { LEVEL_4_NUMBERS = offsetof(drop_state, backlog) / sizeof(uint64_t), HAS_MORE = 2 };

// Deferred work has no entry to tell it the level. But from level 5 on, a half full history has a bound for its disks.
static bool is_level_5(const sk_keyspace *keyspace)
{
    return keyspace->limits.disk.smallest != 0;
}

static size_t count_of(const uint64_t *numbers)
{
    return numbers[0] & HAS_MORE ? (size_t)DROPPING_NUMBERS : (size_t)LEVEL_4_NUMBERS;
}

static drop_state read_state(const sk_keyspace *keyspace, sk_slice *key)
{
    uint64_t numbers[DROPPING_NUMBERS] = {0};
    drop_state state;
    sk_value row = {0};
    (void)sk_tree_get(sk_series_table(keyspace), sk_slice_text(SK_HISTORY_ROW), &row);
    sk_reader in = sk_reader_make(row.bytes);
    for (size_t i = 0; row.bytes.size && i < count_of(numbers); i++) numbers[i] = sk_read_varint(&in);
    numbers[0] &= ~(uint64_t)HAS_MORE;
    memcpy(&state, numbers, sizeof state);
    if (key) *key = sk_read_bytes(&in, sk_reader_left(&in));
    return state;
}

static void write_state(sk_keyspace *keyspace, const drop_state *state, sk_slice key)
{
    uint64_t numbers[DROPPING_NUMBERS];
    sk_buffer row = {0};
    memcpy(numbers, state, sizeof numbers);
    if (is_level_5(keyspace)) numbers[0] |= HAS_MORE;
    for (size_t i = 0; i < count_of(numbers); i++) sk_write_varint(&row, numbers[i]);
    if (state->has_key) sk_buffer_append_slice(&row, key);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_SERIES, sk_slice_text(SK_HISTORY_ROW), sk_buffer_slice(&row),
                    state->is_exhausted);
    sk_buffer_deinit(&row);
}

// Is more than the bound less this part of it in use?
static bool is_above(const sk_keyspace *keyspace, uint64_t part)
{
    uint64_t limit = keyspace->limits.history_refuses ? 0 : sk_history_limit(keyspace);
    return limit && keyspace->history.bytes > limit - limit / part;
}

// Only beyond the bound do smaller series lose samples in the place of a larger one that must wait.
static bool is_urgent(const sk_keyspace *keyspace)
{
    return keyspace->history.bytes > sk_history_limit(keyspace);
}

// ---- One series ----

enum drop_verdict { KEEP, WAIT, DROP, SPARE }; // SPARE: it would be dropped if it had been sent

// The horizon that frees its chunks before `end`. A bucket of a rule stays whole, so that it can be calculated again.
static enum drop_verdict judge(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t stage,
                               uint64_t end, uint64_t *horizon)
{
    uint64_t unsent = UINT64_MAX;
    sk_downsampling rule;
    bool takes_derived = stage == STAGE_ALL || stage == STAGE_LAST;
    if (!end || end >= series->sealed_end || (!takes_derived && (series->source.size || series->settings.is_tier)))
        return KEEP;
    *horizon = end > series->horizon ? end : series->horizon;
    for (sk_slice rules = series->rules; sk_downsampling_next(&rules, &rule);) {
        uint64_t bucket_end = sk_bucket_of(end - 1, rule.duration, rule.alignment).end;
        if (bucket_end > *horizon) *horizon = bucket_end;
    }
    sk_resolutions all;
    sk_resolutions_read(series->resolutions, &all);
    uint64_t sealed_end = all.count ? sk_round_up(end, sk_resolutions_widest_ms(&all)) : 0;
    if (sealed_end > *horizon) *horizon = sealed_end;
    if (*horizon > series->newest.time) return KEEP;
    if (stage == STAGE_SENT || stage == STAGE_BACKLOG)
        sk_series_tell(keyspace,
                       &(sk_series_event){.kind = SK_SERIES_ASKING, .key = key, .series = series, .unsent = &unsent});
    bool waits = sk_keyspace_is_locked(keyspace, key) || sk_series_needed_from(series, *horizon) < end;
    if (unsent < *horizon) return waits ? KEEP : stage == STAGE_BACKLOG ? DROP : SPARE;
    return stage == STAGE_BACKLOG ? KEEP : waits ? WAIT : DROP;
}

static bool may_split_run(const sk_keyspace *keyspace, const drop_state *state, const sk_series *series)
{
    return state->stage == STAGE_LAST || (state->stage != STAGE_BACKLOG && !series->resolutions.size &&
                                          sk_history_share_is_exceeded_by(&state->share, keyspace, series));
}

// For a quarter of the chunks of a series that can lose no whole run. They are read only once its turn has come.
static enum drop_verdict judge_chunks(sk_keyspace *keyspace, sk_slice key, const sk_series *series,
                                      const drop_state *state, uint64_t *horizon)
{
    sk_sample block[SK_CHUNK_SAMPLES_MAX];
    sk_slice first;
    uint64_t chunks = sk_chunks_total(series->branch);
    if (chunks < 2 || !sk_tree_at(&series->branch->tree[SK_SERIES_CHUNKS], 0, &first, &(sk_value){0})) return KEEP;
    enum drop_verdict verdict = judge(keyspace, key, series, state->stage, sk_time_of_key(first.data) + 1, horizon);
    if (verdict == DROP && sk_history_bytes_of(series->branch) > state->level) {
        uint64_t end = 0;
        for (uint64_t left = sk_min((chunks + 3) / 4, SK_FREED_MAX); left; left--) {
            size_t count = sk_chunks_load(series->branch, end, false, block);
            if (count) end = block[count - 1].time + 1;
        }
        verdict = judge(keyspace, key, series, state->stage, end, horizon);
    }
    return verdict == SPARE ? KEEP : verdict; // the stage BACKLOG would not find it
}

// Of a series whose raw samples can lose no more.
static enum drop_verdict judge_buckets(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t *horizon,
                                       size_t *index)
{
    sk_resolutions all;
    sk_resolutions_read(series->resolutions, &all);
    if (!all.count) return KEEP;
    if (!sk_downsampled_is_calculated(&all)) return WAIT;
    *horizon = sk_downsampled_drop_horizon(series, &all, index);
    return !*horizon ? KEEP : sk_keyspace_is_locked(keyspace, key) ? WAIT : DROP;
}

static void drop_buckets(sk_keyspace *keyspace, sk_slice key, size_t index, uint64_t horizon)
{
    sk_series_writer writer;
    sk_series_writer_open(&writer, keyspace, key, 0);
    sk_resolution *resolution = &writer.downsampled.resolutions.list[index];
    if (horizon > resolution->horizon) resolution->horizon = horizon;
    resolution->spared_ms = resolution->spared_until = 0;
    sk_series_writer_close(&writer);
}

static void drop(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t horizon, bool splits_run)
{
    sk_series_writer writer;
    sk_series_event going = {
        .kind = SK_SERIES_REMOVING, .key = key, .series = series, .from = series->horizon, .to = horizon - 1};
    if (horizon > series->horizon) sk_series_tell(keyspace, &going);
    sk_series_writer_open(&writer, keyspace, key, 0);
    writer.series.horizon = horizon;
    writer.series.spared_ms = 0;
    writer.splits_runs = splits_run;
    sk_series_writer_close(&writer);
}

// The rest of the run is read and written again, which must not cost many times the room that it makes. This goes by
// times, since all replicas know those without a file.
static bool is_worth_splitting(const sk_series *series)
{
    sk_slice key;
    if (sk_chunks_total(series->branch) < 2 ||
        !sk_tree_at(&series->branch->tree[SK_SERIES_CHUNKS], 0, &key, &(sk_value){0}))
        return false;
    uint64_t first = sk_time_of_key(key.data), kept = sk_retention_kept(series);
    return kept > first + (sk_chunks_run_end(series->branch, 0) - first) / EXPIRED_PART &&
           sk_chunks_freeable(series->branch, kept, false).count;
}

// Retention leaves the expired chunks of a run that still has others. True: some have gone, and more may be left.
static bool free_expired(sk_keyspace *keyspace, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    if (!sk_series_get(&store, key, &series) || sk_keyspace_is_locked(keyspace, key) || !is_worth_splitting(&series))
        return false;
    uint64_t before = keyspace->history.bytes;
    sk_series_writer writer;
    sk_series_writer_open(&writer, keyspace, key, 0);
    writer.splits_runs = true;
    sk_series_writer_close(&writer);
    return keyspace->history.bytes < before;
}

// A bound that follows a disk moves a little all the time, which is no news.
static void announce(const sk_keyspace *keyspace, drop_state *state)
{
    uint64_t limit = sk_history_limit(keyspace), known = state->begun_under;
    if (state->dropped_under == keyspace->limits.history_max && limit >= known - known / 8 && limit / 2 <= known)
        return;
    state->begun_under = limit;
    state->begun_until = keyspace->clock_ms + BEGINNING_SHOWN_MS;
}

// True: it has dropped a run, and the series may have to lose another.
static bool visit(sk_keyspace *keyspace, drop_state *state, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    uint64_t horizon = 0;
    size_t index = SIZE_MAX; // of the resolution that loses, if one does
    if (!sk_series_get(&store, key, &series)) return false;
    enum drop_verdict verdict =
        judge(keyspace, key, &series, state->stage, sk_chunks_run_end(series.branch, 0), &horizon);
    bool splits_run = verdict == KEEP && may_split_run(keyspace, state, &series);
    if (splits_run) verdict = judge_chunks(keyspace, key, &series, state, &horizon);
    if (verdict == KEEP && state->stage == STAGE_ALL) verdict = judge_buckets(keyspace, key, &series, &horizon, &index);
    if (verdict == KEEP) return false;
    uint64_t bytes = sk_history_bytes_of(series.branch), before = keyspace->history.bytes;
    if (verdict == SPARE || (state->stage == STAGE_BACKLOG && bytes <= state->level)) state->backlog += bytes;
    if (verdict == SPARE) return false;
    if (state->stage != STAGE_BACKLOG && sk_history_share_spares(&state->share, keyspace, &series)) return false;
    bool passes_by = verdict == WAIT && is_urgent(keyspace);
    state->is_blocked |= passes_by || (verdict == WAIT && bytes > state->level);
    if (passes_by) return false;
    if (verdict == WAIT || bytes <= state->level) {
        if (bytes > state->largest) state->largest = bytes;
        return false;
    }
    uint64_t account = sk_history_share_account(&series);
    sk_history_share_note_drop(&state->share, keyspace, key, &series);
    sk_copies_note_dropping(keyspace, key, horizon);
    if (index == SIZE_MAX) drop(keyspace, key, &series, horizon, splits_run);
    else drop_buckets(keyspace, key, index, horizon);
    sk_wide_accounts_note_freed(keyspace, account, sk_minus(before, keyspace->history.bytes));
    state->is_exhausted = false;
    announce(keyspace, state);
    state->dropped_under = keyspace->limits.history_max;
    if (state->stage > STAGE_SENT) state->lost_until = keyspace->clock_ms + LOSING_SHOWN_MS;
    return keyspace->history.bytes < before;
}

// ---- Rounds ----

// All series could shrink by the share that is too much, without making more room than is wanted.
static uint64_t next_level(const sk_keyspace *keyspace, uint64_t largest)
{
    uint64_t limit = sk_history_limit(keyspace), sixteenths = (limit - limit / 16) / (keyspace->history.bytes / 16 + 1);
    return largest / 16 * (sixteenths < 15 ? sixteenths + 1 : 15);
}

static void end_pass(sk_keyspace *keyspace, drop_state *state)
{
    state->level = state->largest ? next_level(keyspace, state->largest) : UINT64_MAX;
    bool is_greedy = is_level_5(keyspace) && state->backlog > sk_history_limit(keyspace) / 2;
    bool is_spent = !state->largest && (!state->is_blocked || is_urgent(keyspace));
    bool spares_others = sk_history_share_end_pass(&state->share, keyspace, is_spent);
    uint64_t last_stage = is_level_5(keyspace) ? STAGE_LAST : STAGE_ALL;
    if (is_greedy != (state->stage == STAGE_BACKLOG)) {
        state->stage = is_greedy ? STAGE_BACKLOG : STAGE_SENT;
        state->level = UINT64_MAX;
    } else if (spares_others) {
        state->level = UINT64_MAX;
    } else if (state->is_blocked && (!state->largest || !is_urgent(keyspace))) {
        state->rests_until = keyspace->clock_ms + BLOCKED_REST_MS;
    } else if (!state->largest && ++state->stage > last_stage) {
        state->in_round = false;
        state->is_exhausted = true;
        state->rests_until = keyspace->clock_ms + EXHAUSTED_REST_MS;
    } else if (!state->largest) {
        sk_history_share_next_stage(&state->share, keyspace);
    }
    state->largest = state->is_blocked = state->has_key = state->backlog = 0;
}

static void step(sk_keyspace *keyspace, drop_state *state, sk_buffer *last, sk_buffer *key, uint64_t *work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter all;
    sk_series_search search;
    sk_slice after = sk_buffer_slice(last);
    all.count = 0;
    sk_series_search_begin(&search, &store, &all, state->has_key ? &after : NULL);
    *work += VISIT_WORK;
    if (!sk_series_search_next(&search)) {
        end_pass(keyspace, state);
        return;
    }
    sk_buffer_set(key, search.key);
    bool frees_expired = state->share.phase == SK_SHARE_VOTING && sk_history_level(keyspace) >= SK_LEVEL_6;
    if ((frees_expired && free_expired(keyspace, sk_buffer_slice(key))) ||
        visit(keyspace, state, sk_buffer_slice(key))) {
        *work += DROP_WORK;
        return;
    }
    sk_series series;
    store = sk_series_store_of(keyspace);
    if (sk_series_get(&store, sk_buffer_slice(key), &series)) sk_history_share_count(&state->share, keyspace, &series);
    sk_buffer_set(last, sk_buffer_slice(key));
    state->has_key = true;
}

void sk_drop_oldest_advance(sk_keyspace *keyspace, uint64_t budget)
{
    if (!is_above(keyspace, 16) && !sk_series_table(keyspace)->count) return;
    sk_slice stored;
    drop_state state = read_state(keyspace, &stored);
    bool is_wanted = is_above(keyspace, state.in_round ? 16 : 32);
    if (is_wanted ? state.rests_until > keyspace->clock_ms : !state.in_round && !state.is_exhausted) return;
    sk_buffer last = {0}, key = {0};
    sk_buffer_append_slice(&last, stored);
    if (!state.in_round) {
        state.in_round = true;
        state.stage = STAGE_SENT;
        state.level = UINT64_MAX;
        if (is_level_5(keyspace))
            state.share = (sk_history_share){.phase = SK_SHARE_VOTING, .named = state.share.named};
    }
    uint64_t work = 0;
    while (is_wanted && work < budget && state.rests_until <= keyspace->clock_ms) {
        step(keyspace, &state, &last, &key, &work);
        is_wanted = is_above(keyspace, 16);
    }
    if (!is_wanted)
        state = (drop_state){.dropped_under = state.dropped_under,
                             .lost_until = state.lost_until,
                             .begun_under = state.begun_under,
                             .begun_until = state.begun_until,
                             .share.named = state.share.named};
    if (!state.in_round) sk_wide_accounts_forget(keyspace);
    write_state(keyspace, &state, sk_buffer_slice(&last));
    keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    sk_buffer_deinit(&last);
    sk_buffer_deinit(&key);
}

// With nothing to drop it looks again only when there are entries anyway, so that an idle node writes nothing.
uint64_t sk_drop_oldest_deadline(const sk_keyspace *keyspace)
{
    if (!is_above(keyspace, 16)) return UINT64_MAX;
    drop_state state = read_state(keyspace, NULL);
    if (!state.in_round && (state.is_exhausted || !is_above(keyspace, 32))) return UINT64_MAX;
    return state.rests_until > keyspace->clock_ms ? state.rests_until : keyspace->clock_ms;
}

bool sk_drop_oldest_is_near(const sk_keyspace *keyspace)
{
    uint64_t limit = sk_history_limit(keyspace);
    return limit && keyspace->history.bytes > limit / 20 * 17 &&
           (keyspace->limits.history_refuses ||
            read_state(keyspace, NULL).dropped_under != keyspace->limits.history_max);
}

bool sk_drop_oldest_has_begun(const sk_keyspace *keyspace)
{
    drop_state state = read_state(keyspace, NULL);
    uint64_t limit = sk_history_limit(keyspace);
    return state.begun_until > keyspace->clock_ms && state.dropped_under == keyspace->limits.history_max &&
           keyspace->history.bytes > limit / 2;
}

bool sk_drop_oldest_is_losing(const sk_keyspace *keyspace)
{
    drop_state state = read_state(keyspace, NULL);
    return state.lost_until > keyspace->clock_ms && state.dropped_under == keyspace->limits.history_max;
}
