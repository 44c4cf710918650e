#include "protocol/chain/block.h"

#include "base/assert.h"

enum { FIELDS_SIZE = 2 * SK_SHA256_SIZE + 2 * 8 + 1 };

static void read_into(sk_reader *reader, void *out, size_t size)
{
    sk_slice bytes = sk_read_bytes(reader, size);
    if (reader->bad) memset(out, 0, size);
    else memcpy(out, bytes.data, size);
}

static sk_slice slice_of(const sk_digest *digest)
{
    return sk_slice_make(digest, sizeof *digest);
}

void sk_chain_point_write(sk_buffer *out, const sk_chain_point *point)
{
    sk_write_varint(out, point->height);
    sk_buffer_append_slice(out, slice_of(&point->hash));
}

void sk_chain_point_read(sk_reader *reader, sk_chain_point *out)
{
    out->height = sk_read_varint(reader);
    read_into(reader, &out->hash, sizeof out->hash);
}

// ---- Headers and their work ----

static sk_slice put_fields(const sk_chain_header *header, uint8_t room[FIELDS_SIZE])
{
    memcpy(room, &header->parent.hash, SK_SHA256_SIZE);
    uint8_t *at = sk_put_u64(sk_put_u64(room + SK_SHA256_SIZE, header->point.height), header->time_ms);
    *at++ = (uint8_t)header->miner;
    memcpy(at, &header->body, SK_SHA256_SIZE);
    return sk_slice_make(room, FIELDS_SIZE);
}

static sk_digest digest_fields(const sk_chain_header *header)
{
    uint8_t room[FIELDS_SIZE];
    return sk_digest_of(put_fields(header, room));
}

static sk_digest hash_with(const sk_digest *fields, uint64_t nonce)
{
    uint8_t room[SK_SHA256_SIZE + 8];
    memcpy(room, fields, SK_SHA256_SIZE);
    sk_put_u64(room + SK_SHA256_SIZE, nonce);
    return sk_digest_of(sk_slice_make(room, sizeof room));
}

static bool meets(const sk_digest *hash, uint64_t target)
{
    uint64_t value = 0;
    for (size_t i = 0; i < 8; i++) value = value << 8 | hash->bytes[i];
    return value <= target;
}

void sk_chain_header_write(sk_buffer *out, const sk_chain_header *header)
{
    uint8_t room[FIELDS_SIZE];
    sk_buffer_append_slice(out, put_fields(header, room));
    sk_write_u64(out, header->nonce);
    sk_buffer_append(out, &header->signature, sizeof header->signature);
}

bool sk_chain_header_read(sk_reader *reader, sk_chain_header *out)
{
    read_into(reader, &out->parent.hash, sizeof out->parent.hash);
    out->point.height = sk_read_u64(reader);
    out->parent.height = out->point.height - 1;
    out->time_ms = sk_read_u64(reader);
    out->miner = sk_read_u8(reader);
    read_into(reader, &out->body, sizeof out->body);
    out->nonce = sk_read_u64(reader);
    read_into(reader, &out->signature, sizeof out->signature);
    sk_digest fields = digest_fields(out);
    out->point.hash = hash_with(&fields, out->nonce);
    return !reader->bad && out->point.height && out->miner < SK_GENESIS_MEMBERS_MAX;
}

uint64_t sk_chain_target(const sk_terms *terms)
{
    uint64_t hashes = (uint64_t)SK_CHAIN_HASHES_A_SECOND * terms->power_total * terms->block_ms / 1000;
    SK_ASSERT(hashes > 0);
    return UINT64_MAX / hashes;
}

bool sk_chain_try(sk_chain_header *header, uint64_t target, uint64_t attempts)
{
    sk_digest fields = digest_fields(header);
    for (; attempts; attempts--) {
        header->point.hash = hash_with(&fields, ++header->nonce);
        if (meets(&header->point.hash, target)) return true;
    }
    return false;
}

void sk_chain_header_sign(const sk_trust *trust, sk_chain_header *header)
{
    sk_trust_sign(trust, SK_PURPOSE_BLOCK, slice_of(&header->point.hash), &header->signature);
}

const char *sk_chain_header_refused(const sk_trust *trust, const sk_chain_header *header)
{
    if (header->miner >= trust->count) return "its miner is no member";
    if (!meets(&header->point.hash, sk_chain_target(&trust->terms))) return "its hash does not meet the target";
    if (!sk_trust_verify(trust, header->miner, SK_PURPOSE_BLOCK, slice_of(&header->point.hash), &header->signature))
        return "its signature is not its miner's";
    return NULL;
}

// ---- Bundles ----

void sk_chain_bundle_write(sk_buffer *out, const sk_trust *trust, const sk_chain_bundle *bundle)
{
    size_t start = out->size;
    sk_write_u8(out, (uint8_t)bundle->origin);
    sk_write_varint(out, bundle->number);
    sk_write_u64(out, bundle->life);
    sk_buffer_append_slice(out, slice_of(&bundle->previous));
    sk_write_sized(out, bundle->requests);
    sk_digest digest = sk_digest_of(sk_buffer_part(out, start, out->size - start));
    sk_signature signature;
    sk_trust_sign(trust, SK_PURPOSE_BUNDLE, slice_of(&digest), &signature);
    sk_buffer_append(out, &signature, sizeof signature);
}

bool sk_chain_bundle_read(sk_reader *reader, sk_chain_bundle *out)
{
    const uint8_t *start = reader->at;
    out->origin = sk_read_u8(reader);
    out->number = sk_read_varint(reader);
    out->life = sk_read_u64(reader);
    read_into(reader, &out->previous, sizeof out->previous);
    out->requests = sk_read_sized(reader);
    sk_read_bytes(reader, SK_SIGNATURE_SIZE);
    if (reader->bad || out->origin >= SK_GENESIS_MEMBERS_MAX || out->requests.size > SK_BUNDLE_SIZE_MAX) return false;
    out->bytes = sk_slice_make(start, (size_t)(reader->at - start));
    out->digest = sk_digest_of(sk_slice_make(start, out->bytes.size - SK_SIGNATURE_SIZE));
    return true;
}

bool sk_chain_bundle_signed(const sk_trust *trust, const sk_chain_bundle *bundle)
{
    sk_signature signature;
    memcpy(&signature, bundle->bytes.data + bundle->bytes.size - sizeof signature, sizeof signature);
    return sk_trust_verify(trust, bundle->origin, SK_PURPOSE_BUNDLE, slice_of(&bundle->digest), &signature);
}

// ---- States ----

void sk_chain_state_write(sk_buffer *out, const sk_chain_state *state)
{
    sk_chain_point_write(out, &state->point);
    sk_write_varint(out, state->time_ms);
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) {
        sk_write_varint(out, state->mined[i]);
        sk_write_varint(out, state->last[i].number);
        if (!state->last[i].number) continue;
        sk_write_u64(out, state->last[i].life);
        sk_buffer_append_slice(out, slice_of(&state->last[i].digest));
    }
}

bool sk_chain_state_read(sk_slice bytes, sk_chain_state *out, sk_slice *trails)
{
    sk_reader reader = sk_reader_make(bytes);
    *out = (sk_chain_state){0};
    sk_chain_point_read(&reader, &out->point);
    out->time_ms = sk_read_varint(&reader);
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) {
        out->mined[i] = sk_read_varint(&reader);
        out->last[i].number = sk_read_varint(&reader);
        if (out->mined[i] > out->point.height) return false;
        if (!out->last[i].number) continue;
        out->last[i].life = sk_read_u64(&reader);
        read_into(&reader, &out->last[i].digest, sizeof out->last[i].digest);
    }
    *trails = sk_read_bytes(&reader, sk_reader_left(&reader));
    return !reader.bad;
}

const char *sk_chain_state_advance(sk_chain_state *state, const sk_chain_header *header, sk_slice body)
{
    SK_ASSERT(sk_chain_same(&state->point, &header->parent));
    if (header->time_ms < state->time_ms) return "its time is before its parent's";
    state->point = header->point;
    state->time_ms = header->time_ms;
    state->mined[header->miner] = header->point.height;
    for (sk_reader reader = sk_reader_make(body); sk_reader_left(&reader);) {
        sk_chain_bundle bundle;
        if (!sk_chain_bundle_read(&reader, &bundle)) return "one of its bundles is malformed";
        if (!sk_chain_follows(&bundle, &state->last[bundle.origin]))
            return "one of its bundles is not its origin's next";
        state->last[bundle.origin] = sk_chain_last_of(&bundle);
    }
    return NULL;
}

// ---- Finality ----

// The greatest height at or above which members with a majority of the power have each mined.
static uint64_t majority_height(const sk_terms *terms, const uint64_t mined[SK_GENESIS_MEMBERS_MAX])
{
    uint64_t height = 0;
    for (unsigned i = 0; i < SK_GENESIS_MEMBERS_MAX; i++) {
        uint32_t power = 0;
        for (unsigned k = 0; k < SK_GENESIS_MEMBERS_MAX; k++) power += mined[k] >= mined[i] ? terms->power[k] : 0;
        if (2 * power > terms->power_total && mined[i] > height) height = mined[i];
    }
    return height;
}

bool sk_chain_may_mine(const sk_terms *terms, const sk_chain_state *parent, unsigned miner)
{
    uint64_t height = majority_height(terms, parent->mined);
    return parent->point.height - height < SK_CHAIN_WINDOW || parent->mined[miner] <= height;
}

uint64_t sk_chain_final_height(const sk_terms *terms, const uint64_t mined[SK_GENESIS_MEMBERS_MAX])
{
    uint64_t height = majority_height(terms, mined);
    return height < terms->confirmations ? 0 : height - terms->confirmations + 1;
}

size_t sk_chain_proof_size(const sk_trust *trust, sk_slice headers)
{
    uint64_t mined[SK_GENESIS_MEMBERS_MAX] = {0}, first = 0;
    sk_reader reader = sk_reader_make(headers);
    sk_chain_point before = {0};
    for (sk_chain_header header; sk_chain_header_read(&reader, &header); before = header.point) {
        if ((first && !sk_chain_same(&header.parent, &before)) || sk_chain_header_refused(trust, &header)) break;
        if (!first) first = header.point.height;
        mined[header.miner] = header.point.height;
        if (sk_chain_final_height(&trust->terms, mined) >= first) return headers.size - sk_reader_left(&reader);
    }
    return 0;
}
