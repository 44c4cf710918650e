// The bytes as a view, and as a message or an item from a peer of a cache that is at work.
#include "protocol/cache/replica.h"
#include "test/support/cache_cluster.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_slice bytes = sk_slice_make(data, size);
    sk_cache_view view, next;
    if (sk_cache_view_read(bytes, &view)) sk_cache_view_next(&view, &(sk_cache_nodes){{1, 2, 3}, 3}, 2, &next);

    cache_cluster *c = cache_open();
    cache_call(c, 1, "MSET a 1 b 2 k 3");
    cache_submit(c, 1, "MGET a b c d e k");
    cache_turn(c);
    cache_step(c, 1, (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {2, bytes, 0}});
    sk_cache_channel *channel = &((sk_cache_replica *)(void *)c->nodes[2].replica)->peers[1]->channel;
    size_t begun = sk_cache_channel_begin(channel);
    sk_buffer_append_slice(&channel->out, bytes);
    sk_cache_channel_finish(channel, begun, true);
    cache_step(c, 2, (sk_event){.kind = SK_EVENT_TICK});
    cache_pass(c, 5);
    cache_close(c);
    return 0;
}
