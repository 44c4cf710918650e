#include "node/space/calls.h"

#include "base/alloc.h"

static sk_kept_call *call_at(const sk_calls *calls, size_t index)
{
    return sk_ring_at(&calls->kept, index);
}

void sk_calls_init(sk_calls *calls)
{
    sk_ring_init(&calls->kept, sizeof(sk_kept_call));
}

void sk_calls_deinit(sk_calls *calls)
{
    sk_calls_expire(calls, UINT64_MAX);
    sk_ring_deinit(&calls->kept);
}

void sk_calls_expire(sk_calls *calls, uint64_t clock_ms)
{
    size_t count = 0;
    for (size_t i = 0; i < calls->kept.count; i++) {
        sk_kept_call *call = call_at(calls, i);
        if (call->deadline_ms <= clock_ms) sk_free((void *)(uintptr_t)call->reply.data);
        else *call_at(calls, count++) = *call;
    }
    sk_ring_pop_back(&calls->kept, calls->kept.count - count);
}

const sk_kept_call *sk_calls_find(const sk_calls *calls, const sk_digest *digest)
{
    for (size_t i = calls->kept.count; i-- > 0;) {
        if (sk_digest_equal(&call_at(calls, i)->digest, digest)) return call_at(calls, i);
    }
    return NULL;
}

bool sk_calls_have_room(const sk_calls *calls, uint32_t origin)
{
    size_t count = 0, size = 0;
    for (size_t i = 0; i < calls->kept.count; i++) {
        if (call_at(calls, i)->origin != origin) continue;
        count++;
        size += call_at(calls, i)->reply.size;
    }
    return count < SK_CALLS_COUNT_MAX && size < SK_CALLS_SIZE_MAX;
}

void sk_calls_add(sk_calls *calls, const sk_kept_call *call)
{
    SK_ASSERT(call->reply.size);
    sk_kept_call *kept = sk_ring_push(&calls->kept);
    *kept = *call;
    kept->reply.data = memcpy(sk_alloc(call->reply.size), call->reply.data, call->reply.size);
}

void sk_calls_write(const sk_calls *calls, sk_buffer *out)
{
    for (size_t i = 0; i < calls->kept.count; i++) {
        const sk_kept_call *call = call_at(calls, i);
        sk_buffer_append(out, &call->digest, sizeof call->digest);
        sk_write_varint(out, call->deadline_ms);
        sk_write_u32(out, call->origin);
        sk_write_sized(out, call->reply);
    }
}

void sk_calls_read(sk_calls *calls, sk_reader *reader)
{
    sk_calls_expire(calls, UINT64_MAX);
    while (sk_reader_left(reader)) {
        sk_kept_call call;
        sk_slice digest = sk_read_bytes(reader, sizeof call.digest);
        call.deadline_ms = sk_read_varint(reader);
        call.origin = sk_read_u32(reader);
        call.reply = sk_read_sized(reader);
        if (reader->bad || !call.reply.size) return;
        memcpy(&call.digest, digest.data, digest.size);
        sk_calls_add(calls, &call);
    }
}
