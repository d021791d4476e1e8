// Kernels that were written by hand for three queries. They know the widths of the bit-packed
// columns in advance, and have no row groups, NULLs or base values to deal with. benchmarks/gpu
// compares the generated kernels with them.
using Sum = unsigned long long;

constexpr unsigned THREADS = 256;
constexpr unsigned LANES = 32;
constexpr unsigned GROUPS = 8;

template <unsigned WIDTH>
struct PackedColumn {
  const unsigned* words;

  __device__ unsigned operator[](unsigned index) const {
    unsigned offset = WIDTH * index;
    const unsigned* pair = words + offset / 32;
    return __funnelshift_r(pair[0], pair[1], offset) % (1 << WIDTH);
  }
};

struct Query {
  PackedColumn<12> g;
  PackedColumn<3> k;
  PackedColumn<10> amount;
  const int* valueOfG;  // the table d as an array; negative where it lacks the key
  Sum* results;
  unsigned size;
};

__device__ unsigned firstIndex() { return THREADS * blockIdx.x + threadIdx.x; }

// SELECT sum(amount) FROM t WHERE g < 1500
extern "C" __global__ void filteredSum(Query query) {
  Sum total = 0;
  for (unsigned i = firstIndex(); i < query.size; i += THREADS * gridDim.x) {
    total += query.g[i] < 1500 ? query.amount[i] : 0;
  }
  atomicAdd(query.results, total);
}

// SELECT k, sum(amount) FROM t GROUP BY k. Each lane has its own totals, so a warp does not contend.
extern "C" __global__ void groupedSum(Query query) {
  static_assert(THREADS == GROUPS * LANES);
  __shared__ Sum totals[THREADS];
  totals[threadIdx.x] = 0;
  __syncthreads();
  Sum* ofLane = totals + threadIdx.x % LANES;
  for (unsigned i = firstIndex(); i < query.size; i += THREADS * gridDim.x) {
    atomicAdd(ofLane + LANES * query.k[i], query.amount[i]);
  }
  __syncthreads();
  atomicAdd(query.results + threadIdx.x / LANES, totals[threadIdx.x]);
}

// SELECT sum(v), count(*) FROM t JOIN d ON t.g = d.g
extern "C" __global__ void joinedSum(Query query) {
  Sum total = 0;
  unsigned matches = 0;
  for (unsigned i = firstIndex(); i < query.size; i += THREADS * gridDim.x) {
    int v = query.valueOfG[query.g[i]];
    total += max(v, 0);
    matches += v >= 0;
  }
  atomicAdd(query.results, total);
  atomicAdd(query.results + 1, matches);
}
