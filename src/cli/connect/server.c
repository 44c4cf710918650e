#include "cli/connect/server.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"

enum { CONNECT_TIMEOUT_S = 10, REPLY_TIMEOUT_S = 120, ATTEMPTS_MAX = 10, WORDS_MAX = 16, SCAN_COUNT = 500 };

void sk_server_init(sk_server *server)
{
    *server = (sk_server){0};
    sk_remote_init(&server->remote);
}

void sk_server_deinit(sk_server *server)
{
    sk_remote_deinit(&server->remote);
    sk_scratch_close(server->scratch);
}

void sk_server_fail(sk_server *server, int code, sk_slice why)
{
    if (server->code) return;
    server->code = code;
    size_t size = why.size < sizeof server->problem ? why.size : sizeof server->problem - 1;
    for (size_t i = 0; i < size; i++) server->problem[i] = why.data[i] < ' ' ? '?' : (char)why.data[i];
    server->problem[size] = 0;
}

const sk_resp_value *sk_server_needed_reply(sk_server *server)
{
    const sk_resp_value *reply = sk_server_reply(server);
    if (reply->type == SK_RESP_FAILURE) sk_server_fail(server, SK_EXIT_FAILED, reply->text);
    return reply;
}

int sk_server_open(sk_server *server)
{
    server->code = 0;
    sk_remote_close(&server->remote);
    if (sk_remote_open(&server->remote, &server->endpoint, sk_client_now() + CONNECT_TIMEOUT_S * SK_S))
        sk_server_fail(server, SK_EXIT_UNAVAILABLE, sk_slice_text(server->remote.problem));
    if (server->password) {
        if (server->user)
            sk_server_send(server, "AUTH %s %s", sk_slice_text(server->user), sk_slice_text(server->password));
        else sk_server_send(server, "AUTH %s", sk_slice_text(server->password));
        sk_server_needed_reply(server);
    }
    if (server->local_reads) {
        sk_server_send(server, "READMODE local");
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
    sk_server_open(server);
    return true;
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

static bool begins_with(sk_slice text, const char *word)
{
    return text.size >= strlen(word) && memcmp(text.data, word, strlen(word)) == 0;
}

// 0: the error is one key's.
static int code_of(sk_slice error)
{
    if (begins_with(error, "OOM ")) return SK_EXIT_FAILED;
    if (begins_with(error, "UNKNOWN ")) return SK_EXIT_TRY_LATER; // writing a key twice does no harm
    return sk_cli_exit_code(error) == SK_EXIT_FAILED ? 0 : sk_cli_exit_code(error);
}

const sk_resp_value *sk_server_reply(sk_server *server)
{
    static const sk_resp_value failure = {.type = SK_RESP_FAILURE};
    const sk_resp_value *reply = &failure;
    if (server->code) return reply;
    if (server->scratch) {
        reply = sk_scratch_reply(server->scratch);
    } else if (sk_remote_wait(&server->remote, sk_client_now() + REPLY_TIMEOUT_S * SK_S, &reply)) {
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
