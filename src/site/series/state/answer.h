// Builds the reply to a query (query.h), in slices, from snapshots of the stores of one or more spaces.
#ifndef SK_SITE_SERIES_STATE_ANSWER_H
#define SK_SITE_SERIES_STATE_ANSWER_H

#include "site/series/state/answer_rights.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/query.h"
#include "resp/resp.h"

typedef struct sk_series_answer sk_series_answer;

// Copies the arguments. NULL: they are wrong, and the error has been replied. A `size_max` of 0 sets no bound.
sk_series_answer *sk_series_answer_open(size_t argc, const sk_slice *argv, unsigned level, size_t size_max,
                                        sk_reply *reply);
void sk_series_answer_set_time(sk_series_answer *answer, uint64_t wall_ms); // no value is held beyond it
// Before the first step. Holds the store; replies show its keys behind `prefix`.
void sk_series_answer_add_store(sk_series_answer *answer, const sk_series_store *store, sk_slice space,
                                sk_slice prefix);
// NULL, or the source that it walks (promql_source.h). The caller adds each store to that as well, in the same order.
struct sk_series_source *sk_series_answer_source(sk_series_answer *answer);

// Likewise. Takes over `devices`, which must be held.
void sk_series_answer_take_devices(sk_series_answer *answer, sk_device_labels devices);

// Works for about `budget` units and adds them to *work. True: there is more. `rights` may be NULL.
bool sk_series_answer_step(sk_series_answer *answer, const sk_series_answer_rights *rights, size_t budget,
                           uint64_t *work);
// After the last step the reply is its head and then its body, which may be taken. NULL: it outgrew its bound.
sk_buffer *sk_series_answer_body(sk_series_answer *answer);
void sk_series_answer_head(const sk_series_answer *answer, sk_reply *reply);
size_t sk_series_answer_memory(const sk_series_answer *answer);
void sk_series_answer_close(sk_series_answer *answer); // at any time, and before the stores' spaces close

void sk_reply_labels(sk_reply *reply, sk_slice labels);

#endif
