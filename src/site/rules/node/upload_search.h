// Would a query have fired by readings that it has passed over (passed_over.h)? The leader evaluates it for their time,
// with the values that all its inputs had then: at each such reading, and each minute in between. The results change no
// alarm. One that begins there and lasts for FOR makes one of the inputs behind it warn.
//
// A search takes all uploads of one group. It gets a share of each survey, so a long one delays no present reading.
// Nothing of it is stored: a new leader searches again, and leaves a warning as it is meanwhile.
#ifndef SK_SITE_RULES_NODE_UPLOAD_SEARCH_H
#define SK_SITE_RULES_NODE_UPLOAD_SEARCH_H

#include "promql/promql.h"
#include "site/rules/node/values.h"
#include "site/rules/state/when.h"

// Set the first two, and zero the rest. Both are borrowed.
typedef struct sk_upload_search {
    sk_rule_values *values;
    const sk_when *limits; // a result of a rule with CLEAR begins only beyond these

    sk_buffer spans; // empty: no search is under way
    uint64_t group, time;
    sk_ordered held;  // the results at `time`, by their hashes
    bool is_tried;    // they have been tried without the site's outages (H1 of downtime.h)
    sk_ordered heard; // and that has given these
    uint64_t work;    // in this look
    sk_promql_query *promql;
    sk_buffer text, clashes;
} sk_upload_search;

enum sk_upload_step { SK_UPLOAD_GOES_ON, SK_UPLOAD_WAITS, SK_UPLOAD_RESTS }; // WAITS: for the disk
// For a look that has made its other evaluations. RESTS: there is no more to do in this look.
enum sk_upload_step sk_upload_search_step(sk_upload_search *search, sk_look *look, const sk_rule *rule,
                                          sk_input_survey *survey);
void sk_upload_search_rest(sk_upload_search *search);  // when a look ends or is given up, before its survey is closed
void sk_upload_search_clear(sk_upload_search *search); // frees all; the search begins again

#endif
