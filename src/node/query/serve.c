#include "node/query/serve.h"

#include <stdio.h>
#include "base/alloc.h"
#include "node/pending/remote_reads.h"
#include "node/query/targets.h"

enum { SERVED_MAX = 256 };

static const char busy[] = "TRYAGAIN this node has no room for more queries now";

typedef struct served_query {
    sk_list link;
    sk_node_id origin;
    uint64_t life, number;
    sk_ns deadline;
    sk_caller caller;
    uint8_t resp;
    size_t reply_max;
    char space[16];    // to SELECT
    sk_buffer command; // as sk_command_encode writes it, until the client is open
    sk_client *client;
    sk_buffer input; // what the client has not taken yet
    bool resumes;    // it may take that now
    bool done;       // `reply` is whole
    sk_buffer reply;
} served_query;

static void drop_reply(sk_queries *queries, served_query *query)
{
    queries->served_bytes -= query->reply.size;
    sk_buffer_deinit(&query->reply);
}

static void collect(sk_queries *queries, served_query *query, sk_slice bytes)
{
    sk_buffer_append_slice(&query->reply, bytes);
    queries->served_bytes += bytes.size;
}

// An error takes the place of what there is of the reply.
static void fail(sk_queries *queries, served_query *query, const char *text)
{
    drop_reply(queries, query);
    sk_reply_error(&(sk_reply){.out = &query->reply}, text);
    queries->served_bytes += query->reply.size;
    query->done = true;
}

static void free_served(sk_queries *queries, served_query *query)
{
    drop_reply(queries, query);
    sk_buffer_deinit(&query->command);
    sk_buffer_deinit(&query->input);
    sk_list_remove(&query->link);
    queries->served_count--;
    sk_free(query);
}

// ---- The host of our clients ----

static void on_output(sk_node_host *host, void *handle, sk_buffer *out)
{
    sk_queries *queries = SK_CONTAINER(host, sk_queries, host);
    served_query *query = handle;
    if (query->done) {
        // the rest of a reply that has been given up
    } else if (query->reply.size + out->size > query->reply_max) {
        char text[120];
        (void)snprintf(text, sizeof text,
                       "ERR this node's share of the reply is %zu bytes: ask for less, or fewer nodes",
                       query->reply_max);
        fail(queries, query, text);
    } else if (queries->served_bytes > queries->env->config.reply_size_max) {
        fail(queries, query, busy);
    } else {
        collect(queries, query, sk_buffer_slice(out));
    }
    sk_buffer_clear(out);
}

static void on_close(sk_node_host *host, void *handle, sk_buffer *out)
{
    served_query *query = handle;
    sk_buffer_deinit(out);
    query->client = NULL;
    if (!query->done)
        fail(SK_CONTAINER(host, sk_queries, host), query, "TRYAGAIN this node has closed the query's client");
}

static void on_resume(sk_node_host *host, void *handle)
{
    served_query *query = handle;
    query->resumes = query->input.size > 0;
}

void sk_queries_init(sk_queries *queries, sk_members *members, sk_router *router, const sk_dialect *dialect)
{
    static const sk_node_host_ops ops = {
        .client_output = on_output, .client_close = on_close, .client_resume = on_resume};
    *queries =
        (sk_queries){.host.ops = &ops, .env = members->env, .members = members, .router = router, .dialect = dialect};
    sk_list_init(&queries->asked);
    sk_list_init(&queries->served);
}

void sk_queries_deinit(sk_queries *queries)
{
    while (!sk_list_empty(&queries->served))
        free_served(queries, SK_CONTAINER(queries->served.next, served_query, link));
}

// ---- Frames ----

static void write_tell(sk_buffer *out, const served_query *query, sk_slice reply)
{
    sk_buffer_clear(out);
    sk_write_varint(out, query->life);
    sk_write_varint(out, query->number);
    sk_buffer_append_slice(out, reply);
}

// Long replies must not fill the link, which would close it.
static void send_tell(sk_queries *queries, served_query *query)
{
    const sk_peer *peer = sk_members_peer(queries->members, query->origin);
    if (peer && query->reply.size && peer->queue.waiting > queries->env->config.peer_output_max / 2)
        fail(queries, query, busy);
    sk_buffer frame = {0};
    write_tell(&frame, query, sk_buffer_slice(&query->reply));
    sk_peer_queue(queries->members, query->origin, SK_FRAME_TELL, SK_QUERY_STREAM, sk_buffer_slice(&frame), false);
    sk_buffer_deinit(&frame);
}

void sk_query_on_ask(sk_queries *queries, sk_node_id from, sk_slice payload)
{
    const sk_env *env = queries->env;
    sk_reader reader = sk_reader_make(payload);
    served_query asked = {.origin = from, .life = sk_read_varint(&reader)};
    asked.number = sk_read_varint(&reader);
    uint64_t timeout_ms = sk_read_varint(&reader);
    asked.resp = sk_read_varint(&reader) == 3 ? 3 : 2;
    asked.caller.user = (uint32_t)sk_read_varint(&reader);
    asked.caller.version = (uint32_t)sk_read_varint(&reader);
    uint64_t share = sk_read_varint(&reader), link_max = sk_remote_reply_max(&env->config);
    sk_slice labels = sk_read_sized(&reader), space = sk_read_sized(&reader);
    sk_slice command = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (reader.bad || timeout_ms > SK_QUERY_TIMEOUT_MS_MAX || !space.size || space.size >= sizeof asked.space ||
        command.size > SK_QUERY_SIZE_MAX)
        return;
    memcpy(asked.space, space.data, space.size);
    asked.deadline = env->now + timeout_ms * SK_MS;
    asked.reply_max = (size_t)(share < link_max ? share : link_max);
    served_query *query = sk_alloc(sizeof *query);
    *query = asked;
    sk_list_push_back(&queries->served, &query->link);
    queries->served_count++;
    if (!sk_labels_match(sk_slice_text(env->config.labels), labels)) query->done = true;
    else if (queries->served_count > SERVED_MAX) fail(queries, query, busy);
    else sk_buffer_append_slice(&query->command, command);
}

// ---- Running ----

// A connection would have such a read passed on to a node with a copy.
static bool is_held(const sk_queries *queries, const sk_client *client, const sk_request *request, sk_reply *refusal)
{
    sk_route route;
    bool routed = request->command && sk_route_find(queries->router, client, request->command, request->argc,
                                                    request->argv, &route, refusal) == SK_ROUTE_GO;
    sk_buffer_clear(refusal->out); // the client gets it again, unless it lacks the rights
    if (!routed || !route.space->status.remote) return true;
    sk_reply_errorf(refusal, "ERR this node has no copy of space '%s'", route.space->name);
    return false;
}

static void start(sk_queries *queries, served_query *query)
{
    char address[24];
    (void)snprintf(address, sizeof address, "node:%u", query->origin);
    sk_client *client = query->client = sk_client_open(queries->router->clients, queries->dialect, query, address);
    if (!client) {
        fail(queries, query, busy);
        return;
    }
    client->host = &queries->host;
    client->caller = query->caller;
    client->resp = query->resp;
    client->read_mode = SK_READS_LOCAL;
    sk_request_read read;
    sk_buffer why = {0};
    sk_reply refusal = {.out = &why, .resp = query->resp}, input = {.out = &query->input, .resp = 2};
    if (!sk_request_read_begin(&read, sk_buffer_slice(&query->command)) || !read.request.argc) {
        fail(queries, query, "ERR the query is malformed");
    } else if (sk_databases_select(&queries->router->databases, client, sk_slice_text(query->space))) {
        fail(queries, query, "TRYAGAIN this node does not know that space");
    } else if (!sk_query_takes(&read.request, &refusal) || !is_held(queries, client, &read.request, &refusal)) {
        collect(queries, query, sk_buffer_slice(&why));
        query->done = true;
    } else {
        sk_reply_array(&input, read.request.argc);
        for (size_t i = 0; i < read.request.argc; i++) sk_reply_bulk(&input, read.request.argv[i]);
        query->resumes = true;
    }
    sk_request_read_end(&read);
    sk_buffer_deinit(&why);
    sk_buffer_deinit(&query->command);
}

// Rights that the origin knows to be gone must be gone here too.
static bool may_start(const sk_queries *queries, const served_query *query)
{
    return !query->client && !query->done && queries->router->clients->users->table.version >= query->caller.version;
}

static bool has_replied(const served_query *query)
{
    return query->client && !query->input.size && sk_client_idle(query->client);
}

static void advance(sk_queries *queries, served_query *query)
{
    if (may_start(queries, query)) start(queries, query);
    if (query->resumes && !query->done) {
        query->resumes = false;
        sk_buffer_consume(&query->input, queries->dialect->receive(query->client, sk_buffer_slice(&query->input)));
    }
    if (!has_replied(query)) return;
    on_output(&queries->host, query, &query->client->out);
    query->done = true;
}

bool sk_queries_serve(sk_queries *queries, sk_buffer *told)
{
    for (sk_list *at = queries->served.next; at != &queries->served;) {
        served_query *query = SK_CONTAINER(at, served_query, link);
        at = at->next;
        bool late = query->deadline <= queries->env->now;
        if (!late) advance(queries, query);
        if (!late && !query->done) continue;
        bool own = query->done && query->origin == queries->env->identity.node;
        if (own) write_tell(told, query, sk_buffer_slice(&query->reply));
        else if (query->done) send_tell(queries, query);
        if (query->client) sk_client_gone(query->client);
        free_served(queries, query);
        if (own) return true;
    }
    return false;
}

sk_ns sk_queries_deadline(const sk_queries *queries)
{
    sk_ns first = SK_NEVER;
    for (const sk_list *at = queries->served.next; at != &queries->served; at = at->next) {
        const served_query *query = SK_CONTAINER(at, served_query, link);
        if (query->done || query->resumes || may_start(queries, query) || has_replied(query)) return 0;
        first = sk_earlier(first, query->deadline);
    }
    return first;
}
