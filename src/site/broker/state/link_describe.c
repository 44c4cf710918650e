#include "site/broker/state/link_describe.h"

#include "site/broker/state/field_path.h"

// A bare value has no path, so only * can stand for it.
static bool matches(sk_slice pattern, const sk_slice *path, size_t depth)
{
    if (!depth) return sk_slice_equal(pattern, sk_slice_text("*"));
    return sk_field_match(pattern, false, path, depth, &(sk_field_roles){0}) == SK_FIELD_MATCHES;
}

sk_description sk_link_description_of(const sk_readings_link *link, const sk_slice *path, size_t depth)
{
    sk_description all = {0};
    sk_link_option one;
    for (sk_slice options = link->options; link->describes && sk_link_option_next(&options, &one);) {
        if (one.kind != SK_LINK_DESCRIBE || !matches(one.first, path, depth) || !sk_description_is_valid(one.second))
            continue;
        sk_description found = sk_description_of(one.second);
        for (size_t field = 0; field < SK_BASIC_FIELDS; field++) {
            sk_slice *text = &all.given[field][SK_AUTHOR_WRITER];
            if (!text->size) *text = found.given[field][SK_AUTHOR_WRITER];
        }
    }
    return all;
}

bool sk_link_text_is_word(sk_slice text)
{
    enum { SIZE_MAX_TOLD = 24 }; // it decides outcomes
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        bool is_letter = (uint8_t)((byte | 0x20) - 'a') < 26;
        if (!is_letter && (!i || (byte != '_' && byte != '-' && byte != ' '))) return false;
    }
    return text.size && text.size <= SIZE_MAX_TOLD;
}
