// Why an answer may not be true, and for which periods. Every reader of series collects these, and shows them as
// warnings, as lines of text, or as shading in a plot.
//
// Their number is bounded. Notes of one kind that touch become one, and when the list is full, the two nearest of one
// kind do. So a period may be too long, but no noted time is ever left out.
#ifndef SK_PROMQL_NOTES_H
#define SK_PROMQL_NOTES_H

#include "promql/doubt.h"

enum sk_note_kind {
    SK_NOTE_GAP,     // no value held
    SK_NOTE_GUESS,   // a value was held for longer than is usual for its series, or a counter's step is in doubt
    SK_NOTE_COARSE,  // a window cuts a downsampled bucket
    SK_NOTE_MISSING, // the function needs what downsampling did not keep
    SK_NOTE_DOUBLE,  // several series have the same labels, or may count the same
    SK_NOTE_KINDS,
};

enum { SK_NOTES_MAX = 64 };
// Among the `fields` of a GUESS: a value has been through an absence; the site was not sure of its clock.
enum { SK_GUESS_RESUMED = 1 << 14, SK_GUESS_CLOCK = 1 << 15 };
#define SK_GUESS_CLOCK_TEXT "the site was not sure of the time after a power cut or a step of its clocks"
enum { SK_GUESS_FAR_EDGE = 1 << 13 }; // likewise: a meter was not read near a window's edge
enum { SK_GUESS_CHANGED = 1 << 12 };  // likewise: the value at a period's start has not lasted to its end
// Likewise: the series had another unit then; a sum has several units; a subquery counts a jump that is no use.
enum { SK_GUESS_RELABELLED = 1 << 16, SK_GUESS_UNITS = 1 << 17, SK_GUESS_JUMP = 1 << 18 };
// Likewise: a meter also counts what is fed in; a copy could not follow its original to another key.
enum { SK_GUESS_TWO_WAY = 1 << 19, SK_GUESS_LEFT_OVER = 1 << 20 };
// Likewise: a copy has readings that its original has lost; it lacks some since its site was restored.
enum { SK_GUESS_DELETED = 1 << 21, SK_GUESS_RESTORED = 1 << 22 };
enum { SK_DOUBLE_METERS = 1 }; // the `fields` of a DOUBLE: a sum has unlike meters of one device

typedef struct sk_note {
    enum sk_note_kind kind;
    unsigned fields;   // for MISSING: what was needed (enum sk_rollup_field); for GUESS: LAST if held, RISE if counted
    int64_t from, end; // in milliseconds since 1970; without `end`
    sk_doubt doubt;    // the first about a meter's step
} sk_note;

// All zero: none. They are sorted by kind, and then by time.
typedef struct sk_notes {
    size_t count;
    sk_note items[SK_NOTES_MAX + 1]; // the last is room for adding
} sk_notes;

void sk_notes_add(sk_notes *notes, sk_note note); // an empty period adds nothing
void sk_notes_merge(sk_notes *notes, const sk_notes *more);

const char *sk_note_kind_name(enum sk_note_kind kind); // such as "gap"
// Appends what it means, without its times: "downsampling did not keep the greatest value".
// `key` is that of its series, for a command that it suggests, and may be empty.
void sk_note_explain(const sk_note *note, sk_slice key, sk_buffer *out);

#endif
