#include "kit/server.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/words.h"
#include "kit/advice.h"
#include "kit/level_notice.h"
#include "kit/terminal.h"
#include "resp/errors.h"

enum { CONNECT_TIMEOUT_S = 10, REPLY_TIMEOUT_S = 120, ATTEMPTS_MAX = 10, WORDS_MAX = 16, SCAN_COUNT = 500 };
enum { PATIENCE_RENEWALS = 120, POLL_MS_MAX = 1000 };

void sk_server_init(sk_server *server)
{
    *server = (sk_server){.patience = REPLY_TIMEOUT_S * SK_S};
    sk_remote_init(&server->remote);
}

void sk_server_init_node(sk_server *server, const sk_verb *verb, const sk_endpoint *node, sk_ns patience)
{
    sk_server_init(server);
    server->verb = verb;
    server->endpoint = *node;
    if (patience) server->patience = patience;
}

void sk_server_init_cluster(sk_server *server, const sk_arguments *arguments, sk_ns patience)
{
    sk_server_init_node(server, arguments->verb, arguments->nodes, patience);
    server->nodes = arguments->nodes;
    server->node_count = arguments->node_count;
}

void sk_server_deinit(sk_server *server)
{
    sk_remote_deinit(&server->remote);
    sk_level_notice_end(server->verb, &server->endpoint, server->level_before);
    server->level_before = 0;
    sk_scratch_close(server->scratch);
}

int sk_server_complain(const sk_server *server)
{
    if (!server->code || !server->verb) return server->code;
    fprintf(stderr, "skein %s: %s\n", server->verb->name, server->problem);
    if (strcmp(server->verb->name, "call") != 0) sk_advice_print(server->problem);
    return server->code;
}

int sk_server_finish(sk_server *server)
{
    sk_server_deinit(server);
    return sk_server_complain(server);
}

void sk_server_fail(sk_server *server, int code, sk_slice why)
{
    if (server->code) return;
    server->code = code;
    sk_terminal_copy(server->problem, sizeof server->problem, why);
}

const sk_resp_value *sk_server_needed_reply(sk_server *server)
{
    const sk_resp_value *reply = sk_server_reply(server);
    if (reply->type == SK_RESP_FAILURE) sk_server_fail(server, SK_EXIT_FAILED, reply->text);
    return reply;
}

static void move_on(sk_server *server)
{
    sk_remote_close(&server->remote);
    if (server->node_count) server->node_index = (server->node_index + 1) % server->node_count;
}

// A frozen node's kernel still accepts connections. So while there is a choice, a node must answer before it gets a
// request that could not be sent again. Returns NULL, or what went wrong.
static const char *dial(sk_server *server, bool is_last)
{
    sk_remote *remote = &server->remote;
    sk_ns limit = is_last ? CONNECT_TIMEOUT_S * SK_S : SK_SERVER_GREETING;
    sk_ns deadline = sk_client_now() + (server->patience < limit ? server->patience : limit);
    if (server->node_count) server->endpoint = server->nodes[server->node_index];
    if (sk_remote_open(remote, &server->endpoint, deadline)) return remote->problem;
    if (is_last || server->endpoint.credentials.password) return NULL; // AUTH has been answered
    const sk_resp_value *reply;
    if (sk_remote_call(remote, 1, (sk_slice[]){sk_slice_text("PING")}, deadline, &reply)) return remote->problem;
    bool serves = reply->type != SK_RESP_FAILURE || sk_text_begins(reply->text, sk_slice_text("NOPERM "));
    return serves ? NULL : sk_terminal_copy(server->problem, sizeof server->problem, reply->text);
}

static void note_level(sk_server *server)
{
    if (server->code || server->level_before || !server->node_count || !server->verb) return;
    if (sk_level_notice_begin(server->verb, &server->remote, sk_client_now() + server->patience, &server->level_before))
        sk_server_fail(server, SK_EXIT_UNAVAILABLE, sk_slice_text(server->remote.problem));
}

int sk_server_open(sk_server *server)
{
    server->code = 0;
    server->early = NULL;
    sk_remote_close(&server->remote);
    sk_buffer problems = {0};
    for (size_t tried = 1; !server->code; tried++) {
        const char *problem = dial(server, tried >= server->node_count);
        if (!problem) break;
        sk_buffer_printf(&problems, "%s%s", problems.size ? "; " : "", problem);
        if (tried >= server->node_count) sk_server_fail(server, SK_EXIT_UNAVAILABLE, sk_buffer_slice(&problems));
        else move_on(server);
    }
    sk_buffer_deinit(&problems);
    if (server->password) {
        if (server->user)
            sk_server_send(server, "AUTH %s %s", sk_slice_text(server->user), sk_slice_text(server->password));
        else sk_server_send(server, "AUTH %s", sk_slice_text(server->password));
        sk_server_needed_reply(server);
    }
    note_level(server);
    if (server->local_reads) {
        sk_server_send(server, "READMODE local");
        sk_server_needed_reply(server);
    }
    if (server->resp3) {
        sk_server_send(server, "HELLO 3");
        sk_server_needed_reply(server);
    }
    if (server->space) {
        sk_server_send(server, "SELECT %s", sk_slice_text(server->space));
        sk_server_needed_reply(server);
    }
    if (server->database) {
        sk_server_send(server, "SELECT %u", (uint64_t)server->database);
        sk_server_needed_reply(server);
    }
    return server->code;
}

bool sk_server_retry(sk_server *server, int *attempts)
{
    if (server->code != SK_EXIT_UNAVAILABLE && server->code != SK_EXIT_TRY_LATER) return false;
    if (++*attempts == ATTEMPTS_MAX) return false;
    fprintf(stderr, "%s; trying again\n", server->problem);
    sleep(1);
    move_on(server);
    sk_server_open(server);
    return true;
}

int sk_server_call(sk_server *server, size_t argc, const sk_slice *argv)
{
    // A connection whose login was put off would repeat that answer for ever.
    if (server->remote.refused && server->code == SK_EXIT_TRY_LATER) sk_remote_close(&server->remote);
    for (size_t tried = 1;; tried++) {
        server->code = 0;
        server->reply = NULL;
        server->in_doubt = false;
        if (server->remote.state == SK_REMOTE_CLOSED && sk_server_open(server)) return server->code;
        sk_server_request(server, argc, argv);
        const sk_resp_value *reply = sk_server_reply(server);
        server->in_doubt = server->code == SK_EXIT_UNAVAILABLE;
        if (!server->in_doubt) server->reply = reply;
        if (server->reply && reply->type == SK_RESP_FAILURE) server->code = sk_cli_exit_code(reply->text);
        bool passes_on = server->code == SK_EXIT_TRY_LATER && tried < server->node_count;
        if (server->in_doubt || passes_on) move_on(server);
        if (!passes_on) return server->code;
    }
}

int sk_server_ask(sk_server *server, const char *const *words)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (; words[argc]; argc++) {
        SK_ASSERT(argc < WORDS_MAX);
        argv[argc] = sk_slice_text(words[argc]);
    }
    return sk_server_call(server, argc, argv);
}

void sk_server_check_io(sk_server *server, bool good)
{
    char why[SK_SERVER_PROBLEM_MAX];
    if (good) return;
    snprintf(why, sizeof why, "cannot write the file: %s", strerror(errno));
    sk_server_fail(server, SK_EXIT_CANNOT_CREATE, sk_slice_text(why));
}

void sk_server_request(sk_server *server, size_t argc, const sk_slice *argv)
{
    if (server->code) return;
    if (server->scratch) sk_scratch_request(server->scratch, server->database, argc, argv);
    else sk_remote_request(&server->remote, argc, argv);
}

void sk_server_send(sk_server *server, const char *format, ...)
{
    sk_slice argv[WORDS_MAX];
    char numbers[WORDS_MAX][24];
    size_t argc = 0;
    va_list values;
    va_start(values, format);
    for (; *format; argc++) {
        SK_ASSERT(argc < WORDS_MAX);
        size_t size = strcspn(format, " ");
        if (format[0] != '%') {
            argv[argc] = sk_slice_make(format, size);
        } else if (format[1] == 's') {
            argv[argc] = va_arg(values, sk_slice);
        } else {
            snprintf(numbers[argc], sizeof numbers[argc], "%" PRIu64, va_arg(values, uint64_t));
            argv[argc] = sk_slice_text(numbers[argc]);
        }
        format += size + (format[size] == ' ');
    }
    va_end(values);
    sk_server_request(server, argc, argv);
}

// 0: the error is one key's.
static int code_of(sk_slice error)
{
    if (sk_text_begins(error, sk_slice_text("OOM "))) return SK_EXIT_FAILED;
    // Writing a key twice does no harm.
    if (sk_refusal_kind_of(error.data, error.size) == SK_REFUSAL_DOUBT) return SK_EXIT_TRY_LATER;
    return sk_cli_exit_code(error) == SK_EXIT_FAILED ? 0 : sk_cli_exit_code(error);
}

bool sk_server_await(sk_server *server, sk_ns deadline)
{
    sk_remote *remote = &server->remote;
    for (bool polled = false; !server->code && !server->scratch && !server->early; polled = true) {
        const sk_resp_value *reply;
        int found = sk_remote_next(remote, &reply);
        sk_ns now = sk_client_now(), left_ms = deadline > now ? (deadline - now) / SK_MS + 1 : 0;
        if (!found && remote->state == SK_REMOTE_CLOSED) found = SK_ECONNECT;
        if (found > 0) server->early = reply;
        if (found > 0) break;
        if (!found && polled && !left_ms) return false;
        struct pollfd item = {.fd = remote->socket, .events = sk_remote_events(remote)};
        if (!found && poll(&item, 1, left_ms < POLL_MS_MAX ? (int)left_ms : POLL_MS_MAX) > 0)
            found = sk_remote_ready(remote, item.revents);
        if (found) sk_server_fail(server, SK_EXIT_UNAVAILABLE, sk_slice_text(remote->problem));
    }
    return true;
}

static bool is_alive(const sk_endpoint *endpoint)
{
    sk_remote other;
    const sk_resp_value *reply;
    sk_ns deadline = sk_client_now() + SK_SERVER_GREETING;
    sk_remote_init(&other);
    bool answers = !sk_remote_open(&other, endpoint, deadline) &&
                   !sk_remote_call(&other, 1, (sk_slice[]){sk_slice_text("PING")}, deadline, &reply);
    sk_remote_deinit(&other);
    return answers;
}

const sk_resp_value *sk_server_reply(sk_server *server)
{
    static const sk_resp_value failure = {.type = SK_RESP_FAILURE};
    const sk_resp_value *reply = &failure;
    for (int i = 0; server->waits_while_alive && i < PATIENCE_RENEWALS; i++) {
        if (sk_server_await(server, sk_client_now() + server->patience) || !is_alive(&server->endpoint)) break;
    }
    if (server->code) return reply;
    if (server->early) {
        reply = server->early;
        server->early = NULL;
    } else if (server->scratch) {
        reply = sk_scratch_reply(server->scratch);
    } else if (sk_remote_wait(&server->remote, sk_client_now() + (server->waits_while_alive ? 0 : server->patience),
                              &reply)) {
        sk_server_fail(server, SK_EXIT_UNAVAILABLE, sk_slice_text(server->remote.problem));
        return &failure;
    }
    if (reply->type == SK_RESP_FAILURE) sk_server_fail(server, code_of(reply->text), reply->text);
    return reply;
}

sk_resp_value sk_resp_copy(sk_arena *arena, const sk_resp_value *reply)
{
    sk_resp_value copy = *reply;
    copy.text = sk_arena_copy(arena, reply->text);
    copy.items = sk_arena_take(arena, reply->count * sizeof *copy.items);
    for (size_t i = 0; i < reply->count; i++) copy.items[i] = sk_resp_copy(arena, &reply->items[i]);
    return copy;
}

sk_resp_value sk_server_scan(sk_server *server, const char *pattern, uint64_t *cursor, sk_arena *arena)
{
    sk_server_send(server, "SCAN %u COUNT %u MATCH %s", *cursor, (uint64_t)SCAN_COUNT,
                   sk_slice_text(pattern ? pattern : "*"));
    const sk_resp_value *reply = sk_server_needed_reply(server);
    if (reply->count != 2) sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("the reply to SCAN is malformed"));
    sk_slice next = sk_resp_item(reply, 0)->text;
    *cursor = sk_migrate_take_number(&next);
    return sk_resp_copy(arena, sk_resp_item(reply, 1));
}

int sk_server_select_space(sk_server *server, const char *name)
{
    sk_server_send(server, "SPACE INFO %s", sk_slice_text(name));
    server->database = (unsigned long)sk_resp_field(sk_server_needed_reply(server), "number")->integer;
    return server->code ? server->code : sk_server_open(server);
}

int64_t sk_migrate_wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t sk_server_now_ms(const sk_server *server)
{
    return server->scratch ? SK_SCRATCH_NOW_MS : sk_migrate_wall_ms();
}

uint64_t sk_migrate_take_number(sk_slice *text)
{
    uint64_t number = 0;
    while (text->size) {
        uint8_t digit = (uint8_t)(*text->data++ - '0');
        text->size--;
        if (digit > 9) break;
        number = number * 10 + digit;
    }
    return number;
}

void sk_migrate_complain(const char *verb, sk_slice key, const char *why)
{
    enum { SHOWN_MAX = 200 };
    fprintf(stderr, "skein %s: ", verb);
    for (size_t i = 0; i < key.size && i < SHOWN_MAX; i++)
        fprintf(stderr, key.data[i] >= ' ' && key.data[i] <= '~' ? "%c" : "\\x%02x", key.data[i]);
    fprintf(stderr, "%s: %s\n", key.size > SHOWN_MAX ? "..." : "", why);
}
