#include "redis/keyspace/keyspace.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/list.h"
#include "redis/commit/prepared.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/claims.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/image.h"
#include "redis/keyspace/long_run.h"
#include "redis/keyspace/once.h"
#include "redis/keyspace/recent.h"
#include "redis/keyspace/watch.h"
#include "resp/number.h"
#include "redis/part.h"
#include "redis/table.h"
#include "redis/transaction.h"

// Expired entries removed by one ordered command, and by one advance, which has nothing else to do.
enum { EXPIRED_PER_APPLY = 32, EXPIRED_PER_ADVANCE = 1024 };
enum { SCRATCH_KEPT_MAX = 64 * 1024 };
enum { SLICE_BUDGET = 4096 };
// Once a transaction has replied so much, only short replies of its writes are kept. Every replica builds them.
enum { WRITE_REPLIES_MAX = 64 * 1024 * 1024, SHORT_REPLY_MAX = 1024 };

static sk_keyspace *keyspace_of(sk_machine *machine)
{
    return SK_CONTAINER(machine, sk_keyspace, machine);
}

static const sk_keyspace *keyspace_of_const(const sk_machine *machine)
{
    return SK_CONTAINER(machine, sk_keyspace, machine);
}

static void begin_entry(sk_keyspace *keyspace, uint64_t clock_ms, uint32_t lead_ms, size_t expired_max)
{
    keyspace->lead_ms = lead_ms;
    sk_keyspace_report_entry(keyspace);
    if (clock_ms > keyspace->clock_ms) keyspace->clock_ms = clock_ms;
    sk_keyspace_remove_expired(keyspace, expired_max);
    SK_EACH_PART (part, keyspace, advance) part->advance(keyspace, expired_max);
    sk_eviction_run(keyspace);
}

static void give_back_scratch(sk_keyspace *keyspace)
{
    sk_recent_pack(keyspace);
    sk_buffer_reset(&keyspace->scratch, SCRATCH_KEPT_MAX);
    sk_buffer_reset(&keyspace->name_key, SCRATCH_KEPT_MAX);
    sk_buffer_reset(&keyspace->expiry_key, SCRATCH_KEPT_MAX);
    sk_buffer_reset(&keyspace->expired_key, SCRATCH_KEPT_MAX);
}

static void run_call(sk_command_call *call, sk_command_run *work)
{
    sk_keyspace *keyspace = call->keyspace;
    keyspace->deadline_given = false;
    sk_keyspace_report(keyspace, call);
    sk_call_run(call, &keyspace->machine, work);
    sk_keyspace_report(keyspace, NULL);
}

static sk_machine_job *run_request(sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request,
                                   uint32_t forbidden, sk_buffer *out)
{
    sk_command_call call = {.keyspace = keyspace,
                            .values = &sk_ordered_values,
                            .context = context,
                            .reply = {.out = out, .resp = context->resp}};
    if (!sk_call_take_request(&call, request)) return NULL;
    if (call.command->flags & forbidden) {
        sk_reply_errorf(&call.reply, "ERR command '%s' cannot run here", call.command->name);
        return NULL;
    }
    if (!sk_call_may_run(&call)) return NULL;
    if (forbidden & SK_COMMAND_WRITE) sk_eviction_read(keyspace, request);
    size_t before = out->size;
    run_call(&call, call.command->run);
    SK_ASSERT(call.job || out->size > before || call.reply.over);
    return call.job;
}

static sk_machine_job *run(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, uint32_t forbidden,
                           sk_buffer *out)
{
    sk_request_read read;
    sk_request_read_begin(&read, bytes);
    sk_machine_job *job = run_request(keyspace, context, &read.request, forbidden, out);
    sk_request_read_end(&read);
    return job;
}

static void apply_one(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    sk_machine_job *job = run(keyspace, context, command, 0, reply);
    if (!job) return;
    while (job->ops->run(job, reply, SLICE_BUDGET)) { // a protocol that orders its reads: no slices
    }
    job->ops->close(job);
}

static void apply_watch(sk_keyspace *keyspace, sk_transaction *transaction, sk_reply *reply)
{
    sk_slice command = {0};
    sk_request_read read;
    sk_transaction_next(transaction, &command);
    if (!sk_request_read_begin(&read, command)) sk_reply_error(reply, "ERR malformed command");
    else sk_reply_integer(reply, (int64_t)sk_watch_begin(keyspace, read.argv + 1, read.request.argc - 1));
    sk_request_read_end(&read);
}

static void apply_once(sk_keyspace *keyspace, const sk_command_context *context, sk_transaction *entry, sk_buffer *out)
{
    sk_once_run once = {.keyspace = keyspace};
    if (!sk_once_begin(&once, context, entry, out)) return;
    apply_one(keyspace, context, once.command, out);
    sk_once_end(&once, out);
}

// False: it is a part's own work. What the leader has run for a part, such as a rule's step, edits that part's table.
static bool apply_all(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, sk_buffer *out)
{
    sk_transaction transaction;
    sk_reply reply = {.out = out, .resp = context->resp};
    if (sk_transaction_read(bytes, &transaction) < 0) {
        sk_reply_error(&reply, "ERR malformed command");
        return true;
    }
    if (transaction.answer == SK_ANSWER_TICKET) {
        apply_watch(keyspace, &transaction, &reply);
        return true;
    }
    if (transaction.answer == SK_ANSWER_ONCE) {
        apply_once(keyspace, context, &transaction, out);
        return true;
    }
    if (transaction.answer == SK_ANSWER_PART) {
        SK_EACH_PART (part, NULL, apply) part->apply(keyspace, context, transaction.step, &reply);
        return false;
    }
    if (transaction.answer == SK_ANSWER_STEP) {
        sk_command_context bounded = *context;
        bounded.may_be_long = false; // a decision does not name the commands that it runs
        sk_prepared_apply(keyspace, &bounded, bytes, out);
        return true;
    }
    bool each = transaction.answer == SK_ANSWER_EACH;
    if (each && !context->admitted && !sk_keyspace_admit(keyspace, context, &transaction, &reply)) return true;
    uint64_t seed = each ? context->seed : transaction.seed;
    size_t begin = out->size;
    if (each) sk_reply_array(&reply, transaction.count);
    bool is_clients = true;
    sk_slice command;
    for (size_t i = 0; sk_transaction_next(&transaction, &command); i++) {
        if (!each && sk_metadata_edit_apply(&keyspace->metadata, command)) {
            is_clients = false;
            continue;
        }
        size_t before = out->size, used = before - begin;
        sk_command_context own = sk_transaction_context(context, seed, i);
        own.reply_max = used < SK_TRANSACTION_REPLY_MAX ? SK_TRANSACTION_REPLY_MAX - used : 1;
        apply_one(keyspace, &own, command, out);
        sk_keyspace_pace(keyspace, 1 + command.size / 16);
        if (!each) out->size = before;
        else if (out->size == before) sk_reply_error(&reply, SK_ERR_TRANSACTION_REPLY);
        if (used > WRITE_REPLIES_MAX && out->size - before > SHORT_REPLY_MAX) {
            out->size = before;
            sk_reply_error(&reply, "ERR the command ran, but the transaction's reply has no room for its result");
        }
    }
    if (!each) sk_buffer_append_slice(out, transaction.reply);
    return is_clients;
}

static bool is_bookkeeping(sk_slice command)
{
    sk_slice argv[3];
    return sk_command_peek(command, argv, 3) == 3 && sk_sets_claim_or_note(argv);
}

static void apply(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    if (!context->is_part) begin_entry(keyspace, context->clock_ms, context->lead_ms, EXPIRED_PER_APPLY);
    uint64_t content = keyspace->content;
    bool is_clients = true;
    if (!context->is_part && sk_prepared_blocks_entry(keyspace, command, context->level))
        sk_buffer_append_text(reply, SK_REPLY_LOCKED);
    else if (sk_is_transaction(command)) is_clients = apply_all(keyspace, context, command, reply);
    else apply_one(keyspace, context, command, reply);
    machine->stored += is_clients && keyspace->content != content && !is_bookkeeping(command);
    sk_keyspace_report(keyspace, NULL);
    give_back_scratch(keyspace);
}

void sk_keyspace_apply_call(sk_command_call *call, sk_command_run *work)
{
    sk_keyspace *keyspace = call->keyspace;
    uint64_t content = keyspace->content;
    SK_ASSERT(call->context->is_part && (call->command->flags & SK_COMMAND_WRITE));
    call->values = &sk_ordered_values;
    if (sk_call_may_run(call)) run_call(call, work);
    keyspace->machine.stored += keyspace->content != content;
    sk_keyspace_report(keyspace, NULL);
    give_back_scratch(keyspace);
}

static void prefetch_keys(const sk_keyspace *keyspace, const sk_slice *commands, size_t count)
{
    sk_slice keys[SK_MACHINE_TOGETHER];
    sk_tree_prefetch(&keyspace->keys, keys, sk_command_peek_keys(commands, count, keys));
}

// A transaction stands for its first few commands.
static void prefetch(sk_machine *machine, const sk_slice *entries, size_t count)
{
    sk_slice commands[SK_MACHINE_TOGETHER];
    size_t gathered = 0;
    for (size_t i = 0; i < count; i++) {
        sk_slice command = entries[i];
        bool several = sk_is_transaction(command);
        sk_transaction rest;
        if (several) sk_transaction_peek(command, &rest);
        for (size_t left = several ? SK_MACHINE_TOGETHER : 1; left; left--) {
            if (several && !sk_transaction_next(&rest, &command)) break;
            commands[gathered++] = command;
            if (gathered < SK_MACHINE_TOGETHER) continue;
            prefetch_keys(keyspace_of(machine), commands, gathered);
            gathered = 0;
        }
    }
    if (gathered) prefetch_keys(keyspace_of(machine), commands, gathered);
}

static void advance(sk_machine *machine, uint64_t clock_ms)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    begin_entry(keyspace, clock_ms, 0, EXPIRED_PER_ADVANCE);
    sk_keyspace_report(keyspace, NULL);
}

// A read has met a run that cannot be read: the error replaces what it has replied from `size` on.
static sk_machine_job *fail_read(const sk_keyspace *keyspace, sk_machine_job *job, sk_buffer *reply, size_t size)
{
    char room[SK_FLASH_ERROR_SIZE];
    if (job) job->ops->close(job);
    reply->size = size;
    sk_reply_error(&(sk_reply){.out = reply, .resp = 2}, sk_flash_error(&keyspace->flash->failures, room));
    return NULL;
}

static sk_machine_job *query(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    if (!context->is_part && sk_prepared_blocks(keyspace, command)) {
        sk_buffer_append_text(reply, SK_REPLY_LOCKED);
        return NULL;
    }
    if (context->may_be_long && !keyspace->fiber && sk_keyspace_is_long_entry(keyspace, command))
        return sk_long_read(keyspace, context, command);
    keyspace->querying = true;
    size_t size = reply->size;
    uint64_t failures = sk_flash_failure_count(keyspace->flash);
    sk_machine_job *job = run(keyspace, context, command, SK_COMMAND_WRITE, reply);
    if (failures != sk_flash_failure_count(keyspace->flash)) job = fail_read(keyspace, job, reply, size);
    keyspace->querying = false;
    give_back_scratch(keyspace);
    return job;
}

static uint64_t next_deadline(const sk_machine *machine)
{
    uint64_t first = sk_keyspace_next_deadline(keyspace_of_const(machine));
    SK_EACH_PART (part, keyspace_of_const(machine), deadline) {
        uint64_t own = part->deadline(keyspace_of_const(machine));
        if (own < first) first = own;
    }
    return first;
}

static uint64_t digest(const sk_machine *machine)
{
    const sk_keyspace *keyspace = keyspace_of_const(machine);
    uint64_t hash = sk_hash_mix(0x5eed, keyspace->content + sk_metadata_digest(&keyspace->metadata));
    hash = sk_hash_mix(hash, keyspace->keys.count);
    hash = sk_hash_mix(hash, keyspace->expiries.count);
    hash = sk_hash_mix(hash, keyspace->changes);
    return sk_hash_mix(hash, keyspace->clock_ms);
}

static size_t memory(const sk_machine *machine)
{
    return (size_t)sk_keyspace_bytes(keyspace_of_const(machine));
}

static bool collect(sk_machine *machine, size_t budget)
{
    bool more = sk_long_runs_collect(keyspace_of(machine), budget);
    return sk_tree_collect(keyspace_of(machine)->garbage, budget) || more;
}

// Of the values that a write may read whole: the sources of ZUNIONSTORE or SORT, the list that LREM searches.
static uint64_t weight_of_sources(const sk_keyspace *keyspace, const sk_command *command, size_t argc,
                                  const sk_slice *argv)
{
    // What is renamed may become the source of the next one.
    bool searches =
        (command->flags & SK_COMMAND_SEARCHES) || command->run == sk_run_rename || command->run == sk_run_renamenx;
    uint64_t weight = 0;
    for (sk_key key = {0}; sk_command_next_key(command, argc, argv, &key);) {
        sk_value value;
        if ((searches || (key.use & SK_KEY_HOW) == SK_KEY_LOOK) && sk_tree_get(&keyspace->keys, argv[key.at], &value))
            weight += sk_value_weight(&value);
    }
    return weight;
}

static uint64_t offset_of(sk_slice text)
{
    int64_t offset;
    return sk_number_parse(text, &offset) && offset > 0 ? (uint64_t)offset : 0;
}

// BITFIELD's #N counts fields of its type, such as u8. The bounds only keep the product from wrapping.
static uint64_t bit_offset_of(sk_slice type, sk_slice offset)
{
    if (!type.size || !offset.size || offset.data[0] != '#') return offset_of(offset);
    uint64_t bits = offset_of(sk_slice_make(type.data + 1, type.size - 1));
    uint64_t index = offset_of(sk_slice_make(offset.data + 1, offset.size - 1));
    return bits > 64 || index > UINT64_MAX / 64 ? UINT64_MAX : bits * index;
}

// About how long a string the command makes, even of a key that is absent.
static uint64_t weight_of_offsets(const sk_command *command, size_t argc, const sk_slice *argv)
{
    if (command->run == sk_run_setrange) return offset_of(argv[2]);
    if (command->run == sk_run_setbit) return offset_of(argv[2]) / 8;
    uint64_t weight = 0;
    for (size_t i = 4; command->run == sk_run_bitfield && i < argc; i++) {
        if (!sk_slice_equal_nocase(argv[i - 2], "set") && !sk_slice_equal_nocase(argv[i - 2], "incrby")) continue;
        uint64_t bytes = bit_offset_of(argv[i - 1], argv[i]) / 8;
        if (bytes > weight) weight = bytes;
    }
    return weight;
}

static bool copies_string(const sk_command *command)
{
    return command->run == sk_run_append || command->run == sk_run_setrange || command->run == sk_run_setbit ||
           command->run == sk_run_bitfield || command->run == sk_run_getex;
}

static bool copies_fields(const sk_command *command)
{
    return command->run == sk_run_hexpire || command->run == sk_run_hpexpire || command->run == sk_run_hexpireat ||
           command->run == sk_run_hpexpireat || command->run == sk_run_hpersist || command->run == sk_run_hgetex;
}

// Of the elements that it may copy: those at the ends of a list, the fields that it names. A packed value is small.
static uint64_t weight_of_elements(const sk_value *value, const sk_command *command, size_t argc, const sk_slice *argv)
{
    const sk_branch *branch = sk_value_branch(value);
    enum sk_key_type type = value->tag & SK_TYPE_MASK;
    uint64_t weight = 0;
    sk_slice key;
    sk_value element;
    if (branch && type == SK_TYPE_LIST && sk_command_moves_element(command)) {
        if (sk_tree_at(&branch->tree[0], 0, &key, &element)) weight += element.bytes.size;
        if (sk_tree_at(&branch->tree[0], branch->tree[0].count - 1, &key, &element)) weight += element.bytes.size;
    }
    if (!branch || type != SK_TYPE_HASH || !copies_fields(command)) return weight;
    sk_buffer name = {0};
    for (size_t i = 2; i < argc; i++) {
        if (sk_tree_get(&branch->tree[0], sk_name_key(&name, argv[i]), &element)) weight += element.bytes.size;
    }
    sk_buffer_deinit(&name);
    return weight;
}

uint64_t sk_keyspace_weight(const sk_machine *machine, const sk_command *command, size_t argc, const sk_slice *argv,
                            uint64_t ahead)
{
    uint32_t needs = argc > 3 ? sk_command_needs(command, argc, argv) : command->flags;
    if (!(needs & SK_COMMAND_RMW)) return 0;
    if (command->run == sk_run_iftoken) {
        const sk_command *fenced = sk_command_find_fenced(argc, argv);
        return fenced ? sk_keyspace_weight(machine, fenced, argc - SK_FENCED_AT, argv + SK_FENCED_AT, ahead) : 0;
    }
    if (command->run == sk_run_sort && sk_command_has_key_patterns(command, argc, argv))
        return SK_COLLECTION_BYTES_MAX; // it may find that much
    sk_value value;
    bool found = sk_tree_get(&keyspace_of_const(machine)->keys, argv[command->keys[0].first], &value);
    uint64_t weight = weight_of_sources(keyspace_of_const(machine), command, argc, argv);
    if (found && value.bytes.size > weight) weight = value.bytes.size;
    if (found) weight += weight_of_elements(&value, command, argc, argv);
    if (ahead && (copies_string(command) || copies_fields(command) || sk_command_reads_sources(command, argc, argv)))
        weight += ahead;
    uint64_t made = weight_of_offsets(command, argc, argv);
    return made > weight ? made : weight;
}

sk_keyspace *sk_keyspace_fork(sk_keyspace *keyspace, sk_tree_garbage *garbage)
{
    SK_ASSERT(!keyspace->changing && !keyspace->is_appending);
    sk_keyspace *fork = sk_alloc_zeroed(sizeof *fork);
    fork->machine.ops = keyspace->machine.ops;
    fork->garbage = garbage ? garbage : &fork->own_garbage;
    fork->limits = keyspace->limits;
    fork->is_default = keyspace->is_default;
    fork->part_local = keyspace->part_local;
    fork->keys = sk_tree_snapshot(&keyspace->keys);
    fork->expiries = sk_tree_snapshot(&keyspace->expiries);
    fork->field_expiries = sk_tree_snapshot(&keyspace->field_expiries);
    sk_tree_init(&fork->recent, fork->garbage);
    sk_tree_init(&fork->read, fork->garbage);
    fork->keys.garbage = fork->field_expiries.garbage = fork->expiries.garbage = fork->garbage;
    fork->index = (sk_key_index){sk_tree_snapshot(&keyspace->index.postings), sk_tree_snapshot(&keyspace->index.due)};
    fork->index.postings.garbage = fork->index.due.garbage = fork->garbage;
    fork->metadata = sk_metadata_snapshot(&keyspace->metadata, fork->garbage);
    fork->clock_ms = keyspace->clock_ms;
    fork->lead_ms = keyspace->lead_ms;
    fork->changes = keyspace->changes;
    fork->content = keyspace->content;
    fork->collected = keyspace->collected;
    fork->history = keyspace->history;
    fork->is_fork = true;
    fork->flash = keyspace->flash;
    fork->floor = sk_keyspace_floor(keyspace);
    sk_flash_hold(fork->flash, fork->floor);
    fork->permanent = keyspace->permanent;
    fork->in_series = keyspace->in_series;
    return fork;
}

#define EXCHANGE(field)                                     \
    do {                                                    \
        __typeof__(keyspace->field) kept = keyspace->field; \
        keyspace->field = fork->field;                      \
        fork->field = kept;                                 \
    } while (0)

// All that sk_keyspace_fork copies and that an entry can change.
void sk_keyspace_exchange(sk_keyspace *keyspace, sk_keyspace *fork)
{
    SK_ASSERT(keyspace->garbage == fork->garbage && !keyspace->changing && !fork->changing);
    keyspace->keeps_journal = false;
    EXCHANGE(keys);
    EXCHANGE(expiries);
    EXCHANGE(field_expiries);
    EXCHANGE(recent);
    EXCHANGE(index);
    EXCHANGE(metadata);
    for (enum sk_table table = 0; table < SK_TABLES; table++) // each keeps its caches
        keyspace->metadata.unwritten[table] = fork->metadata.unwritten[table] = 0;
    EXCHANGE(clock_ms);
    EXCHANGE(changes);
    EXCHANGE(content);
    EXCHANGE(collected);
    EXCHANGE(history);
    EXCHANGE(permanent);
    EXCHANGE(in_series);
}

// It has garbage of its own: what it gives back is what it alone had.
static sk_machine *fork_keyspace(sk_machine *machine)
{
    return &sk_keyspace_fork(keyspace_of(machine), NULL)->machine;
}

static void close_keyspace(sk_machine *machine)
{
    sk_keyspace *keyspace = keyspace_of(machine);
    while (sk_long_runs_collect(keyspace, UINT64_MAX)) continue;
    if (keyspace->is_fork) sk_flash_release(keyspace->flash, keyspace->floor);
    sk_tree_drop(&keyspace->recent);
    sk_tree_drop(&keyspace->read);
    sk_tree_drop(&keyspace->field_expiries);
    sk_tree_drop(&keyspace->keys);
    sk_tree_drop(&keyspace->expiries);
    sk_tree_drop(&keyspace->index.postings);
    sk_tree_drop(&keyspace->index.due);
    sk_metadata_drop(&keyspace->metadata);
    sk_tree_garbage_deinit(&keyspace->own_garbage);
    for (enum sk_cache cache = 0; cache < SK_CACHES; cache++) sk_free(keyspace->caches[cache]);
    sk_buffer_deinit(&keyspace->journal);
    sk_buffer_deinit(&keyspace->scratch);
    sk_buffer_deinit(&keyspace->name_key);
    sk_buffer_deinit(&keyspace->expiry_key);
    sk_buffer_deinit(&keyspace->expired_key);
    sk_key_changes_deinit(&keyspace->touched);
    sk_free(keyspace);
}

static const sk_machine_ops keyspace_ops = {
    .apply = apply,
    .prefetch = prefetch,
    .advance = advance,
    .query = query,
    .fork = fork_keyspace,
    .next_deadline = next_deadline,
    .digest = digest,
    .memory = memory,
    .image_open = sk_keyspace_image_open,
    .image_next = sk_keyspace_image_next,
    .image_close = sk_keyspace_image_close,
    .restore_open = sk_keyspace_restore_open,
    .restore_add = sk_keyspace_restore_add,
    .restore_finish = sk_keyspace_restore_finish,
    .restore_abort = sk_keyspace_restore_abort,
    .collect = collect,
    .close = close_keyspace,
};

sk_machine *sk_keyspace_open(const sk_keyspace_limits *limits)
{
    sk_keyspace *keyspace = sk_alloc_zeroed(sizeof *keyspace);
    keyspace->machine.ops = &keyspace_ops;
    keyspace->limits = *limits;
    keyspace->garbage = &keyspace->own_garbage;
    if (!keyspace->limits.value_size_max) keyspace->limits.value_size_max = SK_VALUE_SIZE_MAX_DEFAULT;
    sk_tree_init(&keyspace->recent, keyspace->garbage);
    sk_tree_init(&keyspace->read, keyspace->garbage);
    sk_tree_init(&keyspace->field_expiries, keyspace->garbage);
    sk_tree_init(&keyspace->keys, keyspace->garbage);
    sk_tree_init(&keyspace->expiries, keyspace->garbage);
    sk_tree_init(&keyspace->index.postings, keyspace->garbage);
    sk_tree_init(&keyspace->index.due, keyspace->garbage);
    sk_metadata_init(&keyspace->metadata, keyspace->garbage);
    return &keyspace->machine;
}

const sk_keyspace *sk_keyspace_of(const sk_machine *machine)
{
    return machine->ops == &keyspace_ops ? keyspace_of_const(machine) : NULL;
}

sk_keyspace_facts sk_keyspace_facts_of(const sk_machine *machine)
{
    const sk_keyspace *keyspace = keyspace_of_const(machine);
    uint64_t expired = sk_keyspace_expired_count(keyspace);
    return (sk_keyspace_facts){.keys = keyspace->keys.count - expired,
                               .expires = keyspace->expiries.count - expired,
                               .bytes = sk_keyspace_bytes(keyspace)};
}

void sk_keyspace_set_default(sk_machine *machine)
{
    if (machine->ops == &keyspace_ops) keyspace_of(machine)->is_default = true;
}

bool sk_keyspace_outgrows(const sk_keyspace *keyspace, const sk_command *command, const sk_slice *argv, uint64_t size)
{
    if (command->run != sk_run_append && command->run != sk_run_setrange) return false;
    sk_value value = {0};
    (void)sk_tree_get(&keyspace->keys, argv[1], &value);
    uint64_t end = command->run == sk_run_append ? value.bytes.size + argv[2].size : offset_of(argv[2]) + argv[3].size;
    return end <= keyspace->limits.value_size_max && (end > size || value.bytes.size > size);
}

void sk_keyspace_set_memory_max(sk_machine *machine, uint64_t bytes)
{
    keyspace_of(machine)->limits.memory_max = bytes;
}

bool sk_keyspace_has_prefix(const sk_machine *machine, sk_slice prefix)
{
    enum { EXPIRED_MAX = 1000 };
    const sk_keyspace *keyspace = keyspace_of_const(machine);
    if (sk_prepared_has_prefix(keyspace, prefix)) return true;
    SK_EACH_PART (part, keyspace, has_prefix)
        if (part->has_prefix(keyspace, prefix)) return true;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &keyspace->keys, prefix);
    sk_slice key;
    sk_value value;
    for (int i = 0; sk_tree_next(&cursor, &key, &value); i++) {
        if (key.size < prefix.size || memcmp(key.data, prefix.data, prefix.size) != 0) return false;
        if (!value.meta || value.meta > keyspace->clock_ms || i == EXPIRED_MAX) return true;
    }
    return false;
}
