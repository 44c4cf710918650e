#include "redis/keyspace/trash.h"

#include "base/numbers.h"
#include "base/words.h"
#include "wire/codec.h"

enum { ROW_DELETION = 'd', ROW_ITEM = 'i', ROW_OPEN = 'o' };
enum { ID_SIZE = SK_TIME_KEY_SIZE, DELETION_NAME_SIZE = 1 + ID_SIZE, ITEM_HEAD_SIZE = DELETION_NAME_SIZE + 1 };
enum { JOINED_MS = 60 * 1000, OVERDUE_MS = 10 * 60 * 1000, ROW_OVERHEAD = 16 }; // decide outcomes

#define TOTAL_NAME     sk_slice_text("t")
#define POSTPONED_NAME sk_slice_text("p")

static const sk_tree *rows_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_TRASH];
}

// ---- Names and rows ----

static sk_slice deletion_name(uint8_t room[DELETION_NAME_SIZE], uint64_t id)
{
    room[0] = ROW_DELETION;
    sk_time_key(room + 1, id);
    return sk_slice_make(room, DELETION_NAME_SIZE);
}

static sk_slice item_head(uint8_t room[ITEM_HEAD_SIZE], uint64_t id, unsigned type)
{
    room[0] = ROW_ITEM;
    sk_time_key(room + 1, id);
    room[ITEM_HEAD_SIZE - 1] = (uint8_t)type;
    return sk_slice_make(room, ITEM_HEAD_SIZE);
}

static sk_slice item_name(sk_buffer *out, uint64_t id, enum sk_item_type type, sk_slice name)
{
    sk_buffer_set(out, item_head((uint8_t[ITEM_HEAD_SIZE]){0}, id, type));
    sk_buffer_append_slice(out, name);
    return sk_buffer_slice(out);
}

static sk_slice open_name(sk_buffer *out, enum sk_deletion_cause cause, sk_slice subject)
{
    sk_buffer_set(out, sk_slice_make((uint8_t[]){ROW_OPEN, (uint8_t)cause}, 2));
    sk_buffer_append_slice(out, subject);
    return sk_buffer_slice(out);
}

static sk_slice copy_name(sk_buffer *out, sk_slice key, uint64_t id)
{
    sk_buffer_clear(out);
    sk_write_sized(out, key);
    sk_buffer_append_slice(out, sk_time_key((uint8_t[ID_SIZE]){0}, id));
    return sk_buffer_slice(out);
}

static void write_cost(sk_buffer *out, sk_trash_cost cost)
{
    sk_write_varint(out, cost.memory);
    sk_write_varint(out, cost.history);
}

static sk_trash_cost read_cost(sk_reader *in)
{
    uint64_t memory = sk_read_varint(in);
    return (sk_trash_cost){memory, sk_read_varint(in)};
}

// Frees the row.
static void put_row(sk_keyspace *keyspace, sk_slice name, sk_buffer *row, uint64_t number)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_TRASH, name, sk_buffer_slice(row), number);
    sk_buffer_deinit(row);
}

// ---- Deletions ----

static bool deletion_at(const sk_keyspace *keyspace, uint64_t index, sk_deletion *out)
{
    sk_slice name;
    sk_value row;
    if (!sk_tree_at(rows_of(keyspace), index, &name, &row) || name.size != DELETION_NAME_SIZE ||
        name.data[0] != ROW_DELETION)
        return false;
    sk_reader in = sk_reader_make(row.bytes);
    *out = (sk_deletion){.id = sk_time_of_key(name.data + 1), .began_ms = row.meta};
    out->cause = (enum sk_deletion_cause)(sk_read_u8(&in) % SK_DELETION_CAUSES);
    out->last_ms = sk_read_varint(&in);
    out->copies = sk_read_varint(&in);
    out->lost = sk_read_varint(&in);
    out->cost = read_cost(&in);
    out->subject = sk_read_sized(&in);
    out->detail = sk_read_sized(&in);
    return true;
}

static void put_deletion(sk_keyspace *keyspace, const sk_deletion *deletion)
{
    sk_buffer row = {0};
    sk_write_u8(&row, (uint8_t)deletion->cause);
    sk_write_varint(&row, deletion->last_ms);
    sk_write_varint(&row, deletion->copies);
    sk_write_varint(&row, deletion->lost);
    write_cost(&row, deletion->cost);
    sk_write_sized(&row, deletion->subject);
    sk_write_sized(&row, deletion->detail);
    put_row(keyspace, deletion_name((uint8_t[DELETION_NAME_SIZE]){0}, deletion->id), &row, deletion->began_ms);
}

bool sk_deletion_before(const sk_keyspace *keyspace, uint64_t id, sk_deletion *out)
{
    uint64_t rank = sk_tree_rank(rows_of(keyspace), deletion_name((uint8_t[DELETION_NAME_SIZE]){0}, id));
    return rank && deletion_at(keyspace, rank - 1, out);
}

bool sk_deletion_get(const sk_keyspace *keyspace, uint64_t id, sk_deletion *out)
{
    return sk_deletion_before(keyspace, id + 1, out) && out->id == id;
}

uint64_t sk_deletion_begin(sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject, sk_slice detail)
{
    sk_buffer name = {0};
    uint64_t id = sk_metadata_next(&keyspace->metadata, "deletion", 1), now_ms = keyspace->clock_ms;
    put_deletion(keyspace, &(sk_deletion){id, cause, now_ms, now_ms, .subject = subject, .detail = detail});
    put_row(keyspace, open_name(&name, cause, subject), &(sk_buffer){0}, id);
    sk_buffer_deinit(&name);
    return id;
}

bool sk_deletion_find_open(const sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject,
                           sk_deletion *out)
{
    sk_buffer name = {0};
    sk_value row;
    bool found = rows_of(keyspace)->count && sk_tree_get(rows_of(keyspace), open_name(&name, cause, subject), &row);
    sk_buffer_deinit(&name);
    return found && sk_deletion_get(keyspace, row.meta, out);
}

void sk_deletion_close(sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject)
{
    sk_buffer name = {0};
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_TRASH, open_name(&name, cause, subject));
    sk_buffer_deinit(&name);
}

// No deletion goes on for long, or its last items would not have their day.
uint64_t sk_deletion_join(sk_keyspace *keyspace, enum sk_deletion_cause cause, enum sk_item_type type, sk_slice name)
{
    sk_deletion open;
    if (!sk_deletion_find_open(keyspace, cause, (sk_slice){0}, &open) ||
        keyspace->clock_ms > sk_min(open.last_ms + JOINED_MS, open.began_ms + SK_TRASH_KEPT_MS / 24) ||
        sk_trash_get(keyspace, open.id, type, name, &(sk_trash_item){0}))
        return sk_deletion_begin(keyspace, cause, (sk_slice){0}, (sk_slice){0});
    open.last_ms = keyspace->clock_ms;
    put_deletion(keyspace, &open);
    return open.id;
}

uint64_t sk_deletion_end_ms(const sk_keyspace *keyspace, const sk_deletion *deletion)
{
    sk_value row;
    uint64_t end_ms = deletion->began_ms + SK_TRASH_KEPT_MS;
    return sk_tree_get(rows_of(keyspace), POSTPONED_NAME, &row) && row.meta > end_ms ? row.meta : end_ms;
}

// ---- Items ----

static uint64_t rank_of_items(const sk_keyspace *keyspace, uint64_t id, unsigned type)
{
    return sk_tree_rank(rows_of(keyspace), item_head((uint8_t[ITEM_HEAD_SIZE]){0}, id, type));
}

uint64_t sk_deletion_count(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type)
{
    return rank_of_items(keyspace, id, (unsigned)type + 1) - rank_of_items(keyspace, id, type);
}

bool sk_trash_get(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, sk_slice name, sk_trash_item *out)
{
    sk_buffer whole = {0};
    sk_value row;
    bool found = sk_tree_get(rows_of(keyspace), item_name(&whole, id, type, name), &row);
    sk_buffer_deinit(&whole);
    *out = (sk_trash_item){.id = id, .type = type, .name = name};
    if (!found) return false;
    sk_reader in = sk_reader_make(row.bytes);
    out->cost = read_cost(&in);
    out->bytes = sk_read_sized(&in);
    return true;
}

bool sk_trash_at(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, uint64_t index, sk_trash_item *out)
{
    sk_slice name;
    return index < sk_deletion_count(keyspace, id, type) &&
           sk_tree_at(rows_of(keyspace), rank_of_items(keyspace, id, type) + index, &name, &(sk_value){0}) &&
           sk_trash_get(keyspace, id, type, sk_text_after(name, ITEM_HEAD_SIZE), out);
}

static sk_trash_cost total_of(const sk_keyspace *keyspace)
{
    sk_value row;
    if (!sk_tree_get(rows_of(keyspace), TOTAL_NAME, &row)) return (sk_trash_cost){0};
    sk_reader in = sk_reader_make(row.bytes);
    return read_cost(&in);
}

static sk_trash_cost exchanged(sk_trash_cost sum, sk_trash_cost old, sk_trash_cost now)
{
    return (sk_trash_cost){sum.memory - old.memory + now.memory, sum.history - old.history + now.history};
}

// Stores the deletion, one of whose items has another cost now.
static void recount(sk_keyspace *keyspace, sk_deletion *deletion, sk_trash_cost old, sk_trash_cost now)
{
    sk_buffer row = {0};
    deletion->cost = exchanged(deletion->cost, old, now);
    put_deletion(keyspace, deletion);
    write_cost(&row, exchanged(total_of(keyspace), old, now));
    put_row(keyspace, TOTAL_NAME, &row, 0);
    keyspace->machine.work += 4;
}

void sk_trash_put(sk_keyspace *keyspace, const sk_trash_item *item)
{
    sk_buffer name = {0}, row = {0};
    sk_trash_item old;
    sk_deletion deletion;
    if (!sk_deletion_get(keyspace, item->id, &deletion)) return;
    (void)sk_trash_get(keyspace, item->id, item->type, item->name, &old);
    write_cost(&row, item->cost);
    sk_write_sized(&row, item->bytes);
    recount(keyspace, &deletion, old.cost, item->cost);
    put_row(keyspace, item_name(&name, item->id, item->type, item->name), &row, 0);
    sk_buffer_deinit(&name);
}

void sk_trash_remove(sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, sk_slice name, bool is_lost)
{
    sk_buffer whole = {0};
    sk_trash_item item;
    sk_deletion deletion;
    sk_value copy;
    if (!sk_deletion_get(keyspace, id, &deletion) || !sk_trash_get(keyspace, id, type, name, &item)) return;
    bool has_copy =
        type == SK_ITEM_SERIES && sk_tree_get(sk_trash_copies(keyspace), copy_name(&whole, name, id), &copy);
    if (has_copy) {
        sk_history_sums_add_copy(&keyspace->history, sk_value_branch(&copy), -1);
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_COPIES, sk_buffer_slice(&whole));
    }
    deletion.copies -= has_copy;
    deletion.lost += is_lost && (has_copy || type != SK_ITEM_SERIES);
    recount(keyspace, &deletion, item.cost, (sk_trash_cost){0});
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_TRASH, item_name(&whole, id, type, name));
    sk_buffer_deinit(&whole);
}

void sk_trash_put_copy(sk_keyspace *keyspace, uint64_t id, sk_slice key, sk_value series)
{
    sk_buffer name = {0};
    sk_deletion deletion;
    if (!sk_deletion_get(keyspace, id, &deletion)) return;
    deletion.copies++;
    put_deletion(keyspace, &deletion);
    sk_history_sums_add_copy(&keyspace->history, sk_value_branch(&series), 1);
    sk_metadata_put_copy(&keyspace->metadata, copy_name(&name, key, id), series);
    sk_buffer_deinit(&name);
}

uint64_t sk_trash_copy_before(const sk_keyspace *keyspace, sk_slice key, uint64_t id, sk_value *out)
{
    sk_buffer name = {0};
    sk_tree_cursor cursor;
    sk_slice found;
    if (!sk_trash_copies(keyspace)->count) return 0;
    sk_tree_seek(&cursor, sk_trash_copies(keyspace), copy_name(&name, key, id));
    bool is_of_key = sk_tree_previous(&cursor, &found, out) && found.size == name.size &&
                     !memcmp(found.data, name.data, name.size - ID_SIZE);
    sk_buffer_deinit(&name);
    return is_of_key ? sk_time_of_key(found.data + found.size - ID_SIZE) : 0;
}

// ---- Room. The detail of SK_BY_BOUND: the former bounds, and the widest that the trash has had ----

static sk_trash_cost bounds_of(const sk_keyspace_limits *limits)
{
    return (sk_trash_cost){limits->memory_max, limits->history_max};
}

static uint64_t wider(uint64_t a, uint64_t b)
{
    return !a || !b ? 0 : a > b ? a : b;
}

sk_trash_cost sk_deletion_former_bounds(const sk_deletion *deletion)
{
    sk_reader in = sk_reader_make(deletion->detail);
    return read_cost(&in);
}

static sk_trash_cost widened(const sk_keyspace *keyspace, sk_trash_cost bounds)
{
    sk_deletion open;
    if (!sk_deletion_find_open(keyspace, SK_BY_BOUND, (sk_slice){0}, &open)) return bounds;
    sk_reader in = sk_reader_make(open.detail);
    (void)read_cost(&in);
    sk_trash_cost former = read_cost(&in);
    if (open.copies) bounds.history = wider(bounds.history, former.history);
    return (sk_trash_cost){wider(bounds.memory, former.memory), bounds.history};
}

void sk_trash_note_bounds(sk_keyspace *keyspace, const sk_keyspace_limits *former)
{
    sk_trash_cost old = bounds_of(former), now = bounds_of(&keyspace->limits);
    if (!now.history || !keyspace->history.bytes) return;
    if (!old.history) old.history = old.memory ? old.memory : 2 * keyspace->history.bytes;
    if (wider(old.history, now.history) == now.history && wider(old.memory, now.memory) == now.memory) return;
    sk_buffer detail = {0};
    write_cost(&detail, old);
    write_cost(&detail, widened(keyspace, old));
    (void)sk_deletion_begin(keyspace, SK_BY_BOUND, (sk_slice){0}, sk_buffer_slice(&detail));
    sk_buffer_deinit(&detail);
}

// A history begins to drop samples at 31/32 of its limit.
static bool fits(const sk_keyspace *keyspace, sk_trash_cost cost, sk_trash_cost bounds)
{
    if (keyspace->limits.disk.smallest) bounds.history = sk_min(bounds.history, keyspace->limits.disk.smallest);
    uint64_t limit = sk_history_sums_limit(&keyspace->history, bounds.history, bounds.memory);
    if (limit && cost.history && keyspace->history.bytes + cost.history > limit - limit / 32) return false;
    return !bounds.memory || !cost.memory || sk_keyspace_bytes(keyspace) + cost.memory <= bounds.memory;
}

bool sk_trash_can_return(const sk_keyspace *keyspace, sk_trash_cost cost)
{
    uint64_t most = keyspace->limits.memory_max; // the trash has had that sixteenth already
    if (sk_minus(sk_keyspace_bytes(keyspace) + cost.memory, most) <= most / 16) cost.memory = 0;
    return fits(keyspace, cost, bounds_of(&keyspace->limits));
}

static bool fits_in_trash(const sk_keyspace *keyspace, sk_trash_cost cost)
{
    sk_trash_cost bounds = bounds_of(&keyspace->limits);
    return fits(keyspace, cost, bounds) || fits(keyspace, cost, widened(keyspace, bounds));
}

// It may take a sixteenth beyond memory-max, as other tables do: a full space is where people remove things in haste.
bool sk_trash_is_in_the_way(const sk_keyspace *keyspace)
{
    const sk_tree *rows = rows_of(keyspace);
    if (!rows->count) return false;
    sk_trash_cost total = total_of(keyspace);
    total.memory = sk_minus(total.memory + rows->bytes + rows->count * ROW_OVERHEAD, keyspace->limits.memory_max / 16);
    return !fits_in_trash(keyspace, total);
}

void sk_trash_empty(sk_keyspace *keyspace)
{
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, sk_trash_copies(keyspace), 0);
    for (sk_value copy; sk_tree_next(&cursor, NULL, &copy);)
        sk_history_sums_add_copy(&keyspace->history, sk_value_branch(&copy), -1);
    keyspace->machine.work += sk_trash_copies(keyspace)->count / 8;
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_COPIES);
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_TRASH);
}

uint64_t sk_trash_deadline(const sk_keyspace *keyspace)
{
    sk_deletion oldest;
    if (!rows_of(keyspace)->count || !deletion_at(keyspace, 0, &oldest)) return UINT64_MAX;
    uint64_t end_ms = sk_deletion_end_ms(keyspace, &oldest);
    return end_ms <= keyspace->clock_ms || sk_trash_is_in_the_way(keyspace) ? keyspace->clock_ms : end_ms;
}

static bool lacks_only_memory(const sk_keyspace *keyspace)
{
    return sk_trash_is_in_the_way(keyspace) &&
           fits_in_trash(keyspace, (sk_trash_cost){.history = total_of(keyspace).history});
}

// Copies take nearly all the room, so they go before an older deletion's devices do. Where memory is short, the pieces of
// streams go first of all, since one of them takes as much as years of a series.
static bool choose_victim(const sk_keyspace *keyspace, sk_deletion *out)
{
    enum { PASSED_MAX = 64 };
    for (uint64_t i = 0; i < PASSED_MAX && lacks_only_memory(keyspace) && deletion_at(keyspace, i, out); i++) {
        if (sk_deletion_count(keyspace, out->id, SK_ITEM_PIECE)) return true;
    }
    for (uint64_t i = 0; i < PASSED_MAX && deletion_at(keyspace, i, out); i++) {
        if (out->copies || sk_deletion_end_ms(keyspace, out) <= keyspace->clock_ms) return true;
    }
    return deletion_at(keyspace, 0, out);
}

// A copy with years in files takes little more memory than one with a single sample. So where only memory is short, the
// one with the least history goes, of a few from all over the deletion. Returns its index.
static uint64_t choose_series(const sk_keyspace *keyspace, const sk_deletion *deletion)
{
    enum { COMPARED = 8 }; // decides outcomes
    if (sk_deletion_end_ms(keyspace, deletion) <= keyspace->clock_ms ||
        !fits_in_trash(keyspace, (sk_trash_cost){.history = total_of(keyspace).history}))
        return 0;
    uint64_t count = sk_deletion_count(keyspace, deletion->id, SK_ITEM_SERIES), chosen = 0, least = UINT64_MAX;
    for (uint64_t i = 0; least && i < COMPARED; i++) {
        uint64_t index = count * i / COMPARED;
        sk_trash_item item;
        sk_value copy;
        if (!sk_trash_at(keyspace, deletion->id, SK_ITEM_SERIES, index, &item) ||
            sk_trash_copy_before(keyspace, item.name, deletion->id + 1, &copy) != deletion->id)
            continue;
        uint64_t bytes = sk_history_bytes_of(sk_value_branch(&copy));
        if (bytes < least) chosen = index;
        least = sk_min(least, bytes);
    }
    return chosen;
}

static void remove_deletion(sk_keyspace *keyspace, const sk_deletion *deletion)
{
    sk_deletion other;
    if (sk_deletion_find_open(keyspace, deletion->cause, deletion->subject, &other) && other.id == deletion->id)
        sk_deletion_close(keyspace, deletion->cause, deletion->subject);
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_TRASH,
                       deletion_name((uint8_t[DELETION_NAME_SIZE]){0}, deletion->id));
    if (!deletion_at(keyspace, 0, &other)) sk_trash_empty(keyspace);
}

void sk_trash_advance(sk_keyspace *keyspace, size_t budget)
{
    sk_buffer name = {0};
    sk_deletion victim;
    sk_trash_item item;
    if (rows_of(keyspace)->count && deletion_at(keyspace, 0, &victim) &&
        keyspace->clock_ms > sk_deletion_end_ms(keyspace, &victim) + OVERDUE_MS) // T3
        put_row(keyspace, POSTPONED_NAME, &(sk_buffer){0}, keyspace->clock_ms + SK_TRASH_KEPT_MS);
    for (; budget && sk_trash_deadline(keyspace) <= keyspace->clock_ms && choose_victim(keyspace, &victim); budget--) {
        if (sk_trash_at(keyspace, victim.id, SK_ITEM_PIECE, 0, &item) ||
            sk_trash_at(keyspace, victim.id, SK_ITEM_SERIES, choose_series(keyspace, &victim), &item) ||
            sk_trash_at(keyspace, victim.id, SK_ITEM_DEVICE, 0, &item) ||
            sk_trash_at(keyspace, victim.id, SK_ITEM_RULE, 0, &item) ||
            sk_trash_at(keyspace, victim.id, SK_ITEM_BOARDS, 0, &item) ||
            sk_trash_at(keyspace, victim.id, SK_ITEM_STREAM, 0, &item)) {
            sk_buffer_set(&name, item.name);
            sk_trash_remove(keyspace, victim.id, item.type, sk_buffer_slice(&name), true);
        } else {
            remove_deletion(keyspace, &victim);
        }
    }
    sk_buffer_deinit(&name);
}
