// The people of the workload `site`. One agent makes the true conditions of four rules. The other is the worker of a
// connector `notify`, which crashes and loses answers, and has two recipients, of whom one is often away. Each recipient
// builds a picture from the messages alone.
//
// A minute lasts 50 ms here, so the budget gains a message in 500 ms, and the hold-down is 3 s.
//
//   Nothing is missed
//     - no message passes over a critical alarm for a lesser one, or over one rule for a second alarm of another;
//     - once the faults are over, an alarm waits only until the budget has a message, and an urgent one not even for that;
//     - in the end each picture equals the truth.
//   Nothing is in excess
//     - no message says what was never so, and none repeats what is confirmed;
//     - the budget holds, and no unacknowledged alarm changes more than four times within a hold-down,
//       or a critical one as often as its ration allows besides.
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/numbers.h"
#include "server/command/command.h"
#include "sim/invariants/conservation.h"
#include "sim/roles/role.h"
#include "sim/world/computer.h"

enum { PLANT, WORKER };
enum { FREEZER, DOOR, BATTERY, LOST, RULES }; // the first two are critical; only the last has several subjects
enum { SUBJECTS = 8, SHELVED_SUBJECT = SUBJECTS - 1, SAMPLES_MAX = 40, RECIPIENTS = 2 };
enum { FETCHED = 3, NAMED = 2, BURST = 2, CHANGES_MAX = 4, RATION_MAX = 5 + 4, TOKEN_SIZE = 72 };
// An acknowledgement makes way for a subject's next alarm, and people may still be owed the beginning and the end of the last.
// So the alarms are bounded, or a fast node would gather more than the budget can tell before the run must be over.
enum { ACKNOWLEDGED_MAX = 12 }; // of a subject
enum plant_request { ASKS_SETUP, ASKS_SAMPLE, ASKS_LIST, ASKS_OTHER };
enum worker_request { ASKS_NEXT, ASKS_NOTE, ASKS_CONFIRM };
enum belief { BELIEVES_OVER, BELIEVES_FIRING, BELIEVES_ACKNOWLEDGED };

static const sk_ns refill = 500 * SK_MS, hold = 3 * SK_S;
static const sk_ns slack = 150 * SK_MS; // for gathering, and for a node's estimate of the space's clock
static const sk_ns settling = 1500 * SK_MS, calm_work = 2 * SK_S;

static const char *const rule_names[RULES] = {"freezer", "door", "battery", "lost"};
static const char *const recipient_names[RECIPIENTS] = {"duty", "boss"};

typedef struct true_subject {
    uint32_t samples; // that are stored; the n-th has the time n, and is 1 if n is odd
    uint32_t id;      // of its newest alarm that was listed
    uint32_t id_acknowledged, acknowledged_count;
} true_subject;

typedef struct believed_subject {
    uint32_t id;
    enum belief belief;
    sk_ns missed_since; // its alarm is known to have fired, and no message has said so since; 0: it is not so
    uint32_t missed_id;
    sk_ns changed_at[CHANGES_MAX + RATION_MAX]; // the last changes of this id, oldest first
    char confirmed[TOKEN_SIZE];                 // after the faults
} believed_subject;

typedef struct recipient_picture {
    believed_subject subjects[SUBJECTS];
    sk_ns noted_at, critical_at[RULES];
    uint32_t ordinary_paid; // messages without a critical beginning
    bool is_paid, is_away;
} recipient_picture;

typedef struct named_alarm {
    char token[TOKEN_SIZE];
    uint32_t subject, id;
    enum belief belief;
    bool begins;
} named_alarm;

typedef struct people_state {
    // The plant.
    uint32_t steps; // of the setup that are done
    enum plant_request plant_asks;
    true_subject subjects[SUBJECTS];
    uint32_t subject;
    bool writes; // `subject` has a sample that may or may not be stored
    sk_ns began_at;
    bool has_finished; // and the list of alarms has caught up

    // The worker.
    enum worker_request worker_asks;
    sk_ns asked_at, mishap_at;
    uint32_t to, count;
    named_alarm message[NAMED];
    recipient_picture recipients[RECIPIENTS];
    bool agrees;
    uint64_t clock_ms; // of the space `far`, at `clock_seen_at`
    sk_ns clock_seen_at;
    sk_ns leapt; // what the budget has gained by leaps of that clock
} people_state;

static uint32_t rule_of(uint32_t subject)
{
    return subject < LOST ? subject : LOST;
}

static bool is_critical(uint32_t subject)
{
    return rule_of(subject) < BATTERY;
}

// 0: the faults are not over yet.
static sk_ns calm_since(const sim_world *world)
{
    return world->healed && world->up_at && world->now > world->up_at + settling ? world->up_at + settling : 0;
}

static bool field_is(const sk_resp_value *fields, const char *name, const char *text)
{
    return sk_slice_equal(sk_resp_field(fields, name)->text, sk_slice_text(text));
}

// SUBJECTS: it is none of these.
static uint32_t subject_in(const sk_resp_value *alarm)
{
    sk_slice series = sk_resp_field(alarm, "series")->text;
    if (series.size != strlen("room0") || memcmp(series.data, "room", strlen("room")) != 0) return SUBJECTS;
    return (uint32_t)(series.data[series.size - 1] - '0');
}

// ---- The plant ----

static void ask_setup(const people_state *state, sk_buffer *out)
{
    if (state->steps < RULES) {
        const char *name = rule_names[state->steps];
        sk_buffer_printf(
            out, "RULE CREATE far/%s SERIES FILTER of=%s ABOVE 0 SEVERITY %s UNKNOWN off TO far/told MAXLEN 8\r\n",
            name, name, is_critical(state->steps) ? "critical" : "warning");
        return;
    }
    sk_buffer_printf(
        out, "RECEIVER SET far/people STREAM far/told TO duty TO boss BURST %d DAILY 266400 HOLD 3000 GATHER 25\r\n",
        BURST);
}

static void ask_sample(people_state *state, sk_buffer *out)
{
    uint32_t n = state->subjects[state->subject].samples + 1;
    state->plant_asks = ASKS_SAMPLE;
    state->writes = true;
    sk_buffer_printf(out, "TS.ADD far/room%u %u %u ON_DUPLICATE BLOCK LABELS of %s\r\n", state->subject, n, n % 2,
                     rule_names[rule_of(state->subject)]);
}

static void ask_list(people_state *state, sk_buffer *out)
{
    state->plant_asks = ASKS_LIST;
    sk_buffer_append_text(out, "ALARM LIST far/\r\n");
}

// The door chatters, devices are lost in numbers, and the freezer is seldom heard of.
static void act(const sim_role_call *call, sk_buffer *out)
{
    people_state *state = call->state;
    uint64_t choice = sk_prng_below(call->prng, 20);
    bool has_written = state->plant_asks == ASKS_SAMPLE;
    state->subject = choice < 2   ? FREEZER
                     : choice < 7 ? DOOR
                                  : (uint32_t)sk_prng_below(call->prng, SUBJECTS - LOST) + LOST;
    if (choice == 7 || choice == 8) state->subject = BATTERY;
    if (choice >= 17) state->subject = (uint32_t)sk_prng_below(call->prng, SUBJECTS);
    true_subject *subject = &state->subjects[state->subject];
    state->plant_asks = ASKS_OTHER;
    if (has_written || (choice < 17 && subject->samples >= SAMPLES_MAX && !call->world->healed)) {
        ask_list(state, out);
    } else if (choice < 17) {
        ask_sample(state, out);
    } else if (choice < 19 && subject->id && state->subject != DOOR && subject->acknowledged_count < ACKNOWLEDGED_MAX) {
        SK_ASSERT(refill * SUBJECTS * ACKNOWLEDGED_MAX * 2 / NAMED < call->world->swarm.heal_max);
        subject->acknowledged_count += subject->id_acknowledged != subject->id;
        subject->id_acknowledged = subject->id;
        sk_buffer_printf(out, "ALARM ACK far/%s %u\r\n", rule_names[rule_of(state->subject)], subject->id);
    } else {
        sk_buffer_printf(out, "ALARM SHELVE far/lost room%d 300ms\r\n", SHELVED_SUBJECT);
    }
}

static void plant_asks(const sim_role_call *call, sk_buffer *out)
{
    people_state *state = call->state;
    sk_ns calm = calm_since(call->world);
    if (state->has_finished) return;
    if (state->steps <= RULES) {
        state->plant_asks = ASKS_SETUP;
        if (!state->began_at) state->began_at = call->world->now;
        ask_setup(state, out);
    } else if (state->writes) {
        ask_sample(state, out);
    } else if (!calm || call->world->now < calm + calm_work) {
        act(call, out);
    } else {
        ask_list(state, out);
    }
}

static bool may_be_acknowledged(const people_state *state, uint32_t subject, uint32_t id)
{
    return state->subjects[subject].id_acknowledged >= id;
}

// An alarm that is listed with the time of the newest sample stays firing until the plant acts again.
static void hear_list(const sim_role_call *call, const sk_resp_value *list)
{
    people_state *state = call->state;
    uint32_t current = 0, holding = 0, active = 0;
    for (const sk_resp_value *alarm = list->items; alarm < list->items + list->count; alarm++) {
        uint32_t subject = subject_in(alarm), id = (uint32_t)sk_resp_field(alarm, "id")->integer;
        if (subject >= SUBJECTS || !sk_resp_field(alarm, "active")->integer) continue;
        active++;
        if (sk_resp_field(alarm, "since")->integer != state->subjects[subject].samples) continue;
        current++;
        state->subjects[subject].id = id;
        if (subject == SHELVED_SUBJECT || may_be_acknowledged(state, subject, id)) continue;
        for (size_t i = 0; i < RECIPIENTS; i++) {
            believed_subject *believed = &state->recipients[i].subjects[subject];
            if (believed->missed_since && !may_be_acknowledged(state, subject, believed->missed_id)) continue;
            if (believed->id == id && believed->belief == BELIEVES_FIRING) continue;
            SIM_TRACE(&call->world->trace, "%s is to be told of alarm %u, room %u", recipient_names[i], id, subject);
            believed->missed_since = call->world->now;
            believed->missed_id = id;
        }
    }
    for (size_t i = 0; i < SUBJECTS; i++) holding += state->subjects[i].samples % 2;
    sk_ns calm = calm_since(call->world);
    state->has_finished = calm && call->world->now > calm + calm_work && current == holding && active == holding;
}

static void plant_hears(const sim_role_call *call, const sk_resp_value *value)
{
    people_state *state = call->state;
    bool failed = value->type == SK_RESP_FAILURE;
    if (state->plant_asks == ASKS_SAMPLE && (!failed || sim_text_has(value->text, "BLOCK"))) {
        state->subjects[state->subject].samples++;
        state->writes = false;
    }
    if (!failed && state->plant_asks == ASKS_SETUP) state->steps++;
    if (!failed && state->plant_asks == ASKS_LIST) hear_list(call, value);
}

// ---- Nothing is missed ----

// Was the recipient missing it when the worker asked?
static bool is_missed(const people_state *state, size_t recipient, uint32_t subject)
{
    const believed_subject *believed = &state->recipients[recipient].subjects[subject];
    return believed->missed_since && believed->missed_since < state->asked_at &&
           !may_be_acknowledged(state, subject, believed->missed_id);
}

static sk_ns later_of(sk_ns one, sk_ns other)
{
    return one > other ? one : other;
}

// The node has no message for this recipient.
static void judge_wait(const sim_role_call *call, size_t index)
{
    const people_state *state = call->state;
    const recipient_picture *recipient = &state->recipients[index];
    sk_ns calm = calm_since(call->world);
    for (uint32_t subject = 0; calm && subject < SUBJECTS; subject++) {
        sk_ns due = later_of(calm, recipient->noted_at) + refill;
        if (is_critical(subject))
            due = sk_earlier(due,
                             later_of(later_of(calm, recipient->critical_at[subject]) + refill, recipient->noted_at));
        if (is_missed(state, index, subject) && state->asked_at > due + slack)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "%s still has no message of the alarm of room %u",
                           recipient_names[index], subject);
    }
}

static void judge_order(const sim_role_call *call, size_t index)
{
    const people_state *state = call->state;
    const named_alarm *first = state->message, *last = first + state->count - 1;
    for (uint32_t subject = 0; subject < SUBJECTS; subject++) {
        if (!is_missed(state, index, subject) || first->subject == subject || last->subject == subject) continue;
        bool is_lesser = !last->begins || (is_critical(subject) && !is_critical(last->subject));
        bool has_two_turns = rule_of(first->subject) == rule_of(last->subject) &&
                             rule_of(subject) != rule_of(last->subject) &&
                             is_critical(subject) == is_critical(last->subject);
        if (state->count < NAMED || is_lesser || has_two_turns)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "a message for %s passes over the alarm of room %u",
                           recipient_names[index], subject);
    }
}

static bool pictures_agree(const sim_role_call *call)
{
    const people_state *state = call->state;
    for (size_t i = 0; i < (size_t)RECIPIENTS * SUBJECTS; i++) {
        uint32_t subject = i % SUBJECTS;
        const true_subject *truth = &state->subjects[subject];
        const believed_subject *believed = &state->recipients[i / SUBJECTS].subjects[subject];
        bool holds = truth->samples % 2, is_known = believed->belief != BELIEVES_OVER && believed->id == truth->id;
        bool may_be_unknown = subject == SHELVED_SUBJECT && may_be_acknowledged(state, subject, truth->id);
        if (holds ? !is_known && !may_be_unknown : believed->belief != BELIEVES_OVER) return false;
        if (is_missed(state, i / SUBJECTS, subject)) return false;
    }
    return true;
}

// ---- Nothing is in excess ----

static const char *fault_of(const people_state *state, const believed_subject *believed, const named_alarm *alarm)
{
    uint32_t samples = state->subjects[alarm->subject].samples + (state->writes && state->subject == alarm->subject);
    if (samples < (alarm->belief == BELIEVES_OVER ? 2 : 1)) return "no reading has made it so";
    if (alarm->belief == BELIEVES_ACKNOWLEDGED && !may_be_acknowledged(state, alarm->subject, alarm->id))
        return "nobody has acknowledged it";
    return strcmp(believed->confirmed, alarm->token) != 0 ? NULL : "that was confirmed already";
}

// A message that comes twice, and an alarm that is acknowledged or shelved, may make further changes.
static bool changes_too_often(const sim_role_call *call, believed_subject *believed, const named_alarm *alarm)
{
    const people_state *state = call->state;
    if (believed->id != alarm->id) memset(believed->changed_at, 0, sizeof believed->changed_at);
    if (believed->belief == alarm->belief && !alarm->begins) return false;
    sk_ns oldest = believed->changed_at[is_critical(alarm->subject) ? 0 : RATION_MAX];
    memmove(believed->changed_at, believed->changed_at + 1, sizeof believed->changed_at - sizeof oldest);
    believed->changed_at[CHANGES_MAX + RATION_MAX - 1] = call->world->now;
    return oldest > state->mishap_at && call->world->now < oldest + hold && alarm->subject != SHELVED_SUBJECT &&
           !may_be_acknowledged(state, alarm->subject, alarm->id);
}

static void take_message(const sim_role_call *call, size_t index)
{
    people_state *state = call->state;
    for (const named_alarm *alarm = state->message; alarm < state->message + state->count; alarm++) {
        believed_subject *believed = &state->recipients[index].subjects[alarm->subject];
        const char *fault = fault_of(state, believed, alarm);
        if (alarm->id >= believed->id && changes_too_often(call, believed, alarm)) fault = "it is told too often";
        SIM_TRACE(&call->world->trace, "%s is told of alarm %u, room %u: %s", recipient_names[index], alarm->id,
                  alarm->subject, alarm->token);
        if (fault)
            sim_world_fail(call->world, SIM_VERDICT_WRONG, "the message for %s about alarm %u is wrong: %s",
                           recipient_names[index], alarm->id, fault);
        if (alarm->id < believed->id) continue; // the end of its room's earlier alarm
        believed->id = alarm->id;
        believed->belief = alarm->belief;
        if (alarm->begins || alarm->belief != BELIEVES_OVER) believed->missed_since = 0;
    }
}

static bool has_critical_beginning(const people_state *state)
{
    return state->message[0].begins && is_critical(state->message[0].subject);
}

static uint64_t far_clock_ms(const sim_world *world)
{
    uint64_t latest = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (!sim_computer_running(&world->computers[id])) continue;
        const sk_spaces *spaces = &world->computers[id].node->spaces;
        for (size_t i = 0; i < spaces->count; i++) {
            const sk_space *space = spaces->list[i];
            if (!strcmp(space->name, "far") && space->clock.applied_ms > latest) latest = space->clock.applied_ms;
        }
    }
    return latest;
}

// A site that starts with a date ahead has had a long outage, for all it can know. That fills the budget once.
static void note_leap(const sim_world *world, people_state *state)
{
    uint64_t clock_ms = far_clock_ms(world);
    if (clock_ms <= state->clock_ms) return;
    uint64_t leap_ms = sk_minus(clock_ms - state->clock_ms, (world->now - state->clock_seen_at) / SK_MS);
    if (state->clock_ms && !sim_conservation_clocks_were_right(world->conservation, world->now))
        state->leapt += sk_min(leap_ms, BURST * refill / SK_MS) * SK_MS;
    state->clock_ms = clock_ms;
    state->clock_seen_at = world->now;
}

static void count_payment(const sim_role_call *call, size_t index)
{
    people_state *state = call->state;
    recipient_picture *recipient = &state->recipients[index];
    note_leap(call->world, state);
    if (recipient->is_paid || has_critical_beginning(state)) return;
    if (++recipient->ordinary_paid > BURST + (call->world->now - state->began_at + state->leapt + slack) / refill)
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "%s gets more messages than the budget has",
                       recipient_names[index]);
}

// ---- The worker ----

static bool is_to(const people_state *state, size_t index)
{
    return state->to >> index & 1;
}

static void crash(const sim_role_call *call)
{
    people_state *state = call->state;
    state->worker_asks = ASKS_NEXT;
    state->mishap_at = call->world->now;
    for (size_t i = 0; i < RECIPIENTS; i++) state->recipients[i].is_paid = false;
}

static void ask_next(const sim_role_call *call, sk_buffer *out)
{
    people_state *state = call->state;
    recipient_picture *boss = &state->recipients[RECIPIENTS - 1];
    if (sk_prng_chance(call->prng, 1, 10)) boss->is_away = !boss->is_away;
    boss->is_away &= !call->world->healed;
    state->asked_at = call->world->now;
    sk_buffer_printf(out, "RECEIVER NEXT far/people COUNT %d", FETCHED);
    for (size_t i = 0; i < RECIPIENTS; i++) {
        if (state->recipients[i].is_paid) sk_buffer_printf(out, " RETRY %s", recipient_names[i]);
    }
    if (boss->is_away && sk_prng_chance(call->prng, 3, 4)) sk_buffer_append_text(out, " SKIP boss");
    sk_buffer_append_text(out, "\r\n");
}

static void worker_asks(const sim_role_call *call, sk_buffer *out)
{
    people_state *state = call->state;
    if (call->fresh) crash(call);
    if (state->steps <= RULES) return;
    if (state->worker_asks == ASKS_NEXT) {
        ask_next(call, out);
        return;
    }
    sk_buffer_printf(out, "RECEIVER %s far/people", state->worker_asks == ASKS_NOTE ? "NOTE" : "CONFIRM");
    for (size_t i = 0; i < RECIPIENTS; i++) {
        if (is_to(state, i))
            sk_buffer_printf(out, " %s %s", state->recipients[i].is_paid ? "RETRY" : "TO", recipient_names[i]);
    }
    sk_buffer_append_text(out, " ALARMS");
    for (size_t i = 0; i < state->count; i++) sk_buffer_printf(out, " %s", state->message[i].token);
    sk_buffer_append_text(out, "\r\n");
}

static named_alarm read_alarm(const sk_resp_value *fields)
{
    sk_slice token = sk_resp_field(fields, "token")->text;
    named_alarm alarm = {.subject = subject_in(fields),
                         .id = (uint32_t)sk_resp_field(fields, "id")->integer,
                         .belief = field_is(fields, "state", "firing")         ? BELIEVES_FIRING
                                   : field_is(fields, "state", "acknowledged") ? BELIEVES_ACKNOWLEDGED
                                                                               : BELIEVES_OVER,
                         .begins = field_is(fields, "event", "firing")};
    (void)snprintf(alarm.token, sizeof alarm.token, "%.*s", (int)token.size, (const char *)token.data);
    if (!field_is(fields, "rule", rule_names[rule_of(alarm.subject)]) || field_is(fields, "event", "absent"))
        alarm.subject = SUBJECTS;
    return alarm;
}

// A message has room for fewer alarms than the worker fetches.
static void hear_next(const sim_role_call *call, const sk_resp_value *reply)
{
    people_state *state = call->state;
    const sk_resp_value *to = sk_resp_field(reply, "to"), *alarms = sk_resp_field(reply, "alarms");
    state->to = 0;
    for (size_t i = 0; i < to->count; i++)
        state->to |= sk_slice_equal(to->items[i].text, sk_slice_text("duty")) ? 1 : 2;
    for (state->count = 0; state->count < NAMED && state->count < alarms->count; state->count++) {
        state->message[state->count] = read_alarm(&alarms->items[state->count]);
        SIM_TRACE(&call->world->trace, "the next message, for recipients %#x, has %s", state->to,
                  state->message[state->count].token);
        if (state->message[state->count].subject < SUBJECTS) continue;
        sim_world_fail(call->world, SIM_VERDICT_WRONG, "a message names an alarm that no condition has raised");
        return;
    }
    for (size_t i = 0; i < RECIPIENTS; i++) {
        if (is_to(state, i)) judge_order(call, i);
        else if (!state->to) judge_wait(call, i);
    }
    if (state->to) state->worker_asks = ASKS_NOTE;
    else if (state->has_finished && sk_resp_field(reply, "wait")->integer < 0) state->agrees = pictures_agree(call);
}

// The message is sent, unless the worker crashes before. It may crash afterwards too.
static void hear_noted(const sim_role_call *call)
{
    people_state *state = call->state;
    uint64_t luck = call->world->healed ? UINT64_MAX : sk_prng_below(call->prng, 12);
    for (size_t i = 0; i < RECIPIENTS; i++) {
        recipient_picture *recipient = &state->recipients[i];
        if (!is_to(state, i)) continue;
        count_payment(call, i);
        recipient->noted_at = call->world->now;
        recipient->is_paid = recipient->is_away;
        if (recipient->is_away) state->to &= ~(UINT32_C(1) << i);
        else if (luck != 0) take_message(call, i);
    }
    state->worker_asks = state->to ? ASKS_CONFIRM : ASKS_NEXT;
    if (luck <= 2) crash(call);
}

static void hear_confirmed(const sim_role_call *call, const sk_resp_value *reply)
{
    people_state *state = call->state;
    bool is_whole = reply->integer == __builtin_popcount(state->to);
    if (!is_whole) state->mishap_at = call->world->now;
    for (size_t i = 0; i < (size_t)RECIPIENTS * state->count; i++) {
        const named_alarm *alarm = &state->message[i / RECIPIENTS];
        recipient_picture *recipient = &state->recipients[i % RECIPIENTS];
        if (!is_to(state, i % RECIPIENTS)) continue;
        if (alarm->begins) recipient->critical_at[rule_of(alarm->subject)] = call->world->now;
        if (is_whole && calm_since(call->world))
            memcpy(recipient->subjects[alarm->subject].confirmed, alarm->token, TOKEN_SIZE);
    }
    state->worker_asks = ASKS_NEXT;
}

static void worker_hears(const sim_role_call *call, const sk_resp_value *value)
{
    people_state *state = call->state;
    if (value->type == SK_RESP_FAILURE) crash(call);
    else if (state->worker_asks == ASKS_NEXT) hear_next(call, value);
    else if (state->worker_asks == ASKS_CONFIRM) hear_confirmed(call, value);
    else if (value->text.size) hear_noted(call);
    else state->worker_asks = ASKS_NEXT;
}

// ---- The role ----

static void ask(const sim_role_call *call, sk_buffer *out)
{
    if (!sim_conservation_is_set_up(call->world->conservation)) return;
    if (call->agent == PLANT) plant_asks(call, out);
    else worker_asks(call, out);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    if (call->left) return true;
    if (value->type == SK_RESP_FAILURE && sk_prng_chance(call->prng, 1, 3)) *call->moves = true;
    if (call->agent == PLANT) plant_hears(call, value);
    else worker_hears(call, value);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const people_state *state = call->state;
    return state->agrees ? NULL : "what people were told of alarms does not come to equal the truth";
}

const sim_role sim_role_receiver = {sizeof(people_state), ask, hear, NULL, missing, false};
