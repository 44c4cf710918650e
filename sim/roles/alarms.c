// The operator of the workload `site`. It opens and shuts two doors, which one rule judges at each sample and another by
// a query, and it acknowledges and shelves their alarms. From the events alone it follows each alarm's state:
//
//   - each event is one that the state before it allows, so none is doubled, and no reminder follows an acknowledgement;
//   - an id is new exactly if the last alarm of that door was closed;
//   - each sample has its event, and each acknowledgement that was confirmed has one;
//   - in the end ALARM LIST says the same, the query has caught up, and what is firing has been reminded of.
#include <inttypes.h>
#include <stdio.h>

#include "sim/invariants/conservation.h"
#include "sim/roles/role.h"

enum { BY_SAMPLE, BY_QUERY, RULES };
enum { DOORS = 2, SAMPLES_MAX = 60, ID_SIZE = 48 };
enum operator_request { ASKS_RULE, ASKS_SAMPLE, ASKS_ACK, ASKS_EVENTS, ASKS_LIST, ASKS_OTHER };

static const char *const rule_names[RULES] = {"open", "ajar"};

typedef struct followed_alarm {
    uint32_t id, reminders, changes;
    bool reminded; // since it last fired
    bool active, acknowledged, shelved;
    bool may_lapse;    // it has fired on a shelf, or was shelved after its acknowledgement
    uint32_t id_asked; // the newest for which ALARM ACK was sent
} followed_alarm;

typedef struct operator_state {
    uint32_t rules;          // that are made
    uint32_t samples[DOORS]; // that are stored; the n-th has the time n, and is 1 if n is odd
    bool writes;             // `door` has a sample that may or may not be stored
    uint32_t door;
    enum operator_request asked;
    followed_alarm alarms[RULES][DOORS];
    uint32_t last_id, acks_confirmed, acks_told;
    char position[ID_SIZE]; // in the stream of events
    sk_ns not_before;
    bool agrees;
} operator_state;

static bool is_open(const followed_alarm *alarm)
{
    return alarm->id && (alarm->active || !alarm->acknowledged);
}

static const char *state_of(const followed_alarm *alarm)
{
    if (!is_open(alarm)) return "closed";
    return !alarm->active ? "resolved" : alarm->acknowledged ? "acknowledged" : "firing";
}

// ---- Requests ----

// The query names its time, since the nodes' clocks may be anywhere.
static void ask_rule(const operator_state *state, sk_buffer *out)
{
    sk_buffer_printf(out, "RULE CREATE far/%s WHEN '%s REMIND 1s TO far/door-events\r\n", rule_names[state->rules],
                     state->rules == BY_SAMPLE ? "door > 0'"
                                               : "last_over_time(door[1h] @ 1) > 0' EVERY 100ms FOR 50ms");
}

static void ask_sample(operator_state *state, sk_buffer *out)
{
    uint32_t n = state->samples[state->door] + 1;
    state->asked = ASKS_SAMPLE;
    state->writes = true;
    sk_buffer_printf(out, "TS.ADD far/door%u %u %u ON_DUPLICATE BLOCK LABELS __name__ door n %u\r\n", state->door, n,
                     n % 2, state->door);
}

static void ask_events(operator_state *state, sk_buffer *out)
{
    state->asked = ASKS_EVENTS;
    sk_buffer_printf(out, "XRANGE far/door-events %s%s + COUNT 20\r\n", *state->position ? "(" : "-", state->position);
}

static void act(const sim_role_call *call, sk_buffer *out)
{
    operator_state *state = call->state;
    uint64_t choice = sk_prng_below(call->prng, 12), rule = sk_prng_below(call->prng, RULES);
    state->door = (uint32_t)sk_prng_below(call->prng, DOORS);
    followed_alarm *alarm = &state->alarms[rule][state->door];
    state->asked = ASKS_OTHER;
    if (choice < 3 && state->samples[state->door] < SAMPLES_MAX) {
        ask_sample(state, out);
    } else if (choice >= 3 && choice < 6 && alarm->id) {
        state->asked = ASKS_ACK;
        alarm->id_asked = alarm->id;
        sk_buffer_printf(out, "ALARM ACK far/%s %u seen\r\n", rule_names[rule], alarm->id);
    } else if (choice == 6) {
        sk_buffer_printf(out,
                         rule == BY_SAMPLE ? "ALARM SHELVE far/open door%u 400ms\r\n"
                                           : "ALARM SHELVE far/ajar 'door{n=\"%u\"}' 400ms\r\n",
                         state->door);
    } else if (choice == 7 && *state->position) {
        sk_buffer_printf(out, "XTRIM far/door-events MINID %s\r\n", state->position); // the space is small
    } else {
        ask_events(state, out);
    }
    if (sk_prng_chance(call->prng, 1, 3)) state->not_before = call->world->now + sk_prng_below(call->prng, 150 * SK_MS);
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    operator_state *state = call->state;
    if (!sim_conservation_is_set_up(call->world->conservation) || call->world->now < state->not_before) return;
    if (state->rules < RULES) {
        state->asked = ASKS_RULE;
        ask_rule(state, out);
    } else if (state->writes) {
        ask_sample(state, out);
    } else if (!call->world->healed) {
        act(call, out);
    } else if (state->asked != ASKS_EVENTS) {
        ask_events(state, out);
    } else {
        state->asked = ASKS_LIST;
        state->not_before = call->world->now + 200 * SK_MS;
        sk_buffer_append_text(out, "ALARM LIST far/\r\n");
    }
}

// ---- Events ----

static bool field_is(const sk_resp_value *fields, const char *name, const char *text)
{
    return sk_slice_equal(sk_resp_field(fields, name)->text, sk_slice_text(text));
}

static uint32_t number_in(const sk_resp_value *fields, const char *name)
{
    const sk_resp_value *value = sk_resp_field(fields, name);
    return value->type == SK_RESP_INTEGER ? (uint32_t)value->integer : sim_number_of(value->text, UINT32_MAX);
}

// NULL: it is of another rule.
static followed_alarm *alarm_of(operator_state *state, const sk_resp_value *fields)
{
    sk_slice series = sk_resp_field(fields, "series")->text;
    for (size_t rule = 0; rule < RULES; rule++) {
        if (field_is(fields, "rule", rule_names[rule]))
            return &state->alarms[rule][series.size && memchr(series.data, '1', series.size)];
    }
    return NULL;
}

// These return what is wrong with the event, or NULL.

static const char *follow_change(operator_state *state, followed_alarm *alarm, const sk_resp_value *fields, bool begins)
{
    uint32_t id = number_in(fields, "id");
    bool is_new = !is_open(alarm);
    if (alarm->active == begins) return "it is so already";
    if (is_new ? id <= state->last_id : id != alarm->id) return is_new ? "its id is not new" : "its id has changed";
    if (field_is(fields, "rule", rule_names[BY_SAMPLE]) && number_in(fields, "time") != ++alarm->changes)
        return "it is not of the next sample";
    if (is_new) state->last_id = alarm->id = id;
    if (begins) alarm->acknowledged = false;
    alarm->may_lapse = begins && field_is(fields, "state", "shelved");
    uint32_t reminders = number_in(fields, "reminders");
    if ((reminders || !begins) && reminders != (is_new ? 0 : alarm->reminders))
        return "its count of reminders is wrong";
    alarm->reminders = reminders;
    alarm->reminded = false;
    alarm->active = begins;
    return NULL;
}

static const char *follow(operator_state *state, followed_alarm *alarm, const sk_resp_value *fields)
{
    bool is_firing = alarm->active && !alarm->acknowledged;
    if (field_is(fields, "event", "firing")) return follow_change(state, alarm, fields, true);
    if (field_is(fields, "event", "resolved")) return follow_change(state, alarm, fields, false);
    if (number_in(fields, "id") != alarm->id) return "it has another alarm's id";
    if (field_is(fields, "event", "shelved")) {
        alarm->may_lapse |= alarm->acknowledged;
        return field_is(fields, "state", "shelved") ? NULL : "it is not shelved";
    }
    if (field_is(fields, "event", "unshelved")) {
        bool was_held_back = alarm->shelved && (is_firing || (alarm->active && alarm->may_lapse));
        alarm->acknowledged = alarm->may_lapse = false;
        return was_held_back ? NULL : "nothing was held back";
    }
    if (field_is(fields, "event", "reminder")) {
        if (!is_firing || alarm->shelved || !field_is(fields, "state", "firing")) return "nobody is to be reminded";
        alarm->reminded = true;
        return number_in(fields, "reminders") == ++alarm->reminders ? NULL : "it is not the next reminder";
    }
    if (!field_is(fields, "event", "acknowledged")) return "there is no cause for it";
    if (alarm->acknowledged || alarm->id_asked != alarm->id) return "nobody has asked for it";
    alarm->acknowledged = true;
    state->acks_told++;
    return field_is(fields, "comment", "seen") ? NULL : "the comment is lost";
}

static void hear_event(const sim_role_call *call, const sk_resp_value *entry)
{
    operator_state *state = call->state;
    const sk_resp_value *fields = sk_resp_item(entry, 1);
    sk_slice position = sk_resp_item(entry, 0)->text, event = sk_resp_field(fields, "event")->text;
    followed_alarm *alarm = alarm_of(state, fields);
    snprintf(state->position, sizeof state->position, "%.*s", (int)position.size, (const char *)position.data);
    const char *wrong = alarm ? follow(state, alarm, fields) : "no such rule was made";
    if (!wrong) alarm->shelved = field_is(fields, "state", "shelved");
    if (!wrong && !alarm->shelved && !field_is(fields, "state", state_of(alarm))) wrong = "it leaves the wrong state";
    SIM_TRACE(&call->world->trace, "operator: %.*s of alarm %u", (int)event.size, event.data, number_in(fields, "id"));
    if (wrong)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "the event '%.*s' of alarm %u is wrong: %s", (int)event.size,
                       event.data, number_in(fields, "id"), wrong);
}

// ---- The end ----

static bool list_agrees(operator_state *state, const sk_resp_value *list)
{
    size_t open = 0, listed = 0;
    for (size_t i = 0; i < (size_t)RULES * DOORS; i++) {
        const followed_alarm *alarm = &state->alarms[i / DOORS][i % DOORS];
        uint32_t samples = state->samples[i % DOORS];
        if (alarm->active != samples % 2 || (i / DOORS == BY_SAMPLE && alarm->changes != samples)) return false;
        if (alarm->active && !alarm->acknowledged && !alarm->reminded) return false;
        open += is_open(alarm);
    }
    for (size_t i = 0; i < list->count; i++) {
        const sk_resp_value *fields = &list->items[i];
        const followed_alarm *alarm = alarm_of(state, fields);
        if (alarm && (number_in(fields, "id") != alarm->id || !field_is(fields, "state", state_of(alarm))))
            return false;
        listed += alarm != NULL;
    }
    return listed == open && state->acks_told >= state->acks_confirmed;
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    operator_state *state = call->state;
    bool failed = value->type == SK_RESP_FAILURE;
    if (call->left) return true;
    if (state->asked == ASKS_SAMPLE && (!failed || sim_text_has(value->text, "BLOCK"))) {
        state->samples[state->door]++;
        state->writes = false;
    }
    if (failed && sk_prng_chance(call->prng, 1, 3)) *call->moves = true;
    if (failed) return true;
    if (state->asked == ASKS_RULE) state->rules++;
    if (state->asked == ASKS_ACK) state->acks_confirmed += value->integer == 1;
    if (state->asked == ASKS_LIST) state->agrees = list_agrees(state, value);
    for (size_t i = 0; state->asked == ASKS_EVENTS && i < value->count; i++) hear_event(call, &value->items[i]);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const operator_state *state = call->state;
    return state->agrees ? NULL : "alarms, their events and the samples do not come to agree";
}

const sim_role sim_role_alarms = {sizeof(operator_state), ask, hear, NULL, missing, true};
