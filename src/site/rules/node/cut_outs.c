#include "site/rules/node/cut_outs.h"

#include "base/hash.h"
#include "base/json_read.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/wanted.h"
#include "site/rules/state/truth.h"

static bool may_have_rules(const sk_space *space)
{
    return space->id != SK_SPACE_SYSTEM && !space->closing && space->protocol->kind == SK_KIND_KEYS &&
           sk_protocol_trusts_leader(space->protocol);
}

// NULL: this node has no copy, or one that knows less than it did before the start.
static const sk_keyspace *present_copy(const sk_space *space)
{
    bool replays = space->applied < space->recovered && space->applied_epoch <= space->recovered_epoch;
    return space->status.remote || sk_space_is_loading(space) || replays ? NULL : sk_keyspace_of(space->machine);
}

static void add_targets(const sk_rule *rule, sk_tree *targets)
{
    sk_slice device = rule->texts[SK_RULE_DEVICE], first, second;
    if (!device.size || !sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &first)) return;
    if (!sk_json_read(rule->texts[SK_RULE_PATCH_RESOLVED], &second)) second = (sk_slice){0};
    if (!sk_device_is_word(device)) device = (sk_slice){0}; // labels name it
    char word[SK_ORDER_VALUE_SIZE];
    sk_buffer room = {0}, path = {0};
    for (sk_slice name, value; sk_json_next(&first, &name, &value);) {
        sk_slice key = sk_actuator_key(name, &room);
        bool latches = !sk_json_member(second, key).size;
        sk_switch_word(value, word);
        if (sk_rule_has_safe_stop(rule) ||
            (sk_word_stops(word) && sk_word_cuts_out(word, rule->severity, latches, rule->extras.least_ms[0])))
            sk_tree_put(targets, sk_entity_path(&path, device, key), (sk_value){0});
    }
    sk_buffer_deinit(&room);
    sk_buffer_deinit(&path);
}

static void list(const sk_spaces *spaces, sk_tree *targets)
{
    sk_rule rule;
    for (size_t i = 0; i < spaces->count; i++) {
        if (!may_have_rules(spaces->list[i])) continue;
        const sk_keyspace *keyspace = present_copy(spaces->list[i]);
        if (!keyspace) sk_tree_put(targets, sk_slice_text("/"), (sk_value){0});
        for (size_t at = 0; keyspace && sk_rule_at(keyspace, at, &rule); at++) add_targets(&rule, targets);
    }
}

static uint64_t stamp(const sk_spaces *spaces)
{
    uint64_t all = 0;
    for (size_t i = 0; i < spaces->count; i++) {
        if (!may_have_rules(spaces->list[i])) continue;
        const sk_keyspace *keyspace = present_copy(spaces->list[i]);
        all = sk_hash_mix(all, keyspace ? keyspace->metadata.content[SK_TABLE_RULES] : 1);
    }
    return all;
}

const sk_cut_out_finder sk_rules_cut_outs = {list, stamp};
