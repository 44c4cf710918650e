#include "kit/backup_fetch.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/words.h"
#include "kit/optional.h"
#include "kit/terminal.h"
#include "wire/codec.h"

enum { SOURCES_MAX = 32 };
// With the 30 s for which a transfer may be silent, this stays below the minute that a node waits.
static const sk_ns alive_pause = 15 * SK_S;
static const char lost_history[] = "history that cannot be read: see skein series damage";

typedef struct backup_source {
    sk_server *node, peer; // the first points to the second, except for the fetcher's own node
    bool is_open, is_used;
    sk_backup_choice choice;
    sk_buffer without; // the spaces that it does not give, with commas
    uint32_t chain;
    enum sk_backup_kind kind; // the kind of the current record
    sk_buffer record;
} backup_source;

static void pass_failure_on(const sk_backup_fetcher *fetcher, const backup_source *source)
{
    if (source->node->code) sk_server_fail(fetcher->node, source->node->code, sk_slice_text(source->node->problem));
}

static void sync_space(sk_server *node, sk_slice name)
{
    sk_server_send(node, "BACKUP SYNC %s", name);
    sk_server_needed_reply(node);
}

static void advise(const sk_server *node, sk_slice space)
{
    if (node->code == SK_EXIT_TRY_LATER)
        fprintf(stderr, "skein backup: space '%.*s' is unavailable; see --stale and --without\n", (int)space.size,
                (const char *)space.data);
}

static sk_resp_value list_spaces(sk_server *node, sk_arena *arena)
{
    sync_space(node, sk_slice_text("system"));
    advise(node, sk_slice_text("system"));
    sk_server_send(node, "SPACE LIST");
    return sk_resp_copy(arena, sk_server_needed_reply(node));
}

// ---- Who gives which space ----

// A connector reaches its own node without TLS, and trusts the authority that this node names. A node of release 0.5.0
// names no peers.
static void find_peers(sk_backup_fetcher *fetcher)
{
    fetcher->has_asked_for_peers = true;
    sk_server_send(fetcher->node, "BACKUP SOURCES");
    const sk_resp_value *reply = sk_server_optional_reply(fetcher->node);
    if (!reply || reply->type == SK_RESP_FAILURE) return;
    sk_credentials login = fetcher->node->endpoint.credentials;
    sk_slice authority = sk_resp_field(reply, "authority")->text;
    if (authority.size && !login.tls) {
        (void)snprintf(fetcher->authority, sizeof fetcher->authority, "%.*s", (int)authority.size,
                       (const char *)authority.data);
        login.tls = fetcher->tls = sk_tls_open(&(sk_tls_config){.pin = fetcher->authority}, &(sk_tls_problem){0});
        if (!login.tls) return;
    }
    const sk_resp_value *peers = sk_resp_field(reply, "peers");
    for (size_t i = 0; i < peers->count && fetcher->count < SOURCES_MAX; i++) {
        char address[SK_HOST_SIZE_MAX + 16];
        sk_slice text = peers->items[i].text;
        sk_endpoint endpoint;
        if (!text.size) continue;
        (void)snprintf(address, sizeof address, "%.*s", (int)text.size, (const char *)text.data);
        if (sk_endpoint_parse(address, 0, &endpoint)) continue;
        endpoint.credentials = login;
        backup_source *source = &fetcher->sources[fetcher->count++];
        sk_server_init_node(source->node = &source->peer, NULL, &endpoint, 0);
    }
}

// A refusal leaves the connection fit for other spaces. Returns the exit code that it stands for, or 0.
static int try_space(sk_server *node, sk_slice name)
{
    sync_space(node, name);
    int code = node->code;
    if (code != SK_EXIT_UNAVAILABLE) node->code = 0;
    return code;
}

static backup_source *find_holder(sk_backup_fetcher *fetcher, sk_slice name)
{
    if (!fetcher->has_asked_for_peers) find_peers(fetcher);
    for (backup_source *source = fetcher->sources + 1; source < fetcher->sources + fetcher->count; source++) {
        if (!source->is_open) (void)sk_server_open(source->node);
        source->is_open = true;
        if (!source->node->code && !try_space(source->node, name)) return source;
    }
    return NULL;
}

// A refused read names neither the space nor the cause. Its row of SPACE LIST has both.
static void describe_missing(const sk_resp_value *space, char out[SK_BACKUP_LACK_SIZE])
{
    sk_slice name = sk_resp_field(space, "name")->text;
    char why[SK_BACKUP_LACK_SIZE / 2];
    sk_terminal_copy(why, sizeof why, sk_resp_field(space, "why")->text);
    (void)snprintf(out, SK_BACKUP_LACK_SIZE, "the space %.*s, which no machine in reach serves: %s", (int)name.size,
                   (const char *)name.data, *why ? why : "see skein status");
}

// NULL: the space is left out, or the backup has failed.
static backup_source *choose_source(sk_backup_fetcher *fetcher, const sk_resp_value *space)
{
    sk_server *node = fetcher->node;
    sk_slice name = sk_resp_field(space, "name")->text;
    int code = try_space(node, name);
    if (!code || node->code) return fetcher->sources;
    char why[sizeof node->problem];
    memcpy(why, node->problem, sizeof why);
    bool is_everywhere = sk_text_is_among(name, "system default");
    backup_source *holder = code == SK_EXIT_FAILED && !is_everywhere ? find_holder(fetcher, name) : NULL;
    if (holder) return holder;
    if (!fetcher->may_lack || is_everywhere) {
        char missing[SK_BACKUP_LACK_SIZE];
        sk_buffer problem = {0};
        describe_missing(space, missing);
        sk_buffer_printf(&problem, "it needs %s (%s)", missing, why);
        sk_server_fail(node, code, sk_buffer_slice(&problem));
        sk_buffer_deinit(&problem);
        advise(node, name);
    } else if (!*fetcher->lack) {
        describe_missing(space, fetcher->lack);
    }
    return NULL;
}

static void open_sources(sk_backup_fetcher *fetcher)
{
    backup_source *all = fetcher->sources = sk_alloc_zeroed(SOURCES_MAX * sizeof *all);
    *all = (backup_source){.node = fetcher->node, .is_used = true, .choice = fetcher->choice};
    fetcher->count = 1;
    if (fetcher->is_stale) return;
    sk_arena arena = {0};
    sk_resp_value spaces = list_spaces(fetcher->node, &arena);
    bool is_split = false;
    for (size_t i = 0; i < spaces.count && !fetcher->node->code; i++) {
        sk_slice name = sk_resp_field(&spaces.items[i], "name")->text;
        bool is_wanted = sk_backup_includes(fetcher->choice, name);
        backup_source *chosen = is_wanted ? choose_source(fetcher, &spaces.items[i]) : NULL;
        if (chosen) chosen->is_used = true;
        is_split |= is_wanted && chosen != all;
        for (backup_source *other = all; other < all + SOURCES_MAX; other++) { // also those that are found later
            if (other != chosen) sk_buffer_printf(&other->without, "%.*s,", (int)name.size, (const char *)name.data);
        }
    }
    for (size_t i = 0; is_split && i < fetcher->count; i++)
        all[i].choice = (sk_backup_choice){.without = sk_buffer_slice(&all[i].without)};
    sk_arena_deinit(&arena);
}

static void close_sources(sk_backup_fetcher *fetcher)
{
    for (backup_source *source = fetcher->sources; source < fetcher->sources + SOURCES_MAX; source++) {
        if (source->node == &source->peer) sk_server_deinit(&source->peer);
        sk_buffer_deinit(&source->without);
        sk_buffer_deinit(&source->record);
    }
    sk_free(fetcher->sources);
    sk_tls_close(fetcher->tls);
    fetcher->count = 0;
}

static void for_each_source(sk_backup_fetcher *fetcher, void (*step)(sk_backup_fetcher *fetcher, backup_source *source))
{
    for (backup_source *source = fetcher->sources; source < fetcher->sources + fetcher->count; source++) {
        if (!source->is_used || fetcher->node->code) continue;
        step(fetcher, source);
        pass_failure_on(fetcher, source);
    }
}

// ---- One source ----

// Afterwards the node has applied every write to a raft space that was acknowledged before.
static void catch_up(sk_backup_fetcher *fetcher, backup_source *source)
{
    sk_arena arena = {0};
    sk_resp_value spaces = list_spaces(source->node, &arena);
    for (size_t i = 0; i < spaces.count; i++) {
        sk_slice name = sk_resp_field(&spaces.items[i], "name")->text;
        if (sk_backup_includes(source->choice, name)) sync_space(source->node, name);
    }
    sk_arena_deinit(&arena);
}

static void take_record(sk_backup_fetcher *fetcher, backup_source *source)
{
    const sk_resp_value *reply = sk_server_needed_reply(source->node);
    sk_slice record = sk_resp_item(reply, 0)->text;
    source->kind = source->node->code ? 0 : sk_backup_unwrap(&record, &source->chain);
    if (source->kind) sk_buffer_set(&source->record, record);
    else sk_server_fail(source->node, SK_EXIT_FAILED, sk_slice_text("the node's backup does not match its checksums"));
    if (sk_resp_item(reply, 2)->integer && !*fetcher->lack) memcpy(fetcher->lack, lost_history, sizeof lost_history);
    pass_failure_on(fetcher, source);
}

static void begin(sk_backup_fetcher *fetcher, backup_source *source)
{
    if (source->choice.only.data) sk_server_send(source->node, "BACKUP BEGIN %s", source->choice.only);
    else if (source->choice.without.data)
        sk_server_send(source->node, "BACKUP BEGIN WITHOUT %s", source->choice.without);
    else sk_server_send(source->node, "BACKUP BEGIN");
    take_record(fetcher, source);
    if (!fetcher->may_lack) return;
    sk_server_send(source->node, "BACKUP PARTIAL");
    sk_server_needed_reply(source->node);
}

static void advance(sk_backup_fetcher *fetcher, backup_source *source)
{
    sk_server_send(source->node, "BACKUP NEXT");
    take_record(fetcher, source);
}

// The node notes that the reader is there, even if it then refuses for want of a majority.
static void greet(sk_backup_fetcher *fetcher, backup_source *source)
{
    if (source->kind != SK_BACKUP_END) (void)try_space(source->node, sk_slice_text("system"));
}

static void ask_for_damage(sk_backup_fetcher *fetcher, backup_source *source)
{
    sk_server_send(source->node, "BACKUP SOURCES");
    if (sk_resp_field(sk_server_needed_reply(source->node), "damaged")->integer && !*fetcher->lack)
        memcpy(fetcher->lack, lost_history, sizeof lost_history);
}

// ---- All sources ----

void sk_backup_keep_alive(sk_backup_fetcher *fetcher)
{
    if (fetcher->is_stale || sk_client_now() < fetcher->greeted_at + alive_pause) return;
    for_each_source(fetcher, greet);
    fetcher->greeted_at = sk_client_now();
}

// The first source whose next space has the lowest id. NULL: all sources have ended.
static backup_source *next_source(const sk_backup_fetcher *fetcher, uint64_t *id)
{
    backup_source *found = NULL;
    for (backup_source *source = fetcher->sources; source < fetcher->sources + fetcher->count; source++) {
        if (!source->is_used || source->kind == SK_BACKUP_END) continue;
        sk_reader fields = sk_reader_make(sk_buffer_slice(&source->record));
        uint64_t own = sk_read_varint(&fields);
        if (found && own >= *id) continue;
        found = source;
        *id = own;
    }
    return found;
}

typedef struct merged_backup {
    sk_backup_sink *sink;
    void *context;
    uint32_t chain;
    sk_buffer record;
} merged_backup;

static void hand_over(sk_backup_fetcher *fetcher, const backup_source *source, merged_backup *out)
{
    if (fetcher->node->code) return;
    sk_buffer_clear(&out->record);
    sk_backup_append(&out->record, &out->chain, source->kind, sk_buffer_slice(&source->record));
    out->sink(fetcher->node, out->context, sk_buffer_slice(&out->record));
    if (fetcher->count > 1) sk_backup_keep_alive(fetcher);
}

// Every source has the system space, and only the first one's is taken.
static void merge(sk_backup_fetcher *fetcher, merged_backup *out)
{
    hand_over(fetcher, fetcher->sources, out); // CLUSTER
    for_each_source(fetcher, advance);
    uint64_t id = 0, id_min = 0;
    for (backup_source *source; !fetcher->node->code && (source = next_source(fetcher, &id)); id_min = id + 1) {
        do {
            if (id >= id_min) hand_over(fetcher, source, out);
            advance(fetcher, source);
        } while (!fetcher->node->code && source->kind == SK_BACKUP_IMAGE);
    }
    hand_over(fetcher, fetcher->sources, out); // END
}

// Returns a number that changes with every commit across spaces.
static int64_t hold_commits(sk_server *node, const char *milliseconds)
{
    sync_space(node, sk_slice_text("system"));
    sk_server_send(node, "BACKUP HOLD %s", sk_slice_text(milliseconds));
    return sk_server_needed_reply(node)->integer;
}

// Spaces lag by different amounts. They agree on every transaction if none is decided from before the nodes catch up
// until all have frozen them (docs/internals/commit.md).
void sk_backup_fetch(sk_backup_fetcher *fetcher, sk_backup_sink *sink, void *context)
{
    sk_server *node = fetcher->node;
    open_sources(fetcher);
    int64_t decisions = fetcher->is_stale ? 0 : hold_commits(node, "3000");
    if (!fetcher->is_stale) for_each_source(fetcher, catch_up);
    fetcher->greeted_at = sk_client_now();
    for_each_source(fetcher, begin);
    if (!fetcher->is_stale && hold_commits(node, "0") != decisions)
        sk_server_fail(node, SK_EXIT_FAILED, sk_slice_text("a transaction across spaces came between: try again"));
    merged_backup out = {.sink = sink, .context = context};
    merge(fetcher, &out);
    sk_buffer_deinit(&out.record);
    close_sources(fetcher);
}

void sk_backup_foresee(sk_backup_fetcher *fetcher)
{
    open_sources(fetcher);
    if (fetcher->may_lack) for_each_source(fetcher, ask_for_damage);
    close_sources(fetcher);
}
