// What an output (outputs.h) works. An *actuator* is a switch, whose commands the registry sends (switches.h), or a
// set-point, which a connector writes (site/registry/format/order.h). A set-point's order comes from the twin, and its map
// says whether that is held, refreshed or written once, whoever has given it.
//
// From level 6 on. No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_ACTUATORS_H
#define SK_SITE_REGISTRY_STATE_ACTUATORS_H

#include "site/registry/state/switches.h"

// Unquotes the name of a patch's member into `room`. A set-point's name may be written with escapes.
sk_slice sk_actuator_key(sk_slice name, sk_buffer *room);
bool sk_actuator_is_set_point(const sk_keyspace *keyspace, sk_slice id, sk_slice key);
bool sk_actuator_exists(const sk_keyspace *keyspace, sk_slice id, sk_slice key);
bool sk_actuators_are_unknown(const sk_keyspace *keyspace,
                              sk_slice id); // the device is missing, or its connector has not declared its set-points
bool sk_actuators_are_named(const sk_keyspace *keyspace, sk_slice id, sk_slice patch,
                            sk_buffer *others); // see sk_patch_names

// False: it cannot follow this word, and `why` says so.
bool sk_actuator_takes(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word,
                       char why[SK_ORDER_TEXT_SIZE]);
// A set-point's order can always be given, and then fails aloud.
bool sk_actuator_can_order(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word);
sk_switch_report sk_actuator_report_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// SK_WORD_NULL withdraws the order.
void sk_actuator_give(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished);

#endif
