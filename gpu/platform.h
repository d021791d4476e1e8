// What the kernels need from the language they are compiled in: CUDA C++ by nvcc, or plain C++ with
// an emulator that runs a block's threads one after the other.
#pragma once

#ifdef __CUDACC__
#include <cub/block/block_radix_rank.cuh>
#include <cub/block/block_scan.cuh>
#include <cub/warp/warp_scan.cuh>
#endif

typedef long long i64;
typedef unsigned long long u64;
typedef unsigned int u32;

constexpr int WARP = 32;
constexpr u32 ALL = 0xffffffff;  // the lanes of a warp

// Threads of a block, rows that each of them holds, and rows of a block's tile.
constexpr int BLOCK = 256;
constexpr int ITEMS = 8;
constexpr int TILE = BLOCK * ITEMS;

#ifdef __CUDACC__

#define KERNEL(name, Arguments) \
  extern "C" __global__ void __launch_bounds__(BLOCK) \
      name(const __grid_constant__ Arguments arguments)
#define DYNAMIC_SHARED(Type, name) extern __shared__ Type name[]

#else

#include "emulator/cub.h"
#include "emulator/emulator.h"

#endif
