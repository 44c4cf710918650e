// The rows of outputs (outputs.h) and of rules' wishes. They outlast their device, so that its absence can be told.
//
// Invariant: an output has a TROUBLED row for each of its troubles, a REPORTER row if it has a series, and a task at its
// `due_ms`. sk_output_put alone writes these.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_ROWS_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_ROWS_H

#include "site/registry/format/wish.h"
#include "site/registry/state/order_rows.h"
#include "site/series/state/events.h"

// The numbers are stored.
enum sk_output_trouble {
    SK_OUTPUT_AGAINST, // it was switched against a critical rule or a repair
    SK_OUTPUT_DIFFERS,
    SK_OUTPUT_MISSING,
    SK_OUTPUT_BLIND,
    SK_OUTPUT_LATCHED, // the latch keeps a rule that holds from switching
    SK_OUTPUT_TROUBLES
};

enum { SK_OUTPUT_RECONNECT_MS = 10 * 60 * 1000 }; // after a power cut, a plug has reported by then. It decides outcomes

// Times are by the space's clock, so setting the time of day moves none. Words may be empty.
typedef struct sk_device_output {
    char ruled[SK_ORDER_VALUE_SIZE];  // the rules' result at the last look
    char person[SK_ORDER_VALUE_SIZE]; // a person's order that overrides it
    uint64_t person_began_ms;
    uint64_t person_ends_ms;          // 0: when the rules' result changes
    uint64_t is_automatic;            // that order is a machine's
    uint64_t stands_in;               // it is a person's start with a time, given while a rule was blind
    uint64_t hides_stop;              // it is a machine's repair, and a person's stop without a time stands too
    uint64_t owes_stop;               // a start's time is over, and the stop that ends it has yet to arrive
    char missed[SK_ORDER_VALUE_SIZE]; // the last word of a program or a stand-in, which a stop has kept from the device
    uint64_t repeats_until_ms;        // until then, a program's start counts as a repeat
    uint64_t repeats_closing;         // the repeated start closes a door or a blind
    uint64_t is_vetoed;               // a person has stopped what that program keeps starting
    uint64_t missed_is_late;          // a bridge has brought that order, which may be old
    uint64_t missed_stands_in;        // that order stood in for a blind rule, so it ends when the rule sees

    char latch[SK_ORDER_VALUE_SIZE], latch_rule[SK_WISH_RULE_SIZE];
    uint64_t latch_severity;
    uint64_t latch_has_yielded; // a rule of at least its severity beat the latch; lower ones stay blocked
    uint64_t latch_is_of_edit;  // it stands for a cut-out that has lost its sensor, so a stop also blocks its equals

    uint64_t is_owed;        // the rules' result has yet to become an order
    uint64_t is_passive;     // that result has come without a cause for switching, so it is not enforced
    uint64_t is_stopped;     // a person has, or may have, stopped the device since the last edge
    uint64_t has_lost_stop;  // the device has come on against a person's stop, and its rules keep it running
    uint64_t is_overridden;  // a person has ordered another entity of the appliance since the rules' last cause
    uint64_t is_restored;    // that result is a backup's and starts something, so it waits for a reading
    uint64_t is_ungiven;     // that result began after the restore, so the backup never ordered it
    uint64_t is_vouched_for; // a person has started or resumed it since the last power cut
    uint64_t is_put_off;     // a command is held back (U2, U6)
    uint64_t awaits_sight;   // the bits (wanted.h) of each rule that was restated blindly, whose stop waits for sight
    uint64_t was_switch;

    uint64_t series;           // a hash of its series' key; 0: it has no series
    uint64_t mark;             // identifies the last report
    uint64_t awaits_report;    // any report wakes the output, even a repeated one
    uint64_t online_since_ms;  // when its device came online, to notice a return; 1: it is away
    uint64_t returned_ms;      // when the device or the site last came back; 0: a stop has been repeated since
    uint64_t changed_ms;       // when it last switched, or was told to
    uint64_t differs_since_ms; // since when the report differs from what is wanted; 0: it agrees
    uint64_t lacks_member;     // it is a Zigbee group that shows its start, but one of its members does not
    uint64_t sent_ms;
    uint64_t overslept_ms; // when a look last came long after its time
    uint64_t write_backs, budget_ends_ms;
    uint64_t conflict_ends_ms; // a cut-out was switched back, which is told until then

    uint64_t troubles; // a bit for each sk_output_trouble
    uint64_t due_ms;   // when the next look is due; 0: none is planned
} sk_device_output;

// A name passed to a function that changes the table must not be borrowed from the table.

bool sk_output_get(const sk_keyspace *keyspace, sk_slice id, sk_slice key,
                   sk_device_output *out); // zeroed if there is none
// Moves `key`, which begins empty, on to the device's next output. False: there is none, and `key` is freed.
bool sk_output_next(const sk_keyspace *keyspace, sk_slice id, sk_buffer *key, sk_device_output *out);
void sk_output_put(sk_mqtt_change *change, sk_slice id, sk_slice key,
                   const sk_device_output *output); // NULL removes it

const char *sk_output_trouble_name(enum sk_output_trouble trouble);
uint64_t sk_outputs_troubled(const sk_keyspace *keyspace, enum sk_output_trouble trouble);
// Moves `name`, which begins empty, on to the next such output's ID/KEY. It is borrowed from the table.
bool sk_outputs_next_troubled(const sk_keyspace *keyspace, enum sk_output_trouble trouble, sk_slice *name);

// Moves `rule`, which begins empty, on to the next that has a wish for the device. Both are borrowed from the table.
// `since_ms` is when its condition last began or ended.
bool sk_wish_after(const sk_keyspace *keyspace, sk_slice id, sk_slice *rule, sk_wish *out, uint64_t *since_ms);
void sk_wish_put(sk_keyspace *keyspace, sk_slice id, sk_slice rule, sk_slice json, uint64_t since_ms); // empty: removes

// Something about the device has changed, so its outputs are looked at, if it has any.
void sk_outputs_wake(sk_mqtt_change *change, sk_slice id);
void sk_outputs_hear(sk_keyspace *keyspace, const sk_series_event *event); // wakes the outputs of a series

// Lets `amend` change each output of the site, and wakes them.
typedef void sk_output_amend(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                             const void *cause);
void sk_outputs_amend(sk_mqtt_change *change, sk_output_amend *amend, const void *cause);

#endif
