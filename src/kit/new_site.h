// What a new site has, and a bare cluster lacks. This is the only definition: `skein setup`, `skein site init`, the image
// and the playground all send these commands, in this order.
//
// Each can be repeated, except that a rule which exists is refused. The link comes last, so a site with it has the rest.
#ifndef SK_KIT_NEW_SITE_H
#define SK_KIT_NEW_SITE_H

#include "kit/server.h"

enum sk_new_site_part {
    SK_NEW_SITE_ARITHMETIC,
    SK_NEW_SITE_HOME_ASSISTANT,
    SK_NEW_SITE_HOMIE,
    SK_NEW_SITE_HEALTH,
    SK_NEW_SITE_LOST_DEVICES,
    SK_NEW_SITE_PROTECTION, // sk_new_site_add leaves it out below level 6
    SK_NEW_SITE_LINK,
    SK_NEW_SITE_PARTS,
};
enum { SK_NEW_SITE_BARE_PARTS = SK_NEW_SITE_HEALTH }; // the number of parts before the rules and the link
enum { SK_NEW_SITE_WORDS_MAX = 12 };

#define SK_NEW_SITE_SUMMARY \
    "What a device publishes under devices/ID/ becomes series. A lost device or machine is an alarm."

const char *const *sk_new_site_words(enum sk_new_site_part part); // ends with NULL
// Sends the part's command, and returns the server's `code`. A rule of the same name stays as it is, and is no failure.
int sk_new_site_add(sk_server *server, enum sk_new_site_part part);

#endif
