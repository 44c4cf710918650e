#include "connectors/uplink/sender.h"

#include <signal.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/numbers.h"
#include "connectors/uplink/delivery.h"
#include "connectors/uplink/ingest.h"
#include "connectors/uplink/pace.h"
#include "kit/errors.h"

enum { COUNT_MAX = 2000 };
static const sk_ns pause_min = 100 * SK_MS, pause_max = 30 * SK_S, poll_pause = 500 * SK_MS;
static const sk_ns held_pause = 200 * SK_MS; // between batches, while some are held
static const sk_ns block_time = 10 * SK_S, absences_period = 60 * SK_S;

// One of the two sides. Its troubles are told when they begin and change, and when they end.
typedef struct uplink_side {
    const char *name;
    sk_ns pause; // before the next attempt
    char logged[160];
} uplink_side;

typedef struct uplink_sender {
    const char *name;
    sk_connector *connector;
    bool drains, polls;
    bool asks_meaning;
    bool node_is_old; // it has refused to tell the meaning of the next batch
    bool has_met_old, has_sent_meaning;
    bool has_answer; // from the receiver. Until then, a connector does not say that it works
    size_t count;    // to ask for: after a batch that went only in part, that part, so that it can be acknowledged
    sk_server *node;
    sk_receiver *receiver;
    sk_delivery_state delivery;
    sk_uplink_batch batch, earlier;
    sk_ack_pace pace;
    sk_held_records held;                // confirmed, and not yet acknowledged (pace.h)
    sk_ns read_at;                       // of the last batch
    sk_ns absences_at;                   // when they are next asked for
    uint64_t absences_hash, unread_hash; // of the last answer
    uplink_side here, there;
    int code; // not 0: give up
} uplink_sender;

// ---- Troubles ----

// The first failure may be that of a connection that has gone stale, so it is tried again at once, and not told.
static void back_off(const uplink_sender *sender, uplink_side *side, sk_ns most, bool unreached, const char *why)
{
    const char *who = side == &sender->here ? "the node: " : "";
    if (side->pause && unreached) sk_connector_cannot_reach(sender->connector, "%s%s", who, why);
    else if (side->pause) sk_connector_fails(sender->connector, "%s%s", who, why);
    if (side->pause && strncmp(side->logged, why, sizeof side->logged - 1) != 0) {
        snprintf(side->logged, sizeof side->logged, "%s", why);
        if (!sender->connector)
            fprintf(stderr, "skein uplink: %s: %s: %s; still trying\n", sender->name, side->name, why);
    }
    sk_ns jitter = sk_client_now() % (side->pause / 2 + 1); // sites that lost one link do not return together
    sk_client_sleep(side->pause / 2 + jitter);
    side->pause = !side->pause ? pause_min : 2 * side->pause < most ? 2 * side->pause : most;
}

static void note_success(uplink_sender *sender, uplink_side *side)
{
    if (side->logged[0] && !sender->connector)
        fprintf(stderr, "skein uplink: %s: %s works again\n", sender->name, side->name);
    side->logged[0] = 0;
    side->pause = 0;
    sender->has_answer |= side == &sender->there;
    if (sender->has_answer && !sender->here.logged[0] && !sender->there.logged[0])
        sk_connector_works(sender->connector, "sending");
}

static void give_up(uplink_sender *sender, int code, const char *why)
{
    if (sender->connector) sk_connector_fails(sender->connector, "%s", why);
    else fprintf(stderr, "skein uplink: %s\n", why);
    sender->code = code;
}

static void log_refusals(const uplink_sender *sender)
{
    const sk_uplink_record *first = NULL;
    size_t count = 0;
    for (size_t i = 0; i < sender->batch.count; i++) {
        if (sender->batch.records[i].refusal && !count++) first = &sender->batch.records[i];
    }
    if (first && sender->connector)
        sk_connector_log(sender->connector, "%zu rejected; %s: %s", count, first->id, first->refusal);
    else if (first)
        fprintf(stderr, "skein uplink: %s: %zu rejected; %s: %s\n", sender->name, count, first->id, first->refusal);
}

// ---- The node ----

static bool holds(const uplink_sender *sender)
{
    return sender->held.cursor.size;
}

// A node of release 0.5.0 has no WITH DESCRIPTIONS. A receiver that has got words would take bare numbers for its own
// words, so then the records wait for another node, or for the upgrade of this one.
static void meet_old_node(uplink_sender *sender)
{
    sender->node_is_old = !sender->has_sent_meaning;
    if (sender->has_sent_meaning) {
        back_off(sender, &sender->here, SK_S, false, "its release cannot tell what the numbers mean: upgrade it");
        sk_server_open(sender->node);
    } else if (!sender->has_met_old) {
        fprintf(stderr, "skein uplink: %s: until the node is upgraded, no units are sent, and words go as numbers\n",
                sender->name);
    }
    sender->has_met_old = true;
}

// NULL after a pause: try again, unless `code` is set.
static const sk_resp_value *ask(uplink_sender *sender, size_t argc, const sk_slice *argv)
{
    int code = sk_server_call(sender->node, argc, argv);
    if (!code) {
        note_success(sender, &sender->here);
        return sender->node->reply;
    }
    if (code == SK_EXIT_UNAVAILABLE) sender->polls = sender->node_is_old = false;
    // A node without a copy of the space refuses to block. Any other refusal comes again.
    bool blocked =
        !sender->polls && sk_slice_equal_nocase(argv[1], "next") && sk_slice_equal_nocase(argv[argc - 2], "block");
    bool refused = code == SK_EXIT_FAILED && sk_server_failed_with(sender->node, SK_ERROR_GENERAL);
    bool is_unknown = refused && sk_server_failed_with(sender->node, SK_ERROR_SYNTAX);
    // A node of release 0.5.0 has no AFTER, so new records wait until the held ones are acknowledged.
    if (is_unknown && holds(sender)) sk_client_sleep(sk_ack_pace_wait(&sender->pace, sk_client_now()));
    else if (is_unknown && sender->asks_meaning && !sender->node_is_old) meet_old_node(sender);
    else if (refused && blocked) sender->polls = true;
    else if (refused || code == SK_EXIT_NO_PERMISSION) give_up(sender, code, sender->node->problem);
    else back_off(sender, &sender->here, SK_S, false, sender->node->problem);
    return NULL;
}

static const sk_resp_value *ask_with_retries(uplink_sender *sender, size_t argc, const sk_slice *argv)
{
    const sk_resp_value *reply = NULL;
    while (!reply && !sender->code) reply = ask(sender, argc, argv);
    return reply;
}

static void fit_kind(uplink_sender *sender, bool series)
{
    sender->asks_meaning &= series;
    if (series || !sender->receiver->kind->series_only) return;
    char why[256];
    snprintf(why, sizeof why, "%s:// takes series, and %s is an uplink of a stream", sender->receiver->kind->scheme,
             sender->name);
    give_up(sender, SK_EXIT_USAGE, why);
}

// When a period has been sent again, the receiver hears that at once, and gets the absences again too.
// It also hears at once that a guess of the site's time has begun or ended.
static void note_progress(uplink_sender *sender, const sk_resp_value *info)
{
    sk_receiver *receiver = sender->receiver;
    if (sk_resp_field(info, "complete")->type != SK_RESP_INTEGER) return;
    sk_uplink_progress now = {.name = sk_slice_text(sender->name),
                              .epoch = (uint64_t)sk_resp_field(info, "epoch")->integer,
                              .complete_ms = (uint64_t)sk_resp_field(info, "complete")->integer,
                              .resend_ms = (uint64_t)sk_resp_field(info, "last-resend")->integer,
                              .resent_from = (uint64_t)sk_resp_field(info, "resent-from")->integer,
                              .resent_to = (uint64_t)sk_resp_field(info, "resent-to")->integer};
    const sk_resp_value *late = sk_resp_field(info, "late");
    for (size_t i = 0; i + 1 < late->count && now.late.count < SK_LATE_BATCHES_MAX; i += 2) {
        now.late.list[now.late.count++] =
            (struct sk_late_batch){(uint64_t)late->items[i].integer, (uint64_t)late->items[i + 1].integer};
    }
    if (now.resent_to && (now.resend_ms != receiver->progress.resend_ms || !receiver->progress.resent_to))
        receiver->claim_at = sender->absences_at = sender->absences_hash = sender->unread_hash = 0;
    const sk_deleted_periods *told = &receiver->progress.guessed;
    (void)sk_deleted_periods_read(sk_resp_field(info, "guessed")->text, &now.guessed);
    if (now.guessed.count != told->count || memcmp(now.guessed.list, told->list, told->count * sizeof *told->list) != 0)
        receiver->claim_at = 0;
    receiver->progress = now;
}

// Ends the last reply.
static void look_at_uplink(uplink_sender *sender)
{
    const sk_slice argv[] = {sk_slice_text("UPLINK"), sk_slice_text("INFO"), sk_slice_text(sender->name)};
    const sk_resp_value *info = ask_with_retries(sender, 3, argv);
    if (!info) return;
    fit_kind(sender, sk_slice_equal_nocase(sk_resp_field(info, "type")->text, "series"));
    note_progress(sender, info);
    sk_connector_waiting(sender->connector,
                         sk_minus((uint64_t)sk_resp_field(info, "depth")->integer, sender->held.count));
}

static bool ask_for_absences(uplink_sender *sender, sk_buffer *out, sk_buffer *unread)
{
    const sk_receiver *receiver = sender->receiver;
    sk_server *node = sender->node;
    sk_buffer after = {0};
    do {
        const sk_slice argv[] = {sk_slice_text("UPLINK"), sk_slice_text("NEXT"), sk_slice_text(sender->name),
                                 sk_slice_text("ABSENCES"), sk_buffer_slice(&after)};
        if (sk_server_call(node, 5, argv)) break;
        sk_ingest_append_absences(out, sk_resp_item(node->reply, 0), receiver->site, receiver->user);
        size_t prefix_size = sk_minus(strlen(sender->name), sk_resp_item(node->reply, 3)->text.size);
        sk_ingest_append_unread(unread, sk_resp_item(node->reply, 2), sk_slice_make(sender->name, prefix_size));
        sk_buffer_set(&after, sk_resp_item(node->reply, 1)->text);
    } while (after.size);
    sk_buffer_deinit(&after);
    return !node->code;
}

// Ends the last reply. A node that cannot tell now is asked again before the next batch.
static void look_for_absences(uplink_sender *sender)
{
    sk_receiver *receiver = sender->receiver;
    if (!receiver->site_token || !sender->asks_meaning || sk_client_now() < sender->absences_at) return;
    sk_buffer all = {0}, unread = {0};
    if (ask_for_absences(sender, &all, &unread)) {
        uint64_t hash = sk_hash64(0, all.data, all.size);
        if (all.size && hash != sender->absences_hash) {
            sk_buffer_set(&receiver->absences, sk_buffer_slice(&all));
            receiver->claim_at = 0;
        }
        sender->absences_hash = hash;
        hash = sk_hash64(0, unread.data, unread.size);
        if (hash != sender->unread_hash) { // even an empty list, since a null that has ended must not be tried again
            sk_buffer_set(&receiver->unread, sk_buffer_slice(&unread));
            if (unread.size) receiver->claim_at = 0;
        }
        sender->unread_hash = hash;
        sender->absences_at = sk_client_now() + absences_period;
    }
    sk_buffer_deinit(&all);
    sk_buffer_deinit(&unread);
}

// ---- Batches ----

static size_t count_confirmed(const sk_uplink_batch *batch)
{
    size_t count = 0;
    for (size_t i = 0; i < batch->count; i++) count += batch->records[i].confirmed;
    return count;
}

// Its cursor is also for what is held.
static void acknowledge(uplink_sender *sender)
{
    log_refusals(sender);
    size_t argc;
    const sk_slice *argv = sk_uplink_batch_ack(&sender->batch, sender->name, &argc);
    sk_buffer_deinit(&sender->held.cursor);
    sender->held = (sk_held_records){0};
    ask_with_retries(sender, argc, argv); // 0: it was taken already, or another sender was faster
    sender->batch.count = 0;
}

static void acknowledge_held(uplink_sender *sender)
{
    sk_buffer cursor = sender->held.cursor;
    const sk_slice argv[] = {sk_slice_text("UPLINK"), sk_slice_text("ACK"), sk_slice_text(sender->name),
                             sk_buffer_slice(&cursor)};
    sender->held = (sk_held_records){0};
    ask_with_retries(sender, 4, argv);
    sk_buffer_deinit(&cursor);
}

// For a settled batch. One that was asked for in part has more behind it.
static void acknowledge_or_hold(uplink_sender *sender)
{
    if (sender->batch.count == COUNT_MAX) sender->pace = (sk_ack_pace){0}; // the end of a backlog is no trickle
    sk_held_records_add(&sender->held, &sender->batch);
    bool may_wait = !sender->drains && sender->count == COUNT_MAX && !sk_ack_is_worth_a_sync(&sender->held);
    if (may_wait && sk_ack_pace_wait(&sender->pace, sk_client_now())) return;
    if (may_wait) sk_ack_pace_spend(&sender->pace, sk_client_now());
    acknowledge(sender);
}

// Lets records gather, so that a trickle does not cost the receiver a request for each.
static void hold(uplink_sender *sender)
{
    sk_client_sleep(sk_minus(sender->read_at + held_pause, sk_client_now()));
    if (sk_ack_pace_wait(&sender->pace, sk_client_now())) return;
    sk_ack_pace_spend(&sender->pace, sk_client_now());
    acknowledge_held(sender);
    sender->batch.count = 0;
}

static void swap_batches(uplink_sender *sender)
{
    sk_uplink_batch last = sender->batch;
    sender->batch = sender->earlier;
    sender->earlier = last;
}

static void send_batch(uplink_sender *sender)
{
    sk_uplink_batch *batch = &sender->batch;
    size_t before = count_confirmed(batch);
    enum sk_delivery delivery = sk_delivery_send(&sender->delivery, sender->receiver, batch);
    size_t settled = sk_uplink_batch_settled(batch);
    if (count_confirmed(batch) > before) {
        sk_connector_succeeded(sender->connector, 0);
        note_success(sender, &sender->there);
    }
    bool is_whole = settled == batch->count;
    if (is_whole) acknowledge_or_hold(sender);
    else if (holds(sender)) acknowledge_held(sender); // so the rest is read again from the start of the queue
    sender->count = settled && !is_whole ? settled : COUNT_MAX;
    if (sender->connector) look_at_uplink(sender);
    if (!sk_delivery_failed(delivery)) return;
    sk_ns most = sender->delivery.narrows && sender->there.pause ? sender->there.pause : pause_max;
    back_off(sender, &sender->there, most, delivery == SK_DELIVERY_UNREACHED, sk_receiver_why(sender->receiver));
}

static bool is_untried(const uplink_sender *sender)
{
    return sender->connector && !sender->has_answer && !sender->there.logged[0];
}

// With nothing to send, only a probe can show how the receiver is. It may not like probes, and still take records.
static void probe_receiver(uplink_sender *sender)
{
    sk_receiver *receiver = sender->receiver;
    enum sk_delivery delivery = receiver->kind->probe(receiver);
    receiver->kind->disconnect(receiver);
    if (delivery == SK_DELIVERY_CONFIRMED || (delivery < SK_DELIVERY_NOT_NOW && is_untried(sender)))
        note_success(sender, &sender->there);
    else if (sender->connector)
        back_off(sender, &sender->there, SK_S, delivery == SK_DELIVERY_UNREACHED, sk_receiver_why(receiver));
}

static void rest(uplink_sender *sender)
{
    sk_receiver *receiver = sender->receiver;
    sender->batch.count = 0;
    sender->count = COUNT_MAX;
    receiver->batch = NULL;
    sk_connector_waiting(sender->connector, 0);
    if (receiver->site_token) look_at_uplink(sender);
    if (is_untried(sender) || (sender->there.logged[0] && !sender->drains)) probe_receiver(sender);
    if (receiver->kind->idle) receiver->kind->idle(receiver);
    if (sender->polls) sk_client_sleep(sender->there.logged[0] ? 10 * poll_pause : poll_pause);
}

static const sk_resp_value *ask_next(uplink_sender *sender)
{
    char count[24], block_ms[24];
    sk_ns block = holds(sender) ? sk_ack_pace_wait(&sender->pace, sk_client_now()) + SK_MS : block_time;
    snprintf(block_ms, sizeof block_ms, "%u", (unsigned)(block / SK_MS));
    snprintf(count, sizeof count, "%zu", sender->count);
    sk_slice argv[11] = {sk_slice_text("UPLINK"), sk_slice_text("NEXT"), sk_slice_text(sender->name),
                         sk_slice_text("COUNT"), sk_slice_text(count)};
    size_t argc = 5;
    if (sender->asks_meaning && !sender->node_is_old) {
        argv[argc++] = sk_slice_text("WITH");
        argv[argc++] = sk_slice_text("DESCRIPTIONS");
    }
    if (holds(sender)) {
        argv[argc++] = sk_slice_text("AFTER");
        argv[argc++] = sk_buffer_slice(&sender->held.cursor);
    }
    if (!sender->drains && !sender->polls && !is_untried(sender)) {
        argv[argc++] = sk_slice_text("BLOCK");
        argv[argc++] = sk_slice_text(block_ms);
    }
    const sk_resp_value *reply = ask(sender, argc, argv);
    sender->read_at = sk_client_now();
    if (!reply) return NULL;
    sender->has_sent_meaning |= sender->asks_meaning && !sender->node_is_old && reply->type != SK_RESP_NULL;
    sender->node_is_old = false;
    return reply;
}

// False: it is drained, or `code` is set.
static bool step(uplink_sender *sender)
{
    if (holds(sender)) hold(sender);
    if (sender->code) return false;
    look_for_absences(sender);
    const sk_resp_value *reply = ask_next(sender);
    if (!reply) return !sender->code;
    if (reply->type == SK_RESP_NULL) {
        if (!holds(sender)) rest(sender);
        return !sender->drains;
    }
    swap_batches(sender);
    if (!sk_uplink_batch_read(&sender->batch, sender->name, reply))
        give_up(sender, SK_EXIT_FAILED, "the reply to UPLINK NEXT has an unknown form");
    else fit_kind(sender, sender->batch.series);
    if (sender->code) return false;
    sk_uplink_batch_resume(&sender->batch, &sender->earlier);
    if (holds(sender) && !sender->batch.count) acknowledge_held(sender);
    else send_batch(sender);
    return !sender->code;
}

int sk_sender_run(sk_receiver *receiver, sk_server *node, sk_connector *connector, bool drains)
{
    uplink_sender sender = {.name = receiver->name,
                            .connector = connector,
                            .drains = drains,
                            .asks_meaning =
                                receiver->site || (receiver->kind->takes_meaning && !receiver->numbers_only),
                            .count = COUNT_MAX,
                            .batch.site = receiver->site,
                            .earlier.site = receiver->site,
                            .node = node,
                            .receiver = receiver,
                            .here.name = "the node",
                            .there.name = "the receiver"};
    signal(SIGPIPE, SIG_IGN);
    look_at_uplink(&sender);
    while (!sender.code && step(&sender)) continue;
    receiver->batch = NULL;
    sk_buffer_deinit(&sender.held.cursor);
    sk_uplink_batch_deinit(&sender.batch);
    sk_uplink_batch_deinit(&sender.earlier);
    return sender.code;
}
