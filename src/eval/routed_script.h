// A script that the prefix of its keys has routed to a space. It sees whole keys, as its client does, although the
// space knows them without the prefix.
//
//   client    EVAL text 1 app:lock
//   router    EVAL <mark>text 1 lock        as any request, so rights and fences find its keys
//   script    KEYS[1] is app:lock, and each call loses the prefix again
//
// Only leaders of level 6 know the mark. It grants nothing: a client that forges it gets the routed view.
#ifndef SK_EVAL_ROUTED_SCRIPT_H
#define SK_EVAL_ROUTED_SCRIPT_H

#include "redis/request.h"

bool sk_script_is_routable(const sk_command *row); // EVAL, EVALSHA and their _RO forms

// Marks a request; `argv` then borrows from `room`. SCRIPT LOAD has no key, and so goes to the default space. If only
// that knows the script of an EVALSHA, the request takes the text along as an EVAL. Either key space may be NULL.
void sk_routed_script_mark(const sk_command *row, sk_slice *argv, const sk_keyspace *target,
                           const sk_keyspace *default_space, sk_buffer *room);

// Takes the mark off, and gives the keys their prefix; `read` then borrows from `room`. Returns the prefix, in `room`
// too, or nothing for a request without the mark.
sk_slice sk_routed_script_unmark(sk_request_read *read, sk_slice prefix, sk_buffer *room);

// Cuts the prefix from the keys of a call that such a script makes. NULL, or the error.
const char *sk_routed_script_cut(const sk_command *row, size_t argc, sk_slice *argv, sk_slice prefix);

#define SK_ERR_FOREIGN_KEY "ERR the script calls for a key that belongs to another space"

#endif
