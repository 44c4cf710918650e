#include "site/series/node/device_rights.h"

#include "acl/check.h"
#include "base/level.h"

sk_device_labels sk_device_labels_for(const sk_spaces *spaces, bool with_removed,
                                      bool (*may_know)(const void *owner, sk_slice id), const void *owner)
{
    const sk_space *home = spaces->list[SK_SPACE_DEFAULT];
    if (home->env->level < SK_LEVEL_5) return (sk_device_labels){0};
    const sk_keyspace *keyspace = sk_keyspace_of(home->machine);
    sk_device_labels devices = with_removed ? sk_device_labels_of(keyspace) : sk_device_labels_of_registered(keyspace);
    devices.may_know = may_know;
    devices.owner = owner;
    sk_device_labels_hold(&devices);
    return devices;
}

bool sk_user_may_know_device(const sk_users *users, const sk_user *user, sk_slice id)
{
    if (user && user->unrestricted) return true;
    sk_key_scope scope = sk_users_scope(users, SK_SPACE_DEFAULT);
    if (sk_acl_reads_all_keys(user, &scope)) return true;
    const sk_slice get[] = {sk_slice_text("device"), sk_slice_text("get"), id};
    sk_buffer ignored = {0};
    sk_request request = {sk_command_select(3, get, &(sk_reply){.out = &ignored, .resp = 2}), 3, get};
    sk_buffer_deinit(&ignored);
    return request.command && !sk_acl_check(user, &scope, &request).what;
}
