// What one client, or all together, can make a node do: in the log, in time, in memory. Each test is named after its
// line of the pitfalls.
#include "test/support/group.h"

enum { SIZE = 100 * 1000 };

static void append_set(sk_buffer *out, const char *key, size_t size)
{
    sk_buffer_printf(out, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(key), key, size);
    memset(sk_buffer_reserve(out, size + 2), 'x', size);
    out->size += size;
    sk_buffer_append_text(out, "\r\n");
}

static void append_mget(sk_buffer *out, int values)
{
    sk_buffer_append_text(out, "MGET");
    for (int i = 0; i < values; i++) sk_buffer_append_text(out, " v");
    sk_buffer_append_text(out, "\r\n");
}

static void until_idle(group *g, sk_node_id id, connection *c)
{
    for (int i = 0; i < 10000 && (c->input.size || !sk_client_idle(c->client)); i++) {
        if (c->resumed) feed(&g->nodes[id].w, c);
        group_turn(g);
    }
    group_turn(g);
    assert_int_equal(c->input.size, 0);
}

// ---- O10: nothing costly is ordered ----

static void O10_a_read_is_ordered_without_its_cost(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 2, &c);
    append_set(&c.input, "v", SIZE);
    feed(&g.nodes[2].w, &c);
    until_idle(&g, 2, &c);
    uint64_t others = sk_node_work(g.nodes[1].w.node) + sk_node_work(g.nodes[3].w.node);
    uint64_t here = sk_node_work(g.nodes[2].w.node);
    sk_buffer_clear(&c.output);
    sk_buffer_append_text(&c.input, "SET a 1\r\n");
    for (int i = 0; i < 10; i++) append_mget(&c.input, 10);
    append_mget(&c.input, 100);
    feed(&g.nodes[2].w, &c);
    until_idle(&g, 2, &c);
    assert_true(c.output.size > 200 * SIZE); // all is answered
    assert_true(sk_node_work(g.nodes[2].w.node) - here > 200 * SIZE / 1024);
    assert_true(sk_node_work(g.nodes[1].w.node) + sk_node_work(g.nodes[3].w.node) - others < 200);
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

// Each read sees the writes before it and none behind it, at the leader and elsewhere.
static void O10_a_read_has_its_place_among_writes(void **state)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    for (sk_node_id id = 1; id <= 2; id++) {
        connection c;
        group_connect(&g, id, &c);
        group_send(&g, id, &c,
                   "SET x 1\r\nGET x\r\nSET x 2\r\nGET x\r\nGET x\r\nAPPEND x 3\r\nMGET x x\r\nDEL x\r\nGET x");
        until_idle(&g, id, &c);
        sk_buffer_append_byte(&c.output, 0);
        assert_string_equal(
            (const char *)c.output.data,
            "+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n$1\r\n2\r\n:2\r\n*2\r\n$2\r\n23\r\n$2\r\n23\r\n:1\r\n$-1\r\n");
        group_disconnect(&g, id, &c);
    }
    group_close(&g);
}

// Logs of earlier versions hold reads as they were asked for. Run again, at a start, they take no memory to speak of.
static void O10_an_ordered_read_of_an_older_log_is_bounded(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    append_set(&c.input, "v", SIZE);
    feed(&g.nodes[1].w, &c);
    until_idle(&g, 1, &c);
    sk_slice argv[1001] = {sk_slice_text("MGET")};
    for (int i = 1; i <= 1000; i++) argv[i] = sk_slice_text("v");
    sk_buffer command = {0};
    sk_command_encode(&command, 1001, argv);
    sk_space *space = group_space(&g, 1);
    uint64_t applied = group_space(&g, 3)->applied;
    sk_engine_submit_encoded(sk_engine_of(space), NULL, 0, 2, sk_buffer_slice(&command));
    GROUP_UNTIL(&g, group_space(&g, 3)->applied > applied);
    for (sk_node_id id = 1; id <= 3; id++) assert_true(group_space(&g, id)->reply.capacity < SIZE);
    assert_int_equal(group_facts(&g, 1).digest, group_facts(&g, 3).digest);
    sk_buffer_deinit(&command);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

static void O10_a_reply_has_a_bound(void **state)
{
    world w;
    connection c;
    sk_node_config config;
    world_prepare(&config);
    config.reply_size_max = 10 * SIZE;
    world_open(&w, &config);
    connect_client(&w, &c, "10.0.0.9:50000");
    append_set(&c.input, "v", SIZE);
    settle(&w, &c);
    const char *const refused[] = {"MGET v v v v v v v v v v v", "KEYS *"};
    assert_int_equal(ask(&w, &c, "MGET v v v v v v v v v")[0], '*');
    for (int i = 0; i < 20; i++) {
        sk_buffer_append_text(&c.input, "*3\r\n$3\r\nSET\r\n$100000\r\n");
        memset(sk_buffer_reserve(&c.input, SIZE), 'a' + i, SIZE);
        c.input.size += SIZE;
        sk_buffer_append_text(&c.input, "\r\n$1\r\n1\r\n");
        settle(&w, &c);
    }
    for (int i = 0; i < 2; i++) {
        const char *reply = ask(&w, &c, refused[i]);
        assert_int_equal(memcmp(reply, "-ERR the reply would be larger", 30), 0);
        assert_string_equal(ask(&w, &c, "PING"), "+PONG\r\n");
    }
    disconnect(&w, &c);
    world_close(&w);
}

// ---- O11: time is divided ----

static void O11_costly_reads_hold_up_their_own_client(void **state)
{
    world w;
    connection greedy, other;
    sk_node_config config;
    world_prepare(&config);
    config.turn_work_max = 1000;
    world_open(&w, &config);
    connect_client(&w, &greedy, "10.0.0.9:50000");
    connect_client(&w, &other, "10.0.0.8:50000");
    append_set(&greedy.input, "v", SIZE);
    settle(&w, &greedy);
    for (int behind = 0; behind < 3; behind++) { // reads; behind a write; those that take their place there
        sk_buffer_clear(&greedy.output);
        if (behind) sk_buffer_append_text(&greedy.input, "SET a 1\r\n");
        for (int i = 0; i < 100; i++) append_mget(&greedy.input, behind == 2 ? 8 : i % 2 ? 2 : 20);
        int turns = 0;
        for (; greedy.input.size || !sk_client_idle(greedy.client); turns++) {
            if (turns == 0 || greedy.resumed) feed(&w, &greedy);
            uint64_t before = sk_node_work(w.node);
            sk_buffer_clear(&other.output);
            sk_buffer_append_text(&other.input, "PING\r\nSTRLEN v\r\n");
            feed(&w, &other);
            turn(&w, SK_MS);
            turn(&w, SK_MS);
            assert_int_equal(other.output.size, 7 + 9);
            assert_in_range(sk_node_work(w.node) - before, 0, 4 * 1000 + 16 * 4 * SIZE / 1024);
            assert_true(turns < 100000);
        }
        assert_true(turns > 20);
        assert_true(greedy.output.size > 100 * 8 * (size_t)SIZE);
    }
    disconnect(&w, &greedy);
    disconnect(&w, &other);
    world_close(&w);
}

// As a request that another space or node answers before the client's earlier ones.
static void answer_out_of_turn(connection *c)
{
    sk_buffer reply = {0};
    sk_buffer_printf(&reply, "+%0*d\r\n", 11 * SIZE, 0);
    sk_client_answer(c->client, sk_client_open_slot(c->client, NULL), sk_buffer_slice(&reply));
    sk_buffer_deinit(&reply);
}

// Replies that wait for their turn count as unread, but no client can read them.
// Offers the input of those that are resumed, always in the same order. Returns how many bytes the node has taken.
static size_t feed_resumed(world *w, connection *all, size_t count)
{
    size_t taken = 0;
    for (connection *c = all; c < all + count; c++) {
        size_t before = c->input.size;
        if (c->resumed) feed(w, c);
        taken += before - c->input.size;
        sk_buffer_clear(&c->output);
    }
    return taken;
}

// Each request has a short reply, and takes at least `units`. The first `eager` clients send one at a time, for ever.
static void crowd_sends(const char *request, size_t units, size_t eager)
{
    enum { CROWD = 200, EACH = 300, WORK = 400 };
    static connection crowd[CROWD];
    size_t left[CROWD] = {0}, served_at[CROWD] = {0};
    world w;
    connection other;
    sk_node_config config;
    world_prepare(&config);
    config.turn_work_max = WORK;
    config.clients_max = CROWD + 1;
    world_open(&w, &config);
    connect_client(&w, &other, "10.0.0.8:50000");
    for (size_t i = 0; i < CROWD; i++) {
        connect_client(&w, &crowd[i], "10.0.0.9:50000");
        for (int k = 0; i >= eager && k < EACH; k++) sk_buffer_append_text(&crowd[i].input, request);
        crowd[i].resumed = true;
    }
    size_t size = strlen(request), most = 2 * (2 * WORK + WORK / 4 + units) / units;
    for (size_t turns = 0, waiting = 1; waiting; turns++) {
        assert_true(turns < 100000);
        for (size_t i = 0; i < eager; i++) {
            if (crowd[i].input.size) continue;
            sk_buffer_append_text(&crowd[i].input, request);
            crowd[i].resumed = true;
        }
        assert_in_range(feed_resumed(&w, crowd, CROWD) / size, 1, most);
        if (turns && !eager) { // it passes the line
            sk_buffer_append_text(&other.input, "PING\r\n");
            feed(&w, &other);
            assert_int_equal(other.input.size, 0);
        }
        turn(&w, SK_MS);
        waiting = 0;
        for (size_t i = 0; i < CROWD; i++) {
            if (!crowd[i].input.size || crowd[i].input.size != left[i]) served_at[i] = turns;
            assert_in_range(turns - served_at[i], 0, CROWD / 4); // a turn serves about eight of the line
            left[i] = crowd[i].input.size;
            if (i >= eager) waiting += left[i];
        }
    }
    for (size_t i = 0; i < CROWD; i++) disconnect(&w, &crowd[i]);
    disconnect(&w, &other);
    world_close(&w);
}

static void O11_a_turn_takes_bounded_input_from_any_number_of_clients(void **state)
{
    crowd_sends("PING\r\n", 1, 0);
    crowd_sends("CLIENT GETNAME\r\n", 8, 0);
    crowd_sends("COMMAND DOCS a b c\r\n", 100, 0);
}

static void O11_newcomers_do_not_starve_the_line(void **state)
{
    crowd_sends("COMMAND DOCS a b c\r\n", 100, 50);
}

static void O11_replies_that_wait_neither_stop_a_read_nor_keep_the_node_awake(void **state)
{
    world w;
    connection c;
    sk_node_config config;
    world_prepare(&config);
    world_open(&w, &config);
    connect_client(&w, &c, "10.0.0.9:50000");
    append_set(&c.input, "v", SIZE);
    settle(&w, &c);
    sk_buffer_clear(&c.output);
    uint64_t slow = sk_client_open_slot(c.client, NULL);
    answer_out_of_turn(&c);
    append_mget(&c.input, 1);
    feed(&w, &c);
    answer_out_of_turn(&c);
    for (int i = 0; i < 10; i++) turn(&w, SK_MS);
    assert_int_equal(c.client->queued_reads.count, 1);
    assert_true(sk_node_turn(w.node) > w.now);
    sk_client_answer(c.client, slow, sk_slice_text("+OK\r\n")); // now the read is what the last reply waits for
    settle(&w, &c);
    assert_true(c.output.size > 23 * (size_t)SIZE);
    disconnect(&w, &c);
    world_close(&w);
}

// All of a large set or map, which is one request, and changed meanwhile.
static void O11_much_is_listed_in_slices(void **state)
{
    enum { FIELDS = 20000, MEASURE = 1000 };
    world w;
    connection c, other;
    sk_node_config config;
    world_prepare(&config);
    config.turn_work_max = MEASURE;
    world_open(&w, &config);
    connect_client(&w, &c, "10.0.0.9:50000");
    connect_client(&w, &other, "10.0.0.8:50000");
    assert_string_equal(ask(&w, &c, "SPACE CREATE s PREFIX s: PROTOCOL crdt"), "+OK\r\n");
    for (int i = 0; i < FIELDS; i += 100) {
        sk_buffer_append_text(&c.input, "HSET s:h");
        for (int j = i; j < i + 100; j++) sk_buffer_printf(&c.input, " f%05d v%05d", j, j);
        sk_buffer_append_text(&c.input, "\r\nSADD s:s");
        for (int j = i; j < i + 100; j++) sk_buffer_printf(&c.input, " m%05d", j);
        sk_buffer_append_text(&c.input, "\r\n");
    }
    settle(&w, &c);
    static const char *const requests[] = {"HGETALL s:h", "HKEYS s:h", "HVALS s:h", "SMEMBERS s:s"};
    // a field goes while the first is under way
    static const size_t entries[] = {2 * FIELDS, FIELDS - 1, FIELDS - 1, FIELDS};
    for (size_t i = 0; i < 4; i++) {
        sk_buffer_clear(&c.output);
        sk_buffer_printf(&c.input, "PING\r\n%s\r\nHLEN s:h\r\nPING\r\n", requests[i]);
        int turns = 0;
        for (; c.input.size || !sk_client_idle(c.client); turns++) {
            if (turns == 0 || c.resumed) feed(&w, &c);
            if (i == 0 && turns == 2) {
                sk_buffer_append_text(&other.input, "HDEL s:h f00001\r\n");
                feed(&w, &other);
            }
            uint64_t before = sk_node_work(w.node);
            turn(&w, SK_MS);
            assert_in_range(sk_node_work(w.node) - before, 0, 3 * MEASURE);
            assert_true(turns < 1000);
        }
        assert_true(turns > 10);
        size_t found = 0;
        for (size_t at = 0; at < c.output.size; at++) found += c.output.data[at] == '$';
        assert_int_equal(found, entries[i]);
        assert_memory_equal(c.output.data + c.output.size - 15, ":19999\r\n+PONG\r\n", 15);
    }
    disconnect(&w, &c);
    disconnect(&w, &other);
    world_close(&w);
}

// Committed together, applied a few a turn, on every node; and reads, which find all of it.
static void O11_what_is_ordered_is_applied_in_measure(void **state)
{
    enum { COPIES = 50, MEASURE = 100, PART = 60000 }; // less than what is ordered one by one
    group g;
    connection c;
    group_prepare(&g, 3);
    for (int i = 1; i <= 3; i++) g.nodes[i].config.turn_work_max = MEASURE;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    append_set(&c.input, "v", PART);
    feed(&g.nodes[1].w, &c);
    until_idle(&g, 1, &c);
    sk_buffer_clear(&c.output);
    sk_buffer_append_text(&c.input, "COPY v w\r\n");
    for (int i = 1; i < COPIES; i++) sk_buffer_append_text(&c.input, "APPEND w x\r\n"); // each copies it
    sk_buffer_append_text(&c.input, "INCR n\r\nGET n\r\n");
    uint64_t greatest = 0, waited = 0;
    for (int turns = 0; turns < 1000 && (c.input.size || !sk_client_idle(c.client) || group_facts(&g, 3).keys < 3);
         turns++) {
        uint64_t before[4];
        for (sk_node_id id = 1; id <= 3; id++) before[id] = sk_node_work(g.nodes[id].w.node);
        if (turns == 0 || c.resumed) feed(&g.nodes[1].w, &c);
        group_turn(&g);
        for (sk_node_id id = 1; id <= 3; id++) {
            uint64_t done = sk_node_work(g.nodes[id].w.node) - before[id];
            if (done > greatest) greatest = done;
            waited += sk_engine_of(group_space(&g, id))->backlog.waiting.count;
        }
    }
    assert_in_range(greatest, PART / 1024, 4 * MEASURE + 4 * PART / 1024);
    assert_true(waited > 0);
    group_turn(&g);
    assert_memory_equal(c.output.data + c.output.size - 11, ":1\r\n$1\r\n1\r\n", 11);
    group_run(&g, SK_S);
    assert_int_equal(group_facts(&g, 1).digest, group_facts(&g, 3).digest);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

// How many requests of a pipeline start together, when the first one makes the key that the others read.
static size_t started_together(const char *first, const char *repeated)
{
    world w;
    connection c;
    sk_node_config config;
    world_prepare(&config);
    world_open(&w, &config);
    connect_client(&w, &c, "10.0.0.9:50000");
    assert_string_equal(ask(&w, &c, "DEL k"), ":0\r\n");
    sk_buffer_printf(&c.input, "%s\r\n", first);
    for (int i = 0; i < 40; i++) sk_buffer_printf(&c.input, "%s\r\n", repeated);
    sk_buffer_clear(&c.output);
    feed(&w, &c);
    size_t started = c.client->slots.count;
    settle(&w, &c);
    size_t replies = 0;
    for (size_t at = 0; at < c.output.size; at++) replies += c.output.data[at] == ':';
    assert_int_equal(replies, 41);
    disconnect(&w, &c);
    world_close(&w);
    return started;
}

static void O11_a_pipeline_that_fills_its_own_sources(void **state)
{
    assert_int_equal(started_together("SETRANGE k 100000 x", "APPEND k x"), 1);
    assert_int_equal(started_together("SADD k a b", "SUNIONSTORE d k"), 16);
    assert_int_equal(started_together("SETRANGE k 100 x", "APPEND k x"), 41);
}

// Commands on lines of their own. The word "@" stands for SIZE bytes.
static void append_line(sk_buffer *out, const char *text)
{
    static char large[SIZE];
    memset(large, 'x', SIZE);
    for (const char *end; *text; text = *end ? end + 1 : end) {
        size_t words = 1;
        end = text + strcspn(text, "\n");
        for (const char *at = text; at < end; at++) words += *at == ' ';
        sk_reply reply = {.out = out, .resp = 2};
        sk_reply_array(&reply, words);
        for (size_t size; words--; text += size + 1) {
            size = strcspn(text, " \n");
            sk_reply_bulk(&reply, *text == '@' ? sk_slice_make(large, SIZE) : sk_slice_make(text, size));
        }
    }
}

// The same, after something that has been answered.
static size_t started_after(const char *before, const char *first, const char *repeated)
{
    world w;
    connection c;
    sk_node_config config;
    world_prepare(&config);
    world_open(&w, &config);
    connect_client(&w, &c, "10.0.0.9:50000");
    assert_string_equal(ask(&w, &c, "SPACE CREATE s PREFIX s: PROTOCOL crdt"), "+OK\r\n");
    append_line(&c.input, before);
    settle(&w, &c);
    append_line(&c.input, first);
    for (int i = 0; i < 40; i++) append_line(&c.input, repeated);
    sk_buffer_clear(&c.output);
    feed(&w, &c);
    size_t started = c.client->slots.count;
    settle(&w, &c);
    assert_null(memchr(c.output.data, '-', c.output.size));
    disconnect(&w, &c);
    world_close(&w);
    return started;
}

static void O11_a_pipeline_copies_nothing_large(void **state)
{
    assert_int_equal(started_after("DEL k", "SET k @", "APPEND k x"), 1);
    assert_int_equal(started_after("DEL k", "SET k @", "RPUSH l x"), 41);
    assert_int_equal(started_after("DEL k", "RPUSH k @", "LMOVE k k LEFT LEFT"), 1);
    assert_int_equal(started_after("RPUSH k @ a", "DEL x", "LMOVE k k LEFT LEFT"), 1);
    assert_int_equal(started_after("RPUSH k a @ a", "DEL x", "LMOVE k k LEFT RIGHT"), 16);
    assert_int_equal(started_after("HSET k f @ g 1", "DEL x", "HEXPIRE k 100 FIELDS 1 f"), 1);
    assert_int_equal(started_after("HSET k f @ g 1", "DEL x", "HEXPIRE k 100 FIELDS 1 g"), 41);
    assert_int_equal(started_after("SADD k @", "RENAME k l", "SUNIONSTORE d l"), 1);
    assert_int_equal(started_after("DEL k", "DEL x", "EVAL return(1) 0"), 1 + 2);
    assert_int_equal(started_after("EVAL return(1) 0", "DEL x", "EVAL return(1) 0"), 1 + 3);
}

static void O11_nor_does_one_in_a_crdt_space(void **state)
{
    assert_int_equal(started_after("SET s:k @", "DEL s:x", "EXPIRE s:k 100"), 1);
    assert_int_equal(started_after("DEL s:k", "SET s:k @", "EXPIRE s:k 100"), 1);
    assert_int_equal(started_after("SET s:k small", "DEL s:x", "EXPIRE s:k 100"), 41);
    sk_buffer counters = {0};
    for (int i = 0; i < 300; i++) sk_buffer_printf(&counters, "HINCRBY s:k f%d 1\n", i);
    sk_buffer_printf(&counters, "DEL s:k%c", 0);
    assert_int_equal(started_after((const char *)counters.data, "DEL s:x", "SET s:k 1"), 1);
    assert_int_equal(started_after((const char *)counters.data, "DEL s:x", "SET s:other 1"), 41);
    sk_buffer_deinit(&counters);
}

// ---- O12: memory is bounded for all clients together ----

enum { MANY = 60 };

static void open_crowd(world *w, connection *crowd, connection *other)
{
    sk_node_config config;
    world_prepare(&config);
    config.clients_max = MANY + 1;
    config.clients_memory_max = 20 * SIZE;
    world_open(w, &config);
    connect_client(w, other, "10.0.0.8:50000");
    append_set(&other->input, "v", SIZE);
    settle(w, other);
    for (int i = 0; i < MANY; i++) connect_client(w, &crowd[i], "10.0.0.9:50000");
}

static void close_crowd(world *w, connection *crowd, connection *other)
{
    assert_string_equal(ask(w, other, "PING"), "+PONG\r\n");
    assert_int_equal(ask(w, other, "GET v")[0], '$');
    assert_true(w->node->clients.memory <= 20 * SIZE + 4 * SIZE);
    for (int i = 0; i < MANY; i++) disconnect(w, &crowd[i]);
    disconnect(w, other);
    assert_int_equal(w->node->clients.memory, 0);
    world_close(w);
}

static void O12_unfinished_requests_are_bounded_together(void **state)
{
    world w;
    connection crowd[MANY], other;
    open_crowd(&w, crowd, &other);
    size_t closed = 0;
    for (int i = 0; i < MANY; i++) {
        append_set(&crowd[i].input, "u", SIZE);
        crowd[i].input.size -= 10;
        feed(&w, &crowd[i]);
        turn(&w, SK_MS);
    }
    for (int i = 0; i < MANY; i++) {
        if (crowd[i].client) continue;
        closed++;
        assert_int_equal(memcmp(crowd[i].output.data, "-ERR clients of this node hold more", 35), 0);
    }
    assert_in_range(closed, MANY - 20, MANY - 5);
    close_crowd(&w, crowd, &other);
}

static void O12_unread_replies_are_bounded_together(void **state)
{
    world w;
    connection crowd[MANY], other;
    open_crowd(&w, crowd, &other);
    for (int i = 0; i < MANY; i++) {
        crowd[i].deaf = true;
        sk_buffer_append_text(&crowd[i].input, "GET v\r\n");
        feed(&w, &crowd[i]);
        turn(&w, SK_MS);
    }
    size_t closed = 0;
    for (int i = 0; i < MANY; i++) closed += crowd[i].client == NULL;
    assert_in_range(closed, MANY - 20, MANY - 5);
    close_crowd(&w, crowd, &other);
}

static void O12_spare_capacity_closes_nobody(void **state)
{
    world w;
    connection crowd[MANY], other;
    open_crowd(&w, crowd, &other);
    w.node->env.config.clients_memory_max = 4 * SIZE;
    for (int i = 0; i < MANY; i++) assert_int_equal(ask(&w, &crowd[i], "GETRANGE v 0 10000")[0], '$');
    for (int i = 0; i < MANY; i++) assert_non_null(crowd[i].client);
    w.node->env.config.clients_memory_max = 20 * SIZE;
    close_crowd(&w, crowd, &other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O10_a_read_is_ordered_without_its_cost),
        cmocka_unit_test(O10_a_read_has_its_place_among_writes),
        cmocka_unit_test(O10_an_ordered_read_of_an_older_log_is_bounded),
        cmocka_unit_test(O10_a_reply_has_a_bound),
        cmocka_unit_test(O11_costly_reads_hold_up_their_own_client),
        cmocka_unit_test(O11_a_turn_takes_bounded_input_from_any_number_of_clients),
        cmocka_unit_test(O11_newcomers_do_not_starve_the_line),
        cmocka_unit_test(O11_replies_that_wait_neither_stop_a_read_nor_keep_the_node_awake),
        cmocka_unit_test(O11_much_is_listed_in_slices),
        cmocka_unit_test(O11_what_is_ordered_is_applied_in_measure),
        cmocka_unit_test(O11_a_pipeline_that_fills_its_own_sources),
        cmocka_unit_test(O11_a_pipeline_copies_nothing_large),
        cmocka_unit_test(O11_nor_does_one_in_a_crdt_space),
        cmocka_unit_test(O12_unfinished_requests_are_bounded_together),
        cmocka_unit_test(O12_unread_replies_are_bounded_together),
        cmocka_unit_test(O12_spare_capacity_closes_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
