#include "node/catalogue/connectors.h"

#include <stdio.h>
#include "base/level.h"
#include "base/words.h"
#include "resp/number.h"

static const char prefix[] = "connector/", counter[] = "connector";
enum { WORDS_MAX = 2 * SK_CONNECTOR_FIELDS_MAX, KEY_SIZE = sizeof prefix + SK_CONNECTOR_NAME_MAX };

// The number of words; 0 if they are malformed or too many.
static size_t decode(sk_slice bytes, sk_slice *words, size_t most)
{
    int count = sk_command_decode(bytes, words, most);
    return count > 0 ? (size_t)count : 0;
}

uint64_t sk_connectors_version(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, counter).meta;
}

size_t sk_connectors_get(const sk_keyspace *keyspace, sk_slice out[SK_CONNECTORS_MAX])
{
    size_t count = 0;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &keyspace->keys, sk_slice_text(prefix));
    sk_slice key;
    sk_value value;
    while (count < SK_CONNECTORS_MAX && sk_tree_next(&cursor, &key, &value) &&
           sk_text_begins(key, sk_slice_text(prefix)))
        out[count++] = value.bytes;
    return count;
}

sk_slice sk_connectors_field(sk_slice definition, const char *name)
{
    sk_slice words[WORDS_MAX];
    for (size_t i = 0, count = decode(definition, words, WORDS_MAX); i + 1 < count; i += 2) {
        if (sk_slice_equal(words[i], sk_slice_text(name))) return words[i + 1];
    }
    return sk_slice_text("");
}

// ---- Changes. The node that took the request has checked its form (server/command/connector.c) ----

static const char *lacks_room(const sk_keyspace *keyspace, sk_slice name, size_t size)
{
    sk_slice all[SK_CONNECTORS_MAX];
    size_t others = 0;
    for (size_t i = 0, count = sk_connectors_get(keyspace, all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), name)) continue;
        others++;
        size += all[i].size;
    }
    if (others == SK_CONNECTORS_MAX) return "ERR there are 64 connectors: remove one first";
    return size > SK_CONNECTORS_SIZE_MAX ? "ERR all connectors together have at most 4 MiB, with their files" : NULL;
}

// `words` are the request's, behind one that is free: "CONNECTOR SET name" becomes name and revision.
static const char *put(sk_keyspace *keyspace, sk_slice key, size_t count, sk_slice *words)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    sk_slice name = words[3];
    words[0] = sk_slice_text("name");
    words[1] = name;
    words[2] = sk_slice_text("revision");
    words[3] = sk_slice_make(digits, sk_number_format(digits, (int64_t)sk_connectors_version(keyspace) + 1));
    sk_buffer bytes = {0};
    sk_command_encode(&bytes, count, words);
    words[3] = name; // `digits` end here
    const char *error = lacks_room(keyspace, name, bytes.size);
    if (!error) sk_keyspace_put(keyspace, key, (sk_value){.bytes = sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
    return error;
}

static sk_slice key_of(sk_slice name, char room[KEY_SIZE])
{
    (void)snprintf(room, KEY_SIZE, "%s%.*s", prefix, (int)name.size, (const char *)name.data);
    return sk_slice_text(room);
}

// It changes nothing if the connector has been removed or pinned elsewhere since the entry was proposed.
static const char *move_pin(sk_keyspace *keyspace, sk_slice key, sk_slice from, sk_slice to)
{
    sk_slice words[WORDS_MAX];
    sk_value value;
    size_t count = sk_keyspace_look(keyspace, key, &value) ? decode(value.bytes, words, WORDS_MAX) : 0;
    for (size_t i = 4; i + 1 < count; i += 2) {
        if (!sk_slice_equal(words[i], sk_slice_text("node")) || !sk_slice_equal(words[i + 1], from)) continue;
        words[i + 1] = to;
        words[3] = words[1];
        return put(keyspace, key, count, words);
    }
    return "ERR no such connector on that node";
}

bool sk_connectors_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out)
{
    sk_slice words[WORDS_MAX], *argv = words + 1;
    size_t argc = context->level >= SK_LEVEL_4 ? decode(command, argv, WORDS_MAX - 1) : 0;
    if (argc < 3 || !sk_slice_equal_nocase(argv[0], "connector")) return false;
    keyspace->machine.ops->advance(&keyspace->machine, context->clock_ms);
    char room[KEY_SIZE];
    sk_slice key = key_of(argv[2], room);
    const char *error = NULL;
    if (sk_slice_equal_nocase(argv[1], "set")) error = put(keyspace, key, argc + 1, words);
    else if (context->level >= SK_LEVEL_5 && argc == 5 && sk_slice_equal_nocase(argv[1], "move"))
        error = move_pin(keyspace, key, argv[3], argv[4]);
    else if (sk_keyspace_look(keyspace, key, &(sk_value){0})) sk_keyspace_remove(keyspace, key);
    else error = "ERR no such connector";
    if (!error) sk_metadata_next(&keyspace->metadata, counter, 0);
    sk_reply reply = {.out = out, .resp = context->resp};
    if (error) sk_reply_error(&reply, error);
    else sk_reply_simple(&reply, "OK");
    return true;
}

void sk_connectors_remove_all(sk_keyspace *keyspace)
{
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t left = SK_CONNECTORS_MAX; left && sk_connectors_get(keyspace, all); left--) {
        char key[KEY_SIZE];
        sk_keyspace_remove(keyspace, key_of(sk_connectors_field(all[0], "name"), key));
    }
}

void sk_connectors_amend(sk_slice definition, const char *name, sk_slice value, sk_buffer *key, sk_buffer *out)
{
    sk_slice words[WORDS_MAX];
    size_t count = decode(definition, words, WORDS_MAX);
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (sk_slice_equal(words[i], sk_slice_text(name))) words[i + 1] = value;
    }
    sk_buffer_append_slice(key, key_of(sk_connectors_field(definition, "name"), (char[KEY_SIZE]){0}));
    sk_command_encode(out, count, words);
}

// ---- Listing ----

static void reply_public_fields(sk_slice definition, sk_reply *reply)
{
    sk_slice words[WORDS_MAX];
    size_t kept = 0;
    for (size_t i = 0, count = decode(definition, words, WORDS_MAX); i + 1 < count; i += 2) {
        if (sk_text_begins(words[i], sk_slice_text(SK_CONNECTOR_SECRET))) continue;
        words[kept++] = words[i];
        words[kept++] = words[i + 1];
    }
    sk_reply_array(reply, kept);
    for (size_t i = 0; i < kept; i++) sk_reply_bulk(reply, words[i]);
}

bool sk_connectors_query(const sk_keyspace *keyspace, sk_slice command, sk_buffer *out)
{
    sk_slice argv[2], all[SK_CONNECTORS_MAX];
    if (!decode(command, argv, 2) || !sk_slice_equal_nocase(argv[0], "connector")) return false;
    sk_reply reply = {.out = out, .resp = 2};
    size_t count = sk_connectors_get(keyspace, all);
    sk_reply_array(&reply, count);
    for (size_t i = 0; i < count; i++) reply_public_fields(all[i], &reply);
    return true;
}
