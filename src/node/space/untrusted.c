#include "node/space/untrusted.h"

#include "base/hash.h"
#include "base/words.h"
#include "eval/eval.h"
#include "protocol/byzantine.h"
#include "resp/number.h"
#include "redis/transaction.h"
#include "trust/reply.h"
#include "redis/part.h"

enum { TRANSACTION_COMMANDS_MAX = 32 }; // never changes

// ---- What may run. These return an error reply, or NULL ----

static const char *command_refused(sk_slice command, unsigned level)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    const sk_command *row = read.request.command;
    sk_request_read_end(&read);
    bool too_new = row && (level < sk_command_level(row) || level < sk_part_for(row)->level);
    if (!row || too_new) // word for word as an older member answers
        return "-ERR unknown command, or wrong number of arguments\r\n";
    if (sk_eval_is_scripting(row))
        return "-ERR scripts run on one node, and this space trusts no single node: use WATCH and MULTI\r\n";
    if (row->flags & (SK_COMMAND_WRITE | SK_COMMAND_FAST)) return NULL;
    return "-ERR in this space, transactions and signed calls take only writes and @fast reads\r\n";
}

// A given answer without commands is how a node orders a refusal of its own client.
static const char *request_refused(sk_slice request, unsigned level)
{
    static const char foreign[] = "-ERR this space takes no part in that kind of transaction\r\n";
    sk_transaction transaction;
    sk_slice command;
    if (!request.size) return NULL;
    if (!sk_is_transaction(request)) return command_refused(request, level);
    if (sk_transaction_read(request, &transaction) < 0) return foreign;
    if (transaction.answer == SK_ANSWER_GIVEN && !transaction.count) return NULL;
    if (transaction.answer != SK_ANSWER_EACH && transaction.answer != SK_ANSWER_TICKET) return foreign;
    for (uint64_t ticket; sk_transaction_next_watch(&transaction, &command, &ticket);) continue;
    if (transaction.count > TRANSACTION_COMMANDS_MAX)
        return "-ERR a transaction in this space has 32 commands at most\r\n";
    const char *why = NULL;
    while (!why && sk_transaction_next(&transaction, &command)) why = command_refused(command, level);
    return why;
}

// ---- Calls ----

static void run_call(sk_space *space, const sk_effect *effect, unsigned level, size_t argc, const sk_slice *argv,
                     sk_buffer *reply)
{
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    sk_command_context context = {.clock_ms = space->clock.applied_ms,
                                  .seed = sk_hash_mix(effect->apply.position, effect->apply.epoch),
                                  .resp = 2,
                                  .level = (uint8_t)level,
                                  .grown_max = SK_GROWN_MAX,
                                  .reply_max = SK_CALL_REPLY_MAX};
    const char *why = command_refused(sk_buffer_slice(&command), level);
    uint64_t stored = space->machine->stored;
    if (why) sk_buffer_append_text(reply, why);
    else space->machine->ops->apply(space->machine, &context, sk_buffer_slice(&command), reply);
    if (space->machine->stored != stored) space->stored = effect->apply.position;
    sk_buffer_deinit(&command);
    if (reply->size && reply->size <= SK_CALL_REPLY_MAX) return;
    sk_buffer_clear(reply);
    sk_buffer_append_text(reply, "-ERR the command ran, but a signed reply has 64 KiB at most\r\n");
}

// Sets `out` to the call's one result, or returns an error. Errors are not signed: another copy may yet run.
static const char *settle_call(sk_space *space, sk_calls *calls, const sk_effect *effect, const sk_envelope *envelope,
                               const sk_request *words, const sk_kept_call **out)
{
    sk_node_id origin = envelope->origin;
    int64_t deadline, now = (int64_t)space->clock.applied_ms;
    if (words->argc < 3 || !sk_number_parse(words->argv[1], &deadline) || deadline <= now ||
        deadline > now + SK_CALL_LIFE_MAX_MS)
        return "-ERR the call's deadline has passed, or is more than 30 s ahead of the space's clock\r\n";
    sk_kept_call call = {.deadline_ms = (uint64_t)deadline, .origin = origin};
    call.digest = sk_call_digest(words->argc, words->argv);
    if ((*out = sk_calls_find(calls, &call.digest))) return NULL;
    if (!sk_calls_have_room(calls, origin)) return "-BUSY this member has too many calls before their deadline\r\n";
    sk_buffer_reset(&space->reply, SK_SPACE_SCRATCH_KEPT);
    run_call(space, effect, envelope->level, words->argc - 2, words->argv + 2, &space->reply);
    call.reply = sk_buffer_slice(&space->reply);
    sk_calls_add(calls, &call);
    *out = sk_calls_find(calls, &call.digest);
    return NULL;
}

static sk_slice signed_reply(sk_space *space, const sk_trust *trust, const sk_kept_call *call)
{
    sk_signature signature;
    sk_reply_sign(trust, &call->digest, call->reply, &signature);
    sk_reply reply = {.out = &space->reply, .resp = 2};
    sk_buffer_clear(reply.out);
    sk_reply_array(&reply, 3);
    sk_reply_integer(&reply, space->env->identity.node);
    sk_reply_bulk(&reply, call->reply);
    sk_reply_bulk(&reply, sk_slice_make(&signature, sizeof signature));
    return sk_buffer_slice(reply.out);
}

// ---- Requests ----

bool sk_untrusted_execute(sk_space *space, sk_calls *calls, const sk_trust *trust, const sk_effect *effect,
                          sk_envelope *envelope, sk_applied *out)
{
    bool control = (envelope->flags & SK_ENVELOPE_CONTROL) && envelope->command.size;
    const char *why = NULL;
    if (!control) why = request_refused(envelope->command, envelope->level);
    else if (!sk_slice_equal(envelope->command, sk_controls_checkpoint())) why = "-ERR the genesis decides that\r\n";
    else if (space->checkpoint == space->applied) why = "-ERR this batch has had its checkpoint\r\n";
    // A liar reports nothing as answered. Nothing is sent twice here, so one bundle's replies are enough to keep.
    if (envelope->number - envelope->answered > SK_BUNDLE_COUNT_MAX)
        envelope->answered = envelope->number - SK_BUNDLE_COUNT_MAX;
    envelope->flags |= SK_ENVELOPE_GROWN | SK_ENVELOPE_TYPES;
    *out = (sk_applied){.envelope = envelope};
    // The protocol rules out replays. A lower boot number is therefore a new disk, and no old request.
    sk_dedup_allow_boot(&space->dedup, envelope->origin, envelope->boot);
    if (!why || sk_dedup_judge(&space->dedup, envelope, &out->reply) != SK_DEDUP_EXECUTE)
        return sk_space_execute(space, effect, out);
    const sk_kept_call *call = NULL;
    if (control && envelope->command.data[0] == SK_ORDER_CALL) {
        sk_request_read words;
        sk_request_read_begin(&words, sk_text_after(envelope->command, 1));
        why = settle_call(space, calls, effect, envelope, &words.request, &call);
        sk_request_read_end(&words);
    }
    out->reply = sk_slice_text(why ? why : "-UNKNOWN this node was catching up: send the same call again\r\n");
    sk_dedup_executed(&space->dedup, envelope, out->reply);
    if (call && envelope->origin == space->env->identity.node) out->reply = signed_reply(space, trust, call);
    return true;
}

void sk_untrusted_try(sk_space *space, sk_machine *fork, const sk_envelope *envelope, uint64_t clock_ms, uint64_t seed)
{
    if ((envelope->flags & SK_ENVELOPE_CONTROL) || !envelope->command.size ||
        request_refused(envelope->command, envelope->level))
        return;
    sk_command_context context = {.clock_ms = clock_ms,
                                  .wall_offset_ms = space->clock.offset.ms,
                                  .seed = seed,
                                  .resp = 2,
                                  .level = (uint8_t)envelope->level,
                                  .grown_max = SK_GROWN_MAX,
                                  .reply_max = SK_DEDUP_REPLY_MAX};
    sk_buffer reply = {0};
    fork->ops->apply(fork, &context, envelope->command, &reply);
    sk_buffer_deinit(&reply);
}
