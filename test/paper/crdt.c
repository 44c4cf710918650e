// The crdt protocol's rules (src/protocol/crdt/crdt.h) and the pitfalls that need several nodes, on a
// small cluster.
//
// SKEIN_LONG=1: ten times the seeds.
#include "test/support/merger_runs.h"

static sk_crdt_counts *counts(crdt_cluster *c, size_t node)
{
    return &sk_crdt_of(c->nodes[node].replica)->counts;
}

// ---- Rules 1 and 2 ----

static void a_write_waits_for_its_own_disk_alone(void **state)
{
    run_a_write_waits_for_its_own_disk_alone(&sk_crdt);
}

// A turn's writes are one record and one message a peer, however many there are.
static void a_turn_is_one_record(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    crdt_run(&c, SK_S);
    computer *n = &c.nodes[0];
    size_t records = n->records.count;
    uint64_t sent = counts(&c, 0)->operations_sent;
    for (int i = 0; i < 100; i++) {
        sk_slice words[] = {sk_slice_text("incr"), sk_slice_text("k")};
        sk_buffer command = {0};
        sk_command_encode(&command, 2, words);
        if (i == 0) n->last_request = c.requests;
        crdt_step(&c, n,
                  (sk_event){.kind = SK_EVENT_SUBMIT,
                             .submit = {.request = ++c.requests, .command = sk_buffer_slice(&command)}});
        sk_buffer_deinit(&command);
    }
    assert_int_equal(n->answered, 0);
    crdt_tick(&c, n);
    assert_int_equal(n->answered, 100);
    assert_int_equal(n->records.count, records + 1);
    assert_int_equal(counts(&c, 0)->operations_sent, sent + 2);
    crdt_run(&c, SK_S);
    reads(&c, "get k", "$3\r\n100\r\n");
    agree(&c);
    crdt_close(&c);
}

static void mixed_write(crdt_cluster *c, size_t node, sk_prng *prng)
{
    int key = (int)sk_prng_below(prng, sk_prng_chance(prng, 1, 2) ? 3 : 200); // some of them all the time
    int other = (int)sk_prng_below(prng, 50);
    switch (sk_prng_below(prng, 11)) {
    case 0: submit(c, node, "set r%d value%d", key, other); break;
    case 1: submit(c, node, "incrby c%d %d", key, other); break;
    case 2: submit(c, node, "sadd s%d m%d", key, other); break;
    case 3: submit(c, node, "srem s%d m%d", key, other); break;
    case 4: submit(c, node, "hset h%d f%d v%d", key, other % 10, other); break;
    case 5: submit(c, node, "hincrby h%d n%d %d", key, other % 10, other); break;
    case 6: submit(c, node, "hdel h%d f%d", key, other % 10); break;
    case 7: submit(c, node, "del r%d s%d", key, other); break;
    case 8: submit(c, node, "del c%d", key); break;
    case 9: submit(c, node, "hdel h%d n%d", key, other % 10); break;
    case 10: submit(c, node, "set c%d %d", key, other); break;
    }
}

// The criterion: all links cut, every node takes ten thousand writes; healed, all agree within two seconds, and count
// right.
static void apart_for_ten_thousand_writes(void **state)
{
    crdt_cluster c;
    sk_prng prng;
    const int writes = 10000 / SLOW;
    sk_prng_init(&prng, 4);
    crdt_open(&c, 3, 4);
    cut_all(&c, true);
    for (int i = 0; i < writes; i++) {
        for (size_t node = 0; node < 3; node++) {
            mixed_write(&c, node, &prng);
            if (i % 10 == 0) submit(&c, node, "incr total");
        }
    }
    for (size_t node = 0; node < 3; node++)
        assert_int_equal(c.nodes[node].answered, (uint64_t)(writes + (writes + 9) / 10));
    cut_all(&c, false);
    crdt_run(&c, 2 * SK_S);
    agree(&c);
    char total[32];
    char expected[64];
    snprintf(total, sizeof total, "%d", 3 * ((writes + 9) / 10));
    snprintf(expected, sizeof expected, "$%zu\r\n%s\r\n", strlen(total), total);
    reads(&c, "get total", expected);
    crdt_close(&c);
}

// ---- Pitfalls ----

// C01: an old backup put back, whole directory, boot number and all: what is written then is seen everywhere.
static void C01_restored_backup(void **state)
{
    for (int with_clock = 0; with_clock < 2; with_clock++) {
        crdt_cluster c;
        crdt_open(&c, 3, 1);
        submit(&c, 0, "incr k");
        crdt_snapshot(&c, &c.nodes[0]);
        uint64_t boot = c.nodes[0].boot;
        restart(&c, 0);
        crdt_run(&c, 5 * SK_S);
        for (int i = 0; i < 10; i++) submit(&c, 0, "incr k");
        submit(&c, 0, "sadd s lost");
        crdt_run(&c, 5 * SK_S);
        crdt_crash(&c, &c.nodes[0]);
        drop_records(&c.nodes[0], c.nodes[0].snapshot_position); // back to the snapshot
        c.nodes[0].durable = c.nodes[0].snapshot_position;
        c.nodes[0].boot = boot;
        // and a clock that went back as far as the first start after the backup
        if (with_clock) c.nodes[0].wall_offset_ms = -5000;
        crdt_start(&c, &c.nodes[0]);
        if (!with_clock) submit(&c, 0, "incr k"); // before it has heard of anybody
        crdt_run(&c, 5 * SK_S);
        submit(&c, 0, "incr k");
        submit(&c, 0, "sadd s new");
        crdt_heal(&c);
        agree(&c);
        reads(&c, "get k", with_clock ? "$2\r\n12\r\n" : "$2\r\n13\r\n");
        reads(&c, "smismember s lost new", "*2\r\n:1\r\n:1\r\n");
        crdt_close(&c);
    }
}

// C02: crash at each step of a write, with its operations sent or not, its record written or not: no dot is used twice,
// and what was answered for good is there.
static void C02_crash_at_each_step(void **state)
{
    for (int step = 0; step < 6; step++) {
        crdt_cluster c;
        crdt_open(&c, 3, (uint64_t)step);
        crdt_run(&c, SK_S);
        if (step == 5) cut_all(&c, true);
        submit(&c, 0, "sadd s first");
        crdt_sync_disk(&c, &c.nodes[0]);
        submit(&c, 0, "sadd s second"); // in the record, sent, not durable
        if (step == 1 || step == 2) crdt_run(&c, 3 * SK_MS);
        if (step == 2) crdt_run(&c, SK_S);
        if (step == 3) drop_link(&c, 0, 1);
        if (step == 4) crdt_sync_disk(&c, &c.nodes[0]);
        crdt_crash(&c, &c.nodes[0]);
        if (step != 5) crdt_run(&c, SK_S);
        crdt_start(&c, &c.nodes[0]);
        submit(&c, 0, "sadd s third");
        submit(&c, 0, "incr n");
        crdt_heal(&c);
        agree(&c);
        reads(&c, "smismember s first third", "*2\r\n:1\r\n:1\r\n");
        reads(&c, "get n", "$1\r\n1\r\n");
        crdt_close(&c);
    }
}

// C02: a clock that went back, so that a life cannot be numbered by time; all that it wrote was sent and is not on disk
// when the power fails. The next life is a later one all the same: nobody hears of a life that is not on disk (seeds
// 137 and 211 of the simulator).
static void C02_clock_went_back(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 2, 2);
    submit(&c, 0, "sadd s x");
    crdt_run(&c, SK_S);
    for (int i = 0; i < 3; i++) {
        crdt_crash(&c, &c.nodes[0]);
        c.nodes[0].wall_offset_ms = -3600 * 1000;
        crdt_start(&c, &c.nodes[0]);
        submit(&c, 0, "sadd s unheard");
        assert_int_equal(c.links[0][1].count, 0);
        restart(&c, 0);
        crdt_sync_disk(&c, &c.nodes[0]);
        if (i == 2) crdt_snapshot(&c, &c.nodes[0]); // which is then all that tells the life
        submit(&c, 0, "sadd s a%d b%d", i, i);
        while (c.links[0][1].count) { // the other has it all, and is not heard
            flight f = *(flight *)sk_ring_at(&c.links[0][1], 0);
            sk_ring_pop_front(&c.links[0][1], 1);
            sk_slice message = sk_slice_make(f.bytes, f.size);
            crdt_step(&c, &c.nodes[1],
                      (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = 1, .message = message}});
            sk_free(f.bytes);
        }
        assert_string_equal(crdt_read(&c, &c.nodes[1], "scard s"), i == 0 ? ":3\r\n" : i == 1 ? ":5\r\n" : ":7\r\n");
    }
    crdt_heal(&c);
    agree(&c);
    crdt_close(&c);
}

// C05: adds and removes without end leave nothing behind, and never more than the last fraction of a second of them.
static void C05_tombstones_are_bounded(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 5);
    uint64_t most = 0;
    const int rounds = 30000 / SLOW;
    for (int i = 0; i < rounds; i++) {
        submit(&c, (size_t)i % 3, "sadd s%d m%d", i % 7, i);
        submit(&c, (size_t)i % 3, "srem s%d m%d", i % 7, i);
        submit(&c, (size_t)i % 3, "set k%d v", i);
        submit(&c, (size_t)i % 3, "del k%d", i);
        submit(&c, (size_t)i % 3, "hincrby h f%d 1", i);
        submit(&c, (size_t)i % 3, "hdel h f%d", i);
        if (i % 50 == 0) crdt_run(&c, 300 * SK_MS);
        uint64_t bytes = sk_mergespace_facts_of(c.nodes[0].machine).bytes;
        if (bytes > most) most = bytes;
    }
    crdt_heal(&c);
    agree(&c);
    for (size_t i = 0; i < 3; i++) {
        sk_mergespace_facts facts = sk_mergespace_facts_of(c.nodes[i].machine);
        assert_int_equal(facts.bytes, 0);
        assert_int_equal(facts.tombstones, 0);
        assert_int_equal(facts.index, 0);
    }
    assert_true(most < 400 * 1000);
    print_message("figure: %d adds and removes of three kinds: at most %llu bytes at a time, 0 in the end\n", rounds,
                  (unsigned long long)most);
    crdt_close(&c);
}

// C06: a node whose state is from before everything was forgotten brings nothing back: it is given everything.
static void C06_back_from_beyond_the_tombstones(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 6);
    for (int i = 0; i < 50; i++) submit(&c, (size_t)i % 3, "set k%d v", i);
    submit(&c, 1, "hset h f v g v");
    submit(&c, 1, "incrby n 5");
    crdt_heal(&c);
    backup taken = take_backup(&c, 2);
    for (int i = 0; i < 50; i += 2) submit(&c, 0, "del k%d", i);
    submit(&c, 0, "hdel h g");
    submit(&c, 0, "del n");
    crdt_heal(&c);
    assert_int_equal(sk_mergespace_facts_of(c.nodes[0].machine).tombstones, 0);
    put_back(&c, 2, &taken);
    submit(&c, 2, "incr n");
    crdt_heal(&c);
    agree(&c);
    assert_true(merger_of(&c, 0)->counts.full_walks + merger_of(&c, 1)->counts.full_walks > 0);
    reads(&c, "dbsize", ":27\r\n");
    reads(&c, "exists k0 k2 k48", ":0\r\n");
    reads(&c, "hmget h f g", "*2\r\n$1\r\nv\r\n$-1\r\n");
    reads(&c, "get n", "$1\r\n1\r\n");
    crdt_close(&c);
}

// A snapshot, and the log is not freed.
static void snapshot_beside_the_log(crdt_cluster *c, computer *n)
{
    sk_ring log;
    sk_ring_init(&log, sizeof(disk_record));
    for (size_t i = 0; i < n->records.count; i++) {
        disk_record copy = *(disk_record *)sk_ring_at(&n->records, i);
        uint8_t *payload = sk_alloc(copy.record.payload.size);
        memcpy(payload, copy.payload, copy.record.payload.size);
        copy.record.payload.data = copy.payload = payload;
        *(disk_record *)sk_ring_push(&log) = copy;
    }
    crdt_snapshot(c, n);
    for (size_t i = 0; i < n->records.count; i++)
        *(disk_record *)sk_ring_push(&log) = *(disk_record *)sk_ring_at(&n->records, i);
    sk_ring_deinit(&n->records);
    n->records = log;
    crdt_sync_disk(c, n);
}

// C07: a lost snapshot, and records behind it that were differences to it: they are not taken for the whole (seeds 103
// and 105 of the simulator). Else what the snapshot held would count as seen and gone, here and then everywhere.
static void C07_records_without_their_snapshot(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 7);
    submit(&c, 0, "hset h a 1 b 2");
    submit(&c, 1, "sadd s x y");
    submit(&c, 0, "incrby n 5");
    submit(&c, 0, "set old v");
    crdt_heal(&c);
    crdt_snapshot(&c, &c.nodes[2]);
    crdt_cut(&c, 0, 2, true);
    crdt_cut(&c, 1, 2, true);
    submit(&c, 0, "hset h c 3");
    submit(&c, 1, "sadd s z");
    submit(&c, 1, "incr n");
    crdt_run(&c, SK_S);
    crdt_heal(&c); // it takes differences
    assert_true(counts(&c, 2)->chunks_received > 0);
    uint64_t life = merger_of(&c, 2)->life;
    crdt_crash(&c, &c.nodes[2]);
    sk_buffer_clear(&c.nodes[2].snapshot);
    c.nodes[2].snapshot_position = c.nodes[2].snapshot_epoch = 0;
    c.nodes[2].wall_offset_ms = -3600 * 1000; // and the clock is no help, either
    crdt_cut(&c, 0, 2, true);
    crdt_cut(&c, 1, 2, true);
    crdt_start(&c, &c.nodes[2]);
    assert_true(counts(&c, 2)->gaps > 0);
    assert_true(merger_of(&c, 2)->life > life);
    snapshot_beside_the_log(&c, &c.nodes[2]); // of what is left
    restart(&c, 2);
    crdt_cut(&c, 0, 2, false);
    crdt_cut(&c, 1, 2, false);
    submit(&c, 2, "hset h d 4");
    submit(&c, 2, "sadd s w");
    submit(&c, 2, "incr n");
    crdt_heal(&c);
    agree(&c);
    reads(&c, "hmget h a b c d", "*4\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n$1\r\n4\r\n");
    reads(&c, "get old", "$1\r\nv\r\n");
    reads(&c, "smismember s w x y z", "*4\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
    reads(&c, "get n", "$1\r\n7\r\n");
    crdt_close(&c);
}

static void C01_backup_from_before_a_retirement(void **state)
{
    run_a_backup_from_within_a_life_that_is_over(&sk_crdt);
}

// C01: a node loses the end of a life with its power, after one peer had got it, and told the others of what came
// before. They must not take the life for over by what that peer said then: it comes back from there (seed 1031378 of
// the simulator).
static void C01_the_last_word_of_a_life(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 13);
    submit(&c, 0, "incr n");
    crdt_heal(&c);
    submit(&c, 0, "incr n");
    drop_link(&c, 0, 2);
    arrive(&c, 0, 1);
    crdt_sync_disk(&c, &c.nodes[1]);
    cut_off(&c, 1, true);
    restart(&c, 0);
    crdt_run(&c, 10 * SK_S);
    reads_at(&c, 2, "get n", "$1\r\n1\r\n");
    assert_int_equal(merger_of(&c, 0)->counts.closed, 0);
    crdt_cut(&c, 1, 0, false);
    crdt_run(&c, SK_S);
    reads_at(&c, 0, "get n", "$1\r\n2\r\n");
    crdt_heal(&c);
    agree(&c);
    reads(&c, "get n", "$1\r\n2\r\n");
    assert_true(merger_of(&c, 0)->counts.closed > 0 && merger_of(&c, 1)->counts.mismatches == 0);
    crdt_close(&c);
}

// C01: what is handed on is on the disk of who hands it on, so it says itself that it has it.
static void C01_a_walk_is_of_what_is_on_disk(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 14);
    crdt_heal(&c);
    crdt_cut(&c, 0, 2, true);
    submit(&c, 0, "sadd s a");
    arrive(&c, 0, 1);
    const size_t under_way = c.links[1][2].count;
    receive(&c, 1, 3, &(sk_merger_message){.kind = SK_CRDT_ASK, .session = 1000});
    assert_true(c.links[1][2].count == under_way && counts(&c, 1)->chunks_sent > 0);
    crdt_sync_disk(&c, &c.nodes[1]);
    assert_true(c.links[1][2].count > under_way);
    crdt_heal(&c);
    agree(&c);
    crdt_close(&c);
}

// C01: a node had sent half of its changes when the link broke, and then its disk went back to a backup. The half is
// not forgotten with the life that made it.
static void C01_what_a_backup_left_half_merged(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 15);
    submit(&c, 0, "sadd s a");
    crdt_heal(&c);
    crdt_snapshot(&c, &c.nodes[0]);
    sk_buffer backup = {0};
    sk_buffer_append_slice(&backup, sk_buffer_slice(&c.nodes[0].snapshot));
    uint64_t position = c.nodes[0].snapshot_position;
    crdt_cut(&c, 0, 1, true);
    crdt_cut(&c, 0, 2, true);
    char command[600];
    memset(command, 'x', sizeof command);
    command[sizeof command - 1] = '\0';
    for (int i = 0; i < 1000; i++) {
        snprintf(command, 14, "set k%07d", i);
        command[12] = ' ';
        command[13] = 'x';
        crdt_submit(&c, &c.nodes[0], command);
    }
    crdt_run(&c, SK_S);
    crdt_cut(&c, 0, 1, false);
    while (counts(&c, 1)->chunks_received < 3) crdt_next(&c, c.now + SK_S);
    crdt_sync_disk(&c, &c.nodes[1]);
    crdt_cut(&c, 0, 1, true);
    char half[40];
    snprintf(half, sizeof half, "%s", crdt_read(&c, &c.nodes[1], "dbsize"));
    int keys = atoi(half + 1);
    assert_true(keys > 100 && keys < 900);
    crdt_crash(&c, &c.nodes[0]);
    crdt_wipe(&c.nodes[0]);
    sk_buffer_append_slice(&c.nodes[0].snapshot, sk_buffer_slice(&backup));
    c.nodes[0].snapshot_position = c.nodes[0].durable = position;
    crdt_start(&c, &c.nodes[0]);
    crdt_heal(&c);
    show_the_same(&c);
    reads(&c, "dbsize", half);
    assert_true(sk_crdt_of(c.nodes[0].replica)->core.counts.closed > 0);
    sk_buffer_deinit(&backup);
    crdt_close(&c);
}

// C11: lives that no honest node begins. Believed, they would leave their node none to begin, or close another's.
static void C11_absurd_lives(void **state)
{
    const uint64_t last = ((uint64_t)1 << SK_ACTOR_LIFE_BITS) - 1;
    crdt_cluster c;
    crdt_open(&c, 3, 16);
    for (int i = 0; i < 3; i++) submit(&c, (size_t)i, "sadd s %d", i);
    crdt_heal(&c);
    sk_crdt_replica *victim = sk_crdt_of(c.nodes[2].replica);
    uint64_t life = victim->core.life, ignored = victim->core.counts.ignored.malformed;
    sk_merger_message report = {.kind = SK_CRDT_REPORT, .life = victim->peers[1].core.life, .heard_life = life};
    sk_vector_copy(&report.seen, sk_crdt_seen(victim));
    sk_vector_raise(&report.seen, sk_actor_make(3, life), 1000);
    sk_vector_raise(&report.seen, sk_actor_make(3, last), 1);
    receive(&c, 2, 2, &report);
    assert_true(victim->core.life == life && victim->core.counts.ignored.malformed == ignored + 1);
    // As the end of a walk, which would be on disk.
    sk_vector_copy(&report.seen, sk_crdt_seen(victim));
    sk_vector_raise(&report.seen, sk_actor_make(2, report.life), 1000);
    receive(&c, 2, 2, &report);
    assert_non_null(victim->core.ask.peer);
    sk_merger_message done = {.kind = SK_CRDT_DONE, .session = victim->core.session, .number = 1};
    sk_vector_copy(&done.seen, sk_crdt_seen(victim));
    sk_vector_raise(&done.seen, sk_actor_make(3, last), 1);
    receive(&c, 2, 2, &done);
    assert_int_equal(victim->core.counts.ignored.malformed, ignored + 2);
    // One that is another node's when it is put beside the sender's number.
    sk_crdt_replica *other = sk_crdt_of(c.nodes[0].replica);
    sk_vector_copy(&report.seen, sk_crdt_seen(other));
    report.life = (uint64_t)1 << SK_ACTOR_LIFE_BITS | last;
    sk_vector_raise(&report.base, sk_actor_make(3, life), 1);
    sk_vector_retire(&report.seen, sk_actor_make(3, life));
    receive(&c, 0, 2, &report);
    assert_true(sk_vector_get(sk_crdt_seen(other), sk_actor_make(3, life)) != SK_RETIRED);
    // Pushed so far, a node is heard itself, with all the lives it had there; and then others may tell of them.
    sk_vector_clear(&report.base);
    sk_vector_copy(&report.seen, sk_crdt_seen(other));
    sk_actor far = sk_actor_make(2, SK_LIFE_PLAUSIBLE_MAX);
    report.life = SK_LIFE_PLAUSIBLE_MAX + 2;
    sk_vector_raise(&report.seen, far, 1);
    sk_vector_raise(&report.seen, far + 2, 1);
    uint64_t heard = other->core.counts.reports_received;
    receive(&c, 0, 3, &(sk_merger_message){.kind = SK_CRDT_REPORT, .life = life, .seen = report.seen});
    assert_true(other->core.counts.reports_received == heard);
    receive(&c, 0, 2, &report);
    receive(&c, 0, 3, &(sk_merger_message){.kind = SK_CRDT_REPORT, .life = life, .seen = report.seen});
    assert_true(other->core.counts.reports_received == heard + 2);
    sk_vector_deinit(&report.seen);
    sk_vector_deinit(&report.base);
    sk_vector_deinit(&done.seen);
    crdt_crash(&c, &c.nodes[2]);
    crdt_start(&c, &c.nodes[2]);
    crdt_heal(&c);
    agree(&c);
    crdt_close(&c);
}

// C12: that lives are closed is taken over from their node alone, and by who has all that it had of them.
static void C12_a_mark_is_for_who_has_it_all(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 12);
    submit(&c, 2, "sadd s a");
    crdt_heal(&c);
    cut_off(&c, 0, true);
    crdt_cut(&c, 0, 2, false);
    sk_crdt_replica *crdt = sk_crdt_of(c.nodes[0].replica);
    sk_actor life = sk_actor_make(3, crdt->peers[1].core.life), next = life + 1;
    sk_merger_message report = {.kind = SK_CRDT_REPORT, .life = sk_actor_life(next)};
    sk_vector_copy(&report.seen, sk_crdt_seen(crdt));
    uint64_t counter = sk_vector_get(&report.seen, life);
    sk_vector_retire(&report.seen, life);
    sk_vector_raise(&report.base, life, counter + 1); // it had more of them than we
    receive(&c, 0, 3, &report);
    assert_true(sk_vector_get(sk_crdt_seen(crdt), life) == counter);
    sk_vector_clear(&report.base); // not of its lives
    sk_vector_raise(&report.base, sk_actor_make(2, 1), 1);
    sk_vector_raise(&report.base, life, counter);
    receive(&c, 0, 3, &report);
    assert_true(sk_vector_get(sk_crdt_seen(crdt), life) == counter);
    sk_vector_clear(&report.base);
    sk_vector_raise(&report.base, life, counter);
    receive(&c, 0, 3, &report);
    assert_true(sk_vector_get(sk_crdt_seen(crdt), life) == SK_RETIRED);
    sk_vector_deinit(&report.seen);
    sk_vector_deinit(&report.base);
    crdt_close(&c);
}

// Rule 5: the last operations and the report of them are lost, and nothing is written any more (seed 186 of the
// simulator).
static void a_lost_report_is_repeated(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 13);
    crdt_heal(&c);
    c.cut[0][1] = true; // and nobody notices
    submit(&c, 0, "sadd s a");
    crdt_run(&c, SK_S / 2);
    c.cut[0][1] = false;
    c.cut[0][2] = c.cut[1][2] = c.cut[2][1] = true; // the third is no help
    crdt_run(&c, 3 * SK_S);
    c.cut[0][2] = c.cut[1][2] = c.cut[2][1] = false;
    reads_at(&c, 1, "scard s", ":1\r\n");
    crdt_run(&c, 30 * SK_S);
    agree(&c);
    for (size_t i = 0; i < 3; i++) assert_true(sk_crdt.deadline(c.nodes[i].replica) == SK_NEVER);
    crdt_close(&c);
}

// C07: an ask that comes twice is answered once. Its asker would take the chunks of the first walk and the end of the
// second, and claim what was written between them (seed 197 of the simulator).
static void C07_asked_twice(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 3);
    submit(&c, 0, "sadd s a");
    crdt_run(&c, SK_S);
    sk_merger_message ask = {.kind = SK_CRDT_ASK, .session = 7, .flag = true};
    for (int i = 0; i < 3; i++) {
        drop_link(&c, 0, 1);
        receive(&c, 0, 2, &ask);
        assert_int_equal(c.links[0][1].count, i == 1 ? 0 : 2); // a chunk and the end
        ask.session += i == 1;
    }
    crdt_close(&c);
}

// C11: a peer that speaks for others, claims changes that we have not made, or sends nonsense changes nothing.
static void C11_forged_dots(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 11);
    submit(&c, 0, "set k v");
    crdt_heal(&c);
    uint64_t digest = crdt_digest(&c.nodes[0]);
    // Operations of node 3, out of node 2's mouth.
    submit(&c, 2, "set k forged");
    crdt_cut(&c, 0, 2, true);
    const disk_record *own = sk_ring_at(&c.nodes[2].records, c.nodes[2].records.count - 1);
    sk_slice operations = sk_slice_make(own->payload + 1, own->record.payload.size - 1);
    receive(&c, 0, 2, &(sk_merger_message){.kind = SK_CRDT_OPERATIONS, .bytes = operations});
    assert_int_equal(counts(&c, 0)->not_its_own, 1);
    assert_true(crdt_digest(&c.nodes[0]) == digest);
    // The end of a walk that claims changes of our present life.
    sk_crdt_replica *replica = sk_crdt_of(c.nodes[0].replica);
    sk_vector claim = {0};
    sk_vector_raise(&claim, sk_actor_make(1, replica->core.life), 1000000);
    replica->core.ask = (sk_merger_ask){.peer = &replica->peers[0].core, .session = 77, .since = replica->core.now};
    receive(&c, 0, 2, &(sk_merger_message){.kind = SK_CRDT_DONE, .session = 77, .number = 1, .seen = claim});
    assert_int_equal(merger_of(&c, 0)->counts.ignored.malformed, 1);
    assert_true(sk_vector_get(sk_crdt_seen(replica), sk_actor_make(1, replica->core.life)) < 1000);
    sk_vector_deinit(&claim);
    // Chunks that nobody asked for, messages cut anywhere and bits turned: nothing happens, or what an honest message
    // does.
    receive(&c, 0, 2,
            &(sk_merger_message){.kind = SK_CRDT_CHUNK, .session = 5, .number = 1, .bytes = sk_slice_text("nonsense")});
    assert_int_equal(merger_of(&c, 0)->counts.ignored.other_session, 1);
    receive_nonsense(&c, 0, 2, 3000);
    assert_true(crdt_digest(&c.nodes[0]) == digest);
    crdt_close(&c);
}

static void C12_restarts_do_not_pile_up(void **state)
{
    crdt_cluster c;
    run_restarts_do_not_pile_up(&sk_crdt, &c, 1000 / SLOW);
    for (size_t i = 0; i < 3; i++) assert_int_equal(sk_mergespace_facts_of(c.nodes[i].machine).index, 0);
    crdt_close(&c);
}

// V03, for state that needs no order.
static void V03_sender_dies_half_way(void **state)
{
    run_the_sender_dies_half_way(&sk_crdt);
}

// The criterion: asleep through a million changes to a thousand registers of 256 bytes, a node is sent at most three
// times the keys' and values' bytes.
static void catching_up_costs_the_difference(void **state)
{
    enum { KEYS = 1000, VALUE = 256 };
    const int changes = 1000000 / (SLOW * SLOW);
    crdt_cluster c;
    char value[VALUE + 1];
    crdt_open(&c, 3, 8);
    memset(value, 'x', VALUE);
    value[VALUE] = 0;
    for (int i = 0; i < 5000; i++) submit(&c, 0, "set other%d v", i);
    crdt_heal(&c);
    cut_off(&c, 2, true);
    uint64_t wanted = 0;
    for (int i = 0; i < changes; i++) {
        char request[VALUE + 64];
        value[i % VALUE] = (char)('a' + i % 26);
        snprintf(request, sizeof request, "set key%d %s", i % KEYS, value);
        crdt_submit(&c, &c.nodes[i % 2], request);
        if (i < KEYS) wanted += strlen(request) - strlen("set  ");
        if (i % 200 == 0) crdt_run(&c, 20 * SK_MS);
        if (c.nodes[0].records.count > 5000) crdt_snapshot(&c, &c.nodes[0]);
        if (c.nodes[1].records.count > 5000) crdt_snapshot(&c, &c.nodes[1]);
    }
    crdt_run(&c, SK_S);
    uint64_t before = c.bytes[0][2] + c.bytes[1][2];
    cut_off(&c, 2, false);
    crdt_run(&c, 5 * SK_S);
    uint64_t sent = c.bytes[0][2] + c.bytes[1][2] - before;
    agree(&c);
    assert_int_equal(merger_of(&c, 0)->counts.full_walks + merger_of(&c, 1)->counts.full_walks, 0);
    print_message(
        "figure: %d changes to %d registers of %d bytes slept through: %llu bytes sent, %.2f times keys and values\n",
        changes, KEYS, VALUE, (unsigned long long)sent, (double)sent / (double)wanted);
    assert_true(sent <= 3 * wanted);
    crdt_close(&c);
}

// Rule 4: a walk that nobody acknowledges is closed, and holds on to no past state.
static void an_abandoned_walk_is_closed(void **state)
{
    crdt_cluster c;
    char request[1200];
    crdt_open(&c, 2, 13);
    for (int i = 0; i < 500; i++) {
        int size = snprintf(request, sizeof request, "set key%d ", i);
        memset(request + size, 'x', 1000);
        request[size + 1000] = 0;
        crdt_submit(&c, &c.nodes[0], request);
    }
    crdt_run(&c, 100 * SK_MS);
    const sk_crdt_replica *replica = sk_crdt_of(c.nodes[0].replica);
    c.cut[0][1] = true; // it sends, and hears nothing any more, over a link that looks alive
    receive(&c, 0, 2, &(sk_merger_message){.kind = SK_CRDT_ASK, .session = 99, .flag = true});
    assert_non_null(replica->peers[0].core.walk);
    assert_int_equal(replica->peers[0].core.sent, SK_MERGER_PARTS_MAX);
    crdt_run(&c, 70 * SK_S);
    assert_null(replica->peers[0].core.walk);
    assert_true(sk_crdt.deadline(c.nodes[0].replica) == SK_NEVER);
    crdt_close(&c);
}

// Rule 5.
static void an_idle_space_is_quiet(void **state)
{
    run_an_idle_space_is_quiet(&sk_crdt);
}

// Rule 5: equal vectors and another state (a bit that rotted, a bug): found by the digest and mended.
static void a_difference_is_found_and_mended(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 10);
    crdt_heal(&c); // all know of each other
    for (int i = 0; i < 20; i++) submit(&c, 0, "sadd s m%d", i);
    crdt_run(&c, 100 * SK_MS); // heard, not settled yet
    sk_mergeable *state_of_2 = &sk_mergespace_of(c.nodes[1].machine)->state;
    sk_head head = {0};
    uint8_t tag;
    sk_mergeable_head(state_of_2, sk_slice_text("s"), &head, &tag);
    sk_mergeable other;
    sk_mergeable_init(&other, 2, 500); // node 2 forgets all it has, and remembers having seen it
    sk_vector_copy(&other.seen, &state_of_2->seen);
    sk_head_deinit(&head);
    sk_mergeable_deinit(state_of_2);
    *state_of_2 = other;
    sk_tree *const trees[] = {&state_of_2->keys, &state_of_2->parts, &state_of_2->index, &state_of_2->expiries};
    for (size_t i = 0; i < 4; i++) trees[i]->garbage = &state_of_2->garbage;
    state_of_2->self = sk_actor_make(2, merger_of(&c, 1)->life);
    crdt_heal(&c);
    uint64_t mismatches = 0;
    for (size_t i = 0; i < 3; i++) mismatches += merger_of(&c, i)->counts.mismatches;
    assert_true(mismatches > 0);
    for (size_t i = 1; i < 3; i++) assert_true(crdt_digest(&c.nodes[i]) == crdt_digest(&c.nodes[0]));
    reads(&c, "scard s", ":20\r\n");
    crdt_close(&c);
}

// ---- Everything at once ----

// A write that was lost with its node, and of which another had merged a part (a walk broken off, a context), leaves
// something behind that no vector tells of: the digests do, and it goes with the next life.
static void next_lives(crdt_cluster *c)
{
    for (size_t i = 0; i < c->count; i++) submit(c, i, "set last%zu 1", i);
    crdt_heal(c);
    for (size_t i = 0; i < c->count; i++) {
        crdt_crash(c, &c->nodes[i]);
        crdt_start(c, &c->nodes[i]);
    }
    crdt_heal(c);
}

// Writes on all sides while nodes crash, links break, messages vanish or come twice and clocks jump. Healed, all agree;
// a counter has every increment that was on disk, and none twice.
static void random_seeds(void **state)
{
    const uint64_t seeds = (getenv("SKEIN_LONG") ? 3000u : 300u) / SLOW;
    uint64_t asks = 0;
    uint64_t held = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        crdt_cluster c;
        sk_prng prng;
        sk_prng_init(&prng, seed);
        crdt_open(&c, 2 + sk_prng_below(&prng, 4), seed);
        c.drops = sk_prng_chance(&prng, 1, 3);
        c.duplicates = sk_prng_chance(&prng, 1, 3);
        c.limits.log_entries_max = 50;
        int64_t least = 0;
        int64_t tried = 0;
        for (int i = 0; i < 400; i++) {
            size_t node = sk_prng_below(&prng, c.count);
            if (c.nodes[node].up) {
                mixed_write(&c, node, &prng);
                if (sk_prng_chance(&prng, 1, 4)) {
                    submit(&c, node, "incr total");
                    tried++;
                    if (sk_prng_chance(&prng, 1, 2)) {
                        crdt_sync_disk(&c, &c.nodes[node]);
                        least++;
                    }
                }
            }
            if (sk_prng_chance(&prng, 1, 10)) disturb(&c, &prng, 10000);
            if (sk_prng_chance(&prng, 1, 3)) crdt_run(&c, sk_prng_below(&prng, 400 * SK_MS));
        }
        crdt_heal(&c);
        show_the_same(&c);
        for (size_t i = 0; i < c.count; i++) {
            asks += merger_of(&c, i)->counts.asks;
            held += counts(&c, i)->operations_held;
        }
        next_lives(&c);
        show_the_same(&c);
        int64_t total = 0;
        sscanf(crdt_read(&c, &c.nodes[0], "get total"), "$%*d\r\n%ld", &total);
        if (total < least || total > tried)
            fail_msg("seed %lu: %ld counted, %ld on disk, %ld tried", seed, total, least, tried);
        for (size_t i = 0; i < c.count; i++) {
            assert_int_equal(sk_mergespace_facts_of(c.nodes[i].machine).index, 0);
        }
        crdt_close(&c);
    }
    assert_true(asks && held);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_for_its_own_disk_alone),
        cmocka_unit_test(a_turn_is_one_record),
        cmocka_unit_test(apart_for_ten_thousand_writes),
        cmocka_unit_test(C01_restored_backup),
        cmocka_unit_test(C02_crash_at_each_step),
        cmocka_unit_test(C02_clock_went_back),
        cmocka_unit_test(C05_tombstones_are_bounded),
        cmocka_unit_test(C06_back_from_beyond_the_tombstones),
        cmocka_unit_test(C07_records_without_their_snapshot),
        cmocka_unit_test(C07_asked_twice),
        cmocka_unit_test(C01_backup_from_before_a_retirement),
        cmocka_unit_test(C01_the_last_word_of_a_life),
        cmocka_unit_test(C01_a_walk_is_of_what_is_on_disk),
        cmocka_unit_test(C01_what_a_backup_left_half_merged),
        cmocka_unit_test(C11_absurd_lives),
        cmocka_unit_test(C12_a_mark_is_for_who_has_it_all),
        cmocka_unit_test(a_lost_report_is_repeated),
        cmocka_unit_test(C11_forged_dots),
        cmocka_unit_test(C12_restarts_do_not_pile_up),
        cmocka_unit_test(V03_sender_dies_half_way),
        cmocka_unit_test(catching_up_costs_the_difference),
        cmocka_unit_test(an_abandoned_walk_is_closed),
        cmocka_unit_test(an_idle_space_is_quiet),
        cmocka_unit_test(a_difference_is_found_and_mended),
        cmocka_unit_test(random_seeds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
