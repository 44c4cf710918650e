// Who gets a place on a full node. A program that leaks connections must shut out neither the devices, nor other
// programs, nor the administrator who comes to stop it, nor the connectors that tell of alarms.
//
// places.h defines places, holders and the hog. A registered device is a login of its own, so it is never closed.
// Beyond clients-max lie the *spare* places:
//
//     | clients-max: anybody | half: all but the hog | a quarter: to log in | a quarter: this machine's own |
//
// 1. Nobody is refused or closed while fewer than clients-max places are taken.
// 2. Nobody is closed until that half is taken too. Then each applicant costs the hog one place.
// 3. That takes a proven login, whose holder then has at most a quarter of the hog's places. So two holders never take
//    places from each other in turn.
//
// The host keeps the two quarters apart (host/port.c), since it accepts connections before their login is known.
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
