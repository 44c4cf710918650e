// call skein|hiredis PORT GET|INCR COUNT: that many calls, one at a time. Prints the seconds that they took on the
// clock, and of this process's processor time.
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "skein/skein.h"

static double seconds(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static bool call(skein *db, redisContext *redis, const char **words)
{
    if (db) {
        skein_reply *reply;
        bool good = skein_command(db, &reply, 2, words, NULL) == SKEIN_OK;
        skein_reply_free(reply);
        return good;
    }
    redisReply *reply = redisCommandArgv(redis, 2, words, NULL);
    bool good = reply && reply->type != REDIS_REPLY_ERROR && reply->type != REDIS_REPLY_NIL;
    if (reply) freeReplyObject(reply);
    return good;
}

int main(int argc, char **argv)
{
    if (argc != 5) return 64;
    char address[32];
    (void)snprintf(address, sizeof address, "127.0.0.1:%s", argv[2]);
    skein *db = NULL;
    redisContext *redis = strcmp(argv[1], "hiredis") ? NULL : redisConnect("127.0.0.1", (int)strtol(argv[2], NULL, 10));
    if (!redis && skein_open(address, NULL, &db) != SKEIN_OK) return 1;
    const char *words[] = {argv[3], "count"};
    bool good = call(db, redis, words);
    double clock = seconds(CLOCK_MONOTONIC), processor = seconds(CLOCK_PROCESS_CPUTIME_ID);
    for (long left = strtol(argv[4], NULL, 10); good && left > 0; left--) good = call(db, redis, words);
    printf("%f %f\n", seconds(CLOCK_MONOTONIC) - clock, seconds(CLOCK_PROCESS_CPUTIME_ID) - processor);
    skein_close(db);
    if (redis) redisFree(redis);
    return !good;
}
