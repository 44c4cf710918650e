// The programs of the workload `site`, one for each agent. They report to sim/invariants/conservation.h.
//
//   auditor    sets the site up; once all is healed, reads every place until nothing is missing
//   consumer   reads the linked keys in transactions that span two spaces, and so locks them
//   clerk      appends to the ledger, and publishes by MQTT PUBLISH; in some runs it also has rollouts (fleet.h)
//   filler     fills a space, expects it to take what makes room, and empties it again; at last reads a long range
//   senders    pass the two uplinks on, to receivers that are away at times and lose confirmations
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/text.h"
#include "base/words.h"
#include "crypto/sha256.h"
#include "server/command/command.h"
#include "sim/invariants/conservation.h"
#include "sim/roles/fleet.h"

enum { AUDITOR, CONSUMER, CLERK, FILLER, SENDER, FAR_SENDER };
enum { SPACES = 4, OLD_SAMPLES = 200, LONG_RANGE = 60000, ENTRIES_MAX = 4096 };
enum filler_step { FILL_SERIES, FILL_SAMPLES, FILL_BALLAST, FILL_MAKE_ROOM, FILL_EMPTY };

#define PATIENCE (25 * SK_S) // once all is healed and led; the election has a bound of its own

typedef struct site_agent {
    sk_ns not_before;
    uint32_t replies;     // that are still to come
    sim_reading *reading; // that was sent
    bool drained;         // a sender's uplink, after the last reading
    char cursor[1024];    // that a sender is to confirm
} site_agent;

typedef struct site_state {
    site_agent agents[SIM_AGENTS];
    uint32_t step; // of the setup
    enum sim_place place;
    uint32_t whole_rounds; // of the audit, in a row
    sk_ns led_at;          // 0: not yet
    char missing[240];
    enum filler_step fill;
    bool fills_far, made_room, read_long;
    bool adds; // to make room, so that retention drops the old samples
    sim_fleet fleet;
    uint32_t entry_count;
    uint64_t entries[ENTRIES_MAX]; // hashes of the IDs that the stream's receiver has
} site_state;

static bool has(const sim_role_call *call, enum sim_place place)
{
    return sim_swarm_has_place(&call->world->swarm, place);
}

static site_agent *agent_of(const sim_role_call *call)
{
    return &((site_state *)call->state)->agents[call->agent];
}

static void rest(const sim_role_call *call, sk_ns longest)
{
    agent_of(call)->not_before = call->world->now + sk_prng_below(call->prng, longest);
}

// What the links to series are called. JSON adds its field's name.
static const char *series_name(enum sim_place place)
{
    static const char *const names[] = {"t", "u", "w", "stamped"};
    return names[place - SIM_PLACE_SERIES];
}

static const char *field(const sim_role_call *call)
{
    return call->world->swarm.site.json ? "_v" : "";
}

// ---- Setting up ----

static void write_series_link(const sim_role_call *call, enum sim_place place, const char *prefix, sk_buffer *out)
{
    if (!has(call, place)) return;
    sk_buffer_printf(out, "MQTT LINK +/r/+ SERIES %s%s%s%s LABELS zone sensor\n", prefix, series_name(place),
                     call->world->swarm.site.retention ? " RETENTION 2592000000" : "",
                     place == SIM_PLACE_STAMPED_SERIES ? " TIME at" : "");
}

// A line for each step. The first two make the spaces.
static void write_setup(const sim_role_call *call, sk_buffer *out)
{
    const sim_swarm_site *site = &call->world->swarm.site;
    sk_buffer_printf(out, "SPACE CREATE far PREFIX far/ PROTOCOL raft OPTION memory-max %" PRIu32 "\n",
                     site->far_memory_max);
    sk_buffer_printf(out, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION memory-max %" PRIu32 "%s\n",
                     site->edge_memory_max, site->edge_topics ? " mqtt yes" : "");
    for (int i = 0; call->world->swarm.sync_every_ms && i < 2; i++)
        sk_buffer_printf(out, "SPACE ALTER %s OPTION sync-every %" PRIu32 "ms\n", i ? "far" : "default",
                         call->world->swarm.sync_every_ms);
    if (has(call, SIM_PLACE_STREAM)) sk_buffer_append_text(out, "MQTT LINK +/r/+ STREAM all MAXLEN 100000\n");
    if (has(call, SIM_PLACE_FAR_STREAM)) sk_buffer_append_text(out, "MQTT LINK +/r/+ STREAM far/all MAXLEN 100000\n");
    write_series_link(call, SIM_PLACE_SERIES, "", out);
    write_series_link(call, SIM_PLACE_FAR_SERIES, "far/", out);
    write_series_link(call, SIM_PLACE_EDGE_SERIES, "edge/", out);
    write_series_link(call, SIM_PLACE_STAMPED_SERIES, "", out);
    if (has(call, SIM_PLACE_ALARMS))
        sk_buffer_printf(out, "RULE CREATE hot SERIES FILTER __name__=t%s ABOVE %d TO alarms%s\n", field(call), SIM_HOT,
                         has(call, SIM_PLACE_PAGER) ? " PUBLISH alarm/default" : "");
    if (has(call, SIM_PLACE_FAR_ALARMS))
        sk_buffer_printf(out, "RULE CREATE far/hot SERIES FILTER __name__=u%s ABOVE %d TO far/alarms%s\n", field(call),
                         SIM_HOT, has(call, SIM_PLACE_FAR_PAGER) ? " PUBLISH alarm/far" : "");
    if (site->rogue == SIM_ROGUE_SERIES) sk_buffer_append_text(out, "MQTT LINK junk/+ SERIES junk LABELS device\n");
    if (site->uplink) sk_buffer_append_text(out, "UPLINK CREATE cloud STREAM all TRIM\n");
    if (has(call, SIM_PLACE_FAR_RECEIVER))
        sk_buffer_printf(out, "UPLINK CREATE far/cloud SERIES FILTER __name__=u%s\n", field(call));
    if (!has(call, SIM_PLACE_TWIN)) return;
    uint8_t hash[SK_SHA256_SIZE];
    sk_sha256(sk_slice_text(SIM_SENSOR_SECRET), hash);
    sk_buffer_append_text(out, "DEVICE ADD s0 USER default SHA256 ");
    sk_text_append_hex(out, hash, sizeof hash);
    sk_buffer_append_byte(out, '\n');
}

static bool all_have_spaces(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (!world->computers[id].node || sk_node_space_count(world->computers[id].node) < SPACES) return false;
    }
    return true;
}

static void ask_setup(const sim_role_call *call, sk_buffer *out)
{
    const site_state *state = call->state;
    if (state->step >= 2 && !all_have_spaces(call->world)) return;
    sk_buffer all = {0};
    write_setup(call, &all);
    sk_slice lines = sk_buffer_slice(&all), line = {0};
    for (uint32_t i = 0; i <= state->step; i++) {
        if (!sk_text_next(&lines, '\n', &line)) line.size = 0;
    }
    if (line.size) sk_buffer_printf(out, "%.*s\r\n", (int)line.size, (const char *)line.data);
    else sim_conservation_setting_up(call->world->conservation, NULL);
    sk_buffer_deinit(&all);
}

static void hear_setup(const sim_role_call *call, const sk_resp_value *value)
{
    site_state *state = call->state;
    if (value->type != SK_RESP_FAILURE || sim_is_error(value, "EXISTS") || sim_text_has(value->text, "already")) {
        state->step++;
        return;
    }
    char why[200];
    snprintf(why, sizeof why, "step %" PRIu32 ": %.*s", state->step, (int)value->text.size, value->text.data);
    sim_conservation_setting_up(call->world->conservation, why);
}

// ---- The audit ----

static bool is_readable(const sim_role_call *call, enum sim_place place)
{
    return has(call, place) && (place != SIM_PLACE_STREAM || !call->world->swarm.site.uplink);
}

// NULL: nothing more will be sent.
static const char *what_is_busy(const sim_role_call *call)
{
    const site_state *state = call->state;
    if (state->fill != FILL_SERIES) return "the full space cannot be emptied";
    if (call->world->swarm.site.long_range && !state->read_long) return "a long range does not end";
    return sim_conservation_busy(call->world->conservation);
}

// It must hold twice, a second apart: what is under way may still add a copy or a stale will.
static void end_round(const sim_role_call *call)
{
    site_state *state = call->state;
    const char *missing = sim_conservation_missing(call->world->conservation);
    bool drained = (!call->world->swarm.site.uplink || state->agents[SENDER].drained) &&
                   (!has(call, SIM_PLACE_FAR_RECEIVER) || state->agents[FAR_SENDER].drained);
    if (!missing && !drained) missing = "an uplink does not get empty";
    state->whole_rounds = missing ? 0 : state->whole_rounds + 1;
    snprintf(state->missing, sizeof state->missing, "%s", missing ? missing : "the audit does not end");
    if (missing && state->led_at && call->world->now > state->led_at + PATIENCE)
        sim_world_fail(call->world, drained ? SIM_VERDICT_WRONG : SIM_VERDICT_STUCK, "%s", missing);
    state->place = 0;
    agent_of(call)->not_before = call->world->now + SK_S;
}

static void ask_audit(const sim_role_call *call, sk_buffer *out)
{
    static const char *const requests[SIM_PLACE_FAR_RECEIVER] = {
        [SIM_PLACE_STREAM] = "XRANGE all - +",     [SIM_PLACE_FAR_STREAM] = "XRANGE far/all - +",
        [SIM_PLACE_ALARMS] = "XRANGE alarms - +",  [SIM_PLACE_FAR_ALARMS] = "XRANGE far/alarms - +",
        [SIM_PLACE_TWIN] = "DEVICE GET s0",        [SIM_PLACE_LEDGER] = "LEDGER.RANGE far/books 0 -1",
        [SIM_PLACE_LIST] = "LRANGE consumed 0 -1", [SIM_PLACE_FAR_LIST] = "LRANGE far/consumed 0 -1"};
    site_state *state = call->state;
    const char *busy = what_is_busy(call);
    if (busy) {
        snprintf(state->missing, sizeof state->missing, "%s", busy);
        state->place = 0;
        state->whole_rounds = 0;
        return;
    }
    while (state->place < SIM_PLACE_FAR_RECEIVER && !is_readable(call, state->place)) state->place++;
    if (state->place == SIM_PLACE_FAR_RECEIVER) end_round(call);
    else if (requests[state->place]) sk_buffer_printf(out, "%s\r\n", requests[state->place]);
    else sk_buffer_printf(out, "TS.MRANGE - + FILTER __name__=%s%s\r\n", series_name(state->place), field(call));
}

static void take_series(const sim_role_call *call, enum sim_place place, const sk_resp_value *samples)
{
    uint64_t before = 0;
    for (size_t i = 0; i < samples->count; i++) {
        uint64_t time_ms = (uint64_t)sk_resp_item(&samples->items[i], 0)->integer;
        uint64_t value = (uint64_t)sk_resp_item(&samples->items[i], 1)->number;
        SIM_TRACE(&call->world->trace, "audit: %s has %" PRIu64 " at %" PRIu64, sim_place_name(place), value, time_ms);
        sim_conservation_sample(call->world->conservation, place, value, time_ms, before);
        before = value;
    }
}

static void take_twin(const sim_role_call *call, sk_slice members)
{
    for (sk_slice member; sk_text_next(&members, ',', &member);) {
        if (sim_value_in(member))
            sim_conservation_found(call->world->conservation, SIM_PLACE_TWIN, sim_value_in(member));
    }
}

static void take_event(const sim_role_call *call, enum sim_place place, const sk_resp_value *fields)
{
    sk_slice event = sk_resp_field(fields, "event")->text, series = sk_resp_field(fields, "series")->text;
    uint64_t value = sim_value_in(sk_resp_field(fields, "value")->text);
    SIM_TRACE(&call->world->trace, "audit: %s have %.*s for %" PRIu64 " of %.*s", sim_place_name(place),
              (int)event.size, event.data, value, (int)series.size, series.data);
    sim_conservation_event(call->world->conservation, place, value, sim_text_has(event, "firing"));
}

static void hear_audit(const sim_role_call *call, const sk_resp_value *value)
{
    site_state *state = call->state;
    sim_conservation *books = call->world->conservation;
    enum sim_place place = state->place++;
    sim_conservation_recount(books, place);
    if (place == SIM_PLACE_TWIN) take_twin(call, sk_resp_field(value, "reported")->text);
    for (size_t i = 0; place != SIM_PLACE_TWIN && i < value->count; i++) {
        const sk_resp_value *item = &value->items[i], *fields = sk_resp_item(item, 1);
        if (place <= SIM_PLACE_FAR_STREAM)
            sim_conservation_found(books, place, sim_value_in(sk_resp_field(fields, "payload")->text));
        else if (place <= SIM_PLACE_STAMPED_SERIES) take_series(call, place, sk_resp_item(item, 2));
        else if (place >= SIM_PLACE_LEDGER) sim_conservation_found(books, place, sim_value_in(item->text));
        else take_event(call, place, fields);
    }
}

// ---- The consumer and the clerk ----

static sim_reading *begin_reading(const sim_role_call *call, enum sim_reading_kind kind)
{
    sim_reading *reading = sim_conservation_add(call->world->conservation, kind, SIM_SENSOR_PROGRAM, 1);
    if (reading) sim_conservation_sent(call->world->conservation, reading, call->node);
    return agent_of(call)->reading = reading;
}

static void ask_consumer(const sim_role_call *call, sk_buffer *out)
{
    const sim_reading *reading = has(call, SIM_PLACE_LIST) ? begin_reading(call, SIM_READING_TRANSFER) : NULL;
    if (!reading) return;
    uint64_t sensor = sk_prng_below(call->prng, SIM_SENSORS);
    sk_buffer_printf(out, "MULTI\r\nXLEN all\r\nXLEN far/all\r\nXLEN alarms\r\n");
    sk_buffer_printf(out, "TS.GET t%s{zone=in,sensor=%" PRIu64 "}\r\n", field(call), sensor);
    sk_buffer_printf(out, "TS.GET far/u%s{zone=in,sensor=%" PRIu64 "}\r\n", field(call), sensor);
    sk_buffer_printf(out, "RPUSH consumed %" PRIu32 "\r\nRPUSH far/consumed %" PRIu32 "\r\nEXEC\r\n", reading->number,
                     reading->number);
    agent_of(call)->replies = 9;
    rest(call, 100 * SK_MS);
}

static void ask_clerk(const sim_role_call *call, sk_buffer *out)
{
    if (sim_fleet_is_drawn(call) && sk_prng_chance(call->prng, 1, 2)) {
        agent_of(call)->replies = sim_fleet_ask(call, &((site_state *)call->state)->fleet, out);
        if (sk_prng_chance(call->prng, 1, 2)) rest(call, 100 * SK_MS);
        return;
    }
    bool publishes = sk_prng_chance(call->prng, 2, 3);
    if (!(publishes ? call->world->swarm.site.program : has(call, SIM_PLACE_LEDGER))) return;
    const sim_reading *reading = begin_reading(call, publishes ? SIM_READING_PROGRAM : SIM_READING_ENTRY);
    if (!reading) return;
    if (publishes) {
        sk_buffer_printf(out, "MQTT PUBLISH in/r/%d '", SIM_SENSOR_PROGRAM);
        sim_conservation_payload(call->world->conservation, reading, out);
        sk_buffer_append_text(out, "' QOS 1\r\n");
    } else {
        sk_buffer_printf(out, "LEDGER.APPEND far/books %" PRIu32 "\r\n", reading->number);
    }
    if (sk_prng_chance(call->prng, 1, 2)) rest(call, 100 * SK_MS);
}

// ---- The filler ----

static void ask_filler(const sim_role_call *call, sk_buffer *out)
{
    site_state *state = call->state;
    const sim_swarm *swarm = &call->world->swarm;
    if (call->world->healed && state->fill != FILL_SERIES) state->fill = FILL_EMPTY;
    if (state->fill == FILL_SERIES) {
        if (call->world->healed || !(swarm->site.fills || swarm->site.fills_far)) return;
        state->fills_far = !swarm->site.fills || (swarm->site.fills_far && sk_prng_chance(call->prng, 1, 2));
        state->made_room = false;
        state->fill = FILL_SAMPLES;
        sk_buffer_printf(out, "CLIENT REPLY SKIP\r\nTS.CREATE %sold RETENTION 1000 DUPLICATE_POLICY LAST\r\n",
                         state->fills_far ? "far/" : "");
    }
    const char *prefix = state->fills_far ? "far/" : "";
    if (state->fill == FILL_SAMPLES) {
        sk_buffer_append_text(out, "TS.MADD");
        for (int i = 1; i <= OLD_SAMPLES; i++)
            sk_buffer_printf(out, " %sold %d %" PRIu64, prefix, i, sk_prng_below(call->prng, 1ull << 40));
        sk_buffer_append_text(out, "\r\n");
    } else if (state->fill == FILL_BALLAST) {
        int size = (int)(state->fills_far ? swarm->site.far_memory_max : swarm->space_memory_max) / 12;
        sk_buffer_printf(out, "APPEND %sballast %0*d\r\n", prefix, size, 0);
    } else if (state->fill == FILL_MAKE_ROOM && !state->made_room) {
        state->made_room = true;
        state->adds = !sk_prng_chance(call->prng, 1, 2);
        sk_buffer_printf(out, state->adds ? "TS.ADD %sold 9000 1\r\n" : "TS.ALTER %sold RETENTION 1\r\n", prefix);
    } else {
        state->fill = FILL_EMPTY;
        sk_buffer_printf(out, "DEL %sballast %sold\r\n", prefix, prefix);
    }
}

static void hear_filler(const sim_role_call *call, const sk_resp_value *value)
{
    site_state *state = call->state;
    bool full = sim_is_error(value, "OOM"), failed = value->type == SK_RESP_FAILURE;
    bool by_disks = state->adds && sim_is_error(value, "OOM the disk is full"); // they still take TS.ALTER
    if (state->fill == FILL_SAMPLES) {
        bool stored = !failed && sk_resp_item(value, OLD_SAMPLES - 1)->type == SK_RESP_INTEGER;
        state->fill = stored ? FILL_BALLAST : FILL_EMPTY;
    } else if (state->fill == FILL_BALLAST && full) {
        sim_world_reach(call->world, SIM_SOMETIMES_SPACE_FULL);
        state->fill = sk_prng_chance(call->prng, 1, 3) ? FILL_MAKE_ROOM : FILL_EMPTY;
        rest(call, 3 * SK_S);
    } else if (state->fill == FILL_MAKE_ROOM) {
        // Retention counts from the present if that is earlier, as it is in 1970.
        if (full && !by_disks && sim_conservation_clocks_were_right(call->world->conservation, 10 * SK_S))
            sim_world_fail(call->world, SIM_VERDICT_STUCK, "a full space refuses a write that would make room");
        rest(call, SK_S);
    } else if (state->fill == FILL_EMPTY && !failed) {
        state->fill = FILL_SERIES;
        rest(call, 4 * SK_S);
    }
}

// Two samples and the empty buckets between them make a reply of many parts.
static void ask_long_range(const sim_role_call *call, sk_buffer *out)
{
    sk_buffer_printf(out, "TS.ADD long 0 1 ON_DUPLICATE LAST\r\nTS.ADD long %d 1 ON_DUPLICATE LAST\r\n",
                     LONG_RANGE - 1);
    sk_buffer_append_text(out, "TS.RANGE long - + AGGREGATION sum 1 EMPTY\r\n");
    agent_of(call)->replies = 3;
    rest(call, SK_S);
}

// ---- The senders ----

static void ask_sender(const sim_role_call *call, sk_buffer *out)
{
    site_agent *me = agent_of(call);
    bool far = call->agent == FAR_SENDER;
    if (!(far ? has(call, SIM_PLACE_FAR_RECEIVER) : call->world->swarm.site.uplink)) return;
    if (me->cursor[0]) sk_buffer_printf(out, "UPLINK ACK %scloud %s\r\n", far ? "far/" : "", me->cursor);
    else sk_buffer_printf(out, "UPLINK NEXT %scloud COUNT 50\r\n", far ? "far/" : "");
}

// The receiver knows a repeated entry by its ID.
static void receive_entry(const sim_role_call *call, const sk_resp_value *record)
{
    site_state *state = call->state;
    sk_slice id = sk_resp_item(record, 0)->text;
    uint64_t hash = 0;
    for (size_t i = 0; i < id.size; i++) hash = sk_hash_mix(hash, id.data[i]);
    for (uint32_t i = 0; i < state->entry_count; i++) {
        if (state->entries[i] == hash) return;
    }
    SK_ASSERT(state->entry_count < ENTRIES_MAX);
    state->entries[state->entry_count++] = hash;
    sim_conservation_found(call->world->conservation, SIM_PLACE_STREAM,
                           sim_value_in(sk_resp_field(sk_resp_item(record, 1), "payload")->text));
}

static void hear_sender(const sim_role_call *call, const sk_resp_value *value)
{
    site_agent *me = agent_of(call);
    const sk_resp_value *records = sk_resp_field(value, "records");
    bool healed = call->world->healed;
    if (!me->cursor[0]) me->drained = value->type == SK_RESP_NULL;
    me->cursor[0] = 0;
    for (size_t i = 0; i < records->count; i++) {
        const sk_resp_value *samples = sk_resp_item(&records->items[i], 2);
        if (call->agent == SENDER) receive_entry(call, &records->items[i]);
        for (size_t k = 0; call->agent == FAR_SENDER && k < samples->count; k++)
            sim_conservation_arrived(call->world->conservation, SIM_PLACE_FAR_RECEIVER,
                                     sim_value_in(sk_resp_item(&samples->items[k], 1)->text));
    }
    sk_slice cursor = sk_resp_field(value, "cursor")->text;
    if (cursor.size && (healed || sk_prng_chance(call->prng, 4, 5)))
        snprintf(me->cursor, sizeof me->cursor, "%.*s", (int)cursor.size, (const char *)cursor.data);
    else if (me->drained || !healed) rest(call, !healed && sk_prng_chance(call->prng, 1, 6) ? 5 * SK_S : 200 * SK_MS);
}

// ---- All ----

static bool reads_long(const sim_role_call *call)
{
    const site_state *state = call->state;
    return call->world->healed && call->world->swarm.site.long_range && state->fill == FILL_SERIES && !state->read_long;
}

static void ask(const sim_role_call *call, sk_buffer *out)
{
    site_state *state = call->state;
    site_agent *me = agent_of(call);
    bool healed = call->world->healed;
    if (call->world->led_after && !state->led_at) state->led_at = call->world->now;
    if (call->world->now < me->not_before) return;
    me->replies = 1;
    me->reading = NULL;
    if (!sim_conservation_is_set_up(call->world->conservation) && call->agent == AUDITOR) ask_setup(call, out);
    if (!sim_conservation_has_begun(call->world->conservation)) return;
    if (call->agent == AUDITOR && healed) ask_audit(call, out);
    if (call->agent == CONSUMER && !healed) ask_consumer(call, out);
    if (call->agent == CLERK && !healed) ask_clerk(call, out);
    if (call->agent == FILLER) (reads_long(call) ? ask_long_range : ask_filler)(call, out);
    if (call->agent >= SENDER) ask_sender(call, out);
}

static bool hear(const sim_role_call *call, const sk_resp_value *value)
{
    site_state *state = call->state;
    site_agent *me = agent_of(call);
    bool failed = value->type == SK_RESP_FAILURE;
    if (call->left || --me->replies) return call->left;
    if (failed)
        SIM_TRACE(&call->world->trace, "agent %" PRIu32 " from node %" PRIu32 ": %.*s", call->agent, call->node,
                  (int)value->text.size, value->text.data);
    if (failed && sk_prng_chance(call->prng, 1, 3)) *call->moves = true;
    if (call->agent == AUDITOR && !sim_conservation_is_set_up(call->world->conservation)) hear_setup(call, value);
    else if (call->agent == FILLER && reads_long(call)) state->read_long = value->count == LONG_RANGE;
    else if (call->agent == FILLER) hear_filler(call, value);
    else if (call->agent == CLERK && !me->reading) sim_fleet_hear(call, value);
    else if (failed) return true;
    else if (call->agent == AUDITOR) hear_audit(call, value);
    else if (call->agent >= SENDER) hear_sender(call, value);
    else sim_conservation_acknowledged(call->world->conservation, me->reading);
    return true;
}

static const char *missing(const sim_role_call *call)
{
    site_state *state = call->state;
    if (call->world->outage_until > state->led_at) { // all power has failed once more
        state->led_at = call->world->outage_until;
        state->whole_rounds = 0;
        state->place = 0;
    }
    return state->whole_rounds >= 2 ? NULL : state->missing;
}

const sim_role sim_role_site = {sizeof(site_state), ask, hear, NULL, missing, true};
