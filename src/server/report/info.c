// INFO: Redis's sections and the fields that clients read, then our own. A field that would have to be made
// up is left out. SLOWLOG and LATENCY: what took how long.
#include "server/command/family.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/version.h"
#include "node/engine/risk.h"
#include "server/report/history.h"
#include "server/report/memory_use.h"
#include "server/report/trouble.h"
#include "site/uplinks/node/status.h"
#include "node/env/audit.h"
#include "node/members/wall.h"
#include "site/broker/node/status.h"
#include "resp/number.h"
#include "redis/table.h"

// Forty hexadecimal digits that differ from start to start.
static void append_run_id(const sk_node *node, const char *name, uint64_t salt, sk_buffer *out)
{
    uint64_t hash = sk_hash64(salt, node->env.identity.cluster.bytes, sizeof node->env.identity.cluster.bytes);
    uint64_t words[3];
    for (size_t i = 0; i < 3; i++) words[i] = hash = sk_hash_mix(hash, i + 1);
    sk_buffer_printf(out, "%s:%016" PRIx64 "%016" PRIx64 "%08" PRIx32 "\r\n", name, words[0], words[1],
                     (uint32_t)words[2]);
}

// "1.50M", in whole-number arithmetic.
static void append_human(const char *name, uint64_t bytes, sk_buffer *out)
{
    static const char units[] = "BKMGTPE";
    size_t unit = 0;
    uint64_t scale = 1;
    while (unit + 1 < sizeof units - 1 && bytes / scale >= 1024) {
        scale *= 1024;
        unit++;
    }
    if (unit == 0) {
        sk_buffer_printf(out, "%s:%" PRIu64 "B\r\n", name, bytes);
    } else {
        sk_buffer_printf(out, "%s:%" PRIu64 ".%02" PRIu64 "%c\r\n", name, bytes / scale,
                         bytes % scale / (scale / 64) * 100 / 64, units[unit]);
    }
}

static uint64_t count_bytes(const sk_node *node)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < node->spaces.count; i++)
        bytes += node->spaces.list[i]->kind->facts(node->spaces.list[i]->machine).bytes;
    return bytes;
}

// ---- Sections ----

static void section_server(sk_node *node, sk_buffer *out)
{
    uint64_t up_s = (node->env.now - node->env.started) / SK_S;
    sk_buffer_printf(out,
                     "redis_version:%s\r\nredis_git_sha1:00000000\r\nredis_git_dirty:0\r\n"
                     "redis_mode:standalone\r\nos:%s\r\narch_bits:%zu\r\nprocess_id:%" PRIu32 "\r\n",
                     SK_REDIS_VERSION,
#ifdef __linux__
                     "Linux",
#else
                     "unknown",
#endif
                     sizeof(void *) * 8, node->env.config.process_id);
    append_run_id(node, "run_id", sk_hash_mix(node->env.identity.node, node->env.identity.boot), out);
    sk_buffer_printf(out,
                     "tcp_port:%" PRIu32 "\r\nserver_time_usec:%" PRIu64 "\r\nuptime_in_seconds:%" PRIu64
                     "\r\nuptime_in_days:%" PRIu64 "\r\nskein_version:%s\r\n",
                     node->env.config.resp_port, sk_wall_own_ms(&node->members) * 1000, up_s, up_s / 86400, SK_VERSION);
}

static void section_clients(sk_node *node, sk_buffer *out)
{
    uint32_t blocked = 0;
    for (sk_list *at = node->clients.list.next; at != &node->clients.list; at = at->next) {
        const sk_client *client = SK_CONTAINER(at, sk_client, link);
        const sk_wait *wait = sk_client_has_slots(client) ? client->wait : NULL;
        blocked += wait && wait->when != SK_WAIT_SLICES;
    }
    sk_buffer_printf(out,
                     "connected_clients:%" PRIu32 "\r\ncluster_connections:0\r\nmaxclients:%" PRIu32
                     "\r\nblocked_clients:%" PRIu32 "\r\ntracking_clients:%zu\r\n",
                     node->clients.count, node->env.config.clients_max, blocked, node->notifier.trackers.count);
}

static void section_memory(sk_node *node, sk_buffer *out)
{
    uint64_t memory_max = node->spaces.list[SK_SPACE_DEFAULT]->controls.memory_max;
    uint64_t data = count_bytes(node), used = data + sk_memory_use_of(node).history;
    uint64_t rss = node->env.host->ops->memory_rss(node->env.host);
    sk_buffer_printf(out, "used_memory:%" PRIu64 "\r\n", used);
    append_human("used_memory_human", used, out);
    if (rss) {
        sk_buffer_printf(out, "used_memory_rss:%" PRIu64 "\r\n", rss);
        append_human("used_memory_rss_human", rss, out);
    }
    sk_buffer_printf(out, "used_memory_dataset:%" PRIu64 "\r\nmaxmemory:%" PRIu64 "\r\n", data, memory_max);
    append_human("maxmemory_human", memory_max, out);
    if (node->env.config.memory_total) {
        sk_buffer_printf(out, "total_system_memory:%" PRIu64 "\r\n", node->env.config.memory_total);
        append_human("total_system_memory_human", node->env.config.memory_total, out);
    }
    sk_buffer_printf(out, "mem_clients_normal:%zu\r\n", node->clients.memory);
    sk_memory_use_append_info(node, out);
    const sk_space_record *record = sk_catalogue_by_id(&node->spaces.cache.known, SK_SPACE_DEFAULT);
    sk_buffer_printf(out, "maxmemory_policy:%s\r\nmem_allocator:libc\r\n",
                     sk_policy_name(sk_space_record_policy(record)));
}

static void section_persistence(sk_node *node, sk_buffer *out)
{
    bool saving = false;
    for (size_t i = 0; i < node->spaces.count; i++) saving = saving || sk_engine_of(node->spaces.list[i])->job.writer;
    const char *write_status = sk_wal_is_failing(node->engines.wal) ? "err" : "ok";
    const char *save_status = sk_troubles_snapshot_fails(node) ? "err" : "ok";
    sk_buffer_printf(out,
                     "loading:0\r\nasync_loading:0\r\nrdb_changes_since_last_save:0\r\nrdb_bgsave_in_progress:%d\r\n"
                     "rdb_last_save_time:%" PRIu64
                     "\r\nrdb_last_bgsave_status:%s\r\naof_enabled:1\r\naof_rewrite_in_progress:0\r\n"
                     // as LASTSAVE: what was acknowledged is saved
                     "aof_rewrite_scheduled:0\r\naof_last_bgrewrite_status:%s\r\naof_last_write_status:%s\r\n",
                     saving, sk_wall_own_ms(&node->members) / 1000, save_status, save_status, write_status);
}

// "12.34" of bytes a second, as Redis counts a kilobyte.
static void append_kbps(const char *name, uint64_t bytes, sk_buffer *out)
{
    sk_buffer_printf(out, "%s:%" PRIu64 ".%02" PRIu64 "\r\n", name, bytes / 1024, bytes % 1024 * 100 / 1024);
}

static void append_notifier(const sk_node *node, sk_buffer *out)
{
    const sk_subscribers *subscribers = &node->notifier.subscribers;
    uint64_t missed = 0;
    for (size_t i = 0; i < node->spaces.count; i++)
        missed += sk_engine_of(node->spaces.list[i])->pending.broadcast.missed;
    sk_buffer_printf(
        out, "pubsub_channels:%" PRIu64 "\r\npubsub_patterns:%" PRIu64 "\r\npubsubshard_channels:%" PRIu64 "\r\n",
        sk_subscribers_name_count(subscribers, SK_ADVERT_CHANNEL),
        sk_subscribers_name_count(subscribers, SK_ADVERT_PATTERN),
        sk_subscribers_name_count(subscribers, SK_ADVERT_SHARD));
    sk_buffer_printf(out,
                     "pubsub_missed_messages:%" PRIu64 "\r\npubsub_slow_subscribers:%" PRIu64
                     "\r\npubsub_dropped_messages:%" PRIu64 "\r\n",
                     missed, subscribers->cut_off, subscribers->dropped);
    sk_buffer_printf(out, "blocking_pops_returned:%" PRIu64 "\r\nblocking_pops_lost:%" PRIu64 "\r\n",
                     node->notifier.waiters.returned, node->notifier.waiters.lost);
}

static void append_commits(const sk_node *node, sk_buffer *out)
{
    const sk_coordinator *coordinator = &node->coordinator;
    sk_buffer_printf(out, "cross_space_commits:%" PRIu64 "\r\ncross_space_aborts:%" PRIu64 "\r\n",
                     coordinator->committed, coordinator->aborted);
    sk_buffer_printf(out, "cross_space_recoveries:%" PRIu64 "\r\ncross_space_lost_parts:%" PRIu64 "\r\n",
                     coordinator->recovered, coordinator->lost_parts);
    sk_buffer_printf(out, "cross_space_unfinished:%" PRIu64 "\r\n", sk_commit_unfinished_total(&node->spaces));
}

static void section_stats(sk_node *node, sk_buffer *out)
{
    const sk_traffic *total = &node->clients.statistics.total;
    sk_traffic rate = sk_statistics_rate(&node->clients.statistics, node->env.now);
    uint64_t hits = 0, misses = 0, expired = 0, evicted = 0;
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        const sk_machine *machine = node->spaces.list[i]->machine;
        hits += machine->hits;
        misses += machine->misses;
        expired += machine->expired;
        evicted += machine->evicted;
    }
    sk_buffer_printf(out,
                     "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64
                     "\r\ninstantaneous_ops_per_sec:%" PRIu64 "\r\ntotal_net_input_bytes:%" PRIu64
                     "\r\ntotal_net_output_bytes:%" PRIu64 "\r\n",
                     node->clients.connections, total->commands, rate.commands, total->input_bytes,
                     total->output_bytes);
    append_kbps("instantaneous_input_kbps", rate.input_bytes, out);
    append_kbps("instantaneous_output_kbps", rate.output_bytes, out);
    sk_buffer_printf(out,
                     "rejected_connections:%" PRIu64 "\r\nexpired_keys:%" PRIu64 "\r\nevicted_keys:%" PRIu64
                     "\r\nevicted_clients:%" PRIu64 "\r\nkeyspace_hits:%" PRIu64 "\r\nkeyspace_misses:%" PRIu64 "\r\n"
                     "total_error_replies:%" PRIu64 "\r\neventloop_cycles:%" PRIu64 "\r\n",
                     node->clients.rejected, expired, evicted, node->clients.shed, hits, misses,
                     node->clients.statistics.error_replies, node->turns);
    const uint64_t *refused = node->users.refused;
    sk_buffer_printf(
        out,
        "acl_access_denied_auth:%" PRIu64 "\r\nacl_access_denied_cmd:%" PRIu64 "\r\nacl_access_denied_key:%" PRIu64
        "\r\nacl_access_denied_channel:%" PRIu64 "\r\nacl_access_denied_db:%" PRIu64 "\r\nacl_version:%u\r\n",
        refused[SK_DENIED_LOGIN], refused[SK_DENIED_COMMAND], refused[SK_DENIED_KEY] + refused[SK_DENIED_SORT],
        refused[SK_DENIED_CHANNEL], refused[SK_DENIED_SPACE], node->users.table.version);
    const sk_audit_sink *audit = node->env.config.audit;
    if (audit)
        sk_buffer_printf(out, "audit_records:%" PRIu64 "\r\naudit_records_lost:%" PRIu64 "\r\n",
                         (uint64_t)audit->written, (uint64_t)audit->lost);
    append_notifier(node, out);
    append_commits(node, out);
}

static void section_commandstats(sk_node *node, sk_buffer *out)
{
    for (size_t i = 0; i < sk_row_count(node->commands); i++) {
        const sk_command_counts *counts = sk_statistics_of(&node->clients.statistics, sk_row_at(node->commands, i));
        if (!counts) continue;
        uint64_t each = counts->calls ? counts->took / (SK_US / 100) / counts->calls : 0; // hundredths of a microsecond
        sk_buffer_printf(out,
                         "cmdstat_%s:calls=%" PRIu64 ",usec=%" PRIu64 ",usec_per_call=%" PRIu64 ".%02" PRIu64
                         ",rejected_calls=%" PRIu64 ",failed_calls=%" PRIu64 "\r\n",
                         counts->command->name, counts->calls, counts->took / SK_US, each / 100, each % 100,
                         counts->rejected, counts->failed);
    }
}

static void section_errorstats(sk_node *node, sk_buffer *out)
{
    const sk_statistics *statistics = &node->clients.statistics;
    for (size_t i = 0; i < SK_ERROR_CODES_MAX && statistics->errors[i].count; i++)
        sk_buffer_printf(out, "errorstat_%s:count=%" PRIu64 "\r\n", statistics->errors[i].code,
                         statistics->errors[i].count);
}

static void section_latencystats(sk_node *node, sk_buffer *out)
{
    for (size_t i = 0; i < sk_row_count(node->commands); i++) {
        const sk_command_counts *counts = sk_statistics_of(&node->clients.statistics, sk_row_at(node->commands, i));
        if (!counts || !counts->calls) continue;
        sk_ns half = sk_latency_percentile(counts, 500000), most = sk_latency_percentile(counts, 990000),
              nearly_all = sk_latency_percentile(counts, 999000);
        sk_buffer_printf(out,
                         "latency_percentiles_usec_%s:p50=%" PRIu64 ".%03" PRIu64 ",p99=%" PRIu64 ".%03" PRIu64
                         ",p99.9=%" PRIu64 ".%03" PRIu64 "\r\n",
                         counts->command->name, half / SK_US, half % SK_US, most / SK_US, most % SK_US,
                         nearly_all / SK_US, nearly_all % SK_US);
    }
}

static void section_replication(sk_node *node, sk_buffer *out)
{
    const sk_space *space = sk_spaces_find(&node->spaces, SK_SPACE_DEFAULT);
    sk_role_append_info(node, out);
    sk_buffer_append_text(out, "connected_slaves:0\r\nmaster_failover_state:no-failover\r\n");
    append_run_id(node, "master_replid", 0, out);
    sk_buffer_printf(out, "master_repl_offset:%" PRIu64 "\r\nsecond_repl_offset:-1\r\nrepl_backlog_active:0\r\n",
                     space ? space->applied : 0);
}

static void section_cpu(sk_node *node, sk_buffer *out)
{
    sk_cpu_time cpu = node->env.host->ops->cpu_time(node->env.host);
    sk_buffer_printf(out, "used_cpu_sys:%" PRIu64 ".%06" PRIu64 "\r\nused_cpu_user:%" PRIu64 ".%06" PRIu64 "\r\n",
                     cpu.system / SK_S, cpu.system % SK_S / SK_US, cpu.user / SK_S, cpu.user % SK_S / SK_US);
}

// There are none, and clients look for the section.
static void section_empty(sk_node *node, sk_buffer *out)
{
    (void)node;
    (void)out;
}

static void section_cluster(sk_node *node, sk_buffer *out)
{
    (void)node;
    sk_buffer_append_text(out, "cluster_enabled:0\r\n");
}

// db0 is the routed view, whose DBSIZE is the default space's; each created space has the line of its number.
static void section_keyspace(sk_node *node, sk_buffer *out)
{
    for (size_t i = SK_SPACE_DEFAULT; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_space_record *record = sk_catalogue_by_id(&node->spaces.cache.known, space->id);
        sk_keyspace_facts facts = space->kind->facts(space->machine);
        bool created = space->id >= SK_SPACE_FIRST_ID;
        if (!facts.keys || (created && !record)) continue;
        sk_buffer_printf(out, "db%" PRIu32 ":keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n",
                         created ? record->number : 0, facts.keys, facts.expires);
    }
}

static void append_space(const sk_space *space, sk_buffer *out)
{
    const sk_engine *engine = sk_engine_of(space);
    const sk_status *status = &space->status;
    char loss[48];
    sk_buffer_printf(out,
                     "space%" PRIu32 ":name=%s,protocol=%s,role=%s,leader=%" PRIu32 ",epoch=%" PRIu64
                     ",committed=%" PRIu64 ",applied=%" PRIu64 ",last=%" PRIu64 ",snapshot=%" PRIu64
                     ",recovering=%d,resends=%" PRIu64 ",repeats=%" PRIu64 ",gaps=%" PRIu64 ",snapshots_taken=%" PRIu64
                     ",snapshots_installed=%" PRIu64 ",snapshot_bytes_wasted=%" PRIu64
                     ",loss_window=%s,not_synced=%zu\r\n",
                     space->id, space->name, space->protocol->name, sk_role_name(status->role), status->leader,
                     status->epoch, status->committed, space->applied, status->last, engine->snapshot.position,
                     status->recovering, engine->pending.proposals.resends, space->repeats, space->gaps,
                     engine->snapshots_taken, engine->snapshots_installed, engine->job.wasted,
                     sk_engine_loss(engine, loss, sizeof loss), engine->marks.count);
}

static void section_skein(sk_node *node, sk_buffer *out)
{
    uint32_t linked = sk_members_linked(&node->members);
    sk_wal_stats wal = sk_wal_stats_of(node->engines.wal);
    sk_buffer_printf(out,
                     "node:%" PRIu32 "\r\nboot:%" PRIu64 "\r\nmembers:%" PRIu32 "\r\npeers_linked:%" PRIu32
                     "\r\nwakeups:%" PRIu64 "\r\nhealing:%d\r\n",
                     node->env.identity.node, node->env.identity.boot, node->members.count, linked, node->turns,
                     node->engines.healing);
    sk_buffer_printf(out, "http_port:%" PRIu32 "\r\n", node->env.config.http_port);
    sk_lineage_append_info(&node->cluster.lineage, out);
    sk_troubles_look(node);
    sk_buffer_append_text(out, "troubles:");
    sk_troubles_names(node, out);
    sk_buffer_append_text(out, "\r\n");
    sk_buffer_printf(out, "clients_memory:%zu\r\nclients_memory_max:%zu\r\nclients_closed_for_memory:%" PRIu64 "\r\n",
                     node->clients.memory, node->env.config.clients_memory_max, node->clients.shed);
    sk_buffer_printf(
        out,
        "disk_bytes_written:%" PRIu64 "\r\ndisk_syncs:%" PRIu64 "\r\nlog_bytes_written:%" PRIu64
        "\r\nlog_syncs:%" PRIu64 "\r\nlog_batches:%" PRIu64 "\r\nlog_records:%" PRIu64 "\r\nlog_segments:%" PRIu64
        "\r\nlog_size:%" PRIu64 "\r\nlog_sync_last_us:%" PRIu64 "\r\nlog_failed:%d\r\nlog_failures:%" PRIu64 "\r\n",
        node->env.disk->bytes_written, node->env.disk->syncs, wal.bytes_written, wal.syncs, wal.batches, wal.records,
        wal.segments, wal.size, wal.sync_last / SK_US, sk_wal_is_failing(node->engines.wal), wal.failures);
    sk_wear_forecast flash = sk_wear_predict(&node->engines.wear, &node->env);
    const sk_ns day = 86400 * SK_S;
    if (flash.life) sk_buffer_printf(out, "flash_life_days:%" PRIu64 "\r\n", flash.life / day);
    if (flash.advised_delay)
        sk_buffer_printf(out, "flash_advised_delay_ms:%" PRIu64 "\r\nflash_advised_life_days:%" PRIu64 "\r\n",
                         flash.advised_delay / SK_MS, flash.advised_life / day);
    for (size_t i = 0; i < node->spaces.count; i++) append_space(node->spaces.list[i], out);
}

// ---- INFO ----

static void section_mqtt(sk_node *node, sk_buffer *out)
{
    sk_broker_append_info(&node->broker, out);
    sk_devices_append_info(&node->devices, out);
}

static void section_uplinks(sk_node *node, sk_buffer *out)
{
    sk_uplinks_append_info(&node->engines, out);
}

static void section_rules(sk_node *node, sk_buffer *out)
{
    sk_rules_append_info(&node->rules, out);
}

static const struct section {
    const char *name;  // as asked for
    const char *title; // as shown
    void (*append)(sk_node *node, sk_buffer *out);
    bool asked; // only shown if named, or with "all"
} sections[] = {
    {"server", "Server", section_server, false},
    {"clients", "Clients", section_clients, false},
    {"memory", "Memory", section_memory, false},
    {"persistence", "Persistence", section_persistence, false},
    {"stats", "Stats", section_stats, false},
    {"replication", "Replication", section_replication, false},
    {"cpu", "CPU", section_cpu, false},
    {"modules", "Modules", section_empty, false},
    {"commandstats", "Commandstats", section_commandstats, true},
    {"errorstats", "Errorstats", section_errorstats, false},
    {"latencystats", "Latencystats", section_latencystats, true},
    {"cluster", "Cluster", section_cluster, false},
    {"keyspace", "Keyspace", section_keyspace, false},
    {"skein", "Skein", section_skein, false},
    {"history", "History", sk_history_append_info, true},
    {"mqtt", "MQTT", section_mqtt, true},
    {"rules", "Rules", section_rules, true},
    {"uplinks", "Uplinks", section_uplinks, true},
};

static bool section_wanted(const sk_node_call *call, const struct section *section)
{
    for (size_t i = 1; i < call->argc; i++) {
        sk_slice asked = call->argv[i];
        if (sk_slice_equal_nocase(asked, section->name) || sk_slice_equal_nocase(asked, "all") ||
            sk_slice_equal_nocase(asked, "everything") ||
            (!section->asked && sk_slice_equal_nocase(asked, "default"))) {
            return true;
        }
    }
    return call->argc == 1 && !section->asked;
}

void sk_node_run_info(sk_node_call *call)
{
    if (sk_call_too_many(call, 1)) return;
    sk_buffer text = {0};
    for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++) {
        if (!section_wanted(call, &sections[i])) continue;
        sk_buffer_printf(&text, "%s# %s\r\n", text.size ? "\r\n" : "", sections[i].title);
        sections[i].append(call->node, &text);
    }
    sk_reply_verbatim(&call->reply, "txt", sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}
