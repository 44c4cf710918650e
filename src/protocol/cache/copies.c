// Copies of keys between owners, and the walk that follows a new view: it fills the other owners of our arcs, and
// removes the keys of arcs that we have lost.
#include "protocol/cache/replica.h"

#include "wire/codec.h"

enum { WALK_UNITS = 256, FILL_BACKLOG_MAX = 128 * 1024 };

sk_command_context sk_cache_context(const sk_cache_replica *cache)
{
    uint64_t clock_ms = cache->now / SK_MS + 1;
    return (sk_command_context){
        .clock_ms = clock_ms, .wall_offset_ms = (int64_t)(cache->wall_ms - clock_ms), .resp = 2, .level = SK_LEVEL_3};
}

bool sk_cache_owners_are_ready(sk_cache_replica *cache, size_t arc, uint64_t backlog_max)
{
    bool ready = true;
    for (size_t i = 1; i < cache->view.width; i++)
        ready &= sk_cache_peer_is_ready(cache, sk_cache_peer_of(cache, cache->view.owners[arc][i]), backlog_max);
    return ready;
}

void sk_cache_send_copies(sk_cache_replica *cache, size_t arc, sk_slice key, bool hurry)
{
    if (cache->view.width < 2) return;
    sk_command_context context = sk_cache_context(cache);
    sk_buffer *item = &cache->scratch;
    sk_buffer_clear(item);
    sk_write_u8(item, SK_CACHE_COPY);
    sk_write_varint(item, cache->view.epoch);
    sk_write_sized(item, key);
    cache->ops->pack(cache->machine, &context, key, item);
    for (size_t i = 1; i < cache->view.width; i++) {
        sk_cache_channel *channel = &cache->peers[cache->view.owners[arc][i]]->channel;
        size_t begun = sk_cache_channel_begin(channel);
        sk_buffer_append_slice(&channel->out, sk_buffer_slice(item));
        sk_cache_channel_finish(channel, begun, hurry);
    }
}

void sk_cache_on_copy(sk_cache_replica *cache, sk_slice item)
{
    sk_reader reader = sk_reader_make(item);
    uint64_t epoch = sk_read_varint(&reader);
    sk_slice key = sk_read_sized(&reader), value = sk_read_bytes(&reader, sk_reader_left(&reader));
    size_t arc = sk_cache_hash(key) % SK_CACHE_ARCS;
    if (reader.bad || epoch != cache->view.epoch) return; // D2
    if (cache->dirty[arc] || !sk_cache_view_owns(&cache->view, arc, cache->self)) value.size = 0;
    sk_command_context context = sk_cache_context(cache);
    cache->ops->unpack(cache->machine, &context, key, value);
}

void sk_cache_walk(sk_cache_replica *cache)
{
    sk_command_context context = sk_cache_context(cache);
    sk_buffer *cursor = &cache->cursor;
    for (uint64_t until = cache->machine->work + WALK_UNITS; cache->walking; cache->machine->work++) {
        sk_slice key;
        if (cache->machine->work >= until) {
            cache->wake = 0;
            return;
        }
        if (!cache->ops->next(cache->machine, sk_buffer_slice(cursor), &key)) {
            memset(cache->dirty, 0, sizeof cache->dirty);
            memset(cache->unfilled, 0, sizeof cache->unfilled);
            sk_buffer_deinit(cursor);
            cache->walking = false;
            cache->wake = 0; // writes may have waited for a dirty arc
            return;
        }
        size_t arc = sk_cache_hash(key) % SK_CACHE_ARCS;
        bool fills = cache->unfilled[arc] && !cache->dirty[arc];
        if (fills && !sk_cache_owners_are_ready(cache, arc, FILL_BACKLOG_MAX)) return;
        sk_buffer_set(cursor, key);
        if (fills) sk_cache_send_copies(cache, arc, sk_buffer_slice(cursor), false);
        if (cache->dirty[arc]) cache->ops->unpack(cache->machine, &context, sk_buffer_slice(cursor), (sk_slice){0});
        sk_buffer_append_byte(cursor, 0);
    }
}
