#include "site/series/state/presence.h"

#include "site/series/format/labels.h"
#include "site/series/format/batcher.h"
#include "site/series/format/origin.h"

void sk_presence_append_key(sk_buffer *key, sk_slice device)
{
    sk_buffer_append_text(key, "skein_presence{id=");
    sk_key_append_word(key, device);
    sk_buffer_append_byte(key, '}');
}

bool sk_presence_find(const sk_series_store *default_space, sk_slice labels, sk_series *out)
{
    sk_slice device = sk_labels_own_device(labels);
    if (!device.size) return false;
    sk_buffer key = {0};
    sk_presence_append_key(&key, device);
    bool found = sk_series_get(default_space, sk_buffer_slice(&key), out) && out->filled;
    sk_buffer_deinit(&key);
    return found;
}
