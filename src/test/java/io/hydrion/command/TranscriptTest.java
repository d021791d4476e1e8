package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicContainer.dynamicContainer;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.hydrion.testing.Integration;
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
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs each {@link Transcript} in the test resources against Hydrion and a real Redis, and expects
 * byte-identical replies.
 */
@Integration
public class TranscriptTest {
  private static final String NO_MESSAGE = "(no message)";
  private static final String NO_REPLY = "(no reply)";
  private static final int REPLY_MILLIS_MAX = 10_000;

  /** How long to wait for a further reply, for a message, and for a server to notice something. */
  private static final int MORE_MILLIS = 50;

  private static final int MESSAGE_MILLIS = 1500;
  private static final int PAUSE_MILLIS = 300;

  /** Most of the time goes into waiting, so several files run at once, each on its own servers. */
  @AutoClose private final ExecutorService threads = Executors.newFixedThreadPool(4);

  @TempDir Path directory;

  @TestFactory
  List<DynamicNode> transcripts_answeredAsByRedis() throws Exception {
    List<Path> files;
    try (Stream<Path> all = Files.list(Path.of(getClass().getResource("/transcripts").toURI()))) {
      files = all.filter(file -> file.toString().endsWith(".txt")).sorted().toList();
    }
    assertThat(files).isNotEmpty();
    return files.stream().map(this::tests).toList();
  }

  private DynamicNode tests(Path file) {
    List<Section> sections = Transcript.read(file);
    return tests(file, sections, threads.submit(() -> differences(file, sections)));
  }

  /**
   * Creates a test for each section of a transcript file, which passes if no replies differ in that
   * section.
   */
  static DynamicNode tests(
      Path file, List<Section> sections, Future<List<List<String>>> differences) {
    String name = file.getFileName().toString();
    return dynamicContainer(
        name,
        IntStream.range(0, sections.size())
            .mapToObj(
                i ->
                    dynamicTest(
                        sections.get(i).title(),
                        () -> assertThat(differences.get().get(i)).as(name).isEmpty())));
  }

  private List<List<String>> differences(Path file, List<Section> sections) throws Exception {
    List<List<String>> differences = new ArrayList<>();
    try (SideBySide servers = SideBySide.start(Files.createTempDirectory(directory, "servers"))) {
      for (Section section : sections) {
        differences.add(differences(servers, section));
      }
    }
    return differences;
  }

  private static List<String> differences(SideBySide servers, Section section) throws Exception {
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
            line.number()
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

  /**
   * Runs a transcript section against the server on the given port, and returns the reply to each
   * line. The entry is empty where no reply is expected.
   */
  public static List<String> run(int port, Section section) throws Exception {
    return run(port, section, (line, replies) -> false);
  }

  /**
   * Runs a transcript section and returns the reply to each line. Stops waiting for further replies
   * to a line once {@code isComplete} returns true.
   */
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
      socket.call("CLIENT", "KILL", "TYPE", "normal"); // closes the previous section's clients
      socket.call("CLIENT", "KILL", "TYPE", "pubsub");
      socket.call("PING");
      socket.call("CONFIG", "RESETSTAT");
      socket.awaitClose(); // otherwise the test might still see this client
    }
  }

  /** A connection used by a transcript, with the reply modes that its commands have enabled. */
  private static final class Connection {
    final RawSocket socket;

    /** Whether this connection may receive pushed messages or several replies to one command. */
    boolean chatty;

    /** Whether commands on this connection may get no reply. */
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
