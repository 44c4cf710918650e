// This machine's tzdata.
#ifndef SK_HOST_ZONE_FILE_H
#define SK_HOST_ZONE_FILE_H

#include "base/bytes.h"

// Appends the file of a zone such as Europe/Berlin; nothing if there is none.
void sk_zone_file_read(sk_slice name, sk_buffer *out);

#endif
