#include "site/rules/state/known.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"

_Static_assert(SK_RULE_ROW_LISTED == SK_RULE_ROW_STAMP + 1, "the listed rules follow the stamp");

// Mostly no rule is listed. The row behind the stamp shows that, which saves a search.
enum sk_rules_among sk_rules_among(const sk_keyspace *keyspace)
{
    static const uint8_t stamp = SK_RULE_ROW_STAMP;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value row;
    sk_tree_seek(&cursor, sk_rule_table(keyspace), sk_slice_make(&stamp, 1));
    if (!sk_tree_next(&cursor, &key, &row) || key.size != 1 || key.data[0] != stamp || !row.meta) return SK_AMONG_ALL;
    bool has_listed = sk_tree_next(&cursor, &key, &row) && key.data[0] <= SK_RULE_ROW_LISTED;
    return has_listed ? SK_AMONG_LISTED : SK_AMONG_WATCHERS;
}

static uint64_t depth_of(const sk_keyspace *keyspace)
{
    return sk_rule_row_number(keyspace, SK_RULE_ROW(DEPTH, .id = 0));
}

#define OF_RULES    SK_LETTER(SK_RULE_ROW_RULE)
#define OF_DEPTH    SK_LETTER(SK_RULE_ROW_DEPTH)
#define OF_INDEX    (SK_LETTER(SK_RULE_ROW_STAMP) | SK_LETTER(SK_RULE_ROW_LISTED))
#define OF_WATCHERS SK_LETTER(SK_RULE_ROW_WATCHER)

static void refresh(sk_keyspace *keyspace)
{
    sk_metadata *metadata = &keyspace->metadata;
    sk_rules_known *known = keyspace->caches[SK_CACHE_RULES];
    if (!known) {
        known = keyspace->caches[SK_CACHE_RULES] = sk_alloc(sizeof *known);
        memset(known, 0, offsetof(sk_rules_known, rules));
        known->keyspace = keyspace;
        metadata->unwritten[SK_TABLE_RULES] = 0;
    }
    if (sk_letters_changed(metadata, SK_TABLE_RULES, OF_RULES)) memset(known->ids, 0, sizeof known->ids);
    if (sk_letters_changed(metadata, SK_TABLE_RULES, OF_DEPTH)) known->depth = depth_of(keyspace);
    if (sk_letters_changed(metadata, SK_TABLE_RULES, OF_INDEX)) known->among = sk_rules_among(keyspace);
    // The last generation does not end, and no handle takes it.
    if (sk_letters_changed(metadata, SK_TABLE_RULES, OF_WATCHERS) && known->generation < UINT32_MAX)
        known->generation++;
}

sk_rules_known *sk_rules_known_of(sk_keyspace *keyspace)
{
    if (!keyspace->caches[SK_CACHE_RULES] ||
        !sk_letters_are_marked(&keyspace->metadata, SK_TABLE_RULES, OF_RULES | OF_DEPTH | OF_INDEX | OF_WATCHERS))
        refresh(keyspace);
    sk_rules_known *known = keyspace->caches[SK_CACHE_RULES];
#ifdef SK_VERIFY
    SK_ASSERT(known->depth == depth_of(keyspace) && known->among == sk_rules_among(keyspace));
#endif
    return known;
}

#ifdef SK_VERIFY
typedef struct hashing_editor {
    sk_rule_editor editor; // must be the first member
    uint64_t hash;
} hashing_editor;

static void hash_edit(sk_rule_editor *editor, sk_metadata_edit edit)
{
    ((hashing_editor *)editor)->hash = sk_hash64(0, edit.bytes.data, edit.bytes.size);
}

static uint64_t stored_hash(const sk_rule *rule)
{
    sk_keyspace unused;
    hashing_editor hashing = {.editor = {&unused, hash_edit}};
    sk_rule_put(&hashing.editor, rule);
    return hashing.hash;
}
#endif

static void verify(const sk_keyspace *keyspace, const sk_rule *rule)
{
#ifdef SK_VERIFY
    sk_rule fresh;
    SK_ASSERT(sk_rule_get(keyspace, rule->name, &fresh) && fresh.id == rule->id);
    SK_ASSERT(stored_hash(rule) == stored_hash(&fresh));
#endif
}

static void settle(sk_rules_known *known, sk_keyspace *keyspace, size_t slot)
{
    if (known->inputs[slot])
        sk_rule_count_add(&(sk_rule_editor){.keyspace = keyspace}, known->rules[slot].name, SK_RULE_INPUTS,
                          known->inputs[slot]);
    known->inputs[slot] = 0;
    known->counts[slot] = false;
}

void sk_rules_settle(sk_keyspace *keyspace)
{
    sk_rules_known *known = keyspace->caches[SK_CACHE_RULES];
    for (size_t slot = 0; known && slot < SK_KNOWN_RULES; slot++) settle(known, keyspace, slot);
}

// A rule's first count is written at once, since a new row makes the space larger.
void sk_rule_count_inputs(sk_keyspace *keyspace, const sk_rule *rule, uint64_t more)
{
    sk_rules_known *known = keyspace->caches[SK_CACHE_RULES];
    size_t slot = rule->id % SK_KNOWN_RULES;
    bool may_wait = keyspace->is_appending && known && rule == &known->rules[slot];
    if (may_wait && known->counts[slot]) known->inputs[slot] += more;
    else sk_rule_count_add(&(sk_rule_editor){.keyspace = keyspace}, rule->name, SK_RULE_INPUTS, more);
    if (may_wait && more) known->counts[slot] = true;
}

const sk_rule *sk_rule_recall(sk_rules_known *known, uint64_t id, sk_slice name)
{
    sk_keyspace *keyspace = known->keyspace;
    size_t slot = id % SK_KNOWN_RULES;
    sk_rule *rule = &known->rules[slot];
    SK_ASSERT(id);
    if (known->ids[slot] == id && sk_slice_equal(rule->name, name)) {
        verify(keyspace, rule);
        return rule;
    }
    uint8_t room[SK_RULE_NAME_MAX]; // `name` may be borrowed from the table, which is about to change
    if (name.size > sizeof room) return NULL;
    sk_slice_put(room, name);
    settle(known, keyspace, slot);
    known->ids[slot] = sk_rule_get(keyspace, sk_slice_make(room, name.size), rule) && rule->id == id ? id : 0;
    return known->ids[slot] ? rule : NULL;
}
