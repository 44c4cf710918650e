#include "site/registry/state/output_steering.h"

#include <stdio.h>
#include "base/assert.h"
#include "base/json_read.h"
#include "base/words.h"
#include "redis/keyspace/outage.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/motors.h"

// These decide outcomes.
enum {
    SETTLE_MS = 3000,       // a report may have crossed a command, and a device that has restarted has yet to subscribe
    CONFLICT_MS = 300000,   // longer than the rule `health` waits
    RETRY_MS = 600000,      // when a failed order that protects or is kept is retried without a sign of life
    PRESENCE_MS = 60000,    // a device's first report may come so long before its return is known
    MEMBERS_MS = 30000,     // between looks at a group's members; shorter than the rule `health` waits
    SIREN_PAUSE_MS = 10000, // before the first repetition
    SIREN_REPEATS_MS = 120000, // a gateway whose node has died may take a minute to find another
};

typedef struct output_look {
    sk_mqtt_change *change;
    sk_slice id, key;
    sk_device_output *output;
    uint64_t now_ms;
    sk_wanted wanted;
    sk_switch_report report; // compared with the wanted word
    sk_device_order order;
    bool is_set_point, has_returned;
} output_look;

// U7. Until it has arrived, the stop that ends a start is wanted as a rule's would be. Any other order replaces it.
static void want_owed_stop(output_look *look)
{
    sk_device_output *output = look->output;
    const sk_device_order *order = &look->order;
    bool is_unsent = order->state == SK_ORDER_NONE || order->is_waiting;
    if (!output->owes_stop || (is_unsent && sk_restored_is_held(look->change->keyspace))) return;
    bool is_free = !*look->wanted.word, is_open = sk_order_is_under_way(order) || order->state >= SK_ORDER_FAILED;
    output->owes_stop = is_free && is_open && order->is_wished && sk_word_stops(order->value);
    if (output->owes_stop) memcpy(look->wanted.word, order->value, sizeof look->wanted.word);
    else if (is_free) output->is_owed = false;
}

static void read_state(output_look *look)
{
    look->wanted = sk_output_wanted(look->change->keyspace, look->id, look->key, look->output);
    sk_order_get(look->change->keyspace, look->id, look->key, &look->order);
    want_owed_stop(look);
    look->report = sk_actuator_report_of(look->change, look->id, look->key, look->wanted.word);
}

// Whether `at_ms` has come. If not, this plans a look for that time.
static bool has_come(output_look *look, uint64_t at_ms)
{
    uint64_t *due_ms = &look->output->due_ms;
    if (at_ms > look->now_ms && (!*due_ms || at_ms < *due_ms)) *due_ms = at_ms;
    return at_ms <= look->now_ms;
}

// An unfulfilled order raises its own alarm. A set-point's order may wait for ever.
static bool is_unfulfilled(const sk_device_order *order)
{
    return order->look_ms || order->state >= SK_ORDER_FAILED;
}

static bool is_cut_out(const output_look *look)
{
    return !*look->output->person && look->wanted.ruled.is_cut_out;
}

static bool is_siren(const output_look *look)
{
    return sk_output_is_siren(look->change->keyspace, look->id, look->key);
}

// A latch may outlast its cause by days, and by then nobody need be at home.
static bool opens_without_cause(const output_look *look)
{
    const sk_wanted *wanted = &look->wanted;
    return wanted->ruled.reason == SK_WISH_LATCHED && !wanted->keeps &&
           sk_motor_opens_door(look->change, look->id, look->key, wanted->word);
}

// A latch would not take its word back anyway, and the fire that a siren is to tell of may be what has silenced the
// sensor.
static bool needs_live_cause(const output_look *look)
{
    const sk_wished_word *ruled = &look->wanted.ruled;
    return !*look->output->person && !ruled->latches && !sk_word_protects(ruled) &&
           !sk_words_agree(ruled->word, SK_WORD_NULL) && !is_siren(look);
}

// U6: a blind rule could not take its word back, and its cause may be long over.
static bool starts_blindly(const output_look *look)
{
    return look->wanted.ruled.reason == SK_WISH_HOLDS && look->wanted.ruled.is_stale && needs_live_cause(look);
}

// U6: whether the start rests on readings from before a power cut, and no person has confirmed it.
static bool is_outdated(const output_look *look)
{
    return look->wanted.ruled.is_outdated && !look->output->is_vouched_for && needs_live_cause(look);
}

// U6. Where clocks have batteries, the space's clock skips an outage one entry before that is told. A look that has come
// far too late therefore leaves a start to the next entry.
static bool has_overslept(output_look *look)
{
    return look->wanted.has_inputs && look->output->overslept_ms && needs_live_cause(look) &&
           !has_come(look, look->output->overslept_ms + 1);
}

// ---- What has happened ----

// A result that has come without a cause is enforced once the device has shown it. A report from before a restore must
// not begin the refreshing.
static void enforce_if_shown(output_look *look)
{
    if (look->report.shows && !look->output->is_restored) look->output->is_passive = false;
}

// A device that is polled is never online, nor is one that is lost by its silence (silence.h). Such a one returns when
// it is no longer away.
static void note_return(output_look *look)
{
    enum { AWAY = 1 };
    sk_device_output *output = look->output;
    sk_presence presence = sk_presence_of(look->change->keyspace, look->id);
    bool is_online = presence.state == SK_PRESENCE_ONLINE,
         is_away = sk_switch_is_away(look->change->keyspace, look->id);
    bool is_in_reach = !is_away && (presence.state == SK_PRESENCE_SLEEPING || presence.overruled);
    look->has_returned =
        is_online ? presence.since_ms != output->online_since_ms : is_in_reach && output->online_since_ms == AWAY;
    output->online_since_ms = is_away ? AWAY : 0;
    if (is_online) output->online_since_ms = presence.since_ms;
    if (look->has_returned) output->returned_ms = look->now_ms;
}

static void note_report(output_look *look)
{
    sk_device_output *output = look->output;
    if (output->mark && output->mark != look->report.mark) output->changed_ms = look->now_ms;
    if (output->mark != look->report.mark) enforce_if_shown(look);
    output->mark = look->report.mark;
    output->series = look->report.series;
}

// A person's order expires. A stop that the rules want too must not be the weaker for that, so it becomes theirs.
static void adopt_order(output_look *look)
{
    sk_device_order *order = &look->order;
    const sk_wished_word *ruled = &look->wanted.ruled;
    if (look->is_set_point || order->is_wished || order->is_spent || !sk_order_is_under_way(order) ||
        look->output->is_passive || !sk_word_protects(ruled) || !sk_words_agree(order->value, ruled->word) ||
        !sk_words_agree(order->value, look->wanted.word) || opens_without_cause(look))
        return;
    order->is_wished = true;
    sk_order_put(look->change, look->id, look->key, order);
}

// A rule's order that has failed is fulfilled by a later report too. One that waits goes out when its device is back.
static void follow_order(output_look *look)
{
    sk_device_order *order = &look->order;
    if (look->is_set_point || !order->is_wished || !sk_words_agree(order->value, look->wanted.word)) return;
    if (order->state >= SK_ORDER_FAILED && look->report.shows &&
        sk_switch_has_answered(look->change->keyspace, &look->report, order)) {
        order->state = SK_ORDER_CONFIRMED;
        *order->why = 0;
    } else if (order->state == SK_ORDER_GIVEN && look->has_returned) {
        order->look_ms = look->now_ms + SETTLE_MS;
    } else {
        return;
    }
    sk_order_put(look->change, look->id, look->key, order);
}

// U1: an order that is no longer wanted must not reach a device that comes back.
static void withdraw_order(output_look *look)
{
    sk_device_order *order = &look->order;
    bool is_wanted = sk_words_agree(order->value, look->wanted.word);
    if (!order->is_wished || !sk_order_is_under_way(order) || (is_wanted && !opens_without_cause(look))) return;
    if (*look->wanted.word && !is_wanted) sk_actuator_give(look->change, look->id, look->key, SK_WORD_NULL, true);
    else sk_switch_disown(look->change, look->id, look->key);
    sk_order_get(look->change->keyspace, look->id, look->key, order);
}

// A start that has not arrived is owed again, until its rule sees. One that may be sent only once is left alone.
static void put_off_order(output_look *look)
{
    sk_device_order *order = &look->order;
    if (!order->is_wished || !sk_order_is_under_way(order) || !sk_words_agree(order->value, look->wanted.word)) return;
    if (order->state == SK_ORDER_WRITING && (look->is_set_point || order->is_spent || look->report.shows)) return;
    look->output->is_owed = true;
    sk_actuator_give(look->change, look->id, look->key, SK_WORD_NULL, true);
    sk_order_get(look->change->keyspace, look->id, look->key, order);
}

// Whether the device reports another state, has done so for a moment, and is not being told otherwise.
static bool differs(output_look *look)
{
    sk_device_output *output = look->output;
    bool is_ordered = output->is_owed || sk_order_is_under_way(&look->order);
    if (!*look->wanted.word || !look->report.mark || look->report.shows || is_ordered) output->differs_since_ms = 0;
    else if (!output->differs_since_ms) output->differs_since_ms = look->now_ms;
    return output->differs_since_ms && has_come(look, output->differs_since_ms + SETTLE_MS);
}

// Whether the order that the device has left is a person's stop. No restart opens a blind, and a lamp also comes on when
// a person orders its brightness.
static bool loses_stop(const output_look *look)
{
    const sk_keyspace *keyspace = look->change->keyspace;
    const sk_device_output *output = look->output;
    if (output->is_automatic || !sk_motor_word_halts(keyspace, look->id, look->key, output->person)) return false;
    for (sk_slice other = {0}; sk_motor_next_sibling(look->change, look->id, look->key, &other);) {
        sk_device_order order;
        if (sk_order_get(keyspace, look->id, other, &order) && order.started_ms > output->person_began_ms) return false;
    }
    return true;
}

void sk_output_miss_stand_in(sk_device_output *output)
{
    memcpy(output->missed, output->person, sizeof output->missed);
    output->missed_is_late = false;
    output->missed_stands_in = true;
}

// The device's own timer may end what a person has started, or what a lone rule has started and left. That is no fault.
static void yield_to_device(output_look *look)
{
    sk_device_output *output = look->output;
    const sk_wanted *wanted = &look->wanted;
    // Whoever stands in for a blind rule that refreshes must hear that the device has stopped. Their order stays only
    // for that alarm, so it must not shield a later start from the safe word.
    bool stands_in = *output->person && !sk_word_stops(output->person) && wanted->refresh_ms && *wanted->blind_rule;
    bool has_stopped = output->differs_since_ms && look->now_ms >= output->differs_since_ms + SETTLE_MS;
    bool is_other = differs(look);
    bool has_ended = stands_in ? has_stopped && look->report.shows : is_other;
    if (!has_ended || output->person_ends_ms) return;
    if (stands_in && wanted->ruled.reason == SK_WISH_SAFE && sk_word_stops(wanted->ruled.word) && !output->is_passive &&
        !look->report.is_toggle) {
        sk_output_miss_stand_in(output);
        output->is_owed = true;
    }
    // A restart looks like a press of the button, so the rules take over, and whoever had stopped the device is told.
    output->has_lost_stop |= loses_stop(look);
    bool had_order = *output->person;
    if (had_order) *output->person = 0;
    else if (wanted->ruled.reason == SK_WISH_LATCHED && wanted->rule_count == 1 && !wanted->keeps && !is_cut_out(look))
        *output->latch = *output->ruled = 0;
    read_state(look);
    if (had_order) enforce_if_shown(look); // so far, the report was compared with that order
}

// For U5. A plug that has restarted cannot be told from one that a hand has stopped.
static void note_stop(output_look *look)
{
    sk_device_output *output = look->output;
    const sk_wished_word *ruled = &look->wanted.ruled;
    // No report ends this, since the device may only be restarting once more.
    if (output->has_lost_stop)
        output->has_lost_stop = *ruled->word && !sk_words_agree(ruled->word, SK_WORD_NULL) &&
                                !sk_word_protects(ruled) && !sk_word_stops(look->wanted.word) &&
                                sk_actuator_exists(look->change->keyspace, look->id, look->key);
    if (*output->person && sk_word_stops(output->person)) output->is_stopped |= !output->person_ends_ms;
    if (!*look->wanted.word || sk_word_stops(look->wanted.word)) return;
    if (output->is_restored && ruled->reason == SK_WISH_HOLDS) return; // its rule may have stopped it
    if (look->report.mark ? look->report.shows : sk_words_agree(look->order.value, look->wanted.word))
        output->is_stopped = false;
    else if (output->differs_since_ms && !look->wanted.keeps) output->is_stopped = true;
}

// ---- Commands ----

static bool pays(output_look *look, bool may_overdraw)
{
    sk_device_output *output = look->output;
    if (look->now_ms >= output->budget_ends_ms) {
        output->write_backs = 0;
        output->budget_ends_ms = look->now_ms + SK_ORDER_BUDGET_MS;
    }
    if (output->write_backs >= SK_ORDER_BUDGET && !may_overdraw) return false;
    output->write_backs++;
    return true;
}

// A blind rule must not keep a heater running, and a command that toggles would undo itself.
static bool is_kept(const output_look *look)
{
    const sk_wanted *wanted = &look->wanted;
    if (!wanted->keeps || !*wanted->word || look->output->is_passive || look->report.is_toggle) return false;
    return *look->output->person ? look->output->person_ends_ms != 0
                                 : !wanted->ruled.is_stale || sk_word_stops(wanted->word);
}

static bool has_failed(const output_look *look)
{
    return look->order.state >= SK_ORDER_FAILED && sk_words_agree(look->order.value, look->wanted.word);
}

static bool is_critical(const output_look *look)
{
    return sk_word_is_active(&look->wanted.ruled) && look->wanted.ruled.severity == SK_WISH_CRITICAL;
}

// U7. A repair's stop is due for as long as the repair lasts, unless it would move a door or a blind.
static bool halts_for_repair(const output_look *look)
{
    const sk_keyspace *keyspace = look->change->keyspace;
    return sk_output_is_repaired(keyspace, look->output) &&
           sk_motor_word_halts(keyspace, look->id, look->key, look->wanted.word);
}

// A group's members may confirm a stop while its own report is still the one from before.
static bool has_only_old_report(const output_look *look)
{
    return !look->is_set_point && look->order.state == SK_ORDER_CONFIRMED && !look->report.shows &&
           !look->report.lags && !sk_switch_has_answered(look->change->keyspace, &look->report, &look->order) &&
           sk_switch_members_of(look->change, look->id, look->key, look->wanted.word) != SK_MEMBERS_NONE;
}

// U7. Somebody may have a hand in the machine. A program's stop says no such thing, and a siren may have a cause of its
// own to sound. Somebody may stand in a door, and one that rests at its end does not report that it has stopped.
static bool guards_repairer(const output_look *look)
{
    return halts_for_repair(look) && !look->output->is_automatic && !is_siren(look) &&
           sk_motor_door_of(look->change->keyspace, look->id, look->key, look->wanted.word) == SK_DOOR_NO &&
           !has_only_old_report(look);
}

// Whether the wanted stop is repeated without KEEP. A lesser rule may work a lamp, which restarts whenever it is
// switched on at the wall.
static bool stop_insists(const output_look *look)
{
    const sk_wanted *wanted = &look->wanted;
    if (guards_repairer(look)) return true;
    return wanted->ruled.severity == SK_WISH_CRITICAL && wanted->ruled.is_cut_out && !look->output->is_passive &&
           sk_words_agree(wanted->word, wanted->ruled.word) &&
           sk_motor_word_halts(look->change->keyspace, look->id, look->key, wanted->word);
}

// A cut-out never gives up, so without an alarm it could fight another program for ever.
static bool writes_back(output_look *look)
{
    sk_device_output *output = look->output;
    if (!differs(look) || !is_kept(look) || !pays(look, is_cut_out(look))) return false;
    if (is_critical(look) || guards_repairer(look) || output->write_backs > SK_ORDER_BUDGET)
        output->conflict_ends_ms = look->now_ms + CONFLICT_MS;
    return true;
}

// A dead sensor alone is no cause to fight the button, which may be the only way left to run a pump.
static bool overrules_hand(const output_look *look)
{
    return guards_repairer(look) ||
           (is_critical(look) && (look->wanted.ruled.reason == SK_WISH_HOLDS || *look->output->latch));
}

// A device that comes on around its return has most likely restarted. One that was on before was started by a hand.
static bool seems_restarted(const output_look *look)
{
    const sk_device_output *output = look->output;
    bool is_by_hand = output->is_overridden || output->differs_since_ms + PRESENCE_MS < output->returned_ms;
    return output->returned_ms && output->differs_since_ms <= output->returned_ms + SK_OUTPUT_RECONNECT_MS &&
           (!is_by_hand || overrules_hand(look));
}

// U3. A quick restart, or one behind a gateway, shows no return. So while the stop has its cause, any start is taken for
// one, until the budget is spent and the button wins. A set-point's map decides that instead. A return is stopped beyond
// the budget too, and that is told. So is each start during a repair.
static bool repeats_stop(output_look *look)
{
    sk_device_output *output = look->output;
    if (!stop_insists(look) || look->report.is_toggle || !differs(look)) return false;
    bool is_repair = guards_repairer(look), is_overridden = output->is_overridden && !is_repair;
    bool has_budget = output->write_backs < SK_ORDER_BUDGET || output->differs_since_ms >= output->budget_ends_ms;
    if (seems_restarted(look)) output->returned_ms = 0;
    else if (look->is_set_point || !overrules_hand(look) || !has_budget || is_overridden) return false;
    if (!pays(look, is_repair || is_cut_out(look))) return false;
    if (is_repair || output->write_backs > SK_ORDER_BUDGET) output->conflict_ends_ms = look->now_ms + CONFLICT_MS;
    return true;
}

// A set-point's map bounds the writes, so without a return only an order that has never arrived is given again.
static bool is_unwritten(const output_look *look)
{
    return look->order.state == SK_ORDER_EXPIRED && !look->order.writes && !look->output->is_passive &&
           (is_kept(look) || halts_for_repair(look) ||
            (sk_word_protects(&look->wanted.ruled) && sk_words_agree(look->wanted.word, look->wanted.ruled.word)));
}

static bool is_due_again(output_look *look)
{
    sk_device_output *output = look->output;
    if (!has_failed(look)) return writes_back(look) || repeats_stop(look);
    if (look->is_set_point)
        return repeats_stop(look) || (is_unwritten(look) && has_come(look, output->sent_ms + RETRY_MS));
    bool lasts = look->order.is_wished || halts_for_repair(look);
    if (!is_kept(look) && (!lasts || look->order.is_spent)) return false; // U3
    if (opens_without_cause(look)) return false;
    if (look->has_returned) return true;
    if ((is_cut_out(look) || is_kept(look)) && has_come(look, output->sent_ms + RETRY_MS)) return true;
    output->awaits_report = !sk_switch_has_answered(look->change->keyspace, &look->report, &look->order);
    return !output->awaits_report && pays(look, is_cut_out(look));
}

static void give(output_look *look)
{
    sk_device_output *output = look->output;
    const sk_wanted *wanted = &look->wanted;
    bool is_repeat = sk_words_agree(look->order.value, wanted->word);
    bool moves = look->report.mark ? !look->report.shows : !is_repeat;
    uint64_t least_ms = sk_word_stops(wanted->word) ? wanted->least_on_ms : wanted->least_off_ms;
    // A report lags behind a command, so the last order counts too.
    bool waits = (moves || (!is_repeat && sk_order_is_under_way(&look->order))) && output->changed_ms &&
                 !is_cut_out(look) && !*output->person;
    SK_ASSERT(*wanted->word);
    if (waits && !has_come(look, output->changed_ms + least_ms)) return;
    output->is_owed = false;
    if (look->report.is_toggle && (look->order.look_ms ? is_repeat && look->order.is_spent : look->report.shows))
        return;
    if (moves && !is_repeat) output->changed_ms = look->now_ms;
    output->sent_ms = look->now_ms;
    sk_actuator_give(look->change, look->id, look->key, wanted->word, true);
    sk_order_get(look->change->keyspace, look->id, look->key, &look->order);
}

// A refresh only keeps a device's timer from running out. Switching on again is a write-back, which has a budget.
static void refresh(output_look *look)
{
    sk_device_output *output = look->output;
    uint64_t period_ms = look->wanted.refresh_ms;
    if (!period_ms || !is_kept(look) || sk_word_stops(look->wanted.word) || output->is_owed || look->order.look_ms ||
        (look->report.mark && !look->report.shows) || !has_come(look, output->sent_ms + period_ms))
        return;
    sk_switch_repeat(look->change, look->id, look->key, look->wanted.word);
    output->sent_ms = look->now_ms;
    (void)has_come(look, look->now_ms + period_ms);
}

// Each repetition doubles the time since the order was sent.
static bool is_siren_due(output_look *look)
{
    uint64_t first_ms = look->order.sent_ms, last_ms = look->output->sent_ms, end_ms = first_ms + SIREN_REPEATS_MS;
    uint64_t due_ms = last_ms < first_ms + SIREN_PAUSE_MS ? first_ms + SIREN_PAUSE_MS : 2 * last_ms - first_ms;
    return due_ms < end_ms && look->now_ms < end_ms && has_come(look, due_ms);
}

// Most sirens report nothing, so a lost command would go unnoticed. A lesser rule may mean a single chime.
static void repeat_to_siren(output_look *look)
{
    const char *word = look->wanted.word;
    if (look->order.state != SK_ORDER_DELIVERED || !is_critical(look) || *look->output->person ||
        look->output->is_passive || look->report.is_toggle || sk_word_stops(word) ||
        !sk_words_agree(look->order.value, word) || !is_siren(look) || !is_siren_due(look))
        return;
    sk_switch_repeat(look->change, look->id, look->key, word);
    look->output->sent_ms = look->now_ms;
    (void)is_siren_due(look);
}

static void command(output_look *look)
{
    sk_device_output *output = look->output;
    if (!sk_actuator_can_order(look->change->keyspace, look->id, look->key, look->wanted.word)) {
        // The order is sent when the switch is back.
        output->is_owed |= !output->is_passive && (is_cut_out(look) || (look->order.is_wished && has_failed(look)));
        output->is_owed &= !opens_without_cause(look);
        return;
    }
    if (!output->is_owed) output->is_owed = is_due_again(look);
    if (output->is_owed) give(look);
    if (!look->is_set_point) refresh(look);
    repeat_to_siren(look);
}

// ---- Troubles ----

// U4. A member may have been held off when the start went out, or have restarted since. Neither its reports nor the end
// of its hold wake the group. It is only told, since a hand may have stopped it. Stops need no such look: a group is on
// while any member is.
static bool lacks_member(output_look *look)
{
    const sk_wanted *wanted = &look->wanted;
    const sk_device_output *output = look->output;
    bool is_standing = *output->person ? output->person_ends_ms != 0 : wanted->ruled.reason != SK_WISH_LATCHED;
    bool seems_so = look->report.mark ? look->report.shows : *wanted->word && look->order.state == SK_ORDER_CONFIRMED;
    if (!is_standing || !seems_so || sk_word_stops(wanted->word) || output->is_owed) return false;
    enum sk_switch_members members = sk_switch_members_of(look->change, look->id, look->key, wanted->word);
    if (members != SK_MEMBERS_NONE) (void)has_come(look, look->now_ms + MEMBERS_MS);
    return members == SK_MEMBERS_LAG && !is_unfulfilled(&look->order);
}

// U6. A device whose timer runs out may not say so. A blind rule has its own trouble.
static bool misses_command(output_look *look)
{
    const sk_device_output *output = look->output;
    if (!is_outdated(look) || look->wanted.ruled.is_stale) return false;
    return output->is_owed || (is_kept(look) && (differs(look) || look->wanted.refresh_ms));
}

// U2. The site's alarm for the restore does not say that a heater runs on, or that a freezer stands.
static bool waits_for_release(const output_look *look)
{
    const sk_device_output *output = look->output;
    return sk_restored_is_held(look->change->keyspace) && output->is_owed && !*output->person && !look->report.shows &&
           (look->report.mark || !output->is_passive);
}

// The device is there, and goes on running against a cut-out or a repair, as with a welded relay.
static bool ignores_stop(const output_look *look)
{
    bool is_overdue = has_failed(look) || (look->order.is_overdue && sk_order_is_under_way(&look->order));
    return (is_cut_out(look) || guards_repairer(look)) && is_overdue && look->report.mark && !look->report.shows &&
           !sk_switch_is_away(look->change->keyspace, look->id);
}

// An order that has failed is an alarm of its own. That is only a warning, so a critical stop's is told twice.
static uint64_t troubles_of(output_look *look)
{
    const sk_wished_word *ruled = &look->wanted.ruled;
    const sk_keyspace *keyspace = look->change->keyspace;
    bool is_grave = is_critical(look) || guards_repairer(look);
    bool is_contested = is_grave || (is_cut_out(look) && look->output->write_backs > SK_ORDER_BUDGET);
    bool is_wrong = differs(look) && !has_failed(look) && !sk_output_is_left_running(look->output, ruled);
    is_wrong |= is_contested && !has_come(look, look->output->conflict_ends_ms);
    is_wrong |= waits_for_release(look);
    // A device that reports nothing cannot differ.
    is_wrong |= !look->report.mark && look->output->is_stopped && look->output->is_passive && !*look->output->person &&
                *ruled->word && !sk_word_protects(ruled);
    bool is_overruled = is_critical(look) && !sk_words_agree(look->wanted.word, ruled->word);
    bool is_gone = sk_word_is_active(ruled) && !is_unfulfilled(&look->order) && sk_switch_is_away(keyspace, look->id);
    uint64_t troubles = *look->wanted.blind_rule ? 1U << SK_OUTPUT_BLIND : 0;
    if (*look->wanted.waiting_rule) troubles |= 1U << SK_OUTPUT_LATCHED;
    if (is_gone || !sk_output_is_usable(keyspace, look->id, look->key, (char[SK_ORDER_TEXT_SIZE]){0}))
        troubles |= 1U << SK_OUTPUT_MISSING;
    if (is_grave && (is_wrong || is_overruled || ignores_stop(look))) return troubles | 1U << SK_OUTPUT_AGAINST;
    is_wrong |= sk_output_inherits_against(look->output, ruled);
    is_wrong |= look->output->lacks_member || look->output->is_put_off || look->output->has_lost_stop;
    return troubles | (is_wrong ? 1U << SK_OUTPUT_DIFFERS : 0);
}

void sk_output_steer(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output)
{
    output_look look = {.change = change, .id = id, .key = key, .output = output, .now_ms = change->keyspace->clock_ms};
    look.is_set_point = sk_actuator_is_set_point(change->keyspace, id, key);
    if (output->due_ms && look.now_ms > output->due_ms + SK_OUTAGE_BRIEF_MS) output->overslept_ms = look.now_ms;
    output->due_ms = output->person_ends_ms;
    output->awaits_report = false;
    read_state(&look);
    note_return(&look);
    note_report(&look);
    adopt_order(&look);
    follow_order(&look);
    yield_to_device(&look);
    note_stop(&look);
    if (starts_blindly(&look) || is_outdated(&look)) put_off_order(&look);
    else if (*look.wanted.word && !sk_restored_is_held(change->keyspace) && !has_overslept(&look)) command(&look);
    withdraw_order(&look);
    // The order's task comes first, and brings a look. This only lets that one see whether it is late.
    if (look.wanted.has_inputs && look.order.look_ms) (void)has_come(&look, look.order.look_ms + 2 * SETTLE_MS);
    output->lacks_member = lacks_member(&look);
    output->is_put_off = misses_command(&look) || waits_for_release(&look);
    output->troubles = troubles_of(&look);
    SK_ASSERT(!output->due_ms || output->due_ms > look.now_ms);
}

bool sk_output_is_usable(const sk_keyspace *keyspace, sk_slice id, sk_slice key, char why[SK_ORDER_TEXT_SIZE])
{
    sk_wish wish;
    sk_device_order order;
    char word[SK_ORDER_VALUE_SIZE];
    if (!sk_actuator_exists(keyspace, id, key)) {
        bool has_device = sk_device_get(keyspace, id, &(sk_device){0});
        snprintf(why, SK_ORDER_TEXT_SIZE, "%s",
                 has_device ? "the device has no such switch" : "there is no such device");
        return false;
    }
    bool can_refresh = !sk_actuator_is_set_point(keyspace, id, key) ||
                       (sk_order_get(keyspace, id, key, &order) && order.terms.mode == SK_ORDER_REFRESH);
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, NULL);) {
        sk_slice first = sk_json_member(wish.first, key);
        if (wish.refresh_ms && first.size && !can_refresh) {
            snprintf(why, SK_ORDER_TEXT_SIZE, "a set-point is refreshed only if its map says so");
            return false;
        }
        const sk_slice words[] = {first, sk_json_member(wish.second, key), first.size ? wish.safe : first};
        for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
            if (!words[i].size) continue;
            sk_switch_word(words[i], word);
            if (!sk_actuator_takes(keyspace, id, key, word, why)) return false;
        }
    }
    return true;
}
