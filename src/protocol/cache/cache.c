// The row of cache. replica.h is the place to start reading.
#include "protocol/cache/replica.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/labels.h"
#include "base/phrases.h"
#include "base/words.h"

enum { REPLICAS_DEFAULT = 2, LEASE_MS_DEFAULT = 1000, LEASE_MS_MIN = 100, LEASE_MS_MAX = 60000, SCRATCH_KEPT = 16384 };

static sk_cache_replica *cache_of(const sk_replica *replica)
{
    return (sk_cache_replica *)(uintptr_t)replica;
}

// ---- Options ----

// 0: it is not a number within these bounds.
static uint64_t number_option(sk_space_options options, const char *name, uint64_t absent, uint64_t min, uint64_t max)
{
    sk_slice text = sk_space_option(options, name);
    uint64_t number;
    if (!text.data) return absent;
    return sk_cache_take_number(&text, &number) && !text.size && number >= min && number <= max ? number : 0;
}

static unsigned replicas_of(sk_space_options options)
{
    return (unsigned)number_option(options, "replicas", REPLICAS_DEFAULT, 1, SK_CACHE_REPLICAS_MAX);
}

static sk_ns lease_of(sk_space_options options)
{
    return number_option(options, "lease-ms", LEASE_MS_DEFAULT, LEASE_MS_MIN, LEASE_MS_MAX) * SK_MS;
}

static bool is_among(sk_slice value, const char *const *words)
{
    while (*words && !sk_slice_equal_nocase(value, *words)) words++;
    return !value.data || *words;
}

static const char *options_refused(sk_space_options all, sk_space_options given, bool created, sk_membership members)
{
    static const char *const policies[] = {"allkeys-lru", "allkeys-lfu", "allkeys-random", NULL};
    static const char *const transactions[] = {"one-key", "split", NULL};
    if (!replicas_of(all)) return "OPTION replicas is a number from 1 to 5";
    if (!lease_of(all)) return "OPTION lease-ms is a number from 100 to 60000";
    if (!created && sk_space_option(given, "lease-ms").data)
        return "OPTION lease-ms never changes, since all nodes must count alike: create another space";
    sk_slice spread = sk_space_option(given, SK_OPTION_SPREAD);
    if (spread.data && !sk_text_is_name(spread, "._-/:"))
        return "OPTION spread is the name of a label, such as zone for zone=north, or none";
    if (!is_among(sk_space_option(all, "memory-policy"), policies))
        return "OPTION memory-policy of a cache is allkeys-lru, allkeys-lfu or allkeys-random: an owner must be able "
               "to make room for any copy";
    return is_among(sk_space_option(all, "transactions"), transactions) ? NULL
                                                                        : "OPTION transactions is one-key or split";
}

static void take_options(sk_cache_replica *cache, sk_space_options options)
{
    sk_cache_view view;
    if (options.version <= cache->version || !replicas_of(options) || !lease_of(options)) return;
    cache->version = options.version;
    cache->replicas = replicas_of(options);
    cache->lease = lease_of(options);
    cache->zone = sk_label_zone(sk_slice_text(cache->labels), sk_space_option(options, SK_OPTION_SPREAD));
    cache->propose_at = 0;
    if (sk_cache_view_read(sk_space_option(options, "view"), &view) && view.epoch > cache->view.epoch)
        sk_cache_adopt(cache, &view);
}

// ---- Status ----

// As in every leaderless space, a replica that takes requests names itself as the leader. It always does: without a
// lease, reads miss.
static sk_status status(const sk_replica *replica)
{
    const sk_cache_replica *cache = cache_of(replica);
    if (cache->witness) return (sk_status){.role = SK_ROLE_WITNESS, .first = 1, .why = SK_PHRASE_WITNESS_NO_PART};
    bool cut_off = cache->unleased_since != SK_NEVER && cache->now >= cache->unleased_since + cache->lease;
    return (sk_status){.role = SK_ROLE_LEADER,
                       .leader = cache->self,
                       .epoch = cache->view.epoch,
                       .first = 1,
                       .seated = true,
                       .why = cut_off ? "no majority confirms its ring" : NULL};
}

static sk_peer_status peer_status(const sk_replica *replica, sk_node_id id)
{
    const sk_cache_replica *cache = cache_of(replica);
    const sk_cache_peer *peer = id <= SK_NODE_ID_MAX ? cache->peers[id] : NULL;
    return (sk_peer_status){.linked = peer && peer->channel.ours,
                            .remote = !sk_cache_nodes_have(&cache->view.nodes, id)};
}

static uint32_t other_copies(const sk_replica *replica)
{
    const sk_cache_view *view = &cache_of(replica)->view;
    return view->width ? view->width - 1u : 0;
}

// No change of members has to wait for a cache.
static void configuration(const sk_replica *replica, sk_configuration *out)
{
    const sk_cache_replica *cache = cache_of(replica);
    *out = (sk_configuration){.version = cache->members_version, .settled = true};
    for (size_t i = 0; i < cache->member_count; i++) {
        if (cache->members[i].role != SK_MEMBER_LEAVING) out->list[out->count++] = cache->members[i];
    }
}

static uint64_t fingerprint(const sk_replica *replica)
{
    return sk_hash_mix(cache_of(replica)->view.epoch, cache_of(replica)->request_count);
}

static sk_replica_detail detail(const sk_replica *replica)
{
    const sk_cache_replica *cache = cache_of(replica);
    return (sk_replica_detail){.machine = cache->machine, .recorded = true};
}

static sk_key_rights rights(const sk_replica *replica, sk_ns now, sk_slice key)
{
    const sk_cache_replica *cache = cache_of(replica);
    size_t arc = sk_cache_hash(key) % SK_CACHE_ARCS;
    bool reads = sk_cache_view_owns(&cache->view, arc, cache->self) && sk_cache_has_lease(cache, now);
    bool writes = reads && cache->view.owners[arc][0] == cache->self &&
                  sk_cache_is_settled(cache, now, cache->previous.owners[arc], cache->previous.width);
    return (sk_key_rights){cache->view.epoch, reads, writes};
}

static void check(const sk_replica *replica)
{
    const sk_cache_replica *cache = cache_of(replica);
    SK_ASSERT(cache->announced <= cache->view.epoch && cache->lease_until <= cache->now + cache->lease);
    SK_ASSERT(!cache->request_count == sk_list_empty(&cache->requests));
    SK_ASSERT(cache->request_count || !cache->joined_bytes);
    for (size_t i = 0; i < cache->peer_count; i++) {
        const sk_cache_channel *channel = &cache->known[i]->channel;
        SK_ASSERT(channel->confirmed <= channel->acknowledged && channel->base <= channel->acknowledged);
        SK_ASSERT(channel->acknowledged <= channel->sent && channel->sent <= sk_cache_channel_end(channel));
        SK_ASSERT(channel->theirs || (!channel->epoch && !cache->known[i]->asked.count));
    }
}

// ---- Life cycle ----

static void take_members(sk_cache_replica *cache, const sk_member *list, size_t count, uint64_t version)
{
    if (version < cache->members_version || !count) return;
    SK_ASSERT(count <= SK_MEMBERS_MAX);
    memcpy(cache->members, list, count * sizeof *list);
    cache->member_count = count;
    cache->members_version = version;
}

static sk_replica *open_replica(const sk_setup *setup)
{
    SK_ASSERT(setup->machine && setup->machine->cache && setup->lease.drift_ppm < 1000000);
    sk_cache_replica *cache = sk_alloc_zeroed(sizeof *cache);
    cache->self = setup->self;
    cache->labels = setup->labels ? setup->labels : "";
    cache->witness = setup->witness;
    cache->machine = setup->machine;
    cache->ops = setup->machine->cache;
    cache->limits = setup->limits;
    cache->now = cache->started_at = setup->now;
    cache->name = sk_hash_mix(sk_hash_mix(setup->seed, setup->boot), setup->mark) << 32 | (uint64_t)1 << 63;
    cache->lease = LEASE_MS_DEFAULT * SK_MS;
    cache->drift_ppm = setup->lease.drift_ppm;
    cache->replacement = sk_setup_is_replacement(setup);
    cache->trusted_at = cache->asked_at = cache->unleased_since = cache->change_since = SK_NEVER;
    sk_list_init(&cache->requests);
    take_members(cache, setup->members, setup->member_count, 0);
    take_members(cache, setup->wanted.list, setup->wanted.count, setup->wanted.version);
    take_options(cache, setup->options);
    cache->wake = 0;
    return (sk_replica *)cache;
}

static void close_replica(sk_replica *replica)
{
    sk_cache_replica *cache = cache_of(replica);
    sk_cache_requests_deinit(cache);
    for (size_t i = 0; i < cache->peer_count; i++) {
        sk_cache_channel_reset(&cache->known[i]->channel, 0);
        sk_ring_deinit(&cache->known[i]->asked);
        sk_free(cache->known[i]);
    }
    sk_free(cache->known);
    sk_buffer_deinit(&cache->scratch);
    sk_buffer_deinit(&cache->cursor);
    sk_free(cache);
}

static void recover(sk_replica *replica, const sk_record *record) {}

static void start(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out) {}

// ---- Events ----

static void on_link(sk_cache_replica *cache, const sk_event *event)
{
    sk_cache_peer *peer = sk_cache_peer_of(cache, event->link.peer);
    if (event->link.up == (peer->channel.ours != 0)) return;
    sk_cache_requests_lose_peer(cache, peer);
    sk_cache_channel_reset(&peer->channel, event->link.up ? ++cache->name : 0);
    peer->changed_at = cache->now;
}

static void on_receive(sk_cache_replica *cache, const sk_event *event)
{
    sk_cache_peer *peer = event->receive.from <= SK_NODE_ID_MAX ? cache->peers[event->receive.from] : NULL;
    if (!peer) return;
    if (sk_cache_channel_receive(&peer->channel, event->receive.message, cache->view.epoch))
        peer->owed_since = SK_NEVER;
    uint32_t life = (uint32_t)(peer->channel.theirs >> 32);
    if (life && life != peer->life) {
        peer->restarted = peer->life && cache->view.width > 1 && sk_cache_nodes_have(&cache->view.nodes, peer->id) &&
                          cache->ops->next(cache->machine, (sk_slice){0}, &(sk_slice){0});
        peer->life = life;
    }
    for (sk_slice item; sk_cache_channel_next(&peer->channel, &item);) sk_cache_on_item(cache, peer, item);
}

static void on_tick(sk_cache_replica *cache)
{
    cache->wake = SK_NEVER;
    sk_cache_epoch_tick(cache);
    sk_cache_requests_tick(cache);
    if (cache->walking) sk_cache_walk(cache);
    sk_cache_peers_watch(cache);
    sk_cache_review_ring(cache);
    sk_cache_peers_flush(cache);
    sk_buffer_reset(&cache->scratch, SCRATCH_KEPT);
}

// Keys are only served in a tick, whose time is later than the arrival of every request.
static void step(sk_replica *replica, const sk_event *event, sk_effects *out)
{
    sk_cache_replica *cache = cache_of(replica);
    SK_ASSERT(event->now >= cache->now);
    if (cache->witness) return;
    cache->out = out;
    cache->now = event->now;
    cache->wall_ms = event->wall_ms;
    switch (event->kind) {
    case SK_EVENT_TICK: on_tick(cache); return;
    case SK_EVENT_LINK: on_link(cache, event); break;
    case SK_EVENT_RECEIVE: on_receive(cache, event); break;
    case SK_EVENT_SUBMIT: sk_cache_submit(cache, event); break;
    case SK_EVENT_READ: sk_effects_add(out, SK_EFFECT_QUERY)->query.request = event->read.request; break;
    case SK_EVENT_MEMBERS:
        take_members(cache, event->members.list, event->members.count, event->members.version);
        break;
    case SK_EVENT_SEAT: cache->replacement |= event->seat.peer == cache->self && event->seat.times; break;
    case SK_EVENT_OPTIONS: take_options(cache, event->options); break;
    case SK_EVENT_CONFIRMED: sk_cache_on_confirmed(cache, event->confirmed); break;
    default: return;
    }
    cache->wake = 0;
}

static sk_ns deadline(const sk_replica *replica)
{
    return cache_of(replica)->witness ? SK_NEVER : cache_of(replica)->wake;
}

static const char *const option_names[] = {"replicas", "memory-policy",  "transactions",
                                           "lease-ms", SK_OPTION_SPREAD, NULL};
static const sk_protocol_variant variants[] = {{.words = "", .may_lose = true}, {0}};

#define KEEPS_NOTHING "writes no data to disk, so there is nothing to choose"

const sk_protocol sk_cache = {
    .name = "cache",
    .number = 8,
    .level = SK_LEVEL_3,
    .promise = "a read gives a miss, or nothing older than the last acknowledged write; any key may vanish",
    .variants = variants,
    .kind = SK_KIND_CACHE,
    .refuses = {.group_durability = KEEPS_NOTHING,
                .no_durability = KEEPS_NOTHING,
                .local_reads = "already answers from its own copy whenever that cannot be stale",
                .messages = true,
                .leader = SK_NO_LEADER,
                .vote = "a cache may lose any key, and its vote with it"},
    .timed_out = SK_NOT_TAKEN,
    .restore_note = "a cache starts empty",
    .leaderless = true,
    .per_key = true,
    .created_only = true,
    .writable = "all owners of the key, and a majority of the nodes",
    .options = option_names,
    .options_help = "has the options replicas, memory-max, memory-policy, transactions, lease-ms and spread",
    .options_refused = options_refused,
    .open = open_replica,
    .close = close_replica,
    .recover = recover,
    .start = start,
    .step = step,
    .deadline = deadline,
    .fingerprint = fingerprint,
    .status = status,
    .peer_status = peer_status,
    .other_copies = other_copies,
    .configuration = configuration,
    .check = check,
    .detail = detail,
    .rights = rights,
    .describe = sk_cache_describe,
};
