#include "node/access/login.h"

#include "base/alloc.h"
#include "node/client/wait.h"
#include "node/env/secret.h"

enum { FREE_FAILURES = 3, FOREIGN_PASSWORD_MAX = 64 * 1024 }; // Mosquitto's are shorter

static const sk_ns pause_min = 50 * SK_MS, pause_max = SK_S, forgiven_after = 60 * SK_S;
static const sk_ns refusal_pause = 250 * SK_MS; // slows a device that retries at once

static sk_login_tables *tables_of(sk_access *access)
{
    if (!access->logins.tables) {
        access->logins.tables = sk_alloc_zeroed(sizeof(sk_login_tables));
        sk_secret_bytes(access->env, &access->logins.tables->key, sizeof(sk_hash_key));
        sk_secret_bytes(access->env, access->logins.tables->secret, SK_SHA256_SIZE);
    }
    return access->logins.tables;
}

void sk_logins_deinit(sk_logins *logins)
{
    sk_free(logins->tables);
    sk_free(logins->wrong);
}

// ---- Back-off ----

static sk_slice host_of(const char *address)
{
    const char *port = strrchr(address, ':');
    return sk_slice_make(address, port ? (size_t)(port - address) : strlen(address));
}

// Unknown names share user 0, so inventing names gains nothing.
static sk_backoff *backoff_of(sk_access *access, const char *address, uint32_t user)
{
    sk_login_tables *tables = tables_of(access);
    sk_slice host = host_of(address);
    uint64_t hash = sk_siphash(tables->key, host.data, host.size);
    return &tables->backoffs[(hash + user) % SK_BACKOFFS];
}

static void end_hashing(sk_login *login, bool right)
{
    sk_backoff *backoff = login->backoff;
    sk_ns pause = 0;
    if (!right && ++backoff->failures > FREE_FAILURES) {
        uint32_t doublings = backoff->failures - FREE_FAILURES - 1;
        pause = doublings < 16 ? sk_earlier(pause_min << doublings, pause_max) : pause_max;
    }
    backoff->not_before = login->access->env->now + pause;
    login->hashing = false;
    if (!sk_list_empty(&login->access->logins.waiting)) login->access->logins.look_at = 0;
}

// ---- Attempts that were wrong ----

// With the host, since the quick answer would tell others which passwords have been tried. Never 0.
static uint64_t attempt_of(const sk_login *login, const char *address, sk_slice name)
{
    sk_hash_key key = login->access->logins.tables->key;
    sk_slice host = host_of(address);
    const uint64_t parts[] = {sk_siphash(key, host.data, host.size), sk_siphash(key, name.data, name.size),
                              sk_siphash(key, login->derivation.digest.bytes, SK_SHA256_SIZE)};
    return sk_siphash(key, parts, sizeof parts) | (uint64_t)1 << 63;
}

static bool was_wrong(const sk_login *login)
{
    const sk_wrong_logins *wrong = login->access->logins.wrong;
    if (!wrong || wrong->version != login->access->users->table.version) return false;
    for (size_t i = 0; i < SK_WRONG_WAYS; i++) {
        if (wrong->tags[login->attempt % SK_WRONG_SETS][i] == login->attempt) return true;
    }
    return false;
}

static void remember_wrong(const sk_login *login)
{
    sk_logins *logins = &login->access->logins;
    if (login->version != login->access->users->table.version) return; // it may have become right meanwhile
    if (!logins->wrong) logins->wrong = sk_alloc_zeroed(sizeof *logins->wrong);
    else if (logins->wrong->version != login->version) memset(logins->wrong, 0, sizeof *logins->wrong);
    logins->wrong->version = login->version;
    uint64_t *set = logins->wrong->tags[login->attempt % SK_WRONG_SETS];
    memmove(set + 1, set, (SK_WRONG_WAYS - 1) * sizeof *set);
    set[0] = login->attempt;
}

// ---- One login ----

static sk_password_hash tag_of(const sk_login *login)
{
    uint8_t input[2 * SK_SHA256_SIZE + sizeof(sk_salt)];
    memcpy(input, login->access->logins.tables->secret, SK_SHA256_SIZE);
    memcpy(input + SK_SHA256_SIZE, login->derivation.digest.bytes, SK_SHA256_SIZE);
    memcpy(input + 2 * SK_SHA256_SIZE, &login->derivation.salt, sizeof(sk_salt));
    sk_password_hash tag;
    sk_sha256(sk_slice_make(input, sizeof input), tag.bytes);
    return tag;
}

// By the table as it is now.
static bool is_right(const sk_login *login, const sk_password_hash *result)
{
    const sk_user *user = sk_user_by_id(&login->access->users->table, login->user);
    bool found = false;
    for (size_t i = 0; user && i < user->password_count; i++)
        found |= sk_password_hash_equal(result, &user->passwords[i]);
    return found && user->on;
}

static bool is_remembered(const sk_login *login)
{
    const sk_login_tables *tables = login->access->logins.tables;
    sk_password_hash tag = tag_of(login);
    for (size_t i = 0; i < tables->right_count && i < SK_REMEMBERED; i++) {
        if (sk_password_hash_equal(&tag, &tables->right[i].tag)) return is_right(login, &tables->right[i].result);
    }
    return false;
}

static void finish(sk_login *login, uint32_t user)
{
    sk_list_remove(&login->link);
    login->done = true;
    login->user = user;
    login->version = login->access->users->table.version;
    if (login->wait.client) sk_wait_look(&login->wait);
}

// An unknown name is hashed only to take as long as a wrong password, which is not worth anybody's waiting. Retired
// devices come by the hundred.
static bool is_hopeless(const sk_login *login)
{
    const sk_access *access = login->access;
    bool busy = access->env->now < login->backoff->not_before || !sk_list_empty(&access->logins.hashing) ||
                !sk_list_empty(&access->logins.suspect);
    return was_wrong(login) || (!login->user && busy);
}

static void try_waiting(sk_login *login)
{
    sk_access *access = login->access;
    sk_backoff *backoff = login->backoff;
    if (!login->refuse_at && is_hopeless(login)) login->refuse_at = access->env->now + refusal_pause;
    sk_ns due = login->refuse_at ? login->refuse_at : backoff->not_before;
    if (access->env->now < due) {
        access->logins.look_at = sk_earlier(access->logins.look_at, due);
        return;
    }
    if (login->refuse_at) {
        finish(login, 0);
        return;
    }
    if (access->env->now - backoff->not_before > forgiven_after) backoff->failures = 0;
    // A wrong name takes as long as a wrong password.
    const sk_user *user = sk_user_by_id(&access->users->table, login->user);
    login->derivation.salt =
        user && user->password_count ? user->salt : (sk_salt){.rounds = access->env->config.password_rounds};
    if (is_remembered(login)) {
        finish(login, login->user);
        return;
    }
    backoff->not_before = SK_NEVER;
    login->hashing = true;
    sk_list_remove(&login->link);
    // Devices with quick hashes, which come by the thousand, do not wait behind slow ones.
    if (login->derivation.salt.rounds <= SK_ROUNDS_PER_TURN) sk_list_push_back(&access->logins.quick, &login->link);
    else if (backoff->failures || !user) sk_list_push_back(&access->logins.suspect, &login->link);
    else sk_list_push_back(&access->logins.hashing, &login->link);
}

void sk_login_begin(sk_login *login, sk_access *access, const sk_client *client, sk_slice name, sk_slice password)
{
    const sk_user *user = sk_user_by_name(&access->users->table, name);
    login->access = access;
    sk_list_push_back(&access->logins.waiting, &login->link);
    if (user && user->on && user->nopass) {
        finish(login, user->id == SK_USER_DEFAULT ? SK_USER_ANONYMOUS : user->id);
    } else if (!access->users->table.version) { // there is nothing to guess
        finish(login, 0);
    } else {
        login->user = user ? user->id : 0;
        login->backoff = backoff_of(access, client->address, login->user);
        sk_sha256(password, login->derivation.digest.bytes);
        sk_buffer_append(&login->password, password.data,
                         password.size < FOREIGN_PASSWORD_MAX ? password.size : FOREIGN_PASSWORD_MAX);
        login->derivation.password = sk_buffer_slice(&login->password);
        login->attempt = attempt_of(login, client->address, name);
        login->version = access->users->table.version;
        try_waiting(login);
    }
}

uint32_t sk_login_user(const sk_login *login)
{
    const sk_user *user = sk_user_by_id(&login->access->users->table, login->user);
    return user && user->disconnected <= login->version ? login->user : 0;
}

bool sk_login_has_failed(const sk_login *login)
{
    return login->done ? !login->user : login->hashing || login->refuse_at;
}

void sk_login_end(sk_login *login)
{
    sk_list_remove(&login->link);
    if (login->hashing) end_hashing(login, false); // hanging up does not save a guesser the pause
    explicit_bzero(&login->derivation, sizeof login->derivation);
    if (login->password.size) explicit_bzero(login->password.data, login->password.size);
    sk_buffer_deinit(&login->password);
}

// ---- A turn ----

static void hash_first(sk_logins *logins, const sk_list *queue)
{
    sk_login *login = SK_CONTAINER(queue->next, sk_login, link);
    // Devices that share a user come at once from many hosts. The first one's hash does for all.
    bool remembered = !login->derivation.done && is_remembered(login);
    if (!remembered && !sk_derivation_run(&login->derivation, SK_ROUNDS_PER_TURN)) return;
    bool right = remembered || is_right(login, &login->derivation.result);
    if (right && !remembered)
        logins->tables->right[logins->tables->right_count++ % SK_REMEMBERED] =
            (sk_remembered){.tag = tag_of(login), .result = login->derivation.result};
    if (!right) remember_wrong(login);
    end_hashing(login, right);
    finish(login, right ? login->user : 0);
}

void sk_logins_turn(sk_access *access)
{
    sk_logins *logins = &access->logins;
    if (!sk_list_empty(&logins->quick)) hash_first(logins, &logins->quick);
    if (!sk_list_empty(&logins->hashing)) hash_first(logins, &logins->hashing);
    else if (!sk_list_empty(&logins->suspect)) hash_first(logins, &logins->suspect);
    if (access->env->now < logins->look_at) return;
    logins->look_at = SK_NEVER;
    for (sk_list *at = logins->waiting.next; at != &logins->waiting;) {
        sk_login *login = SK_CONTAINER(at, sk_login, link);
        at = at->next;
        try_waiting(login);
    }
}

sk_ns sk_logins_deadline(const sk_logins *logins)
{
    bool idle = sk_list_empty(&logins->hashing) && sk_list_empty(&logins->suspect) && sk_list_empty(&logins->quick);
    return idle ? logins->look_at : 0;
}
