// redis://host[/database][?prefix=P]: Redis, or another Skein. Entries keep their IDs and samples their times, so a
// repeat changes nothing.
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/glob.h"
#include "base/words.h"
#include "connectors/uplink/ingest.h"
#include "connectors/uplink/receiver.h"
#include "client/progress.h"
#include "kit/errors.h"
#include "wire/codec.h"

enum { LOOK_PAUSE_MS = 250 };
// A site repeats its claim, and the receiver misses it after three periods (site/series/state/absences.c).
static const sk_ns claim_period = 300 * SK_S, idle_retry = 30 * SK_S;

// How errors begin that any write would get. See Redis's server.c, createSharedObjects; the last is Skein's.
static const char passing_errors[] = "OOM LOADING READONLY MISCONF BUSY MASTERDOWN NOREPLICAS NOAUTH WRONGPASS "
                                     "CLUSTERDOWN TRYAGAIN UNKNOWN";

typedef struct to_redis {
    sk_remote remote;
    sk_progress progress;
    sk_tls *tls;
    sk_slice database, prefix;
    size_t bytes;                  // of the part that is under way
    enum sk_delivery failure;      // of the last function that returned false or NULL
    bool merges;                   // a crdt or causal space has said that the greater value wins there
    enum sk_ingest_form form;      // the fullest that it has not refused on this connection
    bool is_forbidden, has_warned; // it knows TS.INGEST, which this login may not run
    sk_ns idle_at;                 // when an idle sender may try its claim again
    bool has_told_of_copies;
    bool knows_words; // it has taken a description, so it would read this site's numbers as words of its own
} to_redis;

static bool check_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    size_t digits = strspn(receiver->path, "0123456789");
    const char *query = receiver->path + digits, *option = "?prefix=";
    sk_remote_init(&to->remote);
    if (query[0] && strncmp(query, option, strlen(option)) != 0)
        return SK_RECEIVER_WRONG(receiver,
                                 "--to is redis://host, perhaps with /DATABASE, and ?prefix=TEXT for the keys");
    to->database = sk_slice_make(receiver->path, digits);
    to->prefix = sk_slice_text(query[0] ? query + strlen(option) : "");
    if (!query[0] && receiver->site) { // a label does not keep equal keys apart
        sk_buffer_set(&receiver->plain, sk_slice_text(receiver->site));
        sk_buffer_append_byte(&receiver->plain, '/');
        to->prefix = sk_slice_text(sk_receiver_keep(receiver, sk_buffer_slice(&receiver->plain)));
    }
    sk_tls_config tls = {
        .authorities = receiver->cacert, .certificate = receiver->cert, .key = receiver->key, .allow_1_2 = true};
    sk_tls_problem problem;
    if (receiver->tls && !(to->tls = sk_tls_open(&tls, &problem)))
        return SK_RECEIVER_WRONG(receiver, "%s", problem.text);
    receiver->endpoint.credentials =
        (sk_credentials){.tls = to->tls, .user = receiver->user, .password = receiver->password};
    return true;
}

static void disconnect_redis(sk_receiver *receiver)
{
    sk_remote_close(&((to_redis *)receiver->state)->remote);
}

static void close_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    sk_remote_deinit(&to->remote);
    sk_tls_close(to->tls);
}

// ---- Requests and replies ----

static bool fail(sk_receiver *receiver, enum sk_delivery failure, const char *why)
{
    ((to_redis *)receiver->state)->failure = sk_receiver_say(receiver, failure, "%s", why);
    return false;
}

static const sk_resp_value *next_reply(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    sk_remote *remote = &to->remote;
    for (sk_ns heard_at = sk_client_now(); sk_client_now() <= heard_at + sk_receiver_patience(receiver, to->bytes);) {
        const sk_resp_value *reply;
        if (sk_remote_next(remote, &reply) > 0) return reply;
        if (remote->state == SK_REMOTE_CLOSED) {
            fail(receiver, SK_DELIVERY_UNCLEAR, remote->problem);
            return NULL;
        }
        struct pollfd item = {.fd = remote->socket, .events = sk_remote_events(remote)};
        if (poll(&item, 1, LOOK_PAUSE_MS) > 0) sk_remote_ready(remote, item.revents);
        if (sk_progress_check(&to->progress, remote->socket)) heard_at = sk_client_now();
    }
    // The kernel of a program that hangs accepts connections too, so silence says nothing about the records.
    receiver->silences++;
    fail(receiver, SK_DELIVERY_UNREACHED, "no answer in time");
    return NULL;
}

static bool is_error(sk_receiver *receiver, const sk_resp_value *reply)
{
    if (!reply || reply->type != SK_RESP_FAILURE) return !reply;
    enum sk_delivery failure = SK_DELIVERY_UNCLEAR;
    for (sk_slice rest = sk_slice_text(passing_errors), word; sk_text_next_word(&rest, &word);) {
        if (sk_text_begins(reply->text, word)) failure = SK_DELIVERY_NOT_NOW;
    }
    ((to_redis *)receiver->state)->failure =
        sk_receiver_say(receiver, failure, "%.*s", (int)reply->text.size, (const char *)reply->text.data);
    return true;
}

static bool connect_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    if (to->remote.state != SK_REMOTE_CLOSED) return true;
    to->progress = (sk_progress){0};
    to->form = SK_INGEST_COPY;
    receiver->claim_at = 0;
    if (sk_remote_open(&to->remote, &receiver->endpoint, sk_client_now() + receiver->timeout))
        return fail(receiver, SK_DELIVERY_UNREACHED, to->remote.problem);
    if (!to->database.size) return true;
    sk_remote_request(&to->remote, 2, (sk_slice[]){sk_slice_text("SELECT"), to->database});
    if (!is_error(receiver, next_reply(receiver))) return true;
    if (to->failure == SK_DELIVERY_UNCLEAR) to->failure = SK_DELIVERY_NOT_NOW;
    return false;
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
    for (size_t i = 0; i < 2 + count + fields; i++) to->bytes += argv[i].size;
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
    size_t sent = 0;
    for (size_t i = 0; i < count; i++) {
        if (records[i].refusal) continue;
        request(receiver, "XADD", &records[i], &records[i].text, 1, records[i].fields->count);
        sent++;
    }
    sk_remote_request(&to->remote, 1, (sk_slice[]){sk_slice_text("EXEC")});
    const sk_resp_value *reply = NULL;
    for (size_t i = 0; i < sent + 2; i++) {
        if (is_error(receiver, reply = next_reply(receiver))) return false;
    }
    if (reply->count != sent) return fail(receiver, SK_DELIVERY_UNCLEAR, "the reply to EXEC has another form");
    bool *late = sk_arena_take(&receiver->batch->arena, count);
    const sk_resp_value *result = reply->items;
    for (size_t i = 0; i < count; i++) {
        late[i] = !records[i].refusal && sk_reply_failed_with(result, SK_ERROR_OLD_STREAM_ID);
        if (records[i].refusal) continue;
        if (!late[i] && is_error(receiver, result)) return false;
        if (!late[i] && !sk_slice_equal(result->text, records[i].text))
            return fail(receiver, SK_DELIVERY_UNCLEAR, "the reply to XADD is not the entry's ID");
        result++;
    }
    return check_repeats(receiver, records, late, count);
}

// ---- Series ----

enum series_stage { UNSEEN, FIRST_SENT, EXISTS };

static void request_ingest(sk_receiver *receiver, const sk_uplink_record *record)
{
    request(receiver, "TS.INGEST", record, (sk_slice[]){sk_buffer_slice(&receiver->payload)}, 1, 0);
}

// Other errors concern one key, or a full space. Redis and Skein both say "no permissions to run the ... command".
static bool refuses_form(const sk_resp_value *reply)
{
    if (!sk_reply_failed_with(reply, SK_ERROR_NO_PERMISSION)) return sk_reply_failed_with(reply, SK_ERROR_GENERAL);
    return sk_glob_match(sk_slice_text("* to run the *"), reply->text, false);
}

// A full space may still take samples.
static bool must_wait(sk_receiver *receiver, const sk_resp_value *reply)
{
    const to_redis *to = receiver->state;
    return !reply || (is_error(receiver, reply) && to->failure == SK_DELIVERY_NOT_NOW &&
                      !sk_reply_failed_with(reply, SK_ERROR_FULL));
}

// Those that are refused, as for lack of room, are sent again with the next claim.
static bool send_absences(sk_receiver *receiver, sk_buffer *list)
{
    size_t count = 0;
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(list)); sk_reader_left(&rest); count++) {
        sk_uplink_record record = {.key = sk_read_sized(&rest)};
        request(receiver, "TS.INGEST", &record, (sk_slice[]){sk_read_sized(&rest)}, 1, 0);
    }
    bool are_taken = true;
    while (count--) {
        const sk_resp_value *reply = next_reply(receiver);
        if (must_wait(receiver, reply)) return false;
        are_taken &= reply->count == 1;
    }
    if (are_taken) sk_buffer_clear(list);
    return true;
}

// False: the name is another site's, or it cannot be told now. A receiver that cannot keep the claim gets the samples.
static bool claim_name(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    if (!receiver->site_token || sk_client_now() < receiver->claim_at) return true;
    sk_buffer key = {0};
    sk_ingest_append_claim_key(&key, receiver->site);
    sk_ingest_write_claim(&receiver->payload, receiver->site, receiver->site_token, receiver->user,
                          &receiver->progress);
    request_ingest(receiver, &(sk_uplink_record){.key = sk_buffer_slice(&key)});
    sk_buffer_deinit(&key);
    const sk_resp_value *reply = next_reply(receiver);
    if (must_wait(receiver, reply)) return false;
    if (!sk_error_is(sk_resp_item(reply, 3)->text, SK_ERROR_OTHER_SITE)) {
        receiver->claim_at = sk_client_now() + claim_period;
        return reply->count != 1 ||
               (send_absences(receiver, &receiver->absences) && send_absences(receiver, &receiver->unread));
    }
    to->failure = sk_receiver_say(receiver, SK_DELIVERY_NOT_NOW,
                                  "another site is called %s there: choose another --site, or if this site replaces "
                                  "it, remove the series %.*s there",
                                  receiver->site, (int)receiver->plain.size, (const char *)receiver->plain.data);
    return false;
}

// What goes under this site's name is this site's. So no copy returns to its origin, or reaches a site by two ways.
static void pass_over_copies(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_redis *to = receiver->state;
    for (sk_uplink_record *one = records; receiver->site && one < records + count; one++) {
        if (!sk_uplink_means_copy(one->meaning)) continue;
        one->confirmed = true;
        if (!to->has_told_of_copies)
            fprintf(stderr, "skein uplink: %s: with --site, other sites' series are not passed on\n", receiver->name);
        to->has_told_of_copies = true;
    }
}

// Whether the key with its prefix begins twice in the same way. The least lengths rule out chance.
static bool has_gone_round(sk_slice key, size_t prefix_size)
{
    enum { REPEATED_MIN = 12 };
    const uint8_t *again = memmem(key.data + prefix_size, key.size - prefix_size, key.data, prefix_size);
    if (!again) return false;
    size_t round = (size_t)(again - key.data), size = round == prefix_size ? 3 * round : 2 * round;
    if (size < REPEATED_MIN) size = REPEATED_MIN;
    return key.size >= size && !memcmp(key.data, again, size - round);
}

// Without --site nothing marks a copy. Two sites that send to each other would add their prefixes in turn, without end.
static void set_echoes_aside(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    const to_redis *to = receiver->state;
    for (sk_uplink_record *one = records; to->prefix.size && one < records + count; one++) {
        sk_buffer_set(&receiver->plain, to->prefix);
        sk_buffer_append_slice(&receiver->plain, one->key);
        if (sk_uplink_record_settled(one) || !has_gone_round(sk_buffer_slice(&receiver->plain), to->prefix.size))
            continue;
        one->refusal = "two sites send this series to each other, and count it twice: give both connectors --site";
    }
}

// Or TS.ADD would make the series all the same, in the share of the receiver's programs.
static void set_series_aside(sk_receiver *receiver, sk_uplink_record *records, size_t count, sk_slice why)
{
    sk_receiver_say(receiver, SK_DELIVERY_REFUSED, "%.*s", (int)why.size, (const char *)why.data);
    for (sk_uplink_record *one = records; one < records + count; one++) {
        if (one->series == records->series && !sk_uplink_record_settled(one)) sk_receiver_refuse(receiver, one, 1);
    }
}

static void request_rename(sk_receiver *receiver, sk_slice former, const sk_uplink_record *record)
{
    to_redis *to = receiver->state;
    sk_buffer from = {0}, key = {0}, batch = {0};
    sk_buffer_set(&from, receiver->batch->prefix);
    sk_buffer_append_slice(&from, former);
    sk_buffer_set(&key, to->prefix);
    sk_buffer_append_slice(&key, record->key);
    sk_ingest_append_rename(&batch, receiver->user);
    const sk_slice words[] = {sk_buffer_slice(&batch), sk_buffer_slice(&key), sk_buffer_slice(&batch)};
    request(receiver, "TS.INGEST", &(sk_uplink_record){.key = sk_buffer_slice(&from)}, words, 3, 0);
    sk_buffer_deinit(&from);
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&batch);
}

// For the whole batch, since an earlier part may be of a new series with the former key. A receiver that cannot rename
// its copy gets the samples all the same.
static bool rename_copies(sk_receiver *receiver)
{
    const sk_uplink_batch *batch = receiver->batch;
    bool *is_told = sk_alloc_zeroed(batch->series_count + 1), good = true;
    size_t sent = 0;
    for (const sk_uplink_record *one = batch->records; receiver->sends_place && one < batch->records + batch->count;
         one++) {
        if (sk_uplink_record_settled(one) || is_told[one->series]) continue;
        is_told[one->series] = true;
        const sk_resp_value *former = sk_resp_field(one->meaning, "formerly");
        for (size_t i = 0; i < former->count; i++, sent++) request_rename(receiver, former->items[i].text, one);
    }
    while (good && sent--) good = !must_wait(receiver, next_reply(receiver));
    sk_free(is_told);
    return good;
}

// Tells each series' meaning ahead of its samples, in the present form. If that is refused, it chooses the next.
static bool describe_once(sk_receiver *receiver, sk_uplink_record *records, size_t count, uint8_t *stages)
{
    to_redis *to = receiver->state;
    enum sk_ingest_form form = to->form;
    const sk_uplink_progress sender = {.name = receiver->progress.name, .epoch = receiver->batch->epoch};
    bool claims = receiver->site_token && receiver->progress.epoch;
    for (const sk_uplink_record *one = records; one < records + count; one++) {
        bool has_news = receiver->sends_place || sk_resp_field(one->meaning, "type")->text.size;
        if (!has_news || sk_uplink_record_settled(one) || stages[one->series] != UNSEEN) continue;
        sk_ingest_write_series(&receiver->payload, one, receiver->user, form, receiver->sends_place,
                               claims ? &sender : NULL);
        request_ingest(receiver, one);
        stages[one->series] = FIRST_SENT;
    }
    for (sk_uplink_record *one = records; one < records + count; one++) {
        if (sk_uplink_record_settled(one) || stages[one->series] != FIRST_SENT) continue;
        const sk_resp_value *reply = next_reply(receiver);
        bool is_refused = is_error(receiver, reply);
        if (!reply) return false;
        stages[one->series] = !is_refused && reply->count == 1 ? EXISTS : UNSEEN;
        to->knows_words |= !is_refused;
        sk_slice why = sk_resp_item(reply, 3)->text;
        if (sk_error_is(why, SK_ERROR_OVER_SHARE) || sk_error_is(why, SK_ERROR_NO_NEW_SERIES))
            set_series_aside(receiver, one, (size_t)(records + count - one), why);
        if (!is_refused || sk_reply_failed_with(reply, SK_ERROR_FULL)) continue; // a full space may still take samples
        if (to->failure == SK_DELIVERY_NOT_NOW) return false;
        if (!refuses_form(reply)) continue;
        to->is_forbidden = sk_reply_failed_with(reply, SK_ERROR_NO_PERMISSION);
        to->form = form == SK_INGEST_COPY ? SK_INGEST_DESCRIBED : SK_INGEST_NONE;
    }
    return true;
}

static bool has_word(const sk_uplink_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!sk_uplink_record_settled(&records[i]) && sk_ingest_is_word(&records[i])) return true;
    }
    return false;
}

// A word's number means nothing at another site, so the word is set aside until the login may send it. An uplink of an
// earlier release has always sent the number, and goes on.
static void withhold_words(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_redis *to = receiver->state;
    if (!to->is_forbidden || to->form != SK_INGEST_NONE || to->merges) return;
    bool withholds = receiver->sends_place || to->knows_words;
    if (!to->has_warned)
        fprintf(stderr, "skein uplink: %s: the receiver's login lacks +ts.ingest, so no units are sent, and words %s\n",
                receiver->name, withholds ? "are set aside" : "go as numbers");
    to->has_warned = true;
    for (size_t i = 0; withholds && i < count; i++) {
        if (has_word(&records[i], 1)) records[i].refusal = "to send a word, the receiver's login needs +ts.ingest";
    }
}

static bool describe(sk_receiver *receiver, sk_uplink_record *records, size_t count, uint8_t *stages)
{
    to_redis *to = receiver->state;
    if (to->is_forbidden && has_word(records, count)) { // the login may have got the right meanwhile
        to->is_forbidden = false;
        to->form = SK_INGEST_COPY;
    }
    for (enum sk_ingest_form tried = SK_INGEST_NONE; to->form != tried && to->form != SK_INGEST_NONE;) {
        tried = to->form;
        if (tried == SK_INGEST_COPY && !rename_copies(receiver)) return false;
        if (!describe_once(receiver, records, count, stages)) return false;
    }
    if (to->is_forbidden && receiver->site && receiver->sends_place) {
        to->is_forbidden = false;
        to->form = SK_INGEST_COPY;
        return fail(receiver, SK_DELIVERY_NOT_NOW,
                    "the login needs +ts.ingest there, or these readings would count as that site's own");
    }
    withhold_words(receiver, records, count);
    return true;
}

// A crdt or causal space has no words.
static bool goes_as_word(const to_redis *to, const sk_uplink_record *record)
{
    return (to->form != SK_INGEST_NONE || to->knows_words) && !to->merges && sk_ingest_is_word(record);
}

// The reply is [1], or [0, index, count, error].
static bool settle_word(sk_receiver *receiver, sk_uplink_record *record)
{
    to_redis *to = receiver->state;
    const sk_resp_value *reply = next_reply(receiver);
    if (is_error(receiver, reply)) return false;
    record->confirmed = sk_resp_item(reply, 0)->integer == 1;
    if (record->confirmed) return true;
    sk_slice why = sk_resp_item(reply, 3)->text;
    if (!why.size) return fail(receiver, SK_DELIVERY_UNCLEAR, "the reply to TS.INGEST has another form");
    to->failure = sk_receiver_say(receiver, SK_DELIVERY_NOT_NOW, "%.*s", (int)why.size, (const char *)why.data);
    to->merges = sk_error_is(why, SK_ERROR_NO_WORDS);
    if (!to->merges) sk_receiver_refuse(receiver, record, 1);
    return !to->merges;
}

static void request_sample(sk_receiver *receiver, const sk_uplink_record *record, bool with_labels)
{
    const to_redis *to = receiver->state;
    if (goes_as_word(to, record)) {
        sk_ingest_write_word(&receiver->payload, record, receiver->user, to->form);
        request_ingest(receiver, record);
        return;
    }
    char time[24], retention[24];
    snprintf(time, sizeof time, "%" PRId64, record->time_ms);
    snprintf(retention, sizeof retention, "%" PRIu64, receiver->retention_ms);
    sk_slice words[7] = {sk_slice_text(time), record->text, sk_slice_text("ON_DUPLICATE"),
                         sk_slice_text(to->merges ? "MAX" : "LAST")};
    size_t count = 4, labels = with_labels ? record->fields->count : 0;
    if (with_labels && receiver->retention_ms) {
        words[count++] = sk_slice_text("RETENTION");
        words[count++] = sk_slice_text(retention);
    }
    if (labels) words[count++] = sk_slice_text("LABELS");
    request(receiver, "TS.ADD", record, words, count, labels);
}

static bool settle_sample(sk_receiver *receiver, sk_uplink_record *record)
{
    to_redis *to = receiver->state;
    if (goes_as_word(to, record)) return settle_word(receiver, record);
    const sk_resp_value *reply = next_reply(receiver);
    if (!is_error(receiver, reply)) {
        record->confirmed = reply->type == SK_RESP_INTEGER;
        return record->confirmed || fail(receiver, SK_DELIVERY_UNCLEAR, "the reply to TS.ADD is no time");
    }
    if (reply && !to->merges && sk_reply_failed_with(reply, SK_ERROR_ONLY_MAX)) {
        to->merges = true;
        return false;
    }
    if (!reply ||
        !(sk_reply_failed_with(reply, SK_ERROR_WRONG_TYPE) || sk_reply_failed_with(reply, SK_ERROR_OF_SERIES)))
        return false;
    record->confirmed =
        receiver->retention_ms && sk_reply_failed_with(reply, SK_ERROR_BEYOND_RETENTION); // it would have gone anyway
    if (!record->confirmed) sk_receiver_refuse(receiver, record, 1);
    return true;
}

// A sample that only brings its series' description would overwrite a correction there.
static void pass_over_carriers(sk_uplink_record *records, size_t count, const uint8_t *stages)
{
    for (sk_uplink_record *one = records; one < records + count; one++) {
        if (stages[one->series] != EXISTS || sk_uplink_record_settled(one)) continue;
        const sk_resp_value *repeated = sk_resp_field(one->meaning, "repeated");
        one->confirmed = repeated->type == SK_RESP_INTEGER && repeated->integer == one->time_ms;
    }
}

// The first sample of each series, and then all the others. Labels count only when a series is created, so no sample
// goes without them until one has been taken.
static bool add_samples(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    if (!claim_name(receiver)) return false;
    pass_over_copies(receiver, records, count);
    set_echoes_aside(receiver, records, count);
    size_t series_count = receiver->batch->series_count;
    uint8_t *stages = sk_alloc_zeroed(series_count + count), *is_sent = stages + series_count;
    bool good = describe(receiver, records, count, stages);
    if (good) pass_over_carriers(records, count, stages);
    for (const sk_uplink_record *earlier = receiver->batch->records;
         earlier < receiver->batch->records + receiver->batch->count; earlier++) {
        if (earlier->confirmed) stages[earlier->series] = EXISTS;
    }
    for (int firsts = 1; good && firsts >= 0; firsts--) {
        for (size_t i = 0; i < count; i++) {
            uint8_t *stage = &stages[records[i].series];
            is_sent[i] = !sk_uplink_record_settled(&records[i]) && (!firsts || *stage == UNSEEN);
            if (is_sent[i]) request_sample(receiver, &records[i], *stage != EXISTS);
            if (is_sent[i] && firsts) *stage = FIRST_SENT;
        }
        for (size_t i = 0; good && i < count; i++) {
            good = !is_sent[i] || settle_sample(receiver, &records[i]);
            if (is_sent[i] && records[i].confirmed) stages[records[i].series] = EXISTS;
        }
    }
    sk_free(stages);
    return good;
}

static enum sk_delivery send_redis(sk_receiver *receiver, sk_uplink_record *records, size_t count)
{
    to_redis *to = receiver->state;
    to->bytes = 0;
    bool added = connect_redis(receiver) && (receiver->batch->series ? add_samples(receiver, records, count)
                                                                     : add_entries(receiver, records, count));
    return added ? SK_DELIVERY_CONFIRMED : to->failure;
}

static enum sk_delivery probe_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    if (!connect_redis(receiver)) return to->failure;
    sk_remote_request(&to->remote, 1, (sk_slice[]){sk_slice_text("PING")});
    const sk_resp_value *reply = next_reply(receiver);
    if (is_error(receiver, reply)) return to->failure;
    return sk_receiver_say(receiver, SK_DELIVERY_CONFIRMED, "%.*s", (int)reply->text.size,
                           (const char *)reply->text.data);
}

// A failure is told once there are records to send. Until then, it is the receiver that misses this site.
static void idle_redis(sk_receiver *receiver)
{
    to_redis *to = receiver->state;
    if (!receiver->site_token || sk_client_now() < receiver->claim_at || sk_client_now() < to->idle_at) return;
    to->bytes = 0;
    if (connect_redis(receiver) && claim_name(receiver)) return;
    disconnect_redis(receiver);
    to->idle_at = sk_client_now() + idle_retry;
}

const sk_receiver_kind sk_to_redis = {
    .scheme = "redis",
    .port = 6379,
    .tls_port = 6379,
    .takes_meaning = true,
    .compressions = " none ",
    .secrets = " user password cacert cert key ",
    .state_size = sizeof(to_redis),
    .check = check_redis,
    .send = send_redis,
    .probe = probe_redis,
    .idle = idle_redis,
    .disconnect = disconnect_redis,
    .close = close_redis,
};
