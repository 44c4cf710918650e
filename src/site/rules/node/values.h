// What one evaluation of a query reads. A selector that stands for present values gets them from the rule's inputs, so a
// value is in the query exactly if the rule counts it as known. Other selectors read their series' history.
// gather.h fills it in before each evaluation.
#ifndef SK_SITE_RULES_NODE_VALUES_H
#define SK_SITE_RULES_NODE_VALUES_H

#include "site/rules/node/bridges.h"
#include "site/rules/node/deletions.h"
#include "site/rules/node/downtime.h"
#include "site/rules/node/gaps.h"
#include "site/rules/node/moments.h"
#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// A query is also evaluated with other values than it has (gaps.h), in all cases but BRIDGED, OUTAGE and RUN_OUT
// only if it switches. These are bits.
enum sk_values_trial {
    SK_TRIAL_NONE,
    SK_TRIAL_FILLED,         // each missing input has its last valid value
    SK_TRIAL_FRESH,          // inputs with old readings are left out
    SK_TRIAL_RESUMED = 4,    // the readings before the gap of G7 are left out
    SK_TRIAL_RECENT = 8,     // all that is outdated is left out (state/outdated.h)
    SK_TRIAL_VETOES = 16,    // each lost input with a veto is as it last was (G9)
    SK_TRIAL_PRESENT = 32,   // as BRIDGED, but an input of B2 of bridges.h has had its present value all along
    SK_TRIAL_BRIDGED = 64,   // the values of inputs that are back have held while they were away (bridges.h)
    SK_TRIAL_STAMPED = 128,  // each input has its value of state/last_stamped.h, and each missing one its last
    SK_TRIAL_OUTAGE = 256,   // where a lack of samples counts, the site's outages are left out (downtime.h)
    SK_TRIAL_DELETED = 512,  // deleted last readings are in place (deletions.h), and a cut-out's missing inputs filled
    SK_TRIAL_RUN_OUT = 1024, // a count over an empty window is zero (G3)
    SK_TRIAL_LEVELS = 2048,  // as FILLED, and the window of a missing level has only its last value (G1, G2)
    SK_TRIAL_UNCHANGED = 4096, // each input that is back in this look has the value with which it went (G4)
    SK_TRIAL_LOWER = 8192,     // each input behind a resting result has the lower of its values then and now (G4)
    SK_TRIAL_HIGHER = 16384,   // likewise, the higher
    SK_TRIALS_OF_RETURN = SK_TRIAL_UNCHANGED | SK_TRIAL_LOWER | SK_TRIAL_HIGHER,
    SK_TRIALS_ALL = 32767
};

typedef struct sk_known_value {
    const sk_watched_input *input;
    sk_promql_sample sample;
} sk_known_value;

// Set `condition`, `inputs` and `gaps`, and zero the rest.
typedef struct sk_rule_values {
    sk_promql_source base; // must be the first member
    const sk_condition *condition;
    const sk_rule_inputs *inputs;
    sk_rule_gaps gaps;
    bool is_lasting;    // a value that has run out still counts
    bool has_results;   // the group has some that may end
    bool replays;       // the moment is a step of a backlog (backlog.h)
    bool awaits_record; // H4 of downtime.h
    bool runs_device;   // with SK_TRIAL_RUN_OUT: the end of a result stops a device that the rule has started
    bool fills_levels;  // for a siren, SK_TRIAL_LEVELS says what the last values give (G1 of gaps.h)
    enum sk_values_trial trial;
    unsigned trials; // a bit for each trial that would change the values

    sk_buffer known;     // the group's sk_known_value, by selector
    sk_ordered doubts;   // selector, hash of shared labels: what is wrong with the inputs that have them
    sk_ordered rests;    // likewise: since when a result of those inputs rests (G4 of gaps.h)
    sk_ordered lags;     // hash of a key: the lag of its input, if that has one (stamping.h)
    sk_ordered gapped;   // hash of a key, selector: the sk_input_gap of its input, if that has one
    sk_ordered bridged;  // hash of a key: the trial bridges all gaps of that series, and these are its sk_pauses
    sk_ordered flat;     // hash of a key: the sample that is all of that series in the trial
    sk_buffer downtimes; // the sk_downtime of each selector
    const sk_input_survey *survey;
    sk_promql_source *history;
    sk_slice site;     // whose copies the group has (state/other_sites.h); empty: this one's series
    int64_t back_ms;   // in SK_TRIAL_RECENT, `history` begins then
    bool is_abandoned; // the group has lost all its inputs, so that its site is not known

    size_t selector, at;            // the position of the search under way
    const sk_promql_sample *opened; // NULL: the open series is one of `history`
    sk_promql_sample flat_sample;   // `opened` points here for a series of `flat`
    int64_t read_from;              // the open series' samples before this time are left out
    int64_t read_until;             // unless it is 0, those up to this time are kept all the same
    int64_t lasts_from;             // unless it is 0, so are its absences, and its samples after this time
    bool is_level_6;
    sk_bridges bridges;
    sk_group_reports reports; // a trial has those of the gathering before it
    sk_ordered common_gaps;   // likewise; the gaps of H9 of downtime.h, by sk_values_gap_key
    sk_ordered meter_bridges; // B6 of bridges.h, by sk_values_meter_key
} sk_rule_values;

void sk_rule_values_note_rest(sk_rule_values *values, sk_slice set, uint64_t since_ms); // before the gathering
void sk_rule_values_clear(sk_rule_values *values);

// What is wrong with the inputs behind a result.
typedef struct sk_result_doubts {
    uint64_t overdue_since_ms; // 0: no input is overdue
    uint64_t renewed_ms;       // when an input last reported a danger that may be new; 0: none has
    uint64_t renewal;          // that input's `renewal`
    uint64_t stranded_ms;      // the latest time of a reading that may be left from a wrong date; 0: none may
    uint64_t lost_in;          // the latest `turned_in` of the missing inputs that have ever been present
    uint64_t away_since_ms;    // the earliest of the inputs that are back in this look; 0: none is
    sk_deletion_doubts deletions;
    sk_evidence evidence;
    enum {
        SK_DOUBT_MISSING = 1,
        SK_DOUBT_RETIRED = 2,
        SK_DOUBT_STALE = 4,
        SK_DOUBT_LIVE = 8,             // from here on only for a rule that switches: some input still gives an answer
        SK_DOUBT_PRESENT = 16,         // some input is not even missing
        SK_DOUBT_UNFILLED = 32,        // some missing input has no last value to stand for it
        SK_DOUBT_GONE = 64,            // an input has gone missing in this look
        SK_DOUBT_BACK = 128,           // an input has come back in this look
        SK_DOUBT_CORRECTED = 256,      // an input has got another offset or scale in this look
        SK_DOUBT_FRESH = 512,          // some input is present, and not stale
        SK_DOUBT_REPLAYED = 1024,      // for any rule: the step of a backlog is for some input
        SK_DOUBT_BACKLOG = 2048,       // for any rule: an input's backlog goes on
        SK_DOUBT_CLOCK = 4096,         // for any rule: an input's reading may be a stray (state/device_clock.h)
        SK_DOUBT_UPLOAD = 8192,        // if it switches: G6 of gaps.h, or last_stamped.h
        SK_DOUBT_OUTDATED = 16384,     // for a rule that switches: an input is outdated
        SK_DOUBT_UNORDERED = 32768,    // as STALE, but its end may stop a device (site/series/state/restamp.h)
        SK_DOUBT_OLD = 65536,          // as STALE, but only for what starts or releases (state/old_reading.h)
        SK_DOUBT_WAS_OLD = 131072,     // such an input gives no value now, so it taints only what is held for it
        SK_DOUBT_WAS_AWAY = 262144,    // an amount lacks what came while an input was away (B3 of bridges.h)
        SK_DOUBT_DIED = 524288,        // only in SK_TRIAL_OUTAGE: H5 of downtime.h
        SK_DOUBT_UNHEARD = 1048576,    // for an outdated rule with FOR: an input has not reported since the outage
        SK_DOUBT_SKEWED = 2097152,     // only in SK_TRIAL_OUTAGE: H9 of downtime.h
        SK_DOUBT_STALE_NEWS = 4194304, // beside STALE: what is stale may have come in this look
    } flags;
} sk_result_doubts;

// After an evaluation: what it has made of this input cannot be trusted, so it counts as missing.
void sk_rule_values_distrust(sk_rule_values *values, const sk_watched_input *input);
sk_result_doubts sk_rule_values_doubts(const sk_rule_values *values, sk_slice set);
bool sk_rule_values_lack_selector(const sk_rule_values *values, sk_slice set); // D6 of deletions.h

// ---- For gather.c ----

void sk_rule_values_init_source(sk_rule_values *values, sk_input_survey *survey); // sets `base`, `survey` and `history`
void sk_rule_values_add_doubts(sk_rule_values *values, const sk_watched_input *input, sk_result_doubts doubts);
sk_downtime *sk_rule_values_downtime(const sk_rule_values *values, size_t selector);

// The keys of the maps in sk_rule_values.
sk_ordered_key sk_values_series_key(sk_slice series);
sk_ordered_key sk_values_gapped_key(sk_slice series, size_t selector);
sk_ordered_key sk_values_doubts_key(const sk_rule_values *values, size_t selector, sk_slice set);
sk_ordered_key sk_values_gap_key(const sk_rule_values *values, const sk_downtime *downtime, sk_slice set,
                                 bool is_tried);
sk_ordered_key sk_values_meter_key(const sk_rule_values *values, size_t selector, sk_slice series, sk_slice set);

#endif
