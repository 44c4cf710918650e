#include "agent/service/board.h"

#include <stdio.h>

static const sk_ns call_timeout = 3 * SK_S, ttl_min = 60 * SK_S, ttl_max = 300 * SK_S, refused_pause = 300 * SK_S;

enum { NUMBER_SIZE = 24 };

static enum sk_answer ask(sk_lock_lease *link, const char *const *words)
{
    return sk_lease_ask(link, words, sk_client_now() + call_timeout);
}

static const char *write_ms(char out[NUMBER_SIZE], sk_ns time)
{
    snprintf(out, NUMBER_SIZE, "%llu", (unsigned long long)(time / SK_MS));
    return out;
}

static enum sk_answer lock(sk_lock_lease *link, const char *key, sk_ns ttl, const char *owner, const char *limit,
                           char token[NUMBER_SIZE])
{
    char ttl_ms[NUMBER_SIZE];
    enum sk_answer answer =
        ask(link, (const char *[]){"LOCK", key, write_ms(ttl_ms, ttl), "OWNER", owner, "LIMIT", limit, NULL});
    if (answer == SK_ANSWER_YES) snprintf(token, NUMBER_SIZE, "%lld", (long long)link->reply->integer);
    return answer;
}

void sk_board_withdraw(sk_board *board, sk_lock_lease *link)
{
    if (*board->token) (void)ask(link, (const char *[]){"UNLOCK", SK_OFFERS_KEY, board->token, NULL});
    *board->token = 0;
}

// RENEW writes nothing. LOCK brings back an offer that has run out or was deleted.
void sk_board_post(sk_board *board, sk_lock_lease *link, const sk_offer *offer, sk_ns lease)
{
    char text[SK_OFFER_SIZE], token[NUMBER_SIZE], ttl_ms[NUMBER_SIZE];
    sk_offer_write(offer, text);
    sk_ns now = sk_client_now(), ttl = lease < ttl_min ? ttl_min : lease > ttl_max ? ttl_max : lease;
    bool stands = *board->token && !strcmp(text, board->text);
    if (now < board->retry_at || (stands && now < board->renew_at)) return;
    const char *renewal[] = {"RENEW", SK_OFFERS_KEY, board->token, write_ms(ttl_ms, ttl), NULL};
    if (stands && ask(link, renewal) == SK_ANSWER_YES) {
        board->renew_at = now + ttl / 3;
        return;
    }
    enum sk_answer answer = lock(link, SK_OFFERS_KEY, ttl, text, "256", token);
    if (answer == SK_ANSWER_REFUSED) fprintf(stderr, "skein agent: cannot offer this machine: %s\n", link->problem);
    if (answer == SK_ANSWER_REFUSED) board->retry_at = now + refused_pause;
    if (answer == SK_ANSWER_NO) board->retry_at = now + ttl_min; // it is full
    if (answer != SK_ANSWER_YES) return;
    if (strcmp(token, board->token) != 0) sk_board_withdraw(board, link);
    memcpy(board->token, token, sizeof token);
    memcpy(board->text, text, sizeof text);
    board->renew_at = now + ttl / 3;
}

// The owner is new each time, as an earlier one would get its lock again.
bool sk_board_claim_move(sk_lock_lease *link, const sk_survey *survey, sk_placer *placer, sk_move move, int from)
{
    const sk_service *service = &survey->services[move.service];
    char key[SK_SERVICE_KEY_MAX], owner[SK_OFFER_SIZE], turn[NUMBER_SIZE], token[NUMBER_SIZE];
    sk_ns now = sk_client_now(), rest = sk_move_rest(&service->demand);
    sk_service_key(service, ":moved", key);
    snprintf(owner, sizeof owner, "from %s to %s:%llu", survey->site.machines[from].offer.name,
             survey->site.machines[move.to].offer.name, (unsigned long long)now);
    enum sk_answer answer = ask(link, (const char *[]){"HOLDERS", key, NULL});
    if (answer == SK_ANSWER_NO && link->reply->count) {
        sk_placer_stay(placer, move.service,
                       now + (sk_ns)sk_resp_item(sk_resp_item(link->reply, 0), 2)->integer * SK_MS);
        return false;
    }
    if (answer == SK_ANSWER_NO)
        answer = ask(link, (const char *[]){"HOLDERS", SK_MOVING_KEY, NULL}); // no write, unlike LOCK
    if (answer == SK_ANSWER_NO && !link->reply->count)
        answer = lock(link, SK_MOVING_KEY, sk_move_pause(&service->demand, move.urgent), owner, "1", turn);
    if (answer == SK_ANSWER_YES) answer = lock(link, key, rest, owner, "1", token);
    if (answer == SK_ANSWER_YES || answer == SK_ANSWER_REFUSED) sk_placer_stay(placer, move.service, now + rest);
    return answer == SK_ANSWER_YES;
}
