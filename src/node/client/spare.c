#include "node/client/spare.h"

#include "acl/indirect.h"
#include "base/words.h"
#include "node/client/rights.h"
#include "wire/connectors.h"

bool sk_client_lacks_place(sk_client *client, const sk_user *user)
{
    if (client->all->count <= client->env->config.clients_max || sk_client_user(client)) return false;
    if (sk_acl_is_administrator(user) || sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER)))
        return false;
    client->all->rejected++;
    sk_client_close(client);
    return true;
}
