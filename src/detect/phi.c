// Phi accrual (Hayashibara et al. 2004): pings every peer, and takes the intervals between its answers to be normally
// distributed. Phi is -log10 of the probability that an interval is as long as the present silence.
//
// Each threshold of phi corresponds to a number of standard deviations. Comparing those needs no logarithm, so nothing
// underflows and all platforms agree (S15).
#include <math.h>
#include "detect/methods.h"
#include "detect/probe.h"

static const double SUSPECT_DEVIATIONS = 3.719; // phi = 4
static const double DEAD_DEVIATIONS = 7.034;    // phi = 12
enum { SILENT_PERIODS_MAX = 20 };               // dead, however slow its answers have become (S16)

// By how many standard deviations the silence exceeds the mean. The expected interval counts as one sample.
static double deviations(const sk_detector *detector, const sk_monitored *peer, sk_ns silence)
{
    double period_ms = (double)detector->period / (double)SK_MS;
    double sum = SK_PROBE_TICKS * period_ms, squares = sum * sum;
    size_t count = peer->phi.count < SK_PHI_WINDOW ? (size_t)peer->phi.count : SK_PHI_WINDOW;
    for (size_t i = 0; i < count; i++) {
        double interval = peer->phi.intervals_ms[i];
        sum += interval;
        squares += interval * interval;
    }
    double mean = sum / (double)(count + 1), variance = squares / (double)(count + 1) - mean * mean;
    double least = 0.6 * period_ms; // so that one lost ping on a perfect link raises no suspicion
    return ((double)silence / (double)SK_MS - mean) / (variance > least * least ? sqrt(variance) : least);
}

static void tick(sk_detector *detector)
{
    for (size_t i = 0; i < detector->peer_count; i++) {
        sk_monitored *peer = &detector->peers[i];
        sk_ns silence = detector->clock - peer->answered_at;
        if (silence <= SK_PROBE_TICKS * detector->period) continue;
        double excess = deviations(detector, peer, silence);
        if (excess >= SUSPECT_DEVIATIONS) peer->verdict = SK_SUSPECT;
        if (excess >= DEAD_DEVIATIONS || silence > SILENT_PERIODS_MAX * detector->period) peer->verdict = SK_DEAD;
    }
    sk_probe_all(detector);
}

// Neither an outage nor the burst of late answers after it is a sample (S15).
static void receive(sk_detector *detector, sk_monitored *from, const sk_probe_message *probe)
{
    if (!sk_probe_is_direct_answer(detector, from, probe)) return;
    sk_ns interval = detector->clock - from->answered_at;
    if (from->verdict != SK_DEAD && interval >= detector->period / 2)
        from->phi.intervals_ms[from->phi.count++ % SK_PHI_WINDOW] = (uint32_t)(interval / SK_MS);
    from->verdict = SK_ALIVE;
}

const sk_detect_method sk_detect_phi = {.name = "phi", .tick = tick, .receive = receive};
