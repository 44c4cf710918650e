// What devices send in place of JSON, and the times that they put into it. All of this decides outcomes.
#ifndef SK_SITE_BROKER_STATE_PAYLOAD_H
#define SK_SITE_BROKER_STATE_PAYLOAD_H

#include "site/broker/state/link_health.h"
#include "site/broker/state/link_options.h"

// Appends a payload that is not JSON in a form that may be: without the NUL that C programs send along, and with null
// for nan and inf. collectd's TIME:VALUE:VALUE... becomes the value, or an array of several, and sets `time`.
void sk_payload_mend(sk_slice payload, sk_buffer *out, sk_slice *time);
// Whether it begins as an object with a field does, alone or in an array. A log line such as "[boot] ready" does not.
bool sk_payload_resembles_json(sk_slice text);
// Such as 21,5. It may as well be two numbers, or 1,250 a thousand and more, so it is not guessed at.
bool sk_payload_has_decimal_comma(sk_slice value);

typedef struct sk_payload_time {
    bool is_known;
    bool is_guess; // it is one of two, and another reading may have the same
    uint64_t ms;
    sk_batch_twin twin;
    enum sk_link_news_kind doubt; // if there is a `reason`
    const char *reason;           // why it is not known, or may be wrong
} sk_payload_time;

// `text` is without quotes, and empty if the payload has none.
sk_payload_time sk_payload_time_of(const sk_readings_link *link, sk_slice text, uint64_t arrival_ms);

#endif
