// Who gets a place on a full node. A program that leaks connections must shut out neither the devices, nor other
// programs, nor the administrator who comes to stop it, nor the connectors that tell of alarms.
//
// places.h defines places, holders and the hog. A registered device is a login of its own, so it is never closed.
// Beyond clients-max lie the *spare* places, which are the devices':
//
// 1. Nobody is refused or closed while fewer than clients-max places are taken. Nor is one who replaces a connection.
// 2. An MQTT client may have any spare place. The hog's get none, unless programs have filled the node: half of them if
//    programs have over a third of clients-max, and all if over half. Short of that half, another large holder's get
//    three quarters. Programs get the first half while they have less than that third, except for the hog.
// 3. A proven login that gets none of the first half takes its place from a large holder, if it can. That leaves the
//    second half to those who cannot. Even with the spare places that it may still get, it must have less than a quarter
//    of that holder's places. So two holders never take places from each other in turn.
// 4. A holder at the ports for MQTT may be a fleet. It loses places only to other MQTT clients, and only after the
//    holders at the client port. Up to three quarters of clients-max, only the hog loses any, and only to a login that
//    would otherwise have no connection at all.
// 5. The newest idle connection goes first. One that listens goes only if no other can, and no spare place is left.
//
// The host accepts some connections beyond the spare places (host/port.c): for those whose login is not known yet, and
// for this machine's own administrator and connectors.
#ifndef SK_NODE_CLIENT_SPARE_H
#define SK_NODE_CLIENT_SPARE_H

#include "acl/user.h"
#include "node/client/credential.h"

#define SK_HOG_WORDS "; the login with the most connections is " // and its name

typedef struct sk_applicant {
    uint32_t user;
    enum sk_credential_kind credential;
    bool is_device; // a registered one, whichever user's rights it borrows
    bool replaces;  // it is about to end another connection, which has its client id
} sk_applicant;

// Call at each login. True: there is no place for it, and the client is being closed. False: it may have closed another.
bool sk_client_lacks_place(sk_client *client, sk_applicant applicant);
uint32_t sk_clients_hog(const sk_clients *clients); // its user; 0: there is none

#endif
