// A client's request: its command's row and its arguments.
//
// In the log, on links and in queues it is kept encoded. Code that needs the arguments decodes it once.
#ifndef SK_REDIS_REQUEST_H
#define SK_REDIS_REQUEST_H

#include "redis/command.h"

typedef struct sk_request {
    const sk_command *command; // its row, or its subcommand's. NULL: there is none, or the number of arguments is wrong
    size_t argc;
    const sk_slice *argv; // borrowed
} sk_request;

// Its next key and what is done to that, from a zeroed `key` on. False: there are no more.
static inline bool sk_request_next_key(const sk_request *request, sk_key *key)
{
    return request->command && sk_command_next_key(request->command, request->argc, request->argv, key);
}

// Encodes it like sk_command_encode, into memory of exactly that size.
size_t sk_request_size(const sk_request *request);
void sk_request_put(uint8_t *at, const sk_request *request);

// ---- Read back ----

enum { SK_REQUEST_FEW = 64 };

typedef struct sk_request_read {
    sk_request request;
    sk_slice *argv;               // may be changed
    sk_slice few[SK_REQUEST_FEW]; // most have no more arguments
} sk_request_read;

// Decodes a request that borrows from `bytes`. False, with argc 0, if malformed. Call end either way.
bool sk_request_read_begin(sk_request_read *read, sk_slice bytes);
void sk_request_read_end(sk_request_read *read);

// Gives a call its command and arguments. False: the request is invalid, and the error has been replied.
bool sk_call_take_request(sk_command_call *call, const sk_request *request);

#endif
