// nats://host/subject, by libnats: confirmed by JetStream, which drops repeats by Nats-Msg-Id. One message is under way
// at a time, because JetStream may refuse one and store the next.
#include <jansson.h>
#include <stdio.h>

#include "cli/uplink/receiver.h"

// Only opaque types, so every version 3 will do, though each has a soname of its own.
#define NATS(F)                                                                           \
    F(int, natsOptions_Create, (void **))                                                 \
    F(void, natsOptions_Destroy, (void *))                                                \
    F(int, natsOptions_SetURL, (void *, const char *))                                    \
    F(int, natsOptions_SetTimeout, (void *, int64_t))                                     \
    F(int, natsOptions_SetAllowReconnect, (void *, bool))                                 \
    F(int, natsOptions_SetSendAsap, (void *, bool))                                       \
    F(int, natsOptions_SetWriteDeadline, (void *, int64_t))                               \
    F(int, natsOptions_SetUserInfo, (void *, const char *, const char *))                 \
    F(int, natsOptions_SetToken, (void *, const char *))                                  \
    F(int, natsOptions_SetUserCredentialsFromFiles, (void *, const char *, const char *)) \
    F(int, natsOptions_SetSecure, (void *, bool))                                         \
    F(int, natsOptions_SetExpectedHostname, (void *, const char *))                       \
    F(int, natsOptions_LoadCATrustedCertificates, (void *, const char *))                 \
    F(int, natsOptions_LoadCertificatesChain, (void *, const char *, const char *))       \
    F(int, natsConnection_Connect, (void **, void *))                                     \
    F(void, natsConnection_Destroy, (void *))                                             \
    F(int, natsConnection_RequestMsg, (void **, void *, void *, int64_t))                 \
    F(int, natsMsg_Create, (void **, const char *, const char *, const void *, int))      \
    F(void, natsMsg_Destroy, (void *))                                                    \
    F(int, natsMsgHeader_Set, (void *, const char *, const char *))                       \
    F(const char *, natsMsg_GetData, (const void *))                                      \
    F(int, natsMsg_GetDataLength, (const void *))                                         \
    F(const char *, natsStatus_GetText, (int))

enum { STATUS_MAX_PAYLOAD = 21, STATUS_NO_RESPONDERS = 34 }; // of natsStatus
enum { JETSTREAM_TOO_LARGE = 10054 };

typedef struct to_nats {
    struct {
        NATS(SK_LOADER_FIELD)
    } library;
    void *connection;
} to_nats;

static bool open_nats(sk_receiver *receiver)
{
    static const sk_loadable library = {"libnats.so libnats.so.3.12 libnats.so.3.11 libnats.so.3.10 libnats.so.3.9 "
                                        "libnats.so.3.8 libnats.so.3.7 libnats.so.3.6 libnats.so.3.5 libnats.so.3.4",
                                        "libnats-dev", NATS(SK_LOADER_NAME)};
    to_nats *to = receiver->state;
    if (!receiver->path[0] || strpbrk(receiver->path, " \t\r\n*>")) {
        sk_receiver_fail(receiver, "--to needs a subject without wildcards, as in nats://host/site.7");
        return false;
    }
    return sk_load_library(&library, &to->library, sizeof to->library, &receiver->why) &&
           sk_receiver_load_packer(receiver);
}

static void disconnect_nats(sk_receiver *receiver)
{
    to_nats *to = receiver->state;
    if (to->connection) to->library.natsConnection_Destroy(to->connection);
    to->connection = NULL;
}

static int set_security(const sk_receiver *receiver, void *options)
{
    const to_nats *to = receiver->state;
    int status = 0;
    if (receiver->user) status = to->library.natsOptions_SetUserInfo(options, receiver->user, receiver->password);
    if (!status && receiver->token) status = to->library.natsOptions_SetToken(options, receiver->token);
    if (!status && receiver->creds)
        status = to->library.natsOptions_SetUserCredentialsFromFiles(options, receiver->creds, NULL);
    if (status || !receiver->tls) return status;
    status = to->library.natsOptions_SetSecure(options, true);
    if (!status) status = to->library.natsOptions_SetExpectedHostname(options, receiver->endpoint.host);
    if (!status && receiver->cacert)
        status = to->library.natsOptions_LoadCATrustedCertificates(options, receiver->cacert);
    if (!status && receiver->cert)
        status = to->library.natsOptions_LoadCertificatesChain(options, receiver->cert, receiver->key);
    return status;
}

static int connect_nats(sk_receiver *receiver)
{
    to_nats *to = receiver->state;
    char url[sizeof receiver->address + 8];
    void *options = NULL;
    snprintf(url, sizeof url, "nats://%s", receiver->address);
    int status = to->library.natsOptions_Create(&options);
    if (!status) status = to->library.natsOptions_SetURL(options, url);
    if (!status) status = to->library.natsOptions_SetTimeout(options, sk_receiver_timeout_ms(receiver));
    if (!status) status = to->library.natsOptions_SetWriteDeadline(options, sk_receiver_timeout_ms(receiver));
    if (!status) status = to->library.natsOptions_SetAllowReconnect(options, false);
    if (!status) status = to->library.natsOptions_SetSendAsap(options, true);
    if (!status) status = set_security(receiver, options);
    if (!status) status = to->library.natsConnection_Connect(&to->connection, options);
    to->library.natsOptions_Destroy(options);
    return status;
}

// {"stream": "name", "seq": 7} or {"error": {"err_code": 10054, "description": "..."}}
static enum sk_delivery judge(sk_receiver *receiver, const char *bytes, size_t size)
{
    json_t *answer = json_loadb(bytes, size, 0, NULL), *error = json_object_get(answer, "error");
    const char *text = json_string_value(json_object_get(error, "description"));
    enum sk_delivery delivery = SK_DELIVERY_CONFIRMED;
    if (error || !json_object_get(answer, "stream") || json_integer_value(json_object_get(answer, "seq")) <= 0)
        delivery = sk_receiver_fail(receiver, "JetStream: %s", text ? text : "the answer is no acknowledgement");
    if (json_integer_value(json_object_get(error, "err_code")) == JETSTREAM_TOO_LARGE) delivery = SK_DELIVERY_REFUSED;
    json_decref(answer);
    return delivery;
}

static enum sk_delivery publish(sk_receiver *receiver, const sk_uplink_message *message)
{
    to_nats *to = receiver->state;
    void *request = NULL, *answer = NULL;
    int status = to->connection ? 0 : connect_nats(receiver);
    if (!status)
        status = to->library.natsMsg_Create(&request, receiver->path, NULL, message->payload.data,
                                            (int)message->payload.size);
    if (!status) status = to->library.natsMsgHeader_Set(request, "Nats-Msg-Id", message->id);
    if (!status)
        status =
            to->library.natsConnection_RequestMsg(&answer, to->connection, request, sk_receiver_timeout_ms(receiver));
    enum sk_delivery delivery;
    if (status == STATUS_NO_RESPONDERS)
        delivery = sk_receiver_fail(receiver, "no stream of JetStream has the subject %s", receiver->path);
    else if (status) delivery = sk_receiver_fail(receiver, "%s", to->library.natsStatus_GetText(status));
    else
        delivery =
            judge(receiver, to->library.natsMsg_GetData(answer), (size_t)to->library.natsMsg_GetDataLength(answer));
    to->library.natsMsg_Destroy(request);
    to->library.natsMsg_Destroy(answer);
    return status == STATUS_MAX_PAYLOAD ? SK_DELIVERY_REFUSED : delivery;
}

static enum sk_delivery send_nats(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    for (size_t at = 0; at < count;) {
        if (records[at].refusal) {
            at++;
            continue;
        }
        sk_uplink_message message = sk_receiver_message(receiver, records + at, count - at);
        enum sk_delivery delivery = publish(receiver, &message);
        if (delivery == SK_DELIVERY_REFUSED) delivery = sk_receiver_refuse(receiver, records + at, message.count);
        if (delivery != SK_DELIVERY_CONFIRMED) return delivery;
        at += message.count;
    }
    return SK_DELIVERY_CONFIRMED;
}

const sk_receiver_kind sk_to_nats = {
    .scheme = "nats",
    .port = 4222,
    .tls_port = 4222,
    .compressions = " none gzip zstd ",
    .secrets = " user password token creds cacert cert key ",
    .state_size = sizeof(to_nats),
    .open = open_nats,
    .send = send_nats,
    .disconnect = disconnect_nats,
};
