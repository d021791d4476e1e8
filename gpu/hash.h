// Hash tables with linear probing: a slot's key is claimed by one compare-and-swap.
#pragma once

#include "platform.h"

constexpr i64 EMPTY = -1;  // no key: keys are not negative

// The probe limit, so that a kernel exits on a full table instead of hanging.
constexpr int PROBES_MAX = 4096;

// The seed is secret, so that nobody can choose keys that collide.
__device__ inline u64 hashOf(i64 key, u64 seed) {
  u64 h = (u64)key ^ seed;
  h ^= h >> 32;
  h *= 0xd6e8feb86659fd93ULL;
  h ^= h >> 32;
  h *= 0xd6e8feb86659fd93ULL;
  return h ^ h >> 32;
}

// The slot of a key, or -1. `mask` is the number of slots, a power of two, less one.
__device__ inline i64 findKey(const i64* keys, i64 mask, u64 seed, i64 key) {
  i64 slot = (i64)hashOf(key, seed) & mask;
  for (int i = 0; i < PROBES_MAX; i++) {
    i64 there = keys[slot];
    if (there == EMPTY) {
      return -1;
    }
    if (there == key) {
      return slot;
    }
    slot = (slot + 1) & mask;
  }
  return -1;
}

// The slot of a key, which is put into the table when it is new; -1 when no free slot is found.
__device__ inline i64 claimKey(i64* keys, i64 mask, u64 seed, i64 key) {
  i64 slot = (i64)hashOf(key, seed) & mask;
  for (int i = 0; i < PROBES_MAX; i++) {
    i64 there = *(volatile i64*)&keys[slot];
    if (there == EMPTY) {
      there = (i64)atomicCAS((u64*)&keys[slot], (u64)EMPTY, (u64)key);
    }
    if (there == EMPTY || there == key) {
      return slot;
    }
    slot = (slot + 1) & mask;
  }
  return -1;
}
