// How far the wall clocks of two nodes may differ and still count as equal, which allows for message delay too.
#ifndef SK_BASE_WALL_APART_H
#define SK_BASE_WALL_APART_H

enum { SK_WALL_APART_MS = 5000 }; // It decides outcomes.

#endif
