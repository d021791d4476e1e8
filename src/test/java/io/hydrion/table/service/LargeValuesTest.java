package io.hydrion.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Heap;
import io.hydrion.testing.CommandTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Large values in tables. An allocation that does not ask the heap ends a full server only now and
 * then, so the flight recorder looks for such allocations instead.
 */
class LargeValuesTest extends CommandTest {
  private static final int LARGE = 3 << 20;

  /** They have asked for room for all of their copies before. */
  private static final Set<String> CHECKED_BEFORE = Set.of("Request.utf8", "Expressions.literal");

  private static final List<String> QUERIES =
      List.of(
          "SELECT * FROM t ORDER BY s",
          "SELECT UPPER(s), LOWER(s), s || s, TRIM(s), REPLACE(s, 'a', 'b'), LEFT(s, -1) FROM t",
          "SELECT s, COUNT(*) FROM t GROUP BY s",
          "SELECT MIN(s), MAX(s), COUNT(DISTINCT s) FROM t",
          "SELECT a.s FROM t a JOIN t b ON a.s = b.s",
          "SELECT LAG(s) OVER (ORDER BY s), MAX(s) OVER () FROM t",
          "SELECT id FROM t WHERE s LIKE '%z%' OR s ILIKE '%Z_a'",
          "SELECT (SELECT MAX(s) FROM t) FROM t");

  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {"dir " + directory, "appendonly yes", "appendfsync no"};
  }

  @Test
  void everyLargeAllocation_asksTheHeap() throws IOException {
    Path file = directory.resolve("allocations.jfr");
    try (Recording recording = new Recording()) {
      recording.enable("jdk.ObjectAllocationOutsideTLAB").withStackTrace();
      recording.enable("jdk.ObjectAllocationInNewTLAB").withStackTrace();
      recording.start();
      useLargeValues();
      recording.dump(file);
    }

    Set<String> checked = new TreeSet<>();
    Set<String> unchecked = new TreeSet<>();
    for (RecordedEvent event : RecordingFile.readAllEvents(file)) {
      List<String> stack = event.getLong("allocationSize") < LARGE ? List.of() : stack(event);
      if (stack.stream().anyMatch(frame -> frame.startsWith("io.hydrion.table."))
          && stack.stream().noneMatch(frame -> frame.startsWith(getClass().getName()))
          && CHECKED_BEFORE.stream().noneMatch(stack.getFirst()::endsWith)) {
        boolean asks = stack.stream().anyMatch(frame -> frame.startsWith(Heap.class.getName()));
        (asks ? checked : unchecked).add(String.join(" < ", stack.stream().limit(2).toList()));
      }
    }
    assertThat(unchecked).isEmpty();
    assertThat(checked).isNotEmpty();
  }

  /** The project's own methods, from the innermost one. */
  private static List<String> stack(RecordedEvent event) {
    return event.getStackTrace().getFrames().stream()
        .map(frame -> frame.getMethod().getType().getName() + "." + frame.getMethod().getName())
        .filter(name -> name.startsWith("io.hydrion.") && !name.contains(".Bytes."))
        .toList();
  }

  private void useLargeValues() {
    String large = "a".repeat(LARGE);
    succeed("TABLE.CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    succeed("TABLE.LOAD", "t", "FORMAT", "CSV", "id,s\n1,\"\"\"" + large + "\"\n2,b" + large);
    succeed("TABLE.INSERT", "t", "ROWS", "1", "3", large);
    succeed("TABLE.ALTER", "t", "ADD", "d", "TEXT", "DEFAULT", large);
    succeed("TABLE.ALTER", "t", "DROP", "d");
    succeed("TABLE.INDEX", "t", "s");
    QUERIES.forEach(query -> succeed("TABLE.SQL", "1", "t", query));
    succeed("TABLE.SQL", "1", "t", "SELECT id FROM t WHERE s = ?", "PARAMS", "1", large);
    for (String type : List.of("BIGINT", "DOUBLE", "DECIMAL(9, 2)", "DATE", "TIMESTAMP")) {
      assertThat(run("TABLE.SQL", "1", "t", "SELECT CAST(s AS " + type + ") FROM t"))
          .asString()
          .contains("is not a valid");
    }
    succeed(
        "TABLE.LOAD", "u", "FORMAT", "ARROW", succeed("TABLE.QUERY", "1", "t", "FORMAT", "ARROW"));
    succeed("TABLE.SQL", "1", "t", "INTO", "u", "SELECT * FROM t");
    succeed("TABLE.UPDATE", "t", "SET", "1", "id", "id + 1");
    succeed("TABLE.DELETE", "t", "WHERE", "id = 2");
    succeed("RESTORE", "u", "0", succeed("DUMP", "t"), "REPLACE");
    succeed("TABLE.OPTIMIZE", "t");
    succeed("DEBUG", "DIGEST");
    succeed("DEBUG", "LOADAOF");
  }

  private String succeed(String... command) {
    Object reply = run(command);
    String text = reply instanceof String string ? string : "";
    assertThat(text).doesNotStartWith("-");
    return text;
  }
}
