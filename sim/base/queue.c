#include "sim/base/queue.h"

#include "base/alloc.h"
#include "base/assert.h"

// A heap of four children a node: fewer cache lines than two.
enum { FAN = 4 };

static bool before(const sim_event *a, const sim_event *b)
{
    return a->time != b->time ? a->time < b->time : a->sequence < b->sequence;
}

void sim_queue_push(sim_queue *queue, sim_event event)
{
    if (queue->count == queue->capacity) {
        queue->capacity = queue->capacity ? queue->capacity * 2 : 256;
        queue->list = sk_realloc(queue->list, queue->capacity * sizeof *queue->list);
    }
    event.sequence = ++queue->sequence;
    size_t at = queue->count++;
    while (at > 0) {
        size_t parent = (at - 1) / FAN;
        if (!before(&event, &queue->list[parent])) break;
        queue->list[at] = queue->list[parent];
        at = parent;
    }
    queue->list[at] = event;
}

bool sim_queue_pop(sim_queue *queue, sim_event *out)
{
    if (!queue->count) return false;
    *out = queue->list[0];
    sim_event last = queue->list[--queue->count];
    size_t at = 0;
    for (;;) {
        size_t first = at * FAN + 1, best = first;
        if (first >= queue->count) break;
        size_t end = first + FAN < queue->count ? first + FAN : queue->count;
        for (size_t i = first + 1; i < end; i++) {
            if (before(&queue->list[i], &queue->list[best])) best = i;
        }
        if (!before(&queue->list[best], &last)) break;
        queue->list[at] = queue->list[best];
        at = best;
    }
    queue->list[at] = last;
    SK_ASSERT(queue->count == 0 || !before(&queue->list[0], out));
    return true;
}

void sim_queue_deinit(sim_queue *queue)
{
    sk_free(queue->list);
    *queue = (sim_queue){0};
}
