// The log of a real node: one line of logfmt each, to a file descriptor.
//
//     sk_log -> bounded buffer -> writer thread, one write per line
//
// Writing a log can block indefinitely (a full pipe, a stopped terminal, a hung disk), so only the thread does it.
// Lines that do not fit are dropped, and their number is logged once writing resumes.
//
//     time=2026-03-01T12:00:00.123Z boot=4711.250 level=info msg="..." key=value
//
// `boot` is seconds on the boot-time clock, which stays useful on devices whose wall clock starts in 1970. Under
// systemd a line starts with its journal priority. Lines with the same level and msg are limited to SK_SINK_BURST per
// window; the first line after the window reports how many were suppressed.
#ifndef SK_HOST_STDERR_SINK_H
#define SK_HOST_STDERR_SINK_H

#include <pthread.h>
#include <stdatomic.h>
#include "base/log_history.h"
#include "base/time.h"

enum { SK_SINK_SLOTS = 32, SK_SINK_BURST = 5, SK_SINK_MESSAGE_MAX = 80, SK_SINK_WAITING_MAX = 32 * 1024 };
#define SK_SINK_WINDOW (10 * SK_S)

typedef struct sk_sink_slot {
    uint64_t hash; // of level and msg; 0: free
    sk_ns start;   // of the window
    uint32_t count;
    uint32_t held_back;
    enum sk_log_level level;
    char message[SK_SINK_MESSAGE_MAX]; // msg="..." for the summary of suppressed lines
} sk_sink_slot;

typedef struct sk_stderr_sink {
    sk_log_sink base; // first: a pointer to it is a pointer to this
    int fd;
    bool journal;
    bool plain; // losses are told without the time: gmtime_r takes a lock, which a fork would copy
    sk_sink_slot slots[SK_SINK_SLOTS];
    sk_log_history history; // of the lines that the rate limit admitted

    pthread_t thread;
    atomic_size_t unwritten; // bytes that wait or are being written
    pthread_mutex_t lock;    // guards the fields below; never held during a write
    pthread_cond_t more;
    bool ending;
    uint64_t lost; // dropped lines not reported yet
    size_t waiting_size;
    char waiting[SK_SINK_WAITING_MAX]; // lines
    char writing[SK_SINK_WAITING_MAX]; // the thread's own
} sk_stderr_sink;

// `journal`: begin lines with a priority (when JOURNAL_STREAM says that stderr is the journal). 0, or SK_ENOMEM: no
// thread can be started.
int sk_stderr_sink_open(sk_stderr_sink *sink, int fd, enum sk_log_level level, bool journal);
// Queues one finished line, which ends with a newline, as it is. No rate limit applies.
void sk_stderr_sink_pass(sk_stderr_sink *sink, const char *line, size_t size);
// A thread like the sink's own, with a small stack and no signals, for feeding it. 0, or SK_ENOMEM.
int sk_stderr_sink_start_thread(pthread_t *thread, void *(*run)(void *), void *argument);
// Waits until everything is written, `within` at most. May be called by a signal handler.
bool sk_stderr_sink_drain(sk_stderr_sink *sink, sk_ns within);
// Stops the thread. False if it is still blocked after `within`; the sink must then not be freed.
bool sk_stderr_sink_close(sk_stderr_sink *sink, sk_ns within);
// Counts a line and returns whether the rate limit admits it. Appends to `summary` a line for each expired window that
// suppressed some.
bool sk_stderr_sink_admit(sk_stderr_sink *sink, enum sk_log_level level, const char *line, sk_ns now,
                          sk_buffer *summary);

#endif
