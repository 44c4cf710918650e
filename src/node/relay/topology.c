#include "node/relay/topology.h"

#include "base/assert.h"

enum { RELAYS = 1, ROW_SIZE_MAX = 1 + 1 + 4 + 1 + SK_NODES_MAX };

_Static_assert(SK_NODE_ID_MAX <= UINT8_MAX, "an id is a byte");

size_t sk_id_list_find(const sk_id_list *list, sk_node_id id)
{
    size_t i = 0;
    while (i < list->count && list->ids[i] != id) i++;
    return i;
}

bool sk_id_list_read(sk_id_list *out, sk_reader *reader)
{
    sk_slice ids = sk_read_sized(reader);
    *out = (sk_id_list){0};
    if (reader->bad || ids.size > SK_NODES_MAX) return false;
    for (size_t i = 0; i < ids.size; i++) {
        if (!ids.data[i] || sk_id_list_find(out, ids.data[i]) < out->count) return false;
        out->ids[out->count++] = ids.data[i];
    }
    return true;
}

// ---- Rows ----

static size_t index_of(const sk_topology *topology, sk_node_id id)
{
    size_t i = 0;
    while (i < topology->count && topology->rows[i].id != id) i++;
    return i;
}

const sk_topology_row *sk_topology_find(const sk_topology *topology, sk_node_id id)
{
    size_t i = index_of(topology, id);
    return i < topology->count ? &topology->rows[i] : NULL;
}

static int compare_contents(const sk_topology_row *a, const sk_topology_row *b)
{
    if (a->relays != b->relays) return a->relays - b->relays;
    if (a->direct.count != b->direct.count) return a->direct.count - b->direct.count;
    return memcmp(a->direct.ids, b->direct.ids, a->direct.count);
}

// Two lives of a node may use one version. Then the contents decide, so that all keep the same row.
static bool wins(const sk_topology_row *a, const sk_topology_row *b)
{
    uint32_t ahead = a->version - b->version;
    return ahead ? ahead <= INT32_MAX : compare_contents(a, b) > 0;
}

void sk_topology_init(sk_topology *topology, sk_node_id self)
{
    *topology = (sk_topology){.rows = {{.id = self}}, .count = 1};
}

bool sk_topology_set_own(sk_topology *topology, bool relays, const sk_id_list *direct)
{
    sk_topology_row *own = &topology->rows[0];
    sk_topology_row next = {.id = own->id, .relays = relays, .version = own->version + 1, .direct = *direct};
    if (!compare_contents(own, &next)) return false;
    *own = next;
    return true;
}

bool sk_topology_keep(sk_topology *topology, const sk_member_table *members)
{
    size_t before = topology->count;
    for (size_t i = before - 1; i > 0; i--) {
        if (!sk_member_table_find(members, topology->rows[i].id)) topology->rows[i] = topology->rows[--topology->count];
    }
    return topology->count != before;
}

static bool take(sk_topology *topology, const sk_topology_row *row)
{
    size_t i = index_of(topology, row->id);
    if (i < topology->count && !wins(row, &topology->rows[i])) return false;
    SK_ASSERT(i < SK_NODES_MAX);
    if (i == topology->count) topology->count++;
    if (i == 0) topology->rows[0].version = row->version + 1;
    else topology->rows[i] = *row;
    return true;
}

static bool read_row(sk_reader *rows, const sk_member_table *members, sk_topology_row *row)
{
    sk_reader reader = sk_reader_make(sk_read_sized(rows));
    *row = (sk_topology_row){.id = sk_read_u8(&reader)};
    row->relays = sk_read_u8(&reader) & RELAYS;
    row->version = sk_read_u32(&reader);
    return sk_id_list_read(&row->direct, &reader) && sk_member_table_find(members, row->id);
}

bool sk_topology_names_relay(const sk_member_table *members, sk_slice payload)
{
    sk_reader rows = sk_reader_make(payload);
    for (size_t i = 0; i < SK_NODES_MAX && sk_reader_left(&rows); i++) {
        sk_topology_row row;
        if (read_row(&rows, members, &row) && row.relays) return true;
    }
    return false;
}

bool sk_topology_merge(sk_topology *topology, const sk_member_table *members, sk_slice payload)
{
    SK_ASSERT(sk_member_table_find(members, topology->rows[0].id));
    bool changed = sk_topology_keep(topology, members);
    sk_reader rows = sk_reader_make(payload);
    for (size_t i = 0; i < SK_NODES_MAX && sk_reader_left(&rows); i++) {
        sk_topology_row row;
        if (read_row(&rows, members, &row)) changed |= take(topology, &row);
    }
    return changed;
}

void sk_topology_write(const sk_topology *topology, sk_buffer *out)
{
    for (const sk_topology_row *row = topology->rows; row < topology->rows + topology->count; row++) {
        uint8_t bytes[ROW_SIZE_MAX] = {(uint8_t)row->id, row->relays ? RELAYS : 0};
        uint8_t *at = sk_put_varint(sk_put_u32(bytes + 2, row->version), row->direct.count);
        memcpy(at, row->direct.ids, row->direct.count);
        sk_write_sized(out, sk_slice_make(bytes, (size_t)(at - bytes) + row->direct.count));
    }
}

bool sk_topology_has_relay(const sk_topology *topology)
{
    for (size_t i = 0; i < topology->count; i++) {
        if (topology->rows[i].relays) return true;
    }
    return false;
}

// ---- Paths ----

bool sk_topology_lists(const sk_topology_row *row, sk_node_id id)
{
    return row && sk_id_list_find(&row->direct, id) < row->direct.count;
}

bool sk_topology_linked(const sk_topology *topology, sk_node_id a, sk_node_id b)
{
    return sk_topology_lists(sk_topology_find(topology, a), b) && sk_topology_lists(sk_topology_find(topology, b), a);
}

// Breadth first, over the places of rows. Returns a bit for each that is reached; `before` has the step to it.
static uint32_t search(const sk_topology *topology, size_t from, uint32_t avoided, uint8_t before[SK_NODES_MAX])
{
    uint8_t queue[SK_NODES_MAX] = {(uint8_t)from};
    uint32_t reached = 1u << from | avoided;
    for (size_t next = 0, count = 1; next < count; next++) {
        const sk_topology_row *row = &topology->rows[queue[next]];
        if (next && !row->relays) continue;
        for (size_t k = 0; k < row->direct.count; k++) {
            size_t i = index_of(topology, row->direct.ids[k]);
            if (i == topology->count || (reached >> i & 1) || !sk_topology_lists(&topology->rows[i], row->id)) continue;
            reached |= 1u << i;
            before[i] = queue[next];
            queue[count++] = (uint8_t)i;
        }
    }
    return reached & ~avoided;
}

sk_id_list sk_topology_path(const sk_topology *topology, sk_node_id to)
{
    uint8_t before[SK_NODES_MAX] = {0};
    size_t end = index_of(topology, to);
    if (!(search(topology, 0, 0, before) >> end & 1)) return (sk_id_list){0};
    sk_id_list path = {.count = 1};
    for (size_t i = end; i; i = before[i]) path.count++;
    for (size_t i = end, place = path.count; place; i = before[i]) path.ids[--place] = (uint8_t)topology->rows[i].id;
    SK_ASSERT(path.ids[0] == topology->rows[0].id);
    return path;
}

bool sk_topology_is_hub(const sk_topology *topology, sk_node_id id)
{
    uint8_t before[SK_NODES_MAX];
    size_t hub = index_of(topology, id);
    uint32_t current = search(topology, 0, 0, before); // the rows of the others may be outdated
    if (!(current >> hub & 1) || !topology->rows[hub].relays) return false;
    for (size_t i = 0; i < topology->count; i++) {
        if (i == hub || !(current >> i & 1)) continue;
        uint32_t with = search(topology, i, 0, before) & ~(1u << hub);
        if (with != search(topology, i, 1u << hub, before)) return true;
    }
    return false;
}
