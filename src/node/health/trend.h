// When a falling quantity will reach zero, if it falls steadily.
//
// The last nine readings are kept at each of three scales; nine of one scale give one of the next. A scale's line goes
// through the medians of its thirds (Tukey's resistant line), so a spike does not move it. A single step is no trend:
// both halves must fall by a similar amount. A scale looks ahead at most six times as far as it looks back.
#ifndef SK_NODE_HEALTH_TREND_H
#define SK_NODE_HEALTH_TREND_H

#include <stddef.h>
#include <stdint.h>

enum { SK_TREND_SCALES = 3, SK_TREND_POINTS = 9 };
#define SK_TREND_NEVER UINT32_MAX

typedef struct sk_trend_scale {
    uint32_t at_s[SK_TREND_POINTS]; // oldest first
    int32_t value[SK_TREND_POINTS];
    uint8_t count;
    uint8_t fresh; // not yet passed on to the next scale
} sk_trend_scale;

// Zeroed is empty.
typedef struct sk_trend {
    sk_trend_scale scales[SK_TREND_SCALES];
} sk_trend;

void sk_trend_add(sk_trend *trend, uint32_t at_s, int32_t value); // times ascend
// The median of the newest three points of a scale. INT32_MAX: it has too few.
int32_t sk_trend_level(const sk_trend *trend, size_t scale);
// Seconds until zero, by the scales from `finest` on; 0: it is there. Or SK_TREND_NEVER.
uint32_t sk_trend_within_s(const sk_trend *trend, size_t finest);

#endif
