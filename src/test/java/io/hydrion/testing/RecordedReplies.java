package io.hydrion.testing;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.command.TranscriptTest;
import io.hydrion.testing.Transcript.Line;
import io.hydrion.testing.Transcript.Section;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * A {@link Transcript} with the recorded replies of a server that is not available when the tests
 * run. Each command is followed by a line with {@code #= } and the reply.
 */
public final class RecordedReplies {
  private static final String MARK = "#= ";

  private static final int SHOWN_MAX = 160;

  private RecordedReplies() {}

  /**
   * Records a running server's replies into transcript files, replacing the previous ones.
   *
   * @param args the server's port, followed by the files
   */
  public static void main(String... args) throws Exception {
    for (int i = 1; i < args.length; i++) {
      record(Integer.parseInt(args[0]), Path.of(args[i]));
    }
  }

  private static void record(int port, Path file) throws Exception {
    List<String> lines = new ArrayList<>(Files.readAllLines(file, UTF_8));
    for (Section section : Transcript.read(file).reversed()) {
      List<String> replies = TranscriptTest.run(port, section);
      for (int i = section.lines().size() - 1; i >= 0; i--) {
        Line line = section.lines().get(i);
        int below = line.number();
        if (below < lines.size() && lines.get(below).startsWith(MARK)) {
          lines.remove(below);
        }
        if (!replies.get(i).isEmpty() && line.reason() == null) {
          lines.add(below, MARK + shortened(text(line, replies.get(i))));
        }
      }
    }
    Files.write(file, lines, UTF_8);
  }

  /** Runs a transcript section and describes each reply that differs from the recorded one. */
  public static List<String> differences(int port, List<String> file, Section section)
      throws Exception {
    List<String> replies =
        TranscriptTest.run(
            port, section, (line, soFar) -> matches(recorded(file, line), text(line, soFar)));
    List<String> differences = new ArrayList<>();
    for (int i = 0; i < replies.size(); i++) {
      Line line = section.lines().get(i);
      String recorded = recorded(file, line);
      String reply = replies.get(i).isEmpty() ? "" : text(line, replies.get(i));
      if (matches(recorded, reply) == (line.reason() != null)) {
        differences.add(
            line.number()
                + ": "
                + line.text()
                + "\n  file:    "
                + recorded
                + "\n  Hydrion: "
                + reply);
      }
    }
    return differences;
  }

  private static String recorded(List<String> file, Line line) {
    String below = line.number() < file.size() ? file.get(line.number()) : "";
    return below.startsWith(MARK) ? below.substring(MARK.length()) : "";
  }

  private static boolean matches(String recorded, String reply) {
    return recorded.equals(reply) || recorded.equals(shortened(reply));
  }

  /** A long reply is recorded as its length and checksum. */
  private static String shortened(String reply) {
    CRC32C sum = new CRC32C();
    sum.update(reply.getBytes(UTF_8));
    return reply.length() <= SHOWN_MAX
        ? reply
        : "(%d characters, CRC-32C %08x)".formatted(reply.length(), sum.getValue());
  }

  /** Converts all replies to a transcript line into the text that its comparison mode checks. */
  private static String text(Line line, String replies) {
    byte[] bytes = replies.getBytes(ISO_8859_1);
    List<String> texts = new ArrayList<>();
    for (int at = 0; at < bytes.length; ) {
      int length = RawReply.length(bytes, at, bytes.length);
      if (length < 0) {
        return escaped(replies); // the replies end with a marker such as "(closed)"
      }
      String reply = replies.substring(at, at + length);
      texts.add(
          switch (line.mode()) {
            case SAME -> text(reply);
            case KIND -> RawReply.kind(reply);
            case UNORDERED -> text(RawReply.sorted(reply));
          });
      at += length;
    }
    return String.join(" ", texts);
  }

  private static String text(String reply) {
    String head = reply.substring(1, reply.indexOf('\r'));
    char type = reply.charAt(0);
    if (type == '_' || head.equals("-1") && type != ':') {
      return type == '*' ? "nil array" : "nil";
    }
    return switch (type) {
      case '*' -> list("[", reply, "]");
      case '~' -> list("set[", reply, "]");
      case '>' -> list("push[", reply, "]");
      case '%' -> list("map[", reply, "]");
      case '$' -> '"' + escaped(reply.substring(head.length() + 3, reply.length() - 2)) + '"';
      case '=' -> '"' + escaped(reply.substring(head.length() + 7, reply.length() - 2)) + '"';
      case ':', '+' -> head;
      default -> type + head;
    };
  }

  private static String list(String begin, String reply, String end) {
    List<String> texts = RawReply.elements(reply).stream().map(RecordedReplies::text).toList();
    return begin + String.join(", ", texts) + end;
  }

  private static String escaped(String text) {
    StringBuilder shown = new StringBuilder();
    for (char c : text.toCharArray()) {
      if (c >= ' ' && c < 127 && c != '\\' && c != '"') {
        shown.append(c);
      } else {
        shown.append(String.format("\\x%02x", (int) c));
      }
    }
    return shown.toString();
  }
}
