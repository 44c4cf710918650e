#include "server/report/promise_standing.h"

#include <inttypes.h>
#include "base/level.h"
#include "base/numbers.h"
#include "node/members/wall.h"
#include "site/rules/node/survey.h"
#include "site/rules/state/alarm.h"

enum { STANDING_MS = 24 * 3600 * 1000 };
enum { LOOKS_MAX = 1000, ROWS_MAX = 20 }; // for a rule, from its oldest alarm on; the next get theirs as these end

static void add_row(const sk_space *space, const sk_rule *rule, uint64_t id, sk_promises *out)
{
    const char *name = sk_promises_print(out, "%.*s", (int)rule->name.size, (const char *)rule->name.data);
    const char *text = sk_promises_print(
        out,
        "The critical alarm %" PRIu64 " of the rule %s was acknowledged over a day ago, and still holds. Until it "
        "ends, nobody hears of a new danger there. Check the sensor. If the danger is over and its all-clear was "
        "lost, use sudo skein device clear",
        id, name);
    sk_promises_add(out, (sk_promise){SK_PROMISE_BROKEN,
                                      sk_promises_print(out, "standing/%s/%s/%" PRIu64, space->name, name, id),
                                      "A critical alarm has not ended", text});
}

static void judge_rule(const sk_space *space, const sk_rule *rule, uint64_t now_ms, sk_promises *out)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    bool goes_on = true;
    for (uint64_t i = 0, rows = 0; goes_on && i < LOOKS_MAX && rows < ROWS_MAX; i++) {
        sk_alarm alarm;
        goes_on = sk_alarm_at(keyspace, rule->id, SK_ALARM_SEEN, i, &alarm);
        bool stands = goes_on && alarm.cause == SK_ALARM_VALUE && sk_minus(now_ms, alarm.acted) > STANDING_MS;
        if (stands) add_row(space, rule, alarm.id, out);
        rows += stands;
        sk_alarm_deinit(&alarm);
    }
}

// Only spaces that all nodes have, so that each judges alike (P2).
void sk_promises_judge_standing(sk_node *node, sk_promises *out)
{
    const sk_space *home = node->spaces.list[SK_SPACE_DEFAULT];
    if (node->env.level < SK_LEVEL_6 || node->env.identity.witness) return;
    uint64_t now_ms = sk_wall_look(&node->members).now_ms;
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        if (!sk_input_survey_covers(home, space) || !sk_keyspace_of(space->machine)) continue;
        sk_rule rule;
        for (size_t at = 0; sk_rule_at(sk_keyspace_of(space->machine), at, &rule); at++) {
            bool has_sensors = rule.watches == SK_RULE_SERIES || rule.watches == SK_RULE_QUERY;
            if (has_sensors && rule.severity == SK_SEVERITY_CRITICAL) judge_rule(space, &rule, now_ms, out);
        }
    }
}
