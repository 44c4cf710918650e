#include "site/series/format/shown.h"

#include "base/text.h"
#include "site/series/format/labels.h"
#include "site/series/format/origin.h"

// Returns `text` if it needs no escape, else what it has written into `room`.
static sk_slice as_text(sk_slice text, sk_buffer *room)
{
    size_t plain = 0;
    while (plain < text.size && text.data[plain] && text.data[plain] < 0x80) plain++;
    if (plain == text.size) return text;
    sk_buffer_clear(room);
    for (size_t size; text.size; text = sk_text_after(text, size ? size : 1)) {
        uint32_t point = 0;
        size = sk_text_read_character(text, &point);
        if (size && point) sk_buffer_append(room, text.data, size);
        else sk_buffer_printf(room, "\\x%02x", text.data[0]);
    }
    return sk_buffer_slice(room);
}

void sk_series_show(sk_buffer *out, sk_slice space, sk_slice prefix, sk_slice key, sk_slice labels)
{
    sk_buffer names = {0}, values = {0};
    sk_slice name, value;
    sk_buffer_clear(out);
    if (!sk_labels_get(labels, SK_METRIC_NAME, &value)) {
        sk_buffer_append_slice(&names, prefix);
        sk_buffer_append_slice(&names, key);
        sk_label_set_put(out, SK_METRIC_NAME, as_text(sk_buffer_slice(&names), &values));
    }
    if (space.size) sk_label_set_put(out, SK_SPACE_LABEL, as_text(space, &values));
    while (sk_labels_next(&labels, &name, &value)) {
        if (!sk_label_marks_copy(name)) sk_label_set_put(out, as_text(name, &names), as_text(value, &values));
    }
    sk_buffer_deinit(&names);
    sk_buffer_deinit(&values);
}

bool sk_shown_is_verbatim(sk_slice text)
{
    return !text.size || !memmem(text.data, text.size, "\\x", 2);
}
