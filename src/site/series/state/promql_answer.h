// Builds the reply to TS.QUERY or TS.QUERYLIST in slices: as RESP, or as one string with the JSON of Prometheus's API.
//
// An error's first word says whose fault it is: ERR for a wrong query, QUERYFAILED for one that cannot be evaluated on
// these samples or within the limits, and TIMEOUT.
#ifndef SK_SITE_SERIES_STATE_PROMQL_ANSWER_H
#define SK_SITE_SERIES_STATE_PROMQL_ANSWER_H

#include "site/series/state/answer.h"
#include "site/series/state/promql_source.h"

enum { SK_PROMQL_TIMEOUT_MS = 30 * 1000 }; // unless the command asks for less

typedef struct sk_promql_answer sk_promql_answer;

bool sk_promql_is_command(sk_slice name);

typedef struct sk_promql_setup {
    uint64_t now_ms;
    size_t size_max;                       // of the reply, and of the query's memory besides
    const sk_series_answer_rights *rights; // borrowed; NULL: all
} sk_promql_setup;

// Copies what it needs of the arguments. NULL: they are wrong, and the error has been replied.
sk_promql_answer *sk_promql_answer_open(size_t argc, const sk_slice *argv, const sk_promql_setup *setup,
                                        sk_reply *reply);
void sk_promql_answer_close(sk_promql_answer *answer); // at any time, and before the stores' spaces close

// Before the first step.
sk_series_source *sk_promql_answer_source(sk_promql_answer *answer);
void sk_promql_answer_warn(sk_promql_answer *answer, sk_slice sentence); // only JSON shows it

// Works for about `budget` samples and adds them to *work. True: there is more. It appends to the reply only once the
// result is whole, or replies an error. `elapsed_ms` is counted from the command's arrival.
bool sk_promql_answer_step(sk_promql_answer *answer, uint64_t elapsed_ms, uint64_t budget, uint64_t *work,
                           sk_reply *reply);
size_t sk_promql_answer_memory(const sk_promql_answer *answer);

#endif
