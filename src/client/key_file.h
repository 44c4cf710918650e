// A signing key on disk: its seed in hexadecimal, readable only by its owner. Both functions load libsodium, and return
// NULL or what went wrong.
#ifndef SK_CLIENT_KEY_FILE_H
#define SK_CLIENT_KEY_FILE_H

#include "crypto/sign.h"

const char *sk_key_file_create(const char *path, sk_signer *out); // never overwrites
const char *sk_key_file_load(const char *path, sk_signer *out);

void sk_key_file_encode(const sk_signer *signer, sk_buffer *out); // appends the file's text

#endif
