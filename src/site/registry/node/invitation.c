#include "site/registry/node/invitation.h"

#include "acl/check.h"

bool sk_invitation_stands(const sk_invitation *invitation, const sk_user_table *users)
{
    if (!invitation->maker) return true;
    const sk_user *maker = sk_user_by_id(users, (uint32_t)invitation->maker);
    if (!maker || !maker->on || maker->revoked_ms != invitation->generation) return false;
    const sk_slice any = sk_slice_text("1"), lender = sk_device_read(invitation->device).fields[SK_DEVICE_USER];
    const sk_slice words[] = {
        sk_slice_text("device"), sk_slice_text("invite"), any, any, any, sk_slice_text("user"), lender};
    sk_request making = {.argc = sizeof words / sizeof *words, .argv = words};
    making.command = sk_command_select(making.argc, words, NULL); // they are well-formed, so nothing is replied
    return !sk_acl_check(maker, &(sk_key_scope){.users = users}, &making).what;
}
