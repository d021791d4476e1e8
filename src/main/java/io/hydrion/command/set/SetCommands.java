package io.hydrion.command.set;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_SERVER_DEL;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.ElementScan;
import io.hydrion.command.RandomSelection;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.WorkMemory;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.type.ValueDraft;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/** Commands for single sets; {@link SetAlgebra} combines several. */
public final class SetCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("SADD", -3, "set", "1.0.0", WRITE | DENYOOM | FAST, "key member [member ...]")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(N), N = members given")
              .summary("Adds members to a set.")
              .history("2.4.0", "takes several members")
              .element(2)
              .run(SetCommands::add),
          row("SCARD", 2, "set", "1.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Counts the members of a set.")
              .run((request, out) -> out.integer(request.values().set(request.readKey(1)).size())),
          row("SISMEMBER", 3, "set", "1.0.0", READONLY | FAST, "key member")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Checks whether a set has a member.")
              .element(2)
              .run(SetCommands::isMember),
          row("SMEMBERS", 2, "set", "1.0.0", READONLY, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = members of the set")
              .summary("Returns all members of a set.")
              .run(SetCommands::members),
          row("SMISMEMBER", -3, "set", "6.2.0", READONLY | FAST, "key member [member ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = members asked for")
              .summary("Checks which of several members a set has.")
              .element(2)
              .run(SetCommands::areMembers),
          row("SMOVE", 4, "set", "1.0.0", WRITE | FAST, "source destination member")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "RW INSERT")
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(1)")
              .summary("Moves a member from one set to another.")
              .event("srem")
              .run(SetCommands::move),
          row("SPOP", -2, "set", "1.0.0", WRITE | FAST, "key [count]^3.2.0")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .tips("nondeterministic_output")
              .complexity("O(N), N = members taken")
              .summary("Removes and returns random members of a set.")
              .history("3.2.0", "a count")
              .run(SetCommands::pop),
          row("SRANDMEMBER", -2, "set", "1.0.0", READONLY, "key [count]^2.6.0")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N), N = members returned")
              .summary("Returns random members of a set.")
              .history("2.6.0", "a count")
              .run(SetCommands::random),
          row("SREM", -3, "set", "1.0.0", WRITE | FAST, "key member [member ...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = members given")
              .summary("Removes members from a set.")
              .history("2.4.0", "takes several members")
              .element(2)
              .run(SetCommands::remove),
          row("SSCAN", -3, "set", "2.8.0", READONLY, "key cursor [MATCH pattern] [COUNT count]")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(1) per call, O(N) for a full iteration, N = members of the set")
              .summary("Iterates over the members of a set.")
              .run(SetCommands::scan));

  /**
   * SPOP rebuilds the set from the remaining members when it pops at least this many times as many
   * members as remain.
   */
  private static final int KEPT_PART = 5;

  /**
   * Random members are drawn one by one if the set is at least this many times larger than the
   * requested count.
   */
  private static final int DRAWN_PART = 3;

  /**
   * In sets with fewer members than this, one pass over all members is as fast as random sampling.
   */
  private static final int DRAWN_FROM = 64;

  /** The bytes needed to remember one randomly drawn member, to avoid duplicates. */
  private static final int DRAWN_BYTES = 32;

  private static final String NOT_POSITIVE = "ERR value is out of range, must be positive";

  private SetCommands() {}

  private static void add(Request request, RespWriter out) {
    Database db = request.db();
    Entry entry = request.writeKey(1);
    SetValue set = db.values().set(entry);
    long added = 0;
    for (int i = 2; i < request.argc(); i++) {
      added += set.add(request.buffer(i), request.offset(i), request.length(i)) ? 1 : 0;
    }
    if (added > 0) {
      db.signals().changedElements(entry, set, "sadd", added);
    }
    out.integer(added);
  }

  private static void isMember(Request request, RespWriter out) {
    SetValue set = request.values().set(request.readKey(1));
    out.integer(contains(set, request, 2) ? 1 : 0);
  }

  private static boolean contains(SetValue set, Request request, int i) {
    return set.contains(request.buffer(i), request.offset(i), request.length(i));
  }

  private static void members(Request request, RespWriter out) {
    SetValue set = request.values().set(request.readKey(1));
    replyAll(set, out);
  }

  /** Replies with all members of a set. */
  static void replyAll(SetValue set, RespWriter out) {
    out.set(set.size());
    set.forEach(out::bulk);
  }

  private static void areMembers(Request request, RespWriter out) {
    SetValue set = request.values().set(request.readKey(1));
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      out.integer(contains(set, request, i) ? 1 : 0);
    }
  }

  private static void move(Request request, RespWriter out) {
    Database db = request.db();
    Entry from = request.key(1);
    Entry to = request.otherKey(2);
    db.write(from);
    db.write(to);
    // Look up the source set again, because deleting an expired destination key may have moved the
    // source in memory.
    if (!db.peek(from)) {
      out.integer(0);
      return;
    }
    SetValue source = db.values().set(from);
    SetValue destination = db.values().otherSet(to);
    boolean isThere = contains(source, request, 3);
    if (!isThere || (to.exists() && source.isSameAs(destination))) {
      out.integer(isThere ? 1 : 0);
      return;
    }
    boolean isNew = destination.add(request.buffer(3), request.offset(3), request.length(3));
    db.peek(from);
    source = db.values().set(from);
    if (source.remove(request.buffer(3), request.offset(3), request.length(3))) {
      db.signals().changedElements(from, source, "srem");
    }
    if (isNew) {
      db.peek(to);
      db.signals().changed(to, KeyspaceEvents.SET, "sadd");
    }
    out.integer(1);
  }

  /**
   * Below this many bytes per member, a set's memory use is a poor estimate of member length, so
   * SPOP samples members instead.
   */
  private static final int ESTIMATED_MIN = 256;

  private static final int SAMPLES_MAX = 64;

  /** The maximum number of members in each SREM that SPOP is propagated as. */
  private static final int REMOVED_MAX = 1024;

  private static void pop(Request request, RespWriter out) {
    if (request.argc() > 3) {
      throw new CommandError(Errors.SYNTAX);
    }
    boolean isCounted = request.argc() == 3;
    if (isCounted && (!request.isLong(2) || request.longAt(2) < 0)) {
      throw new CommandError(NOT_POSITIVE);
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().write(entry);
    SetValue set = request.values().set(entry);
    if (isCounted) {
      popSome(request, entry, set, request.longAt(2), out);
    } else if (!isThere) {
      out.nil();
    } else {
      popOne(request, set, 0, 1, out);
      request.db().signals().changedElements(entry, set, "spop");
    }
  }

  private static void popOne(Request request, SetValue set, long i, long count, RespWriter out) {
    set.random(request.random());
    ByteBuffer a = set.bytes();
    if (i == 0) {
      out.expect(set.length());
    }
    out.bulk(a, set.offset(), set.length());
    propagateRemoval(request, i, count, a, set.offset(), set.length());
    set.removeFound();
  }

  /**
   * Propagates the removal of the i-th of {@code count} popped members, batching them into SREM
   * commands.
   */
  private static void propagateRemoval(
      Request request, long i, long count, ByteBuffer a, int off, int len) {
    if (i % REMOVED_MAX == 0) {
      int members = (int) Math.min(REMOVED_MAX, count - i);
      request.propagation().effect(2 + members).word("SREM").argument(request, 1);
    }
    request.worker().effects().bytes(a, off, len);
  }

  private static void popSome(
      Request request, Entry entry, SetValue set, long count, RespWriter out) {
    long size = set.size();
    boolean isNamed = count < size && request.propagation().isLogged();
    if (count > 1
        && size > 1
        // Estimate the popped members' size from the set's average, because they have not been
        // chosen yet.
        && (out.collects() || isNamed)) {
      long each = request.db().partition(entry).bytesOf(entry) / size;
      if (out.collects()) {
        out.expect(
            (each < ESTIMATED_MIN ? sampledBytes(set, count) : each) * Math.min(count, size));
      }
      if (isNamed && each * count > WorkMemory.LARGE_BYTES) {
        request.worker().effects().requireRoom(each * count);
      }
    }
    if (count == 0 || size == 0) {
      out.set(0);
    } else if (count >= size) {
      out.failOnOverflow();
      replyAll(set, out);
      request.db().signals().removedElements(entry, set, "spop");
      request.propagation().deletionEffect(1, request.settings().get(LAZYFREE_LAZY_SERVER_DEL));
    } else if ((size - count) * KEPT_PART > count || request.keyspace().slabs().isFull()) {
      out.set(count);
      for (long i = 0; i < count; i++) {
        popOne(request, set, i, count, out);
      }
      request.db().signals().changedElements(entry, set, "spop", count);
    } else {
      popMost(request, entry, set, count, out);
    }
  }

  /** Estimates the reply size of a short set member from a small random sample. */
  private static long sampledBytes(SetValue set, long count) {
    SplittableRandom random = new SplittableRandom(count);
    long samples = Math.min(count, SAMPLES_MAX);
    long sum = 0;
    for (int i = 0; i < samples; i++) {
      set.random(random);
      sum += RespWriter.bulkBytes(Math.min(set.length(), ESTIMATED_MIN));
    }
    return Math.ceilDiv(sum, samples);
  }

  /**
   * Pops most of a set by copying the few remaining members to a new set, which replaces the old
   * one.
   */
  private static void popMost(
      Request request, Entry entry, SetValue set, long count, RespWriter out) {
    long seed = request.random().nextLong();
    long size = set.size();
    ValueDraft draft = request.values().draft();
    SetValue kept = draft.set();
    RandomSelection keeping = new RandomSelection(count, size, new SplittableRandom(seed));
    set.forEach(
        (a, at, n) -> {
          if (!keeping.takesNext()) {
            draft.requireRoom(n);
            kept.addAbsent(a, at, n);
          }
        });
    out.set(count);
    long[] taken = {0};
    RandomSelection taking = new RandomSelection(count, size, new SplittableRandom(seed));
    set.forEach(
        (a, at, n) -> {
          if (taking.takesNext()) {
            out.bulk(a, at, n);
            propagateRemoval(request, taken[0]++, count, a, at, n);
          }
        });
    request.db().storeDraft(entry, draft, entry.expireAt());
    request.db().signals().changedElements(entry, request.values().set(entry), "spop", count);
  }

  private static void random(Request request, RespWriter out) {
    if (request.argc() > 3) {
      throw new CommandError(Errors.SYNTAX);
    }
    boolean isCounted = request.argc() == 3;
    if (isCounted && !request.isLong(2)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    if (isCounted && request.longAt(2) == Long.MIN_VALUE) {
      throw new CommandError(Errors.NOT_ABSOLUTE);
    }
    Entry entry = request.key(1);
    boolean isThere = request.db().read(entry);
    SetValue set = request.values().set(entry);
    if (isCounted && (!isThere || request.longAt(2) == 0)) {
      out.array(0);
    } else if (!isThere) {
      out.nil();
    } else if (!isCounted) {
      draw(set, request.random(), out);
    } else if (request.longAt(2) > 0) {
      drawDistinct(request, set, request.longAt(2), out);
    } else {
      drawEach(request, set, -request.longAt(2), out);
    }
  }

  private static void draw(SetValue set, RandomGenerator random, RespWriter out) {
    set.random(random);
    ByteBuffer a = set.bytes();
    out.bulk(a, set.offset(), set.length());
  }

  /**
   * Replies with random members that may repeat. Stops if the client is disconnected because the
   * reply is too large.
   */
  private static void drawEach(Request request, SetValue set, long count, RespWriter out) {
    if (RandomSelection.isTooMany(request, count)) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    out.array(count);
    for (long i = 0; i < count && !request.session().isCutOff(); i++) {
      draw(set, request.random(), out);
    }
  }

  /** Replies with up to {@code count} distinct random members. */
  private static void drawDistinct(Request request, SetValue set, long count, RespWriter out) {
    long size = set.size();
    long wanted = Math.min(count, size);
    RandomGenerator random = request.random();
    if (size >= DRAWN_FROM && wanted * DRAWN_PART <= size) {
      request.budget().reserve(wanted * DRAWN_BYTES);
      out.array(wanted);
      LongOpenHashSet drawn = new LongOpenHashSet();
      while (drawn.size() < wanted) {
        set.random(random);
        if (drawn.add(set.place())) {
          ByteBuffer a = set.bytes();
          out.bulk(a, set.offset(), set.length());
        }
      }
      return;
    }
    out.array(wanted);
    RandomSelection selection = new RandomSelection(wanted, size, random);
    set.forEach(
        (a, at, n) -> {
          if (selection.takesNext()) {
            out.bulk(a, at, n);
          }
        });
  }

  private static void remove(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    SetValue set = request.values().set(entry);
    long removed = 0;
    for (int i = 2; i < request.argc() && !set.isEmpty(); i++) {
      removed += set.remove(request.buffer(i), request.offset(i), request.length(i)) ? 1 : 0;
    }
    if (removed > 0) {
      request.db().signals().changedElements(entry, set, "srem", removed);
    }
    out.integer(removed);
  }

  private static void scan(Request request, RespWriter out) {
    ElementScan.run(
        request,
        out,
        ValueType.SET,
        entry -> {
          SetValue set = request.values().newSet(entry);
          return (cursor, scan) -> set.scan(cursor, 1, scan::member);
        });
  }
}
