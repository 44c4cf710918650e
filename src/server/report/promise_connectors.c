#include "server/report/promise_connectors.h"

#include "base/glob.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/catalogue/kind.h"
#include "resp/number.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/track.h"
#include "site/uplinks/node/status.h"

// A connector `notify`, with the flags that choose its alarms (docs/manual/notifications.md).
typedef struct receiver {
    uint64_t bit;
    sk_slice stream, rules;
    enum sk_severity severity;
    bool is_escalation; // it hears only of reminders
} receiver;

typedef struct connector_judgement {
    const sk_node *node;
    sk_promises *list;
    enum sk_promise_state broken; // P3
    unsigned waived;
    sk_site_vitals site; // of all members in reach
    uint64_t vouched, stalled, backups;
    receiver receivers[SK_CONNECTORS_MAX];
    size_t receiver_count;
} connector_judgement;

#define PRINT(...) sk_promises_print(self->list, __VA_ARGS__)

static void add(const connector_judgement *self, enum sk_promise_state state, const char *name, const char *title,
                const char *text)
{
    sk_promises_add(self->list, (sk_promise){state, name, title, text});
}

// A node that has just started may not have applied the entry that adds a connector, and cannot without a majority.
static void add_lack(const connector_judgement *self, const char *name, const char *title, const char *text)
{
    bool is_known = !self->node->health.list->vitals.catching_up;
    add(self, SK_PROMISE_NOTED, name, is_known ? title : "Backups and receivers are not judged yet",
        is_known ? text : PRINT("The promise %s is judged once this node has caught up with the site", name));
}

static const sk_keyspace *system_keys(const sk_node *node)
{
    return sk_catalogue_machine_keyspace(node->spaces.list[SK_SPACE_SYSTEM]->machine);
}

sk_site_vitals sk_connectors_at(const sk_node *node, const sk_member_health *member)
{
    bool is_in_reach = member == node->health.list || member->on_our_side;
    bool agrees = member->vitals.site.version == sk_connectors_version(system_keys(node));
    return is_in_reach && agrees ? member->vitals.site : (sk_site_vitals){0};
}

static sk_site_vitals gather(const sk_node *node)
{
    sk_site_vitals all = {0};
    for (size_t i = 0; i < node->health.count; i++) {
        sk_site_vitals one = sk_connectors_at(node, &node->health.list[i]);
        all.holding |= one.holding;
        all.working |= one.working;
        all.failing |= one.failing;
        all.fresh |= one.fresh;
        all.no_ca |= one.no_ca;
        all.found |= one.found;
    }
    return all;
}

uint64_t sk_connectors_working(const sk_node *node)
{
    return gather(node).working;
}

bool sk_connectors_found_successor(const sk_node *node)
{
    return gather(node).found & SK_FOUND_SUCCESSOR;
}

bool sk_connectors_found_rival(const sk_node *node)
{
    return gather(node).found & SK_FOUND_RIVAL;
}

static bool sends_uplink(sk_slice definition, sk_slice uplink)
{
    if (!sk_text_is_among(sk_connectors_field(definition, "kind"), "notify"))
        return sk_slice_equal(sk_connectors_field(definition, "uplink-name"), uplink);
    sk_slice prefix = sk_connectors_field(definition, "notify-prefix");
    if (!sk_text_begins(uplink, prefix)) return false;
    uplink = sk_text_after(uplink, prefix.size);
    return sk_text_take(&uplink, "notify:") && sk_slice_equal(sk_connectors_field(definition, "name"), uplink);
}

uint64_t sk_connectors_stalled(const sk_node *node)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        if (node->spaces.list[i]->status.remote) return 0; // its uplinks are not known here
    }
    sk_slice all[SK_CONNECTORS_MAX];
    size_t count = sk_connectors_get(system_keys(node), all), at = 0;
    uint64_t set = 0;
    sk_buffer names = {0};
    sk_uplinks_append_stalled(&node->engines, &names);
    for (sk_slice rest = sk_buffer_slice(&names), name; at < count && sk_text_next_word(&rest, &name);) {
        for (at = 0; at < count && !sends_uplink(all[at], name);) at++;
        set = at < count ? set | UINT64_C(1) << at : 0;
    }
    sk_buffer_deinit(&names);
    return set;
}

// ---- connector/NAME and address/NAME ----

// It may well work there, and the member's own alarm is the cause.
static bool is_pinned_to_absent(const connector_judgement *self, sk_slice definition)
{
    int64_t id;
    if (!sk_number_parse(sk_connectors_field(definition, "node"), &id) || id < 1 || id > SK_NODE_ID_MAX) return false;
    const sk_member_health *member = sk_health_member(&self->node->health, (sk_node_id)id);
    return member && member != self->node->health.list && !member->on_our_side && !member->leaving;
}

static const char *why_not_working(const connector_judgement *self, sk_slice definition, uint64_t bit)
{
    if ((self->site.holding | self->site.failing) & bit) return "does not work: skein connector list says why";
    if (self->broken != SK_PROMISE_BROKEN)
        return "works on no machine of this release, and older ones do not tell: see skein connector list";
    if (sk_connectors_field(definition, "node").size || sk_connectors_field(definition, "on").size)
        return "runs nowhere: no machine that fits its --on or --node runs it; see skein connector show";
    return "runs nowhere: see skein connector list";
}

static void judge_connector(const connector_judgement *self, sk_slice definition, uint64_t bit)
{
    sk_slice given = sk_connectors_field(definition, "name");
    bool is_address = sk_text_is_among(sk_connectors_field(definition, "kind"), "address");
    const char *own = PRINT("%.*s", (int)given.size, (const char *)given.data);
    const char *name = PRINT("%s/%s", is_address ? "address" : "connector", own);
    const char *subject = PRINT("The %s %s", is_address ? "virtual IP" : "connector", own);
    // One that connects and fails in turn must not escape the alarm.
    if (self->site.working & self->stalled & bit)
        add(self, self->broken, name, PRINT("%s does not work", subject),
            PRINT("%s has delivered nothing for a minute: see skein connector list", subject));
    else if (self->site.working & bit)
        add(self, SK_PROMISE_KEPT, name, "",
            PRINT("%s %s", subject, is_address ? "is on one member, and no stranger answers for it" : "works"));
    else if (is_pinned_to_absent(self, definition))
        add(self, SK_PROMISE_NOTED, name, PRINT("%s cannot be judged", subject),
            PRINT("%s belongs to a machine that is out of reach", subject));
    else
        add(self, self->broken, name, PRINT("%s does not work", subject),
            PRINT("%s %s", subject, why_not_working(self, definition, bit)));
}

// ---- backup ----

static void judge_backup(const connector_judgement *self)
{
    uint64_t fresh = self->site.fresh & self->backups;
    if (fresh & ~self->site.no_ca) add(self, SK_PROMISE_KEPT, "backup", "", "The newest backup is fresh");
    else if (fresh && self->waived & SK_WAIVED_BACKUP)
        add(self, SK_PROMISE_WAIVED, "backup", "",
            "The newest backup is fresh but lacks the certificate authority, and its owner knows");
    else if (fresh)
        add(self, SK_PROMISE_NOTED, "backup", "Backups lack the certificate authority",
            "A restore would lock out all devices with TLS: repeat skein connector add with --replace, or keep a copy "
            "of ca.key elsewhere and say skein promise waive backup");
    else if (self->site.working & self->backups)
        add(self, SK_PROMISE_NOTED, "backup", "A backup is being made",
            "There is no fresh backup yet; one is under way");
    else if (self->backups)
        add(self, self->broken, "backup", "There is no fresh backup",
            "No complete backup is known that is younger than one and a half periods: see skein connector list");
    else if (self->waived & SK_WAIVED_BACKUP)
        add(self, SK_PROMISE_WAIVED, "backup", "", "The site makes no backups, and its owner knows");
    else
        add_lack(self, "backup", "No backup yet",
                 "The site makes no backups: see skein connector add NAME backup, or say skein promise waive backup");
}

// The site does not retire on this evidence: a file cannot say that the successor still runs.
static void judge_other_site(const connector_judgement *self)
{
    if (self->node->env.level < SK_LEVEL_6) return;
    if (self->site.found & SK_FOUND_SUCCESSOR)
        add(self, SK_PROMISE_BROKEN, SK_ALARM_REPLACED, "Old machines run again",
            PRINT("Node %u (%s) is of an old site, which a restore or a recovery has replaced. It may take the new "
                  "site's devices and readings: switch the old machines off",
                  self->node->env.identity.node, self->node->env.config.client_address));
    else if (self->site.found & SK_FOUND_RIVAL)
        add(self, SK_PROMISE_BROKEN, SK_ALARM_ADDRESS_TAKEN, "Another site has the virtual IP",
            PRINT("Devices reach another site, and not that of node %u (%s). If old machines run again, switch them "
                  "off. skein connector list names the other host",
                  self->node->env.identity.node, self->node->env.config.client_address));
}

// ---- delivery ----

static sk_slice flag_of(sk_slice definition, const char *name, const char *otherwise)
{
    sk_slice given = sk_connectors_field(definition, name);
    return given.size ? given : sk_slice_text(otherwise);
}

static receiver read_receiver(sk_slice definition, uint64_t bit)
{
    receiver one = {.bit = bit,
                    .stream = flag_of(definition, "--stream", "alarms"),
                    .rules = flag_of(definition, "--rules", "*"),
                    .severity = SK_SEVERITY_CRITICAL,
                    .is_escalation = !sk_text_is_among(flag_of(definition, "--reminders", "0"), "0")};
    sk_slice least = flag_of(definition, "--severity", "info");
    while (one.severity > SK_SEVERITY_INFO && !sk_slice_equal_nocase(least, sk_rule_severity_name(one.severity)))
        one.severity--;
    return one;
}

// The connectors that are sent its alarms.
static uint64_t receivers_of(const connector_judgement *self, const sk_space *space, const sk_rule *rule,
                             sk_buffer *scratch)
{
    sk_slice prefix = sk_buffer_slice(&space->prefix);
    uint64_t set = 0;
    sk_buffer_set(scratch, prefix);
    sk_buffer_append_slice(scratch, rule->name);
    for (const receiver *one = self->receivers; one < self->receivers + self->receiver_count; one++) {
        if (sk_text_begins(one->stream, prefix) &&
            sk_slice_equal(sk_text_after(one->stream, prefix.size), rule->texts[SK_RULE_TO]) &&
            rule->severity >= one->severity && (!one->is_escalation || rule->remind_ms) &&
            sk_glob_match(one->rules, sk_buffer_slice(scratch), false))
            set |= one->bit;
    }
    return set;
}

// More alarms than these would keep the other news of the rule `health` waiting.
enum { UNHEARD_ROWS_MAX = 16 };

typedef struct unheard_rule {
    uint64_t id;
    const char *name; // with its space's prefix
} unheard_rule;

typedef struct hearing {
    size_t unheard, cut_off;                   // rules without any receiver, and without one that works
    const char *first_unheard, *first_cut_off; // their names
    bool has_health, health_fails, health_is_heard;
    unheard_rule gravest[UNHEARD_ROWS_MAX]; // the critical ones of `unheard`, the newest first
    size_t gravest_count;
} hearing;

static void rank_unheard(const connector_judgement *self, const sk_space *space, const sk_rule *rule, hearing *out)
{
    size_t at = out->gravest_count;
    while (at && rule->id > out->gravest[at - 1].id) at--;
    if (at == UNHEARD_ROWS_MAX) return;
    if (out->gravest_count < UNHEARD_ROWS_MAX) out->gravest_count++;
    memmove(out->gravest + at + 1, out->gravest + at, (out->gravest_count - at - 1) * sizeof *out->gravest);
    const char *prefix = space->prefix.size ? (const char *)space->prefix.data : "";
    out->gravest[at] = (unheard_rule){rule->id, PRINT("%.*s%.*s", (int)space->prefix.size, prefix, (int)rule->name.size,
                                                      (const char *)rule->name.data)};
}

static void add_rule(const connector_judgement *self, const sk_space *space, const sk_rule *rule, uint64_t set,
                     hearing *out)
{
    if (rule->watches == SK_RULE_HEALTH) {
        bool fails = sk_rule_is_failing(sk_keyspace_of(space->machine), rule);
        out->health_fails |= fails;
        out->has_health |= !fails;
        out->health_is_heard |= !fails && (set & (self->site.working | self->vouched));
    }
    if ((set & self->site.working) || (rule->severity < SK_SEVERITY_WARNING && rule->watches != SK_RULE_HEALTH)) return;
    if (!set && rule->severity == SK_SEVERITY_CRITICAL) rank_unheard(self, space, rule, out);
    if ((set ? out->cut_off++ : out->unheard++) != 0) return;
    *(set ? &out->first_cut_off : &out->first_unheard) =
        PRINT("%.*s", (int)rule->name.size, (const char *)rule->name.data);
}

static hearing hear_rules(const connector_judgement *self)
{
    const sk_spaces *spaces = &self->node->spaces;
    hearing found = {0};
    sk_buffer scratch = {0};
    sk_rule rule;
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        for (size_t k = 0; keyspace && sk_rule_at(keyspace, k, &rule); k++) {
            if (rule.severity && !rule.paused)
                add_rule(self, space, &rule, receivers_of(self, space, &rule, &scratch), &found);
        }
    }
    sk_buffer_deinit(&scratch);
    return found;
}

static const char *rules_named(const connector_judgement *self, const char *first, size_t count)
{
    return count > 1 ? PRINT("the rule %s and %zu more", first, count - 1) : PRINT("the rule %s", first);
}

// Below level 5 the heartbeat vouches for no more than it did in the older release.
static void judge_heartbeat(const connector_judgement *self, const hearing *found)
{
    sk_promises *list = self->list;
    list->health_is_heard = found->health_is_heard;
    list->health_fails = found->health_fails && !found->has_health;
    if (list->health_fails) list->no_health = "the rule health fails";
    else if (self->broken != SK_PROMISE_BROKEN || (self->waived & SK_WAIVED_DELIVERY)) list->no_health = NULL;
    else if (!found->has_health) list->no_health = "no rule on health runs";
    else if (!found->health_is_heard) list->no_health = "no receiver that works hears of the rule health";
}

// The alarm `delivery` may have been acknowledged for another rule, so each critical one has a row of its own too.
// Rows for warnings would be a heap of alarms on every site whose only receiver has --severity critical.
static void add_unheard(const connector_judgement *self, const hearing *found, const char *title)
{
    add(self, self->broken, "delivery", title,
        PRINT("No receiver hears of %s: see their --rules, --severity and --stream, or say skein promise waive "
              "delivery",
              rules_named(self, found->first_unheard, found->unheard)));
    if (self->node->env.level < SK_LEVEL_6) return;
    for (const unheard_rule *one = found->gravest; one < found->gravest + found->gravest_count; one++)
        add(self, SK_PROMISE_BROKEN, PRINT("delivery/%s", one->name), title,
            PRINT("The critical alarms of the rule %s reach nobody", one->name));
}

static void judge_delivery(const connector_judgement *self)
{
    static const char name[] = "delivery", title[] = "Some alarms reach nobody";
    hearing found = hear_rules(self);
    judge_heartbeat(self, &found);
    bool is_complete = self->receiver_count && found.has_health && !found.unheard;
    bool is_waived = !is_complete && (self->waived & SK_WAIVED_DELIVERY);
    if (found.unheard && self->receiver_count && !is_waived) add_unheard(self, &found, title);
    else if (found.cut_off) // the connector's own row is the alarm
        add(self, SK_PROMISE_NOTED, name, title,
            PRINT("No receiver of %s works: see skein connector list",
                  rules_named(self, found.first_cut_off, found.cut_off)));
    else if (is_waived) add(self, SK_PROMISE_WAIVED, name, "", "Not all alarms are sent, and the site's owner knows");
    else if (!self->receiver_count)
        add_lack(self, name, "Alarms reach nobody yet",
                 "Alarms are sent to nobody: see skein connector add NAME notify, or say skein promise waive delivery");
    else if (!found.has_health)
        add(self, SK_PROMISE_NOTED, name, "Nobody is told of the site's health",
            "No rule on health runs, so nobody is told of a broken promise, and heartbeats stop: see skein rule add "
            "health --health");
    else add(self, SK_PROMISE_KEPT, name, "", "The alarms of every rule reach somebody");
}

void sk_promises_judge_connectors(const sk_node *node, uint64_t vouched, uint64_t stalled, sk_promises *list)
{
    const sk_space_record *home = sk_catalogue_by_id(&node->spaces.cache.known, SK_SPACE_DEFAULT);
    connector_judgement self = {.node = node,
                                .list = list,
                                .broken = node->env.level >= SK_LEVEL_5 ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED,
                                .waived = home ? sk_space_options_waived(home->options) : 0,
                                .site = gather(node),
                                .vouched = vouched,
                                .stalled = stalled};
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t i = 0, count = sk_connectors_get(system_keys(node), all); i < count; i++) {
        uint64_t bit = UINT64_C(1) << i;
        sk_slice kind = sk_connectors_field(all[i], "kind");
        judge_connector(&self, all[i], bit);
        if (sk_text_is_among(kind, "backup")) self.backups |= bit;
        if (sk_text_is_among(kind, "notify")) self.receivers[self.receiver_count++] = read_receiver(all[i], bit);
    }
    judge_backup(&self);
    judge_other_site(&self);
    judge_delivery(&self);
}
