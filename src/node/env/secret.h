// Unpredictable bytes, for salts and passwords. They follow from config.secret, so a simulated run repeats.
#ifndef SK_NODE_ENV_SECRET_H
#define SK_NODE_ENV_SECRET_H

#include "node/env/env.h"

void sk_secret_bytes(sk_env *env, void *out, size_t size);

#endif
