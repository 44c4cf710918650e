// What a node tells the others about itself. It is advice: it is never stored, and safety does not depend on it.
//
//   varints: id, age in ms, flags, battery, drain, processor, level, priority, disk_us, round_trip_us, loss_ppm,
//   successor, reason; sized: the ids of `unheard`, a byte each. Then tagged fields (varint tag, sized bytes), of which
//   unknown ones are ignored, as are further bytes in a known one:
//     2  varints: the cause of a risk, within_s, priority. The first priority is 0 then, so that a leader that does not
//        know this field does not hand back
//     3  varint: the troubles, from level 4 on; and then `hog`, unless that is 0
//     4  varints: sk_site_vitals in the order of its fields, unless all are zero
//     8  varints: sk_disk_vitals in the order of its fields, from level 5 on
//     9  varints: the set `ready` of sk_address_vitals, and then its ports; unless that set is empty
#ifndef SK_NODE_HEALTH_VITALS_H
#define SK_NODE_HEALTH_VITALS_H

#include "node/env/config.h"
#include "node/health/risk.h"

enum sk_energy_level { SK_ENERGY_NORMAL, SK_ENERGY_LOW, SK_ENERGY_CRITICAL };

// Why a leader hands over.
enum sk_handover {
    SK_HANDOVER_NONE,
    SK_HANDOVER_OPERATOR,
    SK_HANDOVER_STOP,
    SK_HANDOVER_BATTERY,
    SK_HANDOVER_PRIORITY,
    SK_HANDOVER_FITNESS,
    SK_HANDOVER_RISK, // sent as FITNESS, since older programs refuse other reasons
};

// What only this machine knows of the site's promises (server/report/promises.h).
typedef struct sk_site_vitals {
    uint64_t version; // of the connectors' definitions. The sets below have a bit for each, in the order of their names
    uint64_t holding; // it runs here
    uint64_t working; // and its far side answers
    uint64_t failing; // its alert is raised here, whether it runs here or not
    uint64_t fresh;   // its newest backup is not overdue
    uint64_t no_ca;   // but a restore from it would lack the certificate authority
    uint64_t sending; // this machine could tell its receiver of a lost majority
    uint64_t alarmed; // not 0: an alarm holds in a space that this node leads, other than the default one
    // The last time for which it did not see the site store: its length, and how long ago it ended (outage.h).
    uint64_t gap_s, gap_age_s;
    uint64_t found; // what connectors here have found of another site
} sk_site_vitals;

enum {
    SK_FOUND_SUCCESSOR = 1, // a backup of a site that has succeeded this one
    SK_FOUND_RIVAL = 2,     // another site that has one of our virtual IP addresses
};

enum { SK_VITALS_PORTS_MAX = 9 };

// What decides which machine should hold a virtual IP address (server/command/address_choice.h).
typedef struct sk_address_vitals {
    uint64_t ready;                      // a set as in sk_site_vitals: this machine holds that address, or could
    uint16_t ports[SK_VITALS_PORTS_MAX]; // for MQTT, that listen on all addresses. The unused ones are 0, and come last
} sk_address_vitals;

// See node/cluster/disks.h.
typedef struct sk_disk_vitals {
    uint64_t room;    // for the history of one space; 0: unknown
    uint64_t history; // that it holds, of the spaces which every member has
    bool is_low, is_short;
    bool is_stranded; // it needs a peer's snapshot, and cannot store it
} sk_disk_vitals;

typedef struct sk_vitals {
    sk_node_id id;
    int64_t taken_ms; // when the node said this, by our clock
    sk_profile profile;
    enum sk_energy_level level;
    sk_risk risk;
    uint32_t priority;
    bool stopping;
    bool catching_up;                 // it has yet to find its leader, its seat or the present in some space
    bool disk_fails;                  // it is full, refuses writes, or hangs
    bool lacks_memory;                // see node/cluster/headroom.h
    uint64_t troubles;                // a bit for each (server/report/trouble.h)
    uint32_t hog;                     // the user with the most connections, while the node is full; 0: none
    uint32_t disk_us;                 // of a sync of the log
    uint32_t round_trip_us, loss_ppm; // means over the peers that it hears
    sk_node_id successor;             // whom it is handing leadership to; 0: nobody
    enum sk_handover reason;
    uint8_t unheard[SK_MEMBERS_MAX]; // the members that it does not hear
    uint32_t unheard_count;
    sk_disk_vitals disk;
    sk_site_vitals site;
    sk_address_vitals address;
} sk_vitals;

void sk_vitals_write(sk_buffer *out, const sk_vitals *vitals, sk_ns now); // with its size in front
bool sk_vitals_read(sk_slice bytes, sk_ns now, sk_vitals *out);           // false: malformed
bool sk_vitals_hears(const sk_vitals *vitals, sk_node_id id);

// The level for a new reading. It is entered below its threshold, and left a tenth of a full charge above that.
enum sk_energy_level sk_energy_level_next(enum sk_energy_level level, const sk_profile *profile,
                                          const sk_leadership_config *config);
const char *sk_energy_level_name(enum sk_energy_level level);

#endif
