// The entities of a Homie device: one for each property, with the key NODE_PROPERTY.
#ifndef SK_SITE_REGISTRY_STATE_HOMIE_H
#define SK_SITE_REGISTRY_STATE_HOMIE_H

#include "redis/keyspace/data.h"
#include "site/registry/state/entity_draft.h"

// `rest` is out->source behind the prefix. Versions 3 and 4 give each attribute of a property its own topic. For any of
// those it reads all that are retained, and makes the topic of $datatype the source.
void sk_homie_read(sk_entity_drafts *out, const sk_keyspace *keyspace, sk_slice rest, sk_slice payload);

#endif
