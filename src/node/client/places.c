#include "node/client/places.h"

#include "acl/user.h"
#include "base/alloc.h"

enum { HOG_PART = 8 };

void sk_places_init(sk_places *places, uint32_t clients_max)
{
    *places = (sk_places){.spare_max = UINT32_MAX, .large_above = clients_max / HOG_PART};
    for (size_t i = 0; i < SK_HOLDER_BUCKETS; i++) sk_list_init(&places->holders[i]);
    sk_list_init(&places->large);
}

sk_holder *sk_places_holder(const sk_places *places, uint32_t user, bool is_mqtt)
{
    const sk_list *bucket = &places->holders[user % SK_HOLDER_BUCKETS];
    for (sk_list *at = bucket->next; at != bucket; at = at->next) {
        sk_holder *holder = SK_CONTAINER(at, sk_holder, link);
        if (holder->user == user && holder->is_mqtt == is_mqtt) return holder;
    }
    return NULL;
}

sk_holder *sk_places_hog(const sk_places *places)
{
    sk_holder *hog = NULL;
    for (sk_list *at = places->large.next; at != &places->large; at = at->next) {
        sk_holder *holder = SK_CONTAINER(at, sk_holder, large);
        if (!hog || holder->count > hog->count) hog = holder;
    }
    return hog;
}

static sk_holder *open_holder(sk_places *places, uint32_t user, bool is_mqtt)
{
    sk_holder *holder = sk_alloc(sizeof *holder);
    *holder = (sk_holder){.user = user, .is_mqtt = is_mqtt};
    sk_list_init(&holder->places);
    sk_list_init(&holder->large);
    sk_list_push_back(&places->holders[user % SK_HOLDER_BUCKETS], &holder->link);
    return holder;
}

void sk_place_take(sk_places *places, sk_client_place *place, uint32_t user, bool is_mqtt)
{
    sk_place_leave(places, place);
    sk_holder *holder = sk_places_holder(places, user, is_mqtt);
    if (!holder) holder = open_holder(places, user, is_mqtt);
    place->holder = holder;
    sk_list_push_back(&holder->places, &place->link);
    places->taken++;
    places->of_programs += !is_mqtt;
    if (holder->count++ == places->large_above && user != SK_USER_DEVICE)
        sk_list_push_back(&places->large, &holder->large);
}

void sk_place_leave(sk_places *places, sk_client_place *place)
{
    sk_holder *holder = place->holder;
    if (!holder) return;
    place->holder = NULL;
    sk_list_remove(&place->link);
    places->taken--;
    places->of_programs -= !holder->is_mqtt;
    if (--holder->count == places->large_above) sk_list_remove(&holder->large);
    if (holder->count) return;
    sk_list_remove(&holder->link);
    sk_free(holder);
}
