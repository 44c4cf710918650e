#include "node/commit/plan.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "redis/transaction.h"
#include "redis/table.h"

void sk_plan_deinit(sk_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        sk_commit_part *part = &plan->parts[i];
        sk_buffer_deinit(&part->key);
        sk_buffer_deinit(&part->commands);
        sk_buffer_deinit(&part->tickets);
        sk_buffer_deinit(&part->future.reply);
    }
    sk_free(plan->parts);
    sk_buffer_deinit(&plan->order);
    sk_buffer_deinit(&plan->keys);
    *plan = (sk_plan){0};
}

static int compare(const sk_commit_part *part, uint32_t space, const sk_slice *key)
{
    if (part->space != space) return part->space < space ? -1 : 1;
    return key ? sk_slice_compare(sk_buffer_slice(&part->key), *key) : 0;
}

sk_commit_part *sk_plan_part(sk_plan *plan, uint32_t space, const sk_slice *key)
{
    size_t at = 0;
    while (at < plan->count && compare(&plan->parts[at], space, key) < 0) at++;
    if (at < plan->count && !compare(&plan->parts[at], space, key)) return &plan->parts[at];
    if (plan->count == SK_PLAN_PARTS_MAX) return NULL;
    plan->parts = sk_realloc(plan->parts, (plan->count + 1) * sizeof *plan->parts);
    sk_commit_part *part = &plan->parts[at];
    memmove(part + 1, part, (plan->count - at) * sizeof *part);
    *part = (sk_commit_part){.space = space, .number = (uint8_t)plan->count++, .one_key = key != NULL};
    if (key) sk_buffer_append_slice(&part->key, *key);
    return part;
}

const sk_keyspace *sk_votes_of(const sk_space *space)
{
    return space->closing || space->status.remote || !space->kind->votes ? NULL : space->kind->votes(space->machine);
}

// NULL if the space can vote, else the reason.
static const char *why_no_vote(const sk_space *space)
{
    if (space->protocol->refuses.vote) return space->protocol->refuses.vote;
    if (space->status.may_lose) return "it replicates asynchronously, so a failover could lose its vote";
    return NULL;
}

static bool names_its_keys(const sk_request *request)
{
    return sk_request_next_key(request, &(sk_key){0}) && strcmp(request->command->family, "scripting") != 0 &&
           request->command->run != sk_run_eval &&
           !sk_command_has_key_patterns(request->command, request->argc, request->argv) &&
           !sk_command_fences_whole_space(request->command, request->argc, request->argv);
}

// False: beyond a limit.
static bool add(sk_plan *plan, const sk_space *space, const sk_request *request, const uint64_t *ticket)
{
    sk_slice name = {0};
    for (sk_key key = {0}; sk_request_next_key(request, &key);) {
        if (plan->keys.size == SK_PLAN_KEYS_MAX * sizeof(uint64_t)) return false;
        name = request->argv[key.at];
        sk_write_u64(&plan->keys, sk_hash64(space->id, name.data, name.size));
    }
    sk_commit_part *part = sk_plan_part(plan, space->id, space->kind->votes_by_key ? &name : NULL);
    plan->bytes += sk_request_size(request);
    if (!part || plan->bytes > SK_PLAN_BYTES_MAX) return false;
    part->routing = sk_space_routing(space);
    part->command_count += !ticket;
    plan->writes |= (request->command->flags & SK_COMMAND_WRITE) != 0;
    sk_transaction_add(&part->commands, request->argc, request->argv);
    if (ticket) sk_transaction_add_ticket(&part->tickets, *ticket);
    else sk_buffer_append_byte(&plan->order, part->number);
    return part->command_count <= SK_PART_COMMANDS_MAX;
}

bool sk_plan_add(sk_plan *plan, const sk_space *space, const sk_request *request, const uint64_t *ticket,
                 sk_reply *refusal)
{
    const char *why = why_no_vote(space);
    if (why)
        sk_reply_errorf(refusal,
                        "CROSSSPACE space '%s' cannot vote in a transaction across spaces: %s. Nothing was done",
                        space->name, why);
    else if (!names_its_keys(request))
        sk_reply_errorf(refusal,
                        "CROSSSPACE '%s' cannot be part of a transaction across spaces, where each command must name "
                        "the keys to lock. Nothing was done",
                        request->command->name);
    else if (!add(plan, space, request, ticket))
        sk_reply_errorf(refusal,
                        "EXECABORT a transaction across spaces has at most %d keys, %d bytes, and %d participants with "
                        "%d commands each",
                        SK_PLAN_KEYS_MAX, SK_PLAN_BYTES_MAX, SK_PLAN_PARTS_MAX, SK_PART_COMMANDS_MAX);
    else return true;
    return false;
}

void sk_plan_write(const sk_plan *plan, sk_buffer *out)
{
    for (size_t i = 0; i < plan->count; i++) {
        const sk_commit_part *part = &plan->parts[i];
        sk_write_u32(out, part->space);
        sk_write_u8(out, part->number);
        sk_write_u8(out, part->one_key);
        sk_write_sized(out, sk_buffer_slice(&part->key));
    }
}

bool sk_plan_read(sk_plan *plan, sk_slice bytes)
{
    for (sk_reader reader = sk_reader_make(bytes); sk_reader_left(&reader);) {
        uint32_t space = sk_read_u32(&reader);
        uint8_t number = sk_read_u8(&reader);
        bool one_key = sk_read_u8(&reader);
        sk_slice key = sk_read_sized(&reader);
        sk_commit_part *part = reader.bad ? NULL : sk_plan_part(plan, space, one_key ? &key : NULL);
        if (!part) return false;
        part->number = number;
    }
    return plan->count > 0;
}

bool sk_plan_merge_replies(const sk_plan *plan, sk_buffer *out)
{
    sk_reader replies[SK_PLAN_PARTS_MAX];
    for (size_t i = 0; i < plan->count; i++) {
        sk_reader *reader = &replies[plan->parts[i].number];
        *reader = sk_reader_make(sk_buffer_slice(&plan->parts[i].future.reply));
        if (sk_read_u8(reader) != '*') return false;
        while (sk_reader_left(reader) && sk_read_u8(reader) != '\n') continue;
    }
    sk_reply_array(&(sk_reply){.out = out}, plan->order.size);
    for (size_t i = 0; i < plan->order.size; i++) {
        sk_reader *reader = &replies[plan->order.data[i]];
        sk_resp_value value;
        size_t used = 0;
        bool good = sk_resp_value_parse(sk_slice_make(reader->at, sk_reader_left(reader)), &value, &used) == 1;
        sk_resp_value_deinit(&value);
        if (!good) return false;
        sk_buffer_append_slice(out, sk_read_bytes(reader, used));
    }
    return true;
}
