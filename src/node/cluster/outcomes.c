// Answers SPACE CREATE and SPACE DROP once the catalogue says how they ended.
#include "node/cluster/cluster.h"

#include "base/alloc.h"

// A missing node only matters for a leaderless space.
static void write_kept(const sk_cluster *cluster, const sk_outcome *outcome, sk_reply *reply)
{
    const sk_space *space = sk_spaces_find(cluster->spaces, outcome->id);
    sk_drop_reports reports = sk_drop_reports_of(cluster, outcome->version);
    if (space && space->protocol->refuses.leader && reports.missing)
        sk_reply_errorf(reply, SK_ERR_SPACE_MISSES_NODE, reports.missing);
    else sk_reply_error(reply, SK_ERR_SPACE_HOLDS_KEYS);
}

static void write_dropped(const sk_cluster *cluster, const sk_outcome *outcome, sk_reply *reply)
{
    bool unheard = sk_catalogue_by_id(&cluster->spaces->cache.known, outcome->id) != NULL;
    sk_node_id missing = unheard ? sk_drop_reports_of(cluster, outcome->version).missing : 0;
    sk_buffer text = {0};
    sk_buffer_append_text(&text, "OK");
    if (missing)
        sk_buffer_printf(&text,
                         ", but node %u is away: what only it holds is lost, and what it answers with this prefix "
                         "until it hears of this. " SK_DROP_WARNING,
                         missing);
    sk_buffer_append_byte(&text, 0);
    sk_reply_simple(reply, (const char *)text.data);
    sk_buffer_deinit(&text);
}

static void write_outcome(const sk_cluster *cluster, const sk_outcome *outcome, sk_reply *reply)
{
    switch (outcome->kind) {
    case SK_OUTCOME_ACTIVE: sk_reply_simple(reply, "OK"); return;
    case SK_OUTCOME_DROPPED: write_dropped(cluster, outcome, reply); return;
    case SK_OUTCOME_REFUSED:
        sk_reply_error(
            reply,
            "ERR the default space has keys with this prefix: copy and delete them first, or choose another prefix");
        return;
    case SK_OUTCOME_KEPT: write_kept(cluster, outcome, reply); return;
    }
    sk_reply_error(reply,
                   "ERR this node does not know what became of the request: it is older than the others, update it");
}

static void answer(sk_cluster *cluster, sk_outcome_waiter *one)
{
    const sk_outcome *outcome = sk_catalogue_outcome(&cluster->spaces->cache.known, one->id, one->version);
    bool late = one->deadline <= cluster->env->now;
    if (!outcome && !late) return;
    sk_list_remove(&one->link);
    sk_reply reply = {.out = sk_client_reply_at(one->client, one->slot), .resp = one->client->resp};
    if (outcome) write_outcome(cluster, outcome, &reply);
    else
        sk_reply_error(
            &reply,
            "UNKNOWN begun, and not over within request-timeout: it goes on by itself, SPACE LIST shows how far it is");
    sk_client_complete(one->client, one->slot);
    sk_free(one);
}

void sk_cluster_answer_waiters(sk_cluster *cluster)
{
    for (sk_list *at = cluster->parking->waiting.next; at != &cluster->parking->waiting;) {
        sk_outcome_waiter *one = SK_CONTAINER(at, sk_outcome_waiter, link);
        at = at->next;
        answer(cluster, one);
    }
}
