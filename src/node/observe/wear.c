#include "node/observe/wear.h"

static const sk_ns settling = 10 * SK_S, day = 86400 * SK_S;
static const double life_days_max = 36500;

void sk_wear_turn(sk_wear *wear, const sk_env *env)
{
    if (env->now < (wear->latest.at ? wear->latest.at + day : env->started + settling)) return;
    wear->before = wear->latest;
    wear->latest.at = env->now;
    wear->latest.written = env->disk->bytes_written;
    if (!wear->before.at) wear->before = wear->latest;
}

sk_wear_forecast sk_wear_predict(const sk_wear *wear, const sk_env *env)
{
    if (!wear->before.at || env->now < wear->before.at + settling) return (sk_wear_forecast){0};
    double written = (double)(env->disk->bytes_written - wear->before.written);
    double daily = written * (double)day / (double)(env->now - wear->before.at);
    double days = (double)env->config.flash_endurance / (daily > 1 ? daily : 1);
    if (days > life_days_max) days = life_days_max;
    return (sk_wear_forecast){.known = true, .daily_bytes = (uint64_t)daily, .life = (sk_ns)(days * (double)day)};
}
