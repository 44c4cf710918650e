// The latest log lines, kept in memory for the dashboard's time line.
#ifndef SK_BASE_LOG_HISTORY_H
#define SK_BASE_LOG_HISTORY_H

#include "base/log.h"
#include "base/time.h"

enum { SK_LOG_HISTORY_LINES = 24, SK_LOG_HISTORY_LINE_SIZE = 320 };

typedef struct sk_log_line {
    sk_ns at;
    enum sk_log_level level;
    char text[SK_LOG_HISTORY_LINE_SIZE]; // cut if it was longer
} sk_log_line;

typedef struct sk_log_history {
    uint64_t count; // of all lines so far; line n is at n % SK_LOG_HISTORY_LINES
    sk_log_line lines[SK_LOG_HISTORY_LINES];
} sk_log_history;

// Skips debug lines and a few routine ones.
void sk_log_history_add(sk_log_history *history, sk_ns now, enum sk_log_level level, const char *text);

#endif
