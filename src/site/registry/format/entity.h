// An *entity* is one reading or switch of a device: where its value arrives, what it measures, and how it is commanded.
// Announcements and profiles both declare entities, in the options of DEVICE ENTITY:
//
//     DEVICE ENTITY plug power  TITLE Power UNIT W  TOPIC tele/plug/SENSOR TEMPLATE '{{ value_json.ENERGY.Power }}'
//     DEVICE ENTITY plug relay2 NAME switch TYPE state  TOPIC stat/plug/POWER2
//                               COMMAND cmnd/plug/POWER2 SEND on ON SEND off OFF
//
// Its *key* is unique within the device. Its series is NAME{device=ID,entity=KEY}, or KEY{device=ID} if it has no other
// name. It is stored as items: an option's number in a byte, and two sized texts.
#ifndef SK_SITE_REGISTRY_FORMAT_ENTITY_H
#define SK_SITE_REGISTRY_FORMAT_ENTITY_H

#include "base/bytes.h"

// These decide outcomes.
enum { SK_ENTITIES_MAX = 256, SK_ENTITY_KEY_MAX = 128, SK_ENTITY_FEEDS_MAX = 8, SK_ENTITY_SIZE_MAX = 8192 };

// The numbers are stored. The first four are those of sk_description_field.
enum sk_entity_option {
    SK_ENTITY_TYPE,
    SK_ENTITY_UNIT,
    SK_ENTITY_TITLE,
    SK_ENTITY_HOLD,
    SK_ENTITY_NAME,         // of its series
    SK_ENTITY_CLASS,        // Home Assistant's device class
    SK_ENTITY_COMPONENT,    // such as sensor, switch or lock
    SK_ENTITY_HOUSEKEEPING, // "yes": it is about the device itself
    SK_ENTITY_DISABLED,     // "yes": nothing is stored unless the owner turns it on
    SK_ENTITY_SCALE,        // numbers are multiplied by this
    SK_ENTITY_COMMAND,      // the topic on which the device takes commands for it
    SK_ENTITY_SOURCE,       // who has declared it: a profile, or the topic of an announcement
    // Only announcements set these two.
    SK_ENTITY_UNIQUE,  // the announcer's lasting id for it
    SK_ENTITY_PROBLEM, // why it has no series
    SK_ENTITY_FIELDS,
    // These may be repeated, and have two texts.
    SK_ENTITY_FEED = 32, // TOPIC topic [TEMPLATE template]
    SK_ENTITY_WORD,      // WORD value word: what is stored for a value, or with * for any other. Empty: nothing
    SK_ENTITY_SEND,      // SEND word payload: the command for a word. The word * has a template, for any number
    // Only announcements set these, from level 6 on.
    SK_ENTITY_FALLS = 48, // as in a description
    SK_ENTITY_LOW,        // no command is sent for a number below this,
    SK_ENTITY_HIGH,       // or above this
    SK_ENTITY_STEP,       // only a hint for people
    SK_ENTITY_JOINED,     // its series' label `entity`, in place of its key
};

// It borrows from the stored items.
typedef struct sk_entity {
    sk_slice fields[SK_ENTITY_FIELDS]; // empty: not given
    sk_slice items;
} sk_entity;

sk_entity sk_entity_read(sk_slice items);
// Takes items off the front, up to and including the next one of this option. False: there is none.
bool sk_entity_next(sk_slice *items, enum sk_entity_option option, sk_slice *first, sk_slice *second);
sk_slice sk_entity_item(const sk_entity *entity, enum sk_entity_option option); // the first one's text, or empty
// Appends an item. Returns NULL, or what is wrong with it, and then appends nothing.
const char *sk_entity_put(sk_buffer *items, enum sk_entity_option option, sk_slice first, sk_slice second);
// The same for the options of DEVICE ENTITY. `wrong` gets the index of the option that an error is about.
const char *sk_entity_parse(sk_buffer *items, const sk_slice *options, size_t count, size_t *wrong);
const char *sk_entity_field_name(enum sk_entity_option field); // in lower case

bool sk_entity_key_is_valid(sk_slice key); // it is also a name in PromQL
// Appends any text as such a key, in lower case.
void sk_entity_key_append(sk_buffer *key, sk_slice text);
void sk_entity_series(sk_buffer *out, sk_slice id, sk_slice key, const sk_entity *entity); // replaces `out`

// Replaces `payload` with the command for a word, in any case, or a number. False: the entity takes no such command,
// or the number is beyond its limits.
bool sk_entity_command(const sk_entity *entity, sk_slice wanted, sk_buffer *payload);

#endif
