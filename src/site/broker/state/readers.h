// Which topics a session may read and write, by the replicated state alone, so that all replicas queue, deal and publish
// alike. The users live in the system space; from level 4 on this table has a copy of their topic rules (revoke.h):
//
//     key             number                         bytes
//     0               the version of the users       a varint: the id that the next user will get
//     user's id       the version of its last change sk_mqtt_user
//     2^32, its name  its id
//     above 2^32      see former_rights.h
//
// Without a copy, and for a user that is newer than it, everything is allowed here. Nodes check each delivery themselves.
#ifndef SK_SITE_BROKER_STATE_READERS_H
#define SK_SITE_BROKER_STATE_READERS_H

#include "mqtt/rights.h"
#include "site/broker/state/table.h"
#include "site/series/format/account.h"

#define SK_MQTT_USER_NAMES ((uint64_t)1 << 32)

enum { SK_MQTT_HOLDERS_ASKED = 16 }; // of a queue, for each message; it decides outcomes

typedef struct sk_mqtt_user {
    sk_slice name, rules;
    bool unrestricted;
} sk_mqtt_user;

void sk_mqtt_user_write(sk_buffer *out, const sk_mqtt_user *user);
sk_mqtt_user sk_mqtt_user_read(sk_slice bytes);

uint64_t sk_mqtt_rights_version(const sk_keyspace *keyspace); // 0: there is no copy
// Whether the copy knows that this user has been deleted, or for clients without a login, that they are not served.
bool sk_mqtt_user_is_gone(const sk_keyspace *keyspace, uint32_t user);
sk_slice sk_mqtt_user_name(const sk_keyspace *keyspace, uint32_t user);      // empty: the copy lacks it
sk_mqtt_user sk_mqtt_user_named(const sk_keyspace *keyspace, sk_slice name); // zeros: likewise

// A session whose id is that of a device with a login has that device's rights as they are, whoever made it.
bool sk_mqtt_session_may(const sk_keyspace *keyspace, sk_slice id, const sk_mqtt_session *session,
                         enum sk_topic_access access, sk_slice topic);

// A message's account. That of a command has none, so its user's name is spelled in `room`, with this kind.
sk_slice sk_mqtt_sender_as(const sk_keyspace *keyspace, const sk_mqtt_message *message, enum sk_account_kind kind,
                           uint8_t room[SK_ACCOUNT_SIZE_MAX]);
// Whether the sender of a message may use a topic, by its user or else its account. A message without a sender
// counts as the default user's, so whatever publishes for a user who is no administrator must name that user.
bool sk_mqtt_sender_may(const sk_keyspace *keyspace, const sk_mqtt_message *message, enum sk_topic_access access,
                        sk_slice topic);
// For a message that was retained, and so is not newer than the copy: whether its login has been removed.
bool sk_mqtt_sender_is_gone(const sk_keyspace *keyspace, const sk_mqtt_message *message);

// The rest take an encoded message.
bool sk_mqtt_client_may_read(const sk_keyspace *keyspace, sk_slice id, sk_slice message); // true without an id
// False: no holder may read it. A queue with more holders than are asked lists everything.
bool sk_mqtt_queue_has_reader(const sk_keyspace *keyspace, uint64_t queue, sk_slice message);
// The connected member whose turn it is, or the next that may read it; `turn` is moved on to that one. `meta` has its
// options, `bytes` its id. False: there is none.
bool sk_mqtt_member_for(const sk_keyspace *keyspace, uint64_t group, uint64_t *turn, sk_slice message, sk_value *out);

#endif
