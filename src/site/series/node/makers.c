#include "site/series/node/makers.h"

#include <inttypes.h>

#include "base/assert.h"
#include "node/client/rights.h"
#include "node/engine/engine.h"
#include "redis/table.h"
#include "site/series/state/policy.h"
#include "site/series/state/downsample.h"

// For what no change of the users announces: a new leader, or a policy that comes late.
static const sk_ns look_again = SK_S;

const sk_slice *sk_policy_name_maker(sk_router *router, const sk_client *client, const sk_request *request)
{
    bool sets = request->command->run == sk_run_ts_downsample_set;
    if (!sets && request->command->run != sk_run_ts_downsample_drop) return request->argv;
    sk_buffer_set(&router->part_argv, sk_slice_make(request->argv, request->argc * sizeof *request->argv));
    sk_slice *copy = (sk_slice *)(void *)router->part_argv.data;
    uint32_t maker = sets ? sk_client_maker(client) : 0;
    if (copy[2].size && memchr(copy[2].data, 0, copy[2].size)) {
        copy[2] = sk_slice_text(""); // as invalid, so no client names a maker
    } else if (maker) {
        sk_buffer_set(&router->part_words, copy[2]);
        sk_buffer_printf(&router->part_words, "%c%" PRIu32, 0, maker);
        copy[2] = sk_buffer_slice(&router->part_words);
    }
    return copy;
}

// ---- Judging ----

enum { PATTERN_AT = 2, WORDS_MAX = PATTERN_AT + 2 + SK_MATCHERS_MAX };

// TS.DOWNSAMPLE SET pattern [FILTER condition...]. Returns the number of words.
static size_t spell(const sk_series_policy *policy, sk_slice words[WORDS_MAX])
{
    size_t count = sk_command_peek(sk_series_policy_name(policy), words + PATTERN_AT + 1, 1 + SK_MATCHERS_MAX);
    words[0] = sk_slice_text("ts.downsample");
    words[1] = sk_slice_text("set");
    words[PATTERN_AT] = count ? words[PATTERN_AT + 1] : (sk_slice){0};
    if (sk_series_policy_match(sk_series_policy_name(policy)).size)
        return PATTERN_AT + sk_command_peek(sk_series_policy_name(policy), words + PATTERN_AT, count);
    words[PATTERN_AT + 1] = sk_slice_text("filter");
    return PATTERN_AT + 1 + (count > 1 ? count : 0);
}

static void send_verdict(sk_policy_makers *makers, sk_space *space, const sk_series_policy *policy, uint32_t maker,
                         const char *verdict)
{
    sk_slice words[WORDS_MAX];
    size_t count = spell(policy, words);
    sk_buffer pattern = {0}, command = {0};
    sk_buffer_set(&pattern, words[PATTERN_AT]);
    sk_buffer_printf(&pattern, "%c%" PRIu32 "%c%s", 0, maker, 0, verdict);
    words[PATTERN_AT] = sk_buffer_slice(&pattern);
    sk_command_encode(&command, count, words);
    sk_buffer_clear(&makers->verdict.reply);
    makers->verdict.caller = (sk_caller){SK_USER_NODE, makers->spaces->users->table.version};
    makers->is_asking = true;
    sk_engine_submit_future(sk_engine_of(space), &makers->verdict, 2, sk_buffer_slice(&command));
    sk_buffer_deinit(&pattern);
    sk_buffer_deinit(&command);
}

static void judge(sk_policy_makers *makers, sk_space *space, const sk_series_policy *policy)
{
    sk_slice words[WORDS_MAX];
    size_t count = spell(policy, words);
    sk_users *users = makers->spaces->users;
    sk_key_scope scope = sk_users_scope(users, space->id);
    sk_buffer refusal = {0};
    sk_request request = {sk_command_select(count, words, &(sk_reply){.out = &refusal, .resp = 2}), count, words};
    SK_ASSERT(request.command);
    bool stops = sk_acl_check(sk_user_by_id(&users->table, policy->maker), &scope, &request).what;
    if (stops != policy->is_stopped) send_verdict(makers, space, policy, policy->maker, stops ? "stop" : "go");
}

static void look_at_space(sk_policy_makers *makers, sk_space *space)
{
    const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
    const sk_users *users = makers->spaces->users;
    bool leads = space->status.role == SK_ROLE_LEADER && !space->env->stopping;
    bool judges = leads && users->known && users->table.version >= space->controls.users_version;
    sk_series_policy policy;
    for (size_t i = 0; keyspace && sk_series_policy_at(keyspace, i, &policy); i++) {
        makers->has_any |= policy.maker != 0;
        if (policy.maker && judges && !makers->is_asking) judge(makers, space, &policy);
        if (space->env->level < SK_LEVEL_5 || sk_downsample_uses_buckets(keyspace)) continue;
        makers->has_any = true;
        if (leads && !makers->is_asking) send_verdict(makers, space, &policy, 0, "level");
    }
}

void sk_policy_makers_turn(sk_policy_makers *makers, sk_ns now)
{
    if (!sk_list_empty(&makers->resolved)) {
        sk_list_remove(&makers->verdict.link);
        sk_list_init(&makers->verdict.link);
        makers->is_asking = false;
        bool is_taken = sk_slice_equal(sk_buffer_slice(&makers->verdict.reply), sk_slice_text("+OK\r\n"));
        makers->look_at = is_taken ? now : now + look_again;
    }
    uint64_t version = makers->spaces->users->table.version;
    unsigned level = makers->spaces->count ? makers->spaces->list[0]->env->level : 0;
    if (makers->is_asking || (now < makers->look_at && version == makers->users_version && level == makers->level))
        return;
    makers->level = level;
    makers->users_version = version;
    makers->look_at = now + look_again;
    makers->has_any = false;
    for (size_t i = SK_SPACE_DEFAULT; i < makers->spaces->count; i++) look_at_space(makers, makers->spaces->list[i]);
}

sk_ns sk_policy_makers_deadline(const sk_policy_makers *makers)
{
    if (!sk_list_empty(&makers->resolved)) return 0;
    return makers->has_any && !makers->is_asking ? makers->look_at : SK_NEVER;
}

void sk_policy_makers_init(sk_policy_makers *makers, sk_spaces *spaces)
{
    *makers = (sk_policy_makers){.spaces = spaces, .verdict = {.resolved = &makers->resolved, .expires = true}};
    sk_list_init(&makers->resolved);
    sk_list_init(&makers->verdict.link);
}

void sk_policy_makers_deinit(sk_policy_makers *makers)
{
    sk_buffer_deinit(&makers->verdict.reply);
}
