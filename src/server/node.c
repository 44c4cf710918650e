// Puts the rooms together, passes the host's inputs to them, and runs a turn.
#include "server/node.h"

#include <stdio.h>
#include "acl/generation_list.h"
#include "base/alloc.h"
#include "base/phrases.h"
#include "base/assert.h"
#include "node/access/spread.h"
#include "node/client/credential.h"
#include "node/client/dialect.h"
#include "node/client/rights.h"
#include "node/client/spare.h"
#include "node/client/wait.h"
#include "node/engine/log.h"
#include "node/members/wall.h"
#include "server/command/runner.h"
#include "server/report/health_alarms.h"
#include "server/report/outage.h"
#include "server/report/report.h"
#include "server/report/verdict.h"
#include "server/command/config.h"
#include "site/ledger/node/signed_heads.h"
#include "server/report/trouble.h"
#include "node/commit/locked.h"
#include "node/members/handshake.h"
#include "node/members/level.h"
#include "site/broker/node/broker.h"
#include "site/broker/node/mqtt.h"
#include "site/broker/node/peers.h"
#include "site/rules/node/cut_outs.h"
#include "node/query/ask.h"
#include "node/query/serve.h"

// A cluster that is being founded starts at the level of its programs.
static void find_level(sk_node *node)
{
    const sk_status *system = &node->spaces.list[SK_SPACE_SYSTEM]->status;
    sk_level_reach(&node->members, node->spaces.cache.known.level);
    if (!system->last && !system->founding && !node->spaces.cache.known.version && !node->members.table.version)
        sk_level_found_if_all_are_empty(&node->members);
}

static bool is_command(const sk_access *access, sk_slice name)
{
    return sk_row_find(SK_CONTAINER(access, sk_node, access)->commands, name) != NULL;
}

// Not the system space, which has the users, and not the lane that queries of all spaces share.
static bool allows_packing(const sk_packers *packers, uint32_t space)
{
    const sk_catalogue *known = &SK_CONTAINER(packers, sk_node, members.packers)->spaces.cache.known;
    const sk_space_record *record = sk_catalogue_by_id(known, space);
    return record && sk_space_options_compress(record->options);
}

int sk_node_open(sk_node **out, const sk_node_config *config, const sk_identity *identity, sk_node_host *host,
                 sk_disk *disk, sk_log_sink *sink, sk_ns now, char *problem, size_t problem_size)
{
    sk_node *node = sk_alloc_zeroed(sizeof *node);
    node->env = (sk_env){
        .config = *config, .identity = *identity, .host = host, .disk = disk, .sink = sink, .now = now, .started = now};
    sk_prng_init(&node->env.prng, config->seed ^ identity->node);
    if (!sk_members_init(&node->members, &node->env)) {
        snprintf(problem, problem_size, "the identity file does not list its own node among the members");
        sk_free(node);
        return SK_ECORRUPT;
    }
    node->members.packers.allows = allows_packing;
    sk_health_init(&node->health, &node->members);
    sk_relay_init(&node->relay, &node->health);
    sk_users_init(&node->users, &node->env, &node->spaces.cache.known);
    node->spaces.users = &node->users;
    sk_clients_init(&node->clients, &node->env, &node->users);
    sk_parking_init(&node->parking);
    sk_engines_init(&node->engines, &node->members, &node->spaces, &node->parking);
    sk_scrub_init(&node->scrub, &node->engines);
    if (config->signer.scheme || config->outside) node->signed_heads = sk_signed_heads_open(disk);
    sk_coordinator_init(&node->coordinator, &node->env, &node->spaces);
    node->commit_recovery = (sk_commit_recovery){.coordinator = &node->coordinator, .sweep_at = SK_NEVER};
    sk_router_init(&node->router, &node->clients, &node->spaces, &node->parking);
    sk_queries_init(&node->queries, &node->members, &node->router, &sk_resp_dialect);
    sk_notifier_init(&node->notifier, &node->router, &node->engines);
    node->notifier.subscribers.audience.describe = sk_pubsub_describe;
    sk_access_init(&node->access, &node->engines, &node->clients);
    node->access.is_command = is_command;
    node->access.copier = &sk_mqtt_copier;
    sk_broker_init(&node->broker, &node->engines, &node->access, &node->notifier.subscribers);
    sk_devices_init(&node->devices, &node->broker, &sk_rules_cut_outs);
    node->login_snapshots = (sk_login_snapshots){.devices = &node->devices, .users = &node->users.table};
    sk_rules_init(&node->rules, &node->engines, (sk_health_finder){sk_health_alarms_find});
    sk_policy_makers_init(&node->policy_makers, &node->spaces);
    sk_clients_speak(&node->clients, &sk_mqtt_dialect, &node->broker);
    sk_cluster_init(&node->cluster, &node->engines, &node->clients);
    sk_lead_init(&node->lead, &node->health, &node->cluster);
    node->commands = &sk_node_commands;
    sk_reports_init(&node->reports, &node->members);

    int error = sk_cluster_recover(&node->cluster, problem, problem_size);
    if (!error) find_level(node);
    if (!error) sk_outage_start(node);
    if (!error) sk_verdict_note_progress(node);
    if (!error) sk_broker_start(&node->broker);
    if (!error) sk_devices_start(&node->devices);
    if (!error) sk_login_snapshots_start(&node->login_snapshots);
    if (!error) error = sk_config_start(node, problem, problem_size);
    if (!error) error = sk_access_start(&node->access, problem, problem_size);
    if (error) sk_node_close(node);
    else *out = node;
    return error;
}

void sk_node_close(sk_node *node)
{
    node->env.config.audit = NULL;     // it may be closed already, and ending a login would write to it
    sk_clients_deinit(&node->clients); // first, because their waits may use the spaces
    sk_broker_deinit(&node->broker);
    sk_devices_deinit(&node->devices);
    sk_login_snapshots_deinit(&node->login_snapshots);
    sk_lead_deinit(&node->lead);
    sk_cluster_deinit(&node->cluster);
    sk_access_deinit(&node->access);
    sk_notifier_deinit(&node->notifier);
    sk_queries_deinit(&node->queries);
    sk_router_deinit(&node->router);
    sk_coordinator_deinit(&node->coordinator);
    sk_signed_heads_close(node->signed_heads);
    sk_export_end(&node->backup);
    sk_scrub_deinit(&node->scrub);
    sk_rules_stop(&node->rules);
    sk_engines_deinit(&node->engines);
    sk_rules_deinit(&node->rules);
    sk_policy_makers_deinit(&node->policy_makers);
    sk_parking_deinit(&node->parking);
    sk_catalogue_cache_deinit(&node->spaces.cache);
    sk_reports_deinit(&node->reports);
    sk_runner_link_deinit(&node->runner);
    if (node->clients.tracer) sk_tracer_close(node->clients.tracer);
    sk_relay_deinit(&node->relay);
    sk_health_deinit(&node->health);
    sk_users_deinit(&node->users);
    sk_members_deinit(&node->members);
    sk_buffer_deinit(&node->env.scratch);
    sk_free(node);
}

void sk_node_drain(sk_node *node)
{
    sk_broker_stop(&node->broker);
    sk_outage_stop(node);
    sk_lead_drain(&node->lead);
}

bool sk_node_is_draining(const sk_node *node)
{
    return node->lead.draining;
}

bool sk_node_stopping(sk_node *node)
{
    sk_broker_stop(&node->broker);
    if (node->lead.draining || !sk_broker_is_idle(&node->broker)) return false;
    bool begins = !node->env.stopping;
    node->env.stopping = true;
    if (begins) sk_lineage_stop(&node->cluster.lineage);
    if (begins) sk_engines_log_stop(&node->engines);
    if (!sk_engines_are_idle(&node->engines) || !sk_cluster_is_idle(&node->cluster)) return false;
    if (!sk_list_empty(&node->clients.dirty) || !sk_list_empty(&node->clients.later)) return false;
    if (!sk_coordinator_is_idle(&node->coordinator) || !sk_list_empty(&node->parking.locked)) return false;
    if (!sk_scrub_is_idle(&node->scrub) || !sk_devices_are_idle(&node->devices)) return false;
    sk_wal_conclude(node->engines.wal);
    return !sk_wal_busy(node->engines.wal);
}

void sk_node_reconfigure(sk_node *node, const sk_node_config *fresh)
{
    sk_node_config *config = &node->env.config;
    config->commit_delay = fresh->commit_delay;
    config->space_memory_max = fresh->space_memory_max;
    config->clients_memory_max = fresh->clients_memory_max;
    config->request_size_max = fresh->request_size_max;
    config->reply_size_max = fresh->reply_size_max;
    config->client_output_max = fresh->client_output_max;
    config->client_pending_max = fresh->client_pending_max;
    config->origin_pending_max = fresh->origin_pending_max;
    config->origin_bytes_max = fresh->origin_bytes_max;
    config->password_rounds = fresh->password_rounds;
    config->compression = fresh->compression;
    config->compression_threshold = fresh->compression_threshold;
}

uint64_t sk_node_last_batch(const sk_node *node)
{
    return sk_wal_last_batch(node->engines.wal);
}

sk_tracer *sk_node_trace(sk_node *node, uint64_t seed, uint64_t one_in)
{
    SK_ASSERT(!node->clients.tracer);
    return node->clients.tracer = node->engines.tracer = sk_tracer_open(&node->members, seed, one_in);
}

// ---- Members ----

// Tells every room of a newer member table.
static void take_members(sk_node *node, const sk_member_table *table)
{
    sk_members *members = &node->members;
    if (!sk_members_are_behind(members, table)) return;
    bool stays = sk_member_table_find(table, node->env.identity.node) != NULL;
    bool roles = stays && table->roles_version != members->table.roles_version;
    sk_member_table copy = *table; // stepping the system space may change the original
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (stays && sk_member_table_find(&copy, peer->id)) continue;
        sk_node_peer_down(node, peer->id);
        for (size_t i = 0; i < node->spaces.count; i++)
            sk_broadcast_forget(&sk_engine_of(node->spaces.list[i])->pending.broadcast, peer);
    }
    sk_members_take(members, &copy);
    node->health.stale = true;
    for (size_t i = 0; roles && i < node->spaces.count; i++) sk_engine_tell_members(sk_engine_of(node->spaces.list[i]));
    node->spaces.status_changed = true;
}

static void note_saved_members(sk_node *node)
{
    const sk_catalogue_cache *cache = &node->spaces.cache;
    if (cache->known.members.roles_version <= node->engines.roles_saved || !sk_catalogue_cache_current(cache)) return;
    node->engines.roles_saved = cache->known.members.roles_version;
    for (size_t i = 0; i < node->spaces.count; i++) sk_engine_members_saved(sk_engine_of(node->spaces.list[i]));
}

static void receive_members(sk_node *node, sk_slice bytes)
{
    sk_member_table table;
    if (sk_member_table_decode(&table, bytes)) take_members(node, &table);
}

unsigned sk_node_level(const sk_node *node)
{
    return node->env.level;
}

const sk_member_table *sk_node_members(const sk_node *node)
{
    return &node->members.table;
}

const sk_past *sk_node_past(const sk_node *node)
{
    return sk_lineage_past(&node->cluster.lineage);
}

bool sk_node_must_restart(const sk_node *node)
{
    return node->engines.contradicted || sk_lineage_must_restart(&node->cluster.lineage);
}

bool sk_node_is_removed(const sk_node *node)
{
    return node->members.removed;
}

// ---- A turn ----

void sk_node_time(sk_node *node, sk_ns now)
{
    if (now > node->env.now) node->env.now = now;
}

static void note_sync(sk_node *node)
{
    sk_latency_events *latency = &node->clients.latency;
    sk_ns took = sk_wal_stats_of(node->engines.wal).sync_last;
    if (took != latency->last_sync) sk_latency_event(latency, SK_LATENCY_FSYNC, node->env.now, took);
    latency->last_sync = took;
}

sk_ns sk_node_turn(sk_node *node)
{
    node->turns++;
    node->env.turning = true;
    sk_statistics_turn(&node->clients.statistics, node->env.now);
    take_members(node, sk_cluster_member_table(&node->cluster));
    note_saved_members(node);
    sk_members_announce(&node->members);
    sk_lineage_turn(&node->cluster.lineage);
    sk_clients_shed(&node->clients);
    sk_disks_turn(&node->disks, &node->engines, &node->health);
    sk_headroom_turn(&node->headroom, &node->engines, &node->health, &node->clients);
    sk_troubles_turn(node);
    sk_wear_turn(&node->engines.wear, &node->env);
    sk_health_turn(&node->health);
    sk_relay_turn(&node->relay);
    sk_lead_turn(&node->lead);
    sk_access_turn(&node->access);
    if (node->clients.latency.threshold) note_sync(node);

    // Spaces open and close, and the requests that waited for that go on.
    sk_cluster_turn(&node->cluster);
    sk_databases_turn(&node->router.databases);
    sk_router_retry(&node->router);
    sk_cluster_answer_waiters(&node->cluster);
    sk_coordinator_turn(&node->coordinator);
    sk_locked_turn(&node->parking, &node->spaces);
    sk_queries_turn(&node->queries);
    sk_scrub_turn(&node->scrub);
    if (node->backup.spaces && node->env.now >= node->backup.expires) sk_export_end(&node->backup);

    // Replication comes first, so that the disk and the peers work while we do the rest.
    sk_devices_turn(&node->devices);
    sk_broker_turn(&node->broker);
    sk_lineage_report(&node->cluster.lineage);
    sk_engines_turn(&node->engines);
    sk_broker_end_turn(&node->broker);
    sk_notifier_turn(&node->notifier);
    sk_sentinel_turn(node);
    sk_login_snapshots_turn(&node->login_snapshots);

    // Long work, a slice of each.
    bool more = sk_router_work(&node->router);
    more |= sk_engines_work(&node->engines);
    sk_commit_recovery_turn(&node->commit_recovery, &node->engines);
    sk_verdict_note_progress(node);
    if (sk_outage_turn(node)) sk_verdict_tell_peers(node);
    sk_rules_turn(&node->rules);
    sk_policy_makers_turn(&node->policy_makers, node->env.now);

    sk_router_unblock(&node->router);
    sk_clients_flush(&node->clients);
    sk_engines_flush(&node->engines);
    node->env.turning = false;

    sk_ns at = sk_engines_end_turn(&node->engines, more);
    if (more || sk_members_are_behind(&node->members, sk_cluster_member_table(&node->cluster))) return 0;
    at = sk_earlier(at, sk_clients_deadline(&node->clients));
    at = sk_earlier(at, sk_databases_deadline(&node->router.databases));
    at = sk_earlier(at, sk_queries_deadline(&node->queries));
    at = sk_earlier(at, sk_notifier_deadline(&node->notifier));
    at = sk_earlier(at, sk_broker_deadline(&node->broker));
    at = sk_earlier(at, sk_devices_deadline(&node->devices));
    at = sk_earlier(at, sk_login_snapshots_deadline(&node->login_snapshots));
    at = sk_earlier(at, sk_rules_deadline(&node->rules));
    at = sk_earlier(at, sk_policy_makers_deadline(&node->policy_makers));
    at = sk_earlier(at, sk_health_deadline(&node->health));
    at = sk_earlier(at, sk_troubles_deadline(&node->troubles));
    at = sk_earlier(at, sk_headroom_deadline(&node->headroom));
    at = sk_earlier(at, sk_relay_deadline(&node->relay));
    at = sk_earlier(at, sk_lead_deadline(&node->lead));
    at = sk_earlier(at, sk_access_deadline(&node->access));
    at = sk_earlier(at, sk_lineage_deadline(&node->cluster.lineage));
    at = sk_earlier(at, sk_level_deadline(&node->members));
    at = sk_earlier(at, sk_peers_deadline(&node->members));
    at = sk_earlier(at, sk_scrub_deadline(&node->scrub));
    at = sk_earlier(at, sk_parking_deadline(&node->parking));
    at = sk_earlier(at, sk_locked_deadline(&node->parking));
    at = sk_earlier(at, sk_earlier(sk_coordinator_deadline(&node->coordinator), node->commit_recovery.sweep_at));
    return sk_earlier(at, sk_cluster_deadline(&node->cluster));
}

// ---- Peers ----

static uint64_t founding(const sk_node *node)
{
    uint64_t logged = node->spaces.list[SK_SPACE_SYSTEM]->status.founding;
    return logged ? logged : node->members.table.founding;
}

void sk_node_hello(const sk_node *node, sk_hello *out)
{
    sk_handshake_hello(&node->members, founding(node), out);
    sk_lineage_greet(&node->cluster.lineage, out);
}

void sk_node_meet(sk_node *node, const sk_hello *hello)
{
    sk_lineage_meet(&node->cluster.lineage, founding(node), hello);
}

// Whether it is another directory, or an earlier state of it, than the linked one. A replaced one retires by itself.
static bool is_twin(sk_node *node, const sk_hello *hello)
{
    const sk_peer *peer = sk_members_peer(&node->members, hello->node);
    bool is_of_site = !memcmp(hello->cluster, node->env.identity.cluster.bytes, sizeof hello->cluster) &&
                      (!hello->founding || hello->founding == founding(node));
    return is_of_site && peer && peer->linked && (hello->mark != peer->mark || hello->boot < peer->boot) &&
           !sk_replaced_is_over(&sk_lineage_past(&node->cluster.lineage)->replaced, hello->mark);
}

int sk_node_peer_judge(sk_node *node, const sk_hello *hello, char *why, size_t why_size)
{
    sk_member_table table;
    // A replaced directory keeps its own table, by which its machine's saved login can still ask for the status.
    if (!node->cluster.lineage.record.is_replaced && sk_handshake_table(&node->members, founding(node), hello, &table))
        take_members(node, &table);
    sk_node_meet(node, hello);
    bool has_seat = hello->mark && sk_peer_linked(&node->members, hello->node) &&
                    sk_seats_holder(&node->cluster, hello->node) == hello->mark;
    int error = sk_handshake_judge(&node->members, founding(node), hello, has_seat, why, why_size);
    if (!error) error = sk_lineage_judge(&node->cluster.lineage, hello, why, why_size);
    if (error && is_twin(node, hello)) sk_troubles_note_twin(node);
    return error;
}

static void link_up(sk_node *node, const sk_hello *hello, bool relayed)
{
    sk_peer *peer = sk_members_peer(&node->members, hello->node);
    SK_ASSERT(peer);
    sk_node_peer_down(node, peer->id);
    peer->relayed = relayed;
    sk_peer_up(&node->members, peer, hello);
    sk_level_link(&node->members, peer);
    sk_lineage_link_up(&node->cluster.lineage, peer);
    find_level(node);
    sk_health_link_changed(&node->health, peer);
    sk_relay_link_changed(&node->relay, peer);
    peer->users = (sk_peer_users){0};
    sk_adverts_link(&node->notifier.adverts, peer);
    node->spaces.status_changed = true;
    for (size_t i = 0; i < node->spaces.count; i++) sk_engine_link_up(sk_engine_of(node->spaces.list[i]), peer);
}

void sk_node_peer_up(sk_node *node, const sk_hello *hello)
{
    link_up(node, hello, false);
}

void sk_node_peer_up_relayed(sk_node *node, const sk_hello *hello)
{
    link_up(node, hello, true);
}

void sk_node_peer_down(sk_node *node, sk_node_id id)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (!peer || !peer->linked) return;
    sk_peer_down(&node->members, peer);
    sk_relay_link_changed(&node->relay, peer);
    sk_query_lose(&node->queries, id);
    sk_health_link_changed(&node->health, peer);
    sk_adverts_link(&node->notifier.adverts, peer);
    for (size_t i = 0; i < node->spaces.count; i++) sk_engine_link_down(sk_engine_of(node->spaces.list[i]), id);
}

void sk_node_peer_absent(sk_node *node, sk_node_id id, const char *why)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (peer) snprintf(peer->why, sizeof peer->why, "%s", why);
}

void sk_node_peer_seen(sk_node *node, sk_node_id id, const char *address)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (!peer) return;
    (void)sk_member_address_set(peer->seen, sk_slice_text(address));
    peer->place_coming = sk_hash64(0, address, strlen(address));
}

bool sk_node_peer_shunned(const sk_node *node, sk_node_id peer)
{
    return sk_relay_shuns(&node->relay, peer);
}

size_t sk_node_circuit_write(sk_node *node, sk_node_id peer, sk_slice bytes)
{
    return sk_relay_write(&node->relay, peer, bytes);
}

void sk_node_circuit_end(sk_node *node, sk_node_id peer)
{
    sk_relay_end(&node->relay, peer);
}

static void receive(sk_node *node, sk_peer *peer, const sk_frame *frame)
{
    sk_space *space = sk_spaces_find(&node->spaces, frame->space);
    if (frame->kind == SK_FRAME_ADVERTS) sk_notifier_receive(&node->notifier, peer, frame->payload);
    else if (frame->kind == SK_FRAME_REPORT) sk_report_receive(node, peer->id, frame->payload);
    else if (space && frame->kind == SK_FRAME_DIGEST) sk_scrub_receive(&node->scrub, space, peer->id, frame->payload);
    else if (frame->kind == SK_FRAME_HEALTH) sk_health_receive(&node->health, peer, frame->payload);
    else if (frame->kind == SK_FRAME_MQTT_BATCH || frame->kind == SK_FRAME_MQTT_CONFIRM)
        sk_mqtt_peers_receive(&node->broker, peer->id, frame);
    else if (frame->kind == SK_FRAME_TOPOLOGY || frame->kind == SK_FRAME_CIRCUIT)
        sk_relay_receive(&node->relay, peer, frame);
    else if (frame->kind == SK_FRAME_ASK) sk_query_on_ask(&node->queries, peer->id, frame->payload);
    else if (frame->kind == SK_FRAME_TELL) sk_query_on_tell(&node->queries, peer->id, frame->payload);
    else if (frame->kind == SK_FRAME_LEVEL) sk_level_receive(&node->members, peer, frame->payload);
    else if (frame->kind == SK_FRAME_LINEAGE) sk_lineage_receive(&node->cluster.lineage, peer, frame->payload);
    else if (frame->kind == SK_FRAME_USERS) sk_spread_receive(&node->access, peer, frame->payload);
    else if (space) sk_engine_receive(sk_engine_of(space), peer, frame);
}

static void receive_plain(sk_node *node, sk_peer *peer, const sk_frame *frame)
{
    sk_frame whole;
    if (frame->kind != SK_FRAME_PART) {
        receive(node, peer, frame);
    } else if (sk_unfinished_add(&peer->parts, frame, &whole)) {
        receive(node, peer, &whole);
        sk_unfinished_taken(&peer->parts, whole.space);
    }
}

static void receive_packed(sk_node *node, sk_peer *peer, const sk_frame *packed)
{
    sk_compression *link = &peer->queue.packing;
    sk_slice frames = sk_compression_receive(&node->members.packers, link, peer->id, packed, &peer->queue.urgent);
    for (sk_frame frame; sk_compression_next(link, packed->space, &frames, &frame);) receive_plain(node, peer, &frame);
}

void sk_node_peer_receive(sk_node *node, sk_node_id id, const sk_frame *frame)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (!peer || !peer->linked || peer->queue.packing.broken) return;
    peer->heard_at = node->env.now;
    if (sk_peer_flow_control(&node->members, peer, frame)) return;
    if (frame->kind == SK_FRAME_MEMBERS) receive_members(node, frame->payload);
    else if (frame->kind == SK_FRAME_PACKED) receive_packed(node, peer, frame);
    else receive_plain(node, peer, frame);
}

// ---- Clients ----

sk_client *sk_node_client_open(sk_node *node, void *handle, const char *address)
{
    if (node->clients.count < node->env.config.clients_max)
        return sk_node_client_open_as(node, &sk_resp_dialect, handle, address);
    node->clients.rejected++; // only a client port hands out spare places
    return NULL;
}

sk_client *sk_node_client_open_extra(sk_node *node, void *handle, const char *address)
{
    return sk_client_open_extra(&node->clients, &sk_resp_dialect, handle, address);
}

sk_client *sk_node_client_open_as(sk_node *node, const sk_dialect *dialect, void *handle, const char *address)
{
    sk_client *client = sk_client_open(&node->clients, dialect, handle, address);
    // It may never log in. There is a place for it, or it would not have been opened.
    if (client && sk_client_has_slots(client) && sk_client_user(client))
        (void)sk_client_lacks_place(client, (sk_applicant){.user = SK_USER_ANONYMOUS});
    return client;
}

void sk_node_limit_spare(sk_node *node, uint32_t places)
{
    node->clients.places.spare_max = places;
}

bool sk_node_note_refusal(sk_node *node, const char *action, const char *address, const char *why)
{
    sk_refused refused = {.action = action, .address = address, .why = why, .unproven = true};
    return sk_refused_add(&node->users.refused_table, node->env.now, &refused) != 0;
}

void sk_node_client_encrypted(sk_client *client, uint64_t issued_ms, uint64_t machine)
{
    client->credential =
        (sk_credential){.certificate = machine ? machine : issued_ms, .is_machine = machine != 0, .is_encrypted = true};
}

void sk_node_take_generations(const sk_node *node, uint64_t *stamp, sk_buffer *out)
{
    uint64_t present = (uint64_t)node->users.table.version + 1;
    if (*stamp != present) sk_user_table_list_generations(&node->users.table, out);
    *stamp = present;
}

void sk_node_client_certified(sk_node *node, sk_client *client, const char *name)
{
    const sk_user *user = sk_user_by_name(&node->users.table, sk_slice_text(name));
    if (!node->users.known || !user || !user->on) return;
    const char *ending = sk_certificate_ending(client, user);
    if (ending) {
        (void)sk_node_note_refusal(node, "login", client->address, ending);
        return;
    }
    if (sk_client_lacks_place(client, (sk_applicant){.user = user->id, .credential = SK_CREDENTIAL_CERTIFICATE})) {
        sk_client_push(client, sk_slice_text("-ERR " SK_PHRASE_TOO_MANY_CLIENTS "\r\n"));
        return;
    }
    client->credential.kind = SK_CREDENTIAL_CERTIFICATE;
    sk_client_log_in(client, user->id, "certificate");
}

bool sk_node_client_logged_in(const sk_client *client)
{
    if (client->id == SK_CONTAINER(client->all, sk_node, clients)->runner.client) return true;
    bool own_rules = client->login_required || client->anonymous || client->admitted;
    return sk_client_user(client) && !(own_rules && client->caller.user == SK_USER_ANONYMOUS);
}

bool sk_node_has_users(const sk_node *node)
{
    return node->users.known && !sk_user_by_id(&node->users.table, SK_USER_ANONYMOUS);
}

size_t sk_node_client_receive(sk_node *node, sk_client *client, sk_slice input)
{
    SK_ASSERT(client->all == &node->clients);
    return client->dialect->receive(client, input);
}

void sk_node_client_drained(sk_node *node, sk_client *client)
{
    SK_ASSERT(client->all == &node->clients);
    sk_client_drained(client);
}

void sk_node_client_hung_up(sk_client *client)
{
    if (!sk_client_has_slots(client)) return;
    client->hung_up = true;
    if (client->wait) sk_wait_look(client->wait);
}

void sk_node_client_gone(sk_node *node, sk_client *client)
{
    SK_ASSERT(client->all == &node->clients && client->handle);
    sk_client_gone(client);
}

uint64_t sk_node_wall_ms(sk_node *node)
{
    return sk_wall_look(&node->members).now_ms;
}

bool sk_node_client_stalled(const sk_client *client)
{
    return client->stalled;
}

bool sk_node_client_paced(const sk_client *client)
{
    if (!sk_client_has_slots(client)) return client->paced;
    return client->paced || client->queued_reads.count || (client->wait && client->wait->when == SK_WAIT_SLICES);
}

bool sk_node_client_busy(const sk_client *client)
{
    if (!sk_client_has_slots(client)) return client->out.size != 0;
    return client->slots.count != 0 || client->wait != NULL || client->out.size != 0;
}

bool sk_node_clients_crowd(const sk_node *node)
{
    return sk_clients_crowd(&node->clients);
}

void sk_node_lacks_descriptors(sk_node *node)
{
    node->troubles.descriptors_at = node->env.now;
}

// ---- Facts ----

const sk_identity *sk_node_identity(const sk_node *node)
{
    return &node->env.identity;
}

bool sk_node_outvoted(const sk_node *node, uint32_t *space, uint64_t *snapshot)
{
    bool outvoted = node->scrub.phase == SK_SCRUB_OUTVOTED;
    const sk_space *found = outvoted ? sk_spaces_find(&node->spaces, (uint32_t)node->scrub.item) : NULL;
    *space = found ? found->id : 0;
    *snapshot = found ? sk_engine_of(found)->snapshot.position : 0;
    return outvoted;
}

bool sk_node_is_marked(const sk_node *node)
{
    return sk_wal_is_marked(node->engines.wal) || sk_catalogue_cache_is_unmended(&node->spaces.cache);
}

bool sk_node_is_log_failing(const sk_node *node)
{
    return sk_wal_is_failing(node->engines.wal);
}

size_t sk_node_space_count(const sk_node *node)
{
    return node->spaces.count;
}

sk_space_facts sk_node_space_facts(const sk_node *node, size_t index, bool with_digest)
{
    return sk_facts_of_space(node, index, with_digest);
}

sk_space_progress sk_node_space_progress(const sk_node *node, size_t index)
{
    SK_ASSERT(index < node->spaces.count);
    const sk_space *space = node->spaces.list[index];
    return (sk_space_progress){.id = space->id,
                               .protocol = space->protocol,
                               .replica = space->replica,
                               .applied = space->applied,
                               .snapshot_position = sk_engine_of(space)->snapshot.position,
                               .clock_ms = space->clock.applied_ms,
                               .repeats = space->repeats,
                               .fetches = sk_engine_of(space)->fetched,
                               .relogged = sk_engine_of(space)->relogged,
                               .spliced = sk_engine_of(space)->pending.proposals.ahead.spliced,
                               .snapshots_installed = sk_engine_of(space)->snapshots_installed};
}

const sk_replica *sk_node_replica(const sk_node *node, uint32_t id, const sk_protocol **protocol)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        if (node->spaces.list[i]->id != id) continue;
        *protocol = node->spaces.list[i]->protocol;
        return node->spaces.list[i]->replica;
    }
    return NULL;
}

uint64_t sk_node_work(const sk_node *node)
{
    uint64_t work = 0;
    for (size_t i = 0; i < node->spaces.count; i++) work += node->spaces.list[i]->machine->work;
    return work;
}

void sk_node_check(sk_node *node)
{
    for (size_t i = 0; i < node->spaces.count; i++) sk_engine_check(sk_engine_of(node->spaces.list[i]));
    sk_broker_check(&node->broker);
    sk_wal_check(node->engines.wal);
}
