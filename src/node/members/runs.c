#include "node/members/runs.h"

void sk_runs_begin(sk_runs *runs, uint64_t boot, uint64_t batches_before)
{
    if (runs->count == SK_RUNS_MAX) memmove(runs->list, runs->list + 1, --runs->count * sizeof *runs->list);
    runs->list[runs->count].boot = boot;
    runs->list[runs->count++].batches_before = batches_before;
}

bool sk_runs_have_forgotten(const sk_runs *runs, sk_mark mark, const sk_sighting *sighting)
{
    if (!sighting || sighting->mark != mark) return false;
    for (uint32_t i = 0; i < runs->count; i++) {
        if (runs->list[i].boot == sighting->boot)
            return i + 1 < runs->count && runs->list[i + 1].batches_before < sighting->batch;
    }
    // Boot numbers ascend, so a number below all listed ones may belong to a run that the list has dropped.
    return !runs->count || sighting->boot > runs->list[0].boot;
}

void sk_runs_write(const sk_runs *runs, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)runs->count);
    for (uint32_t i = 0; i < runs->count; i++) {
        sk_write_varint(out, runs->list[i].boot);
        sk_write_varint(out, runs->list[i].batches_before);
    }
}

bool sk_runs_read(sk_runs *runs, sk_reader *reader)
{
    uint32_t count = sk_read_u8(reader);
    if (count > SK_RUNS_MAX) return false;
    for (runs->count = 0; runs->count < count; runs->count++) {
        runs->list[runs->count].boot = sk_read_varint(reader);
        runs->list[runs->count].batches_before = sk_read_varint(reader);
    }
    return !reader->bad;
}

const sk_sighting *sk_sightings_find(const sk_sightings *all, sk_node_id node)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->list[i].node == node) return &all->list[i];
    }
    return NULL;
}

void sk_sightings_put(sk_sightings *all, sk_sighting sighting, const sk_member_table *table)
{
    sk_sightings kept = {0};
    for (uint32_t i = 0; i < table->count; i++) {
        sk_node_id id = table->list[i].id;
        const sk_sighting *one = id == sighting.node ? &sighting : sk_sightings_find(all, id);
        if (one) kept.list[kept.count++] = *one;
    }
    *all = kept;
}

void sk_sightings_write(const sk_sightings *all, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)all->count);
    for (const sk_sighting *one = all->list; one < all->list + all->count; one++) {
        sk_write_u8(out, (uint8_t)one->node);
        sk_write_u64(out, one->mark);
        sk_write_varint(out, one->boot);
        sk_write_varint(out, one->batch);
    }
}

bool sk_sightings_read(sk_sightings *all, sk_reader *reader)
{
    uint32_t count = sk_read_u8(reader);
    if (count > SK_NODES_MAX) return false;
    all->count = count;
    for (sk_sighting *one = all->list; one < all->list + count; one++) {
        one->node = sk_read_u8(reader);
        one->mark = sk_read_u64(reader);
        one->boot = sk_read_varint(reader);
        one->batch = sk_read_varint(reader);
    }
    return !reader->bad;
}
