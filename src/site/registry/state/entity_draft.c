#include "site/registry/state/entity_draft.h"

#include "base/json_read.h"
#include "base/text.h"
#include "site/registry/format/template.h"
#include "site/registry/state/units.h"
#include "wire/codec.h"

void sk_drafts_deinit(sk_entity_drafts *drafts)
{
    sk_buffer_deinit(&drafts->list);
    sk_buffer_deinit(&drafts->items);
    sk_arena_deinit(&drafts->arena);
}

// ---- Texts ----

// What is cut here is too long for any use.
static sk_slice keep(sk_entity_drafts *drafts, sk_buffer *text)
{
    if (text->size > SK_TEMPLATE_SIZE_MAX) text->size = SK_TEMPLATE_SIZE_MAX + 1;
    sk_slice kept = sk_arena_copy(&drafts->arena, sk_buffer_slice(text));
    sk_buffer_deinit(text);
    return kept;
}

sk_slice sk_drafts_member(sk_slice object, const char *names)
{
    for (sk_slice name, value; *names && sk_json_next(&object, &name, &value) && name.size;) {
        if (sk_text_is_among(sk_slice_make(name.data + 1, name.size - 2), names)) return value;
    }
    return (sk_slice){0};
}

sk_slice sk_drafts_text(sk_entity_drafts *drafts, sk_slice value)
{
    sk_buffer text = {0};
    enum sk_json_type type = sk_json_type_of(value);
    if (type > SK_JSON_NULL && type < SK_JSON_ARRAY) sk_json_append_unquoted(&text, value);
    return keep(drafts, &text);
}

sk_slice sk_drafts_join(sk_entity_drafts *drafts, sk_slice first, const char *between, sk_slice second)
{
    sk_buffer text = {0};
    sk_buffer_set(&text, first);
    if (first.size && second.size) sk_buffer_append_text(&text, between);
    sk_buffer_append_slice(&text, second);
    return keep(drafts, &text);
}

sk_slice sk_drafts_key(sk_entity_drafts *drafts, sk_slice text)
{
    sk_buffer key = {0};
    sk_entity_key_append(&key, text.size ? text : sk_slice_text("value"));
    return keep(drafts, &key);
}

bool sk_drafts_key_mentions(sk_slice key, const char *words)
{
    for (sk_slice part; sk_text_next(&key, '_', &part);) {
        if (sk_text_is_among(part, words)) return true;
    }
    return false;
}

sk_slice sk_drafts_title(sk_entity_drafts *drafts, sk_slice key)
{
    sk_buffer title = {0};
    for (size_t i = 0; i < key.size; i++) sk_buffer_append_byte(&title, key.data[i] == '_' ? ' ' : key.data[i]);
    if (title.size && title.data[0] >= 'a' && title.data[0] <= 'z') title.data[0] ^= 'a' ^ 'A';
    return sk_text_trim(keep(drafts, &title));
}

// ---- Items ----

void sk_drafts_set(sk_entity_drafts *drafts, enum sk_entity_option field, sk_slice text)
{
    if (!drafts->items.size) (void)sk_entity_put(&drafts->items, SK_ENTITY_SOURCE, drafts->source, (sk_slice){0});
    (void)sk_entity_put(&drafts->items, field, text, (sk_slice){0});
}

void sk_drafts_say(sk_entity_drafts *drafts, enum sk_entity_option field, const char *text)
{
    sk_drafts_set(drafts, field, sk_slice_text(text));
}

void sk_drafts_feed(sk_entity_drafts *drafts, sk_slice topic, sk_slice template)
{
    enum { QUOTED_MAX = 200 };
    if (!topic.size || !sk_entity_put(&drafts->items, SK_ENTITY_FEED, topic, template)) return;
    bool is_topics = sk_template_is_understood(template);
    sk_slice quoted = is_topics ? topic : template;
    if (quoted.size > QUOTED_MAX) quoted.size = QUOTED_MAX;
    while (!sk_text_is_utf8(quoted)) quoted.size--;
    const char *why = is_topics ? "Skein cannot follow its topic" : "Skein cannot follow its template";
    sk_drafts_set(drafts, SK_ENTITY_PROBLEM, sk_drafts_join(drafts, sk_slice_text(why), ": ", quoted));
}

void sk_drafts_unit(sk_entity_drafts *drafts, sk_slice unit)
{
    sk_unit_put(&drafts->items, unit, drafts->is_level_6);
}

void sk_drafts_limit(sk_entity_drafts *drafts, sk_slice low, sk_slice high, sk_slice step)
{
    if (!drafts->is_level_6) return;
    sk_drafts_set(drafts, SK_ENTITY_LOW, low);
    sk_drafts_set(drafts, SK_ENTITY_HIGH, high);
    sk_drafts_set(drafts, SK_ENTITY_STEP, step);
}

void sk_drafts_finish(sk_entity_drafts *drafts, sk_slice key)
{
    sk_write_sized(&drafts->list, key);
    sk_write_sized(&drafts->list, sk_buffer_slice(&drafts->items));
    sk_buffer_clear(&drafts->items);
    drafts->count++;
}
