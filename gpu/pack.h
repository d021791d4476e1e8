// Bit packing and delta coding of 64-bit integers. Differences and sums wrap around.
#pragma once

#include "column.h"

constexpr int LANES = 128;  // the width of a PACKED block

struct Pack {
  const u64* values;
  i64 size;
  i64 isDelta;
  u64 start;    // the value before the first
  i64* bounds;  // the smallest and the largest number to store
  i64 bits;
  u64* words;   // zeroed
};

__device__ inline u64 numberToStore(const Pack& pack, i64 i) {
  return pack.values[i] - (!pack.isDelta ? 0 : i == 0 ? pack.start : pack.values[i - 1]);
}

KERNEL(findBounds, Pack) {
  i64 low = (i64)numberToStore(arguments, 0);
  i64 high = low;
  for (i64 i = blockIdx.x * BLOCK + threadIdx.x; i < arguments.size; i += gridDim.x * BLOCK) {
    i64 number = (i64)numberToStore(arguments, i);
    low = number < low ? number : low;
    high = number > high ? number : high;
  }
  atomicMin(&arguments.bounds[0], low);
  atomicMax(&arguments.bounds[1], high);
}

// Each thread fills the words of one lane of a PACKED block, which no other thread touches.
KERNEL(packBits, Pack) {
  int bits = (int)arguments.bits;
  u64 base = (u64)arguments.bounds[0];
  i64 lanes = (arguments.size + TILE - 1) / TILE * LANES;
  for (i64 lane = blockIdx.x * BLOCK + threadIdx.x; lane < lanes; lane += gridDim.x * BLOCK) {
    u64* words = arguments.words + lane / LANES * (TILE / 64 * bits) + lane % LANES;
    i64 first = lane / LANES * TILE + lane % LANES;
    for (int row = 0; row < TILE / LANES && first + row * LANES < arguments.size; row++) {
      u64 offset = numberToStore(arguments, first + row * LANES) - base;
      u64* word = words + row * bits / 64 * LANES;
      int shift = row * bits % 64;
      word[0] |= offset << shift;
      if (shift + bits > 64) {
        word[LANES] |= offset >> (64 - shift);
      }
    }
  }
}

struct Unpack {
  Column column;
  i64 size;
  i64 part;  // values of each block, a multiple of TILE
  u64 start;
  u64* values;
  u64* sums;  // of each block's part
};

using SumScan = cub::BlockScan<u64, BLOCK>;

__device__ inline i64 endOfPart(const Unpack& unpack) {
  i64 end = (blockIdx.x + 1) * unpack.part;
  return end < unpack.size ? end : unpack.size;
}

KERNEL(unpackValues, Unpack) {
  __shared__ SumScan::TempStorage storage;
  i64 end = endOfPart(arguments);
  u64 mine = 0;
  for (i64 first = blockIdx.x * arguments.part + threadIdx.x; first < end; first += TILE) {
    int rows[ITEMS];
    each([&](int i) { rows[i] = first + i * BLOCK < end ? (int)first + i * BLOCK : -1; });
    Values values;
    read(arguments.column, rows, values);
    each([&](int i) {
      if (rows[i] >= 0) {
        arguments.values[rows[i]] = (u64)values.of[i];
        mine += (u64)values.of[i];
      }
    });
  }
  u64 before, all;
  SumScan(storage).ExclusiveSum(mine, before, all);
  if (threadIdx.x == 0) {
    arguments.sums[blockIdx.x] = all;
  }
}

// Turns unpacked differences into values.
KERNEL(sumDifferences, Unpack) {
  __shared__ SumScan::TempStorage storage;
  u64 last = arguments.start;
  for (u32 block = 0; block < blockIdx.x; block++) {
    last += arguments.sums[block];
  }
  i64 end = endOfPart(arguments);
  for (i64 first = blockIdx.x * arguments.part; first < end; first += BLOCK) {
    i64 i = first + threadIdx.x;
    u64 mine = i < end ? arguments.values[i] : 0;
    u64 before, all;
    SumScan(storage).ExclusiveSum(mine, before, all);
    if (i < end) {
      arguments.values[i] = last + before + mine;
    }
    last += all;
    __syncthreads();  // before the storage is reused
  }
}
