// From 1.45, libuv gives each loop an io_uring without restrictions, through which a process could do whatever its
// seccomp filter forbids. No setting turns that off, but libuv falls back to epoll if it cannot get one.
#ifndef SK_HOST_LOOP_H
#define SK_HOST_LOOP_H

#include <uv.h>

int sk_loop_init(uv_loop_t *loop); // as uv_loop_init, but without that ring

#endif
