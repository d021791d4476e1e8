// A libcuda.so.1 for tests, which interprets the PTX that the server generates. It finds accesses
// out of bounds, reads of unwritten memory, races and deadlocks, and counts instructions. It knows
// nothing of machine code, weak memory ordering or time. CudaDriver.java builds and controls it.
#include <cstdio>

#include "machine.h"

namespace {

enum Result {
  SUCCESS = 0,
  INVALID_VALUE = 1,
  OUT_OF_MEMORY = 2,
  INVALID_CONTEXT = 201,
  INVALID_PTX = 218,
  ILLEGAL_ADDRESS = 700,
  SYSTEM_DRIVER_MISMATCH = 803
};

constexpr u32 SHARED_BYTES_MAX = 48 << 10;
constexpr u32 ARGUMENT_BYTES_MAX = 4 << 10;

struct Module {
  std::string text;
  Kernel kernel;
};

Machine machine;
int contextUsers = 0;
thread_local bool hasContext = false;

// As on a device, all calls fail after a fault until the context is released.
bool hasFaulted = false;
std::string finding;

// The name of a kernel or the opcode that does nothing, or of a driver function that fails.
std::string broken;
std::string kernelFolder;

// The settings and the counters, which tests read and write by their names.
std::map<std::string, u64> numbers = {{"memory", 1ULL << 32}, {"processors", 2}};

// Runs a driver call that needs a context, and turns a finding into an error.
template <class Call>
int guarded(const std::string& where, Call call) {
  if (!hasContext) {
    return INVALID_CONTEXT;
  }
  try {
    if (!hasFaulted) {
      call();
      return SUCCESS;
    }
  } catch (const std::exception& e) {
    finding = where + ": " + e.what();
    hasFaulted = true;
  }
  return ILLEGAL_ADDRESS;
}

u8* range(u64 address, u64 bytes, bool writes) {
  return machine.heap.at(address).range(Heap::offset(address), bytes, writes);
}

void save(const std::string& text) {
  std::string path = kernelFolder + "/" + std::to_string(std::hash<std::string>()(text)) + ".ptx";
  if (FILE* file = fopen(path.c_str(), "w")) {
    fputs(text.c_str(), file);
    fclose(file);
  }
}

Kernel withFault(Kernel kernel) {
  for (size_t i = 0; i + 1 < kernel.code.size(); i++) {
    if (kernel.name == broken || kernel.opcodes[i] == broken) {
      kernel.code[i].op = Op::NOTHING;
    }
  }
  return kernel;
}

}  // namespace

extern "C" {

// ---- for tests

void interpreterSet(const char* name, u64 value) {
  numbers[name] = value;
  if (strcmp(name, "seed") == 0) {
    machine.random.seed(value);
  }
}

u64 interpreterGet(const char* name) {
  numbers["usedBytes"] = machine.heap.usedBytes;
  numbers["instructions"] = machine.counts.instructions;
  numbers["globalBytes"] = machine.counts.globalBytes;
  return numbers[name];
}

void interpreterBreak(const char* name) { broken = name; }

void interpreterSaveKernels(const char* folder) { kernelFolder = folder; }

const char* interpreterFinding() { return finding.c_str(); }

// ---- CUDA's driver API

int cuInit(unsigned) { return broken == "cuInit" ? SYSTEM_DRIVER_MISMATCH : SUCCESS; }

int cuGetErrorName(int error, const char** name) {
  *name = error == INVALID_PTX              ? "CUDA_ERROR_INVALID_PTX"
          : error == ILLEGAL_ADDRESS        ? "CUDA_ERROR_ILLEGAL_ADDRESS"
          : error == SYSTEM_DRIVER_MISMATCH ? "CUDA_ERROR_SYSTEM_DRIVER_MISMATCH"
                                            : nullptr;
  return *name ? SUCCESS : INVALID_VALUE;
}

int cuDriverGetVersion(int* version) {
  *version = 13000;
  return SUCCESS;
}

int cuDeviceGet(int* device, int) {
  *device = 0;
  return SUCCESS;
}

// The only attribute that the server asks for is the number of multiprocessors.
int cuDeviceGetAttribute(int* value, int, int) {
  *value = numbers["processors"];
  return SUCCESS;
}

int cuDeviceGetName(char* name, int length, int) {
  snprintf(name, length, "interpreter");
  return SUCCESS;
}

int cuDevicePrimaryCtxRetain(void** context, int) {
  contextUsers++;
  *context = &machine;
  return SUCCESS;
}

int cuDevicePrimaryCtxRelease_v2(int) {
  hasFaulted = false;
  if (--contextUsers == 0) {
    machine.heap.releaseAll();
  }
  return SUCCESS;
}

int cuCtxSetCurrent(void* context) {
  hasContext = context != nullptr;
  return SUCCESS;
}

int cuCtxSynchronize() {
  hasFaulted |= broken == "cuCtxSynchronize";
  return guarded("cuCtxSynchronize", [] {});
}

int cuMemGetInfo_v2(u64* free, u64* total) {
  *total = numbers["memory"];
  *free = *total - std::min(*total, machine.heap.usedBytes);
  return guarded("cuMemGetInfo", [] {});
}

int cuMemAlloc_v2(u64* address, u64 bytes) {
  if (bytes == 0) {
    return INVALID_VALUE;
  }
  if (bytes > numbers["memory"] || machine.heap.usedBytes + bytes > numbers["memory"]) {
    return OUT_OF_MEMORY;
  }
  return guarded("cuMemAlloc", [&] { *address = machine.heap.allocate(bytes); });
}

int cuMemFree_v2(u64 address) {
  return guarded("cuMemFree", [&] { machine.heap.release(address); });
}

int cuMemAllocHost_v2(void** address, u64 bytes) {
  *address = malloc(bytes);
  return SUCCESS;
}

int cuMemFreeHost(void* address) {
  free(address);
  return SUCCESS;
}

int cuMemcpyHtoD_v2(u64 to, const void* from, u64 bytes) {
  numbers["uploads"]++;
  return guarded("cuMemcpyHtoD", [&] { memcpy(range(to, bytes, true), from, bytes); });
}

int cuMemcpyDtoH_v2(u8* to, u64 from, u64 bytes) {
  return guarded("cuMemcpyDtoH", [&] {
    memcpy(to, range(from, bytes, false), bytes);
    if (broken == "cuMemcpyDtoH" && bytes > 4096) {
      to[4096] ^= 1;
    }
  });
}

int cuMemsetD8_v2(u64 address, u8 value, u64 bytes) {
  return guarded("cuMemsetD8", [&] { memset(range(address, bytes, true), value, bytes); });
}

// If there are options, they are the buffer for the error log and its size.
int cuModuleLoadDataEx(Module** module, const char* text, unsigned options, int*, char** values) {
  if (broken == "cuModuleLoadDataEx" && options == 2) {
    snprintf(values[0], (u64)values[1], "line 1: syntax error");
    return INVALID_PTX;
  }
  return guarded("cuModuleLoadDataEx", [&] {
    *module = new Module{text, {}};
    numbers["compilations"]++;
    numbers["modules"]++;
    if (!kernelFolder.empty()) {
      save(text);
    }
  });
}

int cuModuleUnload(Module* module) {
  numbers["modules"]--;
  delete module;
  return SUCCESS;
}

int cuModuleGetFunction(Kernel** kernel, Module* module, const char* name) {
  *kernel = &module->kernel;
  return guarded(name, [&] { module->kernel = Parser::parse(module->text, name); });
}

// A fault of the kernel is reported by the next call, as it is by a device.
int cuLaunchKernel(Kernel* kernel, u32 blocks, u32, u32, u32 threads, u32, u32, u32 sharedBytes,
                   void*, u8** arguments, void**) {
  if (blocks == 0 || threads % 32 != 0 || sharedBytes > SHARED_BYTES_MAX ||
      kernel->argumentBytes > ARGUMENT_BYTES_MAX || !hasContext) {
    return INVALID_VALUE;
  }
  numbers["launches"]++;
  guarded(kernel->name, [&] {
    machine.launch(broken.empty() ? *kernel : withFault(*kernel), blocks, threads, sharedBytes,
                   arguments[0]);
  });
  return SUCCESS;
}

}  // extern "C"
