#include "cli/series/series.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/numbers.h"
#include "base/words.h"
#include "cli/series/exchange.h"
#include "cli/series/periods.h"
#include "cli/series/remove.h"
#include "cli/series/set.h"
#include "import/sheets/dates.h"
#include "cli/series/downsample.h"
#include "import/sheets/import.h"
#include "import/sheets/import_lines.h"
#include "cli/series/list.h"
#include "cli/series/query.h"
#include "cli/series/retire.h"
#include "import/sheets/zones.h"
#include "kit/consent.h"
#include "kit/duration.h"
#include "kit/site_clock.h"
#include "site/series/format/duration.h"
#include "cli/series/delete.h"

enum { CALL_TIMEOUT_S = 60 };

static const sk_flag flags[] = {
    {"--from", NULL, "TIME",
     "export, plot, query, delete, set: a date, milliseconds since 1970, or an age such as 90m, 12h, 7d"},
    {"--to", NULL, "TIME", "likewise; a date without a time is the start of that day"},
    {"--during", NULL, "PERIOD",
     "export, query: all of 2026, 2026-03 or 2026-03-14, in --tz or else this machine's zone"},
    {"--tz", NULL, "ZONE", "of dates that name none, and of an export: Europe/Berlin, +01:00 (default UTC)"},
    {"--time-column", NULL, "C", "import: its name or number (default: the first with dates)"},
    {"--value-column", NULL, "C", "import: the only column to store, by its name or number (default: all)"},
    {"--label-column", NULL, "C", "import: the columns that say which sensor a row is from, with commas, or none"},
    {"--time-unit", NULL, "UNIT", "import: times are numbers of s, ms, us or ns since 1970, or a spreadsheet's days"},
    {"--dates", NULL, "ORDER", "import: dmy, mdy or ymd, if the file does not show it"},
    {"--decimal", NULL, "MARK", "import: point or comma, if the file does not show it"},
    {"--missing", NULL, "VALUES", "import: what stands for no value, such as -9999, or none"},
    {"--database", NULL, "NAME", "import of InfluxDB's export: which one, as NAME or NAME/POLICY, or * for all"},
    {"--prefix", NULL, "TEXT", "import of line protocol: goes before each key, such as a space's prefix"},
    {"--separator", NULL, "TEXT", "import of line protocol: between measurement and field (default _)"},
    {"--resume", NULL, NULL, "import of line protocol: goes on where an earlier one stopped"},
    {"--state", NULL, "FILE", "where it notes how far it has come (default: the file's name and .resume)"},
    {"--dry-run", NULL, NULL,
     "import: only shows what it understands, and needs no node. remove, delete, downsample: says how much would go"},
    SK_FLAG_YES,
    {"--by", NULL, "UNIT", "export, query: one row for each hour, day, week, month or year of --tz"},
    {"--aggregate", NULL, "NAME", "what that row has: increase of a meter, mean, integral, sum, min, max, ..."},
    {"--dated", NULL, "WHEN", "with --aggregate sum: each amount is dated at the start or at the end of its time"},
    {"--gaps", NULL, NULL, "export: also has a row where a sensor's null has ended a value, which an import needs"},
    {"--drop", NULL, NULL, "downsample: ends the policy for future series. set: takes back what the pattern gave"},
    {"--give-up", NULL, NULL, "damage: deletes what is lost, so that the rest can be read; coarser buckets stay"},
    {"--long", NULL, NULL, "list: with each series' type, unit, hold, title and words"},
    {"--type", NULL, "TYPE", "set: gauge, counter or state"},
    {"--unit", NULL, "TEXT", "set: such as kWh"},
    {"--title", NULL, "TEXT", "set: what legends call it"},
    {"--hold", NULL, "HOLD", "set: for how long a value holds: a time such as 15m, change, or auto"},
    {"--forecast", NULL, "yes|no", "set: samples are dated ahead on purpose, and each counts from its time"},
    {"--valid", NULL, "LOW,HIGH", "set: other readings are the sensor's error codes"},
    {"--offset", NULL, "NUMBER", "set: is added to each reading, or to those since --from"},
    {"--scale", NULL, "NUMBER", "set: multiplies them first"},
    {"--falls", NULL, "HOW", "set: a meter that falls does a restart, is net, or has a register with wrap:SIZE"},
    {"--most", NULL, "AMOUNT/h", "set: a meter's faster steps do not count"},
    {"--exchanges", NULL, "LIST", "set: all of a meter's exchanges at once, as MILLISECONDS[:OLD[:NEW]],..."},
    {"--began", NULL, "MS", "set: the time from then to the first sample is a gap; damage --give-up sets it"},
    {"--relabelled", NULL, "MS", "set: earlier readings were written in another unit; 0 ends the note about that"},
    {"--deleted", NULL, "WHAT", "set: 0 keeps what another site has deleted so far, and ends the note; ignore: always"},
    {"--at", NULL, "TIME", "exchange: readings from then on are the new meter's. With --drop, takes that back"},
    {"--old", NULL, "READING", "exchange: the old meter's last"},
    {"--new", NULL, "READING", "exchange: the new meter's first"},
    {"--replace", NULL, NULL, "set: takes back the pattern's other fields. import: also if columns seem to have moved"},
    {"--alarms", NULL, "STREAM", "plot: where rules append their events (default: alarms, if it exists)"},
    {"--step", NULL, "TIME", "query with --from: such as 1h (default: what the plot can show)"},
    {"--lookback", NULL, "TIME", "query: for how long a series' newest sample counts (default: its hold, or 5m)"},
    {"--strict", NULL, NULL, "query: with Prometheus's arithmetic, whatever the space has chosen"},
    {"--names", NULL, NULL, "query: begins each line with its device's name, as it does on a terminal"},
    {"--csv", NULL, NULL, "query: prints all samples instead of a plot"},
    {"--width", NULL, "COLUMNS", "plot, query: default: the terminal's"},
    {"--json", NULL, NULL, "print JSON; export and plot print a line for each sample"},
    SK_FLAGS_SERVER,
};

static bool read_age(const char *text, uint64_t *age_ms)
{
    return text && text[strspn(text, "0123456789")] && sk_duration_read(text, 0, UINT64_MAX, age_ms);
}

// An age is only checked. count_back makes a time of it.
static bool read_bound(const char *text, uint64_t *out)
{
    sk_written_date written;
    if (!text[strspn(text, "0123456789")]) return sk_duration_parse(sk_slice_text(text), out);
    if (read_age(text, &(uint64_t){0})) return true;
    if (!sk_written_date_read(sk_slice_text(text), &written) || !sk_is_one_order(written.usual) ||
        !(written.valid & written.usual))
        return false;
    sk_date date = sk_written_date_as(&written, (enum sk_date_order)written.usual);
    int64_t ms = 0;
    bool exists = written.has_zone ? sk_date_to_ms(&date, &ms) : sk_zone_to_ms(&date, -1, false, &ms);
    *out = ms < 0 ? 0 : (uint64_t)ms;
    return exists;
}

// People mean the whole of their last day, but scripts rely on its start.
static void tell_of_last_day(const char *to)
{
    sk_written_date written;
    if (!to[strspn(to, "0123456789")] || !sk_written_date_read(sk_slice_text(to), &written) || written.has_clock)
        return;
    sk_date day = sk_written_date_as(&written, (enum sk_date_order)written.usual);
    fprintf(stderr,
            "skein series: --to %s ends at 00:00 of that day; --to %04d-%02d-%02dT23:59:59.999 includes the day\n", to,
            day.year, day.month, day.day);
}

static const char *start_of(const sk_arguments *arguments, const char *part)
{
    return sk_cli_value(arguments, !strcmp(part, "exchange") ? "--at" : "--from");
}

// Sets the zone, the bounds and the unit. Returns an exit code.
static int read_times(sk_series_session *session, const char *part)
{
    const sk_arguments *arguments = session->arguments;
    const char *zone = sk_cli_value(arguments, "--tz"), *during = sk_cli_value(arguments, "--during");
    const char *from = start_of(arguments, part), *to = sk_cli_value(arguments, "--to");
    bool exports = !strcmp(part, "export"), queries = !strcmp(part, "query");
    if (during && !zone) tzset();
    else if (!sk_zone_set(zone ? zone : "UTC"))
        return sk_cli_usage(arguments->verb, "'%s' is neither an offset nor in /usr/share/zoneinfo (package tzdata)",
                            zone);
    if ((from && !read_bound(from, &session->from)) || (to && !read_bound(to, &session->to)))
        return sk_cli_usage(arguments->verb,
                            "%s a date with the year first, milliseconds, or an age such as 90m, 7d or 1y",
                            !strcmp(part, "exchange") ? "--at takes" : "--from and --to take");
    sk_window period = {0};
    if (during && (from || to || !(exports || queries) || !sk_period_read(during, &period)))
        return sk_cli_usage(arguments->verb,
                            "export and query take --during 2026, 2026-03 or 2026-03-14 in place of --from and --to");
    if (during) session->from = period.from, session->to = period.end - 1;
    const char *by = sk_cli_value(arguments, "--by"), *aggregate = sk_cli_value(arguments, "--aggregate");
    session->by = by ? sk_calendar_unit_of(sk_slice_text(by)) : SK_CALENDAR_NONE;
    bool has_unit = session->by || (by && sk_slice_equal_nocase(sk_slice_text(by), "hour"));
    if ((by || aggregate) && !(has_unit && (aggregate ? exports && !strchr(aggregate, ',') : queries)))
        return sk_cli_usage(arguments->verb,
                            "export takes --by hour, day, week, month or year together with one "
                            "--aggregate, such as increase for a meter, sum or mean; query takes --by alone");
    if (sk_cli_value(arguments, "--gaps") && (by || !exports))
        return sk_cli_usage(arguments->verb, "--gaps goes with an export of samples");
    const char *dated = sk_cli_value(arguments, "--dated");
    bool sums = aggregate && sk_slice_equal_nocase(sk_slice_text(aggregate), "sum");
    if (dated && !(sums && sk_text_is_among(sk_slice_text(dated), "start end")))
        return sk_cli_usage(arguments->verb, "--dated takes start or end, and goes with --aggregate sum");
    return 0;
}

// Asks for the present if it matters, and sets the bounds that are ages. Returns an exit code.
static int count_back(sk_series_session *session, const char *part)
{
    uint64_t from_ms, to_ms;
    bool from_is_age = read_age(start_of(session->arguments, part), &from_ms);
    bool to_is_age = read_age(sk_cli_value(session->arguments, "--to"), &to_ms);
    if (!from_is_age && !to_is_age && !sk_text_is_among(sk_slice_text(part), "plot query")) return 0;
    session->now_ms = (uint64_t)sk_site_now_ms(&session->server);
    if (from_is_age) session->from = sk_minus(session->now_ms / 1000 * 1000, from_ms);
    if (to_is_age) session->to = sk_minus(session->now_ms / 1000 * 1000, to_ms);
    return sk_server_complain(&session->server);
}

static int run(const sk_arguments *arguments)
{
    const char *part = arguments->count ? arguments->list[0] : "", *to = sk_cli_value(arguments, "--to");
    sk_series_session session = {.arguments = arguments, .to = SK_TIME_MAX};
    int code = read_times(&session, part);
    if (code) return code;
    int (*act)(sk_series_session *) = NULL;
    if (!strcmp(part, "import") && arguments->count == 3) act = sk_series_import_csv;
    if (!strcmp(part, "import") && arguments->count == 2) act = sk_series_import_lines;
    if (!strcmp(part, "list") && arguments->count <= 2) act = sk_series_list;
    if (!strcmp(part, "set") && arguments->count <= 2) act = sk_series_set;
    if (!strcmp(part, "retire") && arguments->count >= 2) act = sk_series_run_retire;
    if (!strcmp(part, "exchange") && arguments->count == 2) act = sk_series_exchange;
    if (!strcmp(part, "downsample")) act = sk_series_downsample;
    if (!strcmp(part, "export") && arguments->count >= 2) act = sk_series_export_csv;
    if (!strcmp(part, "delete") && arguments->count == 2) act = sk_series_delete_period;
    if (!strcmp(part, "remove") && arguments->count == 2) act = sk_series_remove;
    if (!strcmp(part, "damage") && arguments->count == 1) act = sk_series_damage;
    if (!strcmp(part, "plot") && arguments->count == 2) act = sk_series_plot;
    if (!strcmp(part, "query") && arguments->count == 2) act = sk_series_evaluate;
    if (act == sk_series_plot && arguments->wants_json) act = sk_series_export_csv;
    if (!act)
        return sk_cli_usage(arguments->verb, "import takes a file, for CSV behind a key; export takes keys, plot one "
                                             "key, query one expression in quotes");
    if (sk_is_dry_run(arguments) && sk_text_is_among(sk_slice_text(part), "damage exchange retire set"))
        return sk_cli_usage(arguments->verb, "%s has no --dry-run", part);
    sk_server_init_cluster(&session.server, arguments, CALL_TIMEOUT_S * SK_S);
    if (to) tell_of_last_day(to);
    code = count_back(&session, part);
    if (!code) code = act(&session);
    sk_server_deinit(&session.server);
    if (!fflush(stdout) && !ferror(stdout)) return code;
    perror("skein series: the output is incomplete");
    return SK_EXIT_FAILED;
}

const sk_verb sk_verb_series = {
    .name = "series",
    .usage = "list [PATTERN] | set [PATTERN] | import [KEY] FILE | export KEY... | plot KEY | query PROMQL | "
             "exchange KEY | retire KEY... | remove SELECTOR | downsample [PATTERN [WORD...]] | delete KEY | damage",
    .summary = "lists, describes, draws, queries, imports, exports and downsamples series",
    .help =
        "list prints the keys of the series in all spaces, or those that match a pattern such as 'air*'.\n"
        "set says what the present and future series of a pattern measure. An empty value takes a field back:\n"
        "  skein series set 'energy*' --type counter --unit kWh --title 'Energy used'\n"
        "Without a pattern it lists what was set.\n"
        "import reads CSV as loggers and spreadsheets save it; - is standard input. One column of numbers goes to "
        "KEY,\n"
        "several to KEY_COLUMN. A key such as 'air{room=hall}' gives labels. Bad lines are named, the others are "
        "stored,\n"
        "and the exit code is then 1. An ambiguous file stores nothing. Importing a file again changes nothing.\n"
        "Without a key, import reads line protocol of any size, plain or gzip, as influx_inspect export writes it.\n"
        "export prints a column of times, and one for each key. A key with * or ? stands for all series that match.\n"
        "query prints the values of a PromQL expression now or at --to. With --from it draws each of its series:\n"
        "  skein series query 'avg by (room) (air_temp)' --from 7d --step 1h\n"
        "With --by or --during it prints a row for each period, and each range in the expression stands for that.\n"
        "exchange records that another meter took over --at a time, so that the jump is no use. Alone, it lists "
        "those.\n"
        "retire lets rules pass a series by and ends its alarms, until its next reading. Its samples stay.\n"
        "remove takes a key, a pattern or a selector such as '{device=\"gw\"}'. `skein undo` brings the series back.\n"
        "downsample takes the words of TS.DOWNSAMPLE SET, and waits until the present series are done:\n"
        "  skein series downsample 'air*' raw 30d keep avg,min,max 1h 10y\n"
        "Without words it lists the policies whose patterns begin with PATTERN.\n"
        "delete removes a key's samples and buckets from --from to --to, and names the buckets that reach beyond "
        "them.\n"
        "damage has the node read all its files, and lists the periods that it cannot read.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
