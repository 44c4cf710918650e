// A device that has been given readings, and has not been heard since. From level 6 on; it decides outcomes.
//
// Such a device may be dead or locked out, while the retained readings that it has left behind look current. Or it is
// behind a bridge, and never connects. So its presence stays unknown, and its commands are not held back. The UNHEARD row
// only makes the rules for lost devices raise an alarm, once the device should have spoken.
//
// The row begins with the device's first declared reading, or when the level is raised (unheard_upgrade.h). It ends with
// any presence, with a *live* message on the topic of a reading, or with a newer sample that a client writes to a
// reading's series. A retained message is not live if it may be a bridge's replay or an import's copy.
//
// A device in a *boot loop* connects again and again, so it is never lost for long, or not at all. Therefore the row also
// begins when a connection breaks early. It then ends with any message on the topic of a reading, with such a sample, with
// a connection that lasts, or with a goodbye. So a row beside a presence is of this kind. A device without declared
// readings gets one too if a link has stored some, and whatever a link reads ends that.
//
// The return from a longer loss begins the row's time anew, since the device may have been mended. That happens only once,
// or a slow loop would never be found. From then on a link's reading ends any such row, since the device may be a sleeper.
#ifndef SK_SITE_REGISTRY_STATE_UNHEARD_H
#define SK_SITE_REGISTRY_STATE_UNHEARD_H

#include "site/broker/state/table.h"
#include "site/registry/state/table.h"
#include "site/series/state/events.h"

// A connection or a loss *lasts* from this length on. With the usual keep-alive of up to a minute, a broker notices a dead
// connection sooner. It decides outcomes.
enum { SK_LASTING_MS = 2 * 60 * 1000 };

typedef struct sk_unheard {
    uint64_t since_ms; // by the space's clock
    bool was_refused;  // a client with its id has come with another login than the device's own
    bool has_returned; // from a longer loss
} sk_unheard;

bool sk_unheard_get(const sk_keyspace *keyspace, sk_slice id, sk_unheard *out); // false: it has no such row
bool sk_unheard_would_end(const sk_keyspace *keyspace, const sk_mqtt_message *message);

bool sk_device_has_feed(const sk_keyspace *keyspace, sk_slice id); // an entity of it reads a topic
void sk_unheard_begin(sk_keyspace *keyspace, sk_slice id);         // unless it has a presence, or announces itself
// Call it after the device's entities have changed, with what sk_device_has_feed said before.
void sk_unheard_follow_entities(sk_mqtt_change *change, sk_slice id, bool had_feed);
void sk_unheard_follow_presence(sk_mqtt_change *change, sk_slice id, sk_presence old, enum sk_presence_state state);
void sk_unheard_hear(sk_keyspace *keyspace, const sk_mqtt_message *message); // before the message is retained
void sk_unheard_hear_samples(sk_keyspace *keyspace, const sk_series_event *event);
void sk_unheard_note_refusal(sk_keyspace *keyspace, sk_slice id);

// It is online, or its loss has not lasted while the site was running, or is not the first that has.
bool sk_presence_fits_loop(const sk_keyspace *keyspace, sk_unheard unheard, sk_presence presence, uint64_t now_ms);
// It has readings, its connections make its presence, and it does not sleep.
bool sk_device_can_loop(const sk_keyspace *keyspace, sk_slice id);
bool sk_device_may_be_looping(const sk_keyspace *keyspace, sk_slice id); // it has the row, and a presence
void sk_unheard_begin_loop(sk_mqtt_change *change, sk_slice id);
void sk_unheard_end_loop(sk_keyspace *keyspace, sk_slice id);

#endif
