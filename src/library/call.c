#include "library/call.h"

#include <stdarg.h>
#include <string.h>

enum { WORDS_MAX = 64 };
#define IDLE          SK_MS       // a connection that was unused for this long may have been closed meanwhile
#define PLAIN_FOR     (10 * SK_S) // how long a refusal of ONCE is remembered
#define DIAL_TIME_MAX (3 * SK_S)  // of the first attempt
// Likewise. Two silent nodes must leave time to ask a third while the space still knows the call.
#define ONCE_TIME_MAX (8 * SK_S)

typedef struct running_call {
    skein *db;
    const sk_library_call *call;
    unsigned traits;
    sk_pool_slot *slot;
    sk_retry retry;
    sk_ns patience;     // with the first silent node
    skein_reply *reply; // to the last copy
} running_call;

// ---- Where ONCE is not to be had ----

static bool is_known_plain(const running_call *run, sk_ns now)
{
    const sk_channel_state *state = &run->slot->state;
    const sk_words *words = &run->call->words;
    if (now < state->plain_until) return true;
    if (!(run->traits & SK_TRAIT_KEY_FIRST) || words->count < 2) return false;
    for (size_t i = 0; i < SK_PLAIN_SPACES; i++) {
        size_t size = state->plain[i].size;
        if (now < state->plain[i].until && sk_words_size(words, 1) >= size &&
            !memcmp(words->list[1], state->plain[i].prefix, size))
            return true;
    }
    return false;
}

// No space's prefix begins another's, so all keys with this one are in the space that has refused.
static void remember_plain(sk_pool_slot *slot, const char *error, sk_ns now)
{
    static const char start[] = SK_PHRASE_NO_ONCE_IN_SPACE;
    sk_channel_state *state = &slot->state;
    if (strncmp(error, start, strlen("NOONCE")) != 0) state->plain_until = now + PLAIN_FOR;
    size_t at = 0;
    while (at < SK_PLAIN_SPACES && now < state->plain[at].until) at++;
    if (at == SK_PLAIN_SPACES || strncmp(error, start, strlen(start)) != 0) return;
    const char *words[] = {"SPACE", "INFO", error + strlen(start)};
    size_t sizes[] = {strlen(words[0]), strlen(words[1]), strcspn(words[2], "'")};
    skein_reply *space = sk_channel_ask(&slot->channel, (sk_words){3, words, sizes});
    const skein_reply *prefix = space ? sk_library_field(space, "prefix") : NULL;
    if (prefix && prefix->size && prefix->size <= SK_PLAIN_PREFIX_MAX) {
        memcpy(state->plain[at].prefix, prefix->text, prefix->size);
        state->plain[at].size = prefix->size;
        state->plain[at].until = now + PLAIN_FOR;
    }
    skein_reply_free(space);
}

// ---- One copy ----

// False: there is no answer, or `reply` has the refusal.
static bool arrange(running_call *run, sk_words words)
{
    run->reply = sk_channel_ask(&run->slot->channel, words);
    if (!run->reply || run->reply->type == SKEIN_ERROR) return false;
    skein_reply_free(run->reply);
    run->reply = NULL;
    return true;
}

static bool prepare(running_call *run)
{
    static const char *const modes[] = {"default", "linearizable", "local"};
    sk_pool_slot *slot = run->slot;
    uint64_t mode = run->call->mode;
    if (run->call->in_session && slot->token && !slot->state.in_session) {
        if (!arrange(run, SK_WORDS("SESSION", "USE", slot->token->text))) return false;
        slot->state.in_session = true;
    }
    if (!(run->traits & SK_TRAIT_READS) || mode == slot->state.mode) return true;
    char room[SK_DECIMAL_MAX];
    if (!arrange(run, mode < SK_MODE_BOUNDED
                          ? SK_WORDS("READMODE", modes[mode])
                          : SK_WORDS("READMODE", "bounded", sk_decimal(mode - SK_MODE_BOUNDED, room))))
        return false;
    slot->state.mode = mode;
    return true;
}

// What the session has seen counts only once a token covers it: the next call may go through another node.
static void take_token(running_call *run, sk_copy *copy)
{
    sk_pool_slot *slot = run->slot;
    skein_reply *token = sk_channel_ask(&slot->channel, SK_WORDS("SESSION", "TOKEN"));
    if (token && token->type == SKEIN_TEXT) {
        skein_reply_free(slot->token);
        slot->token = token;
        slot->state.in_session = true;
        return;
    }
    skein_reply_free(run->reply);
    run->reply = token;
    if (token) sk_library_fail(SKEIN_UNKNOWN, "%s", token->text);
    bool refused = token && token->type == SKEIN_ERROR && run->retry.sending == SK_SEND_READ;
    *copy = (sk_copy){.fate = refused ? SK_COPY_ANSWERED : SK_COPY_LOST};
}

static bool encode(running_call *run)
{
    char number[SK_DECIMAL_MAX], until[SK_DECIMAL_MAX];
    sk_pool_slot *slot = run->slot;
    sk_words once =
        SK_WORDS("ONCE", slot->name, sk_decimal(slot->sender.number, number), sk_decimal(run->retry.until_ms, until));
    if (run->retry.sending != SK_SEND_ONCE) once.count = 0;
    return sk_words_encode(&slot->channel.out, &once, &run->call->words);
}

static sk_copy exchange(running_call *run)
{
    sk_channel *channel = &run->slot->channel;
    skein_reply *reply = run->reply = sk_channel_exchange(channel);
    if (!reply) return (sk_copy){.fate = channel->sent ? SK_COPY_LOST : SK_COPY_UNSENT};
    sk_copy copy = {.fate = SK_COPY_ANSWERED};
    if (run->retry.sending == SK_SEND_ONCE && reply->type != SKEIN_ERROR) {
        if (reply->count != 2 || reply->items[0].type != SKEIN_INTEGER) {
            sk_library_fail(SKEIN_UNKNOWN, "the answer is not one to ONCE");
            sk_channel_close(channel);
            return (sk_copy){.fate = SK_COPY_LOST};
        }
        copy = (sk_copy){.fate = SK_COPY_RAN, .time_ms = reply->items[0].integer};
        *reply = reply->items[1];
    }
    if (run->call->in_session && reply->type != SKEIN_ERROR) take_token(run, &copy);
    return copy;
}

// A silent node gets a quarter of the timeout, then half, so that time is left for others.
static sk_ns patience(const running_call *run, sk_ns first_max, sk_ns now)
{
    return sk_retry_patience(&run->retry, sk_earlier(run->patience, first_max), now);
}

// False: the request cannot be put together.
static bool send_copy(running_call *run, const sk_known_node *node, sk_ns now, sk_copy *copy)
{
    sk_pool_slot *slot = run->slot;
    sk_channel *channel = &slot->channel;
    sk_retry *retry = &run->retry;
    *copy = (sk_copy){.fate = SK_COPY_UNSENT};
    if (channel->socket < 0) {
        channel->deadline = sk_earlier(retry->deadline, now + patience(run, DIAL_TIME_MAX, now));
        run->reply = sk_pool_connect(run->db, slot, node);
        if (channel->socket < 0) return true;
        now = sk_library_now();
        if (!retry->failures) sk_retry_begin(retry, now); // now that the server's time is known
    }
    if (retry->sending == SK_SEND_ONCE && !retry->doubt && is_known_plain(run, now)) retry->sending = SK_SEND_PLAIN;
    sk_ns first_max = retry->sending == SK_SEND_ONCE ? ONCE_TIME_MAX : SK_NEVER;
    channel->deadline = sk_earlier(retry->deadline, now + patience(run, first_max, now) + run->call->wait_ms * SK_MS);
    if (!prepare(run)) return true;
    // What cannot be sent again is worth waiting for.
    if (retry->sending == SK_SEND_PLAIN || (retry->sending == SK_SEND_READ && (run->traits & SK_TRAIT_BLOCKS)))
        channel->deadline = retry->deadline;
    if (!encode(run)) return false;
    *copy = exchange(run);
    return true;
}

// ---- The call ----

// Waits until a node may be asked. False: not before the deadline.
static bool choose(running_call *run, sk_ns *now, sk_known_node *node)
{
    sk_pool_slot *slot = run->slot;
    sk_channel *channel = &slot->channel;
    for (sk_ns at = run->retry.again_at; at < run->retry.deadline && *now < run->retry.deadline;) {
        if (at > *now) {
            sk_library_sleep(at);
            *now = sk_library_now();
        }
        channel->deadline = run->retry.deadline;
        if (channel->socket >= 0 && *now - slot->state.used_at >= IDLE) sk_channel_check(channel);
        if (channel->moving) {
            sk_pool_report(run->db, slot->state.node, SK_NODE_DECLINED, *now);
            channel->moving = false;
        }
        at = sk_pool_choose(run->db, slot, *now, node);
        if (at <= *now) return true;
    }
    if (!run->retry.failures) sk_library_fail(SKEIN_NOT_APPLIED, "no node has answered lately");
    return false;
}

static skein_result run_pooled(running_call *run, sk_ns now)
{
    sk_retry *retry = &run->retry;
    sk_known_node node;
    sk_retry_begin(retry, now);
    for (bool again = true; again && choose(run, &now, &node);) {
        skein_reply_free(run->reply);
        run->reply = NULL;
        sk_copy copy;
        if (!send_copy(run, &node, now, &copy))
            return sk_library_fail(retry->result, "the request is too large, or there is no memory for it");
        if (run->reply && run->reply->type == SKEIN_ERROR) {
            copy.error = run->reply->text;
            sk_library_fail(SKEIN_REFUSED, "%s", copy.error);
        }
        now = run->slot->state.used_at = sk_library_now();
        bool timed_out = now >= run->slot->channel.deadline;
        retry->timeouts += timed_out;
        enum sk_sending sending = retry->sending;
        again = sk_retry_step(retry, &copy, now);
        sk_pool_report(run->db, node.id, retry->given, now);
        if (timed_out && retry->given == SK_NODE_SILENT)
            sk_pool_avoid(run->db, node.id, now + sk_earlier(run->patience, ONCE_TIME_MAX));
        if (copy.error && retry->sending != sending) remember_plain(run->slot, copy.error, now);
    }
    return retry->result;
}

static skein_result run_pinned(running_call *run)
{
    sk_channel *channel = &run->slot->channel;
    if (channel->socket < 0) return sk_library_fail(SKEIN_NOT_APPLIED, "the pinned connection has been lost");
    channel->deadline = run->retry.deadline;
    if (!sk_words_encode(&channel->out, &run->call->words, &(sk_words){0}))
        return sk_library_fail(SKEIN_NOT_APPLIED, "the request is too large, or there is no memory for it");
    run->retry.sending = run->traits & SK_TRAIT_READS ? SK_SEND_READ : SK_SEND_PLAIN;
    sk_retry_begin(&run->retry, 0);
    sk_copy copy = exchange(run);
    if (run->reply && run->reply->type == SKEIN_ERROR) {
        copy.error = run->reply->text;
        sk_library_fail(SKEIN_REFUSED, "%s", copy.error);
    }
    sk_retry_step(&run->retry, &copy, 0);
    return run->retry.result;
}

static skein_result run_call(skein *db, const sk_library_call *call, skein_reply **reply)
{
    if (reply) *reply = NULL;
    unsigned traits = sk_traits_of(&db->traits, &call->words);
    if (traits & SK_TRAIT_STREAMS) return sk_library_fail(SKEIN_INVALID, "libskein does not pass this command on");
    if ((traits & SK_TRAIT_STATEFUL) && !db->pinned)
        return sk_library_fail(SKEIN_INVALID, "this command belongs to one connection: use skein_pin");
    sk_ns now = sk_library_now();
    running_call run = {.db = db, .call = call, .traits = traits};
    run.retry.deadline =
        call->deadline ? call->deadline : now + ((sk_ns)db->options.timeout_ms + call->wait_ms) * SK_MS;
    run.patience =
        sk_earlier(db->options.timeout_ms * SK_MS / 4, run.retry.deadline > now ? (run.retry.deadline - now) / 2 : 0);
    run.retry.scripted = traits & SK_TRAIT_SCRIPT;
    run.retry.sending = traits & SK_TRAIT_READS   ? SK_SEND_READ
                        : call->repeatable        ? SK_SEND_REPEATABLE
                        : traits & SK_TRAIT_PLAIN ? SK_SEND_PLAIN
                                                  : SK_SEND_ONCE;
    if (!(run.slot = sk_pool_take(db, call->in_session, run.retry.deadline))) return SKEIN_NOT_APPLIED;
    run.retry.sender = &run.slot->sender;
    skein_result result = db->pinned ? run_pinned(&run) : run_pooled(&run, sk_library_now());
    sk_pool_give(db, run.slot);
    if (!result && run.reply && run.reply->type == SKEIN_NIL) result = sk_library_fail(SKEIN_ABSENT, "no such value");
    if (!result && reply) *reply = run.reply;
    else skein_reply_free(run.reply);
    return result;
}

// A thread that was cancelled within would keep its slot, or the handle's mutex, for ever.
skein_result sk_library_run(skein *db, const sk_library_call *call, skein_reply **reply)
{
    int before;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    skein_result result = run_call(db, call, reply);
    pthread_setcancelstate(before, &before);
    return result;
}

skein_result skein_command(skein *db, skein_reply **reply, size_t count, const char *const *words, const size_t *sizes)
{
    if (reply) *reply = NULL;
    bool whole = db && count && words;
    for (size_t i = 0; whole && i < count; i++) whole = words[i];
    if (!whole) return sk_library_fail(SKEIN_INVALID, "there is no command, or an argument is NULL");
    return sk_library_run(db, &(sk_library_call){.words = {count, words, sizes}}, reply);
}

skein_result skein_call(skein *db, skein_reply **reply, ...)
{
    const char *words[WORDS_MAX + 1];
    size_t count = 0;
    va_list arguments;
    va_start(arguments, reply);
    while (count <= WORDS_MAX && (words[count] = va_arg(arguments, const char *))) count++;
    va_end(arguments);
    if (count <= WORDS_MAX) return skein_command(db, reply, count, words, NULL);
    if (reply) *reply = NULL;
    return sk_library_fail(SKEIN_INVALID, "more than %d words: use skein_command", WORDS_MAX);
}
