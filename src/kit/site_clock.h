// The present, for commands that count back from it. The site stamps all that it stores by its own time, and after a power
// cut that may be hours away from this machine's clock.
#ifndef SK_KIT_SITE_CLOCK_H
#define SK_KIT_SITE_CLOCK_H

#include "kit/server.h"

// Milliseconds since 1970. This is a call, so it ends the last reply, and `server->code` is set if no node answers.
// A node that is too old to tell, or refuses it to this login, leaves only this machine's clock.
int64_t sk_site_now_ms(sk_server *server);

#endif
