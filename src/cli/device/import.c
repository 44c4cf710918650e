// import FILE: lines of JSON, or a spreadsheet. The whole file is checked first, and then added in transactions. If the
// registry refuses a device, the new secrets cannot be printed, or a signal comes, what has been added is removed again.
// Each transaction's secrets are printed before the next, so that not even a kill leaves many whose secret nobody has.
#include <signal.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/json_read.h"
#include "cli/device/edits.h"
#include "cli/device/print.h"
#include "cli/device/profiles.h"
#include "import/sheets/device_sheet.h"
#include "cli/device/words.h"
#include "client/text_file.h"
#include "kit/errors.h"
#include "kit/output.h"
#include "site/registry/state/record.h"

// All of a file is in memory, at about 2 KiB for each device.
enum { FILE_SIZE_MAX = 64 << 20, DEVICES_MAX = 200000, BAD_LINES_SHOWN = 20 };

typedef struct device_import {
    sk_device_session *session;
    const char *path;
    size_t bad, skipped;
    json_t *devices; // id -> its JSON, in the order of the file
    json_t *lines;   // id -> its line's number
    json_t *old;     // id -> its JSON, for those that the registry has
    json_t *secrets; // id -> its new secret; null once that is printed
    json_t *added;   // ids, as keys
    json_t *cleared; // the options that empty all columns of a spreadsheet, in pairs
    bool has_titles, has_printed;
} device_import;

// ---- One device ----

static void add_buffer(sk_device_session *to, sk_buffer *word)
{
    sk_device_add_text(to, sk_buffer_slice(word));
    sk_buffer_clear(word);
}

static void add_member(sk_device_session *to, sk_slice name, sk_slice value)
{
    sk_buffer word = {0};
    enum sk_json_type type = sk_json_type_of(value);
    if (sk_slice_equal(name, sk_slice_text("\"labels\"")) && type == SK_JSON_OBJECT) {
        for (sk_slice text; sk_json_next(&value, &name, &text); add_buffer(to, &word)) {
            sk_device_add_word(to, "LABEL");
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

// The words of DEVICE ADD. Returns NULL, or what is wrong with a secret that the line gives.
static const char *add_device(sk_device_session *to, sk_slice device)
{
    sk_buffer text = {0};
    sk_json_append_unquoted(&text, sk_json_member(device, sk_slice_text("id")));
    sk_device_add_word(to, "ADD");
    add_buffer(to, &text);
    for (sk_slice rest = device, name, value; sk_json_next(&rest, &name, &value);) {
        char plain[32];
        snprintf(plain, sizeof plain, "%.*s", (int)name.size - 2, (const char *)name.data + 1);
        if (!sk_device_is_one_of(plain, "id secret adopted desired reported fingerprint")) add_member(to, name, value);
    }
    if (type_at(device, "fingerprint"))
        add_member(to, sk_slice_text("\"certificate\""), sk_json_member(device, sk_slice_text("fingerprint")));
    const char *wrong = NULL;
    if (type_at(device, "secret") == SK_JSON_STRING) {
        sk_json_append_unquoted(&text, sk_json_member(device, sk_slice_text("secret")));
        if (text.size < SK_DEVICE_SECRET_MIN) wrong = "a secret needs 20 characters or more";
        if (type_at(device, "sha256") == SK_JSON_STRING) wrong = "give \"secret\" or \"sha256\", not both";
        sk_device_add_word(to, "SHA256");
        sk_device_add_hash(to, sk_buffer_slice(&text));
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
static bool check_line(sk_device_session *in, sk_slice line, sk_buffer *why)
{
    sk_slice device, words[SK_DEVICE_WORDS_MAX] = {0};
    if (!sk_json_read(line, &device) || type_at(device, "id") != SK_JSON_STRING) {
        sk_buffer_append_text(why, "expected a JSON object with an \"id\"");
        return false;
    }
    const char *wrong = add_device(in, device);
    size_t count = json_array_size(in->words), at;
    if (count + 3 > SK_DEVICE_WORDS_MAX) wrong = "too many members and labels";
    for (size_t i = 0; !wrong && i < count; i++) words[i] = sk_device_slice(json_array_get(in->words, i));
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

// ---- Reading the file ----

static void complain(device_import *job, size_t number, sk_slice why)
{
    if (job->bad++ < BAD_LINES_SHOWN)
        fprintf(stderr, "skein device: %s, line %zu: %.*s\n", job->path, number, (int)why.size, (const char *)why.data);
}

// Of two lines of JSON with one id the first counts. In a spreadsheet that is a slip, and two devices would share it.
static void take_line(device_import *job, sk_slice line, size_t number, bool is_row, sk_buffer *why)
{
    sk_buffer id = {0};
    if (json_object_size(job->devices) == DEVICES_MAX) {
        if (!job->bad) complain(job, number, sk_slice_text("a file has 200,000 devices at most: split it"));
        sk_buffer_clear(why);
        return;
    }
    if (!why->size && is_row && !type_at(line, "id")) sk_buffer_append_text(why, "it has no id");
    if (!why->size && check_line(job->session, line, why) && sk_json_read(line, &line)) {
        sk_json_append_unquoted(&id, sk_json_member(line, sk_slice_text("id")));
        sk_buffer_append_byte(&id, 0);
        const json_t *before = json_object_get(job->lines, (const char *)id.data);
        if (before && is_row) sk_buffer_printf(why, "line %lld has the same id", (long long)json_integer_value(before));
        job->skipped += before != NULL;
        if (!before) json_object_set_new(job->lines, (const char *)id.data, json_integer((json_int_t)number));
        if (!before) json_object_set_new(job->devices, (const char *)id.data, sk_device_text(line));
    }
    if (why->size) complain(job, number, sk_buffer_slice(why));
    sk_buffer_clear(why);
    sk_buffer_deinit(&id);
}

static void note_columns(device_import *job, const sk_device_sheet *sheet)
{
    sk_buffer value = {0};
    for (size_t i = 0; i < sheet->titles.count; i++, sk_buffer_clear(&value)) {
        const char *option = sk_device_sheet_clearing(sheet, i, &value);
        if (option) json_array_append_new(job->cleared, json_string(option));
        if (option) json_array_append_new(job->cleared, sk_device_text(sk_buffer_slice(&value)));
    }
    sk_buffer_deinit(&value);
}

static void read_file(device_import *job, sk_slice text)
{
    sk_device_sheet *sheet = sk_alloc(sizeof *sheet);
    sk_buffer json = {0}, why = {0};
    sk_slice start = sk_text_trim(text);
    size_t number = 0;
    if (!sk_text_take(&start, "{") && sk_device_sheet_open(sheet, text)) {
        if (!sk_device_sheet_read_titles(sheet, &why)) complain(job, sheet->titles.line, sk_buffer_slice(&why));
        else note_columns(job, sheet);
        for (bool good = !why.size; good && sk_device_sheet_next(sheet, &json, &why); sk_buffer_clear(&json))
            take_line(job, sk_buffer_slice(&json), sheet->row.line, true, &why);
    } else if (sk_text_trim(text).size && !memmem(text.data, text.size, "\"id\"", 4)) {
        complain(job, 1, sk_slice_text("expected a row of titles with id among them, or a JSON object with an \"id\""));
    } else {
        for (sk_slice line; sk_text_next_line(&text, &line, &number);) {
            if (line.size) take_line(job, line, number, false, &why);
        }
    }
    if (job->bad > BAD_LINES_SHOWN)
        fprintf(stderr, "skein device: and %zu more bad lines\n", job->bad - BAD_LINES_SHOWN);
    sk_buffer_deinit(&json);
    sk_buffer_deinit(&why);
    sk_free(sheet);
}

// ---- Adding ----

#define EACH(at, object) for (void *(at) = json_object_iter(object); (at); (at) = json_object_iter_next(object, at))

// Only where there is none yet, so that an import can be repeated.
static void queue_twins(sk_device_session *session, const char *id, sk_slice device, json_t *requests)
{
    static const char *const sides[][2] = {{"desired", "DESIRE"}, {"reported", "REPORT"}};
    for (size_t i = 0; i < 2; i++) {
        sk_slice state = sk_json_member(device, sk_slice_text(sides[i][0]));
        if (!state.size || sk_slice_equal(state, sk_slice_text("{}"))) continue;
        sk_device_add_word(session, sides[i][1]);
        sk_device_add_word(session, id);
        sk_device_add_text(session, state);
        sk_device_add_word(session, "IFVERSION");
        sk_device_add_word(session, "0");
        sk_device_queue(session, requests);
    }
}

static int queue_device(device_import *job, const char *id, sk_slice device, json_t *requests)
{
    sk_buffer secret = {0};
    add_device(job->session, device);
    enum sk_json_type given = type_at(device, "secret"), certificate = type_at(device, "certificate");
    bool needs_secret = !type_at(device, "sha256") && given != SK_JSON_FALSE && given != SK_JSON_STRING &&
                        certificate != SK_JSON_TRUE && !type_at(device, "fingerprint") &&
                        sk_json_member(device, sk_slice_text("certificate")).size <= sizeof "\"yes\"";
    if (needs_secret) sk_device_add_word(job->session, "SHA256");
    int code = needs_secret ? sk_device_make_secret(job->session, &secret) : 0;
    if (needs_secret) json_object_set_new(job->secrets, id, sk_device_text(sk_buffer_slice(&secret)));
    sk_device_queue(job->session, requests);
    queue_twins(job->session, id, device, requests);
    sk_buffer_deinit(&secret);
    return code;
}

static void set_aside(void *context, const sk_resp_value *id)
{
    device_import *job = context;
    json_t *device = json_object_getn(job->devices, (const char *)id->text.data, id->text.size);
    if (device) json_object_setn(job->old, (const char *)id->text.data, id->text.size, device);
}

// One transaction. A device that exists after a request in doubt counts as added by that.
static int send_some(device_import *job, const json_t *requests, size_t *at)
{
    size_t first = *at;
    bool in_doubt;
    int code = sk_device_transact(job->session, requests, at, &in_doubt);
    for (size_t i = first; i < *at && (!code || in_doubt); i++) {
        const json_t *words = json_array_get(requests, i);
        const char *id = json_string_value(json_array_get(words, 1));
        const sk_resp_value *reply = code ? NULL : sk_resp_item(job->session->server.reply, i - first);
        sk_slice error = reply && reply->type == SK_RESP_FAILURE ? reply->text : (sk_slice){0};
        bool exists = sk_error_is(error, SK_ERROR_EXISTS);
        if (error.size && !exists && !sk_text_begins(error, sk_slice_text("CONFLICT"))) {
            if (!job->bad) complain(job, (size_t)json_integer_value(json_object_get(job->lines, id)), error);
        } else if (!strcmp(json_string_value(json_array_get(words, 0)), "ADD")) {
            if (exists && !in_doubt) job->skipped++;
            else json_object_set_new(job->added, id, json_null());
        }
    }
    return code ? code : job->bad ? SK_EXIT_FAILED : 0;
}

static int print_secrets(device_import *job)
{
    bool as_sheet = sk_device_has_flag(job->session, "--csv");
    sk_buffer line = {0};
    if (as_sheet && !job->has_titles) fputs("id,secret\r\n", stdout);
    job->has_titles = true;
    EACH(at, job->secrets)
    {
        const char *id = json_object_iter_key(at), *secret = json_string_value(json_object_iter_value(at));
        if (!secret || !json_object_get(job->added, id)) continue;
        sk_buffer_clear(&line);
        sk_device_sheet_append(&line, sk_slice_text(id));
        if (as_sheet) printf("%.*s,=\"%s\"\r\n", (int)line.size, (const char *)line.data, secret);
        else if (sk_device_has_flag(job->session, "--json")) printf("{\"id\":\"%s\",\"secret\":\"%s\"}\n", id, secret);
        else printf("%s %s\n", id, secret);
        json_object_iter_set_new(job->secrets, at, json_null());
        job->has_printed = true;
    }
    sk_buffer_deinit(&line);
    return sk_output_flush(job->session->arguments->verb);
}

static void undo(device_import *job)
{
    json_t *requests = json_array();
    EACH(at, job->added)
    {
        sk_device_add_word(job->session, "DEL");
        sk_device_add_word(job->session, json_object_iter_key(at));
        sk_device_queue(job->session, requests);
    }
    job->bad = 0;
    int code = 0;
    for (size_t at = 0; !code && at < json_array_size(requests);) code = send_some(job, requests, &at);
    if (code) {
        fputs("skein device: devices may have been added, with these secrets; repeat the import to add the rest\n",
              stderr);
        print_secrets(job);
    } else {
        if (job->has_printed) fputs("skein device: the import is undone, so its secrets are void\n", stderr);
        json_object_clear(job->added);
    }
    json_decref(requests);
}

// Holds back the signals that would end the program, unless they are ignored, as under nohup.
static void hold_signals(sigset_t *held)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction old;
    sigemptyset(held);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (!sigaction(numbers[i], NULL, &old) && old.sa_handler != SIG_IGN) sigaddset(held, numbers[i]);
    }
    sigprocmask(SIG_BLOCK, held, NULL);
}

// The number of a signal that has come, or 0. A second one ends the program.
static int take_signal(const sigset_t *held)
{
    int number = sigtimedwait(held, NULL, &(struct timespec){0});
    if (number <= 0) return 0;
    sigprocmask(SIG_UNBLOCK, held, NULL);
    return number;
}

static int send_all(device_import *job, const json_t *requests)
{
    int code = 0, interrupted = 0;
    size_t at = 0;
    sigset_t held;
    hold_signals(&held);
    do {
        if (at < json_array_size(requests)) code = send_some(job, requests, &at);
        interrupted = take_signal(&held);
        if (!code && !interrupted) code = print_secrets(job);
        if (!interrupted) interrupted = take_signal(&held);
    } while (!code && !interrupted && at < json_array_size(requests));
    if (interrupted) fputs("skein device: interrupted: removing what was added\n", stderr);
    return interrupted ? SK_EXIT_SIGNAL + interrupted : code;
}

static int add_all(device_import *job)
{
    json_t *requests = json_array();
    int code = sk_device_search_each(job->session, "FIND", NULL, 0, 0, set_aside, job);
    EACH(at, job->devices)
    {
        const char *id = json_object_iter_key(at);
        if (!code && !json_object_get(job->old, id))
            code = queue_device(job, id, sk_device_slice(json_object_iter_value(at)), requests);
    }
    EACH(at, job->old)
    queue_twins(job->session, json_object_iter_key(at), sk_device_slice(json_object_iter_value(at)), requests);
    job->skipped += json_object_size(job->old);
    if (!code) code = send_all(job, requests);
    if (code) undo(job);
    json_decref(requests);
    return code;
}

static int compare_old(device_import *job)
{
    json_t *wanted = json_object();
    EACH(at, job->old)
    {
        sk_slice device = sk_device_slice(json_object_iter_value(at));
        add_device(job->session, device);
        json_object_set_new(wanted, json_object_iter_key(at),
                            json_pack("{sosOsoso}", "options", job->session->words, "cleared", job->cleared, "desired",
                                      sk_device_text(sk_json_member(device, sk_slice_text("desired"))), "reported",
                                      sk_device_text(sk_json_member(device, sk_slice_text("reported")))));
        job->session->words = json_array();
    }
    int code = sk_device_compare(job->session, wanted);
    json_decref(wanted);
    return code;
}

// A file of which the registry has a part may be an old export, with a device that was removed since it was stolen.
static void name_brought_logins(const device_import *job)
{
    size_t count = 0;
    EACH(at, job->added)
    {
        const char *id = json_object_iter_key(at);
        sk_slice device = sk_device_slice(json_object_get(job->devices, id));
        bool has_login =
            type_at(device, "sha256") || type_at(device, "fingerprint") || type_at(device, "secret") == SK_JSON_STRING;
        if (has_login && count++ < BAD_LINES_SHOWN)
            fprintf(stderr, "%s: is added with the file's login. If it was stolen, remove it again\n", id);
    }
    if (count > BAD_LINES_SHOWN) fprintf(stderr, "and %zu more\n", count - BAD_LINES_SHOWN);
}

int sk_device_run_import(sk_device_session *session)
{
    if (session->arguments->count != 2) return sk_cli_usage(session->arguments->verb, "import takes one file");
    device_import job = {.session = session,
                         .path = session->arguments->list[1],
                         .devices = json_object(),
                         .lines = json_object(),
                         .old = json_object(),
                         .secrets = json_object(),
                         .added = json_object(),
                         .cleared = json_array()};
    sk_buffer text = {0};
    signal(SIGPIPE, SIG_IGN); // secrets that nobody reads are a reason to undo
    const char *problem = sk_text_file_read(job.path, FILE_SIZE_MAX, &text);
    if (problem) fprintf(stderr, "skein device: %s: %s\n", job.path, problem);
    else read_file(&job, sk_buffer_slice(&text));
    if (job.bad) job.skipped = 0;
    int code = problem || job.bad ? SK_EXIT_FAILED : add_all(&job);
    if (!problem && !(code && json_object_size(job.added)))
        fprintf(stderr, "%zu devices added, %zu were there already\n", json_object_size(job.added), job.skipped);
    EACH(at, job.added)
    {
        const char *id = json_object_iter_key(at);
        if (!code) code = sk_device_import_profile(session, id, sk_device_slice(json_object_get(job.devices, id)));
    }
    if (!code && json_object_size(job.old)) name_brought_logins(&job);
    if (!code && json_object_size(job.old)) code = compare_old(&job);
    json_t *all[] = {job.devices, job.lines, job.old, job.secrets, job.added, job.cleared};
    for (size_t i = 0; i < sizeof all / sizeof(json_t *); i++) json_decref(all[i]);
    sk_buffer_deinit(&text);
    return code;
}
