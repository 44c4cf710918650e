#include "daemon/place.h"

#include <stdio.h>

#include "base/level.h"
#include "base/words.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/connectors.h"
#include "server/command/command.h"

enum { KEY_SIZE = 24 };

static const sk_ns repeat_pause = 2 * SK_S;

static sk_slice key_of(sk_node_id id, char room[KEY_SIZE])
{
    (void)snprintf(room, KEY_SIZE, "place/%u", id);
    return sk_slice_text(room);
}

// The entry that gives this directory its seat comes after all that an earlier one has recorded.
static bool has_caught_up(const sk_node *node)
{
    const sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    if (!system->status.leader || sk_space_is_loading(system)) return false;
    if (sk_space_leads(system)) return system->applied_epoch == system->status.epoch;
    const sk_seat *seat = sk_catalogue_seat(sk_catalogue_machine_get(system->machine, NULL), node->env.identity.node);
    return seat && seat->mark == node->env.identity.mark;
}

static void write_record(const sk_settings *settings, const sk_node *node, sk_buffer *out)
{
    static const char *const names[] = {"advertise",      "labels",         "node-type",  "location",
                                        "mqtt-port",      "mqtt-listeners", "http-hosts", "two-node-tie-break",
                                        "leader-priority"};
    sk_node_id self = node->env.identity.node;
    sk_buffer_printf(out, "%u role %s\n%u members", self, sk_member_role_name(node->members.self->role), self);
    for (uint32_t i = 0; i < node->members.count; i++) sk_buffer_printf(out, " %u", node->members.list[i].id);
    sk_buffer_append_byte(out, '\n');
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char value[SK_SETTING_VALUE_MAX];
        sk_settings_get(settings, sk_settings_find(names[i]), value);
        if (sk_settings_is_given(settings, names[i]) && !strchr(value, '\n'))
            sk_buffer_printf(out, "%u %s %s\n", self, names[i], value);
    }
}

bool sk_place_record(sk_place_state *place, const sk_settings *settings, sk_node *node)
{
    bool is_same = place->members_version == node->members.table.roles_version;
    if (is_same && (place->is_recorded || node->env.now < place->again_at)) return false;
    if (node->env.level < SK_LEVEL_5 || !has_caught_up(node) || sk_cluster_members_frozen(&node->cluster)) return false;
    sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    char room[KEY_SIZE];
    sk_buffer wanted = {0};
    write_record(settings, node, &wanted);
    sk_slice found, argv[] = {sk_slice_text("SET"), key_of(node->env.identity.node, room), sk_buffer_slice(&wanted)};
    bool is_there = sk_catalogue_machine_find(system->machine, argv[1], &found) && sk_slice_equal(found, argv[2]);
    // It looks twice, since a proposal from before the last change may still be on its way.
    *place = (sk_place_state){is_there && is_same && place->again_at, node->members.table.roles_version,
                              node->env.now + repeat_pause};
    if (!is_there) sk_engine_submit(sk_engine_of(system), NULL, 0, 2, false, 3, argv);
    sk_buffer_deinit(&wanted);
    return !is_there;
}

bool sk_place_has_address(const sk_settings *settings, const sk_node *node)
{
    char room[KEY_SIZE], wanted[KEY_SIZE + SK_ADDRESS_SIZE_MAX];
    sk_node_id self = node->env.identity.node;
    sk_slice record;
    if (node->env.level < SK_LEVEL_5 || !has_caught_up(node) ||
        !sk_catalogue_machine_find(node->spaces.list[SK_SPACE_SYSTEM]->machine, key_of(self, room), &record))
        return false;
    (void)snprintf(wanted, sizeof wanted, "%u advertise %s", self, settings->advertise);
    for (sk_slice line; sk_text_next(&record, '\n', &line);) {
        if (sk_slice_equal(line, sk_slice_text(wanted))) return true;
    }
    return false;
}

bool sk_place_take_connectors(sk_node *node, sk_node_id before)
{
    if (node->env.level < SK_LEVEL_5 || node->env.identity.witness || !has_caught_up(node) ||
        !sk_member_table_is_removed(&node->members.table, before))
        return false;
    sk_space *system = node->spaces.list[SK_SPACE_SYSTEM];
    char from[KEY_SIZE], to[KEY_SIZE];
    (void)snprintf(from, sizeof from, "%u", before);
    (void)snprintf(to, sizeof to, "%u", node->env.identity.node);
    sk_slice all[SK_CONNECTORS_MAX];
    for (size_t i = 0, count = sk_connectors_get(sk_catalogue_machine_keyspace(system->machine), all); i < count; i++) {
        if (!sk_slice_equal(sk_connectors_field(all[i], "node"), sk_slice_text(from))) continue;
        sk_slice argv[] = {sk_slice_text("CONNECTOR"), sk_slice_text("MOVE"), sk_connectors_field(all[i], "name"),
                           sk_slice_text(from), sk_slice_text(to)};
        sk_engine_submit(sk_engine_of(system), NULL, 0, 2, false, 5, argv);
        return true;
    }
    return false;
}

bool sk_place_list(const sk_node *node, sk_buffer *out)
{
    if (!has_caught_up(node)) return false;
    sk_buffer_printf(out, "self node %u\nself role %s\n", node->env.identity.node,
                     sk_member_role_name(node->members.self->role));
    for (sk_node_id id = 1; id <= SK_NODE_ID_MAX; id++) {
        char room[KEY_SIZE];
        sk_slice record;
        if (sk_catalogue_machine_find(node->spaces.list[SK_SPACE_SYSTEM]->machine, key_of(id, room), &record))
            sk_buffer_append_slice(out, record);
    }
    return true;
}
