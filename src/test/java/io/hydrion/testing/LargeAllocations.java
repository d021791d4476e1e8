package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Heap;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;

/**
 * Uses Java Flight Recorder to find large allocations that are made without first checking for free
 * heap. Such an allocation crashes a full server too rarely for ordinary tests to catch.
 */
public final class LargeAllocations {
  public static final String LARGE = "a".repeat(3 << 20);

  /**
   * Matches the classes and methods that need no heap check, because they reserve memory in advance
   * or copy only a key, whose length is bounded.
   */
  private static final Pattern EXEMPT_METHODS =
      Pattern.compile(
          "\\.(RequestArguments\\.utf8|Expressions\\.literal|KeyspaceNotifier\\.join|CommandCaller\\.reserve|GeoHits\\.growMembers|ScoredList\\.grow\\w*|Entry\\.(keyBytes|copyKey))"
              + "|^io\\.hydrion\\.(script\\.lua|module\\.table\\.expression\\.RegexCall)\\.");

  private static final Pattern TEST = Pattern.compile("Test[.$]");

  private LargeAllocations() {}

  /**
   * Splits text into commands at semicolons and newlines, replacing each {@code @} with the large
   * value {@link #LARGE}.
   */
  public static List<String[]> commands(String text) {
    return Stream.of(text.split("; |\n", 0))
        .map(
            command ->
                Stream.of(command.split(" ", 0))
                    .map(word -> word.replace("@", LARGE))
                    .toArray(String[]::new))
        .toList();
  }

  /**
   * Asserts that every large allocation in a task checks for free heap. Returns the methods that
   * made such a check, of which there must be at least one.
   */
  public static Set<String> assertAllCheckForFreeHeap(Path directory, Runnable use)
      throws IOException {
    Path file = directory.resolve("allocations.jfr");
    try (Recording recording = new Recording()) {
      recording.enable("jdk.ObjectAllocationOutsideTLAB").withStackTrace();
      recording.enable("jdk.ObjectAllocationInNewTLAB").withStackTrace();
      recording.start();
      use.run();
      recording.dump(file);
    }
    Set<String> checked = new TreeSet<>();
    Set<String> unchecked = new TreeSet<>();
    for (RecordedEvent event : RecordingFile.readAllEvents(file)) {
      List<String> stack =
          event.getLong("allocationSize") < LARGE.length() ? List.of() : stack(event);
      String place = String.join(" < ", stack.stream().limit(2).toList());
      if (stack.isEmpty() || stack.stream().anyMatch(TEST.asPredicate())) {
        continue;
      } else if (stack.stream().anyMatch(frame -> frame.startsWith(Heap.class.getName() + "."))) {
        checked.addAll(stack);
      } else if (!EXEMPT_METHODS.matcher(place).find()) {
        unchecked.add(place);
      }
    }
    assertThat(unchecked).isEmpty();
    assertThat(checked).isNotEmpty();
    return checked;
  }

  /** Returns Hydrion's own methods in an event's stack trace, innermost first. */
  private static List<String> stack(RecordedEvent event) {
    return event.getStackTrace().getFrames().stream()
        .map(frame -> frame.getMethod().getType().getName() + "." + frame.getMethod().getName())
        .filter(name -> name.startsWith("io.hydrion.") && !name.contains(".Bytes."))
        .toList();
  }
}
