// The node of timed_node.h without a clock battery, and a heater for it to protect.
#ifndef SK_TEST_SUPPORT_CUT_NODE_H
#define SK_TEST_SUPPORT_CUT_NODE_H

#include "test/support/timed_node.h"

#define HOUR (60 * MINUTE)

static enum sk_clock_source source;

static inline enum sk_clock_source clock_source(sk_node_host *host)
{
    return source;
}

// The clock starts `saved_ms` before the cut.
static inline void cut_power(int64_t length_ms, int64_t saved_ms, enum sk_clock_source after)
{
    MUST("SET last write");
    site.error_ms -= length_ms + saved_ms;
    site.ops.clock_source = clock_source;
    source = after;
    site_cut_power((sk_ns)length_ms * SK_MS);
}

static inline void set_wrong_clock(enum sk_clock_source by, int64_t error_ms)
{
    site.error_ms = error_ms;
    source = by;
    wait_ms(2000);
}

static inline void set_clock(enum sk_clock_source by)
{
    set_wrong_clock(by, 0);
}

static inline bool guesses(void)
{
    return field_of("NODE CLOCK", "guessed");
}

static inline int64_t site_ms(void)
{
    return field_of("NODE CLOCK", "site");
}

static inline void add_cut_out(void)
{
    MUST("DEVICE ADD heater");
    MUST("DEVICE ENTITY heater switch TYPE state TOPIC stat/heater COMMAND cmnd/heater SEND on ON SEND off OFF");
    MUST("MQTT LINK cmnd/heater STREAM sent MAXLEN 100");
    MUST("TS.CREATE casing LABELS __name__ casing");
    MUST("RULE CREATE hot WHEN 'max_over_time(casing[20s]) > 50' EVERY 2s SEVERITY critical TO events DESIRE heater "
         "'{\"switch\":\"off\"}' '{\"switch\":\"on\"}'");
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
}

#endif
