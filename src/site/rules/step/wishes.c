#include "redis/keyspace/site_time.h"
#include "site/rules/step/wishes.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/assert.h"
#include "base/hash.h"
#include "base/json_read.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/switches.h"
#include "site/rules/state/delay.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/outdated.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/rules/step/rights.h"
#include "site/rules/step/subjects.h"

_Static_assert((int)SK_SEVERITY_CRITICAL == (int)SK_WISH_CRITICAL, "a wish has its rule's severity");

// The number of a device's row has these bits, and above them a hash of the wish's other members.
enum {
    HOLDS = 1,
    RESTS = 2,
    HAS_HELD = 4,
    IS_BLIND = 8,
    IS_DOUBTED = SK_WISH_ROW_DOUBTED,
    IS_UNSETTLED = 32, // its truth has outlasted the rule's cause, and is not borne out yet
    IS_AWAITED = 64,   // and a subject that may owe its beginning to that cause waits for FOR, or is doubted
    HAS_ENDED = 128,   // since it was last known to hold, a live reading or UNTILACK has ended that for a subject
    UNTOLD_BITS = IS_UNSETTLED | IS_AWAITED | HAS_ENDED, // the registry does not get these
    IS_BARRED = 256,                                     // W5
    IS_OUTDATED = SK_WISH_ROW_OUTDATED,
    MAY_BE_LIVE = 1024, // W7; see sk_wish
    STATE_BITS = 2047
};

// Extra bits in a device's truth: some subject is outdated, some subject holds and is not outdated, or FOR may have run out
// for a subject while it was unknown.
enum { SOME_OUTDATED = 1 << 16, HOLDS_ANEW = 1 << 17, SOME_UNWITNESSED = 1 << 18 };

#define WISH_ROW(rule, device) SK_RULE_ROW(WISH, .id = (rule)->id, .name = (device))
#define WISH_ROWS(rule)        SK_RULE_ROW(WISH, .id = (rule)->id)

static bool wishes(const sk_rule *rule, unsigned level)
{
    return level >= SK_LEVEL_6 && rule && rule->texts[SK_RULE_DEVICE].size;
}

static bool has_one_device(const sk_rule *rule)
{
    return !memchr(rule->texts[SK_RULE_DEVICE].data, '{', rule->texts[SK_RULE_DEVICE].size);
}

bool sk_wishes_are_due(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level, uint64_t users_version)
{
    if (!wishes(rule, level)) return false;
    sk_rule_wishing wishing = sk_rule_wishing_get(keyspace, rule->id);
    bool is_unchecked = rule->user != SK_RULE_USER_SITE && wishing.users_version != (uint32_t)users_version;
    if (rule->paused) return wishing.has_begun && is_unchecked;
    return !wishing.has_begun || wishing.is_due || is_unchecked;
}

// ---- Sending ----

// Rules of two spaces may have one name, and neither must take the other's wish. No name has an @.
static void append_name(sk_buffer *out, const sk_eval_setup *setup, sk_slice rule)
{
    sk_slice prefix = setup->prefix;
    bool is_plain = !prefix.size || (sk_text_is_name(prefix, "-./:_") && prefix.size + rule.size < SK_WISH_RULE_SIZE);
    if (is_plain) sk_buffer_append_slice(out, prefix);
    sk_buffer_append_slice(out, rule);
    if (setup->shared) sk_buffer_printf(out, "@%" PRIu32, setup->database);
    else if (!is_plain) sk_buffer_printf(out, "@%016" PRIx64, sk_hash64(0, prefix.data, prefix.size));
}

// Empty words at the end are left out. Returns false if the command was refused.
static bool send_words(sk_rule_step *step, sk_slice device, sk_slice wish, const char *manner)
{
    sk_buffer name = {0};
    append_name(&name, step->run->setup, step->rule->name);
    const sk_slice argv[] = {sk_slice_text("device"), sk_slice_text("wish"), sk_buffer_slice(&name), device, wish,
                             sk_slice_text(manner)};
    size_t argc = sizeof argv / sizeof *argv;
    while (!argv[argc - 1].size) argc--;
    bool is_home = step->run->keyspace->is_default;
    bool is_taken = is_home ? sk_rule_input_command(step, argc, argv) : sk_rule_outbox_add(step, argc, argv);
    if (!is_taken && !is_home) sk_rule_input_failed(step, 2, argv + 1);
    sk_buffer_deinit(&name);
    return is_taken;
}

static void write_wish(const sk_rule *rule, uint64_t state, sk_buffer *out)
{
    const sk_rule_extras *extras = &rule->extras;
    sk_buffer safe = {0};
    bool is_barred = state & IS_BARRED;
    // Any other safe word would take the place of a first word that stops.
    if (extras->safe.size && (!is_barred || (state & IS_BLIND) || sk_rule_has_safe_stop(rule)))
        sk_json_append_string(&safe, extras->safe, SK_JSON_SHORTEST);
    sk_wish_write(out, &(sk_wish){.first = rule->texts[SK_RULE_PATCH_FIRING],
                                  .second = rule->texts[SK_RULE_PATCH_RESOLVED],
                                  .safe = sk_buffer_slice(&safe),
                                  .severity = rule->severity,
                                  .holds = (state & HOLDS) != 0,
                                  .rests = (state & RESTS) != 0,
                                  .has_held = (state & HAS_HELD) != 0,
                                  .is_blind = (state & IS_BLIND) || is_barred,
                                  .is_barred = is_barred,
                                  .is_doubted = (state & IS_DOUBTED) != 0,
                                  .may_be_live = (state & MAY_BE_LIVE) != 0,
                                  .has_inputs = sk_rule_can_be_outdated(rule),
                                  .is_outdated = (state & IS_OUTDATED) != 0,
                                  .needs_device = has_one_device(rule),
                                  .needs_switches = sk_rule_has_switch_options(rule),
                                  .keeps = !is_barred && (extras->keeps || extras->refresh_ms),
                                  .refresh_ms = is_barred ? 0 : extras->refresh_ms,
                                  .least_on_ms = extras->least_ms[0],
                                  .least_off_ms = extras->least_ms[1],
                                  .until_ack = extras->until_ack,
                                  .only_switches = extras->only_switches});
    sk_buffer_deinit(&safe);
}

// Never 0.
static uint64_t hash_of_terms(const sk_rule *rule)
{
    sk_buffer json = {0};
    write_wish(rule, 0, &json);
    uint64_t hash = (sk_hash64(0, json.data, json.size) | 1) * (STATE_BITS + 1);
    sk_buffer_deinit(&json);
    return hash;
}

static bool may_desire(const sk_rule_step *step, sk_slice device)
{
    const sk_slice desire[] = {sk_slice_text("device"), sk_slice_text("desire"), device, sk_slice_text("{}")};
    return sk_rule_step_may(step, sizeof desire / sizeof *desire, desire);
}

// Pausing runs as whoever pauses, so it goes by the last check.
static bool may_work(const sk_rule_step *step, sk_slice device)
{
    if (step->rule->paused) return !(sk_rule_row_number(step->run->keyspace, WISH_ROW(step->rule, device)) & IS_BARRED);
    return may_desire(step, device);
}

static void send_wish(sk_rule_step *step, sk_slice device, uint64_t state, const char *manner)
{
    const sk_rule *rule = step->rule;
    sk_buffer json = {0};
    write_wish(rule, state, &json);
    if (send_words(step, device, sk_buffer_slice(&json), manner))
        sk_rule_row_put(&step->editor, WISH_ROW(rule, device), (sk_slice){0}, hash_of_terms(rule) | state);
    sk_buffer_deinit(&json);
}

// W3. A subject may have begun without a reading.
static uint64_t unsettled(uint64_t state)
{
    return state | IS_UNSETTLED | (state & IS_DOUBTED ? IS_AWAITED : 0);
}

// W5. `told` is the number of the device's row. The rule fails, so that somebody is told why.
static void bar(sk_rule_step *step, sk_slice device, uint64_t told, uint64_t state, uint64_t terms)
{
    state = unsettled(state) | IS_BARRED;
    // A label may name a device that its user has never had a right to.
    if ((told || has_one_device(step->rule)) && told != (terms | state)) send_wish(step, device, state, "quietly");
    step->tally.failing = true;
    if (!step->error.size)
        sk_buffer_printf(&step->error, SK_RULE_LACKS_RIGHTS "may not change the device %.*s", (int)device.size,
                         (const char *)device.data);
}

// ---- Which device a subject works ----

// False: the subject has no device, or may not work it. Only the default space knows which devices have actuators.
static bool find_device(sk_rule_step *step, const sk_rule_event *subject, sk_buffer *out)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_slice *texts = step->rule->texts;
    if (sk_rule_subject_is_foreign(keyspace, step->rule, subject->key)) return false;
    if (!sk_rule_expand(texts[SK_RULE_DEVICE], subject->labels, out) || !sk_device_is_word(sk_buffer_slice(out)))
        return false;
    if (has_one_device(step->rule)) return true;
    sk_slice device = sk_buffer_slice(out);
    const sk_slice desire[] = {sk_slice_text("device"), sk_slice_text("desire"), device, sk_slice_text("{}")};
    bool switches = !keyspace->is_default || sk_rule_row_exists(keyspace, WISH_ROW(step->rule, device)) ||
                    sk_actuators_are_named(keyspace, device, texts[SK_RULE_PATCH_FIRING], NULL) ||
                    sk_actuators_are_named(keyspace, device, texts[SK_RULE_PATCH_RESOLVED], NULL);
    return switches && sk_rule_claim_holds(step, subject, SK_CLAIM_DEVICE, sizeof desire / sizeof *desire, desire);
}

// ---- The truth for each device ----

typedef struct device_truths {
    sk_tree_garbage garbage;
    sk_tree all;    // by device
    unsigned whole; // The rule adds these bits to each device's truth.
    bool is_outdated;
} device_truths;

static void add_truth(device_truths *truths, sk_slice device, unsigned truth)
{
    sk_value old;
    if (!sk_tree_get(&truths->all, device, &old)) old = (sk_value){0};
    sk_tree_put(&truths->all, device, (sk_value){.meta = old.meta | truth});
}

static bool find_device_of(sk_rule_step *step, sk_slice name, sk_buffer *device)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_rule_track track;
    bool has_track = sk_rule_track_get(keyspace, step->rule->id, name, &track);
    sk_rule_event subject = {.key = name, .claims = track.claims};
    if (has_track && sk_series_get(&store, name, &series)) subject.labels = series.labels;
    return find_device(step, &subject, device);
}

// The series has sent a valid reading, though it counts as unknown for a moment longer.
static bool is_back(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_rule_track track;
    if (!sk_rule_track_get(keyspace, rule->id, key, &track) || !sk_series_get(&store, key, &series) ||
        (track.flags & (SK_TRACK_ABSENT | SK_TRACK_WITHHELD | SK_TRACK_UNTRUSTED)))
        return false;
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, &series));
    return sk_rule_last_valid(&reader, rule, track.seen, &last) &&
           last.time > sk_alarm_unknown_since(keyspace, rule->id, key);
}

// Returns the subject's truth.
static unsigned add_subject(sk_rule_step *step, device_truths *truths, sk_slice name, sk_buffer *device)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    if (!find_device_of(step, name, device)) return 0;
    unsigned truth = sk_rule_truth_for(keyspace, step->rule, name);
    if (step->rule->for_ms && truth == (SK_TRUTH_HELD | SK_TRUTH_UNKNOWN) && !is_back(keyspace, step->rule, name))
        truth |= SOME_UNWITNESSED;
    if (truths->is_outdated && sk_subject_is_outdated(keyspace, step->rule, name)) truth |= SOME_OUTDATED;
    else if (truth & SK_TRUTH_HOLDS) truth |= HOLDS_ANEW;
    if (truth != SOME_OUTDATED || sk_tree_get(&truths->all, sk_buffer_slice(device), &(sk_value){0}))
        add_truth(truths, sk_buffer_slice(device), truth);
    return truth;
}

// A subject that is in none of these lists is known not to hold. With `one_suffices` the first that holds ends the search.
static void add_subjects(sk_rule_step *step, device_truths *truths, bool one_suffices)
{
    static const enum sk_rule_row_kind lists[] = {SK_RULE_ROW_FIRING,  SK_RULE_ROW_CONDITION, SK_RULE_ROW_ABSENT,
                                                  SK_RULE_ROW_UNKNOWN, SK_RULE_ROW_UNSEEN,    SK_RULE_ROW_STALE,
                                                  SK_RULE_ROW_INPUT,   SK_RULE_ROW_OUTDATED};
    sk_buffer device = {0};
    bool is_decided = false;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const sk_rule_row list = {.kind = lists[i], .id = step->rule->id};
        if (list.kind == SK_RULE_ROW_INPUT && step->rule->watches != SK_RULE_SERIES) continue; // they are no subjects
        if (list.kind == SK_RULE_ROW_OUTDATED && !truths->is_outdated) continue;
        for (sk_slice name = {0};
             !is_decided && sk_rule_row_after(step->run->keyspace, &list, name, &name, &(sk_value){0});)
            is_decided = (add_subject(step, truths, name, &device) & HOLDS_ANEW) && one_suffices;
    }
    sk_buffer_deinit(&device);
}

// Before its first step at level 6 the rule as a whole is not judged, but its subjects are.
static void find_truths(sk_rule_step *step, sk_rule_wishing wishing, device_truths *truths)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    sk_slice device = rule->texts[SK_RULE_DEVICE];
    bool is_one = wishing.has_begun && has_one_device(rule) && sk_device_is_word(device);
    bool is_settled = !wishing.cause && !(sk_rule_row_number(keyspace, WISH_ROW(rule, device)) & IS_UNSETTLED);
    if (is_one && !rule->paused) add_truth(truths, device, 0);
    for (device = (sk_slice){0}; sk_rule_row_after(keyspace, WISH_ROWS(rule), device, &device, &(sk_value){0});)
        add_truth(truths, device, 0);
    truths->whole = wishing.has_begun ? sk_rule_truth_of_whole(keyspace, rule) : 0;
    truths->is_outdated = sk_rule_is_outdated(keyspace, rule);
    if (sk_subject_is_outdated(keyspace, rule, (sk_slice){0})) truths->whole |= SOME_OUTDATED;
    if (wishing.has_begun && !sk_rule_is_judged(keyspace, rule)) truths->whole |= SK_TRUTH_UNJUDGED;
    else add_subjects(step, truths, is_one && is_settled);
}

// ---- From truth to wish ----

// FOR begins anew for another subject, and for a sensor that is back, though the condition may have held all the while.
// Neither a first word nor a safe word ends for that time. Nor does a cut-out after a dip among old readings.
static bool awaits_for(const sk_rule *rule, uint64_t last, bool is_settled)
{
    bool may_hold = !is_settled || (sk_rule_protects(rule) && !(last & HAS_ENDED));
    return ((last & HOLDS) && may_hold) || ((last & IS_BLIND) && rule->extras.safe.size);
}

// W7. Any other doubt is unsettled.
static bool is_tripped(uint64_t state)
{
    return (state & (IS_DOUBTED | IS_UNSETTLED)) == IS_DOUBTED;
}

// W1, W4 and W7.
static uint64_t next_state(const sk_rule *rule, uint64_t last, unsigned truth, bool is_settled)
{
    bool has_ended = last & HAS_ENDED;
    last &= ~(uint64_t)(IS_UNSETTLED | IS_AWAITED);
    uint64_t blind = truth & SK_TRUTH_UNKNOWN ? IS_BLIND : 0;
    if (truth & SK_TRUTH_HOLDS) return HOLDS | HAS_HELD;
    uint64_t trip = HOLDS | HAS_HELD | IS_DOUBTED | MAY_BE_LIVE | (last & RESTS);
    if (truth & SK_TRUTH_TRIPS) return (last & (HOLDS | IS_DOUBTED)) == HOLDS ? HOLDS | HAS_HELD : trip;
    if ((truth & SK_TRUTH_TRIPPED) && !(last & HOLDS)) return trip | blind;
    if (!truth || (truth == SK_TRUTH_WAITS && !awaits_for(rule, last, is_settled))) return RESTS | (last & HAS_HELD);
    // A rule that is new to a dead sensor stops what it would have stopped by that sensor's last reading.
    bool is_found_held = !is_settled && (truth & SK_TRUTH_HELD) && blind && sk_rule_holds_stopped(rule);
    if (is_found_held && !(last & HOLDS)) return last | HOLDS | HAS_HELD | IS_DOUBTED | IS_BLIND;
    if (!(last & HOLDS) || (truth & (SK_TRUTH_HELD | SK_TRUTH_WAITS | SK_TRUTH_UNJUDGED))) return last | blind;
    // No subject holds. Unless a reading has ended the one that did, that may be among those that are not known.
    if (!is_settled) return (last & ~(uint64_t)MAY_BE_LIVE) | RESTS | IS_DOUBTED | IS_BLIND;
    return has_ended || !(truth & SK_TRUTH_PENDING) ? RESTS | HAS_HELD | blind : last | blind;
}

// W3. After this, the next change of the truth can only come from a reading.
static bool is_borne_out(uint64_t state, unsigned truth)
{
    if (truth & (SK_TRUTH_WAITS | SK_TRUTH_UNJUDGED)) return false;
    if (state & IS_DOUBTED) return truth & SK_TRUTH_TRIPS;
    return (state & HOLDS) || !(truth & SK_TRUTH_HELD);
}

// W2.
static const char *manner_of(const sk_rule *rule, sk_rule_wishing wishing, uint64_t last, uint64_t state)
{
    bool comes_to_rest =
        (state & RESTS) && ((last ^ state) & (HOLDS | RESTS)) && !((state & IS_BLIND) && rule->extras.safe.size);
    // A heater that went on running would keep the remaining sensors from ever making an edge.
    bool sees = !(state & IS_BLIND) && (sk_rule_is_of_series(rule) || sk_rule_tells_unknown(rule));
    bool must_stop = sees && sk_rule_rests_stopped(rule);
    if (!wishing.has_begun) return "quietly";
    if (comes_to_rest && (last & HOLDS ? wishing.cause == SK_BY_REMOVAL && !must_stop : wishing.is_inherited))
        return "quietly";
    if (wishing.cause == SK_BY_RESTORE && (state & ~last & HOLDS)) return "restored";
    if (wishing.cause == SK_BY_ADDITION) return state & HOLDS ? "begins" : "";
    if (comes_to_rest && wishing.cause == SK_BY_GAP && !(last & IS_UNSETTLED)) return "gently";
    // FOR may have run out while the sensor was away. The stop went out for that doubt, and a live reading has ended it.
    if (comes_to_rest && !wishing.cause && (last & IS_DOUBTED) && (last & HAS_ENDED)) return "gently";
    if (!wishing.cause && (last & (IS_DOUBTED | IS_AWAITED)) == IS_DOUBTED && (state & (HOLDS | IS_DOUBTED)) == HOLDS)
        return "begins";
    if (wishing.cause || (last & IS_UNSETTLED)) return "again";
    if (is_tripped(last) && !(state & IS_DOUBTED)) return "gently";
    return state & ~last & HOLDS ? "begins" : ""; // the end before it may never arrive (wish_queue.h)
}

// W2. A pause is told as blindness, so nothing else would show its end. What was found before it must switch nothing.
static bool restates_blindly(sk_rule_wishing wishing, uint64_t state, unsigned truth)
{
    return wishing.restates && wishing.cause == SK_BY_DEFINITION && !(truth & SK_TRUTH_UNJUDGED) && (state & HOLDS) &&
           (state & IS_BLIND);
}

static bool stays_outdated(const sk_rule *rule, uint64_t told, uint64_t state, unsigned truth)
{
    bool has_ended = (told & HOLDS) && !(state & HOLDS);
    return (told & IS_OUTDATED) && sk_rule_can_be_outdated(rule) && !has_ended && !(truth & HOLDS_ANEW) &&
           (truth & (SOME_OUTDATED | SK_TRUTH_UNJUDGED));
}

// W8. `told` is the number of the device's row.
static bool latch_awaits_reading(const sk_rule_step *step, uint64_t told)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    return (told & (IS_OUTDATED | HOLDS)) == IS_OUTDATED && rule->for_ms && sk_rule_latches(rule) &&
           sk_start_waits(keyspace, rule, true, sk_minus(step->now_ms, sk_outage_latest(keyspace).dark.from_ms));
}

static void follow_truth(sk_rule_step *step, sk_rule_wishing wishing, sk_slice device, unsigned truth, uint64_t terms)
{
    const sk_rule *rule = step->rule;
    uint64_t told = sk_rule_row_number(step->run->keyspace, WISH_ROW(rule, device)),
             last = told & (STATE_BITS - IS_BARRED - IS_OUTDATED);
    unsigned found = truth;
    bool is_settled = !wishing.cause && !(last & IS_UNSETTLED);
    if (!wishing.has_begun && (truth & SK_TRUTH_HELD)) last = HOLDS | HAS_HELD;
    if ((truth & SK_TRUTH_ACKED) && (last & HOLDS)) last |= HAS_ENDED;
    if ((truth & (SK_TRUTH_HOLDS | HOLDS_ANEW)) == SK_TRUTH_HOLDS && latch_awaits_reading(step, told))
        truth = (truth & ~(unsigned)SK_TRUTH_HOLDS) | SK_TRUTH_WAITS;
    truth &= ~(unsigned)(SK_TRUTH_ACKED | SOME_OUTDATED | HOLDS_ANEW | SOME_UNWITNESSED);
    uint64_t state = next_state(rule, last, truth, is_settled);
    if (wishing.cause && (state & IS_DOUBTED)) state &= ~(uint64_t)HAS_ENDED; // that end was not of this doubt
    if (step->held && step->tally.failing) state |= IS_BLIND;
    // What a new rule finds is news, unless that rests on an unknown value.
    bool is_news =
        wishing.cause == SK_BY_ADDITION && !((truth & SK_TRUTH_UNKNOWN) && (truth & (SK_TRUTH_HELD | SK_TRUTH_WAITS)));
    if (!is_settled && !is_news && !is_borne_out(state, truth)) state |= IS_UNSETTLED;
    unsigned awaited = SK_TRUTH_WAITS | SK_TRUTH_UNJUDGED | (state & IS_DOUBTED ? SK_TRUTH_HELD : 0);
    if ((state & IS_UNSETTLED) && (wishing.cause || (last & IS_AWAITED)) && (truth & awaited)) state |= IS_AWAITED;
    if ((found & SOME_UNWITNESSED) && (!(state & HOLDS) || (state & IS_UNSETTLED))) state = unsettled(state);
    if (stays_outdated(rule, told, state, found)) state |= IS_OUTDATED;
    uint64_t news = (told ^ (terms | state)) & ~(uint64_t)UNTOLD_BITS;
    if (!may_work(step, device)) bar(step, device, told, wishing.has_begun ? told & STATE_BITS : state, terms);
    else if (restates_blindly(wishing, state, truth)) send_wish(step, device, state, "blindly");
    else if (news) send_wish(step, device, state, news == IS_OUTDATED ? "" : manner_of(rule, wishing, last, state));
    else if (told != (terms | state))
        sk_rule_row_put(&step->editor, WISH_ROW(rule, device), (sk_slice){0}, terms | state);
}

// False: the rule is yet to be judged.
static bool follow_truths(sk_rule_step *step, sk_rule_wishing wishing)
{
    device_truths truths = {0};
    uint64_t terms = hash_of_terms(step->rule);
    sk_slice device;
    sk_value found;
    sk_tree_init(&truths.all, &truths.garbage);
    find_truths(step, wishing, &truths);
    for (uint64_t i = 0; !step->run->cancelled && sk_tree_at(&truths.all, i, &device, &found); i++)
        follow_truth(step, wishing, device, (unsigned)found.meta | truths.whole, terms);
    sk_tree_drop(&truths.all);
    sk_tree_garbage_deinit(&truths.garbage);
    return !(truths.whole & SK_TRUTH_UNJUDGED);
}

void sk_wishes_inherit(sk_rule_step *step)
{
    const sk_rule *rule = step->rule;
    if (!wishes(rule, step->run->setup->context.level) || sk_rule_wishing_get(step->run->keyspace, rule->id).has_begun)
        return;
    // After a flush it no longer knows which devices it has told.
    if (!has_one_device(rule)) (void)send_words(step, (sk_slice){0}, (sk_slice){0}, "");
    (void)follow_truths(step, (sk_rule_wishing){0});
    sk_rule_wishing_put(&step->editor, rule->id, (sk_rule_wishing){.is_inherited = true});
}

void sk_wishes_update(sk_rule_step *step)
{
    const sk_rule *rule = step->rule;
    if (!wishes(rule, step->run->setup->context.level)) return;
    sk_rule_wishing wishing = sk_rule_wishing_get(step->run->keyspace, rule->id);
    if (!wishing.has_begun) return;
    bool has_stopped = !step->held && !sk_rule_step_goes_on(step); // perhaps in the middle of last night
    if (!has_stopped) {
        if (follow_truths(step, wishing)) {
            wishing.cause = SK_BY_READING;
            wishing.restates = false;
        }
        if (!rule->paused) wishing.users_version = (uint32_t)sk_rule_users_version(step->run);
        step->tally.recovered |=
            sk_rule_has_lacked_rights(step->run->keyspace, rule); // unless it has just failed again
    }
    if (rule->paused) wishing.cause = SK_BY_DEFINITION; // it is no longer new when it is resumed
    wishing.restates |= rule->paused;
    wishing.is_due = has_stopped || rule->paused;
    sk_rule_wishing_put(&step->editor, rule->id, wishing);
}

void sk_wishes_check_rights(sk_rule_step *step)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    sk_buffer device = {0};
    sk_value told;
    SK_ASSERT(rule->paused && rule->user == step->run->setup->user);
    for (sk_slice next; !step->run->cancelled &&
                        sk_rule_row_after(keyspace, WISH_ROWS(rule), sk_buffer_slice(&device), &next, &told);) {
        sk_buffer_set(&device, next);
        if (!may_desire(step, sk_buffer_slice(&device)))
            bar(step, sk_buffer_slice(&device), told.meta, told.meta & STATE_BITS, hash_of_terms(rule));
    }
    sk_buffer_deinit(&device);
    step->tally.recovered |= sk_rule_has_lacked_rights(keyspace, rule); // unless it has just failed again
    sk_rule_wishing wishing = sk_rule_wishing_get(keyspace, rule->id);
    wishing.users_version = (uint32_t)sk_rule_users_version(step->run);
    sk_rule_wishing_put(&step->editor, rule->id, wishing);
}

// ---- Events ----

static bool is_safe_word_first(const sk_rule *rule)
{
    char safe[SK_ORDER_VALUE_SIZE], word[SK_ORDER_VALUE_SIZE];
    sk_slice patch;
    bool agrees = sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &patch);
    snprintf(safe, sizeof safe, "%.*s", (int)rule->extras.safe.size, (const char *)rule->extras.safe.data);
    for (sk_slice name, value; agrees && sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        agrees = sk_words_agree(word, safe);
    }
    return agrees;
}

// A sensor that is back counts as unknown for a moment longer, and another safe word would undo the first at once. It
// cannot while a known subject holds.
static bool awaits_return(const sk_rule_step *step, const sk_rule_event *event, sk_slice device)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    if (event->renews || !rule->extras.safe.size || !(sk_rule_truth_for(keyspace, rule, event->key) & SK_TRUTH_UNKNOWN))
        return false;
    bool is_held = (sk_rule_row_number(keyspace, WISH_ROW(rule, device)) & (HOLDS | IS_BLIND)) == HOLDS;
    return !(is_held || is_safe_word_first(rule));
}

// Such an event has the site's time, though the series has since got a lead (state/last_stamped.h).
static bool is_by_stamped(const sk_rule_step *step, const sk_rule_event *event)
{
    sk_series_store store = sk_series_store_of(step->run->keyspace);
    sk_series series;
    if (!sk_rule_protects(step->rule) || !sk_series_get(&store, event->key, &series)) return false;
    uint64_t stamped = sk_last_stamped_of(step->run->keyspace, event->key, series.newest.time);
    return stamped && event->time <= stamped + step->rule->for_ms;
}

static bool is_present(const sk_rule_step *step, const sk_rule_event *event)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    sk_rule_track track;
    (void)sk_rule_track_get(keyspace, rule->id, event->key, &track);
    if (step->takes_late_sample || (track.flags & SK_TRACK_RAISED_LATE)) return false;
    bool has_lead = track.ahead && !sk_site_time_is_sure(keyspace) && !is_by_stamped(step, event);
    uint64_t now_ms = step->now_ms + (has_lead ? track.ahead : 0);
    uint64_t time = event->time + step->run->setup->context.lead_ms;
    bool begins = event->patch == SK_RULE_PATCH_FIRING;
    // A leak that has dried by the time it is heard of must still close its valve.
    if (begins && !rule->window_ms && sk_rule_latches(rule) && sk_rule_cuts_out(rule) &&
        time + SK_STALE_FOR_GOOD_MS > now_ms)
        return true;
    if (time + SK_STALE_AGE_MS < now_ms) return false;
    // The track learns of owed readings and mixed windows only when it is planned, which is after its events.
    bool is_in_doubt = track.mixed_to || (track.seen && sk_track_owes_ms(keyspace, rule, event->key, &track,
                                                                         step->run->setup->context.clock_ms));
    if (is_in_doubt && sk_start_waits(keyspace, rule, begins, 0)) return false;
    if (event->renews) return true; // nothing else would override a hand for a renewed danger
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(STALE, .id = rule->id, .name = event->key))) return false;
    // If later readings are there already, the truth after them decides. A stop and a latch are meant to outlast them.
    return track.seen <= event->time || rule->window_ms || !sk_reading_is_delayed(keyspace, time, now_ms) ||
           (begins && (sk_rule_protects(rule) || sk_rule_latches(rule)));
}

// Unless a live reading has begun it, the subject only raises a doubt. A cut-out goes out for that too.
static void follow_beginning(sk_rule_step *step, const sk_rule_event *event, sk_slice device)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    enum sk_truth_cause cause = sk_rule_wishing_get(keyspace, step->rule->id).cause;
    uint64_t last = sk_rule_row_number(keyspace, WISH_ROW(step->rule, device)) & (STATE_BITS - HAS_ENDED - IS_BARRED);
    if (cause == SK_BY_RESTORE) return;
    bool is_live =
        !cause && (sk_alarm_is_just_read(step, event) || !sk_rule_subject_is_dead(keyspace, step->rule, event->key));
    const char *manner = event->is_inherited && (last & HOLDS) ? "still" : "begins";
    // FOR may run out on a reading from before a power cut, and one with a wrong date may be as old.
    bool has_wrong_date = event->time > step->now_ms + SK_RULE_NEAR_MS && sk_is_wrong_date(keyspace, event->time);
    bool is_outdated = (has_wrong_date || !sk_alarm_is_just_read(step, event)) &&
                       sk_subject_is_outdated(keyspace, step->rule, event->key);
    if (is_outdated && latch_awaits_reading(step, last)) return;
    uint64_t holds = HOLDS | HAS_HELD | (is_outdated ? last & IS_OUTDATED : 0);
    if (is_live && !(last & IS_AWAITED)) send_wish(step, device, holds, manner);
    else if (is_live && (last & IS_DOUBTED)) send_wish(step, device, holds | IS_UNSETTLED | IS_AWAITED, "again");
    else
        send_wish(step, device, unsettled(last | HOLDS | HAS_HELD | (last & HOLDS ? 0 : IS_DOUBTED)),
                  cause == SK_BY_ADDITION ? "" : "again");
}

static void follow_end(sk_rule_step *step, sk_slice device)
{
    uint64_t told = sk_rule_row_number(step->run->keyspace, WISH_ROW(step->rule, device));
    if ((told & HOLDS) && !sk_rule_wishing_get(step->run->keyspace, step->rule->id).cause)
        sk_rule_row_put(&step->editor, WISH_ROW(step->rule, device), (sk_slice){0}, told | HAS_ENDED);
}

void sk_wishes_follow_event(sk_rule_step *step, const sk_rule_event *event)
{
    sk_buffer device = {0};
    if (step->trial || !wishes(step->rule, step->run->setup->context.level)) return;
    if (!strcmp(event->kind, "dropped")) (void)sk_rule_unsettle(&step->editor, step->rule->id, SK_BY_REMOVAL);
    if (event->patch && is_present(step, event) && find_device(step, event, &device)) {
        if (event->patch == SK_RULE_PATCH_RESOLVED) follow_end(step, sk_buffer_slice(&device));
        else if (!awaits_return(step, event, sk_buffer_slice(&device)) && may_work(step, sk_buffer_slice(&device)))
            follow_beginning(step, event, sk_buffer_slice(&device));
    }
    sk_buffer_deinit(&device);
}

void sk_wishes_latch(sk_rule_step *step, sk_slice subject)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    sk_buffer device = {0};
    if (step->trial || !wishes(rule, step->run->setup->context.level) || !sk_rule_cuts_out(rule)) return;
    if ((sk_rule_truth_for(keyspace, rule, subject) & (SK_TRUTH_HOLDS | SK_TRUTH_TRIPS | SK_TRUTH_HELD)) &&
        find_device_of(step, subject, &device) && may_work(step, sk_buffer_slice(&device))) {
        uint64_t told = sk_rule_row_number(keyspace, WISH_ROW(rule, sk_buffer_slice(&device)));
        // New terms have to be told in their own manner.
        if ((told & HOLDS) && told == (hash_of_terms(rule) | (told & STATE_BITS)))
            send_wish(step, sk_buffer_slice(&device), told & STATE_BITS, "latches");
    }
    sk_buffer_deinit(&device);
}

// ---- Definitions ----

static void withdraw(sk_eval_run *run, const sk_rule *rule)
{
    sk_rule_step step;
    bool admitted = run->admitted;
    sk_rule_step_begin(&step, run, rule);
    (void)send_words(&step, (sk_slice){0}, (sk_slice){0}, "");
    for (sk_slice device; sk_rule_row_at(run->keyspace, WISH_ROWS(rule), 0, &device, &(sk_value){0});)
        sk_rule_row_remove(&step.editor, WISH_ROW(rule, device));
    (void)sk_rule_step_end(&step);
    run->admitted = admitted;
}

void sk_wishes_follow_definition(sk_rule_step *step, const sk_rule *rule, const sk_rule *old,
                                 enum sk_truth_cause if_new)
{
    unsigned level = step->run->setup->context.level;
    bool keeps_device = rule && old && sk_slice_equal(rule->texts[SK_RULE_DEVICE], old->texts[SK_RULE_DEVICE]);
    if (wishes(old, level) && !keeps_device) withdraw(step->run, old);
    if (!wishes(rule, level)) return;
    if (!keeps_device) {
        sk_rule_wishing_put(&step->editor, rule->id,
                            (sk_rule_wishing){.is_due = true, .cause = rule->paused ? SK_BY_DEFINITION : if_new});
    } else if (sk_rule_unsettle(&step->editor, rule->id, SK_BY_DEFINITION)) {
        sk_rule_wishing wishing = sk_rule_wishing_get(step->run->keyspace, rule->id);
        wishing.restates |= hash_of_terms(rule) != hash_of_terms(old);
        sk_rule_wishing_put(&step->editor, rule->id, wishing);
    }
}
