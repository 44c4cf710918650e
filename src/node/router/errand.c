#include "node/router/errand.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/client/wait.h"

void sk_errands_init(sk_errands *errands)
{
    sk_list_init(&errands->list);
    sk_list_init(&errands->resolved);
}

static void free_errand(sk_errand *errand)
{
    sk_list_remove(&errand->link);
    sk_buffer_deinit(&errand->future.reply);
    sk_free(errand);
}

void sk_errands_deinit(sk_errands *errands)
{
    while (!sk_list_empty(&errands->list)) free_errand(SK_CONTAINER(errands->list.next, sk_errand, link));
}

void sk_errands_turn(sk_errands *errands)
{
    while (!sk_list_empty(&errands->resolved)) {
        sk_errand *errand = SK_CONTAINER(errands->resolved.next, sk_errand, future.link);
        sk_list_remove(&errand->future.link);
        errand->asking = false;
        if (errand->wait.client) sk_wait_look(&errand->wait);
        else free_errand(errand);
    }
}

void sk_errand_begin(sk_errands *errands, sk_errand *errand, const sk_wait_ops *ops, sk_client *client, uint64_t slot)
{
    errand->future = (sk_future){.resolved = &errands->resolved, .caller = client->caller};
    sk_list_push_back(&errands->list, &errand->link);
    sk_wait_init(&errand->wait, ops, SK_WAIT_TOLD, client->env->now + client->env->config.request_timeout);
    client->exclusive = true;
    sk_wait_begin(&errand->wait, client, slot);
}

void sk_errand_close(sk_wait *wait)
{
    sk_errand *errand = SK_CONTAINER(wait, sk_errand, wait);
    wait->client = NULL;
    if (!errand->asking) free_errand(errand);
}

void sk_errand_submit(sk_errand *errand, sk_space *space, sk_slice command)
{
    SK_ASSERT(!errand->asking);
    errand->asking = true;
    sk_engine_submit_future(sk_engine_of(space), &errand->future, 2, command);
}

void sk_errand_catch_up(sk_errand *errand, sk_space *space)
{
    SK_ASSERT(!errand->asking);
    errand->asking = true;
    if (!space->status.why) errand->wait.deadline += sk_space_patience(space);
    sk_reads_add(&sk_engine_of(space)->pending.reads,
                 &(sk_task){.future = &errand->future, .command = sk_slice_text("")});
}
