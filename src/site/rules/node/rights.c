#include "site/rules/node/rights.h"

static const sk_user *user_of(const sk_space *space, uint32_t id)
{
    return sk_user_by_id(&space->all->users->table, id == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : id);
}

bool sk_rule_user_may_read(const sk_space *space, uint32_t user, uint32_t of_space, sk_slice series)
{
    if (user == SK_USER_NODE) return true;
    sk_key_scope scope = sk_users_scope(space->all->users, of_space);
    return user_of(space, user) &&
           sk_acl_allows_found(user_of(space, user), &scope, sk_command_find(sk_slice_text("ts.range")), series, NULL);
}

bool sk_rule_user_may_see(const sk_space *space, uint32_t user, sk_slice device)
{
    const sk_slice argv[] = {sk_slice_text("device"), sk_slice_text("get"), device};
    if (user == SK_USER_NODE) return true;
    const sk_user *found = user_of(space, user);
    sk_key_scope scope = sk_users_scope(space->all->users, SK_SPACE_DEFAULT);
    sk_buffer refusal = {0};
    const sk_command *row = sk_command_select(3, argv, &(sk_reply){.out = &refusal, .resp = 2});
    sk_buffer_deinit(&refusal);
    return found && row && !sk_acl_check(found, &scope, &(sk_request){row, 3, argv}).what;
}
