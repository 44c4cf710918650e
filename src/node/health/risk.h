// Whether this node expects to reach a limit (docs/programming/adapting.md). Only slow failures can be foreseen.
//
// Each cause is read as the share that is left before its limit. It raises an alarm when that share is small and its
// trend (trend.h) reaches zero within the horizon. A few in a row are a risk. That ends when the share is ample again, or ten minutes after
// the last alarm: the work that has moved away may be what stopped the trend.
#ifndef SK_NODE_HEALTH_RISK_H
#define SK_NODE_HEALTH_RISK_H

#include "base/time.h"
#include "node/env/profile.h"
#include "node/health/trend.h"

// The numbers are sent. OTHER stands for those of later versions.
enum sk_risk_cause { SK_RISK_NONE, SK_RISK_DISK, SK_RISK_MEMORY, SK_RISK_SYNC, SK_RISK_LOSS, SK_RISK_OTHER };

typedef struct sk_risk {
    enum sk_risk_cause cause;
    uint32_t within_s; // until the limit, as last foreseen; 0: it is reached
} sk_risk;

#define SK_RISK_INTERVAL (2 * SK_S) // between readings, at least
enum { SK_RISK_SYNC_LIMIT_US = 1000 * 1000, SK_RISK_LOSS_LIMIT_PPM = 500 * 1000, SK_RISK_TEXT_MAX = 96 };

typedef struct sk_gauges {
    sk_capacity capacity;
    uint32_t sync_us, peer_sync_us; // of this node, and of its fastest peer (0: none)
    uint32_t loss_ppm;              // on its best link
} sk_gauges;

// Zeroed is valid.
typedef struct sk_risks {
    struct sk_watched_cause {
        sk_trend trend;
        sk_ns until; // it counts as a risk
        uint32_t within_s;
        uint32_t alarms; // in a row
    } causes[SK_RISK_OTHER - 1];
} sk_risks;

// Takes a reading, and returns the nearest risk.
sk_risk sk_risks_read(sk_risks *risks, const sk_gauges *gauges, sk_ns now, sk_ns horizon);

const char *sk_risk_name(enum sk_risk_cause cause);                 // "" for none
const char *sk_risk_text(sk_risk risk, char out[SK_RISK_TEXT_MAX]); // for people; returns `out`

#endif
