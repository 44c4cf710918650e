#include "node/client/credential.h"

#include "crypto/sha256.h"
#include "node/env/audit.h"
#include "node/members/wall.h"

// Hashed, since the nonce is part of what proves a joining node.
uint64_t sk_machine_tag(const sk_member_record *member)
{
    uint8_t bytes[4 + 8], hash[SK_SHA256_SIZE];
    sk_put_u64(sk_put_u32(bytes, member->id), member->nonce);
    sk_sha256(sk_slice_make(bytes, sizeof bytes), hash);
    return sk_get_u64(hash) >> 12 | 1;
}

static bool is_member(const sk_member_table *members, uint64_t tag)
{
    for (size_t i = 0; i < members->count; i++) {
        if (sk_machine_tag(&members->list[i]) == tag) return true;
    }
    return false;
}

uint64_t sk_certificates_end_ms(sk_members *members)
{
    uint64_t own_ms = sk_wall_own_ms(members), site_ms = sk_wall_look(members).now_ms;
    return (own_ms > site_ms ? own_ms : site_ms) + 1;
}

const char *sk_certificate_ending(const sk_client *client, const sk_user *user)
{
    const sk_credential *shown = &client->credential;
    if (shown->is_machine)
        return is_member(client->all->users->members, shown->certificate) ? NULL : "its machine has left the site";
    return user->revoked_ms && shown->certificate <= user->revoked_ms ? "its certificate is revoked" : NULL;
}

const char *sk_credential_ending(const sk_client *client)
{
    if (client->caller.user == SK_USER_ANONYMOUS || client->caller.user == SK_USER_ENDED) return NULL; // no login
    const sk_credential *credential = &client->credential;
    const sk_user *user = sk_user_by_id(&client->all->users->table, client->caller.user);
    if (!user) return "its user is deleted";
    if (credential->version < user->disconnected) {
        if (!user->on) return "its user is off";
        if (credential->kind == SK_CREDENTIAL_PASSWORD) return "its password has ended";
    }
    return credential->kind == SK_CREDENTIAL_CERTIFICATE ? sk_certificate_ending(client, user) : NULL;
}

void sk_credential_end(sk_client *client, const char *why)
{
    const sk_users *users = client->all->users;
    sk_audit(client->env, &(sk_audit_event){.event = "logout",
                                            .user = sk_users_name(users, client->caller.user),
                                            .from = client->address,
                                            .what = why,
                                            .outcome = "ok",
                                            .position = *users->position,
                                            .routine = true});
    if (sk_user_by_id(&users->table, client->caller.user)) client->caller.user = SK_USER_ENDED;
}
