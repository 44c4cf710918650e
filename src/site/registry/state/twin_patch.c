#include "site/registry/state/twin_patch.h"

#include "base/level.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/orders.h"
#include "site/registry/state/outputs.h"

static const char *apply(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice patch, bool is_new)
{
    enum { BYTES_PER_UNIT = 32 };
    sk_keyspace *keyspace = change->keyspace;
    sk_twin twin = sk_twin_of(keyspace, id);
    sk_buffer merged = {0}, others = {0};
    bool orders = side == SK_TWIN_DESIRED && change->totals.level >= SK_LEVEL_5;
    bool switches = is_new && orders && sk_switches_are_named(keyspace, id, patch, &others);
    const char *error =
        sk_twin_merge(keyspace, id, twin.state[side], switches ? sk_buffer_slice(&others) : patch, &merged);
    sk_buffer_deinit(&others);
    keyspace->machine.work += (merged.size + twin.state[0].size + twin.state[1].size) / BYTES_PER_UNIT;
    if (!error && is_new && merged.size > twin.state[side].size) {
        if (sk_devices_are_full(keyspace)) error = SK_ERR_DEVICES_FULL;
        else if (side == SK_TWIN_DESIRED && change->totals.retained_bytes >= sk_mqtt_bytes_max(keyspace))
            error = "OOM retained messages take a quarter of the default space's memory-max";
    }
    if (!error && orders) {
        if (is_new) sk_twin_supersede(keyspace, id, patch);
        sk_orders_follow(change, id, patch, sk_buffer_slice(&merged), is_new);
        if (switches) sk_switches_give(change, id, patch);
    }
    if (!error) sk_twin_replace(change, id, side, sk_buffer_slice(&merged));
    sk_buffer_deinit(&merged);
    return error;
}

const char *sk_twin_desire(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving)
{
    sk_buffer room = {0};
    sk_slice taken = patch;
    const char *error = sk_precedence_sift(change, id, &taken, giving, &room);
    if (!error) error = apply(change, id, SK_TWIN_DESIRED, taken, true);
    if (!error) sk_outputs_follow_orders(change, id, patch, giving);
    sk_buffer_deinit(&room);
    return error;
}

const char *sk_twin_patch(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice patch)
{
    if (side == SK_TWIN_DESIRED) return sk_twin_desire(change, id, patch, sk_giving_by(SK_GIVER_PERSON));
    return sk_orders_take_report(change, id, patch) ? NULL : apply(change, id, side, patch, true);
}

void sk_twin_restore(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    sk_buffer rest = {0};
    bool is_cut = sk_patch_names(change->keyspace, id, patch, sk_output_overrules, &rest);
    apply(change, id, SK_TWIN_DESIRED, is_cut ? sk_buffer_slice(&rest) : patch, false);
    sk_buffer_deinit(&rest);
}
