#include "redis/registers/registers.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "redis/blocking.h"
#include "redis/commit/prepared.h"
#include "redis/keyspace/image.h"
#include "redis/registers/unpacked.h"
#include "redis/registers/value.h"
#include "redis/part.h"
#include "redis/table.h"
#include "redis/transaction.h"

// Registers without a key must not be listed, so they are metadata. No command runs on `stored` that uses this table.
static const enum sk_table hidden = SK_TABLE_COUNTERS;

enum { REPLY_MAX = 1024 * 1024 };
enum { COMMANDS_MAX = 1024, SLOW_COMMANDS_MAX = 32 }; // of a transaction, which runs in one step
enum { LOCKED_TIMER_MS = 3600 * 1000 };
enum { COLLECTION_BYTES_A_UNIT = 64 }; // of work, to rebuild one
enum { TOMBSTONE_BYTES_FREE = 256 * 1024 };

typedef struct register_machine {
    sk_machine machine;
    sk_keyspace *stored, *scratch;
    sk_list unpacked;
    uint64_t memory_max;
    sk_buffer packed;
} register_machine;

static register_machine *registers_of(const sk_machine *machine)
{
    return SK_CONTAINER(machine, register_machine, machine);
}

static sk_machine *stored_of(const sk_machine *machine)
{
    return &registers_of(machine)->stored->machine;
}

// ---- Which commands ----

// False: it names a key other than `*key`. If `key->data` is NULL, its first key becomes `*key`.
static bool has_only_key(const sk_request *request, sk_slice *key)
{
    for (sk_key at = {0}; sk_request_next_key(request, &at);) {
        if (key->data && !sk_slice_equal(*key, request->argv[at.at])) return false;
        *key = request->argv[at.at];
    }
    return true;
}

static const char *keyless_unsupported(const sk_request *request)
{
    const sk_command *command = request->command;
    for (size_t i = 2; command->run == sk_run_scan && i < request->argc; i += 2) {
        if (sk_slice_equal_nocase(request->argv[i], "type")) return "the values of all keys";
    }
    bool lists = (command->flags & SK_COMMAND_WHOLE_SPACE) && !(command->flags & SK_COMMAND_WRITE);
    return lists || strstr(command->name, "|help") ? NULL : "one order of all keys";
}

const char *sk_registers_unsupported(const sk_request *request)
{
    const sk_command *command = request->command;
    SK_EACH_PART (part, NULL, uses_type)
        if (part->uses_type(request)) return part->needs;
    if (!sk_registers_is_keyed(command)) return keyless_unsupported(request);
    if (sk_part_for(command)->needs) return sk_part_for(command)->needs;
    if (sk_command_fences_whole_space(command, request->argc, request->argv)) return "one order of all keys";
    if (!strcmp(command->family, "scripting")) return "a leader to run it";
    if ((command->flags & SK_COMMAND_BLOCKING) && sk_blocking_parse(request, &(sk_blocking){0}))
        return "to be woken by another client's write";
    return has_only_key(request, &(sk_slice){0}) ? NULL : "several keys in one step";
}

static bool add_key(sk_slice command, sk_slice *key, bool *writes)
{
    sk_request_read read;
    bool good = sk_request_read_begin(&read, command) && read.request.command &&
                sk_registers_is_keyed(read.request.command) && has_only_key(&read.request, key);
    *writes |= good && (read.request.command->flags & SK_COMMAND_WRITE);
    sk_request_read_end(&read);
    return good;
}

static bool is_too_long(sk_transaction transaction)
{
    if (transaction.count > COMMANDS_MAX) return true;
    size_t slow = 0;
    for (sk_slice one, name; sk_transaction_next(&transaction, &one);) {
        const sk_command *row = sk_command_peek(one, &name, 1) ? sk_command_find(name) : NULL;
        slow += !row || !(row->flags & SK_COMMAND_FAST);
    }
    return slow > SLOW_COMMANDS_MAX;
}

static const char *key_of(sk_slice command, sk_slice *key, bool *writes)
{
    *key = (sk_slice){0};
    *writes = sk_is_transaction(command);
    sk_transaction transaction;
    sk_commit_step step;
    if (!*writes) {
        if (!add_key(command, key, writes)) key->data = NULL;
    } else if (sk_commit_step_read(command, &step) && step.one_key) {
        *key = step.data;
    } else if (sk_transaction_read(command, &transaction) == 0) {
        if (transaction.answer != SK_ANSWER_EACH || transaction.tickets.size)
            return "-ERR this space orders each key by itself and has no WATCH: use SET with IFEQ\r\n";
        if (is_too_long(transaction))
            return "-EXECABORT a transaction in this space has at most 1024 commands, and 32 that are not @fast\r\n";
        for (sk_slice one; sk_transaction_next(&transaction, &one);) {
            if (!add_key(one, key, writes))
                return "-ERR this space orders each key by itself, so a transaction has one key: nothing was done\r\n";
        }
    }
    if (!key->data) return "-" SK_ERR_SYNTAX "\r\n";
    return key->size > SK_REGISTER_KEY_MAX ? "-ERR a key of this space has at most 4096 bytes\r\n" : NULL;
}

// ---- Running ----

static size_t memory(const sk_machine *machine)
{
    const sk_keyspace *stored = registers_of(machine)->stored;
    return (size_t)(sk_keyspace_bytes(stored) + stored->metadata.tables[hidden].bytes);
}

static bool is_full(const register_machine *registers)
{
    return registers->memory_max && memory(&registers->machine) > registers->memory_max;
}

// Packs a key space into registers->packed. Returns an error if that cannot replace `value`.
static const char *pack(register_machine *registers, sk_keyspace *from, sk_slice key, const sk_register_value *value)
{
    sk_buffer *packed = &registers->packed;
    if (!sk_register_pack(from, key, SK_REGISTER_SIZE_MAX, sk_unpacked_packing(&registers->unpacked, from), packed))
        return "ERR a value of this space has at most 65536 bytes, since each write copies it: nothing was changed";
    bool grows = packed->size > value->bytes.size;
    return grows && is_full(registers) ? SK_ERR_OOM : NULL;
}

// A COMMIT must not fail, so the limits are checked before the vote, by committing on a fork.
static const char *try_commit(register_machine *registers, sk_keyspace *scratch, const sk_command_context *context,
                              sk_slice key, const sk_register_value *value)
{
    sk_commit_step vote;
    if (!sk_prepared_at(scratch, 0, &vote)) return NULL;
    sk_buffer step = {0}, reply = {0};
    sk_commit_step_write(&step, &(sk_commit_step){.kind = SK_STEP_COMMIT, .id = vote.id, .part = vote.part});
    sk_machine *fork = scratch->machine.ops->fork(&scratch->machine);
    fork->ops->apply(fork, context, sk_buffer_slice(&step), &reply);
    const char *error = pack(registers, SK_CONTAINER(fork, sk_keyspace, machine), key, value);
    registers->machine.work += fork->work;
    fork->ops->close(fork);
    sk_buffer_deinit(&step);
    sk_buffer_deinit(&reply);
    return error;
}

// Takes the scratch key space's contents as the new value, or returns an error and leaves the old one.
static const char *keep(register_machine *registers, sk_keyspace *scratch, const sk_command_context *context,
                        sk_slice key, sk_register_value *value)
{
    sk_buffer *packed = &registers->packed;
    bool was_locked = sk_register_is_locked(sk_buffer_slice(&value->bytes)), locked = sk_prepared_count(scratch) > 0;
    uint64_t deadline = sk_keyspace_next_deadline(scratch);
    // Only a value with a deadline has a clock of its own, and PREPARE and COMMIT must share one.
    if (locked && deadline == UINT64_MAX) deadline = context->clock_ms + LOCKED_TIMER_MS;
    if (!was_locked) {
        const char *error =
            locked ? try_commit(registers, scratch, context, key, value) : pack(registers, scratch, key, value);
        if (error) return error;
    }
    if (was_locked || locked) {
        if (!sk_register_pack(scratch, key, (was_locked ? 4 : 3) * SK_REGISTER_SIZE_MAX, NULL, packed))
            return "ERR the commands for one key of this space are too large: nothing was changed";
    }
    sk_buffer old = value->bytes;
    value->bytes = *packed;
    *packed = old;
    value->deadline_ms = deadline == UINT64_MAX ? 0 : deadline;
    value->deadline_set |= scratch->deadline_set;
    return NULL;
}

static bool only_reads(sk_slice command)
{
    bool writes = false;
    return !sk_is_transaction(command) && add_key(command, &(sk_slice){0}, &writes) && !writes;
}

// As keep. Packing waits for the last command of a batch if it cannot fail. `before` is what the commands so far have
// left, if the bytes are behind.
static const char *keep_later(register_machine *registers, sk_keyspace *scratch, sk_keyspace *before,
                              const sk_command_context *context, sk_slice key, sk_register_value *value)
{
    value->behind = !is_full(registers) && sk_register_size_bound(scratch, key) <= SK_REGISTER_SIZE_MAX;
    if (value->behind) value->deadline_set |= scratch->deadline_set;
    const char *error = value->behind ? NULL : keep(registers, scratch, context, key, value);
    if (error && before) {
        const char *never = keep(registers, before, context, key, value);
        SK_ASSERT(!never);
    }
    return error;
}

// Runs the command on a key space that holds the value. Returns an error if the value stays as it was.
static const char *run_on(register_machine *registers, sk_keyspace *scratch, const sk_command_context *context,
                          sk_slice key, sk_slice command, sk_register_value *value, sk_buffer *reply)
{
    bool lasts = scratch != registers->scratch && reply;
    scratch->clock_ms = context->clock_ms;
    scratch->deadline_given = scratch->deadline_set = false;
    bool stays = lasts && sk_keyspace_next_deadline(scratch) > scratch->clock_ms && only_reads(command);
    sk_keyspace *before = lasts && !stays && value->behind ? sk_keyspace_fork(scratch, scratch->garbage) : NULL;
    sk_keyspace_remove_expired(scratch, SIZE_MAX);
    sk_command_context bounded = *context;
    bounded.reply_max = REPLY_MAX;
    if (reply) scratch->machine.ops->apply(&scratch->machine, &bounded, command, reply);
    if (stays) return NULL;
    value->behind = false;
    const char *error = lasts ? keep_later(registers, scratch, before, context, key, value)
                              : keep(registers, scratch, context, key, value);
    if (before) before->machine.ops->close(&before->machine);
    return error;
}

static void run(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_slice command,
                sk_register_value *value, sk_buffer *reply)
{
    register_machine *registers = registers_of(machine);
    sk_slice bytes = sk_buffer_slice(&value->bytes);
    sk_unpacked *kept =
        sk_unpacked_is_worth(bytes) ? sk_unpacked_open(&registers->unpacked, key, &registers->scratch->limits) : NULL;
    sk_keyspace *scratch = kept ? kept->keyspace : registers->scratch;
    SK_ASSERT(!value->behind || (kept && kept->packing.bytes.size));
    bool rebuilds = !value->behind && !(kept && sk_slice_equal(sk_buffer_slice(&kept->packing.bytes), bytes));
    if (kept && rebuilds) sk_register_packing_set(&kept->packing, bytes);
    bool good = !rebuilds || sk_register_unpack(scratch, key, bytes);
    scratch->machine.work = scratch->machine.hits = scratch->machine.misses = scratch->machine.expired = 0;
    size_t before = reply ? reply->size : 0;
    const char *error =
        good ? run_on(registers, scratch, context, key, command, value, reply) : "ERR the value of this key is damaged";
    if (reply && (error || reply->size == before)) {
        reply->size = before;
        sk_reply_error(&(sk_reply){.out = reply, .resp = context->resp},
                       error ? error : "ERR a reply of this space has at most 1048576 bytes");
    }
    machine->work += 1 + scratch->machine.work +
                     (value->bytes.size + (reply ? reply->size - before : 0)) / SK_WORK_BYTES +
                     (rebuilds ? scratch->collected / COLLECTION_BYTES_A_UNIT : 0);
    machine->hits += scratch->machine.hits;
    machine->misses += scratch->machine.misses;
    machine->expired += scratch->machine.expired;
    if (!kept) return;
    sk_tree_collect_since(scratch->garbage, 0);
    if (error || !sk_unpacked_is_worth(sk_buffer_slice(&value->bytes))) sk_unpacked_close(kept);
    else if (rebuilds || value->bytes.data != bytes.data) // keep() has exchanged the buffers
        sk_unpacked_trim(&registers->unpacked);
}

// ---- Storing ----

static bool get(const sk_machine *machine, sk_slice key, sk_slice *bytes)
{
    const sk_keyspace *stored = registers_of(machine)->stored;
    sk_value value;
    if (!sk_tree_get(&stored->keys, key, &value) && !sk_tree_get(&stored->metadata.tables[hidden], key, &value))
        return false;
    *bytes = value.bytes;
    return true;
}

static bool next(const sk_machine *machine, sk_slice from, sk_slice *key, sk_slice *bytes)
{
    const sk_keyspace *stored = registers_of(machine)->stored;
    const sk_tree *trees[] = {&stored->keys, &stored->metadata.tables[hidden]};
    bool found = false;
    for (size_t i = 0; i < 2; i++) {
        sk_tree_cursor cursor;
        sk_slice first;
        sk_value value;
        sk_tree_seek(&cursor, trees[i], from);
        if (!sk_tree_next(&cursor, &first, &value) || (found && sk_slice_compare(*key, first) < 0)) continue;
        *key = first;
        *bytes = value.bytes;
        found = true;
    }
    return found;
}

// Recovery must find locks without reading all registers, so `stored` has a copy of each.
static void index_lock(register_machine *registers, sk_slice key, sk_slice value)
{
    bool locked = sk_register_is_locked(value) && sk_register_unpack(registers->scratch, key, value);
    if (locked || sk_prepared_count(registers->stored))
        sk_prepared_mirror(registers->stored, key, locked ? registers->scratch : NULL);
}

static void put(sk_machine *machine, sk_slice key, sk_slice bytes, sk_slice value)
{
    index_lock(registers_of(machine), key, value);
    sk_keyspace *stored = registers_of(machine)->stored;
    if (sk_register_has_key(value)) {
        uint64_t count = stored->keys.count;
        sk_keyspace_put(stored, key, (sk_value){.bytes = bytes, .tag = SK_TYPE_STRING});
        if (stored->keys.count > count) sk_metadata_remove(&stored->metadata, hidden, key);
    } else {
        sk_metadata_put(&stored->metadata, hidden, key, bytes, 0);
        sk_keyspace_remove(stored, key);
    }
}

static void remove_register(sk_machine *machine, sk_slice key)
{
    index_lock(registers_of(machine), key, (sk_slice){0});
    sk_metadata_remove(&registers_of(machine)->stored->metadata, hidden, key);
    sk_keyspace_remove(registers_of(machine)->stored, key);
}

static void clear(sk_machine *machine)
{
    sk_metadata_drop(&registers_of(machine)->stored->metadata);
    sk_keyspace_remove_all(registers_of(machine)->stored);
}

// Even a write that fails leaves a tombstone, and those stay while a member is away. So a full space with many of them
// takes no write to a key without a register. A transaction across spaces must be able to finish, though.
static const char *admit(const sk_machine *machine, sk_slice command, sk_slice *key, bool *writes)
{
    const register_machine *registers = registers_of(machine);
    const char *error = key_of(command, key, writes);
    if (error || !*writes || registers->stored->metadata.tables[hidden].bytes < TOMBSTONE_BYTES_FREE) return error;
    if (!is_full(registers) || get(machine, *key, &(sk_slice){0})) return NULL;
    return sk_commit_step_read(command, &(sk_commit_step){0}) ? NULL : "-" SK_ERR_OOM "\r\n";
}

static const sk_register_ops register_ops = {
    .admit = admit, .run = run, .get = get, .next = next, .put = put, .remove = remove_register, .clear = clear};

// ---- The machine ----

// A job of the stored key space, whose work counts as this machine's.
typedef struct register_listing {
    sk_machine_job job, *inner;
    sk_machine *machine;
} register_listing;

static bool run_listing(sk_machine_job *job, sk_buffer *reply, size_t budget)
{
    register_listing *listing = SK_CONTAINER(job, register_listing, job);
    uint64_t work = stored_of(listing->machine)->work;
    bool more = listing->inner->ops->run(listing->inner, reply, budget);
    listing->machine->work += stored_of(listing->machine)->work - work;
    return more;
}

static void close_listing(sk_machine_job *job)
{
    register_listing *listing = SK_CONTAINER(job, register_listing, job);
    listing->inner->ops->close(listing->inner);
    sk_free(listing);
}

static const sk_machine_job_ops listing_ops = {.run = run_listing, .close = close_listing};

static sk_machine_job *query(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    if (add_key(command, &(sk_slice){0}, &(bool){false})) {
        sk_reply_error(&(sk_reply){.out = reply, .resp = context->resp}, "ERR one node alone cannot read this key");
        return NULL;
    }
    sk_machine *stored = stored_of(machine);
    uint64_t work = stored->work;
    sk_command_context unlocked = *context;
    unlocked.is_part = true; // a listing is of no single moment, so it need not wait for locks
    sk_machine_job *job = stored->ops->query(stored, &unlocked, command, reply);
    machine->work += stored->work - work;
    if (!job) return NULL;
    register_listing *listing = sk_alloc(sizeof *listing);
    *listing = (register_listing){.job.ops = &listing_ops, .inner = job, .machine = machine};
    return &listing->job;
}

static void prefetch(sk_machine *machine, const sk_slice *commands, size_t count)
{
    stored_of(machine)->ops->prefetch(stored_of(machine), commands, count);
}

static uint64_t next_deadline(const sk_machine *machine)
{
    return UINT64_MAX; // each value has a clock of its own
}

static uint64_t digest(const sk_machine *machine)
{
    return registers_of(machine)->stored->keys.count; // the rest differs between nodes
}

static sk_machine_image *image_open(sk_machine *machine)
{
    return sk_keyspace_image_open(stored_of(machine));
}

static sk_machine_restore *restore_open(sk_machine *machine)
{
    return sk_keyspace_restore_open(stored_of(machine));
}

static bool collect(sk_machine *machine, size_t budget)
{
    return sk_tree_collect(registers_of(machine)->stored->garbage, budget);
}

static void close_machine(sk_machine *machine)
{
    register_machine *registers = registers_of(machine);
    registers->stored->machine.ops->close(&registers->stored->machine);
    registers->scratch->machine.ops->close(&registers->scratch->machine);
    sk_unpacked_close_all(&registers->unpacked);
    sk_buffer_deinit(&registers->packed);
    sk_free(registers);
}

static const sk_machine_ops machine_ops = {
    .query = query,
    .prefetch = prefetch,
    .next_deadline = next_deadline,
    .digest = digest,
    .memory = memory,
    .image_open = image_open,
    .image_next = sk_keyspace_image_next,
    .image_close = sk_keyspace_image_close,
    .restore_open = restore_open,
    .restore_add = sk_keyspace_restore_add,
    .restore_finish = sk_keyspace_restore_finish,
    .restore_abort = sk_keyspace_restore_abort,
    .collect = collect,
    .close = close_machine,
};

sk_machine *sk_registers_open(void)
{
    const sk_keyspace_limits limits = {.value_size_max = 2 * SK_REGISTER_SIZE_MAX};
    register_machine *registers = sk_alloc_zeroed(sizeof *registers);
    registers->machine = (sk_machine){.ops = &machine_ops, .registers = &register_ops};
    registers->stored = SK_CONTAINER(sk_keyspace_open(&limits), sk_keyspace, machine);
    registers->scratch = SK_CONTAINER(sk_keyspace_open(&limits), sk_keyspace, machine);
    sk_list_init(&registers->unpacked);
    return &registers->machine;
}

sk_keyspace_facts sk_registers_facts(const sk_machine *machine)
{
    return (sk_keyspace_facts){.keys = registers_of(machine)->stored->keys.count, .bytes = memory(machine)};
}

const sk_keyspace *sk_registers_votes(const sk_machine *machine)
{
    return registers_of(machine)->stored;
}

void sk_registers_set_memory_max(sk_machine *machine, uint64_t bytes)
{
    registers_of(machine)->memory_max = bytes;
}
