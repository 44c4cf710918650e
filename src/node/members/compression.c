#include "node/members/compression.h"

#include "base/assert.h"
#include "wire/codec.h"

void sk_packers_deinit(sk_packers *packers)
{
    for (size_t i = 0; i < SK_CODEC_END; i++) sk_packer_close(packers->by_codec[i]);
    sk_buffer_deinit(&packers->packed);
    sk_buffer_deinit(&packers->plain);
}

void sk_compression_reset(sk_compression *link)
{
    *link = (sk_compression){.sent = link->sent};
}

static bool is_codec(unsigned codec)
{
    return codec != SK_CODEC_OFF && codec < SK_CODEC_END;
}

static bool load(sk_packers *packers, enum sk_codec codec)
{
    sk_node_host *host = packers->env->host;
    if (packers->by_codec[codec] || !host->ops->open_packer) return packers->by_codec[codec] != NULL;
    sk_buffer why = {0};
    packers->by_codec[codec] = host->ops->open_packer(host, codec, &why);
    if (why.size)
        sk_log(packers->env->sink, SK_LOG_WARN, "msg=\"no compression: %.*s\" codec=%s", (int)why.size,
               (const char *)why.data, sk_codec_name(codec));
    sk_buffer_deinit(&why);
    return packers->by_codec[codec] != NULL;
}

static void say(enum sk_compression_verb verb, unsigned codec, sk_buffer *out)
{
    uint8_t payload[] = {(uint8_t)verb, (uint8_t)codec};
    sk_frame_write(out, &(sk_frame){.kind = SK_FRAME_PACKED, .payload = sk_slice_make(payload, sizeof payload)});
}

// ---- Sending ----

void sk_compression_ask(sk_packers *packers, sk_compression *link, sk_buffer *out)
{
    enum sk_codec codec = packers->env->config.compression;
    if (link->asked == codec) return;
    link->asked = codec;
    link->answer = SK_COMPRESSION_ASK;
    if (is_codec(codec) && load(packers, codec)) say(SK_COMPRESSION_ASK, codec, out);
}

bool sk_compression_is_on(const sk_packers *packers, const sk_compression *link, uint32_t space)
{
    return link->answer == SK_COMPRESSION_YES && packers->allows(packers, space);
}

void sk_compression_pack(sk_packers *packers, const sk_compression *link, uint32_t space, sk_buffer *out, size_t start)
{
    sk_slice plain = sk_buffer_part(out, start, out->size - start);
    SK_ASSERT(link->answer == SK_COMPRESSION_YES && plain.size <= SK_COMPRESSION_SIZE_MAX);
    if (plain.size < packers->env->config.compression_threshold) return;
    sk_packer *packer = packers->by_codec[link->asked];
    sk_buffer *payload = &packers->packed;
    sk_buffer_clear(payload);
    sk_buffer_append_byte(payload, SK_COMPRESSION_BLOCK);
    sk_buffer_append_byte(payload, (uint8_t)link->asked);
    sk_write_varint(payload, plain.size);
    packer->ops->pack(packer, plain, payload);
    if (SK_FRAME_HEADER_SIZE_MAX + payload->size >= plain.size) return;
    out->size = start;
    sk_frame_write(out, &(sk_frame){.kind = SK_FRAME_PACKED, .space = space, .payload = sk_buffer_slice(payload)});
}

// ---- Receiving ----

static sk_slice unpack(sk_packers *packers, sk_compression *link, unsigned codec, sk_reader *reader)
{
    sk_packer *packer = is_codec(codec) ? packers->by_codec[codec] : NULL;
    uint64_t size = sk_read_varint(reader);
    link->broken = !packer || reader->bad || !size || size > SK_COMPRESSION_SIZE_MAX;
    if (link->broken) return (sk_slice){0};
    uint8_t *plain = sk_buffer_reserve(&packers->plain, (size_t)size);
    link->broken = !packer->ops->unpack(packer, sk_slice_make(reader->at, sk_reader_left(reader)), plain, (size_t)size);
    return sk_slice_make(plain, link->broken ? 0 : (size_t)size);
}

sk_slice sk_compression_receive(sk_packers *packers, sk_compression *link, sk_node_id peer, const sk_frame *packed,
                                sk_buffer *out)
{
    SK_ASSERT(packed->kind == SK_FRAME_PACKED && !link->broken);
    sk_reader reader = sk_reader_make(packed->payload);
    uint8_t verb = sk_read_u8(&reader), codec = sk_read_u8(&reader);
    if (verb == SK_COMPRESSION_BLOCK) return unpack(packers, link, codec, &reader);
    if (verb == SK_COMPRESSION_ASK)
        say(is_codec(codec) && load(packers, (enum sk_codec)codec) ? SK_COMPRESSION_YES : SK_COMPRESSION_NO, codec,
            out);
    if ((verb != SK_COMPRESSION_YES && verb != SK_COMPRESSION_NO) || codec != link->asked || !packers->by_codec[codec])
        return (sk_slice){0};
    link->answer = (enum sk_compression_verb)verb;
    if (verb == SK_COMPRESSION_NO)
        sk_log(packers->env->sink, SK_LOG_WARN, "msg=\"the link stays plain: install %s on the peer\" peer=%u codec=%s",
               sk_codec_package(link->asked), peer, sk_codec_name(link->asked));
    return (sk_slice){0};
}

// What belongs to the link or the system space is never packed.
static bool may_be_packed(const sk_frame *frame)
{
    return frame->space && frame->kind != SK_FRAME_PACKED && frame->kind != SK_FRAME_MEMBERS &&
           frame->kind != SK_FRAME_USERS;
}

bool sk_compression_next(sk_compression *link, uint32_t space, sk_slice *frames, sk_frame *frame)
{
    if (!frames->size) return false;
    size_t used = 0;
    link->broken = sk_frame_parse(*frames, frame, &used) != 1 || frame->space != space || !may_be_packed(frame);
    if (link->broken) return false;
    *frames = sk_slice_make(frames->data + used, frames->size - used);
    link->unpacked += used;
    return true;
}
