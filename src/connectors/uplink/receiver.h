// The system that an uplink sends to. Each kind is a row in its own file, and loads that system's library when it is used.
// A kind sorts the receiver's answers; what follows from them is decided once, in delivery.h.
#ifndef SK_CONNECTORS_UPLINK_RECEIVER_H
#define SK_CONNECTORS_UPLINK_RECEIVER_H

#include "base/loader.h"
#include "connectors/uplink/batch.h"
#include "client/remote.h"
#include "site/series/format/progress.h"
#include "wire/packing.h"

enum sk_delivery {
    SK_DELIVERY_CONFIRMED, // the receiver has every record, except those with a `refusal`
    SK_DELIVERY_REFUSED,   // it will never take them together: some may be at fault, or their number
    SK_DELIVERY_UNCLEAR,   // an answer that nobody foresaw, or none, after they were sent: a record may be at fault
    SK_DELIVERY_NOT_NOW,   // it would say the same to any record
    SK_DELIVERY_UNREACHED, // likewise, and another machine may do better
};

static inline bool sk_delivery_failed(enum sk_delivery delivery)
{
    return delivery > SK_DELIVERY_REFUSED;
}

// The lines of --credentials. NULL: not given.
#define SK_RECEIVER_SECRETS(X) \
    X(user) X(password) X(token) X(cacert) X(cert) X(key) X(mechanism) X(creds) X(clientid) X(alpn)

enum { SK_RECEIVER_EXTRAS_MAX = 64, SK_RECEIVER_HOSTS_MAX = 16 };

typedef struct sk_receiver sk_receiver;

typedef struct sk_receiver_kind {
    const char *scheme;
    uint16_t port, tls_port;
    bool series_only, many_hosts, takes_meaning;
    // What it takes, with a space before and after each. "header" may be repeated; "kafka.*" stands for many names.
    const char *compressions, *secrets;
    size_t state_size;
    // Checks the path and the settings, without a library or a connection. False: see `why`.
    bool (*check)(sk_receiver *receiver);
    bool (*load)(sk_receiver *receiver); // the libraries; may be NULL
    // Connects if needed. It passes over settled records, and may settle others. Sets `why` unless all is confirmed. It
    // returns when no byte has crossed for sk_receiver_patience.
    enum sk_delivery (*send)(sk_receiver *receiver, sk_uplink_record *records, size_t count);
    // One exchange that stores nothing. Sets `why` in any case.
    enum sk_delivery (*probe)(sk_receiver *receiver);
    void (*idle)(sk_receiver *receiver); // every few seconds without records; may be NULL
    void (*disconnect)(sk_receiver *receiver);
    void (*close)(sk_receiver *receiver); // after disconnect; may be NULL
} sk_receiver_kind;

typedef struct sk_receiver_extra {
    const char *name, *value;
} sk_receiver_extra;

struct sk_receiver {
    const sk_receiver_kind *kind;
    sk_endpoint endpoint; // the first host
    const char *address;  // host:port, or several with commas between them
    const char *path;     // what follows the address and its slash
    bool tls;
#define X(name) const char *name;
    SK_RECEIVER_SECRETS(X)
#undef X
    sk_receiver_extra extras[SK_RECEIVER_EXTRAS_MAX]; // headers, or Kafka's settings
    size_t extra_count;
    const char *compression; // NULL: none
    sk_packer *packer;
    const char *name;       // of the uplink
    const char *site;       // of --site; may be NULL
    const char *site_token; // which tells this site from another of that name (ingest.h); may be NULL
    bool sends_place;       // another Skein gets a device's kind and place as labels
    bool numbers_only;      // and not even descriptions
    sk_ns timeout;
    uint64_t retention_ms;       // for the series that redis:// makes; 0: as the receiver likes
    unsigned silences;           // time-outs since the last confirmation
    sk_uplink_batch *batch;      // that is being sent; NULL in a probe
    void *state;                 // the kind's, zeroed at first
    sk_ns claim_at;              // when the kind is to claim the name `site` again
    sk_buffer absences;          // from sk_ingest_append_absences. The kind sends them with its claim, and clears this
    sk_buffer unread;            // likewise, from sk_ingest_append_unread
    sk_uplink_progress progress; // for the claim; without a name, there is none
    sk_buffer why, plain, payload;
    sk_arena texts;
};

// After sk_receiver_parse (options.h), in this order. False: see sk_receiver_why. Close it in any case.
bool sk_receiver_check(sk_receiver *receiver);
bool sk_receiver_load(sk_receiver *receiver);
void sk_receiver_close(sk_receiver *receiver);
const char *sk_receiver_why(sk_receiver *receiver); // one printable line

// ---- For the kinds ----

// Sets `why`, and returns `delivery`.
enum sk_delivery sk_receiver_say(sk_receiver *receiver, enum sk_delivery delivery, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define SK_RECEIVER_WRONG(receiver, ...) (sk_receiver_say(receiver, SK_DELIVERY_NOT_NOW, __VA_ARGS__), false)
const char *sk_receiver_keep(sk_receiver *receiver, sk_slice text); // a terminated copy that lasts as the receiver does
int sk_receiver_timeout_ms(const sk_receiver *receiver);
// How long to bear silence while so many bytes are unanswered. Count it in `silences` if that is not enough.
sk_ns sk_receiver_patience(const sk_receiver *receiver, size_t bytes);

bool sk_receiver_load_packer(sk_receiver *receiver); // true also without compression
void sk_receiver_pack(sk_receiver *receiver);        // `plain` into `payload`
// What a broker gets: one record as JSON, or with compression all of them as lines of JSON.
typedef struct sk_uplink_message {
    size_t count;     // of records
    const char *id;   // differs if the payload does
    sk_slice payload; // until the next message
} sk_uplink_message;

sk_uplink_message sk_receiver_message(sk_receiver *receiver, const sk_uplink_record *records, size_t count);
void sk_receiver_confirm(sk_uplink_record *records, size_t count); // those without a refusal
// `why` is set. CONFIRMED if a single record could be given the refusal; else REFUSED.
enum sk_delivery sk_receiver_refuse(sk_receiver *receiver, sk_uplink_record *records, size_t count);

#endif
