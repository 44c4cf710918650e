#include "site/rules/node/own_time.h"

sk_own_time sk_own_time_enter(sk_look *look, const sk_watched_input *input)
{
    const sk_own_time shifted = {input->lag_ms, look->hearing.since_ms, look->back_ms};
    uint64_t least_ms = input->lag_ms > 0 ? (uint64_t)input->lag_ms + 1 : 0;
    if (shifted.since_ms) look->hearing.since_ms = sk_rule_later(shifted.since_ms, least_ms);
    if (shifted.back_ms) look->back_ms = sk_rule_later(shifted.back_ms, least_ms);
    sk_look_shift(look, -shifted.lag_ms);
    return shifted;
}

void sk_own_time_leave(sk_look *look, sk_own_time shifted)
{
    sk_look_shift(look, shifted.lag_ms);
    look->hearing.since_ms = shifted.since_ms;
    look->back_ms = shifted.back_ms;
}
