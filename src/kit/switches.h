// From what a person says of a device's switch to a patch for DEVICE DESIRE. Results live in the arena. NULL: the server
// has failed, and its problem says why.
#ifndef SK_KIT_SWITCHES_H
#define SK_KIT_SWITCHES_H

#include "kit/server.h"

// The key of the switch with this name. Without a name: of the device's only one, of the one called `switch`, or
// else of that entity of its only appliance which takes the word. The word may be empty.
const char *sk_switch_choose(sk_server *server, sk_arena *arena, sk_slice id, sk_slice name, sk_slice word);
// A Modbus device has these in place of switches. False also if the server has failed.
bool sk_switches_are_set_points(sk_server *server, sk_slice id);
const char *sk_switch_patch(sk_server *server, sk_arena *arena, sk_slice id, const char *key, sk_slice word);

#endif
