// Entities in the making, for the readers of announcements. What an announcement gets wrong never refuses it: a text
// that does not fit is left out, and an entity that cannot work gets a problem, which its owner is shown.
#ifndef SK_SITE_REGISTRY_STATE_ENTITY_DRAFT_H
#define SK_SITE_REGISTRY_STATE_ENTITY_DRAFT_H

#include "base/arena.h"
#include "site/registry/format/entity.h"

// Begin with zeros and a source.
typedef struct sk_entity_drafts {
    sk_slice source; // the topic whose withdrawal ends them
    sk_buffer list;  // a sized key and sized items for each that is finished
    size_t count;
    bool is_level_6; // or higher
    sk_buffer items; // of the next
    sk_arena arena;  // for the texts that the functions below return
} sk_entity_drafts;

void sk_drafts_deinit(sk_entity_drafts *drafts);

// One more than a device may have is read, so that the limit can be reported.
static inline bool sk_drafts_have_room(const sk_entity_drafts *drafts)
{
    return drafts->count <= SK_ENTITIES_MAX;
}

// The first member that an object has of these names, which have blanks between them.
sk_slice sk_drafts_member(sk_slice object, const char *names);
sk_slice sk_drafts_text(sk_entity_drafts *drafts, sk_slice value); // of a string, number or truth value; else empty
sk_slice sk_drafts_join(sk_entity_drafts *drafts, sk_slice first, const char *between, sk_slice second); // or only one
sk_slice sk_drafts_key(sk_entity_drafts *drafts, sk_slice text);
bool sk_drafts_key_mentions(sk_slice key, const char *words);     // one of them, between its underscores
sk_slice sk_drafts_title(sk_entity_drafts *drafts, sk_slice key); // water_leak becomes Water leak

void sk_drafts_set(sk_entity_drafts *drafts, enum sk_entity_option field, sk_slice text);
void sk_drafts_say(sk_entity_drafts *drafts, enum sk_entity_option field, const char *text);
void sk_drafts_feed(sk_entity_drafts *drafts, sk_slice topic, sk_slice template);
void sk_drafts_unit(sk_entity_drafts *drafts, sk_slice unit); // power becomes W and energy kWh, so that they add up
void sk_drafts_limit(sk_entity_drafts *drafts, sk_slice low, sk_slice high, sk_slice step); // each may be empty
void sk_drafts_finish(sk_entity_drafts *drafts, sk_slice key);

#endif
