// The direct lane of the MQTT broker (src/site/broker/node/peers.h), in every interleaving of a small world.
//
//   test-model-mqtt_direct              two messages; then each rule is left out, and something must break
//   test-model-mqtt_direct MESSAGES     with all rules; 3 has 21 million states, and takes half a minute and 3 GB
//   test-model-mqtt_direct RULE         prints a shortest run that goes wrong without it
//
// An origin has one publisher, and each direct message is a batch. Another node attaches, gets a clean subscriber, and
// may be expelled. A stored subscription is made at any time. Both nodes apply one committed log at their own pace.
// Frames are lost, repeated and reordered, and the other node may be taken for late at any time. The origin's death is
// a run in which it takes no more steps. Claims to client ids, and a third node, are left to the simulator.
//
// Always: nobody gets a message twice, out of order, or after a gap in what is owed. An acknowledged message is in the
// log if the stored subscription is owed it. If the clean one is, it has it once its node has applied the log, or is
// closed. A run ends only when every message is complete.
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/alloc.h"
#include "base/hash.h"

enum { MESSAGES_MAX = 3, LOG_MAX = 2 * MESSAGES_MAX + 3 };

enum rule {
    CONFIRM,
    LATE,
    NEWCOMER,
    READ,
    WANTED,
    ONCE,
    SEQUENCE,
    FALLBACK_COUNTS,
    AFTER,
    IN_TURN,
    LANE,
    CLOSE,
    RULES
};
static const char *const rule_names[RULES] = {"confirm", "late",    "newcomer", "read",
                                              "wanted",  "once",    "sequence", "fallback-counts",
                                              "after",   "in-turn", "lane",     "close"};

enum kind { QOS_0, QOS_1, LOGGED }; // the last needs an entry whoever subscribes, as a retained message or a will does

// An entry is one of these, plus a message's number.
enum {
    PUBLISH = 0x10,
    FALLBACK = 0x20,
    EMPTY_FALLBACK = 0x30,
    ATTACH = 0x40,
    EXPEL = 0x50,
    STORE = 0x60,
    NUMBER = 0x0f
};

typedef struct message {
    uint8_t kind;
    bool direct, framed; // it is a batch; that was sent to the other node
    uint8_t sequence, after, read_at;
    bool decided, fell_back, unconfirmed, complete;
    bool owed_clean, owed_stored;
} message;

// Bytes only, so that it can be hashed. Batches have their message's number.
typedef struct world {
    uint8_t log[LOG_MAX], length;
    uint8_t submitted[LOG_MAX], submitted_count; // by the origin, in order
    message messages[MESSAGES_MAX + 1];          // from 1
    uint8_t count;
    uint8_t origin_applied, confirmed, unconfirmed;
    uint8_t other_applied, delivered;
    bool subscribed;
    uint8_t heard, stored; // a bit for each message: by the clean subscriber; queued for the stored one
} world;

typedef struct visit {
    world state;
    uint32_t from;
    const char *step;
} visit;

typedef struct search {
    enum rule without; // RULES: none
    uint8_t messages;
    visit *visits;
    uint64_t *seen; // hashes
    size_t count, capacity, at, steps;
    const char *wrong, *last_step;
    size_t fallbacks, direct_acknowledgements;
} search;

static bool has(const search *in, enum rule rule)
{
    return in->without != rule;
}

static bool among(const world *w, uint8_t applied, int entry)
{
    return memchr(w->log, entry, applied) != NULL;
}

static bool is_attached(const world *w, uint8_t applied)
{
    return among(w, applied, ATTACH) && !among(w, applied, EXPEL);
}

static uint8_t sequence_of(const search *in, const world *w, uint8_t applied)
{
    uint8_t sequence = 0;
    for (uint8_t i = 0; i < applied; i++) {
        if (has(in, FALLBACK_COUNTS) || (w->log[i] & ~NUMBER) != FALLBACK) sequence++;
    }
    return sequence;
}

// ---- The search ----

static bool is_new(search *in, const world *w)
{
    uint64_t hash = 1, words[(sizeof *w + 7) / 8] = {0};
    memcpy(words, w, sizeof *w);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) hash = sk_hash_mix(hash, words[i]);
    size_t mask = 2 * in->capacity - 1, at = (size_t)(hash >> 8) & mask;
    while (in->seen[at] && in->seen[at] != (hash | 1)) at = (at + 1) & mask;
    bool fresh = !in->seen[at];
    in->seen[at] = hash | 1;
    return fresh;
}

static void grow(search *in)
{
    in->capacity = in->capacity ? 2 * in->capacity : 1024;
    in->visits = sk_realloc(in->visits, in->capacity * sizeof *in->visits);
    sk_free(in->seen);
    in->seen = sk_alloc_zeroed(2 * in->capacity * sizeof *in->seen);
    for (size_t i = 0; i < in->count; i++) is_new(in, &in->visits[i].state);
}

static void check(search *in, const world *w)
{
    for (uint8_t n = 1; n <= w->count; n++) {
        const message *one = &w->messages[n];
        if (!one->complete) continue;
        if (one->owed_stored && !(w->stored >> n & 1)) in->wrong = "the stored subscription misses a message";
        if (one->owed_clean && w->other_applied == w->length && is_attached(w, w->length) && !(w->heard >> n & 1))
            in->wrong = "the clean subscriber misses a message, and stays connected";
    }
}

static void reach(search *in, const world *w, const char *step)
{
    if (in->last_step) return;
    in->steps++;
    check(in, w);
    if (in->wrong) in->last_step = step;
    if (in->count == in->capacity) grow(in);
    if (is_new(in, w)) in->visits[in->count++] = (visit){*w, (uint32_t)in->at, step};
}

// ---- Subscribers ----

static void give(search *in, const world *w, uint8_t *got, uint8_t number, bool clean)
{
    if (*got >> number) in->wrong = *got >> number & 1 ? "a message comes twice" : "a message comes after a later one";
    for (uint8_t n = 1; n < number; n++) {
        bool owed = clean ? w->messages[n].owed_clean : w->messages[n].owed_stored;
        if (owed && !(*got >> n & 1)) in->wrong = "a message comes before an earlier one that is owed";
    }
    *got |= (uint8_t)(1 << number);
}

static void deliver(search *in, world *w, uint8_t number, bool has_message)
{
    if (number <= w->delivered && has(in, ONCE)) return;
    if (number > w->delivered) w->delivered = number;
    if (w->subscribed && has_message) give(in, w, &w->heard, number, true);
}

// ---- The log ----

static void append(search *in, world w, uint8_t entry, const char *step)
{
    int kind = entry & ~NUMBER;
    if ((kind == PUBLISH || kind == FALLBACK) && among(&w, w.length, STORE))
        give(in, &w, &w.stored, entry & NUMBER, false);
    w.log[w.length++] = entry;
    reach(in, &w, step);
}

static void log_steps(search *in, world w)
{
    if (!among(&w, w.length, ATTACH)) append(in, w, ATTACH, "the other node attaches");
    if (is_attached(&w, w.length)) append(in, w, EXPEL, "the other node is expelled");
    if (!among(&w, w.length, STORE)) append(in, w, STORE, "the stored subscription is made");
    if (!w.submitted_count) return;
    uint8_t entry = w.submitted[0];
    memmove(w.submitted, w.submitted + 1, LOG_MAX - 1);
    w.submitted_count--;
    append(in, w, entry, "the origin's entry is committed");
}

// ---- The other node ----

static void other_applies(search *in, world w)
{
    uint8_t entry = w.log[w.other_applied++], number = entry & NUMBER;
    int kind = entry & ~NUMBER;
    if (is_attached(&w, w.other_applied) && (kind == FALLBACK || kind == EMPTY_FALLBACK))
        deliver(in, &w, number, kind == FALLBACK);
    if (kind == EXPEL) w.subscribed = false;
    if (kind == PUBLISH && w.subscribed) give(in, &w, &w.heard, number, true);
    reach(in, &w, "the other node applies an entry");
}

static void other_steps(search *in, const world *now)
{
    if (now->other_applied < now->length) other_applies(in, *now);
    if (!is_attached(now, now->other_applied)) return;
    world w = *now;
    w.subscribed = true;
    if (!now->subscribed) reach(in, &w, "the clean subscription is made");
    for (uint8_t n = 1; n <= now->count; n++) {
        const message *frame = &now->messages[n];
        if (!frame->framed || (n <= now->delivered && has(in, ONCE))) continue;
        if (frame->sequence > sequence_of(in, now, now->other_applied) && has(in, SEQUENCE)) continue;
        if (frame->after > now->delivered && has(in, AFTER)) continue;
        w = *now;
        deliver(in, &w, n, true);
        reach(in, &w, "the other node takes a frame");
    }
}

// ---- The origin ----

static void submit(world *w, int entry)
{
    w->submitted[w->submitted_count++] = (uint8_t)entry;
}

static bool is_falling_back(const world *w, uint8_t number)
{
    return w->messages[number].fell_back && !among(w, w->origin_applied, FALLBACK | number);
}

static void publish(search *in, world w, enum kind kind)
{
    static const char *const steps[] = {"QoS 0 is published", "QoS 1 is published", "a logged message is published"};
    bool direct = kind == QOS_0 || (kind == QOS_1 && !among(&w, w.origin_applied, STORE));
    message made = {.kind = (uint8_t)kind, .direct = direct};
    // A node that has been expelled may deliver less and less before it learns that.
    made.owed_clean = kind != QOS_0 && w.subscribed && is_attached(&w, w.length);
    made.owed_stored = kind != QOS_0 && among(&w, w.length, STORE);
    made.framed = direct && is_attached(&w, w.origin_applied);
    for (uint8_t n = 1; n <= w.count; n++) {
        const message *earlier = &w.messages[n];
        if (!earlier->complete && earlier->direct != direct && has(in, LANE)) return;
        if (made.framed && earlier->direct && earlier->kind == QOS_1 && (!earlier->decided || is_falling_back(&w, n)))
            made.after = n;
    }
    if (made.framed) made.sequence = sequence_of(in, &w, w.origin_applied);
    if (direct && kind == QOS_1 && has(in, READ)) made.read_at = w.length;
    w.messages[++w.count] = made;
    if (!direct && w.unconfirmed && has(in, CLOSE)) submit(&w, EMPTY_FALLBACK | w.unconfirmed);
    if (!direct) {
        w.unconfirmed = 0;
        submit(&w, PUBLISH | w.count);
    }
    reach(in, &w, steps[kind]);
}

static void decide(search *in, world w, uint8_t number, bool late)
{
    message *batch = &w.messages[number];
    bool lacking = is_attached(&w, w.origin_applied) && w.confirmed < number;
    bool missed = lacking && (batch->framed ? late : has(in, NEWCOMER));
    if (late && (!lacking || !batch->framed)) return;
    if (batch->kind == QOS_1 && missed && (!late || has(in, LATE))) {
        batch->fell_back = true;
    } else {
        if ((lacking && batch->framed && !late && has(in, CONFIRM)) || w.origin_applied < batch->read_at) return;
        batch->fell_back = batch->kind == QOS_1 && among(&w, w.origin_applied, STORE) && has(in, WANTED);
        batch->unconfirmed = missed && batch->kind == QOS_0;
    }
    batch->decided = true;
    batch->read_at = 0;
    if (batch->fell_back) submit(&w, FALLBACK | number);
    in->fallbacks += batch->fell_back;
    in->direct_acknowledgements += batch->owed_clean && !batch->fell_back;
    reach(in, &w,
          batch->fell_back ? "a batch falls back"
          : late           ? "a batch goes on without the late node"
                           : "a batch is decided");
}

static void complete(search *in, world w, uint8_t number)
{
    message *one = &w.messages[number];
    if (one->direct ? !one->decided || is_falling_back(&w, number) : !among(&w, w.origin_applied, PUBLISH | number))
        return;
    one->complete = true;
    if (one->unconfirmed) w.unconfirmed = number;
    reach(in, &w, "a message is complete");
}

static void origin_steps(search *in, const world *now)
{
    for (enum kind kind = QOS_0; now->count < in->messages && kind <= LOGGED; kind++) publish(in, *now, kind);
    world w = *now;
    if (w.origin_applied++ < w.length) reach(in, &w, "the origin applies an entry");
    for (w = *now; is_attached(now, now->origin_applied) && w.confirmed++ < w.delivered;)
        reach(in, &w, "the origin gets a confirmation");
    for (uint8_t n = 1; n <= now->count; n++) {
        if (!now->messages[n].direct || now->messages[n].decided) continue;
        decide(in, *now, n, false);
        decide(in, *now, n, true);
        if (has(in, IN_TURN)) break;
    }
    uint8_t first = 1;
    while (first <= now->count && now->messages[first].complete) first++;
    if (first <= now->count) complete(in, *now, first);
}

// ---- Runs ----

static void tell(const search *in, size_t at) // NOLINT(misc-no-recursion)
{
    if (!at) return;
    tell(in, in->visits[at].from);
    printf("    %s\n", in->visits[at].step);
}

// True: nothing went wrong.
static bool explore(enum rule without, int messages, bool verbose)
{
    search in = {.without = without, .messages = (uint8_t)messages};
    reach(&in, &(world){0}, "");
    for (; in.at < in.count; in.at++) {
        world now = in.visits[in.at].state;
        size_t before = in.steps;
        origin_steps(&in, &now);
        other_steps(&in, &now);
        log_steps(&in, now);
        if (in.steps == before && !now.messages[messages].complete) in.wrong = "a message is never complete";
        if (in.wrong) break;
    }
    printf("%s%s, %d messages: %zu states; %s\n", without == RULES ? "all rules" : "without ",
           without == RULES ? "" : rule_names[without], messages, in.count, in.wrong ? in.wrong : "nothing is wrong");
    if (in.wrong && verbose) {
        tell(&in, in.at);
        printf("    %s\n", in.last_step ? in.last_step : "nothing more can happen");
    }
    if (!in.wrong && (!in.fallbacks || !in.direct_acknowledgements)) in.wrong = "one way is never taken";
    sk_free(in.visits);
    sk_free(in.seen);
    return !in.wrong;
}

int main(int argc, char **argv)
{
    if (argc == 1) {
        bool right = explore(RULES, 2, true);
        for (enum rule rule = CONFIRM; rule < RULES; rule++) right &= !explore(rule, 2, false);
        return !right;
    }
    for (enum rule rule = CONFIRM; argc == 2 && rule < RULES; rule++) {
        if (!strcmp(argv[1], rule_names[rule])) return !explore(rule, 2, true);
    }
    long messages = argc == 2 ? strtol(argv[1], NULL, 10) : 0;
    if (messages >= 1 && messages <= MESSAGES_MAX) return !explore(RULES, (int)messages, true);
    fprintf(stderr, "usage: %s [MESSAGES | RULE]\n", argv[0]);
    return 64;
}
