// One round trip through a backup (docs/internals/primary.md).
//
// Where the primary and one backup are enough for the view, an entry on both their disks is committed, whether or not
// the primary knows yet. So it *announces* how far its disk is to a backup whose clients wait, and that backup commits
// as far as its own disk is too. The reports that a later primary collects include one of the two (V3).
#include "protocol/primary/primary.h"

static bool suffices_with(const sk_primary_replica *replica, const sk_primary_peer *peer)
{
    const sk_primary_view *view = &replica->view;
    if (replica->wanted.count || view->lag || replica->commit < replica->start) return false;
    return view->count - view->slack <= 2 && sk_primary_is_counted(view, peer);
}

void sk_primary_announce(sk_primary_replica *replica)
{
    for (size_t i = 0; i < replica->peer_count; i++) {
        sk_primary_peer *peer = &replica->peers[i];
        uint64_t position = sk_primary_min(peer->progress.awaited, replica->log.durable);
        if (position <= sk_primary_max(replica->commit, peer->progress.told_durable)) continue;
        if (!peer->linked || !suffices_with(replica, peer)) continue;
        peer->progress.told_durable = position;
        replica->announced = sk_primary_max(replica->announced, position);
        sk_primary_send(
            replica, peer->id,
            (sk_primary_message){.kind = SK_PRIMARY_DURABLE, .commit = position, .id = peer->progress.report.id});
    }
}

void sk_primary_on_durable(sk_primary_replica *replica, const sk_primary_message *message)
{
    if (message->id == replica->copy) replica->announced = sk_primary_max(replica->announced, message->commit);
}

void sk_primary_commit_announced(sk_primary_replica *replica)
{
    uint64_t on_disk = sk_primary_min(replica->verified, replica->log.durable);
    replica->commit = sk_primary_max(replica->commit, sk_primary_min(replica->announced, on_disk));
}
