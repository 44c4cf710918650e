#include "cli/setup/request.h"

#include "cli/setup/texts.h"
#include "kit/cli.h"

#define HOST "[A-Za-z0-9:][A-Za-z0-9.:-]*"
#define BYTE "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"

enum option_group { TASK, CHANGE, FURTHER, OTHER };

static const struct setup_option {
    enum option_group group;
    size_t offset;
    const char *flag, *value, *help;
} options[] = {
#define OPTION(group, field, flag, value, help) {group, offsetof(sk_setup_request, field), flag, value, help},
#include "cli/setup/options.def"
#undef OPTION
};
enum { OPTION_COUNT = sizeof options / sizeof *options };

static void print_group(FILE *out, enum option_group group)
{
    for (const struct setup_option *one = options; one < options + OPTION_COUNT; one++) {
        if (one->group == group)
            fprintf(out, "  %s %-*s %s\n", one->flag, 24 - (int)strlen(one->flag), one->value ? one->value : "",
                    one->help);
    }
}

void sk_setup_print_help(FILE *out)
{
    fputs("Makes this machine a node of a site with TLS and users, and starts the services. Run it as root.\n\n"
          "  skein-setup ADDRESS [--nodes N]                       on the first of N machines (default 3)\n"
          "  skein-setup ADDRESS --join HOST:PORT --token TOKEN    on each of the others; the first prints this line\n"
          "  skein-setup ADDRESS --witness --join ...              a node that votes and stores no keys\n"
          "  skein-setup --agent                                   afterwards, on each that may run your services\n\n"
          "ADDRESS is the IP address or name at which other machines reach this one. "
          "Run it again to change that, or one of these:\n\n",
          out);
    print_group(out, CHANGE);
    fputs("\nOn a bad day, on one machine:\n\n"
          "  skein-setup --finish                       it was interrupted, or the saved login does not work\n"
          "  skein-setup ADDRESS --moved OTHER,OTHER    all machines have new addresses: this one's, and the others'\n"
          "  skein-setup --recover [--yes]              "
          "most machines are dead for good: the site goes on with this one's data\n"
          "  skein-setup ADDRESS --restore BACKUP       "
          "all are lost. BACKUP is a file, a folder, or an sftp:// or s3:// address\n"
          "  skein-setup --upgrade                      "
          "all machines have the new package; there is no way back afterwards\n"
          "\nFurther options:\n\n",
          out);
    print_group(out, FURTHER);
}

static bool is_flag(const char *word)
{
    return !strncmp(word, "--", 2);
}

// This function and the next two return NULL, or what is wrong.
static const char *read_words(sk_setup_request *request, size_t count, char *const *words, sk_arena *arena)
{
    if (!count) return SK_SETUP_NEEDS_ADDRESS;
    if (!is_flag(words[0]) && *words[0]) request->address = words[0];
    for (size_t at = !is_flag(words[0]); at < count; at++) {
        const struct setup_option *option = options;
        while (option < options + OPTION_COUNT && strcmp(option->flag, words[at]) != 0) option++;
        if (option == options + OPTION_COUNT) return sk_setup_format(arena, "there is no option %s", words[at]);
        if (option->group == TASK && request->task && strcmp(request->task, option->flag + 2) != 0)
            return sk_setup_format(arena, "--%s and %s do not go together", request->task, option->flag);
        if (option->group == TASK) request->task = option->flag + 2;
        const char *value = option->value && ++at < count ? words[at] : "";
        if (option->value && (!*value || is_flag(value) || strchr(value, '\n')))
            return sk_setup_format(arena, "%s needs a value", option->flag);
        *(const char **)(void *)((char *)request + option->offset) = value;
    }
    return NULL;
}

static bool is_unlike(const char *value, const char *pattern)
{
    return value && !sk_setup_matches(value, pattern);
}

static bool is_like(const char *value, const char *pattern)
{
    return value && sk_setup_matches(value, pattern);
}

static const char *check_usage(const sk_setup_request *asked)
{
    if (is_unlike(asked->address, "^" HOST "$") || (!asked->address && (asked->join || asked->backup || asked->moved)))
        return SK_SETUP_NEEDS_ADDRESS;
    if (is_unlike(asked->moved, "^" HOST "(, ?" HOST ")*$") || is_like(asked->moved, "\\.[0-9]+:"))
        return "--moved takes the other machines' addresses, such as 10.1.0.2,10.1.0.3";
    if (is_unlike(asked->nodes, "^[1-9]$")) return "--nodes takes a number from 1 to 9";
    if (is_unlike(asked->place, "^[1-9][0-9]{0,2}$")) return "--place takes the number of a node";
    if (!asked->join != !asked->token) return "--join and --token go together; sudo skein member add prints both";
    if (!asked->join && (asked->witness || asked->place)) return "--witness and --place need --join";
    if (asked->force && !asked->recover) return "--force needs --recover";
    if (asked->anew && !asked->join && !asked->backup) return "--anew needs --join or --restore";
    if (asked->revive_logins && !asked->backup && !asked->recover)
        return "--revive-logins needs --restore or --recover";
    if (asked->succeed && (!asked->backup || asked->rehearse)) return "--succeed needs --restore, without --rehearse";
    if (asked->rehearse && !asked->backup) return "--rehearse needs --restore";
    if (asked->rehearse && (asked->virtual_ip || asked->anew))
        return "a rehearsal takes no --virtual-ip and no --anew: it is for a spare machine";
    bool changes = asked->virtual_ip || asked->plain_port || asked->sync_every || asked->labels || asked->listeners;
    if (asked->agent && (asked->address || changes)) return "--agent takes no other option: set the machine up first";
    return asked->upgrade && (asked->address || changes) ? "--upgrade takes no other option" : NULL;
}

static const char *check_values(const sk_setup_request *asked)
{
    if (is_like(asked->address, "-ADDRESS") || is_like(asked->moved, "-ADDRESS"))
        return "replace ITS-ADDRESS, and the like, with the address of that machine";
    if (asked->join && (asked->virtual_ip || asked->sync_every))
        return "--virtual-ip and --sync-every are for a new site, or for a run without --join";
    if (is_unlike(asked->sync_every, "^(off|[1-9][0-9]{2,3}ms|([1-9]|[12][0-9]|30)s)$"))
        return "--sync-every takes a time from 100ms to 30s, such as 5s, or off";
    if (is_unlike(asked->virtual_ip, "^(off|(" BYTE "\\.){3}" BYTE "|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:]*)$"))
        return "--virtual-ip takes an IP address";
    if (is_unlike(asked->plain_port, "^off$") && !sk_setup_is_free_port(asked->plain_port))
        return "--plain-port takes a port from 1024 to 65535 that Skein does not use, such as 1883";
    return asked->plain_port && asked->witness ? "a witness serves no devices, so it takes no --plain-port" : NULL;
}

sk_setup_refusal sk_setup_request_read(sk_setup_request *request, size_t count, char *const *words, sk_arena *arena)
{
    *request = (sk_setup_request){.nodes = "3"};
    const char *why = read_words(request, count, words, arena);
    if (!why) why = check_usage(request);
    if (why) return (sk_setup_refusal){SK_EXIT_USAGE, why};
    if (request->join && !strchr(request->join, ':'))
        request->join = sk_setup_format(arena, "%s:%d", request->join, SK_DEFAULT_PORT);
    why = check_values(request);
    return (sk_setup_refusal){why ? SK_EXIT_FAILED : SK_EXIT_OK, why};
}
