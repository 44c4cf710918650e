#include "server/report/promises.h"

#include <inttypes.h>
#include "base/calendar.h"
#include "node/cluster/voters.h"
#include "node/members/handshake.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "server/report/outage.h"
#include "server/report/promise_bypassed.h"
#include "server/report/promise_connectors.h"
#include "server/report/promise_copies.h"
#include "server/report/promise_memory.h"
#include "server/report/promise_orders.h"
#include "server/report/promise_overwritten.h"
#include "server/report/promise_probes.h"
#include "server/report/promise_programs.h"
#include "server/report/promise_refused.h"
#include "server/report/promise_spaces.h"
#include "server/report/promise_standing.h"
#include "server/report/shares.h"
#include "server/report/trouble.h"
#include "server/report/user_certificates.h"
#include "site/broker/node/link_status.h"
#include "site/broker/state/link_loss.h"
#include "site/registry/state/table.h"
#include "site/rules/state/alarm.h"

#define BIT SK_TROUBLE_BIT

// Every node that has a copy of the space tells of these, and they are one row.
static const uint64_t shared = BIT(history_filling) | BIT(history_full) | BIT(history_losing) | BIT(clocks_differ) |
                               BIT(space_full) | BIT(mqtt_dropping) | BIT(link_failing) | BIT(link_zoneless) |
                               BIT(link_commas) | BIT(link_hidden) | BIT(rule_failing) | BIT(uplink_stalled) |
                               BIT(uplink_losing) | BIT(rollout_stopped) | BIT(history_dropping) | BIT(over_share) |
                               BIT(two_sites) | BIT(clock_behind) | BIT(retired_ahead) | BIT(node_twice);
// These follow from a member that is down.
static const uint64_t implied = BIT(voter_absent) | BIT(peer_behind) | BIT(no_majority);
// The promises `store` and `certificates` tell of these.
static const uint64_t covered = BIT(space_full) | BIT(history_full) | BIT(certificate_expiring);

typedef struct judgement {
    sk_node *node;
    sk_promises *list;
    bool is_new;      // the level is 5 or more
    uint64_t present; // the troubles of all members that are in reach
    bool has_absent;
    bool has_stopped_space; // one takes no writes
} judgement;

#define PRINT(...) sk_promises_print(self->list, __VA_ARGS__)

static void add(const judgement *self, enum sk_promise_state state, const char *name, const char *title,
                const char *text)
{
    sk_promises_add(self->list, (sk_promise){state, name, title, text});
}

static enum sk_promise_state broken_if_new(const judgement *self)
{
    return self->is_new ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED; // P3
}

static bool is_absent(const judgement *self, const sk_member_health *member)
{
    return member != self->node->health.list && !member->on_our_side;
}

// Those of a member that is down are its last known ones: being down has not mended them.
static uint64_t troubles_of(const judgement *self, const sk_member_health *member)
{
    return member == self->node->health.list ? self->node->troubles.now : member->vitals.troubles;
}

// ---- store ----

static const char *why_no_writes(const judgement *self, size_t index)
{
    sk_buffer why = {0};
    const char *text = sk_space_stores(self->node, index, &why) ? NULL : PRINT("%.*s", (int)why.size, (char *)why.data);
    sk_buffer_deinit(&why);
    return text;
}

static bool leaders_disk_fails(const judgement *self, const sk_space *space)
{
    const sk_vitals *leader = sk_health_vitals(&self->node->health, space->status.leader);
    return leader && leader->disk_fails;
}

// An idle space keeps a leader whose disk has failed. Its next write commits on the other disks, and ends that office.
static bool outlasts_leaders_disk(const judgement *self, const sk_space *space)
{
    return leaders_disk_fails(self, space) && !self->list->no_writes && space->protocol->configuration &&
           !sk_voters_disks_prevent_commit(&self->node->health, space);
}

// A space without a leader takes writes on every node that runs.
static void judge_other_spaces(judgement *self)
{
    for (size_t i = 0; i < self->node->spaces.count; i++) {
        const sk_space *space = self->node->spaces.list[i];
        if (i == SK_SPACE_DEFAULT || space->closing || space->protocol->refuses.leader) continue;
        const char *why = sk_facts_of_space(self->node, i, false).outsider ? NULL : why_no_writes(self, i);
        if (!why || outlasts_leaders_disk(self, space)) continue;
        self->has_stopped_space = true;
        add(self, broken_if_new(self), PRINT(SK_ALARM_STORE "/%s", space->name),
            PRINT("The space %s takes no writes", space->name),
            PRINT("The space %s takes no writes: %s. See skein status", space->name, why));
    }
}

static void judge_store(judgement *self)
{
    sk_promises *list = self->list;
    list->no_writes = why_no_writes(self, SK_SPACE_DEFAULT);
    if (self->present & BIT(history_full)) list->no_room = sk_trouble_message(SK_TROUBLE_history_full);
    if (self->present & BIT(space_full)) list->no_room = sk_trouble_message(SK_TROUBLE_space_full);
    if (list->no_writes)
        add(self, broken_if_new(self), SK_ALARM_STORE, "Readings cannot be stored",
            PRINT("Node %u cannot store readings, and alarms may be missed: %s", self->node->env.identity.node,
                  list->no_writes));
    else if (list->no_room)
        add(self, broken_if_new(self), SK_ALARM_STORE, "There is no room for readings",
            PRINT("The site has no room for readings: %s", list->no_room));
    else add(self, SK_PROMISE_KEPT, SK_ALARM_STORE, "", "Readings can be stored, and there is room for them");
    if (list->no_writes) self->has_stopped_space = true;
    else judge_other_spaces(self);
}

// Nothing can mend a loss, so its alarm ends after an hour.
static void judge_loss(const judgement *self)
{
    const sk_node *node = self->node;
    char date[SK_MINUTE_TEXT_SIZE];
    if (!node->engines.loss || node->env.now >= node->env.started + 3600 * SK_S) return;
    bool has_begin = node->engines.loss == SK_LOST_END_OF_LOG && node->gap.last_write_ms;
    self->list->loss =
        PRINT("Node %u started with a damaged file, and no other machine could refill it. Readings, rules and other "
              "writes %s may be lost, and removed devices may be back: see 'A damaged card' in "
              "docs/manual/recovery.md",
              node->env.identity.node,
              has_begin ? PRINT("since %s UTC", sk_date_minute_text(node->gap.last_write_ms, date)) : "of any age");
    add(self, broken_if_new(self), "loss", "Stored data may be lost", self->list->loss);
}

// ---- time ----

// The alarm lasts for an hour, since the readings may lie years ahead. Answers about them have a note for good.
static bool judge_readings_ahead(const judgement *self, const sk_keyspace *keyspace)
{
    const uint64_t told_for_ms = 60 * 60 * 1000;
    char from[SK_MINUTE_TEXT_SIZE], until[SK_MINUTE_TEXT_SIZE];
    sk_outage latest = sk_outage_latest(keyspace);
    sk_time_period ahead;
    if (latest.step_ms > -SK_LEAP_MIN_MS || sk_wall_look(&self->node->members).now_ms > latest.now_ms + told_for_ms ||
        !sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_AHEAD, latest.now_ms + SK_LEAP_MIN_MS, &ahead) ||
        ahead.from_ms > latest.now_ms - (uint64_t)latest.step_ms || ahead.to_ms < ahead.from_ms + SK_STEP_MIN_MS)
        return false;
    uint64_t end_ms = ahead.to_ms + 60 * 1000; // the text drops the seconds, and the owner deletes by it
    add(self, SK_PROMISE_BROKEN, "time", "The site's date was ahead",
        PRINT("The site's date was ahead, and the readings of that time still lie between %s and %s UTC. New ones will "
              "land among them, and rules may read both: see 'A wrong date' in docs/manual/network.md",
              sk_date_minute_text(ahead.from_ms, from), sk_date_minute_text(end_ms, until)));
    return true;
}

static void judge_time(const judgement *self)
{
    const sk_keyspace *keyspace = self->node->broker.keyspace;
    char date[SK_MINUTE_TEXT_SIZE];
    for (size_t i = SK_SPACE_DEFAULT; keyspace && sk_site_time_is_sure(keyspace) && i < self->node->spaces.count; i++) {
        const sk_keyspace *one = sk_keyspace_of(self->node->spaces.list[i]->machine);
        if (one && judge_readings_ahead(self, one)) return;
    }
    if (!keyspace || sk_site_time_is_sure(keyspace)) return;
    add(self, SK_PROMISE_BROKEN, "time", "The site was off, and its time is a guess",
        PRINT("The site was off for an unknown time after %s UTC, and no time server has set its clocks since. "
              "Readings get guessed times: see sudo skein time",
              sk_date_minute_text(sk_outage_latest(keyspace).dark.from_ms, date)));
}

// ---- node/N ----

static const char *remedy_for_absence(const judgement *self, sk_node_id id)
{
    const sk_members *members = &self->node->members;
    const sk_member_record *member = sk_member_table_find(&members->table, id);
    if (self->node->troubles.address_lost || sk_members_is_retired(members)) return ""; // which have their own
    const sk_peer *peer = sk_members_peer(&self->node->members, id);
    if (sk_handshake_node_with_old_program(peer) == id) return ". Its program is too old for this site: upgrade it";
    sk_node_id image = sk_handshake_outdated_node(peer);
    if (!sk_members_reach_majority(members) && image)
        return PRINT(". Node %u runs on an old image of its card. Switch it off, and if no other machine returns, run "
                     "on node %u: "
                     "sudo skein-setup --recover",
                     image, image == id ? self->node->env.identity.node : id);
    if (!sk_members_reach_majority(members) && sk_troubles_is_unfounded(self->node))
        return ". Start it, or check its network. A new cluster begins once all its nodes have been up together";
    if (!sk_members_reach_majority(members))
        return ". Check its power and network. If most machines are dead for good, run on one that lives: sudo "
               "skein-setup --recover";
    // The witness makes a majority, but elects nobody, so no member can be replaced.
    for (size_t i = SK_SPACE_SYSTEM; i <= SK_SPACE_DEFAULT; i++) {
        const sk_space *space = self->node->spaces.list[i];
        if (!space->status.leader && sk_voter_is_missed(&self->node->health, space, id))
            return ". Only it has the latest writes. If it is dead for good, give them up: sudo skein-setup --recover "
                   "--force";
    }
    if (member && member->state == SK_STATE_JOINING)
        return PRINT(". It has not finished joining. To give it up: sudo skein member remove %u", id);
    return PRINT(". Check its power and network. If it is dead for good: sudo skein member replace %u", id);
}

static void add_absence(const judgement *self, sk_node_id id)
{
    const sk_peer *peer = sk_members_peer(&self->node->members, id);
    const char *address = peer && peer->client_address[0] ? PRINT(" (%s)", peer->client_address) : "";
    add(self, SK_PROMISE_BROKEN, PRINT("node/%u", id), PRINT("Node %u is out of reach", id),
        PRINT("Node %u%s is down or cut off%s", id, address, remedy_for_absence(self, id)));
}

static void add_troubles(const judgement *self, const sk_member_health *member, uint64_t bits)
{
    if (bits & BIT(refilling)) bits &= ~BIT(no_majority); // its text advises a recovery on that very node
    for (enum sk_trouble i = 0; i < SK_TROUBLE_COUNT; i++) {
        char risk[SK_RISK_TEXT_MAX], room[SK_TROUBLE_TEXT_MAX];
        if (!(bits >> i & 1)) continue;
        bool has_cause = i == SK_TROUBLE_at_risk && member->vitals.risk.cause;
        add(self, implied >> i & 1 ? SK_PROMISE_NOTED : SK_PROMISE_BROKEN,
            PRINT("node/%u/%s", member->id, sk_trouble_name(i)), PRINT("Node %u needs attention", member->id),
            PRINT("Node %u: %s%s%s", member->id, has_cause ? sk_risk_text(member->vitals.risk, risk) : "",
                  has_cause ? "; " : "", sk_trouble_message_of(self->node, &member->vitals, i, room)));
    }
}

// The site is built to live with these, so they wake nobody.
static void add_weaknesses(const judgement *self, const sk_member_health *member)
{
    const sk_vitals *vitals = &member->vitals;
    if (vitals->level != SK_ENERGY_NORMAL)
        add(self, SK_PROMISE_NOTED, PRINT("node/%u/battery", member->id),
            PRINT("Node %u is low on battery", member->id), PRINT("Node %u is low on battery", member->id));
    for (size_t i = 0; i < vitals->unheard_count; i++) {
        const sk_member_health *other = sk_health_member(&self->node->health, vitals->unheard[i]);
        if (!other || other->leaving || is_absent(self, other)) continue;
        add(self, SK_PROMISE_NOTED, PRINT("node/%u/link", member->id), "A link is down",
            PRINT("Node %u does not hear node %u: see skein status", member->id, other->id));
        return;
    }
}

// `working` has the connectors that work on some machine.
static void judge_member(const judgement *self, const sk_member_health *member, uint64_t working)
{
    size_t before = self->list->rows.count;
    uint64_t bits = troubles_of(self, member) & ~shared;
    if (self->has_absent) bits &= ~implied;
    if (self->is_new) bits &= ~covered;
    // A connector that works nowhere has a row of its own, whichever machine tried last.
    if (self->is_new && (is_absent(self, member) || !(member->vitals.site.failing & working)))
        bits &= ~BIT(connector_failing);
    if (is_absent(self, member)) add_absence(self, member->id);
    else add_weaknesses(self, member);
    add_troubles(self, member, bits);
    if (member != self->node->health.list && self->node->env.level < SK_LEVEL_4 && !is_absent(self, member))
        add(self, SK_PROMISE_NOTED, PRINT("node/%u", member->id), PRINT("Node %u cannot be judged", member->id),
            PRINT("Node %u tells the others of no trouble below level 4: see NODE LEVEL RAISE", member->id));
    if (self->list->rows.count != before) return;
    // Every restart has this, so it wakes nobody. Without vitals since its link came up, it may have just started.
    // While a space has no leader, all wait for one, and the row of that space says so.
    if ((member->vitals.catching_up || !member->known) && !self->has_stopped_space)
        add(self, SK_PROMISE_NOTED, PRINT("node/%u", member->id), PRINT("Node %u is catching up", member->id),
            PRINT("Node %u is catching up with the site: wait for that before you stop another node", member->id));
    else
        add(self, SK_PROMISE_KEPT, PRINT("node/%u", member->id), "",
            PRINT("Node %u is present and without trouble", member->id));
}

// ---- What the members share ----

// A rule that is paused watches nothing. A pause has no end, and is easily forgotten. True: a rule fails.
static bool judge_rules(const judgement *self)
{
    const sk_spaces *spaces = &self->node->spaces;
    bool any_fails = false;
    sk_rule rule;
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        for (size_t k = 0; keyspace && sk_rule_at(keyspace, k, &rule); k++) {
            bool fails = sk_rule_is_failing(keyspace, &rule);
            if (!fails && !(rule.paused && rule.severity)) continue;
            any_fails |= fails;
            const char *name = PRINT("%.*s", (int)rule.name.size, (const char *)rule.name.data);
            const char *promise = PRINT("rule/%s/%s", space->name, name);
            if (fails)
                add(self, SK_PROMISE_BROKEN, promise, PRINT("The rule %s fails", name),
                    PRINT("The rule %s of the space %s fails: skein rule show has its error", name, space->name));
            else
                add(self, self->node->env.level >= SK_LEVEL_6 ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED, promise,
                    PRINT("The rule %s is paused", name),
                    PRINT("The rule %s of the space %s is paused, and raises no alarms: see skein call RULE RESUME",
                          name, space->name));
        }
    }
    return any_fails;
}

static void judge_shared(const judgement *self)
{
    uint64_t bits = self->present & shared & ~(self->is_new ? covered : 0);
    if (judge_rules(self)) bits &= ~BIT(rule_failing);
    // Each account has an alarm of its own, which names it (health_alarms.h).
    if (sk_shares_next_excess(self->node, &(sk_excess_walk){0})) {
        bits &= ~BIT(over_share);
        add(self, SK_PROMISE_NOTED, sk_trouble_name(SK_TROUBLE_over_share), "A device takes more than its share",
            PRINT("The site: %s", sk_trouble_message(SK_TROUBLE_over_share)));
    }
    if (sk_links_lose_readings(&self->node->broker, SK_LINK_OVERFLOW))
        add(self, self->node->env.level >= SK_LEVEL_6 ? SK_PROMISE_BROKEN : SK_PROMISE_NOTED, "link_overflow",
            "A message has too many readings",
            "A message had more than 256 numbers, and the rest were not stored: skein link show names its topic. "
            "Split it, or choose its fields with FIELD or SKIP");
    if (self->node->env.level >= SK_LEVEL_6 && sk_links_were_refused(&self->node->broker))
        add(self, SK_PROMISE_BROKEN, "link_refused", "Readings were not stored",
            "A message of the last hour was acknowledged, but could not be stored: skein link show names its topic and "
            "the reason. If it was too old, check its device's clock, or import the readings from a file");
    // One garbled message must wake nobody. A rule notices when readings stop, and promise_bypassed.h if a value holds on.
    if (sk_links_lose_readings(&self->node->broker, SK_LINK_BROKEN_JSON))
        add(self, SK_PROMISE_NOTED, "link_json", "A device has sent broken JSON",
            "A message of the last hour had broken JSON, and its readings were not stored: skein link show names its "
            "topic");
    for (enum sk_trouble i = 0; i < SK_TROUBLE_COUNT; i++) {
        if (bits >> i & 1)
            add(self, SK_PROMISE_BROKEN, sk_trouble_name(i), "The site needs attention",
                PRINT("The site: %s", sk_trouble_message(i)));
    }
}

// ---- certificates ----

// True: one ends soon.
static bool judge_user_certificates(const judgement *self, uint64_t now_ms)
{
    const sk_user_table *table = &self->node->users.table;
    const sk_user *first = NULL;
    uint64_t first_ms = UINT64_MAX;
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++) {
        uint64_t end_ms = table->users[i].on ? sk_user_certificate_ending(self->node, table->users[i].id, now_ms) : 0;
        count += end_ms != 0;
        if (!end_ms || end_ms >= first_ms) continue;
        first = &table->users[i];
        first_ms = end_ms;
    }
    if (!first) return false;
    char date[SK_MINUTE_TEXT_SIZE];
    add(self, SK_PROMISE_BROKEN, "certificates/users",
        first_ms > now_ms ? "A user's certificate ends soon" : "A user's certificate has ended",
        PRINT("A certificate of the user %s %s at %s UTC%s: issue a new one with skein pki client, and log in with it",
              first->name, first_ms > now_ms ? "ends" : "ended", sk_date_minute_text(first_ms, date),
              count > 1 ? PRINT(", as the first of %zu users", count) : ""));
    return true;
}

static void judge_certificates(const judgement *self)
{
    const sk_health *health = &self->node->health;
    const sk_keyspace *keyspace = self->node->broker.keyspace;
    uint64_t now_ms = sk_wall_look(&self->node->members).now_ms, first_ms = 0;
    uint64_t devices = keyspace ? sk_devices_expiring(keyspace, now_ms + SK_CERTIFICATE_NOTICE_MS, &first_ms) : 0;
    char date[SK_MINUTE_TEXT_SIZE];
    sk_node_id lowest = 0;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        if (!one->leaving && (troubles_of(self, one) & BIT(certificate_expiring)) && (!lowest || one->id < lowest))
            lowest = one->id;
    }
    if (lowest)
        add(self, broken_if_new(self), "certificates", "A certificate ends soon",
            PRINT("Node %u: %s", lowest, sk_trouble_message(SK_TROUBLE_certificate_expiring)));
    if (devices)
        add(self, broken_if_new(self), "certificates/devices",
            first_ms > now_ms ? "A device's certificate ends soon" : "A device's certificate has ended",
            PRINT("%" PRIu64 " device%s a certificate that is not valid for another 30 days; the first %s at %s UTC: "
                  "see skein device list expiring 30",
                  devices, devices == 1 ? " has" : "s have", first_ms > now_ms ? "ends" : "ended",
                  sk_date_minute_text(first_ms, date)));
    if (!judge_user_certificates(self, now_ms) && !lowest && !devices)
        add(self, SK_PROMISE_KEPT, "certificates", "", "No certificate ends within 30 days");
}

void sk_promises_judge(sk_node *node, uint64_t vouched, sk_promises *out)
{
    const sk_health *health = &node->health;
    judgement self = {.node = node, .list = out, .is_new = node->env.level >= SK_LEVEL_5};
    sk_promises_init(out);
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        if (!one->leaving && is_absent(&self, one)) self.has_absent = true;
        else if (!one->leaving) self.present |= troubles_of(&self, one);
    }
    judge_store(&self);
    judge_loss(&self);
    judge_time(&self);
    uint64_t working = sk_connectors_working(node);
    for (size_t i = 0; i < node->members.count; i++) {
        const sk_member_health *member = sk_health_member(health, node->members.list[i].id);
        if (member && !member->leaving) judge_member(&self, member, working);
    }
    uint64_t stalled = self.is_new && (self.present & BIT(uplink_stalled)) ? sk_connectors_stalled(node) : 0;
    if (stalled) self.present &= ~BIT(uplink_stalled); // the rows of these connectors tell of it
    judge_shared(&self);
    sk_promises_judge_connectors(node, vouched, stalled, out);
    sk_promises_judge_orders(node->broker.keyspace, broken_if_new(&self), out);
    sk_promises_judge_programs(node, out);
    sk_promises_judge_memory(node, out);
    sk_promises_judge_spaces(node, out);
    sk_promises_judge_standing(node, out);
    sk_promises_judge_copies(node, out);
    sk_promises_judge_overwritten(node, out);
    sk_promises_judge_probes(node, out);
    sk_promises_judge_refused(node, out);
    sk_promises_judge_bypassed(node, out);
    judge_certificates(&self);
}
