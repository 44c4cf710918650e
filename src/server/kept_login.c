#include "server/kept_login.h"

#include "node/client/credential.h"

bool sk_kept_login_resume(sk_kept_login *kept, sk_client *client, sk_slice credentials)
{
    const sk_users *users = client->all->users;
    sk_kept_login asked = {.version = users->table.version};
    sk_sha256(credentials, asked.digest);
    bool holds = kept->user && users->known && kept->version == asked.version &&
                 !memcmp(kept->digest, asked.digest, sizeof asked.digest);
    if (holds) {
        client->caller.user = kept->user;
        client->credential = (sk_credential){.kind = SK_CREDENTIAL_PASSWORD, .version = users->table.version};
    } else {
        *kept = asked;
    }
    return holds;
}

void sk_kept_login_accept(sk_kept_login *kept, const sk_client *client)
{
    kept->user = client->caller.user;
}

bool sk_user_is_absent(const sk_client *client, sk_slice name)
{
    const sk_users *users = client->all->users;
    return users->known && !sk_user_by_name(&users->table, name);
}
