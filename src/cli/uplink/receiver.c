#include "cli/uplink/receiver.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "client/text_file.h"

enum { WHY_SIZE_MAX = 400, CREDENTIALS_SIZE_MAX = 64 * 1024 };

static const sk_receiver_kind *const kinds[] = {&sk_to_mqtt,       &sk_to_nats,   &sk_to_kafka,
                                                &sk_to_prometheus, &sk_to_influx, &sk_to_redis};

enum sk_delivery sk_receiver_fail(sk_receiver *receiver, const char *format, ...)
{
    char text[WHY_SIZE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    sk_buffer_clear(&receiver->why);
    sk_buffer_append_slice(&receiver->why, sk_text_trim(sk_slice_text(text)));
    return SK_DELIVERY_FAILED;
}

const char *sk_receiver_why(sk_receiver *receiver)
{
    sk_buffer *why = &receiver->why;
    for (size_t i = 0; i < why->size; i++) {
        if (why->data[i] < ' ' || why->data[i] == 127) why->data[i] = ' ';
    }
    *sk_buffer_reserve(why, 1) = 0;
    return (const char *)why->data;
}

int sk_receiver_timeout_ms(const sk_receiver *receiver)
{
    return (int)(receiver->timeout / SK_MS);
}

// ---- The command line ----

#define REFUSE(receiver, ...) (sk_receiver_fail(receiver, __VA_ARGS__), false)

static const char *keep(sk_receiver *receiver, sk_slice text)
{
    char *copy = sk_arena_take(&receiver->texts, text.size + 1);
    if (text.size) memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

static bool lists(const char *list, const char *word)
{
    char spaced[32];
    return !strchr(word, ' ') && snprintf(spaced, sizeof spaced, " %s ", word) < (int)sizeof spaced &&
           strstr(list, spaced);
}

// SCHEME, or with TLS SCHEME+tls; also mqtts and rediss, which are in common use.
static bool parse_scheme(sk_receiver *receiver, sk_slice scheme)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        size_t size = strlen(kinds[i]->scheme);
        if (scheme.size < size || !sk_slice_equal_nocase(sk_slice_make(scheme.data, size), kinds[i]->scheme)) continue;
        sk_slice rest = sk_slice_make(scheme.data + size, scheme.size - size);
        bool has_s = kinds[i] == &sk_to_mqtt || kinds[i] == &sk_to_redis;
        receiver->tls = sk_slice_equal_nocase(rest, "+tls") || (has_s && sk_slice_equal_nocase(rest, "s"));
        if (!rest.size || receiver->tls) receiver->kind = kinds[i];
    }
    return receiver->kind;
}

static bool parse_url(sk_receiver *receiver, const char *url)
{
    const char *host = strstr(url, "://");
    if (!host || !parse_scheme(receiver, sk_slice_make(url, (size_t)(host - url))))
        return REFUSE(receiver, "--to begins with mqtt://, nats://, kafka://, prometheus://, influx:// or redis://; "
                                "for TLS, mqtt+tls:// and so on");
    host += 3;
    size_t size = strcspn(host, "/?");
    if (memchr(host, '@', size)) return REFUSE(receiver, "a user and password belong in the file of --credentials");
    const char *address = keep(receiver, sk_slice_make(host, size));
    sk_endpoint *endpoint = &receiver->endpoint;
    if (!size || address[0] == ':' || strpbrk(address, " ,#\\") ||
        sk_endpoint_parse(address, receiver->tls ? receiver->kind->tls_port : receiver->kind->port, endpoint))
        return REFUSE(receiver, "'%s' is no host, or host and port", address);
    bool six = strchr(endpoint->host, ':');
    snprintf(receiver->address, sizeof receiver->address, "%s%s%s:%s", six ? "[" : "", endpoint->host, six ? "]" : "",
             endpoint->port);
    receiver->path = host + size + (host[size] == '/');
    return true;
}

static const char **secret_of(sk_receiver *receiver, sk_slice word, const char **name)
{
#define X(field) \
    if (sk_slice_equal_nocase(word, *name = #field)) return &receiver->field;
    SK_RECEIVER_SECRETS(X)
#undef X
    return NULL;
}

// Messages name no text of the file: it may be a password.
static bool parse_credentials(sk_receiver *receiver, const char *path, sk_slice text)
{
    const char *known = receiver->kind->secrets;
    size_t number = 0;
    for (sk_slice line; sk_text_next_line(&text, &line, &number);) {
        if (!line.size || line.data[0] == '#') continue;
        const uint8_t *sign = memchr(line.data, '=', line.size);
        size_t at = sign ? (size_t)(sign - line.data) : 0;
        const char *name, **secret = secret_of(receiver, sk_text_trim(sk_slice_make(line.data, at)), &name);
        if (!secret || !lists(known, name))
            return REFUSE(receiver, "%s, line %zu: not NAME=VALUE with one of these names:%s", path, number, known);
        *secret = keep(receiver, sk_text_unquote(sk_text_trim(sk_slice_make(sign + 1, line.size - at - 1))));
        // The libraries would find out at each connection, and some do not say what is wrong.
        if (lists(" cacert cert key creds ", name) && access(*secret, R_OK))
            return REFUSE(receiver, "%s, line %zu: the file of %s: %s", path, number, name, strerror(errno));
    }
    if (!receiver->cert != !receiver->key) return REFUSE(receiver, "%s: cert and key go together", path);
    if (!receiver->tls && (receiver->cacert || receiver->cert))
        return REFUSE(receiver, "%s has certificates, so --to must begin with %s+tls://", path, receiver->kind->scheme);
    if (receiver->password && !receiver->user && receiver->kind != &sk_to_redis)
        return REFUSE(receiver, "%s: password needs user", path);
    return true;
}

static bool read_credentials(sk_receiver *receiver, const char *path)
{
    sk_buffer text = {0};
    const char *cause = sk_text_file_read(path, CREDENTIALS_SIZE_MAX, &text);
    bool good =
        cause ? REFUSE(receiver, "%s: %s", path, cause) : parse_credentials(receiver, path, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return good;
}

bool sk_receiver_parse(sk_receiver *receiver, const char *url, const char *credentials, const char *compression)
{
    if (!parse_url(receiver, url) || (credentials && !read_credentials(receiver, credentials))) return false;
    const sk_receiver_kind *kind = receiver->kind;
    if (compression && !lists(kind->compressions, compression))
        return REFUSE(receiver, "--compression for %s:// is one of:%s", kind->scheme, kind->compressions);
    receiver->compression = compression && strcmp(compression, "none") != 0 ? compression : NULL;
    return true;
}

bool sk_receiver_open(sk_receiver *receiver)
{
    receiver->state = sk_alloc_zeroed(receiver->kind->state_size);
    return receiver->kind->open(receiver);
}

void sk_receiver_close(sk_receiver *receiver)
{
    if (receiver->state) receiver->kind->disconnect(receiver);
    if (receiver->state && receiver->kind->close) receiver->kind->close(receiver);
    sk_free(receiver->state);
    sk_packer_close(receiver->packer);
    sk_buffer_deinit(&receiver->why);
    sk_buffer_deinit(&receiver->plain);
    sk_buffer_deinit(&receiver->payload);
    sk_arena_deinit(&receiver->texts);
}

// ---- Sending ----

bool sk_receiver_load_packer(sk_receiver *receiver)
{
    if (!receiver->compression || receiver->packer) return true;
    receiver->packer = sk_packer_open(sk_codec_named(receiver->compression), SK_EFFORT_USUAL, &receiver->why);
    return receiver->packer != NULL;
}

void sk_receiver_pack(sk_receiver *receiver)
{
    sk_buffer_clear(&receiver->payload);
    receiver->packer->ops->pack(receiver->packer, sk_buffer_slice(&receiver->plain), &receiver->payload);
}

sk_uplink_message sk_receiver_message(sk_receiver *receiver, const sk_uplink_record *records, size_t count)
{
    sk_buffer *plain = &receiver->plain;
    sk_buffer_clear(plain);
    if (!receiver->packer) {
        sk_uplink_record_json(records, receiver->batch->series, plain);
        return (sk_uplink_message){1, records->id, sk_buffer_slice(plain)};
    }
    for (size_t i = 0; i < count; i++) {
        if (records[i].refusal) continue;
        sk_uplink_record_json(&records[i], receiver->batch->series, plain);
        sk_buffer_append_byte(plain, '\n');
    }
    sk_receiver_pack(receiver);
    uint64_t hash = sk_hash64(0, plain->data, plain->size);
    sk_buffer_clear(plain);
    sk_buffer_printf(plain, "%s+%016" PRIx64, records->id, hash);
    return (sk_uplink_message){count, sk_uplink_batch_keep(receiver->batch, sk_buffer_slice(plain)),
                               sk_buffer_slice(&receiver->payload)};
}

enum sk_delivery sk_receiver_refuse(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    if (count > 1) return SK_DELIVERY_REFUSED;
    records->refusal = sk_uplink_batch_keep(receiver->batch, sk_slice_text(sk_receiver_why(receiver)));
    return SK_DELIVERY_CONFIRMED;
}

bool sk_receiver_deliver(sk_receiver *receiver, sk_uplink_batch *batch)
{
    receiver->batch = batch;
    for (size_t at = 0, most = batch->count; at < batch->count;) {
        if (batch->records[at].refusal) {
            at++;
            continue;
        }
        size_t count = most < batch->count - at ? most : batch->count - at;
        enum sk_delivery delivery = receiver->kind->send(receiver, batch->records + at, count);
        if (delivery == SK_DELIVERY_FAILED) {
            receiver->kind->disconnect(receiver);
            return false;
        }
        if (delivery == SK_DELIVERY_REFUSED &&
            sk_receiver_refuse(receiver, batch->records + at, count) == SK_DELIVERY_REFUSED) {
            most = count / 2;
            continue;
        }
        at += count;
        most = delivery == SK_DELIVERY_REFUSED ? 1 : 2 * count; // bad records tend to come in runs
    }
    return true;
}
