// A bridge's keys in the cluster.
#ifndef SK_CONNECTORS_BRIDGE_NOTES_H
#define SK_CONNECTORS_BRIDGE_NOTES_H

#include "connectors/bridge/work.h"

// Behind bridge:NAME, the keys of a bridge. No name has a #.
#define SK_RELAY_KEY_HEARD    "#heard"    // when the line last worked before it broke, in ms since 1970
#define SK_RELAY_KEY_ID       "#id"       // its client id at the other broker, unless its section gives one
#define SK_RELAY_KEY_REJECTED "#rejected" // a stream of the messages that the other broker would not take
#define SK_RELAY_KEY_RETRY    "#retry"    // 1: send those again

enum { SK_RELAY_REJECTED_KEPT = 1000 };

// COMMAND bridge:NAME#SUFFIX words... NULL: no answer, see `problem`.
const sk_resp_value *sk_relay_ask(sk_bridging *job, const char *command, const char *suffix, size_t count,
                                  const sk_slice *words);
// Sets the remote id to the one in its key, or else stores a new one. `had_session`: it has run before, without a key.
bool sk_relay_choose_id(sk_bridging *job, bool had_session);
// `message` has the other broker's topic. False: it could not be kept.
bool sk_relay_set_aside(sk_bridging *job, const sk_mqtt_publish *message, const char *why);
uint64_t sk_relay_count_set_aside(sk_bridging *job);
bool sk_relay_is_asked_to_retry(sk_bridging *job);
// What the other broker has queued is newer than the last thing that it sent. A key keeps that time, since a worker does
// not outlast an outage. If it cannot be written, its old time is still true.
void sk_relay_store_heard(sk_bridging *job);
int64_t sk_relay_load_heard_ms(sk_bridging *job); // 0: nobody knows

#endif
