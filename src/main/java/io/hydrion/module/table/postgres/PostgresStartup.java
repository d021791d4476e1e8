package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.LOGIN_REFUSED;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.NO_PERMISSION;
import static io.hydrion.module.table.postgres.PostgresException.SYNTAX_ERROR;
import static io.hydrion.module.table.postgres.PostgresException.TOO_MANY_CONNECTIONS;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_DATABASE;
import static io.hydrion.module.table.postgres.PostgresException.WRONG_PASSWORD;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.protocol.Errors;
import io.hydrion.security.acl.User;
import io.hydrion.security.acl.Users;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The start of a connection: TLS, the protocol's version, the login, the database and the settings.
 */
record PostgresStartup(
    PostgresPort port,
    BlockingConnection client,
    MessageChannel channel,
    SqlExecutor executor,
    SessionSettings settings) {
  private static final int VERSION = 3 << 16;
  private static final int CANCEL_REQUEST = 1234 << 16 | 5678;
  private static final int SSL_REQUEST = 1234 << 16 | 5679;
  private static final int GSSENC_REQUEST = 1234 << 16 | 5680;
  private static final int AUTHENTICATION_OK = 0;
  private static final int CLEARTEXT_PASSWORD = 3;

  /** The longest message before the login, as in PostgreSQL. */
  private static final int LENGTH_MAX = 10_000;

  private static final int PARAMETERS_MAX = 64;

  /** One setting in the parameter {@code options}, in which a backslash escapes a space. */
  private static final Pattern OPTION =
      Pattern.compile("\\G\\s*+(?:-c\\s*+|--)([\\w.-]++)=((?:\\\\.|\\S)*+)");

  /** Returns true if the client may now send queries, or false if the connection must end. */
  boolean run() {
    try {
      Map<String, String> parameters = readParameters();
      if (parameters == null) {
        return false;
      }
      admit();
      String user = requireNonNullElse(parameters.remove("user"), "");
      logIn(user);
      channel.begin('R').int32(AUTHENTICATION_OK).end();
      String database = select(requireNonNullElse(parameters.remove("database"), ""), user);
      addOptions(requireNonNullElse(parameters.remove("options"), "").strip(), parameters);
      settings.start(database, parameters);
      return true;
    } catch (RuntimeException e) {
      channel.fatal(PostgresException.of(e));
      return false;
    }
  }

  /** Reads up to the StartupMessage. Returns null after a CancelRequest. */
  private @Nullable Map<String, String> readParameters() {
    for (Set<Integer> seen = new HashSet<>(); ; ) {
      try (FrontendMessage message = FrontendMessage.readStartup(client, LENGTH_MAX)) {
        int code = message.int32();
        if (!seen.add(code)) {
          throw message.invalid();
        } else if (code == CANCEL_REQUEST) {
          port.cancel(message.int32(), message.int32());
          return null;
        } else if (code == SSL_REQUEST && client.requiresTls()) {
          client.startTls(Bytes.of("S"));
        } else if (code == SSL_REQUEST || code == GSSENC_REQUEST) {
          channel.int8('N').flush();
        } else {
          return negotiate(code, message);
        }
      }
    }
  }

  private Map<String, String> negotiate(int version, FrontendMessage message) {
    if (version >> 16 != VERSION >> 16) {
      throw new PostgresException(NOT_SUPPORTED, "only version 3 of the protocol is supported");
    }
    Map<String, String> parameters = new LinkedHashMap<>();
    for (String name = message.string();
        !name.isEmpty() && parameters.size() < PARAMETERS_MAX;
        name = message.string()) {
      parameters.put(name, message.string());
    }
    message.end();
    List<String> extensions =
        parameters.keySet().stream().filter(name -> name.startsWith("_pq_.")).toList();
    if (version != VERSION || !extensions.isEmpty()) {
      channel.begin('v').int32(VERSION).int32(extensions.size());
      extensions.forEach(channel::string);
      channel.end();
      extensions.forEach(parameters::remove);
    }
    return parameters;
  }

  private void admit() {
    String refusal = client.refusal();
    if (refusal != null) {
      throw new PostgresException(
          refusal.startsWith("DENIED") ? LOGIN_REFUSED : TOO_MANY_CONNECTIONS,
          refusal.split(" ", 2)[1]);
    } else if (client.requiresTls() && !client.isEncrypted()) {
      throw refuseWithoutTls("this server requires TLS: connect with sslmode=verify-full");
    } else if (port.context.isLoading()) {
      throw PostgresException.ofReply(Errors.LOADING);
    }
  }

  private PostgresException refuseWithoutTls(String message) {
    port.context.controls().audit().denied(client.session().actor(), "no-tls", null);
    return new PostgresException(LOGIN_REFUSED, message);
  }

  private void logIn(String name) {
    Users users = port.context.controls().users();
    String aclName = Bytes.string(Bytes.utf8(name));
    User user = users.find(aclName);
    if (client.logInByCertificate(aclName)) {
      return;
    } else if (user == null && !users.needLogin() && users.all().size() == 1) {
      // Clients send the name of the operating system's user unless they are given another. Once
      // there are other users, an unknown name may be a mistyped or deleted one, which must not
      // gain rights.
      client.session().auth().login(users.defaultUser());
      return;
    }
    String refusal = users.loginRefusal(client.session().addresses().isSameMachine());
    if (refusal != null) {
      throw new PostgresException(PostgresException.UNAVAILABLE, refusal);
    }
    boolean isOpen = user != null && user.rules().isEnabled() && user.rules().needsNoPassword();
    byte[] password = isOpen ? Bytes.EMPTY : askForPassword();
    try {
      executor.call(List.of("AUTH", name, password));
    } catch (PostgresException e) {
      throw new PostgresException(
          WRONG_PASSWORD, "password authentication failed for user \"" + name + "\"");
    }
  }

  /** Asks for the password itself: SCRAM cannot work with the hashes that ACL rules store. */
  private byte[] askForPassword() {
    if (!client.isEncrypted()
        && !client.session().addresses().isLoopback()
        && !port.settings().get(port.allowsCleartext)) {
      throw refuseWithoutTls(
          "the password would cross the network unencrypted: the server needs a tls-port, or "
              + port.allowsCleartext.name()
              + " yes");
    }
    channel.begin('R').int32(CLEARTEXT_PASSWORD).end();
    channel.flush();
    try (FrontendMessage message = FrontendMessage.readNext(client, LENGTH_MAX)) {
      if (message.type() != 'p') {
        throw message.invalid();
      }
      return message.terminated();
    }
  }

  /** Selects a database by its number or its store's name, and returns its name. */
  private String select(String name, String user) {
    // Clients ask for one of these names unless they are given another.
    boolean isImplied =
        List.of("", "postgres", user).contains(name)
            && port.context.data().keyspace().stores().find(name) == null;
    if (!isImplied && !name.equals("0") && !name.equals("default")) {
      try {
        executor.call(List.of("SELECT", name));
      } catch (PostgresException e) {
        throw e.state().equals(NO_PERMISSION)
            ? e
            : new PostgresException(
                UNKNOWN_DATABASE,
                "database \""
                    + name
                    + "\" does not exist on this node: use \"default\", a store's name or a"
                    + " database's number");
      }
    }
    return name.isEmpty() ? "default" : name;
  }

  private static void addOptions(String options, Map<String, String> to) {
    Matcher option = OPTION.matcher(options);
    for (int at = 0; at < options.length(); at = option.end()) {
      if (!option.find()) {
        throw new PostgresException(SYNTAX_ERROR, "options must have the form -c name=value");
      }
      to.put(option.group(1).replace('-', '_'), option.group(2).replaceAll("\\\\(.)", "$1"));
    }
  }
}
