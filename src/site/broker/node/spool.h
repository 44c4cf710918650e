// Messages of a mergeable space's topics (merged.h) on their way to the default space's log. Each is a key of that
// space until an entry has it. Its origin moves it, in order, when it is attached; the oldest node does so for an
// origin that is unreachable, or stuck as with a full disk. A node that stops between the entry and the key's removal
// moves it again, and from level 4 on the log takes it only once (site/broker/state/moved.h).
//
// While subscribers hold the move up (pace.h), a second cursor runs *ahead* of it from level 6 on, and passes the
// messages to links and the registry. It removes nothing, and starts again with each attachment.
//
// A removed key stays as a tombstone for as long as any member is away. So from level 4 on a node uses its keys again,
// and the number that orders a message is in the value. While that node is a member, no other may remove such a key:
// it could hold a newer message by then.
#ifndef SK_SITE_BROKER_NODE_SPOOL_H
#define SK_SITE_BROKER_NODE_SPOOL_H

#include "node/members/wall.h"
#include "site/broker/node/writes.h"

// `message`: encoded, with its expiry as expiry.h says.
void sk_mqtt_spool_add(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice message);
// Of any key that has changed. No value: it is gone.
void sk_mqtt_spool_note(sk_broker *broker, const sk_space *space, sk_slice key, sk_slice value);
void sk_mqtt_spool_forget(sk_broker *broker); // what it has noted
void sk_mqtt_spool_turn(sk_broker *broker);
sk_ns sk_mqtt_spool_deadline(const sk_broker *broker);

// A gateway that starts in 1970 goes on from the default space's last entry, which is as old as the cut. This moves its
// time on to that of its last message, so that new readings do not land among those that it has kept.
void sk_mqtt_spool_recall_time(sk_broker *broker);

// Whether the log would do anything with the message, by this node's table.
bool sk_mqtt_spool_wants(sk_broker *broker, const sk_mqtt_message *message);
// This node's own messages up to this number of the present boot are in the log.
bool sk_mqtt_spool_has_passed(const sk_broker *broker, uint64_t number);
bool sk_mqtt_spool_has_gone_ahead(const sk_broker *broker, uint64_t number); // or are on their way to links at least
// Moves `at` on to this node's next message, unless that lies beyond `end`. `out` borrows from the space, and has no
// topic if the key holds no message.
bool sk_mqtt_spool_next(sk_broker *broker, sk_mqtt_place *at, sk_mqtt_place end, sk_mqtt_message *out);

bool sk_mqtt_is_oldest(const sk_broker *broker); // of the attached nodes

#endif
