// Compiling a script without running it, within the time that a run would have.
#ifndef SK_SCRIPT_COMPILE_H
#define SK_SCRIPT_COMPILE_H

#include "eval/lua/script.h"

// As sk_script_compile, of the run's name and text; world.is_late can stop it.
bool sk_script_compile_timed(sk_script_engine *engine, const sk_script_run *run, sk_buffer *reply);

#endif
