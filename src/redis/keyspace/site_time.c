// The rows, in SK_TABLE_COUNTERS:
//
//     "outage"                                            -> the latest, as sk_outage_write makes it; its kind
//     "return"                                            -> likewise, the latest but for those of a lost majority
//     "presumed"                                          -> the return that a time server may yet refute, likewise
//     "unproven"                                          -> nothing; the first of a day's presumed returns
//     "unplaced"                                          -> nothing; the latest such time under this guess
//     "leapt"                                             -> since when series note their stamps, 8 bytes; until when
//     "slow"                                              -> nothing; until when the time runs slow
//     "time", a period's kind, its end in 8 sorting bytes -> nothing; its beginning
#include "redis/keyspace/site_time.h"

#include <string.h>
#include "base/numbers.h"
#include "redis/part.h"
#include "wire/codec.h"

static const char latest_row[] = "outage", presumed_row[] = "presumed", watch_row[] = "leapt", slow_row[] = "slow";
static const char return_row[] = "return", unproven_row[] = "unproven", unplaced_row[] = "unplaced";
static const char first_return_row[] = "first-return";

enum { PREFIX_SIZE = 5, NAME_SIZE = PREFIX_SIZE + 8 };
enum { UNDER_WAY_MS = 5000 };   // readings are stamped before the entry that shows a leap; it decides outcomes
enum { SPREAD_MS = 10 * 1000 }; // readings that share a time take the next free milliseconds; likewise

bool sk_site_time_is_sure(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, latest_row).meta != SK_OUTAGE_GUESSED;
}

// ---- The record ----

static sk_slice name_of(uint8_t room[NAME_SIZE], enum sk_time_period_kind kind, uint64_t to_ms)
{
    const uint8_t prefix[PREFIX_SIZE] = {'t', 'i', 'm', 'e', (uint8_t)kind};
    memcpy(room, prefix, PREFIX_SIZE);
    for (size_t i = NAME_SIZE; i-- > PREFIX_SIZE; to_ms >>= 8) room[i] = (uint8_t)to_ms;
    return sk_slice_make(room, NAME_SIZE);
}

static bool find_period(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, bool before,
                        sk_time_period *out)
{
    uint8_t room[NAME_SIZE];
    sk_slice name;
    sk_value row;
    if (!record->count || time_ms == UINT64_MAX) return false;
    uint64_t rank = sk_tree_rank(record, name_of(room, kind, time_ms + 1));
    if ((before && !rank) || !sk_tree_at(record, rank - before, &name, &row)) return false;
    if (name.size != NAME_SIZE || memcmp(name.data, room, PREFIX_SIZE) != 0) return false;
    *out = (sk_time_period){.from_ms = row.meta};
    for (size_t i = PREFIX_SIZE; i < NAME_SIZE; i++) out->to_ms = out->to_ms << 8 | name.data[i];
    return true;
}

bool sk_time_period_after(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, sk_time_period *out)
{
    return find_period(record, kind, time_ms, false, out);
}

bool sk_time_period_before(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, sk_time_period *out)
{
    return find_period(record, kind, time_ms, true, out);
}

static bool is_near_period(const sk_keyspace *keyspace, enum sk_time_period_kind kind, uint64_t time_ms)
{
    sk_time_period period;
    return sk_time_period_after(sk_time_record(keyspace), kind, sk_minus(time_ms, UNDER_WAY_MS), &period) &&
           period.from_ms <= time_ms + UNDER_WAY_MS;
}

bool sk_is_wrong_date(const sk_keyspace *keyspace, uint64_t time_ms)
{
    return is_near_period(keyspace, SK_PERIOD_AHEAD, time_ms);
}

bool sk_is_wrong_mergeable_date(const sk_keyspace *site, uint64_t time_ms)
{
    return sk_is_wrong_date(site, time_ms) || is_near_period(site, SK_PERIOD_UNMOVED_AHEAD, time_ms);
}

static void remove_period(sk_keyspace *keyspace, enum sk_time_period_kind kind, sk_time_period period)
{
    uint8_t room[NAME_SIZE];
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, name_of(room, kind, period.to_ms));
}

static void make_room(sk_keyspace *keyspace, enum sk_time_period_kind kind)
{
    if (sk_time_record(keyspace)->count < SK_TIME_PERIODS_MAX) return;
    sk_time_period shortest = {0, UINT64_MAX};
    size_t count = 0;
    for (sk_time_period one = {0}; sk_time_period_after(sk_time_record(keyspace), kind, one.to_ms, &one); count++) {
        if (one.to_ms - one.from_ms < shortest.to_ms - shortest.from_ms) shortest = one;
    }
    if (count >= SK_TIME_PERIODS_MAX) remove_period(keyspace, kind, shortest);
}

// Merges the period with those that it overlaps.
static void add_period(sk_keyspace *keyspace, enum sk_time_period_kind kind, sk_time_period period)
{
    uint8_t room[NAME_SIZE];
    sk_time_period old;
    if (period.from_ms >= period.to_ms) return;
    while (sk_time_period_after(sk_time_record(keyspace), kind, period.from_ms, &old) && old.from_ms < period.to_ms) {
        period.from_ms = sk_min(period.from_ms, old.from_ms);
        if (old.to_ms > period.to_ms) period.to_ms = old.to_ms;
        remove_period(keyspace, kind, old);
    }
    make_room(keyspace, kind);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, name_of(room, kind, period.to_ms), (sk_slice){0},
                    period.from_ms);
}

static void end_periods_at(sk_keyspace *keyspace, enum sk_time_period_kind kind, uint64_t end_ms)
{
    for (sk_time_period one; sk_time_period_after(sk_time_record(keyspace), kind, end_ms, &one);) {
        remove_period(keyspace, kind, one);
        add_period(keyspace, kind, (sk_time_period){one.from_ms, end_ms});
    }
}

void sk_time_note_guessed(sk_keyspace *keyspace, uint64_t now_ms, sk_time_period period)
{
    add_period(keyspace, SK_PERIOD_GUESSED, period);
    if (period.to_ms > now_ms) add_period(keyspace, SK_PERIOD_AHEAD, period);
}

// The period of a guess that was right may end a moment after the present.
static void note_unmoved(sk_keyspace *keyspace, uint64_t now_ms, sk_time_period period)
{
    add_period(keyspace, SK_PERIOD_UNMOVED, period);
    if (period.to_ms > now_ms + SK_STEP_MIN_MS) add_period(keyspace, SK_PERIOD_UNMOVED_AHEAD, period);
}

void sk_time_note_lone_guess(sk_keyspace *keyspace, uint64_t now_ms, sk_time_period period)
{
    sk_outage latest = sk_outage_latest(keyspace);
    if (latest.kind != SK_OUTAGE_GUESSED) {
        note_unmoved(keyspace, now_ms, period);
        return;
    }
    add_period(keyspace, SK_PERIOD_UNMOVED, period); // what lies beyond the site's guess need not lie in the future
    // The messages that it passes on lie before the site's return, and are as much a guess as later readings.
    add_period(keyspace, SK_PERIOD_GUESSED, (sk_time_period){latest.dark.from_ms, UINT64_MAX});
}

void sk_time_note_unplaced(sk_keyspace *keyspace, uint64_t time_ms)
{
    sk_time_period period = {time_ms, time_ms + SPREAD_MS}, dark;
    if (time_ms >= (uint64_t)1 << 52) return;
    if (sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, time_ms, &dark) && dark.from_ms < time_ms)
        period.from_ms = dark.from_ms; // so that many make one period
    add_period(keyspace, SK_PERIOD_GUESSED, period);
    if (!sk_site_time_is_sure(keyspace) && period.to_ms > sk_metadata_counter(&keyspace->metadata, unplaced_row).meta)
        sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(unplaced_row), (sk_slice){0},
                        period.to_ms);
}

// Those readings have moved with the others, or have stayed with them.
static void keep_unplaced(sk_keyspace *keyspace, const sk_outage *outage)
{
    uint64_t end_ms = sk_metadata_counter(&keyspace->metadata, unplaced_row).meta;
    uint64_t step_ms = outage->moves_readings ? (uint64_t)outage->step_ms : 0;
    if (end_ms)
        add_period(keyspace, SK_PERIOD_GUESSED, (sk_time_period){outage->dark.from_ms + step_ms, end_ms + step_ms});
    (void)sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(unplaced_row));
}

// Outside the default space a guess may begin before an earlier guess's readings, whose note must outlast it.
static void begin_guess(sk_keyspace *keyspace, sk_time_period dark)
{
    for (sk_time_period one = {0, dark.to_ms};
         one.to_ms < dark.from_ms &&
         sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_GUESSED, one.to_ms, &one);)
        add_period(keyspace, SK_PERIOD_AHEAD, (sk_time_period){one.from_ms, sk_min(one.to_ms, dark.from_ms)});
    add_period(keyspace, SK_PERIOD_GUESSED, (sk_time_period){dark.to_ms, UINT64_MAX});
}

// A guess that lasts has swallowed all later periods.
static void end_guess(sk_keyspace *keyspace, uint64_t from_ms)
{
    end_periods_at(keyspace, SK_PERIOD_GUESSED, from_ms);
    for (sk_time_period one = {0, from_ms};
         sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_AHEAD, one.to_ms, &one);)
        add_period(keyspace, SK_PERIOD_GUESSED, one);
}

// ---- Leaps ----

// Empty if the series note nothing.
static sk_time_period watched_period(const sk_keyspace *keyspace)
{
    sk_value row = sk_metadata_counter(&keyspace->metadata, watch_row);
    return row.bytes.size == 8 ? (sk_time_period){sk_get_u64(row.bytes.data), row.meta} : (sk_time_period){0};
}

void sk_time_note_leap(sk_keyspace *keyspace, sk_time_period leap)
{
    if (leap.to_ms < leap.from_ms + SK_LEAP_MIN_MS) return;
    add_period(keyspace, SK_PERIOD_LEAPT, leap);
    sk_time_period watched = watched_period(keyspace);
    uint8_t from[8];
    (void)sk_put_u64(from, watched.to_ms ? sk_min(watched.from_ms, leap.from_ms) : leap.from_ms);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(watch_row), sk_slice_make(from, sizeof from),
                    leap.to_ms + SK_LEAP_WATCH_MS);
}

sk_step_back sk_time_step_back(const sk_keyspace *keyspace, uint64_t wrong_ms, uint64_t true_ms)
{
    const sk_tree *record = sk_time_record(keyspace);
    uint64_t step_ms = sk_minus(wrong_ms, true_ms + SK_LEAP_MIN_MS), sum_ms = 0;
    sk_time_period one = {wrong_ms + UNDER_WAY_MS, 0};
    while (step_ms && sk_time_period_before(record, SK_PERIOD_LEAPT, one.from_ms, &one)) {
        uint64_t length_ms = one.to_ms - one.from_ms, age_ms = sk_minus(wrong_ms, one.to_ms + sum_ms);
        if (age_ms > SK_LEAP_WATCH_MS && age_ms > length_ms) continue;
        sum_ms += length_ms;
        bool is_exact = sum_ms <= step_ms + 2 * SK_LEAP_MIN_MS;
        if (sum_ms >= step_ms) return (sk_step_back){true, is_exact, length_ms >= step_ms, one.to_ms - UNDER_WAY_MS};
    }
    bool is_dark = sk_time_period_after(record, SK_PERIOD_DARK, true_ms + SK_LEAP_MIN_MS, &one) &&
                   one.from_ms <= true_ms + SK_LEAP_MIN_MS;
    return (sk_step_back){.since_ms = is_dark ? sk_min(one.to_ms, wrong_ms) : true_ms};
}

void sk_time_note_fall(sk_keyspace *keyspace, uint64_t stored_ms, uint64_t wrong_ms, uint64_t true_ms)
{
    sk_step_back step = sk_time_step_back(keyspace, wrong_ms, true_ms);
    // Most leaps are true, so a step that only falls within one says nothing about the readings of the past.
    uint64_t from_ms = step.is_exact || step.since_ms > true_ms ? step.since_ms : true_ms;
    if (from_ms < stored_ms)
        add_period(keyspace, SK_PERIOD_FALLEN, (sk_time_period){from_ms, stored_ms + UNDER_WAY_MS});
}

uint64_t sk_time_movable_from(const sk_keyspace *keyspace, const sk_outage *latest, uint64_t now_ms)
{
    if (sk_outage_may_move_readings(latest, keyspace->clock_ms)) return latest->dark.from_ms;
    sk_time_period watched = watched_period(keyspace);
    return now_ms < watched.to_ms ? watched.from_ms : UINT64_MAX;
}

// ---- Running slow ----

uint64_t sk_time_slow_until(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, slow_row).meta;
}

void sk_time_note_slow(sk_keyspace *keyspace, uint64_t until_ms)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(slow_row), (sk_slice){0}, until_ms);
}

// ---- Outages ----

void sk_outage_write(sk_buffer *out, const sk_outage *outage)
{
    sk_write_u8(out, (uint8_t)outage->kind);
    sk_write_u8(out, (uint8_t)(outage->moves_readings | outage->may_be_pause << 1));
    sk_write_varint(out, outage->dark.from_ms);
    sk_write_varint(out, outage->dark.to_ms);
    sk_write_varint(out, outage->back_clock_ms);
    sk_write_varint(out, outage->lost_ms);
    sk_write_varint(out, outage->leap_ms);
    sk_write_varint(out, outage->number);
    sk_write_varint(out, outage->now_ms);
    sk_write_varint(out, outage->now_ms - (uint64_t)outage->step_ms);
    if (outage->awake_ms) sk_write_varint(out, outage->awake_ms);
}

static uint64_t read_time(sk_reader *reader)
{
    uint64_t ms = sk_read_varint(reader);
    reader->bad |= ms >= (uint64_t)1 << 52;
    return reader->bad ? 0 : ms;
}

bool sk_outage_read(sk_slice bytes, sk_outage *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader), flags = sk_read_u8(&reader);
    if (kind == SK_OUTAGE_NONE || kind > SK_OUTAGE_CONFIRMED) return false;
    *out = (sk_outage){.kind = (enum sk_outage_kind)kind, .moves_readings = flags & 1, .may_be_pause = flags & 2};
    out->dark.from_ms = read_time(&reader);
    out->dark.to_ms = read_time(&reader);
    out->back_clock_ms = read_time(&reader);
    out->lost_ms = read_time(&reader);
    out->leap_ms = read_time(&reader);
    out->number = sk_read_varint(&reader);
    out->now_ms = read_time(&reader);
    out->step_ms = (int64_t)out->now_ms - (int64_t)read_time(&reader);
    if (sk_reader_left(&reader)) out->awake_ms = read_time(&reader);
    return sk_reader_done(&reader);
}

static sk_outage get_outage(const sk_keyspace *keyspace, const char *row)
{
    sk_outage outage;
    return sk_outage_read(sk_metadata_counter(&keyspace->metadata, row).bytes, &outage) ? outage : (sk_outage){0};
}

static void put_outage(sk_keyspace *keyspace, const char *row, const sk_outage *outage)
{
    sk_buffer bytes = {0};
    sk_outage_write(&bytes, outage);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(row), sk_buffer_slice(&bytes), outage->kind);
    sk_buffer_deinit(&bytes);
}

sk_outage sk_outage_latest(const sk_keyspace *keyspace)
{
    return get_outage(keyspace, latest_row);
}

sk_outage sk_outage_last_return(const sk_keyspace *keyspace)
{
    return get_outage(keyspace, return_row);
}

// Returns 0 if there was no unproven return in the day before the outage.
static uint64_t first_unproven_return(const sk_keyspace *keyspace, const sk_outage *outage)
{
    uint64_t back_ms = sk_metadata_counter(&keyspace->metadata, unproven_row).meta;
    return back_ms + SK_PRESUMPTION_MS >= outage->dark.from_ms ? back_ms : 0;
}

// A step may belong to any outage since the time was last known.
static void note_first_return(sk_keyspace *keyspace, const sk_outage *outage)
{
    if (!sk_site_time_is_sure(keyspace) || first_unproven_return(keyspace, outage)) return;
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(first_return_row), (sk_slice){0},
                    outage->back_clock_ms);
}

sk_outage sk_outage_presumed(const sk_keyspace *keyspace)
{
    return get_outage(keyspace, presumed_row);
}

void sk_outage_presume(sk_keyspace *keyspace, const sk_outage *outage)
{
    if (!outage->kind) {
        (void)sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(presumed_row));
        return;
    }
    put_outage(keyspace, presumed_row, outage);
    note_first_return(keyspace, outage);
    if (!first_unproven_return(keyspace, outage))
        sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(unproven_row), (sk_slice){0},
                        outage->dark.to_ms);
    SK_EACH_PART (part, keyspace, returns) part->returns(keyspace);
}

// Such a step forward must keep its length as a leap, so that it can be undone. Any other has corrected an old date.
static bool may_be_slip(const sk_outage *outage)
{
    const int64_t outage_max_ms = (int64_t)30 * 24 * 60 * 60 * 1000; // as SK_WALL_LEAP_MAX_MS; it decides outcomes
    return outage->may_be_pause || outage->step_ms > outage_max_ms;
}

static void record_confirmation(sk_keyspace *keyspace, sk_outage *outage)
{
    sk_time_period guess = {outage->dark.to_ms, outage->now_ms - (uint64_t)outage->step_ms};
    uint64_t back_ms = sk_minus(outage->now_ms, sk_minus(guess.to_ms, guess.from_ms));
    bool was_right = outage->step_ms < SK_STEP_MIN_MS && outage->step_ms > -SK_STEP_MIN_MS;
    bool is_early = !sk_site_time_is_sure(keyspace) && keyspace->clock_ms < outage->back_clock_ms + SK_GUESS_WAIT_MS;
    // Readings never move among those from before the outage.
    outage->moves_readings = !was_right && is_early && back_ms > outage->dark.from_ms;
    bool began_among_stored = guess.from_ms < outage->dark.from_ms; // that part stays, and so does its note
    uint64_t kept_ms = was_right || outage->moves_readings ? outage->dark.from_ms : guess.from_ms;
    end_guess(keyspace, began_among_stored ? sk_min(outage->dark.from_ms, guess.to_ms + 1) : kept_ms);
    keep_unplaced(keyspace, outage);
    if (was_right) return;
    if (outage->step_ms < 0 && back_ms < outage->dark.from_ms) // the site was ahead before it went off
        guess.from_ms = sk_min(guess.from_ms, sk_time_step_back(keyspace, guess.to_ms, outage->now_ms).since_ms);
    // Nobody knows in which of several presumed outages the time was lost.
    uint64_t unproven_ms = sk_site_time_is_sure(keyspace) ? first_unproven_return(keyspace, outage) : 0;
    if (unproven_ms) guess.from_ms = sk_min(guess.from_ms, unproven_ms);
    if (outage->step_ms < 0 || outage->moves_readings) end_periods_at(keyspace, SK_PERIOD_DARK, back_ms);
    if (!may_be_slip(outage)) end_periods_at(keyspace, SK_PERIOD_LEAPT, back_ms);
    guess.to_ms++; // a reading may have come in the same millisecond
    if (outage->moves_readings) {
        note_unmoved(keyspace, outage->now_ms, guess);
        add_period(keyspace, SK_PERIOD_DARK, (sk_time_period){outage->dark.from_ms, back_ms});
    } else {
        sk_time_note_guessed(keyspace, outage->now_ms, guess);
        add_period(keyspace, SK_PERIOD_DARK, (sk_time_period){guess.to_ms, outage->now_ms});
    }
}

// The site was sure, but ahead since the outage's empty period. If it has lost time since, the step is not the readings' error.
static void record_step_back(sk_keyspace *keyspace, sk_outage *outage)
{
    sk_time_period ahead = {outage->dark.to_ms, outage->now_ms - (uint64_t)outage->step_ms};
    sk_time_period watched = watched_period(keyspace);
    sk_step_back step = sk_time_step_back(keyspace, ahead.to_ms, outage->now_ms);
    outage->moves_readings = step.is_one_leap && !outage->lost_ms && ahead.from_ms < ahead.to_ms &&
                             watched.from_ms <= step.since_ms && ahead.from_ms <= step.since_ms + SK_LEAP_MIN_MS &&
                             ahead.to_ms < sk_min(watched.to_ms, step.since_ms + SK_LEAP_WATCH_MS);
    uint64_t back_ms = sk_minus(outage->now_ms, sk_minus(ahead.to_ms, ahead.from_ms));
    end_periods_at(keyspace, SK_PERIOD_DARK, outage->moves_readings ? back_ms : outage->now_ms);
    end_periods_at(keyspace, SK_PERIOD_LEAPT, step.undoes_leaps ? back_ms : outage->now_ms);
    if (ahead.from_ms < ahead.to_ms) ahead.to_ms++; // a reading may have come in the same millisecond
    if (outage->moves_readings) end_periods_at(keyspace, SK_PERIOD_FALLEN, sk_min(step.since_ms, ahead.from_ms));
    if (outage->moves_readings) note_unmoved(keyspace, outage->now_ms, ahead);
    else sk_time_note_guessed(keyspace, outage->now_ms, ahead);
}

void sk_outage_apply(sk_keyspace *keyspace, sk_outage outage)
{
    outage.moves_readings = false;
    outage.ends_guess = outage.kind == SK_OUTAGE_CONFIRMED && !sk_site_time_is_sure(keyspace);
    if (outage.kind == SK_OUTAGE_CONFIRMED)
        outage.first_back_clock_ms = sk_metadata_counter(&keyspace->metadata, first_return_row).meta;
    else if (outage.kind == SK_OUTAGE_GUESSED || outage.lost_ms) note_first_return(keyspace, &outage);
    if (outage.kind != SK_OUTAGE_CONFIRMED) add_period(keyspace, SK_PERIOD_DARK, outage.dark);
    else if (outage.step_ms <= -SK_STEP_MIN_MS && sk_site_time_is_sure(keyspace)) record_step_back(keyspace, &outage);
    else record_confirmation(keyspace, &outage);
    if (outage.kind == SK_OUTAGE_GUESSED) begin_guess(keyspace, outage.dark);
    uint64_t landed_ms = outage.kind == SK_OUTAGE_CONFIRMED ? outage.now_ms : outage.dark.to_ms;
    sk_time_note_leap(keyspace, (sk_time_period){sk_minus(landed_ms, outage.leap_ms), landed_ms});
    if (!sk_outage_keeps_notes(&outage))
        (void)sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(watch_row));
    // A majority that is lost for a while ends no guess.
    if (outage.kind != SK_OUTAGE_MEASURED || sk_site_time_is_sure(keyspace)) put_outage(keyspace, latest_row, &outage);
    if (outage.kind != SK_OUTAGE_MEASURED || outage.lost_ms) put_outage(keyspace, return_row, &outage);
    if (outage.kind != SK_OUTAGE_MEASURED)
        (void)sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(unproven_row));
    SK_EACH_PART (part, keyspace, outage) part->outage(keyspace, &outage);
}
