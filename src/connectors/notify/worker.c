#include "connectors/notify/worker.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "connectors/notify/send.h"
#include "kit/claimant.h"

static const sk_ns node_patience = 15 * SK_S, node_pause = 200 * SK_MS, election_max = 2 * SK_S;
static const sk_ns overdue_after = 300 * SK_S, probe_period = SK_S * 24 * 60 * 60;

void sk_notify_worker_init(sk_notify_worker *worker, sk_notify_receiver *receiver, const sk_notify_names *names)
{
    *worker = (sk_notify_worker){.receiver = receiver, .connector = receiver->connector, .names = names};
    sk_server_init_node(&worker->node, NULL, &worker->connector->node, node_patience);
}

void sk_notify_worker_begin_round(sk_notify_worker *worker)
{
    sk_connector_expect(worker->connector, overdue_after);
    sk_arena_reset(&worker->arena);
}

void sk_notify_worker_sleep(sk_notify_worker *worker, sk_ns pause)
{
    sk_connector_expect(worker->connector, pause + overdue_after);
    sk_client_sleep(pause);
}

const char *sk_notify_worker_number(sk_notify_worker *worker, uint64_t number)
{
    char *text = sk_arena_take(&worker->arena, 24);
    (void)snprintf(text, 24, "%" PRIu64, number);
    return text;
}

// ---- The node ----

bool sk_notify_worker_node_answered(sk_notify_worker *worker, bool answered)
{
    if (answered) {
        worker->node_failing_since = 0;
        return true;
    }
    if (!worker->node_failing_since) worker->node_failing_since = sk_client_now();
    bool lasts = sk_client_now() > worker->node_failing_since + election_max;
    if (lasts) sk_connector_fails(worker->connector, "the node: %s", worker->node.problem);
    sk_client_sleep(lasts ? SK_S : node_pause);
    return false;
}

bool sk_notify_worker_ask(sk_notify_worker *worker, const char *const *words)
{
    size_t count = 0;
    while (words[count]) count++;
    sk_slice *argv = sk_alloc(count * sizeof *argv); // a message may have more words than sk_server_ask takes
    for (size_t i = 0; i < count; i++) argv[i] = sk_slice_text(words[i]);
    int code = sk_server_call(&worker->node, count, argv);
    sk_free(argv);
    return sk_notify_worker_node_answered(worker, !code);
}

bool sk_notify_worker_insist(sk_notify_worker *worker, const char *const *words)
{
    while (!sk_notify_worker_ask(worker, words)) {
        if (worker->node.code == SK_EXIT_FAILED) return false;
    }
    return true;
}

bool sk_notify_worker_is_replaced(sk_notify_worker *worker)
{
    const sk_connector *connector = worker->connector;
    const char *const words[] = {"GET", sk_connector_setting(connector, "claim"), NULL};
    if (!connector->holder || sk_server_ask(&worker->node, words)) return false;
    if (sk_claim_is_with(worker->node.reply->text, connector->holder)) return false;
    sk_client_sleep(node_pause);
    return true;
}

// ---- The far side ----

// A test that has failed is not repeated, since that could lock the account, use up the far side's quota, or begin a pause
// for which an alarm must then wait. So it may outlast its cause for good, and must not stop the heartbeat.
void sk_notify_worker_report(sk_notify_worker *worker)
{
    sk_connector *connector = worker->connector;
    if (worker->failure == SK_NOTIFY_FAILS_TO_REACH) return; // only an attempt may say so, as it makes the keeper yield
    if (worker->failure) {
        sk_connector_fails(connector, "%s", worker->words);
    } else if (sk_connector_has_failed_probe(connector)) {
        sk_connector_fails(connector, "its last test has failed (try skein connector test %s): %s", connector->name,
                           connector->status->probe_words);
        sk_connector_serves_some(connector);
    } else if (worker->answered_until) {
        sk_connector_works(connector, "ready");
    }
}

void sk_notify_worker_fails(sk_notify_worker *worker, const char *words)
{
    if (worker->failure == SK_NOTIFY_FAILS_TO_REACH) return;
    worker->failure = SK_NOTIFY_FAILS_MESSAGE;
    (void)snprintf(worker->words, sizeof worker->words, "%s", words);
    sk_notify_worker_report(worker);
}

static void fail_to_reach(sk_notify_worker *worker)
{
    worker->failure = SK_NOTIFY_FAILS_TO_REACH;
    worker->answered_until = 0;
    sk_connector_cannot_reach(worker->connector, "%s", worker->receiver->words);
}

void sk_notify_worker_succeeded(sk_notify_worker *worker)
{
    sk_connector_succeeded(worker->connector, 0);
    sk_connector_set_outcome(worker->connector, SK_PROBE_SETTLED);
}

void sk_notify_worker_attempted(sk_notify_worker *worker, enum sk_notify_result result)
{
    if (result == SK_NOTIFY_UNREACHED) {
        fail_to_reach(worker);
        return;
    }
    worker->answered_until = sk_client_now() + probe_period;
    if (result <= SK_NOTIFY_PARTLY) sk_notify_worker_succeeded(worker);
    worker->failure = SK_NOTIFY_NO_FAILURE;
    if (result == SK_NOTIFY_TAKEN) sk_notify_worker_report(worker);
    else sk_notify_worker_fails(worker, worker->receiver->words);
}

// A probe shows less than a message, so it does not end the failure of one that was refused.
bool sk_notify_worker_probe(sk_notify_worker *worker)
{
    sk_notify_receiver *receiver = worker->receiver;
    if (sk_client_now() < worker->answered_until) return true;
    enum sk_notify_result result = sk_notify_probe(receiver);
    if (result == SK_NOTIFY_TAKEN) {
        worker->answered_until = sk_client_now() + probe_period;
        if (worker->failure != SK_NOTIFY_FAILS_MESSAGE) worker->failure = SK_NOTIFY_NO_FAILURE;
        return true;
    }
    if (result == SK_NOTIFY_UNREACHED) {
        fail_to_reach(worker);
    } else {
        worker->failure = SK_NOTIFY_FAILS_PROBE;
        memcpy(worker->words, receiver->words, sizeof worker->words);
        sk_notify_worker_report(worker);
    }
    sk_notify_worker_sleep(worker, sk_notify_pause(receiver));
    return false;
}
