// Batches of sends and receives do the same with io_uring and without.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <linux/io_uring.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/error.h"
#include "net/socket_batch.h"

enum { PAIRS = 3 };

static bool kernel_has_rings(void)
{
    int fd = (int)syscall(SYS_io_uring_setup, 1, &(struct io_uring_params){.flags = IORING_SETUP_R_DISABLED});
    if (fd >= 0) close(fd);
    return fd >= 0;
}

// What the kernel has taken from the ring with this descriptor; -1 if it is no ring.
static int submitted(int fd)
{
    char path[64], line[256];
    snprintf(path, sizeof path, "/proc/self/fdinfo/%d", fd);
    FILE *file = fopen(path, "r");
    int count = -1;
    while (file && fgets(line, sizeof line, file)) sscanf(line, "SqHead: %d", &count);
    if (file) fclose(file);
    return count;
}

static void with(bool ring)
{
    int next_fd = dup(STDERR_FILENO);
    close(next_fd);
    sk_socket_batch *batch = sk_socket_batch_open(ring);
    int pairs[PAIRS][2];
    uint8_t text[PAIRS][8], got[PAIRS][8];
    sk_socket_operation list[PAIRS];
    for (int i = 0; i < PAIRS; i++) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pairs[i]), 0); // blocking: nothing may wait all the same
        memset(text[i], 'a' + i, sizeof text[i]);
        list[i] = (sk_socket_operation){.fd = pairs[i][1], .bytes = got[i], .size = sizeof got[i]};
    }
    sk_socket_batch_receive(batch, list, PAIRS);
    for (int i = 0; i < PAIRS; i++) assert_int_equal(list[i].result, SK_EAGAIN);
    for (int i = 0; i < PAIRS; i++)
        list[i] = (sk_socket_operation){.fd = pairs[i][0], .bytes = text[i], .size = (size_t)i + 1};
    sk_socket_batch_send(batch, list, PAIRS);
    for (int i = 0; i < PAIRS; i++) assert_int_equal(list[i].result, i + 1);
    close(pairs[0][0]);
    for (int i = 0; i < PAIRS; i++)
        list[i] = (sk_socket_operation){.fd = pairs[i][1], .bytes = got[i], .size = sizeof got[i]};
    sk_socket_batch_receive(batch, list, PAIRS);
    for (int i = 0; i < PAIRS; i++) {
        assert_int_equal(list[i].result, i + 1);
        assert_memory_equal(got[i], text[i], (size_t)i + 1);
    }
    sk_socket_batch_receive(batch, list, PAIRS);
    assert_int_equal(list[0].result, 0); // closed
    assert_int_equal(list[1].result, SK_EAGAIN);
    list[0] = (sk_socket_operation){.fd = pairs[0][1], .bytes = text[0], .size = 1};
    list[1] = (sk_socket_operation){.fd = pairs[1][1], .bytes = text[1], .size = 1};
    sk_socket_batch_send(batch, list, 2);
    assert_int_equal(list[0].result, SK_EIO); // and no signal
    assert_int_equal(list[1].result, 1);
    for (int i = 0; i < PAIRS; i++) {
        if (i) close(pairs[i][0]);
        close(pairs[i][1]);
    }
    assert_int_equal(submitted(next_fd), ring ? 4 * PAIRS + 2 : -1);
    sk_socket_batch_close(batch);
}

static void test_ring(void **state)
{
    if (!kernel_has_rings()) skip();
    with(true);
}

static void test_one_by_one(void **state)
{
    with(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ring), cmocka_unit_test(test_one_by_one)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (failed || kernel_has_rings()) return failed;
    printf("could not run: the kernel refuses io_uring\n");
    return 77;
}
