// Which spaces a site had when it rose to level 6. The system space's leader notes the next id in a plain key, ahead of the
// entry that raises the level. A site without that key has had none.
#ifndef SK_NODE_CATALOGUE_OLDER_SPACES_H
#define SK_NODE_CATALOGUE_OLDER_SPACES_H

#include "node/catalogue/catalogue_machine.h"

// Writes the command that notes them. False: none is needed before the rise to `level`.
bool sk_older_spaces_write(sk_buffer *out, const sk_catalogue *catalogue, unsigned level);
bool sk_older_spaces_have(const sk_machine *system, uint32_t id);

#endif
