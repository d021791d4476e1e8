// Runs kernels without a GPU, behind the functions of CUDA's driver that Hydrion uses. See
// emulator.h for what it checks. Memory has guard bytes on both sides, which show when a kernel has
// written beyond its end. One thread may launch at a time.
#include "../kernels.cu"

#include <algorithm>
#include <csetjmp>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <numeric>
#include <random>
#include <string>
#include <ucontext.h>
#include <utility>
#include <vector>

Index threadIdx, blockIdx, blockDim, gridDim;

namespace emulator {

constexpr size_t STACK_BYTES = 1 << 16;

enum State { READY, IN_EXCHANGE, IN_BARRIER, DONE };

struct Thread {
  jmp_buf at;
  ucontext_t start;
  char* stack;
  State state;
  int exchanges;
};

unsigned char* dynamicShared;

static Kernel* kernels;
static std::vector<Thread> threads;
static std::vector<u64> exchanged;  // two sets of a value for each thread
static jmp_buf scheduler;
static int running;
static const Kernel* kernel;
static const void* arguments;
static std::minstd_rand randomness(1);
static std::string broken;  // see emulatorBreak
static size_t copies;
static u64 operations, encodings;  // a bit for each one that a query has used
static int processors = 2;

Kernel::Kernel(const char* name, void (*run)(const void*)) : name(name), run(run), next(kernels) {
  kernels = this;
}

static void pause(State state) {
  Thread& self = threads[running];
  self.state = state;
  if (!_setjmp(self.at)) {
    _longjmp(scheduler, 1);
  }
}

void waitForBlock() { pause(IN_BARRIER); }

void raceIfBroken(const char* function) {
  if (!broken.empty() && broken == function) {
    pause(READY);
  }
}

// The next exchange uses the other set: a lane can't be further ahead than that.
const u64* exchange(u64 value) {
  int set = threads[running].exchanges++ % 2 * BLOCK;
  exchanged[set + running] = value;
  int warp = running / WARP * WARP;
  pause(IN_EXCHANGE);
  return &exchanged[set + warp];
}

static void runForever() {
  while (true) {
    kernel->run(arguments);
    pause(DONE);
  }
}

static void createThreads() {
  if (threads.empty()) {
    threads.resize(BLOCK);
    exchanged.resize(2 * BLOCK);
    for (Thread& thread : threads) {
      thread.stack = (char*)malloc(STACK_BYTES);
    }
  }
  for (Thread& thread : threads) {
    getcontext(&thread.start);
    thread.start.uc_stack.ss_sp = thread.stack;
    thread.start.uc_stack.ss_size = STACK_BYTES;
    thread.start.uc_link = nullptr;
    makecontext(&thread.start, runForever, 0);
    thread.exchanges = -1;  // has not begun
  }
}

static void resume(int thread) {
  running = thread;
  threadIdx.x = (u32)thread;
  if (_setjmp(scheduler)) {
    return;
  }
  if (threads[thread].exchanges < 0) {
    threads[thread].exchanges = 0;
    setcontext(&threads[thread].start);
  }
  _longjmp(threads[thread].at, 1);
}

// Releases threads that all wait at the same barrier or exchange; returns false on a deadlock.
static bool release(int from, int n, State state) {
  for (int i = from; i < from + n; i++) {
    if (threads[i].state != state) {
      return false;
    }
  }
  for (int i = from; i < from + n; i++) {
    threads[i].state = READY;
  }
  return true;
}

static std::vector<u32> shuffled(u32 n) {
  std::vector<u32> order(n);
  std::iota(order.begin(), order.end(), 0);
  std::shuffle(order.begin(), order.end(), randomness);
  return order;
}

static bool runBlock() {
  for (Thread& thread : threads) {
    thread.state = READY;
  }
  while (true) {
    u32 stalled = randomness();  // a bit for each warp that sits this round out
    stalled &= randomness();
    bool goesOn = false;
    for (u32 next : shuffled(BLOCK)) {
      if (threads[next].state == READY && !(stalled >> next / WARP & 1)) {
        resume((int)next);
      }
      goesOn |= threads[next].state == READY;
    }
    goesOn |= release(0, BLOCK, IN_BARRIER);
    for (int warp = 0; warp < BLOCK; warp += WARP) {
      goesOn |= release(warp, WARP, IN_EXCHANGE);
    }
    if (!goesOn) {
      for (Thread& thread : threads) {
        if (thread.state != DONE) {
          return false;
        }
      }
      return true;
    }
  }
}

constexpr size_t MARK_BYTES = 64;
constexpr int MARK = 0xa5;

static std::map<char*, size_t> memory;
static size_t used;
static size_t limit = (size_t)1 << 32;

static bool isIntact(char* at, size_t bytes) {
  for (size_t i = 0; i < MARK_BYTES; i++) {
    if ((unsigned char)at[-1 - (long)i] != MARK || (unsigned char)at[bytes + i] != MARK) {
      return false;
    }
  }
  return true;
}

static void record(const Query& query) {
  for (i64 i = 0; i < query.instructions; i++) {
    operations |= 1ULL << query.code[i].operation;
  }
  for (i64 i = 0; i < query.rowGroups * query.columns; i++) {
    encodings |= 1ULL << query.table[i].encoding;
  }
}

}  // namespace emulator

using namespace emulator;

enum Result {
  OK = 0,
  INVALID_VALUE = 1,
  OUT_OF_MEMORY = 2,
  INVALID_IMAGE = 200,
  NOT_FOUND = 500,
  ILLEGAL_ADDRESS = 700,
  LAUNCH_FAILED = 719
};

extern "C" {

// Not in the driver: how much memory there is, and how many processors.
void emulatorSetMemory(size_t bytes) { limit = bytes; }
void emulatorSetProcessors(size_t count) { processors = (int)count; }

// Not in the driver: decides the order of threads and blocks.
void emulatorSetSeed(u64 seed) { randomness.seed((u32)(seed ^ seed >> 32)); }

// Not in the driver: injects a fault into the named function only. A kernel does nothing, an
// atomic function loses updates, cuMemcpyDtoH flips a bit, and cuCtxSynchronize fails.
void emulatorBreak(const char* name) { broken = name; }

// Not in the driver: how often something has been copied to the device, and how much it holds.
size_t emulatorCopies() { return copies; }
size_t emulatorUsedBytes() { return used; }

// Not in the driver: a bit for each operation, or encoding, that has been used since the last call.
u64 emulatorOperations() { return std::exchange(operations, 0); }
u64 emulatorEncodings() { return std::exchange(encodings, 0); }

int cuInit(unsigned) { return OK; }

int cuDriverGetVersion(int* version) {
  *version = 13000;
  return OK;
}

int cuDeviceGet(int* device, int) {
  *device = 0;
  return OK;
}

int cuDeviceGetName(char* name, int length, int) {
  snprintf(name, length, "emulator");
  return OK;
}

int cuDeviceGetAttribute(int* value, int, int) {
  *value = processors;
  return OK;
}

int cuDevicePrimaryCtxRetain(void** context, int) {
  *context = &memory;
  return OK;
}

int cuDevicePrimaryCtxRelease_v2(int) { return OK; }

int cuCtxSetCurrent(void*) { return OK; }

int cuMemGetInfo_v2(size_t* left, size_t* total) {
  *left = used < limit ? limit - used : 0;
  *total = limit;
  return OK;
}

int cuModuleLoadData(void** module, const u32* image) {
  constexpr u32 FATBIN = 0xba55ed50;
  *module = &kernels;
  return *image == FATBIN ? OK : INVALID_IMAGE;
}

int cuModuleUnload(void*) { return OK; }

int cuModuleGetFunction(void** function, void*, const char* name) {
  for (Kernel* k = kernels; k; k = k->next) {
    if (!strcmp(k->name, name)) {
      *function = k;
      return OK;
    }
  }
  return NOT_FOUND;
}

int cuMemAlloc_v2(char** at, size_t bytes) {
  if (bytes == 0) {
    return INVALID_VALUE;
  }
  if (used + bytes > limit) {
    return OUT_OF_MEMORY;
  }
  char* all = (char*)malloc(bytes + 2 * MARK_BYTES);
  memset(all, MARK, bytes + 2 * MARK_BYTES);
  *at = all + MARK_BYTES;
  if (!broken.empty()) {
    memset(*at, 0, bytes);  // what a broken kernel leaves must not become a wild address
  }
  memory[*at] = bytes;
  used += bytes;
  return OK;
}

int cuMemFree_v2(char* at) {
  auto found = memory.find(at);
  if (found == memory.end()) {
    return INVALID_VALUE;
  }
  bool intact = isIntact(at, found->second);
  used -= found->second;
  memory.erase(found);
  free(at - MARK_BYTES);
  return intact ? OK : ILLEGAL_ADDRESS;
}

int cuMemAllocHost_v2(void** at, size_t bytes) {
  *at = malloc(bytes);
  return OK;
}

int cuMemFreeHost(void* at) {
  free(at);
  return OK;
}

int cuMemcpyHtoD_v2(char* to, const void* from, size_t bytes) {
  copies++;
  memcpy(to, from, bytes);
  return OK;
}

int cuMemcpyDtoH_v2(void* to, const char* from, size_t bytes) {
  memcpy(to, from, bytes);
  if (broken == "cuMemcpyDtoH" && bytes > 4096) {
    ((char*)to)[4096] ^= 1;
  }
  return OK;
}

int cuMemsetD8_v2(char* at, unsigned char value, size_t bytes) {
  memset(at, value, bytes);
  return OK;
}

int cuCtxSynchronize() { return broken == "cuCtxSynchronize" ? ILLEGAL_ADDRESS : OK; }

int cuLaunchKernel(void* function, unsigned blocks, unsigned, unsigned, unsigned threadsOfBlock,
                   unsigned, unsigned, unsigned shared, void*, void** parameters, void**) {
  if (blocks == 0 || threadsOfBlock != BLOCK || shared > 48 * 1024) {
    return INVALID_VALUE;
  }
  kernel = (const Kernel*)function;
  if (broken == kernel->name) {
    return OK;
  }
  arguments = parameters[0];
  if (kernel == &querySharedKernel || kernel == &queryGlobalKernel) {
    record(*(const Query*)arguments);
  }
  std::vector<unsigned char> bytes(shared + 8, MARK);
  dynamicShared = bytes.data();
  blockDim.x = BLOCK;
  gridDim.x = blocks;
  createThreads();
  for (u32 block : shuffled(blocks)) {
    blockIdx.x = block;
    if (!runBlock()) {
      fprintf(stderr, "%s: threads wait for others that never come\n", kernel->name);
      return LAUNCH_FAILED;
    }
  }
  for (auto& one : memory) {
    if (!isIntact(one.first, one.second)) {
      fprintf(stderr, "%s: has written beyond an array\n", kernel->name);
      return ILLEGAL_ADDRESS;
    }
  }
  return OK;
}

}  // extern "C"
