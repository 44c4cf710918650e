// A function that runs in slices, on a stack of its own. There is no thread: it runs only inside sk_fiber_run, and
// pauses only in sk_fiber_pace, so where it pauses depends on nothing but the work that it counts.
//
// A C library without makecontext (musl) runs the function to its end in the first slice.
#ifndef SK_BASE_FIBER_H
#define SK_BASE_FIBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct sk_fiber sk_fiber;

sk_fiber *sk_fiber_open(void (*function)(void *argument), void *argument, size_t stack_size);
bool sk_fiber_run(sk_fiber *fiber, uint64_t steps); // until about so many are counted. False: the function has returned
void sk_fiber_pace(sk_fiber *fiber, uint64_t steps); // from inside the function
void sk_fiber_close(sk_fiber *fiber);                // not while it is paused: nothing would free what it holds

#endif
