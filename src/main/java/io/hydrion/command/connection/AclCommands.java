package io.hydrion.command.connection;

import static io.hydrion.config.Directives.ACLFILE;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.cluster.SharedState;
import io.hydrion.command.Help;
import io.hydrion.command.Offload;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.Denial;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The ACL command, which manages users and their permissions. */
public final class AclCommands {
  private static final Logger LOG = LoggerFactory.getLogger(AclCommands.class);
  private static final int OPEN = NOSCRIPT | LOADING | STALE;
  private static final int SECRET = OPEN | ADMIN;

  private static final int PASSWORD_BITS = 256;
  private static final int PASSWORD_BITS_MAX = 4096;
  private static final int LOG_ENTRIES = 10;

  private static final String NO_FILE =
      "ERR This Redis instance is not configured to use an ACL file. You may want to specify users"
          + " via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a"
          + " Redis configuration file set) in order to store users in the Redis configuration.";

  /** ACL users may occupy a quarter of the memory limit, or this many bytes if that is more. */
  private static final long USERS_BYTES_MIN = 4 << 20;

  /**
   * When ACL users exceed their memory quota, a request up to this size may still change an
   * existing user, for example to revoke permissions.
   */
  private static final int SMALL_CHANGE_BYTES = 1024;

  private final ServerContext serverContext;
  private final Supplier<@Nullable SharedState> sharedState;

  public AclCommands(ServerContext serverContext, Supplier<@Nullable SharedState> sharedState) {
    this.serverContext = serverContext;
    this.sharedState = sharedState;
  }

  private Users users() {
    return serverContext.users();
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    CommandDefinition acl =
        row("ACL", -2, "server", "6.0.0", 0)
            .summary("Manages users and what they may do.")
            .container();
    describing(acl);
    changing(acl);
    return List.of(acl);
  }

  private void describing(CommandDefinition acl) {
    acl.sub("CAT", -2, "6.0.0", OPEN, "[category]")
        .complexity("O(1)")
        .summary("Lists the categories of commands, or the commands of one.")
        .run(AclCommands::categories);
    acl.sub("DRYRUN", -4, "7.0.0", SECRET, "username command [arg [arg ...]]")
        .complexity("O(1)")
        .summary("Tells whether a user may run a command, without running it.")
        .run(this::dryRun);
    acl.sub("GENPASS", -2, "6.0.0", OPEN, "[bits:integer]")
        .complexity("O(1)")
        .summary("Generates a random password.")
        .run(this::generatePassword);
    acl.sub("GETUSER", 3, "6.0.0", SECRET, "username")
        .complexity("O(N), N = rules of the user")
        .summary("Shows the ACL permissions of a user.")
        .history("6.2.0", "shows channels")
        .history("7.0.0", "shows selectors, and keys and channels as rules")
        .run(this::show);
    acl.help("6.0.0").run(Help::subcommands);
    acl.sub("LIST", 2, "6.0.0", SECRET)
        .complexity("O(N), N = users")
        .summary("Shows all users as lines of a configuration file.")
        .run((request, out) -> texts(users().all().stream().map(User::toString).toList(), out));
    acl.sub("LOG", -2, "6.0.0", SECRET, "[operation=<count:integer | RESET>]")
        .trait(CommandTrait.MONITORING)
        .complexity("O(N), N = entries shown")
        .summary("Shows which commands and logins have been refused lately.")
        .history("7.2.0", "shows the ID and the times of each entry")
        .run(this::log);
    acl.sub("USERS", 2, "6.0.0", SECRET)
        .complexity("O(N), N = users")
        .summary("Lists the names of the users.")
        .run((request, out) -> texts(users().all().stream().map(User::name).toList(), out));
    acl.sub("WHOAMI", 2, "6.0.0", OPEN)
        .trait(CommandTrait.MONITORING)
        .complexity("O(1)")
        .summary("Returns the user of this connection.")
        .run((request, out) -> out.bulk(request.session().auth().user()));
  }

  private void changing(CommandDefinition acl) {
    acl.sub("DELUSER", -3, "6.0.0", SECRET, "username [username ...]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = connected clients")
        .summary("Deletes users and closes their connections.")
        .run(this::delete);
    acl.sub("LOAD", 2, "6.0.0", SECRET)
        .complexity("O(N), N = users")
        .summary("Replaces the users by those of the ACL file.")
        .run(this::load);
    acl.sub("SAVE", 2, "6.0.0", SECRET)
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = users")
        .summary("Writes the users to the ACL file.")
        .run(this::save);
    acl.sub("SETUSER", -3, "6.0.0", SECRET, "username [rule [rule ...]]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .audit(AuditPolicy.WITH_USER)
        .complexity("O(N), N = rules")
        .summary("Creates or changes a user.")
        .history("6.2.0", "takes rules about channels")
        .history("7.0.0", "takes selectors, and separate rules for reading and writing keys")
        .run(this::set);
  }

  private static void texts(List<String> all, RespWriter out) {
    out.array(all.size());
    all.forEach(text -> out.bulk(text));
  }

  // ---- read-only ACL subcommands

  private static void categories(Request request, RespWriter out) {
    if (request.argc() > 3) {
      unknown(request, out);
    } else if (request.argc() == 2) {
      texts(CommandSpec.CATEGORIES, out);
    } else {
      String category = Bytes.lower(request.text(2));
      if (CommandSpec.CATEGORIES.contains(category)) {
        texts(
            request.worker().context().commands().all().stream()
                .filter(command -> command.categories().contains(category))
                .map(CommandSpec::fullName)
                .toList(),
            out);
      } else {
        out.error("ERR Unknown category '" + request.text(2, 128) + "'");
      }
    }
  }

  private static void unknown(Request request, RespWriter out) {
    out.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + request.text(1, 128)
            + "'. Try ACL HELP.");
  }

  private void dryRun(Request request, RespWriter out) {
    User user = users().find(request.text(2));
    if (user == null) {
      throw new CommandError("ERR User '" + request.textUpToNul(2) + "' not found");
    }
    CommandSpec command = serverContext.commands().find(request.text(3));
    if (command != null && !command.subcommands().isEmpty() && request.argc() > 4) {
      command = command.subcommands().get(Bytes.lower(request.text(4)));
    }
    if (command == null) {
      throw new CommandError("ERR Command '" + request.textUpToNul(3) + "' not found");
    }
    Request inner = request.tail(command, 3);
    if (!command.accepts(inner.argc())) {
      throw new CommandError(Errors.wrongArity(command.fullName()));
    }
    Denial denial = user.check(command, inner, request.db().index());
    if (denial == null) {
      out.ok();
    } else {
      String object = inner.text(denial.argument());
      out.bulk(denial.describe(user.name(), command.fullName(), object));
    }
  }

  private void generatePassword(Request request, RespWriter out) {
    long bits = PASSWORD_BITS;
    if (request.argc() > 3) {
      unknown(request, out);
      return;
    }
    if (request.argc() == 3) {
      bits = request.integer(2);
    }
    if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
      throw new CommandError(
          "ERR ACL GENPASS argument must be the number of bits for the output password, a positive"
              + " number up to "
              + PASSWORD_BITS_MAX);
    }
    out.bulk(users().randomPassword((int) (bits + 3) / 4));
  }

  private void show(Request request, RespWriter out) {
    request.redact(2);
    User user = users().find(request.text(2));
    if (user == null) {
      out.nil();
      return;
    }
    AclRules rules = user.rules();
    // Redis has no databases field, so send it only if needed.
    boolean hasDatabases = rules.limitDatabases();
    out.map(hasDatabases ? 7 : 6);
    out.bulk("flags");
    out.set(rules.flags().size());
    rules.flags().forEach(out::bulk);
    out.bulk("passwords");
    texts(rules.passwords(), out);
    describe(rules.describeRoot(), hasDatabases, out);
    out.bulk("selectors");
    out.array(rules.describeSelectors().size());
    for (AclRules.Description selector : rules.describeSelectors()) {
      out.map(hasDatabases ? 4 : 3);
      describe(selector, hasDatabases, out);
    }
  }

  private static void describe(AclRules.Description rules, boolean hasDatabases, RespWriter out) {
    out.bulk("commands");
    out.bulk(rules.commands());
    out.bulk("keys");
    out.bulk(rules.keys());
    out.bulk("channels");
    out.bulk(rules.channels());
    if (hasDatabases) {
      out.bulk("databases");
      out.bulk(rules.databases());
    }
  }

  private void log(Request request, RespWriter out) {
    AclLog log = users().log();
    long count = LOG_ENTRIES;
    if (request.argc() > 3) {
      unknown(request, out);
      return;
    }
    if (request.argc() == 3) {
      if (request.is(2, "reset")) {
        log.clear();
        out.ok();
        return;
      } else count = Math.max(0, request.integer(2));
    }
    List<AclLog.Entry> entries = log.newest(count);
    out.array(entries.size());
    entries.forEach(entry -> describe(entry, request.now(), out));
  }

  private static void describe(AclLog.Entry entry, long nowMillis, RespWriter out) {
    out.map(10);
    out.bulk("count");
    out.integer(entry.count());
    out.bulk("reason");
    out.bulk(Bytes.lower(entry.reason().name()));
    out.bulk("context");
    out.bulk(entry.context().toString());
    out.bulk("object");
    out.bulk(entry.object());
    out.bulk("username");
    out.bulk(entry.user());
    out.bulk("age-seconds");
    out.real((nowMillis - entry.updatedMillis()) / 1000.0);
    out.bulk("client-info");
    out.bulk(entry.client());
    out.bulk("entry-id");
    out.integer(entry.id());
    out.bulk("timestamp-created");
    out.integer(entry.createdMillis());
    out.bulk("timestamp-last-updated");
    out.integer(entry.updatedMillis());
  }

  // ---- ACL subcommands that change users

  private void set(Request request, RespWriter out) {
    redactNames(request);
    request.budget().reserve(4L * request.byteCount());
    List<String> rules = IntStream.range(3, request.argc()).mapToObj(request::text).toList();
    String name = request.text(2);
    long most = Math.max(USERS_BYTES_MIN, request.worker().context().budget().limit() / 4);
    if (users().memory() + 2L * request.byteCount() > most
        && (request.byteCount() > SMALL_CHANGE_BYTES || users().find(name) == null)) {
      throw new CommandError("OOM users may take at most a quarter of the memory limit");
    }
    SharedState shared = sharedState.get();
    if (shared == null) {
      replyOk(users().set(name, rules), out);
    } else {
      Offload.replyOk(request, out, () -> shared.setUser(name, rules));
    }
  }

  private static void redactNames(Request request) {
    for (int i = 2; i < request.argc(); i++) {
      request.redact(i);
    }
  }

  private static void replyOk(@Nullable String error, RespWriter out) {
    out.okOr(error == null ? null : "ERR " + error);
  }

  private void delete(Request request, RespWriter out) {
    redactNames(request);
    List<String> names = IntStream.range(2, request.argc()).mapToObj(request::text).toList();
    SharedState shared = sharedState.get();
    if (names.contains("default")) {
      out.error("ERR The 'default' user cannot be removed");
    } else if (shared != null) {
      long count = names.stream().distinct().filter(name -> users().find(name) != null).count();
      Offload.run(
          request,
          out,
          () -> Optional.ofNullable(shared.deleteUsers(names)),
          (error, to) -> error.ifPresentOrElse(to::error, () -> to.integer(count)));
    } else {
      out.integer(names.stream().filter(users()::remove).count());
    }
  }

  private void load(Request request, RespWriter out) {
    SharedState shared = sharedState.get();
    if (request.settings().get(ACLFILE).isEmpty()) {
      out.error(NO_FILE);
    } else if (shared != null) {
      Offload.replyOk(request, out, shared::loadUsers);
    } else {
      replyOk(users().load(), out);
    }
  }

  private void save(Request request, RespWriter out) {
    if (request.settings().get(ACLFILE).isEmpty()) {
      throw new CommandError(NO_FILE);
    }
    try {
      users().save();
      out.ok();
    } catch (IOException e) {
      LOG.warn("Cannot write the ACL file", e);
      out.error(
          "ERR There was an error trying to save the ACLs. Please check the server logs for more"
              + " information");
    }
  }
}
