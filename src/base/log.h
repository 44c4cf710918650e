// Logging. The host provides the sink: stderr in the daemon, the trace in the simulator. Protocols do not log.
#ifndef SK_BASE_LOG_H
#define SK_BASE_LOG_H

#include <stdatomic.h>
#include <stdint.h>
#include "base/bytes.h"

enum sk_log_level { SK_LOG_DEBUG, SK_LOG_INFO, SK_LOG_WARN, SK_LOG_ERROR };

typedef struct sk_log_sink sk_log_sink;
struct sk_log_sink {
    // `line` is logfmt without time and level: msg="..." key=value ...
    void (*write)(sk_log_sink *sink, enum sk_log_level level, const char *line);
    enum sk_log_level level; // less than this is not formatted
    atomic_bool losing;      // lines were dropped, and that has not been reported yet
};

const char *sk_log_level_name(enum sk_log_level level);
void sk_log(sk_log_sink *sink, enum sk_log_level level, const char *format, ...) __attribute__((format(printf, 3, 4)));
// Copies untrusted bytes into `out` (size bytes, always terminated): control bytes, quotes and non-ASCII escaped.
const char *sk_log_escape(char *out, size_t size, sk_slice bytes);

#endif
