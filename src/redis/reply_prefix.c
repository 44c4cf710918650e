#include "redis/reply_prefix.h"

#include "resp/resp.h"

// Copies up to the key's "$size" line, and writes a new one and the prefix. The key itself goes with what follows.
static void insert_prefix(sk_buffer *out, sk_slice *rest, const sk_resp_value *key, sk_slice prefix)
{
    if (key->type != SK_RESP_BULK) return;
    const uint8_t *line = key->text.data - 1;
    while (*line != '$') line--;
    sk_buffer_append(out, rest->data, (size_t)(line - rest->data));
    sk_buffer_printf(out, "$%zu\r\n", prefix.size + key->text.size);
    sk_buffer_append_slice(out, prefix);
    *rest = sk_slice_make(key->text.data, rest->size - (size_t)(key->text.data - rest->data));
}

static void insert_into_info(sk_buffer *out, sk_slice *rest, const sk_resp_value *info, sk_slice prefix)
{
    const sk_resp_value *rules = sk_resp_field(info, "rules");
    bool is_map = rules->type == SK_RESP_MAP;
    insert_prefix(out, rest, sk_resp_field(info, "sourceKey"), prefix);
    for (size_t i = 0; i < rules->count; i += is_map ? 2 : 1)
        insert_prefix(out, rest, is_map ? &rules->items[i] : sk_resp_item(&rules->items[i], 0), prefix);
}

void sk_reply_with_prefix(sk_buffer *out, sk_slice reply, sk_slice prefix)
{
    sk_resp_value value = {0};
    size_t used;
    bool parsed = prefix.size && sk_resp_value_parse(reply, &value, &used) == 1;
    bool is_info = parsed && value.count && value.items[0].type == SK_RESP_SIMPLE;
    if (is_info) insert_into_info(out, &reply, &value, prefix);
    for (size_t i = 0; parsed && !is_info && i < value.count; i += value.type == SK_RESP_MAP ? 2 : 1) {
        const sk_resp_value *item = &value.items[i];
        insert_prefix(out, &reply, item->count ? &item->items[0] : item, prefix);
        if (value.type != SK_RESP_MAP && !item->count) break;
    }
    sk_buffer_append_slice(out, reply);
    sk_resp_value_deinit(&value);
}

void sk_reply_add_prefix(sk_buffer *out, size_t from, sk_slice prefix)
{
    if (!prefix.size || out->size <= from) return;
    sk_buffer reply = {0};
    sk_buffer_append(&reply, out->data + from, out->size - from);
    out->size = from;
    sk_reply_with_prefix(out, sk_buffer_slice(&reply), prefix);
    sk_buffer_deinit(&reply);
}
