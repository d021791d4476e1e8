package io.hydrion.command.connection;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.IMPORT_MODE;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.execution.ClientInfo;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.dispatch.ClientLifecycle;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.Pause;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** CLIENT: manages connections. */
public final class ClientCommands {
  /** About how long a line of CLIENT LIST is, without the client's labels. */
  private static final int LINE_BYTES = 400;

  private final ServerContext context;
  private final ClientLifecycle clients;
  private final Pause pause;
  private final CommandExecutor executor;

  public ClientCommands(ServerContext context, ClientLifecycle clients, CommandExecutor executor) {
    pause = context.pause();
    this.context = context;
    this.clients = clients;
    this.executor = executor;
  }

  static final String BAD_NAME =
      "ERR Client names cannot contain spaces, newlines or special characters.";

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(client());
  }

  private CommandDefinition client() {
    CommandDefinition container =
        row("CLIENT", -2, "connection", "2.4.0", 0)
            .trait(CommandTrait.BINDS_CONNECTION)
            .summary("Manages client connections.")
            .container();
    own(container);
    others(container);
    new TrackingCommands(context).addTo(container);
    return container;
  }

  /** Adds the CLIENT subcommands that concern the calling connection. */
  private void own(CommandDefinition container) {
    container
        .sub("ACKS", 3, "8.0.0", NOSCRIPT | LOADING | STALE, "mode=<DEFAULT | ASYNC | IN-SYNC>")
        .trait(CommandTrait.NOT_RATE_LIMITED)
        .complexity("O(1)")
        .summary("Decides whether this connection's replies wait for the replicas of a cluster.")
        .run(this::acks);
    container
        .sub("CAPA", -3, "8.0.0", NOSCRIPT | LOADING | STALE | ALLOW_BUSY)
        .syntax("capability [capability ...]")
        .complexity("O(1)")
        .summary("Says what this client can do: REDIRECT means that it follows redirections.")
        .run(ClientCommands::capabilities);
    container
        .sub("GETNAME", 2, "2.6.9", NOSCRIPT | LOADING | STALE)
        .complexity("O(1)")
        .trait(CommandTrait.SENTINEL)
        .summary("Shows the name of this connection.")
        .run(ClientCommands::getName);
    container.help("5.0.0").run(Help::subcommands);
    container
        .sub("ID", 2, "5.0.0", NOSCRIPT | LOADING | STALE)
        .complexity("O(1)")
        .trait(CommandTrait.SENTINEL)
        .summary("Returns the ID of this connection.")
        .run((request, out) -> out.integer(request.session().id()));
    container
        .sub("IMPORT-SOURCE", 3, "8.1.0", NOSCRIPT | LOADING | STALE, "enabled=<ON | OFF>")
        .complexity("O(1)")
        .summary("Shows expired keys to this connection, which copies keys in import-mode.")
        .run(ClientCommands::importSource);
    container
        .sub("INFO", 2, "6.2.0", NOSCRIPT | LOADING | STALE)
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .trait(CommandTrait.SENTINEL)
        .summary("Describes this connection in one line.")
        .run(this::info);
    container
        .sub("NO-EVICT", 3, "7.0.0", ADMIN | NOSCRIPT | LOADING | STALE, "enabled=<ON | OFF>")
        .audit(AuditPolicy.NONE)
        .complexity("O(1)")
        .summary(
            "Exempts this connection from eviction when clients use too much memory, or stops doing"
                + " so.")
        .run(ClientCommands::noEvict);
    container
        .sub("NO-TOUCH", 3, "7.2.0", NOSCRIPT | LOADING | STALE, "enabled=<ON | OFF>")
        .complexity("O(1)")
        .summary("Controls whether this connection's commands update the LRU and LFU data of keys.")
        .run(ClientCommands::noTouch);
    container
        .sub("REPLY", 3, "3.2.0", NOSCRIPT | LOADING | STALE, "<ON | OFF | SKIP>")
        .trait(CommandTrait.NOT_RATE_LIMITED)
        .complexity("O(1)")
        .summary("Turns this connection's replies on, off, or off for one command.")
        .run(ClientCommands::reply);
    container
        .sub("SETINFO", 4, "7.2.0", NOSCRIPT | LOADING | STALE)
        .syntax("attr=<LIB-NAME libname | LIB-VER libver>")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .trait(CommandTrait.SENTINEL)
        .summary("Records the name or version of the client library in use.")
        .run(ClientCommands::setInfo);
    container
        .sub("SETNAME", 3, "2.6.9", NOSCRIPT | LOADING | STALE, "connection-name")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(1)")
        .trait(CommandTrait.SENTINEL)
        .summary("Names this connection.")
        .run(ClientCommands::setName);
  }

  /** Adds the CLIENT subcommands that concern other connections. */
  private void others(CommandDefinition container) {
    container
        .sub("KILL", -3, "2.4.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax(
            "filter=<ip:port~2.8.12 | new-format=<[ID client-id]^2.8.12 | [TYPE"
                + " normal_master_slave_pubsub=<NORMAL | MASTER^3.2.0 | SLAVE | REPLICA^5.0.0 |"
                + " PUBSUB>]^2.8.12 | [USER username] | [ADDR ip:port] | [LADDR ip:port]^6.2.0 |"
                + " [SKIPME <YES | NO>] | [MAXAGE maxage]^7.4.0> [...]>")
        .complexity("O(N), N = connections")
        .summary("Closes connections, selected by address or by filters.")
        .history("2.8.12", "takes filters as well as an address")
        .history("2.8.12", "filter ID")
        .history("3.2.0", "TYPE knows master")
        .history("5.0.0", "TYPE says replica, slave still works")
        .history("6.2.0", "filter LADDR")
        .history("7.4.0", "filter MAXAGE")
        .run(this::kill);
    container
        .sub("LIST", -2, "2.4.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax(
            "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>]^5.0.0 id=[ID client-id [client-id"
                + " ...]]^6.2.0")
        .tips("nondeterministic_output")
        .trait(CommandTrait.MONITORING)
        .audit(AuditPolicy.NONE)
        .complexity("O(N), N = connections")
        .summary("Lists the connections, one per line.")
        .history("2.8.12", "field id")
        .history("5.0.0", "filter TYPE")
        .history("6.0.0", "field user")
        .history("6.2.0", "fields argv-mem, tot-mem, laddr and redir, filter ID")
        .history("7.0.0", "fields resp, multi-mem, rbs and rbp")
        .history("7.0.3", "field ssub")
        .history("7.2.0", "fields lib-name and lib-ver")
        .run(this::list);
    container
        .sub("PAUSE", -3, "2.9.50", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax("timeout mode=[WRITE | ALL]^6.2.0")
        .complexity("O(1)")
        .summary("Suspends the commands of all clients for a while.")
        .history("6.2.0", "a mode; WRITE holds back writes only")
        .run(this::pause);
    container
        .sub("UNBLOCK", -3, "5.0.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .syntax("client-id [TIMEOUT | ERROR]")
        .complexity("O(log N), N = connections")
        .summary("Unblocks a client that waits in a blocking command.")
        .run(this::unblock);
    container
        .sub("UNPAUSE", 2, "6.2.0", ADMIN | NOSCRIPT | LOADING | STALE)
        .complexity("O(N), N = paused clients")
        .summary("Ends a pause and resumes the suspended clients.")
        .run(this::unpause);
  }

  private void acks(Request request, RespWriter out) {
    if (request.is(2, "default")) {
      request.session().cluster().setAcks(ClusterState.Acks.DEFAULT);
    } else if (request.is(2, "async")) {
      request.session().cluster().setAcks(ClusterState.Acks.ASYNC);
    } else if (!request.is(2, "in-sync")) {
      throw new CommandError(Errors.SYNTAX);
    } else if (!request.settings().get(CLUSTER_ENABLED)) {
      throw new CommandError(Errors.CLUSTER_DISABLED);
    } else {
      context.flags().holdForClients();
      request.session().cluster().setAcks(ClusterState.Acks.IN_SYNC);
    }
    out.ok();
  }

  private static void capabilities(Request request, RespWriter out) {
    for (int i = 2; i < request.argc(); i++) {
      if (request.is(i, "redirect")) {
        request.session().cluster().setFollowsRedirects();
      }
    }
    out.ok();
  }

  private static void getName(Request request, RespWriter out) {
    String name = request.session().labels().name();
    if (name.isEmpty()) {
      out.nil();
    } else {
      out.bulk(name);
    }
  }

  private static void importSource(Request request, RespWriter out) {
    if (!request.settings().get(IMPORT_MODE) && !request.is(2, "off")) {
      out.error("ERR Server is not in import mode");
    } else {
      requireOnOrOff(request);
      request.session().modes().isImportSource = request.is(2, "on");
      out.ok();
    }
  }

  private void info(Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    text.append(ClientInfo.of(request.session(), request)).append('\n');
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  private static void noEvict(Request request, RespWriter out) {
    requireOnOrOff(request);
    request.session().modes().isNoEvict = request.is(2, "on");
    out.ok();
  }

  /** Checks that the argument is "on" or "off". */
  private static void requireOnOrOff(Request request) {
    boolean is = request.is(2, "on") || request.is(2, "off");
    if (!is) {
      throw new CommandError(Errors.SYNTAX);
    }
  }

  private static void noTouch(Request request, RespWriter out) {
    requireOnOrOff(request);
    request.session().modes().isNoTouch = request.is(2, "on");
    out.ok();
  }

  private static void reply(Request request, RespWriter out) {
    Session session = request.session();
    if (request.is(2, "on")) {
      session.replies().replyOn();
      out.setMuted(false);
      out.ok();
    } else if (request.is(2, "off")) {
      session.replies().replyOff();
      out.setMuted(true);
    } else if (request.is(2, "skip")) {
      session.replies().skipNextReply();
    } else {
      out.error(Errors.SYNTAX);
    }
  }

  private static void setInfo(Request request, RespWriter out) {
    boolean isName = request.is(2, "lib-name");
    if (!isName && !request.is(2, "lib-ver")) {
      out.error("ERR Unrecognized option '" + request.textUpToNul(2) + "'");
    } else if (!isPlain(request, 3)) {
      out.error(
          "ERR " + request.text(2) + " cannot contain spaces, newlines or special characters.");
    } else {
      if (isName) {
        request.session().labels().setLibraryName(request.text(3));
      } else {
        request.session().labels().setLibraryVersion(request.text(3));
      }
      out.ok();
    }
  }

  /**
   * Whether an argument may appear in a line of CLIENT LIST: up to its first zero byte it has only
   * printable ASCII and no blanks.
   */
  static boolean isPlain(Request request, int i) {
    byte[] bytes = request.bytes(i);
    for (int at = request.offset(i), end = at + request.length(i);
        at < end && bytes[at] != 0;
        at++) {
      if (bytes[at] < '!' || bytes[at] > '~') {
        return false;
      }
    }
    return true;
  }

  private static void setName(Request request, RespWriter out) {
    if (isPlain(request, 2)) {
      request.session().labels().setName(request.text(2));
      out.ok();
    } else {
      out.error(BAD_NAME);
    }
  }

  private void kill(Request request, RespWriter out) {
    ClientFilter filter = newFilter(request, request.argc() > 3);
    if (request.argc() == 3) {
      filter.address(request.text(2));
    } else {
      String error = filter.parse(2);
      if (error != null) {
        throw new CommandError(error);
      }
    }
    int killed = 0;
    boolean self = false;
    for (Session session : context.sessions().sorted()) {
      if (filter.matches(session)) {
        if (session == request.session()) {
          self = true;
        } else {
          clients.kill(session);
        }
        killed++;
      }
    }
    if (request.argc() > 3) {
      out.integer(killed);
    } else if (killed > 0) {
      out.ok();
    } else {
      out.error("ERR No such client");
    }
    if (self) {
      request.session().closeAfterReply();
      out.setMuted(true);
    }
  }

  private ClientFilter newFilter(Request request, boolean skipsSelf) {
    return new ClientFilter(request, context.keyspace().databases(), skipsSelf);
  }

  private void list(Request request, RespWriter out) {
    boolean isById = request.argc() > 3 && request.is(2, "id");
    List<Session> sessions;
    if (isById && IntStream.range(3, request.argc()).allMatch(request::isLong)) {
      sessions = named(request);
    } else {
      ClientFilter filter = newFilter(request, false);
      String error = filter.parse(2);
      if (error != null) {
        out.error(isById ? "ERR Invalid client ID" : error); // matches Redis's error text
        return;
      }
      sessions = context.sessions().sorted().stream().filter(filter::matches).toList();
    }
    // Reserve memory, since the reply can be large: IDs may repeat and client names may be long.
    // The factor covers building, copying and sending the text.
    request
        .budget()
        .reserve(4 * sessions.stream().mapToLong(each -> LINE_BYTES + each.labels().bytes()).sum());
    StringBuilder text = new StringBuilder();
    for (Session session : sessions) {
      text.append(ClientInfo.of(session, request)).append('\n');
    }
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  /** The clients with the given IDs, in that order. */
  private List<Session> named(Request request) {
    List<Session> found = new ArrayList<>();
    for (int i = 3; i < request.argc(); i++) {
      Session session = context.sessions().find(request.longAt(i));
      if (session != null) {
        found.add(session);
      }
    }
    return found;
  }

  private void pause(Request request, RespWriter out) {
    if (request.argc() > 4) {
      throw new CommandError(wrongUse(request));
    }
    boolean writes = request.argc() == 4 && request.is(3, "write");
    if (request.argc() == 4 && !writes && !request.is(3, "all")) {
      out.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    } else if (!request.isLong(2)) {
      out.error(Errors.TIMEOUT_NOT_INTEGER);
    } else if (request.longAt(2) < 0) {
      out.error(Errors.TIMEOUT_NEGATIVE);
    } else if (request.longAt(2) > Long.MAX_VALUE - request.now()) {
      out.error(Errors.TIMEOUT_TOO_LARGE);
    } else {
      Supplier<@Nullable String> begin =
          () -> {
            Pause.Mode mode = writes ? Pause.Mode.WRITES : Pause.Mode.ALL;
            pause.begin(mode, request.now() + request.longAt(2));
            return null;
          };
      // Wait for the writes in progress, because operators rely on no write following the reply.
      String error = request.locks().betweenCommands(begin);
      pause.awaitModuleWrites();
      out.okOr(error);
    }
  }

  private static String wrongUse(Request request) {
    return "ERR unknown subcommand or wrong number of arguments for '"
        + request.text(1)
        + "'. Try CLIENT HELP.";
  }

  private void unblock(Request request, RespWriter out) {
    if (request.argc() > 4) {
      throw new CommandError(wrongUse(request));
    }
    boolean withError = request.argc() == 4 && request.is(3, "error");
    if (request.argc() == 4 && !withError && !request.is(3, "timeout")) {
      out.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else {
      Session session = context.sessions().find(request.longAt(2));
      ClusterState.Forwarding forwarding = session == null ? null : session.cluster().forwarding();
      if (session != null && executor.blocking().unblock(request.worker(), session, withError)) {
        out.integer(1);
      } else if (forwarding != null && request.suspension().mayOffload()) {
        replyLater(request.session(), forwarding.unblock(withError));
      } else {
        out.integer(0);
      }
    }
  }

  private void unpause(Request request, RespWriter out) {
    CompletableFuture<Void> resumed = pause.unpause();
    if (resumed.isDone() || !request.suspension().mayOffload()) {
      out.ok();
    } else {
      replyLater(request.session(), resumed.thenApply(done -> Bytes.of("+OK\r\n")));
    }
  }

  private static void replyLater(Session session, CompletableFuture<byte[]> reply) {
    reply
        .thenApply(OwnedBytes::wrap)
        .thenAccept(session.suspend(ClientWait.Reason.OFFLOADED, NOTHING_TO_CANCEL)::finish);
  }
}
