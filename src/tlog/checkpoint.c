#include "tlog/checkpoint.h"

#include <inttypes.h>
#include "base/text.h"
#include "crypto/base64.h"

enum { ID_SIZE = 4, TIME_SIZE = 8 };

static const char dash[] = "\xe2\x80\x94 ";

// ---- Parts ----

// Takes what is before the first separator off `text`, and that too. False: there is none.
static bool take_until(sk_slice *text, char separator, sk_slice *part)
{
    const uint8_t *end = text->size ? memchr(text->data, separator, text->size) : NULL;
    if (!end) return false;
    *part = sk_slice_make(text->data, (size_t)(end - text->data));
    *text = sk_text_after(*text, part->size + 1);
    return true;
}

bool sk_tlog_next_line(sk_slice *text, sk_slice *line)
{
    return take_until(text, '\n', line);
}

bool sk_tlog_read_number(sk_slice text, uint64_t *out)
{
    enum { DIGITS_MAX = 19 };
    if (!text.size || text.size > DIGITS_MAX || (text.size > 1 && text.data[0] == '0')) return false;
    *out = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') return false;
        *out = *out * 10 + (uint64_t)(text.data[i] - '0');
    }
    return *out <= INT64_MAX;
}

bool sk_tlog_read_base64(sk_slice text, sk_buffer *out)
{
    sk_buffer again = {0};
    sk_buffer_clear(out);
    bool good = sk_base64_decode(out, text);
    sk_base64_encode(&again, sk_buffer_slice(out));
    good = good && sk_slice_equal(text, sk_buffer_slice(&again));
    sk_buffer_deinit(&again);
    return good;
}

bool sk_tlog_read_hash(sk_slice text, sk_merkle_hash *out)
{
    sk_buffer bytes = {0};
    bool good = sk_tlog_read_base64(text, &bytes) && bytes.size == sizeof *out;
    if (good) memcpy(out, bytes.data, sizeof *out);
    sk_buffer_deinit(&bytes);
    return good;
}

void sk_tlog_write_hash(sk_buffer *out, const sk_merkle_hash *hash)
{
    sk_base64_encode(out, sk_slice_make(hash, sizeof *hash));
    sk_buffer_append_byte(out, '\n');
}

void sk_tlog_escape(sk_buffer *out, sk_slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t c = bytes.data[i], lower = c | 0x20;
        bool plain = (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || (c && strchr("-._~:/", c));
        if (plain) sk_buffer_append_byte(out, c);
        else sk_buffer_printf(out, "%%%02x", c);
    }
}

bool sk_tlog_unescape(sk_buffer *out, sk_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c == '%') {
            if (text.size - i < 3 || !sk_text_read_hex(sk_slice_make(text.data + i + 1, 2), &c, 1)) return false;
            i += 2;
        }
        sk_buffer_append_byte(out, c);
    }
    return true;
}

static bool is_name(sk_slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] == '+' || sk_text_blank_size(sk_text_after(name, i))) return false;
    }
    return name.size > 0;
}

// ---- Keys ----

static void id_of(const sk_tlog_key *key, uint8_t out[ID_SIZE])
{
    uint8_t between[] = {'\n', (uint8_t)key->role}, hash[SK_SHA256_SIZE];
    sk_slice parts[] = {key->name, sk_slice_make(between, 2), sk_slice_make(&key->public_key, SK_PUBLIC_KEY_SIZE)};
    sk_sha256_parts(parts, 3, hash);
    memcpy(out, hash, ID_SIZE);
}

void sk_tlog_key_write(sk_buffer *out, const sk_tlog_key *key)
{
    uint8_t id[ID_SIZE], bytes[1 + SK_PUBLIC_KEY_SIZE] = {(uint8_t)key->role};
    id_of(key, id);
    memcpy(bytes + 1, &key->public_key, SK_PUBLIC_KEY_SIZE);
    sk_buffer_append_slice(out, key->name);
    sk_buffer_append_byte(out, '+');
    sk_text_append_hex(out, id, sizeof id);
    sk_buffer_append_byte(out, '+');
    sk_base64_encode(out, sk_slice_make(bytes, sizeof bytes));
}

const char *sk_tlog_key_read(sk_slice text, enum sk_tlog_role role, sk_tlog_key *out)
{
    sk_slice digits;
    sk_buffer bytes = {0};
    uint8_t claimed[ID_SIZE], id[ID_SIZE];
    const char *problem = NULL;
    out->role = role;
    if (!take_until(&text, '+', &out->name) || !is_name(out->name) || !take_until(&text, '+', &digits) ||
        !sk_text_read_hex(digits, claimed, sizeof claimed) || !sk_tlog_read_base64(text, &bytes)) {
        problem = "the key is not NAME+ID+BASE64";
    } else if (bytes.size != 1 + SK_PUBLIC_KEY_SIZE || bytes.data[0] != role) {
        problem = role == SK_TLOG_LOG ? "a log's key must be Ed25519 (type 1)"
                                      : "a witness's key must be an Ed25519 cosigner's (type 4)";
    } else {
        memcpy(&out->public_key, bytes.data + 1, SK_PUBLIC_KEY_SIZE);
        id_of(out, id);
        if (memcmp(id, claimed, sizeof id) != 0) problem = "the key's id does not fit its name and bytes";
    }
    sk_buffer_deinit(&bytes);
    return problem;
}

// ---- Signatures ----

static void write_message(sk_buffer *out, enum sk_tlog_role role, uint64_t time_s, sk_slice text)
{
    if (role == SK_TLOG_COSIGNER) sk_buffer_printf(out, "cosignature/v1\ntime %" PRIu64 "\n", time_s);
    sk_buffer_append_slice(out, text);
}

void sk_checkpoint_sign(sk_buffer *out, sk_slice text, const sk_tlog_key *key, const sk_signer *signer, uint64_t time_s)
{
    sk_buffer message = {0};
    sk_signature signature;
    write_message(&message, key->role, time_s, text);
    signer->scheme->sign(&signer->pair, sk_buffer_slice(&message), &signature);
    sk_buffer_deinit(&message);
    uint8_t bytes[ID_SIZE + TIME_SIZE + SK_SIGNATURE_SIZE];
    size_t size = ID_SIZE;
    id_of(key, bytes);
    for (int i = TIME_SIZE; key->role == SK_TLOG_COSIGNER && i--;) bytes[size++] = (uint8_t)(time_s >> (8 * i));
    memcpy(bytes + size, &signature, sizeof signature);
    sk_buffer_append_text(out, dash);
    sk_buffer_append_slice(out, key->name);
    sk_buffer_append_byte(out, ' ');
    sk_base64_encode(out, sk_slice_make(bytes, size + sizeof signature));
    sk_buffer_append_byte(out, '\n');
}

static bool read_signature(sk_slice line, sk_slice *name, sk_buffer *bytes)
{
    if (!sk_text_begins(line, sk_slice_text(dash))) return false;
    line = sk_text_after(line, strlen(dash));
    return take_until(&line, ' ', name) && is_name(*name) && sk_tlog_read_base64(line, bytes) && bytes->size > ID_SIZE;
}

// `bytes` are those behind the id.
static bool verifies(sk_slice text, const sk_tlog_key *key, const sk_signature_scheme *scheme, sk_slice bytes)
{
    size_t time_size = key->role == SK_TLOG_COSIGNER ? TIME_SIZE : 0;
    if (bytes.size != time_size + SK_SIGNATURE_SIZE) return false;
    uint64_t time_s = 0;
    for (size_t i = 0; i < time_size; i++) time_s = time_s << 8 | bytes.data[i];
    sk_signature signature;
    memcpy(&signature, bytes.data + time_size, sizeof signature);
    sk_buffer message = {0};
    write_message(&message, key->role, time_s, text);
    bool good = time_s <= INT64_MAX && scheme->verify(&key->public_key, sk_buffer_slice(&message), &signature);
    sk_buffer_deinit(&message);
    return good;
}

enum sk_tlog_signed sk_checkpoint_signed_by(const sk_checkpoint *checkpoint, const sk_tlog_key *key,
                                            const sk_signature_scheme *scheme, sk_slice *line)
{
    enum sk_tlog_signed found = SK_TLOG_UNSIGNED;
    sk_buffer bytes = {0};
    uint8_t id[ID_SIZE];
    id_of(key, id);
    for (sk_slice rest = checkpoint->signatures, one, name;
         found != SK_TLOG_FORGED && sk_tlog_next_line(&rest, &one);) {
        if (!read_signature(one, &name, &bytes) || !sk_slice_equal(name, key->name)) continue;
        if (memcmp(bytes.data, id, sizeof id) != 0) continue;
        bool good = verifies(checkpoint->text, key, scheme, sk_text_after(sk_buffer_slice(&bytes), ID_SIZE));
        found = good ? SK_TLOG_SIGNED : SK_TLOG_FORGED;
        if (line) *line = sk_slice_make(one.data, one.size + 1);
    }
    sk_buffer_deinit(&bytes);
    return found;
}

// ---- Checkpoints ----

void sk_checkpoint_write_text(sk_buffer *out, sk_slice origin, const sk_merkle_head *head)
{
    sk_buffer_append_slice(out, origin);
    sk_buffer_printf(out, "\n%" PRIu64 "\n", head->size);
    sk_tlog_write_hash(out, &head->root);
}

static bool is_plain_text(sk_slice text)
{
    while (text.size) {
        uint32_t point;
        size_t size = sk_text_read_character(text, &point);
        if (!size || (point < ' ' && point != '\n')) return false;
        text = sk_text_after(text, size);
    }
    return true;
}

static const char *check_signature_lines(sk_slice lines)
{
    sk_buffer bytes = {0};
    size_t count = 0;
    bool good = true;
    for (sk_slice line, name; good && sk_tlog_next_line(&lines, &line); count++)
        good = read_signature(line, &name, &bytes);
    sk_buffer_deinit(&bytes);
    if (!good) return "a signature line of the checkpoint is not an em dash, a name and base64";
    if (lines.size) return "the checkpoint's last line has no end";
    if (count > SK_TLOG_SIGNATURES_MAX) return "the checkpoint has more than 128 signatures";
    return count ? NULL : "the checkpoint has no signature";
}

const char *sk_checkpoint_read(sk_slice note, sk_checkpoint *out)
{
    sk_slice rest = note, line;
    if (!is_plain_text(note)) return "the checkpoint is not UTF-8, or has control characters";
    if (!sk_tlog_next_line(&rest, &out->origin) || !out->origin.size) return "the checkpoint has no origin line";
    if (!sk_tlog_next_line(&rest, &line) || !sk_tlog_read_number(line, &out->head.size))
        return "the checkpoint's second line is no size";
    if (!sk_tlog_next_line(&rest, &line) || !sk_tlog_read_hash(line, &out->head.root))
        return "the checkpoint's third line is no hash in base64";
    while (line.size) { // extension lines
        if (!sk_tlog_next_line(&rest, &line)) return "the checkpoint has no empty line before its signatures";
    }
    out->text = sk_slice_make(note.data, note.size - rest.size - 1);
    out->signatures = rest;
    return check_signature_lines(rest);
}
