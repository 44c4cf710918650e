// What the leader keeps of a rule's query (query.h). query_readings.c notes new readings in it, and query.c judges them.
#ifndef SK_SITE_RULES_NODE_QUERY_STATE_H
#define SK_SITE_RULES_NODE_QUERY_STATE_H

#include "promql/promql.h"
#include "site/rules/node/backlog.h"
#include "site/rules/node/results.h"
#include "site/rules/node/survey.h"
#include "site/rules/node/unjudged.h"
#include "site/rules/node/upload_search.h"
#include "site/rules/state/when.h"

enum { SK_QUERY_BACKLOG_MAX = 100 * 1000 }; // of late readings, and of moments that one group takes without catching up

struct sk_rule_query {
    sk_condition condition;
    sk_when limits; // with CLEAR the condition has those of that, and a result begins only beyond these
    bool is_woken, compares_newest;
    uint64_t period_ms;
    uint64_t selection;    // see departures.h
    bool has_short_window; // so the period is shorter than EVERY
    sk_rule_inputs *inputs;
    sk_rule_values values;
    sk_rule_results results;
    bool knows_results; // they are those of the rule's rows
    sk_ordered moments;
    sk_rule_backlog replay;
    sk_unjudged unjudged;
    sk_upload_search uploads;
    sk_ordered troubled; // groups that each survey evaluates again
    uint64_t backlog;    // moments since a look last left none behind
    bool has_skipped;    // readings, and has yet to say so

    // Of the look under way.
    enum { RESTS, SEARCHES, EVALUATES, LOOKS_BACK, TRIES_UPLOADS } phase;
    sk_ns began;
    uint64_t began_ms; // by the space's clock
    sk_input_survey *survey;
    uint64_t group, taken; // the one that it has come to, and how many of its moments
    sk_last_step last_step;
    bool is_cut, is_behind;
    sk_buffer name, labels;

    // Of the evaluation under way.
    sk_promql_query *promql;
    sk_result_diff comparison;
    uint64_t time;     // of the values
    unsigned tried;    // trials that are over, or are not needed
    bool looks_before; // at the time before a late reading. What held then has had its alarm
    sk_ordered held_before;
};

#endif
