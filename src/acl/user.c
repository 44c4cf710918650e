#include "acl/user.h"

#include "acl/generation.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "wire/codec.h"

// A table has the lowest format that can hold it.
enum { FORMAT = 1, FORMAT_MQTT = 2, FORMAT_ENDINGS = 3, FORMAT_PASSWORDS = 4 };
enum { FLAG_ON = 1, FLAG_NOPASS = 2, FLAG_TOPICS = 4, FLAG_HASH_KIND = 8, FLAG_ENDINGS = 16 };

// ---- One user ----

sk_selector *sk_user_add_selector(sk_user *user)
{
    user->selectors = sk_realloc(user->selectors, (user->selector_count + 1) * sizeof *user->selectors);
    sk_selector *added = &user->selectors[user->selector_count++];
    *added = (sk_selector){0};
    sk_buffer_append_text(&added->commands, "-@all");
    return added;
}

void sk_user_keep_selectors(sk_user *user, size_t count)
{
    while (user->selector_count > count) {
        sk_selector *last = &user->selectors[--user->selector_count];
        sk_buffer_deinit(&last->commands);
        sk_buffer_deinit(&last->keys);
        sk_buffer_deinit(&last->channels);
        sk_buffer_deinit(&last->spaces);
    }
}

void sk_user_reset(sk_user *user)
{
    user->on = user->nopass = user->unrestricted = false;
    user->password_count = 0;
    sk_buffer_deinit(&user->topics);
    sk_user_keep_selectors(user, 0);
    sk_user_add_selector(user);
}

static bool is_list(const sk_buffer *list, const char *text)
{
    return sk_slice_equal(sk_buffer_slice(list), sk_slice_text(text));
}

// ---- Former users ----

static uint64_t take_former(sk_user_table *table, size_t index)
{
    uint64_t removed_ms = table->former[index].removed_ms;
    memmove(&table->former[index], &table->former[index + 1], (--table->former_count - index) * sizeof *table->former);
    return removed_ms;
}

static void add_former(sk_user_table *table, sk_former_user former)
{
    if (!table->former) table->former = sk_alloc(SK_FORMER_USERS_MAX * sizeof *table->former);
    uint64_t forgotten_ms = table->former_count == SK_FORMER_USERS_MAX ? take_former(table, 0) : 0;
    if (forgotten_ms > table->forgotten_ms) table->forgotten_ms = forgotten_ms;
    table->former[table->former_count++] = former;
}

static uint64_t inherit_revocation(sk_user_table *table, const sk_user *user)
{
    uint64_t hash = sk_generation_owner(user->name);
    for (size_t i = 0; i < table->former_count; i++) {
        if (table->former[i].name_hash == hash) return take_former(table, i);
    }
    return table->forgotten_ms;
}

// ---- The table ----

void sk_user_table_init(sk_user_table *table)
{
    *table = (sk_user_table){.next_id = SK_USER_DEFAULT};
    sk_user *user = sk_user_add(table, sk_slice_text("default"));
    user->on = user->nopass = user->unrestricted = true;
    sk_buffer_set(&user->selectors->commands, sk_slice_text("+@all"));
    sk_buffer_set(&user->selectors->keys, sk_slice_text("~*"));
    sk_buffer_set(&user->selectors->channels, sk_slice_text("&*"));
}

void sk_user_table_deinit(sk_user_table *table)
{
    while (table->count) sk_user_remove(table, &table->users[table->count - 1], 0);
    sk_free(table->former);
    sk_buffer_deinit(&table->ended);
    sk_free(table->users);
    *table = (sk_user_table){0};
}

sk_user *sk_user_by_id(const sk_user_table *table, uint32_t id)
{
    static const sk_user device = {.id = SK_USER_DEVICE, .name = "(device)", .on = true};
    if (id == SK_USER_DEVICE) return (sk_user *)&device;
    if (id == SK_USER_ANONYMOUS) return table->users->on && table->users->nopass ? table->users : NULL;
    size_t low = 0, high = table->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (table->users[middle].id < id) low = middle + 1;
        else high = middle;
    }
    return low < table->count && table->users[low].id == id ? &table->users[low] : NULL;
}

sk_user *sk_user_by_name(const sk_user_table *table, sk_slice name)
{
    for (size_t i = 0; i < table->count; i++) {
        if (sk_slice_equal(name, sk_slice_text(table->users[i].name))) return &table->users[i];
    }
    return NULL;
}

const char *sk_user_name_refused(sk_slice name)
{
    if (!name.size || name.size > SK_USER_NAME_MAX) return "Usernames have from 1 to 128 bytes";
    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] <= ' ') return "Usernames can't contain spaces or null characters";
    }
    return NULL;
}

sk_user *sk_user_add(sk_user_table *table, sk_slice name)
{
    SK_ASSERT(!sk_user_name_refused(name));
    if (table->count == SK_USERS_MAX || table->next_id >= SK_USER_ENDED) return NULL;
    if (!(table->count & (table->count + 1)))
        table->users = sk_realloc(table->users, (2 * table->count + 1) * sizeof *table->users);
    sk_user *user = &table->users[table->count++];
    *user = (sk_user){.id = table->next_id++};
    memcpy(user->name, name.data, name.size);
    user->revoked_ms = inherit_revocation(table, user);
    sk_user_add_selector(user);
    return user;
}

void sk_user_remove(sk_user_table *table, sk_user *user, uint64_t now_ms)
{
    if (now_ms) {
        sk_generation_end(&user->revoked_ms, now_ms);
        add_former(table, (sk_former_user){sk_generation_owner(user->name), user->revoked_ms});
    }
    sk_user_keep_selectors(user, 0);
    sk_free(user->selectors);
    sk_buffer_deinit(&user->topics);
    table->count--;
    memmove(user, user + 1, (table->count - (size_t)(user - table->users)) * sizeof *user);
}

// ---- Bytes (docs/internals/formats.md) ----

static uint8_t flags_of(const sk_user *user)
{
    bool other_kind = user->password_count && user->salt.kind != SK_HASH_OWN;
    return (uint8_t)((user->on ? FLAG_ON : 0) | (user->nopass ? FLAG_NOPASS : 0) |
                     (user->topics.size ? FLAG_TOPICS : 0) | (other_kind ? FLAG_HASH_KIND : 0) |
                     (user->disconnected || user->revoked_ms ? FLAG_ENDINGS : 0));
}

static void write_user(const sk_user *user, sk_buffer *out)
{
    sk_write_u32(out, user->id);
    sk_write_sized(out, sk_slice_text(user->name));
    sk_write_u32(out, user->changed);
    uint8_t flags = flags_of(user);
    sk_write_u8(out, flags);
    if (flags & FLAG_TOPICS) sk_write_sized(out, sk_buffer_slice(&user->topics));
    if (flags & FLAG_HASH_KIND) {
        sk_write_u8(out, (uint8_t)user->salt.kind);
        sk_write_u8(out, (uint8_t)user->salt.size);
    }
    if (flags & FLAG_ENDINGS) {
        sk_write_u32(out, user->disconnected);
        sk_write_u64(out, user->revoked_ms);
    }
    sk_write_u8(out, (uint8_t)user->password_count);
    if (user->password_count) {
        sk_write_u32(out, user->salt.rounds);
        sk_buffer_append(out, user->salt.bytes, sk_salt_size(&user->salt));
        sk_buffer_append(out, user->passwords, user->password_count * SK_SHA256_SIZE);
    }
    sk_write_u8(out, (uint8_t)user->selector_count);
    for (size_t i = 0; i < user->selector_count; i++) {
        const sk_selector *selector = &user->selectors[i];
        sk_write_sized(out, sk_buffer_slice(&selector->commands));
        sk_write_sized(out, sk_buffer_slice(&selector->keys));
        sk_write_sized(out, sk_buffer_slice(&selector->channels));
        sk_write_sized(out, sk_buffer_slice(&selector->spaces));
    }
}

static void write_former(const sk_user_table *table, sk_buffer *out)
{
    sk_write_varint(out, table->forgotten_ms);
    sk_write_varint(out, table->former_count);
    for (size_t i = 0; i < table->former_count; i++) {
        sk_write_u64(out, table->former[i].name_hash);
        sk_write_u64(out, table->former[i].removed_ms);
    }
}

static void write_head(const sk_user_table *table, uint8_t format, sk_buffer *out)
{
    sk_write_u32(out, table->version);
    sk_write_u8(out, format);
    sk_write_u32(out, table->next_id);
    if (format >= FORMAT_ENDINGS) write_former(table, out);
}

// The latest that fit. The others give way to the users, so that ending a password never fails for want of room.
static size_t ended_count(const sk_user_table *table, size_t users_size)
{
    sk_buffer head = {0};
    write_head(table, FORMAT_PASSWORDS, &head);
    size_t taken = head.size + sizeof(uint32_t) + users_size;
    sk_buffer_deinit(&head);
    size_t room = taken < SK_USER_TABLE_SIZE_MAX ? SK_USER_TABLE_SIZE_MAX - taken : 0;
    return (table->ended.size < room ? table->ended.size : room) / SK_ENDED_SIZE;
}

void sk_user_table_write(const sk_user_table *table, sk_buffer *out)
{
    sk_buffer users = {0};
    uint8_t flags = 0;
    for (size_t i = 0; i < table->count; i++) {
        flags |= flags_of(&table->users[i]);
        write_user(&table->users[i], &users);
    }
    size_t count = ended_count(table, users.size);
    uint8_t format = flags & (FLAG_TOPICS | FLAG_HASH_KIND) ? FORMAT_MQTT : FORMAT;
    if ((flags & FLAG_ENDINGS) || table->former_count || table->forgotten_ms) format = FORMAT_ENDINGS;
    write_head(table, count ? FORMAT_PASSWORDS : format, out);
    if (count) {
        sk_write_u32(out, (uint32_t)count);
        sk_buffer_append(out, table->ended.data + table->ended.size - count * SK_ENDED_SIZE, count * SK_ENDED_SIZE);
    }
    sk_buffer_append_slice(out, sk_buffer_slice(&users));
    sk_buffer_deinit(&users);
}

static bool read_passwords(sk_user *user, sk_reader *reader)
{
    size_t count = sk_read_u8(reader);
    if (!count) return true;
    user->salt.rounds = sk_read_u32(reader);
    sk_slice salt = sk_read_bytes(reader, sk_salt_size(&user->salt));
    sk_slice hashes = sk_read_bytes(reader, count * SK_SHA256_SIZE);
    if (reader->bad || count > SK_USER_PASSWORDS_MAX) return false;
    memcpy(user->salt.bytes, salt.data, salt.size);
    memcpy(user->passwords, hashes.data, hashes.size);
    user->password_count = count;
    return user->salt.rounds >= 1 && user->salt.rounds <= SK_ROUNDS_MAX;
}

static bool read_user(sk_user_table *table, sk_reader *reader)
{
    uint32_t id = sk_read_u32(reader);
    sk_slice name = sk_read_sized(reader);
    if (id < table->next_id || sk_user_name_refused(name)) return false;
    table->next_id = id;
    sk_user *user = sk_user_add(table, name);
    if (!user) return false;
    user->changed = sk_read_u32(reader);
    uint8_t flags = sk_read_u8(reader);
    user->on = flags & FLAG_ON;
    user->nopass = flags & FLAG_NOPASS;
    if (flags & FLAG_TOPICS) sk_buffer_set(&user->topics, sk_read_sized(reader));
    if (flags & FLAG_HASH_KIND) {
        user->salt.kind = sk_read_u8(reader);
        user->salt.size = sk_read_u8(reader);
        if (user->salt.kind == SK_HASH_OWN || user->salt.kind >= SK_HASH_KINDS || !user->salt.size ||
            user->salt.size > SK_SALT_SIZE_MAX)
            return false;
    }
    user->disconnected = flags & FLAG_ENDINGS ? sk_read_u32(reader) : 0;
    user->revoked_ms = flags & FLAG_ENDINGS ? sk_read_u64(reader) : 0;
    size_t count = read_passwords(user, reader) ? sk_read_u8(reader) : 0;
    if (!count || count > SK_USER_SELECTORS_MAX) return false;
    for (size_t i = 0; i < count; i++) {
        sk_selector *selector = i ? sk_user_add_selector(user) : user->selectors;
        sk_buffer_set(&selector->commands, sk_read_sized(reader));
        sk_buffer_set(&selector->keys, sk_read_sized(reader));
        sk_buffer_set(&selector->channels, sk_read_sized(reader));
        sk_buffer_set(&selector->spaces, sk_read_sized(reader));
        user->unrestricted |= is_list(&selector->commands, "+@all") && is_list(&selector->keys, "~*") &&
                              is_list(&selector->channels, "&*") && !selector->spaces.size;
    }
    return !reader->bad;
}

static bool read_former(sk_user_table *table, sk_reader *reader)
{
    table->forgotten_ms = sk_read_varint(reader);
    uint64_t count = sk_read_varint(reader);
    if (count > SK_FORMER_USERS_MAX) return false;
    while (count--) {
        uint64_t name_hash = sk_read_u64(reader);
        add_former(table, (sk_former_user){name_hash, sk_read_u64(reader)});
    }
    return !reader->bad;
}

static bool read_ended(sk_user_table *table, sk_reader *reader)
{
    size_t count = sk_read_u32(reader);
    if (count > SK_ENDED_MAX) return false;
    sk_buffer_set(&table->ended, sk_read_bytes(reader, count * SK_ENDED_SIZE));
    return !reader->bad;
}

int sk_user_table_read(sk_user_table *table, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_user_table fresh = {.version = sk_read_u32(&reader)};
    uint8_t format = sk_read_u8(&reader);
    bool good = format >= FORMAT && format <= FORMAT_PASSWORDS && bytes.size <= SK_USER_TABLE_SIZE_MAX;
    uint32_t next_id = sk_read_u32(&reader);
    if (good && format >= FORMAT_ENDINGS) good = read_former(&fresh, &reader);
    if (good && format == FORMAT_PASSWORDS) good = read_ended(&fresh, &reader);
    while (good && sk_reader_left(&reader)) good = read_user(&fresh, &reader);
    if (!good || !fresh.count || fresh.users->id != SK_USER_DEFAULT || next_id < fresh.next_id) {
        sk_user_table_deinit(&fresh);
        return SK_ECORRUPT;
    }
    fresh.next_id = next_id;
    sk_user_table_deinit(table);
    *table = fresh;
    return 0;
}

uint32_t sk_user_table_version(sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    return sk_read_u32(&reader);
}

bool sk_user_table_has_mqtt(sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_read_u32(&reader);
    uint8_t format = sk_read_u8(&reader), flags = 0;
    sk_user_table table = {0};
    if (format <= FORMAT_MQTT || sk_user_table_read(&table, bytes)) return format == FORMAT_MQTT;
    for (size_t i = 0; i < table.count; i++) flags |= flags_of(&table.users[i]);
    sk_user_table_deinit(&table);
    return flags & (FLAG_TOPICS | FLAG_HASH_KIND);
}
