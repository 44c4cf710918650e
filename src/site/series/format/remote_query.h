// One query of Prometheus's remote read: which series it selects, and its result.
//
//     Query  { 1: from, 2: to, 3: Matcher { 1: = != =~ !~, 2: name, 3: value } }
//     Result { 1: TimeSeries, as in remote_write.h }
//
// Prometheus 2 fails a whole query over one name that it could not have made. So a result has the labels of shown.h
// with _ for each byte that a name may not have. Both spellings of a name select its series.
//
// A result has no place for notes. So samples from downsampled buckets make a series of their own, with the label
// skein_resolution="1h".
#ifndef SK_SITE_SERIES_FORMAT_REMOTE_QUERY_H
#define SK_SITE_SERIES_FORMAT_REMOTE_QUERY_H

#include "promql/matcher.h"
#include "site/series/format/labels.h"
#include "site/series/format/samples.h"

enum { SK_REMOTE_READ_REQUEST_MAX = 16 * 1024, SK_REMOTE_READ_RESPONSE_MAX = 16 * 1024 * 1024 };

#define SK_REMOTE_READ_MALFORMED "the body is no ReadRequest"
#define SK_REMOTE_READ_TOO_LARGE "the answer would exceed 16 MiB: ask for less time or fewer series"

typedef struct sk_remote_query {
    const char *error; // static. Once it is set, the query is of no more use
    int64_t from, to;
    size_t matcher_count;
    sk_label_matcher matchers[SK_MATCHERS_MAX];
    sk_arena arena;
    sk_regex_matcher matching;
    sk_buffer shown, legacy; // the labels of the series at hand, with their own names and with legacy names
    sk_buffer name;
    size_t series_at; // where the samples' series begins in the result; 0: there is none
} sk_remote_query;

// A series as it is stored (labels.h). `key` begins with its space's prefix, if that is shown.
typedef struct sk_remote_series {
    sk_slice key, labels;
} sk_remote_series;

sk_remote_query *sk_remote_query_open(sk_slice bytes); // borrows them; see `error`
void sk_remote_query_close(sk_remote_query *query);    // NULL is allowed

// Conditions on stored labels that every selected series meets, for the index. There may be none.
void sk_remote_query_filter(const sk_remote_query *query, sk_filter *out);
// Adds to `work`, which is about bytes looked at. May set `error`.
bool sk_remote_query_selects(sk_remote_query *query, sk_remote_series series, uint64_t *work);

// Of a series that it selects: also the samples of its buckets of this width, or with 0 its raw samples?
bool sk_remote_query_selects_resolution(sk_remote_query *query, uint64_t bucket_ms);

// These append to a result. A series is begun, gets its samples, and is ended.
void sk_remote_query_begin_series(sk_remote_query *query, sk_buffer *out, sk_remote_series series, uint64_t bucket_ms);
void sk_remote_query_add_sample(sk_buffer *out, sk_sample sample);
void sk_remote_query_end_series(sk_remote_query *query, sk_buffer *out); // harmless if none is begun

// Begins the field 1 of a message, before its size is known. Returns where its bytes begin, for the second call.
size_t sk_remote_field_begin(sk_buffer *out);
void sk_remote_field_end(sk_buffer *out, size_t at);

#endif
