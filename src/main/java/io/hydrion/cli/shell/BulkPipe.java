package io.hydrion.cli.shell;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.RespConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.UUID;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends a stream of commands to one server and counts the replies, as {@code redis-cli --pipe}
 * does. The input is not parsed, so a final ECHO of a random marker identifies the last reply. A
 * second thread sends while the caller receives.
 */
public final class BulkPipe {
  private static final int CHUNK_BYTES = 64 * 1024;

  private final RespConnection connection;
  private final ReplyPrinter printer;
  private final long timeoutSeconds;
  private final String marker = UUID.randomUUID().toString();

  /** Signals the sending thread that a reply has arrived since it last checked. */
  private final BlockingQueue<Boolean> progress = new ArrayBlockingQueue<>(1);

  /** The reason why the sending thread aborted the transfer, or null. */
  private volatile @Nullable String failure;

  /**
   * Prepares one transfer.
   *
   * @param timeoutSeconds how long the server may be silent after the input has ended; 0: no limit
   */
  public BulkPipe(RespConnection connection, ReplyPrinter printer, int timeoutSeconds) {
    this.connection = connection;
    this.printer = printer;
    this.timeoutSeconds = timeoutSeconds == 0 ? Long.MAX_VALUE : timeoutSeconds;
  }

  /** Prints the errors and a summary, and returns whether all commands have succeeded. */
  public boolean run(InputStream in) {
    Thread sender = Thread.ofPlatform().daemon().name("hydrion-pipe").start(() -> send(in));
    byte[] last = Bytes.of(marker);
    long replies = 0;
    long errors = 0;
    try {
      Object reply = connection.receive();
      while (!(reply instanceof byte[] bytes && Arrays.equals(bytes, last))) {
        progress.offer(true);
        replies++;
        if (reply instanceof ReplyError error) {
          errors++;
          printer.error(error.message());
        }
        reply = connection.receive();
      }
    } catch (IOException e) {
      errors++;
      String reason = failure;
      printer.error(reason != null ? reason : OsErrors.text(e));
    } finally {
      sender.interrupt();
    }
    printer.line("errors: " + errors + ", replies: " + replies);
    return errors == 0;
  }

  private void send(InputStream in) {
    try {
      byte[] chunk = new byte[CHUNK_BYTES];
      int length = in.read(chunk);
      while (length >= 0 && trySend(chunk, length)) {
        length = in.read(chunk);
      }
      byte[] echo = Bytes.of("\r\nECHO " + marker + "\r\n"); // the input may lack a final newline
      if (length < 0 && trySend(echo, echo.length)) {
        awaitSilence();
        abort("no reply for " + timeoutSeconds + " s; is the last command incomplete?");
      }
    } catch (IOException e) {
      abort("the input cannot be read: " + OsErrors.text(e));
    } catch (InterruptedException finished) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Sends bytes and returns false if the connection is broken. The receiving thread reports that
   * failure, after any error reply that explains it.
   */
  private boolean trySend(byte[] bytes, int length) {
    try {
      connection.sendRaw(bytes, length);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private void awaitSilence() throws InterruptedException {
    while (progress.poll(timeoutSeconds, TimeUnit.SECONDS) != null) {
      // Keep waiting as long as replies arrive.
    }
  }

  private void abort(String reason) {
    failure = reason;
    connection.close();
  }
}
