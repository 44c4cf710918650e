// Mosquitto's users belong to a listener, and Skein's to the cluster. So all listeners' users go into one list, and where
// the listeners differ, each names its own with users=.
#include <stdio.h>

#include "base/alloc.h"
#include "base/text.h"
#include "import/mosquitto/takeover.h"
#include "kit/declared_login.h"
#include "mqtt/rights.h"

enum { USERS_OPTION_MAX = 1022 }; // of a listener's patterns, with a blank each

void sk_takeover_append_literal(sk_buffer *out, sk_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte == '*' || byte == '?' || byte == '[' || byte == '\\') sk_buffer_append_byte(out, '\\');
        sk_buffer_append_byte(out, byte);
    }
}

// ---- Planning ----

static sk_takeover_account *account_named(const sk_takeover *job, sk_slice name)
{
    for (size_t i = 0; i < job->accounts.count; i++) {
        sk_takeover_account *one = sk_ring_at(&job->accounts, i);
        if (sk_slice_equal(one->name, name)) return one;
    }
    return NULL;
}

static bool has_same_files(const sk_mosquitto_access *one, const sk_mosquitto_access *other)
{
    return sk_slice_equal(one->password_file, other->password_file) && sk_slice_equal(one->acl_file, other->acl_file) &&
           one->plugin == other->plugin;
}

// Files that an earlier listener has too are read again, but in silence.
static void read_files(sk_takeover *job, size_t index)
{
    const sk_mosquitto_access *access = &job->taken[index]->access;
    sk_mosquitto_users *users = &job->known[index];
    const sk_slice names[] = {access->password_file, access->acl_file};
    sk_mosquitto_users_init(users);
    users->has_acl = access->plugin; // an empty one
    for (size_t kind = 0; kind < 2 && !job->remarks.fatal; kind++) {
        if (names[kind].size == 0) continue;
        bool again = false;
        for (size_t i = 0; i < index; i++)
            again |= sk_slice_equal(names[kind],
                                    kind ? job->taken[i]->access.acl_file : job->taken[i]->access.password_file);
        sk_remarks repeated = {0};
        const char *path = sk_takeover_locate(job, (sk_slice){0}, names[kind]);
        (kind ? sk_mosquitto_acl_read : sk_mosquitto_passwords_read)(users, sk_takeover_read_text(job, path), path,
                                                                     again ? &repeated : &job->remarks);
        if (repeated.fatal)
            sk_remark(&job->remarks, SK_REMARK_FATAL, (sk_place){.file = path}, (sk_slice){0}, "too many users");
        if (!again && !job->remarks.fatal) printf("read %s\n", path);
        sk_buffer_deinit(&repeated.text);
    }
}

static bool has_logins(const sk_mosquitto_listener *listener)
{
    return listener->identity || listener->access.password_file.size > 0;
}

static void plan_user(sk_takeover *job, size_t index, const sk_mosquitto_user *user)
{
    sk_takeover_account planned = {.place = user->place, .name = user->name, .listeners = (uint8_t)(1U << index)};
    sk_takeover_account *earlier = account_named(job, user->name);
    if (!job->taken[index]->identity) planned.hash = user->hash; // else no password is asked for
    sk_mosquitto_rules(&job->known[index], user, &planned.topics);
    if (!earlier) {
        *(sk_takeover_account *)sk_ring_push(&job->accounts) = planned;
        return;
    }
    if (!sk_slice_equal(sk_buffer_slice(&earlier->topics), sk_buffer_slice(&planned.topics)) ||
        (earlier->hash.data && planned.hash.data && !sk_slice_equal(earlier->hash, planned.hash))) {
        sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name,
                  "an earlier listener has this user with another password or other rights, so it logs in only there");
    } else {
        earlier->listeners |= planned.listeners;
        if (planned.hash.data) earlier->hash = planned.hash;
    }
    sk_buffer_deinit(&planned.topics);
}

// A name that only the ACL file has. Without a password file, Mosquitto believes whatever name a client gives.
static void remark_unproven(sk_takeover *job, const sk_mosquitto_listener *listener, const sk_mosquitto_user *user)
{
    if (listener->access.plugin || (!has_logins(listener) && listener->access.anonymous))
        sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, "this user has no password");
    else if (!account_named(job, user->name))
        sk_remark(&job->remarks, SK_REMARK_NOT_NEEDED, user->place, user->name,
                  "without a password it could not log in");
}

static void plan_listener(sk_takeover *job, size_t index)
{
    const sk_mosquitto_listener *listener = job->taken[index];
    const sk_mosquitto_users *users = &job->known[index];
    bool again = false;
    for (size_t i = 0; i < index; i++)
        again |= has_same_files(&listener->access, &job->taken[i]->access) && !job->taken[i]->identity &&
                 listener->access.anonymous == job->taken[i]->access.anonymous;
    if (*listener->guest) {
        sk_takeover_account *guest = sk_ring_push(&job->accounts);
        *guest = (sk_takeover_account){.place = listener->place, .name = sk_slice_text(listener->guest)};
        sk_mosquitto_rules(users, listener->identity ? NULL : &users->anonymous, &guest->topics);
    }
    if (users->patterns_have_name && *listener->guest && !has_logins(listener))
        sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, listener->place, sk_slice_text("patterns with %u"),
                  "there is no password_file, and Skein believes no name without a password");
    for (size_t i = 0; i < users->list.count; i++) {
        const sk_mosquitto_user *user = sk_ring_at(&users->list, i);
        if (sk_text_begins(user->name, sk_slice_text("mqtt-guest-")))
            sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, "such names are for guests");
        else if (user->hash.data || listener->identity) plan_user(job, index, user);
        else if (!again) remark_unproven(job, listener, user);
    }
}

static bool covers_topics(const sk_takeover_account *user, const sk_bridge *bridge)
{
    sk_mqtt_rights rights = {
        .rules = sk_buffer_slice(&user->topics), .name = user->name, .client_id = bridge->logins[SK_BRIDGE_LOCAL].id};
    sk_buffer text = {0};
    bool covers = true;
    for (size_t i = 0; i < bridge->topics.count && covers; i++) {
        const sk_bridge_topic *topic = sk_ring_at(&bridge->topics, i);
        sk_slice filter = sk_bridge_filter(topic, SK_BRIDGE_LOCAL, &text);
        covers = (!topic->from[SK_BRIDGE_LOCAL] || sk_mqtt_rights_allow(&rights, SK_TOPIC_READ, filter)) &&
                 (!topic->from[SK_BRIDGE_REMOTE] || sk_mqtt_rights_allow(&rights, SK_TOPIC_WRITE, filter));
    }
    sk_buffer_deinit(&text);
    return covers;
}

static void allow_state(sk_takeover_account *user, const sk_bridge *bridge)
{
    sk_slice id = bridge->logins[SK_BRIDGE_REMOTE].id;
    sk_buffer_append_text(&user->topics, " topic-write=");
    if (bridge->state_topic.size > 0) id = bridge->state_topic;
    else sk_buffer_append_text(&user->topics, "$SYS/broker/connection/");
    for (size_t i = 0; i < id.size; i++) {
        if (id.data[i] == ' ' || id.data[i] == '%') sk_buffer_append_byte(&user->topics, '%');
        sk_buffer_append_byte(&user->topics, id.data[i] == ' ' ? '_' : id.data[i]);
    }
    if (bridge->state_topic.size == 0) sk_buffer_append_text(&user->topics, "/state");
}

// Within Mosquitto a bridge needs neither a login nor rights. `skein bridge` is a client like any other.
static void plan_bridge(sk_takeover *job, const sk_bridge *bridge)
{
    const sk_bridge_login *login = &bridge->logins[SK_BRIDGE_LOCAL];
    sk_takeover_account *user = account_named(job, login->user);
    sk_slice what = sk_slice_text("local_username");
    if (login->user.size == 0) return;
    if (!user || user->hash.size == 0 || login->password.size == 0) {
        sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, bridge->place, what,
                  "the bridge must log in here, so it needs a local_password and a user with that password");
        return;
    }
    if (!covers_topics(user, bridge))
        sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, bridge->place, what,
                  "its rights do not cover all the bridge's topics, which Mosquitto did not ask for");
    if (!bridge->silent && !sk_text_begins(sk_buffer_slice(&user->topics), sk_slice_text(" alltopics")))
        allow_state(user, bridge);
}

// Listeners that have users must name them, unless all have the same.
static bool listeners_differ(const sk_takeover *job)
{
    uint8_t all = 0;
    for (size_t i = 0; i < job->taken_count; i++) all |= (uint8_t)(has_logins(job->taken[i]) << i);
    for (size_t i = 0; i < job->accounts.count; i++) {
        const sk_takeover_account *one = sk_ring_at(&job->accounts, i);
        if (one->listeners == 0 || one->listeners == all) continue;
        for (size_t k = 0; k < job->taken_count; k++) { // one without a password cannot log in where that is needed
            if ((all & ~one->listeners) >> k & 1 && (one->hash.data || job->taken[k]->identity)) return true;
        }
    }
    return false;
}

void sk_takeover_list_users(sk_takeover *job)
{
    bool differ = listeners_differ(job);
    for (size_t i = 0; i < job->taken_count; i++) {
        sk_mosquitto_listener *listener = job->taken[i];
        if (has_logins(listener) && !differ) continue;
        size_t count = 0;
        bool fits = true;
        for (size_t k = 0; k < job->accounts.count; k++) {
            const sk_takeover_account *one = sk_ring_at(&job->accounts, k);
            if (one->refused || !(one->listeners >> i & 1)) continue;
            sk_buffer_append_text(&listener->users, sk_slice_equal_nocase(one->name, "none") ? " users=\\" : " users=");
            sk_takeover_append_literal(&listener->users, one->name);
            fits &= sk_mosquitto_fits_setting(one->name);
            count++;
        }
        if (count == 0) sk_buffer_append_text(&listener->users, " users=none");
        if (!fits || listener->users.size - count * strlen("users=") > USERS_OPTION_MAX)
            sk_mosquitto_leave_out(listener,
                                   "its users differ from another's, and their names do not fit into users=. Add it "
                                   "yourself, with patterns like users=meter-*",
                                   &job->remarks);
    }
}

void sk_takeover_plan_users(sk_takeover *job)
{
    for (size_t i = 0; i < job->config.listeners.count && !job->remarks.fatal; i++) {
        sk_mosquitto_listener *listener = sk_ring_at(&job->config.listeners, i);
        // Users that are the whole broker's are imported even if no listener is.
        bool is_last_chance =
            job->taken_count == 0 && i + 1 == job->config.listeners.count && !job->config.per_listener;
        if (listener->left_out && !is_last_chance) continue;
        job->taken[job->taken_count] = listener;
        read_files(job, job->taken_count);
        plan_listener(job, job->taken_count++);
    }
}

void sk_takeover_plan_bridge_users(sk_takeover *job)
{
    for (size_t i = 0; i < job->config.bridges.count; i++) {
        const sk_bridge *bridge = sk_ring_at(&job->config.bridges, i);
        if (!bridge->left_out) plan_bridge(job, bridge);
    }
}

bool sk_takeover_may_have_published(const sk_takeover *job, const sk_mosquitto_item *item)
{
    size_t index = 0;
    while (job->config.per_listener && index < job->taken_count && job->taken[index]->port != item->port) index++;
    if (index == job->taken_count || item->client_id.size == 0) return true;
    const sk_mosquitto_users *users = &job->known[index];
    if (!users->has_acl || job->taken[index]->access.plugin) return true;
    const sk_mosquitto_user *user = item->user.size == 0 ? &users->anonymous : NULL;
    for (size_t i = 0; !user && i < users->list.count; i++) {
        const sk_mosquitto_user *one = sk_ring_at(&users->list, i);
        if (sk_slice_equal(one->name, item->user)) user = one;
    }
    sk_buffer rules = {0};
    sk_mosquitto_rules(users, user, &rules);
    sk_mqtt_rights rights = {.rules = sk_buffer_slice(&rules), .name = item->user, .client_id = item->client_id};
    bool allowed = sk_mqtt_rights_allow(&rights, SK_TOPIC_WRITE, item->name);
    sk_buffer_deinit(&rules);
    return allowed;
}

// ---- Checking: each user is tried on a copy of the cluster's table, with the code that a node runs ----

typedef struct setuser_request {
    sk_buffer text;
    sk_slice *argv;
    size_t argc;
} setuser_request;

static setuser_request request_for(const sk_takeover_account *user)
{
    setuser_request out = {.argc = 3};
    sk_buffer_append_slice(&out.text, user->login);
    sk_buffer_append_slice(&out.text, sk_buffer_slice(&user->topics));
    out.argv = sk_alloc((out.text.size / 2 + 5) * sizeof *out.argv);
    out.argv[0] = sk_slice_text("ACL");
    out.argv[1] = sk_slice_text("SETUSER");
    out.argv[2] = user->name;
    for (sk_slice rest = sk_buffer_slice(&out.text); sk_text_next_word(&rest, &out.argv[out.argc]);) out.argc++;
    return out;
}

static void forget_request(setuser_request *request)
{
    sk_buffer_deinit(&request->text);
    sk_free(request->argv);
}

// An import must not take over an administrator.
static bool runs_commands(const sk_user *user)
{
    return user &&
           (user->selector_count > 1 || !sk_slice_equal_nocase(sk_buffer_slice(&user->selectors->commands), "-@all"));
}

// NULL, or why it is not taken. `good` holds the table as it was, and afterwards as it is.
static const char *try_user(sk_user_edit *edit, const sk_takeover_account *user, sk_buffer *good)
{
    if (runs_commands(sk_user_by_name(edit->table, user->name)))
        return "Skein has a user of this name, who stays as it is";
    setuser_request request = request_for(user);
    const char *why = sk_rules_apply(edit, user->name, request.argc - 3, request.argv + 3) ? NULL : edit->problem;
    forget_request(&request);
    sk_buffer next = {0};
    if (!why) sk_user_table_write(edit->table, &next);
    if (next.size > SK_USER_TABLE_SIZE_MAX) why = "all users together have at most 256 KiB of rules";
    if (why) (void)sk_user_table_read(edit->table, sk_buffer_slice(good));
    sk_buffer_deinit(why ? &next : good);
    if (!why) *good = next;
    return why;
}

static void refuse(sk_takeover *job, sk_takeover_account *user, const char *why)
{
    user->refused = true;
    sk_remark(&job->remarks, SK_REMARK_NOT_TAKEN, user->place, user->name, why);
}

static void note(sk_takeover *job, const sk_takeover_account *user, const char *what)
{
    sk_remark(&job->remarks, SK_REMARK_NOTE, user->place, user->name, what);
}

// False: the user stays removed.
static bool plan_login(sk_takeover *job, const sk_user_table *site, sk_takeover_account *user)
{
    sk_arena arena = {0};
    sk_word_list name = {.arena = &arena}, declared = {.arena = &arena}, rules = {.arena = &arena};
    sk_words_add_slice(&name, user->name);
    // Mosquitto's files cannot switch a user off, so they do not switch one on either.
    const sk_user *present = sk_user_by_name(site, user->name);
    bool stays_off = present && !present->on && !job->revives;
    sk_words_add_each(&declared, stays_off ? "reset off" : "reset on");
    if (user->hash.size > 0) sk_words_add_joined(&declared, "#", user->hash);
    sk_declared_login login = sk_declared_amend(site, name.list[0], &declared, job->revives, &rules);
    sk_buffer text = {0};
    for (size_t i = 0; i < rules.count; i++) sk_buffer_printf(&text, "%s%s", i ? " " : "", rules.list[i]);
    user->login = sk_takeover_keep(job, text);
    // With a password that has not ended, it may be another user of that name.
    bool is_removed =
        !job->revives && sk_ended_was_removed(site, name.list[0]) && (login.has_ended || !user->hash.size);
    sk_arena_deinit(&arena);
    if (runs_commands(present)) return true; // it is refused
    if (is_removed) note(job, user, "it was removed, and stays out (" SK_REVIVE_LOGINS " adds it again)");
    else if (login.has_ended)
        note(job, user, "this password has ended, and stays ended (" SK_REVIVE_LOGINS " sets it again)");
    if (stays_off) note(job, user, "it is switched off, and stays off (" SK_REVIVE_LOGINS " switches it on)");
    if (login.replaces_password) note(job, user, "its password here is replaced by this one");
    return !is_removed;
}

void sk_takeover_check_users(sk_takeover *job)
{
    sk_user_table site, table;
    sk_user_table_init(&site);
    sk_user_table_init(&table);
    if (!job->offline && job->accounts.count > 0) sk_declared_read_users(&job->skein, &site);
    sk_buffer good = {0};
    sk_user_table_write(&site, &good);
    (void)sk_user_table_read(&table, sk_buffer_slice(&good));
    sk_user_edit edit = sk_declared_edit(&table);
    for (size_t i = 0; i < job->accounts.count && !job->skein.code; i++) {
        sk_takeover_account *user = sk_ring_at(&job->accounts, i);
        user->refused = !plan_login(job, &site, user);
        const char *why = user->refused ? NULL : try_user(&edit, user, &good);
        if (why) refuse(job, user, why);
    }
    sk_buffer_deinit(&good);
    sk_user_table_deinit(&table);
    sk_user_table_deinit(&site);
}

// ---- Writing ----

// NULL, or why it is not taken.
static const char *write_user(sk_takeover *job, const sk_takeover_account *user)
{
    setuser_request request = request_for(user);
    const char *why;
    int attempts = 0;
    do {
        sk_server_request(&job->skein, request.argc, request.argv);
        why = sk_server_reply(&job->skein)->type == SK_RESP_FAILURE ? job->skein.problem : NULL;
    } while (sk_server_retry(&job->skein, &attempts));
    forget_request(&request);
    return why;
}

void sk_takeover_write_users(sk_takeover *job)
{
    for (size_t i = 0; i < job->accounts.count; i++) {
        sk_takeover_account *user = sk_ring_at(&job->accounts, i);
        if (user->refused) continue;
        const char *why = job->dry ? NULL : write_user(job, user);
        if (job->skein.code) return;
        if (why) refuse(job, user, why);
        else job->users++;
    }
}
