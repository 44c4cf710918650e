#include "host/http/port.h"

#include "base/alloc.h"
#include "host/clock.h"
#include "host/handle.h"
#include "host/http/browse.h"
#include "host/http/routes.h"
#include "host/state.h"
#include "resp/resp.h"
#include "server/dry_run.h"
#include "server/kept_login.h"
#include "server/limits.h"

enum { EVENT_INTERVAL_MS = 2000, JOB_MEMORY_MAX = 4 * SK_HTTP_BODY_MAX };
enum { PIECE_MAX = 16 * 1024 }; // of a query's answer, which is sent in one turn
// With more connections than this, none is kept alive. So an idle one is seldom cut just as its next request comes.
enum { KEEP_ALIVE_UP_TO = SK_HTTP_CONNECTIONS_MAX * 3 / 4 };

static const sk_ns head_time_max = 5 * SK_S, body_time_max = 120 * SK_S, response_time_max = 30 * SK_S;
static const sk_ns idle_time_max = 120 * SK_S; // Go's clients close theirs after 90 s
static const sk_ns queue_time_max = 120 * SK_S, loss_log_interval = 3600 * SK_S, patience = 2 * SK_S;
static const sk_ns stall_time_max = 5 * SK_S; // for which a reader may take nothing while others wait for its room

typedef struct http_connection {
    sk_handle handle;
    sk_stream stream;
    sk_http_port *port;
    sk_list link;
    char address[SK_ADDRESS_TEXT_MAX];
    const sk_budget_source *source;
    // RECEIVING: a job's body. QUEUED: for its turn. PAUSED: until the next event. IDLE: between requests.
    enum { READING, LOGGING_IN, ASKING, RECEIVING, QUEUED, WORKING, PAUSED, SENDING, IDLE, FINISHED } stage;
    bool due, streaming, reused;
    bool closes;     // after this response
    uint64_t number; // of its last request, among the port's
    sk_kept_login login;
    sk_buffer out;
    sk_http_message request;
    enum sk_http_progress progress;
    sk_http_route route;
    sk_client *client;
    sk_slice unsent; // of the command, to the node
    sk_buffer reply;
    size_t counted;    // bytes of it that are whole replies
    size_t job_memory; // its part of the port's
    sk_buffer answer;  // a reply that is being sent in pieces
    sk_slice rest;     // of that
    sk_queue_place place;
    sk_ns moved_at; // when it came to wait in the queue, or last took a piece of its answer
} http_connection;

static const sk_stream_ops stream_ops, body_ops;

static http_connection *connection_of(const sk_stream *stream)
{
    return SK_CONTAINER(stream, http_connection, stream);
}

static void schedule(http_connection *one)
{
    one->due = one->port->due = true;
}

static void leave_queue(http_connection *one)
{
    sk_http_port *port = one->port;
    sk_queue_leave(&port->queue, &one->place);
    if (!port->queue.count || !port->host->node) return;
    port->due = true;
    sk_host_input(port->host);
}

// The connections that count against SK_HTTP_CONNECTIONS_MAX.
static uint32_t count_unqueued(const sk_http_port *port)
{
    return port->count - port->queue.count;
}

// Gives up the route, and its client of the node.
static void end_route(http_connection *one)
{
    sk_host *host = one->port->host;
    if (one->client && host->node) sk_node_client_gone(host->node, one->client);
    one->client = NULL;
    one->unsent = (sk_slice){0};
    one->counted = 0;
    sk_http_route_deinit(&one->route);
    sk_buffer_deinit(&one->reply);
}

// Gives up all but the stream, its output, the login and its place in the queue.
static void release(http_connection *one)
{
    one->stage = FINISHED;
    one->port->event_streams -= one->streaming;
    one->streaming = false;
    one->port->job_memory[one->route.is_query] -= one->job_memory;
    one->job_memory = 0;
    end_route(one);
    one->route = (sk_http_route){0};
    sk_http_message_deinit(&one->request);
}

// ---- Responses ----

static void drop_answer(http_connection *one)
{
    sk_buffer_deinit(&one->answer);
    one->rest = (sk_slice){0};
}

// The response's body lies in the reply.
static void keep_answer(http_connection *one, sk_http_response *response)
{
    one->answer = one->reply;
    one->reply = (sk_buffer){0};
    one->rest = response->body;
    response->more = response->body.size;
    response->body.size = 0;
}

static void add_piece(http_connection *one)
{
    size_t size = one->rest.size < PIECE_MAX ? one->rest.size : PIECE_MAX;
    sk_buffer_append(&one->out, one->rest.data, size);
    one->rest = sk_slice_make(one->rest.data + size, one->rest.size - size);
    if (!one->rest.size) drop_answer(one);
}

static void conclude(http_connection *one)
{
    release(one);
    if (one->place.state == SK_PLACE_RUNNING) sk_queue_finish(&one->port->queue, &one->place, one->answer.size);
    if (one->rest.size) add_piece(one);
    if (!one->rest.size && one->out.size <= SK_QUEUE_SMALL_MAX) leave_queue(one);
    if (one->place.state) one->moved_at = sk_clock_boot();
    one->stage = one->out.size ? SENDING : FINISHED;
    if (one->out.size) sk_stream_send(&one->stream, &one->out);
    else sk_stream_finish(&one->stream, &one->out);
}

// For requests that do not get as far as a route.
static void refuse(http_connection *one, unsigned status, const char *why)
{
    one->closes = true;
    sk_http_write_refusal(&one->out, status, why);
    conclude(one);
}

// Not after a body that is partly unread: its rest would be taken for a request.
static bool may_keep_alive(const http_connection *one)
{
    const sk_http_message *request = &one->request;
    if (one->closes || one->streaming || one->stream.ended || one->progress != SK_HTTP_WHOLE) return false;
    if (request->http_1_0 || request->upgrade || sk_http_header_lists(request, "Connection", "close")) return false;
    return !one->port->host->stopping && one->port->count <= KEEP_ALIVE_UP_TO;
}

static void expect_head(http_connection *one)
{
    one->request.body_size_max_of = sk_http_job_body_max;
    one->request.long_paths = SK_HTTP_QUERY_PATHS;
}

static void await_request(http_connection *one)
{
    one->stage = IDLE;
    one->reused = true;
    one->progress = SK_HTTP_MORE;
    expect_head(one);
    one->stream.ops = &stream_ops;
    sk_buffer_deinit(&one->out);
    sk_stream_expire(&one->stream, idle_time_max, "it was idle");
}

static uint64_t site_now_ms(const http_connection *one)
{
    return one->port->host->node ? sk_node_wall_ms(one->port->host->node) : 0;
}

static void respond(http_connection *one, const sk_http_response *response)
{
    sk_http_response whole = *response;
    whole.now_ms = site_now_ms(one);
    whole.keeps_alive = may_keep_alive(one);
    one->closes = !whole.keeps_alive;
    if (one->client && whole.status < 400 && !one->reused) one->port->patient_until = sk_clock_boot() + patience;
    if (one->route.is_query && whole.status == 200 && one->reply.size > PIECE_MAX) keep_answer(one, &whole);
    if (one->place.state) sk_stream_expire(&one->stream, body_time_max, "it reads its answer too slowly");
    if (!one->streaming) sk_http_write_response(&one->out, &one->request, &whole);
    conclude(one);
}

static void fail(http_connection *one, unsigned status, sk_slice text)
{
    respond(one, &(sk_http_response){.status = status, .type = SK_HTTP_TEXT, .body = text});
}

static void ask(http_connection *one, bool login)
{
    sk_http_route *route = &one->route;
    if (route->is_dry && !login) {
        if (one->client)
            sk_node_dry_run(one->port->host->node, one->client, sk_buffer_slice(&route->command), &route->text);
        route->response.body = sk_buffer_slice(&route->text);
        if (one->client) respond(one, &route->response);
        else fail(one, 503, sk_slice_text("the node closed this client\n"));
        return;
    }
    one->stage = login ? LOGGING_IN : ASKING;
    one->unsent = sk_buffer_slice(login ? &one->route.login : &one->route.command);
}

static bool has_stalled(const http_connection *one, sk_ns now)
{
    return one->place.state == SK_PLACE_SENDING && one->place.bytes && now - one->moved_at > stall_time_max;
}

// A reader that has not taken the last event gets no new one, and so runs into its deadline.
static void on_tick(uv_timer_t *timer)
{
    sk_http_port *port = timer->data;
    sk_ns now = sk_clock_boot();
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        http_connection *one = SK_CONTAINER(at, http_connection, link);
        if (port->queue.postponed && has_stalled(one, now)) sk_stream_cut(&one->stream, "it does not read its answer");
        if (one->stage == QUEUED) schedule(one);
        if (one->stage != PAUSED || one->out.size) continue;
        ask(one, false);
        schedule(one);
    }
    if (!port->event_streams && !port->queue.count) uv_timer_stop(timer);
    sk_host_input(port->host);
}

static void keep_ticking(sk_http_port *port)
{
    if (!uv_is_active((uv_handle_t *)&port->tick))
        uv_timer_start(&port->tick, on_tick, EVENT_INTERVAL_MS, EVENT_INTERVAL_MS);
}

static void send_event(http_connection *one, sk_slice data)
{
    sk_http_port *port = one->port;
    if (!one->streaming && port->event_streams == SK_HTTP_EVENT_STREAMS_MAX) {
        fail(one, 503, sk_slice_text("too many dashboards are open on this node\n"));
        return;
    }
    if (!one->streaming) {
        one->closes = true;
        one->route.response.now_ms = site_now_ms(one);
        if (!sk_http_write_response(&one->out, &one->request, &one->route.response)) {
            conclude(one);
            return;
        }
        one->streaming = true;
        port->event_streams++;
        keep_ticking(port);
    }
    sk_http_write_event(&one->out, &one->request, data);
    one->stage = PAUSED;
    sk_stream_expire(&one->stream, response_time_max, "it does not read its events");
    sk_stream_send(&one->stream, &one->out);
}

// ---- Jobs ----

static void begin_body(http_connection *one)
{
    one->stage = RECEIVING;
    schedule(one);
    sk_host_input(one->port->host);
    if (one->progress != SK_HTTP_MORE) return;
    one->stream.ops = &body_ops;
    sk_stream_expire(&one->stream, body_time_max, "its body took too long");
    sk_stream_offer(&one->stream);
    if (one->request.http_1_0 || !sk_http_header_lists(&one->request, "Expect", "100-continue")) return;
    sk_buffer_append_text(&one->out, "HTTP/1.1 100 Continue\r\n\r\n");
    sk_stream_send(&one->stream, &one->out);
}

// A job that has grown beyond the bound gives way to the others. Alone it has only its own limits. Queries have a bound
// apart, so that they never keep a reading out. Their answers are bounded by the queue.
static bool job_fits(http_connection *one)
{
    sk_http_port *port = one->port;
    if (sk_http_job_runs_alone(one->route.job)) return true;
    size_t before = one->job_memory, *all = &port->job_memory[one->route.is_query];
    one->job_memory = one->request.body.size;
    if (one->route.is_query) one->job_memory += sk_http_query_text(&one->request).size;
    else one->job_memory += one->reply.size + sk_http_job_memory(one->route.job);
    *all += one->job_memory - before;
    return one->job_memory <= before || *all <= JOB_MEMORY_MAX || *all == one->job_memory;
}

static void log_collapsed(sk_http_port *port)
{
    sk_ns now = sk_clock_boot();
    if (now < port->next_loss_logged) return;
    port->next_loss_logged = now + loss_log_interval;
    sk_log(
        port->host->sink, SK_LOG_WARN,
        "msg=\"points of line protocol fell into one millisecond, and only the last stays\" series=\"%s\" total=%llu",
        port->losses.collapsed_key, (unsigned long long)port->losses.collapsed);
}

// Such lines are stored as in InfluxDB. A guess at their unit could misplace those of a clock that is not set.
static void tell_of_1970(http_connection *one)
{
    static const char why[] = "its times lie in 1970: check its clock, or add precision=s, ms or us to the URL";
    sk_host *host = one->port->host;
    if (sk_node_note_refusal(host->node, "time", one->address, why))
        sk_log(host->sink, SK_LOG_WARN, "msg=\"line protocol is stored at a wrong time\" from=%s why=\"%s\"",
               one->address, why);
}

static void step_job(http_connection *one)
{
    sk_http_route *route = &one->route;
    uint64_t collapsed = one->port->losses.collapsed, in_1970 = one->port->losses.in_1970;
    sk_job_io io = {sk_buffer_slice(&one->request.body),
                    sk_node_wall_ms(one->port->host->node),
                    &route->command,
                    &one->reply,
                    &route->response,
                    sk_node_level(one->port->host->node),
                    sk_node_history_max(one->port->host->node),
                    &one->port->losses,
                    one->client ? sk_node_client_login(one->client) : (sk_slice){0}};
    sk_buffer_clear(&route->command);
    enum sk_job_result result = sk_http_job_step(route->job, &io);
    if (one->port->losses.collapsed > collapsed) log_collapsed(one->port);
    if (one->port->losses.in_1970 > in_1970) tell_of_1970(one);
    if (result == SK_JOB_DONE) {
        respond(one, &route->response);
    } else if (result == SK_JOB_ASKS) {
        one->unsent = sk_buffer_slice(&route->command);
        sk_stream_expire(&one->stream, (1 + route->is_query) * response_time_max, "its response took too long");
    } else if (result == SK_JOB_GOES_ON) {
        schedule(one);
        sk_host_input(one->port->host);
    } else if (!one->client) {
        fail(one, 503, sk_slice_text("the node closed this client\n"));
    }
}

// ---- The queue ----

static void await_turn(http_connection *one)
{
    one->stage = QUEUED;
    one->moved_at = sk_clock_boot();
    sk_stream_expire(&one->stream, queue_time_max + response_time_max, "it waited too long for other reads");
    keep_ticking(one->port);
}

static void give_turns(sk_http_port *port)
{
    if (!port->queue.count) return;
    for (sk_queue_place *place; (place = sk_queue_next(&port->queue, sk_node_reply_size_max(port->host->node)));) {
        http_connection *one = SK_CONTAINER(place, http_connection, place);
        if (one->stage != QUEUED) continue; // it is being closed
        one->stage = one->route.job ? WORKING : READING;
        schedule(one);
        sk_host_input(port->host);
    }
}

// One that has its place already has been routed anew, after it was postponed.
static void begin_work(http_connection *one)
{
    sk_http_port *port = one->port;
    one->stage = WORKING;
    if (one->place.state || !sk_http_job_waits_its_turn(one->route.job)) return;
    if (!sk_queue_join(&port->queue, &one->place, sk_http_job_runs_alone(one->route.job))) {
        fail(one, 503, sk_slice_text("too many queries wait on this node: try again\n"));
        return;
    }
    await_turn(one);
    give_turns(port);
}

// False: the query has given up its answer and its client, and waits for room.
static bool claim_room(http_connection *one)
{
    sk_http_port *port = one->port;
    if (one->place.state != SK_PLACE_RUNNING || one->place.runs_alone) return true;
    size_t size = sk_http_job_answer_size(one->route.job, sk_buffer_slice(&one->reply));
    if (sk_queue_claim(&port->queue, &one->place, size, sk_node_reply_size_max(port->host->node))) return true;
    end_route(one);
    one->route = (sk_http_route){.is_query = true};
    await_turn(one);
    return false;
}

static void work_on_job(http_connection *one)
{
    if (one->progress == SK_HTTP_WHOLE && one->stage == RECEIVING) begin_work(one);
    if (!one->route.job) return;
    if (one->progress == SK_HTTP_REFUSED) {
        refuse(one, one->request.status, one->request.why);
    } else if (one->reply.size > 2 && one->reply.data[0] == '-' && (!one->route.is_query || !one->client)) {
        // The node closes a client with ERR, as for want of memory. After a 400 a writer would drop its batch.
        sk_slice error = sk_buffer_part(&one->reply, 1, one->reply.size - 3);
        fail(one, one->client ? sk_http_status_of(error) : 503, error);
    } else if (!job_fits(one)) {
        fail(one, 503, sk_slice_text("too many large requests at once: try again\n"));
    } else if (one->stage == WORKING && (!one->unsent.size || !one->client) && claim_room(one)) {
        step_job(one);
    }
}

// ---- Requests ----

static void take_reply(http_connection *one)
{
    sk_resp_value reply = {0};
    size_t used;
    if (!one->reply.size || sk_resp_value_parse(sk_buffer_slice(&one->reply), &reply, &used) != 1) {
        sk_resp_value_deinit(&reply);
        if (!one->client) fail(one, 503, sk_slice_text("the node closed this client\n"));
        return;
    }
    one->route.response.body = reply.text;
    unsigned status = one->reply.data[0] == '-' ? sk_http_status_of(reply.text) : 0;
    bool no_space = status == 400 && one->route.job && one->stage == ASKING;
    if (!status && one->stage == LOGGING_IN && one->client) sk_kept_login_accept(&one->login, one->client);
    if (no_space && one->route.space_is_optional) begin_body(one);
    else if (no_space)
        fail(one, 404, sk_slice_text("there is no such space: SPACE LIST has their names, and one is 'default'\n"));
    else if (status) fail(one, status, reply.text);
    else if (one->stage == LOGGING_IN && one->route.command.size) ask(one, false);
    else if (one->route.job) begin_body(one);
    else if (one->route.if_zero && !reply.integer) fail(one, 409, sk_slice_text(one->route.if_zero));
    else if (one->route.response.endless) send_event(one, reply.text);
    else respond(one, &one->route.response);
    sk_resp_value_deinit(&reply);
    sk_buffer_deinit(&one->reply);
}

static void take_replies(http_connection *one)
{
    while (one->route.replies && one->reply.size > one->counted && one->reply.size <= SK_BROWSE_REPLIES_SIZE_MAX) {
        sk_resp_value reply = {0};
        size_t used;
        int whole = sk_resp_value_parse(sk_buffer_part(&one->reply, one->counted, one->reply.size - one->counted),
                                        &reply, &used);
        sk_resp_value_deinit(&reply);
        if (whole != 1) break;
        one->counted += used;
        one->route.replies--;
    }
    one->route.response.body = sk_buffer_slice(&one->reply);
    if (!one->route.replies) respond(one, &one->route.response);
    else if (one->reply.size > SK_BROWSE_REPLIES_SIZE_MAX)
        fail(one, 413, sk_slice_text("this is more than the 1 MiB that the page reads at once: use redis-cli\n"));
    else if (!one->client) fail(one, 503, sk_slice_text("the node closed this client\n"));
}

static void begin(http_connection *one)
{
    sk_http_route *route = &one->route;
    if (route->login_is_optional && sk_user_is_absent(one->client, sk_slice_text("root")))
        sk_buffer_clear(&route->login);
    // So that a stranger is refused before its body is read, and with a status.
    if (!route->login.size && (!route->command.size || route->replies) && !sk_node_client_logged_in(one->client))
        sk_buffer_append_text(&route->login, "PING\r\n");
    if (route->login.size && sk_kept_login_resume(&one->login, one->client, sk_buffer_slice(&route->login)))
        sk_buffer_clear(&route->login);
    if (route->login.size || route->command.size) ask(one, route->login.size);
    else begin_body(one);
}

// A request takes no place, so a program that leaks connections keeps none out. This port has its own bounds.
static bool open_client(http_connection *one)
{
    one->client = sk_node_client_open_extra(one->port->host->node, &one->handle, one->address);
    return one->client != NULL;
}

static void route(http_connection *one)
{
    sk_host *host = one->port->host;
    one->number = ++one->port->requests;
    sk_stream_expire(&one->stream, response_time_max, "its response took too long");
    // With TLS, the browser has checked the name against our certificate.
    sk_http_route_find(&one->route, &one->request, host->node, one->stream.tls ? NULL : one->port->hosts,
                       host->security.config.tls_dir);
    if (host->stopping) fail(one, 503, sk_slice_text("this node is stopping\n"));
    else if ((one->route.replies || one->route.job) && host->security.config.client_certificates)
        fail(one, 403, sk_slice_text("data needs a client certificate here, which this port does not ask for\n"));
    else if (!one->route.command.size && !one->route.job) respond(one, &one->route.response);
    else if (open_client(one)) begin(one);
    else fail(one, 503, sk_slice_text("this node is stopping\n"));
}

static void take_head(http_connection *one)
{
    sk_http_port *port = one->port;
    if (one->progress == SK_HTTP_REFUSED) refuse(one, one->request.status, one->request.why);
    if (one->progress == SK_HTTP_REFUSED || (one->progress == SK_HTTP_MORE && !one->request.body_size_max)) return;
    sk_stream_trust(&one->stream); // from here on, this file's limits apply
    const char *why =
        sk_security_denies(&port->host->security, &one->stream, SK_PORT_HTTP, sk_node_has_users(port->host->node));
    if (why) refuse(one, 403, why);
    else route(one);
}

static void work(http_connection *one)
{
    sk_host *host = one->port->host;
    if (one->stage == READING) take_head(one);
    else if (one->stage == ASKING && one->route.replies) take_replies(one);
    else if (one->stage == LOGGING_IN || one->stage == ASKING || one->stage == PAUSED) take_reply(one);
    else if (one->stage == RECEIVING || one->stage == WORKING) work_on_job(one);
    else if (one->stage == SENDING && !one->out.size) conclude(one);
    else if (one->stage == QUEUED && sk_clock_boot() - one->moved_at > queue_time_max)
        fail(one, 503, sk_slice_text("other queries have kept this node busy for two minutes: try again\n"));
    bool cut_short = one->stage == READING || one->stage == IDLE || one->stage == QUEUED ||
                     (one->stage == RECEIVING && one->progress == SK_HTTP_MORE);
    cut_short |= one->stage == WORKING && one->route.is_query;
    if (one->stream.ended && (cut_short || one->streaming)) sk_stream_cut(&one->stream, "it has gone");
    if (!one->client || !one->unsent.size) return;
    sk_host_input(host);
    size_t used = sk_node_client_receive(host->node, one->client, one->unsent);
    one->unsent = sk_slice_make(one->unsent.data + used, one->unsent.size - used);
}

void sk_http_port_turn(sk_http_port *port)
{
    port->due = false;
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        http_connection *one = SK_CONTAINER(at, http_connection, link);
        if (!one->due || one->stream.state != SK_STREAM_OPEN) continue;
        one->due = false;
        work(one);
    }
    give_turns(port);
}

// ---- Stream callbacks ----

// A request that comes before the response to the last is never looked at. That response closes the connection, and
// the client then sends it again (RFC 9112, 9.3.2).
static size_t on_receive(sk_stream *stream, sk_slice input)
{
    http_connection *one = connection_of(stream);
    size_t used = 0;
    if (one->stage == IDLE) {
        one->stage = READING;
        sk_stream_expire(stream, head_time_max, "its request took too long");
    }
    if (one->stage == READING || one->route.job) one->progress = sk_http_read(&one->request, input, &used);
    else if (one->streaming) sk_stream_cut(stream, "it sent more than one request");
    // The budget of strangers is too small for such a head. This file's limits of time and places remain.
    if (one->stage == READING && sk_http_has_long_target(&one->request)) sk_stream_trust(stream);
    one->closes |= used < input.size;
    schedule(one);
    return input.size;
}

// A body waits for the login.
static bool on_full(const sk_stream *stream)
{
    const http_connection *one = connection_of(stream);
    return one->request.body_size_max && one->progress == SK_HTTP_MORE;
}

static void on_drained(sk_stream *stream)
{
    http_connection *one = connection_of(stream);
    if (one->stage != SENDING) return;
    if (!one->rest.size) leave_queue(one);
    if (!one->closes && !one->rest.size) {
        await_request(one);
        return;
    }
    schedule(one);
    sk_host_input(one->port->host);
}

static void on_ended(sk_stream *stream)
{
    schedule(connection_of(stream));
}

static void on_closed(sk_stream *stream, const char *why)
{
    http_connection *one = connection_of(stream);
    release(one);
    leave_queue(one);
    drop_answer(one);
    sk_buffer_deinit(&one->out);
    sk_list_remove(&one->link);
    one->port->count--;
    sk_free(one);
}

static const sk_stream_ops stream_ops = {
    .first_read = SK_HTTP_HEAD_MAX,
    .receive = on_receive,
    .full = on_full,
    .drained = on_drained,
    .ended = on_ended,
    .closed = on_closed,
};

static const sk_stream_ops body_ops = {
    .first_read = SK_STREAM_READ_MAX,
    .receive = on_receive,
    .drained = on_drained,
    .ended = on_ended,
    .closed = on_closed,
};

// ---- Calls from the node ----

static void on_resume(sk_handle *handle)
{
    schedule(SK_CONTAINER(handle, http_connection, handle));
}

static void on_output(sk_handle *handle, sk_buffer *out)
{
    sk_buffer_append_slice(&SK_CONTAINER(handle, http_connection, handle)->reply, sk_buffer_slice(out));
    sk_buffer_clear(out);
    on_resume(handle);
}

static void on_close(sk_handle *handle, sk_buffer *out)
{
    on_output(handle, out);
    sk_buffer_deinit(out);
    SK_CONTAINER(handle, http_connection, handle)->client = NULL;
}

static const sk_handle_ops handle_ops = {.output = on_output, .close = on_close, .resume = on_resume};

// ---- Accepting ----

static http_connection *idlest(sk_http_port *port)
{
    http_connection *victim = NULL;
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        http_connection *one = SK_CONTAINER(at, http_connection, link);
        if (one->stage == IDLE && one->stream.state == SK_STREAM_OPEN && (!victim || one->number < victim->number))
            victim = one;
    }
    return victim;
}

// Of the connections that are not being served, the oldest of the source that has the most. So neither slow
// clients nor wrong logins keep other hosts out.
static http_connection *most_crowding(sk_http_port *port)
{
    const sk_budget_source *sources = port->host->security.budgets[SK_PORT_HTTP].sources;
    uint32_t counts[SK_BUDGET_SOURCES] = {0}, most = 0;
    http_connection *victim = NULL;
    for (sk_list *at = port->connections.previous; at != &port->connections; at = at->previous) {
        http_connection *one = SK_CONTAINER(at, http_connection, link);
        if (one->stream.state == SK_STREAM_BROKEN || one->stage == ASKING || one->stage == WORKING ||
            one->stage == PAUSED || one->place.state)
            continue;
        uint32_t count = ++counts[one->source - sources];
        if (count < most) continue;
        most = count;
        victim = one;
    }
    return victim;
}

// Those whose handshake or first head is unfinished.
static uint32_t count_pending(const sk_http_port *port)
{
    return port->host->security.budgets[SK_PORT_HTTP].count;
}

// Agents that flush on the same second are more than the port has places. They wait for
// each other as long as newcomers keep being served. Clients that stall or cannot log in use up the patience.
static bool is_busy(void *owner)
{
    sk_http_port *port = owner;
    bool full = count_unqueued(port) >= SK_HTTP_CONNECTIONS_MAX && !idlest(port);
    if (!full && count_pending(port) < SK_PORT_PENDING_MAX) return false;
    return sk_clock_boot() < port->patient_until || (full && !most_crowding(port));
}

static void make_room(sk_http_port *port)
{
    http_connection *victim = idlest(port);
    sk_stream_cut(&(victim ? victim : most_crowding(port))->stream, "its place is needed");
}

static void on_accepted(void *owner, int fd, const sk_socket_address *from)
{
    sk_http_port *port = owner;
    if (fd < 0) return;
    if (count_unqueued(port) >= SK_HTTP_CONNECTIONS_MAX) make_room(port);
    http_connection *one = sk_alloc_zeroed(sizeof *one);
    one->handle.ops = &handle_ops;
    one->port = port;
    expect_head(one);
    one->source = sk_budget_source_of(&port->host->security.budgets[SK_PORT_HTTP], from);
    sk_address_format(from, one->address);
    if (!sk_stream_accept(&one->stream, &port->host->streams, &stream_ops, fd)) {
        sk_free(one);
        return;
    }
    sk_list_push_back(&port->connections, &one->link);
    port->count++;
    if (count_unqueued(port) <= KEEP_ALIVE_UP_TO + 1 && count_pending(port) < SK_PORT_PENDING_MAX / 2)
        port->patient_until = sk_clock_boot() + patience;
    sk_stream_expire(&one->stream, head_time_max, "its request took too long");
    sk_security_admit(&port->host->security, &one->stream, SK_PORT_HTTP, from);
}

void sk_http_port_open(sk_http_port *port, sk_host *host, int listener, const char *hosts)
{
    *port = (sk_http_port){.host = host, .hosts = hosts};
    sk_list_init(&port->connections);
    sk_queue_init(&port->queue);
    uv_timer_init(&host->loop, &port->tick);
    port->tick.data = port;
    sk_listener_open(&port->listener, &host->loop, listener, host->sink, on_accepted, port);
    port->listener.is_busy = is_busy;
}

void sk_http_port_close(sk_http_port *port)
{
    sk_listener_close(&port->listener);
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        http_connection *one = SK_CONTAINER(at, http_connection, link);
        release(one);
        sk_stream_cut(&one->stream, "this node stops");
    }
    uv_close((uv_handle_t *)&port->tick, NULL);
}
