#include "node/engine/risk.h"

#include <stdio.h>
#include "redis/keyspace/gap.h"

// A new offset of the wall clock waits for disks, so that a gap knows the times of what it has lost.
uint32_t sk_risk_weigh(const sk_engine *engine, const sk_envelope *envelope)
{
    if (!engine->sync_every_ms || engine->env->level < SK_LEVEL_5) return 0;
    const sk_keyspace *keyspace = sk_keyspace_of(engine->space.machine);
    if (!keyspace || (envelope->flags & (SK_ENVELOPE_CONTROL | SK_ENVELOPE_OFFSET))) return 0;
    return sk_reading_weight(keyspace, envelope->clock_ms, envelope->command);
}

// A full disk needs a snapshot to make room, and a snapshot needs all that it holds to be on disks.
void sk_risk_tell(const sk_engine *engine, sk_syncing *out)
{
    const sk_wal *wal = engine->all->wal;
    out->every_ms = engine->sync_every_ms;
    out->stopping = engine->env->stopping;
    out->troubled = out->every_ms && wal && (sk_wal_is_behind(wal) || sk_wal_stats_of(wal).full);
}

bool sk_is_at_risk(const sk_space *space, uint64_t position)
{
    sk_status status = space->protocol->status(space->replica);
    return (status.at_risk || status.counted) && position > status.committed - status.at_risk;
}

bool sk_risk_hurry(sk_engine *engine, uint64_t position)
{
    if (!sk_is_at_risk(&engine->space, position)) return false;
    engine->stable_wanted = true;
    sk_space_touch(&engine->space);
    return true;
}

bool sk_risk_is_stalled(const sk_space *space)
{
    return space->status.at_risk && !space->status.leader;
}

bool sk_risk_is_left_to_disks(const sk_engine *engine)
{
    const sk_members *members = engine->members;
    if (!engine->sync_every_ms) return false;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (peer->votes && (!peer->linked || engine->env->config.tie_break || sk_members_is_witness(members, peer->id)))
            return true;
    }
    return false;
}

const char *sk_engine_loss(const sk_engine *engine, char *out, size_t size)
{
    if (!engine->sync_every_ms)
        return sk_durability_loss(engine->space.protocol, engine->durability, engine->durability_ms, out, size);
    snprintf(out, size, "%u ms of readings", (unsigned)engine->sync_every_ms);
    return out;
}
