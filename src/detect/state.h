// A failure detector's state, and the table that each method of detection fills in. Users start at detector.h.
#ifndef SK_DETECT_STATE_H
#define SK_DETECT_STATE_H

#include "base/bytes.h"
#include "base/prng.h"
#include "detect/link_quality.h"

enum sk_liveness { SK_ALIVE, SK_SUSPECT, SK_DEAD };

enum {
    SK_PROBE_TICKS = 2, // from one probe to the next
    SK_RUMOURS_MAX = 8, // in one message, however large the cluster is (S11)
    SK_ACCUSERS_MAX = 4,
    SK_PHI_WINDOW = 64,
};

// A PING or ACK whose destination is not its receiver is passed on, once.
enum sk_probe_kind { SK_PROBE_PING, SK_PROBE_ACK, SK_PROBE_RELAYED, SK_PROBE_GOSSIP, SK_PROBE_KIND_END };

typedef struct sk_rumour {
    uint32_t about, accuser;
    enum sk_liveness verdict;
    uint64_t incarnation;
} sk_rumour;

typedef struct sk_probe_message {
    enum sk_probe_kind kind;
    uint32_t origin, target; // who probes whom
    uint32_t number;         // the origin's
    uint64_t incarnation;    // the sender's
    size_t rumour_count;
    sk_rumour rumours[SK_RUMOURS_MAX];
} sk_probe_message;

// A peer. Its times are by the detector's own clock.
typedef struct sk_monitored {
    uint32_t id;
    enum sk_liveness verdict;
    sk_link_quality link;
    uint32_t ping; // the number of the direct ping that awaits its answer; 0: none
    sk_ns pinged_at, answered_at;
    union {
        struct {
            uint32_t intervals_ms[SK_PHI_WINDOW]; // between answers; a ring
            uint64_t count;
        } phi;
        struct {
            uint64_t incarnation;
            sk_ns suspected_at;
            uint32_t accusers[SK_ACCUSERS_MAX], accuser_count;
            uint32_t retell; // how many more messages carry our verdict
            bool probed;     // in this round
        } swim;
    };
} sk_monitored;

typedef struct sk_detector sk_detector;

typedef struct sk_detect_method {
    const char *name;
    void (*tick)(sk_detector *detector); // sends probes and changes verdicts
    // Sees each valid message before it is answered, and before `answered_at` moves.
    void (*receive)(sk_detector *detector, sk_monitored *from, const sk_probe_message *probe);
    void (*add_rumours)(sk_detector *detector, sk_monitored *to, sk_probe_message *probe); // may be NULL
    bool lifeguard;
} sk_detect_method;

struct sk_detector {
    const sk_detect_method *method;
    uint32_t self;
    sk_ns period;
    sk_prng prng;
    sk_ns now;   // the caller's time
    sk_ns clock; // leaves out the time for which this process was suspended (S15)
    uint64_t ticks;
    uint64_t incarnation; // rises to refute a rumour about us
    uint32_t number;      // of the last ping
    sk_monitored *peers;
    size_t peer_count;
    sk_buffer outbox; // for each message: receiver u32, size u32, bytes
    size_t outbox_taken;
    struct {
        uint32_t target, number; // the probe under way; target 0: none
        uint32_t age;            // its ticks so far
        bool asked, relayed;     // we have asked helpers; one has confirmed
        uint32_t deaf_probes;    // in a row, to which nobody at all has replied
        uint32_t doubt;          // Lifeguard's local health multiplier, less one
        uint32_t retell;         // how many more messages must carry our new incarnation
    } swim;
};

// NULL: not a peer. Valid until a peer is added or removed.
static inline sk_monitored *sk_detector_peer(const sk_detector *detector, uint32_t id)
{
    for (size_t i = 0; i < detector->peer_count; i++) {
        if (detector->peers[i].id == id) return &detector->peers[i];
    }
    return NULL;
}

#endif
