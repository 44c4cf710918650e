#include "site/rules/state/labels.h"

#include "base/glob.h"
#include "base/hash.h"
#include "base/words.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/when.h"
#include "site/series/format/origin.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/series.h"

enum { BEFORE_THE_RULE = 1 }; // the number of such a claim; the others come from the serial, which has passed it

// The size of the {label} with which the text begins, or 0.
static size_t placeholder_size(sk_slice text)
{
    const uint8_t *end = text.data[0] == '{' ? memchr(text.data, '}', text.size) : NULL;
    return end ? (size_t)(end - text.data) + 1 : 0;
}

// In a pattern, values stand for themselves, and so do braces around an equals sign, as in the key temp{room=hall}.
// Between those a value is spelled as links spell it (sk_key_append_word).
static bool expand(sk_slice text, sk_slice labels, bool is_pattern, sk_buffer *out)
{
    sk_buffer_clear(out);
    for (bool in_braces = false; text.size;) {
        size_t size = placeholder_size(text);
        sk_slice value;
        if (!size || (is_pattern && memchr(text.data, '=', size))) {
            in_braces = size || (in_braces && text.data[0] != '}');
            sk_buffer_append_byte(out, text.data[0]);
            text = sk_text_after(text, 1);
            continue;
        }
        if (!sk_labels_get(labels, sk_slice_make(text.data + 1, size - 2), &value)) return false;
        for (size_t i = 0; is_pattern && i < value.size; i++) {
            if (in_braces && value.data[i] && strchr("\\{},=", value.data[i])) sk_buffer_append_text(out, "\\\\");
            sk_buffer_append(out, (uint8_t[]){'\\', value.data[i]}, 2);
        }
        if (!is_pattern) sk_buffer_append_slice(out, value);
        if (is_pattern && out->size > 4 * SK_LABELS_SIZE_MAX) return false;
        text = sk_text_after(text, size);
    }
    return true;
}

bool sk_rule_expand(sk_slice text, sk_slice labels, sk_buffer *out)
{
    return expand(text, labels, false, out);
}

// The registry's labels only select. They choose no key, topic or device, since claims rest on stored labels.
bool sk_rule_meets_condition(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice labels)
{
    sk_device_labels devices = sk_device_labels_of_registered(rule->has_device_labels ? keyspace : NULL);
    sk_buffer room = {0};
    labels = sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, labels, &room);
    bool meets = rule->when.size ? sk_when_selects(rule->when, rule->word, key, labels) : sk_rule_matches(rule, labels);
    sk_buffer_deinit(&room);
    return meets;
}

bool sk_rule_allows_key(const sk_rule *rule, sk_slice key, sk_slice labels)
{
    if (!rule->keys.size) return true;
    sk_buffer pattern = {0};
    bool selects = expand(rule->keys, labels, true, &pattern) && sk_glob_match(sk_buffer_slice(&pattern), key, false);
    sk_buffer_deinit(&pattern);
    return selects;
}

bool sk_rule_selects(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice labels)
{
    return sk_rule_meets_condition(keyspace, rule, key, labels) && sk_rule_allows_key(rule, key, labels);
}

// ---- Claims ----

// Of the labels that the text names. 0: it names none, or the series lacks one.
static uint64_t hash_of(sk_slice text, sk_slice labels, uint64_t seed)
{
    sk_buffer name = {0};
    bool names = text.size && memchr(text.data, '{', text.size) && sk_rule_expand(text, labels, &name);
    uint64_t hash = names ? sk_hash64(seed, name.data, name.size) | 1 : 0;
    sk_buffer_deinit(&name);
    return hash;
}

void sk_rule_claim(sk_rule_editor *editor, const sk_rule *rule, sk_slice labels, bool is_new, sk_rule_track *track)
{
    for (size_t i = 0; rule->keeps_claims && i < SK_RULE_CLAIMS; i++) {
        uint64_t hash = hash_of(rule->texts[i == SK_CLAIM_TOPIC ? SK_RULE_TOPIC : SK_RULE_DEVICE], labels, i);
        if (i == SK_CLAIM_DEVICE && sk_labels_are_of_copy(labels) && sk_rule_keeps_sites_apart(rule)) hash = 0;
        if (hash == track->claims[i].hash) continue;
        uint64_t number = !hash ? 0 : is_new ? sk_rule_next_serial(editor, BEFORE_THE_RULE + 1) : BEFORE_THE_RULE;
        track->claims[i] = (sk_rule_claimed){hash, number};
    }
}

bool sk_rule_earlier_claim(const sk_keyspace *keyspace, uint64_t id, sk_rule_claimed claim, uint64_t index,
                           sk_slice *key)
{
    const sk_rule_row *group = SK_RULE_ROW(CLAIM, .id = id, .count = 1, .numbers = {claim.hash});
    return claim.hash && sk_rule_row_at(keyspace, group, index, key, &(sk_value){0}) &&
           sk_rule_take_number(key) < claim.number;
}

bool sk_rule_judges(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    return !rule->watches && !rule->of_stream && sk_series_get(&store, key, &series) &&
           sk_rule_selects(keyspace, rule, key, series.labels);
}
