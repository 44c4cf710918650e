// The texts that EVALSHA knows, in a key space's metadata. src/eval adds them.
#ifndef SK_REDIS_KEYSPACE_SCRIPTS_H
#define SK_REDIS_KEYSPACE_SCRIPTS_H

#include "redis/keyspace/data.h"

typedef struct sk_stored_script {
    char name[41]; // its SHA-1 in lower case
    sk_slice text; // borrowed until scripts are added or flushed
} sk_stored_script;

// By its SHA-1 in either case. False: it is not known.
bool sk_keyspace_script(const sk_keyspace *keyspace, sk_slice name, sk_stored_script *out);

#endif
