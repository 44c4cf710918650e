// ACL files and encoded tables of users. What is accepted must come back the same from its text and from its encoding.
#include "acl/check.h"
#include "acl/rules.h"
#include "base/assert.h"
#include "test/support/fuzz.h"

static bool is_command(sk_user_edit *edit, sk_slice name)
{
    return sk_command_find(name) != NULL;
}

static sk_password_hash derive(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest)
{
    return *digest;
}

static bool load(sk_user_table *table, sk_slice text)
{
    table->version++;
    return sk_rules_load(
        &(sk_user_edit){.table = table, .salt.rounds = 1, .now_ms = 1, .is_command = is_command, .derive = derive},
        text);
}

static void print_and_check(const sk_user_table *table, sk_buffer *out)
{
    sk_slice argv[] = {sk_slice_text("sort"), sk_slice_text("a:1"), sk_slice_text("by"), sk_slice_text("*")};
    sk_request request = {sk_command_find(argv[0]), 4, argv};
    for (const sk_user *user = table->users; user < table->users + table->count; user++) {
        sk_rules_print(user, out);
        sk_buffer_printf(out, "\n# %d %d\n", sk_acl_check(user, &(sk_key_scope){.number = 2}, &request).what,
                         sk_acl_allows_channel(user, argv[1], false));
    }
}

static void expect_text(const sk_user_table *table, const sk_buffer *text)
{
    sk_buffer again = {0};
    print_and_check(table, &again);
    SK_ASSERT(sk_slice_equal(sk_buffer_slice(&again), sk_buffer_slice(text)));
    sk_buffer_deinit(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_user_table table;
    sk_buffer text = {0}, bytes = {0};
    sk_user_table_init(&table);
    if (size > 2 && size < SK_SELECTOR_TEXT_MAX / 2 && load(&table, sk_slice_make(data + 2, size - 2))) {
        print_and_check(&table, &text);
        sk_user_table_write(&table, &bytes);
        SK_ASSERT(!sk_user_table_read(&table, sk_buffer_slice(&bytes)));
        expect_text(&table, &text);
        SK_ASSERT(load(&table, sk_buffer_slice(&text)));
        expect_text(&table, &text);
        bytes.data[data[0] % bytes.size] = data[1];
        if (!sk_user_table_read(&table, sk_buffer_slice(&bytes))) print_and_check(&table, &text);
    }
    sk_user_table_deinit(&table);
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&bytes);
    return 0;
}
