#include "node/catalogue/older_spaces.h"

#include "base/level.h"
#include "redis/command.h"
#include "wire/codec.h"

#define KEY "older-spaces"

bool sk_older_spaces_write(sk_buffer *out, const sk_catalogue *catalogue, unsigned level)
{
    if (catalogue->level >= SK_LEVEL_6 || level < SK_LEVEL_6 || catalogue->next_id == SK_SPACE_FIRST_ID) return false;
    uint8_t next_id[4];
    sk_put_u32(next_id, catalogue->next_id);
    sk_command_encode(out, 3, (sk_slice[]){sk_slice_text("set"), sk_slice_text(KEY), {next_id, sizeof next_id}});
    return true;
}

bool sk_older_spaces_have(const sk_machine *system, uint32_t id)
{
    sk_slice next_id;
    if (sk_catalogue_machine_get(system, &(uint64_t){0})->level < SK_LEVEL_6) return true;
    return sk_catalogue_machine_find(system, sk_slice_text(KEY), &next_id) && next_id.size == 4 &&
           id < sk_get_u32(next_id.data);
}
