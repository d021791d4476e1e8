package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.AggregatePlan.Attribute;
import io.hydrion.module.search.aggregate.AggregatePlan.Load;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Runs aggregations over a list of hashes instead of a search index, and tracks the memory that
 * they reserve.
 */
final class AggregateFixture {
  static final Map<String, Attribute> SCHEMA =
      Map.of(
          "n", new Attribute(true, true, false, (char) 0),
          "price", new Attribute(true, false, false, (char) 0),
          "kind", new Attribute(false, false, false, (char) 0),
          "name", new Attribute(false, true, true, (char) 0),
          "tags", new Attribute(false, false, false, ';'));

  private static final Pattern WORD = Pattern.compile("`([^`]*)`|\\S+");

  private final List<Map<String, SearchValue>> documents = new ArrayList<>();
  int pulled;
  Budget budget = Budget.NONE;
  long reservedMax = 64 << 20;
  long checksMax = 100_000;

  /**
   * Adds a document, given as names and values. A value is a {@link SearchValue}, or becomes a
   * text.
   */
  AggregateFixture add(Object... fields) {
    Map<String, SearchValue> document = new LinkedHashMap<>();
    for (int i = 0; i < fields.length; i += 2) {
      Object value = fields[i + 1];
      document.put(
          (String) fields[i],
          value instanceof SearchValue datum ? datum : SearchValue.of("" + value));
    }
    documents.add(document);
    return this;
  }

  /** Splits text at spaces, except between backticks. */
  static List<String> words(String text) {
    return WORD.matcher(text).results().map(m -> m.group(m.group(1) == null ? 0 : 1)).toList();
  }

  static AggregateSteps parse(List<String> words) {
    AggregateSteps steps = new AggregateSteps();
    for (int at = 0, next; at < words.size(); at = next) {
      next = steps.parse(words, at);
      if (next == at) {
        throw new CommandError("not a step: " + words.get(at));
      }
    }
    return steps;
  }

  AggregateRun start(String steps, String... yields) {
    return start(parse(words(steps)).plan(SCHEMA::get, List.of(yields)));
  }

  /**
   * Starts an aggregation. Its input rows are encoded and decoded, as if they came from another
   * node.
   */
  AggregateRun start(AggregatePlan plan) {
    pulled = 0;
    List<Load> loads = plan.loads();
    RowSource source =
        () -> {
          assertThat(pulled).as("asked after the end").isLessThanOrEqualTo(documents.size());
          if (pulled++ == documents.size()) {
            return null;
          }
          SearchValue[] row = loads.stream().map(this::load).toArray(SearchValue[]::new);
          return RowCodec.decode(ByteBuffer.wrap(RowCodec.encode(row)), row.length);
        };
    return plan.start(source, newBudget(), new SplittableRandom(TestSeed.get()));
  }

  private SearchValue load(Load load) {
    Map<String, SearchValue> document = documents.get(pulled - 1);
    return switch (load.kind()) {
      case KEY -> SearchValue.of("doc" + pulled);
      case FIELD, YIELD -> document.getOrDefault(load.name(), MISSING);
      case TERMS ->
          new SearchValue.Items(Arrays.asList(SearchValue.of("red"), SearchValue.of("shoe")));
      case ALL ->
          new SearchValue.Items(
              document.entrySet().stream()
                  .flatMap(field -> Stream.of(SearchValue.of(field.getKey()), field.getValue()))
                  .toList());
    };
  }

  /**
   * Runs an aggregation and returns its RESP2 reply as text, or "-" followed by the error. Asserts
   * that all memory was released.
   */
  String run(String steps, String... yields) {
    return run(words(steps), yields);
  }

  String run(List<String> words, String... yields) {
    try (AggregateRun run = start(parse(words).plan(SCHEMA::get, List.of(yields)))) {
      return reply(run.read(Long.MAX_VALUE)::writeTo);
    } catch (CommandError e) {
      return "-" + e.getMessage();
    } catch (NoMemoryException e) {
      return "-OOM";
    } catch (BudgetException e) {
      return "-timeout";
    } finally {
      assertThat(budget.bytes()).isZero();
    }
  }

  static String reply(Consumer<RespWriter> writer) {
    RespWriter out = new RespWriter();
    writer.accept(out);
    RespReader in = new RespReader(out.bytes(), out.length());
    String reply = String.valueOf(CommandTest.plain(in.next()));
    assertThat(in.hasNext()).isFalse();
    return reply;
  }

  private Budget newBudget() {
    budget = new Budget(reservedMax);
    budget.limitSteps(checksMax * Budget.STEPS_PER_CHECK);
    return budget;
  }
}
