// The parts of CUDA C++ that the kernels use, for an ordinary compiler. The threads of a block are
// coroutines: one runs until it comes to a barrier or an exchange within its warp, then another,
// in random order. All lanes of a warp must take part in an exchange, and all threads of a block in
// a barrier; a launch in which they do not fails. Warps advance at random rates. Blocks run one
// after the other, in random order. A seed decides all of this.
#pragma once

#include <cmath>
#include <cstdint>
#include <cstring>

#define __device__
#define __forceinline__ inline
#define __shared__ static
#define DYNAMIC_SHARED(Type, name) Type* name = (Type*)emulator::dynamicShared

struct Index {
  u32 x;
};

extern Index threadIdx, blockIdx, blockDim, gridDim;

namespace emulator {

extern unsigned char* dynamicShared;

// A kernel that can be launched by its name.
struct Kernel {
  const char* name;
  void (*run)(const void* arguments);
  Kernel* next;

  Kernel(const char* name, void (*run)(const void* arguments));
};

void waitForBlock();

// Lets other threads run in the middle of an atomic function, if a test has broken that one.
void raceIfBroken(const char* function);

// Gives each lane's value to all others of its warp; the array holds one for each lane.
const u64* exchange(u64 value);

template <class T>
u64 bitsOf(T value) {
  u64 bits = 0;
  memcpy(&bits, &value, sizeof value);
  return bits;
}

template <class T>
T valueOf(u64 bits) {
  T value;
  memcpy(&value, &bits, sizeof value);
  return value;
}

inline int lane() { return threadIdx.x % WARP; }

}  // namespace emulator

#define KERNEL(name, Arguments)                                                         \
  static void name(const Arguments& arguments);                                         \
  static emulator::Kernel name##Kernel(#name, [](const void* given) {                   \
    name(*(const Arguments*)given);                                                     \
  });                                                                                   \
  static void name(const Arguments& arguments)

inline void __syncthreads() { emulator::waitForBlock(); }
inline void __syncwarp() { emulator::exchange(0); }

template <class T>
T __shfl_sync(u32, T value, int from) {
  return emulator::valueOf<T>(emulator::exchange(emulator::bitsOf(value))[from % WARP]);
}

template <class T>
T __shfl_xor_sync(u32, T value, int with) {
  int from = emulator::lane() ^ with;
  return emulator::valueOf<T>(emulator::exchange(emulator::bitsOf(value))[from]);
}

inline bool __any_sync(u32, bool value) {
  const u64* all = emulator::exchange(value);
  bool any = false;
  for (int i = 0; i < WARP; i++) {
    any |= all[i] != 0;
  }
  return any;
}

inline int __popc(u32 bits) { return __builtin_popcount(bits); }
inline i64 __double_as_longlong(double value) { return emulator::valueOf<i64>(emulator::bitsOf(value)); }
inline double __longlong_as_double(i64 value) { return emulator::valueOf<double>((u64)value); }

// One thread runs at a time, so reading and then writing is atomic.
template <class T>
T atomicAdd(T* at, T value) {
  T old = *at;
  emulator::raceIfBroken(__func__);
  *at = old + value;
  return old;
}

template <class T>
T atomicMin(T* at, T value) {
  T old = *at;
  emulator::raceIfBroken(__func__);
  *at = value < old ? value : old;
  return old;
}

template <class T>
T atomicMax(T* at, T value) {
  T old = *at;
  emulator::raceIfBroken(__func__);
  *at = value > old ? value : old;
  return old;
}

template <class T>
T atomicExch(T* at, T value) {
  T old = *at;
  emulator::raceIfBroken(__func__);
  *at = value;
  return old;
}

template <class T>
T atomicCAS(T* at, T expected, T value) {
  T old = *at;
  emulator::raceIfBroken(__func__);
  *at = old == expected ? value : old;
  return old;
}
