#include "host/heap.h"

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include "host/clock.h"

// The heap grows by this much at a time once it is large, so that most huge pages lie within it as a whole when they
// are first touched. It is address space; memory is taken page by page.
enum { GROWTH = 16 * 1024 * 1024, MAPPED_FROM = 4 * 1024 * 1024 };

// A trim cannot be done in slices. Beyond this size it could take long enough to cause an election.
enum { TRIMMED_SIZE_MIN = 32 * 1024 * 1024, TRIMMED_SIZE_MAX = 1024 * 1024 * 1024 };
enum { BUSY_PERCENT = 10, IDLE_PERCENT = 2 }; // of one processor
static const sk_ns sample_period = SK_S;
// A trim breaks up the huge pages, and the next burst must fault everything in again. A short pause is not worth that.
static const sk_ns trim_after = 10 * SK_S;

static const uintptr_t huge_page = 2 * 1024 * 1024;
enum { ADVICE_COLLAPSE = 25 }; // MADV_COLLAPSE of Linux 6.1, which older headers lack

void sk_heap_align(void)
{
    (void)sbrk((intptr_t)(-(uintptr_t)sbrk(0) % huge_page));
}

void sk_heap_init(sk_heap *heap)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    *heap = (sk_heap){.start = end - end % huge_page, .page = (uintptr_t)sysconf(_SC_PAGESIZE)};
}

static void grow_in_steps(void)
{
#ifdef __GLIBC__
    // Setting one of these ends glibc's own tuning of all of them.
    (void)mallopt(M_TOP_PAD, GROWTH);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * GROWTH);
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_FROM);
#endif
}

static void advise(sk_heap *heap, uintptr_t end)
{
    if (end == heap->advised) return;
    if (!heap->advised) grow_in_steps();
    uintptr_t from = heap->start;
    if (heap->advised > from && heap->advised < end) from = heap->advised; // if it shrank in between, all anew
    from &= ~(heap->page - 1);
    // Advice: a kernel without huge pages goes on as it is.
    (void)madvise((void *)from, end - from, MADV_HUGEPAGE);
    // The oldest part has small pages already, and holds what every turn uses.
    if (!heap->advised) (void)madvise((void *)heap->start, SK_HEAP_PLAIN, ADVICE_COLLAPSE);
    heap->advised = end;
}

static void trim(sk_heap *heap, uintptr_t end)
{
    // Otherwise the kernel would fill the holes again, to make huge pages. Those that exist stay.
    (void)madvise((void *)heap->start, end - heap->start, MADV_NOHUGEPAGE);
    heap->advised = 0;
    heap->trimmed = true;
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}

static void sample(sk_heap *heap, uintptr_t end, sk_ns now)
{
    sk_cpu_time time = sk_clock_cpu();
    uint64_t percent = (time.user + time.system - heap->cpu) / ((now - heap->sampled_at) / 100);
    heap->sampled_at = now;
    heap->cpu = time.user + time.system;
    if (percent >= BUSY_PERCENT) {
        heap->was_busy = true;
        heap->busy_at = now;
        heap->trimmed = false;
    } else if (percent < IDLE_PERCENT && heap->was_busy && now >= heap->busy_at + trim_after) {
        heap->was_busy = false;
        if (end - heap->start >= TRIMMED_SIZE_MIN && end - heap->start <= TRIMMED_SIZE_MAX) trim(heap, end);
    }
}

sk_ns sk_heap_watch(sk_heap *heap, sk_ns now)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    if (end < heap->start + SK_HEAP_PLAIN) return SK_NEVER;
    if (now >= heap->sampled_at + sample_period) sample(heap, end, now);
    if (!heap->trimmed) advise(heap, end);
    if (!heap->was_busy) return SK_NEVER;
    sk_ns next = heap->sampled_at + sample_period;
    return next > heap->busy_at + trim_after ? next : heap->busy_at + trim_after;
}
