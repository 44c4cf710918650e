#include "site/broker/state/apply.h"

#include "base/assert.h"
#include "base/level.h"
#include "redis/keyspace/gap.h"
#include "site/broker/state/addition.h"
#include "site/broker/state/bypassed.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/former_rights.h"
#include "site/broker/state/link_entry.h"
#include "site/broker/state/revoke.h"
#include "site/broker/state/moved.h"
#include "site/broker/state/unfed.h"
#include "site/broker/state/waiting.h"
#include "redis/transaction.h"
#include "site/series/state/excess.h"
#include "site/series/state/append.h"

enum { DUE_PER_ENTRY = 16 * 1024, ENDING_COST = 16 }; // rows; they decide outcomes

static const uint8_t entry_head[] = {0, 0, SK_ANSWER_PART};

void sk_mqtt_entry_begin(sk_buffer *out, uint64_t attachment, uint64_t number)
{
    sk_buffer_append(out, entry_head, sizeof entry_head);
    sk_write_varint(out, attachment);
    sk_write_varint(out, number);
}

// False: it is no entry of an attached node.
static bool open_steps(sk_slice entry, sk_reader *out)
{
    *out = sk_reader_make(entry);
    sk_slice head = sk_read_bytes(out, sizeof entry_head);
    if (!sk_slice_equal(head, sk_slice_make(entry_head, sizeof entry_head)) || !sk_read_varint(out)) return false;
    sk_read_varint(out);
    return true;
}

// The mark is a first step that acts as nobody. That changes nothing, so every release can apply it.
size_t sk_mqtt_entry_mark_gathered(sk_buffer *entry)
{
    sk_reader steps;
    if (!open_steps(sk_buffer_slice(entry), &steps)) return 0;
    sk_buffer marked = {0};
    size_t size = entry->size;
    sk_buffer_append(&marked, entry->data, size - sk_reader_left(&steps));
    sk_mqtt_record_write(&marked, &(sk_mqtt_record){.kind = SK_MQTT_STEP_AS});
    sk_buffer_append(&marked, steps.at, sk_reader_left(&steps));
    sk_buffer_deinit(entry);
    *entry = marked;
    return marked.size - size;
}

bool sk_mqtt_entry_is_gathered(sk_slice entry)
{
    sk_reader steps;
    sk_mqtt_record first;
    if (!open_steps(entry, &steps)) return sk_link_entry_is_gathered(entry);
    return sk_mqtt_record_next(&steps, &first) && first.kind == SK_MQTT_STEP_AS && !first.generation;
}

// Steps of progress are not counted. They come in some rounds and not in others, so the log would wait for them in
// vain.
uint32_t sk_mqtt_entry_writers(sk_slice entry)
{
    sk_reader reader;
    if (!open_steps(entry, &reader)) return 1;
    uint32_t writers = 0;
    bool has_other = false;
    for (sk_mqtt_record step; sk_mqtt_record_next(&reader, &step);) {
        writers += step.kind == SK_MQTT_STEP_PUBLISH || step.kind == SK_MQTT_STEP_RELEASE;
        has_other |= step.kind != SK_MQTT_STEP_AS && step.kind != SK_MQTT_STEP_PROGRESS;
    }
    return writers ? writers : has_other;
}

// ---- The agenda ----

static bool end_owners(sk_mqtt_change *change, uint64_t attachment, sk_mqtt_loaded *loaded, int64_t *budget)
{
    for (sk_mqtt_scan owned; sk_mqtt_first(&owned, change->keyspace, SK_MQTT_KEY1(OWNED, attachment), 1);
         *budget -= ENDING_COST) {
        if (*budget <= 0) return false;
        if (!sk_mqtt_session_load(change->keyspace, owned.name, loaded) || loaded->session.attachment != attachment)
            return true;
        sk_mqtt_session_end(change, loaded, SK_MQTT_ENDING_UNHEARD);
    }
    return true;
}

// False: it is unfinished.
static bool do_task(sk_mqtt_change *change, uint64_t task, sk_slice name, sk_mqtt_loaded *loaded, int64_t *budget)
{
    uint64_t number = name.size == 8 ? sk_mqtt_key_number(name.data) : 0;
    switch (task) {
    case SK_MQTT_TASK_DETACHED: return end_owners(change, number, loaded, budget);
    case SK_MQTT_TASK_DEAL: return sk_mqtt_deal(change, number, budget);
    case SK_MQTT_TASK_TRIM:
        return sk_mqtt_pass_unreadable(change, number, budget) && sk_mqtt_trim(change, number, budget);
    case SK_MQTT_TASK_RIGHTS: return sk_mqtt_rights_sweep(change, budget);
    case SK_MQTT_TASK_ABSENCE:
    case SK_MQTT_TASK_AVAILABILITY:
    case SK_MQTT_TASK_ROLLOUT:
    case SK_MQTT_TASK_ORDER:
    case SK_MQTT_TASK_OUTPUT:
    case SK_MQTT_TASK_RETIRE:
    case SK_MQTT_TASK_UNHEARD:
    case SK_MQTT_TASK_ADOPT: return sk_mqtt_extension_in(NULL)->run_task(change, task, name, budget);
    case SK_MQTT_TASK_UNFED: sk_unfed_run_task(change, name, budget); return true;
    case SK_MQTT_TASK_BYPASSED: sk_bypassed_run_task(change, name); return true;
    case SK_MQTT_TASK_RETAINED: sk_mqtt_retained_remove(change, name); return true;
    default:
        *budget -= ENDING_COST;
        if (!sk_mqtt_session_load(change->keyspace, name, loaded) || loaded->session.attachment) return true;
        if (task == SK_MQTT_TASK_WILL) sk_mqtt_session_will_due(change, loaded);
        else sk_mqtt_session_remove(change, loaded);
        return true;
    }
}

static void do_due(sk_mqtt_change *change, int64_t budget)
{
    sk_buffer name = {0};
    sk_mqtt_loaded loaded = {0};
    sk_mqtt_scan first;
    sk_mqtt_waiting_work(change, &(int64_t){budget});
    for (; budget > 0 && sk_mqtt_first(&first, change->keyspace, SK_MQTT_KEY(AGENDA), 0); budget--) {
        if (first.number > change->keyspace->clock_ms || first.name.size < 16) break;
        sk_buffer_clear(&name);
        sk_buffer_append(&name, first.name.data + 16, first.name.size - 16);
        sk_mqtt_key key = {
            SK_MQTT_ROW_AGENDA, 2, {first.number, sk_mqtt_key_number(first.name.data + 8)}, sk_buffer_slice(&name)};
        if (do_task(change, key.numbers[1], key.name, &loaded, &budget)) sk_mqtt_remove(change, &key);
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&loaded.bytes);
    sk_mqtt_extension_in(NULL)->take_messages(change);
    sk_mqtt_make_room(change);
}

static uint64_t next_on_agenda(const sk_keyspace *keyspace)
{
    sk_slice key; // no row sorts before the agenda
    if (!sk_tree_at(sk_mqtt_table(keyspace), 0, &key, NULL) || key.size < 1 + 8 || key.data[0] != SK_MQTT_ROW_AGENDA)
        return UINT64_MAX;
    uint64_t due_ms = sk_mqtt_key_number(key.data + 1);
    return due_ms > keyspace->clock_ms ? due_ms : keyspace->clock_ms;
}

uint64_t sk_mqtt_next_deadline(const sk_keyspace *keyspace)
{
    if (!sk_mqtt_table(keyspace)->count) return UINT64_MAX;
    return sk_mqtt_waiting_is_due(keyspace) ? keyspace->clock_ms : next_on_agenda(keyspace);
}

void sk_mqtt_advance(sk_keyspace *keyspace, size_t budget)
{
    if (next_on_agenda(keyspace) > keyspace->clock_ms && !sk_mqtt_waiting_has_own(keyspace)) return;
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    do_due(&change, (int64_t)budget * ENDING_COST);
    sk_mqtt_change_end(&change);
}

void sk_mqtt_finish(sk_mqtt_change *change)
{
    do_due(change, DUE_PER_ENTRY);
    sk_mqtt_change_end(change);
}

// ---- Attachments ----

static void expel(sk_mqtt_change *change, uint64_t attachment)
{
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(ATTACHMENT, attachment), &(sk_value){0})) return;
    change->totals.sequence++;
    sk_mqtt_remove(change, SK_MQTT_KEY1(ATTACHMENT, attachment));
    sk_mqtt_plan_now(change, SK_MQTT_TASK_DETACHED, attachment);
    sk_mqtt_extension_in(NULL)->expelled(change, attachment);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_EXPELLED, .attachment = attachment));
}

// A PUBACK that a client still owes for a lost message must not release a new one. And a node that has lived through the
// gap has lost entries, so none of its later ones would count.
void sk_mqtt_gap(sk_keyspace *keyspace)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    change.totals.sequence += SK_GAP_SKIP;
    for (sk_mqtt_scan first; sk_mqtt_first(&first, keyspace, SK_MQTT_KEY(ATTACHMENT), 0);) expel(&change, first.number);
    sk_mqtt_change_end(&change);
}

static void attach(sk_mqtt_change *change, const sk_mqtt_record *step)
{
    sk_mqtt_scan scan = sk_mqtt_rows(change->keyspace, SK_MQTT_KEY(ATTACHMENT), 0);
    while (sk_mqtt_scan_next(&scan)) {
        if (sk_mqtt_value_number(&scan.value) != step->node) continue;
        expel(change, scan.number);
        break;
    }
    uint64_t attachment = ++change->totals.sequence;
    sk_buffer_clear(&change->value);
    sk_write_varint(&change->value, step->node);
    sk_buffer_append_slice(&change->value, step->bytes);
    sk_mqtt_put(change, SK_MQTT_KEY1(ATTACHMENT, attachment), sk_buffer_slice(&change->value), 0);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_ATTACHED, .attachment = attachment, .token = step->token));
}

static bool count_entry(sk_mqtt_change *change, uint64_t attachment, uint64_t number)
{
    sk_value row;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(ATTACHMENT, attachment), &row) || number != row.meta + 1)
        return false;
    sk_buffer_set(&change->value, row.bytes);
    sk_mqtt_put(change, SK_MQTT_KEY1(ATTACHMENT, attachment), sk_buffer_slice(&change->value), number);
    return true;
}

// ---- Steps ----

typedef struct run {
    sk_mqtt_change change;
    uint64_t attachment;
    sk_mqtt_loaded actor; // zeroed: a connection without a session, or nobody
    bool outdated;        // the actor's connection has ended, so its steps are void
} run;

static void publish(run *in, const sk_mqtt_record *step)
{
    if (step->packet_id && in->actor.session.number) {
        const sk_mqtt_key *key = SK_MQTT_KEY2(UNRELEASED, in->actor.session.number, step->packet_id);
        if (sk_mqtt_has(&in->change, key)) return;
        sk_mqtt_message message;
        if (in->change.totals.level >= SK_LEVEL_4 && sk_mqtt_message_read(step->bytes, &message))
            sk_mqtt_put_number(&in->change, key, in->actor.session.generation, sk_mqtt_message_hash(&message));
        else sk_mqtt_put(&in->change, key, (sk_slice){0}, 0);
    }
    sk_mqtt_publish_step(&in->change, step);
    // A device's first reading may follow its announcement within this entry.
    if (in->change.for_extension.size && in->change.totals.level >= SK_LEVEL_5)
        sk_mqtt_extension_in(NULL)->take_messages(&in->change);
}

static void take_fallback(run *in, const sk_mqtt_record *step)
{
    in->change.totals.sequence++; // later batches of this attachment wait for it
    sk_mqtt_tell(&in->change, SK_MQTT_RECORD(EVENT_FALLBACK, .attachment = in->attachment, .number = step->batch,
                                             .bytes = step->bytes));
    sk_reader records = sk_reader_make(step->bytes);
    sk_mqtt_message message;
    for (sk_mqtt_record record; sk_mqtt_record_next(&records, &record);) {
        if (record.kind == SK_MQTT_DIRECT_MESSAGE && sk_mqtt_message_read(record.bytes, &message) && message.qos)
            sk_mqtt_publish_logged(&in->change, record.bytes, true);
    }
}

static void step_of_session(run *in, const sk_mqtt_record *step)
{
    sk_mqtt_change *change = &in->change;
    sk_mqtt_session *session = &in->actor.session;
    bool names_filter = step->kind == SK_MQTT_STEP_SUBSCRIBE || step->kind == SK_MQTT_STEP_UNSUBSCRIBE;
    if (names_filter && sk_mqtt_addition_has_overtaken(change->keyspace, session, step)) return;
    switch (step->kind) {
    case SK_MQTT_STEP_RELEASE:
        sk_mqtt_remove(change, SK_MQTT_KEY2(UNRELEASED, session->number, step->packet_id));
        break;
    case SK_MQTT_STEP_SUBSCRIBE: sk_mqtt_session_subscribe(change, &in->actor, step->name, step->options); break;
    case SK_MQTT_STEP_UNSUBSCRIBE:
        sk_mqtt_session_unsubscribe(change, &in->actor, step->name);
        if (step->flags & SK_MQTT_DATED) sk_mqtt_addition_on_unsubscribe(change, session, step->name);
        break;
    case SK_MQTT_STEP_PROGRESS: sk_mqtt_session_progress(change, session->number, step->bytes, step->trim); break;
    case SK_MQTT_STEP_CHANGED:
        sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_CHANGED, .generation = session->generation,
                                            .sequence = change->totals.sequence, .name = in->actor.id));
        break;
    case SK_MQTT_STEP_END:
        session->expiry_s = (uint32_t)step->expiry_s;
        if (step->clean_disconnect == SK_MQTT_WILL_WITHHELD) sk_mqtt_session_withhold_will(change, session);
        sk_mqtt_session_end(change, &in->actor, step->clean_disconnect ? SK_MQTT_ENDING_CLEAN : SK_MQTT_ENDING_BROKEN);
        in->outdated = true;
        break;
    default: break;
    }
}

static void take_step(run *in, const sk_mqtt_record *step)
{
    sk_mqtt_change *change = &in->change;
    if (step->kind == SK_MQTT_STEP_ATTACH || step->kind == SK_MQTT_STEP_EXPEL) {
        if (step->kind == SK_MQTT_STEP_ATTACH) attach(change, step);
        else expel(change, step->attachment);
        in->attachment = 0; // it may have been this one
    }
    if (step->kind == SK_MQTT_STEP_RIGHTS) sk_mqtt_rights_take(change, step);
    if (step->kind == SK_MQTT_STEP_WRITTEN) sk_mqtt_waiting_written(change, step->queue, step->sequence);
    if (step->kind == SK_MQTT_STEP_LINK_NEWS) sk_link_take_step(change, step);
    if (step->kind == SK_MQTT_STEP_LINK_NEWS && step->news_kind == SK_LINK_NEWS_OF_REFUSAL)
        sk_refused_series_take_step(change, step);
    if (!in->attachment) return;
    uint64_t sequence = change->totals.sequence;
    switch (step->kind) {
    case SK_MQTT_STEP_CONNECT:
        sk_mqtt_session_connect(change, in->attachment, step);
        if (step->flags & SK_MQTT_DATED) sk_mqtt_addition_on_connect(change, step, sequence);
        in->outdated = true; // it may have displaced the actor, so an AS must follow
        break;
    case SK_MQTT_STEP_AS:
        in->actor.session = (sk_mqtt_session){0};
        in->outdated = step->generation && (!sk_mqtt_session_load(change->keyspace, step->name, &in->actor) ||
                                            in->actor.session.generation != step->generation ||
                                            in->actor.session.attachment != in->attachment);
        break;
    case SK_MQTT_STEP_PRESENCE:
    case SK_MQTT_STEP_ENROL: sk_mqtt_extension_in(NULL)->take_step(change, in->attachment, step); break;
    case SK_MQTT_STEP_FALLBACK: take_fallback(in, step); break;
    case SK_MQTT_STEP_AHEAD: sk_mqtt_take_ahead(change, in->attachment, step); break;
    case SK_MQTT_STEP_GUESSED:
    case SK_MQTT_STEP_LONE:
    case SK_MQTT_STEP_MERGED:
    case SK_MQTT_STEP_RESTATE: sk_mqtt_take_moved(change, in->attachment, step); break;
    case SK_MQTT_STEP_ADDITION: sk_mqtt_addition_take(change, step->bytes); break;
    case SK_MQTT_STEP_SAVE: sk_mqtt_retained_save(change, step->stamp, step->bytes); break;
    case SK_MQTT_STEP_SAVED: sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_SAVED, .attachment = in->attachment)); break;
    case SK_MQTT_STEP_EXCESS:
        if (step->resource < SK_RESOURCES)
            sk_excess_note(change->keyspace, (enum sk_resource)step->resource, step->name, step->bytes);
        break;
    case SK_MQTT_STEP_UNRETAIN:
        if (!in->outdated) sk_mqtt_retained_remove(change, step->name);
        break;
    case SK_MQTT_STEP_PUBLISH:
        change->keyspace->machine.stored++;
        if (!in->outdated) publish(in, step);
        break;
    default:
        if (!in->outdated && in->actor.session.number) step_of_session(in, step);
    }
}

static void apply_entry(sk_keyspace *keyspace, const sk_command_context *context, sk_slice entry, sk_reply *reply)
{
    sk_reader reader = sk_reader_make(entry);
    run in = {.attachment = sk_read_varint(&reader)};
    uint64_t number = sk_read_varint(&reader);
    if (!reader.bad && !in.attachment && sk_link_entry_apply(keyspace, context, reader, reply)) return;
    if (reader.bad || !keyspace->is_default || context->level < SK_LEVEL_3) {
        sk_reply_error(reply, "ERR malformed command");
        return;
    }
    sk_mqtt_change_begin_in(&in.change, keyspace, context);
    bool counts = !in.attachment || count_entry(&in.change, in.attachment, number);
    for (sk_mqtt_record step; counts && sk_mqtt_record_next(&reader, &step);) take_step(&in, &step);
    sk_buffer_deinit(&in.actor.bytes);
    sk_mqtt_finish(&in.change);
    if (counts) sk_reply_simple(reply, "OK");
    else sk_reply_error(reply, "ERR this node is not attached any more");
}

void sk_mqtt_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice entry, sk_reply *reply)
{
    bool is_outermost = sk_appends_begin(keyspace);
    apply_entry(keyspace, context, entry, reply);
    if (is_outermost) sk_appends_end(keyspace);
}

// ---- Invariants ----

static void check_messages(const sk_keyspace *keyspace)
{
    uint64_t listed = sk_mqtt_count(keyspace, SK_MQTT_KEY(LISTED)), bytes = listed * SK_MQTT_ROW_BYTES, references = 0;
    sk_value value;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(MESSAGE), 0); sk_mqtt_scan_next(&scan);) {
        bytes += scan.value.bytes.size + SK_MQTT_ROW_BYTES;
        references += sk_mqtt_get(keyspace, SK_MQTT_KEY1(REFERENCES, scan.number), &value) ? value.meta : 1;
    }
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(LISTED), 0); sk_mqtt_scan_next(&scan);)
        SK_ASSERT(sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, sk_mqtt_key_number(scan.name.data + 8)), &value));
    SK_ASSERT(references == listed && bytes == sk_mqtt_totals_of(keyspace).queued_bytes);
}

static void check_retainers(const sk_keyspace *keyspace)
{
    uint64_t charged = 0, weight = 0;
    sk_mqtt_retained one;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(RETAINER), 0); sk_mqtt_scan_next(&scan);)
        charged += scan.value.meta;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(RETAINED), 0); sk_mqtt_scan_next(&scan);) {
        if (sk_mqtt_retained_get(keyspace, NULL, scan.name, &one) && one.message.account.size)
            weight += sk_mqtt_retained_weight(&one.message);
    }
    SK_ASSERT(charged == weight);
}

void sk_mqtt_check(const sk_keyspace *keyspace)
{
    check_messages(keyspace);
    check_retainers(keyspace);
    sk_mqtt_waiting_check(keyspace);
    sk_mqtt_extension_in(NULL)->check(keyspace);
    uint64_t owned = 0, sessions = 0;
    sk_mqtt_session session;
    sk_value value;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, SK_MQTT_KEY(SESSION), 0); sk_mqtt_scan_next(&scan); sessions++) {
        SK_ASSERT(sk_mqtt_session_read(scan.value.bytes, &session));
        SK_ASSERT(!session.attachment ||
                  sk_mqtt_get(keyspace, SK_MQTT_NAME1(OWNED, session.attachment, scan.name), &value));
        owned += session.attachment != 0;
    }
    SK_ASSERT(owned == sk_mqtt_count(keyspace, SK_MQTT_KEY(OWNED)));
    SK_ASSERT(sessions == sk_mqtt_count(keyspace, SK_MQTT_KEY(PROGRESS)));
    SK_ASSERT(sk_mqtt_totals_of(keyspace).routes == sk_mqtt_count(keyspace, SK_MQTT_KEY(ROUTE)));
}
