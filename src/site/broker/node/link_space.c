#include "site/broker/node/link_space.h"

#include "base/level.h"
#include "redis/request.h"
#include "site/broker/state/link_write.h"
#include "site/series/state/merged_gaps.h"
#include "site/series/state/slices.h"

sk_space *sk_mqtt_link_space(const sk_broker *broker, sk_mqtt_route_name link, size_t *prefix_size)
{
    const sk_spaces *spaces = broker->engines->spaces;
    const sk_space_record *owner =
        sk_link_is_foreign(link.kind) ? sk_catalogue_owner(&spaces->cache.known, sk_link_target(link)) : NULL;
    *prefix_size = owner ? owner->prefix.size : 0;
    sk_space *space = owner ? sk_spaces_find(spaces, owner->id) : broker->home;
    return space && !space->closing ? space : NULL;
}

static bool is_ordered(const sk_space *space)
{
    return space->protocol->kind == SK_KIND_KEYS && sk_protocol_trusts_leader(space->protocol);
}

sk_keyspace *sk_mqtt_link_copy(const sk_space *space)
{
    if (!space || !is_ordered(space) || space->status.remote || !sk_keyspace_of(space->machine)) return NULL;
    return SK_CONTAINER(space->machine, sk_keyspace, machine);
}

enum sk_link_words sk_mqtt_link_words(const sk_space *space, bool is_null, sk_slice command)
{
    enum sk_link_words doubtful = is_null ? SK_WORDS_END_VALUE : SK_WORDS_ARE_UNKNOWN, words = SK_WORDS_END_NOTHING;
    if (!command.size) return words;
    if (!space || space->status.remote || sk_space_is_loading(space)) return doubtful;
    sk_command_context context;
    sk_series_store store;
    sk_space_context(space, 2, &context);
    if (!sk_machine_series(space->machine, &context, &store)) return words;
    sk_request_read read;
    sk_series series;
    sk_request_read_begin(&read, command);
    for (sk_key key = {0}; words != SK_WORDS_END_VALUE && sk_request_next_key(&read.request, &key);) {
        if (!sk_series_get(&store, read.argv[key.at], &series)) continue;
        if (sk_series_may_have_gaps(&series)) words = SK_WORDS_END_VALUE;
        else if (!space->machine->mergeable) words = doubtful;
    }
    sk_request_read_end(&read);
    return words;
}

sk_link_present sk_mqtt_link_present(const sk_broker *broker, sk_wall wall)
{
    return broker->env->level >= SK_LEVEL_6 ? (sk_link_present){wall.now_ms, wall.is_guess} : (sk_link_present){0};
}

bool sk_mqtt_takes_link_entries(const sk_space *space)
{
    return is_ordered(space) && space->env->level >= SK_LEVEL_4;
}
