#include "server/restored_orders.h"

#include <inttypes.h>
#include "base/level.h"
#include "base/list.h"
#include "site/registry/state/restored.h"
#include "site/rules/state/definition.h"

void sk_restore_hold_orders(sk_restore *restore, sk_machine *machine)
{
    if (!sk_keyspace_of(machine)) return;
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_rule rule;
    for (size_t i = 0; !restore->disk && sk_rule_at(keyspace, i, &rule); i++)
        restore->orders.rules += rule.texts[SK_RULE_DEVICE].size > 0;
    if (restore->disk)
        sk_restored_hold(keyspace, restore->orders.rules > 0, restore->orders.are_fresh, restore->orders.dropped);
    if (!sk_restored_is_held(keyspace)) return;
    restore->orders.are_held = true;
    restore->orders.devices = sk_restored_devices(keyspace);
    restore->orders.rollouts = sk_restored_rollouts(keyspace);
}

void sk_restore_tell_orders(const sk_restore *restore, sk_buffer *out)
{
    if (!restore->orders.are_held) return;
    sk_buffer_printf(
        out,
        "Its orders may be out of date, so it gives %s These wait:\n"
        "    devices with a desired state: %" PRIu64 "; rollouts: %" PRIu64 "; rules with DESIRE: %" PRIu64 "\n"
        "Look at them with 'skein device orders'. Then run 'skein device release' or 'skein device discard'.\n",
        restore->level < SK_LEVEL_6
            ? "NONE of them until you say so."
            : "none of them until you say so,\nEXCEPT the new stop of a critical or latching rule.",
        restore->orders.devices, restore->orders.rollouts, restore->orders.rules);
}
