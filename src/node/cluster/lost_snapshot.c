// A node that has lost a snapshot, and that no peer can refill, goes on without that data. The backups may be its only
// copy, so the site disowns them (catalogue/backups.h). The lineage's record keeps that duty over a restart.
//
// A damaged log needs none of this: it loses the adopted numbers together with the writes that they follow.
#include "node/cluster/cluster.h"

#include "node/catalogue/backups.h"
#include "node/catalogue/catalogue_machine.h"

static const sk_ns repeat_pause = 1 * SK_S;

void sk_lost_snapshot_turn(sk_cluster *cluster)
{
    uint64_t boot = cluster->lineage.record.loss_boot;
    sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    if (!boot) return;
    if (sk_backups_are_disowned(sk_catalogue_machine_keyspace(system->machine), boot)) {
        cluster->lineage.record.loss_boot = 0;
        cluster->lineage.must_save = true;
    } else if (system->status.leader && cluster->env->now >= cluster->disown_at) {
        sk_buffer entry = {0};
        sk_backups_write_disown(&entry, boot);
        sk_engine_submit_encoded(sk_engine_of(system), NULL, 0, 2, sk_buffer_slice(&entry));
        sk_buffer_deinit(&entry);
        cluster->disown_at = cluster->env->now + repeat_pause;
    }
}
