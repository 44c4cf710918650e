#include "site/series/node/promql.h"

#include "node/catalogue/kind.h"
#include "node/engine/byzantine.h"
#include "node/members/wall.h"
#include "site/series/state/slices.h"

// A dashboard sends twenty queries at once, and a device's message waits for a whole round of them. So a slice is short,
// and is charged as the whole round: a turn of the node has one, and the clients take turns.
enum { SLICE_SAMPLES = 4096 };

static void warn_of_remote_spaces(sk_promql_answer *answer, const sk_spaces *spaces)
{
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        bool is_elsewhere = space->status.remote || sk_byzantine_is_outsider(sk_engine_of(space));
        if (!is_elsewhere || !sk_keyspace_of(space->machine)) continue;
        sk_promql_answer_warn(answer,
                              sk_slice_text("this node has no copy of some spaces, so their series are left out"));
        return;
    }
}

// A log's time may be a little ahead of the clocks, and a query must see the sample that it has just stamped.
static uint64_t present_ms(const sk_spaces *spaces)
{
    int64_t wall_ms = (int64_t)sk_wall_look(spaces->list[SK_SPACE_DEFAULT]->members).now_ms, now_ms = wall_ms;
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        int64_t stamp_ms = (int64_t)space->clock.applied_ms + space->clock.offset.ms;
        if (stamp_ms > now_ms && stamp_ms <= wall_ms + SK_WALL_SET_MS) now_ms = stamp_ms;
    }
    return (uint64_t)now_ms;
}

sk_promql_answer *sk_promql_begin(sk_spaces *spaces, const sk_client *client, const sk_request *request,
                                  const sk_series_answer_rights *rights, sk_reply *refusal)
{
    sk_promql_setup setup = {present_ms(spaces), client->env->config.reply_size_max, rights};
    sk_promql_answer *answer = sk_promql_answer_open(request->argc, request->argv, &setup, refusal);
    if (answer && !client->bound) warn_of_remote_spaces(answer, spaces);
    return answer;
}

// A space that has not chosen follows the default space.
static bool is_for_sensors(const sk_spaces *spaces, const sk_space_record *record)
{
    const sk_space_record *fallback = sk_catalogue_by_id(&spaces->cache.known, SK_SPACE_DEFAULT);
    enum sk_arithmetic chosen = record ? sk_space_options_arithmetic(record->options) : SK_ARITHMETIC_DEFAULT;
    if (chosen == SK_ARITHMETIC_DEFAULT && fallback) chosen = sk_space_options_arithmetic(fallback->options);
    return chosen == SK_ARITHMETIC_SENSORS;
}

static void add_registry(sk_series_source *source, const sk_spaces *spaces)
{
    const sk_space *space = spaces->list[SK_SPACE_DEFAULT];
    sk_command_context context;
    sk_series_store store;
    if (space->status.remote || sk_space_is_loading(space)) return;
    sk_space_context(space, 2, &context);
    if (sk_machine_series(space->machine, &context, &store)) sk_series_source_add_registry(source, &store);
}

static sk_absence_records absences_of(const sk_spaces *spaces, const sk_space *space)
{
    const sk_space *site = spaces->list[SK_SPACE_DEFAULT];
    bool is_here = !site->status.remote && !sk_space_is_loading(site);
    return sk_absence_records_for_answer(is_here ? sk_keyspace_of(site->machine) : NULL, sk_keyspace_of(space->machine),
                                         (int64_t)sk_wall_look(site->members).now_ms);
}

void sk_promql_add_space(sk_series_source *source, const sk_spaces *spaces, const sk_space *space,
                         const sk_series_store *store, bool selected)
{
    const sk_space_record *record = sk_catalogue_by_id(&spaces->cache.known, space->id);
    sk_source_space shown = {.lookback_ms = record ? sk_space_options_lookback(record->options) : 0,
                             .for_sensors = is_for_sensors(spaces, record),
                             .absences = absences_of(spaces, space)};
    if (!selected && space->id != SK_SPACE_DEFAULT) {
        shown.name = sk_slice_text(space->name);
        shown.prefix = sk_buffer_slice(&space->prefix);
    }
    sk_series_source_add(source, store, &shown);
    add_registry(source, spaces);
}

// What the turn has for others leaves only when it ends. So a query sits such a turn out. If its next one is no
// different, the node is busy, and the query makes up for it.
enum sk_wait_result sk_promql_poll(sk_promql_answer *answer, sk_wait *wait, sk_promql_pace *pace, sk_reply *reply)
{
    sk_client *client = wait->client;
    bool others_wait = !sk_list_empty(&client->all->dirty);
    uint64_t work = 0, budget = others_wait ? 2 * SLICE_SAMPLES : SLICE_SAMPLES;
    pace->gave_way = others_wait && !pace->gave_way;
    if (pace->gave_way) {
        sk_quota_take(client, client->env->config.turn_work_max);
        return SK_WAIT_ON;
    }
    bool more = sk_promql_answer_step(answer, (client->env->now - pace->since) / SK_MS, budget, &work, reply);
    sk_quota_take(client, 1 + work * client->env->config.turn_work_max / SLICE_SAMPLES);
    wait->memory = sk_promql_answer_memory(answer);
    return more ? SK_WAIT_ON : SK_WAIT_DONE;
}
