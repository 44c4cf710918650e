// Functions that apply a rule return NULL, or what is wrong with it.
#include "acl/rules.h"

#include <stdio.h>
#include "acl/category.h"
#include "acl/foreign.h"
#include "acl/generation.h"
#include "acl/topics.h"
#include "base/alloc.h"
#include "base/text.h"
#include "resp/number.h"
#include "wire/connectors.h"

// By enum sk_hash_kind. Then rounds:salt:hash.
static const char *const stored_forms[SK_HASH_KINDS] = {"pbkdf2-sha256:", "pbkdf2-sha512:", "sha512:"};

enum { COMMAND_RULE_MAX = 160, SHOWN_MAX = 128 };

static const char syntax_error[] = "Syntax error";
static const char needs_level_6[] = "This needs cluster level 6: see NODE LEVEL RAISE";
static const char one_salt[] = "All passwords of a user have the same salt. Try 'resetpass' first";
static const char unknown_command[] = "Unknown command or category name in ACL";

// ---- Lists of words ----

static bool is(sk_slice rule, const char *word)
{
    return sk_slice_equal_nocase(rule, word);
}

static const char *set_list(sk_buffer *list, const char *text)
{
    sk_buffer_clear(list);
    sk_buffer_append_text(list, text);
    return NULL;
}

static const char *add_word(sk_buffer *list, const char *head, sk_slice rest)
{
    if (list->size + rest.size >= SK_SELECTOR_TEXT_MAX) return "Too many rules of this kind for one selector";
    if (list->size) sk_buffer_append_byte(list, ' ');
    sk_buffer_append_text(list, head);
    sk_buffer_append_slice(list, rest);
    return NULL;
}

// `part` points into the list.
static void cut(sk_buffer *list, const uint8_t *part, size_t size)
{
    size_t at = (size_t)(part - list->data);
    memmove(list->data + at, part + size, list->size - at - size);
    list->size -= size;
}

// ---- Rules of a selector ----

static const char *add_keys(sk_selector *selector, sk_slice rule)
{
    bool read = rule.data[0] == '~', write = read;
    size_t at = read ? 0 : 1;
    for (; at < rule.size && rule.data[at] != '~'; at++) {
        if ((rule.data[at] | 0x20) == 'r') read = true;
        else if ((rule.data[at] | 0x20) == 'w') write = true;
        else return syntax_error;
    }
    if (at == rule.size || (!read && !write)) return syntax_error;
    sk_slice pattern = sk_text_after(rule, at), rest = sk_buffer_slice(&selector->keys); // with its "~"
    if (is(rest, "~*"))
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any "
               "effect. Try 'resetkeys' to start with an empty list of patterns";
    const char *head = read && write ? "" : read ? "%R" : "%W";
    for (sk_slice word; sk_text_next_word(&rest, &word);) {
        if (sk_slice_equal(word, pattern)) return NULL;
        if (word.data[0] != '%' || word.size < 2 || !sk_slice_equal(sk_text_after(word, 2), pattern)) continue;
        if (*head && head[1] == word.data[1]) return NULL;
        if (is(pattern, "~*")) return set_list(&selector->keys, "~*");
        cut(&selector->keys, word.data, 2);
        return NULL;
    }
    return !*head && is(pattern, "~*") ? set_list(&selector->keys, "~*") : add_word(&selector->keys, head, pattern);
}

static const char *add_channels(sk_selector *selector, sk_slice rule)
{
    sk_slice rest = sk_buffer_slice(&selector->channels);
    if (is(rest, "&*"))
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any "
               "effect. Try 'resetchannels' to start with an empty list of channels";
    for (sk_slice word; sk_text_next_word(&rest, &word);) {
        if (sk_slice_equal(word, rule)) return NULL;
    }
    return add_word(&selector->channels, "", rule);
}

static bool is_container(sk_user_edit *edit, sk_slice name)
{
    char help[COMMAND_RULE_MAX + 8];
    snprintf(help, sizeof help, "%.*s|help", (int)name.size, (const char *)name.data);
    return edit->is_command(edit, sk_slice_text(help));
}

// A category, a command, a subcommand or, in a rule that allows, a command with its first argument.
static const char *check_name(sk_user_edit *edit, sk_slice name, bool allows)
{
    if (sk_acl_is_foreign(name)) return NULL;
    if (name.data[0] == '@') return sk_category_bit(sk_text_after(name, 1)) ? NULL : unknown_command;
    if (edit->is_command(edit, name)) return NULL;
    const uint8_t *bar = memrchr(name.data, '|', name.size);
    sk_slice command = sk_slice_make(name.data, bar ? (size_t)(bar - name.data) : 0);
    if (!allows || !edit->is_command(edit, command) || is_container(edit, command)) return unknown_command;
    if (memchr(command.data, '|', command.size)) return "Allowing first-arg of a subcommand is not supported";
    return command.size + 1 < name.size ? NULL : syntax_error;
}

// Drops the earlier rules that this one overrides by name.
static const char *add_commands(sk_user_edit *edit, sk_selector *selector, sk_slice rule)
{
    uint8_t lower[COMMAND_RULE_MAX];
    if (rule.size < 2 || rule.size > sizeof lower) return unknown_command;
    for (size_t i = 0; i < rule.size; i++)
        lower[i] = rule.data[i] >= 'A' && rule.data[i] <= 'Z' ? rule.data[i] | 0x20 : rule.data[i];
    sk_slice name = sk_slice_make(lower + 1, rule.size - 1);
    const char *wrong = check_name(edit, name, lower[0] == '+');
    if (wrong) return wrong;
    sk_buffer before = selector->commands;
    selector->commands = (sk_buffer){0};
    for (sk_slice rest = sk_buffer_slice(&before), word; !wrong && sk_text_next_word(&rest, &word);) {
        sk_slice other = sk_text_after(word, 1);
        if (!sk_text_begins(other, name) || (other.size > name.size && other.data[name.size] != '|'))
            wrong = add_word(&selector->commands, "", word);
    }
    sk_buffer_deinit(&before);
    return wrong ? wrong : add_word(&selector->commands, "", sk_slice_make(lower, rule.size));
}

static const char *set_spaces(sk_selector *selector, sk_slice numbers)
{
    if (!numbers.size || numbers.data[numbers.size - 1] == ',') return syntax_error;
    for (sk_slice rest = numbers, part; sk_text_next(&rest, ',', &part);) {
        int64_t number;
        if (!sk_number_parse(part, &number)) return syntax_error;
        if (number < 0 || number > INT32_MAX) return "The provided database ID is out of range";
    }
    sk_buffer_clear(&selector->spaces);
    return add_word(&selector->spaces, "db=", numbers);
}

static const char *apply_to_selector(sk_user_edit *edit, sk_selector *selector, sk_slice rule)
{
    for (size_t i = 0; i < rule.size; i++) {
        if (rule.data[i] <= ' ') return syntax_error;
    }
    memset(selector->allowed, 0, sizeof selector->allowed);
    if (is(rule, "allkeys") || is(rule, "~*")) return set_list(&selector->keys, "~*");
    if (is(rule, "resetkeys")) return set_list(&selector->keys, "");
    if (is(rule, "allchannels") || is(rule, "&*")) return set_list(&selector->channels, "&*");
    if (is(rule, "resetchannels")) return set_list(&selector->channels, "");
    if (is(rule, "allcommands") || is(rule, "+@all")) return set_list(&selector->commands, "+@all");
    if (is(rule, "nocommands") || is(rule, "-@all")) return set_list(&selector->commands, "-@all");
    if (is(rule, "alldbs")) return set_list(&selector->spaces, "");
    if (is(rule, "resetdbs")) return set_list(&selector->spaces, "resetdbs");
    if (rule.size >= 3 && is(sk_slice_make(rule.data, 3), "db=")) return set_spaces(selector, sk_text_after(rule, 3));
    switch (rule.data[0]) {
    case '~':
    case '%': return add_keys(selector, rule);
    case '&': return add_channels(selector, rule);
    case '+':
    case '-': return add_commands(edit, selector, rule);
    default: return syntax_error;
    }
}

static const char *add_selector(sk_user_edit *edit, sk_user *user, sk_slice rules)
{
    if (user->selector_count == SK_USER_SELECTORS_MAX) return "A user has at most 32 selectors";
    if (rules.size > 4 * SK_SELECTOR_TEXT_MAX + SHOWN_MAX) return "The selector is too long";
    sk_selector *selector = sk_user_add_selector(user);
    const char *wrong = NULL;
    // Printed and read again, a rule that ends in ")" would close its selector and give the rest to the root.
    for (sk_slice rule; !wrong && sk_text_next_word(&rules, &rule);)
        wrong = rule.data[rule.size - 1] == ')' ? syntax_error : apply_to_selector(edit, selector, rule);
    return wrong;
}

// ---- Passwords ----

static bool is_password_rule(sk_slice rule)
{
    return rule.size && rule.data[0] && strchr("><#!", rule.data[0]);
}

// A password that is set again keeps its hash, or a restore would take it for one that has ended.
static sk_salt first_salt(const sk_user_edit *edit, const sk_user *user)
{
    if (user->salt.kind == SK_HASH_OWN && user->salt.rounds == edit->salt.rounds) return user->salt;
    uint8_t input[SK_SALT_SIZE + sizeof user->name], mixed[SK_SHA256_SIZE];
    memcpy(input, edit->salt.bytes, SK_SALT_SIZE);
    memcpy(input + SK_SALT_SIZE, user->name, sizeof user->name);
    sk_sha256(sk_slice_make(input, sizeof input), mixed);
    sk_salt salt = {.rounds = edit->salt.rounds};
    memcpy(salt.bytes, mixed, SK_SALT_SIZE);
    return salt;
}

static const char *take_salt(sk_user *user, const sk_salt *salt)
{
    if (user->password_count && memcmp(salt, &user->salt, sizeof *salt) != 0) return one_salt;
    user->salt = *salt;
    return NULL;
}

static const char *read_stored(sk_user *user, unsigned kind, sk_slice text, sk_password_hash *out)
{
    sk_slice rounds_text, salt_text;
    int64_t rounds;
    sk_salt salt = {.kind = (uint16_t)kind};
    if (!sk_text_next(&text, ':', &rounds_text) || !sk_text_next(&text, ':', &salt_text) ||
        !sk_number_parse(rounds_text, &rounds) || rounds < 1 || rounds > SK_ROUNDS_MAX || !salt_text.size ||
        salt_text.size > 2 * SK_SALT_SIZE_MAX)
        return syntax_error;
    salt.rounds = (uint32_t)rounds;
    if (kind != SK_HASH_OWN) salt.size = (uint16_t)(salt_text.size / 2);
    if (!sk_text_read_hex(salt_text, salt.bytes, sk_salt_size(&salt)) ||
        !sk_text_read_hex(text, out->bytes, SK_SHA256_SIZE))
        return syntax_error;
    return take_salt(user, &salt);
}

static const char *hash_of(sk_user_edit *edit, sk_user *user, sk_slice rule, sk_password_hash *out)
{
    sk_slice text = sk_text_after(rule, 1);
    bool plain = rule.data[0] == '>' || rule.data[0] == '<';
    for (unsigned kind = 0; !plain && kind < SK_HASH_KINDS; kind++) {
        sk_slice form = sk_slice_text(stored_forms[kind]);
        if (sk_text_begins(text, form)) return read_stored(user, kind, sk_text_after(text, form.size), out);
    }
    sk_salt salt;
    if (!plain && sk_password_read_mosquitto(text, &salt, out)) return take_salt(user, &salt);
    sk_password_hash digest;
    if (plain) sk_sha256(text, digest.bytes);
    else if (!sk_text_read_hex(text, digest.bytes, SK_SHA256_SIZE))
        return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
    if (user->password_count && user->salt.kind != SK_HASH_OWN) return one_salt;
    if (!user->password_count) user->salt = first_salt(edit, user);
    *out = edit->derive(edit, &user->salt, &digest);
    return NULL;
}

static const char *apply_password(sk_user_edit *edit, sk_user *user, sk_slice rule)
{
    sk_password_hash hash;
    const char *wrong = hash_of(edit, user, rule, &hash);
    if (wrong) return wrong;
    size_t at = 0;
    while (at < user->password_count && !sk_password_hash_equal(&hash, &user->passwords[at])) at++;
    if (rule.data[0] == '<' || rule.data[0] == '!') {
        if (at == user->password_count) return "The password you are trying to remove from the user does not exist";
        user->passwords[at] = user->passwords[--user->password_count];
        return NULL;
    }
    if (at == SK_USER_PASSWORDS_MAX) return "A user has at most 8 passwords";
    if (at == user->password_count) user->passwords[user->password_count++] = hash;
    user->nopass = false;
    return NULL;
}

// ---- Rules of a user ----

static const char *apply(sk_user_edit *edit, sk_user *user, sk_slice rule)
{
    if (!rule.size || is(rule, "sanitize-payload") || is(rule, "skip-sanitize-payload")) return NULL; // always checked
    if (is_password_rule(rule)) return apply_password(edit, user, rule);
    if (sk_topics_is_rule(rule)) return sk_topics_apply(user, rule);
    if (rule.data[0] == '(') return add_selector(edit, user, sk_slice_make(rule.data + 1, rule.size - 2));
    if (is(rule, "on") || is(rule, "off")) {
        user->on = is(rule, "on");
    } else if (is(rule, "nopass") || is(rule, "resetpass")) {
        user->nopass = is(rule, "nopass");
        user->password_count = 0;
    } else if (is(rule, "disconnect")) {
        if (!edit->now_ms) return needs_level_6;
        user->disconnected = edit->table->version;
    } else if (is(rule, "resetcerts")) {
        if (!edit->now_ms) return needs_level_6;
        sk_generation_end(&user->revoked_ms, edit->now_ms);
    } else if (is(rule, "clearselectors")) {
        sk_user_keep_selectors(user, 1);
    } else if (is(rule, "reset")) {
        sk_user_reset(user);
    } else {
        return apply_to_selector(edit, user->selectors, rule);
    }
    return NULL;
}

static bool fail(sk_user_edit *edit, const char *why)
{
    snprintf(edit->problem, sizeof edit->problem, "%s", why);
    return false;
}

// How much of a rule an error may repeat: nothing that could be a password.
static int shown_size(sk_slice rule)
{
    size_t size = 0;
    while (size < rule.size && size < SHOWN_MAX && !is_password_rule(sk_text_after(rule, size++))) continue;
    return (int)size;
}

// A selector may be spread over several arguments. Moves *at past it. False: it is not closed.
static bool join_selector(size_t count, const sk_slice *rules, size_t *at, sk_buffer *out)
{
    sk_buffer_clear(out);
    while (*at < count) {
        sk_buffer_append_slice(out, rules[(*at)++]);
        if (out->data[out->size - 1] == ')') return true;
        sk_buffer_append_byte(out, ' ');
    }
    return false;
}

bool sk_rules_apply(sk_user_edit *edit, sk_slice name, size_t count, const sk_slice *rules)
{
    if (sk_user_name_refused(name)) return fail(edit, sk_user_name_refused(name));
    sk_user *user = sk_user_by_name(edit->table, name);
    if (!user) user = sk_user_add(edit->table, name);
    if (!user) return fail(edit, "There are at most 1024 users");
    user->changed = edit->table->version;
    user->unrestricted = false;
    sk_buffer joined = {0};
    *edit->problem = '\0';
    for (size_t at = 0; at < count && !*edit->problem;) {
        sk_slice rule = rules[at];
        if (!rule.size || rule.data[0] != '(') {
            at++;
        } else if (join_selector(count, rules, &at, &joined)) {
            rule = sk_buffer_slice(&joined);
        } else {
            snprintf(edit->problem, sizeof edit->problem, "Unmatched parenthesis in acl selector starting at '%.*s'.",
                     shown_size(rule), (const char *)rule.data);
            break;
        }
        const char *wrong = apply(edit, user, rule);
        if (wrong)
            snprintf(edit->problem, sizeof edit->problem, "Error in ACL SETUSER modifier '%.*s': %s", shown_size(rule),
                     (const char *)rule.data, wrong);
    }
    sk_buffer_deinit(&joined);
    return !*edit->problem;
}

// ---- Files ----

static bool load_line(sk_user_edit *edit, sk_slice line)
{
    sk_slice first, name;
    if (!sk_text_next_field(&line, &first) || first.data[0] == '#') return true;
    if (!is(first, "user") || !sk_text_next_field(&line, &name))
        return fail(edit, "should start with user keyword followed by the username");
    sk_user *user = sk_user_by_name(edit->table, name);
    if (user && user->changed == edit->table->version) return fail(edit, "Duplicate user found");
    if (user) sk_user_reset(user);
    sk_slice *rules = sk_alloc((line.size / 2 + 2) * sizeof *rules);
    size_t count = 0;
    while (sk_text_next_field(&line, &rules[count]) && !is(rules[count], "#")) count++; // alone, # begins a comment
    bool good = sk_rules_apply(edit, name, count, rules);
    sk_free(rules);
    return good;
}

bool sk_rules_load(sk_user_edit *edit, sk_slice text)
{
    sk_slice line;
    for (size_t number = 0; sk_text_next_line(&text, &line, &number);) {
        if (load_line(edit, line)) continue;
        char problem[SK_RULE_PROBLEM_SIZE];
        snprintf(problem, sizeof problem, "aclfile, line %zu: %.360s", number, edit->problem);
        return fail(edit, problem);
    }
    sk_user_table *table = edit->table;
    for (size_t i = table->count - 1; i > 0; i--) {
        sk_user *user = &table->users[i];
        bool is_connector = sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER));
        if (user->changed != table->version && !is_connector) sk_user_remove(table, user, edit->now_ms);
    }
    return true;
}

// ---- Printing ----

void sk_rules_print_password(const sk_user *user, size_t index, sk_buffer *out)
{
    sk_buffer_printf(out, "%s%u:", stored_forms[user->salt.kind], user->salt.rounds);
    sk_text_append_hex(out, user->salt.bytes, sk_salt_size(&user->salt));
    sk_buffer_append_byte(out, ':');
    sk_text_append_hex(out, user->passwords[index].bytes, SK_SHA256_SIZE);
}

static void print_list(const sk_buffer *list, sk_buffer *out)
{
    sk_buffer_append_slice(out, sk_buffer_slice(list));
    if (list->size) sk_buffer_append_byte(out, ' ');
}

void sk_rules_print(const sk_user *user, sk_buffer *out)
{
    sk_buffer_printf(out, "user %s %s%s sanitize-payload", user->name, user->on ? "on" : "off",
                     user->nopass ? " nopass" : "");
    for (size_t i = 0; i < user->password_count; i++) {
        sk_buffer_append_text(out, " #");
        sk_rules_print_password(user, i, out);
    }
    for (size_t i = 0; i < user->selector_count; i++) {
        const sk_selector *selector = &user->selectors[i];
        sk_buffer_append_text(out, i ? " (" : " ");
        print_list(&selector->keys, out);
        if (!is(sk_buffer_slice(&selector->channels), "&*")) sk_buffer_append_text(out, "resetchannels ");
        print_list(&selector->channels, out);
        print_list(&selector->spaces, out);
        sk_buffer_append_slice(out, sk_buffer_slice(&selector->commands));
        if (i) sk_buffer_append_byte(out, ')');
    }
    if (user->topics.size) sk_buffer_append_byte(out, ' ');
    sk_buffer_append_slice(out, sk_buffer_slice(&user->topics));
}
