#include "crypto/audit_chain.h"

#include <inttypes.h>
#include "base/words.h"

enum { DIGITS = 2 * SK_SHA256_SIZE, TAIL_SIZE = sizeof " hash=\n" - 1 + DIGITS };

static void write_hash(const sk_audit_chain *chain, sk_buffer *out)
{
    sk_buffer_append_text(out, "hash=");
    sk_text_append_hex(out, chain->hash, SK_SHA256_SIZE);
    sk_buffer_append_byte(out, '\n');
}

void sk_audit_write_head(const sk_audit_chain *chain, sk_buffer *out)
{
    sk_buffer_printf(out, "after=%" PRIu64 " ", chain->number);
    write_hash(chain, out);
}

void sk_audit_write_record(sk_audit_chain *chain, sk_slice fields, sk_buffer *out)
{
    sk_buffer input = {0};
    sk_text_append_hex(&input, chain->hash, SK_SHA256_SIZE);
    sk_buffer_printf(&input, "record=%" PRIu64 " ", ++chain->number);
    sk_buffer_append_slice(&input, fields);
    sk_buffer_append_byte(&input, ' ');
    sk_sha256(sk_buffer_slice(&input), chain->hash);
    sk_buffer_append_slice(out, sk_text_after(sk_buffer_slice(&input), DIGITS));
    write_hash(chain, out);
    sk_buffer_deinit(&input);
}

bool sk_audit_read_claim(sk_slice line, sk_audit_chain *out)
{
    sk_audit_chain claim = {0};
    sk_slice rest = line, number;
    if (line.size <= TAIL_SIZE || !sk_text_next(&rest, '=', &number) || !sk_text_next(&rest, ' ', &number))
        return false;
    for (size_t i = 0; i < number.size; i++) {
        if (i > 17 || number.data[i] < '0' || number.data[i] > '9') return false;
        claim.number = claim.number * 10 + (uint64_t)(number.data[i] - '0');
    }
    if (!sk_text_read_hex(sk_slice_make(line.data + line.size - 1 - DIGITS, DIGITS), claim.hash, SK_SHA256_SIZE))
        return false;
    *out = claim;
    return true;
}

static bool equal_and_free(sk_buffer *expected, sk_slice line)
{
    bool equal = sk_slice_equal(sk_buffer_slice(expected), line);
    sk_buffer_deinit(expected);
    return equal;
}

bool sk_audit_is_head(const sk_audit_chain *chain, sk_slice line)
{
    sk_buffer expected = {0};
    sk_audit_write_head(chain, &expected);
    return equal_and_free(&expected, line);
}

bool sk_audit_follow(sk_audit_chain *chain, sk_slice line)
{
    sk_slice fields = line;
    if (!sk_text_next(&fields, ' ', &(sk_slice){0}) || fields.size < TAIL_SIZE) return false;
    fields.size -= TAIL_SIZE;
    sk_audit_chain next = *chain;
    sk_buffer expected = {0};
    sk_audit_write_record(&next, fields, &expected);
    if (!equal_and_free(&expected, line)) return false;
    *chain = next;
    return true;
}
