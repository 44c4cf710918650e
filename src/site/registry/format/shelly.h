// What the messages of a Shelly say about its sensors being there. From level 6 on; it decides outcomes.
//
// A Shelly reports only changes, so its values hold while it is online. That says nothing of a sensor that has gone:
//
//     a *fixed* component, as `temperature:100`    is in each *full status* for as long as the device has it
//     a BLU component, as `bthomesensor:202`       has the time at which the Shelly last heard that sensor
//
// Components with ids from 200 on are not fixed, and a full status need not list them. The first generation has no
// components but a topic for each value, and its full status comes on `info`.
#ifndef SK_SITE_REGISTRY_FORMAT_SHELLY_H
#define SK_SITE_REGISTRY_FORMAT_SHELLY_H

#include "site/registry/format/template.h"

// It borrows from the message.
typedef struct sk_shelly_status {
    sk_slice json;   // empty: the message is no full status
    sk_slice prefix; // of the device's topics
    bool is_gen1;
    sk_buffer notification; // the one form of it that the templates of all later Shellys' readings know
} sk_shelly_status;

void sk_shelly_status_init(sk_shelly_status *status, sk_slice topic, sk_slice json);
void sk_shelly_status_deinit(sk_shelly_status *status);

enum sk_shelly_listing {
    SK_SHELLY_NO_SAY, // the reading's other topics decide
    SK_SHELLY_LACKS,
    SK_SHELLY_MAY_HAVE,
};

// Whether the device still has what a reading takes from this topic with this template. It adds its work to `scanned`.
enum sk_shelly_listing sk_shelly_lists(const sk_shelly_status *status, sk_slice topic, sk_slice template,
                                       uint64_t *scanned);
// `path` has the members' names with spaces between them. True: it begins with a fixed component, and the status has no
// such value.
bool sk_shelly_lacks_path(const sk_shelly_status *status, sk_slice path);

bool sk_shelly_is_rpc_topic(sk_slice topic);
bool sk_shelly_notifies_on(const sk_shelly_status *status, sk_slice topic); // it is this device's RPC topic

bool sk_shelly_is_blu(sk_slice component);
uint64_t sk_shelly_stamp(sk_slice component_status); // in ms. 0: it has none, or the Shelly does not know the date

#endif
