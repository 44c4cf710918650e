// Transactions across spaces, on three nodes. Node 1 leads all spaces; node 3 is the coordinator that gets into
// trouble.
#include <stdlib.h>

#include "node/catalogue/catalogue_machine.h"
#include "redis/commit/prepared.h"
#include "test/support/talk.h"

enum { SPACE_A = SK_SPACE_FIRST_ID, SPACE_B };
enum { STOPPED_KIND, STOPPED_SPACE }; // in group.seen

#define TRANSFER      "MULTI\r\nDECR n\r\nINCR a:n\r\nEXEC"
#define BALANCES      "GET n\r\nGET a:n"
#define QUEUED(words) "OK QUEUED QUEUED " words

static int open_bank(void **state)
{
    talk_open(state);
    talk *t = *state;
    ASK(AT1, "SPACE CREATE a PREFIX a: PROTOCOL raft\r\nSPACE CREATE b PREFIX b: PROTOCOL raft\r\nSET n 10",
        "OK OK OK");
    talk_run(t, 50);
    return 0;
}

static sk_node *node_of(talk *t, sk_node_id id)
{
    return t->g.nodes[id].w.node;
}

static uint64_t unfinished(talk *t, sk_node_id id, uint32_t space)
{
    return sk_commit_unfinished(sk_spaces_find(&node_of(t, id)->spaces, space));
}

static void assert_finished(talk *t, sk_node_id id)
{
    assert_int_equal(sk_commit_unfinished_total(&node_of(t, id)->spaces), 0);
}

static enum post stop_step(group *g, const letter *l)
{
    if (l->from != 3 || l->frame.kind != SK_FRAME_FORWARD || l->frame.space != g->seen[STOPPED_SPACE])
        return POST_DELIVER;
    sk_slice bytes = l->frame.payload;
    sk_commit_step step;
    for (; bytes.size; bytes = sk_slice_make(bytes.data + 1, bytes.size - 1)) {
        sk_reader reader = sk_reader_make(bytes);
        if (sk_commit_step_read(sk_read_sized(&reader), &step) && step.kind == g->seen[STOPPED_KIND]) return POST_KEEP;
    }
    return POST_DELIVER;
}

// Node 3 runs a transaction, of which one step is held up on its way.
static void stall(talk *t, const char *lines, enum sk_commit_step_kind kind, uint32_t space)
{
    t->g.seen[STOPPED_KIND] = kind;
    t->g.seen[STOPPED_SPACE] = space;
    t->g.post = stop_step;
    talk_send(t, AT3, lines);
    talk_run(t, 50);
    assert_true(t->g.kept.count);
    talk_heard(t, AT3);
}

static void stall_undecided(talk *t, const char *lines)
{
    stall(t, lines, SK_STEP_DECIDE, SK_SPACE_SYSTEM);
}

static const char *resume(talk *t)
{
    t->g.post = NULL;
    group_release(&t->g);
    return talk_answer(t, AT3);
}

static enum post cut_off_a(group *g, const letter *l)
{
    return l->frame.space == SPACE_A ? POST_LOSE : POST_DELIVER;
}

// ---- Without failures ----

static void replies_come_in_order_with_their_prefixes(void **state)
{
    talk *t = *state;
    ASK(AT2, "RPUSH a:l x\r\nRPUSH b:l y", "1 1");
    talk_ask(t, AT2, "MULTI\r\nBLPOP b:l 0\r\nINCR n\r\nPING\r\nBLPOP a:l 0\r\nGET n\r\nLPOP n");
    ASK(AT2, "EXEC", "b:l y 11 PONG a:l x 11 -" SK_ERR_WRONGTYPE);
    talk_run(t, 20);
    assert_finished(t, 1);
}

static void one_space_and_reads_need_no_decision(void **state)
{
    talk *t = *state;
    sk_space *const *spaces = node_of(t, 1)->spaces.list;
    uint64_t system = spaces[SK_SPACE_SYSTEM]->applied, a = spaces[SPACE_A]->applied;
    ASK(AT2, "MULTI\r\nINCR a:n\r\nINCR a:m\r\nEXEC", QUEUED("1 1"));
    assert_int_equal(spaces[SPACE_A]->applied, a + 1);
    ASK(AT2, "MULTI\r\n" BALANCES "\r\nEXEC", QUEUED("10 1"));
    assert_int_equal(spaces[SK_SPACE_SYSTEM]->applied, system);
}

static void T11_what_cannot_be_locked_is_refused(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE c PREFIX c: PROTOCOL crdt", "OK");
    talk_begins(talk_ask(t, AT1, "MULTI\r\nINCR c:n\r\nINCR a:n\r\nEXEC"), QUEUED("-CROSSSPACE space 'c' cannot vote"));
    ASK(AT1, "SPACE CREATE p PREFIX p: PROTOCOL primary OPTION nodes 1,2 replication async", "OK");
    talk_begins(talk_ask(t, AT1, "MULTI\r\nINCR n\r\nINCR p:n\r\nEXEC"), QUEUED("-CROSSSPACE space 'p' cannot vote"));
    const char *const commands[] = {"FLUSHDB", "EVAL return 1 n", "PUBLISH a b", "SORT l BY w*",
                                    "IFTOKEN x 1 SORT l BY w* STORE m"};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        ASK(AT1, "MULTI\r\nINCR a:n", "OK QUEUED");
        ASK(AT1, commands[i], "QUEUED");
        talk_begins(talk_ask(t, AT1, "EXEC"), "-CROSSSPACE");
    }
    ASK(AT1, "MULTI\r\nINCR a:n", "OK QUEUED");
    for (int i = 0; i <= SK_PART_COMMANDS_MAX; i++) ASK(AT1, "APPEND s x", "QUEUED");
    talk_begins(talk_ask(t, AT1, "EXEC"), "-EXECABORT");
    ASK(AT1, BALANCES, "10 nil");
}

static void T01_one_no_aborts_all(void **state)
{
    talk *t = *state;
    ASK(AT2, "WATCH b:w", "OK");
    ASK(AT1, "SET b:w 1", "OK");
    ASK(AT2, TRANSFER, QUEUED("nil"));
    talk_begins(talk_ask(t, AT2, "MULTI\r\nDECR n\r\nIFTOKEN a:lock 1 INCR a:n\r\nEXEC"), QUEUED("-STALE"));
    ASK(AT2, "WATCH b:w\r\n" TRANSFER, "OK " QUEUED("9 1"));
    ASK(AT1, "SETRANGE a:big 100000 x\r\nSPACE ALTER a OPTION memory-max 70000", "100001 OK");
    talk_run(t, 50);
    talk_begins(talk_ask(t, AT2, TRANSFER), QUEUED("-EXECABORT"));
    talk_run(t, 20);
    assert_finished(t, 1);
    ASK(AT2, BALANCES, "9 1");
}

static void T08_opposite_orders_all_commit_and_starve_nobody(void **state)
{
    talk *t = *state;
    for (int i = 0; i < 30; i++) {
        for (int who = 0; who < ALSO3; who++)
            talk_send(t, who, who % 2 ? TRANSFER : "MULTI\r\nINCR a:n\r\nDECR n\r\nEXEC");
    }
    talk_run(t, 100);
    ASK(ALSO3, "KEYS *\r\nEXISTS n\r\nPERSIST n", "n 1 0");
    for (int who = 0; who < ALSO3; who++) {
        assert_in_range(t->list[who].input.size, 1, 29 * sizeof TRANSFER); // each has got on, and none has finished
    }
    for (int who = 0; who < ALSO3; who++) talk_answer(t, who);
    ASK(AT1, BALANCES, "-140 150");
}

static void T08_a_younger_transaction_leaves_a_waiting_one_its_keys(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    talk_send(t, AT1, "MULTI\r\nGET n\r\nINCR free\r\nINCR b:x\r\nEXEC");
    talk_run(t, 50);
    talk_send(t, AT2, "MULTI\r\nINCR free\r\nINCR b:y\r\nEXEC");
    talk_run(t, 50);
    talk_heard(t, AT1);
    talk_heard(t, AT2);
    assert_string_equal(resume(t), "9 1");
    assert_string_equal(talk_answer(t, AT1), "9 1 1");
    assert_string_equal(talk_answer(t, AT2), "2 1");
}

// ---- While keys are locked ----

static void T09_nobody_sees_half(void **state)
{
    talk *t = *state;
    stall(t, TRANSFER, SK_STEP_COMMIT, SK_SPACE_DEFAULT);
    ASK(AT1, "GET a:n\r\nINCR free", "1 1");
    BLOCKS(AT1, "GET n\r\nGET free");
    BLOCKS(AT2, "INCRBY n 0");
    BLOCKS(ALSO1, "EVAL \"redis.call('INCR', 'runs') return redis.pcall('GET', 'n')\" 0");
    talk_send(t, ALSO2, "MULTI\r\nEXISTS free\r\nGET n\r\nEXEC");
    HEARS(ALSO2, "");
    assert_string_equal(resume(t), "9 1");
    assert_string_equal(talk_answer(t, AT1), "9 1");
    assert_string_equal(talk_answer(t, AT2), "9");
    assert_string_equal(talk_answer(t, ALSO1), "9");
    assert_string_equal(talk_answer(t, ALSO2), QUEUED("1 9"));
    ASK(AT1, "GET runs", "1");

    // A script that only says that it met a lock is not run again.
    char forged[256];
    snprintf(forged, sizeof forged, "EVAL \"redis.call('INCR', 'runs') return {err = '%.*s'}\" 0",
             (int)strlen(SK_REPLY_LOCKED) - 3, &SK_REPLY_LOCKED[1]);
    talk_begins(talk_ask(t, AT1, forged), "-ERR the script ran");
    ASK(AT1, "GET runs", "2");
}

static void T09_a_node_without_a_copy_waits_too(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE p PREFIX p: PROTOCOL primary OPTION nodes 1,2\r\nSET p:n 5", "OK OK");
    stall_undecided(t, "MULTI\r\nDECR n\r\nINCR p:n\r\nEXEC");
    BLOCKS(ALSO3, "GET p:n\r\nGET p:free");
    assert_string_equal(resume(t), "9 6");
    assert_string_equal(talk_answer(t, ALSO3), "6 nil");
}

static void T09_a_flush_waits(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    BLOCKS(AT1, "FLUSHDB");
    ASK(AT2, "DBSIZE", "1");
    assert_string_equal(resume(t), "9 1");
    ASK(AT1, BALANCES, "OK nil 1");
}

static void T09_a_fenced_flush_is_a_flush(void **state)
{
    talk *t = *state;
    char line[160];
    long long token = atoll(talk_ask(t, AT1, "LOCK fence 60000"));
    snprintf(line, sizeof line, "MULTI\r\nIFTOKEN fence %lld FLUSHDB\r\nINCR a:n\r\nEXEC", token);
    talk_begins(talk_ask(t, AT2, line), QUEUED("-CROSSSPACE"));
    stall_undecided(t, TRANSFER);
    snprintf(line, sizeof line, "IFTOKEN fence %lld FLUSHDB", token);
    BLOCKS(AT1, line);
    assert_string_equal(resume(t), "9 1");
    ASK(AT1, BALANCES, "OK nil 1");
    ASK(AT1, "SPACE CREATE x PREFIX x: PROTOCOL paxos", "OK");
    talk_begins(talk_ask(t, AT1, "IFTOKEN x:fence 1 FLUSHDB"), "-ERR");
}

// The locked key is not one that the command waits for.
static void W11_a_move_sleeps_while_its_destination_is_locked(void **state)
{
    talk *t = *state;
    ASK(AT1, "RPUSH from x y", "2");
    stall_undecided(t, "MULTI\r\nRPUSH to first\r\nINCR a:n\r\nEXEC");
    uint64_t applied = node_of(t, 1)->spaces.list[SK_SPACE_DEFAULT]->applied;
    GROUP_UNTIL(&t->g, group_space(&t->g, 2)->applied == applied); // or it would not know of the lock, and try once
    BLOCKS(AT2, "BLMOVE from to LEFT RIGHT 0");
    talk_begins(talk_ask(t, AT1, "BLMOVE from to LEFT RIGHT 0.02"), "-TRYAGAIN");
    assert_int_equal(node_of(t, 1)->spaces.list[SK_SPACE_DEFAULT]->applied, applied);
    assert_string_equal(resume(t), "1 1");
    HEARS(AT2, "x");
    ASK(AT1, "LRANGE to 0 -1", "first x");
}

static void T17_a_sick_space_holds_up_only_its_own(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE p PREFIX p: PROTOCOL primary OPTION nodes 1,3\r\nSET p:n 5", "OK OK");
    talk_stop(t, 3);
    node_of(t, 1)->env.config.request_timeout = 200 * SK_MS;
    for (int i = 0; i < 3; i++) {
        talk_ask(t, AT1, "MULTI\r\nINCR a:n\r\nINCR p:n");
        talk_begins(talk_ask(t, AT1, "EXEC"), "-TRYAGAIN");
    }
    ASK(AT1, TRANSFER, QUEUED("9 1"));
    talk_run(t, 500);
    assert_int_equal(node_of(t, 1)->coordinator.own_count, 0);
}

static void T09_a_read_that_lost_a_lock_fails(void **state)
{
    talk *t = *state;
    stall(t, "MULTI\r\n" BALANCES "\r\nEXEC", SK_STEP_PREPARE, SPACE_A);
    ASK(AT1, TRANSFER, QUEUED("9 1"));
    talk_begins(resume(t), "-TRYAGAIN");
}

// Its sender would acknowledge empty batches as fast as it can.
static void an_uplink_does_not_offer_to_trim_a_locked_stream(void **state)
{
    talk *t = *state;
    char line[128];
    ASK(AT1, "UPLINK CREATE up STREAM s TRIM\r\nXADD s 1 f v", "OK 1-0");
    snprintf(line, sizeof line, "UPLINK ACK up %s", strstr(talk_ask(t, AT1, "UPLINK NEXT up"), "cursor ") + 7);
    stall_undecided(t, "MULTI\r\nXADD s 2 f v\r\nINCR a:n\r\nEXEC");
    ASK(AT1, line, "1");
    ASK(AT1, "UPLINK NEXT up", "nil");
    resume(t);
    assert_non_null(strstr(talk_ask(t, AT1, "UPLINK NEXT up BLOCK 0"), "records 2-0 f v"));
}

static void blocked_commands_wait_for_locks(void **state)
{
    talk *t = *state;
    ASK(AT1, "RPUSH l old\r\nXADD s 1 f v", "1 1-0");
    stall_undecided(t, "MULTI\r\nLPUSH l new\r\nLPUSH a:l first\r\nXLEN s\r\nEXEC");
    BLOCKS(AT1, "BLPOP l 0");
    BLOCKS(AT2, "BLPOP a:l 0");
    BLOCKS(ALSO1, "XREAD BLOCK 0 STREAMS s 0");
    assert_string_equal(resume(t), "2 1 1");
    HEARS(AT1, "l new");
    HEARS(AT2, "a:l first");
    HEARS(ALSO1, "s 1-0 f v");
}

static void T14_a_pipeline_keeps_its_order(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    BLOCKS(AT2, "APPEND n a\r\nGET n\r\nAPPEND n b\r\nGET n");
    talk_send(t, AT1, "SET n overtaken\r\nSET free 1");
    talk_run(t, 20);
    resume(t);
    talk_begins(talk_answer(t, AT1), "-TRYAGAIN");
    assert_string_equal(talk_answer(t, AT2), "2 9a 3 9ab");
}

static void T13_a_vote_outlasts_expiry_and_a_full_space(void **state)
{
    talk *t = *state;
    ASK(AT1, "PEXPIRE n 200\r\nSET free 1 PX 300\r\nHSET h f 5\r\nHPEXPIRE h 200 FIELDS 1 f", "1 OK 1 1");
    stall_undecided(t, "WATCH n\r\nMULTI\r\nDECR n\r\nHINCRBY h f 1\r\nINCR a:n\r\nEXEC");
    ASK(AT1, "SETRANGE a:big 100000 x\r\nSPACE ALTER a OPTION memory-max 70000", "100001 OK");
    uint64_t applied = group_space(&t->g, 1)->applied;
    talk_run(t, 400);
    assert_in_range(group_space(&t->g, 1)->applied - applied, 1, 5); // the clock moves on, but does not spin
    ASK(AT1, "GET free", "nil");
    assert_string_equal(resume(t), "9 6 1");
    talk_run(t, 20);
    ASK(AT1, "DBSIZE", "0");
}

static void rights_are_checked_again(void **state)
{
    talk *t = *state;
    ASK(AT1, "ACL SETUSER u on >p ~* +@all", "OK");
    ASK(AT2, "AUTH u p", "OK");
    ASK(ALSO2, "AUTH u p", "OK");
    stall_undecided(t, TRANSFER);
    talk_send(t, AT2, TRANSFER);
    BLOCKS(ALSO2, "INCR a:n");
    ASK(AT1, "ACL SETUSER u resetkeys ~n", "OK");
    resume(t);
    talk_begins(talk_answer(t, AT2), QUEUED("-NOPERM"));
    talk_begins(talk_answer(t, ALSO2), "-NOPERM");
    ASK(AT1, BALANCES, "9 1");
}

static void T15_prepared_keys_keep_their_space(void **state)
{
    talk *t = *state;
    stall_undecided(t, "MULTI\r\nINCR new:n\r\nINCR a:n\r\nEXEC");
    talk_begins(talk_ask(t, AT1, "SPACE DROP a"), "-ERR");
    talk_begins(talk_ask(t, AT1, "SPACE CREATE new PREFIX new: PROTOCOL raft"), "-ERR");
    assert_string_equal(resume(t), "1 1");
}

static void T15_waiting_requests_do_not_pass_a_new_fence(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    BLOCKS(AT2, "MSET n 1 new:n 1");
    sk_list *locked = &node_of(t, 2)->parking.locked;
    GROUP_UNTIL(&t->g, !sk_list_empty(locked));
    SK_CONTAINER(locked->next, sk_parked, link)->retry_at += 200 * SK_MS; // the whole CREATE falls into this pause
    talk_send(t, ALSO3, "MULTI\r\nINCR new:n\r\nINCR a:n\r\nEXEC");
    ASK(AT1, "SPACE CREATE new PREFIX new: PROTOCOL raft", "OK");
    talk_run(t, 50);
    resume(t);
    talk_begins(talk_answer(t, AT2), "-");
    talk_begins(talk_answer(t, ALSO3), QUEUED("-TRYAGAIN"));
    ASK(AT1, "KEYS *", "n");
}

static void a_backup_holds_decisions(void **state)
{
    talk *t = *state;
    ASK(AT1, "BACKUP HOLD 1000\r\n" TRANSFER, "0 " QUEUED("9 1"));
    ASK(AT1, "BACKUP HOLD 1000", "2");
    talk_send(t, AT2, TRANSFER);
    talk_run(t, 200);
    ASK(AT1, "BACKUP SYNC a\r\nBACKUP HOLD 0", "1 2");
    assert_string_equal(talk_answer(t, AT2), QUEUED("8 2"));
}

// ---- Failures ----

static void T02_T04_a_coordinator_dies_undecided(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    talk_stop(t, 3);
    talk_run(t, 300);
    assert_finished(t, 1);
    ASK(AT2, BALANCES, "10 nil");
}

static void T02_a_coordinator_dies_between_two_commits(void **state)
{
    talk *t = *state;
    stall(t, TRANSFER, SK_STEP_COMMIT, SPACE_A);
    talk_stop(t, 3);
    talk_run(t, 300);
    assert_finished(t, 1);
    ASK(AT2, BALANCES, "9 1");
}

static void T03_a_decision_waits_for_a_space_that_is_down(void **state)
{
    talk *t = *state;
    stall(t, TRANSFER, SK_STEP_COMMIT, SPACE_A);
    t->g.post = cut_off_a;
    talk_begins(talk_answer(t, AT3), "-UNKNOWN it is committed");
    talk_stop(t, 3);
    talk_run(t, 8000);
    assert_int_equal(unfinished(t, 1, SK_SPACE_SYSTEM), 1);
    t->g.post = NULL;
    talk_run(t, 5000);
    assert_finished(t, 1);
    ASK(AT2, BALANCES, "9 1");
}

static void T05_a_late_decision_is_refused(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    talk_run(t, 1300);
    assert_finished(t, 1);
    talk_begins(resume(t), "-TRYAGAIN");
    ASK(AT3, TRANSFER, QUEUED("9 1"));
}

static void T05_a_coordinator_that_times_out_follows_the_decision(void **state)
{
    talk *t = *state;
    node_of(t, 3)->env.config.request_timeout = 200 * SK_MS;
    stall_undecided(t, TRANSFER);
    talk_begins(talk_answer(t, AT3), "-UNKNOWN");
    resume(t);
    ASK(AT1, BALANCES, "9 1");
}

static void T06_a_late_prepare_is_undone(void **state)
{
    talk *t = *state;
    node_of(t, 3)->env.config.request_timeout = 100 * SK_MS;
    node_of(t, 3)->commit_recovery.sweep_at = t->g.now + SK_S;
    stall(t, TRANSFER, SK_STEP_PREPARE, SPACE_A);
    talk_begins(talk_answer(t, AT3), "-TRYAGAIN");
    resume(t);
    talk_run(t, 50);
    assert_finished(t, 1);
    ASK(AT1, BALANCES, "10 nil");
}

static void apply_step(sk_machine *machine, enum sk_commit_step_kind kind, uint64_t number, const char *expected)
{
    sk_buffer commands = {0}, bytes = {0}, reply = {0};
    sk_transaction_add(&commands, 2, (sk_slice[]){sk_slice_text("incr"), sk_slice_text("n")});
    sk_commit_step_write(&bytes, &(sk_commit_step){.kind = kind,
                                                   .id = sk_commit_id_make(1, 1, 1, number),
                                                   .commands = sk_buffer_slice(&commands)});
    for (size_t size = 0; size <= bytes.size; size++) { // a step that is cut off does nothing
        sk_buffer_clear(&reply);
        machine->ops->apply(machine, &(sk_command_context){.resp = 2}, sk_buffer_part(&bytes, 0, size), &reply);
        if (size < bytes.size) assert_memory_equal(reply.data, "-ERR", 4);
    }
    sk_buffer_append_byte(&reply, 0);
    assert_string_equal((const char *)reply.data, expected);
    sk_buffer_deinit(&commands);
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&reply);
}

static void T07_repeated_and_stray_steps_change_nothing(void **state)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    apply_step(machine, SK_STEP_COMMIT, 1, SK_REPLY_DONE);
    apply_step(machine, SK_STEP_PREPARE, 1, SK_REPLY_YES);
    apply_step(machine, SK_STEP_PREPARE, 1, SK_REPLY_YES);
    apply_step(machine, SK_STEP_ABORT, 2, SK_REPLY_DONE);
    apply_step(machine, SK_STEP_PREPARE, 3, SK_REPLY_LOCKED);
    apply_step(machine, SK_STEP_COMMIT, 1, "*1\r\n:1\r\n");
    apply_step(machine, SK_STEP_PREPARE, 3, SK_REPLY_YES);
    apply_step(machine, SK_STEP_COMMIT, 1, SK_REPLY_DONE);
    apply_step(machine, SK_STEP_ABORT, 1, SK_REPLY_DONE);
    apply_step(machine, SK_STEP_COMMIT, 3, "*1\r\n:2\r\n");
    assert_int_equal(sk_metadata_count(&sk_keyspace_of(machine)->metadata), 0);
    machine->ops->close(machine);
}

static void T02_the_first_outcome_stands(void **state)
{
    sk_machine *machine = sk_catalogue_machine_open();
    apply_step(machine, SK_STEP_DECIDE, 2, SK_REPLY_COMMITTED);
    apply_step(machine, SK_STEP_RESOLVE, 256, SK_REPLY_ABORTED);
    apply_step(machine, SK_STEP_RESOLVE, 2, SK_REPLY_COMMITTED);
    apply_step(machine, SK_STEP_RESOLVE, 1, SK_REPLY_ABORTED);
    apply_step(machine, SK_STEP_DECIDE, 256, SK_REPLY_ABORTED);
    apply_step(machine, SK_STEP_DECIDE, 2, SK_REPLY_COMMITTED);
    apply_step(machine, SK_STEP_DECIDE, 257, SK_REPLY_COMMITTED);
    machine->ops->close(machine);
}

// Node 2 learns of the vote from a snapshot, and of the outcome from another leader.
static void T10_a_vote_survives_snapshots_and_its_leader(void **state)
{
    talk *t = *state;
    for (sk_node_id id = 1; id <= 3; id += 2) node_of(t, id)->env.config.request_timeout = 600 * SK_S;
    talk_stop(t, 2);
    stall(t, TRANSFER, SK_STEP_COMMIT, SK_SPACE_DEFAULT);
    for (int i = 0; i < 500; i++) talk_ask(t, AT1, "INCR free");
    group_start(&t->g, 2);
    group_link(&t->g, 1, 2);
    group_link(&t->g, 2, 3);
    talk_connect(t, 2);
    ASK(AT2, "GET free", "500");
    assert_int_equal(group_facts(&t->g, 2).snapshots_installed, 1);
    assert_int_equal(unfinished(t, 2, SK_SPACE_DEFAULT), 1);
    talk_stop(t, 1);
    GROUP_UNTIL(&t->g, group_leader(&t->g) > 1);
    ASK(AT2, BALANCES, "9 1");
}

static void T12_a_forced_drop_of_a_participant_is_reported(void **state)
{
    talk *t = *state;
    stall_undecided(t, TRANSFER);
    ASK(AT1, "SPACE DROP a FORCE", "OK");
    talk_run(t, 50);
    talk_begins(resume(t), "-UNKNOWN it is committed");
    talk_run(t, 50);
    assert_finished(t, 1);
    COUNTS(AT3, "cross_space_lost_parts:1");
}

static void T16_a_new_directory_gets_its_seat_under_load(void **state)
{
    talk *t = *state;
    group_node *third = &t->g.nodes[3];
    node_of(t, 1)->env.config.seat_timeout = 100 * SK_MS;
    talk_stop(t, 3);
    sim_disk_close(third->w.disk);
    third->w.disk = sim_disk_open(node_of(t, 1)->env.prng, NULL);
    third->config.seed += 77; // so that it draws another mark
    assert_int_equal(sk_identity_found(sim_disk_face(third->w.disk), &third->identity), 0);
    group_start(&t->g, 3);
    for (int i = 0; i < 15; i++) {
        talk_ask(t, AT2, TRANSFER);
        talk_run(t, 200);
    }
    assert_int_equal(sk_catalogue_seat(&node_of(t, 1)->spaces.cache.known, 3)->times, 1);
}

// ---- Spaces whose keys are ordered one by one ----

static void T04_registers_are_recovered(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE x PREFIX x: PROTOCOL paxos\r\nGET x:m", "OK nil");
    talk_run(t, 50);
    stall_undecided(t, "MULTI\r\nDECR x:n\r\nINCR x:m\r\nEXEC");
    talk_begins(talk_ask(t, AT1, "SPACE DROP x"), "-ERR");
    talk_run(t, 50);
    BLOCKS(AT1, "GET x:n");
    assert_int_equal(unfinished(t, 2, SPACE_B + 1), 2);
    talk_stop(t, 3);
    assert_string_equal(talk_answer(t, AT1), "nil");
    ASK(AT2, "MULTI\r\nDECR x:n\r\nINCR x:m\r\nEXEC", QUEUED("-1 1"));
    talk_run(t, 50);
    assert_finished(t, 1);
}

static void T13_a_register_votes_only_for_what_it_can_keep(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE x PREFIX x: PROTOCOL paxos\r\nSETRANGE x:big 65534 x", "OK 65535");
    talk_begins(talk_ask(t, AT1, "MULTI\r\nDECR n\r\nAPPEND x:big xx\r\nEXEC"), QUEUED("-ERR a value"));
    ASK(AT1, "MULTI\r\nDECR n\r\nAPPEND x:big x\r\nEXEC\r\nSET x:n 5 PX 200", QUEUED("9 65536 OK"));
    stall_undecided(t, "MULTI\r\nINCR x:n\r\nSET x:new 1\r\nEXEC");
    ASK(AT1, "SPACE ALTER x OPTION memory-max 65536", "OK");
    BLOCKS(AT1, "GET x:n");
    talk_run(t, 400);
    assert_string_equal(resume(t), "6 OK");
    assert_string_equal(talk_answer(t, AT1), "nil");
}

static void receipts_leave_with_the_result(void **state)
{
    talk *t = *state;
    talk_send(t, AT2, "MULTI\r\nINCR x\r\nINCR y\r\nEXEC");
    for (int ms = 0; ms < 100 && !t->list[AT2].output.size; ms++) talk_turn(t);
    assert_string_equal(talk_heard(t, AT2), QUEUED("1 1"));
    talk_stop(t, 1);
    talk_stop(t, 3);
    talk_send(t, ALSO2, "PING\r\nMULTI\r\nINCR x\r\nINCR y\r\nEXEC"); // another reply does not wait
    HEARS(ALSO2, "PONG OK QUEUED QUEUED");
    talk_send(t, AT2, "MULTI\r\nINCR x\r\nINCR y");
    HEARS(AT2, "OK QUEUED QUEUED");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(replies_come_in_order_with_their_prefixes, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(one_space_and_reads_need_no_decision, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T11_what_cannot_be_locked_is_refused, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T01_one_no_aborts_all, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T08_opposite_orders_all_commit_and_starve_nobody, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T08_a_younger_transaction_leaves_a_waiting_one_its_keys, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T09_nobody_sees_half, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T09_a_node_without_a_copy_waits_too, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T09_a_flush_waits, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T09_a_fenced_flush_is_a_flush, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(W11_a_move_sleeps_while_its_destination_is_locked, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T17_a_sick_space_holds_up_only_its_own, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T09_a_read_that_lost_a_lock_fails, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(blocked_commands_wait_for_locks, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(an_uplink_does_not_offer_to_trim_a_locked_stream, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T14_a_pipeline_keeps_its_order, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T13_a_vote_outlasts_expiry_and_a_full_space, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(rights_are_checked_again, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T15_prepared_keys_keep_their_space, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T15_waiting_requests_do_not_pass_a_new_fence, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(a_backup_holds_decisions, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T02_T04_a_coordinator_dies_undecided, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T02_a_coordinator_dies_between_two_commits, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T03_a_decision_waits_for_a_space_that_is_down, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T05_a_late_decision_is_refused, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T05_a_coordinator_that_times_out_follows_the_decision, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T06_a_late_prepare_is_undone, open_bank, talk_close),
        TALK_TEST(receipts_leave_with_the_result),
        cmocka_unit_test(T02_the_first_outcome_stands),
        cmocka_unit_test(T07_repeated_and_stray_steps_change_nothing),
        cmocka_unit_test_setup_teardown(T10_a_vote_survives_snapshots_and_its_leader, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T12_a_forced_drop_of_a_participant_is_reported, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T04_registers_are_recovered, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T13_a_register_votes_only_for_what_it_can_keep, open_bank, talk_close),
        cmocka_unit_test_setup_teardown(T16_a_new_directory_gets_its_seat_under_load, open_bank, talk_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
