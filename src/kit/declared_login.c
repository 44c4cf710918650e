#include "kit/declared_login.h"

#include "base/level.h"
#include "kit/optional.h"

static bool is_any_command(sk_user_edit *edit, sk_slice name)
{
    (void)edit, (void)name;
    return true;
}

static sk_password_hash derive(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest)
{
    (void)edit;
    return sk_password_derive(salt, digest);
}

sk_user_edit sk_declared_edit(sk_user_table *table)
{
    table->version = 1;
    return (sk_user_edit){.table = table, .salt.rounds = 1, .is_command = is_any_command, .derive = derive};
}

void sk_declared_read_users(sk_server *server, sk_user_table *table)
{
    sk_user_edit edit = sk_declared_edit(table);
    sk_buffer text = {0};
    sk_server_send(server, "ACL LIST");
    const sk_resp_value *list = sk_server_needed_reply(server);
    for (size_t i = 0; i < list->count; i++) {
        sk_buffer_append_slice(&text, list->items[i].text);
        sk_buffer_append_byte(&text, '\n');
    }
    bool good = server->code || sk_rules_load(&edit, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    if (!server->code && sk_server_has_level(server, SK_LEVEL_6)) {
        sk_server_send(server, "ACL ENDED");
        const sk_resp_value *ended = sk_server_optional_reply(server);
        if (ended && ended->text.size % SK_ENDED_SIZE) good = false;
        else if (ended && !server->code) sk_buffer_set(&table->ended, ended->text);
    }
    if (!good) sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("this program cannot read the cluster's users"));
}

static void add_present_passwords(const sk_user *user, sk_word_list *out)
{
    sk_buffer text = {0};
    if (user->nopass) sk_words_add(out, "nopass");
    for (size_t i = 0; i < user->password_count; i++, sk_buffer_clear(&text)) {
        sk_rules_print_password(user, i, &text);
        sk_words_add_joined(out, "#", sk_buffer_slice(&text));
    }
    sk_buffer_deinit(&text);
}

sk_declared_login sk_declared_amend(const sk_user_table *table, const char *name, const sk_word_list *rules,
                                    bool revives, sk_word_list *out)
{
    const sk_user *user = sk_user_by_name(table, sk_slice_text(name));
    sk_declared_login found = {0};
    bool gives_password = false;
    for (size_t i = 0; i < rules->count; i++) {
        const char *rule = rules->list[i];
        enum sk_password_age age = sk_password_age(table, name, sk_slice_text(rule));
        if (age == SK_PASSWORD_ENDED && !revives) {
            found.has_ended = true;
            continue;
        }
        gives_password |= age != SK_PASSWORD_NONE;
        found.replaces_password |= user && age != SK_PASSWORD_NONE && age != SK_PASSWORD_CURRENT;
        sk_words_add(out, rule);
    }
    if (user && found.has_ended && !gives_password) add_present_passwords(user, out);
    return found;
}
