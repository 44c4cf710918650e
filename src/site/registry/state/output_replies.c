#include "site/registry/state/output_replies.h"

#include "base/json_write.h"
#include "resp/pairs.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/output_steering.h"
#include "site/registry/state/wanted.h"

static const char *const reasons[] = {[SK_WISH_NONE] = "none",
                                      [SK_WISH_RESTS] = "rests",
                                      [SK_WISH_HOLDS] = "holds",
                                      [SK_WISH_SAFE] = "safe",
                                      [SK_WISH_LATCHED] = "latched"};

static void explain_repair(const sk_device_order *order, sk_buffer *out)
{
    sk_buffer_append_text(out, sk_order_alarm_of(order) == SK_ORDER_ALARM_FAILED
                                   ? "it has not confirmed its stop for a repair, and may be running"
                                   : "it was stopped for a repair, but has been running");
    sk_buffer_append_text(out, ": unplug it, or for a trial run see skein device switch --resume");
}

static void explain_missed(const sk_device_output *output, const sk_wanted *wanted, sk_buffer *out)
{
    if (output->missed_is_late) {
        sk_buffer_printf(out, "a bridge has brought the order %s, which may be old: order the state that you want",
                         output->missed);
    } else if (output->is_vetoed) {
        sk_buffer_printf(out,
                         "a program wants it %s, but somebody has stopped it: order that state, or stop it with --for",
                         output->missed);
    } else if (wanted->ruled.reason == SK_WISH_LATCHED) {
        sk_buffer_printf(out, "a program wants it %s, but %s has latched it %s: order the state that you want",
                         output->missed, output->latch_rule, output->latch);
    } else if (wanted->ruled.reason == SK_WISH_SAFE && !*output->person) {
        sk_buffer_printf(out, "it was ordered %s, but the blind rule %s wants it %s: order the state that you want",
                         output->missed, wanted->rule, wanted->word);
    } else {
        sk_buffer_printf(out,
                         "it was ordered %s, but a repair, a timed start or a safe word has overruled that: "
                         "order the state that you want",
                         output->missed);
    }
}

void sk_output_explain(const sk_keyspace *keyspace, sk_slice id, sk_slice key, enum sk_output_trouble trouble,
                       sk_buffer *out)
{
    sk_device_output output;
    char why[SK_ORDER_TEXT_SIZE];
    sk_device_order order;
    sk_output_get(keyspace, id, key, &output);
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, &output);
    sk_order_get(keyspace, id, key, &order);
    bool overrules_critical = sk_word_is_active(&wanted.ruled) && wanted.ruled.severity == SK_WISH_CRITICAL &&
                              !sk_words_agree(wanted.word, wanted.ruled.word);
    if (trouble == SK_OUTPUT_AGAINST && sk_output_is_repaired(keyspace, &output) && !overrules_critical) {
        explain_repair(&order, out);
    } else if (trouble == SK_OUTPUT_AGAINST && !*output.person && sk_order_alarm_of(&order) == SK_ORDER_ALARM_FAILED) {
        sk_buffer_printf(out, "it does not follow the critical rule %s, which wants it %s", wanted.rule, wanted.word);
    } else if (trouble == SK_OUTPUT_AGAINST && (*output.person || !(output.is_restored || output.is_put_off))) {
        sk_buffer_printf(out, "it was switched against the critical rule %s, which wants it %s", wanted.rule,
                         wanted.ruled.word);
    } else if (trouble == SK_OUTPUT_MISSING) {
        sk_buffer_printf(out, "the rule %s cannot switch it, since %s", wanted.rule,
                         sk_output_is_usable(keyspace, id, key, why) ? "the device is away" : why);
    } else if (trouble == SK_OUTPUT_BLIND) {
        bool is_ruling = wanted.ruled.reason == SK_WISH_SAFE || wanted.ruled.is_stale;
        sk_buffer_printf(out, "its rule %s is blind", is_ruling ? wanted.rule : wanted.blind_rule);
        if (*output.person) return;
        if (wanted.ruled.reason == SK_WISH_SAFE) sk_buffer_printf(out, ", and wants the safe state %s", wanted.word);
        else if (wanted.ruled.is_stale && !output.is_owed && !output.is_passive)
            sk_buffer_printf(out, ", and has left it %s", wanted.word);
        else if (sk_output_is_left_running(&output, &wanted.ruled))
            sk_buffer_append_text(out, ", and has not stopped it");
    } else if (trouble == SK_OUTPUT_LATCHED && output.latch_is_of_edit) {
        sk_buffer_printf(out,
                         "the rule %s has latched it %s, since an edit has taken away the sensor by which it held: "
                         "see skein device switch --resume",
                         output.latch_rule, output.latch);
    } else if (trouble == SK_OUTPUT_LATCHED) {
        sk_buffer_printf(out,
                         "the rule %s cannot switch it, since %s has latched it %s: see skein device switch --resume",
                         wanted.waiting_rule, output.latch_rule, output.latch);
    } else if (output.is_put_off && sk_restored_is_held(keyspace)) {
        sk_buffer_printf(out, "the rule %s wants it %s, but orders wait since a restore: see skein device orders",
                         wanted.rule, wanted.word);
    } else if (*output.missed && !output.differs_since_ms) {
        explain_missed(&output, &wanted, out);
    } else if (sk_output_inherits_against(&output, &wanted.ruled)) {
        sk_buffer_printf(out,
                         "the rule %s wants it %s, but an order from before the upgrade keeps it %s: "
                         "see skein device switch --resume",
                         wanted.rule, wanted.ruled.word, output.person);
    } else if (output.has_lost_stop && !output.differs_since_ms) {
        sk_buffer_printf(out,
                         "somebody had stopped it, but a restart or its button has started it, as the rule %s wants: "
                         "order the state that you want",
                         wanted.rule);
    } else if (output.lacks_member) {
        sk_buffer_printf(out, "%s%s wants it %s, but a member of the group reports otherwise: order that state again",
                         *output.person ? "a person" : "the rule ", *output.person ? "" : wanted.rule, wanted.word);
    } else if (output.is_restored && !*output.person) {
        sk_buffer_printf(out,
                         "the rule %s wants it %s, but only by a backup's readings: see skein device switch --resume",
                         wanted.rule, wanted.word);
    } else if (output.is_put_off) {
        sk_buffer_printf(
            out,
            "the rule %s wants it %s, but only by readings from before a power cut: see skein device switch --resume",
            wanted.rule, wanted.word);
    } else if (output.is_stopped && output.is_passive && !*output.person) {
        sk_buffer_printf(out,
                         "the rule %s wants it %s, but somebody may have stopped it: see skein device switch --resume",
                         wanted.rule, wanted.word);
    } else {
        sk_buffer_printf(out, "%s%s wants it %s, but the device reports otherwise",
                         *output.person ? "a person" : "the rule ", *output.person ? "" : wanted.rule, wanted.word);
        if (wanted.keeps && output.write_backs >= SK_ORDER_BUDGET)
            sk_buffer_printf(out, ", and was switched back %d times in a day", SK_ORDER_BUDGET);
    }
}

static void reply_wishes(sk_command_call *call, sk_slice id, sk_slice key, size_t count)
{
    sk_wish wish;
    sk_wished_word said;
    sk_reply_text(&call->reply, "wishes");
    sk_reply_array(&call->reply, count);
    for (sk_slice rule = {0}; sk_wish_after(call->keyspace, id, &rule, &wish, NULL); call->steps += SK_WORK_STEPS) {
        if (!sk_wish_word(&wish, key, &said)) continue;
        sk_reply_map(&call->reply, 4);
        sk_pair_bytes(&call->reply, "rule", rule);
        sk_pair_text(&call->reply, "wants", said.word);
        sk_pair_text(&call->reply, "reason", reasons[said.reason]);
        sk_pair_integer(&call->reply, "blind", wish.is_blind != 0);
    }
}

// Replies with the gravest of the output's troubles.
static void reply_trouble(sk_command_call *call, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_buffer why = {0};
    enum sk_output_trouble trouble = 0;
    while (trouble < SK_OUTPUT_TROUBLES && !(output->troubles >> trouble & 1)) trouble++;
    if (trouble < SK_OUTPUT_TROUBLES) sk_output_explain(call->keyspace, id, key, trouble, &why);
    else if (output->is_owed)
        sk_buffer_append_text(&why, sk_restored_is_held(call->keyspace) ? "it waits since a restore"
                                                                        : "it waits for its least time");
    sk_pair_text(&call->reply, "trouble", trouble < SK_OUTPUT_TROUBLES ? sk_output_trouble_name(trouble) : "");
    sk_pair_bytes(&call->reply, "why", sk_buffer_slice(&why));
    sk_buffer_deinit(&why);
}

size_t sk_outputs_reply(sk_command_call *call, sk_slice id)
{
    sk_reply *reply = &call->reply;
    sk_device_output output;
    size_t count = 0;
    for (sk_buffer room = {0}; sk_output_next(call->keyspace, id, &room, &output);) {
        sk_slice key = sk_buffer_slice(&room);
        sk_wanted wanted = sk_output_wanted(call->keyspace, id, key, &output);
        if (!wanted.rule_count && !*output.person && !*output.missed && output.repeats_until_ms)
            continue; // nobody wants anything
        count++;
        sk_reply_map(reply, 10);
        sk_pair_bytes(reply, "id", id);
        sk_pair_bytes(reply, "point", key);
        sk_pair_text(reply, "wanted", wanted.word);
        sk_pair_text(reply, "reason", *output.person ? "person" : reasons[wanted.ruled.reason]);
        sk_pair_text(reply, "rule", *output.person || !wanted.ruled.reason ? "" : wanted.rule);
        sk_pair_integer(reply, "until",
                        output.person_ends_ms ? (uint64_t)sk_call_wall_of(call, output.person_ends_ms) : 0);
        sk_pair_text(reply, "latch", *output.latch ? output.latch_rule : "");
        reply_trouble(call, id, key, &output);
        reply_wishes(call, id, key, wanted.rule_count);
    }
    sk_keyspace_pace(call->keyspace, 1 + 8 * count);
    return count;
}

bool sk_outputs_append_owed(const sk_keyspace *keyspace, sk_slice id, sk_buffer *out)
{
    sk_device_output output;
    size_t begin = out->size;
    for (sk_buffer key = {0}; sk_output_next(keyspace, id, &key, &output);) {
        if (!output.is_owed) continue;
        sk_buffer_append_byte(out, out->size > begin ? ',' : '{');
        sk_json_append_string(out, sk_buffer_slice(&key), SK_JSON_SHORTEST);
        sk_buffer_append_byte(out, ':');
        if (sk_actuator_is_set_point(keyspace, id, sk_buffer_slice(&key))) sk_word_append_json(out, output.ruled);
        else sk_json_append_string(out, sk_slice_text(output.ruled), SK_JSON_SHORTEST);
    }
    if (out->size > begin) sk_buffer_append_byte(out, '}');
    return out->size > begin;
}
