// Reads a site's settings, as the command lines that would make them.
#ifndef SK_CLI_SITE_EXPORT_H
#define SK_CLI_SITE_EXPORT_H

#include "base/ring.h"
#include "kit/request.h"

// In the order in which they can be made.
enum sk_site_kind {
    SK_SETTING_SPACE,
    SK_SETTING_FUNCTION,
    SK_SETTING_DESCRIPTION,
    SK_SETTING_LINK,
    SK_SETTING_DISCOVERY,
    SK_SETTING_DOWNSAMPLING,
    SK_SETTING_RULE,
    SK_SETTING_QUIET,
    SK_SETTING_CONNECTOR,
    SK_SETTING_BOARD,
    SK_SETTING_USER,
    SK_SETTING_SERVICE,
    SK_SETTING_KINDS
};

typedef struct sk_site_line {
    sk_word_list words; // without "skein"
    const char *user;   // whose rights it has, fit for a terminal, or ? if unknown. NULL: it has all rights
} sk_site_line;

// Pushes an sk_site_line for each. A failure is the server's.
// False: it has left some out, because the login may not read them.
bool sk_site_export(sk_server *server, enum sk_site_kind kind, sk_arena *arena, sk_ring *out);

#endif
