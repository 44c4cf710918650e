#include "node/client/admission.h"

#include "base/alloc.h"
#include "node/client/rights.h"

void sk_admission_set(sk_client *client, const char *certified, const char *anonymous, bool login_required)
{
    size_t size = strlen(certified) + 1;
    if (size > 1) client->certified = memcpy(sk_alloc(size), certified, size);
    client->anonymous = *anonymous ? anonymous : NULL;
    client->login_required = login_required;
}

static const sk_user *named(const sk_client *client, const char *name)
{
    return name ? sk_user_by_name(&client->all->users->table, sk_slice_text(name)) : NULL;
}

// A certificate overrules the name. And many devices send one to a broker that never asked for it.
bool sk_admission_checks_password(const sk_client *client, sk_slice name)
{
    bool certified = named(client, client->certified) || (client->certified && client->anonymous);
    const sk_user_table *table = &client->all->users->table;
    bool guest = client->anonymous && !sk_user_by_name(table, name);
    return name.size > 0 && !certified && !guest && table->version > 0;
}

uint32_t sk_admission_user(const sk_client *client, uint32_t login)
{
    if (login != SK_USER_ANONYMOUS) return login;
    const sk_user *user = named(client, client->certified);
    if (!user) user = named(client, client->anonymous);
    if (user) return user->on ? user->id : 0;
    bool open = sk_user_by_id(&client->all->users->table, SK_USER_ANONYMOUS) != NULL;
    return open && !client->anonymous && !client->login_required ? SK_USER_ANONYMOUS : 0;
}

sk_slice sk_admission_name(const sk_client *client)
{
    const sk_user *user = sk_client_user(client);
    bool guest = !user || (client->anonymous && strcmp(user->name, client->anonymous) == 0);
    if (guest && client->certified) return sk_slice_text(client->certified);
    return sk_slice_text(guest || client->caller.user == SK_USER_ANONYMOUS ? "" : user->name);
}
