#include "node/router/new_limit.h"

#include "base/alloc.h"
#include "node/client/wait.h"

typedef struct new_limit {
    sk_subrequest subrequest;
    sk_spaces *spaces;
    uint32_t id;
    bool is_made; // the catalogue has taken it
} new_limit;

static bool is_behind(const sk_spaces *spaces, const sk_space_record *record)
{
    const sk_space *space = sk_spaces_find(spaces, record->id);
    if (!space || space->status.remote || !sk_protocol_trusts_leader(space->protocol)) return false;
    if (space->env->identity.witness) return false; // it has no log of the space
    return sk_space_lacks_protection(space, record) || sk_space_lacks_limit(space, record);
}

// One request can alter all numbered databases, which then have the same limit_version.
static bool holds(const new_limit *limit)
{
    const sk_catalogue *known = &limit->spaces->cache.known;
    const sk_space_record *altered = sk_catalogue_by_id(known, limit->id);
    for (size_t i = 0; altered && i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->limit_version == altered->limit_version && is_behind(limit->spaces, record)) return false;
    }
    return true;
}

static enum sk_wait_result poll_limit(sk_wait *wait, sk_reply *reply, bool late)
{
    new_limit *limit = SK_CONTAINER(wait, new_limit, subrequest.wait);
    if (limit->is_made) {
        if (!late && (limit->subrequest.asking || !holds(limit))) return SK_WAIT_ON;
        sk_reply_simple(reply, "OK");
        return SK_WAIT_DONE;
    }
    if (limit->subrequest.asking) return SK_WAIT_ON;
    sk_slice answer = sk_buffer_slice(&limit->subrequest.future.reply);
    if (!sk_slice_equal(answer, sk_slice_text("+OK\r\n"))) {
        sk_buffer_append_slice(reply->out, answer);
        return SK_WAIT_DONE;
    }
    limit->is_made = true;
    wait->deadline = wait->client->env->now + wait->client->env->config.request_timeout;
    sk_subrequest_catch_up(&limit->subrequest, limit->spaces->list[SK_SPACE_SYSTEM]);
    return SK_WAIT_ON;
}

void sk_new_limit_begin(sk_databases *databases, sk_client *client, uint64_t slot, uint32_t id, sk_slice alter)
{
    static const sk_wait_ops ops = {.poll = poll_limit, .close = sk_subrequest_close};
    new_limit *limit = sk_alloc_zeroed(sizeof *limit);
    limit->spaces = databases->spaces;
    limit->id = id;
    sk_subrequest *subrequest = &limit->subrequest;
    sk_subrequest_init(&databases->subrequests, subrequest, &ops, client);
    subrequest->future.remote = subrequest->future.expires = true; // it ends as a client's own request would
    subrequest->wait.when = SK_WAIT_TURNS;
    subrequest->wait.deadline = SK_NEVER;
    sk_subrequest_submit(subrequest, limit->spaces->list[SK_SPACE_SYSTEM], alter); // even if the client has gone
    sk_wait_begin(&subrequest->wait, client, slot);
}
