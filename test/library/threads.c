// threads NODES: threads that share one connection take turns, and one that is cancelled leaves the handle whole.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <skein/skein.h>

enum { THREADS = 4 };

static void call(skein *db, const char *command, const char *key, const char *argument)
{
    skein_result result = skein_call(db, NULL, command, key, argument, NULL);
    if (result == SKEIN_OK || result == SKEIN_ABSENT) return;
    printf("%s: %s\n", command, skein_problem());
    exit(1);
}

// It asks again as soon as it has its answer.
static void *hog(void *db)
{
    for (;; pthread_testcancel()) call(db, "BLPOP", "nothing", "0.01");
    return NULL;
}

int main(int argc, char **argv)
{
    skein_options options = {.size = sizeof options, .timeout_ms = 60000, .connections = 1};
    skein *db;
    if (argc != 2 || skein_open(argv[1], &options, &db) != SKEIN_OK) return 2;
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++) pthread_create(&threads[i], NULL, hog, db);
    for (int i = 0; i < THREADS; i++) {
        call(db, "SET", "turn", "mine");
        pthread_cancel(threads[i]);
        pthread_join(threads[i], NULL);
    }
    call(db, "SET", "turn", "mine");
    skein_close(db);
    return 0;
}
