// Changing members, for a cluster of raft_cluster.h. A membership is written as one letter per node, from node 1 on:
// v voter, l learner, w witness, x leaving, - not listed.
#ifndef TEST_SUPPORT_RAFT_MEMBERS_H
#define TEST_SUPPORT_RAFT_MEMBERS_H

#include "test/support/raft_cluster.h"

// Makes this the newest membership. No node knows of it yet.
static void members_decide(cluster *c, const char *letters)
{
    static const char roles[] = "vlwx"; // in the order of enum sk_member_role
    c->wanted = (wish){.version = c->wanted.version + 1};
    for (sk_node_id id = 1; letters[id - 1]; id++) {
        const char *role = strchr(roles, letters[id - 1]);
        if (role)
            c->wanted.list[c->wanted.count++] =
                (sk_member){.id = id, .role = (enum sk_member_role)(role - roles), .mark = c->nodes[id].mark};
    }
}

static void members_tell(cluster *c, sk_node_id id)
{
    c->nodes[id].wanted = c->wanted;
    cluster_step(c, id, (sk_event){.kind = SK_EVENT_MEMBERS, .members = membership_of(&c->wanted)});
}

static void members_want(cluster *c, const char *letters)
{
    members_decide(c, letters);
    for (sk_node_id id = 1; id <= c->count; id++) members_tell(c, id);
}

static sk_configuration members_of(cluster *c, sk_node_id id)
{
    sk_configuration configuration;
    sk_raft.configuration(c->nodes[id].replica, &configuration);
    return configuration;
}

// The committed configuration as that node knows it. Valid until the next call.
static const char *members_text(cluster *c, sk_node_id id)
{
    static char letters[NODES_MAX + 1];
    sk_configuration configuration = members_of(c, id);
    memset(letters, '-', c->count);
    letters[c->count] = 0;
    for (size_t i = 0; i < configuration.count; i++)
        letters[configuration.list[i].id - 1] = "vlw"[configuration.list[i].role];
    return letters;
}

// Directories with marks, not started. The first `founders` found the cluster; the others open with no configuration.
static cluster *members_new(size_t founders, size_t count, uint64_t seed)
{
    cluster *c = cluster_new_idle(count, seed);
    c->members = founders;
    c->latency = 0;
    for (sk_node_id id = 1; id <= count; id++) {
        c->nodes[id].mark = ++c->mark_last;
        c->nodes[id].joiner = id > founders;
    }
    return c;
}

// Starts all nodes. Node 1 leads.
static cluster *members_found(cluster *c)
{
    cluster_start_all(c);
    cluster_make_leader(c, 1);
    c->latency = SK_MS;
    cluster_run(c, SK_S);
    return c;
}

// Kills it, and its links close.
static void members_stop(cluster *c, sk_node_id id)
{
    cluster_kill(c, id);
    cluster_drop(c, id, 0);
    cluster_drop(c, 0, id);
    for (sk_node_id other = 1; other <= c->count; other++) cluster_link(c, other, id, false);
}

static void members_new_disk(cluster *c, sk_node_id id)
{
    members_stop(c, id);
    cluster_wipe(c, id);
    c->nodes[id].mark = ++c->mark_last;
    c->nodes[id].joiner = true;
}

static bool commits(cluster *c, sk_node_id id, sk_ns within)
{
    uint64_t request = cluster_submit(c, id, "w");
    cluster_run(c, within);
    return c->ends[request].kind == END_APPLIED;
}

static bool reads(cluster *c, sk_node_id id, sk_ns within)
{
    uint64_t request = cluster_read(c, id);
    cluster_run(c, within);
    return c->ends[request].kind == END_QUERIED;
}

#endif
