// mqtt://host/topic, by libmosquitto: QoS 1, confirmed by PUBACK. It speaks MQTT 5, because a broker of 3.1.1 also
// acknowledges what it drops for lack of a right.
#include <errno.h>
#include <stdlib.h>

#include "cli/uplink/receiver.h"
#include "mqtt/topic.h"

typedef void mosquitto_callback(void *client, void *context, int first, int second, const void *properties);

#define MOSQUITTO(F)                                                                                        \
    F(int, mosquitto_lib_init, (void))                                                                      \
    F(void *, mosquitto_new, (const char *, bool, void *))                                                  \
    F(void, mosquitto_destroy, (void *))                                                                    \
    F(int, mosquitto_int_option, (void *, int, int))                                                        \
    F(int, mosquitto_username_pw_set, (void *, const char *, const char *))                                 \
    F(int, mosquitto_tls_set, (void *, const char *, const char *, const char *, const char *, void *))     \
    F(void, mosquitto_connect_v5_callback_set, (void *, mosquitto_callback *))                              \
    F(void, mosquitto_publish_v5_callback_set, (void *, mosquitto_callback *))                              \
    F(int, mosquitto_connect, (void *, const char *, int, int))                                             \
    F(int, mosquitto_publish_v5, (void *, int *, const char *, int, const void *, int, bool, const void *)) \
    F(int, mosquitto_loop, (void *, int, int))                                                              \
    F(const void *, mosquitto_property_read_int32, (const void *, int, uint32_t *, bool))                   \
    F(const char *, mosquitto_strerror, (int))                                                              \
    F(const char *, mosquitto_reason_string, (int))

enum { OPTION_PROTOCOL_VERSION = 1, OPTION_TCP_NODELAY = 11 }; // mosquitto.h
enum { PROPERTY_PACKET_SIZE_MAX = 39, REASON_ERRORS = 0x80, REASON_TOO_LARGE = 0x95, REASON_BAD_PAYLOAD = 0x99 };
enum { KEEP_ALIVE_S = 120, PACKET_SIZE_MAX = 268435455, PUBLISH_OVERHEAD = 10, FLIGHTS_MAX = 256 };

typedef struct mqtt_flight {
    int number; // 0: answered
    sk_uplink_record *records;
    size_t count;
} mqtt_flight;

typedef struct to_mqtt {
    struct {
        MOSQUITTO(SK_LOADER_FIELD)
    } library;
    void *client;
    uint32_t packet_size_max;
    size_t awaited; // answers
    sk_ns heard;
    enum sk_delivery delivery;
    mqtt_flight flights[FLIGHTS_MAX];
} to_mqtt;

static bool open_mqtt(sk_receiver *receiver)
{
    static const sk_loadable library = {"libmosquitto.so.1", "libmosquitto1", MOSQUITTO(SK_LOADER_NAME)};
    to_mqtt *to = receiver->state;
    if (!sk_mqtt_topic_valid(sk_slice_text(receiver->path))) {
        sk_receiver_fail(receiver, "--to needs a topic without wildcards, as in mqtt://host/site/7");
        return false;
    }
    if (!sk_load_library(&library, &to->library, sizeof to->library, &receiver->why)) return false;
    to->library.mosquitto_lib_init();
    return sk_receiver_load_packer(receiver);
}

static void disconnect_mqtt(sk_receiver *receiver)
{
    to_mqtt *to = receiver->state;
    if (to->client) to->library.mosquitto_destroy(to->client);
    to->client = NULL;
}

static void on_connect(void *client, void *context, int reason, int flags, const void *properties)
{
    sk_receiver *receiver = context;
    to_mqtt *to = receiver->state;
    to->awaited = 0;
    if (reason)
        to->delivery = sk_receiver_fail(receiver, "the broker refuses the connection: %s",
                                        to->library.mosquitto_reason_string(reason));
    to->packet_size_max = PACKET_SIZE_MAX;
    to->library.mosquitto_property_read_int32(properties, PROPERTY_PACKET_SIZE_MAX, &to->packet_size_max, false);
}

static void refuse(sk_receiver *receiver, const mqtt_flight *flight)
{
    to_mqtt *to = receiver->state;
    if (sk_receiver_refuse(receiver, flight->records, flight->count) == SK_DELIVERY_REFUSED)
        to->delivery = SK_DELIVERY_REFUSED;
}

static void on_publish(void *client, void *context, int number, int reason, const void *properties)
{
    sk_receiver *receiver = context;
    to_mqtt *to = receiver->state;
    for (mqtt_flight *flight = to->flights; flight < to->flights + FLIGHTS_MAX; flight++) {
        if (flight->number != number) continue;
        flight->number = 0;
        to->awaited--;
        to->heard = sk_client_now();
        if (reason < REASON_ERRORS || to->delivery == SK_DELIVERY_FAILED) return;
        sk_receiver_fail(receiver, "the broker refuses a message: %s", to->library.mosquitto_reason_string(reason));
        if (reason == REASON_TOO_LARGE || reason == REASON_BAD_PAYLOAD) refuse(receiver, flight);
        else to->delivery = SK_DELIVERY_FAILED;
        return;
    }
}

static bool worked(sk_receiver *receiver, int error)
{
    to_mqtt *to = receiver->state;
    if (error && to->delivery != SK_DELIVERY_FAILED)
        to->delivery = sk_receiver_fail(receiver, "%s", to->library.mosquitto_strerror(error));
    return to->delivery != SK_DELIVERY_FAILED;
}

static bool await_answers(sk_receiver *receiver)
{
    to_mqtt *to = receiver->state;
    to->heard = sk_client_now();
    while (to->awaited && worked(receiver, to->library.mosquitto_loop(to->client, 200, 1))) {
        if (sk_client_now() <= to->heard + receiver->timeout) continue;
        to->delivery = sk_receiver_fail(receiver, "the broker does not answer");
        break;
    }
    return to->delivery != SK_DELIVERY_FAILED;
}

static bool connect_mqtt(sk_receiver *receiver)
{
    to_mqtt *to = receiver->state;
    void *client = to->client = to->library.mosquitto_new(NULL, true, receiver);
    if (!client) to->delivery = sk_receiver_fail(receiver, "%s", strerror(errno));
    if (!client) return false;
    memset(to->flights, 0, sizeof to->flights);
    to->library.mosquitto_connect_v5_callback_set(client, on_connect);
    to->library.mosquitto_publish_v5_callback_set(client, on_publish);
    to->library.mosquitto_int_option(client, OPTION_TCP_NODELAY, 1);
    int error = to->library.mosquitto_int_option(client, OPTION_PROTOCOL_VERSION, 5);
    if (!error && receiver->user)
        error = to->library.mosquitto_username_pw_set(client, receiver->user, receiver->password);
    if (!error && receiver->tls)
        error = to->library.mosquitto_tls_set(client, receiver->cacert, receiver->cacert ? NULL : "/etc/ssl/certs",
                                              receiver->cert, receiver->key, NULL);
    if (!error)
        error = to->library.mosquitto_connect(client, receiver->endpoint.host,
                                              (int)strtol(receiver->endpoint.port, NULL, 10), KEEP_ALIVE_S);
    to->awaited = 1;
    return worked(receiver, error) && await_answers(receiver);
}

static enum sk_delivery send_mqtt(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_mqtt *to = receiver->state;
    to->delivery = SK_DELIVERY_CONFIRMED;
    if (!to->client && !connect_mqtt(receiver)) return SK_DELIVERY_FAILED;
    for (size_t at = 0, used = 0; at < count;) {
        if (records[at].refusal) {
            at++;
            continue;
        }
        sk_uplink_message message = sk_receiver_message(receiver, records + at, count - at);
        mqtt_flight *flight = &to->flights[used];
        *flight = (mqtt_flight){0, records + at, message.count};
        at += message.count;
        if (message.payload.size + strlen(receiver->path) + PUBLISH_OVERHEAD > to->packet_size_max) {
            sk_receiver_fail(receiver, "the broker takes packets of at most %u bytes", to->packet_size_max);
            refuse(receiver, flight);
            continue;
        }
        to->awaited++;
        if (!worked(receiver,
                    to->library.mosquitto_publish_v5(to->client, &flight->number, receiver->path,
                                                     (int)message.payload.size, message.payload.data, 1, false, NULL)))
            return SK_DELIVERY_FAILED;
        used = (used + 1) % FLIGHTS_MAX;
        if (!used && !await_answers(receiver)) return SK_DELIVERY_FAILED;
    }
    await_answers(receiver);
    return to->delivery;
}

static void idle_mqtt(sk_receiver *receiver)
{
    to_mqtt *to = receiver->state;
    if (to->client && to->library.mosquitto_loop(to->client, 0, 1)) disconnect_mqtt(receiver);
}

const sk_receiver_kind sk_to_mqtt = {
    .scheme = "mqtt",
    .port = 1883,
    .tls_port = 8883,
    .compressions = " none gzip zstd ",
    .secrets = " user password cacert cert key ",
    .state_size = sizeof(to_mqtt),
    .open = open_mqtt,
    .send = send_mqtt,
    .idle = idle_mqtt,
    .disconnect = disconnect_mqtt,
};
