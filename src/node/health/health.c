#include "node/health/health.h"

#include "base/assert.h"
#include "wire/codec.h"

static const sk_ns sample_interval = 10 * SK_S; // of the host's profile

// ---- Looking things up ----

static size_t index_of(const sk_health *health, sk_node_id id)
{
    size_t i = 0;
    while (i < health->count && health->list[i].id != id) i++;
    return i;
}

const sk_member_health *sk_health_member(const sk_health *health, sk_node_id id)
{
    size_t i = index_of(health, id);
    return i < health->count ? &health->list[i] : NULL;
}

const sk_vitals *sk_health_vitals(const sk_health *health, sk_node_id id)
{
    const sk_member_health *member = sk_health_member(health, id);
    return member && member->known ? &member->vitals : NULL;
}

// A peer of an older version answers no probes, so it is not monitored, and only its link counts.
enum sk_liveness sk_health_verdict(const sk_health *health, sk_node_id id)
{
    const sk_monitored *peer = sk_detector_peer(&health->detector, id);
    if (peer) return peer->verdict;
    return id == health->list[0].id || sk_peer_linked(health->members, id) ? SK_ALIVE : SK_DEAD;
}

sk_link_quality sk_health_link(const sk_health *health, sk_node_id id)
{
    const sk_monitored *peer = sk_detector_peer(&health->detector, id);
    bool linked = sk_peer_linked(health->members, id);
    return peer ? peer->link : (sk_link_quality){.connected = linked, .heard = linked};
}

bool sk_health_is_available(const sk_health *health, sk_node_id id)
{
    const sk_member_health *member = sk_health_member(health, id);
    if (!member || !member->known || member->witness || member->leaving) return false;
    return !member->vitals.stopping && sk_vitals_hears(&member->vitals, health->list[0].id) &&
           sk_health_link(health, id).heard && sk_health_verdict(health, id) == SK_ALIVE;
}

// ---- The list ----

static void monitor(sk_health *health, sk_node_id id, bool wanted)
{
    bool monitored = sk_detector_peer(&health->detector, id);
    if (wanted && !monitored) sk_detector_add(&health->detector, id);
    if (!wanted && monitored) sk_detector_remove(&health->detector, id);
}

static void follow_members(sk_health *health)
{
    sk_members *members = health->members;
    for (size_t i = health->count - 1; i > 0; i--) {
        if (sk_members_peer(members, health->list[i].id)) continue;
        monitor(health, health->list[i].id, false);
        health->list[i] = health->list[--health->count];
    }
    for (size_t i = 0; i < members->peer_count; i++) {
        const sk_peer *peer = &members->peers[i];
        monitor(health, peer->id, true);
        if (sk_health_member(health, peer->id)) continue;
        SK_ASSERT(health->count < SK_NODES_MAX);
        health->list[health->count++] = (sk_member_health){.id = peer->id};
    }
    for (sk_member_health *member = health->list; member < health->list + health->count; member++) {
        const sk_member_record *record = sk_member_table_find(&members->table, member->id);
        member->votes = sk_members_is_voter(members, member->id);
        member->still_votes = sk_members_still_votes(members, record);
        member->witness = record->role == SK_MEMBER_WITNESS;
        member->leaving = record->state == SK_STATE_LEAVING;
    }
}

void sk_health_init(sk_health *health, sk_members *members)
{
    sk_env *env = members->env;
    sk_node_id self = env->identity.node;
    *health = (sk_health){.env = env, .members = members, .count = 1, .ticked_at = env->now, .stale = true};
    health->list[0] = (sk_member_health){
        .id = self, .known = true, .vitals = {.id = self, .priority = env->config.leadership.priority}};
    sk_detector_init(&health->detector, env->config.detector, self, env->config.timing.heartbeat_idle,
                     ~env->config.seed ^ self, env->now);
    sk_health_set_profile(health, NULL);
}

void sk_health_deinit(sk_health *health)
{
    sk_detector_deinit(&health->detector);
    sk_partitions_deinit(&health->partitions);
}

// ---- Our own vitals ----

void sk_health_set_profile(sk_health *health, const sk_profile *profile)
{
    sk_env *env = health->env;
    sk_vitals *own = sk_health_own(health);
    health->profile_given = profile != NULL;
    health->sample_at = env->now + sample_interval;
    if (profile) own->profile = *profile;
    else own->profile = env->host->ops->profile ? env->host->ops->profile(env->host) : (sk_profile){0};
    enum sk_energy_level level = sk_energy_level_next(own->level, &own->profile, &env->config.leadership);
    if (level == own->level) return;
    sk_log(env->sink, level > own->level ? SK_LOG_WARN : SK_LOG_INFO,
           "msg=\"the energy level is %s\" battery_percent=%u", sk_energy_level_name(level), own->profile.battery / 10);
    own->level = level;
    health->news = health->changed = true;
}

// Of the machine's memory and what this process may have, the one with the smaller share left.
static sk_capacity read_capacity(const sk_env *env)
{
    if (!env->host->ops->capacity) return (sk_capacity){0};
    sk_capacity has = env->host->ops->capacity(env->host);
    uint64_t segment = env->config.wal.segment_size, limit = env->config.memory_total;
    has.disk_free = has.disk_free > segment ? has.disk_free - segment : 0; // the log grows by whole segments
    if (!limit || limit >= has.memory_total) return has;
    uint64_t used = env->host->ops->memory_rss(env->host), left = limit > used ? limit - used : 0;
    if ((double)left * (double)has.memory_total < (double)has.memory_free * (double)limit) {
        has.memory_free = left;
        has.memory_total = limit;
    }
    return has;
}

// Loss is ours only if it is on all our links, and there are several to compare.
static sk_gauges read_gauges(const sk_health *health)
{
    sk_gauges gauges = {.capacity = read_capacity(health->env), .sync_us = health->list[0].vitals.disk_us};
    uint32_t least_loss = UINT32_MAX;
    for (const sk_member_health *peer = health->list + 1; peer < health->list + health->count; peer++) {
        // An absent peer or a witness does not bear our load, so its disk is no measure.
        uint32_t sync_us = sk_health_is_available(health, peer->id) ? peer->vitals.disk_us : 0;
        if (sync_us && (!gauges.peer_sync_us || sync_us < gauges.peer_sync_us)) gauges.peer_sync_us = sync_us;
        uint32_t loss = sk_health_link(health, peer->id).loss_ppm;
        if (loss < least_loss) least_loss = loss;
    }
    if (health->count > 2) gauges.loss_ppm = least_loss;
    return gauges;
}

// Only in turns that happen anyway.
static void foresee(sk_health *health)
{
    sk_env *env = health->env;
    sk_vitals *own = sk_health_own(health);
    health->gauges_at = env->now + SK_RISK_INTERVAL - SK_RISK_INTERVAL / 16; // ticks may come a little early
    sk_gauges gauges = read_gauges(health);
    sk_risk before = own->risk;
    own->risk = sk_risks_read(&health->risks, &gauges, env->now, env->config.leadership.risk_horizon);
    if (own->risk.cause == before.cause) return;
    char text[SK_RISK_TEXT_MAX];
    if (own->risk.cause)
        sk_log(env->sink, SK_LOG_WARN, "msg=\"at risk: %s\" risk=%s", sk_risk_text(own->risk, text),
               sk_risk_name(own->risk.cause));
    health->news = health->changed = true;
}

// Changes of a flapping link are not announced; they travel with the probes (S10).
static void measure_links(sk_health *health)
{
    sk_vitals *own = sk_health_own(health), before = *own;
    uint64_t heard = 0, round_trips = 0, losses = 0;
    own->unheard_count = 0;
    for (size_t i = 1; i < health->count; i++) {
        sk_node_id id = health->list[i].id;
        sk_link_quality link = sk_health_link(health, id);
        if (link.heard != sk_vitals_hears(&before, id) && !link.flapping) health->news = true;
        if (!link.heard) {
            own->unheard[own->unheard_count++] = (uint8_t)id;
            continue;
        }
        heard++;
        round_trips += link.round_trip / SK_US;
        losses += link.loss_ppm;
    }
    own->round_trip_us = heard ? (uint32_t)(round_trips / heard) : 0;
    own->loss_ppm = heard ? (uint32_t)(losses / heard) : 0;
}

// ---- Frames ----

static void send_frame(sk_health *health, sk_node_id to, sk_slice message)
{
    sk_ns now = health->env->now;
    sk_buffer *payload = &health->env->scratch;
    const sk_vitals *theirs = sk_health_vitals(health, to);
    sk_buffer_clear(payload);
    sk_write_sized(payload, message);
    sk_health_own(health)->taken_ms = (int64_t)(now / SK_MS);
    sk_vitals_write(payload, sk_health_own(health), now);
    for (size_t i = 1; theirs && i < health->count; i++) {
        const sk_member_health *other = &health->list[i];
        if (other->known && other->on_our_side && !sk_vitals_hears(theirs, other->id))
            sk_vitals_write(payload, &other->vitals, now);
    }
    sk_peer_queue(health->members, to, SK_FRAME_HEALTH, 0, sk_buffer_slice(payload), true);
}

void sk_health_announce(sk_health *health)
{
    health->news = false;
    for (size_t i = 1; i < health->count; i++) send_frame(health, health->list[i].id, sk_slice_text(""));
}

void sk_health_link_changed(sk_health *health, const sk_peer *peer)
{
    follow_members(health);
    if (peer->linked) health->list[index_of(health, peer->id)].known = false; // it may have restarted
    if (sk_detector_peer(&health->detector, peer->id))
        sk_detector_connect(&health->detector, health->env->now, peer->id, peer->linked);
    health->stale = true;
}

static void on_vitals(sk_health *health, sk_node_id from, const sk_vitals *vitals)
{
    size_t i = index_of(health, vitals->id);
    if (i == 0 || i == health->count) return;
    sk_member_health *member = &health->list[i];
    bool older = member->known && vitals->taken_ms <= member->vitals.taken_ms;
    if (vitals->id != from && (older || sk_health_link(health, vitals->id).heard)) return;
    member->known = true;
    member->vitals = *vitals;
}

void sk_health_receive(sk_health *health, const sk_peer *peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    sk_detector_receive(&health->detector, health->env->now, peer->id, sk_read_sized(&reader));
    for (size_t i = 0; i < SK_MEMBERS_MAX && sk_reader_left(&reader); i++) {
        sk_vitals vitals;
        if (sk_vitals_read(sk_read_sized(&reader), health->env->now, &vitals)) on_vitals(health, peer->id, &vitals);
    }
    health->stale = true;
}

// ---- A turn ----

static void log_verdict(sk_health *health, const sk_monitored *peer)
{
    bool dead = peer->verdict == SK_DEAD;
    if (dead == health->logged_dead[peer->id] || peer->link.flapping) return;
    health->logged_dead[peer->id] = dead;
    sk_log(health->env->sink, SK_LOG_INFO, "msg=\"%s\" peer=%u detector=%s",
           dead ? "peer seems dead" : "peer is alive again", peer->id, health->detector.method->name);
}

static void tick(sk_health *health)
{
    sk_env *env = health->env;
    health->ticked_at = env->now;
    health->stale = true;
    if (!health->profile_given && env->now >= health->sample_at) sk_health_set_profile(health, NULL);
    sk_detector_tick(&health->detector, env->now);
    for (size_t i = 0; i < health->detector.peer_count; i++) {
        const sk_monitored *peer = &health->detector.peers[i];
        log_verdict(health, peer);
        sk_peer *member = sk_members_peer(health->members, peer->id);
        if (member) member->round_trip = peer->link.round_trip;
        if (env->host->ops->peer_measured && peer->link.heard && peer->link.round_trip)
            env->host->ops->peer_measured(env->host, peer->id, peer->link.round_trip);
    }
}

// A tick may come a little early, and its timer is late. So ticks fall in step with heartbeats, and the timer is
// unused.
void sk_health_turn(sk_health *health)
{
    sk_ns now = health->env->now, period = health->detector.period;
    if (now >= health->ticked_at + period - period / 16) tick(health);
    if (now >= health->gauges_at && health->env->config.leadership.risk_horizon) foresee(health);
    if (health->stale) {
        follow_members(health);
        measure_links(health);
        sk_partitions_update(&health->partitions, health->list, health->count, now);
        sk_slice message;
        for (sk_node_id to; sk_detector_next(&health->detector, &to, &message);) send_frame(health, to, message);
        health->stale = false;
        health->changed = true;
    }
    if (health->news) sk_health_announce(health);
}

sk_ns sk_health_deadline(const sk_health *health)
{
    if (health->stale || health->news) return health->env->now;
    return health->members->peer_count ? health->ticked_at + health->detector.period * 5 / 4 : SK_NEVER;
}
