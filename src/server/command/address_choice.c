#include "server/command/address_choice.h"

#include "server/report/promise_connectors.h"

static bool has_all(const uint16_t *ports, const uint16_t *wanted)
{
    for (size_t i = 0; i < SK_VITALS_PORTS_MAX && wanted[i]; i++) {
        size_t at = 0;
        while (at < SK_VITALS_PORTS_MAX && ports[at] != wanted[i]) at++;
        if (at == SK_VITALS_PORTS_MAX) return false;
    }
    return true;
}

uint64_t sk_addresses_to_leave(const sk_node *node, const uint16_t *ports)
{
    uint64_t set = 0;
    for (size_t i = 1; i < node->health.count; i++) { // the first is this node
        const sk_member_health *member = &node->health.list[i];
        const sk_address_vitals *other = &member->vitals.address;
        if (sk_connectors_at(node, member).version && has_all(other->ports, ports) && !has_all(ports, other->ports))
            set |= other->ready;
    }
    return set;
}
