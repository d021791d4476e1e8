package io.hydrion.cli;

import io.hydrion.event.segment.EventRecord;
import io.hydrion.event.service.EventReplication;
import io.hydrion.persistence.rdb.IgnoredKeys;
import io.hydrion.persistence.rdb.RdbFileReader;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.Glob;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Sends the keys and events of a file that a node has set aside to the nodes of a cluster. */
final class Reimport implements RdbPayloads.Sink, AutoCloseable {
  private static final int REDIRECTIONS_MAX = 8;

  /** Opens a connection to a node. */
  interface Connector {
    RespConnection open(String host, int port) throws IOException;
  }

  private final Connector connector;
  private final String first;
  private final byte[] pattern;
  private final boolean replaces;
  private final Map<String, RespConnection> connections = new HashMap<>();
  private final Map<Integer, String> owners = new HashMap<>();
  private long restored;
  private long kept;
  private long events;

  /**
   * @param first the address of any node, as {@code host:port}
   * @param pattern which keys and streams are wanted
   * @param replaces whether keys that the cluster has are overwritten
   */
  Reimport(Connector connector, String first, String pattern, boolean replaces) {
    this.connector = connector;
    this.first = first;
    this.pattern = Bytes.utf8(pattern);
    this.replaces = replaces;
  }

  /** Checks all of a file first, so that nothing of a damaged one is sent. */
  void read(Disk disk, Path path) throws IOException {
    try (Disk.Input checked = disk.open(path);
        Disk.Input in = disk.open(path)) {
      new RdbFileReader(checked, true).read(new IgnoredKeys());
      RdbPayloads.read(in, name -> Glob.matches(pattern, name), this).close();
    } catch (RdbFormatException e) {
      throw new IOException(path + " is damaged: " + e.getMessage(), e);
    }
  }

  @Override
  public void function(byte[] code) {} // all nodes of a cluster have the same

  @Override
  public void key(RdbPayloads.Key key) throws IOException {
    byte[] name = key.name();
    byte[] payload = Bytes.copy(key.payload().array(), 0, key.payload().size());
    long expiry = key.expireAt() == Partition.NEVER ? 0 : Math.max(1, key.expireAt());
    if (expiry > 0 && expiry <= System.currentTimeMillis()) {
      return; // with REPLACE, it would delete the cluster's key
    }
    List<Object> command = new ArrayList<>(List.of("RESTORE", name, expiry, payload, "ABSTTL"));
    if (replaces) {
      command.add("REPLACE");
    }
    if (call(name, command)) {
      restored++;
    } else {
      kept++;
    }
  }

  @Override
  public void auxField(String name, RdbString field) throws IOException {
    if (!name.equals(EventReplication.AUX_FIELD)) {
      return;
    }
    byte[] value = field.copy();
    EventRecord record = new EventRecord();
    for (int at = 0; at < value.length; at += record.size()) {
      record.read(value, at, value.length);
      byte[] stream = record.streamBytes();
      if (record.kind() == EventRecord.Kind.EVENT && Glob.matches(pattern, stream)) {
        // An id lets the command be repeated.
        Object id =
            record.hasId()
                ? record.idBytes()
                : "set-aside-" + record.timeMillis() + "-" + record.version();
        List<Object> command =
            new ArrayList<>(List.of("EVENT.APPEND", stream, record.data(), "ID", id));
        if (record.typeBytes().length > 0) {
          command.addAll(List.of("TYPE", record.typeBytes()));
        }
        call(stream, command);
        events++;
      }
    }
  }

  /** Runs a command on the node that has a key; false if it refuses to replace that. */
  private boolean call(byte[] key, List<Object> command) throws IOException {
    int slot = Slots.of(key, 0, key.length);
    String address = owners.getOrDefault(slot, first);
    boolean isAsking = false;
    for (int redirections = 0; ; redirections++) {
      try {
        if (isAsking) {
          connection(address).call("ASKING");
        }
        connection(address).call(command.toArray());
        return true;
      } catch (IOException e) {
        String[] words = String.valueOf(e.getMessage()).split(" ", -1);
        isAsking = words[0].equals("ASK");
        if (words[0].equals("BUSYKEY")) {
          return false;
        } else if (!(isAsking || words[0].equals("MOVED"))
            || words.length != 3
            || redirections == REDIRECTIONS_MAX) {
          throw new IOException(
              "%s, at %s".formatted(e.getMessage(), Printable.line(Bytes.string(key))), e);
        }
        address = words[2];
        if (!isAsking) {
          owners.put(slot, address);
        }
      }
    }
  }

  private RespConnection connection(String address) throws IOException {
    RespConnection open = connections.get(address);
    if (open == null) {
      int colon = address.lastIndexOf(':');
      open =
          connector.open(
              address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
      connections.put(address, open);
    }
    return open;
  }

  void report(PrintStream out) {
    out.printf(
        "Keys restored: %d. Keys left as the cluster has them: %d. Events sent: %d.%n",
        restored, kept, events);
  }

  @Override
  public void close() {
    connections.values().forEach(RespConnection::close);
  }
}
