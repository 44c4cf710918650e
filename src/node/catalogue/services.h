// The registered services: part of the system space's state. Nodes only keep this list; `skein agent` runs the
// programs.
//
//   service/NAME          names and values in turn, as sk_command_encode writes them; the revision comes first
//   service-failed/NAME   why an agent has given it up; for a task that is done, its status 0
//   service-result/NAME   the output of a part that is done
//
// A task with PARTS is the services NAME.1, NAME.2 and so on, which come and go together.
//
// Each registration gets a new revision, so an agent cannot mark a newer registration as failed.
#ifndef SK_NODE_CATALOGUE_SERVICES_H
#define SK_NODE_CATALOGUE_SERVICES_H

#include "redis/keyspace/data.h"

#define SK_SERVICES_COMMAND "SERVICE"

// These decide what an entry does: never change them.
enum { SK_SERVICES_MAX = 128, SK_SERVICE_WORDS_MAX = 48, SK_SERVICE_WORDS_BEFORE_3 = 24, SK_SERVICE_VALUE_MAX = 2048 };

// Run SERVICE REGISTER, REMOVE or FAIL, and SERVICE LIST or RESULT. False: it is another command, and nothing was done.
bool sk_services_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out);
bool sk_services_query(sk_keyspace *keyspace, sk_slice command, sk_buffer *out);

// Borrowed from the key space.
typedef struct sk_registered_service {
    sk_slice name, revision, lock;
    uint64_t copies; // that should run
    bool is_task, is_done, has_failed;
} sk_registered_service;

bool sk_services_at(const sk_keyspace *keyspace, size_t index, sk_registered_service *out); // false: there are fewer

#endif
