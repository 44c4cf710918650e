// skein uplink: runs a sender (sender.h) by hand, and deals with records that the receiver does not take.
#include <stdio.h>

#include "base/calendar.h"
#include "kit/series_session.h"
#include "kit/terminal.h"
#include "connectors/uplink/options.h"
#include "connectors/uplink/sender.h"
#include "resp/number.h"
#include "kit/service_log.h"

static int run_sender(const sk_arguments *arguments, sk_server *node)
{
    const sk_verb *verb = arguments->verb;
    const char *url = sk_cli_value(arguments, "--to"), *timeout = sk_cli_value(arguments, "--timeout");
    unsigned long seconds = SK_SENDER_TIMEOUT_S;
    if (!url) return sk_cli_usage(verb, "say run, the uplink's name, and --to");
    if (timeout && sk_cli_number(timeout, 1, SK_SENDER_TIMEOUT_S_MAX, &seconds))
        return sk_cli_usage(verb, "--timeout is from 1 to 3600 seconds");
    sk_receiver receiver = {.name = arguments->list[1], .timeout = seconds * SK_S};
    receiver.site = sk_cli_value(arguments, "--site");
    receiver.sends_place = receiver.site != NULL;
    if (!sk_cli_value(arguments, "--drain")) sk_service_log_start();
    int code = SK_EXIT_FAILED;
    if (!sk_receiver_parse(&receiver, NULL, url, sk_cli_value(arguments, "--credentials"),
                           sk_cli_value(arguments, "--compression")))
        code = sk_cli_usage(verb, "%s", sk_receiver_why(&receiver));
    else if (!sk_receiver_check(&receiver) || !sk_receiver_load(&receiver))
        fprintf(stderr, "skein uplink: %s\n", sk_receiver_why(&receiver));
    else code = sk_sender_run(&receiver, node, NULL, sk_cli_value(arguments, "--drain"));
    sk_receiver_close(&receiver);
    return code;
}

// ---- Records that the receiver does not take ----

static void list_rejected(sk_server *node, const char *name)
{
    sk_server_send(node, "UPLINK REJECTED %s", sk_slice_text(name));
    const sk_resp_value *list = sk_server_needed_reply(node);
    for (const sk_resp_value *one = list->items; one && one < list->items + list->count; one++) {
        char what[256], why[512];
        const sk_resp_value *key = sk_resp_field(one, "key");
        sk_terminal_copy(what, sizeof what, key->type == SK_RESP_BULK ? key->text : sk_resp_field(one, "id")->text);
        sk_terminal_copy(why, sizeof why, sk_resp_field(one, "why")->text);
        if (key->type != SK_RESP_BULK) printf("%s: %s\n", what, why);
        else
            printf("%s, %lld from %lld to %lld: %s\n", what, (long long)sk_resp_field(one, "count")->integer,
                   (long long)sk_resp_field(one, "from")->integer, (long long)sk_resp_field(one, "to")->integer, why);
    }
}

static void retry_rejected(sk_server *node, const char *name)
{
    sk_server_send(node, "UPLINK RETRY %s", sk_slice_text(name));
    int64_t count = sk_server_needed_reply(node)->integer;
    if (!node->code) printf("%lld records wait again\n", (long long)count);
}

static void forget_rejected(sk_server *node, const char *name)
{
    sk_server_send(node, "UPLINK FORGET %s", sk_slice_text(name));
    int64_t count = sk_server_needed_reply(node)->integer;
    if (!node->code) printf("%lld records are given up\n", (long long)count);
}

static void skip_record(sk_server *node, const char *name)
{
    sk_uplink_batch batch = {0};
    char id[256] = "";
    sk_server_send(node, "UPLINK NEXT %s COUNT 1", sk_slice_text(name));
    const sk_resp_value *reply = sk_server_needed_reply(node);
    if (!node->code && sk_uplink_batch_read(&batch, name, reply) && batch.count == 1) {
        size_t argc;
        batch.records->refusal = "skipped by hand";
        const sk_slice *argv = sk_uplink_batch_ack(&batch, name, &argc);
        sk_terminal_copy(id, sizeof id, argv[5]);
        sk_server_request(node, argc, argv);
        if (!sk_server_needed_reply(node)->integer)
            sk_server_fail(node, SK_EXIT_FAILED, sk_slice_text("the uplink has moved on by itself"));
    }
    if (!node->code && !*id) sk_server_fail(node, SK_EXIT_FAILED, sk_slice_text("no record is waiting"));
    if (!node->code) printf("%s is set aside\n", id);
    sk_uplink_batch_deinit(&batch);
}

// ---- A receiver that has lost samples ----

static bool read_time(const char *text, int64_t *ms)
{
    sk_date date;
    if (!text) return false;
    if (sk_number_parse(sk_slice_text(text), ms)) return *ms >= 0;
    return sk_date_read(sk_slice_text(text), &date) && sk_date_to_ms(&date, ms) && *ms >= 0;
}

static int resend(const sk_arguments *arguments)
{
    int64_t from, to;
    if (!read_time(sk_cli_value(arguments, "--from"), &from) || !read_time(sk_cli_value(arguments, "--to"), &to))
        return sk_cli_usage(arguments->verb, "--from and --to each need a date with a time of day, such as "
                                             "2031-05-17T00:00:00Z, or milliseconds since 1970");
    if (from > to) return sk_cli_usage(arguments->verb, "--from is later than --to");
    char texts[2][SK_TIME_TEXT_MAX];
    sk_server node;
    sk_server_init_cluster(&node, arguments, SK_SENDER_NODE_PATIENCE);
    if (sk_server_open(&node)) return sk_server_finish(&node);
    sk_server_send(&node, "UPLINK RESEND %s %s %s", sk_slice_text(arguments->list[1]),
                   sk_series_number(texts[0], (uint64_t)from), sk_series_number(texts[1], (uint64_t)to));
    const sk_resp_value *reply = sk_server_needed_reply(&node);
    if (node.code) return sk_server_finish(&node);
    printf("%lld samples wait again, ahead of newer ones\n", (long long)sk_resp_field(reply, "samples")->integer);
    int64_t whole_from = sk_resp_field(reply, "whole-from")->integer;
    if (whole_from > from)
        printf("Readings before %s may stay missing, since some are downsampled, expired or older than --maxage.\n",
               sk_date_minute_text((uint64_t)whole_from, (char[SK_MINUTE_TEXT_SIZE]){0}));
    return sk_server_finish(&node);
}

static int run_uplink(const sk_arguments *arguments)
{
    const char *action = arguments->count == 2 ? arguments->list[0] : "";
    if (!strcmp(action, "resend")) return resend(arguments);
    void (*act)(sk_server *node, const char *name) = !strcmp(action, "rejected") ? list_rejected
                                                     : !strcmp(action, "retry")  ? retry_rejected
                                                     : !strcmp(action, "forget") ? forget_rejected
                                                     : !strcmp(action, "skip")   ? skip_record
                                                                                 : NULL;
    if (!act && strcmp(action, "run") != 0)
        return sk_cli_usage(arguments->verb, "say run, rejected, retry, forget, skip or resend, and the uplink's name");
    sk_server node;
    sk_server_init_cluster(&node, arguments, SK_SENDER_NODE_PATIENCE);
    if (act && !sk_server_open(&node)) act(&node, arguments->list[1]);
    if (act) return sk_server_finish(&node);
    int code = run_sender(arguments, &node);
    sk_server_deinit(&node);
    return code;
}

static const sk_flag flags[] = {
    SK_SENDER_FLAGS,
    {"--from", NULL, "TIME",
     "resend: from this date and time, which is in UTC unless it has a zone; --to is then the last"},
    {"--drain", NULL, NULL, "end when nothing is waiting"},
    {"--login", NULL, "FILE",
     "for the node, where a service has no environment: lines such as SKEIN_USER=, SKEIN_PASS="},
    SK_FLAGS_SERVER,
};

const sk_verb sk_verb_uplink = {
    .name = "uplink",
    .usage = "run NAME --to URL [flags] | rejected NAME | retry NAME | forget NAME | skip NAME | resend NAME --from "
             "TIME --to TIME",
    .summary = "lists, retries or gives up the records that an uplink could not deliver",
    .help =
        "`run` sends the records of an uplink (UPLINK CREATE) in order and at least once, and keeps trying while the\n"
        "receiver or the node is away. URL is one of these; for TLS, write mqtt+tls:// and so on:\n"
        "  mqtt://HOST/TOPIC      nats://HOST/SUBJECT     kafka://HOST[,HOST...]/TOPIC\n"
        "  prometheus://HOST      influx://HOST/DATABASE  redis://HOST?prefix=TEXT\n"
        "To have the cluster run it on whichever machine lives, see `skein connector add NAME uplink`.\n"
        "`rejected` lists the records that were set aside. `retry` lets them wait again, and `forget` gives them up;\n"
        "either ends the alert. `skip` sets the oldest waiting record aside.\n"
        "`resend` sends the samples of a period again, for a receiver that was restored from a backup. They overwrite\n"
        "what it has for their times, and newer samples wait behind them.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run_uplink,
};
