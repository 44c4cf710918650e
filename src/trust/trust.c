#include "trust/trust.h"

#include "base/assert.h"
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

// 0: not a number of up to three digits.
static uint32_t read_node(sk_slice text)
{
    uint32_t node = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (i == 3 || text.data[i] < '0' || text.data[i] > '9') return 0;
        node = node * 10 + (uint32_t)(text.data[i] - '0');
    }
    return node;
}

const char *sk_trust_read_members(sk_trust *trust, sk_slice members)
{
    static const char form[] = "members are 4 to 7 of NODE:PUBLIC-KEY, in ascending order and separated by commas";
    trust->count = 0;
    for (sk_slice member, number; sk_text_next(&members, ',', &member);) {
        sk_public_key key;
        if (trust->count == SK_TRUST_MEMBERS_MAX || !sk_text_next(&member, ':', &number)) return form;
        uint32_t node = read_node(number), before = trust->count ? trust->nodes[trust->count - 1] : 0;
        if (node <= before || node > UINT8_MAX || !sk_text_read_hex(member, key.bytes, sizeof key)) return form;
        if (index_of_key(trust, &key) < trust->count) return "two members have the same key";
        trust->nodes[trust->count] = node;
        trust->keys[trust->count++] = key;
    }
    return trust->count < SK_TRUST_MEMBERS_MIN ? form : NULL;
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
    return sk_trust_read_members(out, genesis->members);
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
    if (self == trust->count) return "this node is not a member in the space's genesis";
    if (!trust->signer->scheme) return "this node has no signing-key";
    if (index_of_key(trust, &trust->signer->pair.public_key) != self)
        return "this node's signing-key is not the one in the space's genesis";
    for (unsigned i = 0; i < trust->count; i++) {
        sk_slice text;
        sk_signature signature;
        if (!sk_text_next(&signatures, ',', &text) || !sk_text_read_hex(text, signature.bytes, sizeof signature) ||
            !sk_trust_verify(trust, i, SK_PURPOSE_GENESIS, (sk_slice){0}, &signature))
            return "the genesis needs each member's signature of this name, prefix, memory-max and members, in order";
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
