#include "node/history/weighing.h"

#include "redis/keyspace/image.h"
#include "redis/keyspace/trash.h"
#include "store/snapshot_format.h"

enum { SLICE_BYTES = 64 * 1024 };
enum { PAUSE_S = 10, BYTES_A_SECOND = 1024 * 1024 }; // a large space is weighed less often

static void begin(sk_weighing *weighing, sk_space *space, sk_keyspace *keyspace)
{
    sk_keyspace *fork = sk_keyspace_fork(keyspace, keyspace->garbage);
    sk_trash_empty(fork);
    weighing->image = sk_keyspace_image_open(&fork->machine);
    sk_keyspace_image_keep_stubs(weighing->image);
    fork->machine.ops->close(&fork->machine);
    sk_buffer *head = &space->env->scratch;
    sk_buffer_clear(head);
    sk_dedup_write(&space->dedup, head); // the rest of it is small
    weighing->counted = head->size;
    weighing->position = space->applied;
    weighing->history_bytes = keyspace->history.bytes;
}

uint64_t sk_weighing_ask(sk_weighing *weighing, sk_space *space)
{
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    bool is_due = space->env->now >= weighing->again_at || keyspace->history.bytes < weighing->history_bytes / 8 * 7;
    if (!weighing->image && weighing->position != space->applied && is_due) begin(weighing, space, keyspace);
    weighing->wake_at = space->env->now + SK_S;
    sk_space_touch(space);
    return weighing->size ? weighing->size : UINT64_MAX;
}

bool sk_weighing_work(sk_weighing *weighing, sk_space *space)
{
    if (space->env->now >= weighing->wake_at) weighing->wake_at = 0;
    if (!weighing->image) return false;
    sk_buffer *slice = &space->env->scratch;
    sk_buffer_clear(slice);
    bool more = sk_keyspace_image_next(weighing->image, slice, SLICE_BYTES);
    weighing->counted += SK_SNAPSHOT_CHUNK_HEADER_SIZE + slice->size;
    if (more) return true;
    sk_keyspace_image_close(weighing->image);
    weighing->image = NULL;
    weighing->size = weighing->counted;
    weighing->again_at = space->env->now + (PAUSE_S + weighing->size / BYTES_A_SECOND) * SK_S;
    return false;
}

void sk_weighing_reset(sk_weighing *weighing)
{
    if (weighing->image) sk_keyspace_image_close(weighing->image);
    *weighing = (sk_weighing){0};
}
