#include "promql/notes.h"

#include "base/assert.h"
#include "base/text.h"
#include "promql/rollup.h"

// The note at `at` takes in the one behind it.
static void join(sk_notes *notes, size_t at)
{
    sk_note *note = &notes->items[at], *next = note + 1;
    SK_ASSERT(at + 1 < notes->count && note->kind == next->kind);
    if (next->end > note->end) note->end = next->end;
    note->fields |= next->fields;
    if (next->doubt.reason && sk_doubt_gives_way(&note->doubt)) note->doubt = next->doubt;
    note->doubt.hides_use |= next->doubt.hides_use;
    memmove(next, next + 1, (--notes->count - at - 1) * sizeof *next);
}

static bool touches_next(const sk_notes *notes, size_t at)
{
    const sk_note *note = &notes->items[at];
    return at + 1 < notes->count && note[1].kind == note->kind && note[1].from <= note->end;
}

static void join_nearest(sk_notes *notes)
{
    size_t nearest = 0;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i + 1 < notes->count; i++) {
        const sk_note *note = &notes->items[i];
        uint64_t distance = (uint64_t)note[1].from - (uint64_t)note->end;
        if (note[1].kind == note->kind && distance <= least) least = distance, nearest = i;
    }
    join(notes, nearest);
}

void sk_notes_add(sk_notes *notes, sk_note note)
{
    if (note.from >= note.end) return;
    size_t at = notes->count;
    for (; at; at--) {
        const sk_note *before = &notes->items[at - 1];
        if (before->kind < note.kind || (before->kind == note.kind && before->from <= note.from)) break;
    }
    memmove(&notes->items[at + 1], &notes->items[at], (notes->count++ - at) * sizeof note);
    notes->items[at] = note;
    if (at && touches_next(notes, at - 1)) join(notes, --at);
    while (touches_next(notes, at)) join(notes, at);
    if (notes->count > SK_NOTES_MAX) join_nearest(notes);
}

void sk_notes_merge(sk_notes *notes, const sk_notes *more)
{
    for (size_t i = 0; i < more->count; i++) sk_notes_add(notes, more->items[i]);
}

const char *sk_note_kind_name(enum sk_note_kind kind)
{
    static const char *const names[SK_NOTE_KINDS] = {"gap", "guess", "coarse", "missing", "double"};
    return names[kind];
}

static void explain_missing(unsigned fields, sk_buffer *out)
{
    // In the order of enum sk_rollup_field.
    static const char *const names[] = {
        "the count",
        "the sum",
        "the average",
        "the least value",
        "the greatest value",
        "the first value",
        "the last value",
        "the mean by time",
        "a meter's restarts within a bucket",
        "the samples' times",
        "single samples",
    };
    const char *separator = "downsampling did not keep ";
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!(fields >> i & 1)) continue;
        sk_buffer_append_text(out, separator);
        sk_buffer_append_text(out, names[i]);
        separator = ", nor ";
    }
    if (!fields) sk_buffer_append_text(out, "downsampling did not keep what is needed");
}

static void explain_guess(unsigned fields, sk_buffer *out)
{
    static const struct {
        unsigned field;
        const char *text;
    } reasons[] = {
        {SK_ROLLUP_LAST, "a value was held for longer than is usual for its series"},
        {SK_ROLLUP_RISE, "a meter may have restarted, rolled over, run backwards, or been replaced or misread"},
        {SK_ROLLUP_SAMPLES, "samples come unevenly but count alike; a subquery such as [1d:1m] weighs them by time"},
        {SK_ROLLUP_TIMES, "hours and dates are in UTC; hour(vector(time() + 3600)) is one hour east of it"},
        {SK_GUESS_FAR_EDGE, "the meter was not read near the edge of a period, so some use counts for a later one"},
        {SK_GUESS_CHANGED, "the value at the period's start counts, but it has changed within the period"},
        {SK_GUESS_RESUMED, "a value has not been reported again since its device or the site was away"},
        {SK_GUESS_CLOCK, SK_GUESS_CLOCK_TEXT},
        {SK_GUESS_RELABELLED, "these readings were written in another unit than the series has now (convert them with "
                              "skein series set --scale, and end this note with --relabelled 0)"},
        {SK_GUESS_UNITS,
         "it is added to a series with another unit (convert one with skein series set --scale --unit)"},
        {SK_GUESS_JUMP, "a subquery counts the jump to a new scale, offset or meter as use (put increase or rate "
                        "directly around the series)"},
        {SK_GUESS_TWO_WAY, "this device also counts what is fed in as energy (subtract its energy_export)"},
        {SK_GUESS_LEFT_OVER, "its site has renamed this series over another, so both count the same (skein status "
                             "says which to remove)"},
        {SK_GUESS_DELETED,
         "its site has deleted readings that may still count here (skein status says how to check that)"},
        {SK_GUESS_RESTORED, "this site was restored, and may lack readings that the other site had sent (skein status "
                            "has the command that brings them again)"},
    };
    const char *separator = "";
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (!((fields ? fields : SK_ROLLUP_LAST) & reasons[i].field)) continue;
        sk_buffer_append_text(out, separator);
        sk_buffer_append_text(out, reasons[i].text);
        separator = ", and ";
    }
}

void sk_note_explain(const sk_note *note, sk_slice key, sk_buffer *out)
{
    static const char *const texts[] = {
        [SK_NOTE_GAP] = "no value is known for some of this time",
        [SK_NOTE_COARSE] = "a window cuts a downsampled bucket, so its result is approximate",
        [SK_NOTE_DOUBLE] = "several keys have these labels, and each counts; a topic link may lack SORTED",
    };
    unsigned fields = note->doubt.reason ? note->fields & ~(unsigned)SK_ROLLUP_RISE : note->fields;
    if (note->doubt.reason && !fields) {
        sk_doubt_explain(&note->doubt, key, out);
        return;
    }
    if (note->kind == SK_NOTE_MISSING) explain_missing(fields, out);
    else if (note->kind == SK_NOTE_GUESS) explain_guess(fields, out);
    else if (note->kind == SK_NOTE_DOUBLE && fields == SK_DOUBLE_METERS)
        sk_buffer_append_text(out, "it is added to another meter of its device, which may count the same; choose the "
                                   "meters by the label entity");
    else sk_buffer_append_text(out, texts[note->kind]);
    if (!note->doubt.reason) return;
    sk_buffer_append_text(out, ", and ");
    sk_doubt_explain(&note->doubt, key, out);
}
