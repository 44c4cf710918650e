// skein series export KEY...: pages through all keys side by side, so its memory does not grow with their length.
#include <stdio.h>

#include "base/alloc.h"
#include "base/words.h"
#include "cli/series/json.h"
#include "import/sheets/csv.h"
#include "cli/series/periods.h"
#include "cli/series/range.h"
#include "cli/series/series.h"
#include "cli/series/set.h"
#include "cli/series/sheet.h"
#include "cli/series/totals.h"
#include "kit/output.h"
#include "kit/selection.h"
#include "kit/series_gaps.h"
#include "kit/terminal.h"
#include "site/series/format/duration.h"
#include "wire/codec.h"

enum { PAGE_SAMPLES = 5000, KEYS_MAX = SK_CSV_CELLS_MAX - 1 };

typedef struct pager {
    sk_slice key;
    uint64_t from; // of the next page
    bool is_last;
    size_t at, count;
    sk_range_notes notes;
    sk_buffer gaps;       // a list (kit/series_gaps.h); without --gaps it has at most one, which is not printed
    sk_reader later_gaps; // those behind `gap_ms`
    uint64_t gap_ms;      // when the next gap begins; UINT64_MAX: none does
    bool has_gap_moved;
    sk_sample page[PAGE_SAMPLES];
} pager;

static int fill(sk_series_session *session, pager *one)
{
    if (one->at < one->count || one->is_last) return 0;
    char texts[3][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       one->key,
                       sk_series_number(texts[0], one->from),
                       sk_series_number(texts[1], session->to),
                       sk_slice_text("COUNT"),
                       sk_series_number(texts[2], PAGE_SAMPLES)};
    int code = sk_range_ask(session, 6, argv, NULL, &one->notes, &reply);
    if (code) return code;
    for (one->at = one->count = 0; one->count < reply->count && one->count < PAGE_SAMPLES; one->count++) {
        one->page[one->count] = sk_series_row(&reply->items[one->count], 1);
        one->from = one->page[one->count].time + 1;
    }
    one->is_last = one->count < PAGE_SAMPLES || one->from > session->to;
    return 0;
}

static void next_gap(pager *one, uint64_t least)
{
    uint64_t time = 0;
    while (time < least && sk_reader_left(&one->later_gaps)) time = sk_read_varint(&one->later_gaps);
    one->gap_ms = time < least ? UINT64_MAX : time;
    one->has_gap_moved = false;
}

// Without --gaps they only serve a warning, so the user need not have the right to ask.
static int find_gaps(sk_series_session *session, pager *one)
{
    sk_server *server = &session->server;
    bool is_wanted = sk_cli_value(session->arguments, "--gaps");
    if (!sk_series_gaps_ask(server, one->key, session->from, session->to, !is_wanted, &one->gaps)) {
        if (!server->reply) return sk_server_complain(server);
        if (is_wanted) return sk_series_refused(one->key, server->reply);
        server->code = 0;
    }
    one->later_gaps = sk_reader_make(is_wanted ? sk_buffer_slice(&one->gaps) : (sk_slice){0});
    next_gap(one, 1);
    return 0;
}

static void warn_of_gaps(const pager *one)
{
    char key[SK_SERVER_PROBLEM_MAX];
    sk_terminal_copy(key, sizeof key, one->key);
    fflush(stdout);
    fprintf(stderr,
            "skein series: nulls have ended values of %s. An import keeps that only if you export with --gaps\n", key);
}

enum cell { CELL_EMPTY, CELL_SAMPLE, CELL_GAP };

// A cell cannot have both, so a gap that begins with its sample moves to the next millisecond.
static enum cell take_cell(pager *one, uint64_t time, double *value)
{
    bool has_sample = one->at < one->count && one->page[one->at].time == time;
    if (has_sample) *value = one->page[one->at++].value;
    if (has_sample && one->has_gap_moved) next_gap(one, time); // this sample is its end
    bool has_gap = one->gap_ms == time;
    if (has_gap && has_sample) {
        one->gap_ms++;
        one->has_gap_moved = true;
    } else if (has_gap) {
        next_gap(one, time + 1);
    }
    return has_sample ? CELL_SAMPLE : has_gap ? CELL_GAP : CELL_EMPTY;
}

static void append_row(sk_buffer *out, pager *pagers, size_t count, uint64_t time)
{
    sk_period_append_time(out, time);
    for (pager *one = pagers; one < pagers + count; one++) {
        double value = 0;
        enum cell cell = take_cell(one, time, &value);
        if (cell == CELL_SAMPLE) sk_series_sheet_append_number(out, value);
        else sk_buffer_append_text(out, cell == CELL_GAP ? "," SK_GAP_CELL : ",");
    }
    sk_buffer_append_byte(out, '\n');
}

static void print_json_row(pager *pagers, size_t count, uint64_t time)
{
    for (pager *one = pagers; one < pagers + count; one++) {
        double value = 0;
        enum cell cell = take_cell(one, time, &value);
        if (cell == CELL_EMPTY) continue;
        sk_output_json_line("{s:o, s:I, s:o}", "key", sk_output_bytes(one->key), "time", (json_int_t)time, "value",
                            cell == CELL_GAP ? json_null() : sk_series_json_value(value));
    }
}

// ---- Keys ----

// Such as air@avg:1h.
static bool is_downsampled(sk_slice key)
{
    size_t at = key.size;
    while (at && key.data[at - 1] != '@') at--;
    sk_slice rest = sk_text_after(key, at), aggregator;
    return at && sk_text_next(&rest, ':', &aggregator) && sk_duration_parse(rest, &(uint64_t){0}) &&
           rest.data[rest.size - 1] > '9';
}

// False: the word is a key, or selects nothing.
static bool select_keys(sk_server *server, const char *word, sk_buffer *keys, size_t *count)
{
    sk_arena arena = {0};
    sk_word_list found = {.arena = &arena};
    sk_select_in_place_of_key(server, word, &found);
    for (size_t i = 0; i < found.count; i++) sk_write_sized(keys, sk_slice_text(found.list[i]));
    *count += found.count;
    sk_arena_deinit(&arena);
    return found.count > 0;
}

// Appends the word, or the series that it means if it is no key. Each gets its size before it.
static int find_keys(sk_series_session *session, const char *word, sk_buffer *keys, size_t *count)
{
    const sk_resp_value *reply;
    sk_slice pattern = sk_slice_text(word);
    bool is_pattern = strpbrk(word, "*?");
    if (select_keys(&session->server, word, keys, count)) return 0;
    int code = is_pattern ? sk_series_call(session, 2, (sk_slice[]){sk_slice_text("EXISTS"), pattern}, &reply) : 0;
    if (code) return code;
    if (!is_pattern || reply->integer) {
        sk_write_sized(keys, pattern);
        ++*count;
        return 0;
    }
    size_t before = *count;
    sk_buffer cursor = {0};
    sk_buffer_append_text(&cursor, "0");
    do {
        sk_slice argv[] = {
            sk_slice_text("SCAN"),  sk_buffer_slice(&cursor), sk_slice_text("MATCH"), pattern,
            sk_slice_text("COUNT"), sk_slice_text("1000"),    sk_slice_text("TYPE"),  sk_slice_text("TSDB-TYPE")};
        if ((code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &reply))) break;
        const sk_resp_value *found = sk_resp_item(reply, 1);
        for (size_t i = 0; i < found->count; i++) {
            if (is_downsampled(found->items[i].text) && !strchr(word, '@')) continue;
            sk_write_sized(keys, found->items[i].text);
            ++*count;
        }
        sk_buffer_clear(&cursor);
        sk_buffer_append_slice(&cursor, sk_resp_item(reply, 0)->text);
    } while (*count <= KEYS_MAX && !sk_slice_equal(sk_buffer_slice(&cursor), sk_slice_text("0")));
    sk_buffer_deinit(&cursor);
    if (code || (*count > before && *count <= KEYS_MAX)) return code;
    if (*count == before) fprintf(stderr, "skein series: no series matches %s\n", word);
    else fprintf(stderr, "skein series: with %s there are more than %d series\n", word, KEYS_MAX);
    return SK_EXIT_FAILED;
}

// A state's samples are the numbers of its words, which differ from series to series.
static void append_words(sk_buffer *line, sk_slice key, const sk_resp_value *words)
{
    if (!words->count) return;
    sk_buffer_append_text(line, "skein series: the words of ");
    sk_terminal_append(line, key);
    for (size_t i = 0; i < words->count; i++) {
        sk_buffer_printf(line, "%s %zu=", i ? "," : " are", i);
        sk_terminal_append(line, words->items[i].text);
    }
    sk_buffer_append_byte(line, '\n');
}

static void append_corrections(sk_buffer *line, sk_slice key, const sk_resp_value *description, bool of_buckets)
{
    sk_arena arena = {0};
    sk_word_list flags = {.arena = &arena};
    sk_series_corrections_spell(&flags, description);
    if (flags.count) {
        sk_buffer_append_text(line, of_buckets ? "skein series: the summaries of " : "skein series: the samples of ");
        sk_terminal_append(line, key);
        sk_buffer_append_text(
            line, of_buckets ? " are not corrected. Export that key with --by and --aggregate, which apply "
                             : " are as they were sent. Where you import them, also say: skein series set KEY ");
        sk_terminal_append(line, sk_slice_text(sk_words_quote(&flags)));
        sk_buffer_append_byte(line, '\n');
    }
    sk_arena_deinit(&arena);
}

// Says what the file's numbers do not. Older nodes know no descriptions.
static void print_description(sk_series_session *session, sk_slice key, bool of_buckets)
{
    const sk_resp_value *info;
    if (of_buckets) key.size = (size_t)((const uint8_t *)memrchr(key.data, '@', key.size) - key.data);
    session->is_optional = true;
    int code =
        sk_series_call(session, 3, (sk_slice[]){sk_slice_text("TS.INFO"), key, sk_slice_text("DESCRIPTION")}, &info);
    session->is_optional = false;
    if (code) return;
    sk_buffer lines = {0};
    append_words(&lines, key, sk_resp_field(info, "words"));
    if (of_buckets || !sk_cli_value(session->arguments, "--by")) append_corrections(&lines, key, info, of_buckets);
    fflush(stdout);
    if (lines.size) fwrite(lines.data, 1, lines.size, stderr);
    sk_buffer_deinit(&lines);
}

static int export_samples(sk_series_session *session, sk_reader keys, size_t count)
{
    pager *pagers = sk_alloc_zeroed(count * sizeof *pagers);
    bool as_json = sk_output_wants_json(session->arguments);
    bool lacks_samples = false;
    sk_buffer out = {0};
    int code = 0;
    sk_buffer_append_text(&out, "time");
    for (size_t i = 0; i < count; i++) {
        pagers[i].key = sk_read_sized(&keys);
        pagers[i].from = session->from;
        sk_series_sheet_append_text(&out, pagers[i].key);
        if (!code) code = find_gaps(session, &pagers[i]);
    }
    sk_buffer_append_byte(&out, '\n');
    for (uint64_t time = 0; !code && time != UINT64_MAX && !ferror(stdout); sk_buffer_clear(&out)) {
        time = UINT64_MAX;
        for (pager *one = pagers; !code && one < pagers + count; one++) {
            code = fill(session, one);
            if (one->at < one->count && one->page[one->at].time < time) time = one->page[one->at].time;
            if (one->gap_ms < time) time = one->gap_ms;
        }
        if (!code && as_json && time != UINT64_MAX) print_json_row(pagers, count, time);
        if (code || as_json) continue;
        if (time != UINT64_MAX) append_row(&out, pagers, count, time);
        fwrite(out.data, 1, out.size, stdout);
    }
    for (pager *one = pagers; !code && one < pagers + count; one++) {
        sk_range_notes_print(&one->notes, one->key);
        if (one->gaps.size && !sk_cli_value(session->arguments, "--gaps")) warn_of_gaps(one);
        for (size_t i = 0; i < one->notes.count; i++) lacks_samples |= !strcmp(one->notes.list[i].kind, "missing");
    }
    if (lacks_samples) fputs("skein series: --by and --aggregate also read the downsampled periods\n", stderr);
    sk_buffer_deinit(&out);
    for (size_t i = 0; i < count; i++) sk_buffer_deinit(&pagers[i].gaps);
    sk_free(pagers);
    return code;
}

int sk_series_export_csv(sk_series_session *session)
{
    sk_buffer keys = {0};
    size_t count = 0;
    int code = 0;
    for (int i = 1; !code && i < session->arguments->count; i++)
        code = find_keys(session, session->arguments->list[i], &keys, &count);
    sk_reader all = sk_reader_make(sk_buffer_slice(&keys));
    if (!code)
        code =
            (sk_cli_value(session->arguments, "--by") ? sk_series_export_totals : export_samples)(session, all, count);
    while (!code && sk_reader_left(&all)) {
        sk_slice key = sk_read_sized(&all);
        print_description(session, key, false); // a series of its own may have a key like a view's
        if (is_downsampled(key)) print_description(session, key, true);
    }
    sk_buffer_deinit(&keys);
    return code;
}
