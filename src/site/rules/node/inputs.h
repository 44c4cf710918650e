// The series that a rule reads, as the leader remembers them. A *survey* searches for all of them. Between surveys each
// is judged alone, when it has a reading or when its value runs out.
//
// Invariant: an input is in `readers` and in `by_group`, and in `by_due` unless it is never due. While a rule's inputs are
// *packed* (delta_coder.h) they are in none of these, and can only be unpacked or cleared.
#ifndef SK_SITE_RULES_NODE_INPUTS_H
#define SK_SITE_RULES_NODE_INPUTS_H

#include "base/time.h"
#include "site/rules/node/texts.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/unknown.h"

// What state/device_clock.h says of a query's input. Zeroed once the site's time is sure and its last burst has settled.
typedef struct sk_input_guess {
    uint64_t settles_in_ms;
    uint64_t present_time; // of a reading that outranks the newest sample
    bool has_offset, is_stale, ends_nothing;
    bool is_unordered; // its newest sample is (site/series/state/restamp.h)
    bool has_stamped;  // only in a cut-out, and also after the guess (state/last_stamped.h)
    double stamped_value;
} sk_input_guess;

// Where a query's look-back began at the input's last judgement, by the input's own clock (G6 of gaps.h).
typedef struct sk_input_edge {
    uint64_t start;
    uint64_t reading;       // the time of the last valid one until then
    uint64_t moved_ms;      // when a late one last took its place
    uint64_t doubted_until; // 0: no upload is filling a gap there
} sk_input_edge;

// The gap that a query's look-back reaches across, by the input's own clock (gaps.h). Zeroed: there is none.
typedef struct sk_input_gap {
    uint64_t resumed_ms;  // G7: the first reading after it; 0: there is no trial
    uint64_t counts_from; // G8: what a meter has used in it before then is left out; 0: nothing is
    int64_t lag_ms;       // in the trials of G7 and G9, the look-back ends so much earlier; 0: it is not moved
    uint64_t lasts_from;  // in the trial of G9, the reading at this time goes on holding; 0: none does
} sk_input_gap;

// The zeros that a counter shows (zeros.h), by its own clock. Zeroed while it shows anything else.
typedef struct sk_input_zeros {
    uint64_t searched_to;
    uint64_t read;       // the time of the last reading before them
    uint64_t warns_from; // 0: never
    bool warns;
} sk_input_zeros;

// The old upload that was last searched for a missed alarm (passed_over.h). Zeroed: none was.
typedef struct sk_input_upload {
    uint32_t missed;          // that alarm's time in minutes; 0: there is none
    uint32_t kinds : 8;       // of the periods for which a query has yet to be evaluated (upload_search.h)
    uint32_t is_searched : 1; // that has begun
    uint32_t hash : 23;
} sk_input_upload;

enum { SK_UPLOAD_HASH_MASK = (1 << 23) - 1 };

// The input's last reading has been deleted, and no new one has come (deletions.h). Zeroed: that is not so.
typedef struct sk_input_deletion {
    uint64_t at_ms;
    double value;       // that reading's, calibrated; NaN if it is not valid
    double final_value; // likewise, of its last before it was emptied; NaN if it is not empty
    bool is_changed;    // the series now ends with another value or is empty, or a count or a sum lacks that reading
    bool is_misdated;   // see site/series/state/last_deleted.h
    bool is_ahead;      // otherwise, that reading's time had not come
    bool holds_start;   // the rule's first word has to wait (state/starts.h)
    uint32_t age_ms;    // of that reading at the deletion, or less
} sk_input_deletion;

typedef struct sk_watched_input {
    uint64_t identity; // tells it from the rule's others
    sk_slice key;
    uint32_t space;
    uint32_t survey; // the last that has found it
    sk_ns due;
    size_t place;               // in `by_due`
    uint64_t clock_ms, wall_ms; // when it was last judged; 0: never
    sk_series_memory memory;
    sk_input_verdict verdict;
    sk_ns safe_until;        // of a plain rule: it stays known until then, whatever valid readings come
    bool is_idle;            // the rule passes it by until its next reading
    bool is_unknown;         // the rule's grace is over, or its alarm for the series is still open
    bool is_stale;           // see state/stale.h
    bool is_outdated;        // see state/outdated.h
    bool warns_of_clock;     // see passed_over.h
    uint8_t ahead_warning;   // see samples_ahead_warning.h
    uint16_t mixed_minutes;  // see passed_over.h: for how much longer it warns of a step back
    uint64_t stale_since_ms; // by the space's clock
    sk_input_zeros zeros;
    sk_input_upload upload;

    // Of a query (state/condition.h).
    bool for_sensors;       // the arithmetic of its space
    bool was_just_retired;  // results that go with it are dropped, and not resolved
    bool is_old;            // see state/old_reading.h
    bool is_missing;        // the query does not get its value
    bool is_out_of_sight;   // its value holds, but is older than a look-back that needs a sample (state/remarks.h)
    bool knows_age;         // otherwise `age_ms` is an upper bound
    uint16_t is_mixed : 1;  // its start waits, since the look-back has old samples (state/mixed.h)
    uint16_t mix_left : 15; // in minutes, of a step back that only the leader has seen
    uint64_t age_ms;        // of its last reading, when that came
    uint64_t renewed_ms;    // see site/series/state/stamps.h
    uint64_t renewal;       // the space's clock when that last changed; unlike the wall clock, it is never set back
    unsigned word;          // as in sk_promql_stored
    uint32_t selector;
    sk_slice labels; // a set
    uint64_t group;
    uint64_t unjudged_to; // 1 + the time of the last reading that waits to be evaluated (moments.h); 0: none does
    uint64_t losses;      // its rule's, when it was last judged
    uint64_t idle_to;     // 1 + the time of its newest sample, when it was last passed by; 0: it had none

    int64_t lag_ms; // of its time behind the site's (stamping.h)
    sk_input_guess guess;

    // Of a query's late readings (backlog.h).
    uint64_t backlog_from, backlog_to; // the times that have yet to be replayed; none if the second is 0
    uint64_t backlog_last;             // that of the last reading among them
    uint64_t backlog_ms, backlog_look; // the wall time at which those last grew, and the last look begun by then
    bool is_replayed;                  // by the last step
    bool backlog_is_behind;            // it has come behind a newer reading
    bool owes_place;                   // the stored place is behind, or has times that are yet to be judged
    bool knows_place;                  // the next two are valid
    uint64_t heard_run, heard_time;    // as in sk_late_place
    uint64_t stored_place;             // the hash of that place
    struct sk_holes *holes;            // owned; NULL: it is not of a mergeable space

    sk_pauses pauses; // of a query that adds it up, while that has results (bridges.h)

    // Of a query that switches (gaps.h).
    double last_value;     // the last valid one; NaN: it has none
    bool was_present;      // ever, for this definition and this leader
    bool has_veto;         // G9 of gaps.h
    uint32_t read_in;      // the low bits of 1 + the number of the look in which it last had news or `is_stale` changed
    uint64_t turned_in;    // 1 + the number of the look in which it last went missing or came back
    uint64_t corrected_in; // likewise, in which `correction` last changed
    uint64_t correction;   // stands for its offset and scale; 0: it was idle so far
    sk_evidence evidence;  // if its selector looks back
    uint64_t last_time;    // of its last valid reading, if it has a veto and looks back
    bool is_awaited;       // likewise: it reports regularly, and its hold is short
    bool is_steady;        // likewise: the look-back takes its values as they hold, and it reports only changes
    bool is_cycling;       // likewise: its value changed more than once in its last look-back
    uint32_t returned_in;  // as `read_in`, of the look in which it last came back, or was heard while it was missing
    uint64_t away_since_ms; // when its value had stopped being known before that
    double away_value;      // its `last_value` meanwhile
    uint64_t stray_ms;      // when a sample of a wrong date last came into its window; 0: none has
    sk_input_edge edge;     // if its selector looks back
    sk_input_gap gap;       // likewise
    sk_input_deletion deletion;
} sk_watched_input;

static inline uint64_t sk_input_own_time(const sk_watched_input *input, uint64_t site_ms)
{
    return input->lag_ms > 0 && site_ms < (uint64_t)input->lag_ms ? 0 : site_ms - (uint64_t)input->lag_ms;
}

static inline uint64_t sk_input_site_time(const sk_watched_input *input, uint64_t own_ms)
{
    return input->lag_ms < 0 && own_ms <= (uint64_t)-input->lag_ms ? 1 : own_ms + (uint64_t)input->lag_ms;
}

// Set the first three, and zero the rest.
typedef struct sk_rule_inputs {
    uint64_t rule;
    sk_ordered *readers;   // of all rules: hash of the key, rule, identity
    sk_input_texts *texts; // of all rules, or NULL
    sk_buffer packed;      // empty: they are not
    sk_ordered by_group;   // group, selector, identity
    sk_buffer by_due;      // pointers, as a binary heap by due and identity
    uint32_t survey;       // counts them
    uint64_t found;        // by the one under way
    uint64_t polled_ms; // the space's clock at a time when no input had a reading that is still to be judged; 0: none
    uint64_t losses;    // how often news of readings has been lost
} sk_rule_inputs;

// Of a query's input. Its next judgement must find its readings in the series, as it does for another space.
static inline bool sk_input_lacks_news(const sk_rule_inputs *inputs, const sk_watched_input *input)
{
    return input->wall_ms && input->losses != inputs->losses;
}

// The input with the identity and key of `wanted`, which is copied if there is none. It counts as found by this survey.
sk_watched_input *sk_inputs_take(sk_rule_inputs *inputs, const sk_watched_input *wanted);
// Removes those that this survey has not found. `note`, unless it is NULL, gets the group of each.
void sk_inputs_remove_unfound(sk_rule_inputs *inputs, void (*note)(sk_ordered *groups, uint64_t group),
                              sk_ordered *groups);
void sk_inputs_clear(sk_rule_inputs *inputs);
uint64_t sk_inputs_bytes(const sk_rule_inputs *inputs); // about what the unpacked ones take, without their texts
void sk_inputs_pack(sk_rule_inputs *inputs);            // pointers to them become invalid
void sk_inputs_unpack(sk_rule_inputs *inputs);

// The first entry from `at` on, in either map. `at` moves behind it. NULL: there is none.
sk_watched_input *sk_inputs_next(const sk_ordered *map, sk_ordered_key *at);

void sk_inputs_plan(sk_rule_inputs *inputs, sk_watched_input *input, sk_ns due);
sk_watched_input *sk_inputs_earliest(const sk_rule_inputs *inputs); // NULL: none will ever be due

#endif
