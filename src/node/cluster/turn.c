#include "node/cluster/cluster.h"

#include <stdio.h>
#include "node/members/level.h"

void sk_cluster_init(sk_cluster *cluster, sk_engines *engines, sk_clients *clients)
{
    *cluster = (sk_cluster){.env = engines->env,
                            .members = engines->members,
                            .clients = clients,
                            .spaces = engines->spaces,
                            .parking = engines->parking,
                            .engines = engines};
    cluster->spaces_look = cluster->driver_look = true;
    cluster->driver_at = cluster->report_again_at = cluster->own_step_at = SK_NEVER;
    sk_list_init(&cluster->unlinking);
}

// Records this start in the system space: boot, feature level, client address, and what the node is.
static void announce(sk_cluster *cluster)
{
    sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    if (cluster->announced || cluster->members->count < 2 || !system->status.leader || system->status.recovering)
        return;
    if (system->status.leader != cluster->env->identity.node &&
        !sk_peer_linked(cluster->members, system->status.leader))
        return;
    cluster->announced = true;
    const sk_node_config *config = &cluster->env->config;
    const char *labels = config->labels;
    char key[32], value[SK_ADDRESS_SIZE_MAX + SK_LABELS_SIZE + SK_LOCATION_SIZE + 140];
    snprintf(key, sizeof key, "node/%u", cluster->env->identity.node);
    snprintf(value, sizeof value, "boot=%llu level=%d address=%s%s%s", (unsigned long long)cluster->env->identity.boot,
             SK_LEVEL, cluster->env->config.client_address, labels[0] ? " labels=" : "", labels);
    size_t size = strlen(value);
    if (config->cores)
        snprintf(value + size, sizeof value - size, " cores=%u memory=%llu location=%s", config->cores,
                 (unsigned long long)config->memory_total, config->location);
    sk_slice argv[] = {sk_slice_text("SET"), sk_slice_text(key), sk_slice_text(value)};
    sk_engine_submit(sk_engine_of(system), NULL, 0, 2, false, 3, argv);
}

// Passes what has happened in the spaces on to the parts that act on it.
static void notice_changes(sk_cluster *cluster)
{
    sk_spaces *spaces = cluster->spaces;
    if (spaces->layout_changed) cluster->spaces_look = cluster->parking->look = true;
    if (spaces->layout_changed || spaces->status_changed) cluster->driver_look = true;
    spaces->layout_changed = spaces->status_changed = false;
}

static void follow_level(sk_cluster *cluster)
{
    sk_level_reach(cluster->members, cluster->spaces->cache.known.level);
    sk_level_turn(cluster->members);
    if (cluster->level_seen != cluster->env->level) cluster->driver_look = true;
    cluster->level_seen = cluster->env->level;
}

void sk_cluster_turn(sk_cluster *cluster)
{
    announce(cluster);
    sk_cluster_follow_catalogue(cluster);
    follow_level(cluster);
    notice_changes(cluster);
    if (cluster->spaces_look && sk_catalogue_cache_current(&cluster->spaces->cache)) {
        cluster->spaces_look = false;
        sk_cluster_open_and_close(cluster);
        cluster->parking->look = true;
    }
    sk_drop_reports_turn(cluster);
    sk_lost_snapshot_turn(cluster);
    sk_membership_turn(cluster);
    notice_changes(cluster);
    sk_driver_turn(cluster);
}

sk_ns sk_cluster_deadline(const sk_cluster *cluster)
{
    return sk_earlier(sk_earlier(sk_catalogue_cache_deadline(&cluster->spaces->cache), cluster->own_step_at),
                      sk_earlier(cluster->driver_at, cluster->report_again_at));
}

bool sk_cluster_is_idle(const sk_cluster *cluster)
{
    return !cluster->spaces->cache.writing && !cluster->members->pledge.writing && sk_list_empty(&cluster->unlinking);
}
