#include "node/commit/coordinator.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/internal_reply.h"
#include "node/env/audit.h"
#include "redis/commit/decisions.h"
#include "redis/commit/prepared.h"

enum { OWN_MAX = 1024, SUSPECTS_MAX = 1024, CLAIM_MS = 250 };

static const char no_vote[] =
    "-TRYAGAIN not every space has locked its keys and voted in time: certainly not applied, try again\r\n";
static const char no_decision[] =
    "-UNKNOWN it will be applied in all spaces or in none: no decision was heard in time\r\n";
static const char no_replies[] = "-UNKNOWN it is committed in all spaces, but not all of its replies have arrived\r\n";

enum commit_phase { QUEUED, PREPARING, DECIDING, SUSPECTED, RESOLVING, COMMITTING, ABORTING, FORGETTING, ENDED };

typedef struct commit {
    sk_list link;
    sk_coordinator *all;
    sk_commit_id id;
    sk_plan plan;
    enum commit_phase phase;
    size_t voted;          // parts that have said yes
    bool decided;          // it has a decision, and the plan has all of its parts
    sk_commit_part system; // for the steps that go to the system space
    sk_list resolved;      // futures that have their reply
    size_t unanswered;
    sk_ns send_at;    // when to send this phase's steps; SK_NEVER: not waiting for that
    sk_ns tried_at;   // when they were first sent
    uint64_t arrival; // its place in the queues; 0: it is being recovered

    sk_task task; // the client, until it is answered
    sk_ns since;
} commit;

static commit *commit_of(const sk_list *link)
{
    return SK_CONTAINER(link, commit, link);
}

static bool replied(const sk_commit_part *part, const char *beginning)
{
    return sk_text_begins(sk_buffer_slice(&part->future.reply), sk_slice_text(beginning));
}

// ---- This node's queues ----

enum { HASH_SIZE = 8, PLACE_SIZE = 16 };

static sk_slice place_at(const commit *one, size_t offset, uint8_t place[PLACE_SIZE])
{
    memcpy(place, one->plan.keys.data + offset, HASH_SIZE);
    for (int i = 0; i < 8; i++) place[HASH_SIZE + i] = (uint8_t)(one->arrival >> (56 - 8 * i));
    return sk_slice_make(place, PLACE_SIZE);
}

static void set_queued(const commit *one, bool queued)
{
    uint8_t place[PLACE_SIZE];
    for (size_t at = 0; at < one->plan.keys.size; at += HASH_SIZE) {
        if (queued) sk_tree_put(&one->all->queues, place_at(one, at, place), (sk_value){0});
        else sk_tree_remove(&one->all->queues, place_at(one, at, place));
    }
    sk_tree_collect(&one->all->garbage, SIZE_MAX);
    one->all->queues_changed = true;
}

static bool is_first(const commit *one)
{
    const sk_tree *queues = &one->all->queues;
    uint8_t place[PLACE_SIZE];
    for (size_t at = 0; at < one->plan.keys.size; at += HASH_SIZE) {
        uint64_t rank = sk_tree_rank(queues, place_at(one, at, place));
        if (rank != sk_tree_rank(queues, sk_slice_make(place, HASH_SIZE))) return false;
    }
    return true;
}

static void answer(commit *one, sk_slice reply)
{
    if (!one->task.client) return;
    sk_client_answer(one->task.client, one->task.slot, reply);
    one->task.client = NULL;
    set_queued(one, false);
}

// ---- Sending ----

static void send_step(commit *one, sk_commit_part *part, sk_commit_step step)
{
    sk_space *space = sk_spaces_find(one->all->spaces, part->space);
    bool prepares = step.kind == SK_STEP_PREPARE;
    part->future.resolved = &one->resolved;
    part->future.remote = true;
    part->future.expires = one->arrival && part != &one->system; // recovery finishes what is left
    part->future.caller = prepares ? one->task.caller : (sk_caller){0};
    one->unanswered++;
    if (!space || space->closing || (prepares && part->routing != sk_space_routing(space))) {
        sk_future_resolve(&part->future, sk_slice_text(SK_REPLY_SPACE_MOVED));
        return;
    }
    step.id = one->id;
    step.part = part->number;
    step.one_key = part->one_key;
    if (part->one_key) step.data = sk_buffer_slice(&part->key);
    sk_buffer bytes = {0};
    sk_commit_step_write(&bytes, &step);
    sk_engine_submit_future(sk_engine_of(space), &part->future, one->task.resp, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

static void send_prepare(commit *one)
{
    sk_commit_part *part = &one->plan.parts[one->voted];
    send_step(one, part,
              (sk_commit_step){.kind = SK_STEP_PREPARE,
                               .age_ms = (one->all->env->now - one->since) / SK_MS,
                               .lease_ms = CLAIM_MS,
                               .commands = sk_buffer_slice(&part->commands),
                               .tickets = sk_buffer_slice(&part->tickets)});
}

static void send_decide(commit *one)
{
    SK_ASSERT(one->voted == one->plan.count);
    sk_buffer parts = {0};
    sk_plan_write(&one->plan, &parts);
    send_step(one, &one->system, (sk_commit_step){.kind = SK_STEP_DECIDE, .data = sk_buffer_slice(&parts)});
    sk_buffer_deinit(&parts);
}

// To the parts that have voted yes, and to the next one: it may have a claim, or its vote may have been lost.
static void send_outcome(commit *one, enum sk_commit_step_kind kind)
{
    for (size_t i = 0; i <= one->voted && i < one->plan.count; i++)
        send_step(one, &one->plan.parts[i], (sk_commit_step){.kind = kind});
}

static void send_phase(commit *one)
{
    SK_ASSERT(!one->unanswered);
    one->send_at = SK_NEVER;
    switch (one->phase) {
    case PREPARING: send_prepare(one); break;
    case DECIDING: send_decide(one); break;
    case RESOLVING: send_step(one, &one->system, (sk_commit_step){.kind = SK_STEP_RESOLVE}); break;
    case COMMITTING: send_outcome(one, SK_STEP_COMMIT); break;
    case ABORTING: send_outcome(one, SK_STEP_ABORT); break;
    case FORGETTING: send_step(one, &one->system, (sk_commit_step){.kind = SK_STEP_FORGET}); break;
    default: break;
    }
}

static void enter(commit *one, enum commit_phase phase)
{
    one->phase = phase;
    one->tried_at = one->all->env->now;
    send_phase(one);
}

static void retry_later(commit *one)
{
    one->send_at = sk_locked_retry_at(one->all->env->now, one->tried_at, one->plan.bytes);
}

// ---- Answers ----

static void give_up(commit *one, sk_slice reply)
{
    answer(one, reply);
    one->all->aborted++;
    enter(one, one->phase == QUEUED ? ENDED : ABORTING);
}

static void on_vote(commit *one)
{
    const sk_commit_part *part = &one->plan.parts[one->voted];
    sk_slice vote = sk_buffer_slice(&part->future.reply);
    if (!one->task.client || sk_is_internal_reply(vote) || replied(part, "-UNKNOWN")) {
        give_up(one, sk_slice_text(no_vote));
    } else if (sk_is_locked_reply(vote)) {
        retry_later(one);
    } else if (!replied(part, SK_REPLY_YES)) {
        give_up(one, vote);
    } else if (++one->voted < one->plan.count) {
        enter(one, PREPARING);
    } else {
        one->task.deadline = one->all->env->now + one->all->env->config.request_timeout;
        enter(one, one->plan.writes ? DECIDING : COMMITTING);
    }
}

static void on_decision(commit *one)
{
    if (replied(&one->system, SK_REPLY_COMMITTED)) {
        one->decided = true;
        one->all->committed++;
        enter(one, COMMITTING);
    } else if (replied(&one->system, SK_REPLY_LOCKED) && one->task.client) {
        retry_later(one);
    } else if (replied(&one->system, SK_REPLY_ABORTED)) {
        give_up(one, sk_slice_text(no_vote));
    } else {
        answer(one, sk_slice_text(no_decision));
        enter(one, ENDED);
    }
}

static void on_resolution(commit *one)
{
    if (replied(&one->system, SK_REPLY_COMMITTED)) enter(one, COMMITTING);
    else enter(one, replied(&one->system, SK_REPLY_ABORTED) ? ABORTING : ENDED);
}

static bool is_confirmed(const sk_commit_part *part)
{
    return replied(part, "*") || replied(part, SK_REPLY_DONE);
}

// A node that has not heard of a space yet must not take it for dropped.
static bool is_dropped(const sk_spaces *spaces, uint32_t id)
{
    const sk_catalogue *catalogue = sk_catalogue_machine_get(spaces->list[SK_SPACE_SYSTEM]->machine, NULL);
    return id >= SK_SPACE_FIRST_ID && id < catalogue->next_id && !sk_catalogue_by_id(catalogue, id);
}

static void report_lost(sk_coordinator *coordinator, const sk_commit_part *part)
{
    static const char what[] = "a space was dropped before it confirmed its part of a committed transaction";
    coordinator->lost_parts++;
    sk_log(coordinator->env->sink, SK_LOG_WARN, "msg=\"%s\" space_id=%u", what, part->space);
    sk_audit(coordinator->env, &(sk_audit_event){.event = "transaction",
                                                 .user = "",
                                                 .from = "",
                                                 .what = what,
                                                 .outcome = "split",
                                                 .position = coordinator->spaces->list[SK_SPACE_SYSTEM]->applied});
}

// If every part of a read replies, none was aborted, so there was a moment when it held all its locks.
static void on_committed(commit *one)
{
    sk_buffer reply = {0};
    if (one->task.client && sk_plan_merge_replies(&one->plan, &reply)) answer(one, sk_buffer_slice(&reply));
    else answer(one, sk_slice_text(one->decided ? no_replies : no_vote));
    sk_buffer_deinit(&reply);

    const sk_commit_part *parts = one->plan.parts;
    bool complete = one->decided;
    for (size_t i = 0; i < one->plan.count; i++)
        complete &= is_confirmed(&parts[i]) || is_dropped(one->all->spaces, parts[i].space);
    for (size_t i = 0; complete && i < one->plan.count; i++) {
        if (!is_confirmed(&parts[i])) report_lost(one->all, &parts[i]);
    }
    enter(one, complete ? FORGETTING : ENDED);
}

static void on_answers(commit *one)
{
    switch (one->phase) {
    case PREPARING: on_vote(one); break;
    case DECIDING: on_decision(one); break;
    case RESOLVING: on_resolution(one); break;
    case COMMITTING: on_committed(one); break;
    default: enter(one, ENDED); break;
    }
}

// ---- Time ----

// Only the client stops waiting: a step that is under way still gets its answer, or expires.
static void on_timeout(commit *one)
{
    if (!one->unanswered) give_up(one, sk_slice_text(no_vote));
    else if (one->phase == DECIDING) answer(one, sk_slice_text(no_decision));
    else answer(one, sk_slice_text(one->decided ? no_replies : no_vote));
}

static bool is_unfinished(const commit *one)
{
    const sk_spaces *spaces = one->all->spaces;
    if (one->decided)
        return sk_decisions_has(sk_catalogue_machine_keyspace(spaces->list[SK_SPACE_SYSTEM]->machine), &one->id);
    const sk_space *space = sk_spaces_find(spaces, one->plan.parts[0].space);
    const sk_keyspace *votes = space ? sk_votes_of(space) : NULL;
    return votes && sk_prepared_has(votes, &one->id, one->plan.parts[0].number);
}

static void recover(commit *one)
{
    bool needed = is_unfinished(one) && !one->all->env->stopping;
    one->all->recovered += needed;
    enter(one, !needed ? ENDED : one->decided ? COMMITTING : RESOLVING);
}

// Ids follow the order of starts, since aborting one transaction aborts its coordinator's earlier ones too.
static void start(commit *one)
{
    const sk_identity *identity = &one->all->env->identity;
    uint64_t life = sk_space_own_life(one->all->spaces->list[SK_SPACE_SYSTEM]);
    one->id = sk_commit_id_make(sk_get_u32(identity->cluster.bytes), identity->node, life, ++one->all->number);
    enter(one, PREPARING);
}

static void turn(commit *one, bool queues_changed)
{
    sk_ns now = one->all->env->now;
    while (!sk_list_empty(&one->resolved)) {
        sk_list_remove(one->resolved.next);
        if (!--one->unanswered) on_answers(one);
    }
    if (one->task.client && one->task.deadline <= now) on_timeout(one);
    if (one->phase == QUEUED && queues_changed && is_first(one)) start(one);
    if (one->send_at > now) return;
    if (one->phase == SUSPECTED) recover(one);
    else send_phase(one);
}

// ---- All transactions ----

static commit *open_commit(sk_coordinator *coordinator, sk_plan *plan, enum commit_phase phase, sk_ns send_at)
{
    SK_ASSERT(plan->count);
    commit *one = sk_alloc(sizeof *one);
    *one = (commit){.all = coordinator, .plan = *plan, .phase = phase, .send_at = send_at, .task.resp = 2};
    one->system.space = SK_SPACE_SYSTEM;
    coordinator->bytes += plan->bytes;
    *plan = (sk_plan){0};
    sk_list_init(&one->resolved);
    sk_list_push_back(&coordinator->list, &one->link);
    return one;
}

static void close_commit(commit *one)
{
    if (one->arrival) one->all->own_count--;
    else one->all->suspect_count--;
    one->all->bytes -= one->plan.bytes;
    sk_list_remove(&one->link);
    sk_plan_deinit(&one->plan);
    sk_buffer_deinit(&one->system.future.reply);
    sk_free(one);
}

void sk_coordinator_init(sk_coordinator *coordinator, sk_env *env, sk_spaces *spaces)
{
    *coordinator = (sk_coordinator){.env = env, .spaces = spaces};
    sk_list_init(&coordinator->list);
    sk_tree_init(&coordinator->queues, &coordinator->garbage);
}

void sk_coordinator_deinit(sk_coordinator *coordinator)
{
    while (!sk_list_empty(&coordinator->list)) close_commit(commit_of(coordinator->list.next));
    sk_tree_drop(&coordinator->queues);
    sk_tree_garbage_deinit(&coordinator->garbage);
}

static bool is_overdue(const sk_coordinator *coordinator, uint32_t id)
{
    sk_space *space = sk_spaces_find(coordinator->spaces, id);
    return space && sk_proposals_overdue(&sk_engine_of(space)->pending.proposals);
}

// It would hold its place here, and its keys in the other spaces, until its time is up.
static bool needs_sick_space(const sk_coordinator *coordinator, const sk_plan *plan)
{
    bool sick = plan->writes && is_overdue(coordinator, SK_SPACE_SYSTEM);
    for (size_t i = 0; i < plan->count; i++) sick |= is_overdue(coordinator, plan->parts[i].space);
    return sick;
}

const char *sk_coordinator_begin(sk_coordinator *coordinator, sk_plan *plan, sk_client *client, uint64_t slot)
{
    const sk_env *env = coordinator->env;
    if (sk_client_close_if_overtaking(client)) return SK_ERR_OVERTAKING;
    if (needs_sick_space(coordinator, plan))
        return "TRYAGAIN a space of this transaction takes no writes at present: certainly not applied, try again";
    if (coordinator->own_count == OWN_MAX || coordinator->bytes >= env->config.origin_bytes_max)
        return "TRYAGAIN too many transactions wait here: certainly not applied, try again";
    commit *one = open_commit(coordinator, plan, QUEUED, SK_NEVER);
    coordinator->own_count++;
    one->arrival = ++coordinator->number;
    one->since = env->now;
    one->task = (sk_task){.client = client,
                          .slot = slot,
                          .deadline = env->now + env->config.request_timeout,
                          .caller = client->caller,
                          .resp = client->resp};
    set_queued(one, true);
    return NULL;
}

void sk_coordinator_suspect(sk_coordinator *coordinator, const sk_commit_id *id, sk_plan *plan, bool decided, sk_ns at)
{
    if (coordinator->suspect_count == SUSPECTS_MAX) return;
    for (sk_list *link = coordinator->list.next; link != &coordinator->list; link = link->next) {
        commit *known = commit_of(link);
        if (known->arrival || known->decided != decided || memcmp(&known->id, id, sizeof *id) != 0) continue;
        if (known->plan.parts[0].number != plan->parts[0].number) continue;
        if (known->phase == SUSPECTED) known->send_at = sk_earlier(known->send_at, at);
        return;
    }
    commit *one = open_commit(coordinator, plan, SUSPECTED, at);
    coordinator->suspect_count++;
    one->id = *id;
    one->decided = decided;
    one->voted = one->plan.count;
}

void sk_coordinator_turn(sk_coordinator *coordinator)
{
    bool queues_changed = coordinator->queues_changed;
    coordinator->queues_changed = false;
    for (sk_list *link = coordinator->list.next; link != &coordinator->list;) {
        commit *one = commit_of(link);
        link = link->next;
        turn(one, queues_changed);
        SK_ASSERT(one->phase != ENDED || (!one->task.client && !one->unanswered));
        if (one->phase == ENDED) close_commit(one);
    }
}

sk_ns sk_coordinator_deadline(const sk_coordinator *coordinator)
{
    sk_ns at = SK_NEVER;
    for (const sk_list *link = coordinator->list.next; link != &coordinator->list; link = link->next) {
        const commit *one = commit_of(link);
        if (coordinator->queues_changed || !sk_list_empty(&one->resolved)) return 0;
        at = sk_earlier(at, sk_earlier(one->send_at, one->task.client ? one->task.deadline : SK_NEVER));
    }
    return at;
}

sk_ns sk_coordinator_longest(const sk_coordinator *coordinator)
{
    for (sk_list *link = coordinator->list.next; link != &coordinator->list; link = link->next) {
        if (commit_of(link)->arrival) return coordinator->env->now - commit_of(link)->since;
    }
    return 0;
}

bool sk_coordinator_is_idle(const sk_coordinator *coordinator)
{
    return !coordinator->queues.count;
}
