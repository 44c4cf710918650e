// skein series import FILE: line protocol of any size, in constant memory.
//
// Storing a sample again changes nothing. So a command is repeated after any doubt, and the place from which an import
// resumes need only be one before which everything is stored.
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/words.h"
#include "import/sheets/influx.h"
#include "import/sheets/report.h"
#include "import/sheets/import_lines.h"
#include "import/sheets/window.h"
#include "kit/errors.h"
#include "resp/errors.h"
#include "site/series/format/lines.h"
#include "site/series/format/text.h"

enum { FIRST_PROBLEMS_MAX = 20 }; // before any sample, they show that it is another kind of file
enum { PROBLEMS_SHOWN = 100, KEYS_SHOWN = 20, KEYS_COUNTED_MAX = 256 * 1024, ATTEMPTS_MAX = 60, RETRY_MS = 1000 };

static const sk_ns progress_pause = 2 * SK_S;

// What the state file has, as numbers in one line. A second line has the database, if a space could have its name.
typedef struct place {
    uint64_t identity; // of the file and the options
    uint64_t offset, line, discards, is_export;
    uint64_t stored, problems, repeats, strings, first_ms, last_ms;
} place;

enum { PLACE_NUMBERS = sizeof(place) / sizeof(uint64_t), NUMBERS_SIZE = PLACE_NUMBERS * 21, SPACE_NAME_MAX = 63 };

typedef struct line_import {
    sk_series_session *session;
    sk_buffer prefix, database;         // the prefix was chosen for that database of the export
    bool is_dry, has_unit, has_reached; // has_reached: a node has answered
    bool in_long_line;
    place done, now; // as of the last time that everything was stored, and since
    sk_ns progress_at;
    sk_import_report report;
    sk_file_window window;
    sk_influx_export influx;
    sk_line_reader lines;
    sk_intake intake;
    sk_buffer state_path; // with its zero; empty: no state is kept
    sk_buffer hashes;     // of the keys so far, in order
    sk_buffer command, keys, argv, why;
} line_import;

static const char *option(const line_import *job, const char *name, const char *otherwise)
{
    const char *value = sk_cli_value(job->session->arguments, name);
    return value ? value : otherwise;
}

static void say_problem(line_import *job, uint64_t count, sk_slice what)
{
    if (job->report.problems++ < PROBLEMS_SHOWN) sk_report_say(&job->report, "%.*s", (int)what.size, what.data);
    job->now.problems += count;
}

static bool may_name_a_space(sk_slice name)
{
    return name.size <= SPACE_NAME_MAX && sk_text_is_name(name, "-_.");
}

// ---- The state file ----

static void save_place(line_import *job)
{
    if (!job->state_path.size) return;
    const char *path = (const char *)job->state_path.data;
    uint64_t numbers[PLACE_NUMBERS];
    memcpy(numbers, &job->done, sizeof numbers);
    // In place and always of one size, so that an interruption leaves the old line or the new one.
    FILE *file = fopen(path, "r+e");
    if (!file) file = fopen(path, "wxe");
    for (size_t i = 0; file && i < PLACE_NUMBERS; i++)
        fprintf(file, "%020" PRIu64 "%c", numbers[i], i + 1 < PLACE_NUMBERS ? ' ' : '\n');
    sk_slice database = sk_buffer_slice(&job->influx.database);
    if (!may_name_a_space(database)) database = sk_slice_text("");
    if (file) fprintf(file, "%-*.*s\n", SPACE_NAME_MAX, (int)database.size, database.data);
    if (file && !fclose(file)) return;
    sk_report_say(&job->report, "it cannot resume, as it cannot write %s: %s; --state names another file", path,
                  strerror(errno));
    sk_buffer_clear(&job->state_path);
}

enum saved_place { STATE_ABSENT, STATE_READ, STATE_FOREIGN };

static enum saved_place read_place(const line_import *job, place *out, sk_buffer *database)
{
    char line[NUMBERS_SIZE + SPACE_NAME_MAX + 3] = "", *at = line;
    uint64_t numbers[PLACE_NUMBERS];
    FILE *file = job->state_path.size ? fopen((const char *)job->state_path.data, "re") : NULL;
    if (!file) return STATE_ABSENT;
    size_t size = fread(line, 1, sizeof line - 1, file);
    fclose(file);
    if (!size) return STATE_ABSENT; // as a power cut leaves it
    for (size_t i = 0; i < PLACE_NUMBERS; i++) numbers[i] = strtoull(at, &at, 10);
    memcpy(out, numbers, sizeof numbers);
    sk_buffer_set(database, sk_slice_make(line + NUMBERS_SIZE, strcspn(line + NUMBERS_SIZE, " \n")));
    bool is_whole = size == sizeof line - 2 || size == NUMBERS_SIZE; // release 0.4.0 wrote no second line
    return is_whole && at == line + NUMBERS_SIZE - 1 ? STATE_READ : STATE_FOREIGN;
}

static uint64_t identity_of(const line_import *job)
{
    const char *const names[] = {"--database", "--prefix", "--separator", "--time-unit"};
    uint64_t hash = sk_hash64(job->window.file_size, job->window.rest.data, job->window.rest.size);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *value = option(job, names[i], "");
        hash = sk_hash64(hash, value, strlen(value));
    }
    return hash;
}

// False: it has said why not.
static bool find_place(line_import *job)
{
    place saved;
    enum saved_place state = read_place(job, &saved, &job->influx.database);
    const char *path = (const char *)job->state_path.data;
    bool resumes = state == STATE_READ && option(job, "--resume", NULL);
    job->done.identity = job->now.identity = identity_of(job);
    if (state == STATE_FOREIGN) {
        sk_report_say(&job->report, "%s is no state of an import; --state names another file", path);
        return false;
    }
    if (state == STATE_READ && !resumes)
        sk_report_say(&job->report, "beginning anew; --resume would have gone on after line %" PRIu64, saved.line);
    if (!resumes) {
        sk_buffer_clear(&job->influx.database);
        return true;
    }
    if (saved.identity != job->now.identity || !sk_file_window_skip_to(&job->window, saved.offset)) {
        sk_report_say(&job->report, "%s is from another file, or from other options: leave out --resume", path);
        return false;
    }
    job->done = job->now = saved;
    job->intake.origin = (size_t)saved.line;
    job->influx.discards = saved.discards;
    job->influx.is_export = saved.is_export;
    job->lines.strings = saved.strings;
    sk_report_say(&job->report, "resuming after line %" PRIu64, saved.line);
    return true;
}

// ---- Sending ----

static void count_key(line_import *job, sk_slice key)
{
    uint64_t hash = sk_hash64(0, key.data, key.size), *hashes = (uint64_t *)(void *)job->hashes.data;
    size_t count = job->hashes.size / sizeof hash, at = 0;
    for (size_t end = count; at < end;) {
        size_t middle = at + (end - at) / 2;
        if (hashes[middle] == hash) return;
        if (hashes[middle] < hash) at = middle + 1;
        else end = middle;
    }
    if (count == KEYS_COUNTED_MAX) return;
    sk_buffer_append(&job->hashes, &hash, sizeof hash);
    hashes = (uint64_t *)(void *)job->hashes.data;
    memmove(hashes + at + 1, hashes + at, (count - at) * sizeof hash);
    hashes[at] = hash;
    if (job->is_dry && count < KEYS_SHOWN) sk_report_say(&job->report, "would write %.*s", (int)key.size, key.data);
}

static size_t count_samples(line_import *job, sk_slice bytes)
{
    sk_batch batch;
    uint64_t before = UINT64_MAX;
    sk_batch_open(&batch, bytes);
    for (sk_sample sample; sk_batch_next(&batch, &sample); before = sample.time) {
        job->now.repeats += sample.time == before;
        if (sample.time < job->now.first_ms) job->now.first_ms = sample.time;
        if (sample.time > job->now.last_ms) job->now.last_ms = sample.time;
    }
    return batch.count;
}

static bool may_pass(sk_slice error)
{
    return sk_refusal_kind_of(error.data, error.size) != SK_REFUSAL_FINAL;
}

static int call_patiently(line_import *job, size_t argc, const sk_slice *argv, const sk_resp_value **reply)
{
    job->session->is_optional = true;
    for (int attempt = 1;; attempt++, poll(NULL, 0, RETRY_MS)) {
        int code = sk_series_call(job->session, argc, argv, reply);
        job->has_reached |= !code;
        if (code == SK_EXIT_UNAVAILABLE && job->has_reached && attempt < ATTEMPTS_MAX) continue;
        if (code || (*reply)->type != SK_RESP_FAILURE) return code;
        if (may_pass((*reply)->text) && attempt < ATTEMPTS_MAX) continue;
        if (!sk_text_begins((*reply)->text, sk_slice_text(SK_ERR_BAD_BATCH)))
            return sk_series_refused(sk_slice_text("import"), *reply);
        sk_report_say(&job->report,
                      "below level 4 old samples would raise alarms: skein call NODE LEVEL RAISE comes first");
        return SK_EXIT_FAILED;
    }
}

// The reply's triples (batch.h).
static void note_refusals(line_import *job, const sk_slice *argv, size_t argc, const sk_resp_value *reply)
{
    for (size_t i = 1; i + 2 < reply->count; i += 3) {
        uint64_t index = (uint64_t)reply->items[i].integer, count = (uint64_t)reply->items[i + 1].integer;
        sk_buffer_clear(&job->why);
        sk_buffer_printf(&job->why, "%" PRIu64 " samples of ", count);
        if (index < argc / 2) sk_buffer_append_slice(&job->why, argv[1 + 2 * index]);
        sk_buffer_printf(&job->why, " up to line %zu were refused: ", job->intake.origin);
        sk_buffer_append_slice(&job->why, reply->items[i + 2].text);
        say_problem(job, count, sk_buffer_slice(&job->why));
    }
}

static int send_command(line_import *job, const sk_resp_value *words)
{
    uint64_t samples = 0;
    sk_buffer_clear(&job->keys);
    sk_buffer_reserve(&job->keys, job->command.size + words->count * job->prefix.size); // so that it does not move
    sk_slice *argv = (sk_slice *)(void *)sk_buffer_reserve(&job->argv, words->count * sizeof *argv);
    for (size_t i = 0; i < words->count; i++) argv[i] = words->items[i].text;
    for (size_t i = 1; i + 1 < words->count; i += 2) {
        size_t at = job->keys.size;
        sk_buffer_append_slice(&job->keys, sk_buffer_slice(&job->prefix));
        sk_buffer_append_slice(&job->keys, argv[i]);
        argv[i] = sk_buffer_part(&job->keys, at, job->keys.size - at);
        count_key(job, argv[i]);
        samples += count_samples(job, argv[i + 1]);
    }
    const sk_resp_value *reply = NULL;
    int code = job->is_dry ? 0 : call_patiently(job, words->count, argv, &reply);
    if (code) return code;
    job->now.stored += reply ? (uint64_t)sk_resp_item(reply, 0)->integer : samples;
    if (reply) note_refusals(job, argv, words->count, reply);
    return 0;
}

static void show_progress(line_import *job)
{
    sk_ns now = sk_client_now();
    double percent = sk_file_window_percent(&job->window);
    char share[32] = "";
    if (job->progress_at && now < job->progress_at) return;
    if (percent >= 0) snprintf(share, sizeof share, ", %.1f %% of the file", percent);
    if (job->progress_at)
        sk_report_say(&job->report, "%" PRIu64 " samples up to line %" PRIu64 "%s", job->done.stored, job->done.line,
                      share);
    job->progress_at = now + progress_pause;
}

static int send_all(line_import *job)
{
    int code = 0;
    for (; !code && sk_batcher_command(&job->intake.batcher, &job->command); sk_buffer_clear(&job->command)) {
        sk_resp_value words = {0};
        (void)sk_resp_value_parse(sk_buffer_slice(&job->command), &words, &(size_t){0});
        code = send_command(job, &words);
        sk_resp_value_deinit(&words);
    }
    if (code) return code;
    job->now.offset = sk_file_window_offset(&job->window);
    job->now.line = job->intake.origin;
    job->now.discards = job->influx.discards;
    job->now.is_export = job->influx.is_export;
    job->now.strings = job->lines.strings;
    job->done = job->now;
    save_place(job);
    show_progress(job);
    return 0;
}

// ---- Databases ----

// Sets the prefix to that of the space with the database's name, to which the HTTP port sends that database's writers.
static int find_space(line_import *job)
{
    sk_slice name = sk_buffer_slice(&job->database), argv[] = {sk_slice_text("SPACE"), sk_slice_text("INFO"), name};
    const sk_resp_value *reply;
    sk_buffer_clear(&job->prefix);
    if (!may_name_a_space(name)) return 0;
    job->session->is_optional = true;
    int code = sk_series_call(job->session, 3, argv, &reply);
    if (code) return code;
    if (reply->type == SK_RESP_FAILURE && may_pass(reply->text)) return sk_series_refused(name, reply);
    if (reply->type != SK_RESP_FAILURE) sk_buffer_set(&job->prefix, sk_resp_field(reply, "prefix")->text);
    int size = (int)name.size;
    if (job->prefix.size)
        sk_report_say(&job->report, "the database %.*s goes to the space of that name, so its keys begin with %.*s",
                      size, name.data, (int)job->prefix.size, job->prefix.data);
    else if (!sk_slice_equal(name, sk_slice_text("telegraf")) && !sk_slice_equal(name, sk_slice_text("default")))
        sk_report_say(&job->report,
                      "the database %.*s goes to the default space, as %s. Its writers must name the database default",
                      size, name.data,
                      sk_reply_failed_with(reply, SK_ERROR_NO_PERMISSION) ? "this user may not look for its space"
                                                                          : "no space with a prefix has its name");
    return 0;
}

// What has been gathered belongs to the database before, and is sent first.
static int follow_database(line_import *job)
{
    sk_slice database = sk_buffer_slice(&job->influx.database);
    if (job->influx.in_ddl || job->influx.discards || sk_slice_equal(database, sk_buffer_slice(&job->database)) ||
        job->is_dry || option(job, "--prefix", NULL))
        return 0;
    int code = send_all(job);
    sk_buffer_set(&job->database, database);
    return code ? code : find_space(job);
}

// ---- Reading ----

// False: the file is not to be read further, and it has said why.
static bool read_line(line_import *job)
{
    sk_slice *rest = &job->window.rest, line;
    if (job->in_long_line || job->influx.in_ddl || rest->data[0] == '#') {
        sk_text_next(rest, '\n', &line);
        if (job->in_long_line) return true;
        job->intake.origin++;
        sk_buffer_clear(&job->why);
        if (sk_influx_export_read(&job->influx, line, &job->why)) return true;
        sk_report_say(&job->report, "%.*s", (int)job->why.size, job->why.data);
        return false;
    }
    job->lines.rest = *rest;
    job->lines.discards = job->influx.discards;
    job->lines.refuses_1970 = !job->has_unit && !job->influx.is_export;
    sk_lines_read_one(&job->lines, &job->intake);
    *rest = job->lines.rest;
    if (!job->intake.complaint_count) return true;
    say_problem(job, job->intake.complaint_count, sk_buffer_slice(&job->intake.complaints));
    job->intake.complaint_count = 0;
    sk_buffer_clear(&job->intake.complaints);
    const char *extension = strrchr(job->session->arguments->list[1], '.');
    bool is_csv = extension && sk_slice_equal_nocase(sk_slice_text(extension), ".csv");
    if (job->influx.is_export || job->now.stored || sk_batcher_memory(&job->intake.batcher) ||
        (job->report.problems < FIRST_PROBLEMS_MAX && !is_csv))
        return true;
    sk_report_say(&job->report, "no line fits so far. --time-unit gives the unit of its times; CSV needs a key, as in "
                                "skein series import KEY FILE");
    return false;
}

// A line that is cut short may still look whole, with a time that lacks digits.
static void drop_cut_line(line_import *job)
{
    sk_slice *rest = &job->window.rest;
    if (!job->window.problem && (!job->influx.is_export || !rest->size || rest->data[rest->size - 1] == '\n')) return;
    if (!job->window.problem) job->window.problem = "it ends within a line";
    while (rest->size && rest->data[rest->size - 1] != '\n') rest->size--;
}

static int read_all(line_import *job)
{
    sk_file_window *window = &job->window;
    if (!job->now.offset && sk_text_begins(window->rest, sk_slice_text("\xef\xbb\xbf")))
        window->rest = sk_text_after(window->rest, 3);
    for (;;) {
        sk_file_window_fill(window);
        if (window->is_last) drop_cut_line(job);
        if (!window->rest.size) break;
        int code = follow_database(job);
        if (code) return code;
        uint8_t last = window->rest.data[window->rest.size - 1];
        if (!read_line(job)) return SK_EXIT_FAILED;
        job->in_long_line = !window->rest.size && last != '\n';
        if (sk_batcher_is_full(&job->intake.batcher) && !job->in_long_line) code = send_all(job);
        if (code) return code;
    }
    int code = send_all(job);
    if (code || !window->problem) return code;
    sk_report_say(&job->report, "after line %zu: %s", job->intake.origin, window->problem);
    return SK_EXIT_FAILED;
}

static void print_summary(const line_import *job)
{
    char first[SK_TIME_TEXT_MAX], last[SK_TIME_TEXT_MAX];
    const place *done = &job->done;
    size_t keys = job->hashes.size / sizeof(uint64_t);
    printf("%" PRIu64 " samples %s", done->stored, job->is_dry ? "would be stored" : "stored");
    if (!option(job, "--resume", NULL)) printf(" in %s%zu series", keys == KEYS_COUNTED_MAX ? "over " : "", keys);
    sk_series_time(first, done->first_ms);
    sk_series_time(last, done->last_ms);
    if (done->stored) printf(", from %s to %s", first, last);
    printf("; %" PRIu64 " problems, %" PRIu64 " repeated times, %" PRIu64 " strings passed over\n", done->problems,
           done->repeats, done->strings);
}

static int import_file(line_import *job)
{
    const char *problem = sk_file_window_open(&job->window, job->report.path);
    if (problem) sk_report_say(&job->report, "%s", problem);
    job->now.first_ms = UINT64_MAX;
    if (problem || !find_place(job)) return SK_EXIT_FAILED;
    int code = read_all(job);
    if (!code || job->done.offset) print_summary(job);
    if (!code && job->state_path.size) remove((const char *)job->state_path.data);
    if (code && job->done.offset && !job->window.problem)
        sk_report_say(&job->report, "the import is incomplete; %s",
                      job->state_path.size ? "with --resume it goes on from here" : "it is safe to repeat it");
    return code ? code : job->done.problems ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int read_options(line_import *job)
{
    const sk_verb *verb = job->session->arguments->verb;
    const char *path = job->report.path, *state = option(job, "--state", NULL);
    sk_buffer_append_text(&job->prefix, option(job, "--prefix", ""));
    job->is_dry = option(job, "--dry-run", NULL);
    job->has_unit = option(job, "--time-unit", NULL);
    job->influx.wanted = option(job, "--database", NULL);
    if (!sk_lines_set_precision(&job->lines, sk_slice_text(option(job, "--time-unit", ""))))
        return sk_cli_usage(verb, "for line protocol --time-unit takes s, ms, us or ns");
    if (!sk_lines_set_separator(&job->lines, sk_slice_text(option(job, "--separator", ""))) ||
        strpbrk(option(job, "--prefix", ""), "\\{},="))
        return sk_cli_usage(verb, "--separator has up to four characters, and neither it nor --prefix any of \\{},=");
    if (!state && !strcmp(path, "-") && option(job, "--resume", NULL))
        return sk_cli_usage(verb, "with standard input, --resume needs --state FILE");
    if (!job->is_dry && (state || strcmp(path, "-") != 0)) {
        sk_buffer_printf(&job->state_path, "%s%s", state ? state : path, state ? "" : ".resume");
        sk_buffer_append_byte(&job->state_path, 0);
    }
    return 0;
}

int sk_series_import_lines(sk_series_session *session)
{
    line_import job = {.session = session,
                       .report.path = session->arguments->list[1],
                       .intake.unit = "line",
                       .lines = {.is_import = true, .passes_strings = true, .history_ms = sk_series_history_ms()}};
    int code = read_options(&job);
    if (!code) code = import_file(&job);
    sk_buffer *const buffers[] = {&job.state_path, &job.hashes, &job.command, &job.keys,
                                  &job.argv,       &job.why,    &job.prefix,  &job.database};
    for (size_t i = 0; i < sizeof buffers / sizeof(sk_buffer *); i++) sk_buffer_deinit(buffers[i]);
    sk_file_window_close(&job.window);
    sk_influx_export_deinit(&job.influx);
    sk_intake_deinit(&job.intake);
    return code;
}
