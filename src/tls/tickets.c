#include "tls/tickets.h"

#include <string.h>
#include "tls/openssl.h"

enum { IV_SIZE = 16 };

void sk_tickets_erase(sk_tickets *tickets, sk_ticket_key *key)
{
    if (tickets->sealing == key) tickets->sealing = NULL;
    explicit_bzero(key, sizeof *key);
}

static const sk_ticket_key *find(const sk_tickets *tickets, const uint8_t *name)
{
    for (const sk_ticket_key *key = tickets->keys; key < tickets->keys + SK_TICKET_KEYS_MAX; key++) {
        if (key->until && !memcmp(key->secret.name, name, sizeof key->secret.name)) return key;
    }
    return NULL;
}

const sk_ticket_key *sk_tickets_add(sk_tickets *tickets, const sk_ticket_key *key)
{
    const sk_ticket_key *known = find(tickets, key->secret.name);
    if (known) return known;
    sk_ticket_key *first = tickets->keys;
    for (sk_ticket_key *one = first; one < tickets->keys + SK_TICKET_KEYS_MAX; one++) {
        if (one->until < first->until) first = one;
    }
    sk_tickets_erase(tickets, first);
    *first = *key;
    return first;
}

// 0: there is no such key. 2: the ticket can be opened, and the client is given a new one.
static int on_key(SSL *ssl, unsigned char *name, unsigned char *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals)
{
    const sk_tickets *tickets = sk_ssl.SSL_get_ex_data(ssl, 0);
    const sk_ticket_key *key = seals ? tickets->sealing : find(tickets, name);
    if (!key || key->group != tickets->group) return 0;
    if (seals) memcpy(name, key->secret.name, sizeof key->secret.name);
    char digest[] = "SHA256";
    const OSSL_PARAM parameters[] = {OSSL_PARAM_utf8_string("digest", digest, sizeof digest - 1), OSSL_PARAM_END};
    bool ok = (!seals || sk_ssl.RAND_bytes(iv, IV_SIZE) == 1) &&
              sk_ssl.EVP_CipherInit_ex(cipher, sk_ssl.EVP_aes_256_cbc(), NULL, key->secret.cipher, iv, seals) &&
              sk_ssl.EVP_MAC_init(mac, key->secret.mac, sizeof key->secret.mac, parameters);
    return !ok ? -1 : seals ? 1 : 2;
}

bool sk_tickets_use(sk_tickets *tickets, SSL *ssl)
{
    SSL_CTX *context = sk_ssl.SSL_get_SSL_CTX(ssl);
    sk_ssl.SSL_CTX_set_timeout(context, SK_TICKET_LIFE_S);
    sk_ssl.SSL_clear_options(ssl, SSL_OP_NO_TICKET);
    return sk_ssl.SSL_CTX_set_tlsext_ticket_key_evp_cb(context, on_key) && sk_ssl.SSL_set_num_tickets(ssl, 1) &&
           sk_ssl.SSL_set_ex_data(ssl, 0, tickets);
}
