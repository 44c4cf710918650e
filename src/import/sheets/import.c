// skein series import KEY FILE: surveys all of the file first, so that a question comes before anything is stored.
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/alloc.h"
#include "base/text.h"
#include "import/sheets/keys.h"
#include "import/sheets/replaced.h"
#include "import/sheets/report.h"
#include "import/sheets/import.h"
#include "import/sheets/sources.h"
#include "import/sheets/times.h"
#include "import/sheets/values.h"
#include "client/text_file.h"
#include "kit/series_gaps.h"
#include "kit/spelling.h"
#include "resp/error_codes.h"
#include "site/series/format/batch.h"
#include "site/series/format/text.h"

enum { FILE_SIZE_MAX = 1 << 30, PENDING_MAX = 256 * 1024, DAY_MS = 24 * 3600 * 1000 };
enum { ROWS_OF_A_PATTERN = 10 }; // after so many, a column has shown how long its numbers are
enum { ROWS_COMPARED = 32 };     // with what is stored, for each column
enum { DRY_PATIENCE_S = 5 };     // a dry run needs no node, so it does not wait long for one

typedef struct target {
    sk_buffer key, batch;
    sk_buffer gaps; // a list (kit/series_gaps.h), which is sent after the samples
    size_t count;   // in the batch
    bool is_history, labels_in_key;
    uint64_t before;
    size_t namesakes;     // the number of the first of the columns that have its name; 0: no other has it
    size_t cell_size_min; // 0: it has had no number
    sk_series_tally tally;
    sk_replaced_readings replaced;
    // The comparison with what is stored.
    int64_t stored_from, stored_end;
    uint64_t former; // bit k: a series has its name, and the number of the column that is k + 1 further right
    bool knows_former;
    int compared, votes;
} target;

typedef struct stamp {
    int64_t ms;
    size_t line;
} stamp;

typedef struct import {
    sk_series_session *session;
    sk_slice key, text;
    sk_slice typed_key; // with the quotes that `key` has lost
    sk_sheet_hints hints;
    bool labels_in_key, is_dry;
    bool has_moved;              // a column, since the last import
    bool has_unread, is_offline; // the comparison has failed for some series, or for want of a node
    size_t pending, rows, rows_in_all;
    uint64_t stored;
    uint64_t history_ms; // rules raise no alarms for samples before this
    int64_t last_ms;
    sk_buffer stamps; // of the source under way
    sk_import_report report;
    sk_sheet sheet;
    target targets[SK_CSV_CELLS_MAX];
} import;

// ---- Options ----

// The place of `word` among `words`, from 1; 0 if there is no word; -1 if it is another.
static int choose(const char *word, const char *words)
{
    int place = 1;
    for (sk_slice rest = sk_slice_text(words), one; word && sk_text_next(&rest, ' ', &one); place++) {
        if (sk_slice_equal_nocase(one, word)) return place;
    }
    return word ? -1 : 0;
}

static int read_hints(const sk_arguments *arguments, sk_sheet_hints *hints)
{
    static const double units_ms[] = {0, 1000, 1, 1e-3, 1e-6, 86400000};
    int order = choose(sk_cli_value(arguments, "--dates"), "dmy mdy ymd");
    int mark = choose(sk_cli_value(arguments, "--decimal"), "point comma");
    int unit = choose(sk_cli_value(arguments, "--time-unit"), "s ms us ns days");
    if (order < 0) return sk_cli_usage(arguments->verb, "--dates takes dmy, mdy or ymd");
    if (mark < 0) return sk_cli_usage(arguments->verb, "--decimal takes point or comma");
    if (unit < 0) return sk_cli_usage(arguments->verb, "--time-unit takes s, ms, us, ns or days");
    const time_t year_2025 = 1735689600; // a clock before it has not been set
    time_t now = time(NULL);
    *hints = (sk_sheet_hints){.time_column = sk_cli_value(arguments, "--time-column"),
                              .value_column = sk_cli_value(arguments, "--value-column"),
                              .label_column = sk_cli_value(arguments, "--label-column"),
                              .missing = sk_cli_value(arguments, "--missing"),
                              .order = (enum sk_date_order)(1 << order >> 1),
                              .mark = (enum sk_decimal_mark)mark,
                              .unit_ms = units_ms[unit],
                              .counts_days = unit == 5,
                              .has_zone = sk_cli_value(arguments, "--tz") != NULL,
                              .future_ms = now < year_2025 ? INT64_MAX : (int64_t)now * 1000 + 31LL * DAY_MS};
    return 0;
}

// ---- Samples ----

static int ingest(import *job, target *to, const sk_resp_value **reply)
{
    sk_slice argv[] = {sk_slice_text("TS.INGEST"), sk_buffer_slice(&to->key), sk_buffer_slice(&to->batch)};
    return sk_series_call(job->session, 3, argv, reply);
}

// Below level 4 a batch that is marked as history is refused. Only administrators may ask for the level, so we try.
static int ingest_history(import *job, target *to, const sk_resp_value **reply)
{
    job->session->is_optional = true;
    int code = ingest(job, to, reply);
    job->session->is_optional = false;
    if (code || (*reply)->type != SK_RESP_FAILURE) return code;
    if (!sk_text_begins((*reply)->text, sk_slice_text(SK_ERR_BAD_BATCH)))
        return sk_series_refused(sk_buffer_slice(&to->key), *reply);
    job->history_ms = 0;
    sk_buffer head = {0}; // of the same size
    sk_batch_begin(&head, &(sk_batch_head){.labels_in_key = to->labels_in_key});
    memcpy(to->batch.data, head.data, head.size);
    sk_buffer_deinit(&head);
    return ingest(job, to, reply);
}

// After a bad login or with a key of another type, the write is refused too, and says why.
static bool bars_writing(const sk_server *server)
{
    sk_slice error = server->reply->text;
    return sk_error_is(error, SK_ERROR_WRONG_TYPE) ||
           (server->code == SK_EXIT_NO_PERMISSION && !sk_error_is(error, SK_ERROR_NO_PERMISSION));
}

// A dry run needs no node, and an import needs no right to read. Only a trouble that passes stops it.
static int save_replaced(import *job, target *to)
{
    sk_server *server = &job->session->server;
    if (job->is_offline) return 0;
    int code = sk_replaced_readings_save(&to->replaced, server, sk_buffer_slice(&to->key), sk_buffer_slice(&to->batch),
                                         job->is_dry);
    if (!code) return 0;
    job->is_offline = !server->reply || code == SK_EXIT_TRY_LATER;
    if (job->is_offline && !job->is_dry) return sk_server_complain(server);
    if (!job->is_dry && bars_writing(server)) return 0;
    if (!job->has_unread)
        sk_report_say(&job->report, "stored readings cannot be read, so those of the same times are %s: %s",
                      job->is_dry ? "not compared" : "replaced without a copy", server->problem);
    job->has_unread = true;
    if (!job->is_offline) server->code = 0;
    return 0;
}

static int send_batch(import *job, target *to)
{
    const sk_resp_value *reply = NULL;
    if (!to->count) return 0;
    int code = save_replaced(job, to);
    if (!code && !job->is_dry) code = (to->is_history ? ingest_history : ingest)(job, to, &reply);
    if (code) return code;
    job->stored += reply ? (uint64_t)sk_resp_item(reply, 0)->integer : to->count;
    if (reply && reply->count >= 4) {
        job->report.problems++;
        sk_report_say(&job->report, "%lld samples up to line %zu were refused: %.*s",
                      (long long)reply->items[2].integer, job->sheet.row.line, (int)reply->items[3].text.size,
                      (const char *)reply->items[3].text.data);
    }
    if (reply) sk_report_progress(&job->report, job->stored, job->rows, job->rows_in_all);
    job->pending -= to->count;
    to->count = 0;
    to->before = 0;
    sk_buffer_deinit(&to->batch);
    return 0;
}

static int send_gaps(import *job, target *to)
{
    sk_server *server = &job->session->server;
    sk_slice key = sk_buffer_slice(&to->key);
    if (job->is_dry || sk_series_gaps_send(server, key, sk_buffer_slice(&to->gaps))) return 0;
    if (!sk_series_gaps_need_level(server)) return sk_server_complain(server);
    server->code = 0;
    job->report.problems++;
    sk_report_say(&job->report, "the gaps of %.*s are left out: they need level 6", (int)key.size,
                  (const char *)key.data);
    return 0;
}

static int take_sample(import *job, target *to, sk_sample sample)
{
    bool is_history = sample.time < job->history_ms;
    int code = is_history != to->is_history ? send_batch(job, to) : 0;
    if (code) return code;
    if (!to->count++)
        sk_batch_begin(&to->batch, &(sk_batch_head){.labels_in_key = to->labels_in_key, .is_history = is_history});
    sk_batch_add(&to->batch, to->before, sample);
    to->before = sample.time;
    to->is_history = is_history;
    sk_series_tally_add(&to->tally, (sk_series_tally){1, sample.time, sample.time});
    return ++job->pending > PENDING_MAX || to->count == SK_INGEST_SAMPLES ? send_batch(job, to) : 0;
}

// A file may end without a line break, so only a number that is shorter than all before it shows that the file is cut.
static bool is_cut(import *job, const sk_csv_row *row, size_t column)
{
    sk_slice cell = row->cells[column];
    size_t *least = &job->targets[column].cell_size_min;
    if (cell.data + cell.size != job->text.data + job->text.size) {
        if (!*least || cell.size < *least) *least = cell.size;
        return false;
    }
    if (job->rows > ROWS_OF_A_PATTERN && cell.size < *least) return true;
    sk_report_say(&job->report, "line %zu has no line break: if the file was cut there, its last number lacks digits",
                  row->line);
    return false;
}

static int take_values(import *job, const sk_csv_row *row, uint64_t ms)
{
    int code = 0;
    for (size_t i = 0; !code && i < row->count; i++) {
        sk_sample sample = {.time = ms};
        sk_slice cell = row->cells[i];
        enum sk_decimal_mark mark = job->sheet.columns[i].mark;
        if (!mark || sk_values_is_missing(&job->sheet, cell)) continue;
        if (sk_slice_equal(cell, sk_slice_text(SK_GAP_CELL))) sk_write_varint(&job->targets[i].gaps, ms);
        else if (is_cut(job, row, i))
            sk_report_problem(&job->report, row->line, cell,
                              "seems cut short with the file; if it is whole, end the file with a line break");
        else if (sk_written_number_read(cell, mark, &sample.value)) code = take_sample(job, &job->targets[i], sample);
        else
            sk_report_problem(&job->report, row->line, cell,
                              sk_decimal_marks(cell, &(bool){0}) ? "has another decimal mark than its column"
                                                                 : "is no number");
    }
    return code;
}

static int take_row(import *job, const sk_csv_row *row, bool names_no_source)
{
    const sk_sheet *sheet = &job->sheet;
    int64_t ms = 0;
    const char *why = sk_times_of_row(sheet, row, job->last_ms, &ms);
    if (!why && row->count > sheet->width) why = "is in a row with more cells than there are columns";
    if (names_no_source && !sheet->is_influx) why = "is in a row that names no sensor";
    job->rows++;
    if (why) {
        sk_report_problem(&job->report, row->line, sk_csv_cell(row, sheet->time_columns[0]), why);
        return 0;
    }
    job->last_ms = ms;
    sk_buffer_append(&job->stamps, &(stamp){ms, row->line}, sizeof(stamp));
    return take_values(job, row, (uint64_t)ms);
}

// ---- Sources ----

static void name_targets(import *job, const sk_csv_row *row)
{
    for (size_t i = 0; i < job->sheet.width; i++) {
        sk_buffer_clear(&job->targets[i].key);
        job->targets[i].labels_in_key = job->labels_in_key;
        if (job->sheet.columns[i].mark) sk_sheet_key(&job->sheet, job->key, i, row, &job->targets[i].key);
    }
}

// A key that the user may not read counts as absent.
static bool exists(sk_server *server, const sk_buffer *key)
{
    if (server->code) return false;
    if (!sk_server_call(server, 2, (sk_slice[]){sk_slice_text("EXISTS"), sk_buffer_slice(key)}))
        return server->reply->integer;
    if (server->code == SK_EXIT_NO_PERMISSION) server->code = 0;
    return false;
}

// Release 0.4.0 kept the quotes of air{room="hall"} in each column's key. A column goes on with such a series, unless
// it has one without quotes too.
static int keep_quoted_targets(import *job, const sk_csv_row *row)
{
    sk_server *server = &job->session->server;
    if (sk_slice_equal(job->key, job->typed_key)) return 0;
    sk_buffer quoted = {0};
    for (size_t i = 0; i < job->sheet.width; i++) {
        target *to = &job->targets[i];
        if (!job->sheet.columns[i].mark) continue;
        sk_buffer_clear(&quoted);
        sk_sheet_key(&job->sheet, job->typed_key, i, row, &quoted);
        if (!exists(server, &quoted) || exists(server, &to->key)) continue;
        sk_buffer_clear(&to->key);
        sk_buffer_append_slice(&to->key, sk_buffer_slice(&quoted));
        to->labels_in_key = sk_key_has_labels(job->typed_key);
    }
    sk_buffer_deinit(&quoted);
    return job->is_dry ? 0 : sk_server_complain(server); // a dry run needs no node
}

static int compare_stamps(const void *left, const void *right)
{
    const stamp *a = left, *b = right;
    return a->ms != b->ms ? (a->ms > b->ms) - (a->ms < b->ms) : (a->line > b->line) - (a->line < b->line);
}

static int end_source(import *job, int code)
{
    for (target *to = job->targets; to < job->targets + job->sheet.width; to++) {
        if (!code) code = send_batch(job, to);
        if (!code) code = send_gaps(job, to);
        sk_buffer_deinit(&to->gaps);
        if (!code && to->tally.count) sk_report_series(&job->report, sk_buffer_slice(&to->key), to->tally);
        to->tally = (sk_series_tally){0};
        sk_replaced_readings_finish(&to->replaced, &job->report, sk_buffer_slice(&to->key));
    }
    stamp *stamps = (stamp *)(void *)job->stamps.data;
    size_t count = job->stamps.size / sizeof *stamps;
    if (count) qsort(stamps, count, sizeof *stamps, compare_stamps);
    for (size_t i = 1; i < count; i++) {
        if (stamps[i].ms == stamps[i - 1].ms) sk_report_repeat(&job->report, stamps[i].line, stamps[i - 1].line);
    }
    sk_buffer_clear(&job->stamps);
    job->last_ms = -1;
    return code;
}

// ---- Tables ----

// Titles such as Solar and Solar+ give one name.
static void tell_namesakes_apart(import *job)
{
    name_targets(job, NULL);
    for (size_t i = 0; i < job->sheet.width; i++) {
        job->targets[i].namesakes = 0;
        sk_buffer *key = &job->targets[i].key;
        for (size_t other = 0; key->size && other < i; other++) {
            if (!sk_slice_equal(sk_buffer_slice(key), sk_buffer_slice(&job->targets[other].key))) continue;
            job->sheet.columns[i].suffixes++;
            job->targets[i].namesakes = job->targets[other].namesakes =
                job->targets[other].namesakes ? job->targets[other].namesakes : other + 1;
            sk_buffer_clear(key);
            sk_sheet_key(&job->sheet, job->key, i, NULL, key);
            other = SIZE_MAX; // the new name may be taken too
        }
    }
}

static bool read_cell(const sk_sheet *sheet, size_t column, double *out)
{
    sk_slice cell = sk_csv_cell(&sheet->row, column);
    return !sk_values_is_missing(sheet, cell) && sk_written_number_read(cell, sheet->columns[column].mark, out);
}

// The first sample that the command finds. NULL: there is none, or the user may not read it.
static const sk_resp_value *find_sample(sk_server *server, const char *command, const sk_buffer *key, int64_t from,
                                        int64_t to)
{
    char times[2][24];
    snprintf(times[0], sizeof times[0], "%lld", (long long)from);
    snprintf(times[1], sizeof times[1], "%lld", (long long)to);
    sk_slice argv[] = {sk_slice_text(command),  sk_buffer_slice(key),   sk_slice_text(times[0]),
                       sk_slice_text(times[1]), sk_slice_text("COUNT"), sk_slice_text("1")};
    if (server->code) return NULL;
    if (sk_server_call(server, 6, argv)) {
        if (server->reply && server->reply->type == SK_RESP_FAILURE) server->code = 0;
        return NULL;
    }
    return server->reply->count ? sk_resp_item(server->reply, 0) : NULL;
}

static bool read_stored(sk_server *server, const sk_buffer *key, int64_t ms, double *out)
{
    const sk_resp_value *sample = find_sample(server, "TS.RANGE", key, ms, ms);
    return sample && sk_sample_parse(sk_resp_item(sample, 1)->text, out);
}

// False: there is nothing to compare.
static bool find_stored_span(sk_server *server, target *to)
{
    to->stored_end = 0;
    to->knows_former = false;
    const sk_resp_value *sample =
        to->key.size && to->compared < ROWS_COMPARED ? find_sample(server, "TS.RANGE", &to->key, 0, INT64_MAX) : NULL;
    if (!sample) return false;
    to->stored_from = sk_resp_item(sample, 0)->integer;
    sample = find_sample(server, "TS.REVRANGE", &to->key, 0, INT64_MAX - 1);
    if (sample) to->stored_end = sk_resp_item(sample, 0)->integer + 1;
    return true;
}

// Whether the value is stored for a column of its name that stood further right, before others were deleted.
static bool was_further_right(import *job, size_t column, int64_t ms, double value)
{
    target *to = &job->targets[column];
    sk_server *server = &job->session->server;
    sk_slice own = sk_buffer_slice(to->namesakes ? &job->targets[to->namesakes - 1].key : &to->key);
    size_t name_size = sk_key_name(own).size;
    sk_buffer key = {0};
    bool was = false;
    if (!to->knows_former) to->former = 0;
    for (size_t k = 0; k < 64; k++) {
        sk_buffer_set(&key, sk_slice_make(own.data, name_size));
        sk_buffer_printf(&key, "_%zu", column + 2 + k);
        sk_buffer_append_slice(&key, sk_text_after(own, name_size));
        if (!to->knows_former) to->former |= (uint64_t)exists(server, &key) << k;
        double stored;
        was |= (to->former >> k & 1) && read_stored(server, &key, ms, &stored) && stored == value;
    }
    to->knows_former = true;
    sk_buffer_deinit(&key);
    return was;
}

// 1: this row shows that another meter has taken the column's place. -1: it speaks against that. 0: neither.
static int vote_on_move(import *job, size_t column, int64_t ms)
{
    target *to = &job->targets[column];
    double stored, own, value;
    if (to->compared == ROWS_COMPARED || ms < to->stored_from || ms >= to->stored_end ||
        !read_stored(&job->session->server, &to->key, ms, &stored))
        return 0;
    to->compared++;
    bool has_own = read_cell(&job->sheet, column, &own), is_others = false;
    for (size_t i = 0; to->namesakes && i < job->sheet.width; i++) {
        if (i != column && job->targets[i].namesakes == to->namesakes)
            is_others |= read_cell(&job->sheet, i, &value) && value == stored;
    }
    if (has_own && own == stored) return is_others ? 0 : -1;
    return is_others || (has_own && was_further_right(job, column, ms, own)) ? 1 : -1;
}

static int compare_with_stored(import *job)
{
    sk_sheet *sheet = &job->sheet;
    sk_sheet_rows rows;
    sk_sheet_rows_init(&rows, sheet);
    int64_t ms = -1;
    int code = 0;
    bool has_stored = false;
    for (size_t i = 0; i < sheet->width; i++) job->targets[i].compared = job->targets[i].votes = 0;
    while (!code && sk_sheet_rows_next(&rows)) {
        if (rows.begins_source) {
            name_targets(job, &sheet->row);
            code = keep_quoted_targets(job, &sheet->row);
            has_stored = false;
            for (size_t i = 0; i < sheet->width; i++)
                has_stored |= find_stored_span(&job->session->server, &job->targets[i]);
        }
        if (!has_stored || sk_times_of_row(sheet, &sheet->row, rows.begins_source ? -1 : ms, &ms)) continue;
        for (size_t i = 0; i < sheet->width; i++) job->targets[i].votes += vote_on_move(job, i, ms);
    }
    sk_sheet_rows_deinit(&rows);
    return code;
}

// A series of a repeated title is named by the place of its column. If a column was inserted or deleted since the last
// import, one meter's history would replace another's. Returns an exit code.
static int check_namesakes(import *job)
{
    sk_sheet *sheet = &job->sheet;
    size_t repeated = 0, values = 0;
    while (repeated < sheet->width && !sheet->columns[repeated].suffixes) repeated++;
    for (size_t i = 0; i < sheet->width; i++) values += job->targets[i].key.size > 0;
    if (repeated < sheet->width)
        sk_report_say(&job->report,
                      "columns %zu and %zu have the same name, so only their places tell their series apart: keep them "
                      "there, or give each column its own header",
                      job->targets[repeated].namesakes, repeated + 1);
    else if (values < 2 || sheet->is_influx || job->is_dry) return 0;
    if (sk_cli_value(job->session->arguments, "--replace")) return 0;
    int code = compare_with_stored(job);
    for (size_t i = 0; !code && i < sheet->width; i++) {
        if (job->targets[i].votes <= 0) continue;
        sk_report_say(&job->report,
                      "column %zu would replace the readings that another column has stored in %.*s, so the columns "
                      "have moved: keep old ones in their places, import under another name, or say --replace",
                      i + 1, (int)job->targets[i].key.size, (const char *)job->targets[i].key.data);
        job->has_moved = true;
        code = SK_EXIT_FAILED;
    }
    return code || job->is_dry ? code : sk_server_complain(&job->session->server);
}

static bool survey(import *job, sk_csv table)
{
    sk_buffer why = {0};
    memset(&job->sheet, 0, sizeof job->sheet);
    job->sheet.hints = job->hints;
    bool is_clear = sk_sheet_survey(&job->sheet, table, &why) && sk_sheet_choose_column(&job->sheet, &why);
    if (!is_clear) sk_report_say(&job->report, "%.*s", (int)why.size, (const char *)why.data);
    sk_buffer_deinit(&why);
    return is_clear;
}

static void give_notes(import *job)
{
    const sk_sheet *sheet = &job->sheet;
    for (size_t i = 0; i < sheet->width; i++) {
        sk_slice title = sk_csv_cell(&sheet->header, i);
        if (!sheet->columns[i].mark && sheet->columns[i].others)
            sk_report_say(&job->report, "column %zu '%.*s' has %s, and is left out", i + 1, (int)title.size,
                          title.size ? (const char *)title.data : "",
                          sk_column_has_units(&sheet->columns[i]) ? "a unit in its cells" : "no numbers");
        sk_slice number = sheet->columns[i].unclear;
        if (sheet->columns[i].is_mark_doubted)
            sk_report_say(&job->report,
                          "the point in '%.*s' is taken for a decimal one; if it marks thousands, import the file "
                          "again with --decimal comma",
                          (int)number.size, (const char *)number.data);
    }
    if (!sheet->needs_zone || job->hints.has_zone) return;
    if (*sheet->zone) sk_report_say(&job->report, "its times are in the zone %s, as it says", sheet->zone);
    else sk_report_say(&job->report, "it names no zone, so its times are taken for UTC; --tz gives another zone");
}

// One source after another, so that batches are large.
static int take_table(import *job)
{
    sk_sheet *sheet = &job->sheet;
    sk_sheet_rows rows;
    give_notes(job);
    tell_namesakes_apart(job);
    if (!job->hints.has_zone) sk_zone_set(*sheet->zone ? sheet->zone : "UTC");
    int code = check_namesakes(job);
    sk_sheet_rows_init(&rows, sheet);
    while (!code && sk_sheet_rows_next(&rows)) {
        if (rows.begins_source) {
            code = end_source(job, code);
            name_targets(job, &sheet->row);
            if (!code) code = keep_quoted_targets(job, &sheet->row);
        }
        if (!code) code = take_row(job, &sheet->row, rows.names_none);
    }
    sk_sheet_rows_deinit(&rows);
    return end_source(job, code);
}

static int take_tables(import *job, sk_slice text)
{
    sk_csv rest = {.rest = text}, table = rest;
    size_t tables = 0;
    job->text = text;
    for (; sk_sheet_next_table(&rest, &table) || !tables; tables++) {
        if (!survey(job, table)) return SK_EXIT_FAILED;
    }
    for (size_t i = 0; i < text.size; i++) job->rows_in_all += text.data[i] == '\n';
    job->history_ms = sk_series_history_ms();
    int code = 0;
    for (rest = (sk_csv){.rest = text}; !code && sk_sheet_next_table(&rest, &table);) {
        if (tables == 1 || survey(job, table)) code = take_table(job);
    }
    if (job->report.all.last_ms > (uint64_t)job->hints.future_ms)
        sk_report_say(&job->report, "its last time lies more than a month ahead; is a date mistyped?");
    sk_report_finish(&job->report);
    printf("%llu samples %s in %zu series; %zu problems, %zu repeated times\n", (unsigned long long)job->stored,
           job->is_dry ? "would be stored" : "stored", job->report.series, job->report.problems, job->report.repeats);
    if (code && !job->has_moved) fputs("skein series: the import is incomplete; it is safe to repeat it\n", stderr);
    return code ? code : job->report.problems ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int import_file(import *job, sk_buffer *text)
{
    const char *path = job->report.path;
    int code = read_hints(job->session->arguments, &job->hints);
    if (code) return code;
    job->hints.name = sk_key_name(job->key);
    const char *cause = strcmp(path, "-") != 0 ? sk_text_file_read(path, FILE_SIZE_MAX, text)
                                               : sk_text_file_read_from(0, FILE_SIZE_MAX, text);
    if (!cause) return take_tables(job, sk_buffer_slice(text));
    sk_report_say(&job->report, "%s", cause);
    return SK_EXIT_FAILED;
}

int sk_series_import_csv(sk_series_session *session)
{
    sk_buffer text = {0};
    sk_arena arena = {0};
    import *job = sk_alloc_zeroed(sizeof *job);
    job->session = session;
    job->typed_key = sk_slice_text(session->arguments->list[1]);
    job->key = sk_slice_text(sk_spelling_as_whole_key(session->arguments, session->arguments->list[1], &arena));
    job->labels_in_key = sk_key_has_labels(job->key);
    job->is_dry = sk_cli_value(session->arguments, "--dry-run");
    if (job->is_dry) session->server.patience = DRY_PATIENCE_S * SK_S;
    job->report.path = session->arguments->list[2];
    int code = import_file(job, &text);
    for (size_t i = 0; i < SK_CSV_CELLS_MAX; i++) {
        sk_buffer_deinit(&job->targets[i].key);
        sk_buffer_deinit(&job->targets[i].batch);
    }
    sk_buffer_deinit(&job->stamps);
    sk_free(job);
    sk_arena_deinit(&arena);
    sk_buffer_deinit(&text);
    return code;
}
