// Orders for a device that knows nothing of twins. A *switch* is an entity with a command topic. A member of a desired
// patch that names one never enters the twin: the registry publishes the command, and watches the entity's series.
//
//     given <-> writing -> confirmed     given: the device is away. writing: the command is out
//       |  \       '-----> failed
//       |   '-> delivered                the entity has no series that could confirm it
//     expired
//
// A command is repeated only while the series has not moved, so whoever acts at the device has the last word.
// The other series of a lamp or a valve count too, and most motors are told only once (motors.h).
// An order for a rule's wish (outputs.h) does not expire, and is also sent while its device seems away.
// No argument may be borrowed from the table. From level 5 on.
#ifndef SK_SITE_REGISTRY_STATE_SWITCHES_H
#define SK_SITE_REGISTRY_STATE_SWITCHES_H

#include "site/registry/state/order_rows.h"

sk_slice sk_switch_key(sk_slice name); // of a member of a patch; a key has nothing that needs an escape

// Whether a member of the patch is meant. If so, appends the patch without such members to `others`, unless that is NULL.
typedef bool sk_member_filter(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value); // both as JSON
bool sk_patch_names(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_member_filter *is_meant,
                    sk_buffer *others);

bool sk_switch_exists(const sk_keyspace *keyspace, sk_slice id, sk_slice key);
bool sk_switches_are_named(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *others);
// False: `why` says why not.
bool sk_switch_has_command(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word,
                           char why[SK_ORDER_TEXT_SIZE]);
bool sk_switch_can_send(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word);
bool sk_switch_is_away(const sk_keyspace *keyspace, sk_slice id);

// A switch's last report, held against a word.
typedef struct sk_switch_report {
    uint64_t series;     // sk_switch_series_hash; 0: the switch has no reading
    uint64_t mark, time; // 0: it has reported nothing
    uint64_t stamp;      // when a gateway last heard the device; 0: none says so
    bool shows;
    bool is_ahead;  // a step back of the date has left it in the future
    bool lags;      // it is a group, and a member does not show the word
    bool is_toggle; // another word has the same command
} sk_switch_report;

sk_switch_report sk_switch_report_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// Whether the device has reported since the order's command. Zigbee2MQTT announces the state that it has sent, even if
// the device has said nothing. Only the stamp shows that, since it has not moved.
bool sk_switch_has_answered(const sk_keyspace *keyspace, const sk_switch_report *report, const sk_device_order *order);

// A Zigbee group shows a start while one member does. Members that are held off or away do not count here, nor do those
// that a person has stopped since the group's order.
enum sk_switch_members { SK_MEMBERS_NONE, SK_MEMBERS_FOLLOW, SK_MEMBERS_LAG }; // NONE: it is no group
enum sk_switch_members sk_switch_members_of(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *start);
// The `stopped_ms` of a repair. That holds for its time, and afterwards outranks no group's order.
enum { SK_STOPPED_LONG_AGO_MS = 1 };

void sk_switch_give(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished);
void sk_switch_repeat(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word); // once, and as no order
void sk_switch_disown(sk_mqtt_change *change, sk_slice id,
                      sk_slice key); // no rule wishes its order now, so that can expire
void sk_switches_give(sk_mqtt_change *change, sk_slice id, sk_slice patch); // null withdraws an order
void sk_switch_look(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_order *order); // at its `look_ms`

#endif
