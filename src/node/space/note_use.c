#include "node/space/note_use.h"

static void forget_dropped(sk_used_spaces *spaces, const sk_catalogue *catalogue)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < spaces->count; i++) {
        if (!sk_catalogue_has_dropped(catalogue, spaces->list[i])) spaces->list[kept++] = spaces->list[i];
    }
    spaces->count = kept;
}

void sk_used_spaces_add(sk_used_spaces *spaces, const sk_space *space)
{
    for (uint32_t i = 0; i < spaces->count; i++) {
        if (spaces->list[i] == space->id) return;
    }
    if (spaces->count == SK_USED_SPACES_MAX && !spaces->more) forget_dropped(spaces, &space->all->cache.known);
    if (spaces->count == SK_USED_SPACES_MAX) spaces->more = true;
    else spaces->list[spaces->count++] = space->id;
}
