#include "node/cluster/spaces.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/client/share.h"
#include "node/members/seats.h"
#include "node/router/route.h"
#include "node/state.h"
#include "store/snapshot_format.h"

// ---- The list ----

// All from `at` on have another place: they take part in the next turn.
static void renumber(sk_node *node, size_t at)
{
    for (; at < node->space_count; at++) {
        node->spaces[at]->index = at;
        node->wake[at] = 0;
        node->watched[at] = false;
    }
}

void sk_spaces_add(sk_node *node, sk_space *space)
{
    SK_ASSERT(node->space_count < SK_SPACES_MAX);
    size_t at = node->space_count++;
    for (; at > 0 && node->spaces[at - 1]->id > space->id; at--) node->spaces[at] = node->spaces[at - 1];
    node->spaces[at] = space;
    renumber(node, at);
}

// A bound that decides outcomes is in the log of an ordered space. In a mergeable one every node decides for itself: by
// the catalogue.
static void take_limit(sk_space *space, const sk_space_record *record)
{
    if (space->protocol->mergeable) space->kind->set_memory_max(space->machine, record->memory_max);
}

// A mergeable space is closed while the catalogue says that it is being dropped, and no longer.
static void take_phase(sk_space *space, const sk_space_record *record)
{
    bool closed = space->protocol->mergeable && record->phase == SK_PHASE_DROPPING;
    space->closed_for = closed ? record->fence_version : 0;
}

static sk_space *add_recorded(sk_node *node, const sk_space_record *record)
{
    const sk_space_kind *kind = sk_space_kind_find(sk_slice_text(record->protocol));
    if (!kind) {
        sk_log(node->sink, SK_LOG_ERROR,
               "msg=\"space not opened: this version does not know its protocol\" space=%s protocol=%s", record->name,
               record->protocol);
        return NULL;
    }
    sk_space *space = sk_space_open(node, record->id, record->name, kind, record->options);
    sk_buffer_append_slice(&space->prefix, record->prefix);
    space->read_mode = record->reads ? record->reads : kind->reads;
    sk_space_set_durability(space, record->durability, record->durability_ms);
    space->number = record->number;
    take_limit(space, record);
    take_phase(space, record);
    sk_spaces_add(node, space);
    return space;
}

void sk_spaces_at_start(sk_node *node)
{
    sk_spaces_add(node, sk_space_open(node, SK_SPACE_SYSTEM, "system", &sk_space_kind_system, (sk_slice){0}));
    sk_spaces_add(node, sk_space_open(node, SK_SPACE_DEFAULT, "default", sk_space_kind_find(sk_slice_text("raft")),
                                      (sk_slice){0}));
    node->spaces[SK_SPACE_DEFAULT]->number = 1;
    const sk_catalogue *known = &node->roster.known;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->id < SK_SPACE_FIRST_ID || !sk_space_record_is_open(record)) continue;
        (void)add_recorded(node, record);
    }
    if (node->roster.damaged)
        sk_log(node->sink, SK_LOG_ERROR, "msg=\"the list of spaces is damaged: spaces found here refill from peers\"");
    sk_spaces_found_in_snapshots(node, false);
}

// ---- Opening ----

static void open_recorded(sk_node *node, const sk_space_record *record)
{
    sk_space *space = add_recorded(node, record);
    if (!space) return;
    // One of the nodes stands a little before the others; the one that leads the system space, so that what is led
    // together idles together.
    sk_space_open_replica(space, sk_space_leads(node->spaces[SK_SPACE_SYSTEM]));
    sk_space_start(space, node->roster.damaged);
    for (size_t i = 0; i < node->peer_count; i++) {
        if (!node->peers[i].linked) continue;
        sk_forward_peer_up(space, node->peers[i].id);
        sk_space_step(space, (sk_event){.kind = SK_EVENT_LINK,
                                        .link = {.peer = node->peers[i].id, .up = true, .mark = node->peers[i].mark}});
    }
    sk_seats_tell(space);
    sk_log(node->sink, SK_LOG_INFO, "msg=\"space opened\" space=%s protocol=%s number=%u", record->name,
           record->protocol, record->number);
}

// ---- Closing: what is with the disk comes back first ----

static void begin_closing(sk_space *space)
{
    sk_node *node = space->node;
    space->closing = true;
    sk_origin_leave(space);
    sk_reads_leave(space);
    sk_local_reads_leave(space);
    sk_share_leave(space);
    sk_transfers_abort(space);
    if (space->job.writer) sk_snapshot_writer_abort(space->job.writer);
    for (sk_list *at = node->clients.next; at != &node->clients; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        // a reply cut in the middle cannot be mended
        if (client->wait && client->wait->when == SK_WAIT_SLICES && client->space == space->id) sk_client_close(client);
    }
    sk_log(node->sink, SK_LOG_INFO, "msg=\"space dropped\" space=%s", space->name);
}

static bool quiet(const sk_space *space)
{
    return !space->job.writer && sk_transfers_quiet(space) && sk_list_empty(&space->fetches);
}

typedef struct unlinking {
    sk_disk_request request;
    sk_list link;
} unlinking;

static void on_unlinked(sk_disk_request *request)
{
    unlinking *one = SK_CONTAINER(request, unlinking, request);
    sk_list_remove(&one->link);
    sk_free(one);
}

// What a crash leaves lying the next start removes.
static void unlink_snapshot(sk_node *node, const sk_space *space)
{
    if (!space->snapshot.position) return;
    unlinking *one = sk_alloc_zeroed(sizeof *one);
    one->request = (sk_disk_request){.op = SK_DISK_UNLINK, .done = on_unlinked};
    sk_snapshot_name(one->request.name, "snap", space->id, space->snapshot.position, "snap");
    sk_list_push_back(&node->unlinking, &one->link);
    sk_disk_submit(node->disk, &one->request);
}

void sk_spaces_deinit(sk_node *node)
{
    while (!sk_list_empty(&node->unlinking)) {
        unlinking *one = SK_CONTAINER(node->unlinking.next, unlinking, link);
        sk_list_remove(&one->link);
        sk_free(one);
    }
}

static void remove_at(sk_node *node, size_t index)
{
    sk_space *space = node->spaces[index];
    node->space_count--;
    memmove(&node->spaces[index], &node->spaces[index + 1], (node->space_count - index) * sizeof *node->spaces);
    renumber(node, index);
    unlink_snapshot(node, space);
    sk_wal_forget(node->wal, space->id);
    sk_space_close(space);
    sk_spaces_look(node); // another may have waited for its place
}

// ---- Turn ----

static const sk_catalogue *applied_catalogue(sk_node *node, uint64_t *changes)
{
    return sk_catalogue_machine_get(node->spaces[SK_SPACE_SYSTEM]->machine, changes);
}

static void learn(sk_node *node)
{
    uint64_t changes;
    const sk_catalogue *catalogue = applied_catalogue(node, &changes);
    if (changes == node->catalogue_changes) return;
    node->catalogue_changes = changes;
    sk_spaces_look(node);
    if (!sk_roster_learn(&node->roster, catalogue)) return;
    for (size_t i = 0; i < node->space_count; i++) {
        sk_space *space = node->spaces[i];
        if (!space->closing) sk_seats_tell(space);
        const sk_space_record *record = sk_catalogue_by_id(&node->roster.known, space->id);
        if (!record) continue;
        space->read_mode = record->reads ? record->reads : space->kind->reads;
        space->number = record->number;
        if (space->id < SK_SPACE_FIRST_ID) continue;
        sk_space_set_durability(space, record->durability, record->durability_ms);
        take_limit(space, record);
        take_phase(space, record);
        if (space->kind->set_options) space->kind->set_options(space->machine, record->options);
        sk_space_rename(space, record->name);
        sk_buffer_clear(&space->prefix);
        sk_buffer_append_slice(&space->prefix, record->prefix);
    }
}

// A catalogue older than the data may not have come to the space yet: its id was not given by then, or it was still
// being created.
static bool is_dropped(const sk_catalogue *known, uint32_t id)
{
    const sk_space_record *record = sk_catalogue_by_id(known, id);
    return id >= SK_SPACE_FIRST_ID && id < known->next_id && (!record || record->phase == SK_PHASE_UNHEARD);
}

// Only what the file on disk says, so that the next start finds the same spaces.
static void open_and_close(sk_node *node)
{
    const sk_catalogue *known = &node->roster.known;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->id < SK_SPACE_FIRST_ID || !sk_space_record_is_open(record)) continue;
        if (sk_roster_passes_over(&node->roster, record->id)) continue;
        if (!sk_node_space(node, record->id) && node->space_count < SK_SPACES_MAX) open_recorded(node, record);
    }
    for (size_t i = 0; i < node->space_count; i++) {
        sk_space *space = node->spaces[i];
        if (is_dropped(known, space->id) && !space->closing) begin_closing(space);
    }
}

static void finish_closing(sk_node *node)
{
    for (size_t i = node->space_count; i-- > 0;) {
        if (node->spaces[i]->closing && quiet(node->spaces[i])) remove_at(node, i);
    }
}

void sk_spaces_look(sk_node *node)
{
    node->spaces_look = node->parked_look = node->driver_look = true;
}

// A cluster that never had a space has no catalogue to tell: then the word of whoever leads the system space is that
// there is none.
static void hear(sk_node *node)
{
    const sk_space *system = node->spaces[SK_SPACE_SYSTEM];
    const sk_status *status = &system->status;
    if (!status->leader || status->recovering || !status->committed || system->applied < status->committed) return;
    node->roster.heard = true;
    sk_spaces_look(node);
}

void sk_spaces_turn(sk_node *node)
{
    learn(node);
    if (sk_roster_lost(&node->roster)) hear(node);
    finish_closing(node); // before any begins: its clients' jobs end with the turn
    sk_roster_write(&node->roster, node->now);
    if (node->roster.durable != node->roster_opened) {
        node->roster_opened = node->roster.durable;
        sk_spaces_look(node);
    }
    if (node->spaces_look && sk_roster_current(&node->roster)) {
        node->spaces_look = false;
        open_and_close(node);
        node->parked_look = true;
    }
    sk_words_turn(node);
    sk_driver_turn(node);
    sk_parked_turn(node);
}

sk_ns sk_spaces_deadline(const sk_node *node)
{
    sk_ns at = sk_roster_deadline(&node->roster);
    sk_ns driver = sk_driver_deadline(node);
    sk_ns parked = sk_parked_deadline(node);
    sk_ns word = sk_words_deadline(node);
    if (driver < at) at = driver;
    if (word < at) at = word;
    return parked < at ? parked : at;
}
