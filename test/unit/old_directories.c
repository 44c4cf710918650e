// Directories of earlier format versions, as their programs left them: everything in them is there, also when the list
// of spaces is lost.
//
// test/golden/directory-1-*: one node's files, segments without the zeros at their ends. A raft, a crdt and a
// causal space, and the default one, each with keys 0, 1, ... that hold their own number; all in the log, or most in
// snapshots.
#include <dirent.h>
#include <stdlib.h>

#include "store/wal_format.h"
#include "test/support/one_node.h"

static void load_file(sim_disk *disk, const char *directory, const char *name)
{
    char path[400];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    sk_buffer bytes = {0};
    uint8_t piece[4096];
    for (size_t got; (got = fread(piece, 1, sizeof piece, file)) > 0;) sk_buffer_append(&bytes, piece, got);
    fclose(file);
    if (strstr(name, ".log")) {
        uint64_t size = sk_get_u64(bytes.data + 48); // by its header
        while (bytes.size < size) sk_buffer_append_byte(&bytes, 0);
    }
    sim_disk_put(disk, name, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

static void load_folder(sim_disk *disk, const char *directory, const char *folder)
{
    char path[300], name[SK_DISK_NAME_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, folder);
    DIR *open = opendir(path);
    if (!open) return;
    for (struct dirent *entry; (entry = readdir(open));) {
        if (entry->d_type == DT_DIR) continue;
        int size = snprintf(name, sizeof name, "%s%s%s", folder, *folder ? "/" : "", entry->d_name);
        assert_true(size > 0 && (size_t)size < sizeof name);
        load_file(disk, directory, name);
    }
    closedir(open);
}

static void node_open(world *w, const sk_node_config *config)
{
    sk_identity identity;
    char problem[256];
    assert_int_equal(sk_identity_load(sim_disk_face(w->disk), &identity), 0);
    assert_int_equal(sk_node_open(&w->node, config, &identity, &w->host, sim_disk_face(w->disk), &w->sink, w->now,
                                  problem, sizeof problem),
                     0);
}

static void expect_all(const char *directory, int keys, const char *harm)
{
    static const char *const prefixes[] = {"", "raft/", "crdt/", "causal/"};
    world w = {.host = {&host_ops}, .now = SK_S, .sink = {.write = on_log, .level = SK_LOG_ERROR}};
    sk_node_config config;
    world_prepare(&config);
    config.wal.segment_size = 16 * 1024;
    sk_prng prng;
    sk_prng_init(&prng, 1);
    w.disk = sim_disk_open(prng, NULL);
    load_folder(w.disk, directory, "");
    load_folder(w.disk, directory, "wal");
    load_folder(w.disk, directory, "snap");
    if (!strcmp(harm, "lost")) assert_true(sim_disk_lose(w.disk, "spaces"));
    if (!strcmp(harm, "flipped")) assert_true(sim_disk_flip(w.disk, "spaces", 60, 1));
    for (int start = 0; start < 3; start++) {
        connection c;
        node_open(&w, &config);
        for (int i = 0; i < 100; i++) turn(&w, 10 * SK_MS);
        connect_client(&w, &c, "10.0.0.9:50000");
        for (size_t p = 0; p < 4; p++) {
            for (int i = 0; i < keys + start; i++) {
                char line[60], value[30], reply[60];
                int size = snprintf(value, sizeof value, "%d", i);
                snprintf(line, sizeof line, "GET %s%d", prefixes[p], i);
                snprintf(reply, sizeof reply, "$%d\r\n%s\r\n", size, value);
                const char *got = ask(&w, &c, line);
                if (strcmp(got, reply)) fail_msg("%s, list %s, start %d: %s: %s", directory, harm, start, line, got);
            }
            char line[60];
            snprintf(line, sizeof line, "SET %s%d %d", prefixes[p], keys + start, keys + start);
            assert_string_equal(ask(&w, &c, line), "+OK\r\n");
        }
        disconnect(&w, &c);
        sim_disk_crash(w.disk);
        sk_node_close(w.node);
    }
    sim_disk_close(w.disk);
}

static void O20_a_directory_of_version_1(void **state)
{
    static const char *const harms[] = {"whole", "lost", "flipped"};
    for (int i = 0; i < 3; i++) {
        expect_all("test/golden/directory-1-log", 5, harms[i]);
        expect_all("test/golden/directory-1-snapshots", 60, harms[i]);
    }
}

// The version that wrote this log had only strings in raft spaces. It refused the commands in brackets, but logged
// them:
//
//     SET k v, [HINCRBY n f 1], INCR n, [SADD s a], SETNX s v, [SET k other IFNE x], [HSET, HMSET, HSETNX and
//     HINCRBYFLOAT of h], SET ifne ifne, SET ifne v IFEQ ifne
static void refused_commands_stay_refused(void **state)
{
    world w = {.host = {&host_ops}, .now = SK_S, .sink = {.write = on_log, .level = SK_LOG_ERROR}};
    sk_node_config config;
    world_prepare(&config);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    w.disk = sim_disk_open(prng, NULL);
    load_folder(w.disk, "test/golden/directory-2-refused", "");
    load_folder(w.disk, "test/golden/directory-2-refused", "wal");
    for (int start = 0; start < 2; start++) {
        connection c;
        node_open(&w, &config);
        for (int i = 0; i < 100; i++) turn(&w, 10 * SK_MS);
        connect_client(&w, &c, "10.0.0.9:50000");
        assert_string_equal(ask(&w, &c, "MGET n s k ifne"), "*4\r\n$1\r\n1\r\n$1\r\nv\r\n$1\r\nv\r\n$1\r\nv\r\n");
        assert_string_equal(ask(&w, &c, "SADD h new"), start ? ":0\r\n" : ":1\r\n");
        disconnect(&w, &c);
        sim_disk_crash(w.disk);
        sk_node_close(w.node);
    }
    sim_disk_close(w.disk);
}

static void database_1_is_the_default_space_until_it_is_separated(void **state)
{
    world w = {.host = {&host_ops}, .now = SK_S, .sink = {.write = on_log, .level = SK_LOG_ERROR}};
    sk_node_config config;
    world_prepare(&config);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    w.disk = sim_disk_open(prng, NULL);
    load_folder(w.disk, "test/golden/directory-2-refused", "");
    load_folder(w.disk, "test/golden/directory-2-refused", "wal");
    for (int start = 0; start < 3; start++) {
        connection zero, one;
        node_open(&w, &config);
        for (int i = 0; i < 100; i++) turn(&w, 10 * SK_MS);
        connect_client(&w, &zero, "10.0.0.9:50000");
        connect_client(&w, &one, "10.0.0.9:50001");
        assert_string_equal(ask(&w, &one, "SELECT 1"), "+OK\r\n");
        assert_string_equal(ask(&w, &one, "GET k"), start < 2 ? "$1\r\nv\r\n" : "$3\r\nown\r\n");
        if (start == 0) { // another database raises the level, and leaves 1 as it is
            assert_string_equal(ask(&w, &zero, "SELECT 7\r\nSETNX k seven\r\nSELECT 0"), "+OK\r\n:1\r\n+OK\r\n");
        } else if (start == 1) {
            assert_string_equal(ask(&w, &zero, "SPACE SEPARATE"), "+OK\r\n");
            assert_string_equal(ask(&w, &one, "SETNX k own"), ":1\r\n");
        }
        assert_string_equal(ask(&w, &zero, "GET k"), "$1\r\nv\r\n");
        disconnect(&w, &zero);
        disconnect(&w, &one);
        sim_disk_crash(w.disk);
        sk_node_close(w.node);
    }
    sim_disk_close(w.disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(O20_a_directory_of_version_1),
                                       cmocka_unit_test(refused_commands_stay_refused),
                                       cmocka_unit_test(database_1_is_the_default_space_until_it_is_separated)};
    return cmocka_run_group_tests_name("old_directories", tests, NULL, NULL);
}
