// The passwords that a table of users remembers: which it keeps when it is full, and that they cost no user its room.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "acl/ended.h"
#include "acl/rules.h"

static sk_password_hash derive(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest)
{
    return sk_password_derive(salt, digest);
}

// Through the table's bytes, as a node does it.
static void set_password(sk_user_table *table, const char *name, const char *rule)
{
    sk_buffer before = {0}, after = {0};
    sk_user_table_write(table, &before);
    sk_user_edit edit = {.table = table, .salt.rounds = 2, .derive = derive};
    sk_slice rules[] = {sk_slice_text("resetpass"), sk_slice_text(rule)};
    assert_true(sk_rules_apply(&edit, sk_slice_text(name), 2, rules));
    sk_ended_note(table, sk_buffer_slice(&before));
    sk_user_table_write(table, &after);
    assert_int_equal(sk_user_table_read(table, sk_buffer_slice(&after)), 0);
    sk_buffer_deinit(&before);
    sk_buffer_deinit(&after);
}

static enum sk_password_age age(const sk_user_table *table, const char *name, const char *rule)
{
    return sk_password_age(table, name, sk_slice_text(rule));
}

static void a_password_that_changes_often_pushes_out_no_other(void **state)
{
    sk_user_table table;
    sk_user_table_init(&table);
    set_password(&table, "anna", ">first");
    set_password(&table, "anna", ">second");
    char rule[16];
    for (int i = 0; i <= 2 * SK_ENDED_MAX; i++) {
        snprintf(rule, sizeof rule, ">%d", i);
        set_password(&table, "robot", rule);
    }
    assert_int_equal(age(&table, "anna", ">first"), SK_PASSWORD_ENDED);
    assert_int_equal(age(&table, "anna", ">second"), SK_PASSWORD_CURRENT);
    assert_int_equal(age(&table, "anna", ">0"), SK_PASSWORD_NEW);
    assert_int_equal(age(&table, "anna", "+get"), SK_PASSWORD_NONE);
    assert_int_equal(age(&table, "robot", ">0"), SK_PASSWORD_ENDED);
    assert_int_equal(age(&table, "robot", ">2047"), SK_PASSWORD_ENDED);
    sk_user_table_deinit(&table);
}

static void the_oldest_give_way(void **state)
{
    sk_user_table table;
    sk_user_table_init(&table);
    char name[16];
    for (int i = 0; i < SK_ENDED_MAX / 8 + 1; i++) {
        snprintf(name, sizeof name, "user%d", i);
        for (char rule[] = ">0"; rule[1] <= '8'; rule[1]++) set_password(&table, name, rule);
    }
    assert_int_equal(table.ended.size, SK_ENDED_MAX * SK_ENDED_SIZE);
    assert_int_equal(age(&table, "user0", ">7"), SK_PASSWORD_NEW);
    assert_int_equal(age(&table, "user1", ">0"), SK_PASSWORD_ENDED);

    for (int i = 0; i < 230 * 1024; i++) sk_buffer_append_byte(&table.users[1].topics, 'x');
    set_password(&table, name, ">latest");
    assert_int_equal(age(&table, "user1", ">1"), SK_PASSWORD_NEW);
    assert_int_equal(age(&table, name, ">8"), SK_PASSWORD_ENDED);
    sk_user_table_deinit(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_password_that_changes_often_pushes_out_no_other),
        cmocka_unit_test(the_oldest_give_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
