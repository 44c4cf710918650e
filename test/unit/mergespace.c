// The mergeable key space as a machine: what the commands reply, what they mean when nodes write apart, images.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/error.h"
#include "base/prng.h"
#include "redis/mergespace/data.h"
#include "resp/number.h"
#include "test/support/mergespaces.h"

static const sk_mergespace_options plain = {0};

static void ask(merge_node *node, const char *request, const char *expected)
{
    const char *reply = merge_ask(node, request);
    if (strcmp(reply, expected) != 0) fail_msg("%s: %s, not %s", request, reply, expected);
}

static uint64_t digest_of(const merge_node *node)
{
    return node->machine->ops->digest(node->machine);
}

static void check(merge_node *node)
{
    sk_mergeable_check(&sk_mergespace_of(node->machine)->state);
}

static void open_two(merge_node *nodes, sk_mergespace_options options)
{
    merge_node_open(&nodes[0], 1, options);
    merge_node_open(&nodes[1], 2, options);
}

// Both hear all of each other, and agree.
static void meet(merge_node *nodes)
{
    assert_int_equal(merge_carry(&nodes[0], &nodes[1]), 0);
    assert_int_equal(merge_carry(&nodes[1], &nodes[0]), 0);
    assert_true(digest_of(&nodes[0]) == digest_of(&nodes[1]));
    for (int i = 0; i < 2; i++) check(&nodes[i]);
}

static void close_two(merge_node *nodes)
{
    for (int i = 0; i < 2; i++) merge_node_close(&nodes[i]);
}

// What is asked about values, and options that do not exist: as in an ordered space.
static void objects(void **state)
{
    merge_node n;
    merge_node_open(&n, 1, plain);
    ask(&n, "set a 12", "+OK\r\n");
    ask(&n, "object encoding a", "$3\r\nint\r\n");
    ask(&n, "object refcount a", ":2147483647\r\n");
    ask(&n, "object idletime a", ":0\r\n");
    ask(&n, "set a abc", "+OK\r\n");
    ask(&n, "object encoding a", "$6\r\nembstr\r\n");
    ask(&n, "object refcount a", ":1\r\n");
    ask(&n, "sadd s 1 2", ":2\r\n");
    ask(&n, "object encoding s", "$6\r\nintset\r\n");
    ask(&n, "sadd s x", ":1\r\n");
    ask(&n, "object encoding s", "$8\r\nlistpack\r\n");
    for (int i = 0; i < 130; i++) {
        char request[32];
        snprintf(request, sizeof request, "sadd s y%d", i);
        ask(&n, request, ":1\r\n");
    }
    ask(&n, "object encoding s", "$9\r\nhashtable\r\n");
    ask(&n, "object encoding none", "$-1\r\n");
    ask(&n, "memory usage none", "$-1\r\n");
    assert_true(atoi(merge_ask(&n, "memory usage s") + 1) > 130 * 48);
    ask(&n, "expire a 10 foo", "-ERR Unsupported option foo\r\n");
    assert_non_null(strstr(merge_ask(&n, "expire a 10 nx"), "needs one order of all changes"));
    merge_node_close(&n);
}

static void strings_and_counters(void **state)
{
    merge_node n;
    merge_node_open(&n, 1, plain);
    ask(&n, "set a hello", "+OK\r\n");
    ask(&n, "get a", "$5\r\nhello\r\n");
    ask(&n, "type a", "+string\r\n");
    ask(&n, "strlen a", ":5\r\n");
    ask(&n, "getrange a 1 -2", "$3\r\nell\r\n");
    ask(&n, "incr a", "-ERR value is not an integer or out of range\r\n");
    ask(&n, "set a 10", "+OK\r\n");
    ask(&n, "incr a", ":11\r\n");
    ask(&n, "decrby a 20", ":-9\r\n");
    ask(&n, "incrbyfloat a 0.5", "$4\r\n-8.5\r\n");
    ask(&n, "incr a", "-ERR value is not an integer or out of range\r\n");
    ask(&n, "set a 1", "+OK\r\n");
    ask(&n, "get a", "$1\r\n1\r\n");
    ask(&n, "incr b", ":1\r\n");
    ask(&n, "get b", "$1\r\n1\r\n");
    ask(&n, "mget a b c", "*3\r\n$1\r\n1\r\n$1\r\n1\r\n$-1\r\n");
    ask(&n, "exists a b c", ":2\r\n");
    ask(&n, "dbsize", ":2\r\n");
    ask(&n, "del a b c", ":2\r\n");
    ask(&n, "get b", "$-1\r\n");
    ask(&n, "incr b", ":1\r\n");
    ask(&n, "sadd b x", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    ask(&n, "randomkey", "$1\r\nb\r\n");
    ask(&n, "flushdb", "+OK\r\n");
    ask(&n, "dbsize", ":0\r\n");
    ask(&n, "nosuch", "-ERR unknown command 'nosuch', with args beginning with: \r\n");
    check(&n);
    merge_node_close(&n);
}

static void sets_and_maps(void **state)
{
    merge_node n;
    merge_node_open(&n, 1, plain);
    ask(&n, "sadd s a b c a", ":3\r\n");
    ask(&n, "scard s", ":3\r\n");
    ask(&n, "sismember s a", ":1\r\n");
    ask(&n, "smismember s a z", "*2\r\n:1\r\n:0\r\n");
    ask(&n, "srem s a z", ":1\r\n");
    ask(&n, "srem s b", ":1\r\n");
    ask(&n, "smembers s", "*1\r\n$1\r\nc\r\n");
    ask(&n, "srandmember s", "$1\r\nc\r\n");
    ask(&n, "srandmember s 5", "*1\r\n$1\r\nc\r\n");
    ask(&n, "srandmember s -2", "*2\r\n$1\r\nc\r\n$1\r\nc\r\n");
    ask(&n, "sscan s 0", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nc\r\n");
    ask(&n, "type s", "+set\r\n");
    ask(&n, "srem s c", ":1\r\n");
    ask(&n, "exists s", ":0\r\n");
    ask(&n, "srandmember s 5", "*0\r\n");
    ask(&n, "hset h f 1 g 2", ":2\r\n");
    ask(&n, "hset h f 3 i 4", ":1\r\n");
    ask(&n, "hset h f", "-ERR wrong number of arguments for 'hset' command\r\n");
    ask(&n, "hget h f", "$1\r\n3\r\n");
    ask(&n, "hmget h f z", "*2\r\n$1\r\n3\r\n$-1\r\n");
    ask(&n, "hincrby h f 4", ":7\r\n");
    ask(&n, "hincrby h new -4", ":-4\r\n");
    ask(&n, "hincrbyfloat h new 0.5", "$4\r\n-3.5\r\n");
    ask(&n, "hincrby h new 1", "-ERR hash value is not an integer\r\n");
    ask(&n, "hlen h", ":4\r\n");
    ask(&n, "hexists h g", ":1\r\n");
    ask(&n, "hstrlen h new", ":4\r\n");
    ask(&n, "hdel h g i new z", ":3\r\n");
    ask(&n, "hgetall h", "*2\r\n$1\r\nf\r\n$1\r\n7\r\n");
    ask(&n, "hkeys h", "*1\r\n$1\r\nf\r\n");
    ask(&n, "hvals h", "*1\r\n$1\r\n7\r\n");
    ask(&n, "hscan h 0", "*2\r\n$1\r\n0\r\n*2\r\n$1\r\nf\r\n$1\r\n7\r\n");
    n.context.resp = 3;
    ask(&n, "hgetall h", "%1\r\n$1\r\nf\r\n$1\r\n7\r\n");
    ask(&n, "smembers none", "~0\r\n");
    ask(&n, "get h", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    check(&n);
    merge_node_close(&n);
}

static void dump_gives_what_is_shown(void **state)
{
    static const char *const writes[][2] = {{"SET k hello", "\0\5hello"},
                                            {"INCRBY k 42", "\0\00242"},
                                            {"SADD k member", "\2\1\6member"},
                                            {"HINCRBY k field 7", "\4\1\5field\0017"}};
    merge_node node;
    merge_node_open(&node, 1, plain);
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        ask(&node, "DUMP k", "$-1\r\n");
        merge_ask(&node, writes[i][0]);
        const char *payload = strchr(merge_ask(&node, "DUMP k"), '\n') + 1;
        assert_memory_equal(payload, writes[i][1], 1 + strlen(writes[i][1] + 1));
        merge_ask(&node, "DEL k");
    }
    for (int i = 0; i <= 16384; i++) {
        char line[32];
        if (i == 16384) assert_int_equal(merge_ask(&node, "DUMP k")[0], '$');
        snprintf(line, sizeof line, "SADD k %d", i);
        merge_ask(&node, line);
    }
    assert_non_null(strstr(merge_ask(&node, "DUMP k"), "'skein export' reads those in parts"));
    merge_node_close(&node);
}

static void refused_with_a_reason(void **state)
{
    static const char *const requests[] = {"setnx a 1",    "append a 1", "set a 1 nx",    "set a 1 get", "getdel a",
                                           "mset a 1 b 2", "rename a b", "expire a 1 gt", "spop s",      "hsetnx h f 1",
                                           "copy a b",     "getex a",    "setrange a 0 x"};
    merge_node n;
    merge_node_open(&n, 1, plain);
    ask(&n, "set a 1", "+OK\r\n");
    size_t before = n.operations.size;
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        const char *reply = merge_ask(&n, requests[i]);
        if (!strstr(reply, "needs one order of all changes")) fail_msg("%s: %s", requests[i], reply);
    }
    assert_int_equal(n.operations.size, before);
    merge_node_close(&n);
    merge_node_open(&n, 1, (sk_mergespace_options){.grow_only = true});
    ask(&n, "incr a", ":1\r\n");
    ask(&n, "decr a", "-ERR counters of this space only grow (OPTION counter g)\r\n");
    ask(&n, "incrby a -1", "-ERR counters of this space only grow (OPTION counter g)\r\n");
    ask(&n, "hincrby h f -1", "-ERR counters of this space only grow (OPTION counter g)\r\n");
    merge_node_close(&n);
}

static void apart_and_together(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "set n 5", "+OK\r\n");
    meet(n);
    ask(&n[0], "incr n", ":6\r\n");
    ask(&n[1], "incrby n 10", ":15\r\n");
    ask(&n[0], "sadd s a b", ":2\r\n");
    ask(&n[1], "sadd s b c", ":2\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get n", "$2\r\n16\r\n");
        ask(&n[i], "scard s", ":3\r\n");
    }
    // What a DEL has not seen stays; what a SREM has not seen stays.
    ask(&n[0], "del n", ":1\r\n");
    ask(&n[1], "incr n", ":17\r\n");
    ask(&n[0], "srem s b", ":1\r\n");
    ask(&n[1], "sadd s b", ":0\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get n", "$1\r\n1\r\n");
        ask(&n[i], "sismember s b", ":1\r\n");
    }
    close_two(n);
}

static void siblings_show_what_is_hidden(void **state)
{
    merge_node n[2];
    open_two(n, (sk_mergespace_options){.multi_value = true});
    ask(&n[0], "set k one", "+OK\r\n");
    n[1].context.clock_ms++;
    ask(&n[1], "set k two", "+OK\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get k", "$3\r\ntwo\r\n");
        ask(&n[i], "siblings k",
            "*2\r\n*4\r\n$8\r\nregister\r\n$3\r\none\r\n:1700000001000\r\n:1\r\n"
            "*4\r\n$8\r\nregister\r\n$3\r\ntwo\r\n:1700000001001\r\n:2\r\n");
    }
    ask(&n[0], "set k both", "+OK\r\n");
    meet(n);
    ask(&n[1], "siblings k", "*1\r\n*4\r\n$8\r\nregister\r\n$4\r\nboth\r\n:1700000001001\r\n:1\r\n");
    ask(&n[0], "sadd mixed a", ":1\r\n");
    ask(&n[1], "incr mixed", ":1\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "type mixed", "+string\r\n");
        ask(&n[i], "scard mixed", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
        ask(&n[i], "siblings mixed", "*2\r\n*2\r\n$7\r\ncounter\r\n$1\r\n1\r\n*2\r\n$3\r\nset\r\n:1\r\n");
        ask(&n[i], "siblings none", "*0\r\n");
    }
    ask(&n[1], "del mixed", ":1\r\n");
    meet(n);
    ask(&n[0], "exists mixed", ":0\r\n");
    close_two(n);
}

// C03: a clock an hour ahead neither freezes a key for others nor, set right, locks its own node out.
static void C03_future_clock_freezes_nothing(void **state)
{
    const uint64_t hour = 3600 * 1000;
    merge_node n[2];
    open_two(n, plain);
    n[0].context.clock_ms += hour;
    ask(&n[0], "set k future", "+OK\r\n");
    meet(n);
    ask(&n[1], "set k now", "+OK\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) ask(&n[i], "get k", "$3\r\nnow\r\n");
    n[0].context.clock_ms -= hour;
    ask(&n[0], "set k right", "+OK\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) ask(&n[i], "get k", "$5\r\nright\r\n");
    const sk_hlc *clock = &sk_mergespace_of(n[1].machine)->state.clock;
    assert_true(clock->refused > 0 && sk_hlc_ms(clock->last) < merge_wall_ms(&n[1]) + 500);
    assert_int_equal(sk_mergespace_of(n[0].machine)->state.clock.steps_back, 1);
    close_two(n);
}

// C04: equal stamps: by actor; equal actors cannot be.
static void C04_ties_are_the_same_everywhere(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "set k zzz", "+OK\r\n");
    ask(&n[1], "set k aaa", "+OK\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) ask(&n[i], "get k", "$3\r\naaa\r\n");
    close_two(n);
}

// C09: both scripts. Written again after a delete it is there; what was deleted in a map does not come back with a new
// field.
static void C09_deleted_and_made_again(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "set k 1", "+OK\r\n");
    ask(&n[0], "hset h old 1", ":1\r\n");
    ask(&n[0], "hincrby h count 7", ":7\r\n");
    meet(n);
    ask(&n[0], "del k", ":1\r\n");
    ask(&n[0], "del h", ":1\r\n");
    meet(n);
    n[1].context.clock_ms -= 900; // behind the one who deleted
    ask(&n[1], "set k 2", "+OK\r\n");
    ask(&n[1], "hset h new 2", ":1\r\n");
    ask(&n[1], "hincrby h count 1", ":1\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get k", "$1\r\n2\r\n");
        ask(&n[i], "hlen h", ":2\r\n");
        ask(&n[i], "hget h count", "$1\r\n1\r\n");
        ask(&n[i], "hexists h old", ":0\r\n");
    }
    close_two(n);
}

// C10: as Redis at the edges of 64 bits; operations that come twice count once.
static void C10_counters_at_the_edge(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "set k 9223372036854775806", "+OK\r\n");
    ask(&n[0], "incr k", ":9223372036854775807\r\n");
    ask(&n[0], "incr k", "-ERR increment or decrement would overflow\r\n");
    ask(&n[0], "decrby k -9223372036854775808", "-ERR decrement would overflow\r\n");
    ask(&n[0], "incrby m -9223372036854775808", ":-9223372036854775808\r\n");
    ask(&n[0], "decr m", "-ERR increment or decrement would overflow\r\n");
    meet(n);
    ask(&n[1], "decr k", ":9223372036854775806\r\n");
    meet(n);
    meet(n);
    for (int i = 0; i < 2; i++) ask(&n[i], "get k", "$19\r\n9223372036854775806\r\n");
    // Both were right to count; together they go over the edge, alike on both.
    ask(&n[0], "incr k", ":9223372036854775807\r\n");
    ask(&n[1], "incr k", ":9223372036854775807\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get k", "$19\r\n9223372036854775808\r\n");
        ask(&n[i], "incr k", "-ERR value is not an integer or out of range\r\n");
    }
    ask(&n[0], "set k 0", "+OK\r\n");
    ask(&n[0], "incr k", ":1\r\n");
    close_two(n);
}

// Decimal amounts added and taken on two sides, carried, borrowed and rounded, stand at the exact sum of them all.
static void decimal_counters_are_exact(void **state)
{
    merge_node n[2];
    sk_prng prng;
    char more[64];
    char request[96];
    sk_prng_init(&prng, 21);
    open_two(n, plain);
    sk_buffer sum = {0};
    sk_buffer_append_text(&sum, "0");
    for (int i = 0; i < 2000; i++) {
        int places = (int)sk_prng_below(&prng, 18);
        char digits[24] = "00000000000000000";
        for (int k = 0; k < places; k++) digits[k] = (char)('0' + sk_prng_below(&prng, 10));
        snprintf(more, sizeof more, "%s%llu.%s", sk_prng_chance(&prng, 1, 2) ? "-" : "",
                 (unsigned long long)sk_prng_below(&prng, 1000), digits);
        snprintf(request, sizeof request, "hincrbyfloat h f %s", more);
        merge_ask(&n[i % 2], request);
        sk_buffer next = {0};
        assert_int_equal(sk_decimal_add(sk_buffer_slice(&sum), sk_slice_text(more), &next), SK_DECIMAL_OK);
        sk_buffer_deinit(&sum);
        sum = next;
        if (i % 100 != 99) continue;
        meet(n);
        snprintf(request, sizeof request, "$%zu\r\n%.*s\r\n", sum.size, (int)sum.size, (const char *)sum.data);
        for (int k = 0; k < 2; k++) ask(&n[k], "hget h f", request);
    }
    ask(&n[0], "hincrbyfloat h f 1e30", "-ERR increment would produce NaN or Infinity\r\n");
    ask(&n[0], "hincrbyfloat h f x", "-ERR value is not a valid float\r\n");
    sk_buffer_deinit(&sum);
    close_two(n);
}

static uint64_t work_of(merge_node *node, const char *request)
{
    uint64_t before = node->machine->work;
    merge_ask(node, request);
    return node->machine->work - before;
}

static void O11_short_requests_count_what_they_handle(void **state)
{
    enum { MANY = 1000 };
    static const uint8_t large[MANY * SK_WORK_BYTES];
    sk_slice value = sk_slice_make(large, sizeof large);
    merge_node n;
    merge_node_open(&n, 1, plain);
    merge_execute(&n, 3, (sk_slice[]){sk_slice_text("set"), sk_slice_text("k"), value});
    merge_execute(&n, 4, (sk_slice[]){sk_slice_text("hset"), sk_slice_text("h"), sk_slice_text("f"), value});
    static const char *const copying[] = {"strlen k", "getrange k 0 0", "incr k", "expire k 100", "hstrlen h f"};
    for (size_t i = 0; i < sizeof copying / sizeof *copying; i++) assert_true(work_of(&n, copying[i]) >= MANY);
    // What was removed stays until it is settled.
    for (int i = 0; i < MANY; i++) {
        char request[32];
        snprintf(request, sizeof request, "hincrby counts f%d 1", i);
        merge_ask(&n, request);
        snprintf(request, sizeof request, "set key%d 1", i);
        merge_ask(&n, request);
    }
    ask(&n, "flushdb", "+OK\r\n");
    assert_true(work_of(&n, "flushdb") >= MANY);
    ask(&n, "hset counts f 1", ":1\r\n");
    assert_true(work_of(&n, "hscan counts 0") >= MANY / 8);
    assert_true(work_of(&n, "set counts 1") >= MANY);
    assert_true(work_of(&n, "set plain 1") <= 3);
    merge_node_close(&n);
}

static void an_emptied_key_loses_its_deadline(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "sadd s a b", ":2\r\n");
    ask(&n[0], "hincrby h a 1", ":1\r\n");
    ask(&n[0], "pexpire s 500", ":1\r\n");
    ask(&n[0], "pexpire h 500", ":1\r\n");
    meet(n);
    ask(&n[1], "srem s a", ":1\r\n");
    ask(&n[1], "pttl s", ":500\r\n");
    ask(&n[1], "srem s b c", ":1\r\n");
    ask(&n[1], "hdel h a", ":1\r\n");
    ask(&n[1], "sadd s c", ":1\r\n");
    meet(n);
    ask(&n[0], "hset h b 1", ":1\r\n");
    meet(n);
    for (int i = 0; i < 2; i++) {
        n[i].context.clock_ms += 500;
        ask(&n[i], "ttl s", ":-1\r\n");
        ask(&n[i], "ttl h", ":-1\r\n");
    }
    close_two(n);
}

static void deadlines(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "set k v px 500", "+OK\r\n");
    ask(&n[0], "pttl k", ":500\r\n");
    ask(&n[0], "pexpiretime k", ":1700000001500\r\n");
    ask(&n[0], "sadd s a", ":1\r\n");
    ask(&n[0], "pexpire s 500", ":1\r\n");
    ask(&n[0], "expire none 5", ":0\r\n");
    meet(n);
    ask(&n[1], "persist s", ":1\r\n");
    meet(n);
    ask(&n[0], "ttl s", ":-1\r\n");
    for (int i = 0; i < 2; i++) n[i].context.clock_ms += 500;
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "get k", "$-1\r\n");
        ask(&n[i], "exists k s", ":1\r\n");
        ask(&n[i], "keys *", "*1\r\n$1\r\ns\r\n");
        ask(&n[i], "ttl k", ":-2\r\n");
    }
    // Node 1 set the deadline and clears it; node 2 would later, should node 1 be gone.
    assert_true(n[0].machine->mergeable->next_due(n[0].machine).own_ms == 1700000001500);
    assert_true(n[1].machine->mergeable->next_due(n[1].machine).others_ms == 1700000001500 + SK_EXPIRY_LATE_MS);
    merge_clear_due(&n[0], 0);
    meet(n);
    assert_true(n[1].machine->mergeable->next_due(n[1].machine).others_ms == UINT64_MAX);
    ask(&n[1], "dbsize", ":1\r\n");
    // A write to what has expired begins anew.
    ask(&n[0], "incrby c 5", ":5\r\n");
    ask(&n[0], "pexpire c 100", ":1\r\n");
    n[0].context.clock_ms += 100;
    ask(&n[0], "incr c", ":1\r\n");
    ask(&n[0], "ttl c", ":-1\r\n");
    ask(&n[0], "set k v px 0", "-ERR invalid expire time in 'set' command\r\n");
    ask(&n[0], "set k v pxat 1", "+OK\r\n");
    ask(&n[0], "exists k", ":0\r\n");
    meet(n);
    close_two(n);
}

// Scans never miss what stays, whatever comes and goes, and go on at another node.
static void scans_never_miss(void **state)
{
    enum { KEYS = 3000 };
    merge_node n[2];
    open_two(n, plain);
    char request[64];
    sk_prng prng;
    sk_prng_init(&prng, 3);
    for (int i = 0; i < KEYS; i++) {
        snprintf(request, sizeof request, "set key%d 1", i);
        merge_ask(&n[0], request);
        snprintf(request, sizeof request, "sadd set member%d", i);
        merge_ask(&n[0], request);
    }
    meet(n);
    for (int kind = 0; kind < 2; kind++) {
        static bool seen[KEYS];
        memset(seen, 0, sizeof seen);
        char cursor[32] = "0";
        int node = 0;
        do {
            snprintf(request, sizeof request, kind ? "sscan set %s count 100" : "scan %s count 100 match key*", cursor);
            const char *reply = merge_ask(&n[node], request);
            const char *at = strstr(strstr(reply, "\r\n") + 2, "\r\n") + 2;
            size_t size = strcspn(at, "\r");
            snprintf(cursor, sizeof cursor, "%.*s", (int)size, at);
            const char *word = kind ? "member" : "key";
            for (const char *found = strstr(at, word); found; found = strstr(found + 1, word)) {
                int number = atoi(found + strlen(word));
                assert_false(seen[number]);
                seen[number] = true;
            }
            for (int i = 0; i < 50; i++) { // odd ones come and go
                uint64_t odd = sk_prng_below(&prng, KEYS) | 1;
                snprintf(request, sizeof request, kind ? "srem set member%d" : "del key%d", (int)odd);
                if (odd < KEYS) merge_ask(&n[0], request);
            }
            meet(n);
            node = !node;
        } while (strcmp(cursor, "0") != 0);
        for (int i = 0; i < KEYS; i += 2) assert_true(seen[i]);
    }
    close_two(n);
}

static void random_request(sk_prng *prng, char *out, size_t size)
{
    static const char *const forms[] = {"set k%d v%d",    "incrby c%d %d", "sadd s%d m%d",      "srem s%d m%d",
                                        "hset h%d f%d x", "hdel h%d f%d",  "hincrby h%d f%d 3", "pexpire k%d %d0000",
                                        "del k%d c%d",    "del s%d h%d"};
    const char *form = forms[sk_prng_below(prng, sizeof forms / sizeof forms[0])];
    snprintf(out, size, form, (int)sk_prng_below(prng, 30), (int)sk_prng_below(prng, 50));
}

static void image_of(merge_node *node, sk_prng *prng, sk_buffer *out)
{
    sk_machine_image *image = node->machine->ops->image_open(node->machine);
    while (node->machine->ops->image_next(image, out, 1 + sk_prng_below(prng, 3000))) {
    }
    node->machine->ops->image_close(image);
}

static int restore_from(merge_node *node, sk_prng *prng, sk_slice bytes)
{
    sk_machine_restore *restore = node->machine->ops->restore_open(node->machine);
    for (size_t at = 0; at < bytes.size;) {
        size_t part = 1 + sk_prng_below(prng, 3000);
        if (part > bytes.size - at) part = bytes.size - at;
        if (node->machine->ops->restore_add(restore, sk_slice_make(bytes.data + at, part)) < 0) break;
        at += part;
    }
    return node->machine->ops->restore_finish(restore);
}

// Its sum over the content knew more of deadlines.
static void images_of_version_1_are_read(void **state)
{
    merge_node n[2];
    sk_prng prng;
    sk_prng_init(&prng, 12);
    open_two(n, plain);
    for (int version = 1; version <= 2; version++) {
        sk_buffer image = {0};
        ask(&n[0], "set k v ex 100", "+OK\r\n");
        image_of(&n[0], &prng, &image);
        image.data[7] = (uint8_t)version;
        image.data[image.size - 16]++;
        assert_int_equal(restore_from(&n[1], &prng, sk_buffer_slice(&image)), version == 1 ? 0 : SK_ECORRUPT);
        ask(&n[1], "ttl k", ":100\r\n");
        sk_buffer_deinit(&image);
    }
    close_two(n);
}

static void images_are_the_state(void **state)
{
    merge_node n[2];
    sk_prng prng;
    char request[64];
    sk_prng_init(&prng, 11);
    open_two(n, plain);
    for (int i = 0; i < 3000; i++) {
        random_request(&prng, request, sizeof request);
        merge_ask(&n[sk_prng_below(&prng, 2)], request);
        if (i % 500 == 499) meet(n);
        if (i == 2000) n[0].machine->mergeable->settle(n[0].machine, n[1].machine->mergeable->seen(n[1].machine));
        while (i > 2000 && n[0].machine->ops->collect(n[0].machine, 10)) {
        }
    }
    sk_buffer image = {0};
    sk_buffer again = {0};
    merge_node copy;
    image_of(&n[0], &prng, &image);
    merge_node_open(&copy, 3, plain);
    merge_ask(&copy, "set other 1");
    assert_int_equal(restore_from(&copy, &prng, sk_buffer_slice(&image)), 0);
    check(&copy);
    assert_true(digest_of(&copy) == digest_of(&n[0]));
    image_of(&copy, &prng, &again);
    assert_true(sk_slice_equal(sk_buffer_slice(&image), sk_buffer_slice(&again)));
    ask(&copy, "set more 1", "+OK\r\n");
    // Cut off, or one bit wrong: refused, or (a bit of what a context has seen, which nothing seals) whole; the state
    // stays.
    uint64_t before = digest_of(&copy);
    assert_int_equal(restore_from(&copy, &prng, sk_slice_make(image.data, image.size - 1)), SK_ECORRUPT);
    assert_int_equal(restore_from(&copy, &prng, sk_slice_make(image.data, image.size / 2)), SK_ECORRUPT);
    assert_true(digest_of(&copy) == before);
    for (int i = 0; i < 300; i++) {
        size_t at = sk_prng_below(&prng, image.size);
        uint8_t bit = (uint8_t)(1 << sk_prng_below(&prng, 8));
        image.data[at] ^= bit;
        if (restore_from(&copy, &prng, sk_buffer_slice(&image)) == 0) check(&copy);
        image.data[at] ^= bit;
    }
    sk_buffer_deinit(&image);
    sk_buffer_deinit(&again);
    merge_node_close(&copy);
    close_two(n);
}

static void pass(merge_node *nodes, uint64_t ms)
{
    for (int i = 0; i < 2; i++) nodes[i].context.clock_ms += ms;
}

static void settle_all(merge_node *node)
{
    node->machine->mergeable->settle(node->machine, node->machine->mergeable->seen(node->machine));
    while (node->machine->ops->collect(node->machine, 1000)) {
    }
}

// Node 2 writes before the deadline and is heard of behind the clearing: nothing comes back, and in the end nothing is
// left.
static void O09_what_comes_behind_its_deadline_is_due(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    const char *const made[] = {"set n 0", "sadd s a", "hset h f v", "incr c"}, *const keys[] = {"n", "s", "h", "c"};
    const char *const late[] = {"incr n", "sadd s b", "hset h g v", "incr c"};
    for (size_t i = 0; i < 4; i++) merge_ask(&n[0], made[i]);
    for (size_t i = 0; i < 4; i++) {
        char line[40];
        snprintf(line, sizeof line, "pexpire %s 100", keys[i]);
        ask(&n[0], line, ":1\r\n");
    }
    meet(n);
    for (size_t i = 0; i < 4; i++) merge_ask(&n[1], late[i]);
    pass(n, 100);
    merge_clear_due(&n[0], 0);
    for (int round = 0; round < 2; round++) {
        meet(n);
        for (int i = 0; i < 2; i++) ask(&n[i], "exists n s h c", ":0\r\n");
        merge_clear_due(&n[0], 0); // what came late is cleared, too
    }
    for (int i = 0; i < 2; i++) {
        ask(&n[i], "dbsize", ":0\r\n");
        settle_all(&n[i]);
        check(&n[i]);
        assert_int_equal(sk_mergespace_facts_of(n[i].machine).tombstones, 0);
    }
    close_two(n);
}

// Who counts anew behind the deadline begins at one, whoever clears what was there, and whenever that is heard of.
static void O09_what_begins_behind_a_deadline_stays(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    ask(&n[0], "incrby c 5", ":5\r\n");
    ask(&n[0], "pexpire c 100", ":1\r\n");
    meet(n);
    pass(n, 100);
    merge_clear_due(&n[0], 0);
    ask(&n[1], "incr c", ":1\r\n");
    for (int round = 0; round < 2; round++) {
        meet(n);
        for (int i = 0; i < 2; i++) {
            ask(&n[i], "get c", "$1\r\n1\r\n");
            ask(&n[i], "ttl c", ":-1\r\n");
            merge_clear_due(&n[i], 100000);
        }
    }
    ask(&n[0], "pexpire c 100", ":1\r\n"); // as a limit for the next stretch of time
    meet(n);
    ask(&n[1], "pttl c", ":100\r\n");
    close_two(n);
}

// Node 1 knows that both have seen the clearing, and has forgotten the key; node 2 keeps its deadline still. That does
// not end what node 1 begins.
static void O09_a_deadline_that_others_keep_ends_nothing_new(void **state)
{
    const char *const made[] = {"incr c", "sadd c a", "hset c f v"};
    for (size_t i = 0; i < 3; i++) {
        merge_node n[2];
        open_two(n, plain);
        merge_ask(&n[0], made[i]);
        ask(&n[0], "pexpire c 100", ":1\r\n");
        pass(n, 100);
        merge_clear_due(&n[0], 0);
        meet(n);
        settle_all(&n[0]);
        assert_int_equal(sk_mergespace_facts_of(n[0].machine).tombstones, 0);
        assert_int_equal(sk_mergespace_facts_of(n[1].machine).tombstones, 1);
        ask(&n[0], made[i], ":1\r\n");
        meet(n);
        for (int k = 0; k < 2; k++) {
            ask(&n[k], "exists c", ":1\r\n");
            ask(&n[k], "ttl c", ":-1\r\n");
        }
        close_two(n);
    }
}

// Of what is said of a deadline by who did not know of each other the last word counts: that there is none, too.
static void O09_the_last_word_on_a_deadline_counts(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    const char *const made[] = {"set a old ex 1000", "set b old ex 1000", "set c old ex 1000", "sadd d x",
                                "expire d 1000"};
    for (size_t k = 0; k < 5; k++) merge_ask(&n[0], made[k]);
    meet(n);
    const char *const earlier[] = {"expire a 8", "expire b 8", "expire c 8", "expire d 8"};
    for (size_t k = 0; k < 4; k++) ask(&n[1], earlier[k], ":1\r\n");
    pass(n, 1000);
    ask(&n[0], "persist a", ":1\r\n");
    ask(&n[0], "set b new", "+OK\r\n");
    ask(&n[0], "expire c 500", ":1\r\n");
    ask(&n[0], "persist d", ":1\r\n");
    meet(n);
    pass(n, 20000);
    for (int k = 0; k < 2; k++) merge_clear_due(&n[k], 100000);
    meet(n);
    for (int k = 0; k < 2; k++) {
        ask(&n[k], "ttl a", ":-1\r\n");
        ask(&n[k], "get b", "$3\r\nnew\r\n");
        ask(&n[k], "ttl c", ":480\r\n");
        ask(&n[k], "ttl d", ":-1\r\n");
    }
    close_two(n);
}

// A clock that was an hour ahead when the key was made: who has seen the key is heard all the same.
static void C03_a_deadline_counts_behind_stamps_of_the_future(void **state)
{
    merge_node n[2];
    open_two(n, plain);
    n[0].context.clock_ms += 3600 * 1000;
    ask(&n[0], "set k v", "+OK\r\n");
    meet(n);
    n[0].context.clock_ms -= 3600 * 1000;
    for (int i = 1; i >= 0; i--) {
        ask(&n[i], "expire k 100", ":1\r\n");
        ask(&n[i], "ttl k", ":100\r\n");
        ask(&n[i], "persist k", ":1\r\n");
        ask(&n[i], "ttl k", ":-1\r\n");
        meet(n);
    }
    close_two(n);
}

// C07: a walk over everything is half merged: what it brought leaves out what its sender's base says, and that base is
// ours only when the walk is over. What is removed meanwhile is gone all the same (seed 379 of the simulator, where a
// key that was due was cleared again and again).
static void C07_removed_in_the_middle_of_a_walk(void **state)
{
    merge_node n[2];
    open_two(n, (sk_mergespace_options){0});
    const char *const made[] = {"set k v",    "set due v px 10", "sadd s x y",
                                "hset h f v", "incrby c 5",      "hincrby h n 3"};
    for (size_t i = 0; i < sizeof made / sizeof made[0]; i++) merge_ask(&n[0], made[i]);
    const sk_mergeable_ops *ops = n[0].machine->mergeable;
    ops->settle(n[0].machine, ops->seen(n[0].machine));
    while (n[0].machine->ops->collect(n[0].machine, 1000)) {
    }
    sk_buffer chunk = {0};
    sk_machine_walk *walk = ops->walk_open(n[0].machine, NULL);
    assert_false(ops->walk_next(walk, &chunk, 1 << 20));
    assert_int_equal(ops->merge(n[1].machine, merge_wall_ms(&n[1]), sk_buffer_slice(&chunk)), 0);
    merge_clear_due(&n[1], 100000);
    assert_true(ops->next_due(n[1].machine).others_ms == UINT64_MAX);
    assert_string_equal(merge_ask(&n[1], "del k s h c"), ":4\r\n");
    for (int i = 1; i >= 0; i--) {
        assert_string_equal(merge_ask(&n[i], "exists k due s h c"), ":0\r\n");
        if (i) assert_int_equal(merge_carry(&n[0], &n[1]), 0);
    }
    ops->join(n[1].machine, ops->walk_seen(walk), ops->walk_base(walk));
    ops->walk_close(walk);
    assert_true(n[0].machine->ops->digest(n[0].machine) == n[1].machine->ops->digest(n[1].machine));
    sk_buffer_deinit(&chunk);
    close_two(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strings_and_counters),
        cmocka_unit_test(objects),
        cmocka_unit_test(sets_and_maps),
        cmocka_unit_test(dump_gives_what_is_shown),
        cmocka_unit_test(refused_with_a_reason),
        cmocka_unit_test(apart_and_together),
        cmocka_unit_test(siblings_show_what_is_hidden),
        cmocka_unit_test(C03_future_clock_freezes_nothing),
        cmocka_unit_test(C04_ties_are_the_same_everywhere),
        cmocka_unit_test(O09_what_comes_behind_its_deadline_is_due),
        cmocka_unit_test(O09_what_begins_behind_a_deadline_stays),
        cmocka_unit_test(O09_a_deadline_that_others_keep_ends_nothing_new),
        cmocka_unit_test(O09_the_last_word_on_a_deadline_counts),
        cmocka_unit_test(C03_a_deadline_counts_behind_stamps_of_the_future),
        cmocka_unit_test(C07_removed_in_the_middle_of_a_walk),
        cmocka_unit_test(C09_deleted_and_made_again),
        cmocka_unit_test(C10_counters_at_the_edge),
        cmocka_unit_test(decimal_counters_are_exact),
        cmocka_unit_test(O11_short_requests_count_what_they_handle),
        cmocka_unit_test(deadlines),
        cmocka_unit_test(an_emptied_key_loses_its_deadline),
        cmocka_unit_test(scans_never_miss),
        cmocka_unit_test(images_of_version_1_are_read),
        cmocka_unit_test(images_are_the_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
