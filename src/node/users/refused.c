#include "node/users/refused.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"

enum {
    SOURCES = 1024, // sources that share a counter share their rows' fate, which is rare and harmless
    ROWS_FEW = 8,
    BURST = 100,
};

static const sk_ns ration_interval = 60 * SK_S, reminder_interval = 3600 * SK_S;

// Apart from the rows, so that a search reads little memory.
typedef struct row_head {
    uint64_t hash;
    uint16_t source;
    sk_refused_row *row;
} row_head;

struct sk_refused_table {
    row_head heads[SK_REFUSED_ROWS_MAX]; // the latest first
    size_t count;
    uint16_t rows_of[SOURCES];
    sk_ns rested_at; // when the whole burst is available again
};

sk_slice sk_refused_host(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon ? sk_slice_make(address, (size_t)(colon - address)) : sk_slice_text(address);
}

static sk_slice cut(sk_slice text, size_t size_max)
{
    return sk_slice_make(text.data, text.size < size_max ? text.size : size_max);
}

static uint64_t mix(uint64_t hash, sk_slice text)
{
    return text.size ? sk_hash64(hash, text.data, text.size) : hash + 1;
}

static row_head head_of(const sk_refused *refused)
{
    uint64_t host = mix(0, sk_refused_host(refused->address)),
             user = mix(host, cut(refused->user, SK_REFUSED_NAME_SIZE));
    uint64_t hash = mix(mix(user, sk_slice_text(refused->action)), sk_slice_text(refused->why));
    hash = mix(hash, cut(refused->id, SK_REFUSED_NAME_SIZE));
    if (refused->incidental) return (row_head){.hash = hash};
    return (row_head){.hash = mix(hash, cut(refused->object, SK_REFUSED_TEXT_SIZE)),
                      .source = (uint16_t)(1 + (refused->unproven ? host : user) % (SOURCES - 1))};
}

static size_t victim_of(const sk_refused_table *table)
{
    size_t victim = table->count - 1, most = ROWS_FEW;
    for (size_t at = table->count; at--;) {
        if (table->rows_of[table->heads[at].source] <= most) continue;
        most = table->rows_of[table->heads[at].source];
        victim = at;
    }
    return victim;
}

static uint16_t copy(uint8_t *out, size_t size_max, sk_slice text)
{
    text = cut(text, size_max);
    if (text.size) memcpy(out, text.data, text.size);
    return (uint16_t)text.size;
}

// Returns its place.
static size_t add_row(sk_refused_table *table, row_head head, sk_ns now, const sk_refused *refused)
{
    bool full = table->count == SK_REFUSED_ROWS_MAX;
    size_t at = full ? victim_of(table) : table->count++;
    if (full) table->rows_of[table->heads[at].source]--;
    sk_refused_row *row = head.row = full ? table->heads[at].row : sk_alloc(sizeof *row);
    *row = (sk_refused_row){.action = refused->action, .first = now};
    row->id_size = copy(row->id, sizeof row->id, refused->id);
    row->user_size = copy(row->user, sizeof row->user, refused->user);
    copy((uint8_t *)row->why, sizeof row->why - 1, sk_slice_text(refused->why));
    table->heads[at] = head;
    table->rows_of[head.source]++;
    SK_ASSERT(table->rows_of[head.source] <= table->count);
    return at;
}

static bool take_ration(sk_refused_table *table, uint16_t source, sk_ns now)
{
    sk_ns burst = table->rows_of[source] > ROWS_FEW ? BURST / 2 : BURST;
    if (table->rested_at >= now + burst * ration_interval) return false;
    table->rested_at = (table->rested_at > now ? table->rested_at : now) + ration_interval;
    return true;
}

uint64_t sk_refused_add(sk_refused_table **place, sk_ns now, const sk_refused *refused)
{
    if (!*place) *place = sk_alloc_zeroed(sizeof **place);
    sk_refused_table *table = *place;
    row_head head = head_of(refused);
    size_t at = 0;
    while (at < table->count && table->heads[at].hash != head.hash) at++;
    if (at == table->count) at = add_row(table, head, now, refused);
    head = table->heads[at];
    memmove(table->heads + 1, table->heads, at * sizeof head);
    table->heads[0] = head;

    sk_refused_row *row = head.row;
    row->count++;
    row->last = now;
    row->object_size = copy(row->object, sizeof row->object, refused->object);
    row->address[copy((uint8_t *)row->address, sizeof row->address - 1, sk_slice_text(refused->address))] = 0;
    if (row->count / 10 < row->logged_count && now - row->logged_at < reminder_interval) return 0;
    if (!refused->unrationed && !take_ration(table, head.source, now)) return 0;
    row->logged_at = now;
    return row->logged_count = row->count;
}

size_t sk_refused_rows(const sk_refused_table *table, const sk_refused_row *out[SK_REFUSED_ROWS_MAX])
{
    size_t count = table ? table->count : 0;
    for (size_t i = 0; i < count; i++) out[i] = table->heads[i].row;
    return count;
}

void sk_refused_close(sk_refused_table *table)
{
    for (size_t i = 0; table && i < table->count; i++) sk_free(table->heads[i].row);
    sk_free(table);
}
