// src/node/relay, one node at a time. The simulator's preset `relays` runs whole clusters.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "test/support/relay_node.h"

#define IDS(...) ((sk_id_list){sizeof((uint8_t[]){__VA_ARGS__}), {__VA_ARGS__}})

static void tell(relay_node *node, sk_node_id from, sk_topology_row row)
{
    sk_buffer payload = {0};
    sk_topology_write(&(sk_topology){.rows = {row}, .count = 1}, &payload);
    receive(node, from, SK_FRAME_TOPOLOGY, sk_buffer_slice(&payload));
    sk_buffer_deinit(&payload);
}

// A frame of the circuit along `path`, and a turn. `size` is that of DATA.
static void circuit(relay_node *node, sk_node_id from, uint8_t kind, sk_id_list path, uint64_t offset, size_t size)
{
    sk_buffer payload = {0};
    sk_buffer_append(&payload, (uint8_t[]){kind, path.ids[0], path.ids[path.count - 1], 7, 0, 0, 0}, 7);
    if (kind == OPEN) sk_write_sized(&payload, sk_slice_make(path.ids, path.count));
    else sk_write_varint(&payload, offset);
    while (size--) sk_write_u8(&payload, 'x');
    receive(node, from, SK_FRAME_CIRCUIT, sk_buffer_slice(&payload));
    sk_buffer_deinit(&payload);
    turn(node, SK_MS);
}

static bool passes_on(bool relays, sk_node_id from, sk_id_list path)
{
    relay_node *node = relay_node_open(relays);
    tell(node, 2, (sk_topology_row){.id = 2, .relays = true});
    link_up(node, 1, true);
    circuit(node, from, OPEN, path, 0, 0);
    size_t opened = 0;
    for (sk_node_id id = 1; id <= MEMBERS; id++) opened += node->peers[id].circuits[OPEN];
    relay_node_close(node);
    return opened;
}

static void X14_only_members_are_relayed_and_only_by_who_offers_it(void **state)
{
    assert_true(passes_on(true, 2, IDS(2, 3, 4)));
    assert_true(passes_on(true, 2, IDS(1, 2, 3, 4, 5)));
    assert_false(passes_on(false, 2, IDS(2, 3, 4)));
    assert_false(passes_on(true, 2, IDS(2, 3, 4, 9)));    // no member
    assert_false(passes_on(true, 2, IDS(2, 3, 5)));       // no link, and none is made for it
    assert_false(passes_on(true, 2, IDS(1, 3, 4)));       // not from the sender
    assert_false(passes_on(true, 1, IDS(1, 3, 4)));       // over a link that is relayed itself
    assert_false(passes_on(true, 2, IDS(2, 3, 4, 3, 5))); // a loop
    assert_false(passes_on(true, 2, IDS(2, 3, OLD)));
    assert_false(passes_on(true, 2, IDS(2, 4, 5)));
}

static void X15_a_relay_holds_one_window_at_most(void **state)
{
    relay_node *node = relay_node_open(true);
    sk_id_list path = IDS(2, 3, 4);
    circuit(node, 2, OPEN, path, 0, 0);
    circuit(node, 2, DATA, path, 0, SK_CIRCUIT_WINDOW);
    circuit(node, 4, CREDIT, path, 10, 0);
    circuit(node, 2, DATA, path, SK_CIRCUIT_WINDOW, 10);
    assert_int_equal(node->peers[4].circuits[DATA], 2);
    assert_int_equal(node->peers[2].circuits[CREDIT], 1);
    circuit(node, 2, DATA, path, SK_CIRCUIT_WINDOW + 10, 1);
    assert_int_equal(node->peers[4].circuits[DATA], 2);
    assert_int_equal(node->peers[4].circuits[CLOSE] + node->peers[2].circuits[CLOSE], 2);
    relay_node_close(node);
}

static void X15_an_end_waits_for_credit_and_gives_it(void **state)
{
    static const uint8_t bytes[SK_CIRCUIT_WINDOW + 100];
    sk_slice all = sk_slice_make(bytes, sizeof bytes);
    relay_node *node = relay_node_open(true);
    sk_id_list path = IDS(1, 2, 3);
    circuit(node, 2, OPEN, path, 0, 0);
    assert_int_equal(sk_relay_write(&node->relay, 1, all), SK_CIRCUIT_WINDOW);
    circuit(node, 2, DATA, path, 0, SK_CIRCUIT_WINDOW);
    assert_int_equal(node->peers[1].input, SK_CIRCUIT_WINDOW);
    assert_int_equal(node->peers[2].circuits[CREDIT], 1);
    assert_false(node->peers[1].resumed);
    circuit(node, 2, CREDIT, path, 30, 0);
    assert_true(node->peers[1].resumed);
    assert_int_equal(sk_relay_write(&node->relay, 1, all), 30);
    relay_node_close(node);
}

static void X12_a_circuit_ends_with_a_link_on_its_path(void **state)
{
    relay_node *node = relay_node_open(true);
    circuit(node, 2, OPEN, IDS(1, 2, 3), 0, 0);
    circuit(node, 2, OPEN, IDS(2, 3, 4), 0, 0);
    assert_true(node->peers[1].open);
    link_up(node, 2, false); // a new one
    turn(node, SK_MS);
    assert_false(node->peers[1].open);
    assert_int_equal(node->peers[4].circuits[CLOSE], 1);
    relay_node_close(node);
}

static void X16_without_a_relay_the_room_sleeps(void **state)
{
    relay_node *node = relay_node_open(false);
    tell(node, 2, (sk_topology_row){.id = 2, .direct = IDS(3)});
    circuit(node, 2, OPEN, IDS(1, 2, 3), 0, 0);
    turn(node, 60 * SK_S);
    assert_null(node->relay.state);
    assert_int_equal(node->peers[2].topologies + node->peers[2].circuits[CLOSE], 0);

    // It relayed before its restart, and takes that back.
    tell(node, 2, (sk_topology_row){.id = SELF, .relays = true, .version = 9});
    turn(node, SK_S);
    assert_true(node->peers[2].topologies);
    assert_null(node->relay.state);
    assert_true(sk_relay_deadline(&node->relay) == SK_NEVER);
    relay_node_close(node);
}

// ---- Paths, against a dumb version ----

enum { FAR = 99 };

static void count_hops(const sk_topology *topology, size_t without, int hops[SK_NODES_MAX][SK_NODES_MAX])
{
    const sk_topology_row *rows = topology->rows;
    for (size_t a = 0; a < topology->count; a++) {
        for (size_t b = 0; b < topology->count; b++)
            hops[a][b] = a == b ? 0 : sk_topology_linked(topology, rows[a].id, rows[b].id) ? 1 : FAR;
    }
    for (size_t stop = 0; stop < topology->count; stop++) {
        for (size_t a = 0; rows[stop].relays && stop != without && a < topology->count; a++) {
            for (size_t b = 0; b < topology->count; b++) {
                if (hops[a][stop] + hops[stop][b] < hops[a][b]) hops[a][b] = hops[a][stop] + hops[stop][b];
            }
        }
    }
}

static void check_member(const sk_topology *topology, size_t i)
{
    int hops[SK_NODES_MAX][SK_NODES_MAX] = {0}, without[SK_NODES_MAX][SK_NODES_MAX] = {0};
    count_hops(topology, SK_NODES_MAX, hops);
    count_hops(topology, i, without);
    sk_id_list path = sk_topology_path(topology, topology->rows[i].id);
    assert_int_equal(path.count, hops[0][i] < FAR ? hops[0][i] + 1 : 0);
    for (size_t k = 1; k < path.count; k++) {
        assert_true(sk_topology_linked(topology, path.ids[k - 1], path.ids[k]));
        assert_true(k + 1 == path.count || sk_topology_find(topology, path.ids[k])->relays);
    }
    bool hub = false;
    for (size_t a = 0; a < topology->count; a++) {
        for (size_t b = 0; b < topology->count; b++)
            hub |= hops[0][i] < FAR && hops[0][a] < FAR && hops[a][b] < FAR && without[a][b] == FAR;
    }
    assert_int_equal(sk_topology_is_hub(topology, topology->rows[i].id), hub);
}

static void X11_paths_are_shortest_and_hubs_are_found(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int round = 0; round < 200; round++) {
        sk_topology topology = {.count = (size_t)sk_prng_between(&prng, 1, SK_NODES_MAX)};
        uint64_t density = sk_prng_between(&prng, 30, 70);
        for (size_t i = 0; i < topology.count; i++) {
            sk_topology_row *row = &topology.rows[i];
            *row = (sk_topology_row){.id = (sk_node_id)(255 - 7 * i), .relays = sk_prng_chance(&prng, 2, 3)};
            for (size_t k = 0; k < SK_NODES_MAX; k++) {
                if (sk_prng_chance(&prng, density, 100)) row->direct.ids[row->direct.count++] = (uint8_t)(255 - 7 * k);
            }
        }
        for (size_t i = 0; i < topology.count; i++) check_member(&topology, i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(X11_paths_are_shortest_and_hubs_are_found),
        cmocka_unit_test(X12_a_circuit_ends_with_a_link_on_its_path),
        cmocka_unit_test(X14_only_members_are_relayed_and_only_by_who_offers_it),
        cmocka_unit_test(X15_a_relay_holds_one_window_at_most),
        cmocka_unit_test(X15_an_end_waits_for_credit_and_gives_it),
        cmocka_unit_test(X16_without_a_relay_the_room_sleeps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
