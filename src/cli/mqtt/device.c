// skein device: a front end to the DEVICE command, which makes the secrets so that no node ever stores one.
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include "base/json_read.h"
#include "cli/connect/server.h"
#include "cli/terminal.h"
#include "client/text_file.h"
#include "crypto/sha256.h"
#include "site/registry/state/record.h"

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--json", NULL, NULL, "for find: one line of JSON for each device"},
};

enum { CALL_TIMEOUT_S = 30, WORDS_MAX = 1024, SECRET_BYTES = 16, FILE_SIZE_MAX = 1 << 30, BAD_LINES_SHOWN = 20 };

#define PAGE "100"

typedef struct session {
    sk_server server;
    json_t *words; // of the next request, behind DEVICE
} session;

// ---- Requests ----

static json_t *text_json(sk_slice text)
{
    return json_stringn_nocheck(text.size ? (const char *)text.data : "", text.size);
}

static void add_word(session *to, const char *word)
{
    json_array_append_new(to->words, json_string_nocheck(word));
}

static void add_words(session *to, const sk_arguments *arguments, int from)
{
    for (int i = from; i < arguments->count; i++) add_word(to, arguments->list[i]);
}

// Returns an exit code. An error that begins with `expected` is left to the caller.
static int call(session *in, const char *expected)
{
    sk_slice argv[1 + WORDS_MAX] = {sk_slice_text("DEVICE")};
    size_t count = json_array_size(in->words);
    if (count > WORDS_MAX) return sk_cli_usage(&sk_verb_device, "too many words");
    for (size_t i = 0; i < count; i++) {
        const json_t *word = json_array_get(in->words, i);
        argv[1 + i] = sk_slice_make(json_string_value(word), json_string_length(word));
    }
    int code = sk_server_call(&in->server, 1 + count, argv);
    json_array_clear(in->words);
    if (code && expected && sk_text_begins(sk_slice_text(in->server.problem), sk_slice_text(expected))) return 0;
    return sk_server_complain(&in->server);
}

static void add_hash(session *to, sk_slice secret)
{
    uint8_t digest[SK_SHA256_SIZE];
    sk_buffer hash = {0};
    sk_sha256(secret, digest);
    sk_text_append_hex(&hash, digest, sizeof digest);
    json_array_append_new(to->words, text_json(sk_buffer_slice(&hash)));
    sk_buffer_deinit(&hash);
}

// Fills the empty `secret`, and adds its hash as a word.
static int make_secret(session *to, sk_buffer *secret)
{
    uint8_t random[SECRET_BYTES];
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) {
        perror("skein device: getrandom");
        return SK_EXIT_FAILED;
    }
    sk_text_append_hex(secret, random, sizeof random);
    add_hash(to, sk_buffer_slice(secret));
    return 0;
}

static int print_secret(const char *id, const sk_buffer *secret)
{
    if (secret->size) printf("%s%s%.*s\n", id, *id ? " " : "", (int)secret->size, (const char *)secret->data);
    if (!fflush(stdout)) return 0;
    perror("skein device: the secret could not be written");
    return SK_EXIT_FAILED;
}

// add ID ..., secret ID, invite COUNT SECONDS ...
static int run_with_secret(session *in, const sk_arguments *arguments)
{
    const char *verb = arguments->list[0];
    bool invites = !strcmp(verb, "invite"), has_login = false;
    if (arguments->count < 2 + invites)
        return sk_cli_usage(arguments->verb, "%s needs %s", verb, invites ? "a count and seconds" : "an id");
    for (int i = 2; !strcmp(verb, "add") && i < arguments->count; i += 2) {
        sk_slice option = sk_slice_text(arguments->list[i]);
        has_login |= sk_slice_equal_nocase(option, "sha256") || sk_slice_equal_nocase(option, "certificate");
    }
    sk_buffer secret = {0};
    add_word(in, strcmp(verb, "secret") ? verb : "SET");
    if (!invites) add_word(in, arguments->list[1]);
    if (!invites && !has_login) add_word(in, "SHA256");
    int code = has_login ? 0 : make_secret(in, &secret);
    add_words(in, arguments, invites ? 1 : 2);
    if (!code) code = call(in, NULL);
    if (!code) code = print_secret("", &secret);
    sk_buffer_deinit(&secret);
    return code;
}

// ---- Showing ----

static bool is_one_of(const char *name, const char *names)
{
    return sk_text_is_among(sk_slice_text(name), names);
}

static json_t *map_json(const sk_resp_value *map, bool is_labels);

static json_t *value_json(const char *name, const sk_resp_value *value)
{
    if (value->type == SK_RESP_INTEGER)
        return is_one_of(name, "secret certificate disabled synced") ? json_boolean(value->integer)
                                                                     : json_integer(value->integer);
    if (!strcmp(name, "labels")) return map_json(value, true);
    if (value->type == SK_RESP_ARRAY) {
        json_t *list = json_array();
        for (size_t i = 0; i < value->count; i++) json_array_append_new(list, text_json(value->items[i].text));
        return list;
    }
    return text_json(value->text);
}

// Empty texts are left out.
static json_t *map_json(const sk_resp_value *map, bool is_labels)
{
    json_t *object = json_object();
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        char name[256];
        const sk_resp_value *value = &map->items[i + 1];
        snprintf(name, sizeof name, "%.*s", (int)map->items[i].text.size, (const char *)map->items[i].text.data);
        if (value->type != SK_RESP_BULK || value->text.size)
            json_object_set_new(object, name, value_json(is_labels ? "" : name, value));
    }
    return object;
}

// On one line. Twins are copied as they are, so that no number changes.
static void print_json(const sk_resp_value *map, const char *left_out)
{
    json_t *object = map_json(map, false);
    char separator = '{';
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        const json_t *value = json_object_iter_value(at);
        if (is_one_of(name, left_out)) continue;
        json_t *quoted = json_string(name);
        putchar(separator);
        json_dumpf(quoted, stdout, JSON_ENCODE_ANY);
        putchar(':');
        bool is_twin = is_one_of(name, "desired reported delta") && json_is_string(value);
        char *dumped = is_twin ? NULL : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
        sk_terminal_print_json(is_twin ? json_string_value(value) : dumped);
        free(dumped);
        json_decref(quoted);
        separator = ',';
    }
    puts(separator == '{' ? "{}" : "}");
    json_decref(object);
}

// The registry holds no control characters.
static void print_row(const sk_resp_value *device)
{
    static const struct {
        const char *name;
        int width;
    } columns[] = {{"id", 24}, {"presence", 9}, {"kind", 10}, {"place", 20}};
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        sk_slice text = device ? sk_resp_field(device, columns[i].name)->text : sk_slice_text(columns[i].name);
        printf("%-*.*s ", columns[i].width, text.size ? (int)text.size : 1, text.size ? (const char *)text.data : "-");
    }
    const sk_resp_value *list = device ? sk_resp_field(device, "capabilities") : NULL;
    for (size_t i = 0; list && i < list->count; i++)
        printf("%s%.*s", i ? "," : "", (int)list->items[i].text.size, (const char *)list->items[i].text.data);
    puts(device ? "" : "capabilities");
}

// find and export, a page at a time unless the words set an order or a limit.
static int run_list(session *in, const sk_arguments *arguments)
{
    bool exports = !strcmp(arguments->list[0], "export"), as_json = exports || sk_cli_value(arguments, "--json"),
         pages = true;
    for (int i = 1; i < arguments->count; i += 2) {
        sk_slice word = sk_slice_text(arguments->list[i]);
        pages &= !sk_slice_equal_nocase(word, "near") && !sk_slice_equal_nocase(word, "count");
    }
    for (json_t *after = NULL;;) {
        add_words(in, arguments, 0);
        add_word(in, "FULL");
        if (pages) add_word(in, "COUNT");
        if (pages) add_word(in, PAGE);
        if (after) add_word(in, "AFTER");
        if (after) json_array_append_new(in->words, after);
        int code = call(in, NULL);
        if (code) return code;
        if (!after && !as_json) print_row(NULL);
        for (size_t i = 0; i < in->server.reply->count; i++) {
            if (!as_json) print_row(&in->server.reply->items[i]);
            else
                print_json(&in->server.reply->items[i],
                           exports ? "presence since seen desired-version reported-version synced delta" : "");
        }
        if (!pages || !in->server.reply->count) break;
        after = text_json(sk_resp_field(&in->server.reply->items[in->server.reply->count - 1], "id")->text);
    }
    if (!fflush(stdout) && !ferror(stdout)) return 0;
    perror("skein device: the list could not be written");
    return SK_EXIT_FAILED;
}

static int run_plain(session *in, const sk_arguments *arguments)
{
    add_words(in, arguments, 0);
    int code = call(in, NULL);
    if (code) return code;
    const sk_resp_value *reply = in->server.reply;
    bool missing =
        !strcmp(arguments->list[0], "del") ? !reply->integer : !strcmp(arguments->list[0], "get") && !reply->count;
    if (missing) fputs("skein device: no such device\n", stderr);
    else if (!strcmp(arguments->list[0], "invitations"))
        for (size_t i = 0; i < reply->count; i++) print_json(&reply->items[i], "");
    else if (reply->type == SK_RESP_ARRAY) print_json(reply, "");
    else if (is_one_of(arguments->list[0], "desire report")) printf("%lld\n", (long long)reply->integer);
    return missing ? SK_EXIT_FAILED : 0;
}

// ---- Importing ----

static void add_buffer(session *to, sk_buffer *word)
{
    json_array_append_new(to->words, text_json(sk_buffer_slice(word)));
    sk_buffer_clear(word);
}

static void add_member(session *to, sk_slice name, sk_slice value)
{
    sk_buffer word = {0};
    enum sk_json_type type = sk_json_type_of(value);
    if (sk_slice_equal(name, sk_slice_text("\"labels\"")) && type == SK_JSON_OBJECT) {
        for (sk_slice text; sk_json_next(&value, &name, &text); add_buffer(to, &word)) {
            add_word(to, "LABEL");
            sk_json_append_unquoted(&word, name);
            sk_buffer_append_byte(&word, '=');
            sk_json_append_unquoted(&word, text);
        }
    } else if (type != SK_JSON_NULL) {
        sk_json_append_unquoted(&word, name);
        add_buffer(to, &word);
        if (type == SK_JSON_TRUE || type == SK_JSON_FALSE)
            sk_buffer_append_text(&word, type == SK_JSON_TRUE ? "yes" : "no");
        else if (type != SK_JSON_ARRAY) sk_json_append_unquoted(&word, value);
        for (sk_slice item; type == SK_JSON_ARRAY && sk_json_next(&value, NULL, &item);
             sk_json_append_unquoted(&word, item)) {
            if (word.size) sk_buffer_append_byte(&word, ',');
        }
        add_buffer(to, &word);
    }
    sk_buffer_deinit(&word);
}

static enum sk_json_type type_at(sk_slice device, const char *name)
{
    return sk_json_type_of(sk_json_member(device, sk_slice_text(name)));
}

static int import_twin(session *in, const char *id, const char *verb, sk_slice state)
{
    if (!state.size || sk_slice_equal(state, sk_slice_text("{}"))) return 0;
    add_word(in, verb);
    add_word(in, id);
    json_array_append_new(in->words, text_json(state));
    add_word(in, "IFVERSION"); // so an import that broke off can be repeated
    add_word(in, "0");
    return call(in, "CONFLICT");
}

// The words of DEVICE ADD. Returns NULL, or what is wrong with a secret that the line gives.
static const char *add_device(session *to, sk_slice device)
{
    sk_buffer text = {0};
    sk_json_append_unquoted(&text, sk_json_member(device, sk_slice_text("id")));
    add_word(to, "ADD");
    add_buffer(to, &text);
    for (sk_slice rest = device, name, value; sk_json_next(&rest, &name, &value);) {
        char plain[32];
        snprintf(plain, sizeof plain, "%.*s", (int)name.size - 2, (const char *)name.data + 1);
        if (!is_one_of(plain, "id secret adopted desired reported")) add_member(to, name, value);
    }
    const char *wrong = NULL;
    if (type_at(device, "secret") == SK_JSON_STRING) {
        sk_json_append_unquoted(&text, sk_json_member(device, sk_slice_text("secret")));
        if (text.size < SK_DEVICE_SECRET_MIN) wrong = "a secret needs 20 characters or more";
        if (type_at(device, "sha256") == SK_JSON_STRING) wrong = "give \"secret\" or \"sha256\", not both";
        add_word(to, "SHA256");
        add_hash(to, sk_buffer_slice(&text));
    } else if (type_at(device, "secret") > SK_JSON_TRUE) {
        wrong = "\"secret\" is a text, true or false";
    }
    sk_buffer_deinit(&text);
    return wrong;
}

static const char *check_twin(sk_slice state)
{
    if (!state.size) return NULL;
    return sk_json_type_of(state) == SK_JSON_OBJECT && state.size <= SK_TWIN_SIZE_MAX
               ? NULL
               : "desired and reported state are JSON objects of up to 32 KiB";
}

// Makes the node's checks, so that a bad line stops the import before it begins. False: `why` has been filled.
static bool check_line(session *in, sk_slice line, sk_buffer *why)
{
    sk_slice device, words[WORDS_MAX] = {0};
    if (!sk_json_read(line, &device) || type_at(device, "id") != SK_JSON_STRING) {
        sk_buffer_append_text(why, "expected a JSON object with an \"id\"");
        return false;
    }
    const char *wrong = add_device(in, device);
    size_t count = json_array_size(in->words), at;
    if (count + 3 > WORDS_MAX) wrong = "too many members and labels";
    for (size_t i = 0; !wrong && i < count; i++) {
        const json_t *word = json_array_get(in->words, i);
        words[i] = sk_slice_make(json_string_value(word), json_string_length(word));
    }
    if (!wrong && !sk_device_is_word(words[1])) wrong = "a device's id has up to 128 letters, digits and _-.:@";
    if (!wrong) wrong = check_twin(sk_json_member(device, sk_slice_text("desired")));
    if (!wrong) wrong = check_twin(sk_json_member(device, sk_slice_text("reported")));
    sk_device_draft draft = {0};
    if (!wrong && (wrong = sk_device_draft_edit(&draft, words + 2, count - 2, &at))) {
        sk_text_append_quoted(why, words[2 + at]);
        sk_buffer_append_byte(why, ' ');
    }
    if (wrong) sk_buffer_append_text(why, wrong);
    sk_device_draft_deinit(&draft);
    json_array_clear(in->words);
    return !wrong;
}

static bool check_lines(session *in, const char *path, sk_slice text)
{
    size_t number = 0, bad = 0;
    sk_buffer why = {0};
    for (sk_slice line; sk_text_next_line(&text, &line, &number); sk_buffer_clear(&why)) {
        if (line.size && !check_line(in, line, &why) && bad++ < BAD_LINES_SHOWN)
            fprintf(stderr, "skein device: %s, line %zu: %.*s\n", path, number, (int)why.size, (const char *)why.data);
    }
    if (bad > BAD_LINES_SHOWN) fprintf(stderr, "skein device: and %zu more bad lines\n", bad - BAD_LINES_SHOWN);
    sk_buffer_deinit(&why);
    return !bad;
}

static int import_device(session *in, sk_slice device, size_t *skipped)
{
    sk_buffer text = {0}, secret = {0};
    sk_json_append_unquoted(&text, sk_json_member(device, sk_slice_text("id")));
    sk_buffer_append_byte(&text, 0);
    const char *id = (const char *)text.data;
    add_device(in, device);
    enum sk_json_type given = type_at(device, "secret");
    bool needs_secret = !type_at(device, "sha256") && given != SK_JSON_FALSE && given != SK_JSON_STRING &&
                        type_at(device, "certificate") != SK_JSON_TRUE;
    if (needs_secret) add_word(in, "SHA256");
    int code = needs_secret ? make_secret(in, &secret) : 0;
    if (!code) code = call(in, "EXISTS");
    if (!code && in->server.reply->type == SK_RESP_FAILURE) ++*skipped;
    else if (!code) code = print_secret(id, &secret);
    if (!code) code = import_twin(in, id, "DESIRE", sk_json_member(device, sk_slice_text("desired")));
    if (!code) code = import_twin(in, id, "REPORT", sk_json_member(device, sk_slice_text("reported")));
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&secret);
    return code;
}

static int run_import(session *in, const sk_arguments *arguments)
{
    if (arguments->count != 2) return sk_cli_usage(arguments->verb, "import takes one file");
    const char *path = arguments->list[1];
    sk_buffer text = {0};
    const char *problem = sk_text_file_read(path, FILE_SIZE_MAX, &text);
    if (problem) fprintf(stderr, "skein device: %s: %s\n", path, problem);
    int code = problem || !check_lines(in, path, sk_buffer_slice(&text)) ? SK_EXIT_FAILED : 0;
    size_t count = 0, skipped = 0, number = 0;
    for (sk_slice rest = sk_buffer_slice(&text), line, device; !code && sk_text_next_line(&rest, &line, &number);) {
        if (!sk_json_read(line, &device)) continue; // an empty line
        code = import_device(in, device, &skipped);
        count += !code;
        if (code) fprintf(stderr, "skein device: %s, line %zu: the import ends here\n", path, number);
    }
    if (!problem)
        fprintf(stderr, "%zu devices added, %zu were there already\n", count - (skipped < count ? skipped : count),
                skipped);
    sk_buffer_deinit(&text);
    return code;
}

static int run(const sk_arguments *arguments)
{
    const char *verb = arguments->count ? arguments->list[0] : "";
    if (!is_one_of(verb,
                   "add secret invite invitations set del get desire report find stats adopt adoptions export import"))
        return sk_cli_usage(
            arguments->verb,
            "expected add, set, secret, del, get, find, desire, report, invite, adopt, export or import");
    session in = {.words = json_array()};
    sk_server_init_cluster(&in.server, arguments, CALL_TIMEOUT_S * SK_S);
    int code = sk_server_open(&in.server);
    if (code) {
        sk_server_complain(&in.server);
    } else if (is_one_of(verb, "add secret invite")) {
        code = run_with_secret(&in, arguments);
    } else if (is_one_of(verb, "find export")) {
        code = run_list(&in, arguments);
    } else {
        code = strcmp(verb, "import") ? run_plain(&in, arguments) : run_import(&in, arguments);
    }
    sk_server_deinit(&in.server);
    json_decref(in.words);
    return code;
}

const sk_verb sk_verb_device = {
    .name = "device",
    .usage = "add ID ... | set ID ... | secret ID | del ID | get ID | find ... | desire ID PATCH | invite ... | adopt "
             "... | export | import FILE",
    .summary = "registers, finds and steers devices",
    .help = "  add ID [OPTION VALUE ...]   registers a device, and prints its secret: the MQTT password for user ID\n"
            "  set ID OPTION VALUE ...     changes it; `disabled yes` disconnects it and keeps it out\n"
            "  secret ID                   prints a new secret; the old one ends at once\n"
            "  del ID                      removes it\n"
            "  get ID                      its description, presence and twin, as JSON\n"
            "  find [CONDITION ...]        kind K, capability C, label NAME[=VALUE], place P, via ID, presence P,\n"
            "                              near LONGITUDE LATITUDE METRES, count N\n"
            "  stats                       how many are online, sleeping, offline and lost\n"
            "  desire|report ID PATCH      applies a JSON merge patch to its twin, and prints the version\n"
            "  invite COUNT SECONDS [OPTION VALUE ...]\n"
            "                              prints a token with which devices register themselves\n"
            "  adopt homeassistant|homie [prefix TOPIC] [off]\n"
            "                              registers the devices that announce themselves\n"
            "  invitations, adoptions      lists those two\n"
            "  export [CONDITION ...]      prints a line of JSON for each device, with the hash of its secret\n"
            "  import FILE                 adds those of such lines, and prints ID SECRET for each without a login\n"
            "\n"
            "Options: kind, name, manufacturer, model, firmware, place, longitude, latitude, capabilities A,B,\n"
            "label NAME=VALUE, every SECONDS, via ID, user NAME, sha256 HASH, certificate yes, disabled yes.\n"
            "See docs/using/devices.md.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
