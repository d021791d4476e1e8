package io.hydrion.cli.backup;

import io.hydrion.protocol.RespReader.ReplyError;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ObjIntConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A connection for reading from a source primary. Its temporary failures are {@link
 * RetryException}s, unlike those of the target, which may have lost a write. Not thread-safe,
 * except that any thread may close it.
 */
final class SourceNode implements Closeable {
  private static final Pattern OFFSET = Pattern.compile("master_repl_offset:(\\d+)");

  @FunctionalInterface
  interface Call<T> {
    T run() throws IOException;
  }

  /** Replies that show the source as it was at exactly one replication offset. */
  record Moment(long offset, List<?> replies) {}

  final NodeClient client;

  SourceNode(Deployment source, Member node) throws IOException {
    client = retriable(() -> source.connect(node));
  }

  /** Runs a call that only reads from the source. */
  static <T> T retriable(Call<T> call) throws IOException {
    try {
      return call.run();
    } catch (TransferException e) {
      throw e;
    } catch (IOException e) {
      throw new RetryException(e);
    }
  }

  Object call(Object... words) throws IOException {
    return retriable(() -> client.call(words));
  }

  void select(int database) throws IOException {
    try {
      client.select(database);
    } catch (IOException e) {
      throw new RetryException(e); // even after a refusal, since a store may have been dropped
    }
  }

  /**
   * Pipelines commands, and passes each reply with its index to the consumer. WRONGTYPE is not a
   * failure, because a key may have been replaced since its type was read.
   */
  void pipeline(List<Object[]> commands, ObjIntConsumer<Object> onReply) throws IOException {
    send(commands);
    receive(commands, onReply);
  }

  /** The first half of {@link #pipeline}. */
  void send(List<Object[]> commands) throws IOException {
    retriable(
        () -> {
          client.sendAll(commands);
          return true;
        });
  }

  /** The second half of {@link #pipeline}. */
  void receive(List<Object[]> commands, ObjIntConsumer<Object> onReply) throws IOException {
    retriable(
        () -> {
          for (int i = 0; i < commands.size(); i++) {
            onReply.accept(checked(commands.get(i), client.reply()), i);
          }
          return true;
        });
  }

  private Object checked(Object[] words, Object reply) throws IOException {
    if (reply instanceof ReplyError error && !error.message().startsWith("WRONGTYPE")) {
      throw client.refusal(NodeClient.text(words[0]), error);
    }
    return reply;
  }

  /** Runs commands in one transaction with the question for the replication offset. */
  Moment read(List<Object[]> commands) throws IOException {
    List<Object[]> all = new ArrayList<>(commands);
    all.addFirst(new Object[] {"MULTI"});
    all.add(new Object[] {"INFO", "replication"});
    all.add(new Object[] {"EXEC"});
    List<Object> outer = new ArrayList<>();
    pipeline(all, (reply, i) -> outer.add(reply));
    List<?> replies = NodeClient.list(outer.getLast());
    for (int i = 0; i < replies.size(); i++) {
      int at = i;
      retriable(() -> checked(all.get(at + 1), replies.get(at)));
    }
    Matcher offset = OFFSET.matcher(NodeClient.text(replies.getLast()));
    if (!offset.find()) {
      throw new TransferException(client.address + " does not tell its replication offset");
    }
    return new Moment(Long.parseLong(offset.group(1)), replies);
  }

  @Override
  public void close() {
    client.close();
  }
}
