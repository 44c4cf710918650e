#include "node/health/trend.h"

#include <string.h>

enum { THIRD = SK_TREND_POINTS / 3, LAST = SK_TREND_POINTS - 1, UNEVEN_MAX = 4, AHEAD = 6 };

static int32_t median(const int32_t three[3])
{
    int32_t low = three[0] < three[1] ? three[0] : three[1], high = three[0] < three[1] ? three[1] : three[0];
    return three[2] < low ? low : three[2] > high ? high : three[2];
}

static int32_t third_of(const sk_trend_scale *scale, size_t which)
{
    return median(scale->value + which * THIRD);
}

void sk_trend_add(sk_trend *trend, uint32_t at_s, int32_t value)
{
    for (sk_trend_scale *scale = trend->scales; scale < trend->scales + SK_TREND_SCALES; scale++) {
        memmove(scale->at_s, scale->at_s + 1, LAST * sizeof *scale->at_s);
        memmove(scale->value, scale->value + 1, LAST * sizeof *scale->value);
        scale->at_s[LAST] = at_s;
        scale->value[LAST] = value;
        if (scale->count < SK_TREND_POINTS) scale->count++;
        if (++scale->fresh < SK_TREND_POINTS) return;
        scale->fresh = 0;
        at_s = scale->at_s[LAST / 2];
        value = median((const int32_t[]){third_of(scale, 0), third_of(scale, 1), third_of(scale, 2)});
    }
}

int32_t sk_trend_level(const sk_trend *trend, size_t scale)
{
    return trend->scales[scale].count < THIRD ? INT32_MAX : third_of(&trend->scales[scale], 2);
}

static uint32_t within_s(const sk_trend_scale *scale, int64_t level)
{
    if (scale->count < SK_TREND_POINTS || level > third_of(scale, 2)) return SK_TREND_NEVER;
    int64_t first = (int64_t)third_of(scale, 0) - third_of(scale, 1);
    int64_t second = (int64_t)third_of(scale, 1) - third_of(scale, 2);
    if (first <= 0 || first > UNEVEN_MAX * second || second > UNEVEN_MAX * first) return SK_TREND_NEVER;
    int64_t seconds = level * (scale->at_s[LAST - 1] - scale->at_s[1]) / (first + second);
    int64_t seen_s = scale->at_s[LAST] - scale->at_s[0];
    return seconds <= AHEAD * seen_s && seconds < SK_TREND_NEVER ? (uint32_t)seconds : SK_TREND_NEVER;
}

uint32_t sk_trend_within_s(const sk_trend *trend, size_t finest)
{
    int32_t level = sk_trend_level(trend, finest);
    uint32_t least = level <= 0 ? 0 : SK_TREND_NEVER;
    for (size_t i = finest; least && i < SK_TREND_SCALES; i++) {
        uint32_t seconds = within_s(&trend->scales[i], level);
        if (seconds < least) least = seconds;
    }
    return least;
}
