// Samples as JSON, for `skein series query`, `export` and `plot`.
#ifndef SK_CLI_SERIES_JSON_H
#define SK_CLI_SERIES_JSON_H

#include <jansson.h>
#include "kit/series_session.h"
#include "site/series/format/shared_series.h"

// A number. JSON has none for NaN and the infinities, so those are the strings "NaN", "+Inf" and "-Inf", as in PromQL.
json_t *sk_series_json_value(double value);
// Prints a result of TS.QUERY: [{"labels": {...}, "samples": [[ms, value], ...]}, ...], or a string.
// If the result is one of `count` periods between `edges`, each value gets the time at which its period begins.
void sk_series_json_print_result(sk_slice expression, const sk_resp_value *result, const sk_resp_value *notes,
                                 const uint64_t *edges, size_t count);
void sk_series_json_add_note(json_t *object, const sk_resp_value *note); // to its member `notes`
// Whether a note of TS.QUERY may be about this series of the result: none of their labels differ, or it is shared.
bool sk_series_note_is_about(const sk_shared_series *shared, const sk_resp_value *note, const sk_resp_value *entry);
// Fills the empty `set` (promql/labels.h) with the labels of a reply.
void sk_series_read_labels(sk_buffer *set, const sk_resp_value *pairs);

#endif
