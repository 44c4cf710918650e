#include "site/broker/node/connector_session.h"

#include "base/level.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/client/rights.h"

// Empty if that user is no connector, or its connector has no session.
static sk_slice session_of(const sk_broker *broker, const sk_user *user)
{
    sk_slice name = sk_slice_text(user->name), all[SK_CONNECTORS_MAX];
    if (!sk_text_take(&name, SK_CONNECTOR_USER)) return (sk_slice){0};
    const sk_space *system = broker->engines->spaces->list[SK_SPACE_SYSTEM];
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system->machine), all); i < count; i++) {
        if (sk_slice_equal(sk_connectors_field(all[i], "name"), name)) return sk_connectors_field(all[i], "session");
    }
    return (sk_slice){0};
}

bool sk_mqtt_connector_reclaims(const sk_mqtt_connection *connection, const sk_mqtt_session *held)
{
    const sk_broker *broker = connection->broker;
    const sk_client *client = connection->client;
    const sk_user *user = sk_client_user(client), *owner = sk_user_by_id(&broker->access->users->table, held->user);
    if (broker->env->level < SK_LEVEL_6 || !user || !owner) return false;
    bool shows_owner = client->certified && !client->foreign_authority && !strcmp(client->certified, owner->name);
    return (owner->unrestricted || shows_owner) && sk_slice_equal(session_of(broker, user), connection->id);
}
