#include "cli/series/range.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/words.h"
#include "kit/terminal.h"

enum { KINDS_ROOM = 8 }; // stays free for notes unlike any other, so that many guesses cannot hide a gap

static void add_note(sk_range_notes *notes, const sk_resp_value *given)
{
    sk_slice kind = sk_resp_item(given, 0)->text, text = sk_resp_item(given, 3)->text;
    sk_range_note note = {.from = (uint64_t)sk_resp_item(given, 1)->integer,
                          .end = (uint64_t)sk_resp_item(given, 2)->integer};
    snprintf(note.kind, sizeof note.kind, "%.*s", (int)kind.size, (const char *)kind.data);
    snprintf(note.text, sizeof note.text, "%.*s", (int)text.size, (const char *)text.data);
    bool is_crowded = notes->count >= SK_RANGE_NOTES_MAX - KINDS_ROOM;
    for (size_t i = notes->count; i--;) {
        sk_range_note *other = &notes->list[i];
        bool continues = !strcmp(other->text, note.text) && note.from <= other->end && other->from <= note.end;
        if (!continues && !(is_crowded && !strcmp(other->kind, note.kind))) continue;
        if (note.from < other->from) other->from = note.from;
        if (note.end > other->end) other->end = note.end;
        return;
    }
    if (notes->count < SK_RANGE_NOTES_MAX) notes->list[notes->count++] = note;
}

int sk_range_ask(sk_series_session *session, size_t argc, const sk_slice *argv, const char *ignored,
                 sk_range_notes *notes, const sk_resp_value **rows)
{
    sk_slice words[SK_RANGE_ARGUMENTS_MAX + 1];
    SK_ASSERT(argc <= SK_RANGE_ARGUMENTS_MAX);
    if (notes->is_old_node) return sk_series_call(session, argc, argv, rows);
    memcpy(words, argv, argc * sizeof *argv);
    words[argc] = sk_slice_text("NOTES");
    session->is_optional = true;
    int code = sk_series_call(session, argc + 1, words, rows);
    session->is_optional = false;
    if (code) return code;
    if ((*rows)->type == SK_RESP_FAILURE) {
        notes->is_old_node = sk_slice_equal((*rows)->text, sk_slice_text("ERR TSDB: wrong arguments"));
        return notes->is_old_node ? sk_series_call(session, argc, argv, rows) : sk_series_refused(argv[1], *rows);
    }
    const sk_resp_value *given = sk_resp_item(*rows, 1);
    for (const sk_resp_value *note = given->items; note < given->items + given->count; note++) {
        if (!ignored || !sk_text_is_among(sk_resp_item(note, 0)->text, ignored)) add_note(notes, note);
    }
    *rows = sk_resp_item(*rows, 0);
    return 0;
}

void sk_range_notes_print(const sk_range_notes *notes, sk_slice key)
{
    sk_buffer lines = {0};
    char from[SK_TIME_TEXT_MAX], end[SK_TIME_TEXT_MAX];
    for (const sk_range_note *note = notes->list; note < notes->list + notes->count; note++) {
        sk_buffer_append_text(&lines, "skein series: ");
        sk_terminal_append(&lines, sk_slice_text(note->kind));
        sk_buffer_append_text(&lines, " in ");
        sk_terminal_append(&lines, key);
        sk_series_time(from, note->from);
        sk_series_time(end, note->end);
        sk_buffer_printf(&lines, " from %s to %s: ", from, end);
        sk_terminal_append(&lines, sk_slice_text(note->text));
        sk_buffer_append_byte(&lines, '\n');
    }
    fflush(stdout);
    if (lines.size) fwrite(lines.data, 1, lines.size, stderr);
    sk_buffer_deinit(&lines);
}
