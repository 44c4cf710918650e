#include "protocol/paxos/config.h"

#include "base/assert.h"
#include "protocol/quorum.h"

size_t sk_paxos_set_size(sk_paxos_set set)
{
    size_t size = 0;
    for (; set; set &= set - 1) size++;
    return size;
}

sk_paxos_set sk_paxos_config_find(const sk_paxos_config *config, sk_node_id id, uint64_t incarnation)
{
    for (size_t i = 0; i < config->count; i++) {
        if (config->ids[i] == id && config->incarnations[i] == incarnation) return sk_paxos_bit(i);
    }
    return 0;
}

sk_paxos_set sk_paxos_config_add(sk_paxos_config *config, sk_node_id id, uint64_t incarnation)
{
    sk_paxos_set listed = sk_paxos_config_find(config, id, incarnation);
    if (listed) return listed;
    SK_ASSERT(config->count < SK_PAXOS_ACCEPTORS_MAX);
    config->ids[config->count] = (uint8_t)id;
    config->incarnations[config->count] = incarnation;
    return sk_paxos_bit(config->count++);
}

sk_paxos_set sk_paxos_config_node(const sk_paxos_config *config, sk_node_id id)
{
    sk_paxos_set set = 0;
    for (size_t i = 0; i < config->count; i++) {
        if (config->ids[i] == id) set |= sk_paxos_bit(i);
    }
    return set;
}

bool sk_paxos_is_majority(sk_paxos_set set, sk_paxos_set voters)
{
    return sk_quorum_granted(sk_paxos_set_size(set & voters), sk_paxos_set_size(voters));
}

bool sk_paxos_is_quorum(const sk_paxos_config *config, sk_paxos_set set)
{
    return sk_paxos_is_majority(set, config->voters) && sk_paxos_is_majority(set, config->old_voters);
}

bool sk_paxos_same_members(const sk_paxos_config *a, const sk_paxos_config *b)
{
    return a->version == b->version && a->voters == b->voters && a->member_count == b->member_count &&
           !memcmp(a->ids, b->ids, a->member_count) &&
           !memcmp(a->incarnations, b->incarnations, a->member_count * sizeof *a->incarnations);
}

void sk_paxos_config_write(sk_buffer *out, const sk_paxos_config *config)
{
    sk_write_varint(out, config->epoch);
    if (!config->epoch) return;
    sk_write_varint(out, config->version);
    sk_write_u8(out, config->joint);
    sk_write_varint(out, config->old_voters);
    sk_write_varint(out, config->voters);
    sk_write_u8(out, config->member_count);
    sk_write_u8(out, config->count);
    for (size_t i = 0; i < config->count; i++) {
        sk_write_u8(out, config->ids[i]);
        sk_write_varint(out, config->incarnations[i]);
    }
}

static bool is_valid(const sk_paxos_config *config)
{
    if (config->epoch > INT64_MAX || config->count > SK_PAXOS_ACCEPTORS_MAX) return false;
    if (config->member_count > config->count || config->member_count > SK_MEMBERS_MAX) return false;
    if (config->voters >> config->member_count || config->old_voters >> config->count) return false;
    return config->voters && sk_paxos_set_size(config->voters) <= SK_VOTERS_MAX && config->old_voters &&
           sk_paxos_set_size(config->old_voters) <= SK_VOTERS_MAX;
}

void sk_paxos_config_read(sk_reader *reader, sk_paxos_config *out)
{
    *out = (sk_paxos_config){.epoch = sk_read_varint(reader)};
    if (!out->epoch) return;
    out->version = sk_read_varint(reader);
    out->joint = sk_read_u8(reader);
    out->old_voters = sk_read_varint(reader);
    out->voters = sk_read_varint(reader);
    out->member_count = sk_read_u8(reader);
    out->count = sk_read_u8(reader);
    reader->bad |= !is_valid(out);
    for (size_t i = 0; !reader->bad && i < out->count; i++) {
        out->ids[i] = sk_read_u8(reader);
        out->incarnations[i] = sk_read_varint(reader);
        reader->bad |= !out->incarnations[i];
    }
    if (reader->bad) *out = (sk_paxos_config){0};
}
