// How the catalogue changes: a function of the state and the request alone, the same on every replica.
#include "node/catalogue/catalogue.h"

#include <stdio.h>
#include <string.h>
#include "base/assert.h"
#include "node/catalogue/internal_reply.h"
#include "node/catalogue/protection.h"
#include "redis/command.h"
#include "resp/number.h"

// ---- Requests ----

static void write_request(sk_buffer *out, const char *verb, sk_slice body)
{
    sk_slice argv[] = {sk_slice_text(SK_CATALOGUE_COMMAND), sk_slice_text(verb), body};
    sk_command_encode(out, 3, argv);
}

void sk_catalogue_write_init(sk_buffer *out, uint64_t memory_max, uint64_t history_max)
{
    sk_buffer body = {0};
    sk_write_varint(&body, memory_max);
    if (history_max) sk_write_varint(&body, history_max);
    write_request(out, "INIT", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_level(sk_buffer *out, unsigned level)
{
    write_request(out, "LEVEL", sk_slice_make(&(uint8_t){(uint8_t)level}, 1));
}

void sk_catalogue_write_seat(sk_buffer *out, sk_node_id node, sk_mark mark)
{
    sk_buffer body = {0};
    sk_write_varint(&body, node);
    sk_write_u64(&body, mark);
    write_request(out, "SEAT", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_member(sk_buffer *out, const sk_member_change *change, const sk_member_table *known)
{
    sk_buffer body = {0};
    sk_member_change_write(change, known, &body);
    write_request(out, "MEMBER", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_create(sk_buffer *out, const sk_space_record *record)
{
    sk_buffer body = {0};
    sk_space_record_write(&body, record);
    write_request(out, "CREATE", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_database(sk_buffer *out, uint32_t number)
{
    write_request(out, "DATABASE", sk_slice_make(&(uint8_t){(uint8_t)number}, 1));
}

void sk_catalogue_write_separate(sk_buffer *out)
{
    write_request(out, "SEPARATE", sk_slice_text(""));
}

void sk_catalogue_write_alter(sk_buffer *out, const sk_space_record *record, uint32_t what)
{
    sk_buffer body = {0};
    sk_write_varint(&body, what);
    sk_space_record_write(&body, record);
    write_request(out, "ALTER", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_swap(sk_buffer *out, uint32_t id, sk_space_options options)
{
    sk_buffer body = {0};
    sk_write_varint(&body, id);
    sk_write_varint(&body, options.version);
    sk_command_encode(&body, options.count, options.words);
    write_request(out, "SWAP", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_drop(sk_buffer *out, sk_slice name, bool force)
{
    sk_buffer body = {0};
    sk_write_u8(&body, force);
    sk_buffer_append_slice(&body, name);
    write_request(out, "DROP", sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

void sk_catalogue_write_step(sk_buffer *out, const char *step, uint32_t id, uint64_t fence_version)
{
    sk_buffer body = {0};
    sk_write_varint(&body, id);
    sk_write_varint(&body, fence_version);
    write_request(out, step, sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

// ---- Changes ----

static void ok(sk_buffer *reply)
{
    sk_reply_simple(&(sk_reply){.out = reply, .resp = 2}, "OK");
}

static void refuse(sk_buffer *reply, const char *text)
{
    sk_reply_error(&(sk_reply){.out = reply, .resp = 2}, text);
}

static void malformed(sk_buffer *reply)
{
    refuse(reply, "ERR malformed request to the catalogue");
}

// The default space's record: what the founding node was configured with.
static void on_init(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    uint64_t memory_max = sk_read_varint(&reader);
    uint64_t history_max = catalogue->level >= SK_LEVEL_4 && sk_reader_left(&reader) ? sk_read_varint(&reader) : 0;
    if (!sk_reader_done(&reader) || history_max > INT64_MAX) {
        malformed(reply);
        return;
    }
    if (!sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)) {
        catalogue->version++;
        sk_space_record record = {.id = SK_SPACE_DEFAULT,
                                  .number = catalogue->founded_level < SK_LEVEL_3,
                                  .name = "default",
                                  .protocol = SK_PROTOCOL_DEFAULT,
                                  .phase = SK_PHASE_ACTIVE,
                                  .reads = SK_READS_LINEARIZABLE,
                                  .version = catalogue->version,
                                  .fence_version = catalogue->version,
                                  .limit_version = catalogue->version,
                                  .memory_max = memory_max};
        uint8_t size[24];
        sk_slice option[] = {sk_slice_text(SK_OPTION_HISTORY),
                             sk_slice_make(size, sk_number_format(size, (int64_t)history_max))};
        sk_buffer options = {0};
        if (history_max) sk_command_encode(&options, 2, option);
        record.options = sk_buffer_slice(&options);
        sk_catalogue_add(catalogue, &record);
        sk_buffer_deinit(&options);
    }
    ok(reply);
}

static void on_level(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    if (body.size != 1 || body.data[0] > SK_LEVEL) {
        malformed(reply);
        return;
    }
    ok(reply);
    if (body.data[0] <= catalogue->level) return;
    catalogue->version++;
    catalogue->level = body.data[0];
    if (!sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)) catalogue->founded_level = catalogue->level;
}

static void on_seat(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    uint64_t node = sk_read_varint(&reader);
    sk_mark mark = sk_read_u64(&reader);
    if (!sk_reader_done(&reader) || !node || node > SK_NODE_ID_MAX || !mark) {
        malformed(reply);
        return;
    }
    ok(reply);
    size_t at = 0;
    while (at < catalogue->seat_count && catalogue->seats[at].node < node) at++;
    bool known = at < catalogue->seat_count && catalogue->seats[at].node == node;
    if (known && catalogue->seats[at].mark == mark) return;
    if (!known && catalogue->seat_count == SK_NODES_MAX) return;
    if (sk_member_table_is_removed(&catalogue->members, (sk_node_id)node)) return;
    catalogue->version++;
    if (known) {
        sk_replaced_note_unseated(&catalogue->past.replaced, catalogue->seats[at].mark);
        catalogue->seats[at].mark = mark;
        catalogue->seats[at].times++;
        return;
    }
    for (size_t i = catalogue->seat_count++; i > at; i--) catalogue->seats[i] = catalogue->seats[i - 1];
    catalogue->seats[at] = (sk_seat){.node = (sk_node_id)node, .mark = mark};
}

// A member gets another nonce when a machine joins in its place.
static void note_replaced(sk_catalogue *catalogue, const sk_member_table *before)
{
    for (const sk_member_record *was = before->list; was < before->list + before->count; was++) {
        const sk_member_record *now = sk_member_table_find(&catalogue->members, was->id);
        const sk_seat *seat = sk_catalogue_seat(catalogue, was->id);
        if (now && seat && now->nonce != was->nonce) sk_replaced_add(&catalogue->past.replaced, seat->mark);
    }
}

static void on_member(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    const sk_member_table before = catalogue->members;
    if (catalogue->level >= 3 && sk_member_change_clashes(&catalogue->members, &catalogue->tokens, body)) {
        refuse(reply, SK_ERR_JOIN_ADDRESS);
        return;
    }
    sk_member_change_apply(&catalogue->members, &catalogue->tokens, body, reply);
    if (catalogue->members.version == before.version) return;
    if (catalogue->level >= SK_LEVEL_6) note_replaced(catalogue, &before);
    catalogue->version++;
    size_t kept = 0;
    for (size_t i = 0; i < catalogue->seat_count; i++) {
        if (sk_member_table_find(&catalogue->members, catalogue->seats[i].node))
            catalogue->seats[kept++] = catalogue->seats[i];
    }
    catalogue->seat_count = kept;
}

// A new space starts with the active voters, and then follows the member table like any other.
static void choose_first_voters(const sk_catalogue *catalogue, sk_space_record *record)
{
    const sk_member_table *table = &catalogue->members;
    record->first_count = 0;
    record->first_complete = table->version != 0;
    for (size_t i = 0; !table->version && i < catalogue->seat_count && i < SK_VOTERS_MAX; i++)
        record->first[record->first_count++] =
            (sk_member){.id = catalogue->seats[i].node, .mark = catalogue->seats[i].mark};
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        const sk_seat *seat = sk_catalogue_seat(catalogue, member->id);
        if (sk_member_is_voting(member))
            record->first[record->first_count++] =
                (sk_member){.id = member->id, .role = member->role, .mark = seat ? seat->mark : 0};
    }
}

static bool busy(const sk_catalogue *catalogue, sk_buffer *reply)
{
    const sk_space_record *other = sk_catalogue_under_way(catalogue);
    if (!other) return false;
    sk_reply_errorf(&(sk_reply){.out = reply, .resp = 2},
                    "TRYAGAIN space '%s' is %s: one space is created or dropped at a time, nothing was changed",
                    other->name, other->phase == SK_PHASE_DROPPING ? "being dropped" : "being created");
    return true;
}

static void unheard(const sk_space_record *record, sk_reply *reply)
{
    sk_reply_errorf(reply,
                    "ERR space '%s' was dropped, and a node that was away still answers for its keys ('%.*s...'): "
                    "bring it back (SPACE LIST says which), "
                    "or give it up with SPACE DROP %s FORCE",
                    record->name, (int)record->prefix.size, (const char *)record->prefix.data, record->name);
}

// Replies with an error if the new space conflicts with the catalogue.
static bool collides(const sk_catalogue *catalogue, const sk_space_record *wanted, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = 2};
    const sk_space_record *named = sk_catalogue_by_name(catalogue, sk_slice_text(wanted->name));
    if (named && named->phase == SK_PHASE_UNHEARD) {
        unheard(named, &reply);
        return true;
    }
    if (named) {
        sk_reply_errorf(&reply, "ERR there is a space '%s' already: SPACE INFO %s shows it", wanted->name,
                        wanted->name);
        return true;
    }
    if (wanted->number && (wanted->number == 1 || sk_catalogue_number_used(catalogue, wanted->number))) {
        sk_reply_errorf(&reply,
                        "ERR number %u is or was a space's, and numbers are never used again: leave NUMBER out to get "
                        "the lowest free "
                        "one, %u",
                        wanted->number, sk_catalogue_number_lowest(catalogue));
        return true;
    }
    for (size_t i = 0; i < catalogue->count; i++) {
        const sk_space_record *other = &catalogue->records[i];
        if (!other->prefix.size) continue;
        if (!sk_text_begins(wanted->prefix, other->prefix) && !sk_text_begins(other->prefix, wanted->prefix)) continue;
        if (other->phase == SK_PHASE_UNHEARD) unheard(other, &reply);
        else
            sk_reply_errorf(&reply, "ERR no prefix may begin another's: space '%s' has '%.*s'", other->name,
                            (int)other->prefix.size, (const char *)other->prefix.data);
        return true;
    }
    return false;
}

static void begun(const sk_space_record *record, sk_buffer *reply)
{
    sk_internal_reply_write(
        reply, &(sk_internal_reply){.kind = SK_INTERNAL_WAIT, .id = record->id, .version = record->fence_version});
}

static const sk_space_record *begin_creating(sk_catalogue *catalogue, sk_space_record wanted, uint32_t number)
{
    catalogue->version++;
    wanted.id = catalogue->next_id++;
    wanted.number = number;
    wanted.phase = SK_PHASE_CREATING;
    wanted.forced = false;
    wanted.version = wanted.fence_version = wanted.limit_version = catalogue->version;
    choose_first_voters(catalogue, &wanted);
    if (!sk_catalogue_number_used(catalogue, number)) sk_catalogue_number_use(catalogue, number);
    return sk_catalogue_add(catalogue, &wanted);
}

static void on_create(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    sk_space_record wanted;
    if (!sk_space_record_read(&reader, &wanted) || !sk_reader_done(&reader) || !wanted.prefix.size ||
        sk_space_name_refused(sk_slice_text(wanted.name))) {
        malformed(reply);
        return;
    }
    if (collides(catalogue, &wanted, reply) || busy(catalogue, reply)) return;
    if (catalogue->count >= SK_SPACES_CREATED_MAX + 1 || catalogue->next_id >= UINT32_MAX - 1) {
        _Static_assert(SK_SPACES_CREATED_MAX == 254, "the reply names it");
        refuse(reply, catalogue->level >= 3
                          ? "ERR there are as many spaces as a cluster can have, 254 and the default: drop one first"
                          : "ERR there are as many spaces as a cluster can have: drop one first");
        return;
    }
    uint32_t number = wanted.number ? wanted.number : sk_catalogue_number_lowest(catalogue);
    if (number > SK_SPACE_NUMBER_MAX) {
        refuse(reply, "ERR all numbers have been used");
        return;
    }
    begun(begin_creating(catalogue, wanted, number), reply);
}

// It is like the default space. Nobody waits for the reply: a node asks again until the catalogue has the database.
static void on_database(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    const sk_space_record *like = sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT);
    if (body.size != 1 || !body.data[0] || body.data[0] >= SK_DATABASES || !like) {
        malformed(reply);
        return;
    }
    ok(reply);
    uint32_t number = body.data[0];
    if (sk_catalogue_by_number(catalogue, number) || sk_catalogue_under_way(catalogue)) return;
    if (catalogue->count >= SK_SPACES_CREATED_MAX + 1 || catalogue->next_id >= UINT32_MAX - 1) return;
    sk_space_record wanted = *like;
    wanted.memory_max = sk_new_database_memory_max(catalogue);
    snprintf(wanted.name, sizeof wanted.name, "db%u", number);
    for (unsigned i = 2; sk_catalogue_by_name(catalogue, sk_slice_text(wanted.name)); i++)
        snprintf(wanted.name, sizeof wanted.name, "db%u-%u", number, i);
    (void)begin_creating(catalogue, wanted, number);
}

static sk_space_record *change(sk_catalogue *catalogue, const sk_space_record *record)
{
    catalogue->version++;
    sk_space_record *changed = &catalogue->records[record - catalogue->records];
    changed->version = catalogue->version;
    return changed;
}

static void on_separate(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    const sk_space_record *record = sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT);
    if (!record) {
        refuse(reply, "TRYAGAIN the cluster is still starting: certainly not applied, try again");
        return;
    }
    if (record->number) change(catalogue, record)->number = 0;
    ok(reply);
}

bool sk_catalogue_merge_options(sk_slice old, sk_slice given, sk_buffer *out)
{
    sk_slice all[SK_SPACE_OPTION_WORDS_MAX], more[SK_SPACE_OPTION_WORDS_MAX];
    int count = old.size ? sk_command_decode(old, all, SK_SPACE_OPTION_WORDS_MAX) : 0;
    int more_count = given.size ? sk_command_decode(given, more, SK_SPACE_OPTION_WORDS_MAX) : 0;
    if (count < 0 || more_count < 0 || more_count % 2) return false;
    for (int i = 0; i < more_count; i += 2) {
        int at = 0;
        while (at < count && !sk_slice_equal(all[at], more[i])) at += 2;
        if (at == count && count + 2 > SK_SPACE_OPTION_WORDS_MAX) return false;
        if (at == count) count += 2;
        all[at] = more[i];
        all[at + 1] = more[i + 1];
    }
    sk_command_encode(out, (size_t)count, all);
    return out->size <= SK_SPACE_OPTIONS_MAX;
}

static bool alter_options(sk_catalogue *catalogue, const sk_space_record *record, sk_slice given)
{
    sk_buffer merged = {0};
    bool fits = sk_catalogue_merge_options(record->options, given, &merged);
    if (fits) {
        sk_space_record replaced = *record;
        replaced.options = sk_buffer_slice(&merged);
        sk_buffer prefix = {0}; // a copy: removing the record frees the original
        sk_buffer_append_slice(&prefix, record->prefix);
        replaced.prefix = sk_buffer_slice(&prefix);
        sk_catalogue_remove(catalogue, replaced.id);
        sk_catalogue_add(catalogue, &replaced);
        sk_buffer_deinit(&prefix);
    }
    sk_buffer_deinit(&merged);
    return fits;
}

static void no_such_space(sk_slice name, sk_buffer *reply)
{
    sk_reply_errorf(&(sk_reply){.out = reply, .resp = 2}, "ERR there is no space '%.*s': SPACE LIST shows all spaces",
                    (int)(name.size < 64 ? name.size : 64), (const char *)name.data);
}

// False: too many options; nothing was changed.
static bool alter(sk_catalogue *catalogue, uint32_t id, const sk_space_record *wanted, uint64_t what)
{
    if ((what & SK_ALTER_OPTIONS) && !alter_options(catalogue, sk_catalogue_by_id(catalogue, id), wanted->options))
        return false;
    sk_space_record *changed = change(catalogue, sk_catalogue_by_id(catalogue, id));
    if (what & SK_ALTER_READS) changed->reads = wanted->reads;
    if (what & SK_ALTER_DURABILITY) {
        changed->durability = wanted->durability;
        changed->durability_ms = wanted->durability_ms;
    }
    if (what & SK_ALTER_MEMORY) changed->memory_max = wanted->memory_max;
    if (what & (SK_ALTER_MEMORY | SK_ALTER_POLICY)) changed->limit_version = catalogue->version;
    return true;
}

static void on_alter(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    uint64_t what = sk_read_varint(&reader);
    sk_space_record wanted;
    if (!sk_space_record_read(&reader, &wanted) || !sk_reader_done(&reader)) {
        malformed(reply);
        return;
    }
    const sk_space_record *record = sk_catalogue_by_name(catalogue, sk_slice_text(wanted.name));
    if (!record || record->phase == SK_PHASE_UNHEARD) {
        no_such_space(sk_slice_text(wanted.name), reply);
        return;
    }
    if (!alter(catalogue, record->id, &wanted, what)) {
        refuse(reply, "ERR too many options");
        return;
    }
    for (size_t i = 0; (what & SK_ALTER_DATABASES) && i < catalogue->count; i++) {
        if (sk_space_record_is_database(&catalogue->records[i]))
            (void)alter(catalogue, catalogue->records[i].id, &wanted, what);
    }
    ok(reply);
}

// Compare-and-set: of two replicas that start from the same version, one wins (K07).
static void on_swap(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    uint32_t id = (uint32_t)sk_read_varint(&reader);
    uint64_t version = sk_read_varint(&reader);
    sk_slice options = sk_read_bytes(&reader, sk_reader_left(&reader));
    const sk_space_record *record = options.size ? sk_catalogue_by_id(catalogue, id) : NULL;
    ok(reply);
    if (record && record->version == version && alter_options(catalogue, record, options))
        (void)change(catalogue, sk_catalogue_by_id(catalogue, id));
}

static void on_drop(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    bool force = sk_read_u8(&reader) != 0;
    sk_slice name = sk_slice_make(reader.at, sk_reader_left(&reader));
    const sk_space_record *record = reader.bad ? NULL : sk_catalogue_by_name(catalogue, name);
    if (!record) {
        no_such_space(name, reply);
        return;
    }
    if (record->id < SK_SPACE_FIRST_ID) {
        refuse(reply, "ERR the default space cannot be dropped: FLUSHDB deletes its keys");
        return;
    }
    if (record->phase == SK_PHASE_UNHEARD) { // stop waiting for absent nodes
        if (!force) {
            unheard(record, &(sk_reply){.out = reply, .resp = 2});
            return;
        }
        catalogue->version++;
        sk_catalogue_remove(catalogue, record->id);
        ok(reply);
        return;
    }
    if (busy(catalogue, reply)) return;
    sk_space_record *dropping = change(catalogue, record);
    dropping->phase = SK_PHASE_DROPPING;
    dropping->fence_version = catalogue->version;
    dropping->forced = force;
    begun(dropping, reply);
}

// ---- Steps ----

static void note_outcome(sk_catalogue *catalogue, const sk_space_record *record, enum sk_outcome_kind kind)
{
    if (catalogue->outcome_count == SK_OUTCOMES_MAX) {
        catalogue->outcome_count--;
        memmove(&catalogue->outcomes[0], &catalogue->outcomes[1],
                catalogue->outcome_count * sizeof catalogue->outcomes[0]);
    }
    catalogue->outcomes[catalogue->outcome_count++] =
        (sk_outcome){.id = record->id, .kind = kind, .version = record->fence_version};
}

static const struct change_step {
    const char *verb;
    enum sk_space_phase from, to;
    enum sk_outcome_kind outcome; // 0: it goes on
    bool removes, routes;
} steps[] = {
    {"SEATED", SK_PHASE_CREATING, SK_PHASE_CREATING, 0, false, false},
    {"FENCED", SK_PHASE_CREATING, SK_PHASE_FENCED, 0, false, true},
    {"REFUSED", SK_PHASE_CREATING, SK_PHASE_CREATING, SK_OUTCOME_REFUSED, true, false},
    {"ACTIVE", SK_PHASE_FENCED, SK_PHASE_ACTIVE, SK_OUTCOME_ACTIVE, false, false},
    {"KEPT", SK_PHASE_DROPPING, SK_PHASE_ACTIVE, SK_OUTCOME_KEPT, false, true}, // rejected requests are routed again
    {"DROPPED", SK_PHASE_DROPPING, SK_PHASE_DROPPING, SK_OUTCOME_DROPPED, true, true},
    {"LEFT", SK_PHASE_DROPPING, SK_PHASE_UNHEARD, SK_OUTCOME_DROPPED, false, true},
    {"HEARD", SK_PHASE_UNHEARD, SK_PHASE_UNHEARD, 0, true, false},
};

static void on_step(sk_catalogue *catalogue, const struct change_step *step, sk_slice body, sk_buffer *reply)
{
    sk_reader reader = sk_reader_make(body);
    uint64_t id = sk_read_varint(&reader);
    uint64_t version = sk_read_varint(&reader);
    const sk_space_record *record =
        sk_reader_done(&reader) && id < UINT32_MAX ? sk_catalogue_by_id(catalogue, (uint32_t)id) : NULL;
    ok(reply); // a step that comes twice, or late, changes nothing
    if (!record || record->phase != step->from || record->fence_version != version) return;
    sk_space_record *changed = change(catalogue, record);
    changed->phase = step->to;
    changed->forced = false;
    if (!strcmp(step->verb, "SEATED")) choose_first_voters(catalogue, changed); // no replica is open yet
    if (step->routes) catalogue->routing = catalogue->version;
    if (step->outcome) note_outcome(catalogue, changed, step->outcome);
    if (step->removes) sk_catalogue_remove(catalogue, changed->id);
    else sk_catalogue_index(catalogue);
}

void sk_catalogue_apply(sk_catalogue *catalogue, size_t argc, const sk_slice *argv, sk_buffer *reply)
{
    static const struct {
        const char *verb;
        void (*run)(sk_catalogue *catalogue, sk_slice body, sk_buffer *reply);
    } changes[] = {{"INIT", on_init},         {"SEAT", on_seat},        {"MEMBER", on_member}, {"CREATE", on_create},
                   {"ALTER", on_alter},       {"DROP", on_drop},        {"SWAP", on_swap},     {"LEVEL", on_level},
                   {"DATABASE", on_database}, {"SEPARATE", on_separate}};
    size_t before = reply->size;
    for (size_t i = 0; argc == 3 && i < sizeof changes / sizeof *changes; i++) {
        if (sk_slice_equal(argv[1], sk_slice_text(changes[i].verb))) changes[i].run(catalogue, argv[2], reply);
    }
    for (size_t i = 0; argc == 3 && i < sizeof steps / sizeof *steps; i++) {
        if (sk_slice_equal(argv[1], sk_slice_text(steps[i].verb))) on_step(catalogue, &steps[i], argv[2], reply);
    }
    if (reply->size == before) malformed(reply);
#ifdef SK_VERIFY
    sk_catalogue_check(catalogue);
#endif
}
