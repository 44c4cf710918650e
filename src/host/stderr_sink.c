#include "host/stderr_sink.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/error.h"
#include "base/hash.h"
#include "host/clock.h"

enum { LINE_MAX_SIZE = 1200, STACK_SIZE = 256 << 10 };

// The msg="..." at the start of a line, or all of it.
static size_t message_size(const char *line)
{
    static const char head[] = "msg=\"";
    enum { HEAD_SIZE = sizeof head - 1 };
    if (strncmp(line, head, HEAD_SIZE) != 0) return strlen(line);
    size_t size = HEAD_SIZE;
    while (line[size] && line[size] != '"') size++;
    return line[size] ? size + 1 : size;
}

static void summarise(sk_stderr_sink *sink, sk_sink_slot *slot, sk_buffer *summary)
{
    if (slot->held_back) sk_buffer_printf(summary, "%s repeated=%u\n", slot->message, slot->held_back);
    slot->hash = slot->held_back = 0;
}

bool sk_stderr_sink_admit(sk_stderr_sink *sink, enum sk_log_level level, const char *line, sk_ns now,
                          sk_buffer *summary)
{
    size_t size = message_size(line);
    uint64_t hash = sk_hash64((uint64_t)level, line, size) | 1;
    sk_sink_slot *mine = NULL, *oldest = &sink->slots[0];
    for (size_t i = 0; i < SK_SINK_SLOTS; i++) {
        sk_sink_slot *slot = &sink->slots[i];
        if (slot->hash && now - slot->start >= SK_SINK_WINDOW) summarise(sink, slot, summary);
        if (slot->hash == hash) mine = slot;
        if (!slot->hash || (oldest->hash && slot->start < oldest->start)) oldest = slot;
    }
    if (!mine) {
        mine = oldest;
        summarise(sink, mine, summary);
        *mine = (sk_sink_slot){.hash = hash, .start = now, .level = level};
        snprintf(mine->message, sizeof mine->message, "%.*s", (int)size, line);
        if (size >= sizeof mine->message) mine->message[sizeof mine->message - 2] = '"';
    }
    if (mine->count < SK_SINK_BURST) {
        mine->count++;
        return true;
    }
    mine->held_back++;
    return false;
}

// ---- Handing over ----

void sk_stderr_sink_pass(sk_stderr_sink *sink, const char *line, size_t size)
{
    pthread_mutex_lock(&sink->lock);
    if (size <= sizeof sink->waiting - sink->waiting_size) {
        memcpy(sink->waiting + sink->waiting_size, line, size);
        sink->waiting_size += size;
        atomic_fetch_add(&sink->unwritten, size);
        pthread_cond_signal(&sink->more);
    } else {
        sink->lost++;
        sink->base.losing = true;
    }
    pthread_mutex_unlock(&sink->lock);
}

// The whole line, with its end. At most LINE_MAX_SIZE.
static size_t format_line(const sk_stderr_sink *sink, enum sk_log_level level, const char *text, size_t size, sk_ns now,
                          char line[LINE_MAX_SIZE])
{
    static const char priorities[] = {'7', '6', '4', '3'}; // of syslog: debug, info, warning, error
    char priority[4] = "";
    if (sink->journal) snprintf(priority, sizeof priority, "<%c>", priorities[level]);
    uint64_t wall_ms = sk_clock_wall_us() / 1000;
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm utc;
    gmtime_r(&seconds, &utc);
    char stamp[32];
    strftime(stamp, sizeof stamp, "%Y-%m-%dT%H:%M:%S", &utc);
    int used = snprintf(line, LINE_MAX_SIZE, "%stime=%s.%03uZ boot=%" PRIu64 ".%03u level=%s %.*s", priority, stamp,
                        (unsigned)(wall_ms % 1000), now / SK_S, (unsigned)(now % SK_S / SK_MS),
                        sk_log_level_name(level), (int)size, text);
    size_t length = (size_t)used < LINE_MAX_SIZE - 1 ? (size_t)used : LINE_MAX_SIZE - 2;
    line[length++] = '\n';
    return length;
}

static void write_line(sk_stderr_sink *sink, enum sk_log_level level, const char *text, size_t size, sk_ns now)
{
    char line[LINE_MAX_SIZE];
    sk_stderr_sink_pass(sink, line, format_line(sink, level, text, size, now, line));
}

static void sink_write(sk_log_sink *base, enum sk_log_level level, const char *line)
{
    sk_stderr_sink *sink = (sk_stderr_sink *)base;
    sk_ns now = sk_clock_boot();
    sk_buffer summary = {0};
    bool admitted = sk_stderr_sink_admit(sink, level, line, now, &summary);
    if (admitted) sk_log_history_add(&sink->history, now, level, line);
    const char *at = (const char *)summary.data;
    for (size_t left = summary.size; left;) {
        size_t size = (size_t)((const char *)memchr(at, '\n', left) - at);
        write_line(sink, SK_LOG_WARN, at, size, now);
        at += size + 1;
        left -= size + 1;
    }
    sk_buffer_deinit(&summary);
    if (admitted) write_line(sink, level, line, strlen(line), now);
}

// ---- The thread ----

// In one write if the descriptor lets it, so that lines of several processes do not mix. False: the line is lost.
static bool write_out(int fd, const char *line, size_t size)
{
    while (size > 0) {
        ssize_t wrote = write(fd, line, size);
        if (wrote > 0) {
            line += wrote;
            size -= (size_t)wrote;
        } else if (wrote < 0 && errno == EAGAIN) { // another process made the descriptor non-blocking
            struct pollfd ready = {.fd = fd, .events = POLLOUT};
            (void)poll(&ready, 1, -1);
        } else if (wrote == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

static uint64_t write_lines(sk_stderr_sink *sink, size_t size)
{
    uint64_t lost = 0;
    for (size_t at = 0; at < size;) {
        const char *line = sink->writing + at;
        size_t length = (size_t)((const char *)memchr(line, '\n', size - at) - line) + 1;
        lost += !write_out(sink->fd, line, length);
        atomic_fetch_sub(&sink->unwritten, length);
        at += length;
    }
    return lost;
}

static bool tell_lost(const sk_stderr_sink *sink, uint64_t lost)
{
    char text[120], line[LINE_MAX_SIZE];
    int size = snprintf(text, sizeof text,
                        "msg=\"log lines were lost: standard error was not read in time\" lost=%" PRIu64, lost);
    if (sink->plain) return write_out(sink->fd, line, (size_t)snprintf(line, sizeof line, "skein: %s\n", text));
    return write_out(sink->fd, line, format_line(sink, SK_LOG_WARN, text, (size_t)size, sk_clock_boot(), line));
}

static void *work(void *argument)
{
    sk_stderr_sink *sink = argument;
    pthread_mutex_lock(&sink->lock);
    for (;;) {
        while (!sink->waiting_size && !sink->ending) pthread_cond_wait(&sink->more, &sink->lock);
        size_t size = sink->waiting_size;
        uint64_t lost = sink->lost;
        if (!size) break;
        memcpy(sink->writing, sink->waiting, size);
        sink->waiting_size = 0;
        sink->lost = 0;
        pthread_mutex_unlock(&sink->lock);
        uint64_t more = write_lines(sink, size);
        if (lost && tell_lost(sink, lost)) lost = 0;
        pthread_mutex_lock(&sink->lock);
        sink->lost += lost + more;
        sink->base.losing = sink->lost != 0;
    }
    pthread_mutex_unlock(&sink->lock);
    return NULL;
}

// ---- Open, close ----

int sk_stderr_sink_start_thread(pthread_t *thread, void *(*run)(void *), void *argument)
{
    sigset_t all, old;
    pthread_attr_t attributes;
    sigfillset(&all);
    pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_SIZE); // on failure the default applies
    pthread_sigmask(SIG_SETMASK, &all, &old);                 // signals are the loop's
    int error = pthread_create(thread, &attributes, run, argument);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    pthread_attr_destroy(&attributes);
    return error ? SK_ENOMEM : 0;
}

int sk_stderr_sink_open(sk_stderr_sink *sink, int fd, enum sk_log_level level, bool journal)
{
    *sink = (sk_stderr_sink){.base = {.write = sink_write, .level = level}, .fd = fd, .journal = journal};
    pthread_mutex_init(&sink->lock, NULL);
    pthread_cond_init(&sink->more, NULL);
    return sk_stderr_sink_start_thread(&sink->thread, work, sink);
}

bool sk_stderr_sink_drain(sk_stderr_sink *sink, sk_ns within)
{
    const struct timespec pause = {.tv_nsec = SK_MS};
    for (sk_ns waited = 0; atomic_load(&sink->unwritten); waited += SK_MS) {
        if (waited >= within) return false;
        (void)nanosleep(&pause, NULL);
    }
    return true;
}

bool sk_stderr_sink_close(sk_stderr_sink *sink, sk_ns within)
{
    pthread_mutex_lock(&sink->lock);
    sink->ending = true;
    pthread_cond_signal(&sink->more);
    pthread_mutex_unlock(&sink->lock);
    if (!sk_stderr_sink_drain(sink, within)) return false;
    pthread_join(sink->thread, NULL);
    pthread_cond_destroy(&sink->more);
    pthread_mutex_destroy(&sink->lock);
    return true;
}
