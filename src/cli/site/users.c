#include "cli/site/users.h"

#include "base/words.h"
#include "cli/user/user.h"

static bool is_unchanged_by(sk_user_table *users, const sk_user *user, const sk_word_list *rules)
{
    sk_buffer before = {0}, after = {0};
    sk_slice *words = sk_arena_take(rules->arena, rules->count * sizeof *words);
    for (size_t i = 0; i < rules->count; i++) words[i] = sk_slice_text(rules->list[i]);
    sk_user_edit edit = sk_declared_edit(users);
    if (user->password_count) edit.salt.rounds = user->salt.rounds; // so that it keeps its salt
    sk_rules_print(user, &before);
    if (sk_rules_apply(&edit, sk_slice_text(user->name), rules->count, words)) sk_rules_print(user, &after);
    bool same = sk_slice_equal(sk_buffer_slice(&before), sk_buffer_slice(&after));
    sk_buffer_deinit(&before);
    sk_buffer_deinit(&after);
    return same;
}

sk_site_user sk_site_user_plan(sk_server *server, sk_user_table *users, const sk_arguments *add, bool revives,
                               sk_arena *arena)
{
    sk_site_user out = {.line = {.arena = arena}};
    if (sk_user_add_problem(add)) return out;
    const char *name = add->list[1];
    sk_word_list declared = {.arena = arena}, words = {.arena = arena}, request = {.arena = arena};
    if (sk_cli_value(add, "--password-file")) (void)sk_user_add_password(server, add, &declared);
    sk_words_add_list(&declared, add->list + 2, (size_t)add->count - 2);
    if (server->code) return out;
    sk_words_add(&words, "add");
    sk_words_add(&words, name);
    out.login = sk_declared_amend(users, name, &declared, revives, &words);
    sk_arguments amended = *add;
    amended.list = words.list;
    amended.count = (int)words.count;

    const sk_user *user = sk_user_by_name(users, sk_slice_text(name));
    bool gives_login = sk_user_rules_give_login(&amended);
    bool has_none = sk_cli_value(add, "--no-password") || (user && out.login.has_ended && !gives_login);
    sk_words_add(&out.line, "user");
    sk_words_add_list(&out.line, words.list, words.count);
    sk_words_add_option(&out.line, "--program", sk_cli_value(add, "--program"));
    if (sk_cli_value(add, "--admin")) sk_words_add(&out.line, "--admin");
    if (sk_cli_value(add, "--viewer")) sk_words_add(&out.line, "--viewer");
    if (has_none) sk_words_add(&out.line, "--no-password");

    if (!user || !(has_none || gives_login || user->password_count)) return out; // it gets a new password
    if (has_none || gives_login) sk_words_add(&request, "resetpass");
    sk_user_add_rights(&amended, &request);
    out.is_met = is_unchanged_by(users, user, &request);
    return out;
}

// Whatever restricts a user stands behind these rules, or in place of one.
bool sk_site_user_has_all_rights(const sk_resp_value *users, sk_slice name)
{
    for (size_t i = 0; i < users->count; i++) {
        sk_slice line = users->items[i].text, listed;
        if (!sk_text_take(&line, "user ") || !sk_text_next_word(&line, &listed) || !sk_slice_equal(listed, name))
            continue;
        return sk_text_has_suffix(line, " ~* &* +@all") || sk_text_has_suffix(line, " ~* &* +@all alltopics");
    }
    return false;
}
