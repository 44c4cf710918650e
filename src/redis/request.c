#include "redis/request.h"

#include "base/alloc.h"
#include "redis/pack.h"
#include "base/error.h"

static size_t packed_size(size_t value)
{
    size_t size = 1;
    while (value >>= 7) size++;
    return size;
}

size_t sk_request_size(const sk_request *request)
{
    size_t size = packed_size(request->argc);
    for (size_t i = 0; i < request->argc; i++) size += packed_size(request->argv[i].size) + request->argv[i].size;
    return size;
}

void sk_request_put(uint8_t *at, const sk_request *request)
{
    at = sk_pack(at, request->argc);
    for (size_t i = 0; i < request->argc; i++) {
        sk_slice argument = request->argv[i];
        at = sk_pack(at, argument.size);
        if (argument.size) memcpy(at, argument.data, argument.size);
        at += argument.size;
    }
}

bool sk_request_read_begin(sk_request_read *read, sk_slice bytes)
{
    read->argv = read->few;
    int argc = sk_command_decode(bytes, read->few, SK_REQUEST_FEW);
    if (argc == SK_ETOOBIG) {
        uint64_t count = 0; // the bytes can hold so many
        (void)sk_unpack(&(sk_slice){bytes.data, bytes.size}, &count);
        read->argv = sk_alloc((size_t)count * sizeof *read->argv);
        argc = sk_command_decode(bytes, read->argv, (size_t)count);
    }
    read->request = (sk_request){.argc = argc > 0 ? (size_t)argc : 0, .argv = read->argv};
    if (argc <= 0) return false;
    sk_buffer said = {0};
    read->request.command = sk_command_select((size_t)argc, read->argv, &(sk_reply){.out = &said, .resp = 2});
    if (!read->request.command) sk_buffer_deinit(&said);
    return true;
}

void sk_request_read_end(sk_request_read *read)
{
    if (read->argv != read->few) sk_free(read->argv);
}

bool sk_call_take_request(sk_command_call *call, const sk_request *request)
{
    call->command = request->command;
    call->argc = request->argc;
    call->argv = request->argv;
    if (!request->argc) sk_reply_error(&call->reply, "ERR malformed command");
    else if (!request->command) (void)sk_command_select(request->argc, request->argv, &call->reply);
    return request->command != NULL;
}
