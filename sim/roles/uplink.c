// Two agents write numbers, to a stream and to series, and sometimes remove some. Two more send each source to a receiver
// that hangs, takes only a part, refuses certain numbers, and loses confirmations.
//
// Entries must first arrive in the order of their IDs. In the end both uplinks are empty, and every acknowledged number
// is at the receiver, or counted as rejected or lost. The stream's counts must add up to what it has accepted.
#include <inttypes.h>
#include <stdlib.h>

#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { STREAM, SERIES, SOURCES };
enum { NUMBERS_MAX = 1500, BAD_EVERY = 37, ACK_SIZE_MAX = 1024 };
enum { ACKNOWLEDGED = 1, REFUSED = 2, ARRIVED = 4 };
enum uplink_request { ASKED_CREATE, ASKED_ADD, ASKED_REMOVE, ASKED_NEXT, ASKED_ACK, ASKED_INFO };

typedef struct uplink_source {
    uint8_t fate[NUMBERS_MAX + 1];
    uint32_t count;
    bool created, closed, judged; // closed: a write was answered after all was healed
    int64_t epoch;                // of the newest entry that has arrived, and its ID
    uint64_t ms, sequence;
} uplink_source;

typedef struct uplink_state {
    uplink_source sources[SOURCES];
    enum uplink_request asked[SIM_AGENTS];
    bool drained[SIM_AGENTS];
    char acks[SIM_AGENTS][ACK_SIZE_MAX]; // what to say next, after the name
} uplink_state;

// The first two agents write.
static uplink_source *source_of(const sim_role_call *call)
{
    return &((uplink_state *)call->state)->sources[call->agent % SOURCES];
}

// Half of the runs lose nothing, so that no loss can hide behind another.
static bool removes(const sim_role_call *call)
{
    return call->world->swarm.seed % 2;
}

static enum uplink_request ask_write(const sim_role_call *call, const char *prefix, sk_buffer *out)
{
    uplink_source *source = source_of(call);
    bool stream = call->agent == STREAM;
    if (removes(call) && !call->world->healed && sk_prng_chance(call->prng, 1, 30)) {
        if (sk_prng_chance(call->prng, 1, 3)) sk_buffer_printf(out, "DEL %s%s\r\n", prefix, stream ? "in" : "s0");
        else if (stream) sk_buffer_printf(out, "XTRIM %sin MAXLEN 2\r\n", prefix);
        else sk_buffer_printf(out, "TS.DEL %ss1 %u +\r\n", prefix, 16 * source->count);
        return ASKED_REMOVE;
    }
    uint32_t number = ++source->count;
    // Times are all different, and one in four is late.
    uint32_t time =
        16 * number + 160 - (sk_prng_chance(call->prng, 1, 4) ? 17 * (uint32_t)sk_prng_between(call->prng, 1, 9) : 0);
    if (stream) sk_buffer_printf(out, "XADD %sin * n %u\r\n", prefix, number);
    else
        sk_buffer_printf(out, "TS.ADD %ss%u %u %u RETENTION %d LABELS up 1\r\n", prefix, number % 3, time, number,
                         removes(call) ? 400 : 0);
    return ASKED_ADD;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    uplink_state *state = call->state;
    uplink_source *source = source_of(call);
    enum uplink_request *asked = &state->asked[call->agent];
    const char *prefix = call->world->swarm.own_space ? SIM_DATA_PREFIX ":" : "w:";
    uint32_t which = call->agent % SOURCES;
    char *ack = state->acks[call->agent];
    if (call->fresh && sk_prng_chance(call->prng, 1, 2)) ack[0] = 0; // it is another process
    if (!source->created) {
        *asked = ASKED_CREATE;
        if (which == STREAM) sk_buffer_printf(out, "UPLINK CREATE %sup0 STREAM %sin TRIM\r\n", prefix, prefix);
        else sk_buffer_printf(out, "UPLINK CREATE %sup1 SERIES FILTER up=1\r\n", prefix);
    } else if (call->agent < SOURCES) {
        if (!source->closed && source->count < (call->world->healed ? NUMBERS_MAX : NUMBERS_MAX / 2))
            *asked = ask_write(call, prefix, out);
    } else if (ack[0]) {
        *asked = ASKED_ACK;
        sk_buffer_printf(out, "UPLINK ACK %sup%u %s\r\n", prefix, which, ack);
    } else if (state->drained[call->agent] && !source->judged) {
        *asked = ASKED_INFO;
        sk_buffer_printf(out, "UPLINK INFO %sup%u\r\n", prefix, which);
    } else if (!source->judged) {
        *asked = ASKED_NEXT;
        sk_buffer_printf(out, "UPLINK NEXT %sup%u COUNT %d%s\r\n", prefix, which, call->agent < 4 ? 3 : 20,
                         sk_prng_chance(call->prng, 1, 2) ? " BLOCK 200" : "");
    }
}

// ---- The receiver ----

static void check_order(const sim_role_call *call, int64_t epoch, sk_slice id)
{
    uplink_source *source = source_of(call);
    char *rest;
    uint64_t ms = strtoull((const char *)id.data, &rest, 10), sequence = strtoull(rest + 1, NULL, 10);
    if (epoch < source->epoch) return; // of a stream that has been deleted since
    if (epoch == source->epoch && (ms < source->ms || (ms == source->ms && sequence <= source->sequence)) &&
        !removes(call))
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "entry %" PRIu64 "-%" PRIu64 " arrives after a later one", ms,
                       sequence);
    source->epoch = epoch;
    source->ms = ms;
    source->sequence = sequence;
}

// False: it has stopped listening.
static bool receive(const sim_role_call *call, int64_t epoch, const sk_resp_value *record, sk_buffer *ack)
{
    uplink_source *source = source_of(call);
    bool stream = call->agent % SOURCES == STREAM;
    const sk_resp_value *value = sk_resp_item(record, 1);
    uint32_t number = sim_number_of(stream ? sk_resp_item(value, 1)->text : value->text, source->count);
    if (!number || source->fate[number] & REFUSED)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "an uplink sends number %u, which was not written", number);
    if (!call->world->healed && sk_prng_chance(call->prng, 1, 12)) return false;
    if (number % BAD_EVERY == 0) {
        sk_buffer_printf(ack, " REJECTED %u bad", number);
        return true;
    }
    if (stream && !(source->fate[number] & ARRIVED)) check_order(call, epoch, sk_resp_item(record, 0)->text);
    source->fate[number] |= ARRIVED;
    return true;
}

static void deliver(const sim_role_call *call, const sk_resp_value *batch)
{
    uplink_state *state = call->state;
    const sk_resp_value *list = sk_resp_field(batch, "records");
    int64_t epoch = sk_resp_field(batch, "epoch")->integer;
    sk_buffer ack = {0};
    sk_buffer_append_slice(&ack, sk_resp_field(batch, "cursor")->text);
    bool confirmed = true;
    for (size_t i = 0; confirmed && i < list->count; i++) {
        const sk_resp_value *samples = sk_resp_item(&list->items[i], 2);
        if (call->agent % SOURCES == STREAM) confirmed = receive(call, epoch, &list->items[i], &ack);
        for (size_t k = 0; confirmed && k < samples->count; k++)
            confirmed = receive(call, epoch, &samples->items[k], &ack);
    }
    if (confirmed && (call->world->healed || sk_prng_chance(call->prng, 4, 5)))
        snprintf(state->acks[call->agent], ACK_SIZE_MAX, "%.*s", (int)ack.size, (const char *)ack.data);
    sk_buffer_deinit(&ack);
}

// ---- Replies ----

static void judge(const sim_role_call *call, const sk_resp_value *info)
{
    uplink_source *source = source_of(call);
    int64_t sent = sk_resp_field(info, "sent")->integer, rejected = sk_resp_field(info, "rejected")->integer;
    int64_t lost = sk_resp_field(info, "lost")->integer, missing = 0, bad = 0, sure = 0, possible = 0;
    if (sk_resp_field(info, "depth")->integer) return;
    for (uint32_t number = 1; number <= source->count; number++) {
        *(number % BAD_EVERY ? &missing : &bad) += source->fate[number] == ACKNOWLEDGED;
        sure += (source->fate[number] & (ACKNOWLEDGED | ARRIVED)) != 0;
        possible += !(source->fate[number] & REFUSED);
    }
    int64_t counted = sent + rejected + lost;
    bool stream = call->agent % SOURCES == STREAM;
    if (missing > lost || missing + bad > lost + rejected || (lost && !removes(call)) || counted < sure ||
        (stream && counted > possible))
        sim_world_fail(call->world, SIM_VERDICT_WRONG,
                       "an uplink of %s counts %" PRId64 " sent, %" PRId64 " rejected and %" PRId64
                       " lost, but of %" PRId64 " records %" PRId64 " are missing and %" PRId64 " were refused",
                       stream ? "a stream" : "series", sent, rejected, lost, sure, missing, bad);
    if (missing) sim_world_reach(call->world, SIM_SOMETIMES_UPLINK_LOST);
    source->judged = true;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    uplink_state *state = call->state;
    uplink_source *source = source_of(call);
    bool failed = value->type == SK_RESP_FAILURE;
    if (call->left) return true;
    switch (state->asked[call->agent]) {
    case ASKED_CREATE: source->created |= !failed; break;
    case ASKED_REMOVE: break;
    case ASKED_ADD:
        if (!sim_is_error(value, "UNKNOWN") && !sim_is_error(value, "ERR clients"))
            source->fate[source->count] |= failed ? REFUSED : ACKNOWLEDGED;
        source->closed = call->world->healed && (!failed || sim_is_error(value, "OOM"));
        break;
    case ASKED_NEXT:
        if (value->type == SK_RESP_MAP) deliver(call, value);
        state->drained[call->agent] = value->type == SK_RESP_NULL && source->closed;
        break;
    case ASKED_ACK:
        if (sim_is_error(value, "ERR this is no cursor"))
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "a cursor is refused");
        if (!failed) state->acks[call->agent][0] = 0;
        break;
    case ASKED_INFO:
        if (!failed) judge(call, value);
        state->drained[call->agent] = false;
        break;
    }
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const uplink_state *state = call->state;
    return state->sources[STREAM].judged && state->sources[SERIES].judged ? NULL : "an uplink does not get empty";
}

const sim_role sim_role_uplink = {sizeof(uplink_state), ask, hear, NULL, missing, false};
