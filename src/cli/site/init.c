#include "cli/site/init.h"

#include <stdio.h>

#include "kit/new_site.h"
#include "kit/output.h"

// A cluster with a link stores readings in its owner's way. A second link would store them twice, and another arithmetic
// would change what its rules mean.
int sk_site_init(sk_server *server, const sk_arguments *arguments)
{
    if (sk_cli_value(arguments, "--dry-run") || sk_cli_value(arguments, "--prune"))
        return sk_cli_usage(arguments->verb, "--dry-run and --prune are for apply");
    if (sk_server_ask(server, (const char *const[]){"MQTT", "LINKS", NULL})) return 0;
    bool is_bare = !server->reply->count;
    for (enum sk_new_site_part part = 0; is_bare && part < SK_NEW_SITE_PARTS; part++) {
        if (sk_new_site_add(server, part)) return 0;
    }
    if (arguments->wants_json) sk_output_json_line("{s:b}", "changed", is_bare);
    else puts(is_bare ? SK_NEW_SITE_SUMMARY : "The site has a link already, so nothing was changed.");
    return 0;
}
