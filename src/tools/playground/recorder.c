#include "tools/playground/recorder.h"

#include <limits.h>
#include <stdio.h>

#include "base/assert.h"
#include "check/checker.h"
#include "kit/new_file.h"
#include "resp/number.h"

enum { KEY_SIZE = 64 };

static void record(sk_recorder *recorder, unsigned node, const char *type, const char *function, const char *key,
                   int value)
{
    sk_buffer_printf(&recorder->history,
                     "{\"process\": %u, \"type\": \"%s\", \"f\": \"%s\", \"key\": \"%s\", \"value\": ",
                     node + 10 * recorder->doubts[node - 1], type, function, key);
    if (value > 0) sk_buffer_printf(&recorder->history, "%d}\n", value);
    else sk_buffer_append_text(&recorder->history, "null}\n");
}

// `value` may be NULL.
static const sk_server *call(const sk_recorder *recorder, unsigned node, const char *command, const char *key,
                             const char *value)
{
    SK_ASSERT(node >= 1 && node <= SK_TOUR_NODES);
    char whole[KEY_SIZE];
    (void)snprintf(whole, sizeof whole, "%s:%s", recorder->space, key);
    (void)sk_server_ask(&recorder->nodes[node - 1], (const char *const[]){command, whole, value, NULL});
    return &recorder->nodes[node - 1];
}

int sk_recorder_write(sk_recorder *recorder, unsigned node, const char *key, int value)
{
    char text[SK_NUMBER_TEXT_SIZE];
    (void)snprintf(text, sizeof text, "%d", value);
    record(recorder, node, "invoke", "write", key, value);
    const sk_server *server = call(recorder, node, "SET", key, text);
    bool is_unknown = server->code && server->code != SK_EXIT_TRY_LATER;
    record(recorder, node, is_unknown ? "info" : server->code ? "fail" : "ok", "write", key, value);
    recorder->doubts[node - 1] += is_unknown;
    return is_unknown ? SK_TOUR_UNKNOWN : server->code ? SK_TOUR_REFUSED : value;
}

int sk_recorder_read(sk_recorder *recorder, unsigned node, const char *key)
{
    record(recorder, node, "invoke", "read", key, SK_TOUR_NOTHING);
    const sk_server *server = call(recorder, node, "GET", key, NULL);
    int64_t value = SK_TOUR_REFUSED;
    if (!server->code && !sk_number_parse(server->reply->text, &value)) value = SK_TOUR_NOTHING;
    record(recorder, node, server->code ? "fail" : "ok", "read", key, (int)value);
    return (int)value;
}

const char *sk_recorder_verdict(const sk_recorder *recorder, const char *consistency)
{
    sk_checker checker;
    sk_check_history history = {0};
    sk_report report;
    sk_report_init(&report);
    const char *problem;
    if (!sk_checker_choose(&checker, "register", consistency, &problem) &&
        !sk_check_history_read(&history, sk_buffer_slice(&recorder->history), &(sk_check_history_options){0}))
        sk_checker_run(&checker, &history, &(sk_check_limits){0}, &report);
    const char *verdict = sk_verdict_name(report.verdict);
    sk_report_deinit(&report);
    sk_check_history_deinit(&history);
    return verdict;
}

bool sk_recorder_save(const sk_recorder *recorder, const char *directory)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s.json", directory, recorder->space);
    FILE *file = sk_new_file_open(path);
    if (!file) return false;
    bool written = fwrite(recorder->history.data, 1, recorder->history.size, file) == recorder->history.size;
    return sk_new_file_close(file, path, written) && written;
}
