#include "sim/invariants/conservation.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/text.h"
#include "server/command/command.h"
#include "node/members/wall.h"
#include "sim/invariants/risk.h"
#include "site/series/state/absences.h"

#define PLACE(name) (1u << SIM_PLACE_##name)

enum { READINGS_MAX = 1000, WORK_READINGS = 700, WRONG_CLOCKS_MAX = 8 };
enum { LEADERLESS_READINGS = 800 }; // the rest is kept until the healed site has its leaders, and can take them
enum { HOT_APART = 8 };             // acknowledged readings of one series
enum { QUEUED_BYTES_MAX = 200 };    // that a queued message takes besides its payload
// Readings that come together take the next free milliseconds of their series. With a wrong clock, a node goes by
// frames that may be late, and cannot know for how long it was off.
enum { TIME_SLACK_MS = 2000, MISLED_SLACK_MS = 10000 };

static const uint32_t in_default = PLACE(STREAM) | PLACE(SERIES) | PLACE(STAMPED_SERIES) | PLACE(ALARMS) |
                                   PLACE(SUBSCRIBER_A) | PLACE(SUBSCRIBER_B) | PLACE(GROUP) | PLACE(PAGER);
static const uint32_t elsewhere = PLACE(FAR_STREAM) | PLACE(FAR_SERIES) | PLACE(EDGE_SERIES) | PLACE(FAR_ALARMS) |
                                  PLACE(FAR_RECEIVER) | PLACE(FAR_PAGER);
static const uint32_t of_alarms = PLACE(ALARMS) | PLACE(FAR_ALARMS) | PLACE(PAGER) | PLACE(FAR_PAGER);
static const uint32_t of_subscribers = PLACE(SUBSCRIBER_A) | PLACE(SUBSCRIBER_B) | PLACE(GROUP);

struct sim_conservation {
    sim_world *world;
    bool set_up, begun;
    sk_ns subscribed_at;
    sk_node_id leader[SK_NODES_MAX + 1]; // of the default space, according to each node
    sk_ns led_since[SK_NODES_MAX + 1];
    const char *waits[SIM_ROGUE_CLIENT + 1];
    uint32_t cool[SIM_SENSORS + 1][2]; // acknowledged since the last hot one, by sensor and zone
    // A late reading whose alarm stands, by the events read so far. A sensor's edge readings have their own series.
    uint32_t raised_by[SIM_PLACES][SIM_SENSOR_PROGRAM + 1][2];
    uint64_t stamp_ms;
    uint32_t online[SIM_PLACES]; // a bit for each sensor, as last heard there
    uint32_t overflowed;         // a bit for each place
    sim_wrong_clock clocks[WRONG_CLOCKS_MAX];
    uint32_t clock_count, count;
    char text[240], name[120];
    sim_reading list[READINGS_MAX + 1];
};

const char *sim_place_name(enum sim_place place)
{
    static const char *const names[SIM_PLACES] = {
        "the stream",   "far's stream", "the series",   "far's series",     "edge's series",     "the stamped series",
        "the alarms",   "far's alarms", "the twin",     "the ledger",       "the list",          "far's list",
        "far's uplink", "subscriber A", "subscriber B", "the shared group", "the alarms' topic", "far's alarms' topic"};
    return names[place];
}

sim_conservation *sim_conservation_open(sim_world *world)
{
    sim_conservation *books = sk_alloc_zeroed(sizeof *books);
    books->world = world;
    return books;
}

void sim_conservation_close(sim_conservation *books)
{
    sk_free(books);
}

static const char *name_of(sim_conservation *books, const sim_reading *reading)
{
    static const char *const kinds[] = {"plain", "edge", "MQTT PUBLISH", "report", "online", "entry", "transaction"};
    snprintf(books->name, sizeof books->name, "reading %" PRIu32 " (%s, sensor %" PRIu32 ", QoS %u, sent %" PRIu32 "x)",
             reading->number, kinds[reading->kind], reading->sensor, reading->qos, reading->sends);
    return books->name;
}

static uint32_t bound_for(const sim_conservation *books, const sim_reading *reading)
{
    uint32_t places = books->world->swarm.site.places & (reading->hot ? ~0u : ~of_alarms);
    switch (reading->kind) {
    case SIM_READING_PLAIN:
    case SIM_READING_EDGE:
    case SIM_READING_PROGRAM: return places & (in_default | elsewhere);
    case SIM_READING_REPORT: return PLACE(TWIN);
    case SIM_READING_ENTRY: return PLACE(LEDGER);
    case SIM_READING_TRANSFER: return PLACE(LIST) | PLACE(FAR_LIST);
    case SIM_READING_ONLINE: break;
    }
    return 0;
}

// ---- The course of a run ----

void sim_conservation_setting_up(sim_conservation *books, const char *waits_for)
{
    books->set_up = !waits_for;
    if (waits_for) snprintf(books->text, sizeof books->text, "%s", waits_for);
}

bool sim_conservation_is_set_up(const sim_conservation *books)
{
    return books->set_up;
}

// A subscription counts for a crdt space's topics once the publisher's node knows it.
bool sim_conservation_begins(sim_conservation *books, char *why, size_t size)
{
    bool ready = books->set_up;
    for (size_t i = 0; i < SIM_SUBSCRIBERS; i++) ready &= !books->waits[SIM_SENSORS + i];
    snprintf(why, size, "setting up: %.200s",
             books->set_up ? "a subscriber gets no answer, or its session lacks its filters" : books->text);
    if (!ready) books->subscribed_at = books->world->now;
    return books->begun = ready && books->world->now >= books->subscribed_at + 300 * SK_MS;
}

bool sim_conservation_has_begun(const sim_conservation *books)
{
    return books->begun;
}

void sim_conservation_misled(sim_conservation *books, sim_wrong_clock clock, sk_ns length)
{
    SK_ASSERT(books->clock_count < WRONG_CLOCKS_MAX);
    clock.from_ms = sim_world_wall_ms(books->world);
    clock.until_ms = clock.from_ms + length / SK_MS + 1;
    books->clocks[books->clock_count++] = clock;
}

bool sim_conservation_clocks_were_right(const sim_conservation *books, sk_ns span)
{
    return !books->clock_count ||
           books->clocks[books->clock_count - 1].until_ms + span / SK_MS < sim_world_wall_ms(books->world);
}

void sim_conservation_waits(sim_conservation *books, uint32_t client, const char *what)
{
    books->waits[client] = what;
}

const char *sim_conservation_busy(sim_conservation *books)
{
    for (uint32_t i = 0; i <= SIM_ROGUE_CLIENT; i++) {
        if (!books->waits[i]) continue;
        snprintf(books->text, sizeof books->text, "MQTT client %" PRIu32 " %s", i, books->waits[i]);
        return books->text;
    }
    return NULL;
}

// What a node moves from its spool waits for disks, so only the writes that an edge reading's origin does can be lost.
static bool lies_in_gap(const sim_conservation *books, const sim_reading *reading, enum sim_place place)
{
    bool far = (elsewhere & ~PLACE(EDGE_SERIES)) >> place & 1, edge = reading->kind == SIM_READING_EDGE;
    if (reading->kind > SIM_READING_REPORT || (edge ? !far : reading->qos == 2)) return false;
    const sim_risk *risk = books->world->risk;
    return (!edge && sim_risk_lost_between(risk, SK_SPACE_DEFAULT, reading->sent_ms, reading->acknowledged_ms)) ||
           (far && sim_risk_lost_between(risk, SK_SPACE_FIRST_ID, reading->sent_ms, reading->acknowledged_ms));
}

// Unless it is an edge's, a reading is out of order only as the first of two sendings, which fires once more when it comes late.
static bool may_fire_out_of_order(const sim_reading *reading, enum sim_place place)
{
    return reading->kind == SIM_READING_EDGE || reading->copies[place] > 1;
}

// The cool readings between two hot ones may wait on a node that is cut off. The rule then sees one excursion, and the
// second hot reading has its alarm if the first one's lasts beyond it. One alarm stands for one such reading.
static bool shares_alarm(const sim_conservation *books, const sim_reading *reading, enum sim_place place)
{
    for (const sim_reading *at = reading - 1; at > books->list; at--) {
        if (!at->hot || at->kind != reading->kind || at->sensor != reading->sensor) continue;
        if (at->ended_by[place == SIM_PLACE_FAR_ALARMS] > reading->number) return true;
        if (!at->copies[place]) return false;
    }
    return false;
}

// Likewise, but the first hot reading's alarm has not ended, since the second is the sensor's last.
static bool has_standing_alarm(const sim_conservation *books, const sim_reading *reading, enum sim_place place)
{
    uint32_t raised_by = books->raised_by[place][reading->sensor][reading->kind == SIM_READING_EDGE];
    if (!raised_by || raised_by > reading->number) return false;
    enum sim_place series = place == SIM_PLACE_ALARMS ? SIM_PLACE_SERIES : SIM_PLACE_FAR_SERIES;
    for (const sim_reading *later = reading + 1; later <= books->list + books->count; later++) {
        if (later->kind == reading->kind && later->sensor == reading->sensor && later->copies[series]) return false;
    }
    return true;
}

static bool is_owed(const sim_conservation *books, const sim_reading *reading, enum sim_place place)
{
    if (!((bound_for(books, reading) & ~reading->excused) >> place & 1)) return false;
    if (has_standing_alarm(books, reading, place)) return false;
    if (place == SIM_PLACE_ALARMS) return (reading->crosses & PLACE(SERIES)) && !shares_alarm(books, reading, place);
    if (place == SIM_PLACE_FAR_ALARMS)
        return (reading->crosses & PLACE(FAR_SERIES)) && !shares_alarm(books, reading, place);
    if (place == SIM_PLACE_PAGER) return reading->copies[SIM_PLACE_ALARMS];
    if (place == SIM_PLACE_FAR_PAGER) return reading->copies[SIM_PLACE_FAR_ALARMS];
    bool half = reading->copies[SIM_PLACE_LIST] || reading->copies[SIM_PLACE_FAR_LIST];
    return (reading->acknowledged_ms && !lies_in_gap(books, reading, place)) || half;
}

static const char *missing_presence(sim_conservation *books)
{
    const sim_swarm *swarm = &books->world->swarm;
    for (enum sim_place place = SIM_PLACE_SUBSCRIBER_A; swarm->site.wills && place <= SIM_PLACE_SUBSCRIBER_B; place++) {
        uint32_t offline = ~books->online[place] & ((1u << SIM_SENSORS) - 1);
        if (!offline || !sim_swarm_has_place(swarm, place) || books->overflowed >> place & 1) continue;
        snprintf(books->text, sizeof books->text, "%s has last heard that sensor %d is offline, which is connected",
                 sim_place_name(place), __builtin_ctz(offline));
        return books->text;
    }
    return NULL;
}

// It names the first reading that the first such place lacks, and counts those of all.
const char *sim_conservation_missing(sim_conservation *books)
{
    size_t used = 0, size = sizeof books->text;
    for (enum sim_place place = 0; place < SIM_PLACES && used < size; place++) {
        const sim_reading *first = NULL;
        uint32_t count = 0;
        for (const sim_reading *at = books->list + books->count; at > books->list; at--) {
            if (at->copies[place] || !is_owed(books, at, place)) continue;
            first = at;
            count++;
        }
        if (!first) continue;
        used +=
            (size_t)snprintf(books->text + used, size - used, "%s %" PRIu32 " in %s%s%s", used ? ";" : "missing", count,
                             sim_place_name(place), used ? "" : ", first ", used ? "" : name_of(books, first));
    }
    return used ? books->text : missing_presence(books);
}

// ---- Sending ----

sim_reading *sim_conservation_add(sim_conservation *books, enum sim_reading_kind kind, uint32_t sensor, uint8_t qos)
{
    bool needed = books->world->healed || kind == SIM_READING_ONLINE;
    uint32_t most = books->world->led_after ? READINGS_MAX : needed ? LEADERLESS_READINGS : WORK_READINGS;
    if (books->count >= most) return NULL;
    uint64_t now_ms = sim_world_wall_ms(books->world);
    books->stamp_ms = now_ms > books->stamp_ms ? now_ms : books->stamp_ms + 1;
    sim_reading *reading = &books->list[++books->count];
    *reading = (sim_reading){books->count, kind, sensor, qos, .stamp_ms = books->stamp_ms};
    uint32_t *cool = &books->cool[sensor][kind == SIM_READING_EDGE];
    reading->hot = kind <= SIM_READING_PROGRAM && *cool >= HOT_APART;
    if (reading->hot) *cool = 0;
    return reading;
}

sk_slice sim_reading_topic(const sim_reading *reading, char text[SIM_TOPIC_SIZE])
{
    const char *before = reading->kind == SIM_READING_EDGE     ? "edge/r/"
                         : reading->kind == SIM_READING_ONLINE ? "edge/on/"
                         : reading->kind == SIM_READING_REPORT ? "$skein/device/s"
                                                               : "in/r/";
    snprintf(text, SIM_TOPIC_SIZE, "%s%u%s", before, (uint8_t)reading->sensor,
             reading->kind == SIM_READING_REPORT ? "/report" : "");
    return sk_slice_text(text);
}

static void write_json(const sim_swarm_site *site, uint32_t value, uint64_t stamp_ms, sk_buffer *out)
{
    char minute[SK_MINUTE_TEXT_SIZE];
    (void)sk_date_minute_text(stamp_ms, minute);
    minute[sizeof "2024-01-01" - 1] = 'T';
    sk_buffer_printf(out, "{\"v\":%-*" PRIu32 ",\"at\":\"%s:%02" PRIu64 ".%03" PRIu64 "Z\"}", (int)site->padding, value,
                     minute, stamp_ms / 1000 % 60, stamp_ms % 1000);
}

// Its time is text, so that links without TIME make no series of it.
void sim_conservation_payload(const sim_conservation *books, const sim_reading *reading, sk_buffer *out)
{
    const sim_swarm_site *site = &books->world->swarm.site;
    uint32_t value = reading->number + (reading->hot ? SIM_HOT : 0);
    if (reading->kind == SIM_READING_ONLINE) sk_buffer_append_text(out, "online");
    else if (reading->kind == SIM_READING_REPORT) sk_buffer_printf(out, "{\"n%" PRIu32 "\":true}", value);
    else if (!site->json) sk_buffer_printf(out, "%-*" PRIu32, (int)site->padding, value);
    else write_json(site, value, reading->stamp_ms, out);
}

// The leader gives MQTT PUBLISH its time.
static uint32_t unchecked_clocks(const sim_world *world, const sim_reading *reading, sk_node_id to)
{
    uint32_t nodes = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sk_node *node = world->computers[id].node;
        size_t heard = 0;
        for (size_t i = 0; node && i < node->members.peer_count; i++) heard += node->members.peers[i].wall.known;
        if (heard + 1 < world->computer_count && (id == to || reading->kind == SIM_READING_PROGRAM)) nodes |= 1u << id;
    }
    return nodes;
}

void sim_conservation_look(sim_conservation *books, sk_node_id node)
{
    const sk_space *home = books->world->computers[node].node->broker.home;
    sk_node_id leader = home ? home->status.leader : 0;
    if (leader != books->leader[node]) books->led_since[node] = books->world->now;
    books->leader[node] = leader;
}

// Only a leader's entry takes back a log that is ahead of the true time, and under a guess only a confirmation does.
// A node hears who leads before it has that entry. It gets as long for that as one that has had a leader all along.
static void note_log_ahead(const sim_conservation *books, sim_reading *reading, sk_node_id id)
{
    const sim_world *world = books->world;
    const sk_node *node = world->computers[id].node;
    if (!node || !node->members.wall.is_logged) return;
    const sk_own_wall *own = &node->members.wall;
    int64_t logged_ms = own->logged_ms + (int64_t)(node->members.env->now / SK_MS);
    if (logged_ms <= (int64_t)sim_world_wall_ms(world) + MISLED_SLACK_MS) return;
    reading->guessed |= !own->is_back || own->is_guess || !node->broker.home->status.leader;
    reading->catching_up |= world->now <= books->led_since[id] + TIME_SLACK_MS * SK_MS;
}

void sim_conservation_sent(sim_conservation *books, sim_reading *reading, sk_node_id node)
{
    if (!reading->sends++) reading->sent_ms = sim_world_wall_ms(books->world);
    else if (reading->qos == 2) sim_world_reach(books->world, SIM_SOMETIMES_SITE_REPEATED);
    reading->unchecked |= unchecked_clocks(books->world, reading, node);
    note_log_ahead(books, reading, node);
    SIM_TRACE(&books->world->trace, "%s is sent to node %" PRIu32, name_of(books, reading), node);
}

void sim_conservation_acknowledged(sim_conservation *books, sim_reading *reading)
{
    reading->acknowledged_ms = sim_world_wall_ms(books->world);
    if (reading->kind <= SIM_READING_PROGRAM) books->cool[reading->sensor][reading->kind == SIM_READING_EDGE]++;
    SIM_TRACE(&books->world->trace, "%s is acknowledged", name_of(books, reading));
}

// ---- Finding ----

uint64_t sim_value_in(sk_slice text)
{
    uint64_t value = 0;
    for (size_t i = 0; i < text.size && value <= UINT32_MAX; i++) {
        if (text.data[i] >= '0' && text.data[i] <= '9') value = 10 * value + (uint64_t)(text.data[i] - '0');
        else if (value) break;
    }
    return value;
}

sk_slice sim_text_from(sk_slice text, const char *word)
{
    while (text.size && !sk_text_begins(text, sk_slice_text(word))) text = sk_slice_make(text.data + 1, text.size - 1);
    return text;
}

bool sim_text_has(sk_slice text, const char *word)
{
    return sim_text_from(text, word).size;
}

void sim_conservation_recount(sim_conservation *books, enum sim_place place)
{
    memset(books->raised_by[place], 0, sizeof books->raised_by[place]);
    for (uint32_t i = 1; i <= books->count; i++) {
        books->list[i].copies[place] = 0;
        books->list[i].crosses &= ~(1u << place);
        if (place == SIM_PLACE_ALARMS || place == SIM_PLACE_FAR_ALARMS)
            books->list[i].ended_by[place == SIM_PLACE_FAR_ALARMS] = 0;
    }
}

// NULL: the run has failed.
static sim_reading *reading_at(sim_conservation *books, enum sim_place place, uint64_t value)
{
    uint64_t number = value > SIM_HOT ? value - SIM_HOT : value;
    sim_reading *reading = number && number <= books->count ? &books->list[number] : NULL;
    if (reading && reading->sends && reading->hot == (value > SIM_HOT) && bound_for(books, reading) >> place & 1)
        return reading;
    sim_world_fail(books->world, SIM_VERDICT_WRONG, "unasked in %s: %" PRIu64 ", which nobody sent there",
                   sim_place_name(place), value);
    return NULL;
}

static bool is_once(const sim_reading *reading)
{
    return reading->qos == 2 && reading->kind != SIM_READING_EDGE;
}

static void count_copy(sim_conservation *books, enum sim_place place, sim_reading *reading)
{
    if (++reading->copies[place] > (is_once(reading) ? 1 : reading->sends))
        sim_world_fail(books->world, SIM_VERDICT_WRONG, "too often in %s: %s is there %u times", sim_place_name(place),
                       name_of(books, reading), reading->copies[place]);
}

void sim_conservation_found(sim_conservation *books, enum sim_place place, uint64_t value)
{
    sim_reading *reading = reading_at(books, place, value);
    if (reading) count_copy(books, place, reading);
}

void sim_conservation_event(sim_conservation *books, enum sim_place place, uint64_t value, bool firing)
{
    enum sim_place series = place == SIM_PLACE_ALARMS ? SIM_PLACE_SERIES : SIM_PLACE_FAR_SERIES;
    sim_reading *reading = reading_at(books, firing ? place : series, value);
    if (!reading) return;
    sim_world_reach(books->world, SIM_SOMETIMES_SITE_ALARM);
    if (firing) count_copy(books, place, reading);
    if (firing && !may_fire_out_of_order(reading, place)) return;
    uint32_t *raised_by = &books->raised_by[place][reading->sensor][reading->kind == SIM_READING_EDGE];
    if (firing && *raised_by) return; // a late peak, beside the alarm that stands
    uint32_t *ended_by = &books->list[*raised_by].ended_by[place == SIM_PLACE_FAR_ALARMS];
    if (*raised_by && reading->number > *ended_by) *ended_by = reading->number;
    *raised_by = firing ? reading->number : 0;
}

void sim_conservation_arrived(sim_conservation *books, enum sim_place place, uint64_t value)
{
    sim_reading *reading = reading_at(books, place, value);
    if (reading) reading->copies[place] = 1;
}

// Whether answers about this time have a note.
static bool is_marked(const sim_world *world, enum sim_place place, uint64_t time_ms)
{
    uint32_t space_id = place == SIM_PLACE_EDGE_SERIES ? SK_SPACE_FIRST_ID + 1
                        : elsewhere >> place & 1       ? SK_SPACE_FIRST_ID
                                                       : SK_SPACE_DEFAULT;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sk_node *node = world->computers[id].node;
        const sk_space *space = node ? sk_spaces_find(&node->spaces, space_id) : NULL;
        if (!space) continue;
        sk_absence_records records =
            sk_absence_records_for_answer(node->broker.keyspace, sk_keyspace_of(space->machine), 0);
        sk_time_period guess;
        if (sk_absence_guess_after(&records, time_ms, &guess) && guess.from_ms <= time_ms) return true;
    }
    return false;
}

// A copy from an earlier sending may arrive after the acknowledgement.
//
// A clock that no majority contradicts must be believed: a leap ahead is also how a long outage ends, and a step back
// how a fast clock is corrected. That is so if all clocks are wrong, or if a node has not heard all others since its
// start. Nothing excuses 1970.
static bool is_plausible(const sim_conservation *books, const sim_reading *reading, enum sim_place place,
                         uint64_t time_ms)
{
    // Only the default space orders a node's stamps behind the entry that takes the site's time back.
    bool has_own_order = place == SIM_PLACE_EDGE_SERIES || place == SIM_PLACE_FAR_SERIES;
    bool may_be_ahead = reading->guessed || (reading->catching_up && has_own_order);
    bool is_guess = may_be_ahead && is_marked(books->world, place, time_ms);
    uint64_t slack_ms = books->clock_count ? MISLED_SLACK_MS : TIME_SLACK_MS;
    bool known = reading->acknowledged_ms && reading->sends == 1;
    uint64_t first_ms = reading->sent_ms, last_ms = known ? reading->acknowledged_ms : sim_world_wall_ms(books->world);
    bool plausible = time_ms + slack_ms >= first_ms && time_ms <= last_ms + slack_ms;
    for (const sim_wrong_clock *clock = books->clocks; clock < books->clocks + books->clock_count; clock++) {
        uint64_t true_ms = time_ms - (uint64_t)clock->error_ms;
        bool believed = time_ms >= SK_WALL_BEGIN_MS && (clock->all || clock->nodes & reading->unchecked);
        bool during = last_ms >= clock->from_ms && (first_ms <= clock->until_ms + TIME_SLACK_MS || is_guess);
        plausible |= believed && during && true_ms + slack_ms >= first_ms && true_ms <= last_ms + slack_ms;
    }
    return plausible;
}

void sim_conservation_sample(sim_conservation *books, enum sim_place place, uint64_t value, uint64_t time_ms,
                             uint64_t before)
{
    sim_reading *reading = reading_at(books, place, value);
    if (!reading) return;
    count_copy(books, place, reading);
    if (reading->hot && before < SIM_HOT) reading->crosses |= 1u << place;
    if (place == SIM_PLACE_STAMPED_SERIES ? time_ms != reading->stamp_ms
                                          : !is_plausible(books, reading, place, time_ms))
        sim_world_fail(books->world, SIM_VERDICT_WRONG, "wrong time in %s: %s is %+" PRId64 " ms from its sending",
                       sim_place_name(place), name_of(books, reading), (int64_t)(time_ms - reading->sent_ms));
}

void sim_conservation_heard(sim_conservation *books, enum sim_place place, uint64_t value, uint32_t connection)
{
    sim_reading *reading = reading_at(books, place, value);
    if (!reading) return;
    bool once = is_once(reading) && of_subscribers >> place & 1; // alarms are published at QoS 1
    if (!once && reading->connections[place] != connection) reading->copies[place] = 0;
    reading->connections[place] = connection;
    count_copy(books, place, reading);
}

void sim_conservation_heard_presence(sim_conservation *books, enum sim_place place, uint64_t sensor, bool online)
{
    SK_ASSERT(sensor < SIM_SENSORS);
    books->online[place] = (books->online[place] & ~(1u << sensor)) | (uint32_t)online << sensor;
}

// Queues may take a quarter of memory-max together. Half of that is left for what has been delivered and not yet
// trimmed, and for what was stored without an acknowledgement.
static bool are_queues_full(const sim_conservation *books)
{
    const sim_swarm *swarm = &books->world->swarm;
    uint64_t copies = 0;
    for (const sim_reading *at = books->list + 1; at <= books->list + books->count; at++) {
        uint32_t waits = at->acknowledged_ms ? bound_for(books, at) & of_subscribers : 0;
        for (enum sim_place place = SIM_PLACE_SUBSCRIBER_A; place <= SIM_PLACE_GROUP; place++)
            waits &= ~((uint32_t)(at->copies[place] > 0) << place);
        uint64_t stored =
            (waits & ~PLACE(GROUP) ? 1u : 0) + (waits & PLACE(GROUP) ? 1u : 0); // a group has its own copy
        copies += stored * (is_once(at) ? 1 : at->sends);
    }
    return copies * (swarm->site.padding + QUEUED_BYTES_MAX) > swarm->space_memory_max / 4 / 2;
}

static void excuse_backlog(sim_conservation *books, enum sim_place place)
{
    uint32_t places = 1u << place | (place == SIM_PLACE_SUBSCRIBER_A ? PLACE(PAGER) | PLACE(FAR_PAGER) : 0);
    for (uint32_t i = 1; i <= books->count; i++) books->list[i].excused |= places;
    books->overflowed |= places;
    sim_world_reach(books->world, SIM_SOMETIMES_SITE_QUEUE_FULL);
}

static void check_starving(sim_conservation *books, enum sim_place place, sk_ns since)
{
    sim_world *world = books->world;
    sk_ns patience = 10 * world->swarm.request_timeout + SK_S;
    for (uint32_t i = 1; world->now > since + patience && i <= books->count; i++) {
        const sim_reading *reading = &books->list[i];
        if (reading->kind != SIM_READING_PLAIN || reading->copies[place] || !is_owed(books, reading, place)) continue;
        if (reading->acknowledged_ms + patience / SK_MS < sim_world_wall_ms(world))
            sim_world_fail(world, SIM_VERDICT_STUCK, "%s stays connected for %" PRIu64 " s without getting %s",
                           sim_place_name(place), patience / SK_S, name_of(books, reading));
    }
}

void sim_conservation_subscriber(sim_conservation *books, enum sim_place place, sk_ns since, bool present)
{
    if (!present && are_queues_full(books)) excuse_backlog(books, place);
    if (since && books->world->swarm.site.scene == SIM_SCENE_STUCK_DISK && place != SIM_PLACE_GROUP)
        check_starving(books, place, since);
}

void sim_conservation_pushed_back(sim_conservation *books, uint32_t client)
{
    enum sim_scene scene = books->world->swarm.site.scene;
    sim_world_reach(books->world, SIM_SOMETIMES_SITE_PUSHED_BACK);
    if (scene == SIM_SCENE_ABSENT_NODE || scene == SIM_SCENE_BACKLOG)
        sim_world_fail(books->world, SIM_VERDICT_STUCK, "MQTT client %" PRIu32 " is told that a quota is exceeded, %s",
                       client, scene == SIM_SCENE_BACKLOG ? "though it reads at once" : "though no message waits");
}
