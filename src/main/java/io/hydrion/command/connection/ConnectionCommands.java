package io.hydrion.command.connection;

import static io.hydrion.config.Directives.CLUSTER_ZONE;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.ModuleList;
import io.hydrion.command.key.GenericCommands;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.dispatch.ClientLifecycle;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.replication.Replication;
import io.hydrion.security.acl.NodeLogin;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.security.limits.Logins;
import io.hydrion.util.Version;
import io.hydrion.util.text.ConfigText;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Commands about the connection: authentication, protocol, database. */
public final class ConnectionCommands {
  private final ServerContext context;
  private final Replication replication;
  private final ClientLifecycle clients;
  private final AdmissionControl admission;
  private final Supplier<@Nullable Cluster> cluster;

  public ConnectionCommands(
      ServerContext context,
      Replication replication,
      ClientLifecycle clients,
      AdmissionControl admission,
      Supplier<@Nullable Cluster> cluster) {
    this.cluster = cluster;
    this.context = context;
    this.replication = replication;
    this.clients = clients;
    this.admission = admission;
  }

  private static final String WRONG_PASSWORD =
      "WRONGPASS invalid username-password pair or user is disabled.";

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row(
                "AUTH",
                -2,
                "connection",
                "1.0.0",
                NOSCRIPT | LOADING | STALE | FAST | NO_AUTH | ALLOW_BUSY)
            .syntax("[username]^6.0.0 password")
            .complexity("O(N), N = passwords of the user")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .summary("Authenticates the connection with a password or a user name and password.")
            .history("6.0.0", "takes a user name in front of the password")
            .run(this::auth),
        row("ECHO", 2, "connection", "1.0.0", LOADING | STALE | FAST, "message")
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(1)")
            .summary("Sends the message back.")
            .run(
                (request, out) ->
                    out.bulk(request.buffer(1), request.offset(1), request.length(1))),
        row(
                "HELLO",
                -1,
                "connection",
                "6.0.0",
                NOSCRIPT | LOADING | STALE | FAST | NO_AUTH | ALLOW_BUSY)
            .syntax("arguments=[protover [AUTH username password] [SETNAME clientname]]")
            .complexity("O(1)")
            .trait(CommandTrait.BINDS_CONNECTION)
            .trait(CommandTrait.SENTINEL)
            .trait(CommandTrait.SENTINEL_DISCOVERY)
            .summary("Selects the protocol version, and can log in and name the connection.")
            .history("6.2.0", "works without a protocol version and then only reports")
            .run(this::hello),
        row("PING", -1, "connection", "1.0.0", FAST | WHILE_SUBSCRIBED, "[message]")
            .tips("request_policy:all_shards", "response_policy:all_succeeded")
            .trait(CommandTrait.HEALTH_CHECK)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(1)")
            .trait(CommandTrait.SENTINEL)
            .trait(CommandTrait.SENTINEL_DISCOVERY)
            .summary("Checks that the server responds.")
            .run(ConnectionCommands::ping),
        row(
                "QUIT",
                -1,
                "connection",
                "1.0.0",
                NOSCRIPT
                    | LOADING
                    | STALE
                    | FAST
                    | NO_AUTH
                    | ALLOW_BUSY
                    | WHILE_SUBSCRIBED
                    | NOT_QUEUED)
            .complexity("O(1)")
            .trait(CommandTrait.SENTINEL)
            .summary("Replies OK and closes the connection.")
            .deprecated("7.2.0", "just closing the connection")
            .run(ConnectionCommands::quit),
        row(
                "RESET",
                1,
                "connection",
                "6.2.0",
                NOSCRIPT
                    | LOADING
                    | STALE
                    | FAST
                    | NO_AUTH
                    | ALLOW_BUSY
                    | WHILE_SUBSCRIBED
                    | NOT_QUEUED)
            .complexity("O(1)")
            .summary("Resets the connection to its initial state.")
            .run(this::reset),
        row("SELECT", 2, "connection", "1.0.0", LOADING | STALE | FAST, "index")
            .trait(CommandTrait.SELECTS_DATABASE)
            .databases(new DatabaseSpec.Range(1, 1))
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(1)")
            .summary("Selects the database for the following commands of this connection.")
            .run(ConnectionCommands::select));
  }

  private void auth(Request request, RespWriter out) {
    for (int i = 1; i < request.argc(); i++) {
      request.redact(i);
    }
    boolean isNode = request.text(1).equals(Users.NODE) && NodeLogin.isOn(context.settings());
    NodeLogin login = request.session().cluster().takeLogin();
    if (isNode && request.argc() == 4) {
      challenge(request, out);
    } else if (request.argc() > 3) {
      out.error(Errors.SYNTAX);
    } else if (request.argc() == 2 && users(request).isDefaultOpen()) {
      out.error(
          "ERR AUTH <password> called without any password configured for the default user. Are you"
              + " sure your configuration is correct?");
    } else if (authenticate(
        request, request.argc() == 2 ? "default" : request.text(1), request.argc() - 1, login)) {
      String confirmation =
          isNode && login != null ? login.confirm(request.copy(request.argc() - 1)) : null;
      out.simple(confirmation == null ? "OK" : confirmation);
    } else {
      out.error(WRONG_PASSWORD);
    }
  }

  /**
   * Starts another node's challenge-response login ({@link NodeLogin}) by replying with a nonce.
   */
  private void challenge(Request request, RespWriter out) {
    String address = request.text(2);
    Cluster own = cluster.get();
    if (own == null || !own.membership().isAt(address)) {
      throw new CommandError("ERR This node has another address");
    }
    String challenge = NodeLogin.nonce();
    request
        .session()
        .cluster()
        .beginLogin(new NodeLogin(context.settings(), address, request.text(3), challenge));
    out.simple(challenge);
  }

  private static Users users(Request request) {
    return request.worker().context().users();
  }

  /**
   * Logs the client in as the named user if the argument is that user's password, or a valid proof
   * for a {@link NodeLogin}.
   */
  private static boolean authenticate(
      Request request, String name, int password, @Nullable NodeLogin login) {
    Session session = request.session();
    Logins logins = request.worker().context().logins();
    if (session.isInTransaction()
        && !session.isInProcess()
        // A transaction cannot wait out the login delay.
        && logins.delayMillis(session.ip(), name.equals(Users.NODE)) > 0) {
      logins.countDelayed();
      throw new CommandError(
          "RATELIMIT too many failed logins from this address, retry outside a transaction");
    }
    String refusal = users(request).loginRefusal(session.addresses().isSameMachine());
    if (refusal != null && !name.equals(Users.NODE)) {
      throw new CommandError(refusal);
    }
    byte[] secret = request.copy(password);
    boolean isProven = name.equals(Users.NODE) && login != null && login.confirm(secret) != null;
    User user = isProven ? users(request).node() : users(request).login(name, secret);
    if (user == null) {
      Authorization.refusedLogin(request, name);
      logins.failed(
          session.actor(), request.command().name(), name, logins.fingerprint(name, secret));
    } else if (session.isInTransaction() && isOtherLimitedUser(request, user)) {
      throw new CommandError("RATELIMIT this user has a rate limit, log in outside a transaction");
    } else {
      Authorization.leaveUser(request);
      session.auth().login(user);
      logins.succeeded(session.actor(), request.command().name());
    }
    return user != null;
  }

  /**
   * Whether a login would switch to a different, rate-limited user. That is not allowed in a
   * transaction, which has been charged to the user who began it.
   */
  private static boolean isOtherLimitedUser(Request request, User user) {
    User current = request.session().auth().account();
    return request.worker().context().rateLimiter().limits(user)
        && (current == null || !current.name().equals(user.name()));
  }

  private void hello(Request request, RespWriter out) {
    long protocol = 0;
    if (request.argc() > 1) {
      protocol = request.integer(1, "ERR Protocol version is not an integer or out of range");
      if (protocol < 2 || protocol > 3) {
        throw new CommandError("NOPROTO unsupported protocol version");
      }
    }
    int login = 0;
    int name = 0;
    for (int i = 2; i < request.argc(); i++) {
      int more = request.argc() - 1 - i;
      if (request.is(i, "auth") && more >= 2) {
        request.redact(i + 1);
        request.redact(i + 2);
        login = i;
        i += 2;
      } else if (request.is(i, "setname") && more >= 1) {
        name = ++i;
        if (!ClientCommands.isPlain(request, name)) {
          throw new CommandError(ClientCommands.BAD_NAME);
        }
      } else {
        throw new CommandError("ERR Syntax error in HELLO option '" + request.textUpToNul(i) + "'");
      }
    }
    if (login > 0 && !authenticate(request, request.text(login + 1), login + 2, null)) {
      throw new CommandError(WRONG_PASSWORD);
    }
    Session session = request.session();
    if (!session.isAuthenticated() && users(request).needLogin()) {
      throw new CommandError(
          "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO"
              + " <proto> AUTH <user> <pass> option can be used to authenticate the client and"
              + " select the RESP protocol version at the same time");
    }
    if (name > 0) {
      session.labels().setName(request.text(name));
    }
    if (protocol > 0) {
      session.setResp3(protocol == 3);
      out.setResp3(protocol == 3);
    }
    greet(session, out);
  }

  private void greet(Session session, RespWriter out) {
    String zone = context.settings().get(CLUSTER_ZONE);
    out.map((session.isSentinel() ? 6 : 7) + (zone.isEmpty() ? 0 : 1));
    out.bulk("server");
    out.bulk("redis");
    out.bulk("version");
    out.bulk(Version.REDIS);
    out.bulk("proto");
    out.integer(session.isResp3() ? 3 : 2);
    out.bulk("id");
    out.integer(session.id());
    out.bulk("mode");
    if (session.isSentinel()) {
      out.bulk("sentinel");
    } else {
      out.bulk(context.settings().isSharded() ? "cluster" : "standalone");
      out.bulk("role");
      out.bulk(replication.servesAsPrimary() ? "master" : "replica");
    }
    out.bulk("modules");
    ModuleList.write(context.commands(), out);
    if (!zone.isEmpty()) {
      out.bulk("availability_zone");
      out.bulk(ConfigText.encode(zone));
    }
  }

  private static void ping(Request request, RespWriter out) {
    if (request.argc() > 2) {
      out.error(Errors.wrongArity("ping"));
    } else if (request.session().subscriptions().isSubscribed() && !request.session().isResp3()) {
      out.array(2);
      out.bulk("pong");
      if (request.argc() == 2) {
        out.bulk(request.buffer(1), request.offset(1), request.length(1));
      } else {
        out.bulk("");
      }
    } else if (request.argc() == 2) {
      out.bulk(request.buffer(1), request.offset(1), request.length(1));
    } else {
      out.simple("PONG");
    }
  }

  private static void quit(Request request, RespWriter out) {
    out.ok();
    request.session().closeAfterReply();
  }

  private void reset(Request request, RespWriter out) {
    clients.reset(request.session());
    request.db().select(0);
    Authorization.leaveUser(request);
    admission.begin(request.session());
    out.setResp3(false);
    out.setMuted(false);
    out.simple("RESET");
  }

  private static void select(Request request, RespWriter out) {
    if (GenericCommands.isClusterOfOneDatabase(request)
        && request.isLong(1)
        && request.longAt(1) != 0) {
      throw new CommandError("ERR SELECT is not allowed in cluster mode");
    }
    int index = GenericCommands.databaseAt(request, 1);
    request.session().selectDatabase(index);
    request.db().select(index);
    out.ok();
  }
}
