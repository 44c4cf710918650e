#include "connectors/notify/worker.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "connectors/notify/send.h"
#include "kit/claimant.h"

static const sk_ns node_patience = 15 * SK_S, node_pause = 200 * SK_MS, election_max = 2 * SK_S;
static const sk_ns overdue_after = 300 * SK_S, probe_period = SK_S * 24 * 60 * 60;
static const sk_ns test_pause_min = 10 * SK_S, test_pause_max = 900 * SK_S;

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

void sk_notify_worker_report(sk_notify_worker *worker)
{
    if (worker->failure == SK_NOTIFY_FAILS_TO_REACH) return; // only an attempt may say so, as it makes the keeper yield
    if (worker->failure) sk_connector_fails(worker->connector, "%s", worker->words);
    else if (worker->answered_until) sk_connector_works(worker->connector, "ready");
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

void sk_notify_worker_attempted(sk_notify_worker *worker, enum sk_notify_result result)
{
    if (result == SK_NOTIFY_UNREACHED) {
        fail_to_reach(worker);
        return;
    }
    worker->answered_until = sk_client_now() + probe_period;
    if (result <= SK_NOTIFY_PARTLY) {
        sk_connector_succeeded(worker->connector, 0);
        sk_connector_owe_test(worker->connector, false);
        worker->test_at = worker->test_pause = 0;
    }
    worker->failure = SK_NOTIFY_NO_FAILURE;
    if (result == SK_NOTIFY_TAKEN) sk_notify_worker_report(worker);
    else sk_notify_worker_fails(worker, worker->receiver->words);
}

// While alarms fail, their own retries tell how it is.
void sk_notify_worker_repeat_test(sk_notify_worker *worker)
{
    sk_notify_receiver *receiver = worker->receiver;
    bool is_due = worker->failure == SK_NOTIFY_FAILS_TEST
                      ? sk_client_now() >= worker->test_at
                      : !worker->failure && sk_connector_owes_test(worker->connector);
    if (!is_due || sk_notify_worker_is_replaced(worker)) return;
    enum sk_notify_result result = sk_notify_send_test(receiver);
    if (result <= SK_NOTIFY_PARTLY) {
        sk_notify_worker_attempted(worker, SK_NOTIFY_TAKEN);
        return;
    }
    worker->test_pause = sk_earlier(worker->test_pause ? 2 * worker->test_pause : test_pause_min, test_pause_max);
    worker->test_at =
        sk_client_now() + (worker->test_pause > receiver->retry_after ? worker->test_pause : receiver->retry_after);
    if (result == SK_NOTIFY_UNREACHED) worker->answered_until = 0; // a probe decides whether another machine should try
    worker->failure = SK_NOTIFY_FAILS_TEST;
    (void)snprintf(worker->words, sizeof worker->words, "its test fails: %.1900s", receiver->words);
    sk_notify_worker_report(worker);
}

// A probe shows less than a message, so it does not end the failure of one that was refused.
bool sk_notify_worker_probe(sk_notify_worker *worker)
{
    sk_notify_receiver *receiver = worker->receiver;
    if (sk_client_now() < worker->answered_until) return true;
    enum sk_notify_result result = sk_notify_probe(receiver);
    if (result == SK_NOTIFY_TAKEN) {
        worker->answered_until = sk_client_now() + probe_period;
        if (worker->failure != SK_NOTIFY_FAILS_MESSAGE && worker->failure != SK_NOTIFY_FAILS_TEST)
            worker->failure = SK_NOTIFY_NO_FAILURE;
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
