package io.hydrion.cli.backup;

import io.hydrion.cli.backup.Manifest.Part;
import io.hydrion.cli.backup.Manifest.ShardFile;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.replication.SnapshotTransfer;
import io.hydrion.tool.Tool;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Writes the keys, indexes, functions, users and events of a running deployment into a folder. */
public final class Backup {
  /*
   * Each primary sends a full sync, as it would to a replica, and replies to PSYNC after taking its
   * snapshot. So if no node's view of the cluster changes between the first request and the last
   * reply, every slot is complete in its owner's snapshot, whatever happens during the download.
   * Events are read after the keys, so a backup with events needs stable slots until the end. Slot
   * migrations are paused meanwhile, but a failover or an operator can still reassign slots.
   */
  private static final String USERS = "users.acl";
  private static final long PAUSE_MILLIS = 2000;

  private final Deployment source;
  private final Disk disk;
  private final Disk contents;
  private final Path folder;
  private final boolean allowsPlaintext;
  private final Progress progress;
  private final Queue<Path> written = new ConcurrentLinkedQueue<>();
  private final AtomicLong received = new AtomicLong();
  private final AtomicLong checked = new AtomicLong();
  private volatile boolean hasEvents;

  /**
   * @param contents the disk for the data files: {@code disk} itself, or an encrypting wrapper
   *     around it
   * @param allowsPlaintext whether to allow an unencrypted backup of a server that encrypts its
   *     files
   */
  public Backup(
      Deployment source,
      Disk disk,
      Disk contents,
      Path folder,
      boolean allowsPlaintext,
      Progress progress) {
    this.source = source;
    this.disk = disk;
    this.contents = contents;
    this.folder = folder;
    this.allowsPlaintext = allowsPlaintext;
    this.progress = progress;
  }

  /**
   * Returns when the backup is on the disk and has been read back. A failure leaves no files.
   *
   * @param attempts the maximum number of attempts, in case connections break or the cluster
   *     changes
   */
  public void run(int attempts) throws IOException {
    if (!disk.list(folder).isEmpty()) {
      throw new TransferException(folder + " is not empty");
    }
    source.map(); // fail at once on a wrong address, without retries
    disk.createDirectory(folder);
    for (int attempt = 1; ; attempt++) {
      try (MovePause pause = new MovePause(source, progress)) {
        write(pause.begin());
        return;
      } catch (IOException e) {
        for (Path file; (file = written.poll()) != null; ) {
          disk.delete(file);
        }
        if (e instanceof TransferException || attempt >= attempts) {
          throw e;
        }
        progress.say("Attempt " + attempt + " has failed, and is repeated: " + e.getMessage());
        Tool.sleep(PAUSE_MILLIS);
      }
    }
  }

  private void write(ShardMap map) throws IOException {
    received.set(0);
    checked.set(0);
    try (CommandRouter control = new CommandRouter(source, map);
        CommandRouter syncs = new CommandRouter(source, map)) {
      requireEncryption(control.primaries());
      UserRules users = UserRules.of(control.primaries(), progress);
      Instant time = Instant.ofEpochMilli(progress.clock().millis());
      takeSnapshots(control, syncs.primaries());
      List<ShardFile> shards = download(syncs);
      if (hasEvents && !source.map().owners().equals(map.owners())) {
        throw new IOException("slots have moved or failed over while events were copied");
      }
      Manifest manifest =
          new Manifest(
              Manifest.FORMAT.current(),
              time.toString(),
              map.primaries().getFirst().address(),
              contents instanceof EncryptedDisk,
              onDisk(() -> Part.of(disk, writeFile(contents, USERS, users.file()), n -> {})),
              shards);
      doOnDisk(() -> commit(manifest));
      progress.say(
          "The backup in %s is complete: %s keys, %s events and %s users, %s in %s shard files."
              .formatted(
                  folder,
                  shards.stream().mapToLong(ShardFile::keys).sum(),
                  shards.stream().mapToLong(ShardFile::events).sum(),
                  users.count(),
                  Progress.megabytes(received.get()),
                  shards.size()));
    }
  }

  private void requireEncryption(List<NodeClient> nodes) throws IOException {
    if (allowsPlaintext || contents instanceof EncryptedDisk) {
      return;
    }
    for (NodeClient node : nodes) {
      Object reply = node.attempt("CONFIG", "GET", "encryption-key-file");
      List<?> setting = NodeClient.list(reply);
      if (reply instanceof ReplyError) {
        progress.say(
            "The backup is not encrypted, and %s does not tell whether its own files are."
                .formatted(node.address));
      } else if (!setting.isEmpty() && NodeClient.bytes(setting.getLast()).length > 0) {
        throw new TransferException(
            "the server encrypts its files: name a key with --key-file, or use --plaintext");
      }
    }
  }

  private static void takeSnapshots(CommandRouter control, List<NodeClient> syncs)
      throws IOException {
    for (NodeClient sync : syncs) {
      sync.call("REPLCONF", "rdb-only", "1", "capa", "eof", "capa", "events");
      sync.attempt("REPLCONF", "version", SnapshotTransfer.VALKEY_VERSION);
    }
    List<String> before = epochs(control);
    for (NodeClient sync : syncs) {
      sync.send("PSYNC", "?", "-1");
      sync.flush();
    }
    for (NodeClient sync : syncs) {
      sync.syncReply();
    }
    if (!epochs(control).equals(before)) {
      throw new IOException("the cluster has changed while the snapshots began");
    }
  }

  /**
   * Checks that each primary still owns the expected slots, and returns each primary's current
   * cluster epoch.
   */
  private static List<String> epochs(CommandRouter control) throws IOException {
    List<String> epochs = new ArrayList<>();
    for (Member node :
        control.map().isStandalone() ? List.<Member>of() : control.map().primaries()) {
      NodeClient client = control.client(node);
      ShardMap.of(client, node.host(), node.port()).requireOwn(node);
      Map<String, String> info = client.fields("CLUSTER", "INFO");
      if (control.map().isGroup() && !"ok".equals(info.get("cluster_state"))) {
        throw new IOException(
            node.address() + " does not reach a majority, so its data may be old");
      }
      epochs.add(info.getOrDefault("cluster_current_epoch", ""));
    }
    return epochs;
  }

  /**
   * Downloads the RDB files of all primaries in parallel. The first failure cancels the other
   * downloads.
   */
  private List<ShardFile> download(CommandRouter syncs) throws IOException {
    List<Member> nodes = syncs.map().primaries();
    List<NodeClient> clients = syncs.primaries();
    ShardFile[] shards = new ShardFile[nodes.size()];
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < shards.length; i++) {
        int shard = i;
        Path file = folder.resolve("shard-" + shard + ".rdb");
        threads.execute(
            () -> {
              try {
                receive(clients.get(shard), file);
                shards[shard] = onDisk(() -> check(file, nodes.get(shard).slots()));
              } catch (IOException | RuntimeException | Error e) {
                failure.compareAndSet(null, e);
                syncs.close();
              }
            });
      }
    }
    Throwable e = failure.get();
    if (e != null) {
      throw e instanceof IOException io ? io : new TransferException(e.toString(), e);
    }
    return List.of(shards);
  }

  private void receive(NodeClient node, Path file) throws IOException {
    try {
      SnapshotTransfer transfer = SnapshotTransfer.begin(node.connection, received::addAndGet);
      try (Disk.Output out = onDisk(() -> create(contents, file))) {
        transfer.drainTo(
            (bytes, length) -> {
              doOnDisk(() -> out.write(bytes, 0, length));
              showProgress();
            });
        doOnDisk(out::sync);
      }
    } catch (IOException e) {
      throw e instanceof TransferException ? e : node.lost(e);
    }
  }

  private ShardFile check(Path file, BitSet slots) throws IOException {
    ShardContent content =
        ShardContent.read(
            contents,
            file,
            slots,
            n -> {
              checked.addAndGet(n);
              showProgress();
            });
    if (content.hasRecords) {
      hasEvents = true;
    }
    return new ShardFile(
        Part.of(disk, file, n -> {}), ShardMap.ranges(slots), content.keys, content.events);
  }

  private void showProgress() {
    progress.update(
        () ->
            "Received %s, checked %s"
                .formatted(Progress.megabytes(received.get()), Progress.megabytes(checked.get())));
  }

  private void commit(Manifest manifest) throws IOException {
    Path temporary = writeFile(disk, Manifest.FILE + ".temp", manifest.json());
    Path file = folder.resolve(Manifest.FILE);
    disk.syncDirectory(folder);
    disk.rename(temporary, file);
    written.add(file);
    disk.syncDirectory(folder);
  }

  private Path writeFile(Disk to, String name, byte[] content) throws IOException {
    Path file = folder.resolve(name);
    try (Disk.Output out = create(to, file)) {
      out.write(content, 0, content.length);
      out.sync();
    }
    return file;
  }

  private Disk.Output create(Disk on, Path file) throws IOException {
    Disk.Output out = on.create(file);
    written.add(file);
    return out;
  }

  private interface DiskStep<T> {
    T run() throws IOException;
  }

  private interface DiskAction {
    void run() throws IOException;
  }

  private void doOnDisk(DiskAction action) throws TransferException {
    onDisk(
        () -> {
          action.run();
          return true;
        });
  }

  /**
   * Runs a disk operation and wraps its failure in a {@link TransferException}, so that the backup
   * is not retried.
   */
  private <T> T onDisk(DiskStep<T> step) throws TransferException {
    try {
      return step.run();
    } catch (IOException e) {
      throw new TransferException("cannot write to " + folder + ": " + OsErrors.text(e), e);
    }
  }
}
