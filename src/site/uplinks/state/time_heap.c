#include "site/uplinks/state/time_heap.h"

bool sk_time_heap_offer(sk_time_heap *heap, uint64_t time)
{
    uint64_t *times = heap->times;
    size_t at = 0;
    if (heap->count < heap->capacity) {
        for (at = heap->count++; at && times[(at - 1) / 2] < time; at = (at - 1) / 2) times[at] = times[(at - 1) / 2];
    } else if (time >= times[0]) {
        return false;
    } else {
        for (size_t child; (child = 2 * at + 1) < heap->count; at = child) {
            child += child + 1 < heap->count && times[child + 1] > times[child];
            if (times[child] <= time) break;
            times[at] = times[child];
        }
    }
    times[at] = time;
    return true;
}
