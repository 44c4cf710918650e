// The options of `MQTT LINK filter SERIES name`, as they are typed and as they are stored.
//
// In the link's row the route's name goes on: name, 0, time, 0, and each label with a 0 behind it. A link that was made
// at level 4 then has another 0, and its further options: each a letter and two sized words. To add an option, add a
// letter. Cut-off gateways read copies of these rows that anybody may have written, so any bytes are safe to read.
#ifndef SK_SITE_BROKER_STATE_LINK_OPTIONS_H
#define SK_SITE_BROKER_STATE_LINK_OPTIONS_H

#include "site/broker/state/route.h"
#include "site/series/format/batch.h"

// These decide outcomes.
enum { SK_LINK_WILDCARDS_MAX = 32, SK_LINK_TAGS_MAX = 8, SK_LINK_GATHER_MS = 500, SK_LINK_GATHER_MS_MAX = 5000 };

enum sk_link_option_kind {
    SK_LINK_GATHER = 'g',    // ms
    SK_LINK_ZONE = 'z',      // as sk_tz_read takes it
    SK_LINK_FIELD = 'f',     // pattern, and the name behind AS or nothing
    SK_LINK_SKIP = 'k',      // pattern
    SK_LINK_TAG = 't',       // label, path
    SK_LINK_SEPARATOR = 'p', // text
    SK_LINK_SORTED = 's',
    SK_LINK_LEAF = 'l',
    SK_LINK_DESCRIBE = 'd', // pattern, and the writer's fields (site/series/format/description.h); from level 5 on
    SK_LINK_OWN = 'o',      // from level 5 on
    SK_LINK_CHANGED = 'c',  // nobody types it: when RETENTION was changed, and from what
};

typedef struct sk_link_option {
    enum sk_link_option_kind kind;
    sk_slice first, second; // its arguments, as listed above
} sk_link_option;

bool sk_link_option_next(sk_slice *options, sk_link_option *out); // takes the first off

// The site's time when a message is read, which may be long after its arrival. Zeroed below level 6.
typedef struct sk_link_present {
    uint64_t now_ms;
    bool is_guess; // the true time may be much later (redis/keyspace/site_time.h)
} sk_link_present;

typedef struct sk_readings_link {
    sk_slice filter, name, time, labels;
    uint64_t retention_ms;
    uint64_t changed_ms, former_retention_ms; // see sk_batch_head
    unsigned level;          // by which its messages are read: the caller raises it to the entry's, or to the cluster's
    uint32_t gather_ms;      // how long its readings may wait to share a write; 0: not at all
    sk_batch_timing timing;  // for samples that bring no time: the caller sets it, from level 4 on
    sk_link_present present; // the caller sets it
    sk_slice options, zone, separator;
    bool has_options; // it was made at level 4
    bool is_sorted;   // its labels are
    bool chooses;     // it has a FIELD
    bool describes;   // it has a DESCRIBE
    bool has_leaf;    // the topic's last level names a bare value
    bool is_own;      // it leaves out commands to devices, and topics that have entities
    // Not NULL: its series in this key space are told of readings that are no numbers. The caller sets it.
    const struct sk_keyspace *keyspace;
    bool is_blind; // in place of that, from level 6 on: every key is told, and its space passes over those of no series
} sk_readings_link;

sk_readings_link sk_readings_link_of(sk_mqtt_route_name row, uint64_t retention_ms);

// These take the words of a whole MQTT LINK ... SERIES.
// Appends that longer name. NULL, or the error, and then it has appended nothing.
const char *sk_readings_link_spell(sk_buffer *out, unsigned level, size_t argc, const sk_slice *argv,
                                   uint64_t *retention_ms);
// Appends to that, at level 4, what the series of the link that it replaces need in order to follow its retention.
void sk_readings_link_succeed(sk_buffer *out, const sk_readings_link *old, uint64_t retention_ms, uint64_t now_ms);
bool sk_link_needs_level_4(size_t argc, const sk_slice *argv);
bool sk_link_needs_level_5(size_t argc, const sk_slice *argv);
size_t sk_link_zone_at(size_t argc, const sk_slice *argv); // the index of the zone; 0: there is none

void sk_readings_link_reply(sk_reply *reply, const sk_readings_link *link); // as it could be typed, from the filter on

#endif
