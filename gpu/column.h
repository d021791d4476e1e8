// Reads columns in the encodings that tables keep them in (io.hydrion.module.table.encoding.Layout).
#pragma once

#include "platform.h"

enum Encoding {
  PLAIN,     // 64-bit integers or doubles
  NARROW8,   // distances from a base
  NARROW16,
  NARROW32,
  PACKED,    // distances of `bits` bits, in blocks of 2,048 that are 128 columns wide
  RUNS,      // `bits` runs: their values, and in `more` the rows where they end
  INDEXED,   // a byte for each row, which names an entry of the table in `more`
  FLOATS     // 32-bit floating-point numbers, read as doubles
};

// The NULL marker in a value table: as a double it is a NaN that no operation produces.
constexpr i64 NOTHING = 0x7ff4000000c0ffeeLL;

// A column of one row group. All integers are 64 bits wide: the host writes this structure.
struct Column {
  i64 encoding;
  i64 bits;
  i64 base;
  const void* data;
  const void* more;
  const u64* nulls;   // a bit for each row, or null when none is NULL
  const i64* lookup;  // stands for value v: lookup[v - low]; null when values stand for themselves
  i64 low;
  i64 ofNull;         // what NULL is looked up as
};

// The values of a thread's rows, and a bit for each of them that is NULL.
struct Values {
  i64 of[ITEMS];
  u32 nulls;
};

// Applies a function to each of a thread's rows, whose values stay in registers.
template <class Function>
__device__ __forceinline__ void each(Function function) {
#pragma unroll
  for (int i = 0; i < ITEMS; i++) {
    function(i);
  }
}

__device__ inline i64 packed(const Column& c, int row) {
  int bits = (int)c.bits;
  int bit = row % TILE / 128 * bits;
  int shift = bit & 63;
  const u64* word = (const u64*)c.data + (i64)(row / TILE) * (TILE / 64 * bits) +
      (bit >> 6) * 128 + row % 128;
  u64 value = *word >> shift;
  if (shift + bits > 64) {
    value |= word[128] << (64 - shift);
  }
  return (i64)((value & ~0ULL >> (64 - bits)) + (u64)c.base);
}

__device__ inline i64 run(const Column& c, int row) {
  const int* ends = (const int*)c.more;
  int low = 0;
  int high = (int)c.bits - 1;
  while (low < high) {
    int middle = (low + high) / 2;
    if (ends[middle] > row) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return ((const i64*)c.data)[low];
}

// Reads the values of a thread's rows, of which those at -1 are NULL.
__device__ __forceinline__ void read(const Column& c, const int (&rows)[ITEMS], Values& to) {
  auto all = [&](auto one) { each([&](int i) { to.of[i] = rows[i] < 0 ? 0 : one(rows[i]); }); };
  switch (c.encoding) {
    case PLAIN:
      all([&](int row) { return ((const i64*)c.data)[row]; });
      break;
    case NARROW8:
      all([&](int row) { return ((const unsigned char*)c.data)[row] + c.base; });
      break;
    case NARROW16:
      all([&](int row) { return ((const unsigned short*)c.data)[row] + c.base; });
      break;
    case NARROW32:
      all([&](int row) { return ((const u32*)c.data)[row] + c.base; });
      break;
    case PACKED:
      all([&](int row) { return packed(c, row); });
      break;
    case RUNS:
      all([&](int row) { return run(c, row); });
      break;
    case INDEXED:
      all([&](int row) {
        return ((const i64*)c.more)[((const unsigned char*)c.data)[row]];
      });
      break;
    case FLOATS:
      all([&](int row) {
        return __double_as_longlong((double)((const float*)c.data)[row]);
      });
      break;
  }
  to.nulls = 0;
  each([&](int i) {
    int row = rows[i];
    bool isNull = row < 0 || (c.nulls && (c.nulls[row >> 6] >> (row & 63) & 1));
    if (c.lookup) {
      to.of[i] = isNull ? c.ofNull : c.lookup[to.of[i] - c.low];
      isNull = to.of[i] == NOTHING;
    }
    to.nulls |= (u32)isNull << i;
  });
}
