// starved NODES: for each n, allocation n of the library fails, once or from then on. Every result must be true, and
// nothing may leak. It is linked statically, with --wrap for the four functions below.
#include <stdio.h>
#include <stdlib.h>
#include <skein/skein.h>

SKEIN_REPLICATED(total, int64_t, skein_int64, LINEARIZABLE)

static long allocations, first_failing, last_failing, held;

static bool fails(void)
{
    allocations++;
    return allocations >= first_failing && allocations <= last_failing;
}

static void *counted(void *memory)
{
    held += memory != NULL;
    return memory;
}

// NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names
void *__real_malloc(size_t size), *__real_calloc(size_t count, size_t size), *__real_realloc(void *old, size_t size);
void __real_free(void *memory);

void *__wrap_malloc(size_t size)
{
    return fails() ? NULL : counted(__real_malloc(size));
}

void *__wrap_calloc(size_t count, size_t size)
{
    return fails() ? NULL : counted(__real_calloc(count, size));
}

void *__wrap_realloc(void *old, size_t size)
{
    return fails() ? NULL : old ? __real_realloc(old, size) : counted(__real_realloc(old, size));
}

void __wrap_free(void *memory)
{
    held -= memory != NULL;
    __real_free(memory);
}
// NOLINTEND(bugprone-reserved-identifier)

// Returns the result of the INCR.
static skein_result use(const char *nodes, const char *key, uint32_t timeout_ms, int64_t *found)
{
    skein *db;
    total value;
    skein_options options = {.size = sizeof options, .timeout_ms = timeout_ms};
    skein_result result = skein_open(nodes, &options, &db);
    if (result == SKEIN_OK) result = skein_call(db, NULL, "INCR", key, NULL);
    if (total_bind(db, key, &value) != SKEIN_OK || total_get(&value, found) != SKEIN_OK) *found = -1;
    total_unbind(&value);
    skein_close(db);
    return result;
}

int main(int argc, char **argv)
{
    int64_t found;
    if (argc != 2 || use(argv[1], "starved", 60000, &found) != SKEIN_OK) return 2;
    for (long n = 0, count = allocations; n < 2 * count; n++) {
        char key[32];
        (void)snprintf(key, sizeof key, "starved/%ld", n);
        allocations = 0;
        first_failing = n / 2 + 1;
        last_failing = n % 2 ? 1L << 30 : first_failing;
        skein_result result = use(argv[1], key, n % 2 ? 30 : 60000, &found);
        last_failing = 0;
        if (use(argv[1], key, 60000, &found) != SKEIN_OK) return 2;
        bool may_be_0 = result == SKEIN_NOT_APPLIED || result == SKEIN_UNKNOWN;
        bool may_be_1 = result == SKEIN_OK || result == SKEIN_UNKNOWN;
        if (!held && ((found == 1 && may_be_0) || (found == 2 && may_be_1))) continue;
        printf("case %ld: result %d, %lld effects, %ld leaks\n", n, result, (long long)found - 1, held);
        return 1;
    }
    return 0;
}
