// A *wish* is what one rule wants of one device at present. The rule's step writes it, DEVICE WISH carries it, and the
// registry stores it, all as the same JSON object. Members that are 0 or empty are left out.
#ifndef SK_SITE_REGISTRY_FORMAT_WISH_H
#define SK_SITE_REGISTRY_FORMAT_WISH_H

#include "base/bytes.h"
#include "site/registry/format/order.h"

// These decide outcomes. A rule's name also says which space it is in.
enum { SK_WISH_CRITICAL = 3, SK_WISH_RULE_SIZE = 96, SK_WISH_SIZE_MAX = 8192, SK_WISH_REFRESH_MIN_MS = 1000 };

typedef struct sk_wish {
    sk_slice first, second; // JSON objects: a word for each switch while the rule holds, and while it does not
    sk_slice safe;          // a JSON value, for the switches of `first` while the rule is blind; may be empty
    uint64_t severity;      // from 0 to SK_WISH_CRITICAL
    uint64_t holds, rests;  // by the last values that it knew; neither: it has known none
    uint64_t has_held, is_blind;
    uint64_t
        is_doubted; // no live input bears out that it holds. Only a first word that protects counts, and else it `rests`
    uint64_t may_be_live;    // the doubt is only about the reading's age, so every first word counts after all
    uint64_t is_barred;      // its user has lost the right to the device, so only a word that restrains counts
    uint64_t has_inputs;     // a power cut makes it outdated, until its rule says otherwise
    uint64_t is_outdated;    // the wish rests on readings from before a power cut
    uint64_t needs_device;   // the rule names this very device, so its absence is a fault
    uint64_t needs_switches; // and no member of the patches is meant for a twin
    uint64_t keeps, refresh_ms, least_on_ms, least_off_ms, until_ack, only_switches;
} sk_wish;

void sk_wish_write(sk_buffer *out, const sk_wish *wish);
sk_wish sk_wish_read(sk_slice json); // takes any value of base/json_read.h, and borrows from it

// A *word* is the value of a patch's member as text, with on and off for true and false.
#define SK_WORD_NULL "null"                                 // it leaves the output to its device
bool sk_word_number(const char *word, double *out);         // on is 1, and off is 0. False: it stands for no number
void sk_word_append_json(sk_buffer *out, const char *word); // as a set-point takes it
bool sk_words_agree(const char *one, const char *other);    // as do on and 1, or 40 and 40.0
void sk_switch_word(sk_slice json, char out[SK_ORDER_VALUE_SIZE]); // converts a patch's value to a word
bool sk_word_stops(const char *word);  // off, or what a valve, a motor or a dimmer has for that
bool sk_word_closes(const char *word); // likewise, but not one that leaves a motor where it is

#endif
