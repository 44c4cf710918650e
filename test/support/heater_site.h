// A heater whose command topic is in a crdt space, and a panel at node 3, which can be cut off.
#ifndef SK_TEST_SUPPORT_HEATER_SITE_H
#define SK_TEST_SUPPORT_HEATER_SITE_H

#include "test/support/mqtt_site.h"

#define SWITCH "DEVICE ENTITY heater switch TYPE state COMMAND edge/heater "
#define SECOND "DEVICE ENTITY heater pump TYPE state COMMAND edge/heater SEND on ON2 SEND off OFF2"

static site *s;
static device *heater, *panel;
static char heard[64];

static inline void order(const char *line)
{
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    const char *reply = group_ask(&s->g, 1, &owner, line);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    group_disconnect(&s->g, 1, &owner);
}

static inline void pass_seconds(int seconds)
{
    run_site(s, (sk_ns)seconds * SK_S);
}

static inline void hear(device *self, const sk_mqtt_publish *message)
{
    size_t size = strlen(heard);
    snprintf(heard + size, sizeof heard - size, "%.*s ", (int)message->payload.size, message->payload.data);
}

static inline enum post cut_off_3(group *g, const letter *l)
{
    return l->from == 3 || l->to == 3 ? POST_LOSE : POST_DELIVER;
}

static inline void open_at(uint16_t level)
{
    s = open_site_at(8, level);
    heater = &s->devices[0];
    panel = &s->devices[1];
    *heard = 0;
    order("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    order("DEVICE ADD heater");
    order(SWITCH "SEND on ON SEND off OFF");
    join(s, heater, 1, true, 0);
    subscribe(s, heater, "edge/heater", 1, 0);
    heater->hear = hear;
    pass_seconds(1);
}

static inline void cut(void)
{
    s->g.post = cut_off_3;
    pass_seconds(6);
    join(s, panel, 3, false, 0);
}

static inline void heal(void)
{
    pass_seconds(1);
    s->g.post = NULL;
    UNTIL(s, !node_of(s, 3)->broker.spool.messages.count);
    pass_seconds(1);
}

static inline void restart_3(int64_t wall_error_ms)
{
    drop(s, panel);
    group_stop(&s->g, 3);
    s->g.nodes[3].wall_error_ms = wall_error_ms;
    group_start(&s->g, 3);
    cut();
}

static inline void cut_out_with(const char *word, const char *terms)
{
    char line[160];
    snprintf(line, sizeof line,
             "RULE CREATE hot WHEN 'casing > 50' DESIRE heater '{\"switch\":\"%s\"}' {} SWITCHONLY %s", word, terms);
    order("TS.CREATE casing LABELS __name__ casing");
    order(line);
    order("TS.ADD casing * 95");
    UNTIL(s, *heard);
    pass_seconds(6);
}

static inline void cut_out(const char *word)
{
    cut_out_with(word, "SEVERITY critical");
}

#endif
