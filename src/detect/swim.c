// SWIM (Das, Gupta and Motivala 2002) with Lifeguard (Dadgar, Phillips and Currey 2018).
//
// One peer is probed at a time: directly, and a tick later through helpers. Without an answer it becomes suspect, and
// dead unless it refutes that in time with a higher incarnation. Verdicts spread as rumours on all messages. Of two
// rumours the higher incarnation wins, and then the worse verdict.
//
// Lifeguard makes a node consider that the fault is its own (S01):
//   - doubt rises when its helpers are silent too, or it is accused itself, and stretches its probes;
//   - a suspicion lasts up to six times as long while no other node shares it;
//   - a suspect is told so in every message to it.
// Unlike in the paper, a helper confirms a request at once (RELAYED) instead of sending a nack after a timeout. That
// proves as well that the asker can hear, and the helper needs no state. probe_failed has another addition.
#include "detect/methods.h"
#include "detect/probe.h"

enum { FANOUT = 3, DOUBT_MAX = 8, UNCONFIRMED_FACTOR = 6, DEAF_PROBES_EXCUSED = 2 };

// log2 of the cluster's size, rounded up.
static uint32_t scale(const sk_detector *detector)
{
    uint32_t bits = 0;
    while (detector->peer_count >> bits) bits++;
    return bits;
}

static uint32_t retellings(const sk_detector *detector)
{
    return 2 * scale(detector);
}

static void doubt_self(sk_detector *detector)
{
    if (detector->method->lifeguard && detector->swim.doubt < DOUBT_MAX) detector->swim.doubt++;
}

// ---- Rumours ----

static bool add_accuser(sk_monitored *peer, uint32_t accuser)
{
    if (peer->swim.accuser_count == SK_ACCUSERS_MAX) return false;
    for (size_t i = 0; i < peer->swim.accuser_count; i++) {
        if (peer->swim.accusers[i] == accuser) return false;
    }
    peer->swim.accusers[peer->swim.accuser_count++] = accuser;
    return true;
}

static void learn(sk_detector *detector, sk_monitored *peer, enum sk_liveness verdict, uint64_t incarnation,
                  uint32_t accuser)
{
    incarnation = sk_incarnation_plausible(peer->swim.incarnation, incarnation);
    if (incarnation < peer->swim.incarnation) return;
    if (incarnation == peer->swim.incarnation && verdict <= peer->verdict) {
        bool confirms = detector->method->lifeguard && verdict == SK_SUSPECT && peer->verdict == SK_SUSPECT;
        if (confirms && add_accuser(peer, accuser)) peer->swim.retell = retellings(detector);
        return;
    }
    peer->verdict = verdict;
    peer->swim.incarnation = incarnation; // also if it was dead already (S03)
    peer->swim.suspected_at = detector->clock;
    peer->swim.accusers[0] = accuser;
    peer->swim.accuser_count = 1;
    peer->swim.retell = retellings(detector);
}

static void add_rumour(sk_probe_message *probe, sk_monitored *peer)
{
    probe->rumours[probe->rumour_count++] = (sk_rumour){.about = peer->id,
                                                        .accuser = peer->swim.accusers[peer->swim.accuser_count - 1],
                                                        .verdict = peer->verdict,
                                                        .incarnation = peer->swim.incarnation};
    if (peer->swim.retell) peer->swim.retell--;
}

static void add_rumours(sk_detector *detector, sk_monitored *to, sk_probe_message *probe)
{
    if (detector->swim.retell) detector->swim.retell--;
    bool must_know = to->verdict == SK_DEAD || (to->verdict == SK_SUSPECT && detector->method->lifeguard);
    if (must_know || to->swim.retell) add_rumour(probe, to);
    size_t at = (size_t)sk_prng_below(&detector->prng, detector->peer_count);
    for (size_t i = 0; i < detector->peer_count && probe->rumour_count < SK_RUMOURS_MAX; i++) {
        if (++at == detector->peer_count) at = 0;
        sk_monitored *peer = &detector->peers[at];
        if (peer != to && peer->swim.retell) add_rumour(probe, peer);
    }
}

static void receive(sk_detector *detector, sk_monitored *from, const sk_probe_message *probe)
{
    learn(detector, from, SK_ALIVE, probe->incarnation, 0);
    for (const sk_rumour *rumour = probe->rumours; rumour < probe->rumours + probe->rumour_count; rumour++) {
        sk_monitored *peer = sk_detector_peer(detector, rumour->about);
        if (peer) learn(detector, peer, rumour->verdict, rumour->incarnation, rumour->accuser);
        if (rumour->about != detector->self || rumour->verdict == SK_ALIVE) continue;
        if (rumour->incarnation >= detector->incarnation) doubt_self(detector);
        detector->swim.retell = retellings(detector);
    }
    if (!detector->swim.target || probe->origin != detector->self || probe->number != detector->swim.number) return;
    detector->swim.deaf_probes = 0;
    if (probe->kind == SK_PROBE_RELAYED) detector->swim.relayed = true;
    if (probe->kind != SK_PROBE_ACK) return;
    detector->swim.target = 0;
    if (detector->swim.doubt) detector->swim.doubt--;
}

// ---- Probes ----

// Sends to a few random peers other than the probe's target. False: there are none (S07).
static bool send_to_some(sk_detector *detector, sk_probe_message probe)
{
    sk_monitored *chosen[FANOUT];
    size_t seen = 0;
    for (size_t i = 0; i < detector->peer_count; i++) {
        sk_monitored *peer = &detector->peers[i];
        if (peer->verdict == SK_DEAD || !peer->link.connected || peer->id == probe.target) continue;
        size_t slot = seen < FANOUT ? seen : (size_t)sk_prng_below(&detector->prng, seen + 1);
        if (slot < FANOUT) chosen[slot] = peer;
        seen++;
    }
    for (size_t i = 0; i < seen && i < FANOUT; i++) sk_probe_send(detector, chosen[i], probe);
    return seen > 0;
}

// Each peer once a round, in random order.
static sk_monitored *next_target(sk_detector *detector)
{
    size_t left = 0;
    for (size_t i = 0; i < detector->peer_count; i++) left += !detector->peers[i].swim.probed;
    if (!left) {
        for (; left < detector->peer_count; left++) detector->peers[left].swim.probed = false;
    }
    uint64_t skip = sk_prng_below(&detector->prng, left);
    sk_monitored *peer = detector->peers;
    while (peer->swim.probed || skip--) peer++;
    peer->swim.probed = true;
    return peer;
}

// If no helper answered either, the fault is probably ours. Such probes accuse nobody until several come in a row.
static void probe_failed(sk_detector *detector, sk_monitored *target)
{
    if (detector->method->lifeguard && detector->swim.asked && !detector->swim.relayed) {
        doubt_self(detector);
        if (++detector->swim.deaf_probes <= DEAF_PROBES_EXCUSED) return;
    }
    learn(detector, target, SK_SUSPECT, target->swim.incarnation, detector->self);
}

static void run_probe(sk_detector *detector)
{
    sk_monitored *target = sk_detector_peer(detector, detector->swim.target);
    uint32_t stretch = 1 + detector->swim.doubt;
    if (++detector->swim.age < stretch) return;
    if (target && target->verdict == SK_DEAD) target = NULL;
    if (target && !detector->swim.asked) {
        sk_probe_message ping = {
            .kind = SK_PROBE_PING, .origin = detector->self, .target = target->id, .number = detector->swim.number};
        detector->swim.asked = send_to_some(detector, ping);
    }
    if (detector->swim.age < SK_PROBE_TICKS * stretch) return;
    if (target) probe_failed(detector, target);
    target = next_target(detector);
    sk_probe_ping(detector, target);
    detector->swim.target = target->id;
    detector->swim.number = target->ping;
    detector->swim.age = 0;
    detector->swim.asked = detector->swim.relayed = false;
}

// Each confirmation halves the extra time, and the last one that can be expected removes it.
static sk_ns suspicion_timeout(const sk_detector *detector, const sk_monitored *peer)
{
    sk_ns least = (2 + scale(detector)) * detector->period;
    uint32_t accusers = peer->swim.accuser_count;
    if (!detector->method->lifeguard || accusers == SK_ACCUSERS_MAX || accusers >= detector->peer_count) return least;
    return least + ((UNCONFIRMED_FACTOR - 1) * least >> (accusers - 1));
}

static void tick(sk_detector *detector)
{
    if (!detector->peer_count) return;
    run_probe(detector);
    bool news = detector->swim.retell;
    for (size_t i = 0; i < detector->peer_count; i++) {
        sk_monitored *peer = &detector->peers[i];
        if (peer->verdict == SK_SUSPECT &&
            detector->clock - peer->swim.suspected_at >= suspicion_timeout(detector, peer))
            learn(detector, peer, SK_DEAD, peer->swim.incarnation, detector->self);
        if (peer->swim.retell) news = true;
    }
    if (news) send_to_some(detector, (sk_probe_message){.kind = SK_PROBE_GOSSIP}); // however much news there is (S10)
}

const sk_detect_method sk_detect_swim = {
    .name = "swim", .tick = tick, .receive = receive, .add_rumours = add_rumours, .lifeguard = true};
const sk_detect_method sk_detect_plain_swim = {
    .name = "plain swim", .tick = tick, .receive = receive, .add_rumours = add_rumours};
