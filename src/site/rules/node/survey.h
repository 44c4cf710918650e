// The search for all series that a query reads, on snapshots and with its user's rights. A rule of the default space also
// sees this node's copies of the spaces with a prefix, if every member has one: else its alarms would come and go with the
// leader.
#ifndef SK_SITE_RULES_NODE_SURVEY_H
#define SK_SITE_RULES_NODE_SURVEY_H

#include "site/rules/node/gaps.h"
#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

typedef struct sk_input_survey sk_input_survey;

bool sk_input_survey_covers(const sk_space *own, const sk_space *space); // a query of the first reads the second
bool sk_input_survey_can_open(const sk_space *space);                    // none of its spaces is half loaded
bool sk_input_survey_has_other_spaces(const sk_space *space);            // readings of other spaces wake no rule
// It borrows `look` and `condition`. NULL: `why` has gained a sentence.
sk_input_survey *sk_input_survey_open(sk_look *look, const sk_condition *condition, sk_buffer *why);
bool sk_input_survey_loses_space(const sk_input_survey *survey); // it must be closed in this turn
void sk_input_survey_close(sk_input_survey *survey);

typedef struct sk_surveyed {
    sk_watched_input input; // for sk_inputs_take
    sk_series series;
} sk_surveyed;

enum sk_input_survey_step { SK_SURVEY_PASSES, SK_SURVEY_FINDS, SK_SURVEY_ENDS };
// What it finds is valid until the next step. At its end it complains of a query that can never hold.
enum sk_input_survey_step sk_input_survey_step(sk_input_survey *survey, const sk_rule *rule, sk_surveyed *out);
void sk_input_survey_note(sk_input_survey *survey, const sk_watched_input *input); // once it has been judged
void sk_input_survey_end(sk_input_survey *survey, const sk_rule *rule); // ends early, if only the history is needed
sk_promql_source *sk_input_survey_history(sk_input_survey *survey); // after its end: the series that are not retired
bool sk_input_survey_series(const sk_input_survey *survey, const sk_promql_stored *stored,
                            sk_series *out); // of one that the history has found

// Sets `is_out_of_sight` of an input that has just been judged. Its newest sample leaves the look-back at `leaves_ms`.
void sk_input_follow_sight(const sk_rule_gaps *gaps, sk_look *look, sk_watched_input *input, uint64_t leaves_ms);

#endif
