#include "detect/detector.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "detect/probe.h"
#include "wire/codec.h"

enum { SUSPENDED_PERIODS = 2 }; // a longer time without a call means that this process did not run

const sk_detect_method *sk_detect_method_named(const char *name)
{
    const sk_detect_method *methods[] = {&sk_detect_timeout, &sk_detect_phi, &sk_detect_swim};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (strcmp(methods[i]->name, name) == 0) return methods[i];
    }
    return NULL;
}

const char *sk_liveness_name(enum sk_liveness verdict)
{
    return verdict == SK_ALIVE ? "alive" : verdict == SK_SUSPECT ? "suspect" : "dead";
}

void sk_detector_init(sk_detector *detector, const sk_detect_method *method, uint32_t self, sk_ns period, uint64_t seed,
                      sk_ns now)
{
    SK_ASSERT(method && self && period);
    *detector = (sk_detector){.method = method, .self = self, .period = period, .now = now};
    sk_prng_init(&detector->prng, seed);
}

void sk_detector_deinit(sk_detector *detector)
{
    sk_free(detector->peers);
    sk_buffer_deinit(&detector->outbox);
}

void sk_detector_add(sk_detector *detector, uint32_t id)
{
    SK_ASSERT(id && id != detector->self && !sk_detector_peer(detector, id));
    detector->peers = sk_realloc(detector->peers, (detector->peer_count + 1) * sizeof *detector->peers);
    sk_monitored *peer = &detector->peers[detector->peer_count++];
    memset(peer, 0, sizeof *peer);
    peer->id = id;
    peer->answered_at = detector->clock;
}

void sk_detector_remove(sk_detector *detector, uint32_t id)
{
    sk_monitored *peer = sk_detector_peer(detector, id);
    SK_ASSERT(peer);
    *peer = detector->peers[--detector->peer_count];
}

// Our own suspension is not the peers' silence: it takes no time, and the probes that it interrupted are void (S15).
static void advance(sk_detector *detector, sk_ns now)
{
    SK_ASSERT(now >= detector->now);
    sk_ns passed = now - detector->now;
    detector->now = now;
    if (passed <= SUSPENDED_PERIODS * detector->period) {
        detector->clock += passed;
        return;
    }
    for (size_t i = 0; i < detector->peer_count; i++) detector->peers[i].ping = 0;
    detector->swim.target = 0;
}

void sk_detector_connect(sk_detector *detector, sk_ns now, uint32_t id, bool connected)
{
    sk_monitored *peer = sk_detector_peer(detector, id);
    SK_ASSERT(peer);
    advance(detector, now);
    sk_link_quality_connect(&peer->link, connected);
    if (!connected) return;
    if (detector->swim.target == id) detector->swim.target = 0; // that ping was lost with the old connection
    sk_probe_ping(detector, peer);
}

void sk_detector_tick(sk_detector *detector, sk_ns now)
{
    advance(detector, now);
    detector->ticks++;
    for (size_t i = 0; i < detector->peer_count; i++) {
        sk_monitored *peer = &detector->peers[i];
        sk_link_quality_tick(&peer->link);
        if (!peer->ping || detector->clock - peer->pinged_at < detector->period / 2) continue;
        peer->ping = 0;
        sk_link_quality_lost(&peer->link);
    }
    detector->method->tick(detector);
}

// Goes above the rumour's incarnation, which may be of an earlier run of this node (S02).
static void refute(sk_detector *detector, const sk_probe_message *probe)
{
    for (const sk_rumour *rumour = probe->rumours; rumour < probe->rumours + probe->rumour_count; rumour++) {
        if (rumour->about == detector->self && rumour->verdict != SK_ALIVE &&
            rumour->incarnation >= detector->incarnation)
            detector->incarnation = sk_incarnation_plausible(detector->incarnation, rumour->incarnation) + 1;
    }
}

static void on_ping(sk_detector *detector, sk_monitored *from, sk_probe_message probe)
{
    if (probe.target == detector->self) {
        probe.kind = SK_PROBE_ACK;
        sk_probe_send(detector, from, probe);
        return;
    }
    sk_monitored *target = sk_detector_peer(detector, probe.target);
    if (!target || probe.origin != from->id) return;
    sk_probe_send(detector, target, probe);
    probe.kind = SK_PROBE_RELAYED;
    sk_probe_send(detector, from, probe);
}

static void on_ack(sk_detector *detector, sk_monitored *from, sk_probe_message probe)
{
    sk_monitored *origin = sk_detector_peer(detector, probe.origin);
    if (origin && probe.target == from->id) sk_probe_send(detector, origin, probe);
    if (!sk_probe_is_direct_answer(detector, from, &probe)) return;
    from->answered_at = detector->clock;
    if (!from->ping || from->ping != probe.number) return;
    from->ping = 0;
    sk_link_quality_answered(&from->link, detector->clock - from->pinged_at);
}

void sk_detector_receive(sk_detector *detector, sk_ns now, uint32_t id, sk_slice message)
{
    sk_monitored *from = sk_detector_peer(detector, id);
    sk_probe_message probe;
    if (!from || !sk_probe_read(message, &probe)) return;
    advance(detector, now);
    sk_link_quality_heard(&from->link);
    detector->method->receive(detector, from, &probe);
    refute(detector, &probe);
    if (probe.kind == SK_PROBE_PING) on_ping(detector, from, probe);
    if (probe.kind == SK_PROBE_ACK) on_ack(detector, from, probe);
}

bool sk_detector_next(sk_detector *detector, uint32_t *to, sk_slice *message)
{
    if (detector->outbox_taken == detector->outbox.size) {
        sk_buffer_clear(&detector->outbox);
        detector->outbox_taken = 0;
        return false;
    }
    const uint8_t *at = detector->outbox.data + detector->outbox_taken;
    *to = sk_get_u32(at);
    *message = sk_slice_make(at + 8, sk_get_u32(at + 4));
    detector->outbox_taken += 8 + message->size;
    return true;
}
