#include "cli/service/child.h"

#include <errno.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_CANNOT_RUN = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNAL = 128 }; // as shells have them

static sk_ns earlier(sk_ns a, sk_ns b)
{
    return a < b ? a : b;
}

void sk_child_init(sk_child *child)
{
    static const int waited[] = {SIGCHLD, SIGINT, SIGTERM, SIGHUP};
    *child = (sk_child){0};
    sigemptyset(&child->signals);
    for (size_t i = 0; i < sizeof waited / sizeof *waited; i++) sigaddset(&child->signals, waited[i]);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_BLOCK, &child->signals, NULL);
}

bool sk_child_start(sk_child *child, char **command, char **environment, bool own_group)
{
    pid_t parent = getpid(), pid = fork();
    child->code = EXIT_CANNOT_RUN;
    if (pid < 0) return false;
    if (own_group) setpgid(pid, pid); // in both processes, whichever comes first
    child->pid = pid;
    child->target = own_group ? -pid : pid;
    if (pid) return true;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(SK_EXIT_SOFTWARE);
    sigprocmask(SIG_UNBLOCK, &child->signals, NULL);
    execvpe(command[0], command, environment);
    int error = errno;
    fprintf(stderr, "skein: %s: %s\n", command[0], strerror(error));
    _exit(error == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN);
}

// Sleeps in short pieces, since a sleep stands still while the machine is suspended.
bool sk_child_wait(sk_child *child, sk_ns until)
{
    int status;
    while (!child->pid || waitpid(child->pid, &status, WNOHANG) != child->pid) {
        sk_ns now = sk_client_now();
        struct timespec pause = {.tv_nsec = now < until ? (long)earlier(until - now, SK_S / 2) : 0};
        int number = sigtimedwait(&child->signals, NULL, &pause);
        if (number > 0 && number != SIGCHLD) {
            if (child->pid) kill(child->target, number);
            child->interrupted = true;
            return true;
        }
        if (now >= until) return false;
    }
    child->pid = 0;
    child->code = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNAL + WTERMSIG(status);
    return true;
}

bool sk_child_keep(sk_child *child, sk_lock_lease *held, sk_ns until)
{
    for (sk_ns next = sk_lease_at(held, SK_LEASE_RENEW_PERCENT);;) {
        sk_ns lost_at = sk_lease_at(held, SK_LEASE_TERM_PERCENT);
        bool woken = sk_child_wait(child, earlier(until, earlier(next, lost_at)));
        sk_ns now = sk_client_now();
        if (now >= lost_at) return false;
        if (woken || (now >= until && now < next)) return true;
        // With a single node there is no other to try, so its answer is worth waiting for.
        enum sk_answer answer =
            sk_lease_renew(held, held->node_count > 1 ? earlier(now + held->ttl / 5, lost_at) : lost_at);
        if (answer == SK_ANSWER_NO || answer == SK_ANSWER_REFUSED) return false;
        next = answer == SK_ANSWER_YES ? sk_lease_at(held, SK_LEASE_RENEW_PERCENT) : sk_client_now() + SK_LEASE_RETRY;
    }
}

void sk_child_stop(sk_child *child, sk_ns kill_at)
{
    if (child->pid) kill(child->target, SIGTERM);
    while (child->pid && sk_child_wait(child, kill_at)) continue;
    if (child->pid || child->target < 0) kill(child->target, SIGKILL);
    while (child->pid) sk_child_wait(child, SK_NEVER);
    child->target = 0;
}
