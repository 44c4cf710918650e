// The entities of one blind, valve or lamp work the same thing. So an order for one of them must not go on against what
// has happened to another: a blind that somebody has stopped halfway is still "open", and only its position tells.
// From level 6 on; below that these functions do nothing. No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_MOTORS_H
#define SK_SITE_REGISTRY_STATE_MOTORS_H

#include "site/registry/state/order_rows.h"

// Moves `other`, which begins empty, on to the appliance's next entity. It is borrowed from the table. A thermostat's
// values are independent.
bool sk_motor_next_sibling(const sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice *other);
bool sk_motor_is_one(const sk_mqtt_change *change, sk_slice id, sk_slice key);
bool sk_motor_is_part(const sk_mqtt_change *change, sk_slice id, sk_slice key); // such as a position or a brightness

// No state shows that a motor has stopped, and a repetition would stop its next run. So this word is sent once.
bool sk_motor_is_stop(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// Whether this word goes to a door, a gate or a blind, in which somebody may stand. MAYBE: it closes something whose
// class and name tell neither of a door nor of a valve. At any level.
enum sk_door { SK_DOOR_NO, SK_DOOR_MAYBE, SK_DOOR_YES };
enum sk_door sk_motor_door_of(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word);
// Whether that answer is other than NO, and rests only on a name. A sluice gate is no door. At any level.
bool sk_motor_door_is_guessed(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word);
// As sk_word_stops, but closing what is known to be a door moves it. At any level.
bool sk_motor_word_halts(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word);
// A motor that was stopped can look like one that never got its command, so that is sent once, and not while the device
// is away. Only a rule's order to close a valve is repeated, since water may be running.
bool sk_motor_is_told_once(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order);
// The word unlocks a lock, or opens a door, a gate or a garage. Such a command must not arrive late.
bool sk_motor_opens_door(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// Whether the entity (first function) or a sibling (second) has changed value since `since_ms` of the space's clock.
bool sk_entity_has_changed(const sk_mqtt_change *change, sk_slice id, sk_slice key, uint64_t since_ms);
bool sk_motor_has_moved(const sk_mqtt_change *change, sk_slice id, sk_slice key, uint64_t since_ms);
// For a new order: ends those that are under way for the appliance's other entities. A rule's yields only to a person.
void sk_motor_end_other_orders(sk_mqtt_change *change, sk_slice id, sk_slice key, bool is_wished);

#endif
