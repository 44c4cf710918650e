#include "site/registry/state/output_commands.h"

#include "base/json_read.h"
#include "base/level.h"
#include "base/words.h"
#include "redis/table.h"
#include "site/broker/state/apply.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/outputs.h"
#include "site/registry/state/query.h"
#include "site/registry/state/restored.h"
#include "site/registry/state/twin_patch.h"
#include "site/series/format/duration.h"

// ---- Wishes ----

enum { RULE_AT = 2, ID_AT, WISH_AT, MANNER_AT };

static void withdraw_all(sk_mqtt_change *change, sk_slice rule)
{
    sk_buffer id = {0};
    for (sk_slice next;
         sk_device_row_after(change->keyspace, SK_DEVICE_IN(WISHED, rule, sk_buffer_slice(&id)), &next, NULL);) {
        sk_buffer_set(&id, next);
        sk_outputs_take_wish(change, sk_buffer_slice(&id), rule, (sk_slice){0}, SK_WISH_QUIETLY);
    }
    sk_buffer_deinit(&id);
}

static const char *parse(const sk_command_call *call, sk_slice *wish, enum sk_wish_manner *manner)
{
    const sk_slice *argv = call->argv;
    if (!sk_text_is_name(argv[RULE_AT], "-./:_@") || argv[RULE_AT].size >= SK_WISH_RULE_SIZE)
        return "ERR that is no rule's name";
    if (call->argc > ID_AT && !sk_device_is_word(argv[ID_AT])) return "ERR that is no device's id";
    if (call->argc > WISH_AT && (argv[WISH_AT].size > SK_WISH_SIZE_MAX || !sk_json_read(argv[WISH_AT], wish) ||
                                 sk_json_type_of(*wish) != SK_JSON_OBJECT))
        return "ERR a wish is a JSON object of 8 KiB at most";
    if (call->argc <= MANNER_AT) return NULL;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "begins")) *manner = SK_WISH_BEGINS;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "again")) *manner = SK_WISH_AGAIN;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "blindly")) *manner = SK_WISH_BLINDLY;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "gently")) *manner = SK_WISH_GENTLY;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "still")) *manner = SK_WISH_STILL;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "restored")) *manner = SK_WISH_RESTORED;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "quietly")) *manner = SK_WISH_QUIETLY;
    if (sk_slice_equal_nocase(argv[MANNER_AT], "latches")) *manner = SK_WISH_LATCHES;
    return *manner && call->argc == MANNER_AT + 1 ? NULL : SK_ERR_SYNTAX;
}

// DEVICE WISH rule [id [wish [BEGINS | AGAIN | BLINDLY | GENTLY | STILL | RESTORED | QUIETLY | LATCHES]]]
void sk_run_device_wish(sk_command_call *call)
{
    sk_slice wish = {0};
    enum sk_wish_manner manner = SK_WISH_CHANGES;
    if (!sk_device_call_is_home(call)) return;
    const char *error = call->context->level < SK_LEVEL_6 ? SK_ERR_NEEDS_LEVEL_6 : parse(call, &wish, &manner);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    if (call->argc > ID_AT) sk_outputs_take_wish(&change, call->argv[ID_AT], call->argv[RULE_AT], wish, manner);
    else withdraw_all(&change, call->argv[RULE_AT]);
    sk_reply_simple(&call->reply, "OK");
    sk_mqtt_finish(&change);
}

// ---- DEVICE DESIRE ----

static enum sk_order_giver giver_of(size_t argc, const sk_slice *argv)
{
    if (argc != 5 && argc != 7) return SK_GIVER_PERSON;
    if (sk_slice_equal_nocase(argv[argc - 1], "anew")) return SK_GIVER_CAUSE;
    return sk_slice_equal_nocase(argv[argc - 1], "automatic") ? SK_GIVER_PROGRAM : SK_GIVER_PERSON;
}

bool sk_desire_needs_level_6(size_t argc, const sk_slice *argv)
{
    if (argc == 5) return sk_slice_equal_nocase(argv[4], "twin") || giver_of(argc, argv) == SK_GIVER_CAUSE;
    return argc == 6 ? sk_slice_equal_nocase(argv[4], "for") : giver_of(argc, argv) != SK_GIVER_PERSON;
}

// Below its level a word is a syntax error, as it is to an older replica.
enum sk_order_giver sk_desire_giver(const sk_command_call *call)
{
    bool is_known = call->context->level >= (sk_desire_needs_level_6(call->argc, call->argv) ? SK_LEVEL_6 : SK_LEVEL_5);
    return is_known ? giver_of(call->argc, call->argv) : SK_GIVER_PERSON;
}

static bool is_no_stop(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value)
{
    (void)keyspace, (void)id, (void)name;
    char word[SK_ORDER_VALUE_SIZE];
    sk_switch_word(value, word);
    return !sk_word_stops(word);
}

const char *sk_desire_give(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving)
{
    // A late stop may be a person's.
    bool is_late_stop = giving.is_late && giving.giver == SK_GIVER_CAUSE &&
                        !sk_patch_names(change->keyspace, id, patch, is_no_stop, NULL);
    return giving.giver != SK_GIVER_PERSON && !is_late_stop && sk_restored_is_held(change->keyspace)
               ? sk_restored_defer(change->keyspace, id, patch)
               : sk_twin_desire(change, id, patch, giving);
}

static bool has_word(sk_slice patch)
{
    sk_slice value;
    (void)sk_json_read(patch, &patch);
    while (sk_json_next(&patch, NULL, &value)) {
        if (sk_json_type_of(value) != SK_JSON_NULL) return true;
    }
    return false;
}

static void give_orders(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    sk_buffer room = {0};
    char word[SK_ORDER_VALUE_SIZE];
    (void)sk_json_read(patch, &patch);
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        sk_actuator_give(change, id, sk_actuator_key(name, &room), word, false);
    }
    sk_buffer_deinit(&room);
}

static const char *desire_for(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_slice time,
                              enum sk_order_giver giver)
{
    static const uint64_t year_ms = (uint64_t)366 * 24 * 60 * 60 * 1000;
    uint64_t for_ms;
    if (!sk_duration_parse(time, &for_ms) || for_ms > year_ms)
        return "ERR FOR takes a time such as 30m, of a year at most";
    if (!sk_outputs_take_time(change->keyspace, id, patch))
        return "ERR no rule works this switch, or none would take this word back; for a time limit, use the device's "
               "own timer";
    if (!for_ms == has_word(patch))
        return "ERR FOR takes a word and a time, or null and 0 to hand a switch back to its rules";
    // A machine's order waits after a restore, and its time would run out meanwhile.
    if (giver != SK_GIVER_PERSON && sk_restored_is_held(change->keyspace))
        return "ERR the site was restored, and gives no orders yet: see skein device orders";
    sk_buffer room = {0};
    sk_slice taken = patch;
    sk_giving giving = {.giver = giver, .for_ms = for_ms};
    const char *error = sk_precedence_sift(change, id, &taken, giving, &room);
    if (!error) {
        if (for_ms && sk_patch_names(change->keyspace, id, taken, is_no_stop, NULL))
            sk_twin_supersede(change->keyspace, id, taken); // or a backup's stop would end this newer start
        give_orders(change, id, taken);
        sk_outputs_follow_orders(change, id, patch, giving);
    }
    sk_buffer_deinit(&room);
    return error;
}

// A rule's event changes only the twin, since its wish works the actuators.
static const char *desire_of_twin(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    sk_buffer others = {0};
    const char *error = NULL;
    if (sk_actuators_are_named(change->keyspace, id, patch, &others)) patch = sk_buffer_slice(&others);
    if (!sk_restored_is_held(change->keyspace)) error = sk_twin_patch(change, id, SK_TWIN_DESIRED, patch);
    else if (!sk_slice_equal(patch, sk_slice_text("{}"))) error = sk_restored_defer(change->keyspace, id, patch);
    sk_buffer_deinit(&others);
    return error;
}

bool sk_desire_run_level_6(sk_command_call *call)
{
    const sk_slice *argv = call->argv;
    sk_mqtt_change change;
    enum sk_order_giver giver = sk_desire_giver(call);
    bool is_twin = call->argc == 5 && sk_slice_equal_nocase(argv[4], "twin");
    bool has_time = call->argc == (giver == SK_GIVER_PERSON ? 6 : 7) && sk_slice_equal_nocase(argv[4], "for");
    if (call->context->level < SK_LEVEL_6 || !(is_twin || has_time)) return false;
    if (!sk_device_call_is_home(call)) return true;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    const char *error =
        is_twin ? desire_of_twin(&change, argv[2], argv[3]) : desire_for(&change, argv[2], argv[3], argv[5], giver);
    if (error) { // the change is empty, and ending it would write
        sk_reply_error(&call->reply, error);
        return true;
    }
    sk_reply_integer(&call->reply, (int64_t)sk_twin_of(call->keyspace, argv[2]).version[SK_TWIN_DESIRED]);
    sk_mqtt_finish(&change);
    return true;
}
