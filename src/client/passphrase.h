// The passphrase of an encrypted backup (crypto/sealed.h).
#ifndef SK_CLIENT_PASSPHRASE_H
#define SK_CLIENT_PASSPHRASE_H

#include "base/bytes.h"

// The first line of a file, or of standard input for "-". NULL, or why not, to be printed after the path.
const char *sk_passphrase_read(const char *path, sk_buffer *out);

#endif
