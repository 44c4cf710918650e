// ---- The table ----
#include "node/space/space.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "protocol/mining.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/keyspace.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/protection.h"
#include "node/members/wall.h"

// The spaces from `at` on have moved. They take part in the next turn, which sets their deadlines again.
static void renumber(sk_spaces *spaces, size_t at)
{
    for (; at < spaces->count; at++) {
        spaces->list[at]->index = at;
        spaces->wake[at] = 0;
        spaces->watched[at] = false;
    }
}

void sk_spaces_add(sk_spaces *spaces, sk_space *space)
{
    SK_ASSERT(spaces->count < SK_SPACES_MAX);
    size_t at = spaces->count++;
    for (; at > 0 && spaces->list[at - 1]->id > space->id; at--) spaces->list[at] = spaces->list[at - 1];
    spaces->list[at] = space;
    space->all = spaces;
    renumber(spaces, at);
}

void sk_spaces_remove(sk_spaces *spaces, sk_space *space)
{
    SK_ASSERT(spaces->list[space->index] == space);
    spaces->count--;
    for (size_t at = space->index; at < spaces->count; at++) spaces->list[at] = spaces->list[at + 1];
    renumber(spaces, space->index);
}

sk_space *sk_spaces_find(const sk_spaces *spaces, uint32_t id)
{
    size_t low = 0, high = spaces->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (spaces->list[middle]->id < id) low = middle + 1;
        else high = middle;
    }
    return low < spaces->count && spaces->list[low]->id == id ? spaces->list[low] : NULL;
}

// ---- One space ----

void sk_space_init(sk_space *space, sk_members *members, uint32_t id, const sk_protocol *protocol, sk_slice options)
{
    SK_ASSERT(sk_protocol_numbered(protocol->number) == protocol);
    const sk_space_kind *kind = id == SK_SPACE_SYSTEM ? &sk_space_kind_system : sk_space_kind_of(protocol);
    *space = (sk_space){.env = members->env,
                        .members = members,
                        .id = id,
                        .kind = kind,
                        .protocol = protocol,
                        .read_mode = sk_reads_mode_default(protocol)};
    space->machine = kind->open(space->env->identity.node, options);
    if (id == SK_SPACE_DEFAULT) sk_keyspace_set_default(space->machine);
    sk_dedup_init(&space->dedup);
    sk_scripts_init(&space->scripts);
    sk_space_clock_init(&space->clock, members, space->machine, id);
}

void sk_space_deinit(sk_space *space)
{
    sk_scripts_deinit(&space->scripts); // these two may hold forks of the machine
    sk_rehearsal_end(space->rehearsal);
    space->machine->ops->close(space->machine);
    sk_dedup_deinit(&space->dedup);
    sk_controls_deinit(&space->controls);
    sk_space_clock_deinit(&space->clock);
    sk_buffer_deinit(&space->notices);
    sk_buffer_deinit(&space->reply);
    sk_buffer_deinit(&space->prefix);
    sk_free((void *)(uintptr_t)space->name);
}

static char *copy_text(const char *text)
{
    size_t size = strlen(text) + 1;
    return memcpy(sk_alloc(size), text, size);
}

void sk_space_rename(sk_space *space, const char *name)
{
    if (space->name && !strcmp(space->name, name)) return;
    sk_free((void *)(uintptr_t)space->name);
    space->name = copy_text(name);
}

bool sk_space_leads(const sk_space *space)
{
    return space->status.role == SK_ROLE_LEADER;
}

sk_ns sk_space_patience(const sk_space *space)
{
    return space->protocol->mining ? space->protocol->mining->patience(space->replica) : 0;
}

void sk_space_context(const sk_space *space, uint8_t resp, sk_command_context *out)
{
    *out = (sk_command_context){.clock_ms = space->protocol->leaderless ? sk_wall_look(space->members).now_ms
                                                                        : sk_space_clock_now(&space->clock),
                                .wall_offset_ms = space->clock.offset.ms,
                                .seed = sk_prng_next(&space->env->prng),
                                .level = (uint8_t)space->env->level,
                                .resp = resp};
    if (space->protocol->mergeable) out->later_ms = sk_wall_look(space->members).later_ms;
    if (!space->members->wall.runs_slow) return;
    uint32_t lead_ms = (uint32_t)sk_wall_look(space->members).lead_ms;
    if (space->protocol->leaderless && !space->protocol->mergeable) out->clock_ms -= lead_ms;
    else if (!space->protocol->byzantine) out->lead_ms = lead_ms;
}

uint64_t sk_space_digest(const sk_space *space)
{
    uint64_t digest = sk_hash_mix(space->machine->ops->digest(space->machine), sk_dedup_digest(&space->dedup));
    digest = sk_hash_mix(digest, sk_controls_digest(&space->controls));
    digest = sk_hash_mix(digest, space->clock.applied_ms);
    return sk_hash_mix(digest, (uint64_t)space->clock.offset.ms);
}

uint64_t sk_space_routing(const sk_space *space)
{
    return space->id == SK_SPACE_DEFAULT ? space->all->cache.known.routing : 0;
}

uint64_t sk_space_turns_away(const sk_space *space, uint64_t routing, sk_slice command)
{
    if (space->protocol->leaderless) return space->closed_for;
    return sk_controls_guard(&space->controls, routing) ? sk_controls_turn_away(&space->controls, routing, command) : 0;
}

uint64_t sk_space_life(const sk_space *space, sk_node_id id, uint64_t boot)
{
    return space->protocol->peer_status(space->replica, id).times * (SK_BOOT_MAX + 1) + boot;
}

uint64_t sk_space_own_life(const sk_space *space)
{
    const sk_identity *identity = &space->env->identity;
    return sk_space_life(space, identity->node, identity->boot);
}

bool sk_space_is_seated(const sk_space *space)
{
    return space->protocol->leaderless || !space->protocol->seats ||
           (space->members->count == 1 && !space->members->table.roles_version) || space->status.seated;
}

bool sk_space_is_loading(const sk_space *space)
{
    return space->status.loading || space->diverged || (space->protocol->mergeable && !space->status.seated);
}

// The end of that log may have been replaced since, by fewer entries of a later epoch.
bool sk_space_replays(const sk_space *space)
{
    return space->applied < space->recovered && space->applied_epoch <= space->recovered_epoch;
}

void sk_space_follow(sk_space *space, const sk_space_record *record)
{
    if (!space->protocol->leaderless) return;
    space->kind->set_memory_max(space->machine, record->memory_max);
    space->closed_for = record->phase == SK_PHASE_DROPPING ? record->fence_version : 0;
}

uint64_t sk_space_memory_max(const sk_space *space)
{
    if (!space->protocol->leaderless) return space->controls.memory_max;
    const sk_space_record *record = sk_catalogue_by_id(&space->all->cache.known, space->id);
    return record ? record->memory_max : 0;
}

bool sk_space_lacks_protection(const sk_space *space, const sk_space_record *record)
{
    const sk_catalogue *known = &space->all->cache.known;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    if (!keyspace || sk_keyspace_is_protected(keyspace) == sk_space_is_protected(known, record)) return false;
    return sk_keyspace_protection_version(keyspace) < known->version; // else it has heard from a newer catalogue
}

bool sk_space_lacks_limit(const sk_space *space, const sk_space_record *record)
{
    uint64_t told = space->controls.limit_version;
    if (told >= record->limit_version) return false;
    return told || record->memory_max || sk_space_options_history(record->options).max; // a space starts without one
}
