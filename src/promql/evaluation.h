// What all parts of one running query share: its budget of work, its memory and its failure.
//
// PAUSING. A function that may take long returns false when it must stop, and is later called again with the same
// arguments, unless the query has failed. Its progress is in a struct, not on the stack. One with several phases is a
// coroutine in the manner of Duff's device, in which no local variable outlasts an SK_AWAIT:
//
//     SK_RESUME(self->line) {
//         for (self->at = 0; self->at < count; self->at++) SK_AWAIT(self->line, something_long(self->at));
//     }
//     return sk_finished(&self->line);
//
// FAILING only notes why and ends the budget. So a caller need not look: it stops at its next pause.
#ifndef SK_PROMQL_EVALUATION_H
#define SK_PROMQL_EVALUATION_H

#include "base/list.h"
#include "promql/syntax.h"

#define SK_RESUME(line) \
    switch (line)       \
    case 0:
#define SK_AWAIT(line, done)          \
    do {                              \
        (line) = __LINE__;            \
        __attribute__((fallthrough)); \
    case __LINE__:                    \
        if (!(done)) return false;    \
    } while (0)

static inline bool sk_finished(int *line)
{
    *line = 0;
    return true;
}

typedef struct sk_evaluation {
    sk_promql_source *source;
    int64_t start, end, lookback_ms; // of the request
    bool is_strict;
    uint64_t work, work_max;
    bool waiting; // for the source
    sk_buffer failure;
    sk_buffer *clashes; // of the request
    size_t memory, memory_max;
    sk_list allocations;
    sk_arena arena;
    sk_buffer labels, text; // scratch
    sk_regex_matcher matcher;

    int64_t bucket_ms;     // the longest that was read
    sk_promql_note *notes; // of the series before the open one
    size_t note_count;
    // These come last, since their room need not be cleared.
    sk_notes open_notes;  // of the open series
    sk_notes other_notes; // those for which `notes` had no room
} sk_evaluation;

void sk_evaluation_init(sk_evaluation *evaluation, sk_promql_source *source, const sk_promql_request *request);
void sk_evaluation_deinit(sk_evaluation *evaluation); // frees all that was taken

static inline bool sk_evaluation_may_go_on(const sk_evaluation *evaluation)
{
    return evaluation->work < evaluation->work_max;
}

// Returns false. Only the first failure is kept.
bool sk_evaluation_fail(sk_evaluation *evaluation, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool sk_evaluation_fail_over(sk_evaluation *evaluation, const char *why, sk_slice labels);
// Fails the query if the pattern is too costly.
bool sk_evaluation_matches(sk_evaluation *evaluation, const sk_regex *regex, sk_slice text);

// ---- Notes ----

void sk_evaluation_note(sk_evaluation *evaluation, enum sk_note_kind kind, int64_t from, int64_t end);
// Of a meter. Without a reason for doubt, a bucket has kept too little.
void sk_evaluation_note_step(sk_evaluation *evaluation, const sk_doubt *doubt, int64_t from, int64_t end);
// A guess, since samples that come unevenly were counted alike.
void sk_evaluation_note_uneven(sk_evaluation *evaluation, int64_t from, int64_t end);
// Notes those of these fields that the bucket did not keep. False: it has not even an estimate of them.
bool sk_evaluation_uses(sk_evaluation *evaluation, const sk_rollup *bucket, unsigned fields);
void sk_evaluation_note_samples(sk_evaluation *evaluation, const sk_rollup *bucket); // each of them would be needed
void sk_evaluation_note_guess(sk_evaluation *evaluation, unsigned why, int64_t from, int64_t end); // see notes.h
// The open series is done. Borrows the labels, and the key of `series`, which may be NULL.
void sk_evaluation_file_notes(sk_evaluation *evaluation, sk_slice labels, const sk_promql_stored *series);

// ---- Memory. These succeed even if they fail the query, so ask first for what no limit bounds ----

bool sk_evaluation_affords(sk_evaluation *evaluation, size_t count, size_t size); // false: the query has failed
void *sk_evaluation_take(sk_evaluation *evaluation, size_t size);                 // uninitialised
void *sk_evaluation_take_zeroed(sk_evaluation *evaluation, size_t size);
void *sk_evaluation_give(sk_evaluation *evaluation, void *memory); // which may be NULL; returns NULL
// An array, at first NULL, of `count` elements: returns it with room for one more.
void *sk_evaluation_extend(sk_evaluation *evaluation, void *array, size_t count, size_t size);
sk_slice sk_evaluation_keep(sk_evaluation *evaluation, sk_slice bytes); // a copy, until the end

// ---- A stable merge sort by bytes ----

typedef struct sk_sorted {
    sk_slice key;
    size_t index;
} sk_sorted;

// Zeroed, it is empty.
typedef struct sk_sorter {
    sk_sorted *entries;
    size_t count;
    bool unsorted;
    sk_sorted *merged;
    size_t width, left, right, done;
} sk_sorter;

void sk_sorter_add(sk_evaluation *evaluation, sk_sorter *sorter, sk_slice key, size_t index); // borrows the key
bool sk_sorter_sort(sk_evaluation *evaluation, sk_sorter *sorter);                            // may pause
size_t sk_sorter_find(const sk_sorter *sorter, sk_slice key); // the place of the first entry that is not before it

#endif
