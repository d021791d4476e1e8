package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.fail;

import io.hydrion.testing.RawReply;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.SideBySide;
import io.hydrion.testing.Transcript;
import io.hydrion.testing.Transcript.Line;
import io.hydrion.testing.Transcript.Mode;
import io.hydrion.testing.Transcript.Section;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Each {@link Transcript} in the resources, answered by Hydrion and by a real Redis: same bytes.
 */
@Tag("long")
public class TranscriptTest {
  private static final String NO_MESSAGE = "(no message)";
  private static final String NO_REPLY = "(no reply)";
  private static final int REPLY_MILLIS_MAX = 10_000;

  /** How long to wait for a further reply, for a message, and for a server to notice something. */
  private static final int MORE_MILLIS = 50;

  private static final int MESSAGE_MILLIS = 1500;
  private static final int PAUSE_MILLIS = 300;

  private static SideBySide servers;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    servers = SideBySide.start(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    SideBySide.close(servers);
  }

  @TestFactory
  Stream<DynamicNode> transcripts_answeredAsByRedis() throws Exception {
    Path directory = Path.of(TranscriptTest.class.getResource("/transcripts").toURI());
    List<Path> files;
    try (Stream<Path> all = Files.list(directory)) {
      files = all.filter(file -> file.toString().endsWith(".txt")).sorted().toList();
    }
    assertThat(files).isNotEmpty();
    return files.stream().map(TranscriptTest::tests);
  }

  private static DynamicNode tests(Path file) {
    String name = file.getFileName().toString();
    return DynamicContainer.dynamicContainer(
        name,
        Transcript.read(file).stream()
            .map(
                section -> DynamicTest.dynamicTest(section.title(), () -> compare(name, section))));
  }

  private static void compare(String file, Section section) throws Exception {
    List<String> differences = differences(file, section);
    if (!differences.isEmpty()) {
      fail(differences.size() + " lines differ:\n" + String.join("\n", differences));
    }
  }

  private static List<String> differences(String file, Section section) throws Exception {
    List<String> theirs;
    List<String> ours;
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      Future<List<String>> first = threads.submit(() -> run(servers.redisPort, section));
      Future<List<String>> second = threads.submit(() -> run(servers.hydrionPort(), section));
      theirs = first.get(120, TimeUnit.SECONDS);
      ours = second.get(120, TimeUnit.SECONDS);
    }
    List<String> differences = new ArrayList<>();
    for (int i = 0; i < section.lines().size(); i++) {
      Line line = section.lines().get(i);
      boolean equal = equal(line.mode(), theirs.get(i), ours.get(i));
      if (equal == (line.reason() != null)) {
        differences.add(
            file
                + ":"
                + line.number()
                + ": "
                + (line.connection() == 0 ? "" : "[" + line.connection() + "] ")
                + line.text()
                + (equal ? "\n  no longer differs" : "")
                + RawReply.contrast(theirs.get(i), ours.get(i)));
      }
    }
    return differences;
  }

  private static boolean equal(Mode mode, String theirs, String ours) {
    return switch (mode) {
      case SAME -> theirs.equals(ours);
      case KIND -> RawReply.kind(theirs).equals(RawReply.kind(ours));
      case UNORDERED -> RawReply.sorted(theirs).equals(RawReply.sorted(ours));
    };
  }

  /** What a server at a port answers to each line, nothing where no answer is meant to come. */
  public static List<String> run(int port, Section section) throws Exception {
    return run(port, section, (line, replies) -> false);
  }

  /** As above, without waiting for more once the replies to a line are known to be complete. */
  public static List<String> run(int port, Section section, BiPredicate<Line, String> isComplete)
      throws Exception {
    Map<Integer, Connection> connections = new HashMap<>();
    List<String> replies = new ArrayList<>();
    try {
      reset(port);
      for (Line line : section.lines()) {
        if (line.isSleep()) {
          TimeUnit.MILLISECONDS.sleep(line.sleepMillis());
          replies.add("");
        } else if (line.text().equals("close")) {
          connections.remove(line.connection()).socket.close();
          pause(PAUSE_MILLIS);
          replies.add("");
        } else {
          Connection connection = connections.get(line.connection());
          if (connection == null) {
            connection = new Connection(port);
            connections.put(line.connection(), connection);
          }
          replies.add(connection.run(line, isComplete));
        }
      }
    } finally {
      for (Connection connection : connections.values()) {
        connection.socket.close();
      }
    }
    return replies;
  }

  private static void pause(int millis) {
    try {
      TimeUnit.MILLISECONDS.sleep(millis);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void reset(int port) throws IOException {
    try (RawSocket socket = new RawSocket(port)) {
      socket.call("CLIENT", "UNPAUSE");
      socket.call("FLUSHALL");
      socket.call("SCRIPT", "FLUSH");
      socket.call("CLIENT", "KILL", "TYPE", "normal"); // those of the last section
      socket.call("CLIENT", "KILL", "TYPE", "pubsub");
      socket.call("PING");
      socket.call("CONFIG", "RESETSTAT");
      socket.awaitClose(); // or the section might still see this client
    }
  }

  /** A connection of a transcript, and what it has asked for. */
  private static final class Connection {
    final RawSocket socket;

    /** May get several replies to a command, or messages. */
    boolean chatty;

    /** May get no reply to a command. */
    boolean mute;

    Connection(int port) throws IOException {
      socket = new RawSocket(port);
    }

    String run(Line line, BiPredicate<Line, String> isComplete) throws IOException {
      if (line.text().equals("<")) {
        String message =
            socket.reply(isComplete.test(line, NO_MESSAGE) ? MORE_MILLIS : MESSAGE_MILLIS);
        return message == null ? NO_MESSAGE : message;
      }
      if (line.text().startsWith("> ")) {
        socket.send(Transcript.words(line.text().substring(2)));
        pause(PAUSE_MILLIS);
        return "";
      }
      String[] words = line.words();
      String name = words.length == 0 ? "" : words[0].toUpperCase(java.util.Locale.ROOT);
      chatty |= name.contains("SUBSCRIBE") || name.equals("MONITOR") || name.equals("CLIENT");
      mute |= name.equals("CLIENT") && words.length > 1 && words[1].equalsIgnoreCase("REPLY");
      socket.send(words);
      boolean unsure = mute || name.equals("MONITOR");
      int millis =
          isComplete.test(line, NO_REPLY)
              ? MORE_MILLIS
              : unsure ? MESSAGE_MILLIS : REPLY_MILLIS_MAX;
      String reply = socket.reply(millis);
      if (reply == null) {
        return NO_REPLY;
      }
      StringBuilder all = new StringBuilder(reply);
      while (!reply.equals(RawSocket.CLOSED)) {
        reply = socket.reply(chatty && !isComplete.test(line, all.toString()) ? MORE_MILLIS : 0);
        if (reply == null) {
          break;
        }
        all.append(reply);
      }
      return all.toString();
    }
  }
}
