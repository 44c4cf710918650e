#include "kit/claim.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>

#include "kit/addresses.h"
#include "resp/error_codes.h"

#define RELEASED "nobody"

static const sk_ns beat = 500 * SK_MS, silence = 1250 * SK_MS;

void sk_claim_catch_signals(void)
{
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);
}

bool sk_claim_should_stop(void)
{
    sigset_t pending;
    return !sigpending(&pending) && (sigismember(&pending, SIGTERM) > 0 || sigismember(&pending, SIGINT) > 0);
}

int sk_claim_init(sk_claim *claim, const sk_arguments *arguments, const char *key)
{
    *claim = (sk_claim){.asker.name = key};
    sk_lease_choose_owner(&claim->asker, NULL);
    sk_lease_init(&claim->asker, arguments);
    sk_remote_init(&claim->listener);
    if (arguments->node_count > 1)
        claim->asker.node_count = sk_addresses_here(arguments->nodes, arguments->node_count, claim->asker.nodes);
    return claim->asker.node_count ? 0 : sk_cli_usage(arguments->verb, "none of the addresses is this machine's");
}

int sk_claim_step_aloud(sk_claim *claim, const sk_verb *verb)
{
    const char *problem = claim->asker.problem;
    int code = sk_claim_step(claim) ? 0 : sk_cli_exit_code(sk_slice_text(problem));
    if (*problem && (code || !claim->has_complained)) (void)fprintf(stderr, "skein %s: %s\n", verb->name, problem);
    claim->has_complained = *problem;
    return code;
}

bool sk_claim_is_held(const sk_claim *claim)
{
    sk_ns now = sk_client_now();
    return claim->named && now >= claim->from && now < claim->until;
}

static int milliseconds_until(sk_ns at)
{
    sk_ns now = sk_client_now();
    return at > now ? (int)((at - now) / SK_MS) + 1 : 0;
}

static bool failed(enum sk_answer answer)
{
    return answer == SK_ANSWER_NONE || answer == SK_ANSWER_REFUSED;
}

static sk_ns deadline_of(const sk_claim *claim)
{
    sk_ns now = sk_client_now();
    return claim->named && claim->until > now ? claim->until : now + SK_CLAIM_HOLD;
}

static enum sk_answer ask(sk_claim *claim, const char *const *words)
{
    sk_lock_lease *asker = &claim->asker;
    sk_ns deadline = deadline_of(claim);
    if (asker->remote.state == SK_REMOTE_CLOSED) {
        enum sk_answer answer = sk_lease_ask(asker, (const char *[]){"READMODE", "linearizable", NULL}, deadline);
        if (failed(answer)) return answer;
    }
    return sk_lease_ask(asker, words, deadline);
}

// It follows a request that was answered, so the connection is open.
static enum sk_answer announce(sk_claim *claim, const char *name)
{
    sk_buffer message = {0};
    sk_buffer_append(&message, name, strlen(name) + (claim->to_tell.size > 0));
    sk_buffer_append_slice(&message, sk_buffer_slice(&claim->to_tell));
    sk_buffer_clear(&claim->to_tell);
    const sk_slice argv[] = {sk_slice_text("PUBLISH"), sk_slice_text(claim->asker.name), sk_buffer_slice(&message)};
    enum sk_answer answer = sk_lease_call(&claim->asker, 3, argv, deadline_of(claim));
    sk_buffer_deinit(&message);
    return answer;
}

static bool is_refusal(sk_claim *claim, const sk_resp_value *reply)
{
    if (reply->type != SK_RESP_FAILURE) return false;
    snprintf(claim->asker.problem, sizeof claim->asker.problem, "%.*s", (int)reply->text.size,
             (const char *)reply->text.data);
    claim->deaf = sk_error_is(sk_slice_text(claim->asker.problem), SK_ERROR_NO_PERMISSION);
    return true;
}

// Returns when the holder has been silent for long enough (true), or has been heard. Without the channel it cannot tell.
static bool hears_nothing(sk_claim *claim)
{
    sk_remote *listener = &claim->listener;
    const sk_resp_value *message;
    if (listener->state == SK_REMOTE_CLOSED) {
        sk_ns deadline = sk_client_now() + SK_CLAIM_HOLD;
        sk_slice argv[] = {sk_slice_text("SUBSCRIBE"), sk_slice_text(claim->asker.name)};
        if (sk_remote_open(listener, &claim->asker.nodes[claim->asker.node_index], deadline) ||
            sk_remote_call(listener, 2, argv, deadline, &message) || is_refusal(claim, message)) {
            sk_remote_close(listener);
            poll(NULL, 0, milliseconds_until(sk_client_now() + beat));
            return false;
        }
        claim->quiet_since = sk_client_now();
    }
    struct pollfd item = {.fd = listener->socket, .events = sk_remote_events(listener)};
    int ready = poll(&item, 1, milliseconds_until(claim->quiet_since + silence));
    if (ready <= 0) return ready == 0;
    if (sk_remote_ready(listener, item.revents)) return false;
    bool released = false;
    while (listener->state != SK_REMOTE_CLOSED && sk_remote_next(listener, &message) > 0) {
        sk_slice text = message->count == 3 ? message->items[2].text : (sk_slice){0};
        const uint8_t *zero = text.size ? memchr(text.data, 0, text.size) : NULL;
        if (zero) sk_buffer_append(&claim->heard, zero + 1, text.size - (size_t)(zero + 1 - text.data));
        released = sk_slice_equal(text, sk_slice_text(RELEASED));
        claim->quiet_since = sk_client_now();
        *claim->suspect = 0;
    }
    return released;
}

// `holder`: NULL if there is no key. If the outcome is unknown, the next read tells.
static enum sk_answer replace(sk_claim *claim, const char *holder)
{
    const char *words[] = {"SET", claim->asker.name, claim->asker.owner, holder ? "IFEQ" : "NX", holder, NULL};
    poll(NULL, 0, (int)(claim->handicap / SK_MS));
    enum sk_answer answer = ask(claim, words);
    if (failed(answer) || !sk_slice_equal(claim->asker.reply->text, sk_slice_text("OK"))) return answer;
    claim->named = true;
    claim->from = sk_client_now() + (holder && !strcmp(holder, RELEASED) ? 0 : SK_CLAIM_HOLD);
    claim->until = claim->next_at = 0;
    return answer;
}

void sk_claim_take(sk_claim *claim, const char *holder)
{
    if (failed(replace(claim, holder))) claim->next_at = 0;
}

// A holder is replaced only if it stays silent after a read has shown that the cluster works.
static enum sk_answer look(sk_claim *claim)
{
    sk_ns sent = sk_client_now();
    claim->next_at = sent + beat;
    enum sk_answer answer = ask(claim, (const char *[]){"GET", claim->asker.name, NULL});
    if (failed(answer)) {
        *claim->suspect = 0;
        sk_remote_close(&claim->listener); // it follows to the next node
        return answer;
    }
    sk_slice text = claim->asker.reply->text;
    char holder[sizeof claim->suspect];
    snprintf(holder, sizeof holder, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
    *claim->asker.problem = 0;
    bool was_named = claim->named;
    claim->named = !strcmp(holder, claim->asker.owner);
    if (claim->named) {
        if (!was_named) claim->from = sk_client_now() + SK_CLAIM_HOLD;
        claim->until = sent + SK_CLAIM_HOLD;
        sk_remote_close(&claim->listener);
        return announce(claim, holder);
    }
    bool vacant = !*holder || !strcmp(holder, RELEASED) || !strcmp(holder, claim->suspect);
    memcpy(claim->suspect, holder, sizeof holder);
    claim->quiet_since = sk_client_now();
    // One that has just lost it stops acting first.
    return vacant && !was_named ? replace(claim, *holder ? holder : NULL) : answer;
}

bool sk_claim_step(sk_claim *claim)
{
    sk_buffer_clear(&claim->heard);
    if (claim->named || *claim->asker.problem) {
        sk_ns now = sk_client_now(), at = claim->next_at;
        if (claim->from > now && claim->from < at) at = claim->from;
        if (claim->until > now && claim->until < at) at = claim->until;
        if (poll(NULL, 0, milliseconds_until(at)) < 0) return true;
        if (claim->until > now && sk_client_now() >= claim->until) return true;
    } else if (claim->next_at && !hears_nothing(claim)) {
        if (claim->listener.state != SK_REMOTE_CLOSED) return true;
        if (claim->deaf) return false;
        *claim->suspect = 0; // and the read moves on to another node, if this one is gone
    }
    return look(claim) != SK_ANSWER_REFUSED;
}

void sk_claim_release(sk_claim *claim)
{
    const char *words[] = {"SET", claim->asker.name, RELEASED, "IFEQ", claim->asker.owner, NULL};
    // Before `from` an earlier holder may still act, so the next one must wait too.
    bool hands_over = claim->named && sk_client_now() >= claim->from;
    claim->named = false;
    sk_buffer_clear(&claim->to_tell);
    if (hands_over && !failed(ask(claim, words))) announce(claim, RELEASED);
    sk_remote_close(&claim->listener); // what it has heard would grow old
    claim->next_at = 0;
    *claim->suspect = 0;
}

void sk_claim_deinit(sk_claim *claim)
{
    sk_claim_release(claim);
    sk_remote_deinit(&claim->listener);
    sk_remote_deinit(&claim->asker.remote);
    sk_buffer_deinit(&claim->to_tell);
    sk_buffer_deinit(&claim->heard);
}
