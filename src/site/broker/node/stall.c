#include "site/broker/node/stall.h"

#include "node/engine/transfer.h"

// A node that is detached may be catching up, and serves the topics of mergeable spaces meanwhile if its disk works.
static bool something_waits(const sk_broker *broker)
{
    const sk_space *home = broker->home;
    if (!broker->attachment.id) return broker->merged.spaces.size && sk_engine_of(home)->marks.count;
    if (sk_transfer_is_failing(sk_engine_of(home))) return true; // it gets no entries, so it does not know of them
    return sk_engine_of(home)->marks.count || home->status.committed > home->applied ||
           !sk_list_empty(&broker->peers.frames);
}

static void take_answer(sk_broker *broker)
{
    sk_mqtt_stall *stall = &broker->stall;
    bool failed = stall->read.reply.size, counts = stall->since && stall->since <= stall->asked_at;
    sk_list_remove(&stall->read.link);
    sk_buffer_deinit(&stall->read.reply);
    stall->asked_at = 0;
    stall->stalls += failed && counts && !stall->stalled;
    stall->stalled = failed && counts;
    if (counts) stall->since = broker->env->now;
}

void sk_mqtt_stall_turn(sk_broker *broker, bool has_leader)
{
    sk_mqtt_stall *stall = &broker->stall;
    sk_ns now = broker->env->now;
    // A leader that cannot write hands over or commits nothing, so nobody is better off elsewhere.
    bool follows = has_leader && !sk_space_leads(broker->home);
    bool works = broker->home->rehearsal || broker->home->partly_applied; // on a long entry, as all nodes do
    if (!follows || works || stall->applied != broker->home->applied) {
        stall->moved_at = now;
        stall->since = 0;
        stall->stalled = false;
    }
    stall->applied = broker->home->applied;
    if (stall->asked_at && !sk_list_empty(&stall->answered)) take_answer(broker);
    if (!follows || !(stall->stalled || something_waits(broker))) stall->since = 0;
    else if (!stall->since) stall->since = now;
    if (stall->asked_at || now < sk_mqtt_stall_deadline(broker)) return;
    stall->asked_at = now;
    sk_list_init(&stall->answered);
    stall->read = (sk_future){.resolved = &stall->answered};
    sk_reads_add(&sk_engine_of(broker->home)->pending.reads,
                 &(sk_task){.future = &stall->read, .command = sk_slice_text("")});
}

sk_ns sk_mqtt_stall_deadline(const sk_broker *broker)
{
    const sk_mqtt_stall *stall = &broker->stall;
    if (stall->asked_at) return sk_list_empty(&stall->answered) ? SK_NEVER : 0;
    return stall->since && !broker->env->stopping ? stall->since + broker->env->config.request_timeout : SK_NEVER;
}
