#include "sim/config/fault.h"

#include "base/assert.h"

enum when { WHEN_RATE, WHEN_STRIKE };

typedef struct fault_row {
    const char *name;
    enum sim_fault_domain domain;
    enum sim_fault_class class;
    enum when when;
} fault_row;

static const fault_row rows[] = {
#define X(name, text, domain, class, when) {text, SIM_DOMAIN_##domain, SIM_CLASS_##class, WHEN_##when},
    SIM_FAULTS(X)
#undef X
};

const char *sim_fault_name(enum sim_fault fault)
{
    SK_ASSERT(fault < SIM_FAULT_END);
    return rows[fault].name;
}

enum sim_fault_class sim_fault_class_of(enum sim_fault fault)
{
    SK_ASSERT(fault < SIM_FAULT_END);
    return rows[fault].class;
}

enum sim_fault_domain sim_fault_domain_of(enum sim_fault fault)
{
    SK_ASSERT(fault < SIM_FAULT_END);
    return rows[fault].domain;
}

bool sim_fault_strikes(enum sim_fault fault)
{
    SK_ASSERT(fault < SIM_FAULT_END);
    return rows[fault].when == WHEN_STRIKE;
}
