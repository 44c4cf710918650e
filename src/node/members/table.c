#include "node/members/table.h"

#include "base/assert.h"

//   table    version u32, roles_version u32, founding u64, removed 32 bytes, count u8, members
//   member   id, role, state, replaces, released (u8 each), since u32, nonce u64, address and seen (sized)
_Static_assert(49 + SK_NODES_MAX * (17 + 2 * SK_ADDRESS_SIZE_MAX) <= SK_MEMBER_TABLE_SIZE_MAX, "a table fits");

void sk_member_table_of_founders(sk_member_table *table, const sk_identity *identity)
{
    SK_ASSERT(identity->founder_count >= 1);
    *table = (sk_member_table){.count = identity->founder_count};
    for (uint32_t i = 0; i < table->count; i++) {
        table->list[i].id = identity->founders[i].id;
        (void)sk_member_address_set(table->list[i].address, sk_slice_text(identity->founders[i].address));
    }
}

void sk_member_table_write(const sk_member_table *table, sk_buffer *out)
{
    sk_write_u32(out, table->version);
    sk_write_u32(out, table->roles_version);
    sk_write_u64(out, table->founding);
    sk_buffer_append(out, table->removed, sizeof table->removed);
    sk_write_u8(out, (uint8_t)table->count);
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        sk_write_u8(out, (uint8_t)member->id);
        sk_write_u8(out, (uint8_t)member->role);
        sk_write_u8(out, (uint8_t)member->state);
        sk_write_u8(out, (uint8_t)member->replaces);
        sk_write_u8(out, member->released);
        sk_write_u32(out, member->since);
        sk_write_u64(out, member->nonce);
        sk_write_sized(out, sk_slice_text(member->address));
        sk_write_sized(out, sk_slice_text(member->seen));
    }
}

bool sk_member_address_set(char out[SK_ADDRESS_SIZE_MAX], sk_slice text)
{
    if (text.size >= SK_ADDRESS_SIZE_MAX) return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~' || text.data[i] == '"') return false;
    }
    memset(out, 0, SK_ADDRESS_SIZE_MAX);
    if (text.size) memcpy(out, text.data, text.size);
    return true;
}

static bool read_member(sk_member_record *member, sk_reader *reader)
{
    member->id = sk_read_u8(reader);
    member->role = (enum sk_member_role)sk_read_u8(reader);
    member->state = (enum sk_member_state)sk_read_u8(reader);
    member->replaces = sk_read_u8(reader);
    member->released = sk_read_u8(reader) != 0;
    member->since = sk_read_u32(reader);
    member->nonce = sk_read_u64(reader);
    return sk_member_address_set(member->address, sk_read_sized(reader)) &&
           sk_member_address_set(member->seen, sk_read_sized(reader)) && member->role <= SK_MEMBER_WITNESS &&
           member->state <= SK_STATE_LEAVING;
}

bool sk_member_table_read(sk_member_table *table, sk_reader *reader)
{
    *table = (sk_member_table){.version = sk_read_u32(reader)};
    table->roles_version = sk_read_u32(reader);
    table->founding = sk_read_u64(reader);
    sk_slice removed = sk_read_bytes(reader, sizeof table->removed);
    uint32_t count = sk_read_u8(reader);
    if (reader->bad || count > SK_NODES_MAX || table->version > INT32_MAX) return false;
    memcpy(table->removed, removed.data, removed.size);
    for (sk_node_id last = 0; table->count < count; table->count++) {
        sk_member_record *member = &table->list[table->count];
        if (!read_member(member, reader) || member->id <= last || sk_member_table_is_removed(table, member->id))
            return false;
        last = member->id;
    }
    uint32_t voters = sk_member_table_wanted_voters(table);
    return !reader->bad && voters >= 1 && voters <= SK_VOTERS_MAX && table->roles_version <= table->version;
}

bool sk_member_table_decode(sk_member_table *table, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    return bytes.size && sk_member_table_read(table, &reader) && sk_reader_done(&reader);
}

const sk_member_record *sk_member_table_find(const sk_member_table *table, sk_node_id id)
{
    for (uint32_t i = 0; i < table->count; i++) {
        if (table->list[i].id == id) return &table->list[i];
    }
    return NULL;
}

bool sk_member_table_is_removed(const sk_member_table *table, sk_node_id id)
{
    return id <= SK_NODE_ID_MAX && table->removed[id / 8] >> id % 8 & 1;
}

uint32_t sk_member_table_wanted_voters(const sk_member_table *table)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < table->count; i++) voters += sk_member_votes(sk_member_wanted_role(&table->list[i]));
    return voters;
}

// A leaving node stays a learner to the end, so that it can finish its clients' requests.
enum sk_member_role sk_member_wanted_role(const sk_member_record *member)
{
    if (member->state == SK_STATE_ACTIVE || member->state == SK_STATE_JOINING) return member->role;
    return member->role == SK_MEMBER_WITNESS ? SK_MEMBER_LEAVING : SK_MEMBER_LEARNER;
}

const char *sk_member_role_name(enum sk_member_role role)
{
    static const char *const names[] = {"voter", "learner", "witness", "leaving"};
    return names[role];
}

const char *sk_member_state_name(enum sk_member_state state)
{
    static const char *const names[] = {"active", "joining", "resting", "leaving"};
    return names[state];
}

bool sk_member_table_identity(const sk_member_table *table, sk_node_id node, sk_slice cluster, sk_identity *out)
{
    if (!sk_member_table_find(table, node) || cluster.size != SK_CLUSTER_ID_SIZE) return false;
    *out = (sk_identity){.node = node};
    memcpy(out->cluster.bytes, cluster.data, cluster.size);
    for (uint32_t i = 0; i < table->count && i < SK_FOUNDERS_MAX; i++)
        out->founders[out->founder_count++].id = table->list[i].id;
    sk_buffer bytes = {0};
    sk_member_table_write(table, &bytes);
    memcpy(out->joined, bytes.data, bytes.size);
    out->joined_size = (uint32_t)bytes.size;
    sk_buffer_deinit(&bytes);
    return true;
}
