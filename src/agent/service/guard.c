#include "agent/service/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "kit/cli.h"
#include "agent/service/descendants.h"
#include "agent/service/results.h"
#include "kit/service_log.h"

typedef struct guard {
    int holder;  // -1: it has died
    pid_t first; // 0: it has ended
    pid_t group; // the program's own, while it has members; else 0
    sk_guard_order order;
    sk_ns grace_end; // SK_NEVER until SIGTERM has been sent
    bool asked;      // a signal to end has been passed on
    sk_guard_report report;
} guard;

static _Noreturn void become(const sk_program *program, pid_t parent, int output)
{
    sigset_t none;
    sigemptyset(&none);
    if (program->own_group) setpgid(0, 0);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(SK_EXIT_SOFTWARE);
    if (program->output && dup2(output, STDOUT_FILENO) < 0) _exit(SK_EXIT_SOFTWARE);
    signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    sk_service_log_leave();
    execvpe(program->command[0], program->command, program->environment);
    int error = errno;
    sk_print_last_line("skein: %s: %s", program->command[0], strerror(error));
    _exit(error == ENOENT ? SK_EXIT_NOT_FOUND : SK_EXIT_CANNOT_RUN);
}

// When one end of a pipe is closed, the kernel signals the owner of the other (fcntl(2), F_SETSIG). Only this process
// has the ends, so its death kills the group.
static void tie_group(pid_t group)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC)) return;
    for (int i = 0; i < 2; i++) {
        if (!fcntl(ends[i], F_SETOWN, -group) && !fcntl(ends[i], F_SETSIG, SIGKILL)) fcntl(ends[i], F_SETFL, O_ASYNC);
    }
}

// False: no process is left.
static bool reap(guard *self)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid != self->first) continue;
        self->first = 0;
        self->report.code = WIFEXITED(status) ? WEXITSTATUS(status) : SK_EXIT_SIGNAL + WTERMSIG(status);
    }
    if (self->group && kill(-self->group, 0)) self->group = 0; // its number may be given to another
    return pid == 0;
}

static void take_orders(guard *self)
{
    while (self->holder >= 0) {
        sk_guard_order order;
        ssize_t size = recv(self->holder, &order, sizeof order, MSG_DONTWAIT);
        if (size < 0 && errno == EAGAIN) return;
        if (size != sizeof order) {
            self->holder = -1;
            order = (sk_guard_order){0};
        }
        self->order = order;
        if (order.signal) sk_descendants_signal((int)order.signal, self->group);
        self->asked |= order.signal == SIGTERM;
    }
}

// Returns when to look again.
static sk_ns enforce(guard *self, sk_ns now)
{
    if (self->grace_end == SK_NEVER) {
        if (self->first && now < self->order.term_at) return self->order.term_at;
        self->report.lapsed = self->first != 0;
        self->grace_end = now + SK_GUARD_GRACE;
        // Many programs take a second SIGTERM as the order to skip their cleaning up.
        if (!self->asked && now < self->order.kill_at) sk_descendants_signal(SIGTERM, self->group);
    }
    sk_ns kill_at = sk_earlier(self->order.kill_at, self->grace_end);
    if (now < kill_at) return kill_at;
    if (self->group) kill(-self->group, SIGKILL);
    if (self->first) kill(self->first, SIGKILL);
    sk_descendants_kill(NULL);
    return SK_NEVER;
}

// A program that writes too much has failed. A broken pipe ends one that would write for ever.
static void take_output(int *from, int file)
{
    sk_result_copy(*from, file);
    if (!sk_result_is_too_long(file)) return;
    close(*from);
    *from = -1;
}

static void on_child(int number)
{
    (void)number;
}

_Noreturn void sk_guard_run(int holder, const sk_program *program, sk_guard_order order)
{
    SK_ASSERT(holder >= 0);
    sigset_t blocked;
    sigfillset(&blocked);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
    sigdelset(&blocked, SIGCHLD);
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = on_child}, NULL);
    (void)prctl(PR_SET_NAME, "skein-guard");
    sk_descendants_adopt(NULL);

    // The end for writing stays open here, so the other never polls as closed. Without a pipe no program starts.
    int output[2] = {-1, -1};
    if (program->output && !pipe2(output, O_CLOEXEC)) (void)fcntl(output[0], F_SETFL, O_NONBLOCK);
    pid_t own = getpid();
    guard self = {holder, fork(), .order = order, .grace_end = SK_NEVER, .report.code = SK_EXIT_CANNOT_RUN};
    if (self.first == 0) become(program, own, output[1]);
    if (self.first > 0 && program->own_group) {
        setpgid(self.first, self.first); // in both processes, whichever comes first
        self.group = self.first;
        tie_group(self.group);
    }
    setpgid(0, 0); // what stops or kills the holder's group must not reach us
    while (reap(&self)) {
        take_orders(&self);
        sk_ns next = enforce(&self, sk_client_now()), now = sk_client_now();
        // In short pieces, since a sleep stands still while the machine is suspended.
        struct timespec pause = {.tv_nsec = now < next ? (long)sk_earlier(next - now, SK_S / 2) : 0};
        struct pollfd items[] = {{.fd = self.holder, .events = POLLIN}, {.fd = output[0], .events = POLLIN}};
        (void)ppoll(items, 2, &pause, &blocked);
        if (items[1].revents) take_output(&output[0], program->output);
    }
    if (output[0] >= 0) sk_result_copy(output[0], program->output);
    (void)send(holder, &self.report, sizeof self.report, MSG_DONTWAIT | MSG_NOSIGNAL);
    _exit(SK_EXIT_OK);
}
