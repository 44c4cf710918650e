// Copies a cluster, so that scenarios with the same beginning need to run it only once.
#ifndef SK_TEST_SUPPORT_PBFT_FORK_H
#define SK_TEST_SUPPORT_PBFT_FORK_H

#include "test/support/pbft_cluster.h"

static inline void *copy_of(const void *bytes, size_t size)
{
    return bytes ? memcpy(sk_alloc(size), bytes, size) : NULL;
}

// Each of these gives a shallow copy its own memory.

static inline void unshare_ring(sk_ring *ring)
{
    if (ring->count) ring->items = copy_of(ring->items, ring->capacity * ring->item_size);
    else sk_ring_init(ring, ring->item_size);
}

static inline void unshare_buffer(sk_buffer *buffer)
{
    sk_slice bytes = sk_buffer_slice(buffer);
    *buffer = (sk_buffer){0};
    if (bytes.size) sk_buffer_append_slice(buffer, bytes);
}

static inline void unshare_entry(sk_pbft_entry *entry)
{
    if (!entry->bytes.data) return;
    entry->bytes.data = copy_of(entry->bytes.data, entry->bytes.size);
    entry->batch.bundles.data = entry->bytes.data + entry->bytes.size - entry->batch.bundles.size;
}

static inline void unshare_entries(sk_ring *entries)
{
    unshare_ring(entries);
    for (size_t i = 0; i < entries->count; i++) unshare_entry(sk_ring_at(entries, i));
}

static inline void unshare_process(process *p)
{
    sk_pbft_replica *r = copy_of(p->replica, sizeof *r);
    p->replica = (sk_replica *)r;
    unshare_ring(&p->records);
    unshare_ring(&p->held);
    unshare_entries(&r->log.entries);
    unshare_entries(&r->fetch.entries);
    for (unsigned i = 0; i < SK_PBFT_WINDOW; i++) unshare_entry(&r->early[i]);
    for (unsigned i = 0; i < SK_TRUST_MEMBERS_MAX; i++) unshare_buffer(&r->members[i].slot.bytes);
    unshare_ring(&r->outbox.reads);
    unshare_buffer(&r->outbox.requests);
    unshare_buffer(&r->scratch);
}

// Close the copy first: it borrows keys, records and messages from the original.
static inline cluster *cluster_fork(const cluster *original)
{
    cluster *c = copy_of(original, sizeof *c);
    c->arena = (sk_arena){0};
    c->effects = (sk_effects){0};
    unshare_ring(&c->network);
    unshare_ring(&c->hashes);
    for (unsigned i = 0; i < c->count; i++) unshare_process(&c->processes[i]);
    return c;
}

#endif
