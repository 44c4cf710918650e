// Below level 6 nothing records whether a device has been heard (unheard.h). So when the level is raised, a task walks the
// registry once, and takes a device for unheard if none of its readings has a series. It decides outcomes.
#ifndef SK_SITE_REGISTRY_STATE_UNHEARD_UPGRADE_H
#define SK_SITE_REGISTRY_STATE_UNHEARD_UPGRADE_H

#include "site/broker/state/table.h"

// Goes on behind the device `after`. It always returns true, and plans another task for what the budget leaves.
bool sk_unheard_run_task(sk_mqtt_change *change, sk_slice after, int64_t *budget);

#endif
