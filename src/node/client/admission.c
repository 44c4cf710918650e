#include "node/client/admission.h"

#include "acl/indirect.h"
#include "base/alloc.h"
#include "base/glob.h"
#include "base/words.h"
#include "node/client/credential.h"
#include "node/client/rights.h"

void sk_admission_set(sk_client *client, const char *certified, const sk_admission_rules *rules)
{
    size_t size = strlen(certified) + 1, more = strlen(rules->fingerprint) + 1;
    if (size > 1) { // the fingerprint lies behind the name
        client->certified = memcpy(sk_alloc(size + more), certified, size);
        memcpy(client->certified + size, rules->fingerprint, more);
    }
    client->anonymous = *rules->anonymous ? rules->anonymous : NULL;
    client->admitted = *rules->users ? rules->users : NULL;
    client->login_required = rules->login_required;
    client->foreign_authority = rules->foreign_authority;
}

sk_slice sk_admission_fingerprint(const sk_client *client)
{
    return sk_slice_text(client->certified + strlen(client->certified) + 1);
}

static bool is_listed(const sk_client *client, sk_slice name, bool literally)
{
    for (sk_slice rest = sk_slice_text(client->admitted ? client->admitted : ""), one;
         sk_text_next_word(&rest, &one);) {
        if (sk_slice_equal(one, name) || (!literally && sk_glob_match(one, name, false))) return true;
    }
    return false;
}

bool sk_admission_knows(const sk_client *client, sk_slice name)
{
    return !client->admitted || is_listed(client, name, false);
}

static const sk_user *named(const sk_client *client, const char *name)
{
    return name ? sk_user_by_name(&client->all->users->table, sk_slice_text(name)) : NULL;
}

static const sk_user *certified_user(const sk_client *client)
{
    const sk_user *user = named(client, client->certified);
    if (!user || sk_certificate_ending(client, user)) return NULL;
    bool literally = client->foreign_authority && (user->id == SK_USER_DEFAULT || sk_acl_is_administrator(user));
    return (!client->admitted && !literally) || is_listed(client, sk_slice_text(user->name), literally) ? user : NULL;
}

uint32_t sk_admission_certified(const sk_client *client)
{
    const sk_user *user = client->foreign_authority ? NULL : certified_user(client);
    return user && user->on ? user->id : 0;
}

// A certificate overrules any other name. And many devices send one to a broker that never asked for it.
bool sk_admission_checks_password(const sk_client *client, sk_slice name, bool ignores_certificate)
{
    bool certified = !ignores_certificate && (certified_user(client) || (client->certified && client->anonymous));
    const sk_user_table *table = &client->all->users->table;
    bool guest = client->anonymous && !sk_user_by_name(table, name);
    return name.size > 0 && !certified && !guest && table->version > 0 && sk_admission_knows(client, name);
}

uint32_t sk_admission_user(sk_client *client, uint32_t login)
{
    client->credential.kind = SK_CREDENTIAL_PASSWORD;
    if (login != SK_USER_ANONYMOUS) return login;
    const sk_user *user = certified_user(client);
    client->credential.kind = user ? SK_CREDENTIAL_CERTIFICATE : SK_CREDENTIAL_OTHER;
    if (!user) user = named(client, client->anonymous);
    if (user) return user->on ? user->id : 0;
    bool open = sk_user_by_id(&client->all->users->table, SK_USER_ANONYMOUS) != NULL;
    bool own_rules = client->anonymous || client->login_required || client->admitted;
    return open && !own_rules ? SK_USER_ANONYMOUS : 0;
}

sk_slice sk_admission_name(const sk_client *client)
{
    return sk_admission_name_as(client, sk_client_user(client), client->caller.user);
}

sk_slice sk_admission_name_as(const sk_client *client, const sk_user *user, uint32_t id)
{
    bool guest = !user || (client->anonymous && strcmp(user->name, client->anonymous) == 0);
    if (guest && client->certified) return sk_slice_text(client->certified);
    return sk_slice_text(guest || id == SK_USER_ANONYMOUS ? "" : user->name);
}
