// PromQL as Prometheus 3 has it, without native histograms and experimental features. No I/O and no clock: series come
// from a source (source.h), and the caller decides how long a query runs at a time.
//
//     sk_promql_query *query = sk_promql_open(&request, source, &why);
//     while ((state = sk_promql_next(query, &work, work_max, &piece)) == SK_PROMQL_PIECE) use(&piece);
//     sk_promql_close(query);                  or, after PAUSED or WAITING, call sk_promql_next again later
//
//     lexer.h, parser.c    text -> expressions (syntax.h)      functions.c   the table of functions and aggregations
//     plan.c               expressions -> operators            operator.h    how operators work and pause
//     promql.c             the result, piece by piece          regex.h, labels.h, number.h, summary.h, quantile.h
//     walk.h, hold.h       sensors' arithmetic                 cursor.h      samples and downsampled buckets
//
// A CHANGE HERE CAN SPLIT REPLICAS. Queries are evaluated by one node, but the lexer, the parser, the table of functions
// and the patterns (regex.h) also run while entries are applied: they decide whether a rule is accepted, and which series
// a plain rule watches (site/rules/state/when.h). Members of different releases must agree on that. So whatever changes
// what is accepted or matched, even a mend, has to wait for a new cluster level, as `integrate` does in rules
// (sk_expr_needs_level_5).
#ifndef SK_PROMQL_PROMQL_H
#define SK_PROMQL_PROMQL_H

#include "promql/syntax.h"

// The next samples of a series of the result, or an item of a list. Valid until the next call.
typedef struct sk_promql_piece {
    bool begins;   // it is the first of its series
    sk_slice text; // its labels (labels.h); or a string, a name or a value
    const sk_promql_sample *samples;
    size_t count; // never 0 in a result of numbers
} sk_promql_piece;

enum sk_promql_state { SK_PROMQL_PIECE, SK_PROMQL_PAUSED, SK_PROMQL_WAITING, SK_PROMQL_ENDED, SK_PROMQL_FAILED };

typedef struct sk_promql_query sk_promql_query;

// Copies what it needs of the request, and does not search the source yet. NULL: `why` has gained what is wrong with it.
sk_promql_query *sk_promql_open(const sk_promql_request *request, sk_promql_source *source, sk_buffer *why);
// The same for a caller that has parsed the request's one text. It borrows `parsed` until it is closed.
sk_promql_query *sk_promql_open_parsed(const sk_promql_request *request, const sk_expr *parsed,
                                       sk_promql_source *source, sk_buffer *why);
void sk_promql_close(sk_promql_query *query); // at any time

// Adds to `work`, in samples, and pauses soon after that has reached `work_max`. WAITING: the source said "later".
enum sk_promql_state sk_promql_next(sk_promql_query *query, uint64_t *work, uint64_t work_max, sk_promql_piece *out);

enum sk_promql_type sk_promql_result_type(const sk_promql_query *query); // a range query gives a matrix
sk_slice sk_promql_failure(const sk_promql_query *query);                // a sentence, after FAILED
size_t sk_promql_memory(const sk_promql_query *query);

// Why the result so far may not be true. Notes name their series until there are SK_PROMQL_NOTES_MAX. False: there are no
// more. The labels are valid until the query is closed.
bool sk_promql_note_at(const sk_promql_query *query, size_t index, sk_promql_note *out);
int64_t sk_promql_bucket_ms(const sk_promql_query *query); // of the longest downsampled bucket that was read; 0: none

#endif
