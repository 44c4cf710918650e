// skein board: the dashboard's boards (base/boards.h), for scripts and the site's file.
#include "cli/board/board.h"

#include <stdio.h>

#include "base/boards.h"
#include "base/text.h"
#include "base/words.h"
#include "kit/action.h"
#include "kit/output.h"
#include "kit/spelling.h"
#include "site/series/format/selector.h"

static bool is_kind(sk_slice word)
{
    return sk_slice_equal(word, sk_slice_text("reading")) || sk_slice_equal(word, sk_slice_text("query"));
}

static sk_word_list *find(const sk_ring *boards, sk_slice name)
{
    for (size_t i = 0; i < boards->count; i++) {
        sk_word_list *board = sk_ring_at(boards, i);
        if (sk_slice_equal(sk_slice_text(board->list[0]), name)) return board;
    }
    return NULL;
}

static bool ask_pins(sk_server *server)
{
    return !sk_server_ask(server, (const char *const[]){"ZRANGE", SK_BOARDS_KEY, "0", "-1", NULL});
}

void sk_boards_read(sk_server *server, sk_arena *arena, sk_ring *out)
{
    if (!ask_pins(server)) return;
    for (size_t i = 0; i < server->reply->count; i++) {
        sk_slice rest = server->reply->items[i].text, name, kind;
        if (!sk_text_next(&rest, '\t', &name) || !sk_text_next(&rest, '\t', &kind) || !is_kind(kind)) continue;
        sk_word_list *board = find(out, name);
        if (!board) {
            board = sk_ring_push(out);
            *board = (sk_word_list){.arena = arena};
            sk_words_add_slice(board, name);
        }
        sk_words_add_slice(board, kind);
        sk_words_add_slice(board, rest);
    }
}

static json_t *board_json(const sk_word_list *board)
{
    json_t *pins = json_array();
    for (size_t i = 1; i + 1 < board->count; i += 2)
        json_array_append_new(pins,
                              json_pack("{s:o}", board->list[i], sk_output_bytes(sk_slice_text(board->list[i + 1]))));
    return json_pack("{s:o, s:o}", "name", sk_output_bytes(sk_slice_text(board->list[0])), "pins", pins);
}

static void refuse_unknown(sk_server *server)
{
    sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("there is no such board: see skein board list"));
}

static int show(sk_server *server, const sk_arguments *arguments)
{
    bool wants_json = sk_output_wants_json(arguments), wants_one = arguments->count > 1;
    sk_arena arena = {0};
    sk_ring boards;
    sk_ring_init(&boards, sizeof(sk_word_list));
    sk_boards_read(server, &arena, &boards);
    json_t *all = json_array();
    for (size_t i = 0; i < boards.count; i++) {
        const sk_word_list *board = sk_ring_at(&boards, i);
        if (wants_one && strcmp(board->list[0], arguments->list[1]) != 0) continue;
        json_array_append_new(all, board_json(board));
        if (!wants_json) puts(sk_words_quote(board));
    }
    if (!server->code && wants_one && !json_array_size(all)) refuse_unknown(server);
    if (!server->code && wants_json) sk_output_json(wants_one ? json_array_get(all, 0) : all);
    json_decref(all);
    sk_ring_deinit(&boards);
    sk_arena_deinit(&arena);
    return 0;
}

// Removes the board's pins, but for those among `kept`. Returns how many it has removed.
static size_t unpin_others(sk_server *server, const char *board, const sk_word_list *kept)
{
    sk_word_list request = {.arena = kept->arena};
    sk_words_add_each(&request, "ZREM " SK_BOARDS_KEY);
    if (!ask_pins(server)) return 0;
    for (size_t i = 0; i < server->reply->count; i++) {
        sk_slice pin = server->reply->items[i].text, rest = pin;
        bool goes = sk_text_take(&rest, board) && sk_text_take(&rest, "\t");
        for (size_t k = 0; goes && k < kept->count; k++) goes = !sk_slice_equal(pin, sk_slice_text(kept->list[k]));
        if (goes) sk_words_add_slice(&request, pin);
    }
    if (request.count > 2) (void)sk_words_call(server, &request);
    return request.count - 2;
}

static void print_done(const sk_server *server, const sk_arguments *arguments)
{
    if (!server->code && sk_output_wants_json(arguments))
        sk_output_json_line("{s:o}", "name", sk_output_bytes(sk_slice_text(arguments->list[1])));
}

static void add_pin(sk_word_list *request, const sk_arguments *arguments, int at)
{
    sk_slice text = sk_slice_text(arguments->list[at + 1]);
    sk_buffer pin = {0};
    sk_buffer_printf(&pin, "%s\t%s\t", arguments->list[1], arguments->list[at]);
    if (!strcmp(arguments->list[at], "query")) sk_selector_quote(&pin, text);
    else if (!sk_spelling_find(&pin, arguments, text)) sk_buffer_append_slice(&pin, text);
    sk_words_add_number(request, at / 2);
    sk_words_add_slice(request, sk_buffer_slice(&pin));
    sk_buffer_deinit(&pin);
}

static bool exists(sk_server *server, sk_arena *arena, const char *name)
{
    sk_ring boards;
    sk_ring_init(&boards, sizeof(sk_word_list));
    sk_boards_read(server, arena, &boards);
    bool found = find(&boards, sk_slice_text(name));
    sk_ring_deinit(&boards);
    return found;
}

// The new pins come before the old ones go, so a failure in between loses none.
static int add(sk_server *server, const sk_arguments *arguments)
{
    const char *name = arguments->list[1];
    if (!*name || strlen(name) > SK_BOARD_NAME_SIZE_MAX || strpbrk(name, "\t\r\n"))
        return sk_cli_usage(arguments->verb, "a board's name is a line of up to %d bytes, without tabs",
                            SK_BOARD_NAME_SIZE_MAX);
    for (int at = 2; at < arguments->count; at += 2) {
        if (at + 1 == arguments->count || !is_kind(sk_slice_text(arguments->list[at])) || !*arguments->list[at + 1])
            return sk_cli_usage(arguments->verb, "each pin is two words: reading KEY, or query PROMQL");
    }
    sk_arena arena = {0};
    sk_word_list request = {.arena = &arena};
    if (!sk_cli_value(arguments, "--replace") && exists(server, &arena, name))
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("this board exists: --replace gives it these pins"));
    sk_words_add_each(&request, "ZADD " SK_BOARDS_KEY);
    for (int at = 2; at < arguments->count && !server->code; at += 2) add_pin(&request, arguments, at);
    if (!server->code && !sk_words_call(server, &request)) (void)unpin_others(server, name, &request);
    print_done(server, arguments);
    sk_arena_deinit(&arena);
    return 0;
}

static int remove_board(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    if (!unpin_others(server, arguments->list[1], &(sk_word_list){.arena = &arena}) && !server->code)
        refuse_unknown(server);
    print_done(server, arguments);
    sk_arena_deinit(&arena);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"list", 1, 1, show},
                                        {"show", 2, 2, show},
                                        {"add", 3, 2 + 2 * SK_BOARD_PINS_MAX, add},
                                        {"remove", 2, 2, remove_board},
                                        {0}};
    return sk_action_run(arguments, actions, "say list, show NAME, remove NAME, or add NAME with 1 to 24 pins");
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--replace", NULL, NULL, "add: if the board exists, replace its pins"},
    SK_FLAG_JSON,
};

const sk_verb sk_verb_board = {
    .name = "board",
    .usage = "list | show NAME | add NAME PIN... | remove NAME",
    .summary = "keeps the dashboard's boards, on which readings and queries are pinned",
    .help = "  skein board add Cellar reading 'temperature{device=\"freezer\"}' query 'sum(power)'\n\n"
            "A PIN is two words: `reading KEY`, or `query PROMQL`. See docs/manual/dashboard.md.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
