// counter NODES: six threads on four connections send INCR until standard input ends. It prints how many calls were
// SKEIN_OK and the sum of their replies, and fails at any other result.
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <skein/skein.h>

enum { THREADS = 6 };

static atomic_bool over;
static atomic_llong calls, sum;

static void *count(void *db)
{
    while (!over) {
        skein_reply *reply;
        skein_result result = skein_call(db, &reply, "INCR", "count", NULL);
        if (result != SKEIN_OK) {
            printf("result %d: %s\n", result, skein_problem());
            exit(1);
        }
        calls++;
        sum += reply->integer;
        skein_reply_free(reply);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    skein_options options = {
        .size = sizeof options, .timeout_ms = 400000, .connections = 4, .flags = SKEIN_FIXED_NODES};
    skein *db;
    if (argc != 2 || skein_open(argv[1], &options, &db) != SKEIN_OK) return 2;
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++) pthread_create(&threads[i], NULL, count, db);
    (void)getchar();
    over = true;
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    skein_close(db);
    printf("%lld %lld\n", (long long)calls, (long long)sum);
    return 0;
}
