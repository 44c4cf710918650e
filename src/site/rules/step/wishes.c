#include "site/rules/step/wishes.h"

#include <inttypes.h>
#include "base/hash.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/words.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/actuators.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/truth.h"
#include "site/rules/step/rights.h"

_Static_assert((int)SK_SEVERITY_CRITICAL == (int)SK_WISH_CRITICAL, "a wish has its rule's severity");

// The number of a device's row has these, and above them a hash of the wish's other members.
enum { HOLDS = 1, RESTS = 2, HAS_HELD = 4, IS_BLIND = 8, STATE_BITS = 15 };
// The number of the row without a name.
enum {
    HAS_BEGUN = 1,
    IS_FRESH = 2,    // it was given its device at level 6, so even its first wish may switch
    IS_DUE = 4,      // its next step has to look
    HAS_DROPPED = 8, // a subject that held is gone, which is no cause to switch back
    HANDS_OVER = 16, // a subject that begins may only stand for one that held, since the rule or a label has changed
    FORGETS = 32,    // it was changed and may not know which subjects held. No sensor has come back since
    USERS_SHIFT = 8, // above them is the version of the users by which its rights were last checked
};

#define WISH_ROW(rule, device) SK_RULE_ROW(WISH, .id = (rule)->id, .name = (device))
#define MARKS_ROW(rule)        SK_RULE_ROW(WISH, .id = (rule)->id)

static bool wishes(const sk_rule *rule, unsigned level)
{
    return level >= SK_LEVEL_6 && rule && rule->texts[SK_RULE_DEVICE].size;
}

static bool has_one_device(const sk_rule *rule)
{
    return !memchr(rule->texts[SK_RULE_DEVICE].data, '{', rule->texts[SK_RULE_DEVICE].size);
}

static uint64_t marks_of(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return sk_rule_row_number(keyspace, MARKS_ROW(rule));
}

static void set_marks(sk_rule_step *step, const sk_rule *rule, uint64_t marks)
{
    if (marks != marks_of(step->run->keyspace, rule))
        sk_rule_row_put(&step->editor, MARKS_ROW(rule), (sk_slice){0}, marks);
}

bool sk_wishes_are_due(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level, uint64_t users_version)
{
    if (!wishes(rule, level)) return false;
    uint64_t marks = marks_of(keyspace, rule);
    return (marks & (HAS_BEGUN | IS_DUE)) != HAS_BEGUN ||
           (rule->user != SK_RULE_USER_SITE && marks >> USERS_SHIFT != (uint32_t)users_version);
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

// Words that are empty are left out. False: it has not been taken.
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
    if (extras->safe.size) sk_json_append_string(&safe, extras->safe, SK_JSON_SHORTEST);
    sk_wish_write(out, &(sk_wish){.first = rule->texts[SK_RULE_PATCH_FIRING],
                                  .second = rule->texts[SK_RULE_PATCH_RESOLVED],
                                  .safe = sk_buffer_slice(&safe),
                                  .severity = rule->severity,
                                  .holds = (state & HOLDS) != 0,
                                  .rests = (state & RESTS) != 0,
                                  .has_held = (state & HAS_HELD) != 0,
                                  .is_blind = (state & IS_BLIND) != 0,
                                  .needs_device = has_one_device(rule),
                                  .needs_switches = sk_rule_has_switch_options(rule),
                                  .keeps = extras->keeps || extras->refresh_ms,
                                  .refresh_ms = extras->refresh_ms,
                                  .least_on_ms = extras->least_ms[0],
                                  .least_off_ms = extras->least_ms[1]});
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

// Pausing runs as whoever pauses.
static bool may_work(const sk_rule_step *step, sk_slice device)
{
    const sk_slice desire[] = {sk_slice_text("device"), sk_slice_text("desire"), device, sk_slice_text("{}")};
    return step->rule->paused || sk_rule_step_may(step, sizeof desire / sizeof *desire, desire);
}

// A rule whose user has lost the right to the device wants nothing of it. It fails, so that somebody is told.
static void give_up(sk_rule_step *step, sk_slice device)
{
    const sk_rule *rule = step->rule;
    bool has_told = sk_rule_row_exists(step->run->keyspace, WISH_ROW(rule, device));
    if (has_told && send_words(step, device, (sk_slice){0}, ""))
        sk_rule_row_remove(&step->editor, WISH_ROW(rule, device));
    step->tally.failing = true;
    if (!step->error.size)
        sk_buffer_printf(&step->error, SK_RULE_LACKS_RIGHTS "may not change the device %.*s", (int)device.size,
                         (const char *)device.data);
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

// ---- Which device a subject works ----

// Into `out`. False: it has none, or may not work it. Only the default space knows which devices have actuators.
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
    sk_tree all;     // by device: its truth, and as the tag whether some subject held when it was last known
    bool is_pending; // a subject's series is gone, and the step has yet to see that
} device_truths;

static void add_truth(device_truths *truths, sk_slice device, enum sk_truth truth, bool has_held)
{
    sk_value old;
    if (!sk_tree_get(&truths->all, device, &old)) old = (sk_value){0};
    sk_tree_put(&truths->all, device,
                (sk_value){.meta = old.meta > truth ? old.meta : truth, .tag = old.tag || has_held});
}

static void add_subject(sk_rule_step *step, device_truths *truths, sk_slice name, sk_buffer *device)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_rule_track track;
    bool has_track = sk_rule_track_get(keyspace, step->rule->id, name, &track);
    sk_rule_event subject = {.key = name, .claims = track.claims};
    if (has_track && sk_series_get(&store, name, &series)) subject.labels = series.labels;
    else truths->is_pending |= has_track;
    if (find_device(step, &subject, device))
        add_truth(truths, sk_buffer_slice(device), sk_rule_truth_for(keyspace, step->rule, name),
                  sk_rule_has_held_for(keyspace, step->rule, name));
}

// A subject that is in none of these lists is known not to hold.
static void add_subjects(sk_rule_step *step, device_truths *truths)
{
    static const enum sk_rule_row_kind lists[] = {SK_RULE_ROW_FIRING, SK_RULE_ROW_CONDITION, SK_RULE_ROW_ABSENT,
                                                  SK_RULE_ROW_UNKNOWN, SK_RULE_ROW_STALE};
    sk_buffer device = {0};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const sk_rule_row list = {.kind = lists[i], .id = step->rule->id};
        for (sk_slice name = {0}; sk_rule_row_after(step->run->keyspace, &list, name, &name, &(sk_value){0});)
            add_subject(step, truths, name, &device);
    }
    sk_buffer_deinit(&device);
}

// Before its first step at level 6 the rule as a whole is not judged, but its subjects are.
static void find_truths(sk_rule_step *step, bool inherits, device_truths *truths)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    for (sk_slice device = {0}; sk_rule_row_after(keyspace, MARKS_ROW(rule), device, &device, &(sk_value){0});)
        add_truth(truths, device, rule->paused ? SK_TRUTH_UNKNOWN : SK_TRUTH_FALSE, rule->paused);
    if (rule->paused) return;
    if (inherits || !has_one_device(rule)) {
        truths->is_pending = sk_rule_row_exists(keyspace, SK_RULE_ROW(REVIEW, .id = rule->id));
        add_subjects(step, truths);
    } else if (sk_device_is_word(rule->texts[SK_RULE_DEVICE])) {
        add_truth(truths, rule->texts[SK_RULE_DEVICE], sk_rule_truth(keyspace, rule), sk_rule_has_held(keyspace, rule));
    }
}

// ---- From truth to wish ----

// A blind rule keeps its last wish. But a sensor that went blind while all was well does not keep a fan running.
static uint64_t next_state(uint64_t last, enum sk_truth truth, bool has_held)
{
    switch (truth) {
    case SK_TRUTH_TRUE: return HOLDS | HAS_HELD;
    case SK_TRUTH_FALSE: return RESTS | (last & HAS_HELD);
    case SK_TRUTH_UNKNOWN: return IS_BLIND | ((last & HOLDS) && !has_held ? RESTS | HAS_HELD : last);
    default: return last;
    }
}

// FOR begins anew for a new subject, and for a sensor that is back, though the condition may have held all the while.
// Neither a first word nor a safe word ends for that time.
static bool awaits_for(const sk_rule *rule, uint64_t marks, uint64_t last)
{
    return ((marks & HANDS_OVER) && (last & HOLDS)) || ((last & IS_BLIND) && rule->extras.safe.size);
}

static const char *manner_of(const sk_rule *rule, uint64_t marks, uint64_t last, uint64_t state)
{
    if (!marks) return "quietly";
    if (!(state & RESTS) || (last & RESTS) || ((state & IS_BLIND) && rule->extras.safe.size)) return "";
    if (!(last & HOLDS)) return marks & IS_FRESH ? "" : "quietly";
    // The subject that held may be among those that are still unknown.
    if ((marks & HANDS_OVER) && ((marks & HAS_DROPPED) || (state & IS_BLIND))) return "again";
    return marks & HAS_DROPPED ? "quietly" : "";
}

// Without `marks` the rule inherits. Returns the marks that must last, since a device that held is not judged yet.
static uint64_t send_differences(sk_rule_step *step, uint64_t marks)
{
    device_truths truths = {0};
    uint64_t terms = hash_of_terms(step->rule), lasting = 0;
    sk_slice device;
    sk_value found;
    sk_tree_init(&truths.all, &truths.garbage);
    find_truths(step, !marks, &truths);
    for (uint64_t i = 0; !step->run->cancelled && sk_tree_at(&truths.all, i, &device, &found); i++) {
        uint64_t told = sk_rule_row_number(step->run->keyspace, WISH_ROW(step->rule, device)), last = told & STATE_BITS;
        enum sk_truth truth = truths.is_pending && !found.meta ? SK_TRUTH_PENDING : (enum sk_truth)found.meta;
        if (!marks && found.tag && truth == SK_TRUTH_UNKNOWN) last = HOLDS | HAS_HELD;
        if (truth == SK_TRUTH_FALSE && found.tag && awaits_for(step->rule, marks, last)) truth = SK_TRUTH_PENDING;
        if ((truth == SK_TRUTH_PENDING || truth == SK_TRUTH_UNKNOWN) && (last & HOLDS))
            lasting |= HANDS_OVER | (last & IS_BLIND ? FORGETS : 0);
        uint64_t state = next_state(last, truth, found.tag || ((marks & FORGETS) && (last & IS_BLIND)));
        bool is_orphan = truth == SK_TRUTH_PENDING && (state & HOLDS) && (marks & HAS_DROPPED) && !found.tag;
        if ((is_orphan && !sk_rule_is_unjudged(step->run->keyspace, step->rule)) || (step->held && step->tally.failing))
            state |= IS_BLIND;
        if (is_orphan) lasting |= HAS_DROPPED;
        if (!may_work(step, device)) give_up(step, device);
        else if (told != (terms | state)) send_wish(step, device, state, manner_of(step->rule, marks, last, state));
    }
    sk_tree_drop(&truths.all);
    sk_tree_garbage_deinit(&truths.garbage);
    return lasting;
}

void sk_wishes_inherit(sk_rule_step *step)
{
    const sk_rule *rule = step->rule;
    if (!wishes(rule, step->run->setup->context.level) || marks_of(step->run->keyspace, rule)) return;
    // After a flush it no longer knows which devices it has told.
    if (!has_one_device(rule)) (void)send_words(step, (sk_slice){0}, (sk_slice){0}, "");
    (void)send_differences(step, 0);
    set_marks(step, rule, HAS_BEGUN);
}

static bool has_lacked_rights(const sk_rule_step *step)
{
    sk_value error;
    return sk_rule_row_get(step->run->keyspace, SK_RULE_ROW(ERROR, .name = step->rule->name), &error) &&
           sk_text_begins(error.bytes, sk_slice_text(SK_RULE_LACKS_RIGHTS));
}

void sk_wishes_update(sk_rule_step *step)
{
    const sk_rule *rule = step->rule;
    uint64_t marks = wishes(rule, step->run->setup->context.level) ? marks_of(step->run->keyspace, rule) : 0;
    if (!marks) return;
    if (!step->held && !sk_rule_step_goes_on(step)) { // it may have stopped in the middle of last night
        set_marks(step, rule, marks | IS_DUE);
        return;
    }
    uint32_t users_version = (uint32_t)sk_rule_users_version(step->run);
    uint64_t lasting = send_differences(step, marks);
    if (rule->paused) lasting |= HAS_DROPPED | HANDS_OVER;
    step->tally.recovered |= has_lacked_rights(step); // unless it has just failed again
    marks = (marks & (HAS_BEGUN | IS_FRESH | lasting)) | (rule->paused ? IS_DUE : 0);
    set_marks(step, rule, marks | (uint64_t)users_version << USERS_SHIFT);
}

// A sensor that is back counts as unknown for a moment longer, and the safe word would undo the first at once.
static bool is_present(const sk_rule_step *step, const sk_rule_event *event)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const sk_rule *rule = step->rule;
    sk_rule_track track;
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(STALE, .id = rule->id, .name = event->key)) ||
        (rule->extras.safe.size && sk_rule_truth_for(keyspace, rule, event->key) == SK_TRUTH_UNKNOWN))
        return false;
    (void)sk_rule_track_get(keyspace, rule->id, event->key, &track);
    return !step->takes_late_sample && !(track.flags & SK_TRACK_RAISED_LATE) &&
           event->time + SK_STALE_AGE_MS >= step->now_ms;
}

// A query that is changed fires anew by the last value of its dead sensor.
static bool stays_blind(const sk_rule_step *step, const sk_rule_event *event)
{
    return (marks_of(step->run->keyspace, step->rule) & FORGETS) &&
           sk_rule_row_exists(step->run->keyspace, SK_RULE_ROW(UNSEEN, .id = step->rule->id, .name = event->key));
}

void sk_wishes_hand_over(sk_rule_step *step)
{
    uint64_t marks =
        wishes(step->rule, step->run->setup->context.level) ? marks_of(step->run->keyspace, step->rule) : 0;
    if (marks) set_marks(step, step->rule, marks | HANDS_OVER);
}

void sk_wishes_follow_event(sk_rule_step *step, const sk_rule_event *event)
{
    const sk_rule *rule = step->rule;
    sk_buffer device = {0};
    if (step->trial || !wishes(rule, step->run->setup->context.level)) return;
    if (!strcmp(event->kind, "dropped")) set_marks(step, rule, marks_of(step->run->keyspace, rule) | HAS_DROPPED);
    if (sk_text_is_among(sk_slice_text(event->kind), "present acknowledged"))
        set_marks(step, rule, marks_of(step->run->keyspace, rule) & ~(uint64_t)FORGETS);
    if (event->patch == SK_RULE_PATCH_FIRING && is_present(step, event) && find_device(step, event, &device) &&
        may_work(step, sk_buffer_slice(&device)))
        send_wish(step, sk_buffer_slice(&device), HOLDS | HAS_HELD | (stays_blind(step, event) ? IS_BLIND : 0),
                  marks_of(step->run->keyspace, rule) & (HANDS_OVER | HAS_DROPPED) ? "again" : "begins");
    sk_buffer_deinit(&device);
}

// ---- Definitions ----

static void withdraw(sk_eval_run *run, const sk_rule *rule)
{
    sk_rule_step step;
    bool admitted = run->admitted;
    sk_rule_step_begin(&step, run, rule);
    (void)send_words(&step, (sk_slice){0}, (sk_slice){0}, "");
    for (sk_slice device; sk_rule_row_at(run->keyspace, MARKS_ROW(rule), 0, &device, &(sk_value){0});)
        sk_rule_row_remove(&step.editor, WISH_ROW(rule, device));
    (void)sk_rule_step_end(&step);
    run->admitted = admitted;
}

void sk_wishes_follow_definition(sk_rule_step *step, const sk_rule *rule, const sk_rule *old)
{
    unsigned level = step->run->setup->context.level;
    bool keeps_device = rule && old && sk_slice_equal(rule->texts[SK_RULE_DEVICE], old->texts[SK_RULE_DEVICE]);
    if (wishes(old, level) && !keeps_device) withdraw(step->run, old);
    if (!wishes(rule, level)) return;
    uint64_t marks = keeps_device ? marks_of(step->run->keyspace, rule) : HAS_BEGUN | IS_FRESH;
    if (marks) set_marks(step, rule, marks | IS_DUE | HANDS_OVER | (rule->paused ? 0 : FORGETS));
}
