#include "site/registry/node/invitation.h"

#include "acl/check.h"

void sk_invitation_bind(sk_request *request, const sk_user *maker, sk_buffer *room)
{
    bool binds = maker && maker->id != SK_USER_DEFAULT; // a new site switches the default user off
    size_t words_size = request->argc * sizeof *request->argv;
    sk_buffer_append(room, request->argv, words_size);
    sk_buffer_append_slice(room, request->argv[2]);
    sk_write_u8(room, SK_MAKER_MARK);
    sk_write_u64(room, binds ? maker->id : 0);
    sk_write_u64(room, binds ? maker->revoked_ms : 0);
    sk_slice *words = (sk_slice *)(void *)room->data;
    words[2] = sk_slice_make(room->data + words_size, room->size - words_size);
    request->argv = words;
}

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
