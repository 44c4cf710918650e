// A device's half of TLS 1.2 with ECDHE-ECDSA-AES128-GCM-SHA256 and P-256, as ESP-IDF and most modems speak it.
//
// It gives no security at all. It checks no certificate or signature, and its private key is 1, so that the shared secret
// is the server's own point. The server does all of its work, and one core can play a crowd.
#ifndef SK_BENCH_STORM_TLS_H
#define SK_BENCH_STORM_TLS_H

#include "base/bytes.h"

enum sk_device_tls_stage {
    SK_DEVICE_TLS_GREETING,  // waits for the server's first flight
    SK_DEVICE_TLS_COMPUTING, // has it
    SK_DEVICE_TLS_FINISHING, // waits for the second
    SK_DEVICE_TLS_OPEN,
    SK_DEVICE_TLS_FAILED,
};

// Zeroed at first.
typedef struct sk_device_tls {
    enum sk_device_tls_stage stage;
    sk_buffer input, transcript;
    size_t parsed; // of the transcript
    uint8_t randoms[64], secret[32], keys[40];
    bool asked_for_certificate, server_encrypts;
    uint64_t sent, received; // encrypted records
} sk_device_tls;

// These append to `wire`: at first, when COMPUTING, and when OPEN.
void sk_device_tls_greet(sk_device_tls *tls, uint64_t unique, sk_buffer *wire);
void sk_device_tls_finish(sk_device_tls *tls, sk_buffer *wire);
void sk_device_tls_send(sk_device_tls *tls, sk_slice plain, sk_buffer *wire);

void sk_device_tls_receive(sk_device_tls *tls, sk_slice wire, sk_buffer *plain);
void sk_device_tls_reset(sk_device_tls *tls);

#endif
