// DEVICE (docs/manual/devices.md). These commands run on the registry's replicated state: site/registry/state/table.h.
#include "base/json_patch.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "redis/arguments.h"
#include "resp/pairs.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/output_commands.h"
#include "site/registry/state/query.h"
#include "site/registry/state/removed.h"
#include "site/registry/state/restored.h"
#include "site/registry/state/silence.h"
#include "site/registry/state/twin_patch.h"
#include "site/registry/state/visit.h"
#include "site/broker/state/apply.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/table.h"
#include "redis/maker.h"
#include "redis/table.h"

// They decide outcomes.
enum { COUNT_DEFAULT = 1000, OPTIONS_MAX = 1024, INVITATIONS_MAX = 1024, ADOPTIONS_MAX = 8 };

#define NO_DEVICE "ERR no such device"

// ---- Changing ----

static bool read_options(sk_command_call *call, size_t at, sk_device_draft *draft)
{
    size_t wrong;
    if (call->argc > OPTIONS_MAX) return sk_call_fail(call, "ERR too many options");
    if (call->context->level < SK_LEVEL_4 && sk_device_options_need_level_4(call->argv + at, call->argc - at))
        return sk_call_fail(call, "ERR 'certificate' takes yes or no below level 4");
    draft->is_below_level_5 = call->context->level < SK_LEVEL_5;
    const char *problem = sk_device_draft_edit(draft, call->argv + at, call->argc - at, &wrong);
    if (problem) sk_reply_errorf(&call->reply, "ERR '%.*s' %s", SK_QUOTED(call->argv[at + wrong]), problem);
    sk_device_draft_put(draft, SK_DEVICE_KEPT, sk_slice_text("yes"));
    return !problem;
}

// A login can be changed or revoked even in a full registry.
static bool describes_more(const sk_device *old, const sk_device_draft *draft)
{
    for (enum sk_device_field field = 0; field < SK_DEVICE_SHA256; field++) {
        if (draft->fields[field].size > old->fields[field].size) return true;
    }
    return false;
}

// A removed gateway's successor has a new login. The devices behind it stay unheard until it uses that.
static bool succeeds_gateway(const sk_keyspace *keyspace, sk_slice id, const sk_device_draft *draft)
{
    sk_slice labels[SK_DEVICE_LABEL_COUNT];
    return (draft->fields[SK_DEVICE_SHA256].size || draft->fields[SK_DEVICE_CERTIFICATE].size) &&
           sk_removed_device_find(sk_series_table(keyspace), id, labels) && sk_gateway_is_via(keyspace, id);
}

static void edit(sk_command_call *call, bool adds)
{
    sk_slice id = call->argv[2];
    sk_device old;
    if (!sk_device_call_is_home(call)) return;
    if (adds && !sk_device_is_word(id)) {
        sk_reply_error(&call->reply, "ERR a device's id has up to 128 letters, digits and _-.:@");
        return;
    }
    if (sk_device_get(call->keyspace, id, &old) == adds) {
        sk_reply_error(&call->reply,
                       adds ? "EXISTS there is a device with this id: change it with DEVICE SET" : NO_DEVICE);
        return;
    }
    sk_device_draft draft;
    sk_device_draft_init(&draft, &old);
    if (read_options(call, 3, &draft) &&
        (!(adds || describes_more(&old, &draft)) || !sk_devices_are_full(call->keyspace) ||
         sk_call_fail(call, SK_ERR_DEVICES_FULL))) {
        sk_mqtt_change change;
        sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
        bool had_credential = sk_device_has_credential(&old);
        bool is_missed = call->context->level >= SK_LEVEL_6 && succeeds_gateway(call->keyspace, id, &draft);
        bool was_awaited = sk_device_is_told_sleeper(call->keyspace, id, change.totals.level);
        sk_device_save(&change, id, &draft);
        if (was_awaited && !sk_device_is_told_sleeper(call->keyspace, id, change.totals.level)) {
            sk_device_silence_end(&change, id);
            sk_availability_follow(&change, id);
        }
        if (is_missed) sk_presence_set(&change, id, SK_PRESENCE_LOST, 0);
        if (!had_credential) sk_adoption_review(&change, id);
        sk_mqtt_finish(&change);
        sk_reply_simple(&call->reply, "OK");
    }
    sk_device_draft_deinit(&draft);
}

// DEVICE ADD id [option value ...]
void sk_run_device_add(sk_command_call *call)
{
    edit(call, true);
}

// DEVICE SET id option value [option value ...]
void sk_run_device_set(sk_command_call *call)
{
    edit(call, false);
}

// DEVICE DEL id
void sk_run_device_del(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    if (call->context->level >= SK_LEVEL_5) sk_device_keep(call->keyspace, call->argv[2]);
    sk_reply_integer(&call->reply, sk_device_remove(&change, call->argv[2]));
    sk_mqtt_finish(&change);
}

static void patch(sk_command_call *call, enum sk_twin_side side)
{
    sk_slice id = call->argv[2];
    int64_t expected = -1;
    if (!sk_device_call_is_home(call)) return;
    enum sk_order_giver giver = side == SK_TWIN_DESIRED ? sk_desire_giver(call) : SK_GIVER_PERSON;
    size_t argc = call->argc - (giver != SK_GIVER_PERSON);
    if (argc > 4 && !(((argc == 6 && sk_call_is(call, 4, "ifversion")) || sk_call_fail(call, SK_ERR_SYNTAX)) &&
                      sk_call_integer_in(call, 5, 0, INT64_MAX, &expected)))
        return;
    int64_t version = (int64_t)sk_twin_of(call->keyspace, id).version[side];
    if (expected >= 0 && expected != version && sk_device_get(call->keyspace, id, &(sk_device){0})) {
        sk_reply_errorf(&call->reply, "CONFLICT the version is %lld", (long long)version);
        return;
    }
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
    const char *error = side == SK_TWIN_DESIRED ? sk_desire_give(&change, id, call->argv[3], sk_giving_by(giver))
                                                : sk_twin_patch(&change, id, side, call->argv[3]);
    if (error) { // it holds nothing, and ending it would write
        sk_reply_error(&call->reply, error);
        return;
    }
    sk_reply_integer(&call->reply, (int64_t)sk_twin_of(call->keyspace, id).version[side]);
    sk_mqtt_finish(&change);
}

// DEVICE DESIRE id patch ([IFVERSION n | FOR time] [AUTOMATIC | ANEW] | TWIN)
void sk_run_device_desire(sk_command_call *call)
{
    if (!sk_desire_run_level_6(call)) patch(call, SK_TWIN_DESIRED);
}

// DEVICE REPORT id patch [IFVERSION n]
void sk_run_device_report(sk_command_call *call)
{
    patch(call, SK_TWIN_REPORTED);
}

// ---- Reading ----

enum detail { DESCRIPTION, WITH_DISTANCE, WITH_TWIN, WITH_HASH };

static size_t item_count(sk_slice list)
{
    size_t count = 0;
    for (size_t i = 0; i < list.size; i++) count += list.data[i] == '\n';
    return count;
}

static void reply_lists(sk_reply *reply, const sk_device *device)
{
    sk_slice lists[2] = {device->fields[SK_DEVICE_CAPABILITIES], device->fields[SK_DEVICE_ANNOUNCED]}, item, name;
    sk_reply_text(reply, "capabilities");
    size_t begin = reply->out->size, count = 0;
    for (; lists[0].size || lists[1].size; count++) { // their union
        sk_slice rest[2] = {lists[0], lists[1]}, next[2] = {0};
        for (int i = 0; i < 2; i++) sk_text_next(&rest[i], '\n', &next[i]);
        int order = !lists[0].size ? 1 : !lists[1].size ? -1 : sk_slice_compare(next[0], next[1]);
        sk_reply_bulk(reply, next[order > 0]);
        if (order <= 0) lists[0] = rest[0];
        if (order >= 0) lists[1] = rest[1];
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
    sk_reply_text(reply, "labels");
    sk_reply_map(reply, item_count(device->fields[SK_DEVICE_LABELS]));
    for (sk_slice list = device->fields[SK_DEVICE_LABELS]; list.size && sk_text_next(&list, '\n', &item);) {
        sk_text_next(&item, '=', &name);
        sk_reply_bulk(reply, name);
        sk_reply_bulk(reply, item);
    }
}

static void reply_device(sk_command_call *call, sk_device_hit hit, enum detail detail)
{
    enum { PAIRS = 1 + SK_DEVICE_EVERY + 13 };
    static const size_t more[] = {[WITH_DISTANCE] = 1, [WITH_TWIN] = 3, [WITH_HASH] = 4};
    sk_reply *reply = &call->reply;
    sk_device device;
    sk_device_get(call->keyspace, hit.id, &device);
    const sk_slice *fields = device.fields;
    sk_presence presence = sk_presence_of(call->keyspace, hit.id);
    sk_buffer delta = {0}, room = {0};
    sk_twin twin = sk_twin_shown(call->keyspace, call->context->level, hit.id, &room);
    sk_json_lacking(&delta, twin.state[SK_TWIN_DESIRED], twin.state[SK_TWIN_REPORTED],
                    call->context->level >= SK_LEVEL_4);
    bool is_pinned = sk_device_is_pinned(&device);
    uint64_t expires_ms = sk_device_expires_ms(&device);
    sk_reply_map(reply, PAIRS + more[detail] + is_pinned + (expires_ms != 0) + (fields[SK_DEVICE_RENEWAL].size != 0));
    sk_pair_bytes(reply, "id", hit.id);
    for (enum sk_device_field field = 0; field < SK_DEVICE_EVERY; field++)
        sk_pair_bytes(reply, sk_device_field_name(field), fields[field]);
    sk_pair_integer(reply, "every", sk_device_every_s(&device));
    reply_lists(reply, &device);
    sk_pair_integer(reply, "secret", fields[SK_DEVICE_SHA256].size > 0);
    sk_pair_integer(reply, "certificate", fields[SK_DEVICE_CERTIFICATE].size && !sk_device_is_revoked(&device));
    if (is_pinned) sk_pair_bytes(reply, "fingerprint", fields[SK_DEVICE_CERTIFICATE]);
    if (expires_ms) sk_pair_integer(reply, SK_DEVICE_OPTION_EXPIRES, expires_ms);
    if (fields[SK_DEVICE_RENEWAL].size) sk_pair_bytes(reply, SK_DEVICE_OPTION_RENEWAL, fields[SK_DEVICE_RENEWAL]);
    sk_pair_integer(reply, "disabled", fields[SK_DEVICE_DISABLED].size > 0);
    sk_pair_bytes(reply, "adopted", fields[SK_DEVICE_ADOPTED]);
    sk_pair_bytes(reply, "presence", sk_slice_text(sk_presence_name(presence.state)));
    sk_pair_integer(reply, "since", presence.since_ms);
    sk_pair_integer(reply, "seen", sk_device_seen_ms(call, hit.id));
    sk_pair_integer(reply, "desired-version", twin.version[SK_TWIN_DESIRED]);
    sk_pair_integer(reply, "reported-version", twin.version[SK_TWIN_REPORTED]);
    sk_pair_integer(reply, "synced", delta.size == 2);
    if (detail == WITH_DISTANCE) sk_pair_integer(reply, "distance", (uint64_t)(hit.distance_m + 0.5));
    if (detail >= WITH_TWIN) {
        sk_pair_bytes(reply, "desired", twin.state[SK_TWIN_DESIRED]);
        sk_pair_bytes(reply, "reported", twin.state[SK_TWIN_REPORTED]);
        sk_pair_bytes(reply, "delta", sk_buffer_slice(&delta));
    }
    if (detail == WITH_HASH) sk_pair_bytes(reply, "sha256", fields[SK_DEVICE_SHA256]);
    size_t units = 4 + (twin.state[0].size + twin.state[1].size) / 128;
    call->steps += units * SK_WORK_STEPS;
    sk_keyspace_pace(call->keyspace, units);
    sk_buffer_deinit(&delta);
    sk_buffer_deinit(&room);
}

// DEVICE GET id
void sk_run_device_get(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    if (sk_device_get(call->keyspace, call->argv[2], &(sk_device){0}))
        reply_device(call, (sk_device_hit){.id = call->argv[2]}, WITH_TWIN);
    else sk_reply_null(&call->reply);
}

// A node that dies cannot say that its connections have ended, and what a living one says may get lost.
static sk_slice end_of(const sk_keyspace *keyspace, const sk_visit *visit, bool is_latest)
{
    if (visit->ended_ms) return visit->why;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(ATTACHMENT, visit->attachment), &(sk_value){0}))
        return sk_slice_text("its node stopped, or was cut off");
    return sk_slice_text(is_latest ? "" : "not known");
}

// DEVICE CONNECTIONS id
void sk_run_device_connections(sk_command_call *call)
{
    const sk_mqtt_local *local = call->keyspace->querying ? call->keyspace->part_local : NULL;
    sk_reply *reply = &call->reply;
    if (!sk_device_call_is_home(call)) return;
    if (!sk_device_get(call->keyspace, call->argv[2], &(sk_device){0})) {
        sk_reply_null(reply);
        return;
    }
    sk_value row = {0};
    sk_visit visit;
    if (local && local->visits) sk_tree_get(local->visits, call->argv[2], &row);
    sk_reply_array(reply, (size_t)row.meta);
    sk_reader reader = sk_reader_make(row.bytes);
    for (size_t i = 0; sk_visit_next(&reader, &visit); i++) {
        sk_slice why = end_of(call->keyspace, &visit, !i);
        sk_reply_map(reply, 6);
        sk_pair_integer(reply, "node", visit.node);
        sk_pair_bytes(reply, "address", visit.address);
        sk_pair_integer(reply, "began", (uint64_t)sk_call_wall_of(call, visit.began_ms));
        sk_pair_integer(reply, "ended", visit.ended_ms ? (uint64_t)sk_call_wall_of(call, visit.ended_ms) : 0);
        sk_pair_integer(reply, "open", !visit.ended_ms && !why.size);
        sk_pair_bytes(reply, "why", why);
    }
}

static void find(sk_command_call *call, bool exports)
{
    sk_device_query asked = {0};
    sk_buffer found = {0};
    bool valid = sk_device_call_is_home(call);
    for (size_t at = 2; valid && at < call->argc;) valid = sk_device_query_take(call, &at, &asked);
    if (valid && sk_device_query_run(call, &asked, COUNT_DEFAULT, &found)) {
        const sk_device_hit *hits = (const sk_device_hit *)(const void *)found.data;
        size_t count = found.size / sizeof *hits;
        sk_reply_array(&call->reply, count);
        for (size_t i = 0; i < count && !call->reply.over; i++) {
            if (exports) reply_device(call, hits[i], WITH_HASH);
            else if (asked.full) reply_device(call, hits[i], asked.search.near ? WITH_DISTANCE : DESCRIPTION);
            else sk_reply_bulk(&call->reply, hits[i].id);
        }
    }
    sk_device_query_deinit(&asked);
    sk_buffer_deinit(&found);
}

// DEVICE FIND [condition value ...] [NEAR longitude latitude metres] [AFTER id] [COUNT n] [FULL]
void sk_run_device_find(sk_command_call *call)
{
    find(call, false);
}

// DEVICE EXPORT, with the same arguments
void sk_run_device_export(sk_command_call *call)
{
    find(call, true);
}

void sk_run_device_stats(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    sk_reply_map(&call->reply, 1 + SK_PRESENCE_STATES);
    sk_pair_integer(&call->reply, "devices", sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(RECORD)));
    for (enum sk_presence_state state = 0; state < SK_PRESENCE_STATES; state++)
        sk_pair_integer(&call->reply, sk_presence_name(state),
                        sk_device_row_count(call->keyspace, SK_DEVICE_GROUP(INDEX, sk_presence_term(state))));
}

// ---- Invitations and adoption ----

static void drop_ended_invitations(sk_keyspace *keyspace)
{
    sk_value row;
    for (sk_slice hash = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(INVITATION, hash), &hash, &row);) {
        keyspace->machine.work++;
        if (row.meta > keyspace->clock_ms) continue;
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(INVITATION, hash));
        return; // one makes room for the next
    }
}

static size_t reply_invitations(const sk_command_call *call, sk_reply *reply)
{
    size_t count = 0;
    sk_invitation one;
    for (sk_slice hash = {0}; sk_device_row_after(call->keyspace, SK_DEVICE_KEY(INVITATION, hash), &hash, NULL);) {
        if (!sk_invitation_get(call->keyspace, hash, &one)) continue;
        count++;
        if (!reply) continue;
        sk_reply_map(reply, 3);
        sk_pair_bytes(reply, "sha256", hash);
        sk_pair_integer(reply, "left", one.left);
        sk_pair_integer(reply, "ends", (uint64_t)sk_call_wall_of(call, one.ends_ms));
    }
    return count;
}

// DEVICE INVITE sha256 count seconds [option value ...]
void sk_run_device_invite(sk_command_call *call)
{
    int64_t count, seconds;
    uint8_t digest[32];
    if (!sk_device_call_is_home(call) || !sk_call_integer_in(call, 3, 0, INT32_MAX, &count) ||
        !sk_call_integer_in(call, 4, 0, UINT32_MAX, &seconds))
        return;
    sk_maker maker = {0};
    sk_slice name = call->context->level >= SK_LEVEL_6 ? sk_maker_take(call->argv[2], &maker) : call->argv[2];
    sk_invitation made = {.left = (uint64_t)count,
                          .ends_ms = call->keyspace->clock_ms + (uint64_t)seconds * 1000,
                          .maker = maker.id,
                          .generation = maker.generation};
    if (!sk_text_read_pasted_hex(name, digest, sizeof digest)) {
        sk_reply_error(&call->reply, "ERR an invitation is named by its token's SHA-256: 64 hexadecimal digits");
        return;
    }
    sk_keyspace *keyspace = call->keyspace;
    sk_device_draft draft = {0};
    sk_buffer hash = {0}, device = {0};
    sk_text_append_hex(&hash, digest, sizeof digest);
    bool adds = count && !sk_invitation_get(keyspace, sk_buffer_slice(&hash), &(sk_invitation){0});
    if (adds && sk_devices_are_full(keyspace)) {
        sk_reply_error(&call->reply, SK_ERR_DEVICES_FULL);
    } else if (adds && reply_invitations(call, NULL) >= INVITATIONS_MAX) {
        sk_reply_errorf(&call->reply, "ERR there are %d invitations already", INVITATIONS_MAX);
    } else if (read_options(call, 5, &draft)) {
        drop_ended_invitations(keyspace);
        sk_device_draft_write(&draft, &device);
        made.device = sk_buffer_slice(&device);
        sk_invitation_put(keyspace, sk_buffer_slice(&hash), &made);
        sk_reply_simple(&call->reply, "OK");
    }
    sk_device_draft_deinit(&draft);
    sk_buffer_deinit(&hash);
    sk_buffer_deinit(&device);
}

void sk_run_device_invitations(sk_command_call *call)
{
    if (!sk_device_call_is_home(call)) return;
    sk_reply_array(&call->reply, reply_invitations(call, NULL));
    call->steps += reply_invitations(call, &call->reply) * SK_WORK_STEPS;
}

// DEVICE ADOPT HOMEASSISTANT|HOMIE [PREFIX prefix] [READINGS | APPLIANCES | OFF]
void sk_run_device_adopt(sk_command_call *call)
{
    enum sk_convention convention = sk_call_is(call, 2, "homie") ? SK_CONVENTION_HOMIE : SK_CONVENTION_HOME_ASSISTANT;
    bool prefixed = sk_call_option(call, 3, "prefix", 1), off = sk_call_is(call, prefixed ? 5 : 3, "off");
    bool reads =
        call->context->level >= SK_LEVEL_5 && sk_call_is(call, prefixed ? 5 : 3, "readings"); // only asks for the level
    bool joins = call->context->level >= SK_LEVEL_6 && sk_call_is(call, prefixed ? 5 : 3, "appliances");
    sk_slice prefix = prefixed ? call->argv[4] : sk_slice_text(sk_convention_name(convention));
    if (!sk_device_call_is_home(call)) return;
    if (!sk_call_is(call, 2, sk_convention_name(convention)) ||
        call->argc != (prefixed ? 5U : 3U) + (off || reads || joins)) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    } else if (prefix.size > SK_DEVICE_WORD_MAX || !sk_mqtt_topic_valid(prefix) || prefix.data[0] == '$' ||
               prefix.data[prefix.size - 1] == '/') {
        sk_reply_error(&call->reply,
                       "ERR a prefix is a topic of up to 128 bytes, without $ at its start or / at its end");
    } else if (!off && !sk_device_row_get(call->keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &(sk_value){0}) &&
               sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(ADOPTION)) >= ADOPTIONS_MAX) {
        sk_reply_errorf(&call->reply, "ERR %d prefixes are adopted already", ADOPTIONS_MAX);
    } else {
        sk_mqtt_change change;
        sk_mqtt_change_begin_in(&change, call->keyspace, call->context);
        sk_adoption_set(&change, prefix, off ? SK_CONVENTION_NONE : convention, joins);
        sk_mqtt_finish(&change);
        sk_reply_simple(&call->reply, "OK");
    }
}

// Prefixes and their conventions.
void sk_run_device_adoptions(sk_command_call *call)
{
    sk_value row;
    if (!sk_device_call_is_home(call)) return;
    sk_reply_map(&call->reply, (size_t)sk_device_row_count(call->keyspace, SK_DEVICE_ROWS(ADOPTION)));
    for (sk_slice prefix = {0}; sk_device_row_after(call->keyspace, SK_DEVICE_KEY(ADOPTION, prefix), &prefix, &row);) {
        sk_reply_bulk(&call->reply, prefix);
        sk_reply_text(&call->reply, sk_convention_name((enum sk_convention)(row.meta % SK_ADOPTION_READS)));
    }
}

void sk_run_device_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "DEVICE <subcommand> [<arg> ...]. Subcommands are:",
        "ADD <id> [<option> <value> ...]",
        "    Registers a device. Options: KIND, NAME, MANUFACTURER, MODEL, FIRMWARE, PLACE, LONGITUDE, LATITUDE,",
        "    CAPABILITIES a,b, LABEL name=value, EVERY seconds, VIA gateway, USER name, SHA256 of its secret,",
        "    CERTIFICATE yes|no|<fingerprint>|revoked, EXPIRES time, DISABLED yes|no.",
        "SET <id> <option> <value> [<option> <value> ...]",
        "    Changes it. An empty value clears an option.",
        "DEL <id>",
        "    Removes it, and disconnects it.",
        "REPLACE <old> <new>",
        "    Gives the hardware that has announced itself as <new> the id <old>, with its history and rules.",
        "WITHDRAWN",
        "    Returns the ids and names of devices that have series, and are no longer announced.",
        "UNDO <deletion> [SKIP <count>]",
        "    Brings removed devices back; see TRASH LIST.",
        "GET <id>",
        "    Returns its description, presence and twin.",
        "DESIRE|REPORT <id> <patch> [IFVERSION <n>]",
        "    Applies a JSON merge patch to its desired or reported state, and returns the version.",
        "CHECK <id> <patch>",
        "    Returns the reasons why its set-points cannot take the patch.",
        "ORDERS [<id>]",
        "    Returns what has become of desired set-points, and what waits since a restore.",
        "RELEASE [DISCARD]",
        "    Gives or discards what waits since a restore. Repeat it while it returns 1.",
        "ENTITY <id> <key> <option> <value> ... | ON | OFF | DEL",
        "    Declares a reading or switch, turns its storing on or off, or removes it.",
        "ENTITIES [<id> | [AFTER <id>] [COUNT <devices>]]",
        "    Returns those, each with its series or the reason why it has none.",
        "CONNECTIONS <id>",
        "    Returns its last connections, and why each ended.",
        "FIND [[NOT] <condition> <value> ...] [NEAR <longitude> <latitude> <metres>] [AFTER <id>] [COUNT <n>] [FULL]",
        "    Returns the ids of devices that meet all conditions, or with FULL their descriptions. Conditions: KIND,",
        "    CAPABILITY, LABEL, PLACE, VIA, PRESENCE; ID, NAME, MANUFACTURER, MODEL, FIRMWARE with a pattern;",
        "    SEEN seconds, EXPIRING days, SYNCED yes|no, REPORTED json.",
        "ROLLOUT <name> START <patch> [PARALLEL <n>] [TIMEOUT <seconds>] [FAILURES <n>[%]] <condition> <value> ...",
        "    Gives a desired state to the devices that it finds, so many at a time.",
        "    With TRIAL <seconds>, each must keep the state for that long before the next begins.",
        "ROLLOUT <name> PAUSE|RESUME|DEL",
        "    Holds it, lets it go on, or removes it.",
        "ROLLOUTS [<name>]",
        "    Lists them, or returns one with the devices that need a look.",
        "EXPORT [<as for FIND>]",
        "    Returns them with their twins and the hashes of their secrets.",
        "STATS",
        "    Counts devices by presence.",
        "INVITE <sha256> <count> <seconds> [<option> <value> ...]",
        "    Lets so many devices that know a token register themselves. A count of 0 ends that.",
        "ADOPT HOMEASSISTANT|HOMIE [PREFIX <topic>] [APPLIANCES | OFF]",
        "    Registers the devices that announce themselves.",
        "INVITATIONS, ADOPTIONS",
        "    List those two.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
