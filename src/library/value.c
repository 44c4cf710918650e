// Replicated values: one key, a codec, and the promise that its space was found to keep.
#include <stdlib.h>
#include <string.h>

#include "library/call.h"

struct skein_value {
    skein *db;
    const skein_codec *codec;
    uint64_t mode;   // in which a read keeps the promise
    bool in_session; // and whether it needs the session for that
    bool may_lag;    // by a bound; a CAUSAL value would miss its own writes
    pthread_mutex_t mutex;
    skein_result last; // OK, ABSENT, or NOT_APPLIED if nothing has been seen
    void *remembered;  // with OK: of the codec's size
    char key[];
};

// ---- Binding ----

// Servers up to 0.3.0 have only the sentence, and theirs cannot change any more.
static skein_consistency released_promise_of(const skein_reply *space)
{
    const char *promise = sk_library_field(space, "promise")->text;
    if (!strncmp(promise, "causal:", strlen("causal:"))) return SKEIN_CAUSAL;
    bool may_lose = !strcmp(sk_library_field(sk_library_field(space, "options"), "replication")->text, "async");
    const char *word = strstr(promise, "linearizable");
    bool claims = word && (word == promise || !strncmp(promise, "each key is lin", strlen("each key is lin")));
    return claims && !may_lose ? SKEIN_LINEARIZABLE : SKEIN_EVENTUAL;
}

static skein_consistency promise_of(const skein_reply *space)
{
    const skein_reply *linearizable = sk_library_field(space, "linearizable");
    if (linearizable->type != SKEIN_INTEGER) return released_promise_of(space);
    if (linearizable->integer) return SKEIN_LINEARIZABLE;
    return sk_library_field(space, "causal_order")->integer ? SKEIN_CAUSAL : SKEIN_EVENTUAL;
}

static skein_result check_space(skein *db, const char *key, skein_consistency wanted, skein_consistency *promised)
{
    skein_reply *route, *space = NULL;
    // A read first, so that the node's list of spaces is up to date.
    skein_result result = skein_call(db, NULL, "GET", key, NULL);
    if (result && result != SKEIN_ABSENT) return result;
    result = skein_call(db, &route, "SPACE", "ROUTE", key, NULL);
    if (!result) result = skein_call(db, &space, "SPACE", "INFO", sk_library_field(route, "space")->text, NULL);
    if (!result && (*promised = promise_of(space)) < wanted)
        result = sk_library_fail(SKEIN_WEAKER, "space '%s' promises less. It is %s",
                                 sk_library_field(space, "name")->text, sk_library_field(space, "promise")->text);
    skein_reply_free(route);
    skein_reply_free(space);
    return result;
}

skein_result skein_value_bind(skein *db, const char *key, skein_consistency consistency, const skein_codec *codec,
                              skein_value **out)
{
    if (out) *out = NULL;
    if (!db || !key || !out || !codec || !codec->size || !codec->encode || !codec->decode ||
        (unsigned)consistency > SKEIN_LINEARIZABLE)
        return sk_library_fail(SKEIN_INVALID, "an argument is NULL or out of range");
    if (db->pinned) return sk_library_fail(SKEIN_INVALID, "a pinned handle has no values");
    skein_consistency promised = SKEIN_EVENTUAL;
    skein_result result = consistency == SKEIN_EVENTUAL ? SKEIN_OK : check_space(db, key, consistency, &promised);
    if (result) return result;
    size_t size = strlen(key) + 1;
    skein_value *value = malloc(sizeof *value + size);
    void *remembered = value ? malloc(codec->size) : NULL;
    if (!remembered) {
        free(value);
        return sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    }
    *value = (skein_value){.db = db,
                           .codec = codec,
                           .mode = promised == SKEIN_LINEARIZABLE ? SK_MODE_LINEARIZABLE : SK_MODE_DEFAULT,
                           .in_session = promised == SKEIN_CAUSAL,
                           .may_lag = consistency == SKEIN_LINEARIZABLE,
                           .last = SKEIN_NOT_APPLIED,
                           .remembered = remembered};
    memcpy(value->key, key, size);
    pthread_mutex_init(&value->mutex, NULL);
    *out = value;
    return SKEIN_OK;
}

void skein_value_unbind(skein_value *value)
{
    if (!value) return;
    pthread_mutex_destroy(&value->mutex);
    free(value->remembered);
    free(value);
}

// ---- Reading ----

static skein_result remember(skein_value *value, skein_result result, const void *seen)
{
    if (result && result != SKEIN_ABSENT) return result;
    pthread_mutex_lock(&value->mutex);
    value->last = result;
    if (!result) memcpy(value->remembered, seen, value->codec->size);
    pthread_mutex_unlock(&value->mutex);
    return result;
}

// `call` says how. `stored`, if not NULL, gets the reply after SKEIN_OK.
static skein_result get(skein_value *value, sk_library_call call, void *out, skein_reply **stored)
{
    skein_reply *reply;
    call.words = SK_WORDS("GET", value->key);
    skein_result result = sk_library_run(value->db, &call, &reply);
    if (!result && (reply->size > SKEIN_VALUE_MAX || !value->codec->decode(reply->text, reply->size, out)))
        result = sk_library_fail(SKEIN_INVALID, "'%s' holds something that its codec cannot read", value->key);
    if (!result && stored) *stored = reply;
    else skein_reply_free(reply);
    return remember(value, result, out);
}

static skein_result unbound(void)
{
    return sk_library_fail(SKEIN_INVALID, "the value is not bound, or an argument is NULL");
}

skein_result skein_value_get(skein_value *value, void *out)
{
    if (!value || !out) return unbound();
    return get(value, (sk_library_call){.mode = value->mode, .in_session = value->in_session}, out, NULL);
}

skein_result skein_value_get_or_stale(skein_value *value, uint32_t bound_ms, void *out, skein_freshness *freshness)
{
    if (!value || !out || !freshness) return unbound();
    sk_ns now = sk_library_now(), half = value->db->options.timeout_ms * SK_MS / 2;
    sk_library_call call = {.mode = value->mode, .in_session = value->in_session, .deadline = now + half};
    *freshness = SKEIN_FRESH;
    skein_result result = SKEIN_REFUSED; // as by a server or a space without bounded reads
    if (bound_ms && value->may_lag)
        result = get(value, (sk_library_call){.mode = SK_MODE_BOUNDED + (uint64_t)bound_ms, .deadline = call.deadline},
                     out, NULL);
    if (result == SKEIN_REFUSED) result = get(value, call, out, NULL);
    if (result != SKEIN_NOT_APPLIED) return result;
    *freshness = SKEIN_LOCAL;
    result = get(value, (sk_library_call){.mode = SK_MODE_LOCAL, .deadline = now + 2 * half}, out, NULL);
    if (result != SKEIN_NOT_APPLIED && result != SKEIN_REFUSED) return result;
    *freshness = SKEIN_REMEMBERED;
    pthread_mutex_lock(&value->mutex);
    result = value->last;
    if (!result) memcpy(out, value->remembered, value->codec->size);
    pthread_mutex_unlock(&value->mutex);
    return result;
}

// ---- Writing ----

typedef struct encoded_value {
    char bytes[SKEIN_VALUE_MAX];
    size_t size;
} encoded_value;

static skein_result encode(const skein_value *value, const void *from, encoded_value *out)
{
    out->size = 0;
    if (value->codec->encode(from, out->bytes, &out->size) && out->size <= SKEIN_VALUE_MAX) return SKEIN_OK;
    return sk_library_fail(SKEIN_INVALID, "the codec of '%s' cannot write this value", value->key);
}

// `old` NULL: whatever it holds. SKEIN_ABSENT: it holds other bytes.
static skein_result set(skein_value *value, const void *wanted, const char *old, size_t old_size)
{
    encoded_value fresh;
    skein_result result = encode(value, wanted, &fresh);
    if (result) return result;
    const char *words[] = {"SET", value->key, fresh.bytes, "IFEQ", old};
    size_t sizes[] = {strlen(words[0]), strlen(words[1]), fresh.size, strlen(words[3]), old_size};
    sk_library_call call = {.words = {old ? 5 : 3, words, sizes}, .in_session = value->in_session};
    result = sk_library_run(value->db, &call, NULL);
    return result ? result : remember(value, SKEIN_OK, wanted);
}

skein_result skein_value_set(skein_value *value, const void *wanted)
{
    return value && wanted ? set(value, wanted, NULL, 0) : unbound();
}

// Another program may have stored the expected value in other bytes, as "40.0" for 40.
static skein_result set_if_equal(skein_value *value, const encoded_value *expected, const void *wanted)
{
    void *found = malloc(value->codec->size);
    if (!found) return sk_library_fail(SKEIN_NOT_APPLIED, "out of memory");
    skein_reply *stored = NULL;
    encoded_value usual;
    skein_result result = get(value, (sk_library_call){.mode = value->mode}, found, &stored);
    if (!result) result = encode(value, found, &usual);
    if (!result && stored) {
        bool equal = usual.size == expected->size && !memcmp(usual.bytes, expected->bytes, usual.size);
        result = equal ? set(value, wanted, stored->text, stored->size) : SKEIN_ABSENT;
    }
    skein_reply_free(stored);
    free(found);
    return result;
}

skein_result skein_value_compare_set(skein_value *value, const void *expected, const void *wanted)
{
    if (!value || !expected || !wanted) return unbound();
    if (value->mode != SK_MODE_LINEARIZABLE) return sk_library_fail(SKEIN_WEAKER, "the value is not linearizable");
    encoded_value old;
    skein_result result = encode(value, expected, &old);
    if (!result) result = set(value, wanted, old.bytes, old.size);
    if (result == SKEIN_ABSENT) result = set_if_equal(value, &old, wanted);
    return result == SKEIN_ABSENT ? sk_library_fail(SKEIN_CONFLICT, "it does not hold the expected value") : result;
}
