#include "server/report/report.h"

#include "acl/check.h"
#include "base/alloc.h"
#include "base/log_history.h"
#include "base/version.h"
#include "node/client/rights.h"
#include "node/client/wait.h"
#include "redis/keyspace/gap.h"
#include "server/command/runner.h"
#include "server/command/family.h"
#include "server/report/events.h"
#include "server/report/history.h"
#include "server/report/memory_use.h"
#include "server/report/site.h"
#include "server/report/trouble.h"
#include "server/report/verdict.h"
#include "node/observe/json.h"
#include "protocol/mining.h"

enum { SLOW_SHOWN = 6, PREFIX_SHOWN = 64 };

// How long we wait for the peers before we use their earlier reports, and how long one may leave a question open.
static const sk_ns patience = 500 * SK_MS, silent_after = 3 * SK_S;
static const sk_ns outdated_after = 10 * SK_S;

static void write_age(const sk_node *node, sk_buffer *out, const char *name, sk_ns at)
{
    sk_json_number(out, name, node->env.now > at ? (node->env.now - at) / SK_MS : 0);
}

// ---- One node ----

static void write_leader(const sk_node *node, const sk_space *space, sk_buffer *out)
{
    sk_json_number(out, "leader", space->status.leader);
    sk_json_number(out, "term", space->status.epoch);
    const sk_tenure *tenure = sk_lead_tenure(&node->lead, space);
    if (!tenure || !sk_space_leads(space)) return;
    char why[SK_LEAD_WHY_MAX];
    sk_lead_why(&node->lead, space, why, sizeof why);
    sk_json_text(out, "why_leader", why);
    sk_json_text(out, "cause", sk_election_cause_name(tenure->elections.last));
    write_age(node, out, "elected_ms", tenure->since);
}

static void write_mining(const sk_space *space, sk_buffer *out)
{
    sk_mining_facts facts;
    space->protocol->mining->facts(space->replica, &facts);
    sk_json_number(out, "tip", facts.tip);
    sk_json_number(out, "final", facts.final);
    sk_json_number(out, "side_blocks", facts.side_blocks);
    sk_json_number(out, "pool_bundles", facts.pool_bundles);
}

static void write_space(sk_node *node, size_t index, sk_buffer *out)
{
    const sk_space *space = node->spaces.list[index];
    const sk_meter *meter = &sk_engine_of(space)->meter;
    sk_space_facts facts = sk_facts_of_space(node, index, false);
    if (facts.prefix.size > PREFIX_SHOWN) facts.prefix.size = PREFIX_SHOWN;
    sk_json_open(out, NULL, '{');
    sk_json_text(out, "name", facts.name);
    sk_json_bytes(out, "prefix", facts.prefix);
    sk_json_text(out, "protocol", facts.protocol->name);
    sk_json_flag(out, "writable", facts.serving);
    sk_json_flag(out, "readable", facts.readable);
    if (facts.why_not && facts.status.role != SK_ROLE_WITNESS) sk_json_text(out, "why_not", facts.why_not);
    if (facts.only_behind) sk_json_flag(out, "catching_up", true);
    sk_json_number(out, "keys", facts.keys);
    sk_json_number(out, "bytes", facts.bytes);
    sk_json_number(out, "bytes_max", sk_space_memory_max(space));
    sk_history_write_report(space, out);
    sk_gaps gaps = sk_gaps_of(space->machine);
    if (gaps.count) sk_json_number(out, "gap_after_ms", gaps.after_ms);
    if (space->protocol->mining) write_mining(space, out);
    else if (!space->protocol->refuses.leader) write_leader(node, space, out);
    sk_json_number(out, "unsent_ms", sk_meter_unsent(meter, space).age / SK_MS);
    sk_json_open(out, "lags", '['); // in the order of "links"
    for (size_t i = 0; i < node->members.peer_count; i++)
        sk_json_number(out, NULL, sk_meter_lag(meter, space, node->members.peers[i].id));
    sk_json_close(out, ']');
    sk_json_close(out, '}');
}

static void write_links(sk_node *node, sk_buffer *out)
{
    sk_json_open(out, "links", '[');
    for (size_t i = 0; i < node->members.peer_count; i++) {
        const sk_peer *peer = &node->members.peers[i];
        sk_link_quality link = sk_health_link(&node->health, peer->id);
        sk_json_open(out, NULL, '{');
        sk_json_number(out, "to", peer->id);
        sk_json_flag(out, "up", link.heard);
        sk_json_flag(out, "flapping", link.flapping);
        sk_json_number(out, "round_trip_us", link.round_trip / SK_US);
        if (peer->linked && peer->relayed) sk_json_flag(out, "relayed", true);
        sk_json_close(out, '}');
    }
    sk_json_close(out, ']');
}

static void write_askers(const sk_askers *askers, sk_buffer *out)
{
    sk_json_open(out, "sync_causes", '[');
    for (size_t i = 0, count = sk_askers_count(askers); i < count; i++) {
        sk_json_open(out, NULL, '{');
        sk_json_text(out, "cause", askers->rows[i].what);
        sk_json_number(out, "percent", sk_askers_percent(askers, i));
        sk_json_close(out, '}');
    }
    sk_json_close(out, ']');
}

static void write_resources(sk_node *node, sk_buffer *out)
{
    sk_env *env = &node->env;
    sk_cpu_time cpu = env->host->ops->cpu_time(env->host);
    sk_json_number(out, "cpu_us", (cpu.user + cpu.system) / SK_US);
    const sk_vitals *vitals = sk_health_own(&node->health);
    if (vitals->profile.has_battery) {
        sk_json_number(out, "battery", vitals->profile.battery); // in thousandths
        sk_json_flag(out, "charging", vitals->profile.charging);
        sk_json_text(out, "energy", sk_energy_level_name(vitals->level));
    }

    sk_memory_use use = sk_memory_use_of(node);
    sk_json_number(out, "resident_bytes", env->host->ops->memory_rss(env->host));
    sk_json_number(out, "data_bytes", use.data + use.history);
    sk_json_number(out, "buffer_bytes", use.clients + use.requests + use.peers);

    sk_wear_forecast forecast = sk_wear_predict(&node->engines.wear, env);
    sk_json_number(out, "fsync_us", sk_wal_stats_of(node->engines.wal).sync_last / SK_US);
    sk_json_number(out, "written_bytes", env->disk->bytes_written);
    if (forecast.known) sk_json_number(out, "daily_bytes", forecast.daily_bytes);
    if (forecast.known) sk_json_number(out, "daily_syncs", forecast.daily_syncs);
    if (forecast.known) write_askers(&node->engines.wear.askers, out);
    if (forecast.life) sk_json_number(out, "flash_endurance_bytes", env->config.flash_endurance);
    if (forecast.life) sk_json_number(out, "flash_life_ms", forecast.life / SK_MS);
    if (!forecast.advised_delay) return;
    sk_json_number(out, "flash_advised_delay_ms", forecast.advised_delay / SK_MS);
    sk_json_number(out, "flash_advised_life_ms", forecast.advised_life / SK_MS);
}

static void write_slow_commands(const sk_node *node, sk_buffer *out)
{
    const sk_ring *entries = &node->clients.slow_log.entries;
    sk_json_open(out, "slow", '[');
    for (size_t i = 0; i < entries->count && i < SLOW_SHOWN; i++) {
        const sk_slow_entry *entry = sk_ring_at(entries, entries->count - 1 - i);
        sk_json_open(out, NULL, '{');
        sk_json_text(out, "command", entry->command->name);
        sk_json_number(out, "took_us", entry->took / SK_US);
        write_age(node, out, "age_ms", entry->ended);
        sk_json_close(out, '}');
    }
    sk_json_close(out, ']');
}

static void write_events(const sk_node *node, sk_buffer *out)
{
    const sk_log_history *history = node->env.config.history;
    sk_json_open(out, "events", '[');
    for (size_t i = 0; history && i < history->count && i < SK_LOG_HISTORY_LINES; i++) {
        const sk_log_line *line = &history->lines[(history->count - 1 - i) % SK_LOG_HISTORY_LINES];
        sk_json_open(out, NULL, '{');
        write_age(node, out, "age_ms", line->at);
        sk_json_text(out, "level", sk_log_level_name(line->level));
        sk_json_text(out, "line", line->text);
        sk_json_close(out, '}');
    }
    sk_json_close(out, ']');
}

// Without NODE REPORT itself, so that an idle cluster looks idle.
static uint64_t count_commands(const sk_node *node)
{
    const sk_statistics *statistics = &node->clients.statistics;
    const sk_command_counts *own =
        sk_statistics_of(statistics, sk_row_find(node->commands, sk_slice_text("node|report")));
    return statistics->total.commands - (own ? own->calls : 0);
}

static void write_own_report(sk_node *node, sk_buffer *out)
{
    sk_troubles_look(node);
    sk_json_open(out, NULL, '{');
    sk_json_text(out, "version", SK_VERSION);
    write_age(node, out, "uptime_ms", node->env.started);
    sk_json_number(out, "clients", node->clients.count);
    sk_json_number(out, "commands", count_commands(node));
    if (sk_health_own(&node->health)->catching_up) sk_json_flag(out, "catching_up", true);
    write_resources(node, out);
    sk_json_open(out, "troubles", '[');
    for (enum sk_trouble trouble = 0; trouble < SK_TROUBLE_COUNT; trouble++) {
        char room[SK_TROUBLE_TEXT_MAX];
        if (node->troubles.now >> trouble & 1) sk_json_text(out, NULL, sk_trouble_text(node, trouble, room));
    }
    sk_json_close(out, ']');
    write_links(node, out);
    sk_json_open(out, "spaces", '[');
    for (size_t i = 0; i < node->spaces.count; i++) {
        if (!node->spaces.list[i]->closing) write_space(node, i, out);
    }
    sk_json_close(out, ']');
    sk_site_write_report(node, out);
    sk_verdict_write_report(node, out);
    sk_rules_write_alarms(&node->rules, out);
    sk_runner_write_report(node, out);
    write_slow_commands(node, out);
    write_events(node, out);
    sk_json_close(out, '}');
}

void sk_report_receive(sk_node *node, sk_node_id from, sk_slice payload)
{
    if (payload.size) {
        sk_reports_keep(&node->reports, from, payload);
        return;
    }
    sk_buffer json = {0};
    write_own_report(node, &json);
    sk_reports_send(&node->reports, from, sk_buffer_slice(&json));
    sk_buffer_deinit(&json);
}

// ---- The cluster ----

// NULL: it has a current report.
static const char *why_no_report(const sk_node *node, const sk_peer *peer, const sk_peer_report *report)
{
    if (!peer->linked) return *peer->why ? peer->why : "there is no link";
    bool open = report && report->asked_at;
    bool silent = !sk_health_link(&node->health, peer->id).heard;
    if (open && (silent || node->env.now > report->asked_at + silent_after)) return "it does not answer";
    return report && report->json.size && node->env.now < report->received_at + outdated_after
               ? NULL
               : "it has not answered yet";
}

// Returns where its report begins, or would.
static size_t write_peer(const sk_node *node, const sk_peer *peer, sk_buffer *out)
{
    const sk_peer_report *report = sk_reports_find(&node->reports, peer->id);
    const char *why = why_no_report(node, peer, report);
    sk_json_text(out, "address", peer->client_address);
    if (why) {
        sk_json_text(out, "why", why);
        if (!peer->linked && peer->down_at) write_age(node, out, "lost_ms", peer->down_at);
        return out->size;
    }
    write_age(node, out, "age_ms", report->received_at);
    sk_json_name(out, "report");
    sk_buffer_append_slice(out, sk_buffer_slice(&report->json));
    return out->size - report->json.size;
}

static void write_cluster(sk_node *node, bool shows_names, sk_buffer *out)
{
    sk_json_open(out, NULL, '{');
    sk_json_number(out, "self", node->env.identity.node);
    sk_json_open(out, "nodes", '[');
    for (size_t i = 0; i < node->members.count; i++) {
        const sk_member_record *member = &node->members.list[i];
        sk_node_id id = member->id;
        const sk_peer *peer = sk_members_peer(&node->members, id);
        sk_json_open(out, NULL, '{');
        sk_json_number(out, "id", id);
        sk_json_text(out, "role",
                     member->state == SK_STATE_ACTIVE ? sk_member_role_name(member->role)
                                                      : sk_member_state_name(member->state));
        sk_relay_facts place = sk_relay_facts_of(&node->relay, id);
        if (place.relays) sk_json_flag(out, "relay", true);
        if (place.hub) sk_json_flag(out, "hub", true);
        size_t start;
        if (peer) {
            start = write_peer(node, peer, out);
        } else {
            sk_json_text(out, "address", node->env.config.client_address);
            sk_json_number(out, "age_ms", 0);
            sk_json_name(out, "report");
            start = out->size;
            write_own_report(node, out);
        }
        if (!shows_names) sk_verdict_hide_names(out, start);
        if (!shows_names) sk_events_hide_names(out, start);
        sk_json_close(out, '}');
    }
    sk_json_close(out, ']');
    sk_json_close(out, '}');
}

typedef struct report_wait {
    sk_wait wait;
    sk_node *node;
    bool shows_names;
} report_wait;

static enum sk_wait_result poll_report(sk_wait *wait, sk_reply *reply, bool late)
{
    const report_wait *waiting = SK_CONTAINER(wait, report_wait, wait);
    sk_node *node = waiting->node;
    if (!late && sk_reports_awaited(&node->reports)) return SK_WAIT_ON;
    sk_buffer json = {0};
    write_cluster(node, waiting->shows_names, &json);
    sk_reply_bulk(reply, sk_buffer_slice(&json));
    sk_buffer_deinit(&json);
    return SK_WAIT_DONE;
}

static void close_report(sk_wait *wait)
{
    sk_free(SK_CONTAINER(wait, report_wait, wait));
}

// A promise or an event may name a series of any space.
static bool reads_all_keys(const sk_node *node, const sk_user *user)
{
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        sk_key_scope scope = sk_users_scope(&node->users, node->spaces.list[i]->id);
        if (!sk_acl_reads_all_keys(user, &scope)) return false;
    }
    return true;
}

void sk_node_run_node_report(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_report, .close = close_report};
    report_wait *waiting = sk_alloc_zeroed(sizeof *waiting);
    waiting->node = call->node;
    waiting->shows_names = reads_all_keys(call->node, sk_client_user(call->client));
    sk_reports_ask(&call->node->reports);
    sk_wait_init(&waiting->wait, &ops, SK_WAIT_TURNS, call->node->env.now + patience);
    sk_wait_begin(&waiting->wait, call->client, call->slot);
}
