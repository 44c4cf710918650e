// One agent fills a stream and one a series, with input that follows from its number; a third pauses and resumes the
// rules on them. The others read what the rules make: at any time that is the beginning of what a plain calculation
// gives, and in the end all of it. So each input has taken effect once, and each window has fired once.
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "sim/history/keys.h"
#include "sim/roles/role.h"

enum { STREAM, SERIES, PAUSER, SOURCES = PAUSER };
enum { INPUTS_MAX = 160, BAD_EVERY = 7, RESULTS_MAX = 2 * INPUTS_MAX, RESULT_SIZE = 96 };
enum { WINDOW = 60, EVERY = 30, LATE = 10, ABOVE = 360, CLEAR = 240 };
enum rule_output { TAKEN, ERRORS, SUMS, ALARMS, HEARD, OUTPUTS };
enum rule_request { ASKED_SETUP, ASKED_WRITE, ASKED_READ, ASKED_OTHER };

static const char *const rule_names[] = {"take", "sums", "hot"};
static const char *const output_keys[OUTPUTS] = {"in-taken", "rule:take:errors", "sums", "alarms", "heard"};

typedef struct rules_state {
    uint32_t setup;         // requests of it that have succeeded
    uint32_t done[SOURCES]; // inputs that are acknowledged
    bool closed[SOURCES];   // no further one is under way, or will be
    bool whole[OUTPUTS];
    enum rule_request asked[SIM_AGENTS];
    uint32_t about[SIM_AGENTS]; // the step of the setup, the input or the output
} rules_state;

// ---- The input, and what must come of it ----

// Pairs come in the wrong order, within LATE. There are gaps of many windows.
static uint64_t time_of(uint32_t index)
{
    return 100 + 10 * (index ^ 1) + 1000 * (index / 24);
}

static uint64_t value_of(const sim_role_call *call, uint32_t index)
{
    return sk_hash_mix(call->world->swarm.seed, index) % 100;
}

typedef struct rule_results {
    uint32_t count;
    char list[RESULTS_MAX][RESULT_SIZE];
} rule_results;

static void expect_windows(const sim_role_call *call, enum rule_output output, uint32_t inputs, rule_results *out)
{
    uint64_t newest = inputs ? time_of((inputs - 1) & ~1u) : 0;
    bool firing = false;
    for (uint64_t end = EVERY; end + LATE <= newest; end += EVERY) {
        uint64_t sum = 0, count = 0;
        for (uint32_t i = 0; i < inputs; i++) {
            bool within = time_of(i) < end && time_of(i) + WINDOW >= end;
            count += within;
            sum += within ? value_of(call, i) : 0;
        }
        if (!count || (output != SUMS && (firing ? sum > CLEAR : sum <= ABOVE))) continue;
        firing = !firing;
        const char *event = output == SUMS ? "window" : firing ? "firing" : "resolved";
        char *text = out->list[out->count++];
        if (output != HEARD) snprintf(text, RESULT_SIZE, "%s %" PRIu64 " %" PRIu64, event, end, sum);
        else
            snprintf(text, RESULT_SIZE,
                     "{\"rule\":\"hot\",\"event\":\"%s\",\"series\":\"s\",\"time\":%" PRIu64 ",\"value\":%" PRIu64 "}",
                     event, end, sum);
    }
}

static void expect(const sim_role_call *call, enum rule_output output, rule_results *out)
{
    const rules_state *state = call->state;
    uint32_t source = output >= SUMS, inputs = state->done[source] + !state->closed[source];
    out->count = 0;
    if (source == SERIES) expect_windows(call, output, inputs, out);
    for (uint32_t n = 1; source == STREAM && n <= inputs; n++) {
        if ((n % BAD_EVERY == 0) == (output == ERRORS)) snprintf(out->list[out->count++], RESULT_SIZE, "%u", n);
    }
}

// ---- Requests ----

static const char *prefix_of(const sim_role_call *call)
{
    return call->world->swarm.own_space ? SIM_DATA_PREFIX : "";
}

// False: it is done. The function fails after it has written.
static bool ask_setup(const sim_role_call *call, uint32_t step, sk_buffer *out)
{
    static const char library[] =
        "#!lua name=rules\\nredis.register_function('take', function(keys, args) "
        "redis.call('XADD', keys[1] .. '-taken', '*', 'n', args[3]) if args[3] % 7 == 0 then error('bad') end end)";
    const char *prefix = prefix_of(call);
    if (step == 0) sk_buffer_append_text(out, "MQTT LINK alarm STREAM heard MAXLEN 1000\r\n");
    if (step == 1)
        sk_buffer_printf(
            out, "CLIENT REPLY SKIP\r\nSELECT %d\r\nFUNCTION LOAD REPLACE \"%s\"\r\nCLIENT REPLY SKIP\r\nSELECT 0\r\n",
            prefix[0] ? 2 : 0, library);
    if (step == 2) sk_buffer_printf(out, "RULE CREATE %stake STREAM %sin CALL take\r\n", prefix, prefix);
    if (step != 3 && step != 4) return step < 3;
    sk_buffer_printf(out, "RULE CREATE %s%s SERIES FILTER a=b WINDOW %d EVERY %d LATE %d AGGREGATION sum", prefix,
                     rule_names[step - 2], WINDOW, EVERY, LATE);
    if (step == 3) sk_buffer_printf(out, " TO %ssums\r\n", prefix);
    else sk_buffer_printf(out, " ABOVE %d CLEAR %d PUBLISH alarm\r\n", ABOVE, CLEAR);
    return true;
}

// An input is sent until it is acknowledged, and a repetition changes nothing.
static void ask_write(const sim_role_call *call, uint32_t index, sk_buffer *out)
{
    if (call->agent == STREAM) sk_buffer_printf(out, "XADD %sin %u-0 n %u\r\n", prefix_of(call), index + 1, index + 1);
    else
        sk_buffer_printf(out, "TS.ADD %ss %" PRIu64 " %" PRIu64 " ON_DUPLICATE LAST LABELS a b\r\n", prefix_of(call),
                         time_of(index), value_of(call, index));
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    rules_state *state = call->state;
    enum rule_request *asked = &state->asked[call->agent];
    uint32_t *about = &state->about[call->agent];
    if (ask_setup(call, *about = state->setup, out)) {
        *asked = ASKED_SETUP;
    } else if (call->agent < SOURCES) {
        *asked = ASKED_WRITE;
        *about = state->done[call->agent];
        if (!state->closed[call->agent] && (*about + 1 < INPUTS_MAX || call->world->healed))
            ask_write(call, *about, out);
    } else if (call->agent == PAUSER) {
        *asked = ASKED_OTHER;
        sk_buffer_printf(out, "RULE %s %s%s\r\n",
                         !call->world->healed && sk_prng_chance(call->prng, 1, 5) ? "PAUSE" : "RESUME", prefix_of(call),
                         rule_names[sk_prng_below(call->prng, 3)]);
    } else if (call->world->healed || sk_prng_chance(call->prng, 1, 4)) {
        *asked = ASKED_READ;
        *about = (uint32_t)sk_prng_below(call->prng, OUTPUTS);
        sk_buffer_printf(out, "XRANGE %s%s - +\r\n", *about == HEARD ? "" : prefix_of(call), output_keys[*about]);
    }
}

// ---- Replies ----

static void describe(enum rule_output output, const sk_resp_value *fields, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_buffer_append_slice(out, sk_resp_field(fields, output < SUMS     ? "n"
                                                      : output == HEARD ? "payload"
                                                                        : "event")
                                    ->text);
    for (size_t i = 0; (output == SUMS || output == ALARMS) && i < 2; i++) {
        sk_buffer_append_byte(out, ' ');
        sk_buffer_append_slice(out, sk_resp_field(fields, i ? "value" : "time")->text);
    }
}

static void judge(const sim_role_call *call, enum rule_output output, const sk_resp_value *entries)
{
    rules_state *state = call->state;
    rule_results wanted;
    sk_buffer found = {0};
    expect(call, output, &wanted);
    for (uint32_t i = 0; i < entries->count; i++) {
        describe(output, sk_resp_item(&entries->items[i], 1), &found);
        if (i < wanted.count && sk_slice_equal(sk_buffer_slice(&found), sk_slice_text(wanted.list[i]))) continue;
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "entry %u of the rules' output '%s' is '%.*s' in place of '%s'",
                       i, output_keys[output], (int)found.size, found.size ? (const char *)found.data : "",
                       i < wanted.count ? wanted.list[i] : "nothing");
        break;
    }
    sk_buffer_deinit(&found);
    state->whole[output] |= state->closed[output >= SUMS] && entries->count == wanted.count;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    rules_state *state = call->state;
    uint32_t about = state->about[call->agent];
    bool good = value->type != SK_RESP_FAILURE;
    if (call->left) return true;
    switch (state->asked[call->agent]) {
    case ASKED_SETUP:
        if (good && about == state->setup) state->setup++;
        if (sim_is_error(value, "ERR Function not found") && state->setup == 2) state->setup = 1; // SELECT had failed
        break;
    case ASKED_WRITE:
        if (!good && !sim_is_error(value, "ERR The ID specified")) break;
        state->done[call->agent] = about + 1;
        state->closed[call->agent] = call->world->healed && about >= 30;
        break;
    case ASKED_READ:
        if (good) judge(call, (enum rule_output)about, value);
        break;
    case ASKED_OTHER: break;
    }
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const rules_state *state = call->state;
    for (size_t i = 0; i < OUTPUTS; i++) {
        if (!state->whole[i]) return "a rule has not made all that it should";
    }
    return NULL;
}

const sim_role sim_role_rules = {sizeof(rules_state), ask, hear, NULL, missing, false};
