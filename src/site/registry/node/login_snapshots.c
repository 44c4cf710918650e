#include "site/registry/node/login_snapshots.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/engine/log_room.h"
#include "node/users/users.h"
#include "site/registry/node/login_list.h"
#include "wire/login_set.h"

// 35 MB a day. Even a small snapshot costs the card a new file and some syncs.
enum { BYTES_A_SECOND = 400, FILE_COST = 64 * 1024 };
static const sk_ns spent_ahead_max = 24 * 3600 * SK_S;
// Listing takes under a hundredth of the time, however many devices are being added.
static const sk_ns pause_per_id = 100 * SK_US;

// The registry's own hash also changes with each report of a device, so that is only for a node that is not told of changes.
uint64_t sk_logins_stamp(const sk_devices *devices, const sk_user_table *users)
{
    const sk_broker *broker = devices->broker;
    const uint64_t parts[] = {users->version, broker->attachment.id,
                              broker->attachment.id ? devices->changes
                                                    : broker->keyspace->metadata.content[SK_TABLE_DEVICES],
                              sk_device_row_count(broker->keyspace, SK_DEVICE_ROWS(INVITATION))};
    return sk_hash64(0, parts, sizeof parts) >> 1 | 1;
}

static bool is_needed(const sk_login_snapshots *self)
{
    const sk_members *members = self->devices->broker->engines->members;
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].votes) return false;
    }
    return self->devices->broker->keyspace != NULL;
}

static uint64_t content_of(const sk_login_snapshots *self)
{
    return self->users->version + self->devices->changes +
           self->devices->broker->keyspace->metadata.content[SK_TABLE_DEVICES];
}

static void find_endings(sk_watched_logins *logins, sk_user_table *users, sk_keyspace *keyspace)
{
    sk_buffer ids = {0}, ended = {0};
    sk_login_list(users, keyspace, &ids);
    sk_login_set_subtract(sk_buffer_slice(&logins->ids), sk_buffer_slice(&ids), &ended);
    logins->has_ending |= ended.size != 0;
    sk_buffer_deinit(&ended);
    sk_buffer_deinit(&logins->ids);
    logins->ids = ids;
}

static sk_space *space_of(const sk_login_snapshots *self, uint32_t id)
{
    return self->devices->broker->engines->spaces->list[id];
}

// The node's own table of users comes from another file, and may be ahead of the snapshot.
void sk_login_snapshots_start(sk_login_snapshots *self)
{
    if (!is_needed(self)) return;
    sk_user_table users;
    sk_slice bytes;
    sk_user_table_init(&users);
    if (sk_catalogue_machine_find(space_of(self, SK_SPACE_SYSTEM)->machine, sk_slice_text(SK_USERS_KEY), &bytes) &&
        !sk_user_table_read(&users, bytes))
        sk_login_list(&users, NULL, &self->of_users.ids);
    sk_user_table_deinit(&users);
    sk_login_list(NULL, self->devices->broker->keyspace, &self->of_devices.ids);
    self->must_list = true;
}

static sk_ns snapshot_at(const sk_watched_logins *logins, const sk_space *space)
{
    if (space->applied < sk_min(space->recovered, space->status.last)) return SK_NEVER; // it might lack the ending
    return logins->has_ending ? sk_minus(logins->spent_until, spent_ahead_max) : SK_NEVER;
}

static void ask_for_snapshot(sk_watched_logins *logins, sk_space *space)
{
    sk_ns now = space->env->now;
    if (now < snapshot_at(logins, space)) return;
    logins->has_ending = false;
    if (sk_engine_of(space)->snapshot_wanted) return; // that one has not begun, so it will hold this ending too
    uint64_t cost = sk_next_snapshot_size(space) + FILE_COST;
    logins->spent_until = now + sk_minus(logins->spent_until, now) + cost / BYTES_A_SECOND * SK_S;
    sk_engine_of(space)->snapshot_wanted = true;
    sk_space_touch(space);
}

void sk_login_snapshots_turn(sk_login_snapshots *self)
{
    const sk_broker *broker = self->devices->broker;
    if (!is_needed(self)) return;
    if (self->content != content_of(self))
        self->must_list |= self->stamp != sk_logins_stamp(self->devices, self->users);
    self->content = content_of(self);
    if (self->must_list && broker->env->now >= self->list_at) {
        find_endings(&self->of_users, self->users, NULL);
        find_endings(&self->of_devices, NULL, broker->keyspace);
        self->must_list = false;
        self->stamp = sk_logins_stamp(self->devices, self->users);
        self->list_at = broker->env->now + self->of_devices.ids.size / SK_LOGIN_ID_SIZE * pause_per_id;
    }
    ask_for_snapshot(&self->of_users, space_of(self, SK_SPACE_SYSTEM));
    ask_for_snapshot(&self->of_devices, space_of(self, SK_SPACE_DEFAULT));
}

sk_ns sk_login_snapshots_deadline(const sk_login_snapshots *self)
{
    if (!is_needed(self)) return SK_NEVER;
    if (self->content != content_of(self)) return 0;
    sk_ns at = sk_earlier(snapshot_at(&self->of_users, space_of(self, SK_SPACE_SYSTEM)),
                          snapshot_at(&self->of_devices, space_of(self, SK_SPACE_DEFAULT)));
    return self->must_list ? sk_earlier(at, self->list_at) : at;
}

void sk_login_snapshots_deinit(sk_login_snapshots *self)
{
    sk_buffer_deinit(&self->of_users.ids);
    sk_buffer_deinit(&self->of_devices.ids);
}
