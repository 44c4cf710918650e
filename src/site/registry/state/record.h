// What the registry knows about one device, apart from its twin and its presence. Every field is text; empty: not set.
#ifndef SK_SITE_REGISTRY_STATE_RECORD_H
#define SK_SITE_REGISTRY_STATE_RECORD_H

#include "redis/family/geohash.h"
#include "wire/codec.h"

// These decide outcomes.
enum { SK_DEVICE_WORD_MAX = 128, SK_DEVICE_TEXT_MAX = 256, SK_DEVICE_LIST_MAX = 256, SK_DEVICE_EVERY_MAX = 31622400 };
enum { SK_TWIN_SIZE_MAX = 32 * 1024 }; // of a patch, and of each side in normal form

enum { SK_DEVICE_SECRET_MIN = 20 };

// With such an id, the filter %u/# would have the topics of many other devices. They decide outcomes too.
#define SK_DEVICE_SHARED_ROOTS "devices homeassistant homie zigbee2mqtt esphome shellies tasmota tele stat cmnd"

// The order is stored: only add at the end. A list is sorted, and each item ends in a newline.
enum sk_device_field {
    SK_DEVICE_KIND,
    SK_DEVICE_NAME,
    SK_DEVICE_MANUFACTURER,
    SK_DEVICE_MODEL,
    SK_DEVICE_FIRMWARE,
    SK_DEVICE_PLACE,
    SK_DEVICE_LONGITUDE,
    SK_DEVICE_LATITUDE,
    SK_DEVICE_VIA,          // the id of the gateway that may speak for it
    SK_DEVICE_USER,         // whose topic rules it has besides its own topics
    SK_DEVICE_EVERY,        // seconds between its signs of life, if it sleeps
    SK_DEVICE_CAPABILITIES, // a list
    SK_DEVICE_LABELS,       // a list of name=value
    SK_DEVICE_SHA256,       // of its secret, in hexadecimal
    SK_DEVICE_CERTIFICATE, // "yes": a certificate with its id is a login. Level 4: the only one's fingerprint, "revoked"
    SK_DEVICE_DISABLED,    // "yes"
    // No option sets these.
    SK_DEVICE_ANNOUNCED, // a list: capabilities from its announcements
    SK_DEVICE_ADOPTED,   // the convention of those
    SK_DEVICE_WATCHED,   // a topic that tells its presence
    SK_DEVICE_TOLD,      // "yes": its presence comes from topics, not from connections
    SK_DEVICE_KEPT,      // "yes": it outlasts its announcements
    // From level 5 on. Empty ones at the end of a record are left out.
    SK_DEVICE_EXPIRES, // when its certificate ends, in milliseconds since 1970; an option
    SK_DEVICE_RENEWAL, // "FINGERPRINT:END" of its next certificate, which replaces the present one at its first login
    SK_DEVICE_FIELDS
};

#define SK_DEVICE_OPTION_EXPIRES "expires"
#define SK_DEVICE_OPTION_RENEWAL "renewal"

typedef struct sk_device {
    sk_slice fields[SK_DEVICE_FIELDS];
} sk_device;

const char *sk_device_field_name(enum sk_device_field field); // of its option, in lower case
sk_device sk_device_read(sk_slice bytes);                     // borrows from them
bool sk_device_is_word(sk_slice text);                        // an id, kind, capability or label's name
bool sk_device_point(const sk_device *device, sk_geo_point *out);
uint32_t sk_device_every_s(const sk_device *device);    // 0: it does not sleep
uint64_t sk_device_expires_ms(const sk_device *device); // 0: it is not known
// The record as it will be once the device has used its next certificate. False: it has none, and `out` is the same.
bool sk_device_renewed(const sk_device *device, sk_device *out);

static inline bool sk_device_has_credential(const sk_device *device)
{
    return device->fields[SK_DEVICE_SHA256].size || device->fields[SK_DEVICE_CERTIFICATE].size;
}

// The name in a certificate that `skein device certificate` issues is this and the id. No user can have such a name.
#define SK_DEVICE_CERTIFIED_PREFIX "device "

// One certificate is its login, or none any more.
static inline bool sk_device_is_pinned(const sk_device *device)
{
    return device->fields[SK_DEVICE_CERTIFICATE].size > sizeof "yes" - 1;
}

static inline bool sk_device_is_revoked(const sk_device *device)
{
    return sk_slice_equal(device->fields[SK_DEVICE_CERTIFICATE], sk_slice_text("revoked"));
}

// Only the device itself may use its id as a client id.
static inline bool sk_device_has_login(const sk_device *device)
{
    return sk_device_has_credential(device) || device->fields[SK_DEVICE_DISABLED].size;
}

// Whether that gateway may use its topics.
static inline bool sk_device_is_behind(const sk_device *device, sk_slice gateway)
{
    return !device->fields[SK_DEVICE_DISABLED].size && sk_slice_equal(device->fields[SK_DEVICE_VIA], gateway);
}

// ---- Changing ----

typedef struct sk_device_draft {
    sk_buffer fields[SK_DEVICE_FIELDS];
    bool is_below_level_5; // so it takes no newer option
} sk_device_draft;

void sk_device_draft_init(sk_device_draft *draft, const sk_device *from);
void sk_device_draft_deinit(sk_device_draft *draft);
void sk_device_draft_put(sk_device_draft *draft, enum sk_device_field field, sk_slice text); // unchecked
// Options as pairs of a name and a value. Returns NULL, or an error reply's text and the index of the option it means.
const char *sk_device_draft_edit(sk_device_draft *draft, const sk_slice *options, size_t count, size_t *wrong);
bool sk_device_options_need_level_4(const sk_slice *options, size_t count);
void sk_device_draft_write(const sk_device_draft *draft, sk_buffer *out);
// Puts an item in its place, instead of one with the same name before `=`. False: the list is full.
bool sk_device_list_put(sk_buffer *list, sk_slice item);

#endif
