package io.hydrion.cli.shell;

import static io.hydrion.tool.ShellSession.word;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ShellSession;
import io.hydrion.util.text.QuotedWords;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands and prints their replies. Arguments and lines are strings with one character per
 * byte.
 */
public final class Shell {
  private static final Pattern STREAMING =
      Pattern.compile("MONITOR|[PS]?SUBSCRIBE|EVENT\\.SUBSCRIBE(ALL)?");
  private static final Pattern UNSUBSCRIBING = Pattern.compile("([PS]|EVENT\\.)?UNSUBSCRIBE");

  /**
   * Commands that the shell refuses, because afterwards the server sends no replies, or data that
   * is not RESP2.
   */
  private static final Pattern REFUSED = Pattern.compile("(HELLO 3|P?SYNC|CLIENT REPLY)( .*)?");

  /** The outcome of a command, ordered from best to worst. */
  public enum Outcome {
    DONE,
    REFUSED,
    DISCONNECTED
  }

  final ShellSession session;
  final ReplyPrinter printer;

  public Shell(ShellSession session, ReplyPrinter printer) {
    this.session = session;
    this.printer = printer;
  }

  /** Runs a command for each line, until the input ends or the connection is lost. */
  public Outcome runLines(InputStream in) throws IOException {
    InputStream lines = new BufferedInputStream(in);
    Outcome worst = Outcome.DONE;
    for (String line; worst != Outcome.DISCONNECTED && (line = readLine(lines)) != null; ) {
      Outcome outcome = runLine(line);
      worst = outcome.compareTo(worst) > 0 ? outcome : worst;
    }
    return worst;
  }

  /**
   * Reads up to a line feed, or returns null at the end of the input. A carriage return must not
   * end a line, or the rest of a value that contains one would run as a command.
   */
  private static @Nullable String readLine(InputStream in) throws IOException {
    StringBuilder line = new StringBuilder();
    int next;
    while ((next = in.read()) >= 0 && next != '\n') {
      line.append((char) next);
    }
    return next < 0 && line.isEmpty() ? null : line.toString();
  }

  Outcome runLine(String line) {
    List<String> words = QuotedWords.split(line);
    if (words == null) {
      printer.error("a quote is not closed, or not followed by a space");
      return Outcome.REFUSED;
    }
    return words.isEmpty() ? Outcome.DONE : run(words);
  }

  /**
   * Runs a command. A subscription goes on until the thread is interrupted or the output is closed.
   */
  public Outcome run(List<String> words) {
    String name = word(words, 0);
    if (REFUSED.matcher(name + " " + word(words, 1)).matches()) {
      printer.error("this client needs a reply in RESP2 to each command");
      return Outcome.REFUSED;
    }
    try {
      Object reply = session.execute(words);
      printer.print(words, reply);
      if (reply instanceof ReplyError) {
        return Outcome.REFUSED;
      }
      if (!printer.isRead() && !STREAMING.matcher(name).matches()) {
        printer.error("the output cannot be written");
        return Outcome.DISCONNECTED;
      } else if (name.equals("QUIT")) {
        session.close();
      } else if (!session.isInMulti() && STREAMING.matcher(name).matches()) {
        while (printer.isRead()) {
          printer.print(words, session.receive());
        }
        session.close();
      } else if (!session.isInMulti() && UNSUBSCRIBING.matcher(name).matches()) {
        for (int i = 2; i < words.size(); i++) {
          printer.print(words, session.receive());
        }
      }
      return Outcome.DONE;
    } catch (InterruptedIOException e) {
      return Outcome.DISCONNECTED;
    } catch (IOException e) {
      if (e instanceof EOFException && name.equals("SHUTDOWN")) {
        return Outcome.DONE;
      }
      printer.error(session.address() + ": " + e.getMessage());
      return Outcome.DISCONNECTED;
    }
  }
}
