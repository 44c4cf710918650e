#include "acl/ended.h"

#include "acl/generation.h"
#include "acl/rules.h"
#include "base/assert.h"
#include "base/list.h"
#include "base/text.h"
#include "wire/codec.h"
#include "wire/connectors.h"

enum { ROUNDS_AT = 8, SALT_AT = 12, MARK_AT = SALT_AT + SK_SALT_SIZE, MARK_SIZE = SK_ENDED_SIZE - MARK_AT };

// These stand in for a hash.
static const sk_password_hash any_password = {{1}}, no_password = {{2}};

static const uint8_t *next_of(const sk_user_table *table, uint64_t owner, size_t *at)
{
    while (*at < table->ended.size) {
        const uint8_t *record = table->ended.data + *at;
        *at += SK_ENDED_SIZE;
        if (sk_get_u64(record) == owner) return record;
    }
    return NULL;
}

// ---- Noting ----

static void forget(sk_buffer *ended, size_t at)
{
    ended->size -= SK_ENDED_SIZE;
    memmove(ended->data + at, ended->data + at + SK_ENDED_SIZE, ended->size - at);
}

// A name keeps its first and its latest, so a password that changes daily pushes out neither a file's nor another user's.
static void add(sk_user_table *table, const char *name, const sk_salt *salt, const sk_password_hash *hash)
{
    uint64_t owner = sk_generation_owner(name);
    size_t count = 0, middle = 0, at = 0;
    for (const uint8_t *record; (record = next_of(table, owner, &at));) {
        if (!memcmp(record + MARK_AT, hash->bytes, MARK_SIZE)) return;
        if (count++ == SK_ENDED_PER_NAME_MAX / 2) middle = at - SK_ENDED_SIZE;
    }
    if (count >= SK_ENDED_PER_NAME_MAX) forget(&table->ended, middle);
    else if (table->ended.size == (size_t)SK_ENDED_MAX * SK_ENDED_SIZE) forget(&table->ended, 0);
    sk_salt own = salt && salt->kind == SK_HASH_OWN ? *salt : (sk_salt){0};
    sk_write_u64(&table->ended, owner);
    sk_write_u32(&table->ended, own.rounds);
    sk_buffer_append(&table->ended, own.bytes, SK_SALT_SIZE);
    sk_buffer_append(&table->ended, hash->bytes, MARK_SIZE);
}

static bool has_hash(const sk_user *user, const sk_password_hash *hash)
{
    for (size_t i = 0; user && i < user->password_count; i++) {
        if (sk_password_hash_equal(hash, &user->passwords[i])) return true;
    }
    return false;
}

static void note_user(sk_user_table *table, const sk_user *old)
{
    if (sk_text_begins(sk_slice_text(old->name), sk_slice_text(SK_CONNECTOR_USER))) return; // no file has its password
    const sk_user *now = sk_user_by_id(table, old->id);
    if (old->nopass && !(now && now->nopass)) add(table, old->name, NULL, &any_password);
    if (!now && !old->nopass && !old->password_count) add(table, old->name, NULL, &no_password);
    for (size_t i = 0; i < old->password_count; i++) {
        if (!has_hash(now, &old->passwords[i])) add(table, old->name, &old->salt, &old->passwords[i]);
    }
}

void sk_ended_note(sk_user_table *table, sk_slice before)
{
    sk_user_table old;
    sk_user_table_init(&old);
    int error = before.size ? sk_user_table_read(&old, before) : 0;
    SK_ASSERT(!error);
    for (size_t i = 0; i < old.count; i++) note_user(table, &old.users[i]);
    sk_user_table_deinit(&old);
}

// ---- Asking ----

sk_password_hash sk_password_derive(const sk_salt *salt, const sk_password_hash *digest)
{
    sk_derivation derivation = {.salt = *salt, .digest = *digest};
    (void)sk_derivation_run(&derivation, salt->rounds);
    return derivation.result;
}

// The password of a rule.
typedef struct offered_password {
    sk_user_edit edit;
    bool is_digest;          // so its hash depends on the salt
    sk_password_hash digest; // of such a one
    sk_salt salt;            // the last that was tried
    sk_password_hash hash;
} offered_password;

static sk_password_hash take_digest(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest)
{
    (void)salt;
    offered_password *offer = SK_CONTAINER(edit, offered_password, edit);
    offer->is_digest = true;
    return offer->digest = *digest;
}

static bool read_offer(offered_password *out, sk_slice rule)
{
    if (!sk_slice_equal_nocase(rule, "nopass") && !(rule.size && (*rule.data == '>' || *rule.data == '#')))
        return false;
    sk_user_table scratch;
    sk_user_table_init(&scratch);
    *out = (offered_password){.edit = {.table = &scratch, .derive = take_digest}};
    bool good = sk_rules_apply(&out->edit, sk_slice_text(scratch.users->name), 1, &rule);
    out->hash = scratch.users->nopass ? any_password : scratch.users->passwords[0];
    out->edit.table = NULL;
    sk_user_table_deinit(&scratch);
    return good;
}

static const sk_password_hash *hash_with(offered_password *offer, const sk_salt *salt)
{
    bool can_derive = offer->is_digest && salt->kind == SK_HASH_OWN && salt->rounds && salt->rounds <= SK_ROUNDS_MAX;
    if (can_derive && memcmp(salt, &offer->salt, sizeof *salt) != 0) {
        offer->salt = *salt;
        offer->hash = sk_password_derive(salt, &offer->digest);
    }
    return &offer->hash;
}

enum sk_password_age sk_password_age(const sk_user_table *table, const char *name, sk_slice rule)
{
    offered_password offer;
    if (!read_offer(&offer, rule)) return SK_PASSWORD_NONE;
    const sk_user *user = sk_user_by_name(table, sk_slice_text(name));
    if (user && user->nopass && sk_password_hash_equal(&offer.hash, &any_password)) return SK_PASSWORD_CURRENT;
    if (user && has_hash(user, hash_with(&offer, &user->salt))) return SK_PASSWORD_CURRENT;
    size_t at = 0;
    for (const uint8_t *record; (record = next_of(table, sk_generation_owner(name), &at));) {
        sk_salt salt = {.rounds = sk_get_u32(record + ROUNDS_AT)};
        memcpy(salt.bytes, record + SALT_AT, SK_SALT_SIZE);
        if (!memcmp(record + MARK_AT, hash_with(&offer, &salt)->bytes, MARK_SIZE)) return SK_PASSWORD_ENDED;
    }
    return SK_PASSWORD_NEW;
}

bool sk_ended_was_removed(const sk_user_table *table, const char *name)
{
    return !sk_user_by_name(table, sk_slice_text(name)) && next_of(table, sk_generation_owner(name), &(size_t){0});
}
