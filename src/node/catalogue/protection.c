#include "node/catalogue/protection.h"

#include "base/numbers.h"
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

uint64_t sk_new_database_memory_max(const sk_catalogue *catalogue)
{
    uint64_t whole = sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)->memory_max, left = whole;
    if (!whole || !sk_site_is_protected(catalogue)) return whole;
    for (const sk_space_record *one = catalogue->records; one < catalogue->records + catalogue->count; one++) {
        if (sk_space_record_is_database(one)) left = sk_minus(left, one->memory_max);
    }
    uint64_t least = whole / 64 + 1;
    return left / 2 > least ? left / 2 : least;
}
