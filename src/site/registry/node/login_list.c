#include "site/registry/node/login_list.h"

#include "acl/ended.h"
#include "acl/generation.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/words.h"
#include "site/registry/state/store.h"
#include "wire/connectors.h"
#include "wire/login_set.h"

// No secret has this hash. Without any, the device's id would be free for other clients.
#define NO_SECRET "0000000000000000000000000000000000000000000000000000000000000000"

// These numbers are part of the ids.
enum login_kind {
    USER_EXISTS,
    USER_ON,
    USER_PASSWORD,
    USER_CERTIFICATES,
    DEVICE_ENABLED,
    DEVICE_SECRET,
    DEVICE_CERTIFICATE,
    INVITATION,
    USER_RIGHTS,
};

static const struct {
    const char *owner, *outcome;
} words[] = {
    [USER_EXISTS] = {"user", "removed"},
    [USER_ON] = {"user", "off"},
    [USER_PASSWORD] = {"user", "its password; skein user password makes a new one"},
    [USER_CERTIFICATES] = {"user", "its certificates; skein pki client issues a new one"},
    [DEVICE_ENABLED] = {"device", "disabled, since it was removed or disabled"},
    [DEVICE_SECRET] = {"device", "its secret; skein device secret makes a new one"},
    [DEVICE_CERTIFICATE] = {"device", "a certificate; skein device certificate issues a new one"},
    [INVITATION] = {"invitation", "withdrawn"},
    [USER_RIGHTS] = {"user", "off, since its rights have changed; skein user add --replace gives it the right ones"},
};

typedef struct login_walk {
    sk_buffer *listed; // collects the logins' ids, unless it is NULL
    sk_slice ended;
    sk_buffer *report;
} login_walk;

// Returns true if the caller must end this login.
static bool visit(login_walk *walk, enum login_kind kind, sk_slice owner, sk_slice credential)
{
    uint64_t id = sk_hash64(sk_hash64(kind, owner.data, owner.size), credential.data, credential.size);
    if (walk->listed) sk_write_u64(walk->listed, id);
    if (!sk_login_set_has(walk->ended, id)) return false;
    char name[4 * SK_USER_NAME_MAX + 4];
    sk_buffer_printf(walk->report, "    %s %s: %s\n", words[kind].owner, sk_log_escape(name, sizeof name, owner),
                     words[kind].outcome);
    return true;
}

// ---- Users ----

// The list cannot say what the rights have become, so a user whose rights have changed gets none.
static void visit_rights(login_walk *walk, sk_user *user)
{
    sk_buffer rights = {0};
    for (const sk_selector *one = user->selectors; one < user->selectors + user->selector_count; one++) {
        const sk_buffer *lists[] = {&one->commands, &one->keys, &one->channels, &one->spaces};
        for (size_t i = 0; i < sizeof lists / sizeof(sk_buffer *); i++)
            sk_write_sized(&rights, sk_buffer_slice(lists[i]));
    }
    sk_write_sized(&rights, sk_buffer_slice(&user->topics));
    if (user->on && visit(walk, USER_RIGHTS, sk_slice_text(user->name), sk_buffer_slice(&rights))) user->on = false;
    sk_buffer_deinit(&rights);
}

static void visit_user(login_walk *walk, sk_user_table *table, sk_user *user, uint64_t now_ms)
{
    sk_slice name = sk_slice_text(user->name), none = sk_slice_text("");
    // A connector comes back as the backup has it, but with a new password (daemon/connector_logins.h).
    if (sk_text_begins(name, sk_slice_text(SK_CONNECTOR_USER))) return;
    if (user->id != SK_USER_DEFAULT && visit(walk, USER_EXISTS, name, none)) {
        sk_user_remove(table, user, now_ms);
        return;
    }
    if (user->on && visit(walk, USER_ON, name, none)) user->on = false;
    visit_rights(walk, user);
    if (user->nopass && visit(walk, USER_PASSWORD, name, none)) user->nopass = false;
    for (size_t i = user->password_count; i--;) {
        if (visit(walk, USER_PASSWORD, name, sk_slice_make(user->passwords[i].bytes, SK_SHA256_SIZE)))
            user->passwords[i] = user->passwords[--user->password_count];
    }
    uint8_t since[8];
    sk_put_u64(since, user->revoked_ms);
    if (!visit(walk, USER_CERTIFICATES, name, sk_slice_make(since, sizeof since))) return;
    if (now_ms) sk_generation_end(&user->revoked_ms, now_ms);
    else
        sk_buffer_append_text(
            walk->report,
            "        NOT YET, since the backup is below level 6: raise that, then run skein user revoke\n");
}

static void visit_users(login_walk *walk, sk_user_table *table, uint64_t now_ms)
{
    for (size_t i = table->count; i--;) visit_user(walk, table, &table->users[i], now_ms);
}

// ---- Devices ----

static void save_device(sk_keyspace *keyspace, sk_slice id, const sk_device *device)
{
    sk_device_draft draft;
    sk_mqtt_change change;
    sk_device_draft_init(&draft, device);
    sk_mqtt_change_begin(&change, keyspace);
    sk_device_save(&change, id, &draft);
    sk_mqtt_change_end(&change);
    sk_device_draft_deinit(&draft);
}

// Appends the renewals that stay to `kept`. Returns true if any renewal ends.
static bool visit_renewals(login_walk *walk, sk_slice id, sk_slice renewals, sk_buffer *kept)
{
    bool ends = false;
    for (sk_slice one; renewals.size && sk_text_next_word(&renewals, &one);) {
        sk_slice rest = one, fingerprint = one;
        sk_text_next(&rest, ':', &fingerprint);
        if (visit(walk, DEVICE_CERTIFICATE, id, fingerprint)) ends = true;
        else sk_buffer_printf(kept, "%s%.*s", kept->size ? " " : "", (int)one.size, (const char *)one.data);
    }
    return ends;
}

// A removed device keeps its record, since the restore may be meant to bring its data back.
static void visit_device(login_walk *walk, sk_keyspace *keyspace, sk_slice id, sk_device device)
{
    sk_slice *fields = device.fields, secret = fields[SK_DEVICE_SHA256], certificate = fields[SK_DEVICE_CERTIFICATE];
    sk_buffer renewals = {0};
    bool disables = !fields[SK_DEVICE_DISABLED].size && visit(walk, DEVICE_ENABLED, id, sk_slice_text(""));
    bool ends_secret = secret.size && visit(walk, DEVICE_SECRET, id, secret);
    bool revokes =
        certificate.size && !sk_device_is_revoked(&device) && visit(walk, DEVICE_CERTIFICATE, id, certificate);
    bool ends_renewal = visit_renewals(walk, id, fields[SK_DEVICE_RENEWAL], &renewals);
    if (disables) fields[SK_DEVICE_DISABLED] = sk_slice_text("yes");
    if (ends_secret) fields[SK_DEVICE_SHA256] = sk_slice_text(NO_SECRET);
    if (revokes) fields[SK_DEVICE_CERTIFICATE] = sk_slice_text("revoked");
    if (ends_renewal) fields[SK_DEVICE_RENEWAL] = sk_buffer_slice(&renewals);
    if (disables || ends_secret || revokes || ends_renewal) save_device(keyspace, id, &device);
    sk_buffer_deinit(&renewals);
}

// The name is copied, since the table may change before the next step.
static bool next_row(const sk_keyspace *keyspace, enum sk_device_row row, sk_buffer *name, sk_value *value)
{
    sk_slice found;
    bool has =
        sk_device_row_after(keyspace, &(sk_device_key){.row = row, .name = sk_buffer_slice(name)}, &found, value);
    if (has) sk_buffer_set(name, found);
    else sk_buffer_deinit(name);
    return has;
}

static void visit_devices(login_walk *walk, sk_keyspace *keyspace)
{
    sk_value row;
    for (sk_buffer id = {0}; next_row(keyspace, SK_DEVICE_ROW_RECORD, &id, &row);) {
        sk_device device = sk_device_read(row.bytes);
        if (sk_device_has_credential(&device)) visit_device(walk, keyspace, sk_buffer_slice(&id), device);
    }
    for (sk_buffer hash = {0}; next_row(keyspace, SK_DEVICE_ROW_INVITATION, &hash, &row);) {
        if (visit(walk, INVITATION, sk_buffer_slice(&hash), sk_slice_text("")))
            sk_device_row_remove(keyspace, SK_DEVICE_KEY(INVITATION, sk_buffer_slice(&hash)));
    }
}

// ---- The walks ----

void sk_login_list(sk_user_table *users, sk_keyspace *keyspace, sk_buffer *set)
{
    login_walk walk = {.listed = set};
    if (users) visit_users(&walk, users, 0);
    if (keyspace) visit_devices(&walk, keyspace);
    sk_login_set_sort(set);
}

void sk_login_list_end_users(sk_user_table *users, sk_slice set, uint64_t now_ms, sk_buffer *report)
{
    sk_buffer before = {0};
    sk_user_table_write(users, &before);
    visit_users(&(login_walk){.ended = set, .report = report}, users, now_ms);
    if (now_ms) sk_ended_note(users, sk_buffer_slice(&before));
    sk_buffer_deinit(&before);
}

void sk_login_list_end_absent_users(sk_user_table *users, uint64_t now_ms)
{
    for (size_t i = 0; i < users->former_count; i++) sk_generation_end(&users->former[i].removed_ms, now_ms);
    sk_generation_end(&users->forgotten_ms, now_ms);
}

void sk_login_list_end_devices(sk_keyspace *keyspace, sk_slice set, sk_buffer *report)
{
    visit_devices(&(login_walk){.ended = set, .report = report}, keyspace);
}
