// Sets and maps of a mergeable key space.
#include "base/alloc.h"
#include "redis/listing.h"
#include "redis/mergespace/data.h"
#include "redis/scan.h"

static enum sk_slot slot_of(enum sk_values_type type)
{
    return type == SK_VALUES_SET ? SK_SLOT_SET : SK_SLOT_MAP;
}

static enum sk_found find(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t *count)
{
    sk_mergespace *space = call->mergespace;
    sk_value value;
    uint8_t tag;
    *count = 0;
    enum sk_shown shown = sk_merge_find(call, key, &value);
    if (shown == SK_SHOWN_NOTHING) return SK_ABSENT;
    if (shown != (type == SK_VALUES_SET ? SK_SHOWN_SET : SK_SHOWN_MAP)) return SK_WRONG;
    sk_mergeable_head(&space->state, key, &space->head, &tag);
    *count = type == SK_VALUES_SET ? space->head.members : space->head.fields;
    return SK_FOUND;
}

static sk_slice show_field(sk_mergespace *space)
{
    sk_buffer_clear(&space->text);
    (void)sk_merge_show(space, &space->scalar, &space->text);
    return sk_buffer_slice(&space->text);
}

static bool get(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice *value)
{
    sk_mergespace *space = call->mergespace;
    if (value) *value = (sk_slice){0};
    if (type == SK_VALUES_SET) return sk_mergeable_has_member(&space->state, key, name);
    if (!sk_mergeable_field(&space->state, key, name, &space->scalar)) return false;
    if (value) *value = show_field(space);
    return true;
}

static bool put(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice value)
{
    sk_writer *writer = &call->mergespace->writer;
    sk_change_begin(writer, key);
    if (type == SK_VALUES_SET) return sk_change_add_member(writer, key, name);
    return sk_change_set_field(writer, key, name, value);
}

static bool remove_name(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name)
{
    sk_writer *writer = &call->mergespace->writer;
    sk_change_begin(writer, key);
    bool removed =
        type == SK_VALUES_SET ? sk_change_remove_member(writer, key, name) : sk_change_remove_field(writer, key, name);
    if (removed) sk_change_clear_emptied(writer, key);
    return removed;
}

static enum sk_values_sum count(sk_command_call *call, sk_slice key, sk_slice field, sk_slice more, bool whole,
                                sk_buffer *sum)
{
    sk_mergespace *space = call->mergespace;
    sk_slice shown;
    sk_total amount;
    sk_change_begin(&space->writer, key);
    bool there = get(call, key, SK_VALUES_MAP, field, &shown);
    if (space->failure.size) return SK_VALUES_REFUSED;
    if (there && !shown.size) return SK_VALUES_NO_NUMBER;
    enum sk_values_sum result = sk_merge_sum(space, shown, more, whole, sum, &amount);
    if (result != SK_VALUES_OK) return result;
    if (amount.negative && space->options.grow_only) {
        sk_reply_error(&call->reply, SK_ERR_GROW_ONLY);
        return SK_VALUES_REFUSED;
    }
    return sk_change_count_field(&space->writer, key, field, amount) ? SK_VALUES_OK : SK_VALUES_OVERFLOW;
}

static void seek(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                 uint64_t place)
{
    cursor->call = call;
    cursor->type = type;
    sk_part_seek(&cursor->part, &call->mergespace->state, key, slot_of(type), place);
}

static void seek_at(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                    uint64_t index)
{
    cursor->call = call;
    cursor->type = type;
    sk_part_seek_at(&cursor->part, &call->mergespace->state, key, slot_of(type), index);
}

static bool next(sk_values_cursor *cursor, sk_slice *name, sk_slice *value)
{
    sk_mergespace *space = cursor->call->mergespace;
    sk_value part;
    cursor->call->steps += SK_WORK_STEPS / SK_SCAN_UNIT;
    uint64_t dead = 0;
    bool found;
    while ((found = sk_part_next(&cursor->part, name, &part)) && !part.tag) dead++;
    sk_merge_charge(space, dead * (SK_WORK_BYTES / SK_SCAN_UNIT));
    if (!found) return false;
    cursor->place = sk_place(*name);
    if (value) *value = (sk_slice){0};
    if (cursor->type == SK_VALUES_SET || !value) return true;
    sk_reader reader = sk_reader_make(part.bytes);
    sk_scalar_read(&space->scalar, &reader);
    *value = show_field(space);
    return true;
}

static void end(sk_values_cursor *cursor)
{
    sk_part_deinit(&cursor->part);
}

// ---- All of a large one ----

typedef struct parts_job {
    sk_listing listing; // first
    sk_mergespace *space;
    sk_tree parts; // a snapshot
    sk_part_cursor cursor;
    uint64_t count;
    enum sk_values_type type;
    bool names, values;
} parts_job;

static size_t parts_find(sk_listing *listing, sk_reply *body, size_t budget)
{
    parts_job *job = SK_CONTAINER(listing, parts_job, listing);
    size_t looked = 0;
    for (; looked < budget && !body->over; looked++) {
        sk_slice name;
        sk_value part;
        if (!sk_part_next(&job->cursor, &name, &part)) {
            listing->found_all = true;
            break;
        }
        if (!part.tag) continue;
        if (job->names) sk_reply_bulk(body, name);
        if (!job->values) continue;
        sk_reader reader = sk_reader_make(part.bytes);
        sk_scalar_read(&job->space->scalar, &reader);
        sk_reply_bulk(body, show_field(job->space));
    }
    sk_buffer_clear(&job->space->failure); // of a rule that came meanwhile
    return looked;
}

static void parts_head(const sk_listing *listing, sk_reply *reply)
{
    const parts_job *job = SK_CONTAINER(listing, parts_job, listing);
    if (job->type == SK_VALUES_SET) sk_reply_set(reply, (size_t)job->count);
    else if (job->names && job->values) sk_reply_map(reply, (size_t)job->count);
    else sk_reply_array(reply, (size_t)job->count);
}

static void parts_close(sk_listing *listing)
{
    parts_job *job = SK_CONTAINER(listing, parts_job, listing);
    sk_part_deinit(&job->cursor);
    sk_tree_drop(&job->parts);
}

static const sk_listing_ops parts_ops = {.find = parts_find, .head = parts_head, .close = parts_close};

static sk_machine_job *list(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t count, bool names,
                            bool values)
{
    sk_mergespace *space = call->mergespace;
    // What a rule makes of values may fail, and then the whole command does: such maps have a bound of their own
    // (SK_CONFLICT_STEPS_MAX).
    if (values && space->options.conflict != SK_CONFLICT_LAST_WRITER) return NULL;
    parts_job *job = sk_alloc_zeroed(sizeof *job);
    job->space = space;
    job->parts = sk_tree_snapshot(&space->state.parts);
    sk_part_seek(&job->cursor, &space->state, key, slot_of(type), 0);
    sk_tree_seek(&job->cursor.cursor, &job->parts, sk_buffer_slice(&job->cursor.bytes));
    job->count = count;
    job->type = type;
    job->names = names;
    job->values = values;
    return sk_listing_begin(&job->listing, &parts_ops, call, &space->machine);
}

const sk_values_ops sk_merge_values = {.find = find,
                                       .get = get,
                                       .put = put,
                                       .remove = remove_name,
                                       .count = count,
                                       .seek = seek,
                                       .seek_at = seek_at,
                                       .next = next,
                                       .end = end,
                                       .list = list};
