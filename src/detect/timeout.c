// Fixed timeout: pings every peer. It is suspect after two unanswered pings, and dead after four.
#include "detect/methods.h"
#include "detect/probe.h"

static void tick(sk_detector *detector)
{
    sk_ns interval = SK_PROBE_TICKS * detector->period;
    for (size_t i = 0; i < detector->peer_count; i++) {
        sk_monitored *peer = &detector->peers[i];
        sk_ns silence = detector->clock - peer->answered_at;
        if (silence > 2 * interval + detector->period / 2) peer->verdict = SK_SUSPECT;
        if (silence > 4 * interval + detector->period / 2) peer->verdict = SK_DEAD;
    }
    sk_probe_all(detector);
}

static void receive(sk_detector *detector, sk_monitored *from, const sk_probe_message *probe)
{
    if (sk_probe_is_direct_answer(detector, from, probe)) from->verdict = SK_ALIVE;
}

const sk_detect_method sk_detect_timeout = {.name = "timeout", .tick = tick, .receive = receive};
