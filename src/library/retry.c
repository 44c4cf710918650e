#include "library/retry.h"

#include <stdlib.h>
#include <string.h>

// ONCE takes 30 s, and the rest is for a wrong guess of its time. A short call gets more than its own time for the same
// reason.
enum { WINDOW_MS_MIN = 1000, WINDOW_MS_MAX = 25 * 1000, PAUSE_DOUBLINGS = 6, PATIENCE_DOUBLINGS = 2 };
enum { KEPT_MS = 10 * 1000 }; // how long after ONCE's deadline the space knows a call

static bool begins(const char *text, const char *start)
{
    return !strncmp(text, start, strlen(start));
}

void sk_sender_set_time(sk_sender *sender, int64_t time_ms, sk_ns now)
{
    if (time_ms >= 0 && time_ms < INT64_MAX / 4) sender->offset_ms = time_ms - (int64_t)(now / SK_MS);
}

// No earlier copy has run or ever will, so what follows is a call of its own.
static void start_anew(sk_retry *retry, sk_ns now)
{
    retry->doubt = false;
    if (retry->sending != SK_SEND_ONCE) return;
    uint64_t window_ms = retry->deadline > now ? (retry->deadline - now) / SK_MS : 0;
    if (window_ms < WINDOW_MS_MIN) window_ms = WINDOW_MS_MIN;
    if (window_ms > WINDOW_MS_MAX) window_ms = WINDOW_MS_MAX;
    retry->sender->number++;
    retry->until_ms = now / SK_MS + (uint64_t)retry->sender->offset_ms + window_ms;
}

void sk_retry_begin(sk_retry *retry, sk_ns now)
{
    retry->again_at = now;
    retry->result = SKEIN_NOT_APPLIED;
    retry->failures = 0;
    start_anew(retry, now);
}

sk_ns sk_retry_patience(const sk_retry *retry, sk_ns first, sk_ns now)
{
    sk_ns doubled = first << (retry->timeouts < PATIENCE_DOUBLINGS ? retry->timeouts : PATIENCE_DOUBLINGS);
    if (!retry->doubt || retry->sending != SK_SEND_ONCE) return doubled;
    uint64_t server_ms = now / SK_MS + (uint64_t)retry->sender->offset_ms;
    uint64_t left_ms = retry->until_ms + KEPT_MS - server_ms; // huge once that time is over
    if (left_ms / 2 >= doubled / SK_MS) return doubled;
    sk_ns half = left_ms / 2 * SK_MS;
    return half > first ? half : first;
}

static bool end(sk_retry *retry, skein_result result)
{
    retry->result = result;
    return false;
}

// At once the first time, then after up to 10, 20, ... 320 ms.
static bool again(sk_retry *retry, enum sk_service_given given, sk_ns now)
{
    retry->given = given;
    retry->result = retry->doubt ? SKEIN_UNKNOWN : SKEIN_NOT_APPLIED;
    if (retry->doubt && retry->sending == SK_SEND_PLAIN) return false;
    if (!retry->doubt) start_anew(retry, now);
    unsigned doublings = retry->failures < PAUSE_DOUBLINGS ? retry->failures : PAUSE_DOUBLINGS;
    sk_ns half = (5 * SK_MS << doublings) / 2;
    retry->sender->random = retry->sender->random * 6364136223846793005U + 1442695040888963407U; // Knuth's MMIX
    retry->again_at = retry->failures++ ? now + half + (retry->sender->random >> 32) % half : now;
    return true;
}

static bool doubt(sk_retry *retry, enum sk_service_given given, sk_ns now)
{
    retry->doubt = retry->sending != SK_SEND_READ;
    return again(retry, given, now);
}

static bool on_error(sk_retry *retry, const char *error, sk_ns now)
{
    switch (sk_failover_judge(error)) {
    case SK_REFUSAL_LATER: return again(retry, SK_NODE_DECLINED, now);
    case SK_REFUSAL_DOUBT: return doubt(retry, SK_NODE_DECLINED, now);
    default: return end(retry, retry->doubt ? SKEIN_UNKNOWN : SKEIN_REFUSED);
    }
}

// The command's own error, which may be a script's.
static bool on_command_error(sk_retry *retry, const char *error, sk_ns now)
{
    if (!retry->scripted || sk_failover_judge(error) != SK_REFUSAL_LATER) return on_error(retry, error, now);
    return end(retry, SKEIN_REFUSED);
}

static bool on_ran(sk_retry *retry, const sk_copy *copy, sk_ns now)
{
    sk_sender_set_time(retry->sender, copy->time_ms, now);
    retry->doubt = false;
    if (!copy->error) return end(retry, SKEIN_OK);
    if (begins(copy->error, "APPLIED ")) return end(retry, SKEIN_APPLIED);
    if (sk_failover_judge(copy->error) == SK_REFUSAL_DOUBT) return end(retry, SKEIN_UNKNOWN);
    return on_command_error(retry, copy->error, now);
}

static bool lacks_once(const char *error)
{
    const char *text = strchr(error, ' ');
    return begins(error, "NOONCE ") || begins(error, SK_PHRASE_UNKNOWN_COMMAND "ONCE'") ||
           (text && begins(text, SK_PHRASE_NEEDS_LEVEL));
}

static bool on_once_error(sk_retry *retry, const char *error, sk_ns now)
{
    bool late = begins(error, "LATE ");
    if (late || begins(error, "CLOCK ")) {
        sk_sender_set_time(retry->sender, strtoll(strchr(error, ' '), NULL, 10), now);
        if (late) retry->doubt = false;
        return retry->doubt ? end(retry, SKEIN_UNKNOWN) : again(retry, SK_NODE_SERVED, now);
    }
    if (!lacks_once(error)) return on_error(retry, error, now);
    retry->sending = SK_SEND_PLAIN;
    return again(retry, SK_NODE_SERVED, now);
}

bool sk_retry_step(sk_retry *retry, const sk_copy *copy, sk_ns now)
{
    retry->given = SK_NODE_SERVED;
    switch (copy->fate) {
    case SK_COPY_UNSENT: return copy->error ? on_error(retry, copy->error, now) : again(retry, SK_NODE_SILENT, now);
    case SK_COPY_LOST: return doubt(retry, SK_NODE_SILENT, now);
    case SK_COPY_RAN: return on_ran(retry, copy, now);
    default:
        if (!copy->error) return end(retry, SKEIN_OK);
        return retry->sending == SK_SEND_ONCE ? on_once_error(retry, copy->error, now)
                                              : on_command_error(retry, copy->error, now);
    }
}
