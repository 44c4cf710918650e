// skein uplink run: takes batches with UPLINK NEXT, and acknowledges each when the receiver has confirmed it. It keeps
// no state, so it may be killed at any time.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/connect/server.h"
#include "cli/uplink/receiver.h"

enum { COUNT_MAX = 2000, TIMEOUT_S_DEFAULT = 30 };
static const sk_ns pause_min = 100 * SK_MS, pause_max = 30 * SK_S, poll_pause = 500 * SK_MS;
static const sk_ns node_patience = 20 * SK_S;
#define BLOCK_MS "10000"

// One of the two sides. Its troubles are logged when they begin and change, and when they end.
typedef struct uplink_side {
    const char *name;
    sk_ns pause; // before the next attempt
    char logged[160];
} uplink_side;

typedef struct uplink_sender {
    const char *name;
    bool drains, polls;
    size_t count; // to ask for: fewer after a failure, so that a batch gets through a slow link in time
    sk_server node;
    sk_receiver receiver;
    sk_uplink_batch batch;
    uplink_side here, there;
    int code; // not 0: give up
} uplink_sender;

// The first failure may be that of a connection that has gone stale, so it is tried again at once.
static void back_off(const uplink_sender *sender, uplink_side *side, sk_ns most, const char *why)
{
    if (side->pause && strncmp(side->logged, why, sizeof side->logged - 1) != 0) {
        snprintf(side->logged, sizeof side->logged, "%s", why);
        fprintf(stderr, "skein uplink: %s: %s: %s; still trying\n", sender->name, side->name, why);
    }
    sk_client_sleep(side->pause / 2 +
                    sk_client_now() % (side->pause / 2 + 1)); // sites that lost one link do not return together
    side->pause = !side->pause ? pause_min : 2 * side->pause < most ? 2 * side->pause : most;
}

static void note_success(const uplink_sender *sender, uplink_side *side)
{
    if (side->logged[0]) fprintf(stderr, "skein uplink: %s: %s works again\n", sender->name, side->name);
    side->logged[0] = 0;
    side->pause = 0;
}

// NULL after a pause: try again, unless `code` is set.
static const sk_resp_value *ask(uplink_sender *sender, size_t argc, const sk_slice *argv)
{
    int code = sk_server_call(&sender->node, argc, argv);
    if (!code) {
        note_success(sender, &sender->here);
        return sender->node.reply;
    }
    if (code == SK_EXIT_UNAVAILABLE) sender->polls = false;
    // A node without a copy of the space refuses to block. Any other refusal comes again.
    bool blocked = !sender->polls && argc == 7 && sk_slice_equal_nocase(argv[1], "next");
    bool refused = code == SK_EXIT_FAILED && !strncmp(sender->node.problem, "ERR", strlen("ERR"));
    if (refused && blocked) sender->polls = true;
    else if (refused || code == SK_EXIT_NO_PERMISSION) sender->code = sk_server_complain(&sender->node);
    else back_off(sender, &sender->here, SK_S, sender->node.problem);
    return NULL;
}

static const sk_resp_value *insist(uplink_sender *sender, size_t argc, const sk_slice *argv)
{
    const sk_resp_value *reply = NULL;
    while (!reply && !sender->code) reply = ask(sender, argc, argv);
    return reply;
}

static void log_refusals(const uplink_sender *sender)
{
    const sk_uplink_record *first = NULL;
    size_t count = 0;
    for (size_t i = 0; i < sender->batch.count; i++) {
        if (sender->batch.records[i].refusal && !count++) first = &sender->batch.records[i];
    }
    if (first)
        fprintf(stderr, "skein uplink: %s: %zu rejected; %s: %s\n", sender->name, count, first->id, first->refusal);
}

static void fit_kind(uplink_sender *sender, bool series)
{
    if (series || !sender->receiver.kind->series_only) return;
    fprintf(stderr, "skein uplink: %s:// takes series, and %s is an uplink of a stream\n",
            sender->receiver.kind->scheme, sender->name);
    sender->code = SK_EXIT_USAGE;
}

static void send_batch(uplink_sender *sender)
{
    if (!sk_receiver_deliver(&sender->receiver, &sender->batch)) {
        sender->count = sender->there.pause ? (sender->count + 1) / 2 : sender->count;
        back_off(sender, &sender->there, pause_max, sk_receiver_why(&sender->receiver));
        return;
    }
    if (sender->batch.count) note_success(sender, &sender->there);
    sender->count = 2 * sender->count < COUNT_MAX ? 2 * sender->count : COUNT_MAX;
    log_refusals(sender);
    size_t argc;
    const sk_slice *argv = sk_uplink_batch_ack(&sender->batch, sender->name, &argc);
    insist(sender, argc, argv); // 0: it was taken already, or another sender was faster
}

// False: it is drained, or `code` is set.
static bool step(uplink_sender *sender)
{
    char count[24];
    snprintf(count, sizeof count, "%zu", sender->count);
    const sk_slice argv[] = {sk_slice_text("UPLINK"), sk_slice_text("NEXT"), sk_slice_text(sender->name),
                             sk_slice_text("COUNT"),  sk_slice_text(count),  sk_slice_text("BLOCK"),
                             sk_slice_text(BLOCK_MS)};
    const sk_resp_value *reply = ask(sender, sender->drains || sender->polls ? 5 : 7, argv);
    if (!reply) return !sender->code;
    if (reply->type == SK_RESP_NULL) {
        if (sender->receiver.kind->idle) sender->receiver.kind->idle(&sender->receiver);
        if (sender->polls) sk_client_sleep(poll_pause);
        return !sender->drains;
    }
    if (!sk_uplink_batch_read(&sender->batch, sender->name, reply)) {
        fprintf(stderr, "skein uplink: the reply to UPLINK NEXT has an unknown form\n");
        sender->code = SK_EXIT_FAILED;
        return false;
    }
    fit_kind(sender, sender->batch.series);
    if (!sender->code) send_batch(sender);
    return !sender->code;
}

static int serve(uplink_sender *sender)
{
    signal(SIGPIPE, SIG_IGN);
    const sk_resp_value *info =
        insist(sender, 3, (sk_slice[]){sk_slice_text("UPLINK"), sk_slice_text("INFO"), sk_slice_text(sender->name)});
    if (info) fit_kind(sender, sk_slice_equal_nocase(sk_resp_field(info, "type")->text, "series"));
    while (!sender->code && step(sender)) continue;
    sk_server_deinit(&sender->node);
    sk_uplink_batch_deinit(&sender->batch);
    return sender->code;
}

static int run_uplink(const sk_arguments *arguments)
{
    const sk_verb *verb = arguments->verb;
    const char *url = sk_cli_value(arguments, "--to"), *timeout = sk_cli_value(arguments, "--timeout");
    unsigned long seconds = TIMEOUT_S_DEFAULT;
    if (arguments->count != 2 || strcmp(arguments->list[0], "run") != 0 || !url)
        return sk_cli_usage(verb, "say run, the uplink's name, and --to");
    if (timeout && sk_cli_number(timeout, 1, 3600, &seconds))
        return sk_cli_usage(verb, "--timeout is from 1 to 3600 seconds");
    uplink_sender sender = {.name = arguments->list[1],
                            .drains = sk_cli_value(arguments, "--drain"),
                            .count = COUNT_MAX,
                            .receiver.timeout = seconds * SK_S,
                            .here.name = "the node",
                            .there.name = "the receiver"};
    sk_receiver *receiver = &sender.receiver;
    sk_server_init_cluster(&sender.node, arguments, node_patience);
    int code = 0;
    if (!sk_receiver_parse(receiver, url, sk_cli_value(arguments, "--credentials"),
                           sk_cli_value(arguments, "--compression")))
        code = sk_cli_usage(verb, "%s", sk_receiver_why(receiver));
    if (!code && !sk_receiver_open(receiver)) {
        fprintf(stderr, "skein uplink: %s\n", sk_receiver_why(receiver));
        code = SK_EXIT_FAILED;
    }
    if (!code) code = serve(&sender);
    sk_receiver_close(receiver);
    return code;
}

static const sk_flag flags[] = {
    {"--to", NULL, "URL", "the receiver"},
    {"--credentials", NULL, "FILE", "for the receiver: lines such as user=, password=, token=, cacert=, cert=, key="},
    {"--compression", NULL, "NAME", "gzip or zstd; for Kafka also lz4 or snappy"},
    {"--timeout", NULL, "SECONDS", "after which a silent receiver is dialled again (default 30)"},
    {"--drain", NULL, NULL, "end when nothing is waiting"},
    SK_FLAGS_SERVER,
};

const sk_verb sk_verb_uplink = {
    .name = "uplink",
    .usage = "run NAME --to URL [flags]",
    .summary = "sends a stream or series to another system",
    .help = "Sends the records of an uplink (UPLINK CREATE) in order and at least once, and keeps trying while the\n"
            "receiver or the node is away. URL is one of these; for TLS, write mqtt+tls:// and so on:\n"
            "  mqtt://HOST/TOPIC      nats://HOST/SUBJECT     kafka://HOST/TOPIC\n"
            "  prometheus://HOST      influx://HOST/DATABASE  redis://HOST?prefix=TEXT\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run_uplink,
};
