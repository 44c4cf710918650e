#include "sim/world/recorder.h"

#include <inttypes.h>
#include <stdarg.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "sim/world/computer.h"
#include "sim/world/frame_text.h"

enum { SPACES_MAX = 4, TEXT_SIZE_MAX = 400 };
enum { PRECANDIDATE = SK_ROLE_WITNESS + 1 }; // its status says candidate

typedef struct standing { // of a replica, as last written down
    bool known;
    int role; // enum sk_role, or PRECANDIDATE
    bool recovering;
    uint64_t epoch, last, durable, committed, applied;
} standing;

struct sim_recorder {
    FILE *out;
    const sim_world *world;
    uint32_t events;                              // so far
    uint32_t newest[SIM_CAUSALITY_PROCESSES_MAX]; // of each process
    uint32_t subject;                             // the process last looked at
    sk_ns looked;                                 // when
    uint64_t boots[SK_NODES_MAX + 1];             // lives that the standings are of
    standing standings[SK_NODES_MAX + 1][SPACES_MAX];
    sk_buffer text; // scratch
};

const char *sim_topic_name(enum sim_topic topic)
{
    static const char *const names[] = {
#define X(name, text) text,
        SIM_TOPICS(X)
#undef X
    };
    SK_ASSERT(topic < SIM_TOPIC_END);
    return names[topic];
}

sim_recorder *sim_recorder_open(FILE *out, const sim_world *world)
{
    sim_recorder *recorder = sk_alloc_zeroed(sizeof *recorder);
    recorder->out = out;
    recorder->world = world;
    recorder->looked = SK_NEVER;
    sim_recorder_head head = {.node_count = world->computer_max, .client_count = world->swarm.client_count + 1};
    memcpy(head.magic, SIM_RECORDER_MAGIC, sizeof head.magic);
    SK_ASSERT(head.node_count + head.client_count <= SIM_CAUSALITY_PROCESSES_MAX);
    fwrite(&head, sizeof head, 1, out);
    return recorder;
}

static uint32_t node_process(sk_node_id id)
{
    return id - 1;
}

static uint32_t client_process(const sim_recorder *recorder, uint32_t client)
{
    return recorder->world->computer_max + client;
}

// Writes the record with the scratch text, and clears that.
static void write_record(sim_recorder *recorder, sim_recorder_record record)
{
    record.time = recorder->world->now;
    record.size = (uint32_t)(recorder->text.size < TEXT_SIZE_MAX ? recorder->text.size : TEXT_SIZE_MAX);
    fwrite(&record, sizeof record, 1, recorder->out);
    if (record.size) fwrite(recorder->text.data, record.size, 1, recorder->out);
    sk_buffer_clear(&recorder->text);
}

static uint32_t write_event(sim_recorder *recorder, enum sim_causal_kind kind, enum sim_topic topic, uint32_t process,
                            uint32_t peer, uint32_t sent_by)
{
    recorder->newest[process] = ++recorder->events;
    write_record(
        recorder,
        (sim_recorder_record){
            .kind = (uint8_t)kind, .topic = (uint8_t)topic, .process = process, .peer = peer, .sent_by = sent_by});
    return recorder->events;
}

static void look_from(sim_recorder *recorder, uint32_t process)
{
    recorder->subject = process;
    recorder->looked = recorder->world->now;
}

static void format_text(sim_recorder *recorder, const char *format, va_list arguments)
{
    char text[TEXT_SIZE_MAX];
    vsnprintf(text, sizeof text, format, arguments);
    sk_buffer_append_text(&recorder->text, text);
}

// ---- Nodes ----

uint32_t sim_recorder_send(sim_recorder *recorder, sk_node_id from, sk_node_id to, sk_slice frames)
{
    const sim_computer *computer = &recorder->world->computers[from];
    if (computer->turning) sim_recorder_look(recorder, computer); // record the state change before the send it caused
    uint32_t first = recorder->events + 1;
    while (frames.size) {
        sk_frame frame;
        size_t used;
        int complete = sk_frame_parse(frames, &frame, &used);
        SK_ASSERT(complete == 1); // the node hands over whole, right frames
        enum sim_topic topic = sim_frame_text(recorder->world, &frame, &recorder->text);
        write_event(recorder, SIM_CAUSAL_SEND, topic, node_process(from), node_process(to), 0);
        frames = sk_slice_make(frames.data + used, frames.size - used);
    }
    return first;
}

void sim_recorder_receive(sim_recorder *recorder, sk_node_id from, sk_node_id to, uint32_t event, const sk_frame *frame)
{
    enum sim_topic topic = SIM_TOPIC_LINK;
    if (!frame) {
        sk_buffer_append_text(&recorder->text, "a damaged frame");
    } else {
        topic = sim_frame_text(recorder->world, frame, &recorder->text);
    }
    write_event(recorder, SIM_CAUSAL_RECEIVE, topic, node_process(to), node_process(from), event);
}

void sim_recorder_node(sim_recorder *recorder, sk_node_id id, enum sim_topic topic, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    format_text(recorder, format, arguments);
    va_end(arguments);
    write_event(recorder, SIM_CAUSAL_INTERNAL, topic, node_process(id), node_process(id), 0);
}

static void space_prefix(uint32_t space, sk_buffer *out)
{
    if (space == SK_SPACE_SYSTEM) sk_buffer_append_text(out, "sys ");
    if (space > SK_SPACE_DEFAULT) sk_buffer_printf(out, "space %" PRIu32 " ", space);
}

static void look_at_role(sim_recorder *recorder, sk_node_id id, const standing *before, const standing *now,
                         const sk_space_facts *facts)
{
    static const char *const names[] = {"follower", "candidate", "leader",      "learner",
                                        "halted",   "witness",   "precandidate"};
    if (before->known && before->role == now->role && before->epoch == now->epoch &&
        before->recovering == now->recovering)
        return;
    space_prefix(facts->id, &recorder->text);
    sk_buffer_printf(&recorder->text, "%s, term %" PRIu64 "%s", names[now->role], now->epoch,
                     now->recovering ? ", recovering" : "");
    if (facts->status.why) sk_buffer_printf(&recorder->text, " (%s)", facts->status.why);
    write_event(recorder, SIM_CAUSAL_INTERNAL, SIM_TOPIC_ROLE, node_process(id), node_process(id), 0);
}

static void progress(sk_buffer *out, const char *name, uint64_t before, uint64_t now)
{
    if (before != now) sk_buffer_printf(out, "%s%s %" PRIu64, out->size ? ", " : "", name, now);
}

static void look_at_log(sim_recorder *recorder, sk_node_id id, const standing *before, const standing *now,
                        uint32_t space)
{
    sk_buffer *text = &recorder->text;
    progress(text, "log", before->last, now->last);
    progress(text, "durable", before->durable, now->durable);
    progress(text, "commit", before->committed, now->committed);
    progress(text, "apply", before->applied, now->applied);
    if (!text->size) return;
    sk_buffer what = *text; // the prefix goes in front
    *text = (sk_buffer){0};
    space_prefix(space, text);
    sk_buffer_append_slice(text, sk_buffer_slice(&what));
    sk_buffer_deinit(&what);
    write_event(recorder, SIM_CAUSAL_INTERNAL, SIM_TOPIC_LOG, node_process(id), node_process(id), 0);
}

void sim_recorder_look(sim_recorder *recorder, const sim_computer *computer)
{
    look_from(recorder, node_process(computer->id));
    if (recorder->boots[computer->id] != computer->boots)
        memset(recorder->standings[computer->id], 0, sizeof recorder->standings[computer->id]);
    recorder->boots[computer->id] = computer->boots;
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count && i < SPACES_MAX; i++) {
        sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
        const sk_protocol *protocol;
        const sk_replica *replica = sk_node_replica(computer->node, facts.id, &protocol);
        standing *before = &recorder->standings[computer->id][i];
        standing now = {.known = true,
                        .role = (int)facts.status.role,
                        .recovering = facts.status.recovering,
                        .epoch = facts.status.epoch,
                        .last = facts.status.last,
                        .committed = facts.status.committed,
                        .applied = facts.applied};
        sk_replica_detail detail = protocol->detail(replica);
        now.durable = detail.durable;
        if (detail.precandidate) now.role = PRECANDIDATE;
        look_at_role(recorder, computer->id, before, &now, &facts);
        look_at_log(recorder, computer->id, before, &now, facts.id);
        *before = now;
    }
}

// ---- Clients ----

void sim_recorder_client(sim_recorder *recorder, uint32_t client, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    format_text(recorder, format, arguments);
    va_end(arguments);
    uint32_t process = client_process(recorder, client);
    write_event(recorder, SIM_CAUSAL_INTERNAL, SIM_TOPIC_CLIENT, process, process, 0);
    look_from(recorder, process);
}

uint32_t sim_recorder_ask(sim_recorder *recorder, uint32_t client, sk_node_id to, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    format_text(recorder, format, arguments);
    va_end(arguments);
    return write_event(recorder, SIM_CAUSAL_SEND, SIM_TOPIC_CLIENT, client_process(recorder, client), node_process(to),
                       0);
}

uint32_t sim_recorder_reply(sim_recorder *recorder, sk_node_id from, uint32_t client, sk_slice bytes)
{
    const sim_computer *computer = &recorder->world->computers[from];
    if (computer->turning) sim_recorder_look(recorder, computer);
    for (size_t i = 0; i < bytes.size && i < 48; i++) {
        uint8_t byte = bytes.data[i];
        if (byte == '\n') continue;
        sk_buffer_append_byte(&recorder->text, byte > ' ' && byte < 0x7f ? byte : ' ');
    }
    while (recorder->text.size && recorder->text.data[recorder->text.size - 1] == ' ') recorder->text.size--;
    if (bytes.size > 48) sk_buffer_append_text(&recorder->text, "...");
    return write_event(recorder, SIM_CAUSAL_SEND, SIM_TOPIC_CLIENT, node_process(from),
                       client_process(recorder, client), 0);
}

void sim_recorder_arrive(sim_recorder *recorder, sk_node_id node, uint32_t client, bool at_node, uint32_t event)
{
    if (!event) return;
    uint32_t there = node_process(node), here = client_process(recorder, client);
    write_event(recorder, SIM_CAUSAL_RECEIVE, SIM_TOPIC_CLIENT, at_node ? there : here, at_node ? here : there, event);
    if (!at_node) look_from(recorder, here);
}

// ---- Marks ----

uint32_t sim_recorder_events(const sim_recorder *recorder)
{
    return recorder->events;
}

void sim_recorder_mark(sim_recorder *recorder, enum sim_mark mark, uint32_t a, uint32_t b, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    format_text(recorder, format, arguments);
    va_end(arguments);
    if (mark == SIM_MARK_FAILED && recorder->looked == recorder->world->now) a = recorder->newest[recorder->subject];
    write_record(recorder, (sim_recorder_record){.is_mark = true, .kind = (uint8_t)mark, .a = a, .b = b});
}
