package io.hydrion.reference;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.LocalDeployment;
import io.hydrion.cli.shell.ReplyPrinter;
import io.hydrion.config.Config;
import io.hydrion.engine.Modules;
import io.hydrion.engine.Server;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.UnixPrintStream;
import io.hydrion.tool.ShellSession;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.SocketNetwork;
import io.hydrion.util.text.QuotedWords;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Reads and runs the examples of the command reference. Their format is explained at the top of
 * examples.txt.
 */
final class Examples {
  static final Path FILE = Path.of("src/test/resources/reference/examples.txt");

  static final String ON_CLUSTER = "# on a new cluster of two nodes\n";

  private static final String HOST = "127.0.0.1";

  /** The random ID of a table cursor in a printed reply. */
  private static final Pattern CURSOR = Pattern.compile("(?m)(?<=^cursor )[1-9]\\d*$");

  /**
   * A command's entry in the reference: a description of its reply, and the lines of its example.
   */
  record Example(String command, String reply, List<String> script) {
    boolean needsCluster() {
      return script.contains("~ new cluster");
    }
  }

  private Examples() {}

  /** Returns the examples keyed by command name, in file order. */
  static Map<String, Example> read() throws IOException {
    Map<String, Example> examples = new LinkedHashMap<>();
    for (String block : Files.readString(FILE).replace("\r", "").split("\n\n", -1)) {
      List<String> lines = block.lines().toList();
      if (!block.startsWith("#")) {
        String command = lines.getFirst();
        examples.put(command, new Example(command, lines.get(1), lines.subList(2, lines.size())));
      }
    }
    return examples;
  }

  /**
   * Runs the examples of a command group and returns the output of each.
   *
   * @param withClusters if false, examples that need a cluster output only {@link #ON_CLUSTER}
   */
  static Map<Example, String> run(List<Example> examples, Path directory, boolean withClusters)
      throws IOException {
    Map<Example, String> shown = new HashMap<>();
    List<Example> together = new ArrayList<>();
    for (Example example : examples) {
      if (example.needsCluster()) {
        shown.put(example, ON_CLUSTER + (withClusters ? onCluster(example) : ""));
      } else if (example.script().contains("~ new server")) {
        shown.putAll(onServer(List.of(example), directory));
      } else {
        together.add(example);
      }
    }
    if (!together.isEmpty()) {
      shown.putAll(onServer(together, directory));
    }
    return shown;
  }

  /**
   * Runs examples on a single server. For reproducible output, its clock is frozen and its keys are
   * always on the heap.
   */
  private static Map<Example, String> onServer(List<Example> examples, Path directory)
      throws IOException {
    Config config =
        Config.builder()
            .port(0)
            .bind(HOST)
            .dir(Files.createTempDirectory(directory, "server"))
            .set("io-threads", "1")
            .build();
    Map<Example, String> shown = new HashMap<>();
    try (Server server =
            Server.start(
                config,
                Modules.ALL,
                new ManualClock(),
                new SplittableRandom(1),
                new FileDisk(),
                null,
                null);
        ShellSession session = connect(server.port())) {
      for (Example example : examples) {
        shown.put(example, perform(example, session, ""));
      }
    }
    return shown;
  }

  /** Runs an example in a new cluster, on the node that owns slot 0. */
  private static String onCluster(Example example) throws IOException {
    try (LocalDeployment cluster = LocalDeployment.builder().shards(2).start();
        ShellSession session = connect(cluster.servers().getFirst().port())) {
      byte[] other = (byte[]) cluster.servers().getLast().client().call("CLUSTER", "MYID");
      return perform(example, session, new String(other, UTF_8));
    }
  }

  private static ShellSession connect(int port) {
    return new ShellSession(HOST, port, new SocketNetwork(), List.of(), "0");
  }

  private static String perform(Example example, ShellSession session, String otherNode)
      throws IOException {
    StringBuilder text = new StringBuilder();
    String reply = "";
    String cursor = "";
    for (String line : example.script()) {
      String rest = line.substring(2);
      if (line.startsWith("> ")) {
        text.append(reply).append(line).append('\n');
        List<String> words =
            QuotedWords.split(rest.replace("<node-id>", otherNode).replace("<cursor>", cursor));
        Matcher id = CURSOR.matcher(printed(words, session.execute(words)));
        cursor = id.find() ? id.group() : cursor;
        reply = id.replaceAll("<cursor>");
      } else {
        reply = edited(reply, rest.split(" ", 2), session);
      }
    }
    return text.append(reply).toString();
  }

  private static String edited(String reply, String[] step, ShellSession session)
      throws IOException {
    return switch (step[0]) {
      case "new" -> reply;
      case "message" -> reply + printed(List.of(), session.receive());
      case "first" ->
          reply
                  .lines()
                  .limit(Integer.parseInt(step[1]))
                  .map(line -> line + "\n")
                  .collect(Collectors.joining())
              + "…\n";
      case "varies" -> reply.replaceAll("(" + Pattern.quote(step[1]) + "\"?\n *\\d+\\) ).*", "$1…");
      default -> throw new IllegalArgumentException(FILE + " has the unknown step " + step[0]);
    };
  }

  /** A reply as {@code hydrion cli} shows it on a terminal. */
  private static String printed(List<String> command, Object reply) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new UnixPrintStream(bytes);
    new ReplyPrinter(out, out, ReplyPrinter.Style.READABLE).print(command, reply);
    return bytes.toString(UTF_8);
  }
}
