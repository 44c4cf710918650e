// The system that an uplink sends to. Each kind is a row in its own file, and loads that system's library when it is used.
#ifndef SK_CLI_UPLINK_RECEIVER_H
#define SK_CLI_UPLINK_RECEIVER_H

#include "base/loader.h"
#include "cli/uplink/batch.h"
#include "client/remote.h"
#include "wire/packing.h"

enum sk_delivery {
    SK_DELIVERY_CONFIRMED, // the receiver has every record, except those with a `refusal`
    SK_DELIVERY_REFUSED,   // it will never take them together: some may be at fault, or their number
    SK_DELIVERY_FAILED,    // nothing is known; it may work later
};

// The lines of --credentials. NULL: not given.
#define SK_RECEIVER_SECRETS(X) X(user) X(password) X(token) X(cacert) X(cert) X(key) X(mechanism) X(creds)

typedef struct sk_receiver sk_receiver;

typedef struct sk_receiver_kind {
    const char *scheme;
    uint16_t port, tls_port;
    bool series_only;
    const char *compressions, *secrets; // what it takes, with a space before and after each
    size_t state_size;
    // Checks the path and loads the library, without a connection. False: see `why`.
    bool (*open)(sk_receiver *receiver);
    // Connects if needed. It passes over records that have a refusal, and may give one to others. Sets `why` unless all
    // is confirmed. It returns when the receiver has been silent for `timeout`.
    enum sk_delivery (*send)(sk_receiver *receiver, sk_uplink_record *records, size_t count);
    void (*idle)(sk_receiver *receiver); // every few seconds without records; may be NULL
    void (*disconnect)(sk_receiver *receiver);
    void (*close)(sk_receiver *receiver); // after disconnect; may be NULL
} sk_receiver_kind;

struct sk_receiver {
    const sk_receiver_kind *kind;
    sk_endpoint endpoint;
    char address[SK_HOST_SIZE_MAX + 16]; // host:port
    const char *path;                    // what follows the address and its slash
    bool tls;
#define X(name) const char *name;
    SK_RECEIVER_SECRETS(X)
#undef X
    const char *compression; // NULL: none
    sk_packer *packer;
    sk_ns timeout;
    sk_uplink_batch *batch; // that is being sent
    void *state;            // the kind's, zeroed at first
    sk_buffer why, plain, payload;
    sk_arena texts;
};

extern const sk_receiver_kind sk_to_mqtt, sk_to_nats, sk_to_kafka, sk_to_prometheus, sk_to_influx, sk_to_redis;

// From a zeroed receiver. `credentials` and `compression` may be NULL. False: see sk_receiver_why. Close it in any case.
bool sk_receiver_parse(sk_receiver *receiver, const char *url, const char *credentials, const char *compression);
bool sk_receiver_open(sk_receiver *receiver);
void sk_receiver_close(sk_receiver *receiver);
// True: every record is confirmed or has a refusal. A part that is refused is halved until the bad record is alone.
bool sk_receiver_deliver(sk_receiver *receiver, sk_uplink_batch *batch);
const char *sk_receiver_why(sk_receiver *receiver); // one printable line

// ---- For the kinds ----

// Sets `why`. Returns SK_DELIVERY_FAILED.
enum sk_delivery sk_receiver_fail(sk_receiver *receiver, const char *format, ...) __attribute__((format(printf, 2, 3)));
int sk_receiver_timeout_ms(const sk_receiver *receiver);

bool sk_receiver_load_packer(sk_receiver *receiver); // true also without compression
void sk_receiver_pack(sk_receiver *receiver);        // `plain` into `payload`
// What a broker gets: one record as JSON, or with compression all of them as lines of JSON.
typedef struct sk_uplink_message {
    size_t count; // of records
    const char *id;
    sk_slice payload; // until the next message
} sk_uplink_message;

sk_uplink_message sk_receiver_message(sk_receiver *receiver, const sk_uplink_record *records, size_t count);
// `why` is set. CONFIRMED if a single record could be given the refusal; else REFUSED.
enum sk_delivery sk_receiver_refuse(sk_receiver *receiver, sk_uplink_record *records, size_t count);

#endif
