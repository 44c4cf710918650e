// rule: sim-room
#include "sim/nemesis/nemesis.h"
