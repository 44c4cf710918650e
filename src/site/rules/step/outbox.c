// See orders.h.
//
//     batch     the space; then for each command its number, and the command with its size. A wish may
//               have become several commands with one number, or an empty one (wish_queue.h)
//     receipt   the last number; then for each command that failed its number, and the error with its size
#include "resp/number.h"
#include "site/rules/state/outbox_counts.h"
#include "site/rules/step/orders.h"
#include "site/rules/step/step.h"
#include "site/rules/step/wish_queue.h"
#include "wire/codec.h"

enum { OUTBOX_MAX = 10000, BATCH_MAX = 256, BATCH_SIZE = 64 * 1024, BATCH_WORK = 20 * 1000 };
enum { WISHES_MAX = 2 * OUTBOX_MAX, WISH_RULE_AT = 2, WISH_DEVICE_AT, WISH_TERMS_AT };

typedef struct outbox_item {
    uint64_t number;
    uint32_t user;
    sk_slice key, rule, command;
} outbox_item;

static bool item_at(const sk_keyspace *keyspace, uint64_t index, outbox_item *out)
{
    sk_value row;
    if (!sk_rule_row_at(keyspace, SK_RULE_ROW(OUTBOX, .id = 0), index, &out->key, &row)) return false;
    sk_slice key = out->key;
    sk_reader reader = sk_reader_make(row.bytes);
    out->number = sk_rule_take_number(&key);
    out->user = (uint32_t)row.meta;
    out->rule = sk_read_sized(&reader);
    out->command = sk_read_bytes(&reader, sk_reader_left(&reader));
    return true;
}

static void count_wish(sk_rule_editor *editor, bool is_added)
{
    uint64_t count = is_added ? sk_outbox_wishes(editor->keyspace) + 1 : sk_outbox_wishes(editor->keyspace) - 1;
    if (count) sk_rule_row_put(editor, SK_OUTBOX_WISHES_ROW, (sk_slice){0}, count);
    else sk_rule_row_remove(editor, SK_OUTBOX_WISHES_ROW);
}

static bool is_wish(const sk_slice *argv)
{
    return sk_slice_equal_nocase(argv[1], "wish");
}

static bool holds_wish(const outbox_item *item)
{
    sk_slice argv[2] = {0};
    (void)sk_command_peek(item->command, argv, 2);
    return is_wish(argv);
}

static void remove_oldest(sk_rule_editor *editor)
{
    outbox_item item;
    if (!item_at(editor->keyspace, 0, &item)) return;
    bool was_wish = holds_wish(&item);
    sk_rule_row_remove(editor, SK_RULE_ROW(OUTBOX, .name = item.key));
    if (was_wish) count_wish(editor, false);
}

static uint64_t count_up_to(const sk_keyspace *keyspace, uint64_t number)
{
    uint64_t low = 0, high = sk_rule_row_count(keyspace, SK_RULE_ROW(OUTBOX, .id = 0));
    for (outbox_item item; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        if (item_at(keyspace, middle, &item) && item.number <= number) low = middle + 1;
        else high = middle;
    }
    return low;
}

// No wish is ever dropped, since its rule believes that it has told it. Each is passed over only once.
static void drop_oldest_effect(sk_rule_editor *editor)
{
    const sk_rule_row *spared = SK_RULE_ROW(SPARED, .id = 0);
    uint64_t first = count_up_to(editor->keyspace, sk_rule_row_number(editor->keyspace, spared));
    outbox_item item;
    for (uint64_t i = first; item_at(editor->keyspace, i, &item); i++) {
        if (holds_wish(&item)) continue;
        sk_rule_row_remove(editor, SK_RULE_ROW(OUTBOX, .name = item.key));
        if (i > first) sk_rule_row_put(editor, spared, (sk_slice){0}, item.number);
        return;
    }
}

bool sk_rule_outbox_add(sk_rule_step *step, size_t argc, const sk_slice *argv)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    // A withdrawal always has room, since its rule may not be there to repeat it.
    if (is_wish(argv) && argc > WISH_TERMS_AT && sk_outbox_wishes(keyspace) >= WISHES_MAX) {
        sk_rule_input_refuse(step,
                             "ERR 20,000 switchings wait for the default space: the present state will follow them");
        return false;
    }
    sk_buffer bytes = {0};
    sk_write_sized(&bytes, step->rule->name);
    sk_command_encode(&bytes, argc, argv);
    // By the clock, so that numbers also ascend when a failover or a restore has taken the space back.
    uint64_t number = sk_rule_next_serial(&step->editor, step->now_ms * 1000);
    sk_rule_row_put(&step->editor, SK_RULE_ROW(OUTBOX, .count = 1, .numbers = {number}), sk_buffer_slice(&bytes),
                    step->rule->user);
    sk_buffer_deinit(&bytes);
    if (is_wish(argv)) count_wish(&step->editor, true);
    if (sk_outbox_effects(keyspace) <= OUTBOX_MAX) return true;
    drop_oldest_effect(&step->editor);
    sk_rule_input_refuse(step, "ERR 10,000 messages wait for the default space: the oldest was dropped");
    return false;
}

static void read_queue(const sk_keyspace *keyspace, sk_wish_queue *queue)
{
    outbox_item item;
    for (uint64_t i = sk_rule_row_count(keyspace, SK_RULE_ROW(OUTBOX, .id = 0)); i && item_at(keyspace, i - 1, &item);
         i--) {
        if (holds_wish(&item)) sk_wish_queue_add(queue, item.number, item.command);
    }
}

bool sk_rule_outbox_batch(const sk_keyspace *keyspace, uint32_t space, sk_buffer *batch, uint32_t *user)
{
    outbox_item item;
    if (!item_at(keyspace, 0, &item)) return false;
    *user = item.user;
    sk_write_varint(batch, space);
    sk_wish_queue queue;
    sk_wish_queue_init(&queue);
    if (sk_outbox_wishes(keyspace)) read_queue(keyspace, &queue);
    for (uint64_t i = 0; i < BATCH_MAX && batch->size < BATCH_SIZE && item_at(keyspace, i, &item) && item.user == *user;
         i++) {
        if (holds_wish(&item)) {
            sk_wish_queue_write(&queue, item.number, batch);
            continue;
        }
        sk_write_varint(batch, item.number);
        sk_write_sized(batch, item.command);
    }
    sk_wish_queue_deinit(&queue);
    return true;
}

// A space that is dropped cannot withdraw its rules' wishes, so the default space notes where they have come from.
static bool deliver(sk_rule_step *step, uint64_t space, uint64_t number, size_t argc, const sk_slice *argv)
{
    if (sk_slice_equal_nocase(argv[0], SK_WISH_QUEUE_LATELY)) {
        uint64_t queued_ms = number / 1000;
        if (queued_ms + SK_WISH_QUEUE_LATELY_MS < step->now_ms || queued_ms > step->now_ms + SK_WISH_QUEUE_LATELY_MS)
            return true;
        argc--;
        argv++;
    }
    if (!sk_rule_input_command(step, argc, argv)) return false;
    if (argc <= WISH_RULE_AT || !is_wish(argv)) return true;
    const sk_rule_row *row = SK_RULE_ROW(WISHER, .name = argv[WISH_RULE_AT]);
    if (argc <= WISH_DEVICE_AT) sk_rule_row_remove(&step->editor, row);
    else if (sk_rule_row_number(step->run->keyspace, row) != space)
        sk_rule_row_put(&step->editor, row, (sk_slice){0}, space);
    return true;
}

uint32_t sk_rule_outbox_wisher_at(const sk_keyspace *keyspace, uint64_t index)
{
    sk_value row;
    return sk_rule_row_at(keyspace, SK_RULE_ROW(WISHER, .id = 0), index, &(sk_slice){0}, &row) ? (uint32_t)row.meta : 0;
}

// It takes one rule, and the leader asks again. A rule of the default space may have taken over that one's name.
void sk_rule_outbox_forget(sk_eval_run *run, sk_slice space)
{
    sk_rule_step step;
    sk_slice name = {0};
    sk_value row;
    int64_t id;
    if (!sk_number_parse(space, &id)) return;
    do {
        if (!sk_rule_row_after(run->keyspace, SK_RULE_ROW(WISHER, .id = 0), name, &name, &row)) return;
    } while (row.meta != (uint64_t)id);
    sk_rule_step_init(&step, run);
    sk_buffer_set(&step.scratch, name);
    name = sk_buffer_slice(&step.scratch);
    const sk_slice argv[] = {sk_slice_text("device"), sk_slice_text("wish"), name};
    if (!sk_rule_row_exists(run->keyspace, SK_RULE_ROW(RULE, .name = name)))
        (void)sk_rule_input_command(&step, sizeof argv / sizeof *argv, argv);
    sk_rule_row_remove(&step.editor, SK_RULE_ROW(WISHER, .name = name));
    sk_buffer_deinit(&step.scratch);
    sk_buffer_deinit(&step.reply);
}

void sk_rule_outbox_deliver(sk_eval_run *run, sk_slice batch, sk_reply *reply)
{
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    sk_reader reader = sk_reader_make(batch);
    const sk_rule_row *row = SK_RULE_ROW(DELIVERED, .count = 1, .numbers = {sk_read_varint(&reader)});
    uint64_t delivered = sk_rule_row_number(run->keyspace, row), number = 0;
    sk_buffer receipt = {0}, errors = {0};
    uint64_t work_end = run->keyspace->machine.work + BATCH_WORK;
    while (sk_reader_left(&reader) && !run->cancelled) {
        sk_request_read read;
        uint64_t next = sk_read_varint(&reader);
        if (next != number && run->keyspace->machine.work >= work_end) break;
        number = next;
        run->admitted = true;
        if (sk_request_read_begin(&read, sk_read_sized(&reader)) && number > delivered &&
            !deliver(&step, row->numbers[0], number, read.request.argc, read.argv)) {
            sk_write_varint(&errors, number);
            sk_write_sized(&errors, sk_buffer_slice(&step.reply));
        }
        sk_request_read_end(&read);
    }
    if (number > delivered) sk_rule_row_put(&step.editor, row, (sk_slice){0}, number);
    sk_write_varint(&receipt, number);
    sk_buffer_append_slice(&receipt, sk_buffer_slice(&errors));
    sk_reply_bulk(reply, sk_buffer_slice(&receipt));
    sk_buffer_deinit(&receipt);
    sk_buffer_deinit(&errors);
    sk_buffer_deinit(&step.reply);
}

static void report(sk_eval_run *run, const outbox_item *item, sk_slice error)
{
    sk_rule rule;
    sk_rule_step step;
    sk_slice argv[4] = {0};
    if (!sk_rule_get(run->keyspace, item->rule, &rule)) return;
    sk_rule_step_begin(&step, run, &rule);
    sk_buffer_append_slice(&step.scratch, item->command);
    (void)sk_command_peek(sk_buffer_slice(&step.scratch), argv, 4);
    (void)sk_rule_input_begin(&step, 0);
    sk_buffer_append_slice(&step.reply, error);
    sk_rule_input_failed(&step, 4, (sk_slice[]){argv[1], argv[2], sk_slice_text("payload"), argv[3]});
    (void)sk_rule_input_end(&step);
    (void)sk_rule_step_end(&step);
}

bool sk_rule_outbox_sent(sk_eval_run *run, sk_slice receipt)
{
    sk_rule_step step;
    sk_rule_step_init(&step, run);
    sk_reader reader = sk_reader_make(receipt);
    uint64_t last = sk_read_varint(&reader), failed = 0;
    sk_slice error = {0};
    bool was_full = sk_outbox_wishes(run->keyspace) >= WISHES_MAX;
    for (outbox_item item; item_at(run->keyspace, 0, &item) && item.number <= last;) {
        while (failed < item.number && sk_reader_left(&reader)) {
            failed = sk_read_varint(&reader);
            error = sk_read_sized(&reader);
        }
        if (failed == item.number) report(run, &item, error);
        remove_oldest(&step.editor);
    }
    return was_full;
}
