package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.access.AccessLog;
import io.hydrion.access.Denial;
import io.hydrion.access.Rights;
import io.hydrion.access.User;
import io.hydrion.access.Users;
import io.hydrion.cluster.SharedState;
import io.hydrion.engine.Engine;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.model.Command;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** ACL: users, and what they may do. */
final class AclCommands {
  private static final Logger LOG = LogManager.getLogger(AclCommands.class);
  private static final int OPEN = NOSCRIPT | LOADING | STALE;
  private static final int SECRET = OPEN | ADMIN;

  private static final int PASSWORD_BITS = 256;
  private static final int PASSWORD_BITS_MAX = 4096;
  private static final int LOG_ENTRIES = 10;

  private static final String NO_FILE =
      "ERR This Redis instance is not configured to use an ACL file. You may want to specify users"
          + " via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a"
          + " Redis configuration file set) in order to store users in the Redis configuration.";

  private static final String HELP =
      """
      CAT [<category>]
          Lists the categories of commands, or the commands of one.
      DELUSER <username> [<username> ...]
          Deletes users and closes their connections.
      DRYRUN <username> <command> [<arg> ...]
          Tells whether a user may run a command, without running it.
      GENPASS [<bits>]
          Generates a password of 256 random bits, or as many as given.
      GETUSER <username>
          Shows the rights of a user.
      LIST
          Shows all users as lines of a configuration file.
      LOAD
          Replaces the users by those of the ACL file.
      LOG [<count> | RESET]
          Shows what has been refused lately, or forgets it.
      SAVE
          Writes the users to the ACL file.
      SETUSER <username> <rule> [<rule> ...]
          Creates or changes a user.
      USERS
          Lists the names of the users.
      WHOAMI
          Returns the user of this connection.
      """;

  private final Engine engine;

  AclCommands(Engine engine) {
    this.engine = engine;
  }

  private Users users() {
    return engine.environment().users();
  }

  /** The rows of the family. */
  List<Row> table() {
    Row acl =
        row("ACL", -2, "server", "6.0.0", 0, "")
            .complexity("by subcommand")
            .summary("Manages users and what they may do.")
            .container();
    describing(acl);
    changing(acl);
    return List.of(acl);
  }

  private void describing(Row acl) {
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
        .summary("Shows the rights of a user.")
        .history("6.2.0", "shows channels")
        .history("7.0.0", "shows selectors, and keys and channels as rules")
        .run(this::show);
    acl.sub("HELP", 2, "6.0.0", LOADING | STALE, "")
        .complexity("O(1)")
        .summary("Lists the subcommands.")
        .run((q, out) -> Help.reply(out, "ACL", HELP));
    acl.sub("LIST", 2, "6.0.0", SECRET, "")
        .complexity("O(N), N = users")
        .summary("Shows all users as lines of a configuration file.")
        .run((q, out) -> texts(users().all().stream().map(User::toString).toList(), out));
    acl.sub("LOG", -2, "6.0.0", SECRET, "[operation=<count:integer | RESET>]")
        .complexity("O(N), N = entries shown")
        .summary("Shows which commands and logins have been refused lately.")
        .history("7.2.0", "shows the ID and the times of each entry")
        .run(this::log);
    acl.sub("USERS", 2, "6.0.0", SECRET, "")
        .complexity("O(N), N = users")
        .summary("Lists the names of the users.")
        .run((q, out) -> texts(users().all().stream().map(User::name).toList(), out));
    acl.sub("WHOAMI", 2, "6.0.0", OPEN, "")
        .complexity("O(1)")
        .summary("Returns the user of this connection.")
        .run((q, out) -> out.bulk(q.session().user()));
  }

  private void changing(Row acl) {
    acl.sub("DELUSER", -3, "6.0.0", SECRET, "username [username ...]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = connected clients")
        .summary("Deletes users and closes their connections.")
        .run(this::delete);
    acl.sub("LOAD", 2, "6.0.0", SECRET, "")
        .complexity("O(N), N = users")
        .summary("Replaces the users by those of the ACL file.")
        .run(this::load);
    acl.sub("SAVE", 2, "6.0.0", SECRET, "")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
        .complexity("O(N), N = users")
        .summary("Writes the users to the ACL file.")
        .run(this::save);
    acl.sub("SETUSER", -3, "6.0.0", SECRET, "username [rule [rule ...]]")
        .tips("request_policy:all_nodes", "response_policy:all_succeeded")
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

  // ---- describing

  private static void categories(Request q, RespWriter out) {
    if (q.argc() > 3) {
      unknown(q, out);
    } else if (q.argc() == 2) {
      texts(Command.CATEGORIES, out);
    } else {
      String category = q.text(2).toLowerCase(Locale.ROOT);
      if (Command.CATEGORIES.contains(category)) {
        texts(
            q.worker().environment().commands().all().stream()
                .filter(command -> command.categories().contains(category))
                .map(Command::fullName)
                .toList(),
            out);
      } else {
        out.error("ERR Unknown category '" + q.text(2, 128) + "'");
      }
    }
  }

  private static void unknown(Request q, RespWriter out) {
    out.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + q.text(1, 128)
            + "'. Try ACL HELP.");
  }

  private void dryRun(Request q, RespWriter out) {
    User user = users().find(q.text(2));
    if (user == null) {
      out.error("ERR User '" + q.textOfC(2) + "' not found");
      return;
    }
    Command command = engine.commands().find(q.text(3));
    if (command != null && !command.subcommands().isEmpty() && q.argc() > 4) {
      command = command.subcommands().get(q.text(4).toLowerCase(Locale.ROOT));
    }
    if (command == null) {
      out.error("ERR Command '" + q.textOfC(3) + "' not found");
      return;
    }
    Request inner = q.tail(command, 3);
    if (!command.accepts(inner.argc())) {
      out.error(Errors.wrongArity(command.fullName()));
      return;
    }
    Denial denial = user.check(command, inner);
    if (denial == null) {
      out.ok();
    } else {
      String object = inner.text(denial.argument());
      out.bulk(denial.describe(user.name(), command.fullName(), object));
    }
  }

  private void generatePassword(Request q, RespWriter out) {
    long bits = PASSWORD_BITS;
    if (q.argc() > 3) {
      unknown(q, out);
      return;
    }
    if (q.argc() == 3) {
      if (!q.isLong(2)) {
        out.error(Errors.NOT_INTEGER);
        return;
      }
      bits = q.longAt(2);
    }
    if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
      out.error(
          "ERR ACL GENPASS argument must be the number of bits for the output password, a positive"
              + " number up to "
              + PASSWORD_BITS_MAX);
      return;
    }
    out.bulk(users().randomPassword((int) (bits + 3) / 4));
  }

  private void show(Request q, RespWriter out) {
    q.redact(2);
    User user = users().find(q.text(2));
    if (user == null) {
      out.nil();
      return;
    }
    Rights rights = user.rights();
    out.map(6);
    out.bulk("flags");
    out.set(rights.flags().size());
    rights.flags().forEach(out::bulk);
    out.bulk("passwords");
    texts(rights.passwords(), out);
    describe(rights.describeRoot(), out);
    out.bulk("selectors");
    out.array(rights.describeSelectors().size());
    for (Rights.Description selector : rights.describeSelectors()) {
      out.map(3);
      describe(selector, out);
    }
  }

  private static void describe(Rights.Description rules, RespWriter out) {
    out.bulk("commands");
    out.bulk(rules.commands());
    out.bulk("keys");
    out.bulk(rules.keys());
    out.bulk("channels");
    out.bulk(rules.channels());
  }

  private void log(Request q, RespWriter out) {
    AccessLog log = users().log();
    long count = LOG_ENTRIES;
    if (q.argc() > 3) {
      unknown(q, out);
      return;
    }
    if (q.argc() == 3) {
      if (q.is(2, "reset")) {
        log.clear();
        out.ok();
        return;
      } else if (!q.isLong(2)) {
        out.error(Errors.NOT_INTEGER);
        return;
      }
      count = Math.max(0, q.longAt(2));
    }
    List<AccessLog.Entry> entries = log.newest(count);
    out.array(entries.size());
    entries.forEach(entry -> describe(entry, q.now(), out));
  }

  private static void describe(AccessLog.Entry entry, long nowMillis, RespWriter out) {
    out.map(10);
    out.bulk("count");
    out.integer(entry.count());
    out.bulk("reason");
    out.bulk(entry.reason().name().toLowerCase(Locale.ROOT));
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

  // ---- changing

  private void set(Request q, RespWriter out) {
    redactNames(q);
    List<String> rules = IntStream.range(3, q.argc()).mapToObj(q::text).toList();
    String name = q.text(2);
    SharedState shared = engine.shared();
    if (shared == null) {
      replyOk(users().set(name, rules), out);
    } else {
      ClusterCommands.change(q, out, () -> shared.setUser(name, rules));
    }
  }

  private static void redactNames(Request q) {
    for (int i = 2; i < q.argc(); i++) {
      q.redact(i);
    }
  }

  private static void replyOk(@Nullable String error, RespWriter out) {
    ScriptCommands.replyOk(error == null ? null : "ERR " + error, out);
  }

  private void delete(Request q, RespWriter out) {
    redactNames(q);
    List<String> names = IntStream.range(2, q.argc()).mapToObj(q::text).toList();
    SharedState shared = engine.shared();
    if (names.contains("default")) {
      out.error("ERR The 'default' user cannot be removed");
    } else if (shared != null) {
      long count = names.stream().distinct().filter(name -> users().find(name) != null).count();
      PersistenceCommands.done(
          q,
          out,
          () -> Optional.ofNullable(shared.deleteUsers(names)),
          (error, to) -> error.ifPresentOrElse(to::error, () -> to.integer(count)));
    } else {
      out.integer(names.stream().filter(users()::remove).count());
    }
  }

  private void load(Request q, RespWriter out) {
    SharedState shared = engine.shared();
    if (q.settings().aclfile().isEmpty()) {
      out.error(NO_FILE);
    } else if (shared != null) {
      ClusterCommands.change(q, out, shared::loadUsers);
    } else {
      replyOk(users().load(), out);
    }
  }

  private void save(Request q, RespWriter out) {
    if (q.settings().aclfile().isEmpty()) {
      out.error(NO_FILE);
      return;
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
