// Kernels that were written by hand for three queries, with the widths of the bit-packed columns
// known in advance. benchmarks/gpu compares the generated kernels with them.
#include <cstdint>

using u64 = unsigned long long;

constexpr int WARP = 32;
constexpr int GROUPS = 8;

struct Arguments {
  const uint32_t* g;       // 12 bits per row
  const uint32_t* k;       // 3 bits
  const uint32_t* amount;  // 10 bits
  const int* joined;       // the value for each g, or -1 if the joined table lacks that key
  u64* results;
  uint32_t rows;
};

template <int BITS>
__device__ uint32_t read(const uint32_t* column, uint32_t row) {
  uint32_t position = row * BITS;
  const uint32_t word = position / 32;
  return __funnelshift_r(column[word], column[word + 1], position) % (1u << BITS);
}

template <class Function>
__device__ void forEachRow(const Arguments& table, Function function) {
  uint32_t threads = gridDim.x * blockDim.x;
  for (uint32_t row = blockIdx.x * blockDim.x + threadIdx.x; row < table.rows; row += threads) {
    function(row);
  }
}

// Adds the values of a warp's threads to a total, with one atomic operation.
__device__ void addTo(u64* total, u64 value) {
  for (int distance = WARP / 2; distance > 0; distance /= 2) {
    value += __shfl_down_sync(0xffffffff, value, distance);
  }
  if (threadIdx.x % WARP == 0) {
    atomicAdd(total, value);
  }
}

// SELECT sum(amount) FROM t WHERE g < 1500
extern "C" __global__ void filterSum(Arguments table) {
  u64 sum = 0;
  forEachRow(table, [&](uint32_t row) {
    if (read<12>(table.g, row) < 1500) {
      sum += read<10>(table.amount, row);
    }
  });
  addTo(table.results, sum);
}

// SELECT k, sum(amount) FROM t GROUP BY k
extern "C" __global__ void fewGroups(Arguments table) {
  __shared__ u64 ofBlock[GROUPS];
  if (threadIdx.x < GROUPS) {
    ofBlock[threadIdx.x] = 0;
  }
  __syncthreads();
  u64 ofThread[GROUPS] = {};
  forEachRow(table, [&](uint32_t row) {
    uint32_t key = read<3>(table.k, row);
    uint32_t amount = read<10>(table.amount, row);
    for (int group = 0; group < GROUPS; group++) {
      ofThread[group] += key == group ? amount : 0;
    }
  });
  for (int group = 0; group < GROUPS; group++) {
    addTo(&ofBlock[group], ofThread[group]);
  }
  __syncthreads();
  if (threadIdx.x < GROUPS) {
    atomicAdd(&table.results[threadIdx.x], ofBlock[threadIdx.x]);
  }
}

// SELECT sum(v), count(*) FROM t JOIN d ON t.g = d.g, where the keys of d are dense and unique
extern "C" __global__ void join(Arguments table) {
  u64 sum = 0;
  u64 count = 0;
  forEachRow(table, [&](uint32_t row) {
    int value = table.joined[read<12>(table.g, row)];
    if (value >= 0) {
      sum += value;
      count++;
    }
  });
  addTo(&table.results[0], sum);
  addTo(&table.results[1], count);
}
