#include "node/lead/spare.h"

#include "node/lead/preference.h"

enum { SLOW_DISK_US = 20 * 1000, SLOW_DISK_FACTOR = 4, CHARGE_MARGIN = SK_PROFILE_FULL / 20 };

static bool needs_sparing(const sk_health *health, const sk_vitals *peer)
{
    bool discharging = peer->profile.has_battery && !peer->profile.charging;
    bool slow = peer->disk_us > SLOW_DISK_US && peer->disk_us / SLOW_DISK_FACTOR > health->list[0].vitals.disk_us;
    return sk_health_is_available(health, peer->id) && (discharging || slow || peer->level != SK_ENERGY_NORMAL);
}

static uint32_t strength(const sk_health *health, const sk_vitals *peer)
{
    sk_fitness fitness = sk_fitness_of(peer, health->count);
    return fitness.energy * fitness.disk;
}

sk_node_id sk_spare_lazy(const sk_health *health, sk_node_id current, bool may_change)
{
    const sk_vitals *weakest = NULL, *holder = NULL;
    for (size_t i = 1; health->env->config.leadership.lazy_interval && i < health->count; i++) {
        const sk_vitals *peer = &health->list[i].vitals;
        if (!needs_sparing(health, peer)) continue;
        if (peer->id == current) holder = peer;
        if (!weakest || strength(health, peer) < strength(health, weakest)) weakest = peer;
    }
    if (holder && (!may_change || strength(health, weakest) * 11 >= strength(health, holder) * 10)) return current;
    return weakest ? weakest->id : 0;
}

bool sk_spare_should_rest(const sk_health *health)
{
    const sk_member_health *self = &health->list[0];
    if (self->vitals.level != SK_ENERGY_CRITICAL) return false;
    if (!self->votes) return true;
    uint32_t stronger = 0;
    for (const sk_member_health *peer = self + 1; peer < health->list + health->count; peer++) {
        const sk_profile *profile = &peer->vitals.profile;
        if (!peer->votes || !sk_health_is_available(health, peer->id) || peer->vitals.level == SK_ENERGY_CRITICAL)
            continue;
        stronger += !profile->has_battery || profile->battery >= self->vitals.profile.battery + CHARGE_MARGIN;
    }
    return stronger >= health->env->config.leadership.voters_min;
}
