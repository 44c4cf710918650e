#include "trust/trust.h"

#include "base/assert.h"
#include "base/phrases.h"
#include "base/words.h"
#include "wire/codec.h"

sk_digest sk_digest_of(sk_slice bytes)
{
    sk_digest digest;
    sk_sha256(bytes, digest.bytes);
    return digest;
}

void sk_digest_extend(sk_digest *digest, sk_slice bytes)
{
    sk_digest both[2];
    both[0] = *digest;
    both[1] = sk_digest_of(bytes);
    *digest = sk_digest_of(sk_slice_make(both, sizeof both));
}

unsigned sk_trust_index(const sk_trust *trust, uint32_t node)
{
    unsigned index = 0;
    while (index < trust->count && trust->nodes[index] != node) index++;
    return index;
}

// ---- Signatures ----

enum { HEAD_SIZE = SK_SHA256_SIZE + 1, SIGNED_MAX = HEAD_SIZE + SK_TRUST_STATEMENT_MAX };

static sk_slice signed_bytes(const sk_trust *trust, enum sk_purpose purpose, sk_slice statement, uint8_t *room)
{
    SK_ASSERT(statement.size <= SK_TRUST_STATEMENT_MAX);
    memcpy(room, trust->domain.bytes, SK_SHA256_SIZE);
    room[SK_SHA256_SIZE] = (uint8_t)purpose;
    if (statement.size) memcpy(room + HEAD_SIZE, statement.data, statement.size);
    return sk_slice_make(room, HEAD_SIZE + statement.size);
}

void sk_trust_sign(const sk_trust *trust, enum sk_purpose purpose, sk_slice statement, sk_signature *out)
{
    uint8_t room[SIGNED_MAX];
    trust->signer->scheme->sign(&trust->signer->pair, signed_bytes(trust, purpose, statement, room), out);
}

bool sk_trust_verify(const sk_trust *trust, unsigned member, enum sk_purpose purpose, sk_slice statement,
                     const sk_signature *signature)
{
    uint8_t room[SIGNED_MAX];
    if (member >= trust->count) return false;
    return trust->signer->scheme->verify(&trust->keys[member], signed_bytes(trust, purpose, statement, room),
                                         signature);
}

// ---- The genesis ----

static unsigned index_of_key(const sk_trust *trust, const sk_public_key *key)
{
    unsigned index = 0;
    while (index < trust->count && memcmp(&trust->keys[index], key, sizeof *key) != 0) index++;
    return index;
}

// 0: not a number of up to so many digits.
static uint32_t read_number(sk_slice text, size_t digits)
{
    uint32_t number = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (i == digits || text.data[i] < '0' || text.data[i] > '9') return 0;
        number = number * 10 + (uint32_t)(text.data[i] - '0');
    }
    return number;
}

static const char *read_members(sk_trust *trust, sk_slice members, unsigned least, unsigned most, const char *form)
{
    trust->count = 0;
    for (sk_slice member, number; sk_text_next(&members, ',', &member);) {
        sk_public_key key;
        if (trust->count == most || !sk_text_next(&member, ':', &number)) return form;
        uint32_t node = read_number(number, 3), before = trust->count ? trust->nodes[trust->count - 1] : 0;
        if (node <= before || node > UINT8_MAX || !sk_text_read_hex(member, key.bytes, sizeof key)) return form;
        if (index_of_key(trust, &key) < trust->count) return "two members have the same key";
        trust->nodes[trust->count] = node;
        trust->keys[trust->count++] = key;
    }
    return trust->count < least ? form : NULL;
}

const char *sk_trust_read_members(sk_trust *trust, sk_slice members)
{
    return read_members(trust, members, SK_TRUST_MEMBERS_MIN, SK_TRUST_MEMBERS_MAX,
                        "members are 4 to 7 of NODE:PUBLIC-KEY, in ascending order and separated by commas");
}

const char *sk_trust_read_miners(sk_trust *trust, sk_slice members)
{
    return read_members(trust, members, 2, SK_GENESIS_MEMBERS_MAX,
                        "members are 2 to 9 of NODE:PUBLIC-KEY, in ascending order and separated by commas");
}

static bool read_term(sk_slice text, uint32_t usual, uint32_t least, uint32_t most, uint32_t *out)
{
    *out = text.data ? read_number(text, 5) : usual;
    return *out >= least && *out <= most;
}

static const char *read_terms(const sk_genesis *genesis, unsigned count, sk_terms *out)
{
    static const char form[] = "power is a number from 1 to 16 for each member, in their order and separated by commas";
    sk_slice powers = genesis->power;
    for (unsigned i = 0; i < count; i++) {
        sk_slice one = {0};
        if (genesis->power.data && !sk_text_next(&powers, ',', &one)) return form;
        if (!read_term(one, 1, 1, 16, &out->power[i])) return form;
        out->power_total += out->power[i];
    }
    if (powers.size) return form;
    if (!read_term(genesis->confirmations, 6, 4, 64, &out->confirmations)) return "confirmations is 4 to 64";
    if (!read_term(genesis->block_ms, 500, 50, 60000, &out->block_ms)) return "block-ms is 50 to 60000";
    return read_term(genesis->power_min, 51, 51, 100, &out->power_min) ? NULL : "power-min is 51 to 100 (percent)";
}

// Their values are signed, so it does not matter whether a default is spelled out.
static void bind_terms(sk_trust *trust)
{
    const sk_terms *terms = &trust->terms;
    uint8_t bytes[4 * (3 + SK_GENESIS_MEMBERS_MAX)];
    uint8_t *at = sk_put_u32(sk_put_u32(sk_put_u32(bytes, terms->confirmations), terms->block_ms), terms->power_min);
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) at = sk_put_u32(at, terms->power[i]);
    sk_digest_extend(&trust->domain, sk_slice_make(bytes, sizeof bytes));
}

static const char *read_genesis(const sk_genesis *genesis, const sk_signer *signer, sk_trust *out)
{
    uint8_t limit[8];
    sk_put_u64(limit, genesis->memory_max);
    *out = (sk_trust){.signer = signer};
    sk_digest_extend(&out->domain, sk_slice_text("skein genesis 1"));
    sk_digest_extend(&out->domain, genesis->name);
    sk_digest_extend(&out->domain, genesis->prefix);
    sk_digest_extend(&out->domain, sk_slice_make(limit, sizeof limit));
    sk_digest_extend(&out->domain, genesis->members);
    if (!genesis->mined) return sk_trust_read_members(out, genesis->members);
    const char *problem = sk_trust_read_miners(out, genesis->members);
    if (!problem) problem = read_terms(genesis, out->count, &out->terms);
    bind_terms(out);
    return problem;
}

const char *sk_genesis_sign(const sk_genesis *genesis, const sk_signer *signer, sk_signature *out)
{
    sk_trust trust;
    const char *problem = read_genesis(genesis, signer, &trust);
    if (problem) return problem;
    if (index_of_key(&trust, &signer->pair.public_key) == trust.count) return "this key is not among the members";
    sk_trust_sign(&trust, SK_PURPOSE_GENESIS, (sk_slice){0}, out);
    return NULL;
}

static const char *check_genesis(const sk_trust *trust, uint32_t node, sk_slice signatures)
{
    unsigned self = sk_trust_index(trust, node);
    if (self == trust->count) return SK_PHRASE_NOT_IN_GENESIS;
    if (!trust->signer->scheme) return "this node has no signing-key";
    if (index_of_key(trust, &trust->signer->pair.public_key) != self)
        return "this node's signing-key is not the one in the space's genesis";
    for (unsigned i = 0; i < trust->count; i++) {
        sk_slice text;
        sk_signature signature;
        if (!sk_text_next(&signatures, ',', &text) || !sk_text_read_hex(text, signature.bytes, sizeof signature) ||
            !sk_trust_verify(trust, i, SK_PURPOSE_GENESIS, (sk_slice){0}, &signature))
            return trust->terms.power_total ? "the genesis needs each member's signature of this name, prefix and all "
                                              "these options, in order "
                                              "(skein trust sign --chain)"
                                            : "the genesis needs each member's signature of this name, prefix, "
                                              "memory-max and members, in order";
    }
    return signatures.size ? "the genesis has more signatures than members" : NULL;
}

const char *sk_genesis_open(const sk_genesis *genesis, const sk_signer *signer, uint32_t node, sk_trust *out)
{
    const char *problem = read_genesis(genesis, signer, out);
    return out->problem = problem ? problem : check_genesis(out, node, genesis->signatures);
}

void sk_trust_bind(sk_trust *trust, sk_slice cluster, uint32_t space)
{
    uint8_t id[4];
    sk_put_u32(id, space);
    sk_digest_extend(&trust->domain, cluster);
    sk_digest_extend(&trust->domain, sk_slice_make(id, sizeof id));
}
