#include "site/rules/state/track.h"

#include "redis/keyspace/feed.h"
#include "site/rules/state/index.h"
#include "wire/codec.h"

// ---- Windows ----

sk_window sk_rule_window(const sk_rule *rule, uint64_t end)
{
    uint64_t length = rule->window_ms ? rule->window_ms : 1;
    return (sk_window){end > length ? end - length : 0, end};
}

uint64_t sk_rule_first_end(const sk_rule *rule, uint64_t time)
{
    return (time / sk_rule_every(rule) + 1) * sk_rule_every(rule);
}

uint64_t sk_rule_window_closes(const sk_rule *rule, uint64_t end)
{
    return end + rule->late_ms - !rule->window_ms; // a single sample does not wait for the next
}

uint64_t sk_rule_window_due(const sk_rule *rule, uint64_t end, uint64_t newest)
{
    if (end == SK_RULE_NEVER) return SK_RULE_NEVER;
    uint64_t closes = sk_rule_window_closes(rule, end);
    return closes <= newest ? closes : rule->idle_ms ? end + rule->idle_ms : SK_RULE_NEVER;
}

// ---- Series ----

#define TRACK_FIELDS(X) X(flags) X(next) X(pending) X(seen) X(due) X(depth)
// Stored only if one is not 0, so that a row of level 3 stays as it is.
#define LEVEL_4_FIELDS(X) X(silent_at) X(timer) X(written) X(written_at) X(ahead) X(queued)
#define CLAIM_FIELDS(X)   X(claims[0].hash) X(claims[0].number) X(claims[1].hash) X(claims[1].number)
#define LEVEL_6_FIELDS(X) \
    X(old.first.time)     \
    X(old.first.came_at) X(old.agreed_at) X(backlog_to) X(mixed_to) X(former_old.time) X(former_old.came_at)

bool sk_rule_track_get(const sk_keyspace *keyspace, uint64_t id, sk_slice key, sk_rule_track *out)
{
    return sk_rule_track_get_again(keyspace, id, key, NULL, out);
}

bool sk_rule_track_get_again(const sk_keyspace *keyspace, uint64_t id, sk_slice key, sk_tree_guess *guess,
                             sk_rule_track *out)
{
    sk_value row;
    bool found = sk_rule_row_get_again(keyspace, SK_RULE_ROW(TRACK, .id = id, .name = key), guess, &row);
    if (!found) {
        *out = (sk_rule_track){.due = SK_RULE_NEVER};
        return false;
    }
    sk_reader reader = sk_reader_make(row.bytes);
#define X(field) out->field = sk_read_varint(&reader);
    TRACK_FIELDS(X)
    LEVEL_4_FIELDS(X)
    CLAIM_FIELDS(X)
    LEVEL_6_FIELDS(X)
#undef X
    return true;
}

static void list(sk_rule_editor *editor, const sk_rule_row *row, bool was, bool is)
{
    if (is && !was) sk_rule_row_put(editor, row, (sk_slice){0}, 0);
    if (was && !is) sk_rule_row_remove(editor, row);
}

static void move_claim(sk_rule_editor *editor, uint64_t id, sk_slice key, sk_rule_claimed from, sk_rule_claimed to)
{
    if (from.hash == to.hash && from.number == to.number) return;
    list(editor, &(sk_rule_row){SK_RULE_ROW_CLAIM, id, key, 2, {from.hash, from.number}}, from.hash, false);
    list(editor, &(sk_rule_row){SK_RULE_ROW_CLAIM, id, key, 2, {to.hash, to.number}}, false, to.hash);
}

void sk_rule_track_put(sk_rule_editor *editor, uint64_t id, sk_slice key, const sk_rule_track *track)
{
    sk_rule_track stored;
    sk_rule_track_replace(editor, id, key, sk_rule_track_get(editor->keyspace, id, key, &stored) ? &stored : NULL,
                          track);
}

static bool lists_alike(const sk_rule_track *old, const sk_rule_track *new)
{
    return old->due == new->due && old->timer == new->timer && old->flags == new->flags &&
           !memcmp(old->claims, new->claims, sizeof old->claims);
}

// The rows that follow from a track.
static void move_listings(sk_rule_editor *editor, uint64_t id, sk_slice key, sk_rule_track old, sk_rule_track new)
{
    sk_rule_row agenda = {SK_RULE_ROW_AGENDA, id, key, 1, {old.due}};
    list(editor, &agenda, old.due != SK_RULE_NEVER, old.due == new.due &&old.due != SK_RULE_NEVER);
    agenda.numbers[0] = new.due;
    list(editor, &agenda, false, old.due != new.due &&new.due != SK_RULE_NEVER);
    sk_rule_row timer = {SK_RULE_ROW_TIMER, id, key, 1, {old.timer}};
    list(editor, &timer, old.timer && old.timer != new.timer, false);
    timer.numbers[0] = new.timer;
    list(editor, &timer, false, new.timer &&old.timer != new.timer);
    for (size_t i = 0; i < SK_RULE_CLAIMS; i++) move_claim(editor, id, key, old.claims[i], new.claims[i]);
    list(editor, SK_RULE_ROW(FIRING, .id = id, .name = key), old.flags & SK_TRACK_FIRING, new.flags &SK_TRACK_FIRING);
    list(editor, SK_RULE_ROW(ABSENT, .id = id, .name = key), old.flags & SK_TRACK_ABSENT, new.flags &SK_TRACK_ABSENT);
    list(editor, SK_RULE_ROW(STALE, .id = id, .name = key), old.flags & SK_TRACK_UNTRUSTED,
         new.flags &SK_TRACK_UNTRUSTED);
}

void sk_rule_track_replace(sk_rule_editor *editor, uint64_t id, sk_slice key, const sk_rule_track *stored,
                           const sk_rule_track *track)
{
    sk_rule_track_replace_again(editor, id, key, NULL, stored, track);
}

void sk_rule_track_replace_again(sk_rule_editor *editor, uint64_t id, sk_slice key, sk_tree_guess *guess,
                                 const sk_rule_track *stored, const sk_rule_track *track)
{
    static const sk_rule_track none = {.due = SK_RULE_NEVER};
    const sk_rule_track *old = stored ? stored : &none;
    sk_rule_track new = track ? *track : none;
    bool had = stored;
    if (had && track && !memcmp(old, &new, sizeof new)) return;
    if (!lists_alike(old, &new)) move_listings(editor, id, key, *old, new);
    uint8_t bytes[sizeof new / sizeof(uint64_t) * SK_VARINT_SIZE_MAX], *at = bytes;
#define X(field) at = sk_put_varint(at, new.field);
    TRACK_FIELDS(X)
    bool has_level_6 = new.old.first.came_at | new.backlog_to | new.mixed_to | new.former_old.came_at;
    bool has_tail = new.claims[0].hash || new.claims[1].hash || has_level_6;
    if (has_tail | new.silent_at | new.timer | new.written | new.written_at | new.ahead | new.queued) {
        LEVEL_4_FIELDS(X)
    }
    if (has_tail) {
        CLAIM_FIELDS(X)
    }
    if (has_level_6) {
        LEVEL_6_FIELDS(X)
    }
#undef X
    const sk_rule_row *row = SK_RULE_ROW(TRACK, .id = id, .name = key);
    if (track) sk_rule_row_put_again(editor, row, guess, sk_slice_make(bytes, (size_t)(at - bytes)));
    else sk_rule_row_remove(editor, row);
    if (had != (track != NULL)) sk_rule_index_track(editor, id, key, !had);
}

uint64_t sk_rule_agenda_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key)
{
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(AGENDA, .id = id), 0, key, &(sk_value){0});
    return found ? sk_rule_take_number(key) : SK_RULE_NEVER;
}

uint64_t sk_rule_timer_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key)
{
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(TIMER, .id = id), 0, key, &(sk_value){0});
    return found ? sk_rule_take_number(key) : SK_RULE_NEVER;
}

// ---- Streams ----

const sk_branch *sk_rule_stream(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_value value;
    sk_slice key = rule->texts[SK_RULE_SOURCE];
    bool found = !sk_feed_is_name(key) && sk_keyspace_look(keyspace, key, &value);
    return found && (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM ? sk_value_branch(&value) : NULL;
}

sk_rule_cursor sk_rule_source_end(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (sk_feed_is_name(rule->texts[SK_RULE_SOURCE]))
        return (sk_rule_cursor){sk_feed_newest(keyspace), sk_feed_newest(keyspace).ms};
    sk_stream_head head = sk_stream_get_head(sk_rule_stream(keyspace, rule));
    return (sk_rule_cursor){head.last, head.added};
}

sk_rule_cursor sk_rule_cursor_get(const sk_keyspace *keyspace, uint64_t id)
{
    sk_value row;
    (void)sk_rule_row_get(keyspace, SK_RULE_ROW(CURSOR, .id = id), &row);
    sk_reader reader = sk_reader_make(row.bytes);
    uint64_t ms = sk_read_varint(&reader);
    return (sk_rule_cursor){{ms, sk_read_varint(&reader)}, row.meta};
}

void sk_rule_cursor_put(sk_rule_editor *editor, uint64_t id, sk_rule_cursor cursor)
{
    uint8_t bytes[2 * SK_VARINT_SIZE_MAX];
    uint8_t *end = sk_put_varint(sk_put_varint(bytes, cursor.last.ms), cursor.last.sequence);
    sk_rule_row_put(editor, SK_RULE_ROW(CURSOR, .id = id), sk_slice_make(bytes, (size_t)(end - bytes)), cursor.read);
}

// ---- Both ----

uint64_t sk_rule_waiting(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (!rule->of_stream) return 0;
    sk_rule_cursor cursor = sk_rule_cursor_get(keyspace, rule->id), end = sk_rule_source_end(keyspace, rule);
    return end.read > cursor.read ? end.read - cursor.read : sk_stream_id_less(cursor.last, end.last);
}

uint64_t sk_rule_due(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (rule->of_stream) return sk_rule_waiting(keyspace, rule) ? 0 : SK_RULE_NEVER;
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(SCAN, .id = rule->id))) return 0;
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(REVIEW, .id = rule->id))) return 0;
    if (sk_rule_row_at(keyspace, SK_RULE_ROW(QUEUE, .id = rule->id), 0, &(sk_slice){0}, &(sk_value){0})) return 0;
    if (rule->severity && sk_rule_row_count(keyspace, SK_RULE_ROW(CHANGED, .id = rule->id))) return 0;
    return rule->watches ? SK_RULE_NEVER : sk_rule_agenda_first(keyspace, rule->id, &(sk_slice){0});
}

bool sk_rule_is_failing(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return !rule->paused && (sk_rule_row_number(keyspace, SK_RULE_ROW(ERROR, .name = rule->name)) ||
                             sk_rule_row_exists(keyspace, SK_RULE_ROW(SHORT, .id = rule->id)));
}

void sk_rule_forget(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_rule_row_put(editor, SK_RULE_ROW(GARBAGE, .count = 1, .numbers = {rule->id}), (sk_slice){0}, 0);
}
