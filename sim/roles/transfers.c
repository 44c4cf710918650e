// A bank with two accounts in each of three spaces. An account is a ledger: a transfer appends its number to two or
// three of them in one transaction. That shows more than balances would, where two errors can cancel out.
//
//   - An audit, which reads all accounts in one transaction, finds each transfer in all of its accounts or in none.
//   - Every read finds the transfers that anybody knew of when it began, once each, and none that was refused.
//   - The ledgers agree on one order, in which a pipeline's deposits come as they were sent.
//   - Nothing comes between a WATCH and its transfer.
//   - A transaction that nobody waits for any more gives up its place at its node.
//   - In the end no node has a lock or a decision left.
#include "server/command/command.h"
#include "sim/roles/role.h"

enum { ACCOUNTS = 6, DIGITS = 3, TRANSFERS_MAX = 999 };
enum teller_task { CREATE, TRANSFER, WATCHED_TRANSFER, DEPOSITS, READ, AUDIT };

typedef struct transfer {
    uint8_t accounts; // a bit for each
    bool refused;
    bool pipelined;    // behind the one before it
    uint64_t known_at; // when somebody first heard that it has happened; 0: nobody has
} transfer;

typedef struct teller {
    enum teller_task task;
    unsigned replies, heard;
    uint32_t number, account;
    uint64_t began;
    int64_t watched_size; // -1: not known
} teller;

typedef struct transfers_state {
    transfer list[TRANSFERS_MAX + 1];
    uint32_t count, spaces;
    uint64_t time;             // counts replies
    bool transferred, audited; // after all was healed
    sk_ns numbered_at;         // when the last transfer was asked for
    teller tellers[SIM_AGENTS];
    sk_ns crowded[SK_NODES_MAX + 1]; // by node: since when it has had an old transaction; 0: it has not
} transfers_state;

// ---- Requests ----

// The last two accounts are in the space of the run's protocol, if that has one.
static bool has_data_space(const sim_role_call *call)
{
    return call->world->swarm.protocol->created_only;
}

static void write_request(const sim_role_call *call, const char *command, uint32_t account, uint32_t number,
                          sk_buffer *out)
{
    const char *const prefixes[] = {"w:", "x0:", has_data_space(call) ? "d:" : "x1:"};
    sk_buffer_printf(out, "%s %s%u", command, prefixes[account / 2], account);
    if (number) sk_buffer_printf(out, " %0*u", DIGITS, number);
    sk_buffer_append_text(out, "\r\n");
}

static void ask_transfer(const sim_role_call *call, teller *me, sk_buffer *out)
{
    transfers_state *state = call->state;
    transfer *one = &state->list[me->number = ++state->count];
    state->numbered_at = call->world->now;
    if (me->task == WATCHED_TRANSFER) {
        me->account %= 4; // not every protocol can watch
        write_request(call, "WATCH", me->account, 0, out);
        write_request(call, "STRLEN", me->account, 0, out);
    }
    sk_buffer_append_text(out, "MULTI\r\n");
    for (uint32_t i = 0, account = me->account; i < 3; i++) {
        if (!(one->accounts >> account & 1)) write_request(call, "APPEND", account, me->number, out);
        one->accounts |= (uint8_t)(1u << account);
        account = (account + (uint32_t)sk_prng_between(call->prng, 1, ACCOUNTS - 1)) % ACCOUNTS;
    }
    sk_buffer_append_text(out, "EXEC\r\n");
}

// The script does not declare its key.
static void ask_deposits(const sim_role_call *call, teller *me, sk_buffer *out)
{
    static const char script[] = "EVAL \"return redis.call('APPEND', ARGV[1], ARGV[2])\" 0";
    transfers_state *state = call->state;
    me->number = state->count + 1;
    for (int i = 0; i < 2; i++) {
        state->list[++state->count] = (transfer){.accounts = (uint8_t)(1u << me->account), .pipelined = i > 0};
        bool scripted = me->account < 2 && sk_prng_chance(call->prng, 1, 2);
        write_request(call, scripted ? script : "APPEND", me->account, state->count, out);
    }
}

// Quick refusals could use up all numbers in seconds. The last ones must last for the minute in which one has to pass.
static bool has_number(const sim_role_call *call)
{
    enum { SPARED = 250 };
    const transfers_state *state = call->state;
    if (state->count < TRANSFERS_MAX - SPARED) return true;
    return state->count < TRANSFERS_MAX && call->world->now >= state->numbered_at + 60 * SK_S / SPARED;
}

static enum teller_task choose(const sim_role_call *call)
{
    static const enum teller_task tasks[] = {TRANSFER, TRANSFER, WATCHED_TRANSFER, DEPOSITS, READ, READ, AUDIT};
    const transfers_state *state = call->state;
    if (state->spaces < (has_data_space(call) ? 1u : 2u)) return CREATE;
    if (call->world->healed) return state->transferred || !has_number(call) ? AUDIT : TRANSFER;
    return state->count < TRANSFERS_MAX / 2 ? tasks[sk_prng_below(call->prng, sizeof tasks / sizeof *tasks)] : READ;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    transfers_state *state = call->state;
    teller *me = &state->tellers[call->agent];
    size_t from = out->size;
    if (state->audited) return;
    *me = (teller){.task = choose(call), .began = state->time, .watched_size = -1};
    me->account = (uint32_t)sk_prng_below(call->prng, ACCOUNTS);
    if (me->task == CREATE) {
        uint32_t n = me->number = state->spaces;
        const char *second = call->world->swarm.second_protocol;
        sk_buffer_printf(out, "SPACE CREATE x%u PREFIX x%u: PROTOCOL %s NUMBER 7%u\r\nSELECT 7%u\r\nSELECT 0\r\n", n, n,
                         second ? second : SK_PROTOCOL_DEFAULT, n, n);
    } else if (me->task == READ) {
        write_request(call, "GET", me->account, 0, out);
    } else if (me->task == AUDIT) {
        sk_buffer_append_text(out, "MULTI\r\n");
        for (uint32_t account = 0; account < ACCOUNTS; account++) write_request(call, "GET", account, 0, out);
        sk_buffer_append_text(out, "EXEC\r\n");
    } else if (me->task == DEPOSITS) {
        ask_deposits(call, me, out);
    } else {
        ask_transfer(call, me, out);
    }
    for (; from < out->size; from++) me->replies += out->data[from] == '\n';
}

// ---- Replies ----

static void wrong(const sim_role_call *call, uint32_t number, const char *what)
{
    sim_world_fail(call->world, SIM_VERDICT_WRONG, "transfer %u %s", number, what);
}

static void note(const sim_role_call *call, uint32_t number, bool happened)
{
    transfers_state *state = call->state;
    transfer *one = &state->list[number];
    if (happened && !one->known_at) one->known_at = state->time;
    one->refused |= !happened;
    if (one->refused && one->known_at) wrong(call, number, "was refused, and has happened");
}

// 0 behind the last.
static uint32_t entry_at(sk_slice ledger, size_t index)
{
    uint32_t number = 0;
    for (size_t at = index * DIGITS; at < (index + 1) * DIGITS && at < ledger.size; at++)
        number = 10 * number + (uint8_t)(ledger.data[at] - '0') % 10u;
    return number;
}

static void check_ledger(const sim_role_call *call, const teller *me, uint32_t account, sk_slice ledger)
{
    const transfers_state *state = call->state;
    bool found[TRANSFERS_MAX + 2] = {0};
    for (uint32_t i = 0, number; (number = entry_at(ledger, i)); i++) {
        if (found[number] || !(state->list[number].accounts >> account & 1)) wrong(call, number, "is booked too often");
        if (found[number + 1] && state->list[number + 1].pipelined) wrong(call, number, "was overtaken in a pipeline");
        found[number] = true;
        note(call, number, true);
    }
    for (uint32_t number = 1; number <= state->count; number++) {
        const transfer *one = &state->list[number];
        if ((one->accounts >> account & 1) && one->known_at && one->known_at <= me->began && !found[number])
            wrong(call, number, "was known, and a later read misses it");
    }
}

// Takes off a transfer that is at the front of all its ledgers, until they are empty.
static void check_audit(const sim_role_call *call, const sk_resp_value *ledgers)
{
    const transfers_state *state = call->state;
    size_t at[ACCOUNTS] = {0};
    uint32_t left = 0;
    for (bool taken = true; taken;) {
        taken = false;
        left = 0;
        for (uint32_t account = 0; account < ACCOUNTS; account++) {
            uint32_t number = entry_at(ledgers[account].text, at[account]), fronts = 0;
            if (!number) continue;
            left = number;
            for (uint32_t i = 0; i < ACCOUNTS; i++)
                fronts |= (uint32_t)(entry_at(ledgers[i].text, at[i]) == number) << i;
            if (fronts != state->list[number].accounts) continue;
            for (uint32_t i = 0; i < ACCOUNTS; i++) at[i] += fronts >> i & 1;
            taken = true;
        }
    }
    if (left) wrong(call, left, "or one before it is half done, or the accounts disagree on their order");
}

static void hear_write(const sim_role_call *call, const teller *me, uint32_t number, const sk_resp_value *value)
{
    transfers_state *state = call->state;
    bool happened = value->type != SK_RESP_FAILURE && value->type != SK_RESP_NULL;
    bool full = sim_is_error(value, "EXECABORT Transaction discarded because of: OOM");
    if (sim_is_error(value, "UNKNOWN it is committed")) note(call, number, true);
    else if (!sim_is_error(value, "UNKNOWN")) note(call, number, happened);
    if (value->count && me->watched_size >= 0 && value->items[0].integer != me->watched_size + DIGITS)
        wrong(call, number, "ran although its watched account had changed");
    state->transferred |= call->world->healed && me->task == TRANSFER && (happened || full);
}

// A vote and an outcome have request-timeout each. Only the system space is waited for as long as it takes.
static void check_places(const sim_role_call *call)
{
    transfers_state *state = call->state;
    const sim_world *world = call->world;
    const sim_computer *computer = &world->computers[call->node];
    sk_ns longest = 3 * world->swarm.request_timeout, *crowded = &state->crowded[call->node];
    bool punctual = !world->swarm.fault[SIM_FAULT_TIMER_LATE] && !world->swarm.fault[SIM_FAULT_SLOW_CPU];
    bool deciding = sk_engine_of(computer->node->spaces.list[SK_SPACE_SYSTEM])->pending.proposals.sent.count;
    if (!punctual || deciding || sk_coordinator_longest(&computer->node->coordinator) <= longest) *crowded = 0;
    else if (*crowded <= computer->steady_since) *crowded = world->now;
    else if (world->now > *crowded + longest)
        sim_world_fail(call->world, SIM_VERDICT_STUCK, "node %u keeps a transaction long after its client", call->node);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    transfers_state *state = call->state;
    teller *me = &state->tellers[call->agent];
    if (call->left || me->heard == me->replies || sim_is_error(value, "ERR clients")) return false;
    state->time++;
    check_places(call);
    bool last = ++me->heard == me->replies, good = value->type != SK_RESP_FAILURE;
    switch (me->task) {
    case CREATE: state->spaces += me->heard == 2 && good && me->number == state->spaces; break;
    case DEPOSITS: hear_write(call, me, me->number + me->heard - 1, value); break;
    case TRANSFER:
    case WATCHED_TRANSFER:
        if (value->type == SK_RESP_INTEGER) me->watched_size = value->integer;
        if (last) hear_write(call, me, me->number, value);
        break;
    case READ:
        if (good) check_ledger(call, me, me->account, value->text);
        break;
    case AUDIT:
        if (value->count != ACCOUNTS) break;
        for (uint32_t account = 0; account < ACCOUNTS; account++)
            check_ledger(call, me, account, value->items[account].text);
        check_audit(call, value->items);
        state->audited |= state->transferred;
        break;
    }
    return last;
}

static const char *missing(const sim_role_call *call)
{
    const transfers_state *state = call->state;
    if (!state->audited) return state->transferred ? "no audit gets through" : "no transfer gets through";
    for (sk_node_id id = 1; id <= call->world->computer_count; id++) {
        const sk_node *node = call->world->computers[id].node;
        if (node && !call->world->computers[id].gone && sk_commit_unfinished_total(&node->spaces))
            return "a lock or a decision is left";
    }
    return NULL;
}

const sim_role sim_role_transfers = {sizeof(transfers_state), ask, hear, NULL, missing, false};
