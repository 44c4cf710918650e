// What the steps of the broker's entries say to the registry.
#ifndef SK_SITE_REGISTRY_STATE_APPLY_H
#define SK_SITE_REGISTRY_STATE_APPLY_H

#include "site/registry/state/store.h"

// What a node has noticed about a device, in SK_MQTT_STEP_PRESENCE. A step is void if the presence is no longer what
// the notice is about. The numbers are stored.
enum sk_device_notice {
    SK_DEVICE_CONNECTED = 1,
    SK_DEVICE_LEFT = 2,         // with a clean disconnect, from this node
    SK_DEVICE_BROKEN = 3,       // without
    SK_DEVICE_HEARD = 4,        // one that sleeps
    SK_DEVICE_OVERDUE = 5,      // likewise
    SK_DEVICE_RENEWED = 6,      // it has logged in with its next certificate, whose fingerprint the step has; level 5
    SK_DEVICE_REPORTS = 7,      // it is lost, yet a reading has come from the account that the step has; level 6
    SK_DEVICE_MEASURES = 8,     // likewise, and its stamp shows that the gateway has just heard the device
    SK_DEVICE_GIVEN_UP = 9,     // it is online, yet the gateway with that account has given it up; level 6
    SK_DEVICE_SAVED = 10,       // its gateway saves no states, yet has sent a saved one; level 6
    SK_DEVICE_UNANNOUNCED = 11, // the name is a gateway's state topic, and no entity reads the step's topic; level 6
    SK_DEVICE_SILENT = 12,      // it has EVERY, and the step's number is its silence in ms (silence.h); level 6
    SK_DEVICE_BY_WILL = 13,     // its connection has a shared login (node/wills.h); level 6
    SK_DEVICE_BY_LOGIN = 14,    // it has its own again; level 6
    SK_DEVICE_LACKS = 15,       // it no longer feeds the step's series, unless it has since the step's number; level 6
    SK_DEVICE_REFUSED = 16,     // it is unheard, and a client with its id has another login (unheard.h); level 6
    SK_DEVICE_FALTERS = 17,     // a connection of it has broken early (unheard.h); level 6
    SK_DEVICE_STEADY = 18,      // a later one has lasted, or has ended with a goodbye; level 6
};

enum { SK_DEVICE_HASH_SIZE = 64 }; // SK_MQTT_STEP_ENROL has two: of the invitation's token, and of the device's secret

#endif
