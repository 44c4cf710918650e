// One look of the leader at a rule. It gives findings, so nothing is written while nothing changes. It is a survey of all
// the rule's subjects, or takes only the inputs that are due.
#ifndef SK_SITE_RULES_NODE_LOOK_H
#define SK_SITE_RULES_NODE_LOOK_H

#include "node/engine/engine.h"
#include "site/rules/node/inputs.h"
#include "site/rules/node/kind_check.h"
#include "site/rules/node/remark_check.h"
#include "site/rules/node/rights.h"
#include "site/rules/node/units.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/outdated.h"

enum { SK_LOOK_SLICE_WORK = 8192, SK_LOOK_FEW_INPUTS = 16 };
enum sk_survey_need { SK_SURVEY_UNNEEDED, SK_SURVEY_SOON, SK_SURVEY_NOW };

typedef struct sk_look {
    sk_hearing hearing; // must be the first member
    const sk_space *space;
    uint32_t user;
    sk_findings *findings;
    sk_rule_inputs *inputs;
    bool is_survey;            // else it judges single inputs, and leaves alarms for the unknown to the next survey
    enum sk_survey_need needs; // whether the look's findings call for a survey
    uint64_t next_ms;          // of devices: the wall time before which only a write can change what it has found

    // These belong to the slice under way.
    const sk_rule *rule; // each slice has its own copy, so what outlasts one must not point to it
    uint64_t clock_ms, wall_ms, work;
    uint64_t lookback_ms;  // the lookback of `space`
    uint64_t raised_ms;    // see sk_rule_watcher
    uint64_t back_ms;      // the end of the power cut, if the rule is outdated (state/outdated.h); else 0
    uint64_t start_for_ms; // then its FOR, if its first word is one that may wait (state/starts.h); else 0
    sk_series_store store;

    sk_buffer links; // the broken links
    sk_unit_check units;
    sk_remark_check remarks; // of a plain rule
    sk_kind_check kinds;
    sk_buffer cursor, text;
    enum { SK_LOOK_AT_LOST, SK_LOOK_AT_OFFLINE, SK_LOOK_AT_UNHEARD } stage; // of a survey of devices
    bool has_matched, has_live_series;
    bool has_all_tracks;         // a survey of a plain rule has seen them
    bool has_held_back;          // the alarm of an unheard device
    bool has_complained_of_rule; // as (rule) or as (part)
} sk_look;

// The default space, which has the registry.
static inline const sk_keyspace *sk_look_site(const sk_look *look)
{
    return sk_keyspace_of(look->space->all->list[SK_SPACE_DEFAULT]->machine);
}

// It borrows its arguments, and must not be moved.
void sk_look_begin(sk_look *look, const sk_space *space, const sk_rule *rule, sk_rule_inputs *inputs,
                   sk_findings *findings, bool is_survey);
void sk_look_resume(sk_look *look, const sk_rule *rule); // before each slice
void sk_look_deinit(sk_look *look);                      // also accepts a zeroed look
void sk_look_shift(sk_look *look, int64_t by_ms);        // shifts the look to an input's own time (stamping.h), or back

static inline void sk_look_needs(sk_look *look, enum sk_survey_need need)
{
    if (need > look->needs) look->needs = need;
}

uint64_t sk_look_lookback(const sk_look *look, uint32_t space);
// A plain rule is still finding its series, so some may only seem to be missing.
bool sk_look_is_scanning(const sk_look *look, const sk_rule *rule);
// Something is unknown for a reason other than a series' silence. Its alarm waits for the rule's delay.
void sk_look_complain(sk_look *look, const sk_rule *rule, sk_slice name, const char *why, sk_slice detail);
// See state/remarks.h; from level 6 on. The first remark of a subject is also the text of its alarm, and sets `has_told`.
// Without `has_told` it is harmless. The end checks the limits, and ends the remarks that the survey has not made.
void sk_look_remark(sk_look *look, const sk_rule *rule, sk_slice remark, sk_slice subject, bool *has_told);
void sk_look_end_remarks(sk_look *look, const sk_rule *rule, bool has_told_part);
// All series that the rule needs are retired. That makes no alarm, but the rule is neither running nor false.
void sk_look_note_all_retired(sk_look *look);
// The input's sensor is alive, but the rule is blind to its present.
void sk_look_note_unseen(sk_look *look, const sk_watched_input *input, sk_slice name);

#endif
