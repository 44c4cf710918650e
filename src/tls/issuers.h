// The authorities that a directory trusts, and those of their keys that it has. For src/tls only.
//
// ca.crt and ca.key both begin with the newest authority, whose *rank* is 0. While one is being replaced, ca.key also
// has the old key, since devices know only the old authority until somebody visits them. A certificate of the new one
// by the old one would not do: ours allow no authority below them.
#ifndef SK_TLS_ISSUERS_H
#define SK_TLS_ISSUERS_H

#include "base/bytes.h"
#include "tls/x509.h"

enum { SK_ISSUERS_MAX = 255 };

typedef struct sk_issuers {
    sk_x509_list *trusted;
    EVP_PKEY *keys[SK_ISSUERS_MAX]; // by rank; NULL: it lacks that one
    int count;
    int shown;          // the rank of the one that signed the directory's node certificate; if none did, of the oldest
    bool has_stray_key; // of none of them
} sk_issuers;

// Reads no keys. Deinit it after a failure too.
bool sk_issuers_init(sk_issuers *self, const char *dir, sk_tls_problem *problem);
void sk_issuers_deinit(sk_issuers *self);
// False unless ca.key has the key of one of them.
bool sk_issuers_read_keys(sk_issuers *self, const char *dir, sk_tls_problem *problem);
// Takes keys from PEM text. Returns the rank of the newest of those, or -1.
int sk_issuers_add_keys(sk_issuers *self, sk_slice text);

// Whose key signs for clients: the newest that it has. -1: it has none.
int sk_issuers_for_clients(const sk_issuers *self);
// Whose key signs for nodes: that of the authority which the node shows, so that whoever trusts this node trusts the
// next. Only if that key is missing, or the authority has ended by `now`, does a newer one sign.
int sk_issuers_for_nodes(const sk_issuers *self, int64_t now);
// Whether a client that has only an old authority, which is still trusted, refuses the node or the next that it certifies.
bool sk_issuers_strand_clients(const sk_issuers *self, int64_t now);

#endif
