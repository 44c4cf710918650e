#include "site/registry/state/output_rows.h"

#include "base/numbers.h"
#include "base/words.h"

#define TEXTS(X) X(ruled) X(person) X(latch) X(latch_rule) X(missed)
// clang-format off
#define NUMBERS(X) \
    X(person_ends_ms) X(latch_severity) X(latch_has_yielded) X(is_owed) X(is_passive) X(was_switch) X(series) X(mark) \
    X(awaits_report) X(online_since_ms) X(changed_ms) X(differs_since_ms) X(sent_ms) X(write_backs) X(budget_ends_ms) \
    X(troubles) X(due_ms) X(person_began_ms) X(conflict_ends_ms) X(is_stopped) X(is_restored) \
    X(is_automatic) X(repeats_until_ms) X(is_vetoed) X(hides_stop) X(owes_stop) X(is_ungiven) X(missed_is_late) \
    X(lacks_member) X(repeats_closing) X(is_overridden) X(is_vouched_for) X(is_put_off) X(overslept_ms) \
    X(latch_is_of_edit) X(has_lost_stop) X(missed_stands_in) X(returned_ms) X(stands_in) X(awaits_sight)
// clang-format on
#define TROUBLED(trouble, name) SK_DEVICE_IN(TROUBLED, sk_slice_text(sk_output_trouble_name(trouble)), name)

enum { AT_ONCE_MS = 1 };

// ---- Outputs ----

static void read_text(sk_reader *reader, char *out, size_t size)
{
    sk_slice text = sk_read_sized(reader);
    *sk_slice_put((uint8_t *)out, sk_slice_make(text.data, (size_t)sk_min(text.size, size - 1))) = 0;
}

bool sk_output_get(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_device_output *out)
{
    sk_value row;
    *out = (sk_device_output){0};
    if (!sk_device_row_get(keyspace, SK_DEVICE_IN(OUTPUT, id, key), &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
#define X(field) read_text(&reader, out->field, sizeof out->field);
    TEXTS(X)
#undef X
#define X(field) out->field = sk_read_varint(&reader);
    NUMBERS(X)
#undef X
    return true;
}

bool sk_output_next(const sk_keyspace *keyspace, sk_slice id, sk_buffer *key, sk_device_output *out)
{
    sk_slice name;
    if (!sk_device_row_after(keyspace, SK_DEVICE_IN(OUTPUT, id, sk_buffer_slice(key)), &name, NULL)) {
        sk_buffer_deinit(key);
        return false;
    }
    sk_buffer_set(key, name);
    return sk_output_get(keyspace, id, name, out);
}

static void move_listings(sk_mqtt_change *change, sk_slice name, const sk_device_output *old,
                          const sk_device_output *now)
{
    sk_keyspace *keyspace = change->keyspace;
    char digits[SK_DEVICE_DIGITS];
    sk_mqtt_plan(change, SK_MQTT_TASK_OUTPUT, name, old->due_ms, now->due_ms);
    for (enum sk_output_trouble i = 0; i < SK_OUTPUT_TROUBLES; i++) {
        if (now->troubles >> i & 1) sk_device_row_put(keyspace, TROUBLED(i, name), (sk_slice){0}, 0);
        else if (old->troubles >> i & 1) sk_device_row_remove(keyspace, TROUBLED(i, name));
    }
    if (old->series && old->series != now->series)
        sk_device_row_remove(keyspace, SK_DEVICE_IN(REPORTER, sk_device_digits(digits, old->series), name));
    if (now->series)
        sk_device_row_put(keyspace, SK_DEVICE_IN(REPORTER, sk_device_digits(digits, now->series), name), (sk_slice){0},
                          now->awaits_report ? 0 : now->mark);
}

static void write_output(sk_buffer *out, const sk_device_output *output)
{
#define X(field) sk_write_sized(out, sk_slice_text(output->field));
    TEXTS(X)
#undef X
#define X(field) sk_write_varint(out, output->field);
    NUMBERS(X)
#undef X
}

// An order that is remembered lists its device too, although no rule need have a wish for it.
static void list_device(sk_keyspace *keyspace, sk_slice id)
{
    if (sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, id)) ||
        sk_device_row_count(keyspace, SK_DEVICE_GROUP(OUTPUT, id)))
        sk_device_row_put(keyspace, SK_DEVICE_KEY(WISHED, id), (sk_slice){0}, 0);
    else sk_device_row_remove(keyspace, SK_DEVICE_KEY(WISHED, id));
}

void sk_output_put(sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_output *output)
{
    static const sk_device_output none;
    sk_device_output old;
    sk_buffer text = {0};
    bool existed = sk_output_get(change->keyspace, id, key, &old);
    sk_buffer_append_slice(&text, id);
    sk_buffer_append_byte(&text, '/');
    sk_buffer_append_slice(&text, key);
    move_listings(change, sk_buffer_slice(&text), &old, output ? output : &none);
    sk_buffer_clear(&text);
    if (output) write_output(&text, output);
    if (output) sk_device_row_put(change->keyspace, SK_DEVICE_IN(OUTPUT, id, key), sk_buffer_slice(&text), 0);
    else sk_device_row_remove(change->keyspace, SK_DEVICE_IN(OUTPUT, id, key));
    if (existed != (output != NULL)) list_device(change->keyspace, id);
    sk_buffer_deinit(&text);
}

// ---- Troubles ----

const char *sk_output_trouble_name(enum sk_output_trouble trouble)
{
    static const char *const names[SK_OUTPUT_TROUBLES] = {"against", "differs", "missing", "blind", "latched"};
    return names[trouble];
}

uint64_t sk_outputs_troubled(const sk_keyspace *keyspace, enum sk_output_trouble trouble)
{
    return sk_device_row_count(keyspace, TROUBLED(trouble, (sk_slice){0}));
}

bool sk_outputs_next_troubled(const sk_keyspace *keyspace, enum sk_output_trouble trouble, sk_slice *name)
{
    return sk_device_row_after(keyspace, TROUBLED(trouble, *name), name, NULL);
}

// ---- Wishes ----

bool sk_wish_after(const sk_keyspace *keyspace, sk_slice id, sk_slice *rule, sk_wish *out, uint64_t *since_ms)
{
    sk_value row;
    if (!sk_device_row_after(keyspace, SK_DEVICE_IN(WISH, id, *rule), rule, &row)) return false;
    *out = sk_wish_read(row.bytes);
    if (since_ms) *since_ms = row.meta;
    return true;
}

void sk_wish_put(sk_keyspace *keyspace, sk_slice id, sk_slice rule, sk_slice json, uint64_t since_ms)
{
    if (json.size) {
        sk_device_row_put(keyspace, SK_DEVICE_IN(WISH, id, rule), json, since_ms);
        sk_device_row_put(keyspace, SK_DEVICE_IN(WISHED, rule, id), (sk_slice){0}, 0);
    } else {
        sk_device_row_remove(keyspace, SK_DEVICE_IN(WISH, id, rule));
        sk_device_row_remove(keyspace, SK_DEVICE_IN(WISHED, rule, id));
    }
    list_device(keyspace, id);
}

// ---- Waking ----

void sk_outputs_wake(sk_mqtt_change *change, sk_slice id)
{
    if (sk_device_row_get(change->keyspace, SK_DEVICE_KEY(WISHED, id), &(sk_value){0}))
        sk_mqtt_plan(change, SK_MQTT_TASK_OUTPUT, id, 0, AT_ONCE_MS);
}

// The sample may be part of a change of the broker's that is under way. Planning a task touches none of its totals.
void sk_outputs_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->kind != SK_SERIES_ADDED && event->kind != SK_SERIES_LATE) return;
    char digits[SK_DEVICE_DIGITS];
    sk_slice group = sk_device_digits(digits, sk_switch_series_hash(event->key));
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(REPORTER, group, name), &name, &row);) {
        if (event->kind == SK_SERIES_LATE || row.meta != sk_switch_mark(event->series->newest.value))
            sk_mqtt_plan(&(sk_mqtt_change){.keyspace = keyspace}, SK_MQTT_TASK_OUTPUT, name, 0, AT_ONCE_MS);
    }
}

void sk_outputs_amend(sk_mqtt_change *change, sk_output_amend *amend, const void *cause)
{
    sk_buffer id = {0};
    sk_device_output output;
    for (sk_slice next;
         sk_device_row_after(change->keyspace, SK_DEVICE_KEY(WISHED, sk_buffer_slice(&id)), &next, NULL);) {
        sk_buffer_set(&id, next);
        for (sk_buffer key = {0}; sk_output_next(change->keyspace, sk_buffer_slice(&id), &key, &output);) {
            amend(change, sk_buffer_slice(&id), sk_buffer_slice(&key), &output, cause);
            sk_output_put(change, sk_buffer_slice(&id), sk_buffer_slice(&key), &output);
        }
        sk_outputs_wake(change, sk_buffer_slice(&id));
    }
    sk_buffer_deinit(&id);
}
