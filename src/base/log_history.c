#include "base/log_history.h"

#include <stdio.h>

static bool is_routine(const char *text)
{
    static const char *const routine[] = {"msg=\"status\"", "msg=\"bounds\"", "msg=\"no link to peer\"",
                                          "msg=\"dashboard"};
    for (size_t i = 0; i < sizeof routine / sizeof routine[0]; i++) {
        if (strncmp(text, routine[i], strlen(routine[i])) == 0) return true;
    }
    return false;
}

void sk_log_history_add(sk_log_history *history, sk_ns now, enum sk_log_level level, const char *text)
{
    if (level == SK_LOG_DEBUG || is_routine(text)) return;
    sk_log_line *line = &history->lines[history->count++ % SK_LOG_HISTORY_LINES];
    line->at = now;
    line->level = level;
    snprintf(line->text, sizeof line->text, "%s", text);
}
