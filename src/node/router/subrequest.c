#include "node/router/subrequest.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/client/wait.h"

void sk_subrequests_init(sk_subrequests *subrequests)
{
    sk_list_init(&subrequests->list);
    sk_list_init(&subrequests->resolved);
}

static void free_subrequest(sk_subrequest *subrequest)
{
    sk_list_remove(&subrequest->link);
    sk_buffer_deinit(&subrequest->future.reply);
    sk_free(subrequest);
}

void sk_subrequests_deinit(sk_subrequests *subrequests)
{
    while (!sk_list_empty(&subrequests->list))
        free_subrequest(SK_CONTAINER(subrequests->list.next, sk_subrequest, link));
}

void sk_subrequests_turn(sk_subrequests *subrequests)
{
    while (!sk_list_empty(&subrequests->resolved)) {
        sk_subrequest *subrequest = SK_CONTAINER(subrequests->resolved.next, sk_subrequest, future.link);
        sk_list_remove(&subrequest->future.link);
        subrequest->asking = false;
        if (subrequest->wait.client) sk_wait_look(&subrequest->wait);
        else free_subrequest(subrequest);
    }
}

void sk_subrequest_init(sk_subrequests *subrequests, sk_subrequest *subrequest, const sk_wait_ops *ops,
                        sk_client *client)
{
    subrequest->future = (sk_future){.resolved = &subrequests->resolved, .caller = client->caller};
    sk_list_push_back(&subrequests->list, &subrequest->link);
    sk_wait_init(&subrequest->wait, ops, SK_WAIT_TOLD, client->env->now + client->env->config.request_timeout);
    client->exclusive = true;
}

void sk_subrequest_begin(sk_subrequests *subrequests, sk_subrequest *subrequest, const sk_wait_ops *ops,
                         sk_client *client, uint64_t slot)
{
    sk_subrequest_init(subrequests, subrequest, ops, client);
    sk_wait_begin(&subrequest->wait, client, slot);
}

void sk_subrequest_close(sk_wait *wait)
{
    sk_subrequest *subrequest = SK_CONTAINER(wait, sk_subrequest, wait);
    wait->client = NULL;
    if (!subrequest->asking) free_subrequest(subrequest);
}

void sk_subrequest_submit(sk_subrequest *subrequest, sk_space *space, sk_slice command)
{
    SK_ASSERT(!subrequest->asking);
    subrequest->asking = true;
    sk_engine_submit_future(sk_engine_of(space), &subrequest->future, 2, command);
}

void sk_subrequest_catch_up(sk_subrequest *subrequest, sk_space *space)
{
    SK_ASSERT(!subrequest->asking);
    subrequest->asking = true;
    if (!space->status.why) subrequest->wait.deadline += sk_space_patience(space);
    sk_reads_add(&sk_engine_of(space)->pending.reads,
                 &(sk_task){.future = &subrequest->future, .command = sk_slice_text("")});
}
