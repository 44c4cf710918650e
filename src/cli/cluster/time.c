// skein time: shows the site's time, and confirms it where no time server does.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/calendar.h"
#include "kit/action.h"
#include "kit/ask.h"
#include "kit/duration.h"
#include "kit/output.h"

enum { NEAR_MS = 5000 };

static bool ask_clock(sk_server *server)
{
    return !sk_server_ask(server, (const char *const[]){"NODE", "CLOCK", NULL});
}

static int64_t field(const sk_server *server, const char *name)
{
    return sk_resp_field(server->reply, name)->integer;
}

static int show(sk_server *server, const sk_arguments *arguments)
{
    if (!ask_clock(server)) return 0;
    bool is_guess = field(server, "guessed");
    if (sk_output_wants_json(arguments)) {
        sk_output_json_line("{s:I,s:I,s:b}", "site", (json_int_t)field(server, "site"), "machine",
                            (json_int_t)field(server, "machine"), "guessed", is_guess);
        return 0;
    }
    char text[64] = "unknown";
    struct tm local;
    if (localtime_r(&(time_t){(time_t)(field(server, "site") / 1000)}, &local))
        (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S %Z", &local);
    printf("The site's time is %s.\n", text);
    if (is_guess)
        printf(
            "That is a guess, since the site was off and no time server has set its clocks. Look at a watch, and run:\n"
            "    sudo skein time confirm 'YYYY-MM-DD HH:MM'\n");
    return 0;
}

// A date without a zone is in this machine's local time, as for date(1).
static bool read_date(const char *text, int64_t *ms)
{
    const size_t with_minutes = strlen("2031-05-17 08:15"), with_seconds = with_minutes + strlen(":00");
    char whole[64];
    sk_date date;
    snprintf(whole, sizeof whole, "%.40s%s", text, strlen(text) == with_minutes ? ":00" : "");
    if (strlen(whole) < with_seconds || !sk_date_read(sk_slice_text(whole), &date) || !sk_date_to_ms(&date, ms))
        return false;
    if (strpbrk(whole + with_seconds, "Zz+-")) return true;
    struct tm local;
    if (!gmtime_r(&(time_t){(time_t)(*ms / 1000)}, &local)) return false;
    local.tm_isdst = -1;
    *ms = (int64_t)mktime(&local) * 1000;
    return *ms > 0;
}

static int confirm(sk_server *server, const sk_arguments *arguments)
{
    int64_t now_ms = sk_wall_ms();
    if (strcmp(arguments->list[1], "now") != 0 && !read_date(arguments->list[1], &now_ms))
        return sk_cli_usage(arguments->verb, "give the date and time as in '2031-05-17 08:15', or say now");
    sk_ns began = sk_client_now();
    char number[24];
    if (!ask_clock(server)) return 0; // finding a node may take a while
    snprintf(number, sizeof number, "%" PRId64, now_ms + (int64_t)((sk_client_now() - began) / SK_MS));
    const char *force = sk_cli_value(arguments, "--force") ? "FORCE" : NULL;
    if (sk_server_ask(server, (const char *const[]){"NODE", "SETTIME", number, force, NULL})) return 0;
    for (sk_ns deadline = sk_client_now() + SK_ASK_PATIENCE; sk_client_now() < deadline; sk_client_sleep(100 * SK_MS)) {
        if (!ask_clock(server)) return 0;
        int64_t error_ms = field(server, "site") - now_ms - (int64_t)((sk_client_now() - began) / SK_MS);
        if (!field(server, "guessed") && llabs(error_ms) <= NEAR_MS) return show(server, arguments);
    }
    sk_server_fail(server, SK_EXIT_TRY_LATER, sk_slice_text("the site has not taken that time: see skein status"));
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"show", 1, 1, show}, {"confirm", 2, 2, confirm}, {0}};
    if (arguments->count)
        return sk_action_run(arguments, actions, "say show, confirm 'YYYY-MM-DD HH:MM' or confirm now");
    sk_server server;
    sk_server_init_cluster(&server, arguments, SK_ASK_PATIENCE);
    (void)show(&server, arguments);
    return sk_server_finish(&server);
}

static const sk_flag flags[] = {
    SK_FLAGS_SERVER, SK_FLAG_JSON, {"--force", NULL, NULL, "take a time before what is stored, or over 30 days ahead"}};

const sk_verb sk_verb_time = {
    .name = "time",
    .usage = "[show] | confirm (DATE | now)",
    .summary = "shows the site's time, or confirms it after a power cut",
    .help = "  show           the site's time, and whether it is a guess\n"
            "  confirm DATE   says what time it is, as in '2031-05-17 08:15', in this machine's zone\n"
            "  confirm now    takes the clock of the machine on which you type this\n"
            "Only a site without a time server and without clock batteries needs that.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
