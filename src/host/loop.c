#include "host/loop.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

enum { FIRST_WITH_RING = 0x012d00 };

typedef struct loop_job {
    uv_loop_t *loop;
    int result;
} loop_job;

// The filter is this thread's alone, and ends with it. Where there can be no filter, there is none to get around.
static void *init_without_ring(void *argument)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof code / sizeof *code, .filter = code};
    if (!prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L))
        (void)prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &program, 0L, 0L);
    loop_job *job = argument;
    job->result = uv_loop_init(job->loop);
    return NULL;
}

int sk_loop_init(uv_loop_t *loop)
{
    if (uv_version() < FIRST_WITH_RING) return uv_loop_init(loop);
    loop_job job = {.loop = loop, .result = UV_EAGAIN};
    pthread_t thread;
    if (!pthread_create(&thread, NULL, init_without_ring, &job)) pthread_join(thread, NULL);
    return job.result;
}
