// Raises a valve's setpoint without losing anybody else's change, and shows it even without a majority.
#include <stdio.h>
#include <stdlib.h>
#include <skein/skein.h>

SKEIN_REPLICATED(setpoint, double, skein_double, LINEARIZABLE)

static skein_result raise_by(const setpoint *valve, double step)
{
    skein_result result;
    do {
        double now;
        result = setpoint_get(valve, &now);
        if (result == SKEIN_OK) result = setpoint_compare_set(valve, now, now + step);
    } while (result == SKEIN_CONFLICT);
    return result;
}

int main(int argc, char **argv)
{
    skein_options login = {.size = sizeof login,
                           .user = getenv("SKEIN_USER"),
                           .password = getenv("SKEIN_PASS"),
                           .authorities = getenv("SKEIN_CACERT")};
    skein *db;
    setpoint valve = {0};
    skein_result result = skein_open(argc > 1 ? argv[1] : "127.0.0.1", &login, &db);
    if (result == SKEIN_OK) result = setpoint_bind(db, "valve/7", &valve);
    // The first run gives it a value. SKEIN_ABSENT says that it had one.
    if (result == SKEIN_OK) result = skein_call(db, NULL, "SET", "valve/7", "20", "NX", NULL);
    if (result == SKEIN_OK || result == SKEIN_ABSENT) result = raise_by(&valve, 0.5);
    if (result != SKEIN_OK) printf("%s\n", skein_problem());

    double shown;
    skein_freshness freshness;
    if (setpoint_get_or_stale(&valve, 500, &shown, &freshness) == SKEIN_OK)
        printf("%g%s\n", shown, freshness == SKEIN_FRESH ? "" : " (may be old)");
    setpoint_unbind(&valve);
    skein_close(db);
    return result != SKEIN_OK;
}
