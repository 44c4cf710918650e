#include "sim/base/sometimes.h"

#include "base/assert.h"

const char *sim_sometimes_name(enum sim_sometimes what)
{
    static const char *const names[] = {
#define X(name, text) text,
        SIM_SOMETIMES(X)
#undef X
    };
    SK_ASSERT(what < SIM_SOMETIMES_END);
    return names[what];
}
