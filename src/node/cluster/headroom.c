#include "node/cluster/headroom.h"

#include "base/numbers.h"
#include "node/catalogue/protection.h"
#include "redis/keyspace/ceiling.h"

// The reserve is for the slack, snapshots, clients and the next start. A small machine needs a larger share.
enum { RESERVE_MIN = 64 * 1024 * 1024, RESERVE_MAX = 256 * 1024 * 1024 };
enum { BYTES_PER_NS = 2 }; // memory fills no faster, so a node with much room need not look often
static const sk_ns pause_min = 20 * SK_MS, pause_max = SK_S;
static const sk_ns order_pause = 100 * SK_MS; // the last order may still be on its way
static const sk_ns short_min = 3 * SK_S;      // memory that comes and goes must not fill the log with ceilings
static const sk_ns replay_max = 300 * SK_S;   // a space that is stuck must not keep the others' ceilings for ever

uint64_t sk_headroom_reserve(uint64_t total)
{
    return total / 5 < RESERVE_MIN ? sk_min(total / 4, RESERVE_MIN) : sk_min(total / 5, RESERVE_MAX);
}

// ---- Ceilings ----

// NULL unless this node has the space, and can tell the programs' data in it: it is protected, or a numbered database.
static const sk_keyspace *covered(const sk_space *space)
{
    if (space->id == SK_SPACE_SYSTEM || space->closing || space->status.remote || space->diverged) return NULL;
    if (space->protocol->kind != SK_KIND_KEYS || !sk_protocol_trusts_leader(space->protocol)) return NULL;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    return keyspace && (!space->prefix.size || sk_keyspace_is_protected(keyspace) || sk_ceiling_of(keyspace)) ? keyspace
                                                                                                              : NULL;
}

typedef struct space_survey {
    uint64_t count, bytes; // the covered spaces, and the programs' data in them
    bool has_ceilings, replays;
} space_survey;

static space_survey survey_of(const sk_spaces *spaces)
{
    space_survey found = {0};
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_keyspace *keyspace = covered(spaces->list[i]);
        if (!keyspace) continue;
        found.count++;
        found.bytes += sk_ceiling_bytes(keyspace);
        found.has_ceilings |= sk_ceiling_of(keyspace) != 0;
        found.replays |= sk_space_replays(spaces->list[i]);
    }
    return found;
}

// The slack lets a steady program's data vary. Each space gets a little in any case. They also share a quarter of the
// reserve, or less if much of that is gone: half of it equally, and half by their size.
static uint64_t ceiling_for(uint64_t bytes, const space_survey *all, uint64_t left, uint64_t reserve)
{
    enum { OVERHEAD = 3 }; // small elements take up to 2.2 times what is counted for them
    uint64_t half = sk_minus(sk_min(left, reserve), reserve / 2) / 2 / OVERHEAD / 2;
    uint64_t by_size = all->bytes ? (uint64_t)((double)half * (double)bytes / (double)all->bytes) : 0;
    return bytes + bytes / 128 + reserve / 256 + half / all->count + by_size;
}

// Orders the ceilings that are missing, or lifts those that exist. Returns whether there were any.
static bool order_ceilings(const sk_spaces *spaces, const space_survey *all, bool are_wanted, uint64_t left,
                           uint64_t reserve)
{
    bool were_any = false;
    sk_buffer entry = {0};
    for (size_t i = 0; i < spaces->count; i++) {
        sk_space *space = spaces->list[i];
        const sk_keyspace *keyspace = covered(space);
        if (!keyspace || !sk_space_leads(space) || are_wanted == (sk_ceiling_of(keyspace) != 0)) continue;
        // A new leader's log may hold a ceiling already, and more data.
        if (space->applied_epoch != space->status.epoch && !sk_engine_is_settled(sk_engine_of(space))) continue;
        were_any = true;
        sk_buffer_clear(&entry);
        sk_ceiling_write(&entry, keyspace,
                         are_wanted ? ceiling_for(sk_ceiling_bytes(keyspace), all, left, reserve) : 0);
        sk_engine_order_first(sk_engine_of(space), sk_buffer_slice(&entry));
    }
    sk_buffer_deinit(&entry);
    return were_any;
}

// What one request may make beyond its own size. The leader may hold it twice. Small elements take twice what is counted
// for them, but programs that hold little have none to copy.
static uint64_t growth_max_for(uint64_t left, uint64_t reserve, bool hold_much)
{
    return left > 4 * reserve ? 0 : sk_minus(left, reserve / 2) / (hold_much ? 4 : 2) + reserve / 64;
}

// ---- Who is short ----

static void judge_self(sk_headroom *headroom, sk_health *health, uint64_t left, bool must_stay_short)
{
    sk_env *env = health->env;
    sk_vitals *own = sk_health_own(health);
    uint64_t reserve = sk_headroom_reserve(env->config.memory_total),
             enough = own->lacks_memory ? reserve + reserve / 8 : reserve;
    if (left < enough || must_stay_short) headroom->short_until = env->now + short_min;
    bool is_short = env->now < headroom->short_until;
    if (is_short == own->lacks_memory) return;
    own->lacks_memory = is_short;
    health->news = true;
    if (is_short)
        sk_log(env->sink, SK_LOG_WARN, "msg=\"memory is short: programs' data may not grow\" free_bytes=%llu",
               (unsigned long long)left);
    else sk_log(env->sink, SK_LOG_INFO, "msg=\"memory is no longer short\"");
}

enum memory_need { HAS_ROOM, UNSURE, IS_SHORT };

// One member whose machine is taken by something else does not stop the programs of the whole site.
static enum memory_need need_of_site(const sk_health *health)
{
    const sk_members *members = health->members;
    if (health->list[0].vitals.lacks_memory) return IS_SHORT;
    uint32_t with_room = 1, without = 0;
    for (size_t i = 1; i < health->count; i++) {
        const sk_member_health *peer = &health->list[i];
        if (!peer->known || !sk_members_is_voter(members, peer->id)) continue;
        without += peer->vitals.lacks_memory;
        with_room += !peer->vitals.lacks_memory && sk_peer_linked(members, peer->id);
    }
    return with_room >= sk_members_majority(members) ? HAS_ROOM : without ? IS_SHORT : UNSURE;
}

void sk_headroom_turn(sk_headroom *headroom, sk_engines *engines, sk_health *health, sk_clients *clients)
{
    sk_env *env = health->env;
    if (env->now < headroom->look_at && clients->memory <= headroom->look_above) return;
    const sk_spaces *spaces = engines->spaces;
    bool is_on = sk_site_is_protected(&spaces->cache.known) && !env->identity.witness;
    space_survey all = survey_of(spaces);
    uint64_t reserve = sk_headroom_reserve(env->config.memory_total);
    // If programs hold little, something else has taken the memory, and to stop them would help nobody.
    bool hold_much = all.bytes > reserve / 16;
    uint64_t available = env->host->ops->memory_free ? env->host->ops->memory_free(env->host) : UINT64_MAX;
    // Ceilings have an alarm of their own, and their slack is meant to use a part of the reserve.
    headroom->is_low = available < (all.has_ceilings ? reserve / 2 : reserve) + (headroom->is_low ? reserve / 8 : 0);
    uint64_t left = is_on ? available : UINT64_MAX;
    uint64_t ahead = sk_minus(left, reserve / 2);
    judge_self(headroom, health, hold_much ? left : UINT64_MAX,
               is_on && all.has_ceilings && all.replays && env->now < env->started + replay_max);

    enum memory_need need = is_on ? need_of_site(health) : HAS_ROOM;
    engines->is_memory_short = need == IS_SHORT;
    engines->growth_max = growth_max_for(need == IS_SHORT ? sk_min(left, reserve) : left, reserve, hold_much);
    headroom->is_watchful = all.has_ceilings || need == IS_SHORT || headroom->is_low;
    if (need != UNSURE && env->now >= headroom->order_at &&
        order_ceilings(spaces, &all, need == IS_SHORT, left, reserve))
        headroom->order_at = env->now + order_pause;
    if (left < reserve) sk_clients_shed_programs(clients, (size_t)(left > reserve / 4 ? left / 2 : reserve / 8));

    headroom->look_at = env->now + pause_min + (need == IS_SHORT ? 0 : sk_min(ahead / BYTES_PER_NS, pause_max));
    headroom->look_above = clients->memory + (size_t)sk_min(ahead / 4 + reserve / 64, RESERVE_MAX);
}

sk_ns sk_headroom_deadline(const sk_headroom *headroom)
{
    return headroom->is_watchful ? headroom->look_at + pause_max : SK_NEVER;
}
