#include "site/rules/state/starts.h"

#include "base/json_read.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/truth.h"

bool sk_rule_releases(const sk_rule *rule)
{
    return sk_rule_protects(rule) && !sk_rule_latches(rule);
}

static bool names_siren(const sk_keyspace *site, const sk_rule *rule)
{
    sk_slice patch;
    if (!sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &patch)) return false;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_slice key = sk_switch_key(name); // tells of a siren also where the device cannot be looked up
        if (sk_is_siren_key(key) || sk_output_is_siren(site, rule->texts[SK_RULE_DEVICE], key)) return true;
    }
    return false;
}

// Only the default space has the registry, and a label may name any device.
static bool can_look_up(const sk_keyspace *site, const sk_rule *rule)
{
    sk_slice device = rule->texts[SK_RULE_DEVICE];
    return site->is_default && device.size && !memchr(device.data, '{', device.size);
}

bool sk_start_waits(const sk_keyspace *site, const sk_rule *rule, bool holds, uint64_t age_ms)
{
    if (!holds) return sk_rule_releases(rule);
    if (sk_rule_cuts_out(rule) || rule->extras.until_ack || names_siren(site, rule)) return false;
    if (rule->severity != SK_SEVERITY_CRITICAL) return !sk_rule_protects(rule);
    return age_ms >= SK_STALE_FOR_GOOD_MS && (!sk_rule_protects(rule) || can_look_up(site, rule));
}
