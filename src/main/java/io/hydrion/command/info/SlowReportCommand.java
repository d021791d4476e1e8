package io.hydrion.command.info;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.command.NodeReplies;
import io.hydrion.command.info.SlowReport.Section;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** INFO.SLOW: the pauses, slow commands, busiest users, hot keys and largest keys of all nodes. */
public final class SlowReportCommand {
  private static final int COUNT_MAX = 200;
  private static final int SAMPLE_SECONDS_MAX = 60;
  private static final int TIMEOUT_SECONDS_MAX = 3600;

  /** How long another node may take to answer, beyond the time for its keys. */
  static final int ANSWER_SECONDS = 5;

  /** The cluster version from which on a node has this command. */
  private static final int VERSION = 2;

  /** The parsed arguments. */
  static final class Options {
    final Set<Section> sections = EnumSet.noneOf(Section.class);
    int count = 10;
    int lastSeconds = 3600;
    int sampleSeconds = 1;
    int timeoutSeconds = 10;
    boolean isLocal;
    boolean wantsRows;
  }

  private final InfoSources sources;

  /** Lets one call at a time sample or search this node's keys, which bounds its cost. */
  private final Semaphore permit = new Semaphore(1);

  public SlowReportCommand(InfoSources sources) {
    this.sources = sources;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("INFO.SLOW", -1, "server", "1.0.0", NOSCRIPT | NO_MULTI | SKIP_SLOWLOG | STALE)
            .syntax(
                "[PAUSES] [COMMANDS] [USERS] [HOTKEYS] [BIGKEYS] [COUNT count]"
                    + " [LAST age:integer] [SAMPLE duration:integer] [TIMEOUT limit:integer]"
                    + " [LOCAL] [ROWS]")
            .acl("dangerous")
            .tips("nondeterministic_output")
            .trait(CommandTrait.MONITORING)
            .complexity("O(N), N = keys with BIGKEYS, and clients with USERS")
            .summary(
                "Reports the pauses, slow commands, busiest users, hot keys and largest keys of all"
                    + " nodes.")
            .run(this::report));
  }

  private void report(Request request, RespWriter out) {
    Options options = parse(request);
    List<String> omitted = chooseSections(request, options.sections);
    SlowReport report = new SlowReport(options.sections, options.count);
    omitted.forEach(why -> report.note("", why));
    CommandHandler reply =
        options.wantsRows
            ? (again, to) -> report.writeRows(to)
            : (again, to) -> report.writeText(to);
    Cluster cluster = sources.cluster().get();
    if (options.isLocal || cluster == null || cluster.view().topology().nodes().size() < 2) {
      SlowSearch search = new SlowSearch(request, options, report);
      request.suspension().awaitQuery(() -> search.run(permit), reply, () -> {}, search::cancel);
      return;
    }
    NodeReplies nodes = askAll(request, cluster, options, report);
    nodes.await(
        request,
        (again, to) -> {
          nodes.forEach(
              (node, rows) -> {
                if (rows instanceof RespReader.ReplyError error) {
                  report.note(node.info().address(), "Left out: " + error.message());
                } else {
                  report.addAll(node.info().address(), rows);
                }
              });
          reply.handle(again, to);
        });
  }

  private static Options parse(Request request) {
    Options options = new Options();
    GivenOptions given = new GivenOptions();
    for (int i = 1; i < request.argc(); i++) {
      String word = Bytes.upper(request.text(i, GivenOptions.NAME_MAX));
      given.add(word);
      switch (word) {
        case "PAUSES", "COMMANDS", "USERS", "HOTKEYS", "BIGKEYS" ->
            options.sections.add(Section.valueOf(word));
        case "COUNT" -> options.count = number(request, ++i, word, COUNT_MAX);
        case "LAST" -> options.lastSeconds = number(request, ++i, word, Integer.MAX_VALUE);
        case "SAMPLE" -> options.sampleSeconds = number(request, ++i, word, SAMPLE_SECONDS_MAX);
        case "TIMEOUT" -> options.timeoutSeconds = number(request, ++i, word, TIMEOUT_SECONDS_MAX);
        case "LOCAL" -> options.isLocal = true;
        case "ROWS" -> options.wantsRows = true;
        default -> throw new CommandError(Errors.SYNTAX);
      }
    }
    return options;
  }

  private static int number(Request request, int i, String name, int most) {
    if (i == request.argc()) {
      throw new CommandError(Errors.SYNTAX);
    }
    long value = request.integer(i);
    if (value < 1 || value > most) {
      throw new CommandError("ERR " + name + " must be between 1 and " + most);
    }
    return (int) value;
  }

  /**
   * Checks that the client may see the sections that it has named. If there are none, adds all that
   * it may see.
   *
   * @return why the others are left out
   */
  private static List<String> chooseSections(Request request, Set<Section> sections) {
    for (Section section : sections) {
      String refusal = refusal(request, section);
      if (refusal != null) {
        throw Authorization.commandDenied(request, refusal);
      }
    }
    List<String> omitted = new ArrayList<>();
    if (sections.isEmpty()) {
      for (Section section : EnumSet.complementOf(EnumSet.of(Section.NOTES))) {
        String refusal = refusal(request, section);
        if (refusal == null) {
          sections.add(section);
        } else {
          omitted.add(refusal);
        }
      }
    }
    return omitted;
  }

  private static @Nullable String refusal(Request request, Section section) {
    CommandTable commands = request.worker().context().commands();
    for (String command : section.needs) {
      if (commands.isRenamed(command.replaceFirst("\\|.*", ""))) {
        return section + " is hidden by rename-command";
      } else if (!Authorization.mayRun(request, command)) {
        return section + " needs the permission +" + String.join(" +", section.needs);
      }
    }
    return null;
  }

  /** Asks each node for its own rows, and notes those that cannot be asked. */
  private static NodeReplies askAll(
      Request request, Cluster cluster, Options options, SlowReport report) {
    int seconds =
        ANSWER_SECONDS
            + (options.sections.contains(Section.HOTKEYS) ? options.sampleSeconds : 0)
            + (options.sections.contains(Section.BIGKEYS) ? options.timeoutSeconds : 0);
    NodeReplies nodes = new NodeReplies(request, cluster, seconds);
    for (Node node : cluster.view().topology().nodes()) {
      // A replica has the same keys as its primary.
      List<String> sections =
          options.sections.stream()
              .filter(section -> section != Section.BIGKEYS || node.isPrimary())
              .map(Section::name)
              .toList();
      if (node.hasFailed()) {
        report.note(node.info().address(), "Left out: the node has failed");
      } else if (node.info().versions().newest() < VERSION) {
        report.note(node.info().address(), "Left out: the node runs an older build");
      } else if (!sections.isEmpty()) {
        List<String> words = new ArrayList<>(List.of(request.text(0), "LOCAL", "ROWS"));
        words.addAll(sections);
        words.addAll(List.of("COUNT", "" + options.count, "LAST", "" + options.lastSeconds));
        words.addAll(List.of("SAMPLE", "" + options.sampleSeconds));
        words.addAll(List.of("TIMEOUT", "" + options.timeoutSeconds));
        nodes.ask(node, RespWriter.command(words.toArray(String[]::new)));
      }
    }
    return nodes;
  }
}
