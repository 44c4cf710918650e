// The daemon's side of skein-setup. They talk through files in the data directory, since a machine that is being
// set up has no login yet. A node without the first heeds only the last.
//
//   setup    from skein-setup, read at the start and at SIGHUP. `key = value`:
//              address     the host in `advertise`, if it was this machine's own and not a router's
//              others      further addresses to try for any peer, after the whole site has moved
//              inherits    the settings are not complete yet, and must not replace the record of the machine before
//              succeeds    the node whose place this one has taken under a new number
//              unfinished  skein-setup has more to do
//              first-password  stands for requirepass while a new site has no administrator, so it is never open
//   places   for skein-setup, while the node inherits: the records of place.h
//   moved    "OLD NEW": the machine has lost `address`, and has linked to a peer from another, which it now announces
//   recovered   from a recovery (recover.h), until skein-setup has noted `inherits` and `unfinished`. It stands for both
//   new-site    from the image's entry point, until it has run `skein site init`. Devices wait for that
#ifndef SK_DAEMON_SETUP_H
#define SK_DAEMON_SETUP_H

#include "daemon/place.h"
#include "host/host.h"

typedef struct sk_setup_state {
    sk_settings *settings;
    bool exists, inherits, is_unfinished;
    sk_buffer text; // of `setup`, as it was read
    bool has_told_places;
    char address[SK_HOST_NAME_MAX];
    char present[SK_HOST_NAME_MAX]; // `address`, or what has followed it; empty: the node follows no address
    sk_node_id succeeds;            // 0: none
    sk_ns look_at;
    sk_ns devices_wait_until; // SK_NEVER: there is no majority yet; 0: they do not wait
    sk_place_state place;
} sk_setup_state;

// Before the ports are opened. It puts the address of an earlier move into the settings, which must outlive it.
void sk_setup_init(sk_setup_state *setup, sk_settings *settings);
void sk_setup_reload(sk_setup_state *setup, sk_host *host); // once the ports are open, and at each SIGHUP
void sk_setup_turn(sk_setup_state *setup, sk_host *host, sk_node *node);

#endif
