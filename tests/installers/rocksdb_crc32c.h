// CRC32C by the processor's instruction, where the machine that runs the program has it. tests/installers/rocksdb puts this into
// RocksDB's util/crc32c.cc, which itself decides when it is compiled, and so would not run on every machine.
#pragma once

#include <stddef.h>
#include <stdint.h>

#if defined(__x86_64__)
#define AIEX_CRC32C_TARGET __attribute__((target("sse4.2")))
#define AIEX_CRC32C_WORD(crc, word) crc = __builtin_ia32_crc32di(crc, word)
#define AIEX_CRC32C_BYTE(crc, byte) crc = __builtin_ia32_crc32qi(crc, byte)
// This runs in a static initializer, perhaps before the one that looks at the processor.
#define AIEX_HAS_CRC32C (__builtin_cpu_init(), __builtin_cpu_supports("sse4.2"))
#elif defined(__aarch64__) && defined(__linux__) && defined(__AARCH64EL__)
#include <sys/auxv.h>
#ifdef __clang__
#define AIEX_CRC32C_TARGET __attribute__((target("crc")))
#else
#define AIEX_CRC32C_TARGET __attribute__((target("+crc")))
#endif
#define AIEX_CRC32C_WORD(crc, word) __asm__("crc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word))
#define AIEX_CRC32C_BYTE(crc, byte) __asm__("crc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte))
#define AIEX_HAS_CRC32C (getauxval(AT_HWCAP) & HWCAP_CRC32)
#endif

#ifdef AIEX_HAS_CRC32C
AIEX_CRC32C_TARGET static uint32_t AiexHardwareCrc32c(uint32_t before, const char* data, size_t size) {
  uint64_t crc = ~before;
  for (; size >= 8; data += 8, size -= 8) {
    uint64_t word;
    __builtin_memcpy(&word, data, 8);
    AIEX_CRC32C_WORD(crc, word);
  }
  for (; size > 0; data++, size--) AIEX_CRC32C_BYTE(crc, static_cast<uint8_t>(*data));
  return ~static_cast<uint32_t>(crc);
}
#define AIEX_CHOOSE_CRC32C(otherwise) (AIEX_HAS_CRC32C ? AiexHardwareCrc32c : (otherwise))
#else
#define AIEX_CHOOSE_CRC32C(otherwise) (otherwise)
#endif
