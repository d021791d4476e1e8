package io.hydrion.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Commands with the replies of a real server in RESP2, to be run in order on an empty one. Each
 * line of {@code recorded/NAME.jsonl}, or of {@code NAME.jsonl.gz}, is {@code [comparison, command,
 * reply]}, with bytes as Latin-1 and an error as {@code {"err": text}}.
 *
 * <pre>{@code
 * assertThat(RecordedSession.differences("vectorset", this::run)).isEmpty(); // in a CommandTest
 * }</pre>
 *
 * <p>The comparisons: {@code exact}, equal; {@code close}, numbers within 1e-4; {@code set}, close,
 * with the elements in any order; {@code rows}, as a set, without the first element.
 */
public final class RecordedSession {
  private static final double TOLERANCE = 1e-4;
  private static final Pattern NUMBER =
      Pattern.compile("[-+]?(\\d+\\.?\\d*|\\.\\d+)([eE][-+]?\\d+)?");

  /**
   * A recorded command and its reply. Line numbers start at 1, and the reply has the form that
   * {@link CommandTest#plain} returns.
   */
  public record Exchange(
      int line, String comparison, List<String> command, @Nullable Object reply) {
    /** Returns whether a reply matches the recorded one under this line's comparison mode. */
    public boolean accepts(@Nullable Object other) {
      return switch (comparison) {
        case "exact" -> reply == null ? other == null : reply.equals(other);
        case "close" -> areClose(reply, other);
        case "set" -> areCloseInAnyOrder(reply, other, 0);
        case "rows" -> areCloseInAnyOrder(reply, other, 1);
        default -> throw new IllegalArgumentException("line " + line + ": " + comparison);
      };
    }
  }

  private RecordedSession() {}

  /**
   * Runs all commands, and describes each reply that differs.
   *
   * @param server gives replies as {@link CommandTest#run} and {@link TestClient#call} do
   */
  public static List<String> differences(String name, Function<String[], @Nullable Object> server)
      throws IOException {
    List<String> differences = new ArrayList<>();
    for (Exchange exchange : read(name)) {
      Object reply = server.apply(exchange.command.toArray(String[]::new));
      if (!exchange.accepts(reply)) {
        differences.add(
            "%d: %s%n  file:    %s%n  Hydrion: %s"
                .formatted(
                    exchange.line,
                    RawReply.shown(String.join(" ", exchange.command), 0),
                    exchange.reply,
                    reply));
      }
    }
    return differences;
  }

  public static List<Exchange> read(String name) throws IOException {
    String path = "/recorded/" + name + ".jsonl";
    InputStream plain = RecordedSession.class.getResourceAsStream(path);
    ObjectMapper json = new ObjectMapper();
    List<Exchange> exchanges = new ArrayList<>();
    try (InputStream in =
        plain != null
            ? plain
            : new GZIPInputStream(RecordedSession.class.getResourceAsStream(path + ".gz"))) {
      for (String line : new String(in.readAllBytes(), UTF_8).split("\n")) {
        JsonNode parts = json.readTree(line);
        List<String> command = new ArrayList<>();
        parts.get(1).forEach(argument -> command.add(argument.asText()));
        exchanges.add(
            new Exchange(
                exchanges.size() + 1, parts.get(0).asText(), command, plain(parts.get(2))));
      }
    }
    return exchanges;
  }

  private static @Nullable Object plain(JsonNode reply) {
    if (reply.isArray()) {
      List<@Nullable Object> elements = new ArrayList<>();
      reply.forEach(element -> elements.add(plain(element)));
      return elements;
    } else if (reply.isObject()) {
      return "-" + reply.get("err").asText();
    }
    return reply.isNull() ? null : reply.isIntegralNumber() ? reply.asLong() : reply.asText();
  }

  private static boolean areClose(@Nullable Object a, @Nullable Object b) {
    if (a instanceof List<?> these && b instanceof List<?> those) {
      return these.size() == those.size()
          && IntStream.range(0, these.size()).allMatch(i -> areClose(these.get(i), those.get(i)));
    } else if (a instanceof String x
        && b instanceof String y
        && NUMBER.matcher(x).matches()
        && NUMBER.matcher(y).matches()) {
      double expected = Double.parseDouble(x);
      return Math.abs(expected - Double.parseDouble(y))
          <= TOLERANCE * Math.max(1, Math.abs(expected));
    }
    return a == null ? b == null : a.equals(b);
  }

  private static boolean areCloseInAnyOrder(@Nullable Object a, @Nullable Object b, int from) {
    if (!(a instanceof List<?> these && b instanceof List<?> those)
        || these.size() != those.size()
        || these.size() < from) {
      return areClose(a, b);
    }
    List<?> left = new ArrayList<>(those.subList(from, those.size()));
    for (Object each : these.subList(from, these.size())) {
      int at = 0;
      while (at < left.size() && !areClose(each, left.get(at))) {
        at++;
      }
      if (at == left.size()) {
        return false;
      }
      left.remove(at);
    }
    return true;
  }
}
