// SK_EFFECT_CONFIRM: a linearizable read of the system space, which ends once the catalogue that it found has been
// told to the replica.
#ifndef SK_NODE_ENGINE_CONFIRM_H
#define SK_NODE_ENGINE_CONFIRM_H

#include "node/engine/engine.h"

void sk_confirm_ask(sk_engine *engine);
bool sk_confirm_is_asking(const sk_engine *engine); // the system space still refers to this engine
bool sk_confirm_is_ready(const sk_engine *engine);
bool sk_confirm_take(sk_engine *engine, bool *confirmed); // false: it is not ready

#endif
