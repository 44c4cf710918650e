#include "redis/cachespace/commands.h"

#include "redis/registers/registers.h"
#include "redis/table.h"
#include "redis/transaction.h"
#include "wire/codec.h"

enum { KEY_MAX = 4096, PARTS_MAX = 10000, COMMAND_MAX = 2 * SK_CACHE_VALUE_MAX };
enum { COMMANDS_MAX = 1024, SLOW_COMMANDS_MAX = 32 }; // of a transaction that runs in one step

// ---- Which commands ----

// The number of arguments that each key takes, if the command is run key by key; else 0.
static size_t split_step(const sk_request *request)
{
    const sk_command *command = request->command;
    if (command->keys[0].last >= 0) return 0;
    if (command->run == sk_run_mset) return request->argc > 3 && request->argc % 2 ? 2 : 0;
    static const char *const names[] = {"mget", "del", "unlink", "exists", "touch"};
    for (size_t i = 0; request->argc > 2 && i < sizeof names / sizeof *names; i++) {
        if (!strcmp(command->name, names[i])) return 1;
    }
    return 0;
}

static bool is_flush(const sk_command *command)
{
    return !strcmp(command->name, "flushdb");
}

static bool is_plain_data(const sk_command *command)
{
    static const char *const families[] = {"string",     "generic", "hash",        "list", "set",
                                           "sorted-set", "bitmap",  "hyperloglog", "geo",  "server"};
    for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
        if (!strcmp(command->family, families[i])) return command->run != sk_run_restore; // it can make any type
    }
    return false;
}

const char *sk_cachespace_unsupported(const sk_request *request)
{
    const sk_command *command = request->command;
    if (command->run == sk_run_get || command->run == sk_run_set) return NULL;
    if (is_flush(command) || command->run == sk_run_mset || split_step(request)) return NULL;
    if (command->flags & SK_COMMAND_WHOLE_SPACE) return "one node that holds all keys";
    const char *need = sk_registers_unsupported(request);
    if (need || !sk_registers_is_keyed(command)) return need;
    return is_plain_data(command) ? NULL : "keys that stay until they are deleted";
}

// ---- Admitting ----

typedef struct key_count {
    sk_cache_command *what;
    size_t parts, slow;
    bool differ; // it has more than one key
} key_count;

static const char *count_keys(const sk_request *request, key_count *count)
{
    sk_cache_command *what = count->what;
    for (size_t i = 1; i < request->argc; i++) {
        if (request->argv[i].size > SK_CACHE_VALUE_MAX)
            return "-ERR a value of a cache has at most 1048576 bytes: nothing was changed\r\n";
    }
    for (sk_key at = {0}; sk_request_next_key(request, &at); count->parts++) {
        sk_slice key = request->argv[at.at];
        if (key.size > KEY_MAX) return "-ERR a key of this space has at most 4096 bytes\r\n";
        count->differ |= count->parts && !sk_slice_equal(what->key, key);
        what->key = key;
    }
    what->writes |= request->command->flags & SK_COMMAND_WRITE;
    count->slow += !(request->command->flags & SK_COMMAND_FAST) && request->command->run != sk_run_set;
    return NULL;
}

static const char *admit_request(const sk_request *request, bool alone, key_count *count)
{
    if (!request->command) return "-" SK_ERR_SYNTAX "\r\n";
    if (!sk_request_next_key(request, &(sk_key){0})) {
        if (!alone) return "-ERR each command of a transaction in a cache needs a key: nothing was done\r\n";
        bool plain = request->argc == 1 || (request->argc == 2 && (sk_slice_equal_nocase(request->argv[1], "sync") ||
                                                                   sk_slice_equal_nocase(request->argv[1], "async")));
        count->what->scope = SK_CACHE_ALL_KEYS;
        count->what->writes = true;
        return is_flush(request->command) && plain ? NULL : "-" SK_ERR_SYNTAX "\r\n";
    }
    // The router has refused a client's. But a link of topics outlasts the space that it was made for.
    if (sk_cachespace_unsupported(request)) return "-ERR a cache does not support this command: nothing was done\r\n";
    if (request->command->run == sk_run_mset && request->argc % 2 == 0)
        return "-ERR wrong number of arguments for 'mset' command\r\n";
    return count_keys(request, count);
}

static const char *admit_one(sk_slice command, bool alone, key_count *count)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const char *error = admit_request(&read.request, alone, count);
    bool splits = !error && split_step(&read.request);
    if (!error && !splits && command.size > COMMAND_MAX)
        error = "-ERR a command for one key of a cache has at most 2097152 bytes: nothing was changed\r\n";
    if (alone && splits) count->what->scope = SK_CACHE_SEVERAL_KEYS;
    sk_request_read_end(&read);
    return error;
}

static const char *admit_transaction(sk_slice command, bool splits, key_count *count)
{
    sk_transaction transaction;
    if (sk_transaction_read(command, &transaction) < 0 || transaction.answer != SK_ANSWER_EACH ||
        transaction.tickets.size)
        return "-ERR a cache may lose any key, so it has no WATCH: use SET with IFEQ\r\n";
    size_t commands = transaction.count;
    for (sk_slice one; sk_transaction_next(&transaction, &one);) {
        const char *error = admit_one(one, false, count);
        if (error) return error;
    }
    if (!count->parts) return "-" SK_ERR_SYNTAX "\r\n";
    if (count->differ && !splits)
        return "-ERR the keys of a cache are on different nodes, so a transaction has one key: nothing was done. With "
               "OPTION transactions split its commands run one by one\r\n";
    if (count->differ) count->what->scope = SK_CACHE_SEVERAL_KEYS;
    else if (commands > COMMANDS_MAX || count->slow > SLOW_COMMANDS_MAX || command.size > COMMAND_MAX)
        return "-EXECABORT a transaction on one key of a cache has at most 2097152 bytes, 1024 commands, and 32 that "
               "are not @fast\r\n";
    return NULL;
}

const char *sk_cachespace_admit(sk_slice command, bool splits, sk_cache_command *out)
{
    *out = (sk_cache_command){0};
    key_count count = {.what = out};
    const char *error =
        sk_is_transaction(command) ? admit_transaction(command, splits, &count) : admit_one(command, true, &count);
    if (error || count.parts <= PARTS_MAX) return error;
    return "-ERR a request to a cache has at most 10000 keys: nothing was done\r\n";
}

// ---- Splitting and joining ----

static size_t split_one(sk_slice command, sk_buffer *parts)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    size_t step = split_step(&read.request), count = step ? (read.request.argc - 1) / step : 1;
    if (!step) sk_write_sized(parts, command);
    for (size_t i = 0; step && i < count; i++) {
        sk_slice argv[] = {read.argv[0], read.argv[1 + i * step], read.argv[(i + 1) * step]};
        sk_request part = {.argc = 1 + step, .argv = argv};
        size_t size = sk_request_size(&part);
        sk_write_varint(parts, size);
        sk_request_put(sk_buffer_reserve(parts, size), &part);
        parts->size += size;
    }
    sk_request_read_end(&read);
    return count;
}

size_t sk_cachespace_split(sk_slice command, sk_buffer *parts)
{
    if (!sk_is_transaction(command)) return split_one(command, parts);
    sk_transaction transaction;
    size_t count = 0;
    (void)sk_transaction_read(command, &transaction);
    for (sk_slice one; sk_transaction_next(&transaction, &one);) count += split_one(one, parts);
    return count;
}

static bool has_failed(const sk_buffer *reply)
{
    return reply->size < 4 || reply->data[0] == '-';
}

// A part's "not applied" holds for a write only if all parts say so.
static bool join_errors(const sk_buffer *replies, size_t count, bool writes, sk_buffer *out)
{
    const sk_buffer *error = NULL;
    bool alike = true;
    for (size_t i = 0; i < count; i++) {
        if (!error && has_failed(&replies[i])) error = &replies[i];
        alike &= sk_slice_equal(sk_buffer_slice(&replies[i]), sk_buffer_slice(replies));
    }
    if (error && (alike || !writes)) sk_buffer_append_slice(out, sk_buffer_slice(error));
    else if (error)
        sk_buffer_append_text(out, "-UNKNOWN may have been applied to only some of its keys: try again\r\n");
    return error;
}

static void join_results(const sk_buffer *replies, size_t count, sk_buffer *out)
{
    enum { ARRAY_OF_ONE = sizeof "*1\r\n" - 1 };
    sk_reply reply = {.out = out, .resp = 2};
    int64_t sum = 0;
    switch (replies->data[0]) {
    case '*':
        sk_reply_array(&reply, count);
        for (size_t i = 0; i < count; i++)
            sk_buffer_append_slice(out, sk_buffer_part(&replies[i], ARRAY_OF_ONE, replies[i].size - ARRAY_OF_ONE));
        break;
    case ':':
        for (size_t i = 0; i < count; i++) sum += replies[i].data[1] == '1';
        sk_reply_integer(&reply, sum);
        break;
    default: sk_buffer_append_slice(out, sk_buffer_slice(replies)); break;
    }
}

// Returns the number of replies that it has used.
static size_t join_one(sk_slice command, const sk_buffer *replies, sk_buffer *out)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    size_t step = split_step(&read.request), count = step ? (read.request.argc - 1) / step : 1;
    if (!step) sk_buffer_append_slice(out, sk_buffer_slice(replies));
    else if (!join_errors(replies, count, read.request.command->flags & SK_COMMAND_WRITE, out))
        join_results(replies, count, out);
    sk_request_read_end(&read);
    return count;
}

void sk_cachespace_join(sk_slice command, const sk_buffer *replies, sk_buffer *reply)
{
    if (!sk_is_transaction(command)) {
        join_one(command, replies, reply);
        return;
    }
    sk_transaction transaction;
    (void)sk_transaction_read(command, &transaction);
    sk_reply_array(&(sk_reply){.out = reply, .resp = 2}, transaction.count);
    for (sk_slice one; sk_transaction_next(&transaction, &one);) replies += join_one(one, replies, reply);
}
