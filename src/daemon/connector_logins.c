#include "daemon/connector_logins.h"

#include "base/words.h"
#include "host/clock.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"

enum { PASSWORD_BYTES = 16 };

// Returns an empty slice if no connector has that name.
static sk_slice find_definition(const sk_machine *system, sk_slice name)
{
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system), all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), name)) return all[i];
    }
    return (sk_slice){0};
}

static void give_password(sk_user *user, sk_machine *system, sk_slice definition)
{
    uint8_t random[PASSWORD_BYTES];
    sk_buffer password = {0}, key = {0}, amended = {0};
    sk_random_bytes(random, sizeof random);
    sk_text_append_hex(&password, random, sizeof random);
    sk_derivation derivation = {.salt = user->salt, .password = sk_buffer_slice(&password)};
    sk_sha256(derivation.password, derivation.digest.bytes);
    while (!sk_derivation_run(&derivation, SK_ROUNDS_MAX)) continue;
    user->passwords[user->password_count++] = derivation.result;
    sk_connectors_amend(definition, SK_CONNECTOR_SECRET "password", derivation.password, &key, &amended);
    sk_catalogue_machine_put(system, sk_buffer_slice(&key), sk_buffer_slice(&amended));
    sk_buffer_deinit(&password);
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&amended);
}

bool sk_connector_logins_renew(sk_user_table *users, sk_machine *system)
{
    bool has_any = false;
    for (sk_user *user = users->users; user < users->users + users->count; user++) {
        sk_slice name = sk_slice_text(user->name);
        if (!user->password_count || !sk_text_take(&name, SK_CONNECTOR_USER)) continue;
        has_any = true;
        user->password_count = 0;
        sk_slice definition = find_definition(system, name);
        if (definition.size) give_password(user, system, definition);
    }
    return has_any;
}
