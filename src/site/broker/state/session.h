// Sessions that have a row: stored ones, and clean ones with a will or a shared subscription.
//
//     none --CONNECT--> owned --END, a forced CONNECT, its attachment is expelled--> away --expiry, Clean Start--> none
//                         ^------------------------CONNECT----------------------'
//
// A CONNECT names the generation that its node has seen. If that is outdated it is void, so that an abandoned one
// cannot displace its client's next connection. While the session has an owner it only asks that one to leave, unless
// it is forced: the owner's node may hold progress or a DISCONNECT. The node repeats a void CONNECT while its client
// waits.
//
// The step that ends a connection publishes its will or sets its delay. So a will comes once, and before the
// successor's CONNACK.
//
// Whether a client may have the id of another's session, its node decides (site/broker/node/owner.h), for the
// generation that it names.
#ifndef SK_SITE_BROKER_STATE_SESSION_H
#define SK_SITE_BROKER_STATE_SESSION_H

#include "redis/keyspace/outage.h"
#include "site/broker/state/publish.h"

// A session's row while it is being changed. Zeroed: none.
typedef struct sk_mqtt_loaded {
    sk_mqtt_session session; // borrows from `bytes`, as `id` does
    sk_slice id;
    sk_buffer bytes;
} sk_mqtt_loaded;

bool sk_mqtt_session_load(const sk_keyspace *keyspace, sk_slice id, sk_mqtt_loaded *out); // reuses out->bytes
// For the deadline of its WILL, or of the SESSION itself.
void sk_mqtt_session_follow_outage(sk_mqtt_change *change, sk_slice id, enum sk_mqtt_task task,
                                   const sk_outage *outage);

void sk_mqtt_session_connect(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step);
// Makes a session that is away, from an id and an expiry. If it has user 0, it goes to whoever resumes it first.
void sk_mqtt_session_add(sk_mqtt_change *change, sk_mqtt_loaded *loaded);

enum sk_mqtt_ending {
    SK_MQTT_ENDING_CLEAN, // no will
    SK_MQTT_ENDING_BROKEN,
    SK_MQTT_ENDING_UNHEARD, // not by its own node, so its last progress is missing
};

// From level 6 on, the `clean_disconnect` of an END step whose connection broke without the right to its will.
enum { SK_MQTT_WILL_WITHHELD = 2 };

// The will is not published, but the devices that it stands for are lost. It was allowed when its client connected, since
// a session has no other. The row is not written.
void sk_mqtt_session_withhold_will(sk_mqtt_change *change, sk_mqtt_session *session);
// The session is owned. Load it again afterwards.
void sk_mqtt_session_end(sk_mqtt_change *change, sk_mqtt_loaded *loaded, enum sk_mqtt_ending ending);
// These two are for a session that is away.
void sk_mqtt_session_will_due(sk_mqtt_change *change, sk_mqtt_loaded *loaded);
void sk_mqtt_session_remove(sk_mqtt_change *change, sk_mqtt_loaded *loaded);
// Ends the session with this id, if there is one, and withholds its will. `id` is not borrowed from the table.
void sk_mqtt_session_discard(sk_mqtt_change *change, sk_slice id);

// `text` is the filter as the client sent it.
void sk_mqtt_session_subscribe(sk_mqtt_change *change, const sk_mqtt_loaded *loaded, sk_slice text,
                               sk_mqtt_options options);
void sk_mqtt_session_unsubscribe(sk_mqtt_change *change, const sk_mqtt_loaded *loaded, sk_slice text);
// `trim`: also look for messages that nobody needs any more, which costs a seek for each subscription.
void sk_mqtt_session_progress(sk_mqtt_change *change, uint64_t session, sk_slice progress, bool trim);

#endif
