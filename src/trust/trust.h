// The members of a space whose owners do not trust each other, their keys, and signatures within that space.
//
//   members      "1:KEY,2:KEY,...": 4 to 7 node numbers in ascending order, each with a public key in hexadecimal
//                (2 to 9 if they mine)
//   genesis      the space's name, prefix, memory limit and members, and the terms of mining. Every owner signs it
//   signatures   "SIGNATURE,SIGNATURE,...", in the order of the members
//   domain       a hash of the genesis, the cluster's id and the space's id. Every later signature covers it and a
//                purpose, so none is valid in another space or for another purpose (B16)
#ifndef SK_TRUST_TRUST_H
#define SK_TRUST_TRUST_H

#include "crypto/sha256.h"
#include "crypto/sign.h"

enum { SK_TRUST_MEMBERS_MIN = 4, SK_TRUST_MEMBERS_MAX = 7, SK_TRUST_STATEMENT_MAX = 96 };

enum { SK_GENESIS_MEMBERS_MAX = 9 }; // in any genesis; the bounds above are for members that vote

enum { SK_GENESIS_MEMORY_DEFAULT = 256 << 20 };

enum sk_purpose {
    SK_PURPOSE_GENESIS = 1,
    SK_PURPOSE_BUNDLE = 2,
    SK_PURPOSE_PREPARE = 3,
    SK_PURPOSE_COMMIT = 4,
    SK_PURPOSE_TIMEOUT = 5,
    SK_PURPOSE_CHECKPOINT = 6,
    SK_PURPOSE_REPLY = 7,
    SK_PURPOSE_BLOCK = 8,
};

typedef struct sk_digest {
    uint8_t bytes[SK_SHA256_SIZE];
} sk_digest;

// The terms of a space that orders by mining. All zeros in any other.
typedef struct sk_terms {
    uint32_t power[SK_GENESIS_MEMBERS_MAX], power_total;
    uint32_t confirmations, block_ms;
    uint32_t power_min; // percent
} sk_terms;

typedef struct sk_trust {
    const sk_signer *signer; // borrowed; one that only verifies needs no key pair
    sk_digest domain;
    unsigned count;
    uint32_t nodes[SK_GENESIS_MEMBERS_MAX];
    sk_public_key keys[SK_GENESIS_MEMBERS_MAX];
    sk_terms terms;
    const char *problem; // why this node cannot take part; NULL: it can
} sk_trust;

typedef struct sk_genesis {
    sk_slice name, prefix, members, signatures;
    uint64_t memory_max;
    bool mined;
    sk_slice power, confirmations, block_ms, power_min; // as text; data is NULL for the default
} sk_genesis;

sk_digest sk_digest_of(sk_slice bytes);
void sk_digest_extend(sk_digest *digest, sk_slice bytes); // a hash chain: piece boundaries count

static inline bool sk_digest_equal(const sk_digest *a, const sk_digest *b)
{
    return !memcmp(a, b, sizeof *a);
}

// f: how many members may lie.
static inline unsigned sk_trust_faults(const sk_trust *trust)
{
    return (trust->count - 1) / 3;
}

// Any two quorums share an honest member. This is 2f + 1 only if n = 3f + 1 (B01).
static inline unsigned sk_trust_quorum(const sk_trust *trust)
{
    return (trust->count + sk_trust_faults(trust)) / 2 + 1;
}

unsigned sk_trust_index(const sk_trust *trust, uint32_t node); // `count` if it is no member
void sk_trust_sign(const sk_trust *trust, enum sk_purpose purpose, sk_slice statement, sk_signature *out);
bool sk_trust_verify(const sk_trust *trust, unsigned member, enum sk_purpose purpose, sk_slice statement,
                     const sk_signature *signature);

// These four return NULL, or static text that says what is wrong.
const char *sk_trust_read_members(sk_trust *trust, sk_slice members);
const char *sk_trust_read_miners(sk_trust *trust, sk_slice members);
const char *sk_genesis_sign(const sk_genesis *genesis, const sk_signer *signer, sk_signature *out);
// Checks all signatures, and that the genesis gives `node` the signer's key. Also sets out->problem.
const char *sk_genesis_open(const sk_genesis *genesis, const sk_signer *signer, uint32_t node, sk_trust *out);
// Completes the domain of an opened genesis.
void sk_trust_bind(sk_trust *trust, sk_slice cluster, uint32_t space);

#endif
