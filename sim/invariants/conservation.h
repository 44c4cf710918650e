// The books of the workload `site`: every reading that was sent, and where it has been found. Sensors and subscribers
// (sim/clients/sensors.h) and programs (sim/roles/site.c) report to it. It looks into the nodes only for
// the clocks that they have heard.
//
//  1. An acknowledged reading is in every place that it was bound for.
//  2. No place has it more often than it was sent, nor twice if it was sent at QoS 2. A subscriber may get QoS 1 again on
//     a new connection. Topics that work while cut off have QoS 1 at most.
//  3. Its samples have a time between its sending and its acknowledgement.
//  4. Each sample that crosses a rule's threshold has its alarm, and no other has one.
//  5. Subscribers have last heard that a connected sensor is online.
//  6. Nothing stands still: once all is healed, 1 to 5 come true without help. A node whose disk is stuck does not keep
//     its subscribers waiting. Neither a long backlog nor an absent node gets a client closed.
//  7. All of that holds whatever the bad device does. Its messages do not count towards the excuse below.
//
// There is one excuse, a bound that the user set: the queue of a subscriber that is absent while it overflows. The
// nodes' counters of what they have dropped are not looked at. With the option sync-every there is a second: a reading
// of QoS 1 that was committed with an entry which a recorded gap has taken (risk.h).
#ifndef SIM_INVARIANTS_CONSERVATION_H
#define SIM_INVARIANTS_CONSERVATION_H

#include "sim/world/world.h"

enum { SIM_SENSORS = 5, SIM_SENSOR_PROGRAM = SIM_SENSORS, SIM_SUBSCRIBERS = 4 };
enum { SIM_ROGUE_CLIENT = SIM_SENSORS + SIM_SUBSCRIBERS }; // the last MQTT client (sim/clients/rogue.h)
enum { SIM_HOT = 100000, SIM_TOPIC_SIZE = 32 };            // a hot reading's value is its number plus SIM_HOT
#define SIM_SENSOR_SECRET "the first sensor is registered"

enum sim_reading_kind {
    SIM_READING_PLAIN,    // on in/r/SENSOR
    SIM_READING_EDGE,     // on edge/r/SENSOR, which works while cut off
    SIM_READING_PROGRAM,  // by MQTT PUBLISH
    SIM_READING_REPORT,   // to its twin
    SIM_READING_ONLINE,   // retained on edge/on/SENSOR
    SIM_READING_ENTRY,    // of the ledger
    SIM_READING_TRANSFER, // a transaction
};

typedef struct sim_reading {
    uint32_t number; // from 1
    enum sim_reading_kind kind;
    uint32_t sensor;
    uint8_t qos;
    bool hot;
    bool guessed;     // a node may have stamped it that had to count on from a log ahead of the true time
    bool catching_up; // likewise, but that node had only just heard of its leader
    uint32_t sends;
    uint32_t unchecked;                // a bit for each node that may have stamped it before it had heard all clocks
    uint64_t stamp_ms;                 // in its payload
    uint64_t sent_ms, acknowledged_ms; // by the true time; 0: not yet
    uint32_t crosses, excused;         // a bit for each place
    uint32_t ended_by[2];              // the reading that has ended its alarm, and far's; 0: none has
    uint16_t copies[SIM_PLACES];       // found there
    uint32_t connections[SIM_PLACES];  // of subscribers: on which it came last
} sim_reading;

typedef struct sim_wrong_clock {
    uint32_t nodes; // a bit for each
    bool all;
    int64_t error_ms;
    uint64_t from_ms, until_ms;
} sim_wrong_clock;

const char *sim_place_name(enum sim_place place);

sim_conservation *sim_conservation_open(sim_world *world);
void sim_conservation_close(sim_conservation *books); // accepts NULL

// ---- The course of a run ----

void sim_conservation_setting_up(sim_conservation *books, const char *waits_for); // NULL: the site is set up
bool sim_conservation_is_set_up(const sim_conservation *books);
// True: the work begins, since all subscribers have subscribed a moment ago.
bool sim_conservation_begins(sim_conservation *books, char *why, size_t size);
bool sim_conservation_has_begun(const sim_conservation *books);
void sim_conservation_misled(sim_conservation *books, sim_wrong_clock clock, sk_ns length);
bool sim_conservation_clocks_were_right(const sim_conservation *books, sk_ns span); // for the last so long
// What a sensor or a subscriber (numbered after them) still waits for; NULL: nothing.
void sim_conservation_waits(sim_conservation *books, uint32_t client, const char *what);
const char *sim_conservation_busy(sim_conservation *books);    // NULL: no more readings will be sent or acknowledged
const char *sim_conservation_missing(sim_conservation *books); // NULL: 1, 4 and 5 hold for what was last found

// ---- Sending ----

// NULL: there are enough until all is healed.
sim_reading *sim_conservation_add(sim_conservation *books, enum sim_reading_kind kind, uint32_t sensor, uint8_t qos);
sk_slice sim_reading_topic(const sim_reading *reading, char text[SIM_TOPIC_SIZE]);
void sim_conservation_payload(const sim_conservation *books, const sim_reading *reading, sk_buffer *out);
void sim_conservation_look(sim_conservation *books, sk_node_id node); // after each of its turns
void sim_conservation_sent(sim_conservation *books, sim_reading *reading, sk_node_id node);
void sim_conservation_acknowledged(sim_conservation *books, sim_reading *reading);

// ---- Finding. `value` is that of a reading; anything else fails the run ----

uint64_t sim_value_in(sk_slice text);                    // its first number; 0: none
sk_slice sim_text_from(sk_slice text, const char *word); // empty: it does not have the word
bool sim_text_has(sk_slice text, const char *word);

void sim_conservation_recount(sim_conservation *books, enum sim_place place); // all of it is about to be found again
void sim_conservation_found(sim_conservation *books, enum sim_place place, uint64_t value);
void sim_conservation_arrived(sim_conservation *books, enum sim_place place, uint64_t value); // may be a repetition
// `before`: the value of the sample before it in its series, or 0.
void sim_conservation_sample(sim_conservation *books, enum sim_place place, uint64_t value, uint64_t time_ms,
                             uint64_t before);
void sim_conservation_event(sim_conservation *books, enum sim_place place, uint64_t value, bool firing); // or resolved
void sim_conservation_heard(sim_conservation *books, enum sim_place place, uint64_t value, uint32_t connection);
void sim_conservation_heard_presence(sim_conservation *books, enum sim_place place, uint64_t sensor, bool online);
// A subscriber's state. `since`: when its connection was accepted; 0: it has none. `present`: with its session.
void sim_conservation_subscriber(sim_conservation *books, enum sim_place place, sk_ns since, bool present);
void sim_conservation_pushed_back(sim_conservation *books, uint32_t client); // with reason 0x97

#endif
