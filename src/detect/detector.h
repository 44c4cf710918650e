// A failure detector: which peers are alive, and how good the links to them are. It has no I/O and no timer.
//
//     tick, about once a period --+               +--> next: messages to send
//     receive, connect -----------+--> detector --+--> peer(id)->verdict, ->link
//
// Ticks need not be punctual, so a caller can make them when it is awake anyway. All methods answer the same probes,
// so the nodes of a cluster may use different ones. Only the caller adds and removes peers: no rumour does, and a dead
// peer is probed for ever (S08, S09, S14).
#ifndef SK_DETECT_DETECTOR_H
#define SK_DETECT_DETECTOR_H

#include "detect/methods.h"

const sk_detect_method *sk_detect_method_named(const char *name); // timeout, phi or swim; else NULL
const char *sk_liveness_name(enum sk_liveness verdict);

void sk_detector_init(sk_detector *detector, const sk_detect_method *method, uint32_t self, sk_ns period, uint64_t seed,
                      sk_ns now);
void sk_detector_deinit(sk_detector *detector);
void sk_detector_add(sk_detector *detector, uint32_t id); // it starts alive and not connected
void sk_detector_remove(sk_detector *detector, uint32_t id);

void sk_detector_connect(sk_detector *detector, sk_ns now, uint32_t id, bool connected);
void sk_detector_tick(sk_detector *detector, sk_ns now);
// Ignores malformed messages and strangers.
void sk_detector_receive(sk_detector *detector, sk_ns now, uint32_t from, sk_slice message);
// Takes a message to send, which is valid until the next call. Call it until it returns false after each of the three.
bool sk_detector_next(sk_detector *detector, uint32_t *to, sk_slice *message);

#endif
