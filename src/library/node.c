// A node for a program. It is a process of its own, since a node aborts on a broken invariant and filters system calls.
//
//     caller --clone--> starter --spawn--> skeind
//
// The starter ends at once and without SIGCHLD, so the caller has no child that could signal it or turn up in its wait.
// skeind's standard input is one end of a socket pair, which the kernel turns into SIGTERM for it when the other end is
// shut (O_ASYNC). The caller's end in turn reads as closed when skeind has ended.
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/phrases.h"
#include "library/system.h"

enum { SETTINGS_MAX = 256, PATH_SIZE = 4096, STACK_SIZE = 128 * 1024, LOOK_MS = 10, CLOSE_ON_EXEC = 1 << 2 };
#define START_TIME_MAX (120 * SK_S)

struct skein_node {
    int socket;
    char address[300];
};

typedef struct node_launch {
    const char *words[SETTINGS_MAX + 6];
    char **environment;
    char data[PATH_SIZE], log_path[PATH_SIZE], text[PATH_SIZE];
    int socket, log, error;
    _Alignas(16) char stack[STACK_SIZE];
} node_launch;

// It shares the caller's memory, whose thread waits meanwhile, but has descriptors of its own.
static int starter(void *argument)
{
    node_launch *launch = argument;
    int input = fcntl(launch->socket, F_DUPFD_CLOEXEC, 3), log = fcntl(launch->log, F_DUPFD_CLOEXEC, 3);
    if (input < 0 || log < 0 || dup2(input, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0) {
        launch->error = errno;
        return 0;
    }
#ifdef SYS_close_range
    syscall(SYS_close_range, 3, ~0U, CLOSE_ON_EXEC); // skeind must not keep the caller's files open
#endif
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
    pid_t pid;
    launch->error =
        posix_spawnp(&pid, launch->words[0], NULL, &attributes, (char **)launch->words, launch->environment);
    if (!launch->error && (fcntl(0, F_SETOWN, pid) || fcntl(0, F_SETSIG, SIGTERM) || fcntl(0, F_SETFL, O_ASYNC))) {
        launch->error = errno;
        kill(pid, SIGKILL);
    }
    return 0;
}

// Without what a service manager has meant for the caller.
static char **make_environment(void)
{
    static const char *const dropped[] = {"NOTIFY_SOCKET=", "WATCHDOG_USEC=", "JOURNAL_STREAM="};
    size_t count = 0, kept = 0;
    while (environ && environ[count]) count++;
    char **list = (char **)calloc(count + 1, sizeof *list);
    for (size_t i = 0; list && i < count; i++) {
        bool keep = true;
        for (size_t k = 0; k < sizeof dropped / sizeof *dropped; k++)
            keep &= strncmp(environ[i], dropped[k], strlen(dropped[k])) != 0;
        if (keep) list[kept++] = environ[i];
    }
    return list;
}

// 0 or an errno.
static int spawn(node_launch *launch, skein_node *node)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair)) return errno;
    node->socket = pair[0];
    launch->socket = pair[1];
    launch->environment = make_environment();
    launch->error = ENOMEM;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); // the caller's handlers must not run in the starter
    if (launch->environment) {
        pid_t pid = clone(starter, launch->stack + STACK_SIZE, CLONE_VM | CLONE_VFORK, launch);
        if (pid < 0) launch->error = errno;
        else waitpid(pid, NULL, (int)__WCLONE);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    free((void *)launch->environment);
    close(pair[1]);
    return launch->error;
}

// Reads the log from `offset` on until it names the address. If skeind ends first, its last line says why.
static skein_result wait_for_address(node_launch *launch, skein_node *node, off_t offset)
{
    sk_library_fail(SKEIN_REFUSED, "skeind did not start: see %s", launch->log_path);
    for (sk_ns until = sk_library_now() + START_TIME_MAX; sk_library_now() < until;) {
        bool ended = poll(&(struct pollfd){.fd = node->socket, .events = POLLIN}, 1, LOOK_MS) > 0;
        char *line = launch->text, *end;
        for (ssize_t size; (size = pread(launch->log, line, sizeof launch->text, offset)) > 0;
             offset += end + 1 - line) {
            end = memchr(line, '\n', (size_t)size);
            if (!end && size < (ssize_t)sizeof launch->text) break;
            if (!end) end = line + size - 1;
            *end = 0;
            const char *address = strstr(line, SK_PHRASE_STARTED) ? strstr(line, " clients=") : NULL;
            if (address && !ended && sscanf(address, " clients=%299s", node->address) == 1) return SKEIN_OK;
            if (*line) sk_library_fail(SKEIN_REFUSED, "%s", line);
        }
        if (ended) return SKEIN_REFUSED;
    }
    return sk_library_fail(SKEIN_REFUSED, "skeind did not start in time: see %s", launch->log_path);
}

static skein_result start(node_launch *launch, const char *directory, const char *const *settings, skein_node *node)
{
    size_t count = 1;
    for (; settings && *settings; settings++) {
        if (count > SETTINGS_MAX) return sk_library_fail(SKEIN_INVALID, "too many settings");
        launch->words[count++] = *settings;
    }
    const char *own[] = {"--dir", launch->data, "--log-level", "info"};
    memcpy((void *)(launch->words + count), (const void *)own, sizeof own);
    if (snprintf(launch->data, PATH_SIZE, "%s/data", directory) >= PATH_SIZE ||
        snprintf(launch->log_path, PATH_SIZE, "%s/log", directory) >= PATH_SIZE)
        return sk_library_fail(SKEIN_INVALID, "the directory's name is too long");
    (void)mkdir(directory, 0700);
    launch->log = open(launch->log_path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (launch->log < 0) return sk_library_fail(SKEIN_INVALID, "cannot write %s: %m", launch->log_path);
    off_t offset = lseek(launch->log, 0, SEEK_END);
    int error = errno = spawn(launch, node);
    skein_result result = error ? sk_library_fail(SKEIN_REFUSED, "cannot run %s: %m", launch->words[0])
                                : wait_for_address(launch, node, offset);
    close(launch->log);
    return result;
}

skein_result skein_node_start(const char *program, const char *directory, const char *const *settings, skein_node **out)
{
    if (out) *out = NULL;
    if (!directory || !*directory || !out) return sk_library_fail(SKEIN_INVALID, "an argument is NULL or empty");
    node_launch *launch = calloc(1, sizeof *launch);
    skein_node *node = launch ? calloc(1, sizeof *node) : NULL;
    if (!node) {
        free(launch);
        return sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    }
    node->socket = -1;
    launch->words[0] = program ? program : "skeind";
    skein_result result = start(launch, directory, settings, node);
    free(launch);
    if (!result) {
        *out = node;
        return SKEIN_OK;
    }
    if (node->socket >= 0) close(node->socket);
    free(node);
    return result;
}

const char *skein_node_address(const skein_node *node)
{
    return node ? node->address : NULL;
}

void skein_node_stop(skein_node *node)
{
    if (!node) return;
    shutdown(node->socket, SHUT_WR);
    while (recv(node->socket, &(char){0}, 1, 0) < 0 && errno == EINTR) continue;
    close(node->socket);
    free(node);
}
