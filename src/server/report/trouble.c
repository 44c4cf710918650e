#include "server/report/trouble.h"

#include <inttypes.h>
#include <stdio.h>
#include "node/client/spare.h"
#include "server/report/shares.h"
#include "site/broker/node/link_status.h"
#include "server/command/runner.h"
#include "server/report/fullness.h"
#include "server/report/history.h"
#include "server/report/memory_use.h"
#include "site/uplinks/node/status.h"
#include "node/engine/byzantine.h"
#include "node/engine/risk.h"
#include "node/engine/durability.h"
#include "node/engine/snapshot_job.h"
#include "node/engine/transfer.h"
#include "node/env/audit_sink.h"
#include "node/history/history.h"
#include "node/members/wall.h"
#include "node/space/timekeeper.h"
#include "protocol/mining.h"
#include "redis/keyspace/history.h"
#include "site/series/state/drop_oldest.h"

static const sk_ns look_pause = 1 * SK_S, descriptors_shown = 60 * SK_S;
static const sk_ns start_patience = 5 * SK_S;   // for nodes that start together
static const sk_ns primary_patience = 5 * SK_S; // for a failover
// A refused machine dials every few seconds. The link of one that has died lasts for a while beside its successor.
static const sk_ns twin_pause_max = 15 * SK_S, twin_patience = 20 * SK_S;

static const struct {
    const char *name, *text;
} table[] = {
#define X(name, text) {#name, text},
    SK_TROUBLES(X)
#undef X
};

static bool disk_hangs(const sk_node *node)
{
    return sk_wal_busy(node->engines.wal) && node->env.now >= node->troubles.disk_since + SK_DISK_PATIENCE;
}

static bool any_space(const sk_node *node, bool (*is)(const sk_space *space))
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        if (!node->spaces.list[i]->closing && is(node->spaces.list[i])) return true;
    }
    return false;
}

static bool is_recovering(const sk_space *space)
{
    return space->status.recovering;
}

static bool is_disputed(const sk_space *space)
{
    sk_mining_facts facts;
    if (!space->protocol->mining) return false;
    space->protocol->mining->facts(space->replica, &facts);
    return facts.disputed_by != 0;
}

static bool lacks_signing_key(const sk_space *space)
{
    return sk_byzantine_lacks_key(sk_engine_of(space));
}

static bool lacks_snapshot(const sk_space *space)
{
    return sk_snapshot_job_is_failing(sk_engine_of(space)) || sk_transfer_is_failing(sk_engine_of(space));
}

bool sk_troubles_snapshot_fails(const sk_node *node)
{
    return any_space(node, lacks_snapshot);
}

static bool keeps_log(const sk_space *space)
{
    return sk_engine_keeps_log(sk_engine_of(space));
}

// No snapshot can cover entries that are not applied, and segments are only freed in order. The log gets this far
// only if the entries cannot be copied forward (engine/relog.h).
static bool pins_log(const sk_space *space)
{
    const sk_engine *engine = sk_engine_of(space);
    bool unavailable = !space->status.leader || space->status.why;
    bool uncovered = space->applied <= engine->snapshot.position || sk_risk_is_stalled(space);
    return unavailable && uncovered && sk_wal_is_far_over(engine->all->wal) &&
           sk_wal_pressed(engine->all->wal, space->id);
}

static bool any_is_full(const sk_node *node)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        if (!space->closing && sk_fullness_of(node, space) == SK_FULL) return true;
    }
    return false;
}

static bool any_history(const sk_node *node, bool (*is)(const sk_keyspace *keyspace))
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_keyspace *keyspace = space->closing ? NULL : sk_keyspace_of(space->machine);
        if (keyspace && is(keyspace)) return true;
    }
    return false;
}

_Static_assert(SK_DISKS_HISTORY_DAMAGED == SK_TROUBLE_BIT(history_damaged), "followers look for this bit");

// After shedding, a start would find damage even where the state has none.
static bool has_damaged_history(const sk_space *space)
{
    const sk_history *history = sk_engine_of(space)->history;
    return space->diverged || (history && (history->shed_in || sk_history_is_damaged(history)));
}

static bool has_unwritten_history(const sk_space *space)
{
    const sk_history *history = sk_engine_of(space)->history;
    return history && sk_history_is_failing(history);
}

static bool has_absent_voter(const sk_space *space)
{
    for (size_t i = 0; sk_space_leads(space) && i < space->members->peer_count; i++) {
        sk_peer_status peer = space->protocol->peer_status(space->replica, space->members->peers[i].id);
        if (peer.absent && !peer.remote) return true;
    }
    return false;
}

static bool reaches_majority(const sk_node *node)
{
    return sk_members_reach_majority(&node->members);
}

// A node without a copy takes the recorded primary for working while it has a link to it. So only those with a copy can
// tell that it does not lead. While one of them is away, that has an alarm of its own.
static bool lacks_primary(const sk_space *space)
{
    const sk_protocol *protocol = space->protocol;
    if (!protocol->refuses.removal_of_copy || space->status.leader) return false;
    for (size_t i = 0; i < space->members->peer_count; i++) {
        const sk_peer *peer = &space->members->peers[i];
        if (!peer->linked && !protocol->peer_status(space->replica, peer->id).remote) return false;
    }
    return !protocol->peer_status(space->replica, space->members->self->id).remote;
}

static bool stays_without_primary(sk_node *node)
{
    sk_ns *at = &node->troubles.no_primary_at;
    if (!reaches_majority(node) || !any_space(node, lacks_primary)) *at = 0;
    else if (!*at) *at = node->env.now + primary_patience;
    return *at && node->env.now >= *at;
}

static bool twin_dials(const sk_node *node)
{
    return node->troubles.twin_at && node->env.now < node->troubles.twin_at + twin_pause_max;
}

void sk_troubles_note_twin(sk_node *node)
{
    if (!twin_dials(node)) node->troubles.twin_since = node->env.now;
    node->troubles.twin_at = node->env.now;
}

static bool is_refilling(const sk_node *node)
{
    return node->members.peer_count && (node->engines.healing || any_space(node, is_recovering));
}

bool sk_troubles_is_unfounded(const sk_node *node)
{
    const sk_status *system = &node->spaces.list[SK_SPACE_SYSTEM]->status;
    return !system->last && !system->founding && !node->members.table.version && !is_refilling(node);
}

// This directory still has its seat, so no new founding can begin, and too few others have theirs for an election.
static bool majority_replaced(const sk_node *node)
{
    const sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    size_t original = sk_member_is_voting(node->members.self);
    for (size_t i = 0; i < node->members.peer_count; i++) {
        const sk_peer *peer = &node->members.peers[i];
        if (!peer->votes) continue;
        original += !peer->linked || system->protocol->peer_status(system->replica, peer->id).seat == peer->mark;
    }
    return system->status.founding && system->status.seated && !system->status.leader &&
           original < sk_members_majority(&node->members);
}

// A guess that the site has recorded has an alarm of its own.
static bool clocks_differ(sk_node *node)
{
    return sk_wall_look(&node->members).are_apart && !node->members.wall.is_guess;
}

static bool clock_is_unset(sk_node *node)
{
    uint64_t own_ms = sk_wall_own_ms(&node->members);
    return (own_ms < SK_WALL_BEGIN_MS || own_ms >= SK_WALL_END_MS) && !sk_wall_look(&node->members).own_wrong;
}

static bool certificate_expiring(sk_node *node)
{
    sk_tls_facts tls = sk_node_host_tls(node->env.host);
    if (!tls.on) return false;
    int64_t soon = (int64_t)(sk_wall_look(&node->members).now_ms / 1000) + 30 * 86400;
    return tls.certificate_expires < soon || tls.authority_expires < soon;
}

static bool is_there(sk_node *node, enum sk_trouble trouble)
{
    sk_wal_stats log = sk_wal_stats_of(node->engines.wal);
    switch (trouble) {
    case SK_TROUBLE_disk_full: return log.full || sk_health_own(&node->health)->disk.is_short;
    // Any trouble fails skein status --check, which an upgrade from 0.5.0 waits for after each node.
    case SK_TROUBLE_disk_filling: return node->disks.is_filling && node->env.level >= SK_LEVEL_6;
    case SK_TROUBLE_memory_low: return node->headroom.is_low && node->env.level >= SK_LEVEL_6;
    case SK_TROUBLE_disk_small: return node->disks.is_too_small;
    case SK_TROUBLE_disk_failing: return sk_wal_is_failing(node->engines.wal) && !log.full && !log.no_descriptors;
    case SK_TROUBLE_disk_hanging: return disk_hangs(node);
    case SK_TROUBLE_at_risk: return sk_health_own(&node->health)->risk.cause != SK_RISK_NONE;
    case SK_TROUBLE_snapshot_failing: return sk_troubles_snapshot_fails(node);
    case SK_TROUBLE_file_damaged: return sk_scrub_is_repairing(&node->scrub);
    case SK_TROUBLE_history_filling:
        return any_history(node, sk_drop_oldest_is_near) || any_history(node, sk_drop_oldest_has_begun);
    case SK_TROUBLE_history_dropping: return any_history(node, sk_drop_oldest_has_begun);
    case SK_TROUBLE_history_full: return any_history(node, sk_history_is_full);
    case SK_TROUBLE_history_losing: return any_history(node, sk_drop_oldest_is_losing);
    case SK_TROUBLE_history_damaged: return any_space(node, has_damaged_history);
    case SK_TROUBLE_history_unwritten: return any_space(node, has_unwritten_history);
    case SK_TROUBLE_replicas_differ: return node->scrub.replicas_differ || any_space(node, is_disputed);
    case SK_TROUBLE_refilling: return is_refilling(node);
    case SK_TROUBLE_no_majority:
        return !reaches_majority(node) && !node->troubles.address_lost && !sk_members_is_retired(&node->members) &&
               node->env.now >= node->env.started + start_patience;
    case SK_TROUBLE_majority_replaced: return majority_replaced(node) && !is_refilling(node);
    case SK_TROUBLE_voter_absent: return any_space(node, has_absent_voter);
    case SK_TROUBLE_clock_wrong: return sk_wall_look(&node->members).own_wrong;
    case SK_TROUBLE_clocks_differ: return clocks_differ(node);
    case SK_TROUBLE_certificate_expiring: return certificate_expiring(node);
    case SK_TROUBLE_old_ca_unusable: // at that level for the same reason as disk_filling
        return sk_node_host_tls(node->env.host).strands_clients && node->env.level >= SK_LEVEL_6;
    case SK_TROUBLE_certificate_refused: return sk_node_host_tls(node->env.host).reload_failed;
    case SK_TROUBLE_clients_memory:
        return node->clients.memory >= node->env.config.clients_memory_max - node->env.config.clients_memory_max / 8;
    case SK_TROUBLE_clients_max: return node->clients.count >= node->env.config.clients_max;
    case SK_TROUBLE_no_descriptors:
        return log.no_descriptors ||
               (node->troubles.descriptors_at && node->env.now < node->troubles.descriptors_at + descriptors_shown);
    case SK_TROUBLE_log_unread: return node->env.sink->losing;
    case SK_TROUBLE_audit_failing: return node->env.config.audit && node->env.config.audit->failing;
    case SK_TROUBLE_space_full: return any_is_full(node);
    case SK_TROUBLE_mqtt_dropping: return node->env.now < node->broker.events.dropping_until;
    case SK_TROUBLE_link_failing: return sk_links_are_failing(&node->broker);
    case SK_TROUBLE_link_zoneless: return sk_links_lack_zone(&node->broker);
    case SK_TROUBLE_link_commas: return sk_links_meet_commas(&node->broker);
    case SK_TROUBLE_link_hidden: return sk_links_are_hidden(&node->broker);
    case SK_TROUBLE_rule_failing: return sk_rules_are_failing(&node->rules);
    case SK_TROUBLE_uplink_stalled: return sk_uplinks_are_stalled(&node->engines);
    case SK_TROUBLE_uplink_losing: return sk_uplinks_are_losing(&node->engines);
    case SK_TROUBLE_connector_failing: return sk_runner_alerts(node);
    case SK_TROUBLE_connectors_off: return sk_runner_is_absent(node);
    case SK_TROUBLE_log_pinned: return any_space(node, pins_log);
    case SK_TROUBLE_peer_behind: return any_space(node, keeps_log);
    case SK_TROUBLE_rollout_stopped: return sk_devices_have_stopped_rollout(&node->devices);
    case SK_TROUBLE_over_share: return sk_shares_next_excess(node, &(sk_excess_walk){0});
    case SK_TROUBLE_clock_behind: return sk_timekeeper_refuses_clocks(node->spaces.list[SK_SPACE_DEFAULT]);
    case SK_TROUBLE_clock_unset: return clock_is_unset(node);
    case SK_TROUBLE_address_lost: return node->troubles.address_lost;
    case SK_TROUBLE_setup_missing: return node->troubles.setup_missing;
    case SK_TROUBLE_setup_unfinished: return node->troubles.setup_unfinished;
    case SK_TROUBLE_site_succeeded: return sk_successor_retires(&node->cluster.lineage.record.successor);
    case SK_TROUBLE_disk_replaced: return node->cluster.lineage.record.is_replaced;
    case SK_TROUBLE_two_sites: return node->members.standing == SK_STANDING_CONTESTED;
    case SK_TROUBLE_retired_ahead:
        return node->env.now < node->cluster.lineage.ancestor_ahead_until ||
               sk_lineage_is_retired_ahead(&node->cluster.lineage);
    case SK_TROUBLE_signing_key_missing: return any_space(node, lacks_signing_key);
    case SK_TROUBLE_no_primary: return stays_without_primary(node);
    case SK_TROUBLE_node_twice:
        return twin_dials(node) && node->troubles.twin_at >= node->troubles.twin_since + twin_patience;
    case SK_TROUBLE_COUNT: break;
    }
    return false;
}

static const char *no_majority_text(const sk_node *node)
{
    if (is_refilling(node)) // a sound survivor is the one to recover on
        return "it reaches too few of the other nodes for a majority: start them, or repair the network. If they are "
               "dead for good, see 'A lost majority' in docs/manual/recovery.md";
    if (sk_troubles_is_unfounded(node))
        return "it has no data yet, and reaches too few of the other nodes: start them, or repair the network. A new "
               "cluster begins once all its nodes have been up together";
    return table[SK_TROUBLE_no_majority].text;
}

void sk_troubles_look(sk_node *node)
{
    sk_troubles *troubles = &node->troubles;
    for (int i = 0; i < SK_TROUBLE_COUNT; i++) {
        uint64_t bit = 1ull << i;
        bool there = is_there(node, (enum sk_trouble)i), was = troubles->now & bit;
        if (there == was) continue;
        troubles->now ^= bit;
        const char *text = i == SK_TROUBLE_no_majority ? no_majority_text(node) : table[i].text;
        if (there) sk_log(node->env.sink, SK_LOG_WARN, "msg=\"trouble: %s\" trouble=%s", text, table[i].name);
        else sk_log(node->env.sink, SK_LOG_INFO, "msg=\"trouble is over\" trouble=%s", table[i].name);
    }
    sk_vitals *own = sk_health_own(&node->health);
    // A log that found no room for its next segment goes on in the current one, and stays `full` until that ends.
    const sk_wal *wal = node->engines.wal;
    bool stopped = sk_wal_is_resting(wal) || sk_wal_is_failing(wal) || (own->disk_fails && sk_wal_busy(wal));
    bool fails = (troubles->now & (1ull << SK_TROUBLE_disk_failing | 1ull << SK_TROUBLE_disk_hanging)) ||
                 ((troubles->now & 1ull << SK_TROUBLE_disk_full) && (stopped || node->disks.stops_writes));
    node->health.news |= fails != own->disk_fails;
    own->disk_fails = fails;
    own->troubles = node->env.level >= SK_LEVEL_4 ? troubles->now : 0;
    own->hog = troubles->now & SK_TROUBLE_BIT(clients_max) ? sk_clients_hog(&node->clients) : 0;
}

void sk_troubles_turn(sk_node *node)
{
    sk_troubles *troubles = &node->troubles;
    uint64_t durable = sk_wal_durable(node->engines.wal);
    if (!sk_wal_busy(node->engines.wal) || durable != troubles->disk_durable) {
        troubles->disk_durable = durable;
        troubles->disk_since = node->env.now;
        if (troubles->now & 1ull << SK_TROUBLE_disk_hanging) troubles->look_at = 0; // there may be no later turn
    }
    if (troubles->now & SK_TROUBLE_BIT(memory_low) && !node->headroom.is_low) troubles->look_at = 0; // likewise
    if (node->env.now < troubles->look_at && !sk_health_own(&node->health)->disk_fails) return;
    if (node->env.now >= troubles->look_at) sk_history_report_turn(node);
    troubles->look_at = node->env.now + look_pause;
    sk_troubles_look(node);
}

sk_ns sk_troubles_deadline(const sk_troubles *troubles)
{
    if (!troubles->no_primary_at || troubles->now & SK_TROUBLE_BIT(no_primary)) return SK_NEVER;
    return troubles->no_primary_at > troubles->look_at ? troubles->no_primary_at : troubles->look_at;
}

const char *sk_trouble_name(enum sk_trouble trouble)
{
    return table[trouble].name;
}

const char *sk_trouble_message(enum sk_trouble trouble)
{
    return table[trouble].text;
}

void sk_troubles_names(const sk_node *node, sk_buffer *out)
{
    const char *between = "";
    for (int i = 0; i < SK_TROUBLE_COUNT; i++) {
        if (!(node->troubles.now & 1ull << i)) continue;
        sk_buffer_printf(out, "%s%s", between, table[i].name);
        between = ",";
    }
}

const char *sk_trouble_message_of(const sk_node *node, const sk_vitals *vitals, enum sk_trouble trouble,
                                  char room[SK_TROUBLE_TEXT_MAX])
{
    const char *hog = trouble == SK_TROUBLE_clients_max ? sk_users_name(&node->users, vitals->hog) : "";
    (void)snprintf(room, SK_TROUBLE_TEXT_MAX, "%s" SK_HOG_WORDS "%s", table[trouble].text, hog);
    return *hog ? room : table[trouble].text;
}

const char *sk_trouble_text(const sk_node *node, enum sk_trouble trouble, char room[SK_TROUBLE_TEXT_MAX])
{
    char risk[SK_RISK_TEXT_MAX];
    uint64_t first, last;
    const sk_space *space = trouble == SK_TROUBLE_history_damaged ? sk_history_lost_period(node, &first, &last) : NULL;
    if (space) {
        (void)snprintf(room, SK_TROUBLE_TEXT_MAX,
                       "it has lost samples of space %s, among them those from %" PRIu64 " to %" PRIu64
                       ", and no other node has supplied them: start the others, or see skein series damage",
                       space->name, first, last);
        return room;
    }
    if (trouble == SK_TROUBLE_no_majority) return no_majority_text(node);
    if (trouble != SK_TROUBLE_at_risk) return sk_trouble_message_of(node, &node->health.list[0].vitals, trouble, room);
    (void)snprintf(room, SK_TROUBLE_TEXT_MAX, "%s; %s", table[trouble].text,
                   sk_risk_text(node->health.list[0].vitals.risk, risk));
    return room;
}

void sk_troubles_reply(const sk_node *node, sk_reply *reply)
{
    char room[SK_TROUBLE_TEXT_MAX];
    sk_reply_array(reply, (size_t)__builtin_popcountll(node->troubles.now));
    for (int i = 0; i < SK_TROUBLE_COUNT; i++) {
        if (node->troubles.now & 1ull << i) sk_reply_text(reply, sk_trouble_text(node, (enum sk_trouble)i, room));
    }
}
