// LCS: the longest common subsequence of two strings, by the usual table over all pairs of prefixes.
#include "base/alloc.h"
#include "redis/keyspace/data.h"
#include "resp/number.h"
#include "redis/table.h"

// The table is filled in one go. With this bound the shorter string, and so every length, fits 16 bits.
enum { CELLS_MAX = 4 * 1024 * 1024 };

typedef struct lcs {
    sk_slice a, b;
    bool only_length, indexes, with_lengths;
    int64_t run_min;
    uint16_t *table;
} lcs;

// The length of the subsequence of the first i bytes of a and the first j of b.
static uint16_t *cell(const lcs *job, size_t i, size_t j)
{
    return &job->table[i * (job->b.size + 1) + j];
}

static bool find_string(sk_command_call *call, sk_slice key, sk_slice *out)
{
    sk_value value;
    if (!sk_keyspace_find(call->keyspace, key, &value)) return true;
    *out = value.bytes;
    return (value.tag & SK_TYPE_MASK) == SK_TYPE_STRING;
}

// Returns the error, or NULL.
static const char *parse(sk_command_call *call, lcs *job)
{
    if (!find_string(call, call->argv[1], &job->a) || !find_string(call, call->argv[2], &job->b))
        return "ERR The specified keys must contain string values";
    for (size_t i = 3; i < call->argc; i++) {
        if (sk_slice_equal_nocase(call->argv[i], "len")) job->only_length = true;
        else if (sk_slice_equal_nocase(call->argv[i], "idx")) job->indexes = true;
        else if (sk_slice_equal_nocase(call->argv[i], "withmatchlen")) job->with_lengths = true;
        else if (!sk_slice_equal_nocase(call->argv[i], "minmatchlen") || ++i == call->argc) return SK_ERR_SYNTAX;
        else if (!sk_number_parse(call->argv[i], &job->run_min)) return SK_ERR_NOT_INTEGER;
    }
    if (job->only_length && job->indexes) return "ERR If you want both the length and indexes, please just use IDX.";
    if (job->a.size + 1 > CELLS_MAX / (job->b.size + 1))
        return "ERR String too long for LCS: the product of the two lengths may be about four million";
    return NULL;
}

static void fill(const lcs *job)
{
    for (size_t i = 1; i <= job->a.size; i++) {
        uint16_t *row = cell(job, i, 0), *above = cell(job, i - 1, 0);
        for (size_t j = 1; j <= job->b.size; j++) {
            uint16_t best = above[j] > row[j - 1] ? above[j] : row[j - 1];
            row[j] = job->a.data[i - 1] == job->b.data[j - 1] ? (uint16_t)(above[j - 1] + 1) : best;
        }
    }
}

// Walks back over the next run of common bytes, which then begins at *i and *j. Returns its length; 0: no more.
static size_t previous_run(const lcs *job, size_t *i, size_t *j)
{
    size_t length = 0;
    while (*i && *j && job->a.data[*i - 1] != job->b.data[*j - 1]) {
        if (*cell(job, *i - 1, *j) > *cell(job, *i, *j - 1)) --*i;
        else --*j;
    }
    for (; *i && *j && job->a.data[*i - 1] == job->b.data[*j - 1]; --*i, --*j) length++;
    return length;
}

static void reply_range(sk_reply *reply, size_t first, size_t length)
{
    sk_reply_array(reply, 2);
    sk_reply_integer(reply, (int64_t)first);
    sk_reply_integer(reply, (int64_t)(first + length - 1));
}

static void reply_runs(sk_command_call *call, const lcs *job, size_t total)
{
    sk_reply runs = {.out = &call->keyspace->scratch, .resp = call->reply.resp};
    size_t count = 0;
    for (size_t i = job->a.size, j = job->b.size, length; (length = previous_run(job, &i, &j));) {
        if ((int64_t)length < job->run_min) continue;
        sk_reply_array(&runs, job->with_lengths ? 3 : 2);
        reply_range(&runs, i, length);
        reply_range(&runs, j, length);
        if (job->with_lengths) sk_reply_integer(&runs, (int64_t)length);
        count++;
    }
    sk_reply_map(&call->reply, 2);
    sk_reply_text(&call->reply, "matches");
    sk_reply_array(&call->reply, count);
    sk_reply_ready(&call->reply, sk_buffer_slice(runs.out));
    sk_reply_text(&call->reply, "len");
    sk_reply_integer(&call->reply, (int64_t)total);
}

static void reply_text(sk_command_call *call, const lcs *job, size_t total)
{
    uint8_t *text = sk_buffer_reserve(&call->keyspace->scratch, total + 1);
    for (size_t i = job->a.size, j = job->b.size, length; (length = previous_run(job, &i, &j));)
        memcpy(text + *cell(job, i, j), job->a.data + i, length);
    sk_reply_bulk(&call->reply, sk_slice_make(text, total));
}

void sk_run_lcs(sk_command_call *call)
{
    lcs job = {0};
    const char *error = parse(call, &job);
    if (error) {
        sk_reply_error(&call->reply, error);
        return;
    }
    size_t cells = (job.a.size + 1) * (job.b.size + 1);
    call->steps += cells;
    job.table = sk_alloc_zeroed(cells * sizeof *job.table);
    fill(&job);
    size_t total = *cell(&job, job.a.size, job.b.size);
    sk_buffer_clear(&call->keyspace->scratch);
    if (job.only_length) sk_reply_integer(&call->reply, (int64_t)total);
    else if (job.indexes) reply_runs(call, &job, total);
    else reply_text(call, &job, total);
    sk_free(job.table);
}
