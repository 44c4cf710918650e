// What a step of a job (job.h) is given, and how it ends.
#ifndef SK_HOST_HTTP_SERIES_STEP_H
#define SK_HOST_HTTP_SERIES_STEP_H

#include "host/http/response.h"
#include "site/series/format/lines.h"

// What was left out of line protocol, or misplaced, without an error.
typedef struct sk_http_losses {
    uint64_t strings, collapsed, in_1970;
    char collapsed_key[SK_COLLAPSED_KEY_SIZE]; // one of the last request that had any
} sk_http_losses;

enum sk_job_result {
    SK_JOB_GOES_ON,
    SK_JOB_ASKS,  // it has appended a command
    SK_JOB_WAITS, // for more of the reply
    SK_JOB_DONE,  // the response is set, and borrows from the job
};

typedef struct sk_job_io {
    sk_slice body; // whole, and the same at every step
    uint64_t now_ms;
    sk_buffer *command;
    sk_buffer *reply; // what has come of it, which is no error. The job empties it when it has taken all
    sk_http_response *response;
    unsigned level;         // the cluster's
    uint64_t history_max;   // of the default space
    sk_http_losses *losses; // it adds to them
    sk_slice login;         // empty: it has none
} sk_job_io;

#endif
