// O19, O20: any file of a node's directory comes back shorter, empty, not at all, or is another one. Three whole nodes
// on simulated disks: the third was away when the last writes were made, so that only the first and the second have
// them; then a file of the second is harmed. It starts with the third alone, and later with both. No acknowledged write
// may seem absent from an ordered space or be lost, and the node serves again.
//
// SKEIN_LONG=1 harms every file in every way, else a third of the ways are tried.
#include <stdlib.h>

#include "redis/mergespace/data.h"
#include "test/support/group.h"

enum { KEYS = 40, CUTS = 5 };

static const char *const prefixes[] = {"", "r/", "c/", "v/"}; // the default space, raft, crdt, causal
enum { PREFIXES = sizeof prefixes / sizeof *prefixes, ORDERED = 2 };

static void configure(group *g)
{
    group_prepare(g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        sk_node_config *config = &g->nodes[id].config;
        config->wal.segment_size = 16 * 1024;
        config->wal.size_max = 128 * 1024;
        config->limits.log_entries_max = 60;
        config->seat_timeout = SK_S; // without its boot file a directory is a new one
    }
}

// Until it is certain. Idempotent commands only.
static void sure(group *g, sk_node_id id, connection *c, const char *line)
{
    for (int tries = 0; tries < 20; tries++) {
        if (group_ask(g, id, c, line)[0] == '+') return;
        group_run(g, 200 * SK_MS);
    }
    fail_msg("%s: %s", line, (const char *)c->output.data);
}

static void write_keys(group *g, sk_node_id id, connection *c, const char *what)
{
    char line[100];
    for (int i = 0; i < KEYS; i++) {
        for (size_t p = 0; p < PREFIXES; p++) {
            snprintf(line, sizeof line, "SET %s%s%d %060d", prefixes[p], what, i, i);
            sure(g, id, c, line);
        }
    }
}

static sim_disk *image(sim_disk *disk, uint64_t seed)
{
    sk_prng prng;
    sk_prng_init(&prng, seed);
    return sim_disk_crash_image(disk, prng);
}

// The three directories as described above.
static void make_directories(sim_disk *out[4])
{
    group g;
    connection one, two;
    configure(&g);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_connect(&g, 1, &one);
    group_connect(&g, 2, &two);
    sure(&g, 1, &one, "SPACE CREATE r PREFIX r/ PROTOCOL raft");
    sure(&g, 1, &one, "SPACE CREATE c PREFIX c/ PROTOCOL crdt");
    sure(&g, 1, &one, "SPACE CREATE v PREFIX v/ PROTOCOL causal");
    write_keys(&g, 1, &one, "old");
    group_run(&g, 3 * SK_S);
    group_stop(&g, 3);
    write_keys(&g, 2, &two, "new");
    group_run(&g, 3 * SK_S);
    group_disconnect(&g, 1, &one);
    group_disconnect(&g, 2, &two);
    for (sk_node_id id = 1; id <= 3; id++) {
        if (g.nodes[id].w.node) group_stop(&g, id);
        out[id] = image(g.nodes[id].w.disk, id);
    }
    group_close(&g);
}

// ---- Harm ----

static bool of_one_kind(const char *a, const char *b)
{
    const char *x = strrchr(a, '.'), *y = strrchr(b, '.');
    return strncmp(a, b, 4) == 0 && x && y && strcmp(x, y) == 0;
}

static void zero(sim_disk *disk, const char *name)
{
    for (size_t at = 0; at < sim_disk_file(disk, name).size; at += 512) sim_disk_zero_sector(disk, name, at);
}

// Way `way` of harming the file; false: there are no more. `what` says it for people.
static bool harm(sim_disk *disk, sim_disk *others, const char *name, int way, char *what, size_t size)
{
    sk_slice bytes = sim_disk_file(disk, name);
    size_t used = bytes.size;
    while (used && !bytes.data[used - 1]) used--;
    if (way < CUTS) {
        size_t at = used * (size_t)way / CUTS;
        snprintf(what, size, "%s cut to %zu", name, at);
        return sim_disk_cut(disk, name, at) || true;
    }
    way -= CUTS;
    if (way == 0) {
        snprintf(what, size, "%s lost", name);
        return sim_disk_lose(disk, name);
    }
    if (way == 1) {
        snprintf(what, size, "%s zeroed", name);
        zero(disk, name);
        return true;
    }
    way -= 2;
    for (int from = 0; from < 2; from++) { // its own directory, then another node's
        sim_disk *source = from ? others : disk;
        for (size_t i = 0; i < sim_disk_file_count(source); i++) {
            char other[SK_DISK_NAME_MAX];
            snprintf(other, sizeof other, "%s", sim_disk_file_name(source, i));
            bool itself = strcmp(other, name) == 0;
            if (!(of_one_kind(name, other) || itself) || (itself && !from) || way--) continue;
            snprintf(what, size, "%s and %s%s exchanged", name, from ? "another node's " : "", other);
            if (from) sim_disk_put(disk, name, sim_disk_file(source, other));
            else sim_disk_swap(disk, name, other);
            return true;
        }
    }
    return false;
}

// ---- What must hold ----

static bool is_value(const char *reply, int i)
{
    char value[80];
    snprintf(value, sizeof value, "$60\r\n%060d\r\n", i);
    return strcmp(reply, value) == 0;
}

static void look(group *g, connection *c, const char *what, const char *set, bool all_there)
{
    char line[60];
    for (size_t p = 0; p < (all_there ? PREFIXES : ORDERED); p++) {
        for (int i = 0; i < KEYS; i += KEYS / 2 - 1) {
            snprintf(line, sizeof line, "GET %s%s%d", prefixes[p], set, i);
            const char *reply = group_ask(g, 2, c, line);
            for (int tries = 0; all_there && !is_value(reply, i) && tries < 40; tries++) {
                group_run(g, 250 * SK_MS);
                reply = group_ask(g, 2, c, line);
            }
            bool good = is_value(reply, i) || (!all_there && reply[0] == '-');
            if (!good) fail_msg("%s: %s: %.60s", what, line, reply);
        }
    }
}

static void expect_nothing_lost(sim_disk *const disks[4], sim_disk *harmed, const char *what)
{
    group g;
    connection c;
    configure(&g);
    g.now = 1000 * SK_S; // the disks have seen some time
    for (sk_node_id id = 1; id <= 3; id++) {
        g.nodes[id].w = (world){.host = {&group_host_ops}, .sink = {.write = on_log, .level = SK_LOG_ERROR}};
        g.nodes[id].w.disk = id == 2 ? harmed : image(disks[id], id);
    }
    group_start(&g, 3);
    group_start(&g, 2);
    group_run(&g, 2 * SK_S);
    group_connect(&g, 2, &c);
    look(&g, &c, what, "new", false);
    bool taken = group_ask(&g, 2, &c, "SET between 1")[0] == '+';
    group_start(&g, 1);
    look(&g, &c, what, "new", true);
    look(&g, &c, what, "old", true);
    sure(&g, 2, &c, "SET after 1");
    if (taken) assert_string_equal(group_ask(&g, 2, &c, "GET between"), "$1\r\n1\r\n");
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

static void O19_O20_every_file_harmed_in_every_way(void **state)
{
    sim_disk *disks[4] = {NULL};
    make_directories(disks);
    size_t quota = getenv("SKEIN_LONG") ? 1 : 3, turn = 0, done = 0;
    for (size_t i = 0; i < sim_disk_file_count(disks[2]); i++) {
        const char *name = sim_disk_file_name(disks[2], i);
        if (!strcmp(name, "identity")) continue; // without it nobody knows whose directory this is
        for (int way = 0;; way++) {
            sim_disk *harmed = image(disks[2], i);
            char what[200];
            bool more = harm(harmed, disks[1], name, way, what, sizeof what);
            if (more && turn++ % quota == 0) {
                expect_nothing_lost(disks, harmed, what);
                done++;
            } else {
                sim_disk_close(harmed);
            }
            if (!more) break;
        }
    }
    print_message("figure: harmed files: %zu of %zu ways\n", done, turn);
    for (sk_node_id id = 1; id <= 3; id++) sim_disk_close(disks[id]);
}

static void expect_no_routing(group *g, connection *c)
{
    assert_string_equal(group_ask(g, 2, c, "READMODE local"), "+OK\r\n");
    static const char *const lines[] = {"GET c/old1", "GET r/old1", "GET old1", "SET c/old1 1", "SELECT 2"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        const char *reply = group_ask(g, 2, c, lines[i]);
        if (strncmp(reply, "-TRYAGAIN this node lost its list", 33)) fail_msg("%s: %s", lines[i], reply);
    }
}

// With the list lost, and nobody there who could tell it: no key is said to be absent, whatever reads were chosen.
static void O20_nobody_knows_where_keys_belong(void **state)
{
    sim_disk *disks[4] = {NULL};
    make_directories(disks);
    group g;
    connection c;
    configure(&g);
    g.now = 1000 * SK_S;
    g.nodes[2].w =
        (world){.host = {&group_host_ops}, .sink = {.write = on_log, .level = SK_LOG_ERROR}, .disk = disks[2]};
    assert_true(sim_disk_lose(disks[2], "spaces"));
    group_start(&g, 2);
    group_connect(&g, 2, &c);
    expect_no_routing(&g, &c);
    group_disconnect(&g, 2, &c);
    group_stop(&g, 2);
    for (sk_node_id id = 1; id <= 3; id++) sim_disk_close(disks[id]);
    sk_ring_deinit(&g.mail);
    sk_ring_deinit(&g.kept);
}

// The users are lost with the list, and until they are known no key reaches the router. Any peer tells the users, but
// the list needs a leader, which two nodes of five cannot elect.
static void O20_the_users_are_heard_before_the_list(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 5);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_connect(&g, 2, &c);
    sure(&g, 2, &c, "SPACE CREATE r PREFIX r/ PROTOCOL raft");
    sure(&g, 2, &c, "SPACE CREATE c PREFIX c/ PROTOCOL crdt");
    sure(&g, 2, &c, "SET c/old1 kept");
    sure(&g, 2, &c, "ACL SETUSER somebody off");
    group_run(&g, SK_S);
    group_disconnect(&g, 2, &c);
    for (sk_node_id id = 1; id <= 5; id++) group_stop(&g, id);
    assert_true(sim_disk_lose(g.nodes[2].w.disk, "spaces"));
    group_start(&g, 1);
    group_start(&g, 2);
    GROUP_UNTIL(&g, g.nodes[2].w.node->users.known);
    group_connect(&g, 2, &c);
    expect_no_routing(&g, &c);
    for (sk_node_id id = 3; id <= 5; id++) group_start(&g, id);
    group_run(&g, 5 * SK_S);
    group_disconnect(&g, 2, &c); // the refused SELECT has left it without a database
    group_connect(&g, 2, &c);
    assert_string_equal(group_ask(&g, 2, &c, "GET c/old1"), "$4\r\nkept\r\n");
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

// The list lost, and a snapshot of the system space from any moment: where it says that a space is being created, what
// is here of that space stays.
static void O20_a_catalogue_that_is_older_than_the_data(void **state)
{
    for (uint64_t entries = 1; entries <= 12; entries++) {
        group g;
        connection c;
        configure(&g);
        g.nodes[2].config.limits.log_entries_max = entries;
        group_open(&g);
        GROUP_UNTIL(&g, group_leader(&g));
        group_connect(&g, 2, &c);
        sure(&g, 2, &c, "SPACE CREATE c PREFIX c/ PROTOCOL crdt");
        group_run(&g, SK_S);
        group_stop(&g, 1);
        group_stop(&g, 3);
        sure(&g, 2, &c, "SET c/alone 1");
        group_disconnect(&g, 2, &c);
        group_stop(&g, 2);
        assert_true(sim_disk_lose(g.nodes[2].w.disk, "spaces"));
        group_start(&g, 2);
        group_run(&g, SK_S);
        group_start(&g, 1);
        group_start(&g, 3);
        group_run(&g, 5 * SK_S);
        group_connect(&g, 1, &c);
        assert_string_equal(group_ask(&g, 1, &c, "GET c/alone"), "$1\r\n1\r\n");
        group_disconnect(&g, 1, &c);
        group_close(&g);
    }
}

static void O20_an_older_list_of_spaces_is_put_back(void **state)
{
    group g;
    connection c;
    configure(&g);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_connect(&g, 2, &c);
    sure(&g, 2, &c, "SPACE CREATE r PREFIX r/ PROTOCOL raft");
    sim_disk *older = image(g.nodes[2].w.disk, 1);
    sure(&g, 2, &c, "SPACE CREATE c PREFIX c/ PROTOCOL crdt");
    group_run(&g, SK_S);
    group_stop(&g, 1);
    group_stop(&g, 3);
    sure(&g, 2, &c, "SET c/alone 1");
    group_disconnect(&g, 2, &c);
    group_stop(&g, 2);
    sim_disk_put(g.nodes[2].w.disk, "spaces", sim_disk_file(older, "spaces"));
    sim_disk_close(older);
    for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
    group_run(&g, 5 * SK_S);
    group_connect(&g, 1, &c);
    assert_string_equal(group_ask(&g, 1, &c, "GET c/alone"), "$1\r\n1\r\n");
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

static void O13_a_node_writes_again_after_its_disk_has_failed(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 1);
    group_open(&g);
    group_connect(&g, 1, &c);
    sure(&g, 1, &c, "SET k before");
    sim_disk_rule(g.nodes[1].w.disk, SIM_DISK_FAIL, 1u << SK_DISK_WRITE, 1, SIM_DISK_FOREVER, SK_EIO);
    assert_int_equal(group_ask(&g, 1, &c, "SET k meanwhile")[0], '-');
    sim_disk_rules_clear(g.nodes[1].w.disk);
    group_run(&g, 10 * SK_S);
    sure(&g, 1, &c, "SET k after");
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

// A space that rests: all of it is in a snapshot that came from a peer, and the log has moved on. Without that file
// nothing of it is left, but the log knows.
static void O19_the_snapshot_of_a_resting_space_is_lost(void **state)
{
    group g;
    connection one;
    char line[200];
    configure(&g);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.limits.window_bytes_max = 4000;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_connect(&g, 1, &one);
    sure(&g, 1, &one, "SPACE CREATE r PREFIX r/ PROTOCOL raft");
    sure(&g, 1, &one, "SET r/first 1");
    group_run(&g, SK_S);
    group_stop(&g, 3);
    for (int i = 0; i < 1500; i++) {
        if (i == 400) {
            group_start(&g, 3);
            group_run(&g, 5 * SK_S);
        }
        snprintf(line, sizeof line, "SET %s%d %0100d", i < 400 ? "r/" : "", i % 10, i);
        sure(&g, 1, &one, line);
    }
    group_run(&g, 2 * SK_S);
    sk_space_facts rests = sk_node_space_facts(g.nodes[3].w.node, 2, false);
    assert_true(rests.snapshot_position > 400 && rests.snapshot_position == rests.status.last);
    group_disconnect(&g, 1, &one);
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    snprintf(line, sizeof line, "snap/%08x-%016llx.snap", rests.id, (unsigned long long)rests.snapshot_position);
    assert_true(sim_disk_lose(g.nodes[3].w.disk, line));
    for (int start = 0; start < 3; start++) { // alone it does not forget that either
        group_start(&g, 3);
        assert_true(sk_node_space_facts(g.nodes[3].w.node, 2, false).status.recovering);
        group_run(&g, SK_S);
        group_stop(&g, 3);
    }
    for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
    GROUP_UNTIL(&g, !sk_node_space_facts(g.nodes[3].w.node, 2, false).status.recovering);
    group_run(&g, SK_S);
    group_stop(&g, 3);
    group_start(&g, 3);
    assert_false(sk_node_space_facts(g.nodes[3].w.node, 2, false).status.recovering); // refilled, and that is that
    group_close(&g);
}

static void a_damaged_file_is_a_trouble_until_it_is_replaced(void **state)
{
    group g;
    connection c;
    configure(&g);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    sure(&g, 1, &c, "SET a 1");
    for (sk_node_id id = 2; id <= 3; id++) group_stop(&g, id);
    assert_int_equal(group_ask(&g, 1, &c, "SET a 2")[0], '-');
    assert_null(strstr(group_ask(&g, 1, &c, "INFO"), "file_damaged"));
    assert_true(sim_disk_flip(g.nodes[1].w.disk, "wal/0000000000000001.wal", 1000, 1));
    sim_disk_rule(g.nodes[1].w.disk, SIM_DISK_FAIL, 1u << SK_DISK_CREATE, 1, 1000, SK_EIO); // holds up the repair
    sure(&g, 1, &c, "SCRUB START");
    group_run(&g, 3 * SK_S);
    assert_non_null(strstr(group_ask(&g, 1, &c, "INFO"), "file_damaged"));
    assert_non_null(strstr(group_ask(&g, 1, &c, "NODE STATUS"), "a file was damaged or deleted"));
    sim_disk_rules_clear(g.nodes[1].w.disk);
    GROUP_UNTIL(&g, !strstr(group_ask(&g, 1, &c, "INFO"), "file_damaged"));
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

static sk_scrub_counts scrub(group *g, sk_node_id id, connection *c)
{
    const sk_scrub *scrub = &g->nodes[id].w.node->scrub;
    sure(g, id, c, "SCRUB START");
    GROUP_UNTIL(g, scrub->phase == SK_SCRUB_IDLE);
    return sk_scrub_latest(scrub);
}

static void mergeable_replicas_differ_once_their_repairs_have_failed(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 2);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_connect(&g, 1, &c);
    sure(&g, 1, &c, "SPACE CREATE v PREFIX v/ PROTOCOL causal");
    sure(&g, 1, &c, "SET v/k 1");
    group_run(&g, SK_S);
    sk_mergeable *damaged = &sk_mergespace_of(g.nodes[2].w.node->spaces.list[2]->machine)->state;
    damaged->content++;
    sure(&g, 1, &c, "SET v/k 2");
    group_run(&g, SK_S);
    sk_scrub_counts pass = scrub(&g, 1, &c);
    assert_true(pass.different == 0 && pass.not_compared == 1 && pass.repairing == 1);
    assert_null(strstr(group_ask(&g, 1, &c, "INFO"), "replicas_differ"));
    group_run(&g, 80 * SK_S);
    pass = scrub(&g, 1, &c);
    assert_true(pass.different == 1 && pass.not_compared == 0);
    assert_non_null(strstr(group_ask(&g, 1, &c, "INFO"), "replicas_differ"));
    damaged->content--;
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O19_O20_every_file_harmed_in_every_way),
        cmocka_unit_test(O19_the_snapshot_of_a_resting_space_is_lost),
        cmocka_unit_test(O20_nobody_knows_where_keys_belong),
        cmocka_unit_test(O20_the_users_are_heard_before_the_list),
        cmocka_unit_test(O20_a_catalogue_that_is_older_than_the_data),
        cmocka_unit_test(O20_an_older_list_of_spaces_is_put_back),
        cmocka_unit_test(O13_a_node_writes_again_after_its_disk_has_failed),
        cmocka_unit_test(a_damaged_file_is_a_trouble_until_it_is_replaced),
        cmocka_unit_test(mergeable_replicas_differ_once_their_repairs_have_failed),
    };
    return cmocka_run_group_tests_name("damaged_files", tests, NULL, NULL);
}
