// The owner's commands to a site of mqtt_site.h. An error fails the test, and a reply lasts until the next command.
#ifndef SK_TEST_SUPPORT_SITE_OWNER_H
#define SK_TEST_SUPPORT_SITE_OWNER_H

#include "test/support/mqtt_site.h"

static inline const char *say_to(site *s, sk_node_id node, const char *command)
{
    static char reply[16 * KB];
    connection owner = {0};
    group_connect(&s->g, node, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, node, &owner, command));
    group_disconnect(&s->g, node, &owner);
    if (reply[0] == '-') fail_msg("%s: %s", command, reply);
    return reply;
}

static inline const char *say(site *s, const char *command)
{
    return say_to(s, 1, command);
}

#endif
