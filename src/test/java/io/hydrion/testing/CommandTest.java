package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.CommandException;
import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespReader;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The base class for command tests. Each test gets its own in-process server with a manual clock.
 * {@code run("GET", "k")} returns the reply with byte strings decoded as Latin-1. Each test class
 * runs both in-process and over sockets.
 */
@ParameterizedClass
@EnumSource(TestTopology.class)
public abstract class CommandTest {
  @Parameter public TestTopology topology;
  protected final ManualClock clock = new ManualClock();
  protected Hydrion server;
  protected HydrionClient client;
  private @Nullable RawSocket socket;

  /** Directives for the server, as in a configuration file. */
  protected String[] directives() {
    return new String[0];
  }

  @BeforeEach
  public void startServer() throws IOException {
    Config.Builder config =
        Config.builder().port(0).bind("127.0.0.1").set("shards", "" + topology.shards);
    config
        .set("io-threads", System.getProperty("hydrion.test.threads", "1"))
        .set("enable-debug-command", "yes");
    for (String line : directives()) {
      String[] words = line.split(" ");
      config.set(words[0], java.util.Arrays.copyOfRange(words, 1, words.length));
    }
    server = Hydrion.start(config.build(), clock, new java.util.SplittableRandom(1));
    client = server.newClient();
    socket = topology.wire ? new RawSocket(server.port()) : null;
  }

  @AfterEach
  public void stopServer() throws IOException {
    if (socket != null) {
      socket.close();
    }
    server.close();
  }

  /**
   * Runs a command and returns its reply. An error is returned as a string that starts with "-".
   */
  protected @Nullable Object run(String... arguments) {
    return socket == null ? run(client, arguments) : run(socket, arguments);
  }

  private static @Nullable Object run(RawSocket by, String... arguments) {
    try {
      byte[] reply = Bytes.of(by.call(arguments));
      return plain(new RespReader(reply, reply.length).next());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public static @Nullable Object run(HydrionClient by, String... arguments) {
    try {
      return plain(by.call(Arrays.stream(arguments).map(Bytes::of).toArray(byte[][]::new)));
    } catch (CommandException e) {
      return "-" + e.reply();
    }
  }

  /** Builds an expected array reply, which may contain nulls. */
  protected static List<@Nullable Object> list(@Nullable Object... elements) {
    return Arrays.asList(elements);
  }

  /** Converts all byte arrays in a reply to strings. */
  public static @Nullable Object plain(@Nullable Object reply) {
    if (reply instanceof byte[] bytes) {
      return Bytes.string(bytes);
    }
    if (reply instanceof RespReader.ReplyError error) {
      return "-" + error.message();
    }
    if (reply instanceof List<?> list) {
      return new java.util.ArrayList<@Nullable Object>(
          list.stream().map(CommandTest::plain).collect(java.util.stream.Collectors.toList()));
    }
    if (reply instanceof Map<?, ?> map) {
      Map<String, Object> texts = new TreeMap<>();
      map.forEach((key, value) -> texts.put(String.valueOf(plain(key)), plain(value)));
      return texts;
    }
    return reply;
  }

  protected void check(Object expected, String... command) {
    assertThat(run(command)).as(String.join(" ", command)).isEqualTo(expected);
  }
}
