// Parses replies. Independent of src/redis, so that a bug there is not mirrored here.
#ifndef SIM_HISTORY_ANSWER_H
#define SIM_HISTORY_ANSWER_H

#include "sim/history/history.h"

enum sim_answer_kind {
    SIM_ANSWER_OK, // +OK
    SIM_ANSWER_NULL,
    SIM_ANSWER_NUMBER,
    SIM_ANSWER_TEXT,
    SIM_ANSWER_ARRAY, // `text` is the whole array, with its header
    // Not applied: there is no quorum, or this node cannot serve.
    SIM_ANSWER_DOWN,
    SIM_ANSWER_REFUSED, // not applied
    SIM_ANSWER_FULL,    // likewise, because the space is full
    SIM_ANSWER_UNKNOWN, // may or may not be applied
    SIM_ANSWER_ODD,     // anything else; text says what
};

typedef struct sim_answer {
    enum sim_answer_kind kind;
    sk_slice text; // borrowed
    int64_t number;
    bool late;    // the request timed out in this node's queue
    bool loading; // it timed out behind a peer's state
} sim_answer;

// 1 and `*used`, 0: more is needed, -1: not a reply.
int sim_answer_parse(sk_slice input, sim_answer *out, size_t *used);
// Sets the operation's outcome and result. False: the answer is impossible, and `problem` says why.
bool sim_answer_settle(const sim_answer *answer, sim_operation *operation, char *problem, size_t size);
// Sets the outcome if the answer is an error that any operation may get. False: it is not.
bool sim_answer_settle_error(const sim_answer *answer, sim_operation *operation);

#endif
