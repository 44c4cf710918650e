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
    if (!error && orders && is_new) sk_outputs_follow_person(change, id, patch, SK_OUTPUT_UNTIL_CHANGE);
    sk_buffer_deinit(&merged);
    return error;
}

const char *sk_twin_patch(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice patch)
{
    if (side == SK_TWIN_REPORTED && sk_orders_take_report(change, id, patch)) return NULL;
    if (side == SK_TWIN_DESIRED && sk_outputs_refuse(change->keyspace, id, patch))
        return "ERR it is stopped for a repair: resume it first, with skein device switch --resume";
    return apply(change, id, side, patch, true);
}

// The other members still count, since one of them may stop something.
const char *sk_twin_patch_automatic(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    sk_buffer rest = {0};
    bool is_cut = sk_outputs_outrank(change->keyspace, id, patch, &rest);
    const char *error = sk_twin_patch(change, id, SK_TWIN_DESIRED, is_cut ? sk_buffer_slice(&rest) : patch);
    if (is_cut && !error) sk_outputs_note_missed(change, id, patch);
    sk_buffer_deinit(&rest);
    return error;
}

void sk_twin_restore(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    sk_buffer rest = {0};
    bool is_cut = sk_patch_names(change->keyspace, id, patch, sk_output_overrules, &rest);
    apply(change, id, SK_TWIN_DESIRED, is_cut ? sk_buffer_slice(&rest) : patch, false);
    sk_buffer_deinit(&rest);
}
