#include "node/members/ancestry.h"

// ---- Forks ----

// The survivor may have had entries that were never committed, and that a later term has replaced.
bool sk_site_fork_lacks(const sk_site_fork *fork, sk_fork_point entry)
{
    for (const sk_fork_point *point = fork->points; point < fork->points + fork->count; point++) {
        if (point->space == entry.space) return entry.position > point->position || entry.term > point->term;
    }
    return entry.position > 0;
}

static void write_fork(const sk_site_fork *fork, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)fork->survivor);
    sk_write_u8(out, (uint8_t)fork->count);
    for (const sk_fork_point *point = fork->points; point < fork->points + fork->count; point++) {
        sk_write_u32(out, point->space);
        sk_write_varint(out, point->term);
        sk_write_varint(out, point->position);
    }
}

static bool read_fork(sk_site_fork *fork, sk_reader *reader)
{
    *fork = (sk_site_fork){.survivor = sk_read_u8(reader)};
    uint32_t count = sk_read_u8(reader);
    if (count > SK_FORK_SPACES_MAX) return false;
    fork->count = count;
    for (sk_fork_point *point = fork->points; point < fork->points + count; point++) {
        point->space = sk_read_u32(reader);
        point->term = sk_read_varint(reader);
        point->position = sk_read_varint(reader);
    }
    return !reader->bad;
}

static void read_cluster(sk_cluster_id *cluster, sk_reader *reader)
{
    sk_slice bytes = sk_read_bytes(reader, SK_CLUSTER_ID_SIZE);
    if (!reader->bad) memcpy(cluster->bytes, bytes.data, SK_CLUSTER_ID_SIZE);
}

// ---- Ancestors ----

void sk_ancestry_succeed(sk_ancestry *ancestry, const sk_ancestor *parent, uint32_t successions_known)
{
    if (ancestry->successions < successions_known) ancestry->successions = successions_known;
    ancestry->successions += ancestry->successions < UINT32_MAX;
    ancestry->count += ancestry->count < SK_ANCESTORS_MAX;
    memmove(ancestry->list + 1, ancestry->list, (SK_ANCESTORS_MAX - 1) * sizeof *ancestry->list);
    ancestry->list[0] = *parent;
}

const sk_ancestor *sk_ancestry_find(const sk_ancestry *ancestry, const uint8_t *cluster, uint64_t founding)
{
    for (const sk_ancestor *one = ancestry->list; founding && one < ancestry->list + ancestry->count; one++) {
        if (one->founding == founding && !memcmp(one->cluster.bytes, cluster, SK_CLUSTER_ID_SIZE)) return one;
    }
    return NULL;
}

bool sk_ancestries_meet(const sk_ancestry *one, const sk_ancestry *other)
{
    for (uint32_t i = 0; i < one->count; i++) {
        if (sk_ancestry_find(other, one->list[i].cluster.bytes, one->list[i].founding)) return true;
    }
    return false;
}

void sk_ancestry_write(const sk_ancestry *ancestry, sk_buffer *out)
{
    sk_write_u32(out, ancestry->successions);
    sk_write_u8(out, (uint8_t)ancestry->count);
    for (const sk_ancestor *one = ancestry->list; one < ancestry->list + ancestry->count; one++) {
        sk_buffer_append(out, one->cluster.bytes, SK_CLUSTER_ID_SIZE);
        sk_write_u64(out, one->founding);
        write_fork(&one->fork, out);
    }
}

bool sk_ancestry_read(sk_ancestry *ancestry, sk_reader *reader)
{
    *ancestry = (sk_ancestry){.successions = sk_read_u32(reader)};
    uint32_t count = sk_read_u8(reader);
    if (count > SK_ANCESTORS_MAX || count > ancestry->successions) return false;
    ancestry->count = count;
    for (sk_ancestor *one = ancestry->list; one < ancestry->list + count; one++) {
        read_cluster(&one->cluster, reader);
        one->founding = sk_read_u64(reader);
        if (!read_fork(&one->fork, reader)) return false;
    }
    return !reader->bad;
}

// ---- The successor ----

// The later fork counts, so a site that has outlived one recovery still gives way to the next.
static int compare(const sk_successor *one, const sk_successor *other)
{
    const sk_fork_point *a = one->fork.points, *b = other->fork.points;
    if (a->term != b->term) return a->term < b->term ? -1 : 1;
    if (a->position != b->position) return a->position < b->position ? -1 : 1;
    if (one->successions != other->successions) return one->successions < other->successions ? -1 : 1;
    return memcmp(one->cluster.bytes, other->cluster.bytes, SK_CLUSTER_ID_SIZE);
}

bool sk_successor_merge(sk_successor *known, const sk_successor *heard)
{
    int order = compare(heard, known);
    bool is_news = order > 0 || (order == 0 && heard->has_gone_on && !known->has_gone_on);
    if (is_news) *known = *heard;
    return is_news;
}

void sk_successor_write(const sk_successor *successor, sk_buffer *out)
{
    sk_write_varint(out, successor->successions);
    if (!successor->successions) return;
    sk_buffer_append(out, successor->cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_write_u8(out, successor->has_gone_on);
    write_fork(&successor->fork, out);
}

bool sk_successor_read(sk_successor *successor, sk_reader *reader)
{
    *successor = (sk_successor){.successions = (uint32_t)sk_read_varint(reader)};
    if (!successor->successions) return !reader->bad;
    read_cluster(&successor->cluster, reader);
    successor->has_gone_on = sk_read_u8(reader) != 0;
    return read_fork(&successor->fork, reader);
}
