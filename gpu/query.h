// One pass over a table: filters, probes of joins, and in the end groups or the rows that are left.
// The query is a short program that each block runs for one tile of rows after the other,
// in the manner of Crystal (Shanbhag et al., SIGMOD 2020). An instruction works on eight rows of
// each thread, which stay in registers; all threads run the same instruction.
#pragma once

#include "column.h"
#include "hash.h"

constexpr int CODE_MAX = 192;
constexpr int STACK_MAX = 8;
constexpr int JOINS_MAX = 4;
constexpr int CELLS_MAX = 64;

// Most instructions change the accumulator A; a binary one takes its left side from the stack, or
// with `arg` 1 from A, its right side then being the constant. Truth values are 0 and 1.
enum Operation {
  LOAD,            // A = column `arg` of the table
  FETCH,           // A = column `arg` of the build sides, in the row that join `constant` found
  CONSTANT,        // A = the constant, or NULL when `arg` is 1
  PUSH,
  ADD,
  SUBTRACT,
  MULTIPLY,
  ADD_DOUBLE,
  SUBTRACT_DOUBLE,
  MULTIPLY_DOUBLE,
  DIVIDE_DOUBLE,   // NULL when the divisor is 0
  EQUAL,
  LESS,
  LESS_OR_EQUAL,
  AND,
  OR,
  NOT,
  IS_NULL,
  IF_NULL,         // A = the constant where it is NULL
  CHOOSE,          // A = the top of the stack where the condition below it is true, else A
  TO_DOUBLE,       // A / constant
  TO_ORDER,        // a double as an integer of the same order
  LOW_HALF,        // of 64 bits, as an unsigned number
  HIGH_HALF,       // as a signed one
  WITHIN,          // NULL where A is not between 0 and the constant
  FILTER,          // keeps the rows where A is true
  PROBE,           // looks A up in join `arg`
  GROUP,           // A is the key of the row's group
  SUM,             // adds A to cell `arg` of the group; so do the next ones
  SUM_DOUBLE,
  LEAST,
  GREATEST,
  COUNT,
  EMIT,            // writes A and the number of the row; with `arg` 1 that number and its place
  STORE            // writes A as column `arg` of the row that has been emitted
};

struct Instruction {
  int operation;
  int arg;
  i64 constant;
};

enum JoinKind { INNER, LEFT, SEMI, ANTI };

struct Join {
  const i64* keys;
  const i64* rows;  // of the build side, for each slot
  const int* next;  // for each row another with its key, or -1; null when one match is enough
  i64 mask;
  i64 kind;
};

enum Failure { NONE, TABLE_FULL };

// The rows of a row group, whose numbers begin at `number`.
struct RowGroup {
  i64 size;
  i64 number;
  const u64* deleted;  // a bit for each row, or null
};

struct Query {
  i64 instructions;
  i64 columns;             // of the table
  i64 rowGroups;
  i64 tiles;               // in each row group
  const RowGroup* groups;
  const Column* table;     // for each row group its columns
  const Column* built;
  const Join* joins;
  i64* cells;              // the results: `width` cells for each group, or each emitted row
  i64 width;
  i64 slots;               // capacity, in groups
  i64 few;                 // whether the rows of a warp are put together group by group
  i64* keys;               // of the groups in their slots, or null when a key is a slot
  i64* emittedKeys;
  u32* emittedRows;
  u32* emitted;            // the number of emitted rows; may exceed the capacity
  i64 room;
  int* failure;
  u64 seed;
  unsigned char kinds[CELLS_MAX];  // the operation that each cell is made by
  Instruction code[CODE_MAX];
};

__device__ inline i64 initialOf(int kind) {
  return kind == LEAST ? 0x7fffffffffffffffLL : kind == GREATEST ? -0x7fffffffffffffffLL - 1 : 0;
}

__device__ inline i64 combined(int kind, i64 a, i64 b) {
  switch (kind) {
    case SUM_DOUBLE:
      return __double_as_longlong(__longlong_as_double(a) + __longlong_as_double(b));
    case LEAST:
      return a < b ? a : b;
    case GREATEST:
      return a > b ? a : b;
    default:
      return a + b;
  }
}

__device__ inline void combineInto(i64* cell, int kind, i64 value) {
  switch (kind) {
    case SUM_DOUBLE:
      atomicAdd((double*)cell, __longlong_as_double(value));
      break;
    case LEAST:
      atomicMin(cell, value);
      break;
    case GREATEST:
      atomicMax(cell, value);
      break;
    default:
      atomicAdd((u64*)cell, (u64)value);
  }
}

__device__ inline i64 orderOf(i64 bits) {
  double value = __longlong_as_double(bits);
  i64 one = value != value ? 0x7ff8000000000000LL : value == 0 ? 0 : bits;
  return one ^ (i64)((u64)(one >> 63) >> 1);
}

// Executes a program on the rows that a thread has in a tile. Groups are in shared memory or, when
// they are too many, in the device's.
template <bool IS_SHARED>
struct Run {
  const Query& query;
  i64* cells;
  const Column* columns;
  int first;    // the thread's first row; the others follow at distances of BLOCK
  u32 number;   // of the row group's first row
  u32 alive;    // a bit for each row that is still wanted

  Values a;
  Values stack[STACK_MAX];
  int depth = 0;
  int found[JOINS_MAX][ITEMS];
  int afterProbe[JOINS_MAX];  // the instruction that follows each probe
  int probed = 0;             // how many joins the rows have passed
  int group[ITEMS] = {};      // or the place of an emitted row

  __device__ Run(const Query& query, i64* cells) : query(query), cells(cells) {}

  __device__ bool isAlive(int i) const { return alive >> i & 1; }

  template <class Function>
  __device__ __forceinline__ void binary(const Instruction& in, Function function) {
    if (in.arg) {
      each([&](int i) { a.of[i] = function(a.of[i], in.constant); });
    } else {
      const Values& left = stack[--depth];
      each([&](int i) { a.of[i] = function(left.of[i], a.of[i]); });
      a.nulls |= left.nulls;
    }
  }

  template <class Function>
  __device__ __forceinline__ void binaryDouble(const Instruction& in, Function function) {
    binary(in, [&](i64 x, i64 y) {
      return __double_as_longlong(function(__longlong_as_double(x), __longlong_as_double(y)));
    });
  }

  __device__ void divide(const Instruction& in) {
    Values divisor = a;
    if (in.arg) {
      each([&](int i) { divisor.of[i] = in.constant; });
    }
    binaryDouble(in, [](double x, double y) { return x / y; });
    each([&](int i) { a.nulls |= (u32)(__longlong_as_double(divisor.of[i]) == 0) << i; });
  }

  // AND, or with `decisive` 1 OR: one decisive side is enough, else one NULL is.
  __device__ void junction(i64 decisive) {
    const Values& left = stack[--depth];
    u32 nulls = left.nulls | a.nulls;
    each([&](int i) {
      bool decided = (left.of[i] == decisive && !(left.nulls >> i & 1)) ||
          (a.of[i] == decisive && !(a.nulls >> i & 1));
      a.of[i] = decided ? decisive : 1 - decisive;
      nulls &= ~((u32)decided << i);
    });
    a.nulls = nulls;
  }

  __device__ void choose() {
    const Values& value = stack[--depth];
    const Values& condition = stack[--depth];
    u32 chosen = 0;
    each([&](int i) {
      bool is = condition.of[i] && !(condition.nulls >> i & 1);
      a.of[i] = is ? value.of[i] : a.of[i];
      chosen |= (u32)is << i;
    });
    a.nulls = (value.nulls & chosen) | (a.nulls & ~chosen);
  }

  __device__ void probe(int number) {
    const Join& join = query.joins[number];
    u32 hits = 0;
    each([&](int i) {
      int row = -1;
      if (isAlive(i) && !(a.nulls >> i & 1)) {
        i64 slot = findKey(join.keys, join.mask, query.seed, a.of[i]);
        row = slot < 0 ? -1 : (int)join.rows[slot];
      }
      found[number][i] = row;
      hits |= (u32)(row >= 0) << i;
    });
    alive &= join.kind == LEFT ? ALL : join.kind == ANTI ? ~hits : hits;
  }

  // Moves on to the next matches of the last join that has some for this warp. Returns the
  // instruction to go on with, or -1 when all matches are done.
  __device__ int backtrack() {
    for (; probed > 0; probed--) {
      const int* next = query.joins[probed - 1].next;
      if (next) {
        int* rows = found[probed - 1];
        alive = 0;
        each([&](int i) {
          rows[i] = rows[i] < 0 ? -1 : next[rows[i]];
          alive |= (u32)(rows[i] >= 0) << i;
        });
        if (__any_sync(ALL, alive != 0)) {
          return afterProbe[probed - 1];
        }
      }
    }
    return -1;
  }

  __device__ void findGroups() {
    each([&](int i) {
      if (IS_SHARED || !query.keys) {
        group[i] = (int)a.of[i];
      } else if (isAlive(i)) {
        i64 slot = claimKey(query.keys, query.slots - 1, query.seed, a.of[i]);
        if (slot < 0) {
          *query.failure = TABLE_FULL;
          alive &= ~(1u << i);
        }
        group[i] = (int)slot;
      }
    });
  }

  __device__ void aggregate(int kind, int cell) {
    u32 left = alive & ~a.nulls;
    if (kind == COUNT) {
      each([&](int i) { a.of[i] = 1; });
    }
    if constexpr (IS_SHARED) {
      if (query.few) {
        aggregateInWarp(kind, cell, left);
        return;
      }
    }
    each([&](int i) {
      if (left >> i & 1) {
        combineInto(&cells[(i64)group[i] * query.width + cell], kind, a.of[i]);
      }
    });
  }

  // Adds up the rows of a warp for one group after another that any lane has left.
  __device__ void aggregateInWarp(int kind, int cell, u32 left) {
    while (__any_sync(ALL, left != 0)) {
      int next = 0x7fffffff;
      each([&](int i) { next = (left >> i & 1) && group[i] < next ? group[i] : next; });
      for (int with = WARP / 2; with > 0; with /= 2) {
        int other = __shfl_xor_sync(ALL, next, with);
        next = other < next ? other : next;
      }
      i64 all = initialOf(kind);
      each([&](int i) {
        if ((left >> i & 1) && group[i] == next) {
          all = combined(kind, all, a.of[i]);
          left &= ~(1u << i);
        }
      });
      for (int with = WARP / 2; with > 0; with /= 2) {
        all = combined(kind, all, __shfl_xor_sync(ALL, all, with));
      }
      if (threadIdx.x % WARP == 0) {
        combineInto(&cells[(i64)next * query.width + cell], kind, all);
      }
    }
  }

  __device__ void emit(bool isByPlace) {
    using Scan = cub::WarpScan<u32>;
    __shared__ Scan::TempStorage storage[BLOCK / WARP];
    u32 mine = (u32)__popc(alive);
    u32 end;
    Scan(storage[threadIdx.x / WARP]).InclusiveSum(mine, end);
    __syncwarp();  // before the next tile reuses the storage
    u32 start = 0;
    if (threadIdx.x % WARP == WARP - 1) {
      start = atomicAdd(query.emitted, end);
    }
    u32 at = __shfl_sync(ALL, start, WARP - 1) + end - mine;
    each([&](int i) {
      if (isAlive(i)) {
        if (at < query.room) {
          u32 row = number + (u32)(first + i * BLOCK);
          query.emittedKeys[at] = isByPlace ? row : a.of[i];
          query.emittedRows[at] = isByPlace ? at : row;
          group[i] = (int)at;
        } else {
          alive &= ~(1u << i);
        }
        at++;
      }
    });
  }

  // The first cell of a row has a bit for each column that is NULL. No other thread has this row.
  __device__ void store(int column) {
    each([&](int i) {
      if (isAlive(i)) {
        i64* row = cells + (i64)group[i] * query.width;
        row[0] |= (i64)(a.nulls >> i & 1) << column;
        row[1 + column] = a.of[i];
      }
    });
  }

  // Runs the program from an instruction on. Warps whose rows are all gone leave early.
  __device__ void run(int from) {
    for (int at = from; at < (int)query.instructions; at++) {
      const Instruction& in = query.code[at];
      switch (in.operation) {
        case LOAD:
        case FETCH: {
          bool isBuilt = in.operation == FETCH;
          const int* matches = found[in.constant];
          int rows[ITEMS];
          each([&](int i) {
            rows[i] = !isAlive(i) ? -1 : isBuilt ? matches[i] : first + i * BLOCK;
          });
          read(isBuilt ? query.built[in.arg] : columns[in.arg], rows, a);
          break;
        }
        case CONSTANT:
          each([&](int i) { a.of[i] = in.constant; });
          a.nulls = in.arg ? ALL : 0;
          break;
        case PUSH:
          stack[depth++] = a;
          break;
        case ADD:
          binary(in, [](i64 x, i64 y) { return x + y; });
          break;
        case SUBTRACT:
          binary(in, [](i64 x, i64 y) { return x - y; });
          break;
        case MULTIPLY:
          binary(in, [](i64 x, i64 y) { return x * y; });
          break;
        case ADD_DOUBLE:
          binaryDouble(in, [](double x, double y) { return x + y; });
          break;
        case SUBTRACT_DOUBLE:
          binaryDouble(in, [](double x, double y) { return x - y; });
          break;
        case MULTIPLY_DOUBLE:
          binaryDouble(in, [](double x, double y) { return x * y; });
          break;
        case DIVIDE_DOUBLE:
          divide(in);
          break;
        case EQUAL:
          binary(in, [](i64 x, i64 y) { return (i64)(x == y); });
          break;
        case LESS:
          binary(in, [](i64 x, i64 y) { return (i64)(x < y); });
          break;
        case LESS_OR_EQUAL:
          binary(in, [](i64 x, i64 y) { return (i64)(x <= y); });
          break;
        case AND:
          junction(0);
          break;
        case OR:
          junction(1);
          break;
        case NOT:
          each([&](int i) { a.of[i] ^= 1; });
          break;
        case IS_NULL:
          each([&](int i) { a.of[i] = a.nulls >> i & 1; });
          a.nulls = 0;
          break;
        case IF_NULL:
          each([&](int i) { a.of[i] = a.nulls >> i & 1 ? in.constant : a.of[i]; });
          a.nulls = 0;
          break;
        case CHOOSE:
          choose();
          break;
        case TO_DOUBLE:
          each([&](int i) {
            double value = (double)a.of[i];
            a.of[i] = __double_as_longlong(in.constant == 1 ? value : value / (double)in.constant);
          });
          break;
        case TO_ORDER:
          each([&](int i) { a.of[i] = orderOf(a.of[i]); });
          break;
        case LOW_HALF:
          each([&](int i) { a.of[i] &= 0xffffffff; });
          break;
        case HIGH_HALF:
          each([&](int i) { a.of[i] >>= 32; });
          break;
        case WITHIN:
          each([&](int i) { a.nulls |= (u32)((u64)a.of[i] > (u64)in.constant) << i; });
          break;
        case FILTER:
          each([&](int i) { alive &= ~((u32)(a.of[i] == 0) << i); });
          alive &= ~a.nulls;
          if (!__any_sync(ALL, alive != 0)) {
            return;
          }
          break;
        case PROBE:
          probe(in.arg);
          afterProbe[probed++] = at + 1;
          break;
        case GROUP:
          findGroups();
          break;
        case EMIT:
          emit(in.arg);
          if (query.room == 0) {  // the rows are only counted
            return;
          }
          break;
        case STORE:
          store(in.arg);
          break;
        default:
          aggregate(in.operation, in.arg);
      }
    }
  }
};

template <bool IS_SHARED>
__device__ void runQuery(const Query& query) {
  DYNAMIC_SHARED(i64, shared);
  int cells = (int)(query.slots * query.width);
  if (IS_SHARED) {
    for (int i = threadIdx.x; i < cells; i += BLOCK) {
      shared[i] = initialOf(query.kinds[i % query.width]);
    }
    __syncthreads();
  }
  for (i64 tile = blockIdx.x; tile < query.rowGroups * query.tiles; tile += gridDim.x) {
    i64 at = tile / query.tiles;
    const RowGroup& rows = query.groups[at];
    int first = (int)(tile % query.tiles) * TILE;
    if (first >= rows.size) {
      continue;
    }
    Run<IS_SHARED> run(query, IS_SHARED ? shared : query.cells);
    run.columns = query.table + at * query.columns;
    run.first = first + (int)threadIdx.x;
    run.number = (u32)rows.number;
    run.alive = 0;
    each([&](int i) {
      int row = run.first + i * BLOCK;
      bool is = row < rows.size && !(rows.deleted && (rows.deleted[row >> 6] >> (row & 63) & 1));
      run.alive |= (u32)is << i;
    });
    for (int from = 0; from >= 0; from = run.backtrack()) {
      run.run(from);
    }
  }
  if (IS_SHARED) {
    __syncthreads();
    for (int i = threadIdx.x; i < cells; i += BLOCK) {
      int kind = query.kinds[i % query.width];
      if (shared[i] != initialOf(kind)) {
        combineInto(&query.cells[i], kind, shared[i]);
      }
    }
  }
}

KERNEL(queryShared, Query) { runQuery<true>(arguments); }
KERNEL(queryGlobal, Query) { runQuery<false>(arguments); }

struct Reset {
  i64* cells;
  i64 size;
  i64 width;
  unsigned char kinds[CELLS_MAX];
};

// Initializes the cells of empty groups.
KERNEL(resetCells, Reset) {
  for (i64 i = (i64)blockIdx.x * BLOCK + threadIdx.x; i < arguments.size;
       i += (i64)gridDim.x * BLOCK) {
    arguments.cells[i] = initialOf(arguments.kinds[i % arguments.width]);
  }
}

struct Gather {
  const i64* from;
  const u32* places;
  i64* to;
  i64 size;   // cells
  i64 width;  // of a row
};

// Puts emitted rows into another order.
KERNEL(gatherRows, Gather) {
  for (i64 i = (i64)blockIdx.x * BLOCK + threadIdx.x; i < arguments.size;
       i += (i64)gridDim.x * BLOCK) {
    i64 row = arguments.places[i / arguments.width];
    arguments.to[i] = arguments.from[row * arguments.width + i % arguments.width];
  }
}

struct Build {
  const i64* from;  // a key for each row, none negative
  i64 size;
  i64* keys;
  i64* rows;        // -1 at first
  int* next;
  u32* counts;      // the rows of each slot; zeroed
  u32* repeats;     // becomes the most rows that any key has, less one; zeroed
  i64 mask;
  int* failure;
  u64 seed;
};

// Builds the hash table of a join. Rows with the same key form a list, in any order.
KERNEL(buildJoin, Build) {
  for (i64 i = (i64)blockIdx.x * BLOCK + threadIdx.x; i < arguments.size;
       i += (i64)gridDim.x * BLOCK) {
    i64 slot = claimKey(arguments.keys, arguments.mask, arguments.seed, arguments.from[i]);
    if (slot < 0) {
      *arguments.failure = TABLE_FULL;
      continue;
    }
    arguments.next[i] = (int)atomicExch((u64*)&arguments.rows[slot], (u64)i);
    u32 before = atomicAdd(&arguments.counts[slot], 1u);
    if (before > 0) {
      atomicMax(arguments.repeats, before);
    }
  }
}
