// RFC 5246, with RFC 8422 for the curve and RFC 5288 for the cipher.
#include "bench/storm_tls.h"

#include <nettle/gcm.h>
#include <nettle/hmac.h>

enum { CHANGE_CIPHER = 20, HANDSHAKE = 22, DATA = 23 };
enum {
    CLIENT_HELLO = 1,
    SERVER_HELLO,
    CERTIFICATE = 11,
    SERVER_KEY,
    REQUEST,
    HELLO_DONE,
    CLIENT_KEY = 16,
    FINISHED = 20
};
enum { RECORD_HEAD = 5, MESSAGE_HEAD = 4, NONCE_SIZE = 8, TAG_SIZE = 16, RANDOM_SIZE = 32, VERIFY_SIZE = 12 };
enum { CLIENT_KEY_AT = 0, SERVER_KEY_AT = 16, SALT_BEHIND_KEY = 32, SALT_SIZE = 4 };

// Behind the random: no session, one cipher, no compression; P-256, its format, ECDSA with SHA-256, no renegotiation, a ticket.
static const char offer[] = "\0\0\2\xc0\x2b\1\0\0\x1f"
                            "\0\x0a\0\4\0\2\0\x17"
                            "\0\x0b\0\2\1\0"
                            "\0\x0d\0\4\0\2\4\3"
                            "\xff\1\0\1\0"
                            "\0\x23\0\0";

// The base point of P-256, behind its size and format.
static const char base_point[] = "\x41\4"
                                 "\x6b\x17\xd1\xf2\xe1\x2c\x42\x47\xf8\xbc\xe6\xe5\x63\xa4\x40\xf2"
                                 "\x77\x03\x7d\x81\x2d\xeb\x33\xa0\xf4\xa1\x39\x45\xd8\x98\xc2\x96"
                                 "\x4f\xe3\x42\xe2\xfe\x1a\x7f\x9b\x8e\xe7\xeb\x4a\x7c\x0f\x9e\x16"
                                 "\x2b\xce\x33\x57\x6b\x31\x5e\xce\xcb\xb6\x40\x68\x37\xbf\x51\xf5";

static void put_number(uint8_t *to, uint64_t number, size_t size)
{
    for (size_t i = 0; i < size; i++) to[i] = (uint8_t)(number >> 8 * (size - 1 - i));
}

static void put_record(sk_buffer *wire, uint8_t type, const void *body, size_t size)
{
    uint8_t head[RECORD_HEAD] = {type, 3, 3};
    put_number(head + 3, size, 2);
    sk_buffer_append(wire, head, sizeof head);
    sk_buffer_append(wire, body, size);
}

static void put_message(sk_device_tls *tls, sk_buffer *wire, uint8_t type, const void *body, size_t size)
{
    uint8_t head[MESSAGE_HEAD] = {type};
    put_number(head + 1, size, 3);
    size_t from = tls->transcript.size;
    sk_buffer_append(&tls->transcript, head, sizeof head);
    sk_buffer_append(&tls->transcript, body, size);
    put_record(wire, HANDSHAKE, tls->transcript.data + from, sizeof head + size);
    tls->parsed = tls->transcript.size;
}

// ---- Keys ----

static void expand(sk_slice secret, const char *label, sk_slice seed, uint8_t *out, size_t size)
{
    struct hmac_sha256_ctx mac;
    uint8_t chain[SHA256_DIGEST_SIZE];
    hmac_sha256_set_key(&mac, secret.size, secret.data);
    hmac_sha256_update(&mac, strlen(label), (const uint8_t *)label);
    hmac_sha256_update(&mac, seed.size, seed.data);
    for (size_t at = 0; at < size; at += sizeof chain) {
        uint8_t block[SHA256_DIGEST_SIZE];
        hmac_sha256_digest(&mac, sizeof chain, chain);
        hmac_sha256_update(&mac, sizeof chain, chain);
        hmac_sha256_update(&mac, strlen(label), (const uint8_t *)label);
        hmac_sha256_update(&mac, seed.size, seed.data);
        hmac_sha256_digest(&mac, sizeof block, block);
        memcpy(out + at, block, size - at < sizeof block ? size - at : sizeof block);
        hmac_sha256_update(&mac, sizeof chain, chain);
    }
}

static void begin_record(struct gcm_aes128_ctx *cipher, const sk_device_tls *tls, size_t key_at, const uint8_t *nonce,
                         uint8_t type, size_t size)
{
    uint8_t iv[SALT_SIZE + NONCE_SIZE], covered[NONCE_SIZE + RECORD_HEAD] = {[NONCE_SIZE] = type, 3, 3};
    memcpy(iv, tls->keys + SALT_BEHIND_KEY + (key_at == SERVER_KEY_AT ? SALT_SIZE : 0), SALT_SIZE);
    memcpy(iv + SALT_SIZE, nonce, NONCE_SIZE);
    put_number(covered, key_at == SERVER_KEY_AT ? tls->received : tls->sent, NONCE_SIZE);
    put_number(covered + NONCE_SIZE + 3, size, 2);
    gcm_aes128_set_key(cipher, tls->keys + key_at);
    gcm_aes128_set_iv(cipher, sizeof iv, iv);
    gcm_aes128_update(cipher, sizeof covered, covered);
}

// ---- Sending ----

static void put_encrypted(sk_device_tls *tls, sk_buffer *wire, uint8_t type, sk_slice plain)
{
    sk_buffer body = {0};
    uint8_t *to = sk_buffer_reserve(&body, NONCE_SIZE + plain.size + TAG_SIZE);
    struct gcm_aes128_ctx cipher;
    put_number(to, tls->sent, NONCE_SIZE);
    begin_record(&cipher, tls, CLIENT_KEY_AT, to, type, plain.size);
    gcm_aes128_encrypt(&cipher, plain.size, to + NONCE_SIZE, plain.data);
    gcm_aes128_digest(&cipher, TAG_SIZE, to + NONCE_SIZE + plain.size);
    put_record(wire, type, to, NONCE_SIZE + plain.size + TAG_SIZE);
    sk_buffer_deinit(&body);
    tls->sent++;
}

void sk_device_tls_greet(sk_device_tls *tls, uint64_t unique, sk_buffer *wire)
{
    uint8_t hello[2 + RANDOM_SIZE + sizeof offer - 1] = {3, 3};
    put_number(tls->randoms, unique, sizeof unique);
    memcpy(hello + 2, tls->randoms, RANDOM_SIZE);
    memcpy(hello + 2 + RANDOM_SIZE, offer, sizeof offer - 1);
    put_message(tls, wire, CLIENT_HELLO, hello, sizeof hello);
}

void sk_device_tls_finish(sk_device_tls *tls, sk_buffer *wire)
{
    if (tls->asked_for_certificate) put_message(tls, wire, CERTIFICATE, "\0\0\0", 3);
    put_message(tls, wire, CLIENT_KEY, base_point, sizeof base_point - 1);
    put_record(wire, CHANGE_CIPHER, "\1", 1);

    uint8_t master[48], swapped[2 * RANDOM_SIZE], hash[SHA256_DIGEST_SIZE];
    uint8_t finished[MESSAGE_HEAD + VERIFY_SIZE] = {FINISHED, 0, 0, VERIFY_SIZE};
    sk_slice key = sk_slice_make(master, sizeof master);
    expand(sk_slice_make(tls->secret, sizeof tls->secret), "master secret",
           sk_slice_make(tls->randoms, sizeof tls->randoms), master, sizeof master);
    memcpy(swapped, tls->randoms + RANDOM_SIZE, RANDOM_SIZE);
    memcpy(swapped + RANDOM_SIZE, tls->randoms, RANDOM_SIZE);
    expand(key, "key expansion", sk_slice_make(swapped, sizeof swapped), tls->keys, sizeof tls->keys);
    struct sha256_ctx digest;
    sha256_init(&digest);
    sha256_update(&digest, tls->transcript.size, tls->transcript.data);
    sha256_digest(&digest, sizeof hash, hash);
    expand(key, "client finished", sk_slice_make(hash, sizeof hash), finished + MESSAGE_HEAD, VERIFY_SIZE);
    put_encrypted(tls, wire, HANDSHAKE, sk_slice_make(finished, sizeof finished));
    sk_buffer_deinit(&tls->transcript);
    tls->stage = SK_DEVICE_TLS_FINISHING;
}

void sk_device_tls_send(sk_device_tls *tls, sk_slice plain, sk_buffer *wire)
{
    put_encrypted(tls, wire, DATA, plain);
}

// ---- Receiving ----

static void on_greeting(sk_device_tls *tls, sk_slice record)
{
    enum { POINT_AT = 5 }; // behind the curve, and the point's size and format
    sk_buffer_append_slice(&tls->transcript, record);
    while (tls->transcript.size - tls->parsed >= MESSAGE_HEAD) {
        const uint8_t *head = tls->transcript.data + tls->parsed, *body = head + MESSAGE_HEAD;
        size_t size = (size_t)head[1] << 16 | (size_t)head[2] << 8 | head[3];
        if (tls->transcript.size - tls->parsed - MESSAGE_HEAD < size) return;
        tls->parsed += MESSAGE_HEAD + size;
        if (*head == SERVER_HELLO && size >= 2 + RANDOM_SIZE) memcpy(tls->randoms + RANDOM_SIZE, body + 2, RANDOM_SIZE);
        if (*head == SERVER_KEY && size >= POINT_AT + sizeof tls->secret)
            memcpy(tls->secret, body + POINT_AT, sizeof tls->secret);
        if (*head == REQUEST) tls->asked_for_certificate = true;
        if (*head == HELLO_DONE) tls->stage = SK_DEVICE_TLS_COMPUTING;
    }
}

static bool decrypt(sk_device_tls *tls, uint8_t type, sk_slice record, sk_buffer *plain)
{
    if (record.size <= NONCE_SIZE + TAG_SIZE) return false;
    size_t size = record.size - NONCE_SIZE - TAG_SIZE;
    struct gcm_aes128_ctx cipher;
    uint8_t tag[TAG_SIZE];
    begin_record(&cipher, tls, SERVER_KEY_AT, record.data, type, size);
    gcm_aes128_decrypt(&cipher, size, sk_buffer_reserve(plain, size), record.data + NONCE_SIZE);
    gcm_aes128_digest(&cipher, sizeof tag, tag);
    if (type == DATA) plain->size += size;
    tls->received++;
    return !memcmp(tag, record.data + NONCE_SIZE + size, sizeof tag);
}

static void on_record(sk_device_tls *tls, uint8_t type, sk_slice record, sk_buffer *plain)
{
    if (type == HANDSHAKE && tls->stage == SK_DEVICE_TLS_GREETING) on_greeting(tls, record);
    else if (type == CHANGE_CIPHER) tls->server_encrypts = true;
    else if (type != HANDSHAKE && type != DATA) tls->stage = SK_DEVICE_TLS_FAILED;
    else if (tls->server_encrypts)
        tls->stage = decrypt(tls, type, record, plain) ? SK_DEVICE_TLS_OPEN : SK_DEVICE_TLS_FAILED;
}

void sk_device_tls_receive(sk_device_tls *tls, sk_slice wire, sk_buffer *plain)
{
    sk_buffer *input = &tls->input;
    sk_buffer_append_slice(input, wire);
    while (input->size >= RECORD_HEAD && tls->stage != SK_DEVICE_TLS_FAILED) {
        size_t size = (size_t)input->data[3] << 8 | input->data[4];
        if (input->size < RECORD_HEAD + size) return;
        on_record(tls, input->data[0], sk_slice_make(input->data + RECORD_HEAD, size), plain);
        sk_buffer_consume(input, RECORD_HEAD + size);
    }
}

void sk_device_tls_reset(sk_device_tls *tls)
{
    sk_buffer_deinit(&tls->input);
    sk_buffer_deinit(&tls->transcript);
    *tls = (sk_device_tls){0};
}
