package io.hydrion.command.string;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.BitField;
import io.hydrion.util.algorithm.BitField.Overflow;
import io.hydrion.util.algorithm.Bits;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Bitmaps: strings as arrays of bits, starting with the highest bit of the first byte. */
public final class BitmapCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("BITCOUNT", -2, "bitmap", "2.6.0", READONLY)
              .syntax("key index=[start [end [BYTE | BIT]^7.0.0]]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes looked at")
              .summary("Counts the bits that are set in a string.")
              .history("7.0.0", "ranges in bytes or bits")
              .history("8.0.0", "ranges without an end, as in Valkey")
              .run(BitmapCommands::bitcount),
          row("BITFIELD", -2, "bitmap", "3.2.0", WRITE | DENYOOM)
              .syntax(
                  "key operation=[GET encoding offset | write=<[OVERFLOW <WRAP | SAT | FAIL>]"
                      + " write_operation=<SET encoding offset value:integer | INCRBY encoding"
                      + " offset increment>>] [...]")
              .keys(1, 1, 1, "RW ACCESS UPDATE VARIABLE_FLAGS")
              .keyFlagsBy(call -> bitfieldWrites(call) ? "RW ACCESS UPDATE" : "RO ACCESS")
              .note("its operations can read and write")
              .keysBy(KeyFinders::bitfield)
              .complexity("O(1) per operation")
              .summary("Reads and changes integers of any bit width in a string.")
              .event("setbit")
              .sizeAfter((call, size) -> Math.max(size.applyAsLong(1), lastField(call) / 8))
              .run(BitmapCommands::bitfield),
          row("BITFIELD_RO", -2, "bitmap", "6.0.0", READONLY | FAST)
              .syntax("key [GET encoding offset [GET encoding offset ...]]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1) per operation")
              .summary("Reads integers of any bit width in a string.")
              .run(BitmapCommands::bitfieldRo),
          row("BITOP", -4, "bitmap", "2.6.0", WRITE | DENYOOM)
              .syntax(
                  "operation=<AND | OR | XOR | NOT | DIFF^8.2.0 | DIFF1^8.2.0 | ANDOR^8.2.0 |"
                      + " ONE^8.2.0> destkey key [key ...]")
              .keys(2, 2, 1, "OW UPDATE")
              .keys(3, -1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes of the longest string")
              .summary("Applies a bitwise operation to strings and stores the result.")
              .history("8.2.0", "operations DIFF, DIFF1, ANDOR and ONE")
              .event("set")
              .sizeAfter(
                  (call, size) -> IntStream.range(3, call.argc()).mapToLong(size).max().orElse(0))
              .run(BitmapCommands::bitop),
          row("BITPOS", -3, "bitmap", "2.8.7", READONLY)
              .syntax("key bit index=[start end_index=[end [BYTE | BIT]^7.0.0]]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes looked at")
              .summary("Finds the first bit that is 0 or 1.")
              .history("7.0.0", "ranges in bytes or bits")
              .run(BitmapCommands::bitpos),
          row("GETBIT", 3, "bitmap", "2.2.0", READONLY | FAST, "key offset")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Reads the bit at an offset.")
              .run(BitmapCommands::getbit),
          row("SETBIT", 4, "bitmap", "2.2.0", WRITE | DENYOOM, "key offset value:integer")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Sets or clears the bit at an offset and returns its old value.")
              .sizeAfter((call, size) -> Math.max(size.applyAsLong(1), bitOffset(call, 2, 0) / 8))
              .run(BitmapCommands::setbit));

  private static final String BAD_OFFSET = "ERR bit offset is not an integer or out of range";
  private static final String BAD_BIT = "ERR bit is not an integer or out of range";
  private static final String BAD_TYPE =
      "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but"
          + " i64 is.";

  /** The result for an invalid bit offset argument. */
  private static final long NONE = -1;

  private BitmapCommands() {}

  private static void bitcount(Request request, RespWriter out) {
    int argc = request.argc();
    if (argc > 5) {
      throw new CommandError(Errors.SYNTAX);
    }
    if ((argc > 2 && !request.isLong(2)) || (argc > 3 && !request.isLong(3))) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    boolean inBits = argc == 5 && request.is(4, "bit");
    if (argc == 5 && !inBits && !request.is(4, "byte")) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
      return;
    }
    Database.require(entry, ValueType.STRING);
    int at = entry.valueOffset();
    int length = entry.valueLength();
    if (argc == 2) {
      out.integer(Bits.count(entry.bytes(), at, at + length));
      return;
    }
    long start = request.longAt(2);
    long end = argc == 3 ? -1 : request.longAt(3);
    if (start < 0 && end < 0 && start > end) {
      out.integer(0);
      return;
    }
    long total = inBits ? length * 8L : length;
    start = first(start, total);
    end = last(end, total);
    if (start > end) {
      out.integer(0);
    } else if (inBits) {
      out.integer(Bits.countBits(entry.bytes(), at, start, end));
    } else {
      out.integer(Bits.count(entry.bytes(), at + (int) start, at + (int) end + 1));
    }
  }

  /** The index at which a range starts; negative indexes count from the end. */
  private static long first(long start, long total) {
    return start < 0 ? Math.max(0, start + total) : start;
  }

  /**
   * Returns the inclusive end index of a range, clamped to the length. Negative indexes count from
   * the end.
   */
  private static long last(long end, long total) {
    return Math.min(total - 1, end < 0 ? Math.max(0, end + total) : end);
  }

  private static void bitfield(Request request, RespWriter out) {
    List<FieldOperation> operations = parseOperations(request);
    if (operations.stream().allMatch(operation -> operation.kind == Kind.GET)) {
      readFields(request, out, operations);
    } else {
      changeFields(request, out, operations);
    }
  }

  private static void bitfieldRo(Request request, RespWriter out) {
    List<FieldOperation> operations = parseOperations(request);
    if (operations.stream().allMatch(operation -> operation.kind == Kind.GET)) {
      readFields(request, out, operations);
    } else {
      out.error("ERR BITFIELD_RO only supports the GET subcommand");
    }
  }

  private enum Kind {
    GET,
    SET,
    INCREMENT
  }

  /** One operation of BITFIELD. */
  private record FieldOperation(
      Kind kind, Overflow overflow, boolean signed, int bits, long offset, long operand) {
    long last() {
      return offset + bits - 1;
    }

    long read(ByteBuffer a, int off, int len) {
      long value = BitField.get(a, off, len, offset, bits);
      return signed ? BitField.signed(value, bits) : value;
    }
  }

  /** Parses the BITFIELD operations that follow the key. */
  private static List<FieldOperation> parseOperations(Request request) {
    List<FieldOperation> operations = new ArrayList<>();
    Overflow overflow = Overflow.WRAP;
    int i = 2;
    while (i < request.argc()) {
      int rest = request.argc() - i - 1;
      if (request.is(i, "overflow") && rest >= 1) {
        Overflow given = overflow(request, i + 1);
        if (given == null) {
          throw new CommandError("ERR Invalid OVERFLOW type specified");
        }
        overflow = given;
        i += 2;
        continue;
      }
      Kind kind = kind(request, i, rest);
      if (kind == null) {
        throw new CommandError(Errors.SYNTAX);
      }
      FieldOperation operation = parseOperation(request, i, kind, overflow);
      operations.add(operation);
      i += kind == Kind.GET ? 3 : 4;
    }
    return operations;
  }

  private static @Nullable Overflow overflow(Request request, int i) {
    if (request.is(i, "wrap")) {
      return Overflow.WRAP;
    }
    if (request.is(i, "sat")) {
      return Overflow.SATURATE;
    }
    return request.is(i, "fail") ? Overflow.FAIL : null;
  }

  private static @Nullable Kind kind(Request request, int i, int rest) {
    if (request.is(i, "get") && rest >= 2) {
      return Kind.GET;
    }
    if (request.is(i, "set") && rest >= 3) {
      return Kind.SET;
    }
    return request.is(i, "incrby") && rest >= 3 ? Kind.INCREMENT : null;
  }

  private static long lastField(Request request) {
    long last = 0;
    for (int i = 2; i + 3 < request.argc(); i++) {
      if (request.is(i, "set") || request.is(i, "incrby")) {
        last = Math.max(last, parseOperation(request, i, Kind.SET, Overflow.WRAP).offset());
      }
    }
    return last;
  }

  private static FieldOperation parseOperation(
      Request request, int i, Kind kind, Overflow overflow) {
    int type = request.length(i + 1) == 0 ? 0 : request.bytes(i + 1)[request.offset(i + 1)];
    boolean signed = type == 'i';
    int at = request.offset(i + 1) + 1;
    int length = request.length(i + 1) - 1;
    long bits =
        (signed || type == 'u') && Bytes.isLong(request.bytes(i + 1), at, length)
            ? Bytes.parseLong(request.bytes(i + 1), at, length)
            : 0;
    if (bits < 1 || bits > (signed ? 64 : 63)) {
      throw new CommandError(BAD_TYPE);
    }
    long offset = bitOffset(request, i + 2, (int) bits);
    if (offset == NONE) {
      throw new CommandError(BAD_OFFSET);
    }
    if (kind != Kind.GET && !request.isLong(i + 3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    long operand = kind == Kind.GET ? 0 : request.longAt(i + 3);
    return new FieldOperation(kind, overflow, signed, (int) bits, offset, operand);
  }

  /**
   * Parses a bit offset argument; returns {@link #NONE} if it is invalid.
   *
   * @param bits if not 0, an offset prefixed with {@code #} is multiplied by this field width
   */
  private static long bitOffset(Request request, int i, int bits) {
    int at = request.offset(i);
    int length = request.length(i);
    boolean counts = bits > 0 && length > 0 && request.bytes(i)[at] == '#';
    if (counts) {
      at++;
      length--;
    }
    if (!Bytes.isLong(request.bytes(i), at, length)) {
      return NONE;
    }
    long offset = Bytes.parseLong(request.bytes(i), at, length);
    if (counts) {
      offset *= bits; // the offset may overflow, as in Redis
    }
    return offset >= 0 && offset >>> 3 < request.stringLengthMax() ? offset : NONE;
  }

  private static void readFields(Request request, RespWriter out, List<FieldOperation> operations) {
    Entry entry = request.key(1);
    boolean found = request.db().read(entry);
    Database.require(entry, ValueType.STRING);
    out.array(operations.size());
    for (FieldOperation operation : operations) {
      out.integer(
          found ? operation.read(entry.bytes(), entry.valueOffset(), entry.valueLength()) : 0);
    }
  }

  private static void changeFields(
      Request request, RespWriter out, List<FieldOperation> operations) {
    long last = 0;
    for (FieldOperation operation : operations) {
      if (operation.kind != Kind.GET) {
        last = Math.max(last, operation.last());
      }
    }
    Entry entry = request.writeKey(1);
    Database.require(entry, ValueType.STRING);
    if (isBeyondRecord(last)) {
      throw new CommandError(Errors.STRING_TOO_LONG);
    }
    boolean grown = extendToBit(request, entry, last);
    out.array(operations.size());
    int changes = 0;
    for (FieldOperation operation : operations) {
      changes += perform(out, entry, operation, grown) ? 1 : 0;
    }
    if (changes > 0) {
      request.db().signals().changedValue(entry, changes);
    } else if (grown) {
      // Propagate BITFIELD even though all its writes failed, because it has still extended the
      // string, as in Redis.
      request.propagation().logAsSent();
      request.db().signals().invalidate(entry);
    }
  }

  /**
   * Runs a BITFIELD operation and replies with its result; returns whether it counts as a change.
   */
  private static boolean perform(
      RespWriter out, Entry entry, FieldOperation operation, boolean grown) {
    ByteBuffer a = entry.bytes();
    int at = entry.valueOffset();
    int bits = operation.bits;
    long old = operation.read(a, at, entry.valueLength());
    if (operation.kind == Kind.GET) {
      out.integer(old);
      return false;
    }
    boolean increments = operation.kind == Kind.INCREMENT;
    long base = increments ? old : operation.operand;
    long increment = increments ? operation.operand : 0;
    int overflow = BitField.overflow(operation.signed, base, increment, bits);
    if (overflow != 0 && operation.overflow == Overflow.FAIL) {
      out.nil();
      return false;
    }
    long value =
        BitField.result(operation.signed, base, increment, bits, operation.overflow, overflow);
    out.integer(increments ? value : old);
    BitField.set(a, at, operation.offset, bits, value);
    return grown || value != old;
  }

  private static boolean isBeyondRecord(long bit) {
    return bit >>> 3 > Integer.MAX_VALUE - (1 << 20);
  }

  /** Extends a string with zeros to include a bit; returns whether it has grown. */
  private static boolean extendToBit(Request request, Entry entry, long bit) {
    int length = entry.exists() ? entry.valueLength() : 0;
    int needed = (int) (bit >>> 3) + 1;
    boolean grows = needed > length;
    request.db().strings().resizeQuietly(entry, Math.max(needed, length), Encoding.EDITED);
    if (grows) {
      int start = entry.valueOffset();
      Buffers.fill(entry.bytes(), start + length, start + needed, (byte) 0);
    }
    return grows;
  }

  /**
   * The operations of BITOP. DIFF, DIFF1 and ANDOR combine the first source with all the others.
   */
  private enum Combination {
    AND(1),
    OR(1),
    XOR(1),
    NOT(1),
    DIFF(2),
    DIFF1(2),
    ANDOR(2),
    ONE(1);

    final int sourcesMin;

    Combination(int sourcesMin) {
      this.sourcesMin = sourcesMin;
    }
  }

  private static void bitop(Request request, RespWriter out) {
    Combination combination = combination(request);
    if (combination == null) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (combination == Combination.NOT && request.argc() != 4) {
      throw new CommandError("ERR BITOP NOT must be called with a single source key.");
    }
    if (request.argc() - 3 < combination.sourcesMin) {
      throw new CommandError(
          "ERR BITOP " + combination + " must be called with at least two source keys.");
    }
    int longest = 0;
    for (int i = 3; i < request.argc(); i++) {
      Entry entry = request.key(i);
      if (request.db().read(entry)) {
        Database.require(entry, ValueType.STRING);
        longest = Math.max(longest, entry.valueLength());
      }
    }
    byte[] result = combine(request, combination, longest);
    Entry target = request.key(2);
    if (longest > 0) {
      request.db().write(target);
      request.db().strings().create(target, longest, Encoding.EDITED, Partition.NEVER);
      Buffers.copy(result, 0, target.bytes(), target.valueOffset(), longest);
    } else if (request.db().peekToDelete(target)) {
      request.db().delete(target, "del");
    }
    out.integer(longest);
  }

  private static @Nullable Combination combination(Request request) {
    for (Combination one : Combination.values()) {
      if (request.is(1, Bytes.lower(one.name()))) {
        return one;
      }
    }
    return null;
  }

  private static byte[] combine(Request request, Combination combination, int length) {
    byte[] result = request.budget().allocate(length);
    switch (combination) {
      case AND -> combine(request, Bits.Operator.AND, result, 3);
      case OR -> combine(request, Bits.Operator.OR, result, 3);
      case XOR -> combine(request, Bits.Operator.XOR, result, 3);
      case NOT -> {
        combine(request, Bits.Operator.OR, result, 3);
        Bits.invert(result, length);
      }
      case DIFF -> combine(request, Bits.Operator.AND_NOT, result, 3);
      case DIFF1 -> {
        combine(request, Bits.Operator.OR, result, 4);
        add(request, 3, (a, at, n) -> Bits.combine(Bits.Operator.AND_NOT, result, a, at, n));
      }
      case ANDOR -> {
        combine(request, Bits.Operator.OR, result, 4);
        add(request, 3, (a, at, n) -> Bits.combine(Bits.Operator.AND, result, a, at, n));
      }
      case ONE -> {
        byte[] again = request.budget().allocate(length);
        for (int i = 3; i < request.argc(); i++) {
          add(request, i, (a, at, n) -> Bits.countOnce(result, again, a, at, n));
        }
        Bits.combine(Bits.Operator.AND_NOT, result, ByteBuffer.wrap(again), 0, length);
      }
    }
    return result;
  }

  /** Combines BITOP's source keys, starting at argument {@code from}, into {@code result}. */
  private static void combine(Request request, Bits.Operator operator, byte[] result, int from) {
    add(request, from, (a, at, n) -> Buffers.copy(a, at, result, 0, n));
    for (int i = from + 1; i < request.argc(); i++) {
      add(request, i, (a, at, n) -> Bits.combine(operator, result, a, at, n));
    }
  }

  /** Passes a BITOP source string to the visitor, treating a missing key as empty. */
  private static void add(Request request, int i, ElementVisitor to) {
    Entry entry = request.key(i);
    boolean found = request.db().peek(entry);
    to.visit(
        found ? entry.bytes() : Buffers.EMPTY,
        found ? entry.valueOffset() : 0,
        found ? entry.valueLength() : 0);
  }

  private static void bitpos(Request request, RespWriter out) {
    long bit = request.integer(2);
    if (bit != 0 && bit != 1) {
      throw new CommandError("ERR The bit argument must be 1 or 0.");
    }
    int argc = request.argc();
    if (argc > 6) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (argc > 3 && !request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    boolean inBits = argc == 6 && request.is(5, "bit");
    if (argc == 6 && !inBits && !request.is(5, "byte")) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (argc > 4 && !request.isLong(4)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(bit == 0 ? 0 : -1);
      return;
    }
    Database.require(entry, ValueType.STRING);
    long total = inBits ? entry.valueLength() * 8L : entry.valueLength();
    long start = first(argc > 3 ? request.longAt(3) : 0, total);
    long end = last(argc > 4 ? request.longAt(4) : -1, total);
    out.integer(position(entry, start, end, inBits, bit == 1, argc > 4));
  }

  /**
   * The position of the first bit with the given value in a range, or -1. Without an explicit end,
   * zeros are assumed to follow the string.
   */
  private static long position(
      Entry entry, long start, long end, boolean inBits, boolean one, boolean endGiven) {
    if (start > end) {
      return -1;
    }
    long firstBit = inBits ? start : start * 8;
    long lastBit = inBits ? end : end * 8 + 7;
    long found = Bits.find(entry.bytes(), entry.valueOffset(), firstBit, lastBit, one);
    return found < 0 && !one && !endGiven ? lastBit + 1 : found;
  }

  private static void getbit(Request request, RespWriter out) {
    long offset = bitOffset(request, 2, 0);
    if (offset == NONE) {
      throw new CommandError(BAD_OFFSET);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
    } else if (!entry.isString()) {
      out.error(Errors.WRONG_TYPE);
    } else {
      out.integer(BitField.get(entry.bytes(), entry.valueOffset(), entry.valueLength(), offset, 1));
    }
  }

  private static void setbit(Request request, RespWriter out) {
    long offset = bitOffset(request, 2, 0);
    if (offset == NONE) {
      throw new CommandError(BAD_OFFSET);
    }
    if (!request.isLong(3) || (request.longAt(3) & ~1) != 0) {
      throw new CommandError(BAD_BIT);
    }
    Entry entry = request.writeKey(1);
    Database.require(entry, ValueType.STRING);
    if (isBeyondRecord(offset)) {
      throw new CommandError(Errors.STRING_TOO_LONG);
    }
    boolean grown = extendToBit(request, entry, offset);
    long bit = request.longAt(3);
    long old = BitField.get(entry.bytes(), entry.valueOffset(), entry.valueLength(), offset, 1);
    if (grown || bit != old) {
      BitField.set(entry.bytes(), entry.valueOffset(), offset, 1, bit);
      request.db().signals().changedValue(entry);
    }
    out.integer(old);
  }

  /** Whether a call of BITFIELD has an operation other than GET and OVERFLOW. */
  private static boolean bitfieldWrites(Arguments call) {
    int i = 2;
    while (i < call.argc()) {
      int rest = call.argc() - i - 1;
      if (call.is(i, "get") && rest >= 2) {
        i += 3;
      } else if (call.is(i, "overflow") && rest >= 1) {
        i += 2;
      } else {
        return true;
      }
    }
    return false;
  }
}
