// How should this output be now? The first line that applies wins:
//
//   1. A person's order.
//   2. The first word of a rule that holds, the safe word of one that is blind, or the latch. The highest severity wins.
//      In a tie `off` does, then the latch, and then the rule that began last.
//   3. The second word of a rule that is known not to hold. `off` wins whatever the severities are, and then the rule
//      that ended last. A safe word that silences a siren ranks here too.
//   4. Nothing: the device stays as it is.
//
// The *latch* is the word of a rule that has no second one. It outlasts the rule's condition, and blocks rules of lower
// severity until a person clears it. One that is no cut-out also ends when its rule goes or gets a second word.
// A cut-out also latches if an edit takes away the sensor by which it holds. That latch yields to nobody whom the cut-out
// would have held back.
// Nothing here writes, and all of it decides outcomes.
#ifndef SK_SITE_REGISTRY_STATE_WANTED_H
#define SK_SITE_REGISTRY_STATE_WANTED_H

#include "site/registry/state/output_rows.h"

enum sk_wish_reason { SK_WISH_NONE, SK_WISH_RESTS, SK_WISH_HOLDS, SK_WISH_SAFE, SK_WISH_LATCHED };

// What one rule says of one output.
typedef struct sk_wished_word {
    enum sk_wish_reason reason;
    char word[SK_ORDER_VALUE_SIZE]; // empty without a reason
    uint64_t severity, since_ms;
    bool latches;
    bool is_of_edit;  // it is a latch that stands for a cut-out which may still hold
    bool is_cut_out;  // no least time and no budget delays it
    bool is_stale;    // the rule is blind, and this is only what it wanted last
    bool is_outdated; // it rests on readings from before a power cut
} sk_wished_word;

// False: the wish does not name this output.
bool sk_wish_word(const sk_wish *wish, sk_slice key, sk_wished_word *out);
// Whether this first or safe word is a cut-out. `is_final`: it latches, or is a safe word.
bool sk_word_cuts_out(const char *word, uint64_t severity, bool is_final, uint64_t least_on_ms);
// Whether a first word that stops goes out where others do not: by a dead sensor, or while a restore holds orders.
bool sk_word_is_urgent(uint64_t severity, bool latches);

// A set of rules is the union of their bits, as in a Bloom filter. It never lacks a member, and very rarely has one too
// many. The bits are stored.
uint64_t sk_wish_rule_bits(sk_slice rule);

// It borrows nothing.
typedef struct sk_wanted {
    char word[SK_ORDER_VALUE_SIZE];
    sk_wished_word ruled;                 // the rules' result, by lines 2 to 4 above
    char rule[SK_WISH_RULE_SIZE];         // whose word that is; without one, any rule of the output
    char blind_rule[SK_WISH_RULE_SIZE];   // empty: no rule is blind
    char waiting_rule[SK_WISH_RULE_SIZE]; // a rule that holds, and that only the latch blocks; may be empty
    uint64_t blind_bits;                  // the sk_wish_rule_bits of all blind rules
    size_t rule_count;
    // What any of its rules asks for holds for the output.
    bool keeps, has_inputs, needs_device, needs_switch;
    uint64_t refresh_ms, least_on_ms, least_off_ms;
} sk_wanted;

sk_wanted sk_output_wanted(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output);

bool sk_word_is_active(const sk_wished_word *said); // its rule holds or is blind, so it has a cause at present
bool sk_word_protects(const sk_wished_word *said);  // it stops something, or is a cut-out
// It latches and is not critical, and another rule latches another word.
bool sk_word_is_half_thermostat(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_wished_word *said);
bool sk_latch_outranks(const sk_device_output *output, uint64_t severity);
bool sk_latch_is_cut_out(const sk_device_output *output);
// An order from below level 6 stands against a cut-out that holds. It passes for a person's, but may be another rule's.
bool sk_output_inherits_against(const sk_device_output *output, const sk_wished_word *ruled);
// Only blind rules want it stopped, and they have given no command, as when their last sensor was removed.
bool sk_output_is_left_running(const sk_device_output *output, const sk_wished_word *ruled);
bool sk_word_opposes_cut_out(const sk_wished_word *ruled, const char *word);          // if so, no machine may order it
bool sk_output_is_timed(const sk_keyspace *keyspace, const sk_device_output *output); // an order with a time stands
bool sk_output_is_repaired(const sk_keyspace *keyspace, const sk_device_output *output);
bool sk_output_is_siren(const sk_keyspace *keyspace, sk_slice id, sk_slice key);
bool sk_is_siren_key(sk_slice key); // any output with this key is one

#endif
