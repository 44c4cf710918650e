#include "kit/claim.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>

#include "kit/addresses.h"
#include "resp/error_codes.h"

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

int sk_claim_init(sk_claim *claim, const sk_arguments *arguments, const char *key, const sk_claim_pace *pace)
{
    *claim = (sk_claim){.asker.name = key, .state = {.pace = pace, .owner = claim->asker.owner}};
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
    return sk_claimant_may_act(&claim->state, sk_client_now());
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
    return claim->state.named && claim->state.until > now ? claim->state.until : now + SK_CLAIM_HOLD;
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

// 1: some bytes have come; 0: none in that time; -1: it was interrupted, or has lost the channel.
static int read_messages(sk_claim *claim, int patience_ms)
{
    sk_remote *listener = &claim->listener;
    const sk_resp_value *message;
    struct pollfd item = {.fd = listener->socket, .events = sk_remote_events(listener)};
    int ready = poll(&item, 1, patience_ms);
    if (ready <= 0) return ready;
    if (sk_remote_ready(listener, item.revents)) return -1;
    while (listener->state != SK_REMOTE_CLOSED && sk_remote_next(listener, &message) > 0) {
        sk_slice text = message->count == 3 ? message->items[2].text : (sk_slice){0};
        const uint8_t *zero = text.size ? memchr(text.data, 0, text.size) : NULL;
        if (zero) sk_buffer_append(&claim->heard, zero + 1, text.size - (size_t)(zero + 1 - text.data));
        if (!claim->state.named) sk_claimant_hear(&claim->state, text, sk_client_now());
    }
    return 1;
}

// Returns when it is time to read the key (true), or a message has come. Without the channel it cannot tell.
static bool hears_nothing(sk_claim *claim)
{
    sk_remote *listener = &claim->listener;
    sk_claimant *state = &claim->state;
    const sk_resp_value *message;
    if (listener->state == SK_REMOTE_CLOSED) {
        sk_ns deadline = sk_client_now() + SK_CLAIM_HOLD;
        sk_slice argv[] = {sk_slice_text("SUBSCRIBE"), sk_slice_text(claim->asker.name)};
        if (sk_remote_open(listener, &claim->asker.nodes[claim->asker.node_index], deadline) ||
            sk_remote_call(listener, 2, argv, deadline, &message) || is_refusal(claim, message)) {
            sk_remote_close(listener);
            sk_client_sleep(sk_claim_steady.beat);
            return false;
        }
        sk_claimant_listen(state, sk_client_now());
    }
    int ready = read_messages(claim, milliseconds_until(state->next_at));
    return !ready || (ready > 0 && sk_client_now() >= state->next_at);
}

static enum sk_answer send_write(sk_claim *claim, const sk_claim_write *write)
{
    const char *expected = *write->expected ? write->expected : NULL;
    const char *words[] = {"SET", claim->asker.name, write->value, expected ? "IFEQ" : "NX", expected, NULL};
    if (write->kind == SK_CLAIM_TAKE) sk_client_sleep(claim->handicap);
    sk_ns sent = sk_client_now();
    enum sk_answer answer = ask(claim, words);
    if (failed(answer)) sk_claimant_doubt(&claim->state);
    else
        sk_claimant_wrote(&claim->state, write, sk_slice_equal(claim->asker.reply->text, sk_slice_text("OK")), sent,
                          sk_client_now());
    return answer;
}

void sk_claim_take(sk_claim *claim, const char *holder)
{
    sk_claim_write write = sk_claimant_take(&claim->state, holder);
    if (failed(send_write(claim, &write))) claim->state.next_at = 0;
}

static enum sk_answer look(sk_claim *claim)
{
    sk_claimant *state = &claim->state;
    sk_ns sent = sk_client_now();
    state->next_at = sent + state->pace->beat;
    enum sk_answer answer = ask(claim, (const char *[]){"GET", claim->asker.name, NULL});
    if (failed(answer)) {
        sk_claimant_doubt(state);
        sk_remote_close(&claim->listener); // it follows to the next node
        return answer;
    }
    *claim->asker.problem = 0;
    sk_claim_write write = sk_claimant_read(state, claim->asker.reply->text, sent, sk_client_now());
    if (state->named) sk_remote_close(&claim->listener);
    // It beats before it answers a challenge, since disks may be slow. One that cannot write falls silent in the end.
    if (state->named && sk_client_now() < state->until) answer = announce(claim, state->name);
    return write.kind && !failed(answer) ? send_write(claim, &write) : answer;
}

bool sk_claim_step(sk_claim *claim)
{
    sk_claimant *state = &claim->state;
    sk_buffer_clear(&claim->heard);
    if (state->named || *claim->asker.problem) {
        sk_ns now = sk_client_now(), at = state->next_at;
        if (state->from > now && state->from < at) at = state->from;
        if (state->until > now && state->until < at) at = state->until;
        if (poll(NULL, 0, milliseconds_until(at)) < 0) return true;
        if (state->until > now && sk_client_now() >= state->until) return true;
    } else if (state->next_at && !hears_nothing(claim)) {
        if (claim->listener.state != SK_REMOTE_CLOSED) return true;
        if (claim->deaf) return false;
        sk_claimant_doubt(state); // and the read moves on to another node, if this one is gone
    }
    enum sk_answer answer = look(claim);
    // The former holder's last news may have come while this one was asking the node.
    if (state->named && claim->listener.state != SK_REMOTE_CLOSED) (void)read_messages(claim, 0);
    return answer != SK_ANSWER_REFUSED;
}

void sk_claim_release(sk_claim *claim)
{
    sk_claim_write write = sk_claimant_release(&claim->state, sk_client_now());
    sk_buffer_clear(&claim->to_tell);
    if (write.kind && !failed(send_write(claim, &write))) announce(claim, SK_CLAIM_RELEASED);
    sk_remote_close(&claim->listener); // what it has heard would grow old
}

void sk_claim_deinit(sk_claim *claim)
{
    sk_claim_release(claim);
    sk_remote_deinit(&claim->listener);
    sk_remote_deinit(&claim->asker.remote);
    sk_buffer_deinit(&claim->to_tell);
    sk_buffer_deinit(&claim->heard);
}
