// The seccomp filter, tried in child processes.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/sandbox.h"

// Exits with 77 where there can be no filter, as under an emulator.
static int status_of(const char *mode, bool (*attempt)(void))
{
    pid_t child = fork();
    if (!child) {
        signal(SIGSYS, SIG_DFL);
        prctl(PR_SET_DUMPABLE, 0);
        _exit(sk_sandbox_enter(mode) ? 77 : !attempt());
    }
    int status = -1;
    waitpid(child, &status, 0);
    return status;
}

static bool denied(long result)
{
    return result == -1 && errno == EPERM;
}

static bool all_are_denied(void)
{
    char *nothing[] = {"false", NULL};
    return denied(execv("/bin/false", nothing)) && denied(fork()) && denied(kill(0, 0)) && denied(unshare(0)) &&
           denied(syscall(SYS_ptrace, 0, 0, 0, 0)) && denied(syscall(SYS_io_uring_setup, 0, NULL)) &&
           denied(socket(AF_ALG, SOCK_SEQPACKET, 0));
}

static void *look_up(void *unused)
{
    struct addrinfo *list = NULL;
    return getaddrinfo("localhost", "1", NULL, &list) ? NULL : list;
}

static bool a_thread_finds_a_name(void)
{
    pthread_t thread;
    void *found = NULL;
    return !pthread_create(&thread, NULL, look_up, NULL) && !pthread_join(thread, &found) && found;
}

// What musl's dlopen and systemd's NSS modules do.
static bool other_libraries_work(void)
{
    return !denied(syscall(SYS_membarrier, 0, 0, 0)) && prctl(PR_CAPBSET_READ, 0) >= 0;
}

static void the_filter_denies_and_allows(void **state)
{
    assert_int_equal(status_of("deny", all_are_denied), 0);
    assert_int_equal(WTERMSIG(status_of("kill", all_are_denied)), SIGSYS);
    assert_int_equal(WEXITSTATUS(status_of("off", all_are_denied)), 1);
    assert_int_equal(status_of("kill", other_libraries_work), 0);
    assert_int_equal(status_of("kill", a_thread_finds_a_name), 0);
}

int main(void)
{
    if (WEXITSTATUS(status_of("deny", all_are_denied)) == 77) {
        printf("could not run: %s\n", sk_sandbox_enter("deny"));
        return 77;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_filter_denies_and_allows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
