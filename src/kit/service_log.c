#include "kit/service_log.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "host/stderr_sink.h"

enum { LAST_WORDS_MS = 1000 };

// A process has one standard error, and the handlers of its end take no argument.
static struct {
    pid_t owner; // the process with the threads; 0: not started
    int pipe;    // the end for reading
    atomic_bool passing;
    sk_stderr_sink sink;
} relay;

static bool has_input(int within_ms)
{
    struct pollfd input = {.fd = relay.pipe, .events = POLLIN};
    return poll(&input, 1, within_ms) > 0;
}

// Returns the size of the unfinished line that stays in `text`. A line that fills the buffer is split.
static size_t pass_lines(char text[PIPE_BUF + 1], size_t size)
{
    if (size == PIPE_BUF && !memchr(text, '\n', size)) text[size++] = '\n';
    const char *line = text, *end = text + size;
    for (const char *last; (last = memchr(line, '\n', (size_t)(end - line))); line = last + 1)
        sk_stderr_sink_pass(&relay.sink, line, (size_t)(last + 1 - line));
    memmove(text, line, (size_t)(end - line));
    return (size_t)(end - line);
}

static void *read_pipe(void *unused)
{
    char text[PIPE_BUF + 1];
    size_t size = 0;
    for (ssize_t got = -1; got;) {
        (void)has_input(-1);
        relay.passing = true;
        got = read(relay.pipe, text + size, PIPE_BUF - size);
        if (got > 0) size = pass_lines(text, size + (size_t)got);
        relay.passing = false;
    }
    return unused;
}

// The stages are checked in the order in which a line passes them, so none is missed between two.
static void drain(void)
{
    if (getpid() != relay.owner) return;
    for (int i = 0; i < LAST_WORDS_MS && (has_input(0) || relay.passing); i++) poll(NULL, 0, 1);
    if (sk_stderr_sink_drain(&relay.sink, LAST_WORDS_MS * SK_MS)) sk_service_log_leave();
}

static void on_abort(int number)
{
    drain();
    (void)raise(number);
}

void sk_service_log_start(void)
{
    int ends[2], real = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    pthread_t reader;
    if (real < 0) return;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK)) goto err_after_real;
    relay.pipe = ends[0];
    if (sk_stderr_sink_open(&relay.sink, real, SK_LOG_INFO, false)) goto err_after_pipe;
    relay.sink.plain = true;
    if (sk_stderr_sink_start_thread(&reader, read_pipe, NULL)) goto err_after_sink;
    pthread_detach(reader);
    relay.owner = getpid();
    (void)dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    (void)atexit(drain);
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = on_abort, .sa_flags = (int)SA_RESETHAND}, NULL);
    return;

err_after_sink:
    (void)sk_stderr_sink_close(&relay.sink, 0);
err_after_pipe:
    close(ends[0]);
    close(ends[1]);
err_after_real:
    close(real);
}

void sk_service_log_leave(void)
{
    if (relay.owner) (void)dup2(relay.sink.fd, STDERR_FILENO);
}
