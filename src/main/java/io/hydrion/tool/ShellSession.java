package io.hydrion.tool;

import io.hydrion.protocol.RespClient.Streamed;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A CLI session that keeps the user's login and selected database across redirects and reconnects.
 * A command is resent only after a redirect, so none runs twice. Arguments are strings with one
 * character per byte.
 */
public final class ShellSession implements AutoCloseable {
  private static final int REDIRECTS_MAX = 16;
  private static final Pattern REDIRECT = Pattern.compile("(MOVED|ASK) \\d+ (\\S*):(\\d{1,5})");

  private final Network network;
  private String host;
  private int port;
  private List<String> credentials;
  private String database;
  private @Nullable RespConnection connection;
  private boolean isInMulti;
  private boolean isWatching;

  /**
   * Creates a session, which connects when the first command runs.
   *
   * @param credentials the arguments of AUTH; empty for no login
   */
  public ShellSession(
      String host, int port, Network network, List<String> credentials, String database) {
    this.host = host;
    this.port = port;
    this.network = network;
    this.credentials = credentials;
    this.database = database;
  }

  /** Runs a command, following cluster redirects, and returns the reply, which may be an error. */
  public Object execute(List<String> words) throws IOException {
    return execute(words, null);
  }

  /** Runs a command that may have a last argument of many bytes, which is not copied. */
  public Object execute(List<String> words, @Nullable Streamed last) throws IOException {
    List<?> all = last == null ? words : Stream.concat(words.stream(), Stream.of(last)).toList();
    Object reply = exchange(all);
    // Do not follow redirects after MULTI or WATCH: on another node, the command would run outside
    // its transaction.
    for (int i = 0; i < REDIRECTS_MAX && !isInMulti && !isWatching; i++) {
      Matcher redirect = REDIRECT.matcher(reply instanceof ReplyError e ? e.message() : "");
      if (!redirect.matches() || Integer.parseInt(redirect.group(3)) > 0xffff) {
        break;
      }
      close();
      host = redirect.group(2).isEmpty() ? host : redirect.group(2);
      port = Integer.parseInt(redirect.group(3));
      if (redirect.group(1).equals("ASK")) {
        exchange(List.of("ASKING"));
      }
      reply = exchange(all);
    }
    remember(words, reply);
    return reply;
  }

  private void remember(List<String> words, Object reply) {
    String name = word(words, 0);
    if (reply instanceof ReplyError error) {
      if (name.equals("EXEC") && error.message().matches("(EXECABORT|MOVED|ASK|CROSSSLOT) .*")) {
        isInMulti = isWatching = false;
      }
      return;
    }
    if (reply.equals("QUEUED")) {
      return;
    }
    switch (name) {
      case "AUTH" -> credentials = words.subList(1, words.size());
      case "HELLO" -> {
        for (int i = 2; i + 2 < words.size(); i += 2) {
          if (word(words, i).equals("AUTH")) {
            credentials = words.subList(i + 1, i + 3);
            break;
          }
        }
      }
      case "SELECT" -> database = words.getLast();
      case "MULTI" -> isInMulti = true;
      case "WATCH" -> isWatching = true;
      case "UNWATCH" -> isWatching = false;
      case "EXEC", "DISCARD" -> isInMulti = isWatching = false;
      case "RESET" -> {
        isInMulti = isWatching = false;
        credentials = List.of();
        database = "0";
      }
      default -> {}
    }
  }

  /** Converts text to a command argument: a string with one character per UTF-8 byte. */
  public static String bytes(String text) {
    return Bytes.string(Bytes.utf8(text));
  }

  /** Returns the argument at the index in upper case, or "" if there is none. */
  public static String word(List<String> words, int index) {
    return index < words.size() ? Bytes.upper(words.get(index)) : "";
  }

  private Object exchange(List<?> words) throws IOException {
    connect();
    return send(words);
  }

  /** Returns the connection. If there is none, it connects, logs in and selects the database. */
  public RespConnection connect() throws IOException {
    if (connection != null && !connection.isOpen()) {
      boolean hadTransaction = isInMulti || isWatching;
      close();
      if (hadTransaction) {
        throw new IOException("the connection was lost, and with it the transaction");
      }
    }
    if (connection == null) {
      connection = RespConnection.open(network, host, port, null, null, RespConnection.NO_TIMEOUT);
      if (!credentials.isEmpty()) {
        require(Stream.concat(Stream.of("AUTH"), credentials.stream()).toList());
      }
      if (!database.equals("0")) {
        require(List.of("SELECT", database));
      }
    }
    return open();
  }

  private void require(List<String> words) throws IOException {
    if (send(words) instanceof ReplyError error) {
      close();
      throw new IOException(error.message());
    }
  }

  private Object send(List<?> words) throws IOException {
    try {
      open().send(words.toArray());
      open().flush();
    } catch (IOException | UncheckedIOException e) {
      close(); // the server may have a part of the command
      throw e;
    }
    return receive();
  }

  /** Waits for a further reply or message. */
  public Object receive() throws IOException {
    try {
      return open().receive();
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private RespConnection open() throws IOException {
    if (connection == null) {
      throw new IOException("not connected");
    }
    return connection;
  }

  public String address() {
    return Printable.host(host) + ":" + port;
  }

  public boolean isConnected() {
    return connection != null;
  }

  public boolean isInMulti() {
    return isInMulti;
  }

  public String prompt() {
    String selected = database.equals("0") ? "" : "[" + Printable.line(database) + "]";
    return address() + selected + (isInMulti ? "(TX)" : "") + "> ";
  }

  /** Disconnects, which ends a transaction or a subscription. The next command connects again. */
  @Override
  public void close() {
    if (connection != null) {
      connection.close();
    }
    connection = null;
    isInMulti = isWatching = false;
  }
}
