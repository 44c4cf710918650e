// Starts a node of its own, takes a lock, and writes only while it holds it.
#include <stdio.h>
#include <skein/skein.h>

static skein_result run_pump(skein *db)
{
    skein_lease lease;
    skein_result result = skein_lock(db, "pump", 60000, 5000, &lease);
    if (result != SKEIN_OK) return result;
    char token[24];
    (void)snprintf(token, sizeof token, "%lld", (long long)lease.token);
    result = skein_call(db, NULL, "IFTOKEN", "pump", token, "SET", "pump/speed", "40", NULL);
    return result == SKEIN_OK ? skein_unlock(db, "pump", &lease) : result;
}

int main(int argc, char **argv)
{
    const char *settings[] = {"--port", "0", NULL};
    skein_node *node;
    skein *db = NULL;
    skein_result result = skein_node_start(NULL, argc > 1 ? argv[1] : "pump-node", settings, &node);
    if (result == SKEIN_OK) result = skein_open(skein_node_address(node), NULL, &db);
    if (result == SKEIN_OK) result = run_pump(db);
    printf("%s\n", result == SKEIN_OK ? "the pump runs" : skein_problem());
    skein_close(db);
    skein_node_stop(node);
    return result != SKEIN_OK;
}
