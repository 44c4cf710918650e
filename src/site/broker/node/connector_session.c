#include "site/broker/node/connector_session.h"

#include "acl/indirect.h"
#include "base/level.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "node/client/admission.h"
#include "node/client/rights.h"
#include "site/broker/node/connection.h"

// Whether a connector's definition names this client id. With a user, only that user's own connector counts.
static bool is_defined(const sk_mqtt_connection *connection, const sk_user *user)
{
    sk_slice name = sk_slice_text(user ? user->name : ""), all[SK_CONNECTORS_MAX];
    if (user && !sk_text_take(&name, SK_CONNECTOR_USER)) return false;
    const sk_space *system = connection->broker->engines->spaces->list[SK_SPACE_SYSTEM];
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system->machine), all); i < count; i++) {
        if (user && !sk_slice_equal(sk_connectors_field(all[i], "name"), name)) continue;
        if (sk_slice_equal(sk_connectors_field(all[i], "session"), connection->id)) return true;
    }
    return false;
}

// A bridge whose session is the certificate's user's already, or that keeps none, stays that user: its local_username may
// never have had the right password, or enough rights.
static bool keeps_local_username(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    const sk_broker *broker = connection->broker;
    uint32_t certified = sk_admission_certified(connection->client);
    if (!certified || connect->clean_start || !broker->attachment.id) return false;
    const sk_user *named = sk_user_by_name(&broker->access->users->table, connect->user);
    if (!named || named->id == certified) return false;
    sk_mqtt_session held;
    if (sk_mqtt_session_get(broker->keyspace, connection->id, &held) && held.user == certified) return false;
    return is_defined(connection, NULL);
}

bool sk_mqtt_connector_uses_name(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect)
{
    if (connection->broker->env->level < SK_LEVEL_6 || connection->client->foreign_authority) return false;
    return sk_text_begins(connect->user, sk_slice_text(SK_CONNECTOR_USER)) || keeps_local_username(connection, connect);
}

// Whether the client id is local.ID, and the user has the right to speak as the bridge ID.
static bool is_granted(const sk_mqtt_connection *connection)
{
    sk_slice id = connection->id;
    if (!sk_text_take(&id, "local.")) return false;
    sk_topic_caller caller = sk_mqtt_caller(connection);
    sk_buffer topic = {0};
    sk_buffer_printf(&topic, "$SYS/broker/connection/%.*s/state", (int)id.size, (const char *)id.data);
    bool granted = sk_acl_runs_bridge(caller.user, sk_buffer_slice(&topic)) ||
                   sk_topics_allow(&caller, SK_TOPIC_WRITE, sk_buffer_slice(&topic));
    sk_buffer_deinit(&topic);
    return granted;
}

// A definition can name any client id, and its author need not be an administrator. So the proof is the owner's
// certificate, or the user's rights, which only an administrator can give.
bool sk_mqtt_connector_resumes(const sk_mqtt_connection *connection, const sk_user *owner, bool is_covered)
{
    const sk_user *user = sk_client_user(connection->client);
    if (connection->broker->env->level < SK_LEVEL_6 || !user) return false;
    if (!is_defined(connection, user->unrestricted ? NULL : user)) return false;
    if (user->unrestricted || sk_admission_certified(connection->client) == owner->id) return true;
    return owner->unrestricted && is_covered && is_granted(connection);
}
