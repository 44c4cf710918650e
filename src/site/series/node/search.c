// TS.MGET, TS.MRANGE, TS.MREVRANGE and TS.QUERYINDEX name no key. Without SELECT they cover the default space and every
// space with a prefix of which this node has a copy. First each is brought as far as the read mode asks; then the reply
// is made in slices from snapshots of all. Rights are checked for each series that is found.
//
// A query does without a space that cannot be brought that far, if this node knows of no series in it. It says so.
//
// In a transaction or a script they are ordinary reads of one whole space. TS.QUERY and TS.QUERYLIST (promql.h) are
// searches too, but are refused there.
#include "base/alloc.h"
#include "node/client/rights.h"
#include "node/client/wait.h"
#include "node/engine/byzantine.h"
#include "node/pending/query.h"
#include "node/router/router.h"
#include "redis/commit/prepared.h"
#include "redis/table.h"
#include "site/series/format/origin.h"
#include "site/series/format/site_scope.h"
#include "site/series/node/device_rights.h"
#include "site/series/node/makers.h"
#include "site/series/node/promql.h"
#include "site/series/state/slices.h"
#include "site/series/state/answer.h"
#include "node/members/wall.h"
#include "node/space/note_use.h"

enum { BUDGET = 1000 };
static const sk_ns look_again = 5 * SK_MS, optional_patience = 500 * SK_MS;

typedef struct series_search {
    sk_subrequest subrequest; // first
    sk_series_answer_rights rights;
    sk_spaces *spaces;
    const sk_command *command;
    sk_series_answer *answer; // one of the two
    sk_promql_answer *promql;
    sk_promql_pace pace;
    sk_ns give_up_at;
    uint32_t id;                      // of the space that is being brought up to date; 0: none yet
    uint64_t needs;                   // of its session reads
    uint64_t since;                   // its clock when it had caught up; UINT64_MAX: not yet
    uint32_t optional[SK_SPACES_MAX]; // they come last, since one that is given up may leave its question open
    size_t optional_count, optional_begun;
    uint32_t held[SK_SPACES_MAX];
    size_t held_count, told;
    bool found_all;
} series_search;

static bool covers(const sk_client *client, const sk_space *space)
{
    if (space->closing || space->status.remote || !(sk_keyspace_of(space->machine) || space->machine->mergeable))
        return false;
    if (sk_byzantine_is_outsider(sk_engine_of(space))) return false;
    return client->bound ? space->id == client->bound : space->id == SK_SPACE_DEFAULT || space->prefix.size;
}

static sk_space *next_space(const series_search *self, uint32_t after)
{
    for (size_t i = SK_SPACE_DEFAULT; i < self->spaces->count; i++) {
        sk_space *space = self->spaces->list[i];
        if (space->id > after && covers(self->subrequest.wait.client, space)) return space;
    }
    return NULL;
}

static bool may_read(const sk_series_answer_rights *rights, size_t store, sk_slice key, sk_slice labels)
{
    const series_search *self = SK_CONTAINER(rights, series_search, rights);
    const sk_client *client = self->subrequest.wait.client;
    sk_key_scope scope = sk_users_scope(client->all->users, self->held[store]);
    return sk_acl_allows_found(sk_client_user(client), &scope, self->command, key,
                               sk_labels_are_of_copy(labels) ? sk_key_pattern_names_site : NULL);
}

static bool may_know(const void *owner, sk_slice device)
{
    const sk_client *client = ((const series_search *)owner)->subrequest.wait.client;
    return sk_user_may_know_device(client->all->users, sk_client_user(client), device);
}

// ---- Catching up ----

static void begin_space(series_search *self, sk_space *space)
{
    const sk_client *client = self->subrequest.wait.client;
    enum sk_reads_mode mode = client->read_mode == SK_READS_DEFAULT ? space->read_mode : client->read_mode;
    self->id = space->id;
    self->needs = mode == SK_READS_SESSION ? sk_pending_session_needs(&sk_engine_of(space)->pending) : 0;
    self->since = UINT64_MAX;
    if (mode == SK_READS_LINEARIZABLE && !space->protocol->refuses.linearizable_reads)
        sk_subrequest_catch_up(&self->subrequest, space);
}

// A transaction across spaces may have been acknowledged while its part here is only prepared.
static bool is_ready(series_search *self, const sk_space *space)
{
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    if (!sk_local_reads_ready(space, self->needs)) return false;
    if (keyspace && self->since == UINT64_MAX) self->since = keyspace->clock_ms;
    sk_value part;
    for (uint64_t i = 0;
         keyspace && sk_tree_at(&keyspace->metadata.tables[SK_TABLE_PREPARED], i, &(sk_slice){0}, &part); i++) {
        if (part.meta <= self->since) return false;
    }
    return true;
}

// False: a space cannot be read now, and the error has been replied.
static bool hold_spaces(series_search *self, sk_reply *reply)
{
    sk_client *client = self->subrequest.wait.client;
    for (const sk_space *space = next_space(self, 0); space; space = next_space(self, space->id)) {
        sk_command_context context;
        sk_series_store store;
        if (sk_space_is_loading(space)) {
            sk_buffer_append_text(reply->out, SK_REPLY_LOADING);
            return false;
        }
        sk_space_context(space, client->resp, &context);
        if (!sk_machine_series(space->machine, &context, &store) || !store.postings.count) continue;
        if (space->protocol->token) sk_used_spaces_add(&client->used, space);
        sk_series_source *source =
            self->promql ? sk_promql_answer_source(self->promql) : sk_series_answer_source(self->answer);
        if (source) sk_promql_add_space(source, self->spaces, space, &store, client->bound);
        if (!self->promql)
            sk_series_answer_add_store(self->answer, &store,
                                       sk_slice_text(client->bound || space->id == SK_SPACE_DEFAULT ? "" : space->name),
                                       client->bound ? (sk_slice){0} : sk_buffer_slice(&space->prefix));
        self->held[self->held_count++] = space->id;
    }
    sk_device_labels devices = sk_device_labels_for(self->spaces, true, may_know, self);
    if (self->promql) sk_series_source_take_devices(sk_promql_answer_source(self->promql), devices);
    else sk_series_answer_take_devices(self->answer, devices);
    client->space = SK_SPACE_EVERY;
    return true;
}

static bool is_optional(const series_search *self, const sk_space *space)
{
    const sk_client *client = self->subrequest.wait.client;
    sk_command_context context;
    sk_series_store store;
    if (!self->promql || client->bound || space->id == SK_SPACE_DEFAULT || sk_space_is_loading(space)) return false;
    sk_space_context(space, client->resp, &context);
    return !sk_machine_series(space->machine, &context, &store) || !store.postings.count;
}

// NULL: all have had their turn.
static sk_space *next_to_catch_up(series_search *self, sk_ns now)
{
    if (!self->optional_begun) {
        for (sk_space *space = next_space(self, self->id); space; space = next_space(self, space->id)) {
            if (!is_optional(self, space)) return space;
            self->optional[self->optional_count++] = space->id;
        }
        self->give_up_at = now + optional_patience;
    }
    while (self->optional_begun < self->optional_count) {
        sk_space *space = sk_spaces_find(self->spaces, self->optional[self->optional_begun++]);
        if (space && covers(self->subrequest.wait.client, space)) return space;
    }
    return NULL;
}

static void warn_of_optional(series_search *self, const sk_space *space)
{
    sk_buffer text = {0};
    sk_buffer_printf(&text, "this node could not catch up with space '%s', in which it knows of no series%s",
                     space ? space->name : "",
                     self->optional_begun < self->optional_count ? ", and has not asked the other such spaces" : "");
    sk_promql_answer_warn(self->promql, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

static enum sk_wait_result poll_spaces(series_search *self, sk_reply *reply)
{
    sk_wait *wait = &self->subrequest.wait;
    sk_ns now = wait->client->env->now;
    for (;;) {
        sk_space *space = self->id ? sk_spaces_find(self->spaces, self->id) : NULL;
        bool open = space && !space->closing, failed = !self->subrequest.asking && self->subrequest.future.reply.size;
        bool waits = self->subrequest.asking || (open && !is_ready(self, space));
        bool gives_up = (open && failed) || (waits && now >= self->give_up_at);
        if (gives_up && self->optional_begun) {
            warn_of_optional(self, space);
            break;
        }
        if (gives_up) {
            sk_reply_errorf(reply,
                            "CLUSTERDOWN this node could not catch up with space '%s': try again, SELECT one space, or "
                            "use READMODE local",
                            space ? space->name : "");
            return SK_WAIT_DONE;
        }
        wait->deadline = self->subrequest.asking ? self->give_up_at : now + look_again;
        if (waits) return SK_WAIT_ON;
        sk_buffer_clear(&self->subrequest.future.reply);
        if (!(space = next_to_catch_up(self, now))) break;
        begin_space(self, space);
    }
    if (!hold_spaces(self, reply)) return SK_WAIT_DONE;
    wait->when = SK_WAIT_SLICES;
    wait->deadline = SK_NEVER;
    return SK_WAIT_ON;
}

// ---- Replying ----

static enum sk_wait_result poll_answer(series_search *self, sk_reply *reply)
{
    sk_client *client = self->subrequest.wait.client;
    uint64_t work = 0;
    bool finds = !self->found_all;
    if (finds) self->found_all = !sk_series_answer_step(self->answer, &self->rights, BUDGET, &work);
    sk_quota_take(client, work);
    self->subrequest.wait.memory = sk_series_answer_memory(self->answer);
    if (!self->found_all) return SK_WAIT_ON;
    const sk_buffer *body = sk_series_answer_body(self->answer);
    if (!body) {
        sk_client_reply_too_large(client, reply->out);
        return SK_WAIT_DONE;
    }
    if (finds) sk_series_answer_head(self->answer, reply);
    size_t left = body->size - self->told, part = left / SK_WORK_BYTES < BUDGET ? left : (size_t)BUDGET * SK_WORK_BYTES;
    sk_buffer_append_slice(reply->out, sk_buffer_part(body, self->told, part));
    sk_quota_take(client, part / SK_WORK_BYTES);
    self->told += part;
    return part < left ? SK_WAIT_ON : SK_WAIT_DONE;
}

static enum sk_wait_result poll(sk_wait *wait, sk_reply *reply, bool late)
{
    (void)late;
    series_search *self = SK_CONTAINER(wait, series_search, subrequest.wait);
    enum sk_wait_result result = wait->when == SK_WAIT_SLICES ? SK_WAIT_ON : poll_spaces(self, reply);
    if (wait->when == SK_WAIT_SLICES && self->promql) return sk_promql_poll(self->promql, wait, &self->pace, reply);
    return wait->when == SK_WAIT_SLICES ? poll_answer(self, reply) : result;
}

static void close_search(sk_wait *wait)
{
    series_search *self = SK_CONTAINER(wait, series_search, subrequest.wait);
    if (self->promql) sk_promql_answer_close(self->promql);
    else sk_series_answer_close(self->answer);
    for (size_t i = 0; i < self->held_count; i++) {
        sk_space *space = sk_spaces_find(self->spaces, self->held[i]);
        if (space) sk_space_touch(space); // it has memory to give back
    }
    sk_subrequest_close(wait);
}

// True: the error has been replied, unless the request may go on as an ordinary read.
static bool cannot_search(const sk_spaces *spaces, sk_client *client, const sk_request *request, sk_reply *refusal)
{
    const sk_space *space = client->bound ? sk_spaces_find(spaces, client->bound) : NULL;
    if (sk_catalogue_cache_lost(&spaces->cache)) {
        sk_buffer_append_text(refusal->out, SK_REPLY_SPACES_CHANGING);
        return true;
    }
    if (!client->bound || (space && covers(client, space))) return false;
    (void)sk_client_allows(client, request, "space", NULL, refusal);
    return true;
}

// False: it reads a selected space that this node has no copy of.
static bool start(sk_subrequests *subrequests, sk_spaces *spaces, sk_client *client, const sk_request *request)
{
    static const sk_wait_ops ops = {.poll = poll, .close = close_search};
    sk_env *env = client->env;
    sk_reply refusal = {.out = &env->scratch, .resp = client->resp};
    sk_buffer_clear(refusal.out);
    if (cannot_search(spaces, client, request, &refusal))
        return refusal.out->size && sk_client_refuse(client, request->command, refusal.out);
    series_search *self = sk_alloc_zeroed(sizeof *self);
    if (sk_promql_is_command(request->argv[0]))
        self->promql = sk_promql_begin(spaces, client, request, &self->rights, &refusal);
    else
        self->answer =
            sk_series_answer_open(request->argc, request->argv, SK_LEVEL, env->config.reply_size_max, &refusal);
    if (!self->answer && !self->promql) {
        sk_free(self);
        return sk_client_refuse(client, request->command, refusal.out);
    }
    if (self->answer)
        sk_series_answer_set_time(self->answer, sk_wall_look(spaces->list[SK_SPACE_DEFAULT]->members).now_ms);
    self->pace.since = env->now;
    self->rights.may_read = may_read;
    self->spaces = spaces;
    self->command = client->last_command = request->command;
    self->give_up_at = env->now + env->config.request_timeout;
    sk_subrequest_begin(subrequests, &self->subrequest, &ops, client, sk_client_open_slot(client, request->command));
    return true;
}

// TS.REMOVE key DEFAULT is for a series that a link has named with another space's prefix.
static bool stays(const sk_request *request)
{
    return request->command->run == sk_run_ts_remove && request->argc > 2;
}

const sk_part_routing sk_series_routing = {.rewrite = sk_policy_name_maker, .stays = stays, .find = start};
