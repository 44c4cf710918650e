// pub, sub: MQTT from a shell script, with any broker that has version 5.
#include <stdio.h>

#include "base/words.h"
#include "kit/login.h"
#include "kit/output.h"
#include "kit/server.h"
#include "client/mqtt.h"
#include "mqtt/topic.h"

enum { PLAIN_PORT = 1883, TLS_PORT = 8883, ANSWER_S = 10, KEEP_ALIVE_S = 30, FILTERS_MAX = 256, SECONDS_MAX = 1 << 30 };
enum { SUB_KEEP_ALIVE_S = 10, RECONNECT_S = 30, RECONNECT_PAUSE_MS = 250 };
enum { PAYLOAD_MAX = SK_MQTT_REMAINING_MAX - 2 * SK_MQTT_STRING_SIZE_MAX, READ_SIZE = 64 * 1024 };

#define FLAGS_BROKER                                                                             \
    {"--addr", NULL, "HOST:PORT",                                                                \
     "the MQTT port (default: the host of $SKEIN_ADDR, and 1883 or with TLS 8883), or several"}, \
        SK_FLAGS_SERVER_REST, {"--qos", "-q", "N", "0, 1 or 2 (default 1)"}

static int exit_code(sk_mqtt_reason reason, int otherwise)
{
    if (reason == SK_MQTT_BAD_LOGIN || reason == SK_MQTT_NOT_AUTHORIZED) return SK_EXIT_NO_PERMISSION;
    bool passes = reason == SK_MQTT_SERVER_UNAVAILABLE || reason == SK_MQTT_SERVER_BUSY;
    return passes ? SK_EXIT_TRY_LATER : otherwise;
}

static int complain(const sk_mqtt_remote *remote, const char *more)
{
    (void)fprintf(stderr, "skein: %s%s\n", remote->problem, more);
    return exit_code(remote->reason, SK_EXIT_UNAVAILABLE);
}

static int refused(sk_slice what, unsigned reason)
{
    const char *text = sk_mqtt_reason_text(reason);
    (void)fprintf(stderr, "skein: %.*s: %s\n", (int)what.size, (const char *)what.data, text ? text : "refused");
    return exit_code((sk_mqtt_reason)reason, SK_EXIT_FAILED);
}

static sk_ns soon(void)
{
    return sk_client_now() + ANSWER_S * SK_S;
}

static sk_endpoint broker_at(const sk_arguments *arguments, size_t index)
{
    sk_endpoint broker = arguments->nodes[index];
    if (!(arguments->ports_given >> index & 1))
        (void)snprintf(broker.port, sizeof broker.port, "%d", broker.credentials.tls ? TLS_PORT : PLAIN_PORT);
    return broker;
}

// At the first address that accepts. `remote` has the problem, and needs deinit in any case.
static bool try_brokers(sk_mqtt_remote *remote, const sk_arguments *arguments, sk_mqtt_connect connect)
{
    for (size_t i = 0;; i++) {
        sk_endpoint broker = broker_at(arguments, i);
        bool is_last = i + 1 == arguments->node_count;
        if (!sk_mqtt_remote_open(remote, &broker, connect, is_last ? soon() : sk_client_now() + SK_SERVER_GREETING))
            return true;
        if (is_last || exit_code(remote->reason, 0) == SK_EXIT_NO_PERMISSION) return false;
        sk_mqtt_remote_deinit(remote);
    }
}

// 0 or an exit code.
static int open_broker(sk_mqtt_remote *remote, const sk_arguments *arguments, sk_mqtt_connect connect)
{
    return try_brokers(remote, arguments, connect) ? 0 : complain(remote, "");
}

// ---- pub ----

static int publish(sk_mqtt_remote *remote, const sk_mqtt_publish *message)
{
    static const char doubt[] = "; the message may or may not have been published";
    sk_mqtt_put_publish(&remote->out, SK_MQTT_5, message);
    for (bool done = message->qos == 0; !done;) {
        sk_mqtt_packet packet;
        if (sk_mqtt_remote_wait(remote, soon(), &packet)) return complain(remote, doubt);
        if (sk_mqtt_failed(packet.reason)) return refused(message->topic, packet.reason);
        if (packet.type == SK_MQTT_PUBREC) sk_mqtt_put_ack(&remote->out, SK_MQTT_5, SK_MQTT_PUBREL, packet.id, 0);
        done = packet.type == SK_MQTT_PUBACK || packet.type == SK_MQTT_PUBCOMP;
    }
    return sk_mqtt_remote_leave(remote, soon()) || message->qos > 0 ? SK_EXIT_OK : complain(remote, doubt);
}

// The site's MQTT port may show another CA's certificate, as after an import from Mosquitto. The saved login does not
// count there, but it does at the client port for which it was saved.
static int publish_by_command(const sk_arguments *arguments, const sk_mqtt_publish *message)
{
    char qos[] = {(char)('0' + message->qos), 0}, expiry[16];
    (void)snprintf(expiry, sizeof expiry, "%u", message->expiry_s);
    sk_slice argv[9] = {sk_slice_text("MQTT"), sk_slice_text("PUBLISH"), message->topic,
                        message->payload,      sk_slice_text("QOS"),     sk_slice_text(qos)};
    size_t argc = 6;
    if (message->retain) argv[argc++] = sk_slice_text("RETAIN");
    if (message->expires) {
        argv[argc++] = sk_slice_text("EX");
        argv[argc++] = sk_slice_text(expiry);
    }
    sk_server node;
    sk_server_init_cluster(&node, arguments, ANSWER_S * SK_S);
    (void)sk_server_call(&node, argc, argv);
    return sk_server_finish(&node);
}

static bool read_input(sk_buffer *out)
{
    while (!feof(stdin) && !ferror(stdin) && out->size <= PAYLOAD_MAX)
        out->size += fread(sk_buffer_reserve(out, READ_SIZE), 1, READ_SIZE, stdin);
    return !ferror(stdin) && out->size <= PAYLOAD_MAX;
}

static int run_pub(const sk_arguments *arguments)
{
    unsigned long qos = 1, expiry_s = 0;
    if (arguments->count < 1 || arguments->count > 2)
        return sk_cli_usage(arguments->verb, "a topic and a message are wanted");
    sk_slice topic = sk_slice_text(arguments->list[0]);
    if (!sk_mqtt_topic_valid(topic)) return sk_cli_usage(arguments->verb, "a topic is text without + and #");
    int code = sk_cli_number_flag(arguments, "--qos", 0, 2, &qos);
    if (!code) code = sk_cli_number_flag(arguments, "--expiry", 0, SECONDS_MAX, &expiry_s);
    if (code) return code;
    sk_buffer payload = {0};
    if (arguments->count == 2) sk_buffer_append_text(&payload, arguments->list[1]);
    else if (!read_input(&payload)) code = sk_cli_usage(arguments->verb, "the input cannot be read, or is too long");
    sk_mqtt_publish message = {.topic = topic,
                               .payload = sk_buffer_slice(&payload),
                               .id = 1,
                               .qos = (uint8_t)qos,
                               .retain = sk_cli_value(arguments, "--retain") != NULL,
                               .expires = expiry_s > 0,
                               .expiry_s = (uint32_t)expiry_s};
    if (!code) {
        sk_mqtt_remote remote;
        sk_mqtt_connect connect = {.version = SK_MQTT_5, .clean_start = true, .keep_alive_s = KEEP_ALIVE_S};
        if (try_brokers(&remote, arguments, connect)) code = publish(&remote, &message);
        else if (sk_mqtt_remote_tls_failed(&remote) && sk_login_saved(arguments, "SKEIN_ADDR"))
            code = publish_by_command(arguments, &message);
        else code = complain(&remote, "");
        sk_mqtt_remote_deinit(&remote);
    }
    sk_buffer_deinit(&payload);
    return code;
}

// ---- sub ----

typedef struct listening {
    sk_mqtt_remote remote;
    sk_mqtt_subscription filters[FILTERS_MAX];
    size_t filter_count;
    unsigned long wanted, heard; // messages; wanted 0: no limit
    bool raw, is_subscribed;
    const sk_arguments *arguments;
    sk_mqtt_connect connect;
    uint8_t unreleased[(UINT16_MAX + 1) / 8]; // packet ids of QoS 2
    sk_buffer line;
} listening;

// One line each, whatever the payload holds: a device must not be able to forge a line, or to drive the terminal.
static void print(listening *job, const sk_mqtt_publish *message)
{
    sk_buffer *line = &job->line;
    job->heard++;
    if (sk_output_wants_json(job->arguments)) {
        sk_output_json_line("{s:o, s:o, s:i, s:b}", "topic", sk_output_bytes(message->topic), "payload",
                            sk_output_bytes(message->payload), "qos", message->qos, "retained", message->retain);
        return;
    }
    sk_buffer_clear(line);
    if (!job->raw) sk_buffer_printf(line, "%.*s ", (int)message->topic.size, (const char *)message->topic.data);
    if (job->raw || sk_mqtt_string_valid(message->payload)) sk_buffer_append_slice(line, message->payload);
    else sk_text_append_quoted(line, message->payload);
    sk_buffer_append_byte(line, '\n');
    (void)fwrite(line->data, 1, line->size, stdout);
}

static int hear(listening *job, const sk_mqtt_packet *packet)
{
    uint8_t *byte = &job->unreleased[packet->id / 8], bit = (uint8_t)(1 << packet->id % 8);
    sk_buffer *out = &job->remote.out;
    if (packet->type == SK_MQTT_SUBACK) {
        for (size_t i = 0; i < packet->codes.size && i < job->filter_count; i++)
            if (packet->codes.data[i] >= SK_MQTT_UNSPECIFIED_ERROR)
                return refused(job->filters[i].text, packet->codes.data[i]);
        job->is_subscribed = true;
    } else if (packet->type == SK_MQTT_PUBREL) {
        *byte &= (uint8_t)~bit;
        sk_mqtt_put_ack(out, SK_MQTT_5, SK_MQTT_PUBCOMP, packet->id, 0);
    } else if (packet->type == SK_MQTT_PUBLISH) {
        uint8_t qos = packet->publish.qos;
        if (qos < 2 || !(*byte & bit)) print(job, &packet->publish);
        if (qos == 2) *byte |= bit;
        if (qos > 0) sk_mqtt_put_ack(out, SK_MQTT_5, qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC, packet->id, 0);
    }
    return 0;
}

static void subscribe(listening *job)
{
    sk_mqtt_put_subscribe(&job->remote.out, SK_MQTT_5, SK_MQTT_SUBSCRIBE, 1, (sk_slice){0}, job->filters,
                          job->filter_count);
}

// Two programs with one id would throw each other out for ever, and a client that is kicked is meant to go.
static bool is_unwanted(sk_mqtt_reason reason)
{
    return reason == SK_MQTT_SESSION_TAKEN_OVER || reason == SK_MQTT_ADMINISTRATIVE_ACTION ||
           exit_code(reason, 0) == SK_EXIT_NO_PERMISSION;
}

// Tries the addresses in turn. 0 or an exit code.
static int reconnect(listening *job, sk_ns deadline)
{
    sk_mqtt_remote *remote = &job->remote;
    if (is_unwanted(remote->reason)) return complain(remote, "");
    (void)complain(remote, "; connecting again");
    deadline = sk_earlier(deadline, sk_client_now() + RECONNECT_S * SK_S);
    for (size_t attempt = 0;; attempt++) {
        size_t count = job->arguments->node_count;
        sk_endpoint broker = broker_at(job->arguments, attempt % count);
        if (attempt % count == 0) sk_client_sleep(RECONNECT_PAUSE_MS * SK_MS);
        sk_mqtt_remote_deinit(remote);
        sk_ns patience = attempt < count ? SK_SERVER_GREETING : ANSWER_S * SK_S / 2;
        if (!sk_mqtt_remote_open(remote, &broker, job->connect, sk_client_now() + patience)) break;
        if (is_unwanted(remote->reason) || sk_client_now() >= deadline) return complain(remote, "");
    }
    (void)fprintf(stderr, "skein: connected again%s\n",
                  remote->session_present ? "" : "; messages in between were missed, which --id prevents");
    // A session that is present may lack what a cut-off node has granted. Only such a filter gets retained messages again.
    for (size_t i = 0; i < job->filter_count; i++)
        job->filters[i].retain_handling = remote->session_present && job->is_subscribed;
    if (!remote->session_present) memset(job->unreleased, 0, sizeof job->unreleased);
    subscribe(job);
    return 0;
}

static int listen_until(listening *job, sk_ns deadline)
{
    sk_mqtt_remote *remote = &job->remote;
    subscribe(job);
    for (int error = 0; !error && (!job->wanted || job->heard < job->wanted);) {
        sk_mqtt_packet packet;
        // Acknowledgements leave only while we wait, so never before their messages are written.
        if (!sk_mqtt_remote_has_packet(remote) && fflush(stdout)) return SK_EXIT_FAILED;
        error = sk_mqtt_remote_wait(remote, deadline, &packet);
        bool is_lost = error && error != SK_ETIMEDOUT;
        int code = is_lost ? reconnect(job, deadline) : error ? 0 : hear(job, &packet);
        if (is_lost) error = 0;
        if (code) return code;
    }
    if (fflush(stdout)) return SK_EXIT_FAILED;
    sk_mqtt_remote_leave(remote, soon());
    return job->heard < job->wanted ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int run_sub(const sk_arguments *arguments)
{
    listening job = {.raw = sk_cli_value(arguments, "--raw") != NULL, .arguments = arguments};
    unsigned long qos = 1, seconds = 0;
    const char *id = sk_cli_value(arguments, "--id");
    if (arguments->count < 1 || arguments->count > FILTERS_MAX)
        return sk_cli_usage(arguments->verb, "1 to %d filters are wanted, such as '#'", FILTERS_MAX);
    if (id && (!*id || !sk_mqtt_string_valid(sk_slice_text(id))))
        return sk_cli_usage(arguments->verb, "--id takes text");
    int code = sk_cli_number_flag(arguments, "--qos", 0, 2, &qos);
    if (!code) code = sk_cli_number_flag(arguments, "--count", 0, UINT32_MAX, &job.wanted);
    if (!code) code = sk_cli_number_flag(arguments, "--seconds", 0, SECONDS_MAX, &seconds);
    for (int i = 0; !code && i < arguments->count; i++) {
        sk_mqtt_subscription *one = &job.filters[job.filter_count++];
        *one = (sk_mqtt_subscription){.text = sk_slice_text(arguments->list[i]), .qos = (uint8_t)qos};
        if (!sk_mqtt_subscription_split(one->text, &one->group, &one->filter))
            code = sk_cli_usage(arguments->verb, "in a filter + and # are whole levels, and # is the last");
    }
    if (code) return code;
    sk_mqtt_connect connect = {.version = SK_MQTT_5,
                               .clean_start = !id,
                               .client_id = sk_slice_text(id ? id : ""),
                               .session_expiry_s = id ? SK_MQTT_NEVER : 0,
                               .keep_alive_s = SUB_KEEP_ALIVE_S};
    job.connect = connect;
    code = open_broker(&job.remote, arguments, connect);
    if (!code) code = listen_until(&job, seconds ? sk_client_now() + seconds * SK_S : SK_NEVER);
    sk_mqtt_remote_deinit(&job.remote);
    sk_buffer_deinit(&job.line);
    return code;
}

static const sk_flag pub_flags[] = {
    FLAGS_BROKER,
    {"--retain", "-r", NULL, "later subscribers get it too; an empty message removes the retained one"},
    {"--expiry", NULL, "SECONDS", "after which it is no longer delivered"},
};

const sk_verb sk_verb_pub = {
    .name = "pub",
    .usage = "TOPIC [MESSAGE] [flags]",
    .summary = "publishes an MQTT message",
    .help =
        "Without MESSAGE, all of the standard input is the message. At QoS 1 and 2, exit code 0 means acknowledged.\n",
    .flags = pub_flags,
    .flag_count = sizeof pub_flags / sizeof *pub_flags,
    .run = run_pub,
};

static const sk_flag sub_flags[] = {
    FLAGS_BROKER,
    {"--count", NULL, "N", "end after so many messages"},
    {"--seconds", NULL, "S", "end after this time; with exit code 1 if --count was not reached"},
    {"--id", NULL, "ID", "use a stored session, which collects messages until the next run"},
    {"--raw", NULL, NULL, "print only the payloads, unchanged, each with a newline"},
    {"--json", NULL, NULL, "print one line of JSON for each message"},
};

const sk_verb sk_verb_sub = {
    .name = "sub",
    .usage = "FILTER... [flags]",
    .summary = "prints MQTT messages",
    .help =
        "Prints a line for each message: its topic, a blank and its payload. A payload that is not a line of text is\n"
        "put in quotes, with escapes. When its node dies it connects again, to any of its addresses. With --id it\n"
        "then misses no message of QoS 1 or 2. Exit code 69 if no address has answered for 30 seconds.\n",
    .flags = sub_flags,
    .flag_count = sizeof sub_flags / sizeof *sub_flags,
    .run = run_sub,
};
