#include "redis/command.h"

#include "base/assert.h"
#include "base/error.h"
#include "base/phrases.h"
#include "resp/number.h"
#include "redis/pack.h"
#include "redis/part.h"
#include "redis/table.h"

static const sk_command *find_subcommand(const sk_command *parent, sk_slice name)
{
    char full[SK_COMMAND_NAME_MAX + 1];
    size_t size = strlen(parent->name);
    SK_ASSERT(size + 1 < sizeof full);
    if (name.size > sizeof full - size - 1) return NULL;
    memcpy(full, parent->name, size);
    full[size++] = '|';
    if (name.size) memcpy(full + size, name.data, name.size);
    return sk_command_find(sk_slice_make(full, size + name.size));
}

bool sk_command_arity_ok(const sk_command *command, size_t argc)
{
    if (command->arity >= 0) return argc == (size_t)command->arity;
    return argc >= (size_t)-command->arity;
}

const sk_command *sk_command_select(size_t argc, const sk_slice *argv, sk_reply *reply)
{
    return sk_command_select_in(argc ? sk_command_find(argv[0]) : NULL, argc, argv, reply);
}

const sk_command *sk_command_select_in(const sk_command *command, size_t argc, const sk_slice *argv, sk_reply *reply)
{
    if (!command || memchr(argv[0].data, '|', argv[0].size)) {
        sk_command_reply_unknown(reply, argc, argv);
        return NULL;
    }
    if ((command->flags & SK_COMMAND_PARENT) && argc > 1) {
        command = find_subcommand(command, argv[1]);
        if (!command) {
            sk_command_reply_unknown_subcommand(reply, argv);
            return NULL;
        }
    }
    if (!sk_command_arity_ok(command, argc)) {
        sk_command_reply_arity(reply, command);
        return NULL;
    }
    return command;
}

const sk_command *sk_command_select_scripted(size_t argc, const sk_slice *argv, sk_reply *reply)
{
    const sk_command *command = argc && !memchr(argv[0].data, '|', argv[0].size) ? sk_command_find(argv[0]) : NULL;
    if (command && (command->flags & SK_COMMAND_PARENT) && argc > 1) command = find_subcommand(command, argv[1]);
    if (!command) sk_reply_error(reply, "ERR Unknown Redis command called from script");
    else if (!sk_command_arity_ok(command, argc))
        sk_reply_error(reply, "ERR Wrong number of args calling Redis command from script");
    else if (command->flags & SK_COMMAND_NO_SCRIPT)
        sk_reply_error(reply, "ERR This Redis command is not allowed from script");
    else return command;
    return NULL;
}

// How many keys its counting argument says; what is no number, or more than there are, is answered by whoever runs the
// command.
static uint32_t counted(const sk_key_range *range, size_t argc, const sk_slice *argv)
{
    int64_t count;
    if (range->counted >= argc || !sk_number_parse(argv[range->counted], &count) || count < 0) return 0;
    return count > (int64_t)argc ? (uint32_t)argc : (uint32_t)count;
}

// How many values an option has: these are skipped, since a group or a pattern may be called "streams" or "store".
static size_t option_values(sk_slice option)
{
    if (sk_slice_equal_nocase(option, "group") || sk_slice_equal_nocase(option, "limit")) return 2;
    return sk_slice_equal_nocase(option, "by") || sk_slice_equal_nocase(option, "get");
}

// Where a range's keys begin; *count, if it depends on the arguments, how many they are.
static size_t first_key(const sk_key_range *range, size_t argc, const sk_slice *argv, uint32_t *count)
{
    size_t first = (size_t)range->first;
    *count = range->counted ? counted(range, argc, argv) : 0;
    if (range->word == SK_KEY_WORD_STREAM || range->word == SK_KEY_WORD_TO) {
        *count = first + 1 < argc && sk_slice_equal_nocase(argv[first], "stream");
        while (range->word == SK_KEY_WORD_TO && !*count && ++first + 1 < argc)
            *count = sk_slice_equal_nocase(argv[first], "to");
        return first + 1;
    }
    for (size_t at = first; range->word && at + 1 < argc; at++) {
        if (range->word == SK_KEY_WORD_STREAMS && sk_slice_equal_nocase(argv[at], "streams")) {
            *count = (uint32_t)((argc - at - 1) / 2);
            return at + 1;
        }
        if (range->word == SK_KEY_WORD_STORE &&
            (sk_slice_equal_nocase(argv[at], "store") || sk_slice_equal_nocase(argv[at], "storedist"))) {
            *count = 1;
            first = ++at;
        } else {
            at += option_values(argv[at]);
        }
    }
    return first;
}

const sk_command *sk_command_fenced(size_t argc, const sk_slice *argv, sk_reply *reply)
{
    const sk_command *command = sk_command_select(argc - SK_FENCED_AT, argv + SK_FENCED_AT, reply);
    if (!command) return NULL;
    if ((command->flags & SK_COMMAND_WRITE) && strcmp(command->family, "scripting") != 0 &&
        !sk_part_for(command)->unfenced && command->run != sk_run_eval && command->run != sk_run_iftoken)
        return command;
    sk_reply_errorf(reply, "ERR IFTOKEN takes one plain write: put IFTOKEN and '%s' between MULTI and EXEC",
                    command->name);
    return NULL;
}

const sk_command *sk_command_find_fenced(size_t argc, const sk_slice *argv)
{
    if (argc <= SK_FENCED_AT) return NULL;
    sk_buffer ignored = {0};
    const sk_command *command = sk_command_fenced(argc, argv, &(sk_reply){.out = &ignored, .resp = 2});
    sk_buffer_deinit(&ignored);
    return command;
}

bool sk_command_fences_whole_space(const sk_command *command, size_t argc, const sk_slice *argv)
{
    const sk_command *fenced = command->run == sk_run_iftoken ? sk_command_find_fenced(argc, argv) : NULL;
    return fenced && (fenced->flags & SK_COMMAND_WHOLE_SPACE);
}

// After the lock's name come the keys of the fenced command.
static bool next_fenced_key(size_t argc, const sk_slice *argv, sk_key *key)
{
    const sk_command *fenced = sk_command_find_fenced(argc, argv);
    if (!fenced) return false;
    if (key->at < SK_FENCED_AT) *key = (sk_key){0};
    else key->at -= SK_FENCED_AT;
    bool found = sk_command_next_key(fenced, argc - SK_FENCED_AT, argv + SK_FENCED_AT, key);
    key->at += SK_FENCED_AT;
    return found;
}

bool sk_command_next_key(const sk_command *command, size_t argc, const sk_slice *argv, sk_key *key)
{
    if (command->run == sk_run_iftoken && key->at) return next_fenced_key(argc, argv, key);
    for (; key->range < 2; key->range++, key->at = 0) {
        const sk_key_range *range = &command->keys[key->range];
        if (!range->first) return false;
        bool movable = sk_key_range_is_movable(range);
        size_t step = (size_t)range->step;
        size_t next = key->at ? key->at + step : first_key(range, argc, argv, &key->left);
        size_t end = range->last < 0 ? argc + 1 - (size_t)-range->last : (size_t)range->last + 1;
        if (movable) end = key->left ? argc : 0;
        if (next >= end || next >= argc) continue;
        key->at = next;
        key->use = range->use;
        if (movable) key->left--;
        return true;
    }
    return false;
}

sk_key_range sk_command_old_range(const sk_command *command)
{
    sk_key_range range = command->keys[0];
    const sk_key_range *second = &command->keys[1];
    if (sk_key_range_is_movable(&range)) return (sk_key_range){0};
    if (second->first && !sk_key_range_is_movable(second)) range.last = second->last;
    return range;
}

static bool has_word(size_t argc, const sk_slice *argv, size_t first, const char *word)
{
    while (first < argc && !sk_slice_equal_nocase(argv[first], word)) first++;
    return first < argc;
}

// A comparison with the value counts as access: repeating it would reveal the value.
uint8_t sk_command_key_use(const sk_command *command, size_t argc, const sk_slice *argv, const sk_key *key)
{
    if (command->run == sk_run_set && !has_word(argc, argv, 3, "get") && !has_word(argc, argv, 3, "ifeq") &&
        !has_word(argc, argv, 3, "ifne"))
        return SK_KEY_REPLACE | SK_KEY_UPDATE;
    if (command->run == sk_run_bitfield && !has_word(argc, argv, 2, "set") && !has_word(argc, argv, 2, "incrby"))
        return SK_KEY_LOOK | SK_KEY_ACCESS;
    return command->run == sk_run_delex && argc > 2 ? key->use | SK_KEY_ACCESS : key->use;
}

bool sk_command_has_key_patterns(const sk_command *command, size_t argc, const sk_slice *argv)
{
    if (command->run == sk_run_iftoken) command = sk_command_find_fenced(argc, argv);
    if (!command || (strcmp(command->name, "sort") != 0 && strcmp(command->name, "sort_ro") != 0)) return false;
    for (size_t i = 3; i < argc; i++) {
        bool is_pattern = sk_slice_equal_nocase(argv[i - 1], "by") || sk_slice_equal_nocase(argv[i - 1], "get");
        if (is_pattern && argv[i].size && memchr(argv[i].data, '*', argv[i].size)) return true;
    }
    return false;
}

bool sk_command_moves_element(const sk_command *command)
{
    return command->run == sk_run_lmove || command->run == sk_run_rpoplpush;
}

bool sk_command_reads_sources(const sk_command *command, size_t argc, const sk_slice *argv)
{
    if (command->run == sk_run_iftoken) command = sk_command_find_fenced(argc, argv);
    if (!command || !(command->flags & SK_COMMAND_RMW)) return false;
    for (size_t i = 0; i < 2 && command->keys[i].first; i++) {
        if ((command->keys[i].use & SK_KEY_HOW) == SK_KEY_LOOK) return true;
    }
    bool claims =
        command->run == sk_run_xclaim || command->run == sk_run_xautoclaim || command->run == sk_run_xreadgroup;
    return (command->flags & SK_COMMAND_SEARCHES) || claims || sk_command_moves_element(command);
}

static bool set_reads(size_t argc, const sk_slice *argv)
{
    for (size_t i = 3; i < argc; i++) {
        if (sk_slice_equal_nocase(argv[i], "nx") || sk_slice_equal_nocase(argv[i], "xx")) return true;
        if (sk_slice_equal_nocase(argv[i], "get") || sk_slice_equal_nocase(argv[i], "keepttl")) return true;
        if (sk_slice_equal_nocase(argv[i], "ifeq") || sk_slice_equal_nocase(argv[i], "ifne")) return true;
    }
    return false;
}

uint32_t sk_command_needs(const sk_command *command, size_t argc, const sk_slice *argv)
{
    const sk_command *fenced = command->run == sk_run_iftoken ? sk_command_find_fenced(argc, argv) : NULL;
    uint32_t needs = command->flags | (fenced ? fenced->flags & SK_COMMAND_DENY_OOM : 0);
    sk_key key = {0};
    bool several = sk_command_next_key(command, argc, argv, &key) && sk_command_next_key(command, argc, argv, &key);
    if (!several) needs &= ~(uint32_t)SK_COMMAND_MULTI_KEY;
    if (strcmp(command->name, "set") == 0 && set_reads(argc, argv)) needs |= SK_COMMAND_RMW;
    return needs;
}

// ---- Errors of a dispatcher ----

enum { SHOWN_MAX = 128 };

void sk_command_reply_unknown(sk_reply *reply, size_t argc, const sk_slice *argv)
{
    char shown[SHOWN_MAX + 8];
    size_t used = 0;
    shown[0] = 0;
    for (size_t i = 1; i < argc && used < SHOWN_MAX; i++) {
        size_t size = argv[i].size < SHOWN_MAX - used ? argv[i].size : SHOWN_MAX - used;
        const uint8_t *nul = size ? memchr(argv[i].data, 0, size) : NULL;
        if (nul) size = (size_t)(nul - argv[i].data);
        shown[used++] = '\'';
        if (size) memcpy(shown + used, argv[i].data, size);
        used += size;
        shown[used++] = '\'';
        shown[used++] = ' ';
        shown[used] = 0;
    }
    int size = argc ? (int)(argv[0].size < SHOWN_MAX ? argv[0].size : SHOWN_MAX) : 0;
    sk_reply_errorf(reply, SK_PHRASE_UNKNOWN_COMMAND "%.*s', with args beginning with: %s", size,
                    argc ? (const char *)argv[0].data : "", shown);
}

void sk_command_reply_unknown_subcommand(sk_reply *reply, const sk_slice *argv)
{
    char parent[SHOWN_MAX + 1];
    size_t size = argv[0].size < SHOWN_MAX ? argv[0].size : SHOWN_MAX;
    for (size_t i = 0; i < size; i++) {
        uint8_t c = argv[0].data[i];
        parent[i] = (char)(c >= 'a' && c <= 'z' ? c - 32 : c);
    }
    parent[size] = 0;
    int shown = (int)(argv[1].size < SHOWN_MAX ? argv[1].size : SHOWN_MAX);
    sk_reply_errorf(reply, "ERR unknown subcommand '%.*s'. Try %s HELP.", shown, (const char *)argv[1].data, parent);
}

void sk_command_reply_arity(sk_reply *reply, const sk_command *command)
{
    sk_reply_errorf(reply, "ERR wrong number of arguments for '%s' command", command->name);
}

// ---- As it travels ----

void sk_command_encode(sk_buffer *out, size_t argc, const sk_slice *argv)
{
    sk_pack_append(out, argc);
    for (size_t i = 0; i < argc; i++) {
        uint8_t *begin = sk_buffer_reserve(out, SK_PACK_SIZE_MAX + argv[i].size);
        uint8_t *at = sk_pack(begin, argv[i].size);
        if (argv[i].size) memcpy(at, argv[i].data, argv[i].size);
        out->size += (size_t)(at - begin) + argv[i].size;
    }
}

// Takes the next argument off `bytes`. False: they cannot hold it.
static inline bool take_argument(sk_slice *bytes, sk_slice *argument)
{
    uint64_t size;
    if (sk_unpack(bytes, &size) != 1 || size > bytes->size) return false;
    *argument = sk_slice_make(bytes->data, (size_t)size);
    *bytes = sk_slice_make(bytes->data + size, bytes->size - (size_t)size);
    return true;
}

int sk_command_decode(sk_slice bytes, sk_slice *argv, size_t argv_max)
{
    uint64_t count;
    if (sk_unpack(&bytes, &count) != 1 || count > bytes.size || count > INT32_MAX) return SK_EPROTOCOL;
    if (count > argv_max) return SK_ETOOBIG;
    for (size_t i = 0; i < count; i++) {
        if (!take_argument(&bytes, &argv[i])) return SK_EPROTOCOL;
    }
    return bytes.size == 0 ? (int)count : SK_EPROTOCOL;
}

size_t sk_command_peek(sk_slice bytes, sk_slice *argv, size_t count)
{
    uint64_t all;
    if (sk_unpack(&bytes, &all) != 1) return 0;
    size_t taken = 0;
    while (taken < count && taken < all && take_argument(&bytes, &argv[taken])) taken++;
    return taken;
}

size_t sk_command_peek_keys(const sk_slice *commands, size_t count, sk_slice *keys)
{
    size_t taken = 0;
    for (size_t i = 0; i < count; i++) {
        sk_slice argv[2];
        if (sk_command_peek(commands[i], argv, 2) == 2) keys[taken++] = argv[1];
    }
    return taken;
}
