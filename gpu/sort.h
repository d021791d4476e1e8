// A stable radix sort of 64-bit keys with the numbers of their rows, eight bits at a time: each
// pass counts the digits of every block's part, adds these counts up, and moves the keys.
// CUB does the ranking and the sums within a block.
#pragma once

#include "platform.h"

constexpr int DIGIT_BITS = 8;
constexpr int DIGITS = 1 << DIGIT_BITS;
static_assert(DIGITS == BLOCK, "each thread looks after one digit");

struct Sort {
  const u64* keys;
  const u32* rows;
  u64* sortedKeys;
  u32* sortedRows;
  u32* counts;  // one count per digit and block
  i64 size;
  i64 part;     // keys of each block, a multiple of TILE
  i64 blocks;
  i64 shift;
};

// A digit extractor, as CUB expects it.
struct Digits {
  int shift;

  __device__ u32 Digit(u64 key) const { return (u32)(key >> shift) & (DIGITS - 1); }
};

KERNEL(countDigits, Sort) {
  __shared__ u32 counts[DIGITS];
  Digits digits{(int)arguments.shift};
  counts[threadIdx.x] = 0;
  __syncthreads();
  i64 end = (blockIdx.x + 1) * arguments.part;
  end = end < arguments.size ? end : arguments.size;
  for (i64 i = blockIdx.x * arguments.part + threadIdx.x; i < end; i += BLOCK) {
    atomicAdd(&counts[digits.Digit(arguments.keys[i])], 1u);
  }
  __syncthreads();
  arguments.counts[threadIdx.x * arguments.blocks + blockIdx.x] = counts[threadIdx.x];
}

// Replaces each count by the sum of those before it; one block does it.
KERNEL(sumCounts, Sort) {
  using Scan = cub::BlockScan<u32, BLOCK>;
  __shared__ Scan::TempStorage storage;
  u32 before = 0;
  for (i64 i = threadIdx.x; i < DIGITS * arguments.blocks; i += BLOCK) {
    u32 sum, all;
    Scan(storage).ExclusiveSum(arguments.counts[i], sum, all);
    arguments.counts[i] = before + sum;
    before += all;
    __syncthreads();  // before the storage is reused
  }
}

// Sorts each tile in shared memory first, so that neighbouring threads write neighbouring keys.
KERNEL(moveKeys, Sort) {
  using Rank = cub::BlockRadixRankMatch<BLOCK, DIGIT_BITS, false>;
  __shared__ union {
    Rank::TempStorage rank;
    u64 keys[TILE];
  } shared;
  __shared__ u32 rows[TILE];
  __shared__ u32 starts[DIGITS];  // the rank of the tile's first key with a digit
  __shared__ u32 places[DIGITS];  // where that key goes
  Digits digits{(int)arguments.shift};
  u32 place = arguments.counts[threadIdx.x * arguments.blocks + blockIdx.x];
  // The ranking is stable only for keys in this order, which CUB calls warp-striped.
  int first = threadIdx.x / WARP * (WARP * ITEMS) + threadIdx.x % WARP;
  i64 end = (blockIdx.x + 1) * arguments.part;
  end = end < arguments.size ? end : arguments.size;
  for (i64 tile = blockIdx.x * arguments.part; tile < end; tile += TILE) {
    int size = end - tile < TILE ? (int)(end - tile) : TILE;
    u64 keys[ITEMS];
#pragma unroll
    for (int i = 0; i < ITEMS; i++) {
      // Padding comes last and has the largest digit, so it ranks behind all keys.
      keys[i] = first + i * WARP < size ? arguments.keys[tile + first + i * WARP] : ~0ULL;
    }
    int ranks[ITEMS];
    int start[1];
    Rank(shared.rank).RankKeys(keys, ranks, digits, start);
    __syncthreads();  // before keys overwrite the storage
    starts[threadIdx.x] = (u32)start[0];
    places[threadIdx.x] = place;
#pragma unroll
    for (int i = 0; i < ITEMS; i++) {
      if (first + i * WARP < size) {
        shared.keys[ranks[i]] = keys[i];
        rows[ranks[i]] = arguments.rows[tile + first + i * WARP];
      }
    }
    __syncthreads();
    for (int rank = threadIdx.x; rank < size; rank += BLOCK) {
      u32 digit = digits.Digit(shared.keys[rank]);
      u32 to = places[digit] + (rank - starts[digit]);
      arguments.sortedKeys[to] = shared.keys[rank];
      arguments.sortedRows[to] = rows[rank];
    }
    place += (threadIdx.x + 1 < DIGITS ? starts[threadIdx.x + 1] : (u32)size) - start[0];
    __syncthreads();
  }
}
