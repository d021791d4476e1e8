// Stand-ins for the parts of CUB that the kernels use; the real ones contain PTX. Like those, they
// may still be reading their storage in one thread when they have returned in another, so a kernel
// that reuses it without a barrier gets wrong results.
#pragma once

#include "emulator.h"

namespace cub {

template <class T>
struct WarpScan {
  struct TempStorage {
    T inputs[WARP];
  };

  TempStorage& storage;

  explicit WarpScan(TempStorage& storage) : storage(storage) {}

  void InclusiveSum(T input, T& output) {
    storage.inputs[emulator::lane()] = input;
    __syncwarp();
    output = 0;
    for (int i = 0; i <= emulator::lane(); i++) {
      output += storage.inputs[i];
    }
  }
};

template <class T, int THREADS>
struct BlockScan {
  struct TempStorage {
    T inputs[THREADS];
  };

  TempStorage& storage;

  explicit BlockScan(TempStorage& storage) : storage(storage) {}

  void ExclusiveSum(T input, T& output, T& total) {
    storage.inputs[threadIdx.x] = input;
    __syncthreads();
    T before = 0;
    T all = 0;
    for (u32 i = 0; i < THREADS; i++) {
      before += i < threadIdx.x ? storage.inputs[i] : 0;
      all += storage.inputs[i];
    }
    output = before;
    total = all;
  }
};

// Ranks keys by a digit. Ties are ordered by warp, then by item, then by lane.
template <int THREADS, int BITS, bool IS_DESCENDING>
struct BlockRadixRankMatch {
  static_assert(THREADS == 1 << BITS && !IS_DESCENDING, "other variants are not emulated");

  struct TempStorage {
    int slots[THREADS * ITEMS];  // each key's digit, then its rank among the keys with that digit
    int starts[THREADS + 1];
  };

  TempStorage& storage;

  explicit BlockRadixRankMatch(TempStorage& storage) : storage(storage) {}

  // `start` becomes the number of keys whose digit is less than the thread's index.
  template <class Key, class Extractor>
  void RankKeys(Key (&keys)[ITEMS], int (&ranks)[ITEMS], Extractor digits, int (&start)[1]) {
    int* mine = storage.slots + threadIdx.x / WARP * WARP * ITEMS + emulator::lane();
    for (int i = 0; i < ITEMS; i++) {
      mine[i * WARP] = digits.Digit(keys[i]);
    }
    __syncthreads();
    if (threadIdx.x == 0) {
      memset(storage.starts, 0, sizeof storage.starts);
      for (int& slot : storage.slots) {
        slot = storage.starts[slot + 1]++;
      }
      for (int digit = 0; digit < THREADS; digit++) {
        storage.starts[digit + 1] += storage.starts[digit];
      }
    }
    __syncthreads();
    for (int i = 0; i < ITEMS; i++) {
      ranks[i] = storage.starts[digits.Digit(keys[i])] + mine[i * WARP];
    }
    start[0] = storage.starts[threadIdx.x];
  }
};

}  // namespace cub
