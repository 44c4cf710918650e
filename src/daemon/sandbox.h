// The seccomp filter. Once its ports are open, skeind keeps only the system calls for files, sockets, memory, time and
// its own threads. It cannot start programs, trace or signal other processes, mount, or change its user.
#ifndef SK_DAEMON_SANDBOX_H
#define SK_DAEMON_SANDBOX_H

// For all threads, for good. `mode` is the setting: deny, kill or off. Returns NULL, or why there can be no filter.
const char *sk_sandbox_enter(const char *mode);

#endif
