// Prints the index over the names in src/redis/commands.def: an open-addressed table, at most a quarter full. The build
// runs it.
#include <stdio.h>
#include <string.h>

#include "redis/name_hash.h"

#define COMMAND(name, ...) name,
static const char *const names[] = {
#include "redis/commands.def"
};

enum { COUNT = sizeof names / sizeof names[0], SIZE_MAX_ = 1 << 14, NONE = 0xffff };

int main(void)
{
    static unsigned slots[SIZE_MAX_];
    unsigned size = 4;
    while (size < 4 * COUNT) size *= 2;
    if (size > SIZE_MAX_) return 1;
    for (unsigned i = 0; i < size; i++) slots[i] = NONE;
    for (unsigned i = 0; i < COUNT; i++) {
        unsigned at = sk_name_hash((const uint8_t *)names[i], strlen(names[i])) % size;
        while (slots[at] != NONE) at = (at + 1) % size;
        slots[at] = i;
    }
    printf("enum { INDEX_ROWS = %d, INDEX_SIZE = %u, INDEX_NONE = %d };\n", (int)COUNT, size, NONE);
    printf("static const uint16_t index_slots[INDEX_SIZE] = {");
    for (unsigned i = 0; i < size; i++) printf("%s%u,", i % 16 ? " " : "\n    ", slots[i]);
    printf("\n};\n");
    return 0;
}
