#include "redis/keyspace/ceiling.h"

#include <stdio.h>
#include "base/hash.h"
#include "base/numbers.h"
#include "base/words.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/keyspace.h"
#include "redis/part.h"
#include "redis/table.h"

enum { MARGIN_MIN = 512 * 1024, ACCOUNT_MAX = 512 * 1024, SITE_SLACK_MIN = 8 * 1024 * 1024 };

static const char row[] = "ceiling"; // SK_CEILING_PEAK and the rows of accounts begin so too
static const char site_row[] = "ceiling of the site";

uint64_t sk_ceiling_of(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, row).meta;
}

// A numbered database is the programs' own, with its series.
uint64_t sk_ceiling_bytes(const sk_keyspace *keyspace)
{
    return sk_keyspace_is_protected(keyspace) ? sk_keyspace_programs_bytes(keyspace) : sk_keyspace_bytes(keyspace);
}

bool sk_ceiling_is_exceeded(const sk_keyspace *keyspace, unsigned margins)
{
    uint64_t ceiling = sk_ceiling_of(keyspace);
    return ceiling && sk_ceiling_bytes(keyspace) > ceiling + margins * (MARGIN_MIN + ceiling / 64);
}

static uint64_t site_bytes(const sk_keyspace *keyspace)
{
    return sk_minus(sk_keyspace_bytes(keyspace), sk_ceiling_bytes(keyspace));
}

bool sk_ceiling_bars_new_series(const sk_keyspace *keyspace)
{
    uint64_t most = sk_metadata_counter(&keyspace->metadata, site_row).meta;
    return most && site_bytes(keyspace) > most;
}

static void add_edit(sk_buffer *out, sk_slice key, uint64_t number)
{
    sk_buffer edit = {0};
    sk_metadata_edit_write(&edit, &(sk_metadata_edit){.kind = number ? SK_EDIT_PUT : SK_EDIT_REMOVE,
                                                      .table = SK_TABLE_COUNTERS,
                                                      .key = key,
                                                      .number = number});
    sk_transaction_add_encoded(out, sk_buffer_slice(&edit));
    sk_buffer_deinit(&edit);
}

void sk_ceiling_write(sk_buffer *out, const sk_keyspace *keyspace, uint64_t ceiling)
{
    sk_slice name = sk_slice_text(row);
    sk_tree_cursor cursor;
    sk_transaction_begin(out);
    sk_tree_seek(&cursor, &keyspace->metadata.tables[SK_TABLE_COUNTERS], name);
    for (sk_slice key; sk_tree_next(&cursor, &key, NULL) && sk_text_begins(key, name);) add_edit(out, key, 0);
    uint64_t bytes = site_bytes(keyspace);
    if (ceiling) add_edit(out, name, ceiling);
    if (ceiling) add_edit(out, sk_slice_text(site_row), bytes + bytes / 16 + SITE_SLACK_MIN);
    sk_transaction_end_given(out, 0, sk_slice_text("+OK\r\n"));
}

static sk_ceiling_account account_of(char kind, uint64_t id)
{
    sk_ceiling_account account;
    snprintf(account.row, sizeof account.row, "%s %c%llx", row, kind, (unsigned long long)id);
    return account;
}

sk_ceiling_account sk_ceiling_user_account(uint32_t user)
{
    return account_of('u', user);
}

sk_ceiling_account sk_ceiling_function_account(sk_slice name)
{
    return account_of('f', sk_hash64(0, name.data, name.size));
}

bool sk_ceiling_is_spent(const sk_keyspace *keyspace, sk_ceiling_account account)
{
    return sk_metadata_counter(&keyspace->metadata, account.row).meta > ACCOUNT_MAX;
}

// A write's weight, less what it only searches or replaces. The commands of a part, such as readings, never count.
static uint64_t growth_of_request(const sk_keyspace *keyspace, const sk_request *request)
{
    const sk_command *command = request->command;
    if (!command || sk_command_part(command) || (command->flags & SK_COMMAND_SEARCHES)) return 0;
    uint64_t weight = sk_keyspace_weight(&keyspace->machine, command, request->argc, request->argv, 0);
    // After a RENAME, the next command may make the value anew.
    bool replaces = weight && (command->keys[0].use & SK_KEY_HOW) != SK_KEY_LOOK && command->run != sk_run_rename &&
                    command->run != sk_run_renamenx;
    sk_value old;
    if (replaces && sk_tree_get(&keyspace->keys, request->argv[command->keys[0].first], &old))
        weight = sk_minus(weight, old.bytes.size);
    return sk_min(weight, UINT32_MAX); // an offset may be any number, and sums must not wrap
}

static uint64_t growth_of(const sk_keyspace *keyspace, sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    uint64_t growth = growth_of_request(keyspace, &read.request);
    sk_request_read_end(&read);
    return growth;
}

uint64_t sk_ceiling_growth(const sk_keyspace *keyspace, sk_slice request)
{
    sk_transaction transaction;
    uint64_t growth = 0;
    if (sk_transaction_read(request, &transaction) < 0) return growth_of(keyspace, request);
    for (sk_slice command; sk_transaction_next(&transaction, &command);) growth += growth_of(keyspace, command);
    return growth;
}

bool sk_ceiling_builds_string(const sk_command *command)
{
    return command->run == sk_run_append || command->run == sk_run_setrange || command->run == sk_run_setbit ||
           command->run == sk_run_bitfield || command->run == sk_run_bitop || command->run == sk_run_iftoken;
}

static uint64_t size_at(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    return sk_tree_get(&keyspace->keys, key, &value) ? value.bytes.size : 0;
}

static uint64_t string_of_request(const sk_keyspace *keyspace, const sk_command *command, size_t argc,
                                  const sk_slice *argv)
{
    if (!command) return 0;
    if (command->run == sk_run_iftoken)
        return string_of_request(keyspace, sk_command_find_fenced(argc, argv), argc - SK_FENCED_AT,
                                 argv + SK_FENCED_AT);
    if (command->run == sk_run_append) return size_at(keyspace, argv[1]) + argv[2].size;
    bool edits = command->run == sk_run_setbit || (command->run == sk_run_setrange && argv[3].size);
    for (size_t i = 2; command->run == sk_run_bitfield && i < argc; i++)
        edits |= sk_slice_equal_nocase(argv[i], "set") || sk_slice_equal_nocase(argv[i], "incrby");
    if (edits) return sk_keyspace_weight(&keyspace->machine, command, argc, argv, 0);
    uint64_t longest = 0;
    for (size_t i = 3; command->run == sk_run_bitop && i < argc; i++) {
        uint64_t size = size_at(keyspace, argv[i]);
        if (size > longest) longest = size;
    }
    return longest;
}

static uint64_t string_of(const sk_keyspace *keyspace, sk_slice command)
{
    sk_slice name;
    const sk_command *found = sk_command_peek(command, &name, 1) ? sk_command_find(name) : NULL;
    if (!found || !sk_ceiling_builds_string(found)) return 0; // most writes need not be read any further
    sk_request_read read;
    sk_request_read_begin(&read, command);
    uint64_t size = string_of_request(keyspace, read.request.command, read.request.argc, read.request.argv);
    sk_request_read_end(&read);
    return size > keyspace->limits.value_size_max ? 0 : size; // the command refuses that itself, and says why
}

uint64_t sk_ceiling_longest_string(const sk_keyspace *keyspace, sk_slice request)
{
    sk_transaction transaction;
    uint64_t longest = 0;
    if (sk_transaction_read(request, &transaction) < 0) return string_of(keyspace, request);
    for (sk_slice command; sk_transaction_next(&transaction, &command);) {
        uint64_t size = string_of(keyspace, command);
        if (size > longest) longest = size;
    }
    return longest;
}

static bool adds_for_program(const sk_keyspace *keyspace, sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_request *request = &read.request;
    bool adds =
        request->command && (sk_command_needs(request->command, request->argc, request->argv) & SK_COMMAND_DENY_OOM);
    SK_EACH_PART (part, keyspace, is_rationed) adds = adds && part->is_rationed(keyspace, request);
    sk_request_read_end(&read);
    return adds;
}

bool sk_ceiling_concerns(const sk_keyspace *keyspace, sk_slice request)
{
    sk_transaction transaction;
    if (sk_transaction_read(request, &transaction) < 0) return adds_for_program(keyspace, request);
    if (!sk_transaction_is_request(&transaction) && transaction.answer != SK_ANSWER_STEP) return false;
    for (sk_slice command; sk_transaction_next(&transaction, &command);) {
        if (adds_for_program(keyspace, command)) return true;
    }
    return false;
}

bool sk_ceiling_refuses(const sk_keyspace *keyspace, sk_slice request, sk_reply *reply)
{
    sk_transaction transaction;
    if (!sk_ceiling_is_exceeded(keyspace, 0) || !sk_ceiling_concerns(keyspace, request)) return false;
    bool is_wrapped = sk_transaction_read(request, &transaction) == 0;
    if (is_wrapped && transaction.answer == SK_ANSWER_ONCE) return false; // it may be a repetition
    sk_reply_errorf(reply, "%s" SK_ERR_CEILING, is_wrapped ? "EXECABORT Transaction discarded because of: " : "");
    return true;
}
