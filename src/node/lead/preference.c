#include "node/lead/preference.h"

enum { ONE = 1000, CHARGING = 1200, MARGIN = 1250, HALVING_US = 100 * 1000 };

// 1 without latency, a half at HALVING_US. Ordinary differences between flash cards or local links hardly show.
static uint32_t latency_factor(uint32_t us)
{
    return (uint32_t)((uint64_t)ONE * HALVING_US / ((uint64_t)HALVING_US + us));
}

sk_fitness sk_fitness_of(const sk_vitals *vitals, size_t member_count)
{
    const sk_profile *profile = &vitals->profile;
    uint32_t count = (uint32_t)member_count, heard = vitals->unheard_count < count ? count - vitals->unheard_count : 1;
    sk_fitness fitness = {
        .energy = !profile->has_battery ? CHARGING : profile->battery * (profile->charging ? CHARGING : ONE) / ONE,
        .processor = profile->processor > ONE / 2 ? ONE - (profile->processor - ONE / 2) : ONE,
        .disk = latency_factor(vitals->disk_us),
        .links = latency_factor(vitals->round_trip_us) * (ONE - vitals->loss_ppm / 1000) / ONE * heard / count,
    };
    fitness.total = fitness.energy * fitness.processor / ONE * fitness.disk / ONE * fitness.links / ONE;
    return fitness;
}

static enum sk_handover compare(const sk_vitals *leader, const sk_vitals *other, size_t member_count, uint32_t margin)
{
    if (other->stopping) return SK_HANDOVER_NONE;
    if (leader->stopping) return SK_HANDOVER_STOP;
    if (other->level != leader->level) return other->level < leader->level ? SK_HANDOVER_BATTERY : SK_HANDOVER_NONE;
    if (!other->risk.cause != !leader->risk.cause) return leader->risk.cause ? SK_HANDOVER_RISK : SK_HANDOVER_NONE;
    if (other->priority != leader->priority)
        return other->priority > leader->priority ? SK_HANDOVER_PRIORITY : SK_HANDOVER_NONE;
    bool fitter = sk_fitness_of(other, member_count).total * ONE > sk_fitness_of(leader, member_count).total * margin;
    return fitter ? SK_HANDOVER_FITNESS : SK_HANDOVER_NONE;
}

bool sk_ranks_above(const sk_vitals *a, const sk_vitals *b, size_t member_count)
{
    return compare(b, a, member_count, ONE) != SK_HANDOVER_NONE;
}

enum sk_handover sk_handover_reason(const sk_vitals *leader, const sk_vitals *other, size_t member_count)
{
    return compare(leader, other, member_count, MARGIN);
}
