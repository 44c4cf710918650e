#ifndef SK_CLI_BOARD_BOARD_H
#define SK_CLI_BOARD_BOARD_H

#include "base/ring.h"
#include "kit/request.h"

extern const sk_verb sk_verb_board;

// Pushes an sk_word_list for each board: its name, then the kind and the text of each pin. A failure is the server's.
void sk_boards_read(sk_server *server, sk_arena *arena, sk_ring *out);

#endif
