// TS.RANGE with NOTES for the commands that ask many times, and print all notes together at the end.
#ifndef SK_CLI_SERIES_RANGE_H
#define SK_CLI_SERIES_RANGE_H

#include "kit/series_session.h"

enum { SK_RANGE_ARGUMENTS_MAX = 64, SK_RANGE_NOTES_MAX = 16 };

typedef struct sk_range_note {
    char kind[16], text[1024];
    uint64_t from, end;
} sk_range_note;

// Zeroed at first. Those that are alike and touch become one; when there are too many, those of a kind do.
typedef struct sk_range_notes {
    bool is_old_node; // it knows no notes
    size_t count;
    sk_range_note list[SK_RANGE_NOTES_MAX];
} sk_range_notes;

// As sk_series_call, and *rows are the rows. Notes of the kinds `ignored`, with spaces or NULL, are left out.
int sk_range_ask(sk_series_session *session, size_t argc, const sk_slice *argv, const char *ignored,
                 sk_range_notes *notes, const sk_resp_value **rows);
void sk_range_notes_print(const sk_range_notes *notes, sk_slice key); // on standard error

#endif
