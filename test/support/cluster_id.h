// The id of every cluster that a test builds in memory.
#ifndef SK_TEST_SUPPORT_CLUSTER_ID_H
#define SK_TEST_SUPPORT_CLUSTER_ID_H

#include <string.h>
#include "store/identity.h"

static inline sk_cluster_id cluster_of_tests(void)
{
    sk_cluster_id id;
    memcpy(&id, "cluster-of-tests", sizeof id);
    return id;
}

#endif
