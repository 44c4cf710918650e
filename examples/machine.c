// A replicated state machine of your own: a stock that never goes below zero. Run any number of copies, anywhere.
//
//     cc machine.c $(pkg-config --cflags --libs skein) -o machine && echo 5 -3 -3 | ./machine gw1,gw2,gw3
//
// Skein orders the commands in a stream, whose entries are numbered 0-1, 0-2 and so on. Every copy applies them in that
// order, and so goes through the same states. Snapshots keep the stream short.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <skein/skein.h>

#define LOG       "stock/log"
#define SNAPSHOTS "stock/snapshots"

enum { SNAPSHOT_EVERY = 100, TEXT_SIZE = 96, CHANGE_MAX = 1000000 };

// ---- The machine. Replace this part by yours ----

typedef struct machine {
    long long applied; // the number of the last command
    long long stock, refused;
} machine;

// It may depend on nothing but the state and the command: no clock, no random number, no file.
static const char *apply(machine *state, const char *command)
{
    char *end;
    long long change = strtoll(command, &end, 10);
    if (*end || change > CHANGE_MAX || change < -state->stock) {
        state->refused++;
        return "refused";
    }
    state->stock += change;
    return "done";
}

static void encode(const machine *state, char text[TEXT_SIZE])
{
    (void)snprintf(text, TEXT_SIZE, "%lld %lld %lld", state->applied, state->stock, state->refused);
}

static void decode(const char *text, machine *state)
{
    char *rest;
    state->applied = strtoll(text, &rest, 10);
    state->stock = strtoll(rest, &rest, 10);
    state->refused = strtoll(rest, &rest, 10);
}

// ---- Snapshots. They are sorted by their last command, so a slow copy cannot replace a newer one ----

// The stream is trimmed last, so this may stop anywhere. It keeps some entries for copies that are a little behind.
static skein_result save_snapshot(skein *db, const machine *state)
{
    char score[TEXT_SIZE], text[TEXT_SIZE], oldest[TEXT_SIZE];
    encode(state, text);
    (void)snprintf(score, sizeof score, "%lld", state->applied);
    (void)snprintf(oldest, sizeof oldest, "0-%lld", state->applied - SNAPSHOT_EVERY);
    skein_result result = skein_call(db, NULL, "ZADD", SNAPSHOTS, score, text, NULL);
    if (result == SKEIN_OK) result = skein_call(db, NULL, "ZREMRANGEBYRANK", SNAPSHOTS, "0", "-2", NULL);
    return result == SKEIN_OK ? skein_call(db, NULL, "XTRIM", LOG, "MINID", oldest, NULL) : result;
}

// SKEIN_ABSENT: none reaches as far as `needed`.
static skein_result load_snapshot(skein *db, machine *state, long long needed)
{
    skein_reply *newest;
    skein_result result = skein_call(db, &newest, "ZRANGE", SNAPSHOTS, "-1", "-1", NULL);
    if (result != SKEIN_OK) return result;
    if (newest->count) decode(newest->items[0].text, state);
    skein_reply_free(newest);
    return state->applied >= needed ? SKEIN_OK : SKEIN_ABSENT;
}

// ---- The log ----

typedef struct proposal {
    long long number;
    const char *outcome;
} proposal;

static long long number_of(const skein_reply *id)
{
    return strtoll(id->text + strlen("0-"), NULL, 10);
}

static skein_result apply_entries(skein *db, machine *state, const skein_reply *entries, proposal *own)
{
    skein_result result = SKEIN_OK;
    for (size_t i = 0; i < entries->count && result == SKEIN_OK; i++) {
        const skein_reply *id = &entries->items[i].items[0], *fields = &entries->items[i].items[1];
        if (number_of(id) != state->applied + 1) return load_snapshot(db, state, number_of(id) - 1);
        const char *outcome = apply(state, fields->items[1].text);
        if (++state->applied == own->number) own->outcome = outcome;
        if (state->applied % SNAPSHOT_EVERY == 0) result = save_snapshot(db, state);
    }
    return result;
}

// Afterwards the state has every command that was acknowledged before the call, to whichever copy.
static skein_result catch_up(skein *db, machine *state, proposal *own)
{
    skein_reply *entries;
    skein_result result = skein_call(db, &entries, "XREVRANGE", LOG, "+", "-", "COUNT", "1", NULL);
    long long last = result == SKEIN_OK && entries->count ? number_of(&entries->items[0].items[0]) : 0;
    skein_reply_free(entries);
    while (result == SKEIN_OK && state->applied < last) {
        char next[TEXT_SIZE];
        (void)snprintf(next, sizeof next, "0-%lld", state->applied + 1);
        result = skein_call(db, &entries, "XRANGE", LOG, next, "+", "COUNT", "100", NULL);
        if (result == SKEIN_OK) result = entries->count ? apply_entries(db, state, entries, own) : SKEIN_ABSENT;
        skein_reply_free(entries);
    }
    return result;
}

// The library adds the entry exactly once, even if the leader dies meanwhile.
static skein_result propose(skein *db, machine *state, const char *command)
{
    skein_reply *id;
    skein_result result = skein_call(db, &id, "XADD", LOG, "0-*", "command", command, NULL);
    if (result != SKEIN_OK) return result;
    proposal own = {.number = number_of(id), .outcome = "in a snapshot"};
    skein_reply_free(id);
    result = catch_up(db, state, &own);
    if (result == SKEIN_OK) printf("command %lld: %s %s\n", own.number, command, own.outcome);
    (void)fflush(stdout);
    return result;
}

int main(int argc, char **argv)
{
    skein_options login = {.size = sizeof login,
                           .user = getenv("SKEIN_USER"),
                           .password = getenv("SKEIN_PASS"),
                           .authorities = getenv("SKEIN_CACERT")};
    skein *db;
    machine state = {0};
    char command[TEXT_SIZE];
    skein_result result = skein_open(argc > 1 ? argv[1] : "127.0.0.1", &login, &db);
    while (result == SKEIN_OK && scanf("%95s", command) == 1) result = propose(db, &state, command);
    if (result == SKEIN_OK) result = catch_up(db, &state, &(proposal){0});
    if (result == SKEIN_OK)
        printf("stock %lld after %lld commands, %lld refused\n", state.stock, state.applied, state.refused);
    else puts(result == SKEIN_ABSENT ? "somebody has deleted commands that no snapshot has" : skein_problem());
    skein_close(db);
    return result != SKEIN_OK;
}
