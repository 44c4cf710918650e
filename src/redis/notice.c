#include "redis/notice.h"

#include "redis/pack.h"

void sk_notice_add(sk_buffer *notices, const sk_notice *notice)
{
    if (!notices) return;
    sk_pack_append(notices, notice->kind);
    sk_pack_append(notices, (uint8_t)notice->class);
    sk_pack_append(notices, notice->name.size);
    sk_pack_append(notices, notice->text.size);
    sk_buffer_append_slice(notices, notice->name);
    sk_buffer_append_slice(notices, notice->text);
}

bool sk_notice_take(sk_slice *notices, sk_notice *out)
{
    sk_slice rest = *notices;
    uint64_t kind, class, name_size, text_size;
    if (sk_unpack(&rest, &kind) != 1 || kind > SK_NOTICE_REGISTER) return false;
    if (sk_unpack(&rest, &class) != 1 || class > 'z') return false;
    if (sk_unpack(&rest, &name_size) != 1 || sk_unpack(&rest, &text_size) != 1) return false;
    if (name_size > rest.size || text_size > rest.size - name_size) return false;
    *out = (sk_notice){.kind = (enum sk_notice_kind)kind,
                       .class = (char)class,
                       .name = sk_slice_make(rest.data, (size_t)name_size),
                       .text = sk_slice_make(rest.data + name_size, (size_t)text_size)};
    size_t size = out->name.size + out->text.size;
    *notices = sk_slice_make(rest.data + size, rest.size - size);
    return true;
}
