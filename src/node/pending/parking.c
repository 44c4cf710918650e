#include "node/pending/parking.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/catalogue/internal_reply.h"
#include "redis/transaction.h"

enum { TRIES_MAX = 8 };

static const char unknown_reply[] =
    "-ERR this node does not know what became of the request: it is older than the others, update it\r\n";

void sk_parking_init(sk_parking *parking)
{
    *parking = (sk_parking){0};
    sk_list_init(&parking->parked);
    sk_list_init(&parking->waiting);
    sk_list_init(&parking->locked);
}

void sk_parked_free(sk_parked *parked)
{
    sk_list_remove(&parked->link);
    sk_task_free(&parked->task);
    sk_free(parked);
}

void sk_parking_deinit(sk_parking *parking)
{
    while (!sk_list_empty(&parking->parked)) sk_parked_free(SK_CONTAINER(parking->parked.next, sk_parked, link));
    while (!sk_list_empty(&parking->locked)) sk_parked_free(SK_CONTAINER(parking->locked.next, sk_parked, link));
    while (!sk_list_empty(&parking->waiting)) {
        sk_outcome_waiter *one = SK_CONTAINER(parking->waiting.next, sk_outcome_waiter, link);
        sk_list_remove(&one->link);
        sk_free(one);
    }
}

sk_ns sk_parking_deadline(const sk_parking *parking)
{
    sk_ns at = SK_NEVER;
    for (const sk_list *link = parking->parked.next; link != &parking->parked; link = link->next) {
        at = sk_earlier(at, SK_CONTAINER(link, sk_parked, link)->task.deadline);
    }
    for (const sk_list *link = parking->waiting.next; link != &parking->waiting; link = link->next) {
        at = sk_earlier(at, SK_CONTAINER(link, sk_outcome_waiter, link)->deadline);
    }
    return at;
}

void sk_park(sk_parking *parking, const sk_task *task, bool ordered, uint64_t version)
{
    ordered |= sk_client_slot(task->client, task->slot)->placed; // such a read stays behind its writes
    sk_parked *one = sk_alloc(sizeof *one);
    *one = (sk_parked){.task = sk_task_copy(task), .version = version, .ordered = ordered};
    sk_list_push_back(&parking->parked, &one->link);
    task->client->exclusive = true;
    parking->look = true;
}

// Each try of a write is logged, so large ones are tried less often.
sk_ns sk_locked_retry_at(sk_ns now, sk_ns since, size_t size)
{
    enum { NS_PER_BYTE = 50 };
    return now + sk_earlier(500 * SK_US + (now - since) / 8, 100 * SK_MS) + (sk_ns)size * NS_PER_BYTE;
}

void sk_park_locked(sk_parking *parking, const sk_space *from, const sk_task *task, bool write)
{
    sk_reply_slot *slot = sk_client_slot(task->client, task->slot);
    sk_parked *one = sk_alloc(sizeof *one);
    *one = (sk_parked){.task = sk_task_copy(task),
                       .ordered = write,
                       .retry_at = sk_locked_retry_at(from->env->now, slot->since, task->command.size)};
    one->task.space = from->id;
    one->task.deadline = slot->since + from->env->config.request_timeout;
    sk_list_push_back(&parking->locked, &one->link);
    slot->locked = task->client->exclusive = true;
}

// A pause that grows with the wait would let its user's newer scripts pass it again and again.
void sk_park_given_way(sk_parking *parking, const sk_space *from, const sk_task *task)
{
    sk_park_locked(parking, from, task, true);
    sk_parked *one = SK_CONTAINER(parking->locked.previous, sk_parked, link);
    one->retry_at = from->env->now;
    one->gave_way = true;
}

// Puts the space's prefix back in front of each key.
static void restore_prefix(const sk_space *space, sk_slice command, sk_buffer *out)
{
    sk_request_read read;
    bool good = sk_request_read_begin(&read, command);
    SK_ASSERT(good);
    sk_buffer keys = {0};
    size_t total = 0;
    for (sk_key key = {0}; sk_request_next_key(&read.request, &key);)
        total += space->prefix.size + read.argv[key.at].size;
    sk_buffer_reserve(&keys, total + 1); // so that it does not move
    for (sk_key key = {0}; sk_request_next_key(&read.request, &key);) {
        size_t from = keys.size;
        sk_buffer_append_slice(&keys, sk_buffer_slice(&space->prefix));
        sk_buffer_append_slice(&keys, read.argv[key.at]);
        read.argv[key.at] = sk_buffer_part(&keys, from, keys.size - from);
    }
    sk_command_encode(out, read.request.argc, read.argv);
    sk_buffer_deinit(&keys);
    sk_request_read_end(&read);
}

void sk_park_again(sk_parking *parking, const sk_space *from, const sk_task *task, bool ordered, uint64_t version)
{
    // its keys may be in several spaces now
    if (++task->client->tries > TRIES_MAX || sk_is_transaction(task->command)) {
        sk_client_answer(task->client, task->slot, sk_slice_text(SK_REPLY_SPACES_CHANGING));
        return;
    }
    sk_task as_sent = *task;
    sk_buffer whole = {0};
    if (from->id >= SK_SPACE_FIRST_ID && task->client->bound != from->id) {
        restore_prefix(from, task->command, &whole);
        as_sent.command = sk_buffer_slice(&whole);
    }
    sk_park(parking, &as_sent, ordered, version);
    sk_buffer_deinit(&whole);
}

void sk_park_by_reply(sk_parking *parking, const sk_space *from, const sk_task *task, sk_slice reply)
{
    sk_internal_reply internal;
    if (!sk_internal_reply_read(reply, &internal)) {
        sk_client_answer(task->client, task->slot, sk_slice_text(unknown_reply));
    } else if (internal.kind == SK_INTERNAL_AGAIN) {
        sk_park_again(parking, from, task, true, internal.version);
    } else {
        sk_outcome_waiter *one = sk_alloc(sizeof *one);
        *one = (sk_outcome_waiter){.client = task->client,
                                   .slot = task->slot,
                                   .id = internal.id,
                                   .version = internal.version,
                                   .deadline = from->env->now + from->env->config.request_timeout};
        sk_list_push_back(&parking->waiting, &one->link);
    }
}
