// The dispatcher's part of ONCE.
#ifndef SK_SERVER_COMMAND_ONCE_H
#define SK_SERVER_COMMAND_ONCE_H

#include "node/client/client.h"
#include "redis/keyspace/once.h"

bool sk_once_parse(const sk_client *client, size_t argc, const sk_slice *argv, sk_once *out); // false: malformed
bool sk_once_takes(const sk_request *request, sk_reply *refusal); // the wrapped one. False: the error has been replied

#endif
