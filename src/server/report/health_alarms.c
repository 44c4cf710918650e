#include "server/report/health_alarms.h"

#include <inttypes.h>
#include <math.h>
#include "base/calendar.h"
#include "base/numbers.h"
#include "base/words.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "server/report/outage.h"
#include "server/report/promise_gateways.h"
#include "server/report/promise_orders.h"
#include "server/report/promises.h"
#include "server/report/shares.h"
#include "site/rules/state/alarm.h"
#include "wire/codec.h"

// Until then a node has not heard its peers and its runner, and their alarms would seem to be over.
static const sk_ns start_patience = 5 * SK_S;
// Members see an outage end at slightly different moments.
static const uint64_t ends_apart_ms = 5000;

// The finding of an outage stays for longer than any member remembers the outage, so that the next leader does not tell
// it again. Its value is the space's clock when it was found. Returns the latest such time, or 0.
static uint64_t keep_dark_findings(const sk_keyspace *keyspace, sk_findings *findings, uint64_t clock_ms)
{
    const sk_rule_row *group = SK_RULE_ROW(CONDITION, .id = findings->rule);
    uint64_t latest_ms = 0;
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, group, i, &name, &row); i++) {
        if (!sk_text_begins(name, sk_slice_text(SK_ALARM_DARK))) continue;
        sk_finding finding = {true, name, row.bytes, .value = sk_double_of(row.meta)};
        if (!(finding.value >= 0 && finding.value < (double)INT64_MAX)) continue;
        uint64_t found_ms = (uint64_t)finding.value;
        if (clock_ms < found_ms + 2 * SK_GAP_MEMORY / SK_MS) (void)sk_findings_add(findings, keyspace, &finding);
        if (found_ms > latest_ms) latest_ms = found_ms;
    }
    return latest_ms;
}

static const char *length_text(sk_promises *texts, sk_ns length)
{
    uint64_t seconds = length / SK_S;
    if (seconds < 120) return sk_promises_print(texts, "%" PRIu64 " s", seconds);
    if (seconds < 3 * 3600) return sk_promises_print(texts, "%" PRIu64 " min", (seconds + 59) / 60);
    uint64_t minutes = (seconds + 59) / 60;
    if (minutes % 60) return sk_promises_print(texts, "%" PRIu64 " h %" PRIu64 " min", minutes / 60, minutes % 60);
    return sk_promises_print(texts, "%" PRIu64 " h", minutes / 60);
}

// These two return an empty period if there is nothing new since `told_ms`.
static sk_time_period untold_by_record(const sk_keyspace *keyspace, uint64_t clock_ms, uint64_t told_ms)
{
    const uint64_t length_min_ms = 10000;
    sk_outage outage = sk_outage_latest(keyspace);
    sk_time_period dark = {outage.dark.from_ms, outage.dark.to_ms + (uint64_t)outage.step_ms};
    uint64_t known_ms = outage.back_clock_ms + sk_minus(outage.now_ms, dark.to_ms);
    bool is_new = (!told_ms || told_ms + SK_CLOCK_OFFSET_MS < known_ms) && clock_ms < known_ms + SK_GAP_MEMORY / SK_MS;
    bool is_outage = outage.kind != SK_OUTAGE_GUESSED && outage.dark.from_ms != outage.dark.to_ms;
    return is_new && is_outage && dark.to_ms >= dark.from_ms + length_min_ms ? dark : (sk_time_period){0};
}

static sk_time_period untold_by_gaps(sk_node *node, uint64_t clock_ms, uint64_t told_ms)
{
    sk_darkness dark;
    if (!sk_outage_find_darkness(node, &dark) || (told_ms && told_ms + dark.age / SK_MS + ends_apart_ms >= clock_ms))
        return (sk_time_period){0};
    uint64_t until_ms = sk_minus(sk_wall_look(&node->members).now_ms, dark.age / SK_MS);
    return (sk_time_period){sk_minus(until_ms, dark.length / SK_MS), until_ms};
}

static void find_darkness(sk_node *node, const sk_keyspace *keyspace, sk_findings *findings, sk_promises *texts)
{
    uint64_t clock_ms = sk_space_clock_now(&node->spaces.list[SK_SPACE_DEFAULT]->clock);
    uint64_t told_ms = keep_dark_findings(keyspace, findings, clock_ms);
    sk_time_period dark = node->env.level >= SK_LEVEL_6 ? untold_by_record(keyspace, clock_ms, told_ms)
                                                        : untold_by_gaps(node, clock_ms, told_ms);
    if (!dark.to_ms) return;
    char from[SK_MINUTE_TEXT_SIZE], until[SK_MINUTE_TEXT_SIZE];
    const char *name = sk_promises_print(texts, SK_ALARM_DARK "%" PRIu64, dark.to_ms / 1000);
    const char *text = sk_promises_print(
        texts, "The site was dark for up to %s, between %s and %s UTC: readings and alarms may be missing",
        length_text(texts, (dark.to_ms - dark.from_ms) * SK_MS), sk_date_minute_text(dark.from_ms, from),
        sk_date_minute_text(dark.to_ms, until));
    (void)sk_findings_add(findings, keyspace,
                          &(sk_finding){true, sk_slice_text(name), sk_slice_text(text), .value = (double)clock_ms});
}

bool sk_health_alarms_find(sk_health_finder *finder, const sk_keyspace *keyspace, sk_findings *findings)
{
    sk_node *node = SK_CONTAINER(finder, sk_node, rules.health);
    sk_promises list;
    if (node->env.now < node->env.started + start_patience) return false;
    sk_promises_judge(node, 0, &list);
    for (sk_excess_walk walk = {0}; sk_shares_next_excess(node, &walk);)
        sk_promises_add(&list, sk_shares_alarm(node, &walk, &list));
    sk_promises_add_order_alarms(node->broker.keyspace, &list);
    sk_promises_add_gateway_alarms(node->broker.keyspace, &list);
    // An order would wait for the log, and then raise an alarm for what is over.
    bool can_tell = !list.no_writes;
    for (size_t i = 0; can_tell && i < list.rows.count; i++) {
        const sk_promise *row = sk_promises_at(&list, i);
        if (row->state == SK_PROMISE_BROKEN)
            (void)sk_findings_add(
                findings, keyspace,
                &(sk_finding){true, sk_slice_text(row->name), sk_slice_text(row->text), .value = NAN});
    }
    if (can_tell) find_darkness(node, keyspace, findings, &list);
    sk_promises_deinit(&list);
    return can_tell;
}
