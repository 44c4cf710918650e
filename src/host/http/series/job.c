#include "host/http/series/job.h"

#include <stdio.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/text.h"
#include "site/series/format/account.h"
#include "site/series/format/remote_read.h"
#include "site/series/format/remote_write.h"
#include "host/http/series/influx.h"
#include "resp/number.h"
#include "resp/resp.h"
#include "wire/packing.h"

enum { SHORT_FORM_MAX = 64 * 1024 };
enum { PLAIN_ANSWER_MAX = 16 * 1024 }; // a larger one is compressed

enum job_kind { QUERY, LINES, STATEMENT, REMOTE_WRITE, REMOTE_READ };

static const struct route {
    char path[24], space[8]; // the parameter that names it
    enum job_kind kind;
    bool is_version_3;
} routes[] = {
    {"/write", "db", LINES, false},
    {"/api/v2/write", "bucket", LINES, false},
    {"/api/v3/write_lp", "db", LINES, true},
    {"/query", "", STATEMENT, false},
    {"/api/v1/write", "space", REMOTE_WRITE, false},
    {"/api/v1/read", "space", REMOTE_READ, false},
};

struct sk_http_job {
    enum job_kind kind;
    enum { UNPACKING, CHECKING, PARSING, STORING, STORED, QUERYING, ANSWERED, PACKING } stage;
    bool gzipped, more;    // more: of the body is to be parsed
    bool whole_or_nothing; // one bad line keeps all from being stored
    sk_gunzip *gunzip;
    sk_packer *snappy, *gzip;
    sk_buffer plain, answer;
    size_t taken; // of the reply, or of what is being packed
    uint64_t stored;
    sk_intake intake;
    sk_line_reader lines;
    sk_remote_write write;
    sk_remote_read read;
    sk_influx_statement statement;
    char headers[192];
    uint8_t account[SK_ACCOUNT_SIZE_MAX];
    sk_http_query *query;
    bool accepts_gzip; // for the query's answer
};

static const struct route *route_of(const sk_http_message *request)
{
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++) {
        bool of_influx = routes[i].kind == LINES || routes[i].kind == STATEMENT;
        if (!strcmp(of_influx ? sk_influx_path(request) : request->path, routes[i].path)) return &routes[i];
    }
    return NULL;
}

size_t sk_http_job_body_max(const sk_http_message *request)
{
    const struct route *route = route_of(request);
    if (route && (route->kind == LINES || route->kind == REMOTE_WRITE)) return SK_HTTP_BODY_MAX;
    return route ? SHORT_FORM_MAX : sk_http_is_query(request) ? SK_HTTP_FORM_MAX : 0;
}

// ---- The head ----

static bool refuse(sk_http_response *response, unsigned status, const char *why)
{
    *response = (sk_http_response){.status = status, .type = SK_HTTP_TEXT, .body = sk_slice_text(why)};
    return false;
}

static bool read_head(sk_http_job *job, const sk_http_message *request, sk_buffer *text, sk_http_response *refusal)
{
    const char *coding = sk_http_header(request, "Content-Encoding"), *type = sk_http_header(request, "Content-Type");
    int64_t retention_ms = 0;
    job->gzipped = job->kind == LINES && coding && !strcasecmp(coding, "gzip");
    if (coding && *coding && !job->gzipped && strcasecmp(coding, job->kind == LINES ? "identity" : "snappy") != 0)
        return refuse(refusal, 415,
                      job->kind == LINES ? "the encoding must be gzip, or none\n" : "the encoding must be snappy\n");
    if (job->kind == REMOTE_WRITE && type && strstr(type, "proto=") && !strstr(type, "proto=prometheus.WriteRequest"))
        return refuse(refusal, 415, "only remote write 1.0 is spoken: prometheus.WriteRequest\n");
    if (sk_http_parameter(request, "retention", text) &&
        (!sk_number_parse(sk_buffer_slice(text), &retention_ms) || retention_ms < 0))
        return refuse(refusal, 400, "retention must be a number of milliseconds\n");
    job->intake.batcher.retention_ms = (uint64_t)retention_ms;
    if (sk_http_parameter(request, "separator", text) && !sk_lines_set_separator(&job->lines, sk_buffer_slice(text)))
        return refuse(refusal, 400, "separator takes up to 4 bytes, and none of \\ { } , =\n");
    job->lines.passes_strings = sk_influx_path(request) != request->path;
    bool is_version_3 = route_of(request)->is_version_3;
    job->whole_or_nothing = is_version_3 && sk_http_parameter(request, "accept_partial", text) &&
                            sk_slice_equal_nocase(sk_buffer_slice(text), "false");
    if (!sk_http_parameter(request, "precision", text) && is_version_3) sk_buffer_append_text(text, "auto");
    return sk_lines_set_precision(&job->lines, sk_buffer_slice(text)) ||
           refuse(refusal, 400, "precision must be ns, us, ms, s, m or h\n");
}

sk_http_job *sk_http_job_open(const sk_http_message *request, sk_buffer *space, sk_http_response *refusal)
{
    const struct route *route = route_of(request);
    sk_http_job *job = sk_alloc_zeroed(sizeof *job);
    if (!route) {
        job->query = sk_http_query_open(request, space);
        job->accepts_gzip = sk_http_accepts_gzip(request);
        return job;
    }
    job->kind = route->kind;
    job->statement.request = request;
    if (job->kind == STATEMENT) return job;
    job->intake.unit = job->kind == LINES ? "line" : "series";
    if (!read_head(job, request, space, refusal)) {
        sk_free(job);
        return NULL;
    }
    sk_http_parameter(request, route->space, space);
    const uint8_t *slash = job->kind == LINES && space->size ? memchr(space->data, '/', space->size) : NULL;
    if (slash) space->size = (size_t)(slash - space->data); // a retention policy follows
    return job;
}

void sk_http_job_close(sk_http_job *job)
{
    if (!job) return;
    sk_http_query_close(job->query);
    sk_gunzip_close(job->gunzip);
    sk_packer_close(job->snappy);
    sk_packer_close(job->gzip);
    sk_buffer_deinit(&job->plain);
    sk_buffer_deinit(&job->answer);
    sk_intake_deinit(&job->intake);
    sk_remote_read_deinit(&job->read);
    sk_influx_statement_deinit(&job->statement);
    sk_free(job);
}

size_t sk_http_job_memory(const sk_http_job *job)
{
    return job->plain.size + job->answer.size + sk_batcher_memory(&job->intake.batcher) + job->read.response.size;
}

bool sk_http_job_is_of_influx(const sk_http_job *job)
{
    return job->kind == LINES || job->kind == STATEMENT;
}

bool sk_http_job_waits_its_turn(const sk_http_job *job)
{
    return job->query || job->kind == REMOTE_READ;
}

size_t sk_http_job_answer_size(const sk_http_job *job, sk_slice reply)
{
    int64_t size;
    sk_slice line;
    if (!job->query || !sk_text_take(&reply, "$") || !sk_text_next(&reply, '\r', &line)) return 0;
    return sk_number_parse(line, &size) && size > 0 ? (size_t)size : 0;
}

bool sk_http_job_runs_alone(const sk_http_job *job)
{
    return job->kind == REMOTE_READ;
}

// ---- Responses ----

static void append_printable(sk_buffer *out, sk_slice text)
{
    for (size_t size; text.size; text = sk_text_after(text, size ? size : 1)) {
        uint32_t point = 0;
        size = sk_text_read_character(text, &point);
        if (size && point >= ' ') sk_buffer_append(out, text.data, size);
        else sk_buffer_append_byte(out, '?');
    }
}

// InfluxDB's clients look for "error" in version 1, and for "code" and "message" in version 2.
static enum sk_job_result fail(sk_http_job *job, const sk_job_io *io, unsigned status, sk_slice why)
{
    sk_buffer body = {0};
    if (job->kind == LINES) {
        sk_buffer_printf(&body, "{\"code\":\"%s\",\"message\":", status < 500 ? "invalid" : "unavailable");
        sk_json_append_string(&body, why, SK_JSON_PRINTABLE);
        sk_buffer_append_text(&body, ",\"error\":");
        sk_json_append_string(&body, why, SK_JSON_PRINTABLE);
    } else {
        append_printable(&body, why);
    }
    sk_buffer_append_text(&body, job->kind == LINES ? "}\n" : "\n");
    sk_buffer_deinit(&job->answer); // `why` may have been there
    job->answer = body;
    *io->response = (sk_http_response){.status = status,
                                       .type = job->kind == LINES ? "application/json" : SK_HTTP_TEXT,
                                       .body = sk_buffer_slice(&body)};
    return SK_JOB_DONE;
}

// "partial write" tells Telegraf not to send the batch again.
static enum sk_job_result report_problems(sk_http_job *job, const sk_job_io *io)
{
    const sk_intake *intake = &job->intake;
    sk_buffer_printf(&job->answer, "partial write: stored=%llu problems=%zu: ", (unsigned long long)job->stored,
                     intake->complaint_count);
    sk_buffer_append_slice(&job->answer, sk_buffer_slice(&intake->complaints));
    if (job->lines.strings && !job->lines.passes_strings)
        sk_buffer_append_text(&job->answer, "; to have strings passed over, put /skip-strings before the path");
    return fail(job, io, 400, sk_buffer_slice(&job->answer));
}

static enum sk_job_result end_write(sk_http_job *job, const sk_job_io *io)
{
    const sk_line_reader *lines = &job->lines;
    uint64_t strings = lines->passes_strings ? lines->strings : 0;
    *io->response = (sk_http_response){.status = 204, .type = SK_HTTP_TEXT};
    if (job->intake.complaint_count) report_problems(job, io);
    io->losses->in_1970 += lines->in_1970;
    if (!strings && !lines->collapsed && !lines->rounded) return SK_JOB_DONE;
    snprintf(job->headers, sizeof job->headers,
             "X-Skein-Strings-Skipped: %llu\r\nX-Skein-Samples-Collapsed: %llu\r\nX-Skein-Integers-Rounded: %llu\r\n",
             (unsigned long long)strings, (unsigned long long)lines->collapsed, (unsigned long long)lines->rounded);
    io->response->headers = job->headers;
    io->losses->strings += strings;
    io->losses->collapsed += lines->collapsed;
    if (lines->collapsed) memcpy(io->losses->collapsed_key, lines->collapsed_key, sizeof lines->collapsed_key);
    return SK_JOB_DONE;
}

// ---- Steps ----

static enum sk_job_result unpack(sk_http_job *job, const sk_job_io *io)
{
    enum sk_packing result = SK_PACKING_DONE;
    sk_slice plain = io->body;
    if (job->gzipped || job->kind != LINES) {
        if (job->gzipped && !job->gunzip) job->gunzip = sk_gunzip_open(io->body, &job->answer);
        if (!job->gzipped) job->snappy = sk_packer_open(SK_CODEC_SNAPPY, SK_EFFORT_LEAST, &job->answer);
        if (!job->gunzip && !job->snappy) return fail(job, io, 503, sk_buffer_slice(&job->answer));
        size_t size_max = job->kind == REMOTE_READ ? SK_REMOTE_READ_REQUEST_MAX : SK_HTTP_BODY_MAX;
        result = job->gzipped ? sk_gunzip_step(job->gunzip, &job->plain, size_max)
                              : sk_snappy_unpack(job->snappy, io->body, &job->plain, size_max);
        plain = sk_buffer_slice(&job->plain);
    }
    if (result == SK_PACKING_TOO_LARGE)
        return fail(job, io, 413, sk_slice_text("unpacked, a write has at most 8 MiB, and a query 16 KiB"));
    if (result == SK_PACKING_DAMAGED)
        return fail(job, io, 400,
                    sk_slice_text(job->gzipped ? "the body is not whole gzip" : "the body is no Snappy block"));
    if (result == SK_PACKING_MORE) return SK_JOB_GOES_ON;
    job->lines.rest = plain;
    job->lines.now_ms = io->now_ms;
    job->lines.keeps_untimed = io->level >= SK_LEVEL_4;
    job->write.request = job->read.request = sk_reader_make(plain);
    job->read.uses_filter = io->level < SK_LEVEL_4;
    job->stage = job->kind == REMOTE_READ ? QUERYING : job->whole_or_nothing ? CHECKING : PARSING;
    return SK_JOB_GOES_ON;
}

// Reads all lines once without storing any.
static enum sk_job_result check(sk_http_job *job, const sk_job_io *io)
{
    bool more = sk_lines_read(&job->lines, &job->intake);
    if (!more || sk_batcher_is_full(&job->intake.batcher)) sk_batcher_deinit(&job->intake.batcher);
    if (more) return SK_JOB_GOES_ON;
    if (job->intake.complaint_count) return report_problems(job, io);
    job->lines.rest = job->gzipped ? sk_buffer_slice(&job->plain) : io->body;
    job->lines.strings = job->lines.collapsed = job->lines.rounded = job->lines.in_1970 = 0;
    job->intake.origin = 0;
    job->stage = PARSING;
    return SK_JOB_GOES_ON;
}

static enum sk_job_result parse(sk_http_job *job)
{
    job->more =
        job->kind == LINES ? sk_lines_read(&job->lines, &job->intake) : sk_remote_write_read(&job->write, &job->intake);
    if (!job->more || sk_batcher_is_full(&job->intake.batcher)) job->stage = STORING;
    return SK_JOB_GOES_ON;
}

static enum sk_job_result store(sk_http_job *job, const sk_job_io *io)
{
    if (io->level >= SK_LEVEL_5)
        job->intake.batcher.writer = sk_account_make(job->account, SK_ACCOUNT_LOGIN, io->login);
    bool asks = sk_batcher_command(&job->intake.batcher, io->command);
    job->stage = asks ? STORED : PARSING;
    return asks ? SK_JOB_ASKS : job->more ? SK_JOB_GOES_ON : end_write(job, io);
}

static enum sk_job_result take_stored(sk_http_job *job, const sk_job_io *io)
{
    sk_resp_value reply = {0};
    size_t used, origin;
    bool whole = io->reply->size && sk_resp_value_parse(sk_buffer_slice(io->reply), &reply, &used) == 1;
    if (whole) job->stored += (uint64_t)sk_resp_item(&reply, 0)->integer;
    for (size_t i = 1; whole && i + 2 < reply.count; i += 3) {
        sk_slice key;
        if (sk_batcher_batch(&job->intake.batcher, (size_t)reply.items[i].integer, &key, &origin))
            sk_intake_complain(&job->intake, origin, key, reply.items[i + 2].text);
    }
    sk_resp_value_deinit(&reply);
    if (!whole) return SK_JOB_WAITS;
    sk_buffer_clear(io->reply);
    return store(job, io);
}

static enum sk_job_result query(sk_http_job *job, const sk_job_io *io)
{
    bool asks = !job->read.error && sk_remote_read_command(&job->read, io->command);
    if (job->read.error) return fail(job, io, 400, sk_slice_text(job->read.error));
    job->stage = asks ? ANSWERED : PACKING;
    job->taken = 0;
    return asks ? SK_JOB_ASKS : SK_JOB_GOES_ON;
}

static enum sk_job_result take_answer(sk_http_job *job, const sk_job_io *io)
{
    sk_slice rest = sk_text_after(sk_buffer_slice(io->reply), job->taken);
    enum sk_remote_taken taken = sk_remote_read_take(&job->read, &rest);
    job->taken = io->reply->size - rest.size;
    if (taken != SK_TAKEN_ALL) return taken == SK_TAKEN_SLICE ? SK_JOB_GOES_ON : SK_JOB_WAITS;
    sk_buffer_deinit(io->reply);
    return query(job, io);
}

static enum sk_job_result pack(sk_http_job *job, const sk_job_io *io)
{
    if (sk_snappy_pack_step(job->snappy, sk_buffer_slice(&job->read.response), &job->taken, &job->answer) ==
        SK_PACKING_MORE)
        return SK_JOB_GOES_ON;
    sk_remote_read_deinit(&job->read);
    *io->response = (sk_http_response){.status = 200,
                                       .type = "application/x-protobuf",
                                       .headers = "Content-Encoding: snappy\r\n",
                                       .body = sk_buffer_slice(&job->answer)};
    return SK_JOB_DONE;
}

// The port sends a query's answer from the reply, so the packed form takes the reply's place.
static enum sk_job_result pack_answer(sk_http_job *job, const sk_job_io *io)
{
    if (sk_gzip_pack_step(job->gzip, io->response->body, &job->taken, &job->answer) == SK_PACKING_MORE)
        return SK_JOB_GOES_ON;
    sk_buffer_deinit(io->reply);
    *io->reply = job->answer;
    job->answer = (sk_buffer){0};
    io->response->body = sk_buffer_slice(io->reply);
    io->response->headers = "Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n";
    return SK_JOB_DONE;
}

// Without zlib the answer stays plain.
static enum sk_job_result step_query(sk_http_job *job, const sk_job_io *io)
{
    if (job->gzip) return pack_answer(job, io);
    enum sk_job_result result = sk_http_query_step(job->query, io);
    if (result == SK_JOB_DONE && job->accepts_gzip && io->response->status == 200 &&
        io->response->body.size > PLAIN_ANSWER_MAX)
        job->gzip = sk_packer_open(SK_CODEC_GZIP, SK_EFFORT_LEAST, NULL);
    return job->gzip ? SK_JOB_GOES_ON : result;
}

enum sk_job_result sk_http_job_step(sk_http_job *job, const sk_job_io *io)
{
    if (job->query) return step_query(job, io);
    if (job->kind == STATEMENT) return sk_influx_statement_step(&job->statement, io);
    switch (job->stage) {
    case UNPACKING: return unpack(job, io);
    case CHECKING: return check(job, io);
    case PARSING: return parse(job);
    case STORING: return store(job, io);
    case STORED: return take_stored(job, io);
    case QUERYING: return query(job, io);
    case ANSWERED: return take_answer(job, io);
    default: return pack(job, io);
    }
}
