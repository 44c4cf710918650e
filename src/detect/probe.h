// The messages of all detectors.
//
//   kind u8, then varints: origin, target, number, incarnation; then to the end, rumours:
//   verdict u8, then varints: about, accuser, incarnation
#ifndef SK_DETECT_PROBE_H
#define SK_DETECT_PROBE_H

#include "detect/state.h"

void sk_probe_write(sk_buffer *out, const sk_probe_message *probe);
bool sk_probe_read(sk_slice message, sk_probe_message *out); // false: malformed

// Queues `probe`, with our own incarnation and rumours in place of those it has.
void sk_probe_send(sk_detector *detector, sk_monitored *to, sk_probe_message probe);
void sk_probe_ping(sk_detector *detector, sk_monitored *peer); // directly, under a new number
void sk_probe_all(sk_detector *detector);                      // pings every peer, if that is due at this tick
bool sk_probe_is_direct_answer(const sk_detector *detector, const sk_monitored *from, const sk_probe_message *probe);

// Limits how far one message can raise an incarnation, so that nobody can push it to its maximum (S04).
static inline uint64_t sk_incarnation_plausible(uint64_t known, uint64_t claimed)
{
    const uint64_t step_max = 1 << 16;
    return claimed > known + step_max ? known + step_max : claimed;
}

#endif
