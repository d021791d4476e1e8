package io.hydrion.command.string;

import static io.hydrion.config.Directives.HLL_SPARSE_MAX_BYTES;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.util.Buffers;
import io.hydrion.util.algorithm.hll.HyperLogLog;
import io.hydrion.util.algorithm.hll.SparseRegisters;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** HyperLogLogs: strings that estimate the number of distinct elements added to them. */
public final class HyperLogLogCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("PFADD", -2, "hyperloglog", "2.8.9", WRITE | DENYOOM | FAST)
              .syntax("key [element [element ...]]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = elements given")
              .summary("Adds elements to a HyperLogLog.")
              .run(HyperLogLogCommands::pfadd),
          row("PFCOUNT", -2, "hyperloglog", "2.8.9", READONLY | MAY_REPLICATE, "key [key ...]")
              .keys(1, -1, 1, "RW ACCESS")
              .note("it may store the value in another form")
              .complexity("O(N), N = keys")
              .summary("Estimates the number of distinct elements in HyperLogLogs.")
              .run(HyperLogLogCommands::pfcount),
          row("PFDEBUG", 3, "hyperloglog", "2.8.9", WRITE | DENYOOM | ADMIN, "subcommand key")
              .keys(2, 2, 1, "RW ACCESS")
              .complexity("O(1)")
              .summary("Provides tools for testing HyperLogLogs.")
              .syscmd()
              .run(HyperLogLogCommands::pfdebug),
          row("PFMERGE", -2, "hyperloglog", "2.8.9", WRITE | DENYOOM)
              .syntax("destkey [sourcekey [sourcekey ...]]")
              .keys(1, 1, 1, "RW ACCESS INSERT")
              .keys(2, -1, 1, "RO ACCESS")
              .complexity("O(N), N = keys")
              .summary("Merges HyperLogLogs and stores the result.")
              .event("pfadd")
              .sizeAfter(
                  (call, size) ->
                      Math.min(
                          HyperLogLog.DENSE_LENGTH,
                          IntStream.range(1, call.argc()).mapToLong(size).sum()))
              .run(HyperLogLogCommands::pfmerge),
          row("PFSELFTEST", 1, "hyperloglog", "2.8.9", ADMIN)
              .complexity("depends on the size of the test")
              .summary("Runs a self-test of the HyperLogLog code.")
              .syscmd()
              .run(HyperLogLogCommands::pfselftest));

  private static final String NOT_ONE = "WRONGTYPE Key is not a valid HyperLogLog string value.";
  private static final String CORRUPTED = "INVALIDOBJ Corrupted HLL object detected";

  /** Returned by {@link #add} for a corrupt value. */
  private static final int INVALID = -1;

  private HyperLogLogCommands() {}

  /** Checks that an existing key holds a HyperLogLog. */
  private static void requireHyperLogLog(Entry entry) {
    Database.require(entry, ValueType.STRING);
    if (!HyperLogLog.isHyperLogLog(entry.bytes(), entry.valueOffset(), entry.valueLength())) {
      throw new CommandError(NOT_ONE);
    }
  }

  /**
   * Marks the string as edited in place, so that OBJECT ENCODING reports "raw". Redis does this to
   * a HyperLogLog even on reads.
   */
  private static void markEdited(Request request, Entry entry) {
    if (entry.encoding() != Encoding.EDITED) {
      request.db().strings().resizeQuietly(entry, entry.valueLength(), Encoding.EDITED);
    }
  }

  private static void pfadd(Request request, RespWriter out) {
    Entry entry = request.key(1);
    int changes = 0;
    if (!request.db().write(entry)) {
      request.db().strings().resizeQuietly(entry, HyperLogLog.EMPTY_LENGTH, Encoding.EDITED);
      HyperLogLog.putEmpty(entry.bytes(), entry.valueOffset());
      changes = 1;
    } else {
      requireHyperLogLog(entry);
      markEdited(request, entry);
    }
    for (int i = 2; i < request.argc(); i++) {
      int added =
          add(
              request,
              entry,
              HyperLogLog.hash(request.buffer(i), request.offset(i), request.length(i)));
      if (added == INVALID) {
        throw new CommandError(CORRUPTED);
      }
      changes += added;
    }
    if (changes > 0) {
      HyperLogLog.invalidate(entry.bytes(), entry.valueOffset());
      request.db().signals().changedValue(entry, changes);
    }
    out.integer(changes > 0 ? 1 : 0);
  }

  /** Adds an element; returns 1 when a register has changed, else 0 or INVALID. */
  private static int add(Request request, Entry entry, long hash) {
    int index = HyperLogLog.index(hash);
    int rank = HyperLogLog.rank(hash);
    ByteBuffer a = entry.bytes();
    int off = entry.valueOffset();
    if (HyperLogLog.isDense(a, off)) {
      return HyperLogLog.denseRaise(a, off, index, rank) ? 1 : 0;
    }
    if (rank > SparseRegisters.VALUE_MAX) {
      return addDense(request, entry, index, rank);
    }
    int from = off + HyperLogLog.HEADER;
    int length = entry.valueLength();
    long place = SparseRegisters.find(a, from, off + length, index, SparseRegisters.START);
    if (place == SparseRegisters.NONE) {
      return INVALID;
    }
    if (SparseRegisters.valueAt(a, from, place) >= rank) {
      return 0;
    }
    int growth = SparseRegisters.growth(a, from, off + length, place, index);
    if (growth > 0) {
      if (length + growth > request.settings().get(HLL_SPARSE_MAX_BYTES)) {
        return addDense(request, entry, index, rank);
      }
      request.db().strings().resizeQuietly(entry, length + growth, Encoding.EDITED);
      a = entry.bytes();
      off = entry.valueOffset();
      from = off + HyperLogLog.HEADER;
    }
    int end = SparseRegisters.set(a, from, off + length, place, index, rank);
    HyperLogLog.invalidate(a, off);
    if (end - off != entry.valueLength()) {
      request.db().strings().resizeQuietly(entry, end - off, Encoding.EDITED);
    }
    return 1;
  }

  private static int addDense(Request request, Entry entry, int index, int rank) {
    if (!toDense(request, entry)) {
      return INVALID;
    }
    return HyperLogLog.denseRaise(entry.bytes(), entry.valueOffset(), index, rank) ? 1 : 0;
  }

  /**
   * Converts a sparse HyperLogLog to a dense one; returns false, and leaves it, when it is corrupt.
   */
  private static boolean toDense(Request request, Entry entry) {
    byte[] registers =
        HyperLogLog.registers(entry.bytes(), entry.valueOffset(), entry.valueLength());
    if (registers == null) {
      return false;
    }
    putDense(request, entry, registers);
    return true;
  }

  /** Replaces all registers of a HyperLogLog and keeps its header. */
  private static void putDense(Request request, Entry entry, byte[] registers) {
    request.db().strings().resizeQuietly(entry, HyperLogLog.DENSE_LENGTH, Encoding.EDITED);
    HyperLogLog.setDense(entry.bytes(), entry.valueOffset());
    HyperLogLog.densePut(entry.bytes(), entry.valueOffset(), registers);
  }

  private static void pfcount(Request request, RespWriter out) {
    if (request.argc() > 2) {
      byte[] registers = new byte[HyperLogLog.REGISTERS];
      for (int i = 1; i < request.argc(); i++) {
        merge(request, i, registers);
      }
      out.integer(HyperLogLog.estimate(registers));
      return;
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
      return;
    }
    requireHyperLogLog(entry);
    markEdited(request, entry);
    ByteBuffer a = entry.bytes();
    int off = entry.valueOffset();
    long estimate = HyperLogLog.cached(a, off);
    if (estimate < 0) {
      estimate = HyperLogLog.estimate(a, off, entry.valueLength());
      if (estimate == HyperLogLog.INVALID) {
        throw new CommandError(CORRUPTED);
      }
      HyperLogLog.setCached(a, off, estimate);
      request.db().signals().changed(entry, 0, ""); // invalidates WATCH without publishing an event
    }
    out.integer(estimate);
  }

  /** Merges a key's HyperLogLog, if it exists, into the registers by taking the maximum of each. */
  private static void merge(Request request, int i, byte[] registers) {
    Entry entry = request.key(i);
    if (!request.db().read(entry)) {
      return;
    }
    requireHyperLogLog(entry);
    if (!HyperLogLog.merge(registers, entry.bytes(), entry.valueOffset(), entry.valueLength())) {
      throw new CommandError(CORRUPTED);
    }
  }

  private static void pfdebug(Request request, RespWriter out) {
    Entry entry = request.key(2);
    if (!request.db().write(entry)) {
      throw new CommandError("ERR The specified key does not exist");
    }
    requireHyperLogLog(entry);
    markEdited(request, entry);
    boolean dense = HyperLogLog.isDense(entry.bytes(), entry.valueOffset());
    if (request.is(1, "getreg")) {
      makeDense(request, entry);
      out.array(HyperLogLog.REGISTERS);
      for (int i = 0; i < HyperLogLog.REGISTERS; i++) {
        out.integer(HyperLogLog.denseGet(entry.bytes(), entry.valueOffset(), i));
      }
    } else if (request.is(1, "decode")) {
      if (dense) {
        out.error("ERR HLL encoding is not sparse");
      } else {
        int off = entry.valueOffset();
        int from = off + HyperLogLog.HEADER;
        out.bulk(SparseRegisters.describe(entry.bytes(), from, off + entry.valueLength()));
      }
    } else if (request.is(1, "encoding")) {
      out.simple(dense ? "dense" : "sparse");
    } else if (request.is(1, "todense")) {
      makeDense(request, entry);
      out.integer(dense ? 0 : 1);
    } else {
      out.error("ERR Unknown PFDEBUG subcommand '" + request.textUpToNul(1) + "'");
    }
  }

  /** Makes sure that a HyperLogLog is dense. */
  private static void makeDense(Request request, Entry entry) {
    if (HyperLogLog.isDense(entry.bytes(), entry.valueOffset())) {
      return;
    }
    if (!toDense(request, entry)) {
      throw new CommandError(CORRUPTED);
    }
    request.propagation().countChanges(1);
    request.db().signals().invalidate(entry);
  }

  private static void pfmerge(Request request, RespWriter out) {
    byte[] registers = new byte[HyperLogLog.REGISTERS];
    boolean dense = false;
    for (int i = 1; i < request.argc(); i++) {
      merge(request, i, registers);
      Entry entry = request.key(i);
      dense |= request.db().peek(entry) && HyperLogLog.isDense(entry.bytes(), entry.valueOffset());
    }
    Entry target = request.key(1);
    ByteBuffer sparse = emptySparse();
    if (request.db().write(target)) {
      sparse =
          dense
              ? sparse
              : ByteBuffer.wrap(
                      request
                          .memory()
                          .scratchCopy(target.bytes(), target.valueOffset(), target.valueLength()))
                  .slice(0, target.valueLength());
      markEdited(request, target);
    } else {
      request.db().strings().resizeQuietly(target, HyperLogLog.EMPTY_LENGTH, Encoding.EDITED);
      HyperLogLog.putEmpty(target.bytes(), target.valueOffset());
    }
    byte[] raised =
        dense ? null : raise(sparse, registers, request.settings().get(HLL_SPARSE_MAX_BYTES));
    if (raised == null) {
      putDense(request, target, registers);
    } else {
      request.db().strings().resizeQuietly(target, raised.length, Encoding.EDITED);
      Buffers.copy(raised, 0, target.bytes(), target.valueOffset(), raised.length);
    }
    HyperLogLog.invalidate(target.bytes(), target.valueOffset());
    request.db().signals().changedValue(target);
    out.ok();
  }

  private static ByteBuffer emptySparse() {
    ByteBuffer a = ByteBuffer.allocate(HyperLogLog.EMPTY_LENGTH);
    HyperLogLog.putEmpty(a, 0);
    return a;
  }

  /**
   * Merges registers into a sparse HyperLogLog; returns null if it has to become dense. Registers
   * are updated in the same order as in Redis, because the order determines the run-length
   * encoding.
   */
  private static byte @Nullable [] raise(ByteBuffer sparse, byte[] registers, long bytesMax) {
    int from = HyperLogLog.HEADER;
    int end = sparse.capacity();
    ByteBuffer a = sparse;
    long place = SparseRegisters.START;
    for (int i = 0; i < HyperLogLog.REGISTERS; i++) {
      int rank = registers[i];
      if (rank == 0) {
        continue;
      }
      if (rank > SparseRegisters.VALUE_MAX) {
        return null;
      }
      long found = SparseRegisters.find(a, from, end, i, place);
      if (found == SparseRegisters.NONE) {
        continue; // cannot happen: the sparse encoding has been validated
      }
      place = SparseRegisters.before(a, from, end, found, place);
      if (SparseRegisters.valueAt(a, from, found) >= rank) {
        continue;
      }
      int growth = SparseRegisters.growth(a, from, end, found, i);
      if (growth > 0 && end + growth > bytesMax) {
        return null;
      }
      if (end + growth > a.capacity()) {
        a = ByteBuffer.allocate(2 * (end + growth)).put(0, a, 0, end);
      }
      end = SparseRegisters.set(a, from, end, found, i, rank);
    }
    return Buffers.copy(a, 0, end);
  }

  private static void pfselftest(Request request, RespWriter out) {
    String failure = testRegisters(request.random());
    if (failure == null) {
      failure = testEstimates(request);
    }
    if (failure == null) {
      out.ok();
    } else {
      out.error("TESTFAILED " + failure);
    }
  }

  private static final int TEST_CYCLES = 100;

  /** Checks that dense registers keep their values and do not affect each other. */
  private static @Nullable String testRegisters(RandomGenerator random) {
    ByteBuffer a = ByteBuffer.allocate(HyperLogLog.DENSE_LENGTH);
    byte[] expected = new byte[HyperLogLog.REGISTERS];
    for (int cycle = 0; cycle < TEST_CYCLES; cycle++) {
      for (int i = 0; i < expected.length; i++) {
        expected[i] = (byte) random.nextInt(64);
      }
      HyperLogLog.densePut(a, 0, new byte[HyperLogLog.REGISTERS]);
      for (int i = 0; i < expected.length; i++) {
        HyperLogLog.denseRaise(a, 0, i, expected[i]);
      }
      for (int i = 0; i < expected.length; i++) {
        int value = HyperLogLog.denseGet(a, 0, i);
        if (value != expected[i]) {
          return "Register " + i + " should be " + expected[i] + " but is " + value;
        }
      }
    }
    return null;
  }

  private static final int TEST_ELEMENTS = 1_000_000;

  /**
   * The error that PFSELFTEST tolerates: six standard errors, which is practically never exceeded
   * by chance.
   */
  private static final double TEST_ERROR_MAX = 6 * 1.04 / 128;

  /** Checks the accuracy of HyperLogLog estimates, for PFSELFTEST. */
  private static @Nullable String testEstimates(Request request) {
    ByteBuffer a = ByteBuffer.allocate(HyperLogLog.DENSE_LENGTH);
    byte[] registers = new byte[HyperLogLog.REGISTERS];
    ByteBuffer element = ByteBuffer.allocate(8);
    long seed = request.random().nextLong();
    int checkpoint = 1;
    for (int n = 1; n <= TEST_ELEMENTS; n++) {
      Buffers.putLong(element, 0, n ^ seed);
      long hash = HyperLogLog.hash(element, 0, 8);
      int index = HyperLogLog.index(hash);
      HyperLogLog.denseRaise(a, 0, index, HyperLogLog.rank(hash));
      registers[index] = (byte) Math.max(registers[index], HyperLogLog.rank(hash));
      if (n == checkpoint) {
        long estimate = HyperLogLog.estimate(a, 0, a.capacity());
        byte[] sparse = raise(emptySparse(), registers, Long.MAX_VALUE);
        if (sparse != null
            && HyperLogLog.estimate(ByteBuffer.wrap(sparse), 0, sparse.length) != estimate) {
          return "dense/sparse disagree";
        }
        long error = Math.abs(estimate - n);
        if (error > (n == 10 ? 1 : Math.ceil(TEST_ERROR_MAX * n))) {
          return "Too big error. card:" + n + " abserr:" + error;
        }
        checkpoint *= 10;
      }
    }
    return null;
  }
}
