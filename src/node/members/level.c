#include "node/members/level.h"

#include <stdio.h>
#include "base/assert.h"
#include "base/phrases.h"
#include "wire/codec.h"

static const sk_ns retry_pause = 1 * SK_S;

// ---- Telling the peers ----

void sk_level_link(sk_members *members, const sk_peer *peer)
{
    if (members->pledge.level == SK_LEVEL_FIRST) return;
    uint8_t payload[20];
    uint8_t *end = sk_put_varint(sk_put_varint(payload, members->env->identity.level), members->env->level);
    sk_peer_queue(members, peer->id, SK_FRAME_LEVEL, 0, sk_slice_make(payload, (size_t)(end - payload)), true);
}

static void tell_peers(sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) sk_level_link(members, &members->peers[i]);
}

// ---- Pledging ----

void sk_level_pledge(sk_members *members, unsigned level)
{
    SK_ASSERT(level <= SK_LEVEL);
    if (level <= members->pledge.level) return;
    members->pledge.level = level;
    members->pledge.until = members->env->now + members->env->config.request_timeout;
    members->pledge.look = true;
}

static void encode(sk_replacement *file, sk_disk_file which)
{
    const sk_members *members = SK_CONTAINER(file, sk_members, pledge.file);
    sk_identity identity = members->env->identity;
    identity.level = members->pledge.writing;
    sk_buffer_clear(&file->bytes);
    sk_identity_encode(&file->bytes, &identity, which);
}

static void on_written(sk_replacement *file, int error)
{
    sk_members *members = SK_CONTAINER(file, sk_members, pledge.file);
    if (error) {
        members->pledge.retry_at = members->env->now + retry_pause;
    } else {
        members->env->identity.level = members->pledge.writing;
        tell_peers(members);
    }
    members->pledge.writing = 0;
    members->pledge.look = true;
    sk_buffer_deinit(&file->bytes);
}

static bool must_write(const sk_members *members)
{
    const sk_pledge *own = &members->pledge;
    return own->level > SK_LEVEL_FIRST && own->level > members->env->identity.level && !own->writing;
}

static void write_pledge(sk_members *members)
{
    sk_pledge *own = &members->pledge;
    own->writing = own->level;
    own->file = (sk_replacement){.disk = members->env->disk, .name = "identity", .created = encode, .done = on_written};
    encode(&own->file, (sk_disk_file){0});
    sk_replacement_begin(&own->file);
}

// ---- Reaching ----

void sk_level_reach(sk_members *members, unsigned level)
{
    if (level <= members->env->level) return;
    sk_level_pledge(members, level);
    members->env->level = level;
    tell_peers(members);
    sk_log(members->env->sink, SK_LOG_INFO, "msg=\"older programs can no longer be members\" level=%u", level);
}

void sk_level_found(sk_members *members)
{
    unsigned common = SK_LEVEL; // 0 if a peer has not been met
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].feature_level < common) common = members->peers[i].feature_level;
    }
    // A pledge shows what all founders had in common before a restart.
    sk_level_reach(members, common > members->pledge.level ? common : members->pledge.level);
}

void sk_level_found_if_all_are_empty(sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        const sk_peer *peer = &members->peers[i];
        if (!peer->linked || peer->founded) return;
    }
    sk_level_found(members);
}

void sk_level_receive(sk_members *members, sk_peer *peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t pledged = sk_read_varint(&reader), reached = sk_read_varint(&reader);
    if (reader.bad || pledged > SK_LEVEL || reached > SK_LEVEL) return; // a later program will cut this link
    peer->pledged = (uint16_t)pledged;
    members->pledge.look = true;
    sk_level_pledge(members, (unsigned)pledged);
    sk_level_reach(members, (unsigned)reached);
}

void sk_level_turn(sk_members *members)
{
    sk_env *env = members->env;
    if (must_write(members) && env->now >= members->pledge.retry_at && !env->stopping) write_pledge(members);
    if (!members->pledge.look) return;
    members->pledge.look = false;
    unsigned lowest = env->identity.level;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (peer->pledged < lowest) lowest = peer->pledged;
        if (peer->linked && peer->feature_level < members->pledge.level)
            env->host->ops->peer_cut(env->host, peer->id, "its program is older than the cluster's level");
    }
    sk_level_reach(members, lowest);
}

sk_ns sk_level_deadline(const sk_members *members)
{
    if (members->pledge.look) return 0;
    return must_write(members) && !members->env->stopping ? members->pledge.retry_at : SK_NEVER;
}

// ---- Needing ----

bool sk_level_is_rising(const sk_members *members)
{
    return members->pledge.level > members->env->level && members->env->now < members->pledge.until;
}

static const sk_peer *too_old(const sk_members *members, unsigned level)
{
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (peer->linked && peer->feature_level < level) return peer;
    }
    return NULL;
}

static const sk_peer *away(const sk_members *members)
{
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (!peer->linked) return peer;
    }
    return NULL;
}

static sk_node_id unpledged(const sk_members *members, unsigned level)
{
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (members->env->identity.level >= level && peer->pledged < level) return peer->id;
    }
    return members->env->identity.node;
}

enum sk_level_answer sk_level_need(sk_members *members, unsigned level, char *why, size_t why_size)
{
    if (level <= members->env->level) return SK_LEVEL_REACHED;
    const sk_peer *old = too_old(members, level), *absent = away(members);
    if (!old && !absent) sk_level_pledge(members, level);
    if (sk_level_is_rising(members)) return SK_LEVEL_WAIT;
    if (old)
        (void)snprintf(why, why_size,
                       "ERR" SK_PHRASE_NEEDS_LEVEL "%u, but node %u runs an older program: upgrade it first", level,
                       old->id);
    else if (absent)
        (void)snprintf(why, why_size,
                       "TRYAGAIN" SK_PHRASE_NEEDS_LEVEL "%u, but node %u is away and may run an older program: "
                       "certainly not applied, bring it back or remove it first",
                       level, absent->id);
    else
        (void)snprintf(why, why_size,
                       "TRYAGAIN" SK_PHRASE_NEEDS_LEVEL "%u, but node %u has not written that to its disk: "
                       "certainly not applied, though the level will rise by itself once it has",
                       level, unpledged(members, level));
    return SK_LEVEL_REFUSED;
}

enum sk_level_answer sk_level_admit(sk_members *members, unsigned level, char *why, size_t why_size)
{
    if (level <= SK_LEVEL_AUTOMATIC_MAX || level <= members->pledge.level)
        return sk_level_need(members, level, why, why_size);
    if (sk_level_is_rising(members)) return SK_LEVEL_WAIT;
    (void)snprintf(why, why_size, "%s", SK_ERR_NEEDS_LEVEL_6);
    return SK_LEVEL_REFUSED;
}
