// COMMAND: both tables of commands, in the shapes of Redis 7.
#include "server/command/family.h"

#include "acl/category.h"

// A short reply can take a look at every row, so that is charged too: a unit of work for this many rows.
enum { NAMES_OF_UNIT = 32, FILTERED_OF_UNIT = 2 };

static bool is_sub(const sk_command *row)
{
    return strchr(row->name, '|') != NULL;
}

static bool is_sub_of(const sk_command *row, const sk_command *container)
{
    size_t size = strlen(container->name);
    return !strncmp(row->name, container->name, size) && row->name[size] == '|';
}

static size_t top_count(const sk_command_table *table)
{
    size_t found = 0;
    for (size_t i = 0, count = sk_row_count(table); i < count; i++) found += !is_sub(sk_row_at(table, i));
    return found;
}

// Subcommands stand directly behind their container.
static size_t sub_count(const sk_command_table *table, size_t container)
{
    size_t end = container + 1, count = sk_row_count(table);
    while (end < count && is_sub_of(sk_row_at(table, end), sk_row_at(table, container))) end++;
    return end - container - 1;
}

// The number of the row, or SIZE_MAX.
static size_t find(const sk_node_call *call, sk_slice name)
{
    const sk_command_table *table = call->node->commands;
    size_t number = sk_row_number(table, name);
    sk_quota_take(call->client, sk_row_count(table) / NAMES_OF_UNIT);
    return number;
}

// ---- Sets of words ----

enum { WORDS_MAX = 12 };

typedef struct words {
    const char *list[WORDS_MAX];
    size_t count;
} words;

static void add_if(words *to, bool wanted, const char *word)
{
    if (wanted) to->list[to->count++] = word;
}

static void reply_words(sk_reply *reply, const words *from)
{
    sk_reply_set(reply, from->count);
    for (size_t i = 0; i < from->count; i++) sk_reply_simple(reply, from->list[i]);
}

static words flags_of(const sk_command *row, size_t subs)
{
    words found = {0};
    if (row->arity < -1 && subs) return found; // a pure container
    add_if(&found, (row->flags & SK_COMMAND_WRITE) && !(row->flags & SK_COMMAND_PUBLISH), "write");
    add_if(&found, row->flags & SK_COMMAND_READ, "readonly");
    add_if(&found, row->flags & SK_COMMAND_DENY_OOM, "denyoom");
    add_if(&found, row->flags & SK_COMMAND_ADMIN, "admin");
    add_if(&found, !strcmp(row->family, "pubsub") && !strstr(row->name, "help"), "pubsub");
    add_if(&found, row->flags & SK_COMMAND_NO_SCRIPT, "noscript");
    add_if(&found, row->flags & SK_COMMAND_BLOCKING, "blocking");
    add_if(&found, row->flags & SK_COMMAND_LOADING, "loading");
    add_if(&found, row->flags & SK_COMMAND_STALE, "stale");
    add_if(&found, row->flags & SK_COMMAND_FAST, "fast");
    add_if(&found, row->flags & SK_COMMAND_NO_AUTH, "no_auth");
    add_if(&found, sk_key_range_is_movable(&row->keys[0]) || sk_key_range_is_movable(&row->keys[1]), "movablekeys");
    return found;
}

static words categories_of(const sk_command *row)
{
    words found = {0};
    uint32_t categories = sk_categories_of(row);
    for (unsigned i = 0; i < SK_CATEGORIES; i++)
        add_if(&found, categories >> i & 1, sk_category_name((enum sk_category)i));
    return found;
}

// ---- COMMAND, COMMAND INFO ----

static void reply_key_use(sk_reply *reply, uint8_t use)
{
    static const char *const how[] = {"RO", "RW", "OW", "RM"};
    words found = {0};
    add_if(&found, true, how[use & SK_KEY_HOW]);
    add_if(&found, use & SK_KEY_ACCESS, "access");
    add_if(&found, use & SK_KEY_UPDATE, "update");
    add_if(&found, use & SK_KEY_INSERT, "insert");
    add_if(&found, use & SK_KEY_DELETE, "delete");
    reply_words(reply, &found);
}

// Three fields that depend on how the keys are found.
static void reply_range(sk_reply *reply, const sk_key_range *range)
{
    sk_reply_text(reply, "find_keys");
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "type");
    sk_reply_text(reply, range->counted ? "keynum" : "range");
    sk_reply_text(reply, "spec");
    sk_reply_map(reply, 3);
    if (range->counted) { // counted from where the search begins: the argument that says how many
        sk_reply_text(reply, "keynumidx");
        sk_reply_integer(reply, 0);
        sk_reply_text(reply, "firstkey");
        sk_reply_integer(reply, range->first - range->counted);
        sk_reply_text(reply, "keystep");
        sk_reply_integer(reply, range->step);
        return;
    }
    sk_reply_text(reply, "lastkey"); // counted from the first, unless from the end
    sk_reply_integer(reply, range->last < 0 ? range->last : range->last - range->first);
    sk_reply_text(reply, "keystep");
    sk_reply_integer(reply, range->step);
    sk_reply_text(reply, "limit");
    sk_reply_integer(reply, range->word == SK_KEY_WORD_STREAMS ? 2 : 0);
}

static void reply_key_specs(sk_reply *reply, const sk_command *row)
{
    size_t count = row->keys[0].first ? row->keys[1].first ? 2 : 1 : 0;
    sk_reply_set(reply, count);
    for (size_t i = 0; i < count; i++) {
        const sk_key_range *range = &row->keys[i];
        sk_reply_map(reply, 3);
        sk_reply_text(reply, "flags");
        reply_key_use(reply, range->use);
        sk_reply_text(reply, "begin_search");
        sk_reply_map(reply, 2);
        sk_reply_text(reply, "type");
        sk_reply_text(reply, range->word ? "keyword" : "index");
        sk_reply_text(reply, "spec");
        sk_reply_map(reply, range->word ? 2 : 1);
        if (range->word) {
            sk_reply_text(reply, "keyword");
            static const char *const keywords[] = {[SK_KEY_WORD_STREAMS] = "STREAMS",
                                                   [SK_KEY_WORD_STREAM] = "STREAM",
                                                   [SK_KEY_WORD_TO] = "TO",
                                                   [SK_KEY_WORD_STORE] = "STORE"};
            sk_reply_text(reply, keywords[range->word]);
        }
        sk_reply_text(reply, range->word ? "startfrom" : "index");
        sk_reply_integer(reply, range->counted ? range->counted : range->first);
        reply_range(reply, range);
    }
}

// All but the last of the ten fields: the subcommands.
static void reply_row(sk_reply *reply, const sk_command *row, size_t subs)
{
    sk_reply_array(reply, 10);
    sk_reply_text(reply, row->name);
    sk_reply_integer(reply, row->arity);
    words flags = flags_of(row, subs), categories = categories_of(row);
    reply_words(reply, &flags);
    sk_key_range range = sk_command_old_range(row);
    sk_reply_integer(reply, range.first);
    sk_reply_integer(reply, range.last);
    sk_reply_integer(reply, range.step);
    reply_words(reply, &categories);
    sk_reply_set(reply, 0); // tips
    reply_key_specs(reply, row);
}

static void reply_info(const sk_command_table *table, sk_reply *reply, size_t number)
{
    size_t subs = sub_count(table, number);
    reply_row(reply, sk_row_at(table, number), subs);
    if (!subs) {
        sk_reply_set(reply, 0);
        return;
    }
    sk_reply_array(reply, subs);
    for (size_t i = 1; i <= subs; i++) {
        reply_row(reply, sk_row_at(table, number + i), 0);
        sk_reply_set(reply, 0);
    }
}

static void reply_info_all(const sk_command_table *table, sk_reply *reply)
{
    sk_reply_array(reply, top_count(table));
    for (size_t i = 0, count = sk_row_count(table); i < count; i++) {
        if (!is_sub(sk_row_at(table, i))) reply_info(table, reply, i);
    }
}

void sk_node_run_command(sk_node_call *call)
{
    const sk_command_table *table = call->node->commands;
    if (call->argc > 1) {
        sk_node_run_container(call);
    } else {
        reply_info_all(table, &call->reply);
    }
}

void sk_node_run_command_info(sk_node_call *call)
{
    const sk_command_table *table = call->node->commands;
    if (sk_call_too_many(call, 2)) return;
    if (call->argc == 2) {
        reply_info_all(table, &call->reply);
        return;
    }
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++) {
        size_t number = find(call, call->argv[i]);
        if (number != SIZE_MAX) {
            reply_info(table, &call->reply, number);
        } else {
            sk_reply_null(&call->reply);
        }
    }
}

void sk_node_run_command_count(sk_node_call *call)
{
    const sk_command_table *table = call->node->commands;
    sk_reply_integer(&call->reply, (int64_t)top_count(table));
}

// ---- COMMAND DOCS ----

static void reply_docs(const sk_command_table *table, sk_reply *reply, size_t number)
{
    const sk_command *row = sk_row_at(table, number);
    size_t subs = sub_count(table, number);
    sk_reply_text(reply, row->name);
    sk_reply_map(reply, subs ? 4 : 3);
    sk_reply_text(reply, "summary");
    sk_reply_text(reply, row->summary);
    sk_reply_text(reply, "since");
    sk_reply_text(reply, row->since);
    sk_reply_text(reply, "group");
    sk_reply_text(reply, row->family);
    if (!subs) return;
    sk_reply_text(reply, "subcommands");
    sk_reply_map(reply, subs);
    for (size_t i = 1; i <= subs; i++) {
        const sk_command *sub = sk_row_at(table, number + i);
        sk_reply_text(reply, sub->name);
        sk_reply_map(reply, 3);
        sk_reply_text(reply, "summary");
        sk_reply_text(reply, sub->summary);
        sk_reply_text(reply, "since");
        sk_reply_text(reply, sub->since);
        sk_reply_text(reply, "group");
        sk_reply_text(reply, sub->family);
    }
}

// Unknown names are left out of the map.
void sk_node_run_command_docs(sk_node_call *call)
{
    const sk_command_table *table = call->node->commands;
    if (sk_call_too_many(call, 2)) return;
    if (call->argc == 2) {
        sk_reply_map(&call->reply, top_count(table));
        for (size_t i = 0, count = sk_row_count(table); i < count; i++) {
            if (!is_sub(sk_row_at(table, i))) reply_docs(table, &call->reply, i);
        }
        return;
    }
    size_t known = 0;
    for (size_t i = 2; i < call->argc; i++) known += find(call, call->argv[i]) != SIZE_MAX;
    sk_reply_map(&call->reply, known);
    for (size_t i = 2; i < call->argc; i++) {
        size_t number = find(call, call->argv[i]);
        if (number != SIZE_MAX) reply_docs(table, &call->reply, number);
    }
}

// ---- COMMAND LIST ----

enum list_filter { LIST_ALL, LIST_NONE, LIST_CATEGORY, LIST_PATTERN };

static bool listed(const sk_command *row, enum list_filter filter, sk_slice value)
{
    if (filter == LIST_ALL) return true;
    if (filter == LIST_PATTERN) return sk_call_matches(value, row->name);
    words categories = categories_of(row);
    for (size_t i = 0; filter == LIST_CATEGORY && i < categories.count; i++) {
        if (sk_slice_equal_nocase(value, categories.list[i] + 1)) return true;
    }
    return false;
}

void sk_node_run_command_list(sk_node_call *call)
{
    const sk_command_table *table = call->node->commands;
    enum list_filter filter = LIST_ALL;
    sk_slice value = {0};
    if (call->argc == 5 && sk_slice_equal_nocase(call->argv[2], "filterby")) {
        value = call->argv[4];
        if (sk_slice_equal_nocase(call->argv[3], "module")) filter = LIST_NONE;
        if (sk_slice_equal_nocase(call->argv[3], "aclcat")) filter = LIST_CATEGORY;
        if (sk_slice_equal_nocase(call->argv[3], "pattern")) filter = LIST_PATTERN;
    }
    if (call->argc > 2 && filter == LIST_ALL) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    size_t found = 0, count = sk_row_count(table);
    sk_quota_take(call->client, count / FILTERED_OF_UNIT);
    for (size_t i = 0; i < count; i++) found += listed(sk_row_at(table, i), filter, value);
    sk_reply_array(&call->reply, found);
    for (size_t i = 0; i < count; i++) {
        if (listed(sk_row_at(table, i), filter, value)) sk_reply_text(&call->reply, sk_row_at(table, i)->name);
    }
}

// ---- COMMAND GETKEYS ----

static void reply_keys(sk_node_call *call, bool with_flags)
{
    const sk_command_table *table = call->node->commands;
    size_t argc = call->argc - 2;
    const sk_slice *argv = call->argv + 2;
    const sk_command *row = sk_row_of_request(table, argc, argv);
    if (!row) {
        sk_reply_error(&call->reply, "ERR Invalid command specified");
        return;
    }
    if (!row->keys[0].first) {
        sk_reply_error(&call->reply, "ERR The command has no key arguments");
        return;
    }
    if (!sk_command_arity_ok(row, argc)) {
        sk_reply_error(&call->reply, "ERR Invalid number of arguments specified for command");
        return;
    }
    size_t keys = 0;
    for (sk_key key = {0}; sk_command_next_key(row, argc, argv, &key);) keys++;
    if (!keys && strcmp(row->family, "scripting") != 0) { // a script needs none
        sk_reply_error(&call->reply, "ERR Invalid arguments specified for command");
        return;
    }
    sk_reply_array(&call->reply, keys);
    for (sk_key key = {0}; sk_command_next_key(row, argc, argv, &key);) {
        if (with_flags) sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, argv[key.at]);
        if (with_flags) reply_key_use(&call->reply, sk_command_key_use(row, argc, argv, &key));
    }
}

void sk_node_run_command_getkeys(sk_node_call *call)
{
    reply_keys(call, false);
}

void sk_node_run_command_getkeysandflags(sk_node_call *call)
{
    reply_keys(call, true);
}
