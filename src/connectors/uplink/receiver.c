#include "connectors/uplink/receiver.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/text.h"

enum { WHY_SIZE_MAX = 400, DOUBLINGS_MAX = 8, SLOWEST_BYTES_PER_S = 200 };

enum sk_delivery sk_receiver_say(sk_receiver *receiver, enum sk_delivery delivery, const char *format, ...)
{
    char text[WHY_SIZE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    sk_buffer_clear(&receiver->why);
    sk_buffer_append_slice(&receiver->why, sk_text_trim(sk_slice_text(text)));
    return delivery;
}

const char *sk_receiver_why(sk_receiver *receiver)
{
    sk_buffer *why = &receiver->why;
    for (size_t i = 0; i < why->size; i++) {
        if (why->data[i] < ' ' || why->data[i] == 127) why->data[i] = ' ';
    }
    *sk_buffer_reserve(why, 1) = 0;
    return (const char *)why->data;
}

int sk_receiver_timeout_ms(const sk_receiver *receiver)
{
    return (int)(receiver->timeout / SK_MS);
}

// A modem or a proxy may acknowledge bytes long before they have crossed. So each time-out doubles the next, up to what
// the bytes would need on the slowest of links.
sk_ns sk_receiver_patience(const sk_receiver *receiver, size_t bytes)
{
    sk_ns doubled = receiver->timeout << (receiver->silences < DOUBLINGS_MAX ? receiver->silences : DOUBLINGS_MAX);
    sk_ns needed = receiver->timeout + bytes / SLOWEST_BYTES_PER_S * SK_S;
    return doubled < needed ? doubled : needed;
}

const char *sk_receiver_keep(sk_receiver *receiver, sk_slice text)
{
    char *copy = sk_arena_take(&receiver->texts, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

// ---- Its life ----

bool sk_receiver_check(sk_receiver *receiver)
{
    receiver->state = sk_alloc_zeroed(receiver->kind->state_size);
    return receiver->kind->check(receiver);
}

bool sk_receiver_load(sk_receiver *receiver)
{
    sk_buffer_clear(&receiver->why);
    return !receiver->kind->load || receiver->kind->load(receiver);
}

void sk_receiver_close(sk_receiver *receiver)
{
    if (receiver->state) receiver->kind->disconnect(receiver);
    if (receiver->state && receiver->kind->close) receiver->kind->close(receiver);
    sk_free(receiver->state);
    sk_packer_close(receiver->packer);
    sk_buffer_deinit(&receiver->absences);
    sk_buffer_deinit(&receiver->unread);
    sk_buffer_deinit(&receiver->why);
    sk_buffer_deinit(&receiver->plain);
    sk_buffer_deinit(&receiver->payload);
    sk_arena_deinit(&receiver->texts);
}

// ---- Messages ----

bool sk_receiver_load_packer(sk_receiver *receiver)
{
    if (!receiver->compression || receiver->packer) return true;
    receiver->packer = sk_packer_open(sk_codec_named(receiver->compression), SK_EFFORT_USUAL, &receiver->why);
    return receiver->packer != NULL;
}

void sk_receiver_pack(sk_receiver *receiver)
{
    sk_buffer_clear(&receiver->payload);
    receiver->packer->ops->pack(receiver->packer, sk_buffer_slice(&receiver->plain), &receiver->payload);
}

sk_uplink_message sk_receiver_message(sk_receiver *receiver, const sk_uplink_record *records, size_t count)
{
    sk_buffer *plain = &receiver->plain, id = {0};
    sk_buffer_clear(plain);
    if (!receiver->packer) count = 1;
    for (size_t i = 0; i < count; i++) {
        if (sk_uplink_record_settled(&records[i])) continue;
        sk_uplink_record_json(&records[i], receiver->batch->series, plain);
        if (receiver->packer) sk_buffer_append_byte(plain, '\n');
    }
    if (receiver->packer) sk_receiver_pack(receiver);
    sk_buffer_printf(&id, "%s+%016" PRIx64, records->id, sk_hash64(0, plain->data, plain->size));
    sk_uplink_message message = {count, sk_uplink_batch_keep(receiver->batch, sk_buffer_slice(&id)),
                                 sk_buffer_slice(receiver->packer ? &receiver->payload : plain)};
    sk_buffer_deinit(&id);
    return message;
}

void sk_receiver_confirm(sk_uplink_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++) records[i].confirmed = !records[i].refusal;
}

enum sk_delivery sk_receiver_refuse(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    if (count > 1) return SK_DELIVERY_REFUSED;
    records->refusal = sk_uplink_batch_keep(receiver->batch, sk_slice_text(sk_receiver_why(receiver)));
    return SK_DELIVERY_CONFIRMED;
}
