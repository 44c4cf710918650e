#include "cli/series/delete.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "base/level.h"
#include "base/words.h"
#include "cli/series/forwarded.h"
#include "cli/series/range.h"
#include "kit/consent.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "resp/error_codes.h"
#include "site/series/format/duration.h"

enum { LOOK_AGAIN_MS = 100, ATTEMPTS_MAX = 600, ROUNDS_MAX = 1000 };

// ---- A period ----

// Those that buckets stand for count too. *count is negative if the period is damaged.
static int count_samples(sk_series_session *session, const sk_slice *key_and_times, int64_t *count)
{
    const sk_resp_value *rows;
    sk_slice argv[] = {sk_slice_text("TS.RANGE"),
                       key_and_times[0],
                       key_and_times[1],
                       key_and_times[2],
                       sk_slice_text("AGGREGATION"),
                       sk_slice_text("count"),
                       sk_slice_text("8640000000000")};
    session->is_optional = true;
    int code = sk_series_call(session, sizeof argv / sizeof *argv, argv, &rows);
    session->is_optional = false;
    *count = -1;
    if (code) return code;
    if (rows->type == SK_RESP_FAILURE)
        return sk_error_is(rows->text, SK_ERROR_DAMAGED) ? SK_EXIT_OK : sk_series_refused(argv[1], rows);
    *count = 0;
    for (size_t i = 0; i < rows->count; i++) *count += (int64_t)sk_series_row(&rows->items[i], 1).value;
    return SK_EXIT_OK;
}

static bool consents(sk_series_session *session, int64_t count, int *code)
{
    char what[64] = "all samples of that period";
    if (count > 0) (void)snprintf(what, sizeof what, "up to %" PRId64 " samples", count);
    return sk_consent_to_delete(&session->server, session->arguments, count ? what : NULL,
                                json_pack("{s:o}", "samples", count < 0 ? json_null() : json_integer(count)), code);
}

int sk_series_delete_period(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (!sk_cli_value(arguments, "--from") || !sk_cli_value(arguments, "--to"))
        return sk_cli_usage(arguments->verb, "delete takes a key, --from and --to; both times are included");
    char texts[2][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    sk_range_notes left = {0};
    sk_slice argv[] = {sk_slice_text("TS.DEL"),
                       sk_slice_text(arguments->list[1]),
                       sk_series_number(texts[0], session->from),
                       sk_series_number(texts[1], session->to),
                       sk_slice_text("TRASH"),
                       sk_slice_text("1")};
    int64_t count;
    int code = count_samples(session, argv + 1, &count);
    if (code || !consents(session, count, &code)) return code;
    // In doubt it asks for the trash, since a refusal loses nothing.
    bool has_trash = sk_server_has_level(&session->server, SK_LEVEL_5) || session->server.code;
    if ((code = sk_series_call(session, has_trash ? 5 : 4, argv, &reply))) return code;
    int64_t deleted = reply->integer;
    argv[0] = sk_slice_text("TS.RANGE");
    argv[4] = sk_slice_text("COUNT");
    if ((code = sk_range_ask(session, 6, argv, NULL, &left, &reply))) return code;
    if (sk_output_wants_json(arguments))
        sk_output_json_line("{s:I, s:b}", "deleted", (json_int_t)deleted, "complete", !left.count);
    else printf("deleted %" PRId64 " samples and buckets\n", deleted);
    fflush(stdout);
    for (const sk_range_note *note = left.list; note < left.list + left.count; note++) {
        sk_series_time(texts[0], note->from);
        sk_series_time(texts[1], note->end - 1);
        fprintf(stderr,
                "skein series: downsampled values remain, since their samples reach from %s to %s. To delete them, "
                "give a period that includes those times\n",
                texts[0], texts[1]);
    }
    sk_series_time(texts[0], session->from);
    sk_series_time(texts[1], session->to);
    if (deleted)
        sk_series_tell_forwarded(&session->server, "delete", arguments->list[1],
                                 (const char *const[]){"--from", texts[0], "--to", texts[1], NULL});
    return left.count ? SK_EXIT_FAILED : SK_EXIT_OK;
}

// ---- Damage ----

static uint64_t number_of(const sk_resp_value *run, const char *name)
{
    return (uint64_t)sk_resp_field(run, name)->integer;
}

static void print_run(const sk_series_session *session, const sk_resp_value *run, const char *state)
{
    sk_slice space = sk_resp_field(run, "space")->text, key = sk_resp_field(run, "key")->text;
    if (sk_output_wants_json(session->arguments)) {
        sk_output_json_line("{s:o, s:o, s:I, s:I, s:I, s:s}", "space", sk_output_bytes(space), "key",
                            sk_output_bytes(key), "from", (json_int_t)number_of(run, "from"), "to",
                            (json_int_t)number_of(run, "to"), "bucket", (json_int_t)number_of(run, "bucket"), "state",
                            state);
        return;
    }
    char from[SK_TIME_TEXT_MAX], to[SK_TIME_TEXT_MAX];
    sk_buffer line = {0};
    sk_terminal_append(&line, key);
    sk_buffer_append_text(&line, " in ");
    sk_terminal_append(&line, space);
    sk_buffer_append_text(&line, number_of(run, "bucket") ? ": buckets of " : ": raw samples");
    if (number_of(run, "bucket")) sk_duration_append(&line, number_of(run, "bucket"));
    sk_series_time(from, number_of(run, "from"));
    sk_series_time(to, number_of(run, "to"));
    sk_buffer_printf(&line, " from %s to %s: %s\n", from, to, state);
    fwrite(line.data, 1, line.size, stdout);
    sk_buffer_deinit(&line);
}

// The series may still be calculating the buckets of the run before.
static int give_up(sk_series_session *session, const sk_resp_value *run)
{
    char texts[3][SK_TIME_TEXT_MAX];
    const sk_resp_value *reply;
    uint64_t bucket_ms = number_of(run, "bucket");
    sk_slice argv[] = {sk_slice_text("TS.DEL"),
                       sk_resp_field(run, "key")->text,
                       sk_series_number(texts[0], number_of(run, "from")),
                       sk_series_number(texts[1], number_of(run, "to")),
                       sk_slice_text(bucket_ms ? "BUCKETS" : "RAW"),
                       sk_series_number(texts[2], bucket_ms)};
    for (int attempt = 1;; attempt++) {
        session->is_optional = true;
        int code = sk_series_call(session, bucket_ms ? 6 : 5, argv, &reply);
        session->is_optional = false;
        if (code || reply->type != SK_RESP_FAILURE) return code;
        if (attempt == ATTEMPTS_MAX || !sk_error_is(reply->text, SK_ERROR_TRY_AGAIN))
            return sk_series_refused(argv[1], reply);
        poll(NULL, 0, LOOK_AGAIN_MS);
    }
}

// Adds the runs that it has given up to *given_up, and those that stay to *left.
static int one_round(sk_series_session *session, bool gives_up, size_t *given_up, size_t *left)
{
    const sk_resp_value *reply;
    sk_arena arena = {0};
    sk_buffer selected = {0};
    int code = sk_series_call(session, 2, (sk_slice[]){sk_slice_text("NODE"), sk_slice_text("DAMAGE")}, &reply);
    sk_resp_value runs = code ? (sk_resp_value){0} : sk_resp_copy(&arena, reply);
    for (size_t i = 0; !code && i < runs.count; i++) {
        const sk_resp_value *run = &runs.items[i];
        bool is_repairable = number_of(run, "repairable");
        if (!gives_up || is_repairable) {
            print_run(session, run, is_repairable ? "another machine may still have them" : "lost");
            ++*left;
            continue;
        }
        sk_buffer_set(&selected, sk_resp_field(run, "space")->text);
        sk_buffer_append_byte(&selected, 0);
        if (sk_server_select_space(&session->server, (const char *)selected.data))
            code = sk_server_complain(&session->server);
        if (!code) code = give_up(session, run);
        if (!code) print_run(session, run, "given up");
        *given_up += !code;
    }
    session->server.space = NULL;
    sk_buffer_deinit(&selected);
    sk_arena_deinit(&arena);
    return code;
}

// A node knows only of the damage that some read has met. A pass that is under way may be past a file that has just gone
// bad, so a whole one follows it. A user who may not start the scrub gets what is known.
static int read_all_files(sk_server *node)
{
    enum { LOOKS_UNTIL_NOTICE = 30 };
    static const char *const status[] = {"SCRUB", "STATUS", NULL}, *const start[] = {"SCRUB", "START", NULL};
    bool has_started = false;
    for (uint64_t look = 0; !sk_server_ask(node, status); look++) {
        if (!sk_resp_field(node->reply, "running")->integer) {
            if (has_started || sk_server_ask(node, start)) break;
            has_started = true;
        }
        if (look == LOOKS_UNTIL_NOTICE) fputs("skein series: the node is reading all its files\n", stderr);
        poll(NULL, 0, LOOK_AGAIN_MS);
    }
    if (node->code != SK_EXIT_NO_PERMISSION) return sk_server_complain(node);
    fprintf(stderr, "skein series: only damage that is known already is listed: %s\n", node->problem);
    return node->code = 0;
}

// One reply has only so many runs.
int sk_series_damage(sk_series_session *session)
{
    bool gives_up = sk_cli_value(session->arguments, "--give-up");
    size_t given_up = 1, left = 0;
    int code = read_all_files(&session->server), round = 0;
    for (; !code && given_up && !left && round < ROUNDS_MAX; round++) {
        given_up = 0;
        code = one_round(session, gives_up, &given_up, &left);
    }
    fflush(stdout);
    if (!code && left)
        fputs(gives_up
                  ? "skein series: start the other machines, or remove them from the site, and try again\n"
                  : "skein series: restore a backup, or give these up with --give-up, which keeps coarser buckets\n",
              stderr);
    if (!code && !left && round == 1 && !sk_output_wants_json(session->arguments))
        puts("this node knows of no damage in its history");
    return code ? code : left ? SK_EXIT_FAILED : SK_EXIT_OK;
}
