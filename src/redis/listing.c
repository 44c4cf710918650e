#include "redis/listing.h"

#include "base/alloc.h"

static bool run(sk_machine_job *job, sk_buffer *out, size_t budget)
{
    sk_listing *listing = (sk_listing *)(void *)job;
    if (budget == 0) budget = 1;
    if (!listing->found_all) {
        sk_reply body = {.out = &listing->body, .resp = listing->resp, .end = listing->reply_max};
        listing->machine->work += listing->ops->find(listing, &body, budget);
        job->memory = listing->body.size + (listing->found_all ? 0 : listing->working);
        if (body.over) return false; // without a reply (machine.h)
        if (!listing->found_all) return true;
        listing->ops->head(listing, &(sk_reply){.out = out, .resp = listing->resp});
    }
    size_t left = listing->body.size - listing->told;
    size_t part = left / SK_WORK_BYTES < budget ? left : budget * SK_WORK_BYTES;
    listing->machine->work += part / SK_WORK_BYTES;
    if (part) sk_buffer_append(out, listing->body.data + listing->told, part);
    listing->told += part;
    return listing->told < listing->body.size;
}

static void close_listing(sk_machine_job *job)
{
    sk_listing *listing = (sk_listing *)(void *)job;
    listing->ops->close(listing);
    sk_buffer_deinit(&listing->body);
    sk_free(listing);
}

static const sk_machine_job_ops job_ops = {.run = run, .close = close_listing};

sk_machine_job *sk_listing_begin(sk_listing *listing, const sk_listing_ops *ops, const sk_command_call *call,
                                 sk_machine *machine)
{
    listing->job.ops = &job_ops;
    listing->ops = ops;
    listing->machine = machine;
    listing->reply_max = call->context->reply_max;
    listing->resp = call->reply.resp;
    return &listing->job;
}
