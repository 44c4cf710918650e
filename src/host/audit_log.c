#include "host/audit_log.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

#include "base/alloc.h"
#include "base/words.h"
#include "host/audit_files.h"
#include "host/clock.h"

// Pipelines of DEVICE ADD must not outrun a slow sync.
enum { WAITING_MAX = 2 * 1024 * 1024, ROUTINE_WAITING_MAX = 128 * 1024 };
enum { TEXT_MAX = 1024, STACK_SIZE = 256 * 1024, ROUTINE_BURST = 200, RETRY_S_MAX = 32 };

static const sk_ns routine_interval = 200 * SK_MS;

struct sk_audit_log {
    sk_audit_sink base;
    sk_node_id node;
    // The loop's.
    sk_log_sink *sink;
    sk_ns routine_at[2]; // rate limits of failures and of successes: when the whole burst is available again
    bool started;
    pthread_t thread;
    // The thread's.
    sk_audit_files files;
    size_t lost_told;
    int retry_s;      // the pause after a failure; 0: none
    atomic_int error; // of a write, until the loop has logged it
    atomic_bool ended;
    // Shared.
    pthread_mutex_t lock; // never held during I/O
    pthread_cond_t more;
    sk_buffer waiting; // a line of fields for each record
    bool must_sync, must_look, ending;
};

static void write_field(sk_buffer *out, const char *name, const char *value)
{
    sk_buffer_printf(out, " %s=", name);
    sk_text_append_quoted(out, sk_slice_make(value, value ? strnlen(value, TEXT_MAX) : 0));
    if (!value || strnlen(value, TEXT_MAX + 1) <= TEXT_MAX) return;
    out->size--; // the closing quote
    sk_buffer_append_text(out, "(cut)\"");
}

static void write_fields(const sk_audit_log *log, const sk_audit_event *event, sk_buffer *out)
{
    uint64_t ms = sk_clock_wall_us() / 1000;
    struct tm parts;
    char date[32] = "";
    if (gmtime_r(&(time_t){(time_t)(ms / 1000)}, &parts)) strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &parts);
    sk_buffer_printf(out, "time=%s.%03uZ node=%u event=%s", date, (unsigned)(ms % 1000), log->node, event->event);
    write_field(out, "user", event->user);
    write_field(out, "from", event->from);
    write_field(out, "what", event->what);
    write_field(out, "outcome", event->outcome);
    sk_buffer_printf(out, " position=%" PRIu64, event->position);
}

// ---- The thread ----

static int append_lost(sk_audit_log *log, const char *what)
{
    sk_buffer fields = {0};
    write_fields(log, &(sk_audit_event){.event = "lost", .what = what}, &fields);
    int error = sk_audit_files_append(&log->files, sk_buffer_slice(&fields));
    sk_buffer_deinit(&fields);
    return error;
}

static int tell_lost(sk_audit_log *log)
{
    int error = sk_audit_files_close_deleted(&log->files) ? append_lost(log, "the newest file was deleted") : 0;
    size_t lost = atomic_load(&log->base.lost);
    if (error || lost == log->lost_told) return error;
    char what[64];
    snprintf(what, sizeof what, "%zu records were not written", lost - log->lost_told);
    error = append_lost(log, what);
    if (!error) log->lost_told = lost;
    return error;
}

static void write_batch(sk_audit_log *log, sk_slice lines, bool sync)
{
    int error = tell_lost(log);
    for (sk_slice line; sk_text_next(&lines, '\n', &line);) {
        if (!error) error = sk_audit_files_append(&log->files, line);
        atomic_fetch_add(error ? &log->base.lost : &log->base.written, 1);
    }
    if (!error && sync) error = sk_audit_files_sync(&log->files);
    if (error) atomic_store(&log->error, error);
    atomic_store(&log->base.failing, error != 0);
    if (!error) log->retry_s = 0;
    else if (log->retry_s < RETRY_S_MAX) log->retry_s = log->retry_s ? 2 * log->retry_s : 1;
}

// After a failure it does not wait for another record, which may never come, to say what was lost.
static void wait_for_work(sk_audit_log *log)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += log->retry_s;
    while (!log->waiting.size && !log->must_look && !log->ending) {
        if (!log->retry_s) pthread_cond_wait(&log->more, &log->lock);
        else if (pthread_cond_timedwait(&log->more, &log->lock, &until)) return;
    }
}

static void *work(void *argument)
{
    sk_audit_log *log = argument;
    for (bool ending = false; !ending;) {
        pthread_mutex_lock(&log->lock);
        wait_for_work(log);
        sk_buffer batch = log->waiting;
        bool sync = log->must_sync || log->retry_s;
        ending = log->ending;
        log->waiting = (sk_buffer){0};
        log->must_sync = log->must_look = false;
        pthread_mutex_unlock(&log->lock);
        write_batch(log, sk_buffer_slice(&batch), sync || ending);
        sk_buffer_deinit(&batch);
    }
    sk_audit_files_close(&log->files);
    atomic_store(&log->ended, true);
    return NULL;
}

// ---- The loop ----

static void start(sk_audit_log *log)
{
    sigset_t all, old;
    pthread_attr_t attributes;
    sigfillset(&all);
    pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_SIZE);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    int error = pthread_create(&log->thread, &attributes, work, log);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    pthread_attr_destroy(&attributes);
    log->started = !error;
    if (error) atomic_store(&log->error, error);
}

// Successes have a limit of their own, so that a flood of failures does not hide the login that worked.
static bool is_within_rate(sk_audit_log *log, const sk_audit_event *event)
{
    sk_ns now = sk_clock_boot(), *at = &log->routine_at[!strcmp(event->outcome, "ok")];
    if (*at > now + ROUTINE_BURST * routine_interval) return false;
    *at = (*at > now ? *at : now) + routine_interval;
    return true;
}

static void on_event(sk_audit_sink *sink, const sk_audit_event *event)
{
    sk_audit_log *log = SK_CONTAINER(sink, sk_audit_log, base);
    if (!log->started) start(log);
    int error = atomic_exchange(&log->error, 0);
    if (error) sk_log(log->sink, SK_LOG_ERROR, "msg=\"the audit log cannot be written\" why=\"%s\"", strerror(error));
    pthread_mutex_lock(&log->lock);
    if (event->routine ? log->waiting.size < ROUTINE_WAITING_MAX && is_within_rate(log, event)
                       : log->waiting.size < WAITING_MAX) {
        write_fields(log, event, &log->waiting);
        sk_buffer_append_byte(&log->waiting, '\n');
        log->must_sync |= !event->routine;
        pthread_cond_signal(&log->more);
    } else {
        atomic_fetch_add(&sink->lost, 1);
    }
    pthread_mutex_unlock(&log->lock);
}

sk_audit_log *sk_audit_log_open(const char *directory, sk_node_id node, uint64_t size_max, sk_log_sink *sink)
{
    sk_audit_log *log = sk_alloc(sizeof *log);
    *log =
        (sk_audit_log){.base.write = on_event, .node = node, .sink = sink, .files = {.size_max = size_max, .fd = -1}};
    snprintf(log->files.folder, sizeof log->files.folder, "%.240s/" SK_AUDIT_FOLDER, directory);
    pthread_mutex_init(&log->lock, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&log->more, &attributes);
    pthread_condattr_destroy(&attributes);
    return log;
}

sk_audit_sink *sk_audit_log_sink(sk_audit_log *log)
{
    return &log->base;
}

void sk_audit_log_look(sk_audit_log *log)
{
    pthread_mutex_lock(&log->lock);
    log->must_look = log->started && !atomic_load(&log->base.failing); // that has its own pauses
    pthread_cond_signal(&log->more);
    pthread_mutex_unlock(&log->lock);
}

void sk_audit_log_close(sk_audit_log *log, sk_ns within)
{
    pthread_mutex_lock(&log->lock);
    log->ending = true;
    pthread_cond_signal(&log->more);
    pthread_mutex_unlock(&log->lock);
    for (sk_ns waited = 0; log->started && !atomic_load(&log->ended); waited += SK_MS) {
        if (waited >= within) return;
        (void)nanosleep(&(struct timespec){.tv_nsec = SK_MS}, NULL);
    }
    if (log->started) pthread_join(log->thread, NULL);
    pthread_cond_destroy(&log->more);
    pthread_mutex_destroy(&log->lock);
    sk_buffer_deinit(&log->waiting);
    sk_free(log);
}
