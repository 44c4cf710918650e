#include "base/fiber.h"

#include <string.h>
#include "base/alloc.h"
#include "base/assert.h"

#ifdef __GLIBC__
#include <ucontext.h>
#endif

// Present only under the address sanitizer, which must be told of every change of stack.
// NOLINTBEGIN(bugprone-reserved-identifier): the sanitizer's names
extern void __sanitizer_start_switch_fiber(void **kept, const void *bottom, size_t size) __attribute__((weak));
extern void __sanitizer_finish_switch_fiber(void *kept, const void **bottom, size_t *size) __attribute__((weak));
// NOLINTEND(bugprone-reserved-identifier)

static const char guard[] = "the end of a fiber's stack";

struct sk_fiber {
    void (*function)(void *argument);
    void *argument;
    enum { NEW, RUNNING, PAUSED, ENDED } state;
    uint64_t steps_left;
    char *stack; // its lowest bytes are `guard`
    size_t stack_size;
#ifdef __GLIBC__
    ucontext_t own, caller;
    const void *caller_stack;
    size_t caller_stack_size;
#endif
};

#ifdef __GLIBC__

static void arrive(sk_fiber *fiber, void *kept)
{
    if (__sanitizer_finish_switch_fiber)
        __sanitizer_finish_switch_fiber(kept, &fiber->caller_stack, &fiber->caller_stack_size);
}

static void leave(sk_fiber *fiber)
{
    void *kept = NULL;
    if (__sanitizer_start_switch_fiber)
        __sanitizer_start_switch_fiber(fiber->state == ENDED ? NULL : &kept, fiber->caller_stack,
                                       fiber->caller_stack_size);
    int error = swapcontext(&fiber->own, &fiber->caller);
    SK_ASSERT(!error);
    arrive(fiber, kept);
}

// makecontext passes only ints.
static void begin(unsigned high, unsigned low)
{
    sk_fiber *fiber = (sk_fiber *)(uintptr_t)((uint64_t)high << 32 | low);
    arrive(fiber, NULL);
    fiber->function(fiber->argument);
    fiber->state = ENDED;
    leave(fiber);
}

static void prepare(sk_fiber *fiber)
{
    uint64_t address = (uintptr_t)fiber;
    int error = getcontext(&fiber->own);
    SK_ASSERT(!error);
    fiber->own.uc_stack = (stack_t){.ss_sp = fiber->stack, .ss_size = fiber->stack_size};
    makecontext(&fiber->own, (void (*)(void))begin, 2, (unsigned)(address >> 32), (unsigned)address);
}

static void enter(sk_fiber *fiber)
{
    void *kept = NULL;
    if (__sanitizer_start_switch_fiber) __sanitizer_start_switch_fiber(&kept, fiber->stack, fiber->stack_size);
    int error = swapcontext(&fiber->caller, &fiber->own);
    SK_ASSERT(!error);
    if (__sanitizer_finish_switch_fiber) __sanitizer_finish_switch_fiber(kept, NULL, NULL);
}

#else

static void prepare(sk_fiber *fiber) {}

static void leave(sk_fiber *fiber)
{
    fiber->state = RUNNING;
}

static void enter(sk_fiber *fiber)
{
    fiber->function(fiber->argument);
    fiber->state = ENDED;
}

#endif

sk_fiber *sk_fiber_open(void (*function)(void *argument), void *argument, size_t stack_size)
{
    sk_fiber *fiber = sk_alloc_zeroed(sizeof *fiber);
    fiber->function = function;
    fiber->argument = argument;
    fiber->stack = memcpy(sk_alloc(stack_size), guard, sizeof guard);
    fiber->stack_size = stack_size;
    prepare(fiber);
    return fiber;
}

bool sk_fiber_run(sk_fiber *fiber, uint64_t steps)
{
    SK_ASSERT(fiber->state != RUNNING);
    if (fiber->state == ENDED) return false;
    fiber->state = RUNNING;
    fiber->steps_left = steps;
    enter(fiber);
    SK_ASSERT(memcmp(fiber->stack, guard, sizeof guard) == 0);
    return fiber->state != ENDED;
}

void sk_fiber_pace(sk_fiber *fiber, uint64_t steps)
{
    SK_ASSERT(fiber->state == RUNNING);
    if (steps < fiber->steps_left) {
        fiber->steps_left -= steps;
        return;
    }
    fiber->state = PAUSED;
    leave(fiber);
}

void sk_fiber_close(sk_fiber *fiber)
{
    SK_ASSERT(fiber->state == NEW || fiber->state == ENDED);
    sk_free(fiber->stack);
    sk_free(fiber);
}
