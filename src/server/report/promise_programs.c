#include "server/report/promise_programs.h"

#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/services.h"
#include "redis/keyspace/ceiling.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/lock.h"
#include "server/report/fullness.h"

enum { CRASH_LOOP_EXITS = 2 };

#define PRINT(...) sk_promises_print(out, __VA_ARGS__)

static sk_keyspace *copy_of(const sk_space *space)
{
    if (!space || space->closing || space->status.remote || !sk_keyspace_of(space->machine)) return NULL;
    return SK_CONTAINER(space->machine, sk_keyspace, machine);
}

// A lock of which this node has no copy has no holders.
static void read_lock(sk_node *node, sk_slice key, sk_lock *out)
{
    const sk_space_record *record = sk_catalogue_owner(&node->spaces.cache.known, key);
    sk_keyspace *keyspace = copy_of(sk_spaces_find(&node->spaces, record ? record->id : SK_SPACE_DEFAULT));
    sk_buffer error = {0};
    if (record) key = sk_text_after(key, record->prefix.size);
    if (!keyspace || !sk_lock_read(keyspace, key, out, &(sk_reply){.out = &error, .resp = 2})) out->count = 0;
    sk_buffer_deinit(&error);
}

// Counts the lock's holders whose owner text begins with `owner`.
static size_t count_holders(sk_node *node, const char *key, const char *owner)
{
    sk_lock lock;
    size_t count = 0;
    read_lock(node, sk_slice_text(key), &lock);
    for (size_t i = 0; i < lock.count; i++) count += sk_text_begins(lock.holders[i].owner, sk_slice_text(owner));
    return count;
}

typedef struct service_copies {
    size_t placed; // copies that hold the lock
    size_t paused; // placed copies whose program has ended and waits for its restart
} service_copies;

// An agent holds service:NAME beside any other lock, if it has the right to.
static service_copies count_copies(sk_node *node, const sk_registered_service *service, sk_promises *out)
{
    const char *key = PRINT("service:%.*s", (int)service->name.size, (const char *)service->name.data);
    const char *pauses = PRINT("%s:paused", key);
    sk_lock lock;
    read_lock(node, sk_slice_text(key), &lock);
    if (!lock.count) read_lock(node, service->lock, &lock);
    service_copies copies = {.placed = lock.count};
    for (size_t i = 0; i < lock.count; i++)
        copies.paused += count_holders(node, pauses, PRINT("%llu", (unsigned long long)lock.holders[i].token)) > 0;
    return copies;
}

// Returns NULL if the service has no fault. A task may wait for its turn while others run.
static const char *fault_of(sk_node *node, const sk_registered_service *service, const char *name, bool tasks_run,
                            sk_promises *out)
{
    if (service->has_failed) return "has failed";
    if (service->is_task) return service->is_done || tasks_run ? NULL : "runs nowhere";
    const char *revision = PRINT("%.*s ", (int)service->revision.size, (const char *)service->revision.data);
    if (count_holders(node, PRINT("service:%s:exits", name), revision) >= CRASH_LOOP_EXITS)
        return "has ended twice within five minutes";
    service_copies copies = count_copies(node, service, out);
    size_t running = copies.placed - copies.paused;
    if (running >= service->copies) return NULL;
    if (running) return PRINT("has only %zu of its %u copies", running, (unsigned)service->copies);
    return copies.paused ? "has ended, and waits for its restart" : "runs nowhere";
}

static void judge_services(sk_node *node, sk_promises *out)
{
    const sk_keyspace *system = sk_catalogue_machine_keyspace(node->spaces.list[SK_SPACE_SYSTEM]->machine);
    // Below level 6 a member that does not know these alarms may lead next.
    enum sk_promise_state broken = node->env.level >= SK_LEVEL_6 ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED;
    sk_registered_service one;
    bool tasks_run = false;
    for (size_t i = 0; !tasks_run && sk_services_at(system, i, &one); i++)
        tasks_run = one.is_task && count_copies(node, &one, out).placed;
    for (size_t i = 0; sk_services_at(system, i, &one); i++) {
        const char *name = PRINT("%.*s", (int)one.name.size, (const char *)one.name.data);
        const char *fault = fault_of(node, &one, name, tasks_run, out);
        const char *state = fault         ? fault
                            : one.is_done ? "is done"
                            : one.is_task ? "runs, or waits for its turn"
                                          : "runs";
        const char *promise = PRINT("service/%s", name),
                   *text = PRINT("The %s %s %s", one.is_task ? "task" : "service", name, state);
        if (fault)
            sk_promises_add(out,
                            (sk_promise){broken, promise, text, PRINT("%s: see skein service show %s", text, name)});
        else sk_promises_add(out, (sk_promise){SK_PROMISE_KEPT, promise, "", text});
    }
}

// A write is refused if it would pass the share, so the keys stop a little short of it.
static void judge_room(const sk_node *node, const sk_space *space, sk_promises *out)
{
    const sk_keyspace *keyspace = copy_of(space);
    if (keyspace && sk_ceiling_is_exceeded(keyspace, 0)) {
        sk_promises_add(out,
                        (sk_promise){SK_PROMISE_BROKEN, PRINT("programs/%s", space->name), "Programs have no more room",
                                     PRINT("The site is short of memory, so programs' data in the space %s may not "
                                           "grow: delete keys, or give the machines more memory",
                                           space->name)});
        return;
    }
    if (!keyspace || sk_eviction_is_on(keyspace)) return;
    bool is_full = sk_fullness_of(node, space) == SK_FULL_OF_PROGRAMS;
    if (!is_full && !sk_keyspace_is_crowded(keyspace, keyspace->limits.memory_max / 64)) return;
    sk_promises_add(
        out,
        (sk_promise){SK_PROMISE_BROKEN, PRINT("programs/%s", space->name), "Programs have no more room",
                     PRINT("Programs have used up their share of the space %s%s: delete keys, or raise its memory-max",
                           space->name, is_full ? "" : ", and the rest is kept for sensors")});
}

void sk_promises_judge_programs(sk_node *node, sk_promises *out)
{
    if (node->env.identity.witness) return; // it has no locks to look at
    judge_services(node, out);
    for (size_t i = 0; i < node->spaces.count; i++) judge_room(node, node->spaces.list[i], out);
}
