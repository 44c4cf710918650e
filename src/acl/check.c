#include "acl/check.h"

#include "acl/category.h"
#include "base/assert.h"
#include "base/glob.h"
#include "base/words.h"
#include "redis/part.h"
#include "redis/keyspace/feed.h"
#include "resp/number.h"
#include "redis/table.h"

enum { SHOWN_MAX = 256 };

static const sk_part_rights sk_no_rights;
#define PART(name, has_state, bytes, rights, ...) extern const sk_part_rights rights;
#include "redis/parts.def"
#define PART(name, has_state, bytes, rights, ...) &rights,
static const sk_part_rights *const parts[] = {
    &sk_no_rights,
#include "redis/parts.def"
};

static const sk_denial allowed = {0};

const sk_part_rights *sk_rights_of(const sk_command *command)
{
    return parts[sk_command_part(command)];
}

static bool is_named(const sk_request *request, const char *name)
{
    return !strcmp(request->command->name, name);
}

static sk_denial deny_command(enum sk_denied what, const sk_request *request)
{
    return (sk_denial){.what = what, .object = sk_slice_text(request->command->name)};
}

sk_denial sk_deny_argument(enum sk_denied what, const sk_request *request, size_t at)
{
    return (sk_denial){.what = what, .object = request->argv[at], .at = at};
}

// ---- Commands ----

static bool is_lowered(sk_slice text, sk_slice lower)
{
    if (text.size != lower.size) return false;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if ((byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte) != lower.data[i]) return false;
    }
    return true;
}

static bool is_below(sk_slice name, sk_slice container)
{
    return name.size > container.size && name.data[container.size] == '|' && sk_text_begins(name, container);
}

// `first`: the first argument, for rules such as +select|0; NULL: ignore those.
static bool rules_allow(const sk_selector *selector, const sk_command *row, const sk_slice *first)
{
    sk_slice name = sk_slice_text(row->name);
    uint32_t categories = sk_categories_of(row);
    bool allows = false;
    for (sk_slice rest = sk_buffer_slice(&selector->commands), word; sk_text_next_word(&rest, &word);) {
        sk_slice target = sk_text_after(word, 1);
        bool matches;
        if (target.size && target.data[0] == '@')
            matches = sk_slice_equal_nocase(target, "@all") || (categories & sk_category_bit(sk_text_after(target, 1)));
        else if (is_below(target, name)) matches = first && is_lowered(*first, sk_text_after(target, name.size + 1));
        else matches = sk_slice_equal(name, target) || is_below(name, target);
        if (matches) allows = word.data[0] == '+';
    }
    return allows;
}

static bool allows_command(sk_selector *selector, const sk_request *request)
{
    const sk_command *row = request->command;
    if (!(row->flags & SK_COMMAND_NODE)) {
        size_t count, index = (size_t)(row - sk_command_rows(&count));
        SK_ASSERT(index < SK_SELECTOR_ROWS_MAX);
        uint8_t *byte = &selector->allowed[index / 8], bit = (uint8_t)(1 << index % 8);
        if (!(*byte & bit) && rules_allow(selector, row, NULL)) *byte |= bit;
        if (*byte & bit) return true;
    }
    return rules_allow(selector, row, request->argc > 1 ? &request->argv[1] : NULL);
}

// ---- Spaces ----

static bool allows_space(const sk_selector *selector, const sk_key_scope *scope, int64_t number)
{
    sk_slice rest = sk_buffer_slice(&selector->spaces), part;
    if (!sk_text_next(&rest, '=', &part)) return true;
    for (int64_t listed; sk_text_next(&rest, ',', &part);) {
        if (sk_number_parse(part, &listed) && (listed == number || (scope->one_is_zero && listed <= 1 && number <= 1)))
            return true;
    }
    return false;
}

// For a request without keys. SELECT 0 is always allowed, because the routed view leads to all spaces.
static bool allows_keyless(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request)
{
    int64_t number;
    if (is_named(request, "select"))
        return !sk_number_parse(request->argv[1], &number) || number < 1 || allows_space(selector, scope, number);
    if (is_named(request, "flushall")) return !selector->spaces.size;
    return (request->command->flags & (SK_COMMAND_NODE | SK_COMMAND_PUBLISH)) ||
           allows_space(selector, scope, scope->number);
}

// ---- Keys ----

// The next pattern of the list that grants all of `needs`.
static bool next_pattern(sk_slice *list, int needs, sk_slice *pattern)
{
    for (sk_slice word; sk_text_next_word(list, &word);) {
        bool partial = word.data[0] == '%' && word.size >= 3;
        *pattern = sk_text_after(word, partial ? 3 : 1);
        if (!partial || !(needs & (word.data[1] == 'R' ? SK_NEED_WRITE : SK_NEED_READ))) return true;
    }
    return false;
}

// Is the pattern a literal text and a star, and so matches whatever begins with `prefix` and then `more`?
static bool covers(sk_slice pattern, sk_slice prefix, sk_slice more)
{
    if (!pattern.size || pattern.data[--pattern.size] != '*' || pattern.size > prefix.size + more.size) return false;
    for (size_t i = 0; i < pattern.size; i++) {
        uint8_t byte = pattern.data[i];
        if (byte != (i < prefix.size ? prefix.data[i] : more.data[i - prefix.size])) return false;
        if (byte == '*' || byte == '?' || byte == '[' || byte == '\\') return false;
    }
    return true;
}

bool sk_selector_allows_below(const sk_selector *selector, int needs, sk_slice prefix, sk_slice more)
{
    for (sk_slice list = sk_buffer_slice(&selector->keys), pattern; next_pattern(&list, needs, &pattern);) {
        if (covers(pattern, prefix, more)) return true;
    }
    return false;
}

static bool allows_key_by(const sk_selector *selector, int needs, sk_slice prefix, sk_slice key,
                          sk_pattern_filter *counts)
{
    if (sk_selector_allows_below(selector, needs, prefix, key)) return true;
    sk_buffer whole = {0};
    if (prefix.size) {
        sk_buffer_append_slice(&whole, prefix);
        sk_buffer_append_slice(&whole, key);
        key = sk_buffer_slice(&whole);
    }
    bool found = false;
    for (sk_slice list = sk_buffer_slice(&selector->keys), pattern; !found && next_pattern(&list, needs, &pattern);)
        found = (!counts || counts(pattern)) && sk_glob_match(pattern, key, false);
    sk_buffer_deinit(&whole);
    return found;
}

static bool allows_key(const sk_selector *selector, int needs, sk_slice prefix, sk_slice key)
{
    return allows_key_by(selector, needs, prefix, key, NULL);
}

// Without ACCESS or a change, as for EXISTS, either right will do.
static int needs_of(const sk_request *request, const sk_key *key)
{
    uint8_t use = sk_command_key_use(request->command, request->argc, request->argv, key);
    // Redis's key flags overlook that these return entries.
    if (request->command->run == sk_run_xclaim || request->command->run == sk_run_xautoclaim) use |= SK_KEY_ACCESS;
    return (use & SK_KEY_ACCESS ? SK_NEED_READ : 0) | ((use & SK_KEY_HOW) != SK_KEY_LOOK ? SK_NEED_WRITE : 0);
}

// The keys that BY and GET lead to depend on the data, so the whole space must be readable.
static sk_denial check_sort(const sk_selector *selector, sk_slice prefix, const sk_request *request)
{
    for (size_t at = 2; at + 1 < request->argc; at++) {
        sk_slice option = request->argv[at], pattern = request->argv[at + 1];
        if (!sk_slice_equal_nocase(option, "by") && !sk_slice_equal_nocase(option, "get")) continue;
        if (!pattern.size || !memchr(pattern.data, '*', pattern.size)) continue;
        if (!sk_selector_allows_below(selector, SK_NEED_READ, prefix, (sk_slice){0}))
            return sk_deny_argument(SK_DENIED_SORT, request, at);
    }
    return allowed;
}

sk_key_scope sk_scope_of(const sk_key_scope *scope, sk_slice *name)
{
    sk_key_scope home = scope->route ? scope->route(scope->context, *name) : *scope;
    if (scope->route) *name = sk_text_after(*name, home.prefix.size);
    return home;
}

sk_denial sk_selector_check_key(const sk_selector *selector, const sk_key_scope *scope, const sk_request *request,
                                const sk_key *key)
{
    sk_slice name = request->argv[key->at];
    sk_key_scope home = sk_scope_of(scope, &name);
    if (!allows_space(selector, scope, home.number)) return sk_deny_argument(SK_DENIED_SPACE, request, key->at);
    bool allows;
    if (sk_feed_is_name(name) && is_named(request, "xread")) { // it shows the values of all keys that it selects
        sk_text_next(&name, ':', &(sk_slice){0});
        allows = sk_selector_allows_below(selector, SK_NEED_READ, home.prefix, name);
    } else if (request->command->flags & SK_COMMAND_LISTS) {
        allows = sk_selector_allows_below(selector, needs_of(request, key), home.prefix, name);
    } else {
        allows = allows_key(selector, needs_of(request, key), home.prefix, name);
    }
    if (!allows) return sk_deny_argument(SK_DENIED_KEY, request, key->at);
    return request->command->run == sk_run_sort ? check_sort(selector, home.prefix, request) : allowed;
}

// ---- Channels ----

// A pattern must be in the list as it is.
bool sk_selector_allows_channel(const sk_selector *selector, sk_slice name, bool is_pattern)
{
    for (sk_slice rest = sk_buffer_slice(&selector->channels), word; sk_text_next_word(&rest, &word);) {
        sk_slice listed = sk_text_after(word, 1);
        if (sk_slice_equal_nocase(listed, "*")) return true;
        if (is_pattern ? sk_slice_equal(listed, name) : sk_glob_match(listed, name, false)) return true;
    }
    return false;
}

bool sk_selector_allows_channels(const sk_selector *selector, sk_slice prefix)
{
    for (sk_slice rest = sk_buffer_slice(&selector->channels), word; sk_text_next_word(&rest, &word);) {
        if (covers(sk_text_after(word, 1), prefix, (sk_slice){0})) return true;
    }
    return false;
}

static sk_denial check_channels(const sk_selector *selector, const sk_request *request)
{
    bool patterns = is_named(request, "psubscribe");
    size_t end = request->command->flags & SK_COMMAND_PUBLISH ? 2 : 0;
    if (patterns || is_named(request, "subscribe") || is_named(request, "ssubscribe")) end = request->argc;
    for (size_t at = 1; at < end; at++) {
        if (!sk_selector_allows_channel(selector, request->argv[at], patterns))
            return sk_deny_argument(SK_DENIED_CHANNEL, request, at);
    }
    return allowed;
}

bool sk_acl_allows_channel(const sk_user *user, sk_slice name, bool is_pattern)
{
    for (size_t i = 0; user && i < user->selector_count; i++) {
        if (sk_selector_allows_channel(&user->selectors[i], name, is_pattern)) return true;
    }
    return false;
}

// ---- A request ----

static sk_denial check_command(sk_selector *selector, const sk_key_scope *scope, const sk_request *request)
{
    if (!allows_command(selector, request)) return deny_command(SK_DENIED_COMMAND, request);
    bool has_keys = false;
    for (sk_key key = {0}; sk_request_next_key(request, &key); has_keys = true) {
        sk_denial denial = sk_selector_check_key(selector, scope, request, &key);
        if (denial.what) return denial;
    }
    const sk_part_rights *part = sk_rights_of(request->command);
    sk_denial own = part->of_selector ? part->of_selector(selector, scope, request) : allowed;
    if (own.what) return own;
    bool finds = request->command->flags & SK_COMMAND_FINDS;
    if (has_keys || (finds && scope->checks_found)) return allowed;
    if ((request->command->flags & (SK_COMMAND_FINDS | SK_COMMAND_LISTS)) &&
        !sk_selector_allows_below(selector, finds ? SK_NEED_READ : 0, scope->prefix, (sk_slice){0}))
        return (sk_denial){.what = SK_DENIED_KEY, .object = sk_slice_text("*")};
    if (!allows_keyless(selector, scope, request)) return deny_command(SK_DENIED_SPACE, request);
    return check_channels(selector, request);
}

// IFTOKEN, and then the command that it wraps, which runs in the lock's space.
static sk_denial check_fenced(sk_selector *selector, const sk_key_scope *scope, const sk_request *request)
{
    sk_denial denial = check_command(selector, scope, &(sk_request){request->command, SK_FENCED_AT, request->argv});
    sk_buffer ignored = {0};
    sk_request inner = {.argc = request->argc - SK_FENCED_AT, .argv = request->argv + SK_FENCED_AT};
    inner.command = sk_command_fenced(request->argc, request->argv, &(sk_reply){.out = &ignored, .resp = 2});
    sk_buffer_deinit(&ignored);
    return denial.what || !inner.command ? denial : check_command(selector, scope, &inner);
}

sk_denial sk_acl_check(const sk_user *user, const sk_key_scope *scope, const sk_request *request)
{
    const sk_part_rights *part = sk_rights_of(request->command);
    sk_denial own = user && part->of_user ? part->of_user(user, request) : allowed;
    if (own.what) return own;
    if ((user && user->unrestricted) || (request->command->flags & SK_COMMAND_NO_AUTH)) return allowed;
    sk_denial closest = deny_command(SK_DENIED_LOGIN, request);
    bool fenced = request->command->run == sk_run_iftoken && request->argc > SK_FENCED_AT;
    for (size_t i = 0; user && i < user->selector_count; i++) {
        sk_denial denial = (fenced ? check_fenced : check_command)(&user->selectors[i], scope, request);
        bool selected = !denial.what;
        for (size_t at = 0; !denial.what && at < SK_PART_COUNT; at++) {
            if (parts[at]->of_keys) denial = parts[at]->of_keys(user, scope, request);
        }
        if (selected) return denial;
        if (denial.what > closest.what || (denial.what == closest.what && denial.at > closest.at)) closest = denial;
    }
    return closest;
}

bool sk_acl_allows_command(const sk_user *user, const sk_command *command)
{
    for (size_t i = 0; i < user->selector_count; i++) {
        if (allows_command(&user->selectors[i], &(sk_request){.command = command})) return true;
    }
    return false;
}

bool sk_acl_allows_found(const sk_user *user, const sk_key_scope *scope, const sk_command *command, sk_slice key,
                         sk_pattern_filter *counts)
{
    if (user && user->unrestricted) return true;
    for (size_t i = 0; user && i < user->selector_count; i++) {
        sk_selector *selector = &user->selectors[i];
        if (allows_command(selector, &(sk_request){.command = command}) &&
            allows_space(selector, scope, scope->number) &&
            allows_key_by(selector, SK_NEED_READ, scope->prefix, key, counts))
            return true;
    }
    return false;
}

bool sk_acl_reads_all_keys(const sk_user *user, const sk_key_scope *scope)
{
    for (size_t i = 0; user && i < user->selector_count; i++) {
        const sk_selector *selector = &user->selectors[i];
        if (allows_space(selector, scope, scope->number) &&
            sk_selector_allows_below(selector, SK_NEED_READ, scope->prefix, (sk_slice){0}))
            return true;
    }
    return false;
}

bool sk_acl_writes_key(const sk_user *user, const sk_key_scope *scope, sk_slice key)
{
    for (size_t i = 0; user && i < user->selector_count; i++) {
        const sk_selector *selector = &user->selectors[i];
        if (allows_space(selector, scope, scope->number) && allows_key(selector, SK_NEED_WRITE, scope->prefix, key))
            return true;
    }
    return false;
}

// ---- Errors ----

void sk_denial_describe(const sk_denial *denial, const sk_user *user, bool verbose, sk_buffer *out)
{
    int size = (int)(denial->object.size < SHOWN_MAX ? denial->object.size : SHOWN_MAX);
    const char *object = size ? (const char *)denial->object.data : "";
    const char *kind = denial->what == SK_DENIED_KEY ? "key" : "channel";
    switch (denial->what) {
    case SK_DENIED_LOGIN: sk_buffer_append_text(out, "Authentication required."); break;
    case SK_DENIED_COMMAND:
        sk_buffer_printf(out, "User %s has no permissions to run the '%.*s' command", user->name, size, object);
        break;
    case SK_DENIED_SPACE: sk_buffer_append_text(out, "No permissions to access database"); break;
    case SK_DENIED_SORT:
        sk_buffer_printf(out, "%s option of SORT denied due to insufficient ACL permissions.",
                         size == 2 ? "BY" : "GET");
        break;
    default:
        if (verbose)
            sk_buffer_printf(out, "User %s has no permissions to access the '%.*s' %s", user->name, size, object, kind);
        else sk_buffer_printf(out, "No permissions to access a %s", kind);
    }
    if (denial->why) sk_buffer_printf(out, ": %s", denial->why);
}

void sk_denial_reply(const sk_denial *denial, const sk_user *user, const char *head, sk_reply *reply)
{
    sk_buffer text = {0};
    sk_denial_describe(denial, user, false, &text);
    if (!head) head = denial->what == SK_DENIED_LOGIN ? "NOAUTH" : denial->what == SK_DENIED_SORT ? "ERR" : "NOPERM";
    sk_reply_errorf(reply, "%s %.*s", head, (int)text.size, (const char *)text.data);
    sk_buffer_deinit(&text);
}
