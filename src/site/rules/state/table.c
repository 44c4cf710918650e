#include "site/rules/state/table.h"

#include "base/alloc.h"
#include "base/words.h"
#include "data/tree_memo.h"
#include "site/series/state/record.h"

enum { WITH_ID = 'r', HEAD_SIZE_MAX = 2 + 3 * 8 };

typedef struct row_key {
    sk_slice slice;
    uint8_t *large;
    uint8_t room[256];
} row_key;

static sk_slice key_begin(row_key *key, const sk_rule_row *row)
{
    key->large = row->name.size > sizeof key->room - HEAD_SIZE_MAX ? sk_alloc(HEAD_SIZE_MAX + row->name.size) : NULL;
    uint8_t *first = key->large ? key->large : key->room, *at = first;
    if (row->id) {
        *at++ = WITH_ID;
        at += sk_time_key(at, row->id).size;
    }
    if (row->kind) *at++ = (uint8_t)row->kind;
    for (size_t i = 0; i < row->count; i++) at += sk_time_key(at, row->numbers[i]).size;
    if (row->name.size) memcpy(at, row->name.data, row->name.size);
    return key->slice = sk_slice_make(first, (size_t)(at - first) + row->name.size);
}

static void key_end(row_key *key)
{
    if (key->large) sk_free(key->large);
}

// These are read or written for each sample, and are mostly there.
static bool is_recalled(const sk_rule_row *row)
{
    return row->kind == SK_RULE_ROW_TRACK || row->kind == SK_RULE_ROW_RULE || row->kind == SK_RULE_ROW_COUNT;
}

bool sk_rule_row_get(const sk_keyspace *keyspace, const sk_rule_row *row, sk_value *out)
{
    return sk_rule_row_get_in(sk_rule_table(keyspace), row, out);
}

bool sk_rule_row_get_in(const sk_tree *table, const sk_rule_row *row, sk_value *out)
{
    row_key key;
    key_begin(&key, row);
    bool found = is_recalled(row) ? sk_tree_recall(table, key.slice, &(sk_tree_guess){0}, out)
                                  : sk_tree_get(table, key.slice, out);
    key_end(&key);
    if (!found) *out = (sk_value){0};
    return found;
}

bool sk_rule_row_get_again(const sk_keyspace *keyspace, const sk_rule_row *row, sk_tree_guess *guess, sk_value *out)
{
    if (!guess) return sk_rule_row_get(keyspace, row, out);
    row_key key;
    sk_tree_place place;
    bool found = sk_tree_look_again(sk_rule_table(keyspace), key_begin(&key, row), guess, &place, out);
    key_end(&key);
    if (!found) *out = (sk_value){0};
    return found;
}

bool sk_rule_row_exists(const sk_keyspace *keyspace, const sk_rule_row *row)
{
    return sk_rule_row_get(keyspace, row, &(sk_value){0});
}

uint64_t sk_rule_row_number(const sk_keyspace *keyspace, const sk_rule_row *row)
{
    sk_value value;
    (void)sk_rule_row_get(keyspace, row, &value);
    return value.meta;
}

bool sk_rule_row_at(const sk_keyspace *keyspace, const sk_rule_row *group, uint64_t index, sk_slice *rest,
                    sk_value *value)
{
    row_key key;
    const sk_tree *table = sk_rule_table(keyspace);
    sk_tree_cursor cursor;
    key_begin(&key, group);
    if (index) sk_tree_seek_at(&cursor, table, sk_tree_rank(table, key.slice) + index);
    else sk_tree_seek(&cursor, table, key.slice);
    bool found = sk_tree_next(&cursor, rest, value) && sk_text_begins(*rest, key.slice);
    if (found) *rest = sk_text_after(*rest, key.slice.size);
    key_end(&key);
    return found;
}

bool sk_rule_row_after(const sk_keyspace *keyspace, const sk_rule_row *group, sk_slice after, sk_slice *rest,
                       sk_value *value)
{
    sk_rule_row last = *group;
    row_key key;
    last.name = after;
    const sk_tree *table = sk_rule_table(keyspace);
    uint64_t index = sk_tree_rank(table, key_begin(&key, &last));
    sk_slice head = sk_slice_make(key.slice.data, key.slice.size - after.size);
    bool found = sk_tree_at(table, index, rest, value);
    if (found && sk_slice_equal(*rest, key.slice)) found = sk_tree_at(table, index + 1, rest, value);
    found = found && sk_text_begins(*rest, head);
    if (found) *rest = sk_text_after(*rest, head.size);
    key_end(&key);
    return found;
}

uint64_t sk_rule_row_count(const sk_keyspace *keyspace, const sk_rule_row *group)
{
    row_key key;
    uint64_t first = sk_tree_rank(sk_rule_table(keyspace), key_begin(&key, group));
    key.room[key.slice.size - 1]++;
    uint64_t end = sk_tree_rank(sk_rule_table(keyspace), key.slice);
    key_end(&key);
    return end - first;
}

uint64_t sk_rule_take_number(sk_slice *rest)
{
    if (rest->size < 8) return 0; // an image may hold anything
    uint64_t number = sk_time_of_key(rest->data);
    *rest = sk_text_after(*rest, 8);
    return number;
}

static void change(sk_rule_editor *editor, const sk_rule_row *row, sk_metadata_edit edit)
{
    row_key key;
    edit.table = SK_TABLE_RULES;
    edit.key = key_begin(&key, row);
    sk_metadata *metadata = &editor->keyspace->metadata;
    sk_tree_guess guess = {0};
    if (editor->edit) editor->edit(editor, edit);
    else if (edit.kind != SK_EDIT_PUT) sk_metadata_remove(metadata, edit.table, edit.key);
    else if (is_recalled(row) && sk_tree_recall(sk_rule_table(editor->keyspace), edit.key, &guess, &(sk_value){0}))
        sk_metadata_put_again(metadata, edit.table, &guess, edit.key, edit.bytes, edit.number);
    else sk_metadata_put(metadata, edit.table, edit.key, edit.bytes, edit.number);
    key_end(&key);
}

void sk_rule_row_put(sk_rule_editor *editor, const sk_rule_row *row, sk_slice bytes, uint64_t number)
{
    change(editor, row, (sk_metadata_edit){.kind = SK_EDIT_PUT, .bytes = bytes, .number = number});
}

void sk_rule_row_put_again(sk_rule_editor *editor, const sk_rule_row *row, sk_tree_guess *guess, sk_slice bytes)
{
    if (!guess || editor->edit) {
        sk_rule_row_put(editor, row, bytes, 0);
        return;
    }
    row_key key;
    sk_metadata_put_again(&editor->keyspace->metadata, SK_TABLE_RULES, guess, key_begin(&key, row), bytes, 0);
    key_end(&key);
}

void sk_rule_row_remove(sk_rule_editor *editor, const sk_rule_row *row)
{
    change(editor, row, (sk_metadata_edit){.kind = SK_EDIT_REMOVE});
}

void sk_rule_row_discard(sk_rule_editor *editor, const sk_rule_row *row)
{
    if (sk_rule_row_exists(editor->keyspace, row)) sk_rule_row_remove(editor, row);
}

uint64_t sk_rule_next_serial(sk_rule_editor *editor, uint64_t least)
{
    uint64_t next = sk_rule_row_number(editor->keyspace, SK_RULE_ROW(SERIAL, .id = 0)) + 1;
    if (next < least) next = least;
    sk_rule_row_put(editor, SK_RULE_ROW(SERIAL, .id = 0), (sk_slice){0}, next);
    return next;
}

uint64_t sk_rule_count(const sk_keyspace *keyspace, sk_slice rule, enum sk_rule_count which)
{
    return sk_rule_row_number(keyspace, SK_RULE_ROW(COUNT, .name = rule, .count = 1, .numbers = {which}));
}

void sk_rule_count_add(sk_rule_editor *editor, sk_slice rule, enum sk_rule_count which, uint64_t more)
{
    if (!more) return;
    const sk_rule_row *row = SK_RULE_ROW(COUNT, .name = rule, .count = 1, .numbers = {which});
    if (editor->edit) {
        sk_rule_row_put(editor, row, (sk_slice){0}, sk_rule_row_number(editor->keyspace, row) + more);
        return;
    }
    row_key key;
    sk_tree_guess guess = {0};
    sk_value old;
    if (sk_tree_recall(sk_rule_table(editor->keyspace), key_begin(&key, row), &guess, &old)) more += old.meta;
    sk_metadata_put_again(&editor->keyspace->metadata, SK_TABLE_RULES, &guess, key.slice, (sk_slice){0}, more);
    key_end(&key);
}
