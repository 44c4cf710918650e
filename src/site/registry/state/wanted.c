#include "site/registry/state/wanted.h"

#include <stdio.h>
#include "base/json_read.h"
#include "base/words.h"
#include "site/registry/state/entities.h"

bool sk_word_is_active(const sk_wished_word *said)
{
    return said->reason == SK_WISH_HOLDS || said->reason == SK_WISH_SAFE;
}

// ---- One rule ----

static bool is_word(sk_slice json)
{
    return json.size > 0;
}

// A rule that stops its output protects something, unless it is a thermostat with a least time of its own.
// Starting a compressor is no cut-out, however severe the rule is.
bool sk_word_cuts_out(const char *word, uint64_t severity, bool is_final, uint64_t least_on_ms)
{
    if (severity == SK_WISH_CRITICAL) return !sk_words_agree(word, "on");
    return sk_word_stops(word) && (is_final || !least_on_ms);
}

// Any other rule may be a freezer's thermostat, whose stop does harm if no live reading calls for it.
bool sk_word_is_urgent(uint64_t severity, bool latches)
{
    return severity == SK_WISH_CRITICAL || latches;
}

bool sk_word_protects(const sk_wished_word *said)
{
    return said->is_cut_out || sk_word_stops(said->word);
}

static bool choose_word(const sk_wish *wish, sk_slice key, sk_wished_word *out)
{
    sk_slice first = sk_json_member(wish->first, key), second = sk_json_member(wish->second, key);
    bool is_safe = wish->is_blind && is_word(wish->safe) && is_word(first);
    sk_slice chosen = is_safe ? wish->safe : wish->holds ? first : wish->rests ? second : (sk_slice){0};
    *out = (sk_wished_word){.severity = wish->severity, .is_stale = wish->is_blind && !is_safe};
    if (!is_word(chosen)) return is_word(first) || is_word(second);
    sk_switch_word(chosen, out->word);
    out->reason = is_safe ? SK_WISH_SAFE : wish->holds ? SK_WISH_HOLDS : SK_WISH_RESTS;
    out->latches = out->reason == SK_WISH_HOLDS && !is_word(second) && !sk_words_agree(out->word, SK_WORD_NULL);
    out->is_outdated = wish->is_outdated && !is_safe;
    out->is_cut_out = out->reason != SK_WISH_RESTS &&
                      sk_word_cuts_out(out->word, wish->severity, out->latches || is_safe, wish->least_on_ms);
    // Adding a rule against leaks must not open a valve.
    if (out->reason == SK_WISH_RESTS && !wish->has_held && !wish->keeps && !sk_word_stops(out->word))
        *out = (sk_wished_word){.severity = wish->severity};
    return true;
}

// It stops something, or is a set-point's cut-out. A critical rule's other words may open a valve or a door.
static bool restrains(const sk_wished_word *said)
{
    return sk_word_stops(said->word) || (said->is_cut_out && sk_word_number(said->word, &(double){0}));
}

bool sk_wish_word(const sk_wish *wish, sk_slice key, sk_wished_word *out)
{
    bool names_it = choose_word(wish, key, out);
    if (wish->is_barred && !restrains(out)) *out = (sk_wished_word){.severity = wish->severity};
    if (!wish->is_doubted || wish->may_be_live || out->reason != SK_WISH_HOLDS || sk_word_protects(out))
        return names_it;
    sk_wish resting = *wish;
    resting.holds = false;
    return choose_word(&resting, key, out);
}

// ---- All rules ----

uint64_t sk_wish_rule_bits(sk_slice rule)
{
    enum { BITS = 6 };
    uint64_t hash = sk_switch_series_hash(rule), bits = 0;
    for (int i = 0; i < BITS; i++, hash <<= 6) bits |= UINT64_C(1) << (hash >> 58);
    return bits;
}

static bool beats(const sk_wished_word *one, const sk_wished_word *other)
{
    if (!one->reason || !other->reason) return one->reason != SK_WISH_NONE;
    bool rests = one->reason == SK_WISH_RESTS;
    if (rests != (other->reason == SK_WISH_RESTS)) return !rests;
    if (!rests && one->severity != other->severity) return one->severity > other->severity;
    if (sk_word_stops(one->word) != sk_word_stops(other->word)) return sk_word_stops(one->word);
    if (other->reason == SK_WISH_LATCHED) return sk_words_agree(one->word, other->word);
    if (one->is_stale != other->is_stale) return other->is_stale;
    return one->since_ms > other->since_ms;
}

static void copy_name(char out[SK_WISH_RULE_SIZE], sk_slice rule)
{
    snprintf(out, SK_WISH_RULE_SIZE, "%.*s", (int)rule.size, (const char *)rule.data);
}

bool sk_latch_is_cut_out(const sk_device_output *output)
{
    return sk_word_cuts_out(output->latch, output->latch_severity, true, 0);
}

bool sk_latch_outranks(const sk_device_output *output, uint64_t severity)
{
    bool blocks_equals = output->latch_is_of_edit && sk_word_stops(output->latch); // only a stop beats its equals
    return *output->latch && severity < output->latch_severity + blocks_equals;
}

static void take_latch(sk_wanted *wanted, const sk_device_output *output)
{
    sk_wished_word *said = &wanted->ruled;
    *said = (sk_wished_word){.reason = SK_WISH_LATCHED, .severity = output->latch_severity, .latches = true};
    memcpy(said->word, output->latch, sizeof said->word);
    memcpy(wanted->rule, output->latch_rule, sizeof wanted->rule);
    said->is_cut_out = sk_latch_is_cut_out(output);
    said->is_of_edit = output->latch_is_of_edit;
}

static void take_terms(sk_wanted *wanted, const sk_wish *wish)
{
    wanted->keeps |= wish->keeps != 0;
    wanted->has_inputs |= wish->has_inputs != 0;
    wanted->needs_device |= wish->needs_device != 0;
    wanted->needs_switch |= wish->needs_switches != 0;
    if (wish->refresh_ms && (!wanted->refresh_ms || wish->refresh_ms < wanted->refresh_ms))
        wanted->refresh_ms = wish->refresh_ms;
    if (wish->least_on_ms > wanted->least_on_ms) wanted->least_on_ms = wish->least_on_ms;
    if (wish->least_off_ms > wanted->least_off_ms) wanted->least_off_ms = wish->least_off_ms;
}

// Of two rules with the same word. One that holds suffices, but one that only seems to rest may want another word.
static void share_outdating(sk_wished_word *one, sk_wished_word *other)
{
    if (sk_word_is_active(one) && sk_word_is_active(other)) one->is_outdated = other->is_outdated &= one->is_outdated;
    if (one->reason == SK_WISH_RESTS && other->reason == SK_WISH_RESTS)
        one->is_outdated = other->is_outdated |= one->is_outdated;
}

// Zigbee2MQTT announces some sirens as a switch named `alarm`.
bool sk_is_siren_key(sk_slice key)
{
    return sk_text_is_among(key, "switch_alarm alarm switch_siren siren");
}

bool sk_output_is_siren(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    sk_entity entity;
    return sk_entity_get(keyspace, id, key, &entity) &&
           (sk_text_is_among(entity.fields[SK_ENTITY_COMPONENT], "siren") || sk_is_siren_key(key));
}

// Whether a blind rule's safe stop only silences a siren. On a plug, only UNTILACK tells of one. It may be a pump after
// all, so the stop yields only to a live reading, which the blind rule could not have overruled if it saw.
static bool only_silences(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_wish *blind)
{
    char first[SK_ORDER_VALUE_SIZE];
    if (sk_output_is_siren(keyspace, id, key)) return true;
    sk_switch_word(sk_json_member(blind->first, key), first);
    if (blind->only_switches || sk_word_stops(first)) return false;
    sk_wish other;
    sk_wished_word said;
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &other, NULL);) {
        if ((blind->until_ack || other.until_ack) && sk_wish_word(&other, key, &said) && said.reason == SK_WISH_HOLDS &&
            !said.is_stale && !said.is_outdated && sk_words_agree(said.word, first))
            return true;
    }
    return false;
}

sk_wanted sk_output_wanted(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_wanted wanted = {0};
    sk_wish wish;
    sk_wished_word said;
    uint64_t since_ms;
    if (*output->latch && !output->latch_has_yielded) take_latch(&wanted, output);
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, &since_ms);) {
        if (!sk_wish_word(&wish, key, &said)) continue;
        // Silence protects nobody, so one rule's dead sensor must not outrank another rule's fire.
        if (said.reason == SK_WISH_SAFE && sk_word_stops(said.word) && only_silences(keyspace, id, key, &wish)) {
            said.reason = SK_WISH_RESTS;
            said.is_cut_out = false;
        }
        said.since_ms = since_ms;
        wanted.rule_count++;
        take_terms(&wanted, &wish);
        if (wish.is_blind) copy_name(wanted.blind_rule, rule);
        if (wish.is_blind) wanted.blind_bits |= sk_wish_rule_bits(rule);
        bool opposes_latch = *output->latch && !sk_words_agree(said.word, output->latch);
        bool is_blocked = opposes_latch && sk_latch_outranks(output, said.severity);
        if (opposes_latch && said.reason == SK_WISH_HOLDS) copy_name(wanted.waiting_rule, rule);
        bool wins = !is_blocked && beats(&said, &wanted.ruled);
        // Whichever rule is named, the word is a cut-out if it is one for any of them.
        if (sk_words_agree(said.word, wanted.ruled.word)) said.is_cut_out = wanted.ruled.is_cut_out |= said.is_cut_out;
        // Likewise it is stale only if no rule has a cause for it at present.
        if (sk_words_agree(said.word, wanted.ruled.word) && sk_word_is_active(&said) &&
            sk_word_is_active(&wanted.ruled))
            said.is_stale = wanted.ruled.is_stale &= said.is_stale;
        if (sk_words_agree(said.word, wanted.ruled.word)) share_outdating(&said, &wanted.ruled);
        if (wins) wanted.ruled = said;
        if (wins || !*wanted.rule) copy_name(wanted.rule, rule);
    }
    if (*output->latch && output->latch_is_of_edit) // nobody has asked for this latch, so it is told at once
        memcpy(wanted.waiting_rule, output->latch_rule, sizeof wanted.waiting_rule);
    if (*output->person || sk_word_is_active(&wanted.ruled)) *wanted.waiting_rule = 0;
    memcpy(wanted.word, *output->person ? output->person : wanted.ruled.word, sizeof wanted.word);
    return wanted;
}

bool sk_output_is_timed(const sk_keyspace *keyspace, const sk_device_output *output)
{
    return output->person_ends_ms > keyspace->clock_ms;
}

bool sk_output_is_repaired(const sk_keyspace *keyspace, const sk_device_output *output)
{
    return sk_output_is_timed(keyspace, output) && sk_word_stops(output->person);
}

bool sk_output_is_left_running(const sk_device_output *output, const sk_wished_word *ruled)
{
    return output->is_passive && !*output->person && ruled->is_stale && ruled->reason == SK_WISH_RESTS &&
           sk_word_stops(ruled->word);
}

bool sk_output_inherits_against(const sk_device_output *output, const sk_wished_word *ruled)
{
    return *output->person && !output->person_began_ms && sk_word_is_active(ruled) &&
           sk_word_opposes_cut_out(ruled, output->person);
}

// A latch that is not critical yields, as it does to a rule: a function that fills a tank may be the other half of a
// rule that stops the pump when it is full.
bool sk_word_opposes_cut_out(const sk_wished_word *ruled, const char *word)
{
    return ruled->is_cut_out &&
           (sk_word_is_active(ruled) || ruled->is_of_edit || ruled->severity == SK_WISH_CRITICAL) &&
           !sk_words_agree(word, ruled->word);
}

bool sk_word_is_half_thermostat(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_wished_word *said)
{
    if (said->severity == SK_WISH_CRITICAL || !said->latches) return false;
    sk_wish wish;
    uint64_t since_ms;
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, &since_ms);) {
        sk_wish holding = {.first = wish.first, .second = wish.second, .holds = true};
        sk_wished_word other;
        if (sk_wish_word(&holding, key, &other) && other.latches && !sk_words_agree(other.word, said->word))
            return true;
    }
    return false;
}
