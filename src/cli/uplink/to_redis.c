// redis://host[/database][?prefix=P]: Redis, or another Skein. Entries keep their IDs and samples their times, so a
// repeat changes nothing.
#include <inttypes.h>
#include <stdio.h>

#include "base/alloc.h"
#include "cli/uplink/receiver.h"

typedef struct to_redis {
    sk_remote remote;
    sk_slice database, prefix;
    bool merges; // a crdt or causal space has said that the greater value wins there
} to_redis;

static bool open_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    size_t digits = strspn(receiver->path, "0123456789");
    const char *query = receiver->path + digits, *option = "?prefix=";
    sk_remote_init(&to->remote);
    if (query[0] && strncmp(query, option, strlen(option)) != 0) {
        sk_receiver_fail(receiver, "--to is redis://host, perhaps with /DATABASE, and ?prefix=TEXT for the keys");
        return false;
    }
    to->database = sk_slice_make(receiver->path, digits);
    to->prefix = sk_slice_text(query[0] ? query + strlen(option) : "");
    sk_credentials *credentials = &receiver->endpoint.credentials;
    *credentials = (sk_credentials){.user = receiver->user, .password = receiver->password};
    if (!receiver->tls) return true;
    sk_tls_problem problem;
    credentials->tls = sk_tls_open(
        &(sk_tls_config){
            .authorities = receiver->cacert, .certificate = receiver->cert, .key = receiver->key, .allow_1_2 = true},
        &problem);
    if (!credentials->tls) sk_receiver_fail(receiver, "%s", problem.text);
    return credentials->tls;
}

static void disconnect_redis(sk_receiver *receiver)
{
    sk_remote_close(&((to_redis *)receiver->state)->remote);
}

static void close_redis(sk_receiver *receiver)
{
    sk_remote_deinit(&((to_redis *)receiver->state)->remote);
    sk_tls_close(receiver->endpoint.credentials.tls);
}

// ---- Requests and replies ----

// NULL: see `why`.
static const sk_resp_value *next_reply(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    const sk_resp_value *reply;
    if (!sk_remote_wait(&to->remote, sk_client_now() + receiver->timeout, &reply)) return reply;
    sk_receiver_fail(receiver, "%s", to->remote.problem);
    return NULL;
}

static bool is_error(sk_receiver *receiver, const sk_resp_value *reply)
{
    if (reply && reply->type == SK_RESP_FAILURE)
        sk_receiver_fail(receiver, "%.*s", (int)reply->text.size, (const char *)reply->text.data);
    return !reply || reply->type == SK_RESP_FAILURE;
}

static bool says(const sk_resp_value *reply, const char *text)
{
    return reply->type == SK_RESP_FAILURE && memmem(reply->text.data, reply->text.size, text, strlen(text));
}

static bool connect_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    if (sk_remote_open(&to->remote, &receiver->endpoint, sk_client_now() + receiver->timeout)) {
        sk_receiver_fail(receiver, "%s", to->remote.problem);
        return false;
    }
    if (!to->database.size) return true;
    sk_remote_request(&to->remote, 2, (sk_slice[]){sk_slice_text("SELECT"), to->database});
    return !is_error(receiver, next_reply(receiver));
}

// Queues: command, the record's key, `words`, and `fields` of its fields.
static void request(sk_receiver *receiver, const char *command, const sk_uplink_record *record, const sk_slice *words,
                    size_t count, size_t fields)
{
    to_redis *to = receiver->state;
    sk_slice *argv = sk_alloc((2 + count + fields) * sizeof *argv);
    sk_buffer_clear(&receiver->plain);
    sk_buffer_append_slice(&receiver->plain, to->prefix);
    sk_buffer_append_slice(&receiver->plain, record->key);
    argv[0] = sk_slice_text(command);
    argv[1] = sk_buffer_slice(&receiver->plain);
    memcpy(argv + 2, words, count * sizeof *words);
    for (size_t i = 0; i < fields; i++) argv[2 + count + i] = record->fields->items[i].text;
    sk_remote_request(&to->remote, 2 + count + fields, argv);
    sk_free(argv);
}

// ---- Streams ----

static bool is_same_entry(const sk_resp_value *range, const sk_uplink_record *record)
{
    const sk_resp_value *fields = sk_resp_item(sk_resp_item(range, 0), 1);
    for (size_t i = 0; i < fields->count && i < record->fields->count; i++) {
        if (!sk_slice_equal(fields->items[i].text, record->fields->items[i].text)) return false;
    }
    return fields->count == record->fields->count;
}

// An ID that is too small is a repeat only if that very entry is there.
static bool check_repeats(sk_receiver *receiver, sk_uplink_record *records, const bool *late, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (late[i]) request(receiver, "XRANGE", &records[i], (sk_slice[]){records[i].text, records[i].text}, 2, 0);
    }
    for (size_t i = 0; i < count; i++) {
        if (!late[i]) continue;
        const sk_resp_value *range = next_reply(receiver);
        if (is_error(receiver, range)) return false;
        if (!is_same_entry(range, &records[i]))
            records[i].refusal = "the receiver's stream is past this ID, and lacks the entry";
    }
    return true;
}

// In a transaction: if one entry failed and the next were added, the first could never follow.
static bool add_entries(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_redis *to = receiver->state;
    sk_remote_request(&to->remote, 1, (sk_slice[]){sk_slice_text("MULTI")});
    for (size_t i = 0; i < count; i++)
        request(receiver, "XADD", &records[i], &records[i].text, 1, records[i].fields->count);
    sk_remote_request(&to->remote, 1, (sk_slice[]){sk_slice_text("EXEC")});
    const sk_resp_value *reply = NULL;
    for (size_t i = 0; i < count + 2; i++) {
        if (is_error(receiver, reply = next_reply(receiver))) return false;
    }
    if (reply->count != count) sk_receiver_fail(receiver, "the reply to EXEC has another form");
    if (reply->count != count) return false;
    bool *late = sk_arena_take(&receiver->batch->arena, count);
    for (size_t i = 0; i < count; i++) {
        late[i] = says(&reply->items[i], "equal or smaller");
        if (!late[i] && is_error(receiver, &reply->items[i])) return false;
    }
    return check_repeats(receiver, records, late, count);
}

// ---- Series ----

static bool is_first_of_series(const sk_uplink_record *records, size_t at)
{
    return !at || records[at].fields != records[at - 1].fields;
}

// Either the first sample of each series, or all the others. Labels count only when a series is created, so no sample
// goes without them until one has been taken.
static bool add_samples(sk_receiver *receiver, sk_uplink_record *records, size_t count, bool firsts)
{
    to_redis *to = receiver->state;
    bool exists = false;
    for (size_t i = 0; i < count; i++) {
        if (is_first_of_series(records, i)) exists = !firsts && !records[i].refusal;
        if (records[i].refusal || is_first_of_series(records, i) != firsts) continue;
        char time[24];
        snprintf(time, sizeof time, "%" PRId64, records[i].time_ms);
        size_t labels = exists ? 0 : records[i].fields->count;
        const sk_slice words[] = {sk_slice_text(time), records[i].text, sk_slice_text("ON_DUPLICATE"),
                                  sk_slice_text(to->merges ? "MAX" : "LAST"), sk_slice_text("LABELS")};
        request(receiver, "TS.ADD", &records[i], words, labels ? 5 : 4, labels);
    }
    for (size_t i = 0; i < count; i++) {
        if (records[i].refusal || is_first_of_series(records, i) != firsts) continue;
        const sk_resp_value *reply = next_reply(receiver);
        if (!is_error(receiver, reply)) continue;
        if (reply && !to->merges && says(reply, "DUPLICATE_POLICY is MAX")) {
            to->merges = true;
            return false;
        }
        if (!reply || !(says(reply, "WRONGTYPE") || says(reply, "TSDB:"))) return false;
        sk_receiver_refuse(receiver, &records[i], 1);
    }
    return true;
}

static enum sk_delivery send_redis(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_redis *to = receiver->state;
    if (to->remote.state == SK_REMOTE_CLOSED && !connect_redis(receiver)) return SK_DELIVERY_FAILED;
    bool added = receiver->batch->series
                     ? add_samples(receiver, records, count, true) && add_samples(receiver, records, count, false)
                     : add_entries(receiver, records, count);
    return added ? SK_DELIVERY_CONFIRMED : SK_DELIVERY_FAILED;
}

const sk_receiver_kind sk_to_redis = {
    .scheme = "redis",
    .port = 6379,
    .tls_port = 6379,
    .compressions = " none ",
    .secrets = " user password cacert cert key ",
    .state_size = sizeof(to_redis),
    .open = open_redis,
    .send = send_redis,
    .disconnect = disconnect_redis,
    .close = close_redis,
};
