#include "daemon/ended_logins.h"

#include <sys/socket.h>
#include <sys/time.h>

#include "acl/indirect.h"
#include "base/log.h"
#include "base/words.h"
#include "client/socket_message.h"
#include "wire/codec.h"
#include "wire/connectors.h"

enum { PATIENCE_S = 60 }; // A store that hangs must not keep the site down.

void sk_ended_logins_ask(sk_ended_logins *logins, int socket, const sk_restore *restore)
{
    sk_buffer cluster = {0}, question = {0}, answer = {0};
    sk_text_append_hex(&cluster, restore->old_cluster.bytes, SK_CLUSTER_ID_SIZE);
    sk_write_sized(&question, sk_buffer_slice(&cluster));
    sk_write_u32(&question, restore->epoch);
    const sk_fork_point *home = restore->fork.points; // the default space is the first
    sk_write_u64(&question, logins->users_version);
    sk_write_u64(&question, home->term);
    sk_write_u64(&question, home->position);
    sk_buffer_append_slice(&question, sk_buffer_slice(restore->backup_connectors));
    struct timeval patience = {.tv_sec = PATIENCE_S};
    bool has_answer = !setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) &&
                      sk_socket_message_send(socket, sk_buffer_slice(&question)) &&
                      sk_socket_message_receive(socket, &answer);
    sk_reader fields = sk_reader_make(sk_buffer_slice(&answer));
    bool are_known = sk_read_u8(&fields);
    uint64_t time_ms = sk_read_u64(&fields);
    sk_slice set = sk_read_sized(&fields);
    if (has_answer && !fields.bad) {
        logins->are_known = are_known;
        logins->time_ms = time_ms;
        sk_buffer_set(&logins->set, set);
    }
    sk_buffer_deinit(&cluster);
    sk_buffer_deinit(&question);
    sk_buffer_deinit(&answer);
}

static void name_users(const sk_user_table *users, bool administrators, sk_buffer *out)
{
    size_t count = 0;
    for (const sk_user *user = users->users; user < users->users + users->count; user++) {
        char escaped[4 * SK_USER_NAME_MAX + 4];
        sk_slice name = sk_slice_text(user->name);
        if (!user->on || sk_text_begins(name, sk_slice_text(SK_CONNECTOR_USER)) ||
            sk_acl_is_administrator(user) != administrators)
            continue;
        if (!count++) sk_buffer_printf(out, "These %s can log in:", administrators ? "administrators" : "other users");
        sk_buffer_printf(out, " %s", sk_log_escape(escaped, sizeof escaped, name));
    }
    if (count) sk_buffer_append_byte(out, '\n');
}

void sk_ended_logins_name_users(const sk_user_table *users, sk_buffer *out)
{
    name_users(users, true, out);
    name_users(users, false, out);
}
