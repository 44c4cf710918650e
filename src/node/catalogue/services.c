#include "node/catalogue/services.h"

#include <stdio.h>
#include "base/level.h"
#include "base/traits.h"
#include "node/catalogue/catalogue.h"
#include "resp/number.h"

static const char definitions[] = "service/", failures[] = "service-failed/", results[] = "service-result/";
enum { KEY_SIZE_MAX = sizeof failures + SK_SPACE_NAME_MAX + sizeof ".64" };

static sk_slice key_of(char out[KEY_SIZE_MAX], const char *prefix, sk_slice name)
{
    snprintf(out, KEY_SIZE_MAX, "%s%.*s", prefix, (int)name.size, (const char *)name.data);
    return sk_slice_text(out);
}

static size_t count_services(const sk_keyspace *keyspace)
{
    size_t count = 0;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &keyspace->keys, sk_slice_text(definitions));
    for (sk_slice key; sk_tree_next(&cursor, &key, NULL) && sk_text_begins(key, sk_slice_text(definitions));) count++;
    return count;
}

// The number of words; 0 if they are malformed or too many.
static size_t decode(sk_slice bytes, sk_slice words[SK_SERVICE_WORDS_MAX])
{
    int count = sk_command_decode(bytes, words, SK_SERVICE_WORDS_MAX);
    return count >= 2 && count <= SK_SERVICE_WORDS_MAX ? (size_t)count : 0;
}

// `words` has room for the revision in front of the options.
static void put_definition(sk_keyspace *keyspace, sk_slice key, size_t count, sk_slice *words)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    int64_t revision = (int64_t)sk_metadata_next(&keyspace->metadata, "service", 0);
    words[0] = sk_slice_text("revision");
    words[1] = sk_slice_make(digits, sk_number_format(digits, revision));
    sk_buffer bytes = {0};
    sk_command_encode(&bytes, count, words);
    sk_keyspace_put(keyspace, key, (sk_value){.bytes = sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
}

static sk_slice part_key(char out[KEY_SIZE_MAX], const char *prefix, sk_slice name, size_t part)
{
    snprintf(out, KEY_SIZE_MAX, "%s%.*s.%u", prefix, (int)name.size, (const char *)name.data, (unsigned)part);
    return sk_slice_text(out);
}

static size_t count_parts(const sk_keyspace *keyspace, sk_slice name)
{
    char room[KEY_SIZE_MAX];
    size_t count = 0;
    while (count < SK_SERVICE_PARTS_MAX &&
           sk_keyspace_look(keyspace, part_key(room, definitions, name, count + 1), &(sk_value){0}))
        count++;
    return count;
}

static void remove_parts(sk_keyspace *keyspace, sk_slice name, size_t count)
{
    char room[KEY_SIZE_MAX];
    for (size_t part = 1; part <= count; part++) {
        sk_keyspace_remove(keyspace, part_key(room, definitions, name, part));
        sk_keyspace_remove(keyspace, part_key(room, failures, name, part));
        sk_keyspace_remove(keyspace, part_key(room, results, name, part));
    }
}

// Of a registration, whose last option it is; 0: it has none.
static size_t parts_wanted(size_t argc, const sk_slice *argv)
{
    int64_t parts;
    bool given = argc >= 5 && argc + 2 <= SK_SERVICE_WORDS_MAX && sk_slice_equal_nocase(argv[argc - 2], "parts") &&
                 sk_number_parse(argv[argc - 1], &parts) && parts > 0 && parts <= SK_SERVICE_PARTS_MAX;
    return given ? (size_t)parts : 0;
}

// Each has its number, and a lock of its own.
static void put_parts(sk_keyspace *keyspace, size_t argc, sk_slice *argv, size_t count)
{
    sk_slice name = argv[2];
    for (size_t part = 1; part <= count; part++) {
        char key[KEY_SIZE_MAX], lock[KEY_SIZE_MAX];
        uint8_t digits[SK_NUMBER_SIZE_MAX];
        for (size_t i = 3; i + 1 < argc; i += 2) {
            if (sk_slice_equal_nocase(argv[i], "lock")) argv[i + 1] = part_key(lock, "service:", name, part);
        }
        argv[argc] = sk_slice_text("part");
        argv[argc + 1] = sk_slice_make(digits, sk_number_format(digits, (int64_t)part));
        put_definition(keyspace, part_key(key, definitions, name, part), argc + 1, argv + 1);
    }
}

// NULL, or the error to reply. The node that took the request has checked the options (server/command/service.c).
static const char *change(sk_keyspace *keyspace, size_t argc, sk_slice *argv)
{
    char key_room[KEY_SIZE_MAX], failure_room[KEY_SIZE_MAX];
    sk_slice key = key_of(key_room, definitions, argv[2]), failure = key_of(failure_room, failures, argv[2]);
    sk_slice words[SK_SERVICE_WORDS_MAX];
    sk_value value;
    bool known = sk_keyspace_look(keyspace, key, &value);
    bool removes = sk_slice_equal_nocase(argv[1], "remove");
    size_t parts = count_parts(keyspace, argv[2]);
    if (sk_slice_equal_nocase(argv[1], "register")) {
        size_t wanted = parts_wanted(argc, argv);
        if (count_services(keyspace) - known - parts + (wanted ? wanted : 1) > SK_SERVICES_MAX)
            return "ERR too many services: remove one first";
        remove_parts(keyspace, argv[2], parts);
        if (wanted) sk_keyspace_remove(keyspace, key);
        if (wanted) put_parts(keyspace, argc, argv, wanted);
        else put_definition(keyspace, key, argc - 1, argv + 1);
        sk_keyspace_remove(keyspace, failure);
    } else if (!known && !(removes && parts)) {
        return "ERR no such service";
    } else if (removes) {
        remove_parts(keyspace, argv[2], parts);
        sk_keyspace_remove(keyspace, key);
        sk_keyspace_remove(keyspace, failure);
    } else if ((argc == 5 || argc == 6) && decode(value.bytes, words) && sk_slice_equal(words[1], argv[3])) {
        sk_keyspace_put(keyspace, failure, (sk_value){.bytes = argv[4]});
        if (argc == 6) sk_keyspace_put(keyspace, key_of(key_room, results, argv[2]), (sk_value){.bytes = argv[5]});
    } else {
        return "STALE the service has been registered again";
    }
    return NULL;
}

bool sk_services_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out)
{
    sk_slice argv[SK_SERVICE_WORDS_MAX];
    size_t argc = decode(command, argv);
    if (argc < 3 || !sk_slice_equal_nocase(argv[0], SK_SERVICES_COMMAND)) return false;
    if (argc > SK_SERVICE_WORDS_BEFORE_3 && context->level < SK_LEVEL_3) return false;
    keyspace->machine.ops->advance(&keyspace->machine, context->clock_ms);
    sk_reply reply = {.out = out, .resp = context->resp};
    const char *error = change(keyspace, argc, argv);
    if (error) sk_reply_error(&reply, error);
    else sk_reply_simple(&reply, "OK");
    return true;
}

static sk_slice option_of(size_t count, const sk_slice *words, const char *name)
{
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (sk_slice_equal_nocase(words[i], name)) return words[i + 1];
    }
    return sk_slice_text("");
}

// `end` gets an agent's word on how it has ended, if it is done or has failed.
static sk_registered_service read_service(const sk_keyspace *keyspace, sk_slice name, size_t count,
                                          const sk_slice *words, sk_value *end)
{
    char room[KEY_SIZE_MAX];
    int64_t copies;
    sk_registered_service one = {name, option_of(count, words, "revision"), option_of(count, words, "lock"),
                                 .copies = 1};
    if (sk_number_parse(option_of(count, words, "replicas"), &copies)) one.copies = (uint64_t)copies;
    bool has_ended = sk_keyspace_look(keyspace, key_of(room, failures, name), end);
    one.is_task = sk_slice_equal_nocase(option_of(count, words, "strategy"), "once");
    one.is_done = one.is_task && has_ended && sk_text_begins(end->bytes, sk_slice_text("status 0 "));
    one.has_failed = has_ended && !one.is_done;
    return one;
}

bool sk_services_at(const sk_keyspace *keyspace, size_t index, sk_registered_service *out)
{
    sk_slice key, words[SK_SERVICE_WORDS_MAX];
    sk_value definition;
    uint64_t first = sk_tree_rank(&keyspace->keys, sk_slice_text(definitions));
    if (!sk_tree_at(&keyspace->keys, first + index, &key, &definition) || !sk_text_take(&key, definitions))
        return false;
    *out = read_service(keyspace, key, decode(definition.bytes, words), words, &(sk_value){0});
    return true;
}

static void reply_service(const sk_keyspace *keyspace, sk_slice name, sk_slice definition, sk_reply *reply)
{
    sk_slice words[SK_SERVICE_WORDS_MAX];
    size_t count = decode(definition, words);
    sk_value end = {0};
    sk_registered_service one = read_service(keyspace, name, count, words, &end);
    sk_reply_array(reply, count + (one.is_task ? 6 : 4));
    sk_reply_text(reply, "name");
    sk_reply_bulk(reply, name);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(reply, words[i]);
    sk_reply_text(reply, "failed");
    sk_reply_bulk(reply, one.has_failed ? end.bytes : sk_slice_text(""));
    if (!one.is_task) return;
    sk_reply_text(reply, "done");
    sk_reply_bulk(reply, one.is_done ? end.bytes : sk_slice_text(""));
}

bool sk_services_query(sk_keyspace *keyspace, sk_slice command, sk_buffer *out)
{
    sk_slice argv[SK_SERVICE_WORDS_MAX], key;
    size_t argc = decode(command, argv);
    if (!argc || !sk_slice_equal_nocase(argv[0], SK_SERVICES_COMMAND)) return false;
    sk_reply reply = {.out = out, .resp = 2};
    if (argc == 3) {
        char room[KEY_SIZE_MAX];
        sk_value result;
        if (sk_keyspace_look(keyspace, key_of(room, results, argv[2]), &result)) sk_reply_bulk(&reply, result.bytes);
        else sk_reply_error(&reply, "ERR no such result: name a part of a task that is done, such as job.1");
        return true;
    }
    size_t left = count_services(keyspace), skip = strlen(definitions);
    sk_reply_array(&reply, left);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &keyspace->keys, sk_slice_text(definitions));
    for (sk_value value; left && sk_tree_next(&cursor, &key, &value); left--)
        reply_service(keyspace, sk_slice_make(key.data + skip, key.size - skip), value.bytes, &reply);
    return true;
}
