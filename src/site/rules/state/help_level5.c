#include "site/rules/state/help_level5.h"

void sk_level5_rule_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "RULE <subcommand> [<arg> ...]. Subcommands are:",
        "CREATE <name> SERIES FILTER <condition> ... [WINDOW <ms> AGGREGATION <type> [EVERY <ms>]] [LATE <ms>]",
        "       [IDLE <ms>] [ABOVE|BELOW <value> [CLEAR <value>]] [TO <key>] [MAXLEN <count>] [CALL <function>]",
        "       [PUBLISH <topic>] [DESIRE <device> <patch when firing> <patch when resolved>] [KEYS <pattern>]",
        "       [OUTSIDE <low> <high> [CLEAR <low> <high>]] [CHANGE <time>] [STILL <time>]",
        "       [SEVERITY info|warning|critical] [FOR <time>] [REMIND <time>] [SAY <text>]",
        "       [UNKNOWN <time>|OFF] [VALID <low> <high>] [REPLACE]",
        "    Makes events of windows, thresholds and silence. With SEVERITY they are alarms: see ALARM HELP.",
        "CREATE <name> WHEN <query> [EVERY <time>] [SEVERITY ...]",
        "    Makes an alarm of each series that the PromQL query gives. A plain comparison takes the options above.",
        "CREATE <name> DEVICES [KIND <kind>] [SEVERITY ...]",
        "CREATE <name> HEALTH [SEVERITY ...]",
        "CREATE <name> EXTERNAL [SEVERITY ...]",
        "    Makes alarms of lost devices, of the nodes' troubles, or of what ALARM SET reports.",
        "CREATE <name> STREAM <key> CALL <function>",
        "    Calls the function once for each new entry.",
        "INFO <name>",
        "    Returns its definition, its alarms, its counts and its last error.",
        "LIST [<prefix>]",
        "    The same for all rules of one space.",
        "ALTER <name> UNKNOWN <time>|OFF",
        "    Says whether it makes alarms of what it does not know.",
        "RETIRE <series>",
        "    All rules pass that series by, until its next sample.",
        "PAUSE <name>",
        "RESUME <name>",
        "    Its input waits in between.",
        "TEST <name> <from> <to>",
        "    Returns what it would make of stored data, and changes nothing.",
        "DROP <name>",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

void sk_level5_alarm_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "ALARM <subcommand> [<arg> ...]. Subcommands are:",
        "LIST [<prefix> [SKIP <count>]]",
        "    Returns up to 1000 open alarms of one space, the most urgent first.",
        "ACK <rule> <id> [<comment>]",
        "    Says that somebody has seen it, which ends its reminders.",
        "SHELVE <rule> <series> <duration> [<comment>]",
        "    Nobody is notified of that series or device for so long. 0 ends that.",
        "QUIET <rule> <pattern> FOR <duration> | DURING <times> ZONE <zone> | OFF [COMMENT <text>]",
        "    Shelves all that match, once or at weekly times such as 'mon-fri 02:00-02:30'.",
        "SET <rule> [<name> <text> ...]",
        "    Tells an EXTERNAL rule all the conditions that hold.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

void sk_level5_receiver_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "RECEIVER <subcommand> [<arg> ...]. `skein connector add NAME notify` uses these. Subcommands are:",
        "SET <name> STREAM <key> TO <recipient> [TO <recipient> ...] [RULES <pattern>] [PREFIX <prefix>]",
        "    [SEVERITY <least>] [REMINDERS <n>] [BURST <n>] [DAILY <n>] [HOLD <ms>] [GATHER <ms>]",
        "    Makes or changes a receiver of the alarms of the rules that write to that stream.",
        "NEXT <name> [COUNT <count>] [SKIP <recipient> ...] [RETRY <recipient> ...]",
        "    Returns the alarms of the next message and its recipients, or how long it is until there is one.",
        "NOTE <name> TO|RETRY <recipient> [...] ALARMS <token> [...]",
        "    Pays for a message before it is sent. Returns its key, or nil if it is not due.",
        "CONFIRM <name> TO <recipient> [...] ALARMS <token> [...]",
        "    Says that they have the message. Returns for how many it was the last one noted.",
        "DEFER <name> TO <recipient> [...] ALARMS <token> [...]",
        "    Says that these alarms were refused, so that they go behind all others.",
        "INFO <name>",
        "    Returns the settings, and for each recipient the budget and how many alarms wait.",
        "DROP <name>",
        "    Removes the receiver.",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
