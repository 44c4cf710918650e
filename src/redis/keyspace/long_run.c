#include "redis/keyspace/long_run.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "redis/keyspace/collection.h"
#include "redis/keyspace/eviction.h"
#include "redis/listing.h"
#include "redis/notice.h"
#include "redis/part.h"
#include "redis/table.h"
#include "redis/transaction.h"
#include "resp/number.h"

enum {
    STACK_SIZE = 120 * 1024,       // below the size from which malloc makes a system call
    COMMAND_SIZE_LONG = 16 * 1024, // of RESTORE, whose payload may be compressed
    ENTRY_SIZE_LONG = 256 * 1024,  // of a transaction
    JOB_UNITS = 1000,
};

// ---- Runs ----

static void work(void *argument)
{
    sk_long_run *run = argument;
    run->work(run);
}

void sk_long_run_begin(sk_long_run *run, sk_machine *machine, size_t stack_size)
{
    run->keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    run->fork = sk_keyspace_fork(run->keyspace, run->keyspace->garbage);
    run->fork->fiber = sk_fiber_open(work, run, stack_size);
}

static bool resume(sk_long_run *run, uint64_t units)
{
    sk_flash *flash = run->fork->flash;
    if (!flash) return sk_fiber_run(run->fork->fiber, units);
    sk_flash_failures others = flash->failures;
    flash->failures = run->failures;
    bool more = sk_fiber_run(run->fork->fiber, units);
    run->failures = flash->failures;
    flash->failures = others;
    return more;
}

bool sk_long_run_slice(sk_long_run *run, uint64_t units)
{
    bool more = resume(run, units);
    run->keyspace->machine.work += more ? units : 1;
    return more;
}

static void free_run(sk_long_run *run)
{
    if (run->keyspace->reading == run) run->keyspace->reading = NULL;
    sk_fiber_close(run->fork->fiber);
    run->fork->machine.ops->close(&run->fork->machine);
    run->close(run);
}

void sk_long_run_end(sk_long_run *run)
{
    run->abandoned = true;
    if (resume(run, 0)) {
        run->next = run->keyspace->abandoned;
        run->keyspace->abandoned = run;
    } else {
        free_run(run);
    }
}

bool sk_long_runs_collect(sk_keyspace *keyspace, uint64_t units)
{
    sk_long_run *run = keyspace->abandoned;
    if (!run) return false;
    if (resume(run, units)) return true;
    keyspace->abandoned = run->next;
    free_run(run);
    return true;
}

// ---- The guess ----

typedef struct extent {
    uint64_t keys, elements, bytes;
} extent;

static void add_keys(extent *sum, const sk_keyspace *keyspace, const sk_request *request)
{
    sk_value value;
    for (sk_key key = {0}; sk_request_next_key(request, &key); sum->keys++) {
        if (!sk_tree_get(&keyspace->keys, request->argv[key.at], &value)) continue;
        const sk_branch *branch = sk_value_branch(&value);
        sum->bytes += sk_value_weight(&value);
        sum->elements += branch ? branch->paged_count : value.bytes.size / 8; // about as many are packed there
        for (uint32_t i = 0; branch && i < branch->count; i++) sum->elements += branch->tree[i].count;
    }
}

// A join looks for each element in each key.
static bool is_large(extent sum, uint64_t times)
{
    return times && (sum.elements > SK_COLLECTION_STEPS_MAX / times || sum.bytes > SK_COLLECTION_BYTES_MAX / times);
}

static bool has_large_count(const sk_request *request)
{
    int64_t count;
    for (size_t i = 2; i < request->argc; i++) {
        if (!sk_number_parse(request->argv[i], &count)) continue;
        if (count > SK_COLLECTION_STEPS_MAX || count < -SK_COLLECTION_STEPS_MAX) return true;
    }
    return false;
}

// What IFTOKEN wraps decides.
static sk_request unwrapped(const sk_request *request)
{
    if (!request->command || request->command->run != sk_run_iftoken) return *request;
    return (sk_request){sk_command_find_fenced(request->argc, request->argv), request->argc - SK_FENCED_AT,
                        request->argv + SK_FENCED_AT};
}

bool sk_keyspace_walks_far(const sk_keyspace *keyspace, const sk_request *request)
{
    if (request->command->flags & SK_COMMAND_COUNTED) return has_large_count(request);
    if (!(request->command->flags & SK_COMMAND_WALKS)) return false;
    if (sk_request_size(request) > COMMAND_SIZE_LONG) return true;
    if (sk_command_has_key_patterns(request->command, request->argc, request->argv)) return true;
    extent sum = {0};
    add_keys(&sum, keyspace, request);
    return is_large(sum, sum.keys);
}

bool sk_keyspace_is_long(const sk_keyspace *keyspace, const sk_request *request)
{
    sk_request inner = unwrapped(request);
    if (!inner.command || !(inner.command->flags & (SK_COMMAND_COUNTED | SK_COMMAND_WALKS))) return false;
    const sk_part *part = sk_part_for(inner.command);
    return (part->is_long ? part->is_long : sk_keyspace_walks_far)(keyspace, &inner);
}

// By its name alone, since this is asked of every entry.
static uint32_t long_flags(sk_slice command)
{
    sk_slice name;
    const sk_command *row = sk_command_peek(command, &name, 1) ? sk_command_find(name) : NULL;
    if (row && row->run == sk_run_iftoken) return SK_COMMAND_WALKS;
    return row ? row->flags & (SK_COMMAND_WALKS | SK_COMMAND_COUNTED) : 0;
}

// Earlier commands may move a large value to the key that a later one walks, so all keys count.
static bool is_long_transaction(const sk_keyspace *keyspace, sk_slice bytes)
{
    sk_transaction transaction;
    sk_slice command;
    uint32_t flags = 0;
    sk_transaction_peek(bytes, &transaction);
    while (sk_transaction_next(&transaction, &command)) flags |= long_flags(command);
    if (!flags || sk_transaction_read(bytes, &transaction) < 0) return false;
    extent sum = {0};
    bool found = false;
    while (!found && sk_transaction_next(&transaction, &command)) {
        sk_request_read read;
        sk_request_read_begin(&read, command);
        if (flags & SK_COMMAND_WALKS) add_keys(&sum, keyspace, &read.request);
        found = sk_keyspace_is_long(keyspace, &read.request) || is_large(sum, 1);
        sk_request_read_end(&read);
    }
    return found;
}

bool sk_keyspace_is_long_entry(const sk_keyspace *keyspace, sk_slice command)
{
    if (sk_is_transaction(command)) return command.size > ENTRY_SIZE_LONG || is_long_transaction(keyspace, command);
    if (!long_flags(command)) return false;
    sk_request_read read;
    sk_request_read_begin(&read, command);
    bool found = sk_keyspace_is_long(keyspace, &read.request);
    sk_request_read_end(&read);
    return found;
}

// ---- Reads and writes ----

struct sk_rehearsal {
    sk_long_run run;
    sk_command_context context;
    sk_buffer command, reply, notices, part_events;
};

static void close_rehearsal(sk_long_run *run)
{
    sk_rehearsal *self = SK_CONTAINER(run, sk_rehearsal, run);
    sk_buffer_deinit(&self->command);
    sk_buffer_deinit(&self->reply);
    sk_buffer_deinit(&self->notices);
    sk_buffer_deinit(&self->part_events);
    sk_free(self);
}

static sk_rehearsal *begin(sk_machine *machine, const sk_command_context *context, sk_slice command,
                           void (*what)(sk_long_run *run))
{
    sk_rehearsal *self = sk_alloc_zeroed(sizeof *self);
    self->run = (sk_long_run){.work = what, .close = close_rehearsal};
    self->context = *context;
    sk_buffer_append_slice(&self->command, command);
    sk_long_run_begin(&self->run, machine, STACK_SIZE);
    return self;
}

static void apply(sk_long_run *run)
{
    sk_rehearsal *self = SK_CONTAINER(run, sk_rehearsal, run);
    sk_machine *fork = &run->fork->machine;
    if (!run->abandoned) fork->ops->apply(fork, &self->context, sk_buffer_slice(&self->command), &self->reply);
}

sk_rehearsal *sk_rehearsal_begin(sk_machine *machine, const sk_command_context *context, sk_slice command,
                                 bool with_notices)
{
    sk_rehearsal *self = begin(machine, context, command, apply);
    if (with_notices) self->run.fork->machine.notices = &self->notices;
    self->run.fork->part_events = &self->part_events;
    if (self->run.keyspace->journal.capacity) (void)sk_buffer_reserve(&self->run.fork->journal, 1);
    return self;
}

bool sk_rehearsal_slice(sk_rehearsal *rehearsal, uint64_t units)
{
    return sk_long_run_slice(&rehearsal->run, units);
}

// A journal without capacity has overflowed. One that nobody takes must not grow, and the exchange ends `keeps_journal`.
static void take_journal(sk_keyspace *keyspace, const sk_buffer *news)
{
    if (!news->capacity || (news->size && !keyspace->keeps_journal)) sk_buffer_deinit(&keyspace->journal);
    else if (news->size) sk_buffer_append_slice(&keyspace->journal, sk_buffer_slice(news));
}

void sk_rehearsal_take(sk_rehearsal *rehearsal, const sk_command_context *context, sk_buffer *reply)
{
    const sk_command_context *own = &rehearsal->context;
    SK_ASSERT(own->clock_ms == context->clock_ms && own->wall_offset_ms == context->wall_offset_ms);
    SK_ASSERT(own->seed == context->seed && !sk_fiber_run(rehearsal->run.fork->fiber, 0));
    sk_keyspace *keyspace = rehearsal->run.keyspace, *fork = rehearsal->run.fork;
    take_journal(keyspace, &fork->journal);
    sk_keyspace_exchange(keyspace, fork);
    sk_flash_failures failed = rehearsal->run.failures;
    failed.count += sk_flash_failure_count(keyspace->flash);
    if (rehearsal->run.failures.count) keyspace->flash->failures = failed;
    keyspace->machine.expired += fork->machine.expired;
    keyspace->machine.evicted += fork->machine.evicted;
    keyspace->machine.stored += fork->machine.stored;
    keyspace->machine.work += fork->machine.work;
    sk_buffer_append_slice(reply, sk_buffer_slice(&rehearsal->reply));
    if (keyspace->part_events) sk_buffer_append_slice(keyspace->part_events, sk_buffer_slice(&rehearsal->part_events));
    if (!keyspace->machine.notices) return;
    sk_buffer_append_slice(keyspace->machine.notices, sk_buffer_slice(&rehearsal->notices));
    if (!fork->machine.notices) sk_notice_add(keyspace->machine.notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
}

void sk_rehearsal_end(sk_rehearsal *rehearsal)
{
    if (rehearsal) sk_long_run_end(&rehearsal->run);
}

typedef struct long_read {
    sk_listing listing; // first
    sk_rehearsal *running;
    bool begun;
} long_read;

static void query(sk_long_run *run)
{
    sk_rehearsal *self = SK_CONTAINER(run, sk_rehearsal, run);
    sk_machine *fork = &run->fork->machine;
    if (run->abandoned) return;
    sk_machine_job *job = fork->ops->query(fork, &self->context, sk_buffer_slice(&self->command), &self->reply);
    while (job && !run->abandoned && job->ops->run(job, &self->reply, JOB_UNITS))
        sk_keyspace_pace(run->fork, JOB_UNITS);
    if (job) job->ops->close(job);
}

// After their first slice, long reads run one at a time, so that their memory does not add up. Those that wait work on
// the one that runs, whose own client may be slow or gone.
static bool read_slice(long_read *read, size_t budget)
{
    sk_long_run *own = &read->running->run;
    sk_keyspace *keyspace = own->keyspace;
    sk_long_run *next = read->begun && keyspace->reading ? keyspace->reading : own;
    read->begun = true;
    bool more = sk_long_run_slice(next, budget);
    if (more && !keyspace->reading) keyspace->reading = next;
    if (!more && keyspace->reading == next) keyspace->reading = NULL;
    return more || next != own;
}

static size_t find_reply(sk_listing *listing, sk_reply *body, size_t budget)
{
    sk_rehearsal *running = SK_CONTAINER(listing, long_read, listing)->running;
    listing->found_all = !read_slice(SK_CONTAINER(listing, long_read, listing), budget);
    const sk_keyspace *fork = running->run.fork;
    listing->working = (size_t)fork->working + fork->scratch.size + running->reply.size;
    if (!listing->found_all) return 0;
    listing->machine->hits += running->run.fork->machine.hits;
    listing->machine->misses += running->run.fork->machine.misses;
    body->over = !running->reply.size;
    sk_buffer_deinit(body->out);
    *body->out = running->reply;
    running->reply = (sk_buffer){0};
    return 0;
}

static void no_head(const sk_listing *listing, sk_reply *reply) {}

static void close_read(sk_listing *listing)
{
    sk_rehearsal_end(SK_CONTAINER(listing, long_read, listing)->running);
}

sk_machine_job *sk_long_read(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command)
{
    static const sk_listing_ops ops = {.find = find_reply, .head = no_head, .close = close_read};
    long_read *read = sk_alloc_zeroed(sizeof *read);
    sk_request_read request;
    if (sk_request_read_begin(&request, command) && request.request.command)
        sk_eviction_read(keyspace, &request.request);
    sk_request_read_end(&request);
    read->running = begin(&keyspace->machine, context, command, query);
    return sk_listing_begin(&read->listing, &ops, &(sk_command_call){.context = context}, &keyspace->machine);
}
