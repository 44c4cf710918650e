// The standard error of a command that runs as a service. A process that waited for its log would keep its claim and
// do no work, so no other machine would take over.
//
//     descriptor 2, here and in all descendants -> a pipe of our own -> thread -> host/stderr_sink.h -> the real one
//
// Children need no thread, and what they wrote outlives them. The threads take no lock that a forked child needs. The
// real descriptor keeps its flags, which others share. A child that keeps the pipe's reading end is spared SIGPIPE if
// the first process dies.
#ifndef SK_KIT_SERVICE_LOG_H
#define SK_KIT_SERVICE_LOG_H

// Call it once, before the first fork. From then on, exit and abort wait a moment for unwritten lines. If descriptors
// or threads are lacking, standard error stays as it is.
void sk_service_log_start(void);
// Gives this process the real standard error back, as a foreign program needs it.
void sk_service_log_leave(void);

#endif
