// kafka://host/topic, by librdkafka: confirmed by delivery reports with acks=all. The key of a message is that of its
// stream or series, so each stays in one partition, and the idempotent producer keeps the order there.
#include <stdio.h>
#include <sys/types.h>

#include "cli/uplink/receiver.h"

// The first field of rd_kafka_message_t is its error.
typedef void kafka_report(void *producer, const int *error, void *context);
typedef void kafka_problem(void *producer, int error, const char *text, void *context);

#define KAFKA(F)                                                                    \
    F(void *, rd_kafka_conf_new, (void))                                            \
    F(void, rd_kafka_conf_destroy, (void *))                                        \
    F(int, rd_kafka_conf_set, (void *, const char *, const char *, char *, size_t)) \
    F(void, rd_kafka_conf_set_opaque, (void *, void *))                             \
    F(void, rd_kafka_conf_set_dr_msg_cb, (void *, kafka_report *))                  \
    F(void, rd_kafka_conf_set_error_cb, (void *, kafka_problem *))                  \
    F(void *, rd_kafka_new, (int, void *, char *, size_t))                          \
    F(void, rd_kafka_destroy, (void *))                                             \
    F(int, rd_kafka_producev, (void *, ...))                                        \
    F(int, rd_kafka_poll, (void *, int))                                            \
    F(int, rd_kafka_purge, (void *, int))                                           \
    F(const char *, rd_kafka_err2str, (int))

// rdkafka.h
enum { PRODUCER = 0, COPY = 2, PURGE_ALL = 3, ALL_BROKERS_DOWN = -187 };
enum { V_END = 0, V_TOPIC = 1, V_VALUE = 4, V_KEY = 5, V_FLAGS = 7, V_HEADER = 9 };
enum { MESSAGE_TOO_LARGE = 10, BATCH_TOO_LARGE = 18, INVALID_RECORD = 87 };

typedef struct to_kafka {
    struct {
        KAFKA(SK_LOADER_FIELD)
    } library;
    void *producer;
    size_t awaited;
    int error; // the first report's that had one
    sk_ns heard;
    char problem[256]; // the last of a connection
} to_kafka;

static bool open_kafka(sk_receiver *receiver)
{
    static const sk_loadable library = {"librdkafka.so.1", "librdkafka1", KAFKA(SK_LOADER_NAME)};
    to_kafka *to = receiver->state;
    const char *topic = receiver->path;
    if (!topic[0] || topic[strspn(topic, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")]) {
        sk_receiver_fail(receiver, "--to needs a topic of letters, digits and . _ -, as in kafka://host/site7");
        return false;
    }
    return sk_load_library(&library, &to->library, sizeof to->library, &receiver->why);
}

static void disconnect_kafka(sk_receiver *receiver)
{
    to_kafka *to = receiver->state;
    if (!to->producer) return;
    to->library.rd_kafka_purge(to->producer, PURGE_ALL);
    to->library.rd_kafka_poll(to->producer, 0);
    to->library.rd_kafka_destroy(to->producer);
    to->producer = NULL;
}

static void on_report(void *producer, const int *error, void *context)
{
    to_kafka *to = context;
    to->awaited--;
    to->heard = sk_client_now();
    if (!to->error) to->error = *error;
}

static void on_problem(void *producer, int error, const char *text, void *context)
{
    to_kafka *to = context;
    if (error != ALL_BROKERS_DOWN) snprintf(to->problem, sizeof to->problem, "%s", text);
}

static bool connect_kafka(sk_receiver *receiver)
{
    to_kafka *to = receiver->state;
    const char *const security[2][2] = {{"plaintext", "ssl"}, {"sasl_plaintext", "sasl_ssl"}};
    const char *const settings[][2] = {
        {"bootstrap.servers", receiver->address},
        {"client.id", "skein"},
        {"acks", "all"},
        {"enable.idempotence", "true"},
        {"enable.gapless.guarantee", "true"},
        {"log_level", "0"},
        {"compression.type", receiver->compression},
        {"security.protocol", security[receiver->user != NULL][receiver->tls]},
        {"ssl.endpoint.identification.algorithm", receiver->tls ? "https" : NULL},
        {"ssl.ca.location", receiver->cacert},
        {"ssl.certificate.location", receiver->cert},
        {"ssl.key.location", receiver->key},
        {"sasl.mechanism", receiver->mechanism ? receiver->mechanism : "PLAIN"},
        {"sasl.username", receiver->user},
        {"sasl.password", receiver->password},
    };
    void *config = to->library.rd_kafka_conf_new();
    to->library.rd_kafka_conf_set_opaque(config, to);
    to->library.rd_kafka_conf_set_dr_msg_cb(config, on_report);
    to->library.rd_kafka_conf_set_error_cb(config, on_problem);
    bool good = true;
    for (size_t i = 0; good && i < sizeof settings / sizeof *settings; i++)
        good = !settings[i][1] ||
               !to->library.rd_kafka_conf_set(config, settings[i][0], settings[i][1], to->problem, sizeof to->problem);
    if (good) to->producer = to->library.rd_kafka_new(PRODUCER, config, to->problem, sizeof to->problem);
    if (!to->producer) to->library.rd_kafka_conf_destroy(config);
    return to->producer;
}

static enum sk_delivery send_kafka(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_kafka *to = receiver->state;
    if (!to->producer && !connect_kafka(receiver)) return sk_receiver_fail(receiver, "%s", to->problem);
    to->awaited = 0;
    to->error = 0;
    to->problem[0] = 0;
    for (sk_uplink_record *record = records; record < records + count; record++) {
        if (record->refusal) continue;
        sk_slice value = sk_receiver_message(receiver, record, 1).payload;
        int error = to->library.rd_kafka_producev(to->producer, V_TOPIC, receiver->path, V_FLAGS, COPY, V_KEY,
                                                  record->key.data, record->key.size, V_VALUE, value.data, value.size,
                                                  V_HEADER, "skein-id", record->id, (ssize_t)strlen(record->id), V_END);
        to->awaited += !error;
        if (!error) continue;
        sk_receiver_fail(receiver, "%s", to->library.rd_kafka_err2str(error));
        if (error != MESSAGE_TOO_LARGE) return SK_DELIVERY_FAILED;
        sk_receiver_refuse(receiver, record, 1);
    }
    // A deadline of our own: with the cable out, reports may never come.
    for (to->heard = sk_client_now(); to->awaited && !to->error; to->library.rd_kafka_poll(to->producer, 200)) {
        if (sk_client_now() > to->heard + receiver->timeout)
            return sk_receiver_fail(receiver, "%s", to->problem[0] ? to->problem : "no broker answers");
    }
    int error = to->error;
    if (!error) return SK_DELIVERY_CONFIRMED;
    sk_receiver_fail(receiver, "%s", to->library.rd_kafka_err2str(error));
    disconnect_kafka(receiver); // the error was fatal to this producer, so that nothing overtakes
    return error == MESSAGE_TOO_LARGE || error == BATCH_TOO_LARGE || error == INVALID_RECORD ? SK_DELIVERY_REFUSED
                                                                                             : SK_DELIVERY_FAILED;
}

static void idle_kafka(sk_receiver *receiver)
{
    to_kafka *to = receiver->state;
    if (to->producer) to->library.rd_kafka_poll(to->producer, 0);
}

const sk_receiver_kind sk_to_kafka = {
    .scheme = "kafka",
    .port = 9092,
    .tls_port = 9093,
    .compressions = " none gzip zstd lz4 snappy ",
    .secrets = " user password mechanism cacert cert key ",
    .state_size = sizeof(to_kafka),
    .open = open_kafka,
    .send = send_kafka,
    .idle = idle_kafka,
    .disconnect = disconnect_kafka,
};
