package io.hydrion.execution;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.change.PostCommandTasks.Message;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.BufferPool;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Publishes keyspace events, as set by notify-keyspace-events. Thread-safe. */
final class KeyspaceNotifier {
  /** Messages are joined in one buffer until they have this many bytes. */
  private static final int RUN_BYTES_MAX = 256 * 1024;

  private final ServerFlags flags;
  private final PubSub pubSub;

  KeyspaceNotifier(ServerFlags flags, PubSub pubSub) {
    this.flags = flags;
    this.pubSub = pubSub;
  }

  /**
   * Publishes the keyspace events and messages that a command has queued, in order. The command's
   * locks are still held.
   */
  void publish(Worker worker, List<PostCommandTasks.Notice> notices) {
    int messages = 0;
    for (PostCommandTasks.Notice notice : notices) {
      messages += notice instanceof Message ? 1 : 0;
    }
    if (messages > 1) {
      pubSub.publishTogether(() -> publishEach(worker, notices));
    } else {
      publishEach(worker, notices);
    }
  }

  private void publishEach(Worker worker, List<PostCommandTasks.Notice> notices) {
    for (int i = 0; i < notices.size(); ) {
      switch (notices.get(i)) {
        case PostCommandTasks.Event event -> {
          publish(worker, event);
          i++;
        }
        case Message first -> i += publishRun(worker, first, notices.subList(i, notices.size()));
      }
    }
  }

  /** Publishes the leading messages that go to one channel, and returns how many they are. */
  private int publishRun(Worker worker, Message first, List<PostCommandTasks.Notice> notices) {
    List<ByteBuffer> run = new ArrayList<>();
    long bytes = 0;
    while (run.size() < notices.size()
        && bytes < RUN_BYTES_MAX
        && notices.get(run.size()) instanceof Message next
        && next.kind() == first.kind()
        && Arrays.equals(next.channel(), first.channel())) {
      run.add(next.payload());
      bytes += next.channel().length + next.payload().remaining();
    }
    pubSub.publishAll(worker, first.kind(), first.channel(), run);
    run.forEach(payload -> BufferPool.release(payload.array()));
    return run.size();
  }

  private void publish(Worker worker, PostCommandTasks.Event event) {
    int classes = flags.notifiedClasses();
    String database = "@" + event.database() + "__:";
    if ((classes & KeyspaceEvents.KEYSPACE) != 0) {
      publish(worker, join("__keyspace" + database, event.key()), Bytes.of(event.name()));
    }
    if ((classes & KeyspaceEvents.KEYEVENT) != 0) {
      publish(worker, Bytes.of("__keyevent" + database + event.name()), event.key());
    }
    if ((classes & KeyspaceEvents.SUBKEYS) != 0 && !event.fields().isEmpty()) {
      publishFields(worker, event, classes, database);
    }
  }

  /** Publishes an event with the names of the fields that have changed. */
  private void publishFields(
      Worker worker, PostCommandTasks.Event event, int classes, String database) {
    byte[] name = Bytes.of(event.name());
    byte[] key = event.key();
    byte[] names = names(event.fields());
    if ((classes & KeyspaceEvents.SUBKEYSPACE) != 0) {
      publish(worker, join("__subkeyspace" + database, key), join(event.name() + "|", names));
    }
    if ((classes & KeyspaceEvents.SUBKEYEVENT) != 0) {
      byte[] payload = join(key.length + ":", key, Bytes.of("|"), names);
      publish(worker, join("__subkeyevent" + database, name), payload);
    }
    if ((classes & KeyspaceEvents.SUBKEYSPACEITEM) != 0
        && Bytes.indexOf(key, 0, key.length, '\n') < 0) {
      for (byte[] field : event.fields()) {
        publish(worker, join("__subkeyspaceitem" + database, key, Bytes.of("\n"), field), name);
      }
    }
    if ((classes & KeyspaceEvents.SUBKEYSPACEEVENT) != 0) {
      publish(worker, join("__subkeyspaceevent" + database + event.name() + "|", key), names);
    }
  }

  private void publish(Worker worker, byte[] channel, byte[] payload) {
    Session session = worker.current();
    boolean isReplayed = session != null && session.isPrimary();
    pubSub.notify(worker, channel, payload, isReplayed);
  }

  /** Encodes field names with length prefixes, as in {@code 1:a,2:bc}. */
  private static byte[] names(List<byte[]> fields) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] field : fields) {
      all.writeBytes(Bytes.of((all.size() > 0 ? "," : "") + field.length + ":"));
      all.writeBytes(field);
    }
    return all.toByteArray();
  }

  private static byte[] join(String prefix, byte[]... parts) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    all.writeBytes(Bytes.of(prefix));
    for (byte[] part : parts) {
      all.writeBytes(part);
    }
    return all.toByteArray();
  }
}
