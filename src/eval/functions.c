// FCALL, and the subcommands of FUNCTION that need to know what a library is.
//
//     SK_TABLE_LIBRARIES   name -> SHA-1 of its text; sized text; for each function: sized name, varint flags,
//                                  u8 (is there a description?), sized description
//     SK_TABLE_FUNCTIONS   name in lower case -> its library's name. The number: its flags
#include "base/glob.h"
#include "base/phrases.h"
#include "eval/run.h"
#include "rdb/read.h"
#include "rdb/write.h"
#include "wire/codec.h"

enum { FUNCTIONS_MAX = 4096, SHOWN_MAX = 128, PATTERN_SIZE_MAX = 128 };

#define SHOWN(text) (int)((text).size < SHOWN_MAX ? (text).size : SHOWN_MAX), (const char *)(text).data

typedef struct library {
    sk_slice sha, text;
    sk_reader functions;
} library;

static const sk_tree *table_of(const sk_eval_run *run, enum sk_table table)
{
    return &run->keyspace->metadata.tables[table];
}

static library read_library(sk_slice record)
{
    library found = {.functions = sk_reader_make(record)};
    found.sha = sk_read_bytes(&found.functions, SK_SHA1_HEX_SIZE);
    found.text = sk_read_sized(&found.functions);
    return found;
}

static bool find_library(const sk_eval_run *run, sk_slice name, library *out)
{
    sk_value value;
    if (!sk_tree_get(table_of(run, SK_TABLE_LIBRARIES), name, &value)) return false;
    *out = read_library(value.bytes);
    return !out->functions.bad;
}

static void on_declare(void *context, const sk_script_function *function)
{
    sk_buffer *record = &((sk_eval_run *)context)->library;
    sk_write_sized(record, function->name);
    sk_write_varint(record, function->flags);
    sk_write_u8(record, function->description.data != NULL);
    sk_write_sized(record, function->description);
}

static bool next_function(library *from, sk_script_function *out, char key[SK_SCRIPT_NAME_MAX + 1])
{
    if (!sk_reader_left(&from->functions)) return false;
    out->name = sk_read_sized(&from->functions);
    out->flags = (uint32_t)sk_read_varint(&from->functions);
    bool described = sk_read_u8(&from->functions);
    out->description = sk_read_sized(&from->functions);
    if (!described) out->description = (sk_slice){0};
    return !from->functions.bad && sk_script_name_key(out->name, key);
}

static size_t count_functions(library of)
{
    size_t count = 0;
    char key[SK_SCRIPT_NAME_MAX + 1];
    for (sk_script_function function; next_function(&of, &function, key);) count++;
    return count;
}

static bool find_function(const sk_keyspace *keyspace, const char *key, sk_value *function, library *out)
{
    sk_value record;
    if (!keyspace || !sk_tree_get(&keyspace->metadata.tables[SK_TABLE_FUNCTIONS], sk_slice_text(key), function) ||
        !sk_tree_get(&keyspace->metadata.tables[SK_TABLE_LIBRARIES], function->bytes, &record))
        return false;
    *out = read_library(record.bytes);
    return !out->functions.bad;
}

bool sk_eval_has_function(const sk_eval_run *run, sk_slice name)
{
    char key[SK_SCRIPT_NAME_MAX + 1];
    sk_value function;
    library found;
    return sk_script_name_key(name, key) && (find_function(run->setup->shared, key, &function, &found) ||
                                             find_function(run->keyspace, key, &function, &found));
}

void sk_eval_fcall(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    char key[SK_SCRIPT_NAME_MAX + 1];
    sk_value function;
    library found;
    if (!sk_script_name_key(request->argv[1], key) || !(find_function(run->setup->shared, key, &function, &found) ||
                                                        find_function(run->keyspace, key, &function, &found))) {
        sk_reply_error(reply, SK_PHRASE_NO_FUNCTION);
        return;
    }
    sk_script_run script = {.text = found.text, .function = key};
    memcpy(script.name, found.sha.data, SK_SHA1_HEX_SIZE);
    if (sk_eval_arguments(request, "ERR Bad number of keys provided", &script, reply))
        sk_eval_script(run, request, &script, (uint32_t)function.meta, reply);
}

void sk_eval_fcall_for_rule(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    if (!sk_ceiling_is_exceeded(run->keyspace, 2)) {
        sk_eval_fcall(run, request, reply);
        return;
    }
    sk_ceiling_account account = sk_ceiling_function_account(request->argv[1]);
    uint64_t before = sk_ceiling_bytes(run->keyspace);
    bool had_ceiling = run->has_ceiling;
    run->has_ceiling |= sk_ceiling_is_spent(run->keyspace, account);
    sk_eval_fcall(run, request, reply);
    run->has_ceiling = had_ceiling;
    sk_eval_charge(run, account, before);
}

// ---- LOAD and DELETE ----

// False: there is none of that name.
static bool remove_library(sk_eval_run *run, sk_slice name)
{
    library found;
    char key[SK_SCRIPT_NAME_MAX + 1];
    if (!find_library(run, name, &found)) return false;
    for (sk_script_function function; next_function(&found, &function, key);)
        sk_eval_edit(
            run, (sk_metadata_edit){.kind = SK_EDIT_REMOVE, .table = SK_TABLE_FUNCTIONS, .key = sk_slice_text(key)});
    sk_eval_edit(run, (sk_metadata_edit){.kind = SK_EDIT_REMOVE, .table = SK_TABLE_LIBRARIES, .key = name});
    return true;
}

static void add_library(sk_eval_run *run, sk_slice name, sk_slice record)
{
    library added = read_library(record);
    char key[SK_SCRIPT_NAME_MAX + 1];
    for (sk_script_function function; next_function(&added, &function, key);)
        sk_eval_edit(run, (sk_metadata_edit){.kind = SK_EDIT_PUT,
                                             .table = SK_TABLE_FUNCTIONS,
                                             .key = sk_slice_text(key),
                                             .bytes = name,
                                             .number = function.flags});
    sk_eval_edit(run,
                 (sk_metadata_edit){.kind = SK_EDIT_PUT, .table = SK_TABLE_LIBRARIES, .key = name, .bytes = record});
}

// Runs the text, and makes its record in run->library.
static bool make_record(sk_eval_run *run, sk_slice text, sk_reply *reply)
{
    sk_script_engine *engine = sk_eval_engine(run, reply);
    if (!engine) return false;
    sk_script_run script = {.text = text, .resp = reply->resp, .world = sk_eval_world(run)};
    script.world.declare = on_declare;
    sk_sha1_hex(text, script.name);
    sk_buffer_clear(&run->library);
    sk_buffer_append_text(&run->library, script.name);
    sk_write_sized(&run->library, text);
    uint64_t steps = 0;
    bool good = sk_script_load_library(engine, &script, &steps, reply->out);
    sk_eval_count_steps(run, steps);
    return good;
}

static bool fits(const sk_eval_run *run, sk_slice name, sk_slice record, sk_reply *reply)
{
    library added = read_library(record);
    size_t count = count_functions(added);
    char key[SK_SCRIPT_NAME_MAX + 1];
    sk_value other;
    for (sk_script_function function; next_function(&added, &function, key);) {
        if (!sk_tree_get(table_of(run, SK_TABLE_FUNCTIONS), sk_slice_text(key), &other) ||
            sk_slice_equal(other.bytes, name))
            continue;
        sk_reply_errorf(reply, "ERR Function %.*s already exists", SHOWN(function.name));
        return false;
    }
    uint64_t functions = table_of(run, SK_TABLE_FUNCTIONS)->count + count;
    uint64_t bytes = table_of(run, SK_TABLE_LIBRARIES)->bytes + record.size;
    if (sk_tree_get(table_of(run, SK_TABLE_LIBRARIES), name, &other)) { // it is replaced
        functions -= count_functions(read_library(other.bytes));
        bytes -= other.bytes.size;
    }
    if (!count) sk_reply_error(reply, "ERR No functions registered");
    else if (functions > FUNCTIONS_MAX || bytes > SK_EVAL_TEXTS_MAX)
        sk_reply_errorf(reply, "ERR a space has at most %d functions, in %d bytes of libraries", FUNCTIONS_MAX,
                        SK_EVAL_TEXTS_MAX);
    else return true;
    return false;
}

static bool load(sk_eval_run *run, sk_slice name, sk_slice text, sk_reply *reply)
{
    if (!run->admitted && sk_keyspace_refusal(run->keyspace, false, 0)) {
        sk_reply_error(reply, SK_ERR_OOM);
        return false;
    }
    if (!make_record(run, text, reply) || !fits(run, name, sk_buffer_slice(&run->library), reply)) return false;
    remove_library(run, name);
    add_library(run, name, sk_buffer_slice(&run->library));
    return true;
}

// FUNCTION LOAD [REPLACE] text
void sk_eval_function_load(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_slice name, text = request->argv[request->argc - 1];
    bool replace = request->argc > 3;
    for (size_t i = 2; i + 1 < request->argc; i++) {
        if (sk_slice_equal_nocase(request->argv[i], "replace")) continue;
        sk_reply_errorf(reply, "ERR Unknown option given: %.*s", SHOWN(request->argv[i]));
        return;
    }
    if (!sk_script_library_name(text, &name, reply->out)) return;
    if (!replace && find_library(run, name, &(library){0}))
        sk_reply_errorf(reply, "ERR Library '%.*s' already exists", SHOWN(name));
    else if (load(run, name, text, reply)) sk_reply_bulk(reply, name);
}

void sk_eval_function_delete(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    if (remove_library(run, request->argv[2])) sk_reply_simple(reply, "OK");
    else sk_reply_error(reply, "ERR Library not found");
}

// ---- DUMP and RESTORE, in Redis's format ----

void sk_eval_function_dump(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_buffer *payload = &run->scratch;
    sk_slice name;
    sk_value value;
    sk_buffer_clear(payload);
    for (uint64_t i = 0; sk_tree_at(table_of(run, SK_TABLE_LIBRARIES), i, &name, &value); i++) {
        sk_write_u8(payload, SK_RDB_FUNCTION);
        sk_rdb_write_string(payload, read_library(value.bytes).text);
    }
    sk_rdb_write_footer(payload, SK_RDB_REDIS_7_0);
    sk_reply_bulk(reply, sk_buffer_slice(payload));
}

typedef bool library_step(sk_eval_run *run, sk_slice name, sk_slice text, sk_reply *reply);

static bool check_absent(sk_eval_run *run, sk_slice name, sk_slice text, sk_reply *reply)
{
    if (!find_library(run, name, &(library){0})) return true;
    sk_reply_errorf(reply, "ERR Library %.*s already exists", SHOWN(name));
    return false;
}

static bool make_absent(sk_eval_run *run, sk_slice name, sk_slice text, sk_reply *reply)
{
    remove_library(run, name);
    return true;
}

static bool for_each_library(sk_eval_run *run, sk_rdb_reader reader, library_step *step, sk_reply *reply)
{
    bool good = true;
    sk_buffer room = {0};
    while (good && !run->cancelled && sk_reader_left(&reader.in)) {
        sk_rdb_require(&reader, sk_read_u8(&reader.in) == SK_RDB_FUNCTION);
        sk_slice name, text = sk_rdb_read_string(&reader, &room);
        if (reader.in.bad) sk_reply_error(reply, "ERR the payload holds something else than libraries, or too much");
        good = !reader.in.bad && sk_script_library_name(text, &name, reply->out) && step(run, name, text, reply);
        sk_eval_check_limits(run, 0);
    }
    sk_buffer_deinit(&room);
    return good;
}

// FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE]
void sk_eval_function_restore(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_slice policy = request->argc > 3 ? request->argv[3] : sk_slice_text("append");
    bool flush = sk_slice_equal_nocase(policy, "flush"), replace = sk_slice_equal_nocase(policy, "replace");
    sk_rdb_reader reader = {.bytes_max = SK_EVAL_TEXTS_MAX, .before_15 = true};
    const char *error = NULL;
    if (request->argc > 4)
        error = "ERR unknown subcommand or wrong number of arguments for 'restore'. Try FUNCTION HELP.";
    else if (!flush && !replace && !sk_slice_equal_nocase(policy, "append"))
        error = "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.";
    else if (request->argv[2].size > SK_EVAL_TEXTS_MAX)
        error = "ERR the payload is larger than a space's libraries may be";
    else if (sk_rdb_open_payload(&reader, request->argv[2]) != SK_RDB_OK)
        error = "ERR DUMP payload version or checksum are wrong";
    if (error) {
        sk_reply_error(reply, error);
        return;
    }
    size_t before = reply->out->size;
    if (flush) {
        sk_eval_edit(run, (sk_metadata_edit){.kind = SK_EDIT_CLEAR, .table = SK_TABLE_LIBRARIES});
        sk_eval_edit(run, (sk_metadata_edit){.kind = SK_EDIT_CLEAR, .table = SK_TABLE_FUNCTIONS});
    }
    if (for_each_library(run, reader, replace ? make_absent : check_absent, reply) &&
        for_each_library(run, reader, load, reply))
        sk_reply_simple(reply, "OK");
    else sk_eval_cancel(run, sk_buffer_part(reply->out, before, reply->out->size - before)); // all or none
}

// ---- LIST ----

static void reply_function(sk_reply *reply, const sk_script_function *function)
{
    sk_reply_map(reply, 3);
    sk_reply_text(reply, "name");
    sk_reply_bulk(reply, function->name);
    sk_reply_text(reply, "description");
    if (function->description.data) sk_reply_bulk(reply, function->description);
    else sk_reply_null(reply);
    sk_reply_text(reply, "flags");
    sk_script_reply_flags(reply, function->flags);
}

static void reply_library(sk_reply *reply, sk_slice name, library shown, bool with_code)
{
    char key[SK_SCRIPT_NAME_MAX + 1];
    sk_reply_map(reply, with_code ? 4 : 3);
    sk_reply_text(reply, "library_name");
    sk_reply_bulk(reply, name);
    sk_reply_text(reply, "engine");
    sk_reply_text(reply, "LUA");
    sk_reply_text(reply, "functions");
    sk_reply_array(reply, count_functions(shown));
    for (sk_script_function function; next_function(&shown, &function, key);) reply_function(reply, &function);
    if (!with_code) return;
    sk_reply_text(reply, "library_code");
    sk_reply_bulk(reply, shown.text);
}

// FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]
void sk_eval_function_list(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    const sk_slice *pattern = NULL;
    bool with_code = false;
    for (size_t i = 2; i < request->argc; i++) {
        if (!with_code && sk_slice_equal_nocase(request->argv[i], "withcode")) {
            with_code = true;
        } else if (pattern || !sk_slice_equal_nocase(request->argv[i], "libraryname")) {
            sk_reply_errorf(reply, "ERR Unknown argument %.*s", SHOWN(request->argv[i]));
            return;
        } else if (++i == request->argc || request->argv[i].size > PATTERN_SIZE_MAX) {
            sk_reply_error(reply, i == request->argc ? "ERR library name argument was not given"
                                                     : "ERR the pattern is too long");
            return;
        } else {
            pattern = &request->argv[i];
        }
    }
    sk_reply body = {.out = &run->scratch, .resp = reply->resp};
    size_t count = 0;
    sk_slice name;
    sk_value value;
    sk_buffer_clear(body.out);
    for (uint64_t i = 0; sk_tree_at(table_of(run, SK_TABLE_LIBRARIES), i, &name, &value); i++) {
        run->keyspace->machine.work += 1 + (pattern ? pattern->size * name.size / SK_WORK_STEPS : 0);
        if (pattern && !sk_glob_match(*pattern, name, true)) continue;
        reply_library(&body, name, read_library(value.bytes), with_code);
        count++;
    }
    sk_reply_array(reply, count);
    sk_reply_ready(reply, sk_buffer_slice(body.out));
}
