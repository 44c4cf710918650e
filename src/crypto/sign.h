// Digital signatures. The programs use Ed25519; the simulator brings a cheap scheme of its own.
#ifndef SK_CRYPTO_SIGN_H
#define SK_CRYPTO_SIGN_H

#include "base/bytes.h"

enum { SK_SEED_SIZE = 32, SK_PUBLIC_KEY_SIZE = 32, SK_SIGNATURE_SIZE = 64 };

typedef struct sk_public_key {
    uint8_t bytes[SK_PUBLIC_KEY_SIZE];
} sk_public_key;

typedef struct sk_signature {
    uint8_t bytes[SK_SIGNATURE_SIZE];
} sk_signature;

typedef struct sk_key_pair {
    uint8_t seed[SK_SEED_SIZE]; // the secret
    sk_public_key public_key;
} sk_key_pair;

// All three are pure functions.
typedef struct sk_signature_scheme {
    void (*derive)(sk_key_pair *pair); // sets the public key from the seed
    void (*sign)(const sk_key_pair *pair, sk_slice message, sk_signature *out);
    bool (*verify)(const sk_public_key *key, sk_slice message, const sk_signature *signature);
} sk_signature_scheme;

typedef struct sk_signer {
    const sk_signature_scheme *scheme; // NULL: there is no key
    sk_key_pair pair;
} sk_signer;

// Loads libsodium. NULL: it is not installed.
const sk_signature_scheme *sk_ed25519(void);
#define SK_ED25519_MISSING "libsodium is not installed (Debian: libsodium23)"

#endif
