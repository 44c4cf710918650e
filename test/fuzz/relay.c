// TOPOLOGY and CIRCUIT frames, between other inputs of a node. The first byte says whether it relays. Then come steps:
// a byte for the action, one for the peer, and sized bytes.
#include "test/support/fuzz.h"
#include "test/support/relay_node.h"

enum action { TOPOLOGY, CIRCUIT, TURN, UP, UP_RELAYED, DOWN, WRITE, END, ACTIONS };

static void check_facts(relay_node *node, sk_node_id id)
{
    sk_relay_facts facts = sk_relay_facts_of(&node->relay, id);
    SK_ASSERT(!facts.hub || facts.relays);
    for (size_t i = 0; i < facts.via.count; i++) SK_ASSERT(sk_members_peer(&node->members, facts.via.ids[i]));
    (void)sk_relay_shuns(&node->relay, id);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_reader reader = sk_reader_make(sk_slice_make(data, size));
    relay_node *node = relay_node_open(sk_read_u8(&reader) & 1);
    while (sk_reader_left(&reader) && !reader.bad) {
        enum action action = (enum action)(sk_read_u8(&reader) % ACTIONS);
        sk_node_id peer = sk_read_u8(&reader);
        sk_slice bytes = sk_read_sized(&reader);
        if (action == TOPOLOGY) receive(node, peer, SK_FRAME_TOPOLOGY, bytes);
        else if (action == CIRCUIT) receive(node, peer, SK_FRAME_CIRCUIT, bytes);
        else if (action == TURN) turn(node, 100 * SK_MS * peer);
        else if (action == DOWN) link_down(node, peer);
        else if (action == WRITE) sk_relay_write(&node->relay, peer, bytes);
        else if (action == END) sk_relay_end(&node->relay, peer);
        else link_up(node, peer, action == UP_RELAYED);
        check_facts(node, peer);
    }
    turn(node, SK_S);
    relay_node_close(node);
    return 0;
}
