#include "connectors/runner/keepers.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "base/alloc.h"
#include "base/labels.h"
#include "base/words.h"

static const sk_ns stop_patience = 5 * SK_S, failed_start_pause = 5 * SK_S;
static const sk_ns alert_after = 10 * SK_S; // a failure that passes by itself wakes nobody

#define COPY(out, text) \
    (void)snprintf(out, sizeof(out), "%.*s", (int)(text).size, (text).size ? (const char *)(text).data : "")

static sk_keeper_slot slot_for(const sk_known *known, sk_slice definition)
{
    sk_keeper_slot slot = {0};
    sk_buffer_append_slice(&slot.definition, definition);
    sk_connector connector;
    sk_connector_init(&connector);
    if (sk_connector_decode(&connector, definition)) {
        const char *labels = sk_connector_setting(&connector, "on"), *node = sk_connector_setting(&connector, "node");
        (void)snprintf(slot.name, sizeof slot.name, "%s", connector.name);
        (void)snprintf(slot.kind, sizeof slot.kind, "%s", sk_connector_setting(&connector, "kind"));
        slot.is_for_here = (!labels || sk_labels_match(known->words[SK_KNOWN_LABELS], sk_slice_text(labels))) &&
                           (!node || sk_slice_equal(known->words[SK_KNOWN_NODE], sk_slice_text(node)));
    }
    sk_connector_deinit(&connector);
    return slot;
}

// An old site goes on only with the kinds that watch for its successor, and tell the owner.
static void rest_unless_needed(sk_keeper_slot *slot)
{
    slot->rests = slot->is_for_here && !sk_text_is_among(sk_slice_text(slot->kind), "address backup notify");
    if (slot->rests) slot->is_for_here = false;
}

static bool has_ended(sk_connector_child *child, int *how)
{
    if (!child->pid || waitpid(child->pid, how, WNOHANG) != child->pid) return false;
    child->pid = 0;
    return true;
}

// A keeper that is asked hands its claim over, so that the next one need not wait.
static void stop(sk_keeper_slot *slots, size_t count)
{
    sk_ns deadline = sk_client_now() + stop_patience;
    for (size_t i = 0; i < count; i++) {
        if (slots[i].child.pid) kill(slots[i].child.pid, SIGTERM);
    }
    for (size_t i = 0; i < count; i++) {
        sk_connector_child *child = &slots[i].child;
        while (child->pid && !has_ended(child, NULL) && sk_client_now() < deadline) poll(NULL, 0, 20);
        sk_connector_child_close(child);
        sk_buffer_deinit(&slots[i].definition);
    }
}

// True: it is another, so all keepers must start anew.
static bool learn_machine(sk_connector_machine *machine, const sk_known *known)
{
    sk_connector_machine before = *machine;
    char node[16];
    COPY(node, known->words[SK_KNOWN_NODE]);
    COPY(machine->cluster, known->words[SK_KNOWN_CLUSTER]);
    COPY(machine->mqtt, known->words[SK_KNOWN_MQTT]);
    machine->node = (uint32_t)strtoul(node, NULL, 10);
    return machine->node != before.node || strcmp(machine->cluster, before.cluster) != 0 ||
           strcmp(machine->mqtt, before.mqtt) != 0;
}

void sk_keepers_follow(sk_keepers *keepers, const sk_known *known)
{
    size_t count = known ? known->count : 0;
    bool anew = known && learn_machine(&keepers->machine, known);
    sk_keeper_slot *slots = count ? sk_alloc_zeroed(count * sizeof *slots) : NULL;
    for (size_t i = 0; i < count; i++) {
        slots[i] = slot_for(known, known->words[SK_KNOWN_DEFINITIONS + i]);
        if (keepers->successor_runs) rest_unless_needed(&slots[i]);
        for (size_t k = 0; k < keepers->count && !anew; k++) {
            sk_keeper_slot *old = &keepers->slots[k];
            if (old->is_for_here != slots[i].is_for_here || old->rests != slots[i].rests ||
                !sk_slice_equal(sk_buffer_slice(&old->definition), sk_buffer_slice(&slots[i].definition)))
                continue;
            sk_buffer_deinit(&slots[i].definition);
            slots[i] = *old;
            *old = (sk_keeper_slot){0};
        }
    }
    stop(keepers->slots, keepers->count);
    sk_free(keepers->slots);
    keepers->slots = slots;
    keepers->count = count;
}

void sk_keepers_tell_dashboard(sk_keepers *keepers, sk_slice url)
{
    sk_connector_machine *machine = &keepers->machine;
    if (url.size >= sizeof machine->dashboard) url.size = 0;
    COPY(machine->dashboard, url);
    for (size_t i = 0; i < keepers->count; i++) {
        sk_connector_handover *shared = keepers->slots[i].child.shared;
        if (shared) memcpy(shared->machine.dashboard, machine->dashboard, sizeof machine->dashboard);
    }
}

static void note_end(sk_keeper_slot *slot, int how)
{
    sk_connector_status *status = &slot->child.shared->status;
    sk_ns now = sk_client_now();
    status->holds = false;
    status->due_at = 0;
    sk_connector speaker = {.name = slot->name, .status = status};
    if (WIFSIGNALED(how) || !status->failing_since) {
        *status->words = 0;
        sk_connector_fails(&speaker, "its keeper has ended: %s", WIFSIGNALED(how) ? strsignal(WTERMSIG(how)) : "exit");
    }
    slot->pause = sk_restart_pause(slot->pause, slot->start_at);
    slot->start_at = now + slot->pause;
}

void sk_keepers_tend(sk_keepers *keepers)
{
    for (size_t i = 0; i < keepers->count; i++) {
        sk_keeper_slot *slot = &keepers->slots[i];
        sk_connector_child *child = &slot->child;
        int how;
        if (has_ended(child, &how)) note_end(slot, how);
        // A node that is behind numbers other definitions, and must not stop a pinned connector.
        if (child->shared) child->shared->leaves = (keepers->leaving >> i & 1) && !strcmp(slot->kind, "address");
        if (child->shared) child->shared->is_replaced = keepers->is_replaced;
        if (!slot->is_for_here || child->pid || sk_client_now() < slot->start_at) continue;
        slot->start_at = sk_client_now();
        if ((child->shared || sk_connector_child_open(child, &keepers->machine, sk_buffer_slice(&slot->definition))) &&
            sk_connector_child_start(child, "keeper", slot->name, keepers->address))
            continue;
        (void)fprintf(stderr, "skein connector %s: cannot start it: %s\n", slot->name, strerror(errno));
        sk_connector_child_close(child);
        slot->start_at += failed_start_pause;
    }
}

const sk_keeper_slot *sk_keepers_find(const sk_keepers *keepers, sk_slice name)
{
    for (size_t i = 0; i < keepers->count; i++) {
        if (sk_slice_equal(sk_slice_text(keepers->slots[i].name), name)) return &keepers->slots[i];
    }
    return NULL;
}

static sk_slice number_in(sk_arena *arena, int64_t number)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%" PRId64, number);
    return sk_arena_copy(arena, sk_slice_text(text));
}

static sk_connector_status status_of(const sk_keeper_slot *slot)
{
    if (slot->rests)
        return (sk_connector_status){
            .state = "failing", .words = "it rests while this site's successor runs", .failing_since = 1};
    if (!slot->is_for_here) return (sk_connector_status){.state = "elsewhere"};
    if (!slot->child.shared)
        return (sk_connector_status){.state = "failing", .words = "it cannot be started", .failing_since = 1};
    sk_connector_status status = slot->child.shared->status;
    status.state[sizeof status.state - 1] = status.words[sizeof status.words - 1] = 0;
    return status;
}

// A keeper that hands over while its alert is raised keeps the alert until the next machine has had time to raise its
// own.
static bool has_alert(const sk_connector_status *status, sk_ns now)
{
    sk_ns from = status->failing_since + alert_after;
    if (!strcmp(status->state, "failing")) return now > from;
    return status->failing_since && status->unreachable_at > from && now < status->unreachable_at + alert_after;
}

void sk_keeper_describe(const sk_keeper_slot *slot, sk_arena *arena, sk_slice out[SK_KEEPER_STATE_WORDS])
{
    sk_connector_status status = status_of(slot);
    sk_ns now = sk_client_now();
    bool fails = !strcmp(status.state, "failing"), overdue = status.due_at && now > status.due_at;
    const char *state = overdue && !fails ? "overdue" : *status.state ? status.state : "standby";
    out[0] = sk_slice_text(slot->name);
    out[1] = sk_slice_text(slot->kind);
    out[2] = sk_arena_copy(arena, sk_slice_text(state));
    out[3] = number_in(arena, status.holds);
    out[4] = number_in(arena, overdue || has_alert(&status, now));
    out[5] = number_in(arena, (int64_t)(status.waiting & INT64_MAX));
    out[6] = number_in(arena, status.success_at ? ((int64_t)now - status.success_at) / (int64_t)SK_MS : -1);
    out[7] = sk_arena_copy(arena, sk_slice_text(status.words));
}
