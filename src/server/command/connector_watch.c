// CONNECTOR WATCH: what a connector `notify` asks its own node, on every machine (connectors/notify/watch.h). Its user
// may have been made by an older release, so the command needs no right but to be such a user.
#include <stdio.h>

#include "base/numbers.h"
#include "base/words.h"
#include "node/client/rights.h"
#include "resp/number.h"
#include "server/command/family.h"
#include "server/command/runner.h"
#include "server/report/promise_connectors.h"
#include "server/report/promises.h"
#include "server/report/verdict.h"
#include "site/rules/state/coverage.h"

enum { SENDS_MS_MAX = 86400 * 1000 };

// On each side of a partition, the lowest-numbered machine that can send tells of it. If none can, all keep trying.
static bool is_speaker(const sk_node *node, uint64_t bit, bool can_send)
{
    for (const sk_member_health *one = node->health.list + 1; one < node->health.list + node->health.count; one++) {
        if ((sk_connectors_at(node, one).sending & bit) && (!can_send || one->id < node->env.identity.node))
            return false;
    }
    return true;
}

// For how long its own alarm, node/N, stays shelved in all rules on health. A user's rule must not silence the site's.
static uint64_t shelved_ms(const sk_node *node)
{
    const sk_keyspace *keyspace = node->broker.keyspace;
    if (!keyspace) return 0;
    sk_silence_moment now = {.clock_ms = sk_space_clock_now(&node->spaces.list[SK_SPACE_DEFAULT]->clock)};
    uint64_t until_ms = UINT64_MAX;
    char subject[24];
    sk_rule rule;
    (void)snprintf(subject, sizeof subject, "node/%u", node->env.identity.node);
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        sk_alarm alarm;
        if (rule.watches != SK_RULE_HEALTH) continue;
        (void)sk_alarm_get(keyspace, rule.id, SK_ALARM_VALUE, sk_slice_text(subject), &alarm);
        if (sk_alarm_state_of(&alarm) == SK_ALARM_CLOSED && (alarm.flags & SK_ALARM_COVERED)) alarm.shelved_until = 0;
        uint64_t covered_ms = sk_coverage_of(keyspace, &rule, &alarm, now, node->env.level).until_ms;
        until_ms = sk_min(until_ms, sk_rule_later(alarm.shelved_until, covered_ms));
        sk_alarm_deinit(&alarm);
    }
    if (until_ms == UINT64_MAX) return 0;
    return sk_minus(until_ms, now.clock_ms);
}

static bool has_company(const sk_node *node)
{
    for (size_t i = 1; i < node->health.count; i++) {
        if (node->health.list[i].on_our_side) return true;
    }
    return false;
}

// The other voters whose machines can send. While a majority of the members answers at these addresses, this node's
// death needs no message from its own machine: they raise node/N, or else say that they cannot store.
static const char *other_senders(sk_node *node, uint64_t bit, sk_promises *list)
{
    const char *addresses = "";
    if (node->env.level < SK_LEVEL_5 || !list->health_is_heard) return addresses;
    for (const sk_member_health *one = node->health.list + 1; one < node->health.list + node->health.count; one++) {
        const sk_peer *peer = sk_members_peer(&node->members, one->id);
        if (peer && one->votes && (sk_connectors_at(node, one).sending & bit))
            addresses = sk_promises_print(list, "%s%s ", addresses, peer->client_address);
    }
    return addresses;
}

// CONNECTOR WATCH milliseconds
void sk_node_run_connector_watch(sk_node_call *call)
{
    sk_node *node = call->node;
    const sk_user *user = sk_client_user(call->client);
    sk_slice name = sk_slice_text(user ? user->name : "");
    int64_t sends_ms;
    if (!sk_text_take(&name, SK_CONNECTOR_USER)) {
        sk_reply_error(&call->reply, user ? "NOPERM only a connector's own user may ask this: see skein promise"
                                          : "NOAUTH Authentication required.");
        return;
    }
    if (!sk_number_parse(call->argv[2], &sends_ms) || sends_ms < 0 || sends_ms > SENDS_MS_MAX) {
        sk_reply_error(&call->reply, "ERR WATCH takes the milliseconds for which this machine can send, up to a day");
        return;
    }
    // It takes no writes itself, which says nothing about the site.
    bool is_passing = node->members.self->state == SK_STATE_JOINING || sk_members_is_leaving(&node->members);
    uint64_t bit = sk_runner_note_sender(node, name, is_passing ? 0 : node->env.now + (sk_ns)sends_ms * SK_MS);
    sk_promises list;
    sk_verdict_tell_peers(node);
    sk_promises_judge(node, bit, &list);
    const char *no_beat = list.no_writes ? list.no_writes : list.no_room ? list.no_room : list.no_health;
    sk_reply *reply = &call->reply;
    sk_reply_map(reply, 9);
    sk_pair_text(reply, "no_writes", list.no_writes ? list.no_writes : "");
    sk_pair_integer(reply, "health_fails", list.health_fails);
    sk_pair_text(reply, "no_heartbeat", no_beat ? no_beat : "");
    sk_pair_integer(reply, "speaks", !is_passing && is_speaker(node, bit, sends_ms > 0));
    sk_pair_integer(reply, "alone", !has_company(node));
    sk_pair_integer(reply, "shelved_ms", shelved_ms(node));
    sk_pair_text(reply, "other_senders", other_senders(node, bit, &list));
    sk_pair_integer(reply, "majority", sk_members_majority(&node->members));
    // The rule health or the receiver's queue may be among what is lost.
    sk_pair_text(reply, "untold_loss", list.loss && !list.health_is_heard ? list.loss : "");
    sk_promises_deinit(&list);
}
