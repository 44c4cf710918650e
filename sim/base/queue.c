#include "sim/base/queue.h"

#include "base/alloc.h"
#include "base/assert.h"

// Four children per node touch fewer cache lines than two.
enum { FAN = 4 };

static bool before(const sim_event *a, const sim_event *b)
{
    return (a->time < b->time) | ((a->time == b->time) & (a->sequence < b->sequence)); // no branch to mispredict
}

static void heap_push(sim_heap *heap, sim_event event)
{
    if (heap->count == heap->capacity) {
        heap->capacity = heap->capacity ? heap->capacity * 2 : 256;
        heap->list = sk_realloc(heap->list, heap->capacity * sizeof *heap->list);
    }
    size_t at = heap->count++;
    while (at > 0) {
        size_t parent = (at - 1) / FAN;
        if (!before(&event, &heap->list[parent])) break;
        heap->list[at] = heap->list[parent];
        at = parent;
    }
    heap->list[at] = event;
}

static bool heap_pop(sim_heap *heap, sim_event *out)
{
    if (!heap->count) return false;
    *out = heap->list[0];
    sim_event last = heap->list[--heap->count];
    size_t at = 0;
    for (;;) {
        size_t first = at * FAN + 1, best = first;
        if (first >= heap->count) break;
        size_t end = first + FAN < heap->count ? first + FAN : heap->count;
        for (size_t i = first + 1; i < end; i++) {
            best += (i - best) * before(&heap->list[i], &heap->list[best]);
        }
        if (!before(&heap->list[best], &last)) break;
        heap->list[at] = heap->list[best];
        at = best;
    }
    heap->list[at] = last;
    SK_ASSERT(heap->count == 0 || !before(&heap->list[0], out));
    return true;
}

void sim_queue_push(sim_queue *queue, sim_event event)
{
    event.sequence = ++queue->sequence;
    heap_push(event.time - queue->now < 3 * SK_MS ? &queue->soon : &queue->later, event);
}

bool sim_queue_pop(sim_queue *queue, sim_event *out)
{
    bool soon = queue->soon.count && (!queue->later.count || before(queue->soon.list, queue->later.list));
    if (!heap_pop(soon ? &queue->soon : &queue->later, out)) return false;
    queue->now = out->time;
    return true;
}

void sim_queue_deinit(sim_queue *queue)
{
    sk_free(queue->soon.list);
    sk_free(queue->later.list);
    *queue = (sim_queue){0};
}
