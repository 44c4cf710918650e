// The member table and its changes, as the system space applies them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/prng.h"
#include "node/catalogue/member_change.h"

typedef struct table_state {
    sk_member_table table;
    sk_join_tokens tokens;
    char reply[64];
} table_state;

static const sk_member_table founders = {.count = 3, .list = {{.id = 1}, {.id = 2}, {.id = 3}}};

// Changes one byte of the request if there is a `damage`.
static const char *apply(table_state *state, sk_member_change change, sk_prng *damage)
{
    sk_buffer request = {0}, reply = {0};
    sk_member_change_write(&change, &founders, &request);
    if (damage) {
        size_t at = (size_t)sk_prng_below(damage, request.size);
        request.data[at] = (uint8_t)sk_prng_next(damage);
    }
    sk_member_change_apply(&state->table, &state->tokens, sk_buffer_slice(&request), &reply);
    memset(state->reply, 0, sizeof state->reply);
    memcpy(state->reply, reply.data, reply.size < sizeof state->reply ? reply.size : sizeof state->reply - 1);
    sk_buffer_deinit(&request);
    sk_buffer_deinit(&reply);
    return state->reply;
}

#define CHANGE(answer, name, ...) \
    assert_non_null(strstr(apply(&s, (sk_member_change){.verb = SK_CHANGE_##name, __VA_ARGS__}, NULL), answer))
#define MEMBER(id)     sk_member_table_find(&s.table, id)
#define STEP(name, id) CHANGE("+OK", name, .node = id, .since = MEMBER(id)->since)

static void a_token_admits_once_and_expires(void **state)
{
    table_state s = {0};
    CHANGE("+OK", TOKEN, .token = {.hash = {1}, .expires_ms = 100, .uses = 1});
    CHANGE("BADTOKEN", JOIN, .token = {.hash = {2}}, .number = 7);
    CHANGE("BADTOKEN", JOIN, .token = {.hash = {1}}, .number = 7, .now_ms = 100);
    CHANGE("*3\r\n:4\r\n", JOIN, .token = {.hash = {1}}, .number = 7, .now_ms = 99);
    CHANGE("*3\r\n:4\r\n", JOIN, .token = {.hash = {1}}, .number = 7);          // a retry
    CHANGE("+OK", TOKEN, .token = {.hash = {1}, .expires_ms = 100, .uses = 1}); // a retry does not renew it
    CHANGE("BADTOKEN", JOIN, .token = {.hash = {1}}, .number = 8);
    assert_int_equal(s.table.count, 4);
}

static void R18_a_removed_number_is_not_used_again(void **state)
{
    table_state s = {0};
    CHANGE("+OK", TOKEN, .token = {.hash = {1}, .expires_ms = 1, .uses = 1, .node = 2, .replaces = 2});
    CHANGE("+OK", REMOVE, .node = 2);
    STEP(GONE, 2);
    CHANGE("is or was a member", JOIN, .token = {.hash = {1}}, .number = 7);
    CHANGE("+OK", TOKEN, .token = {.hash = {2}, .expires_ms = 200, .uses = 1}, .now_ms = 100);
    CHANGE("*3\r\n:4\r\n", JOIN, .token = {.hash = {2}}, .number = 7);
}

static void R19_concurrent_changes_leave_a_voter(void **state)
{
    table_state s = {0};
    CHANGE("+OK", REMOVE, .node = 1);
    CHANGE("+OK", REST, .node = 2, .number = 2);
    assert_int_equal(MEMBER(2)->state, SK_STATE_ACTIVE);
    CHANGE("+OK", DEMOTE, .node = 2);
    CHANGE("+OK", PROMOTE, .node = 2); // it does not vote yet
    CHANGE("last active voter", REMOVE, .node = 3);
    STEP(READY, 2);
    CHANGE("+OK", REMOVE, .node = 3);
}

static void a_late_step_changes_nothing(void **state)
{
    table_state s = {0};
    CHANGE("+OK", REMOVE, .node = 1);
    uint32_t first = MEMBER(1)->since;
    CHANGE("+OK", PROMOTE, .node = 1);
    CHANGE("+OK", REMOVE, .node = 1);
    CHANGE("+OK", DRAINED, .node = 1, .since = first);
    CHANGE("+OK", GONE, .node = 1, .since = first);
    assert_true(MEMBER(1) && !MEMBER(1)->released);
}

static void the_old_member_leaves_when_its_replacement_votes(void **state)
{
    table_state s = {0};
    CHANGE("+OK", TOKEN, .token = {.expires_ms = 1, .uses = 1, .replaces = 2});
    CHANGE(":4", JOIN, .number = 7);
    assert_int_equal(MEMBER(2)->state, SK_STATE_ACTIVE);
    STEP(READY, 4);
    assert_true(MEMBER(2)->state == SK_STATE_LEAVING && !MEMBER(2)->released);
}

static void a_replaced_member_that_came_back_hands_over(void **state)
{
    for (int back = 0; back < 2; back++) {
        table_state s = {0};
        CHANGE("+OK", TOKEN, .token = {.expires_ms = 1, .uses = 1, .replaces = 2, .release = true});
        CHANGE(":4", JOIN, .number = 7);
        CHANGE("+OK", READY, .node = 4, .since = MEMBER(4)->since, .flag = back);
        assert_int_equal(MEMBER(2)->state, SK_STATE_LEAVING);
        assert_int_equal(MEMBER(2)->released, !back);
    }
}

static void voters_and_members_are_bounded(void **state)
{
    table_state s = {0};
    CHANGE("+OK", TOKEN, .token = {.hash = {1}, .expires_ms = 1, .uses = 16});
    CHANGE("+OK", TOKEN, .token = {.hash = {2}, .expires_ms = 1, .uses = 16, .learner = true});
    for (uint64_t n = 4; n <= 10; n++) CHANGE(n < 10 ? "*3" : "9 voters", JOIN, .token = {.hash = {1}}, .number = n);
    for (uint64_t n = 10; n <= 17; n++) CHANGE(n < 17 ? "*3" : "16 members", JOIN, .token = {.hash = {2}}, .number = n);
}

// A table that could not be read back would stop every node.
static void no_request_makes_an_unreadable_table(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    table_state s = {0};
    sk_buffer bytes = {0};
    for (uint64_t i = 0; i < 20000; i++) {
        if (i % 1000 == 0) s = (table_state){0};
        uint64_t r = sk_prng_next(&prng);
        const sk_member_record *member = &s.table.list[(r >> 8) % (s.table.count + !s.table.count)];
        sk_member_change change = {
            .verb = (enum sk_member_verb)(r % 15),
            .node = member->id,
            .since = member->since,
            .flag = r >> 61 == 0,
            .number = r >> 20 & 63,
            .now_ms = i,
            .token = {.hash = {(uint8_t)(i / 50)}, .expires_ms = i + 99, .uses = 3, .replaces = r >> 30 & 7}};
        apply(&s, change, i % 4 ? NULL : &prng);
        sk_member_table copy;
        sk_buffer_clear(&bytes);
        sk_member_table_write(&s.table, &bytes);
        assert_true(!s.table.version || sk_member_table_decode(&copy, sk_buffer_slice(&bytes)));
        assert_false(sk_member_table_decode(&copy, sk_slice_make(bytes.data, (size_t)(r % bytes.size))));
    }
    sk_buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_admits_once_and_expires),
        cmocka_unit_test(R18_a_removed_number_is_not_used_again),
        cmocka_unit_test(R19_concurrent_changes_leave_a_voter),
        cmocka_unit_test(a_late_step_changes_nothing),
        cmocka_unit_test(the_old_member_leaves_when_its_replacement_votes),
        cmocka_unit_test(voters_and_members_are_bounded),
        cmocka_unit_test(no_request_makes_an_unreadable_table),
        cmocka_unit_test(a_replaced_member_that_came_back_hands_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
