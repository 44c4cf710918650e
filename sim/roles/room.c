// The workload `site-room`: a heated room with a true temperature. A frost rule works the heater, and a critical cut-out
// latches it off. The plug restarts, the probe dies, old readings come late, and a person switches at the plug and by order.
// Odd seeds follow the manual's recipe for a heater; even ones have only two words, and so run on any level.
//
// Once the site has answered for PATIENCE_S, and the room has needed the same for as long:
//
//   - the heater is as the room needs it, or an alarm of `health` names it;
//   - a heater that is off in the frost has such an alarm even if it is latched;
//   - with the recipe no alarm excuses it, until the budget may be used up or a person has ordered otherwise;
//   - no command goes against that need, and no alarm names a heater that is right, unless its cut-out was fought
//     or it has come on at the plug after a person's stop.
#include <inttypes.h>
#include <stdio.h>

#include "sim/invariants/conservation.h"
#include "sim/roles/role.h"

enum { PATIENCE_S = 20, GAP_S = 2, BUDGET = 5, POSITION_SIZE = 48 };
enum { FROST = 4000, THAW = 6000, SPAN = 4000, STEP = 150 }; // in thousandths of a degree

// A round takes a second. Each request is repeated until it is answered.
enum room_request {
    SENDS_AIR,
    SENDS_CASING,
    SENDS_LATE,
    SENDS_ORDER,
    READS_COMMANDS,
    SENDS_STATE,
    READS_ALARMS,
    ROUND_END
};
enum heater_state { EITHER, OFF, ON };

static const char *const setup[][2] = {
    {"DEVICE ADD heater"},
    {"DEVICE ENTITY heater switch TYPE state TOPIC stat/heater COMMAND cmnd/heater SEND on ON SEND off OFF"},
    {"MQTT LINK cmnd/heater STREAM commands MAXLEN 1000"},
    {"TS.CREATE air HOLD 3s DUPLICATE_POLICY LAST LABELS __name__ air"},
    {"TS.CREATE casing HOLD 1h DUPLICATE_POLICY LAST LABELS __name__ casing"},
    {"RULE CREATE health HEALTH FOR 1s"},
    {"RULE CREATE overheat WHEN 'casing > 80' VALID -40 10000 SEVERITY critical DESIRE heater "
     "'{\"switch\":\"off\"}' {}"},
    {"RULE CREATE frost WHEN 'air < 4000' CLEAR 6000 SEVERITY info UNKNOWN 1s "
     "DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'",
     "SAFE off REFRESH 10s SWITCHONLY"},
};

enum { SETUP_STEPS = sizeof setup / sizeof *setup };

typedef struct room_state {
    uint32_t step; // of the setup
    enum room_request asked;
    sk_ns round_at, answered_at;
    char position[POSITION_SIZE]; // in the stream of commands
    int64_t site_ms;              // the time of the last reading

    int32_t air;
    int32_t weather; // what it adds to the air in a round
    bool is_on, is_hot, is_probe_dead, has_late_reading;
    enum heater_state order;   // that a person is about to give
    enum heater_state ordered; // by a person, and it may still stand
    bool may_be_latched;
    bool has_lost_stop; // it has come on at the plug against that order, and no order or thaw has followed
    uint32_t upsets;    // changes at the plug

    enum heater_state need;
    sk_ns steady_since, cool_since, thawed_at, wrong_at, served_since;
    bool is_done;
} room_state;

static bool has_recipe(const sim_role_call *call)
{
    return call->world->swarm.seed % 2;
}

// ---- The truth ----

static enum heater_state need_of(const room_state *room)
{
    if (room->is_hot || room->is_probe_dead || room->air > THAW) return OFF;
    return room->air < FROST && !room->may_be_latched ? ON : EITHER;
}

static void draw_mishap(room_state *room, sk_prng *prng)
{
    uint64_t lot = sk_prng_below(prng, 8);
    if (lot < 3) {
        room->is_on = lot && !room->is_on; // it restarts, or somebody presses its button
        room->has_lost_stop |= room->is_on && room->ordered == OFF;
        room->upsets++;
    } else if (lot == 3) {
        room->is_hot = true;
    } else if (lot == 4) {
        room->is_probe_dead = true;
    } else if (lot == 5) {
        room->order = room->is_on ? OFF : ON;
    } else {
        if (room->may_be_latched && !room->is_hot) room->order = ON;
        room->is_hot = room->is_probe_dead = false;
    }
}

// In a hard frost the heater cannot keep up, and in a mild one it cycles.
static void pass_second(const sim_role_call *call)
{
    static const int32_t weathers[] = {-4 * STEP, -4 * STEP, -STEP, 3 * STEP};
    room_state *room = call->state;
    sk_ns now = call->world->now;
    if (!room->weather || sk_prng_chance(call->prng, 1, 40)) room->weather = weathers[sk_prng_below(call->prng, 4)];
    int32_t air = room->air + room->weather + (room->is_on ? 2 * STEP : 0);
    if (!call->world->healed && air >= FROST - SPAN && air <= THAW + SPAN) room->air = air;
    if (!call->world->healed && sk_prng_chance(call->prng, 1, 20)) {
        draw_mishap(room, call->prng);
        room->steady_since = now;
    }
    room->has_late_reading = !room->is_probe_dead && room->site_ms && sk_prng_chance(call->prng, 1, 10);
    room->may_be_latched |= room->is_hot;
    if (room->is_hot) room->cool_since = now;
    if (room->air >= FROST) room->thawed_at = now;
    if (room->need != need_of(room)) room->steady_since = now;
    room->need = need_of(room);
    SIM_TRACE(&call->world->trace, "room: air %" PRId32 ", on %d, hot %d, probe dead %d, order %d", room->air,
              room->is_on, room->is_hot, room->is_probe_dead, (int)room->order);
}

static bool has_lasted(const sim_role_call *call, sk_ns since, sk_ns seconds)
{
    const room_state *room = call->state;
    return call->world->now >= (since > room->served_since ? since : room->served_since) + seconds * SK_S;
}

// ---- Requests ----

// False: this round has no such request.
static bool write_request(const sim_role_call *call, sk_buffer *out)
{
    room_state *room = call->state;
    size_t before = out->size;
    if (room->asked == SENDS_AIR && !room->is_probe_dead) sk_buffer_printf(out, "TS.ADD air * %" PRId32, room->air);
    if (room->asked == SENDS_CASING) sk_buffer_printf(out, "TS.ADD casing * %d", room->is_hot ? 95 : 30);
    if (room->asked == SENDS_LATE && room->has_late_reading)
        sk_buffer_printf(out, "TS.ADD air %" PRId64 " %d", room->site_ms - 5 * 3600 * 1000,
                         sk_prng_chance(call->prng, 1, 2) ? FROST - SPAN : THAW + SPAN);
    if (room->asked == SENDS_ORDER && room->order)
        sk_buffer_printf(out, "DEVICE DESIRE heater '{\"switch\":\"%s\"}'", room->order == ON ? "on" : "off");
    if (room->asked == READS_COMMANDS)
        sk_buffer_printf(out, "XRANGE commands %s%s +", *room->position ? "(" : "-", room->position);
    if (room->asked == SENDS_STATE)
        sk_buffer_printf(out, "MQTT PUBLISH stat/heater %s QOS 1", room->is_on ? "ON" : "OFF");
    if (room->asked == READS_ALARMS) sk_buffer_append_text(out, "ALARM LIST health");
    if (out->size > before) sk_buffer_append_text(out, "\r\n");
    return out->size > before;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    room_state *room = call->state;
    if (call->agent) return;
    if (room->step < SETUP_STEPS) {
        const char *const *words = setup[room->step];
        sk_buffer_printf(out, "%s %s\r\n", words[0], words[1] && has_recipe(call) ? words[1] : "");
        return;
    }
    if (room->asked == ROUND_END) {
        if (call->world->now < room->round_at + SK_S) return;
        room->round_at = call->world->now;
        room->asked = SENDS_AIR;
        pass_second(call);
    }
    while (!write_request(call, out)) room->asked++;
}

// ---- Replies ----

static void fail(const sim_role_call *call, const char *what)
{
    const room_state *room = call->state;
    sim_world_fail(call->world, SIM_VERDICT_WRONG, "%s: it is %s at %" PRId32 " thousandths of a degree%s%s", what,
                   room->is_on ? "on" : "off", room->air, room->is_hot ? ", and overheated" : "",
                   room->is_probe_dead ? ", with a dead probe" : "");
}

static enum heater_state state_of(const room_state *room)
{
    return room->is_on ? ON : OFF;
}

static void hear_order(const sim_role_call *call)
{
    room_state *room = call->state;
    if (room->order == ON && has_lasted(call, room->cool_since, GAP_S)) room->may_be_latched = false;
    room->ordered = room->order;
    room->has_lost_stop = false;
    room->order = EITHER;
    room->steady_since = call->world->now;
}

static void obey(const sim_role_call *call, const sk_resp_value *entry)
{
    room_state *room = call->state;
    sk_slice position = sk_resp_item(entry, 0)->text;
    snprintf(room->position, sizeof room->position, "%.*s", (int)position.size, (const char *)position.data);
    room->is_on = sk_slice_equal(sk_resp_field(sk_resp_item(entry, 1), "payload")->text, sk_slice_text("ON"));
    if (room->need && room->need != state_of(room) && has_lasted(call, room->steady_since, PATIENCE_S))
        fail(call, "the heater was switched without a cause");
}

static bool names_heater(const sk_resp_value *alarms)
{
    for (size_t i = 0; i < alarms->count; i++) {
        const sk_resp_value *alarm = &alarms->items[i];
        if (sim_text_has(sk_resp_field(alarm, "text")->text, "heater") &&
            sim_text_has(sk_resp_field(alarm, "state")->text, "firing"))
            return true;
    }
    return false;
}

static void judge(const sim_role_call *call, bool is_told)
{
    room_state *room = call->state;
    if (room->need != state_of(room)) room->wrong_at = call->world->now; // its alarm takes a moment to end
    if (!has_lasted(call, room->steady_since, PATIENCE_S)) return;
    room->is_done |= call->world->healed;
    if (room->ordered != state_of(room)) room->ordered = EITHER;
    if (room->need == OFF && !room->is_probe_dead) room->has_lost_stop = false;
    if (room->is_probe_dead && !is_told) fail(call, "the heater's rule is blind, and nobody is told");
    if (!room->is_on && room->air < FROST && !room->is_hot && !room->ordered && !is_told &&
        has_lasted(call, room->thawed_at, PATIENCE_S))
        fail(call, "the heater is off in the frost, and nobody is told");
    if (!room->need || (room->ordered && !room->is_hot)) return;
    bool may_differ =
        !has_recipe(call) || room->ordered || (room->upsets > BUDGET && !room->is_hot && !room->is_probe_dead);
    if (room->need == state_of(room)) {
        bool was_fought = has_recipe(call) && room->upsets > (room->is_hot ? 0 : BUDGET);
        if (is_told && !room->is_probe_dead && !was_fought && !room->has_lost_stop &&
            has_lasted(call, room->wrong_at, PATIENCE_S))
            fail(call, "the heater is right, and has an alarm");
    } else if (!is_told || !may_differ) {
        fail(call, is_told ? "the heater is not switched back" : "the heater is wrong, and nobody is told");
    }
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    room_state *room = call->state;
    sk_ns now = call->world->now;
    bool failed =
        value->type == SK_RESP_FAILURE && !sim_text_has(value->text, "exists") && !sim_is_error(value, "EXISTS");
    if (call->left) return true;
    if (failed || room->step < SETUP_STEPS || now > room->answered_at + GAP_S * SK_S) room->served_since = now;
    room->answered_at = now;
    *call->moves = failed;
    if (failed) SIM_TRACE(&call->world->trace, "room: %.*s", (int)value->text.size, value->text.data);
    if (failed) return true;
    if (room->step < SETUP_STEPS) {
        room->step++;
        return true;
    }
    if (room->asked == SENDS_AIR) room->site_ms = value->integer;
    if (room->asked == SENDS_ORDER) hear_order(call);
    for (size_t i = 0; room->asked == READS_COMMANDS && i < value->count; i++) obey(call, &value->items[i]);
    if (room->asked == READS_ALARMS) judge(call, names_heater(value));
    room->asked++;
    return true;
}

static const char *missing(const sim_role_call *call)
{
    const room_state *room = call->state;
    return room->is_done ? NULL : "the room has not been served for long enough to be judged";
}

const sim_role sim_role_room = {sizeof(room_state), ask, hear, NULL, missing, true};
