// Prometheus's remote read. Each query becomes a TS.MRANGE with those of its matchers that a filter can say; the others
// are applied to the reply.
//
//     ReadRequest  { 1: Query { 1: from, 2: to, 3: Matcher { 1: = != =~ !~, 2: name, 3: value } } }
//     ReadResponse { 1: Result { 1: TimeSeries, as in remote_write.h } }
#ifndef SK_SITE_SERIES_FORMAT_REMOTE_READ_H
#define SK_SITE_SERIES_FORMAT_REMOTE_READ_H

#include "site/series/format/intake.h"
#include "site/series/format/labels.h"

enum { SK_REMOTE_READ_REQUEST_MAX = 16 * 1024, SK_REMOTE_READ_RESPONSE_MAX = 16 * 1024 * 1024 };

typedef struct sk_remote_matcher {
    sk_slice name, value;
    bool negated, is_pattern;
} sk_remote_matcher;

typedef struct sk_remote_read {
    sk_reader request;  // set this, and zero the rest
    sk_buffer response; // whole once there is no more command
    const char *error;  // static
    size_t matcher_count;
    sk_remote_matcher matchers[SK_MATCHERS_MAX];
    // The reply under way.
    bool begun, wanted;
    int64_t series_left, rows_left;
    sk_buffer result, series;
} sk_remote_read;

// Appends the next query's command. False: there is none, or an error.
bool sk_remote_read_command(sk_remote_read *read, sk_buffer *out);

enum sk_remote_taken { SK_TAKEN_ALL, SK_TAKEN_SLICE, SK_TAKEN_TOO_LITTLE }; // ALL: also after an error
// Takes a slice off that command's reply, which is an array in RESP2 and may be incomplete.
enum sk_remote_taken sk_remote_read_take(sk_remote_read *read, sk_slice *reply);
void sk_remote_read_deinit(sk_remote_read *read);

#endif
