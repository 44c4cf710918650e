// The registry's state on one node. devices.h has the map of this room.
#ifndef SK_SITE_REGISTRY_NODE_STATE_H
#define SK_SITE_REGISTRY_NODE_STATE_H

#include "site/broker/node/state.h"
#include "site/registry/node/guarded.h"
#include "site/registry/state/table.h"
#include "store/replace.h"

enum { SK_DEVICES_UNDER_WAY = 64 };

// The rows of wills.c and roll_calls.c in `notes` begin with one of these bytes, with which no id begins.
enum sk_device_note {
    SK_DEVICE_NOTE_WILL_BY_CLIENT, // client id: the will's topic. Its number is 1 if the will names a device
    SK_DEVICE_NOTE_WILL_BY_DEVICE, // id, 0, topic, 0, client id: the topic. Only for such a will
    SK_DEVICE_NOTE_WILL_BY_TOPIC,  // topic, 0, client id
    SK_DEVICE_NOTE_CALL,           // publisher: a roll call, and the client id
    SK_DEVICE_NOTE_CALL_TOPIC,     // publisher, topic
    SK_DEVICE_NOTE_CALL_DUE,       // time, publisher. The time is also its number
};

// See kept.h.
typedef struct sk_kept_logins {
    sk_tree rows;           // id -> fields, from the file as it was at the start,
    uint64_t position;      // until the space has got this far; then 0
    uint64_t hash, writing; // of the rows in the file, and of those on their way there; 0: none
    uint64_t content;       // the hash of the table and the spaces,
    uint64_t stamp;         // that of the rules,
    uint64_t targets;       // and that of what they could cut out,
    bool looked;            // if the file has been compared with those
    bool looked_last;       // since the node was told to stop
    sk_ns look_at, list_at; // no comparison before the first, and none for the rules alone before the second
    sk_replacement file;
} sk_kept_logins;

typedef struct sk_devices {
    sk_broker *broker;
    const sk_cut_out_finder *cut_outs;
    sk_kept_logins kept;
    uint64_t attachment; // of the broker, to which all below belongs

    sk_tree_garbage garbage;
    sk_tree notes;    // id -> what presence.c remembers, with its last sign of life in `meta`; and sk_device_note
    sk_tree due;      // time, id: when to look at it again
    sk_tree gateways; // state topic -> a gateway that is connected here
    bool scanning;    // for devices that had EVERY when this attachment began, or the level was raised,
    sk_buffer cursor; // behind this id
    uint64_t scanned_level;
    bool awaits_messages; // some device with EVERY has announced itself

    // These outlast an attachment.
    sk_tree visits;   // id -> its last connections (visits.h)
    uint64_t visited; // the attachment in which the last one began here
    sk_tree signs;    // id -> the last sign of life of a device behind a gateway (deadlines.h)
    sk_tree sleepers; // id -> what life_signs.c remembers

    uint64_t under_way[SK_DEVICES_UNDER_WAY]; // by a topic's hash: the last entry with a message for the registry
    uint64_t content;                         // the hash of the table when it last looked
    bool has_lost;                            // whether a device was lost then
    bool has_unheard;                         // likewise (state/unheard.h)
    bool adopts;                              // whether topics outside $skein/ mattered then

    uint64_t logins, refusals, revocations, notices; // since the start
    uint64_t changes;                                // of devices, that it was told of while attached

    sk_ns tells_level_at; // not again before then
} sk_devices;

static inline bool sk_devices_exist(const sk_devices *devices)
{
    return devices->broker->keyspace && sk_device_table(devices->broker->keyspace)->count;
}

#endif
