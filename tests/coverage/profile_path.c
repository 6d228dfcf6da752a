// Linked into every instrumented program. The suites clear the environment, so LLVM_PROFILE_FILE would not reach them.
#include <string.h>
#include <unistd.h>

// %m: one file for all processes of a program. %c: counters are mapped to it, so a killed node loses none.
char aiex_profile_path[] = PROFILES "/%m%c.profraw";

// In the sandbox, or as another user, LLVM would print an error to the stderr that a test reads.
__attribute__((constructor(101))) static void discard_if_not_writable(void) {
  if (access(PROFILES, W_OK) != 0) strcpy(aiex_profile_path, "/dev/null");
}
