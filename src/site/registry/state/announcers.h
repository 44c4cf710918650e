// What the registry knows of those who announce devices, from level 5 on.
//
// An announcement counts for its sender's account (site/series/format/account.h), with the bytes by which it has made
// the registry grow. And an id that has lost its last announcement remembers that topic for as long as it has series, so
// that nobody else continues its history.
//
// Invariant (sk_announcers_check): the PAYER rows add up to the weights in the ANNOUNCER rows.
#ifndef SK_SITE_REGISTRY_STATE_ANNOUNCERS_H
#define SK_SITE_REGISTRY_STATE_ANNOUNCERS_H

#include "site/broker/state/table.h"
#include "site/registry/state/table.h"

// Two further rows of table.h, each named by a hash in digits. The first is an account's: its number is the bytes that it
// pays for, and its bytes are the most that it has had within its share. The second has an id, its last topic,
// and from level 6 on its name.
#define SK_DEVICE_ROW_PAYER  ((enum sk_device_row)'p')
#define SK_DEVICE_ROW_FORMER ((enum sk_device_row)'g')

// No argument may be borrowed from the registry's table. `used` is the registry's size.

// Past its share, an account still has a reserve for devices that are known.
bool sk_announcer_has_room(const sk_keyspace *keyspace, sk_slice account, uint64_t used, bool is_known);
// The message has been taken as an announcement of this device, and the registry had `before` bytes.
void sk_announcer_charge(sk_keyspace *keyspace, const sk_mqtt_message *message, sk_slice id, uint64_t before,
                         uint64_t used);
void sk_announcer_forget(sk_mqtt_change *change, sk_slice id, sk_slice topic); // removes its two rows, at any level
sk_slice sk_announcer_former_topic(const sk_keyspace *keyspace, sk_slice id);  // borrowed from the table, or empty

typedef struct sk_former {
    sk_slice id, name; // borrowed from the table
} sk_former;

// Moves `at`, which begins empty, on to the next id that has once lost its last announcement.
bool sk_announcer_next_former(const sk_keyspace *keyspace, sk_slice *at, sk_former *out);
// Whether series have this id as their label `device`. `maker` gets an account that has made them, or else a caller
// that has, if one is known.
bool sk_announcer_finds_series(const sk_keyspace *keyspace, sk_slice id, sk_slice *maker);

void sk_announcers_check(const sk_keyspace *keyspace); // aborts

#endif
