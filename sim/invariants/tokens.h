// A session token must stand for every write that its connection has read.
#ifndef SIM_INVARIANTS_TOKENS_H
#define SIM_INVARIANTS_TOKENS_H

#include "sim/world/world.h"

// `asked`, a SESSION TOKEN of the history, was answered with `text`.
void sim_tokens_check(sim_world *world, const sim_operation *asked, sk_slice text);
// A client rarely asks for a token just while a hash is arriving in pieces. So each answered read of a hash is also
// checked against the token that its node would give now.
void sim_tokens_check_read(sim_world *world, const sim_operation *read);

#endif
