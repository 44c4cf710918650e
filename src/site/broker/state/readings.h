// What `MQTT LINK filter SERIES name` makes of a message. It runs when an entry is applied, so its limits decide outcomes.
//
//     link      site/+/+ SERIES air LABELS room sensor
//     message   site/hall/7  {"temp": 21.5, "battery": {"low": false}, "model": "x"}
//     samples   air_temp{room=hall,sensor=7} 21.5    air_battery_low{room=hall,sensor=7} 0
//
// A bare number goes to air{...}. Without LABELS, the one label is topic=site/hall/7. link_options.h has the other
// options, field_path.h their paths, link_describe.h units and words, and payload.h the times and what is not quite JSON.
#ifndef SK_SITE_BROKER_STATE_READINGS_H
#define SK_SITE_BROKER_STATE_READINGS_H

#include "base/level.h"
#include "site/broker/state/field_path.h"
#include "site/broker/state/link_health.h"
#include "site/broker/state/link_options.h"
#include "site/broker/state/record.h"
#include "site/series/format/labels.h"

enum { SK_READINGS_MAX = 256, SK_READINGS_PAYLOAD_MAX = 64 * 1024 };
// From level 6 on, series that exist get their samples up to this number. So new fields never displace old ones.
enum { SK_READINGS_KNOWN_MAX = 1024 };

typedef struct sk_readings {
    size_t argc;
    sk_slice argv[1 + 2 * SK_READINGS_KNOWN_MAX]; // a TS.INGEST
    bool is_whole;                                // it gave samples and lost none, or has none to give
    bool has_own_time;                            // else Skein chose it, mostly as `now_ms`: it must replace no sample
    bool has_only_words;                          // all its batches are of readings that are no numbers
    bool has_only_nulls;                          // it has a null, and no other value that is no number
    sk_link_news news;                            // what its link's owner should know; borrows from the message
    uint64_t work;
    sk_buffer words;
} sk_readings;

static inline size_t sk_readings_max(const sk_readings_link *link)
{
    return link->level >= SK_LEVEL_6 && link->keyspace ? SK_READINGS_KNOWN_MAX : SK_READINGS_MAX;
}

// False: there is no sample. Call deinit in either case.
bool sk_readings_init(sk_readings *readings, const sk_readings_link *link, const sk_mqtt_message *message,
                      uint64_t now_ms);
void sk_readings_deinit(sk_readings *readings);
// At most what it costs to read and store them, in units of work (protocol/machine.h), without parsing.
uint64_t sk_readings_work(sk_slice payload);
bool sk_readings_were_stored(sk_slice reply); // all of them

// Where a value stands in a message.
typedef struct sk_reading_source {
    sk_slice topic;
    size_t depth; // 0: it is the whole payload
    sk_slice path[SK_FIELD_DEPTH_MAX];
    sk_slice tags; // labels (site/series/format/labels.h), among which are those that the link's TAGs find
} sk_reading_source;

// A byte that tells apart the sources that give one key: whether the value is the whole payload, a member of it, or lies
// deeper, and then a hash of its parents' names. It is stored, and never 0.
uint8_t sk_reading_nesting(const sk_slice *path, size_t depth);
// Replaces `key` with that of the value's series. False: the link leaves the value out. The topic matches its filter.
bool sk_readings_key_of(const sk_readings_link *link, const sk_reading_source *source, sk_buffer *key);
// Sets the labels that the series of all members of this topic's messages have. It borrows from the link and the topic.
void sk_readings_filter_of(const sk_readings_link *link, sk_slice topic, sk_filter *out);

#endif
