#include "tools/playground/tour.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "base/alloc.h"
#include "kit/genesis.h"

enum { RAFT, PAXOS, PBFT, PRIMARY, CAUSAL, CRDT, SPACES };
enum { LONE = 4, LONE_MASK = 1 << (LONE - 1) }; // the node that is cut off
enum { STEP_LIMIT_S = 90, REPLY_LIMIT_S = 10, ARRIVAL_LIMIT_S = 3, PAUSE_MS = 100, TEXT_SIZE = 160 };

// Each space is named after its protocol.
static const struct {
    const char *name, *title, *options;
} kinds[SPACES] = {
    {"raft", "raft", ""},     {"paxos", "paxos", ""},
    {"pbft", "pbft", ""},     {"primary", "primary, async", " OPTION nodes 4,1 replication async timeout-ms 5000"},
    {"causal", "causal", ""}, {"crdt", "crdt", ""},
};

typedef struct tour_space {
    sk_recorder client;
    int lone_write, major_write, lone_read, healed; // the outcomes of the first scene
    int answer, question;                           // the outcomes of the second scene
} tour_space;

typedef struct tour {
    const sk_tour_setup *setup;
    sk_server nodes[SK_TOUR_NODES];
    tour_space spaces[SPACES];
    sk_ns deadline; // The present step must end by then.
    int code;       // once it is set, no further step begins and nothing is waited for
} tour;

// ---- Steps ----

static bool goes_on(tour *self)
{
    static const int endings[] = {SIGINT, SIGTERM, SIGHUP};
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        if (sigismember(&pending, endings[i])) self->code = SK_EXIT_SIGNAL + endings[i];
    }
    if (!self->code && sigismember(&pending, SIGCHLD)) {
        fputs("skein playground: a node has ended during the tour\n", stderr);
        self->code = SK_EXIT_UNAVAILABLE;
    }
    return !self->code;
}

static void begin_step(tour *self, const char *words)
{
    if (!goes_on(self)) return;
    puts(words);
    (void)fflush(stdout);
    self->deadline = sk_client_now() + STEP_LIMIT_S * SK_S;
}

// Pauses between two attempts at a node, and fails the tour once the deadline has passed.
static void rest(tour *self, const tour_space *space, unsigned node)
{
    sk_client_sleep(PAUSE_MS * SK_MS);
    if (self->code || sk_client_now() < self->deadline) return;
    fprintf(stderr, "skein playground: the space %s has not finished this step at node %u within %d s. %s\n",
            space->client.space, node, STEP_LIMIT_S, self->nodes[node - 1].problem);
    self->code = SK_EXIT_UNAVAILABLE;
}

static void await_value(tour *self, tour_space *space, unsigned node, const char *key, int value)
{
    while (goes_on(self) && sk_recorder_read(&space->client, node, key) != value) rest(self, space, node);
}

// The checker needs each value written once. So this waits out elections with a key that is in no history.
static int write_when_served(tour *self, tour_space *space, unsigned node, const char *key, int value)
{
    char probe[TEXT_SIZE];
    (void)snprintf(probe, sizeof probe, "%s:probe", space->client.space);
    while (goes_on(self) && sk_server_ask(&self->nodes[node - 1], (const char *const[]){"SET", probe, "", NULL}))
        rest(self, space, node);
    return self->code ? SK_TOUR_REFUSED : sk_recorder_write(&space->client, node, key, value);
}

// Returns what all nodes read.
static int await_agreement(tour *self, tour_space *space, const char *key)
{
    while (goes_on(self)) {
        int first = sk_recorder_read(&space->client, 1, key);
        unsigned node = first < 0 ? 1 : 2;
        while (first >= 0 && node <= SK_TOUR_NODES && sk_recorder_read(&space->client, node, key) == first) node++;
        if (node > SK_TOUR_NODES) return first;
        rest(self, space, node);
    }
    return SK_TOUR_REFUSED;
}

// ---- Scenes ----

static void create_space(tour *self, size_t index)
{
    const char *name = kinds[index].name;
    char line[TEXT_SIZE];
    (void)snprintf(line, sizeof line, "SPACE CREATE %s PREFIX %s: PROTOCOL %s%s", name, name, name,
                   kinds[index].options);
    begin_step(self, line);
    sk_server *server = &self->nodes[0];
    // A request that has failed may have taken effect.
    while (goes_on(self) && sk_server_ask(server, (const char *const[]){"SPACE", "INFO", name, NULL})) {
        sk_arena arena = {0};
        sk_word_list request = {.arena = &arena};
        sk_words_add_each(&request, line);
        if ((sk_genesis_is_missing(server, &request) && sk_genesis_gather(server, &request)) ||
            sk_words_call(server, &request))
            rest(self, &self->spaces[index], 1);
        sk_arena_deinit(&arena);
    }
}

static void play_partition(tour *self)
{
    tour_space *first = self->spaces, *end = first + SPACES;
    begin_step(self, "\nScene 1: a partition.\nNode 1 writes x = 1 in each space, and all nodes read it.");
    for (tour_space *space = first; space < end; space++) {
        (void)write_when_served(self, space, 1, "x", 1);
        (void)await_agreement(self, space, "x");
    }
    begin_step(self, "Node 4 is cut off from the others. Its client writes x = 2.");
    sk_links_cut(self->setup->links, LONE_MASK);
    // Those that answer at once come first, so that the primary has not yet noticed the cut.
    for (size_t i = SPACES; i-- && goes_on(self);)
        first[i].lone_write = sk_recorder_write(&first[i].client, LONE, "x", 2);
    begin_step(self, "On the other side, node 1 reads x and writes x = 3. Then node 4 reads x.");
    for (tour_space *space = first; space < end; space++) {
        while (goes_on(self) && sk_recorder_read(&space->client, 1, "x") < 0) rest(self, space, 1);
        space->major_write = write_when_served(self, space, 1, "x", 3);
    }
    for (tour_space *space = first; space < end && goes_on(self); space++)
        space->lone_read = sk_recorder_read(&space->client, LONE, "x");
    begin_step(self, "The cut heals, and all nodes read x until they agree.");
    sk_links_cut(self->setup->links, 0);
    for (tour_space *space = first; space < end; space++) space->healed = await_agreement(self, space, "x");
}

// False: nothing has reached node 4, since its link to node 2 was not up.
static bool ask_and_answer(tour *self, unsigned attempt)
{
    tour_space *first = &self->spaces[CAUSAL], *last = &self->spaces[CRDT];
    char question[SK_NUMBER_TEXT_SIZE], answer[SK_NUMBER_TEXT_SIZE];
    (void)snprintf(question, sizeof question, "question%u", attempt);
    (void)snprintf(answer, sizeof answer, "answer%u", attempt);
    sk_links_cut_but(self->setup->links, LONE_MASK, 2);
    for (tour_space *space = first; space <= last; space++) {
        (void)sk_recorder_write(&space->client, 1, question, 1);
        await_value(self, space, 2, question, 1);
        (void)sk_recorder_write(&space->client, 2, answer, 1);
    }
    // Both answers take the same link, so the first has arrived once the last shows.
    sk_ns limit = sk_client_now() + ARRIVAL_LIMIT_S * SK_S;
    while (goes_on(self) && sk_recorder_read(&last->client, LONE, answer) != 1 && sk_client_now() < limit)
        rest(self, last, LONE);
    for (tour_space *space = first; space <= last; space++) {
        space->answer = sk_recorder_read(&space->client, LONE, answer);
        space->question = sk_recorder_read(&space->client, LONE, question);
    }
    sk_links_cut(self->setup->links, 0);
    for (tour_space *space = first; space <= last; space++) {
        (void)await_agreement(self, space, question);
        (void)await_agreement(self, space, answer);
    }
    return last->answer == 1;
}

static void play_overtaking(tour *self)
{
    begin_step(self, "\nScene 2: an answer overtakes its question. Node 4 hears only node 2, and nobody hears node 4.\n"
                     "Node 1 writes a question. Node 2 reads it, and writes an answer. Node 4 reads both.");
    for (unsigned attempt = 1; goes_on(self) && !ask_and_answer(self, attempt); attempt++) continue;
    for (size_t i = CAUSAL; i <= CRDT && goes_on(self); i++) {
        printf("  %-6s  shows %s answer and %s question\n", kinds[i].name, self->spaces[i].answer > 0 ? "the" : "no",
               self->spaces[i].question > 0 ? "the" : "no");
    }
}

// ---- The table, which is also Markdown ----

enum { COLUMNS = 8 };

static const char *const headings[COLUMNS] = {"protocol      ", "4 writes 2",   "1 writes 3", "4 reads",
                                              "healed",         "linearizable", "causal  ",   "convergence"};

static void print_row(const char *const cells[COLUMNS])
{
    for (size_t i = 0; i < COLUMNS; i++) printf("| %-*s ", (int)strlen(headings[i]), cells[i]);
    puts("|");
}

static const char *write_text(int outcome)
{
    return outcome == SK_TOUR_UNKNOWN ? "unknown" : outcome == SK_TOUR_REFUSED ? "refused" : "OK";
}

static const char *read_text(int outcome, char room[SK_NUMBER_TEXT_SIZE])
{
    (void)snprintf(room, SK_NUMBER_TEXT_SIZE, "%d", outcome);
    return outcome == SK_TOUR_REFUSED ? "refused" : outcome == SK_TOUR_NOTHING ? "nothing" : room;
}

static void print_table(const tour *self)
{
    puts(
        "\nWhat the nodes' clients saw in scene 1, and the verdicts of skein check on the histories of both scenes:\n");
    print_row(headings);
    for (size_t i = 0; i < COLUMNS; i++) printf("|%.*s", (int)strlen(headings[i]) + 2, "----------------");
    puts("|");
    for (size_t i = 0; i < SPACES; i++) {
        const tour_space *space = &self->spaces[i];
        char read[SK_NUMBER_TEXT_SIZE], healed[SK_NUMBER_TEXT_SIZE];
        print_row((const char *const[]){kinds[i].title, write_text(space->lone_write), write_text(space->major_write),
                                        read_text(space->lone_read, read), read_text(space->healed, healed),
                                        sk_recorder_verdict(&space->client, "linearizable"),
                                        sk_recorder_verdict(&space->client, "causal"),
                                        sk_recorder_verdict(&space->client, "convergence")});
    }
    puts("\nA refused write never takes effect. An unknown one may do so later, even after x = 3.\n"
         "A space that says OK on both sides gives up linearizability for it. Only causal and crdt merge both sides'\n"
         "writes; an asynchronous primary that is replaced loses its own. docs/programming/tour.md explains each row.");
}

static void save_histories(tour *self)
{
    const char *directory = self->setup->directory;
    for (size_t i = 0; directory && i < SPACES; i++) {
        if (sk_recorder_save(&self->spaces[i].client, directory)) continue;
        fprintf(stderr, "skein playground: cannot write into %s: %s\n", directory, strerror(errno));
        self->code = SK_EXIT_CANNOT_CREATE;
        return;
    }
    if (directory) printf("\nTo see why:  skein check --model register --consistency causal %s/crdt.json\n", directory);
    else puts("\nWith --dir, the histories are kept for skein check.");
}

int sk_tour_run(const sk_tour_setup *setup)
{
    tour *self = sk_alloc_zeroed(sizeof *self);
    self->setup = setup;
    for (size_t i = 0; i < SK_TOUR_NODES; i++)
        sk_server_init_node(&self->nodes[i], NULL, &setup->nodes[i], REPLY_LIMIT_S * SK_S);
    begin_step(self, "Four nodes run on this machine. Each prefix of keys gets a protocol of its own:");
    for (size_t i = 0; i < SPACES; i++) {
        self->spaces[i].client = (sk_recorder){.space = kinds[i].name, .nodes = self->nodes};
        create_space(self, i);
    }
    play_partition(self);
    play_overtaking(self);
    if (goes_on(self)) {
        print_table(self);
        save_histories(self);
    }
    int code = self->code;
    for (size_t i = 0; i < SPACES; i++) sk_buffer_deinit(&self->spaces[i].client.history);
    for (size_t i = 0; i < SK_TOUR_NODES; i++) sk_server_deinit(&self->nodes[i]);
    sk_free(self);
    return code;
}
