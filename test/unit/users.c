// Users on three nodes: what holds while frames are late, nodes are cut off, and disks are lost.
#include "acl/generation.h"
#include "acl/generation_list.h"
#include "test/support/talk.h"

#define NO_KEY                    "-NOPERM No permissions to access a key"
#define NO_AUTH                   "-NOAUTH Authentication required."
#define WRONG                     "-WRONGPASS invalid username-password pair or user is disabled."
#define BEGINS(who, lines, words) talk_begins(talk_ask(t, who, lines), words)

static sk_node *node_of(talk *t, sk_node_id id)
{
    return t->g.nodes[id].w.node;
}

// AT3 and ALSO3 are the user "app".
static talk *with_app(void **state)
{
    talk *t = *state;
    for (sk_node_id id = 1; id <= 3; id++) node_of(t, id)->env.config.password_rounds = 3 * SK_ROUNDS_PER_TURN;
    ASK(AT2, "ACL SETUSER app on >secret ~a:* &news +@all", "OK");
    ASK(AT3, "AUTH app secret", "OK");
    ASK(ALSO3, "AUTH app secret", "OK");
    return t;
}

static enum post keep_forwards(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_FORWARD && l->from == 3 ? POST_KEEP : POST_DELIVER;
}

// The node in seen[0] hears nothing of the system space or the users.
static enum post hide_users(group *g, const letter *l)
{
    return (l->to == g->seen[0] || l->from == g->seen[0]) && l->frame.space == SK_SPACE_SYSTEM &&
                   (l->frame.kind == SK_FRAME_USERS || l->frame.kind == SK_FRAME_PROTOCOL)
               ? POST_LOSE
               : POST_DELIVER;
}

static void cut_off(talk *t, sk_node_id id)
{
    for (sk_node_id other = 1; other <= 3; other++) group_unlink(&t->g, id, other);
}

static void A05_a_request_under_way_is_checked_again(void **state)
{
    static const char *const requests[] = {"SET a:1 x", "MULTI\r\nSET a:1 x\r\nEXEC", "MULTI\r\nGET a:1\r\nEXEC",
                                           "LOCK a:1 9000 WAIT 900",
                                           "EVAL \"return redis.pcall('SET', 'a:1', 'x')\" 0"};
    talk *t = with_app(state);
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        ASK(AT1, "ACL SETUSER app ~a:*", "OK");
        t->g.post = keep_forwards;
        talk_send(t, AT3, requests[i]);
        talk_run(t, 5);
        ASK(AT1, "ACL SETUSER app resetkeys", "OK");
        t->g.post = NULL;
        group_release(&t->g);
        assert_non_null(strstr(talk_answer(t, AT3), "No permissions to access a key"));
        ASK(AT1, "EXISTS a:1", "0");
    }
    talk_run(t, 300);
    assert_int_equal(group_facts(&t->g, 1).digest, group_facts(&t->g, 3).digest);
}

static void a_change_does_not_disturb_what_is_still_allowed(void **state)
{
    talk *t = with_app(state);
    t->g.post = keep_forwards;
    talk_send(t, AT3, "INCR a:1\r\nGET a:1\r\nINCR a:1");
    ASK(AT1, "ACL SETUSER app ~b:*", "OK");
    t->g.post = NULL;
    group_release(&t->g);
    assert_string_equal(talk_answer(t, AT3), "1 1 2");
}

static void A05_a_node_with_old_users_neither_reads_nor_writes(void **state)
{
    talk *t = with_app(state);
    t->g.post = hide_users;
    t->g.seen[0] = 3;
    BEGINS(AT1, "ACL SETUSER app resetkeys", "OK, but node 3");
    ASK(AT3, "SET a:1 x", NO_KEY);
    ASK(AT3, "GET a:1", "-" SK_ERR_USERS_UNKNOWN);
    t->g.post = NULL;
    talk_run(t, 3000);
    ASK(AT3, "GET a:1", NO_KEY);
}

// It is elected before it has applied the entry that names the new version, so only the replicas can stop it.
static void A05_replicas_refuse_a_leader_with_old_users(void **state)
{
    talk *t = with_app(state);
    ASK(AT2, "AUTH app secret", "OK");
    talk_run(t, 300);
    t->g.post = hide_users;
    t->g.seen[0] = 2;
    talk_send(t, AT1, "ACL SETUSER app resetkeys");
    GROUP_UNTIL(&t->g, group_space(&t->g, 1)->controls.users_version == 2);
    talk_stop(t, 1);
    assert_int_equal(group_space(&t->g, 2)->controls.users_version, 1);
    ASK(AT2, "SET a:1 x", "-" SK_ERR_USERS_UNKNOWN);
    assert_int_equal(group_leader(&t->g), 2);
    t->g.post = NULL;
    talk_run(t, 5000);
    ASK(ALSO2, "INCR a:1", "1");
}

static enum post keep_default_space(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_PROTOCOL && l->frame.space == SK_SPACE_DEFAULT ? POST_KEEP : POST_DELIVER;
}

static void A05_a_revocation_waits_for_what_is_already_ordered(void **state)
{
    talk *t = with_app(state);
    t->g.post = keep_default_space;
    BLOCKS(AT3, "SET a:1 x");
    talk_send(t, AT1, "ACL SETUSER app resetkeys");
    talk_run(t, 100);
    HEARS(AT1, "");
    t->g.post = NULL;
    group_release(&t->g);
    assert_string_equal(talk_answer(t, AT1), "OK");
    ASK(AT1, "READMODE local\r\nGET a:1", "OK x");
}

static void changes_through_different_nodes_are_all_kept(void **state)
{
    talk *t = with_app(state);
    talk_send(t, AT1, "ACL SETUSER one");
    talk_send(t, AT2, "ACL SETUSER two");
    talk_send(t, ALSO2, "ACL SETUSER three");
    ASK(AT3, "ACL SETUSER four", "OK");
    talk_run(t, 1000);
    ASK(ALSO1, "ACL USERS", "app default four one three two");
}

static void A05_a_demoted_admin_cannot_finish_a_change(void **state)
{
    talk *t = with_app(state);
    t->g.post = keep_forwards;
    talk_send(t, AT3, "ACL SETUSER backdoor on nopass +@all");
    talk_send(t, ALSO3, "SPACE CREATE s PREFIX s: PROTOCOL raft");
    talk_run(t, 5);
    ASK(AT1, "ACL SETUSER app -@admin", "OK");
    t->g.post = NULL;
    group_release(&t->g);
    talk_begins(talk_answer(t, AT3), "-NOPERM");
    talk_begins(talk_answer(t, ALSO3), "-TRYAGAIN the user was changed");
    ASK(AT1, "ACL USERS", "app default");
}

static void the_first_password_closes_every_node(void **state)
{
    talk *t = *state;
    cut_off(t, 3);
    BEGINS(AT1, "CONFIG SET requirepass secret", "-TRYAGAIN node 3 is away");
    group_link(&t->g, 1, 3);
    ASK(ALSO2, "AUTH default anything", "OK");
    ASK(AT1, "CONFIG SET requirepass secret", "OK");
    talk_stop(t, 3); // a power cut, right after the reply
    ASK(AT1, "PING", "PONG");
    ASK(ALSO2, "PING\r\nNOSUCH", NO_AUTH " " NO_AUTH);
    group_start(&t->g, 3);
    cut_off(t, 3);
    talk_connect(t, 3);
    assert_true(sk_node_has_users(node_of(t, 3)));
    ASK(AT3, "READMODE local", NO_AUTH);
    ASK(AT3, "AUTH secret\r\nREADMODE local\r\nGET k\r\nRESET\r\nGET k", "OK OK nil RESET " NO_AUTH);
}

static void a_node_that_lost_its_users_is_not_open(void **state)
{
    talk *t = with_app(state);
    ASK(AT1, "ACL SETUSER default off", "OK");
    talk_stop(t, 3);
    sk_disk_request request = {.op = SK_DISK_UNLINK, .name = "spaces"};
    assert_int_equal(sk_disk_run(sim_disk_face(t->g.nodes[3].w.disk), &request), 0);
    group_start(&t->g, 3);
    cut_off(t, 3);
    talk_connect(t, 3);
    ASK(AT3, "READMODE local\r\nGET k", "OK -" SK_ERR_USERS_UNKNOWN);
    ASK(AT3, "MONITOR", "-" SK_ERR_USERS_UNKNOWN);
    BLOCKS(ALSO3, "SUBSCRIBE news");
    group_link(&t->g, 2, 3);
    assert_string_equal(talk_answer(t, ALSO3), NO_AUTH);
}

// As after a recovery from one node.
static void a_system_space_with_older_users_is_repaired(void **state)
{
    talk *t = with_app(state);
    sk_buffer order = {0};
    sk_controls_write_users(&order, 9, 0);
    sk_engine_submit_control(sk_engine_of(group_space(&t->g, 1)), sk_buffer_slice(&order));
    sk_buffer_deinit(&order);
    talk_run(t, 1500);
    ASK(AT3, "SET a:1 x\r\nSET b:1 x", "OK " NO_KEY);
    assert_int_equal(node_of(t, 3)->users.table.version, 9);
}

static void W07_a_revocation_ends_waits_and_subscriptions(void **state)
{
    static const char *const waits[] = {"BLPOP a:list 0", "XREAD BLOCK 0 STREAMS a:stream $",
                                        "XREAD BLOCK 0 STREAMS __feed__:a: $", "LOCK a:lock 1000 WAIT 60000"};
    talk *t = with_app(state);
    talk_ask(t, AT1, "FEED START\r\nLOCK a:lock 60000");
    ASK(ALSO3, "SUBSCRIBE news", "subscribe news 1");
    ASK(ALSO2, "AUTH app secret\r\nMONITOR", "OK OK");
    for (size_t i = 0; i < sizeof waits / sizeof *waits; i++) {
        BLOCKS(AT3, waits[i]);
        talk_run(t, 200);
        ASK(AT1, "ACL SETUSER app resetkeys", "OK");
        HEARS(AT3, NO_KEY);
        ASK(AT1, "ACL SETUSER app ~a:*", "OK");
    }
    assert_true(t->list[ALSO3].client && t->list[ALSO2].client);
    ASK(AT1, "ACL SETUSER app resetchannels -monitor", "OK");
    assert_true(!t->list[ALSO3].client && !t->list[ALSO2].client && t->list[AT3].client);
    ASK(AT1, "ACL DELUSER app", "1");
    assert_null(t->list[AT3].client);
}

static void A01_no_command_reaches_beyond_the_patterns(void **state)
{
    talk *t = with_app(state);
    ASK(AT1, "FEED START\r\nSPACE CREATE s PREFIX s: PROTOCOL raft NUMBER 2", "0-0 OK");
    ASK(AT1, "ACL SETUSER app ~__feed__* ~s:in* ~s:__feed__ %W~w:* -del", "OK");
    talk_run(t, 500);
    ASK(AT3, "XREAD STREAMS __feed__ 0\r\nXREAD STREAMS __feed__:a 0\r\nXREAD STREAMS s:__feed__ 0",
        NO_KEY " " NO_KEY " " NO_KEY);
    ASK(AT3, "XREAD STREAMS __feed__:a:x 0", "nil");
    BEGINS(AT3, "SORT a:1 BY b:*", "-ERR BY option of SORT denied");
    BEGINS(AT3, "IFTOKEN a:lock 1 SORT a:1 GET b:* STORE a:2", "-ERR GET option of SORT denied");
    BEGINS(AT3, "IFTOKEN a:lock 1 DEL a:1", "-NOPERM User app has no permissions to run the 'del'");
    ASK(AT3, "SORT a:1 STORE a:2 STORE b:1\r\nIFTOKEN a:lock 1 SET b:1 x", NO_KEY " " NO_KEY);
    ASK(AT3, "SET w:1 x\r\nSET w:1 y IFEQ x\r\nDELEX w:1 IFEQ x", "OK " NO_KEY " " NO_KEY);
    ASK(AT3, "SELECT 2\r\nSET in x\r\nSET a:1 x\r\nSELECT 0\r\nGET s:in", "OK OK " NO_KEY " OK x");
    BEGINS(AT3, "MULTI\r\nSELECT 2\r\nSET a:1 x\r\nEXEC", "OK QUEUED QUEUED -NOPERM");
    BEGINS(AT3, "MULTI\r\nSET a:1 x\r\nSET b:1 x\r\nEXEC", "OK QUEUED " NO_KEY " -EXECABORT");
    ASK(AT3, "SELECT 2\r\nEVAL \"return {redis.acl_check_cmd('GET', 'in'), redis.acl_check_cmd('GET', 'a:1')}\" 0",
        "OK 1 nil");
    ASK(AT1, "ACL SETUSER app db=0", "OK");
    BEGINS(AT3, "DBSIZE", "-NOPERM No permissions to access database");
    BEGINS(AT3, "SELECT 0\r\nGET a:1\r\nGET s:in", "OK nil -NOPERM No permissions to access database");
}

static sk_ns time_of(talk *t, int who, const char *line, const char *reply)
{
    sk_ns before = t->g.now;
    ASK(who, line, reply);
    return t->g.now - before;
}

// By the simulated clock: a turn is a millisecond.
static void A10_guessing_is_slow_and_holds_nobody_up(void **state)
{
    talk *t = with_app(state);
    sk_ns wrong = time_of(t, AT3, "AUTH app guess", WRONG);
    assert_int_equal(time_of(t, AT3, "AUTH nobody guess", WRONG), wrong);
    assert_true(time_of(t, AT3, "AUTH app secret", "OK") < wrong);
    talk_send(t, AT3, "AUTH app second");
    ASK(ALSO3, "PING", "PONG");
    assert_string_equal(talk_heard(t, AT3), "");
    assert_string_equal(talk_answer(t, AT3), WRONG);
    for (int i = 0; i < 8; i++) { // hanging up at once saves nothing
        talk_run(t, 1001);
        talk_send(t, AT3, "AUTH app third");
        talk_hang_up(t, AT3);
        group_connect(&t->g, 3, &t->list[AT3]);
    }
    assert_true(time_of(t, AT3, "AUTH app fourth", WRONG) >= SK_S);
    talk_hang_up(t, ALSO3);
    connect_client(&t->g.nodes[3].w, &t->list[ALSO3], "10.0.0.77:1000");
    assert_true(time_of(t, ALSO3, "AUTH app secret", "OK") < wrong);
    assert_true(time_of(t, AT3, "AUTH app secret", "OK") > 900 * SK_MS);
    ASK(AT1, "ACL SETUSER app >other <secret", "OK");
    ASK(ALSO3, "AUTH app secret\r\nAUTH app other", WRONG " OK");
}

static void come_from(talk *t, int who, const char *address)
{
    talk_hang_up(t, who);
    connect_client(&t->g.nodes[3].w, &t->list[who], address);
}

static void an_old_password_that_is_repeated_holds_nobody_up(void **state)
{
    talk *t = with_app(state);
    ASK(AT3, "AUTH app secret", "OK");
    sk_ns hashed = time_of(t, AT3, "AUTH app old", WRONG);
    for (int i = 0; i < 20; i++) ASK(AT3, "AUTH app old", WRONG);
    talk_send(t, AT3, "AUTH app old");
    assert_true(time_of(t, ALSO3, "AUTH app secret", "OK") < hashed);
    assert_string_equal(talk_answer(t, AT3), WRONG);
    ASK(AT1, "ACL SETUSER app >old", "OK");
    ASK(AT3, "AUTH app old", "OK");
}

static void hosts_without_a_wrong_password_are_hashed_first(void **state)
{
    talk *t = with_app(state);
    ASK(AT3, "AUTH app guess", WRONG);
    const char *const others[] = {"AUTH app another", "AUTH retired device"};
    for (size_t i = 0; i < 2; i++) {
        come_from(t, ALSO3, i ? "10.0.0.78:1000" : "10.0.0.77:1000");
        talk_send(t, AT3, others[i]);
        ASK(ALSO3, i ? "AUTH app wrong" : "AUTH app secret", i ? WRONG : "OK");
        assert_string_equal(talk_heard(t, AT3), "");
        assert_string_equal(talk_answer(t, AT3), WRONG);
    }
}

// Of "secret", by mosquitto_passwd 2.0.
#define HASH_7                                                     \
    "$7$101$/nGojNb2sXWhrJZf$HoLn5O0eQl+ad9YLfq0JijhCR8OSrEmF8Xzq" \
    "jSj196DBDG4sptGgJaFzMqnLtAvugtBHZ4mZEgBi+H5SjZYlFg=="
#define HASH_6                                                     \
    "$6$/crUsEeme7ia6h2c$+FPHUiOqhfffMyPOBs0YMSRg9f/imcnOgKj+PYTx" \
    "69EpEhtsp02OYTVcZOViTbht7sKGu/gxEtlNmBkzxOvdpg=="

static void hashes_from_mosquitto_and_topic_rules_reach_all_nodes(void **state)
{
    talk *t = *state;
    ASK(AT1, "ACL SETUSER seven on #" HASH_7 " topic=a/%u/# topic-deny=a/+/b", "OK");
    ASK(AT1, "ACL SETUSER six on #" HASH_6, "OK");
    ASK(AT3, "AUTH seven secret\r\nAUTH six secret\r\nAUTH seven secreT\r\nAUTH six secret2", "OK OK " WRONG " " WRONG);
    assert_non_null(strstr(talk_ask(t, AT2, "ACL GETUSER seven"), "topics topic=a/%u/# topic-deny=a/+/b"));
    BEGINS(AT1, "ACL SETUSER six >more", "-ERR Error in ACL SETUSER modifier '>': All passwords of a user have");
    BEGINS(AT1, "ACL SETUSER six resetpass #$7$101$AAAA$AAAA", "-ERR");
    ASK(AT1, "ACL SETUSER six resetpass >more", "OK");
    ASK(AT3, "AUTH six more\r\nAUTH six secret", "OK " WRONG);
    assert_true(sk_user_table_has_mqtt(sk_buffer_slice(&node_of(t, 2)->users.bytes)));
    ASK(AT1, "ACL DELUSER seven", "1");
    assert_false(sk_user_table_has_mqtt(sk_buffer_slice(&node_of(t, 2)->users.bytes)));
}

// By the simulated clock. One hash takes 200 turns.
static void devices_that_share_a_user_cost_one_hash(void **state)
{
    talk *t = *state;
    node_of(t, 1)->env.config.password_rounds = 200 * SK_ROUNDS_PER_TURN;
    ASK(AT1, "ACL SETUSER fleet on >secret", "OK");
    ASK(AT1, "ACL SETUSER seven on #" HASH_7, "OK");
    talk_hang_up(t, ALSO3);
    connect_client(&t->g.nodes[3].w, &t->list[ALSO3], "10.0.0.77:1000");
    talk_send(t, AT3, "AUTH fleet secret");
    assert_true(time_of(t, ALSO3, "AUTH seven secret", "OK") < 50 * SK_MS);
    assert_true(time_of(t, ALSO3, "AUTH fleet secret", "OK") < 250 * SK_MS);
    assert_string_equal(talk_answer(t, AT3), "OK");
}

static void disconnect_ends_what_a_new_password_leaves_open(void **state)
{
    talk *t = with_app(state);
    ASK(AT1, "ACL SETUSER app resetpass >next", "OK");
    ASK(AT3, "PING", "PONG");
    talk_send(t, ALSO3, "ACL SETUSER app disconnect");
    talk_run(t, 1000);
    assert_string_equal(talk_heard(t, ALSO3), "OK");
    assert_true(!t->list[AT3].client && !t->list[ALSO3].client);
    ASK(AT2, "AUTH app next", "OK");
    ASK(AT1, "ACL SETUSER app off", "OK");
    ASK(AT2, "PING", "PONG");
}

static void a_name_inherits_the_end_of_its_certificates(void **state)
{
    sk_user_table table;
    sk_buffer name = {0}, bytes = {0};
    sk_user_table_init(&table);
    for (unsigned ms = 1; ms <= SK_FORMER_USERS_MAX + 2; ms++) {
        sk_buffer_clear(&name);
        sk_buffer_printf(&name, "u%u", ms);
        sk_user_remove(&table, sk_user_add(&table, sk_buffer_slice(&name)), ms);
    }
    assert_int_equal(sk_user_add(&table, sk_slice_text("u7"))->revoked_ms, 7);
    sk_user_table_write(&table, &bytes);
    assert_int_equal(sk_user_table_read(&table, sk_buffer_slice(&bytes)), 0);
    assert_int_equal(table.users[0].revoked_ms, 0);
    assert_int_equal(table.users[1].revoked_ms, 7);
    assert_int_equal(sk_user_add(&table, sk_slice_text("u9"))->revoked_ms, 9);
    assert_int_equal(sk_user_add(&table, sk_slice_text("u1"))->revoked_ms, 2); // its own is forgotten
    sk_user_table_deinit(&table);
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&bytes);
}

static void generations_rise_whatever_the_clock_says(void **state)
{
    sk_user_table table;
    sk_buffer text = {0};
    sk_user_table_init(&table);
    sk_user *ann = sk_user_add(&table, sk_slice_text("ann"));
    sk_generation_end(&ann->revoked_ms, 500);
    sk_generation_end(&ann->revoked_ms, 100);
    assert_int_equal(ann->revoked_ms, 501);
    sk_user_remove(&table, ann, 100);
    sk_user_table_list_generations(&table, &text);
    sk_buffer_append_byte(&text, 0);
    assert_string_equal((const char *)text.data + 16, " 503\n* 1\n");
    assert_int_equal(sk_user_add(&table, sk_slice_text("ann"))->revoked_ms, 502);
    sk_user_table_deinit(&table);
    sk_buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(A05_a_request_under_way_is_checked_again),
        TALK_TEST(a_change_does_not_disturb_what_is_still_allowed),
        TALK_TEST(A05_a_node_with_old_users_neither_reads_nor_writes),
        TALK_TEST(A05_replicas_refuse_a_leader_with_old_users),
        TALK_TEST(A05_a_revocation_waits_for_what_is_already_ordered),
        TALK_TEST(changes_through_different_nodes_are_all_kept),
        TALK_TEST(A05_a_demoted_admin_cannot_finish_a_change),
        TALK_TEST(the_first_password_closes_every_node),
        TALK_TEST(a_node_that_lost_its_users_is_not_open),
        TALK_TEST(a_system_space_with_older_users_is_repaired),
        TALK_TEST(W07_a_revocation_ends_waits_and_subscriptions),
        TALK_TEST(A01_no_command_reaches_beyond_the_patterns),
        TALK_TEST(A10_guessing_is_slow_and_holds_nobody_up),
        TALK_TEST(an_old_password_that_is_repeated_holds_nobody_up),
        TALK_TEST(hosts_without_a_wrong_password_are_hashed_first),
        TALK_TEST(hashes_from_mosquitto_and_topic_rules_reach_all_nodes),
        TALK_TEST(devices_that_share_a_user_cost_one_hash),
        TALK_TEST(disconnect_ends_what_a_new_password_leaves_open),
        cmocka_unit_test(a_name_inherits_the_end_of_its_certificates),
        cmocka_unit_test(generations_rise_whatever_the_clock_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
