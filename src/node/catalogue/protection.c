#include "node/catalogue/protection.h"

#include "node/catalogue/kind.h"

bool sk_site_is_protected(const sk_catalogue *catalogue)
{
    const sk_space_record *record = sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT);
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    return record && sk_slice_equal_nocase(
                         sk_space_option(sk_space_options_decode(record->options, words), SK_OPTION_PROTECT), "yes");
}

bool sk_space_is_protected(const sk_catalogue *catalogue, const sk_space_record *record)
{
    if (!sk_site_is_protected(catalogue) || (record->id != SK_SPACE_DEFAULT && !record->prefix.size)) return false;
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    return protocol && protocol->kind == SK_KIND_KEYS && sk_protocol_trusts_leader(protocol);
}
