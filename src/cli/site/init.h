// skein site init: makes a site of a cluster that was started without skein setup (kit/new_site.h).
#ifndef SK_CLI_SITE_INIT_H
#define SK_CLI_SITE_INIT_H

#include "kit/server.h"

int sk_site_init(sk_server *server, const sk_arguments *arguments);

#endif
