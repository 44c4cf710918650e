#include "site/broker/node/connector_session.h"

#include "base/level.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/client/admission.h"
#include "node/client/rights.h"

// Whether a connector's definition names this client id. With a user, only that user's own connector counts.
static bool is_defined(const sk_mqtt_connection *connection, const sk_user *user)
{
    sk_slice name = sk_slice_text(user ? user->name : ""), all[SK_CONNECTORS_MAX];
    if (connection->broker->env->level < SK_LEVEL_6 || (user && !sk_text_take(&name, SK_CONNECTOR_USER))) return false;
    const sk_space *system = connection->broker->engines->spaces->list[SK_SPACE_SYSTEM];
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system->machine), all); i < count; i++) {
        if (user && !sk_slice_equal(sk_connectors_field(all[i], "name"), name)) continue;
        if (sk_slice_equal(sk_connectors_field(all[i], "session"), connection->id)) return true;
    }
    return false;
}

bool sk_mqtt_connector_may_resume(const sk_mqtt_connection *connection)
{
    const sk_user *user = sk_client_user(connection->client);
    return user && is_defined(connection, user->unrestricted ? NULL : user);
}

bool sk_mqtt_connector_checks_password(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    const sk_broker *broker = connection->broker;
    uint32_t certified = sk_admission_certified(connection->client);
    if (!certified || connect->clean_start || !broker->attachment.id) return false;
    const sk_user *named = sk_user_by_name(&broker->access->users->table, connect->user);
    if (!named || named->id == certified || !sk_admission_knows(connection->client, connect->user)) return false;
    sk_mqtt_session held;
    if (sk_mqtt_session_get(broker->keyspace, connection->id, &held) && held.user == certified) return false;
    return is_defined(connection, NULL);
}
