#include "daemon/sandbox.h"

#include <dlfcn.h>
#include <errno.h>
#include <linux/netlink.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

// With the variants of 32-bit machines. Names that this machine lacks are skipped.
static const char allowed[] =
    // files
    "read write readv writev pread64 pwrite64 preadv pwritev open openat close lseek _llseek fcntl fcntl64 flock "
    "fsync fdatasync fallocate ftruncate ftruncate64 fadvise64 fadvise64_64 arm_fadvise64_64 getdents64 getcwd "
    "stat stat64 lstat lstat64 fstat fstat64 newfstatat fstatat64 statx statfs statfs64 fstatfs fstatfs64 access "
    "faccessat "
    "faccessat2 "
    "rename renameat renameat2 linkat unlink unlinkat mkdir mkdirat readlink readlinkat fchmod fchown fchown32 "
    "inotify_add_watch "
    // sockets; a cluster of one opens its peer port when it grows
    "accept4 connect bind listen shutdown socketpair send sendto sendmsg sendmmsg recv recvfrom recvmsg "
    "getsockopt setsockopt getsockname getpeername io_uring_enter "
    // waiting and time
    "epoll_create1 epoll_ctl epoll_wait epoll_pwait poll ppoll ppoll_time64 eventfd2 pipe2 timerfd_settime "
    "timerfd_settime64 "
    "clock_gettime clock_gettime64 clock_getres clock_getres_time64 gettimeofday time clock_nanosleep "
    "clock_nanosleep_time64 nanosleep adjtimex clock_adjtime clock_adjtime64 "
    // memory, threads and signals
    "brk mmap mmap2 munmap mremap mprotect madvise futex futex_time64 set_robust_list rseq sched_yield "
    "sched_getaffinity membarrier "
    "rt_sigaction rt_sigprocmask rt_sigreturn sigreturn restart_syscall exit exit_group "
    // facts about this process
    "getpid gettid getuid getuid32 geteuid geteuid32 getgid getgid32 getegid getegid32 getrusage getrlimit ugetrlimit "
    "getrandom sysinfo uname ";

// libseccomp is unloaded again afterwards, so it costs no memory.
#define SYMBOLS(X) X(init) X(attr_set) X(syscall_resolve_name) X(rule_add_array) X(load) X(release)

typedef struct filter {
#define X(name) __typeof__(seccomp_##name) *name;
    SYMBOLS(X)
#undef X
    scmp_filter_ctx context;
    int error; // the first, as a negative errno
} filter;

static void add(filter *filter, uint32_t action, const char *name, unsigned count,
                const struct scmp_arg_cmp *conditions)
{
    int number = filter->syscall_resolve_name(name);
    if (number != __NR_SCMP_ERROR && !filter->error)
        filter->error = filter->rule_add_array(filter->context, action, number, count, conditions);
}

static void allow_if(filter *filter, const char *name, unsigned argument, uint32_t mask, uint32_t value)
{
    add(filter, SCMP_ACT_ALLOW, name, 1, &(struct scmp_arg_cmp){argument, SCMP_CMP_MASKED_EQ, mask, value});
}

static void add_rules(filter *filter)
{
    for (const char *at = allowed; *at; at = strchr(at, ' ') + 1) {
        char name[32];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, " "), at);
        add(filter, SCMP_ACT_ALLOW, name, 0, NULL);
    }
#ifdef __s390__
    allow_if(filter, "clone", 1, CLONE_THREAD, CLONE_THREAD);
#else
    allow_if(filter, "clone", 0, CLONE_THREAD, CLONE_THREAD);
#endif
    add(filter, SCMP_ACT_ERRNO(ENOSYS), "clone3", 0, NULL); // a filter cannot read its flags; libc falls back to clone
    allow_if(filter, "tgkill", 0, UINT32_MAX, (uint32_t)getpid());
    allow_if(filter, "prlimit64", 0, UINT32_MAX, 0);
    allow_if(filter, "prctl", 0, UINT32_MAX, PR_SET_NAME);
    allow_if(filter, "prctl", 0, UINT32_MAX, PR_CAPBSET_READ); // systemd's NSS modules, when they are loaded
#ifndef __GLIBC__
    // On a kernel without membarrier, musl's dlopen stops the other threads with this signal of its own.
    allow_if(filter, "tkill", 1, UINT32_MAX, 34);
    allow_if(filter, "ioctl", 1, UINT32_MAX, TIOCGWINSZ); // its stdio asks whether a file is a terminal
#endif
    allow_if(filter, "ioctl", 1, UINT32_MAX, FIONBIO);
    allow_if(filter, "ioctl", 1, UINT32_MAX, FIONREAD);
    allow_if(filter, "socket", 0, UINT32_MAX, AF_INET);
    allow_if(filter, "socket", 0, UINT32_MAX, AF_INET6);
    allow_if(filter, "socket", 0, UINT32_MAX, AF_UNIX);
    const struct scmp_arg_cmp routes[] = {{0, SCMP_CMP_EQ, AF_NETLINK, 0}, {2, SCMP_CMP_EQ, NETLINK_ROUTE, 0}};
    add(filter, SCMP_ACT_ALLOW, "socket", 2, routes);
}

// NULL, or why not.
static const char *install(void *library, uint32_t otherwise)
{
    filter filter = {0};
#define X(name) \
    if (!(filter.name = (__typeof__(filter.name))dlsym(library, "seccomp_" #name))) return "libseccomp is too old";
    SYMBOLS(X)
#undef X
    if (!(filter.context = filter.init(otherwise))) return "the kernel does not support it";
    filter.error = filter.attr_set(filter.context, SCMP_FLTATR_CTL_TSYNC, 1);
    add_rules(&filter);
    if (!filter.error) filter.error = filter.load(filter.context);
    filter.release(filter.context);
    return filter.error ? strerror(-filter.error) : NULL;
}

const char *sk_sandbox_enter(const char *mode)
{
    if (!strcmp(mode, "off")) return NULL;
    if (dlsym(RTLD_DEFAULT, "__sanitizer_set_report_path")) return "the sanitizer starts and traces processes";
    void *library = dlopen("libseccomp.so.2", RTLD_NOW | RTLD_LOCAL);
    if (!library) return "libseccomp.so.2 is not installed";
    const char *why = install(library, strcmp(mode, "kill") ? SCMP_ACT_ERRNO(EPERM) : SCMP_ACT_KILL_PROCESS);
    dlclose(library);
    return why;
}
