// An *addition* is a subscription that a cut-off node has granted to a stored session (site/broker/node/added_subscriptions.h). From
// level 6 on it comes into the log later, by a step that needs no connection of that session.
//
// The client may have been at other nodes meanwhile, and nothing but clocks says whether that was before or after. A
// filter too many costs messages, while a missing one can cost an alarm. So an addition never removes a subscription or
// lowers its QoS, and it counts unless the client has surely *withdrawn* it since: by unsubscribing from the filter, or
// by beginning another session. A session's WITHDRAWN rows have the times of those, and only the last few are kept.
// An addition leaves a row without a time if the session has a connection, whose late steps must not undo it.
#ifndef SK_SITE_BROKER_STATE_ADDITION_H
#define SK_SITE_BROKER_STATE_ADDITION_H

#include "site/broker/state/session.h"

typedef struct sk_mqtt_addition {
    sk_slice id, filter;
    sk_mqtt_options options;
    uint64_t granted_ms; // wall time; 0: its node was not sure of that
    uint64_t heard;      // the sequence that its node had heard
    uint64_t session;    // the number of the session that its node knew; 0: none
    uint32_t expiry_s;   // for a session that is made for it
    uint32_t user;       // the login: as in sk_mqtt_session
    sk_slice name;
    bool is_device;
} sk_mqtt_addition;

void sk_mqtt_addition_write(sk_buffer *out, const sk_mqtt_addition *addition);
bool sk_mqtt_addition_read(sk_slice bytes, sk_mqtt_addition *out); // `out` borrows from `bytes`

// Whether it is to replace the session's subscription with that filter, if there is one. `generation`: the session's.
bool sk_mqtt_addition_is_news(const sk_keyspace *keyspace, const sk_mqtt_addition *addition, uint64_t session,
                              uint64_t generation);

void sk_mqtt_addition_take(sk_mqtt_change *change, sk_slice bytes);
// Whether a SUBSCRIBE or UNSUBSCRIBE removes a subscription that the session has now, or lowers its QoS.
bool sk_mqtt_step_takes_away(const sk_keyspace *keyspace, const sk_mqtt_session *session, const sk_mqtt_record *step);
// Whether such a step is void, since the client may have asked for that subscription later.
bool sk_mqtt_addition_has_overtaken(const sk_keyspace *keyspace, const sk_mqtt_session *session,
                                    const sk_mqtt_record *step);
// These follow a CONNECT or an UNSUBSCRIBE that has the flag SK_MQTT_DATED.
void sk_mqtt_addition_on_connect(sk_mqtt_change *change, const sk_mqtt_record *step, uint64_t sequence_before);
void sk_mqtt_addition_on_unsubscribe(sk_mqtt_change *change, const sk_mqtt_session *session, sk_slice filter);

#endif
