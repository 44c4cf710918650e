// A site's own certificate authority, kept in a directory (certificate.h names the files). Keys are ECDSA P-256, which
// every client library and browser knows. Keys and certificates are passed as PEM text.
//
// Each function returns false with `problem`. Files are replaced atomically and belong to their directory's owner.
#ifndef SK_TLS_PKI_H
#define SK_TLS_PKI_H

#include "base/bytes.h"
#include "tls/certificate.h"

#define SK_PKI_NODE_NAME   "node %u"
#define SK_TLS_GENERATIONS "generations" // the file of sk_pki_set_generations

enum {
    SK_PKI_DAYS = 5 * 365, // of a client's certificate
    SK_PKI_AUTHORITY_DAYS = 20 * 365,
    SK_PKI_NODE_LIFE_DAYS_MAX = 825, // Apple's systems refuse a server's certificate that lasts longer
    SK_PKI_NODE_DAYS = 823,          // from now: it begins a day ago, and both ends count
    SK_PKI_NO_KEY = 255,
};

typedef struct sk_pki_subject {
    uint32_t node;      // 0: a client
    const char *user;   // of a client
    uint64_t machine;   // of a client: it is the saved login of the machine with this tag (NODE MACHINE); or 0
    const char *hosts;  // of a node: its names and addresses, separated by commas; loopback is always added
    int days;           // for a node, at most SK_PKI_NODE_DAYS are given
    int days_back;      // it begins so much earlier than usual
    int64_t now;        // the time from which both count; 0: the clock's
    bool is_device;     // `user` is a device's name in its certificate, which the caller has checked
    bool wants_newest;  // of a node: it is to move to the newest authority. Else see tls/issuers.h
    const char *limits; // sk_pki_init: as for sk_pki_add_authority
} sk_pki_subject;

bool sk_pki_has(const char *dir, const char *name);             // whether the file exists
bool sk_pki_can_save(const char *dir, sk_tls_problem *problem); // it may be written to, or made
bool sk_pki_check_hosts(const char *hosts, sk_tls_problem *problem);
// Of a node's file, in case it is deleted. `out` must be empty, and stays so if the file cannot be read whole.
void sk_pki_copy(const char *dir, const char *name, sk_buffer *out);
bool sk_pki_put_back(const char *dir, const char *name, const sk_buffer *text, sk_tls_problem *problem);

// Makes the first authority, and in the same directory the certificate of the first node.
bool sk_pki_init(const char *dir, const sk_pki_subject *node, sk_tls_problem *problem);
// Makes a new authority, which issues to clients from now on. Earlier ones stay trusted, and keep their keys. It is
// limited to the domains and networks in `limits`; NULL: as the newest so far; empty: not at all.
bool sk_pki_add_authority(const char *dir, const char *limits, sk_tls_problem *problem);
// Stops trusting all but the newest. Refused while the directory's own node needs another.
bool sk_pki_retire(const char *dir, sk_tls_problem *problem);
// Writes a new key, its certificate and the authorities to the directory `out`, as node.* or client.*.
bool sk_pki_issue(const char *dir, const sk_pki_subject *subject, const char *out, sk_tls_problem *problem);
// Describes the first *count certificates of a file, and sets *count.
bool sk_pki_describe(const char *dir, const char *name, sk_certificate *out, size_t *count, sk_tls_problem *problem);
bool sk_pki_read_authorities(const char *dir, sk_buffer *out, sk_tls_problem *problem); // nothing else of their file
// Whether the node's certificate has this name or address.
bool sk_pki_names_host(const char *dir, const char *host);
void sk_pki_list_hosts(const char *dir, sk_buffer *out); // appends those that it has, each with a comma
// By the newest authority and, unless the node `wants_newest`, by the one that it shows.
bool sk_pki_permits(const char *dir, const char *hosts, bool wants_newest, sk_tls_problem *problem);
// By an authority with these `limits`. Malformed ones are left to sk_pki_add_authority. Call it after reading a certificate.
bool sk_pki_would_permit(const char *limits, const char *host);
// Whose is the directory's newest key: 0 for the newest authority, 1 for the one before. Else, with `problem`:
// SK_PKI_NO_KEY, or -1 for a file that is of no use.
int sk_pki_key_rank(const char *dir, sk_tls_problem *problem);

// Tells the directory with which generation (acl/generation.h) it issues each user's certificates. `text` has a line for
// each name: its sk_hash64 in 16 hexadecimal digits, a space and the number. The last has `*`, for all other names.
// It writes only what differs. A directory that has never been told uses the time of issue.
bool sk_pki_set_generations(const char *dir, const sk_buffer *text, sk_tls_problem *problem);

// ---- sk_pki_issue in three steps, so that a joining node's private key never leaves it ----

typedef struct sk_pki_bundle {
    sk_buffer key, public_key, certificate, authorities;
} sk_pki_bundle;

bool sk_pki_make_key(sk_pki_bundle *bundle, sk_tls_problem *problem); // fills key and public_key
// Takes public_key and fills certificate and authorities.
bool sk_pki_sign(const char *dir, const sk_pki_subject *subject, sk_pki_bundle *bundle, sk_tls_problem *problem);
bool sk_pki_save(const char *out, bool node, const sk_pki_bundle *bundle, sk_tls_problem *problem);
void sk_pki_bundle_deinit(sk_pki_bundle *bundle); // wipes the key

// ---- Renewing, and moving the authority ----

bool sk_pki_own_public_key(const char *dir, sk_pki_bundle *bundle, sk_tls_problem *problem);
// Replaces the node's certificate, if this one is for its number, its key and `now`.
// One from another authority is taken only once the operator has had a week to spread that, unless the present one is
// about to end. With `wants_newest`, only one of the newest authority is taken, and at once.
bool sk_pki_take_certificate(const char *dir, uint32_t node, sk_slice certificate, int64_t now, bool wants_newest,
                             sk_tls_problem *problem);
// Gives the node's certificate, which has expired, another month. It keeps its first day, so it is valid whether or not
// the clock is right, and is due for a proper renewal. False with an empty `problem`: it is no such certificate of ours,
// or the clock is absurd.
bool sk_pki_extend(const char *dir, uint32_t node, sk_tls_problem *problem);
// So long after the end of a node's certificate, a wrong clock is more likely than a machine that was off.
static inline bool sk_pki_is_absurd(const sk_certificate *certificate, int64_t now)
{
    return (now - certificate->not_after) / SK_TLS_DAY_S > (int64_t)5 * 365;
}
// In the last third of its life. One of full length has over a year left, so its machine can be off for that long.
bool sk_pki_is_aging(const sk_certificate *certificate, int64_t now);
bool sk_pki_export_authority(const char *dir, sk_pki_bundle *bundle, sk_tls_problem *problem); // keys and authorities
bool sk_pki_import_authority(const char *dir, sk_slice authorities, sk_slice key, sk_tls_problem *problem);
// Adds the keys of trusted authorities. False with an empty `problem`: the directory has as new a key, or one that is
// not understood and so not ours to overwrite.
bool sk_pki_take_key(const char *dir, sk_slice key, sk_tls_problem *problem);
// Replaces the trusted authorities, unless the node's certificate needs another. An older one's key goes with it.
bool sk_pki_take_authorities(const char *dir, sk_slice authorities, sk_tls_problem *problem);
bool sk_pki_is_from_newest(const char *dir, const char *path); // whether its newest authority signed that certificate
bool sk_pki_strands_clients(const char *dir);                  // see tls/issuers.h

#endif
