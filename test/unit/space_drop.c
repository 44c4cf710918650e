// O21: a space that every node serves by itself is dropped with every node's word; whatever comes between, it is kept
// or gone everywhere.
#include "test/support/group.h"

typedef struct drop_group {
    group g;
    connection c[GROUP_MAX + 1];
} drop_group;

static const char *say(drop_group *d, sk_node_id id, const char *line)
{
    return group_ask(&d->g, id, &d->c[id], line);
}

static void begins(drop_group *d, sk_node_id id, const char *line, const char *reply)
{
    const char *got = say(d, id, line);
    if (strncmp(got, reply, strlen(reply))) fail_msg("node %u, %s: '%s', not '%s'", id, line, got, reply);
}

static void drop_open(drop_group *d, const char *protocol)
{
    char line[80];
    group_prepare(&d->g, 3);
    group_open(&d->g);
    GROUP_UNTIL(&d->g, group_leader(&d->g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) group_connect(&d->g, id, &d->c[id]);
    begins(d, 1, "SET there 1", "+OK");
    snprintf(line, sizeof line, "SPACE CREATE m PREFIX m/ PROTOCOL %s", protocol);
    begins(d, 1, line, "+OK");
    group_run(&d->g, SK_S);
}

static void drop_close(drop_group *d)
{
    for (sk_node_id id = 1; id <= 3; id++) group_disconnect(&d->g, id, &d->c[id]);
    group_close(&d->g);
}

// Node 3's messages get lost, and nobody has noticed.
static enum post without_3(group *g, const letter *l)
{
    return l->from == 3 || l->to == 3 ? POST_LOSE : POST_DELIVER;
}

static void heal(drop_group *d)
{
    d->g.post = NULL;
    for (sk_node_id id = 1; id < 3; id++) {
        group_unlink(&d->g, id, 3);
        group_link(&d->g, id, 3);
    }
    group_run(&d->g, 5 * SK_S);
}

static void is_usable(drop_group *d)
{
    for (sk_node_id id = 1; id <= 3; id++) {
        char line[40];
        snprintf(line, sizeof line, "SET m/of-%u 1", id);
        begins(d, id, line, "+OK");
    }
}

static void O21_what_only_one_node_holds(void **state)
{
    static const char *const protocols[] = {"crdt", "causal"};
    for (int i = 0; i < 2; i++) {
        drop_group d;
        drop_open(&d, protocols[i]);
        d.g.post = without_3;
        begins(&d, 3, "SET m/k v", "+OK");
        begins(&d, 1, "SPACE DROP m", "-ERR node 3 is away");
        begins(&d, 2, "SET m/other v", "+OK");
        heal(&d);
        for (sk_node_id id = 1; id <= 3; id++) begins(&d, id, "GET m/k", "$1\r\nv\r\n");
        is_usable(&d);
        drop_close(&d);
    }
}

// Node 3 writes as the drop begins: into a space that is kept, or where the keys go then.
static void O21_a_write_beside_a_drop(void **state)
{
    for (int wait = 0; wait < 12; wait++) {
        drop_group d;
        drop_open(&d, "crdt");
        sk_buffer_clear(&d.c[1].output);
        sk_buffer_clear(&d.c[3].output);
        group_send(&d.g, 1, &d.c[1], "SPACE DROP m");
        group_run(&d.g, (sk_ns)wait * SK_MS);
        group_send(&d.g, 3, &d.c[3], "SET m/k v");
        group_run(&d.g, 3 * SK_S);
        assert_true(group_heard(&d.c[3], "+OK\r\n"));
        for (sk_node_id id = 1; id <= 3; id++) begins(&d, id, "GET m/k", "$1\r\nv\r\n");
        is_usable(&d);
        drop_close(&d);
    }
}

// What is not on its disk a power cut would undo, and the node answer for the space again.
static void O21_a_word_waits_for_the_disk(void **state)
{
    drop_group d;
    drop_open(&d, "crdt");
    d.g.nodes[3].disk_stopped = true;
    begins(&d, 1, "SPACE DROP m", "-ERR node 3 is away");
    d.g.nodes[3].disk_stopped = false;
    group_run(&d.g, 2 * SK_S);
    begins(&d, 1, "SPACE DROP m", "+OK");
    drop_close(&d);
}

static bool is_closed(drop_group *d, sk_node_id id)
{
    const sk_space *space = sk_spaces_find(&d->g.nodes[id].w.node->spaces, SK_SPACE_FIRST_ID);
    return space && space->closed_for && sk_catalogue_cache_current(&d->g.nodes[id].w.node->spaces.cache);
}

// What node 3 asks the leader for gets lost, its word too.
static enum post mute_3(group *g, const letter *l)
{
    return l->from == 3 && l->frame.kind == SK_FRAME_FORWARD ? POST_LOSE : POST_DELIVER;
}

// Node 3 closes the space, is cut off and loses its power; the others keep the space.
static void O21_who_has_closed_opens_again(void **state)
{
    drop_group d;
    drop_open(&d, "crdt");
    d.g.post = mute_3;
    group_send(&d.g, 1, &d.c[1], "SPACE DROP m");
    GROUP_UNTIL(&d.g, is_closed(&d, 3));
    d.g.post = without_3;
    group_disconnect(&d.g, 3, &d.c[3]);
    group_stop(&d.g, 3);
    group_start(&d.g, 3);
    group_connect(&d.g, 3, &d.c[3]);
    begins(&d, 3, "SET m/k v", "-TRYAGAIN");
    begins(&d, 1, "SET m/k v", "+OK");
    assert_non_null(sk_spaces_find(&d.g.nodes[1].w.node->spaces, SK_SPACE_FIRST_ID));
    heal(&d);
    is_usable(&d);
    begins(&d, 3, "GET m/k", "$1\r\nv\r\n");
    drop_close(&d);
}

// What FORCE leaves behind: a node that still answers for the old space. No other has the prefix before that is over.
static void O21_a_prefix_used_again(void **state)
{
    drop_group d;
    drop_open(&d, "crdt");
    d.g.post = without_3;
    begins(&d, 1, "SPACE DROP m FORCE", "+OK, but node 3 is away");
    begins(&d, 3, "SET m/k lost", "+OK");
    begins(&d, 1, "SPACE CREATE n PREFIX m/ PROTOCOL raft", "-ERR space 'm' was dropped");
    begins(&d, 1, "SPACE CREATE z PREFIX z/ PROTOCOL crdt", "+OK");
    heal(&d);
    begins(&d, 1, "SPACE CREATE m PREFIX m/ PROTOCOL raft", "+OK");
    begins(&d, 3, "SET m/k v", "+OK");
    begins(&d, 1, "GET m/k", "$1\r\nv\r\n");
    begins(&d, 1, "DEL m/k", ":1");
    begins(&d, 1, "SPACE DROP m", "+OK");
    begins(&d, 1, "SPACE CREATE m PREFIX m/ PROTOCOL causal", "+OK");
    is_usable(&d);
    drop_close(&d);
}

static void O21_given_up_for_good(void **state)
{
    drop_group d;
    drop_open(&d, "crdt");
    d.g.post = without_3;
    begins(&d, 1, "SPACE DROP m FORCE", "+OK, but node 3 is away");
    begins(&d, 2, "SPACE DROP m", "-ERR space 'm' was dropped");
    group_run(&d.g, SK_S);
    assert_non_null(strstr(say(&d, 2, "SPACE LIST"), "node 3, which is away, still answers for its keys. A node that"));
    begins(&d, 2, "SPACE DROP m FORCE", "+OK\r\n");
    begins(&d, 1, "SPACE CREATE m PREFIX m/ PROTOCOL crdt", "+OK");
    begins(&d, 2, "SET m/k v", "+OK");
    begins(&d, 3, "SET m/late v", "+OK"); // into the old space
    heal(&d);
    is_usable(&d);
    begins(&d, 3, "GET m/late", "$-1");
    begins(&d, 3, "GET m/k", "$1\r\nv\r\n");
    drop_close(&d);
}

static void O21_the_same_prefix_again_and_again(void **state)
{
    static const char *const protocols[] = {"raft", "crdt", "causal"};
    drop_group d;
    drop_open(&d, "crdt");
    for (int i = 0; i < 300; i++) { // more than there can be fences
        char line[80];
        begins(&d, 1 + (sk_node_id)i % 3, "SPACE DROP m", "+OK");
        snprintf(line, sizeof line, "SPACE CREATE m PREFIX m/ PROTOCOL %s", protocols[i % 3]);
        begins(&d, 1 + (sk_node_id)i % 2, line, "+OK");
    }
    is_usable(&d);
    drop_close(&d);
}

// The system space's log is never idle at the start, since every node announces itself there.
static void an_early_space_does_not_need_every_founder(void **state)
{
    drop_group d;
    group_prepare(&d.g, 3);
    group_open(&d.g);
    for (sk_node_id id = 1; id <= 3; id++) group_connect(&d.g, id, &d.c[id]);
    GROUP_UNTIL(&d.g, group_facts(&d.g, 1).applied && d.g.nodes[1].w.node->spaces.list[SK_SPACE_SYSTEM]->applied);
    d.g.post = without_3;
    begins(&d, 1, "SPACE CREATE m PREFIX m/ PROTOCOL raft", "+OK");
    begins(&d, 2, "SET m/k v", "+OK");
    drop_close(&d);
}

// Node 3 cannot finish leaving, because its disk keeps it from saving the list of members.
static void wait_does_not_count_a_leaving_node(void **state)
{
    drop_group d;
    drop_open(&d, "crdt");
    begins(&d, 1, "SET m/k v", "+OK");
    begins(&d, 1, "WAIT 2 1000", ":2");
    d.g.nodes[3].disk_stopped = true;
    begins(&d, 2, "NODE REMOVE 3", "+OK");
    begins(&d, 1, "WAIT 2 100", ":1");
    drop_close(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O21_what_only_one_node_holds),
        cmocka_unit_test(O21_a_write_beside_a_drop),
        cmocka_unit_test(O21_a_word_waits_for_the_disk),
        cmocka_unit_test(O21_who_has_closed_opens_again),
        cmocka_unit_test(O21_a_prefix_used_again),
        cmocka_unit_test(O21_given_up_for_good),
        cmocka_unit_test(O21_the_same_prefix_again_and_again),
        cmocka_unit_test(wait_does_not_count_a_leaving_node),
        cmocka_unit_test(an_early_space_does_not_need_every_founder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
