package io.hydrion.cluster.raft;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.FileDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLogOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.SizeInBytes;
import org.jspecify.annotations.Nullable;

/**
 * Encrypts the payloads in a voter's log and snapshots, which Ratis writes without a {@link Disk}.
 * They are decrypted when they leave the node and encrypted when they arrive, so each node can have
 * its own keys, or none. Immutable.
 */
public final class RaftEncryption {
  private static final String NAME = "The state of the cluster";
  private static final int ENTRY_MAX = 1 << 20;

  private final @Nullable EncryptionKeys keys;

  /**
   * @param keys the encryption keys; null disables encryption
   */
  public RaftEncryption(@Nullable EncryptionKeys keys) {
    this.keys = keys;
  }

  /**
   * Returns an instance that uses the disk's keys, or does nothing if the disk is not encrypted.
   */
  public static RaftEncryption of(Disk disk) {
    return new RaftEncryption(disk instanceof EncryptedDisk encrypted ? encrypted.keys() : null);
  }

  @FunctionalInterface
  private interface Conversion {
    byte[] apply(byte[] payload) throws IOException;
  }

  byte[] encrypt(byte[] payload) throws IOException {
    return keys == null || payload.length == 0 ? payload : keys.encrypt(payload);
  }

  byte[] decrypt(byte[] payload) throws IOException {
    return keys == null || payload.length == 0 ? payload : keys.decrypt(payload, NAME);
  }

  // ---- messages

  AppendEntriesRequestProto encrypt(AppendEntriesRequestProto request) throws IOException {
    return keys == null ? request : convert(request, this::encrypt);
  }

  AppendEntriesRequestProto decrypt(AppendEntriesRequestProto request) throws IOException {
    return keys == null ? request : convert(request, this::decrypt);
  }

  InstallSnapshotRequestProto encrypt(InstallSnapshotRequestProto request) throws IOException {
    return keys == null ? request : convert(request, this::encrypt);
  }

  InstallSnapshotRequestProto decrypt(InstallSnapshotRequestProto request) throws IOException {
    return keys == null ? request : convert(request, this::decrypt);
  }

  private static AppendEntriesRequestProto convert(
      AppendEntriesRequestProto request, Conversion conversion) throws IOException {
    AppendEntriesRequestProto.Builder converted = request.toBuilder();
    for (int i = 0; i < request.getEntriesCount(); i++) {
      converted.setEntries(i, convert(request.getEntries(i), conversion));
    }
    return converted.build();
  }

  private static LogEntryProto convert(LogEntryProto entry, Conversion conversion)
      throws IOException {
    byte[] payload = payload(entry);
    if (payload.length == 0) {
      return entry;
    }
    LogEntryProto.Builder converted = entry.toBuilder();
    converted
        .getStateMachineLogEntryBuilder()
        .setLogData(ByteString.copyFrom(conversion.apply(payload)));
    return converted.build();
  }

  private static byte[] payload(LogEntryProto entry) {
    return entry.getStateMachineLogEntry().getLogData().toByteArray();
  }

  private static InstallSnapshotRequestProto convert(
      InstallSnapshotRequestProto request, Conversion conversion) throws IOException {
    InstallSnapshotRequestProto.Builder converted = request.toBuilder();
    for (int i = 0; i < request.getSnapshotChunk().getFileChunksCount(); i++) {
      FileChunkProto.Builder file = converted.getSnapshotChunkBuilder().getFileChunksBuilder(i);
      if (file.getOffset() != 0 || !file.getDone()) {
        throw new IOException("the topology does not fit in one message");
      }
      byte[] content = conversion.apply(file.getData().toByteArray());
      file.setData(ByteString.copyFrom(content))
          .setTotalSize(content.length)
          .setFileDigest(ByteString.copyFrom(MD5FileUtil.newMD5().digest(content)));
    }
    return converted.build();
  }

  // ---- the files of voters that are not running

  /**
   * Counts the Raft files under a directory that are encrypted with an older key than the current
   * one.
   *
   * @throws IOException if a file cannot be decrypted
   */
  public int countOld(Path directory) throws IOException {
    EncryptionKeys known = requireNonNull(keys);
    int count = 0;
    for (Path file : files(directory)) {
      boolean isOld = false;
      for (byte[] payload : payloads(file)) {
        known.decrypt(payload, file);
        isOld |= known.indexOf(payload, file) > 0;
      }
      count += isOld ? 1 : 0;
    }
    return count;
  }

  /**
   * Re-encrypts the Raft files under a directory with the current key, replacing each file
   * atomically.
   */
  public void migrate(Path directory) throws IOException {
    EncryptionKeys known = requireNonNull(keys);
    Disk disk = new FileDisk();
    Path copy = directory.resolve("raft" + EncryptedDisk.COPY_SUFFIX);
    for (Path file : files(directory)) {
      Conversion renewal =
          payload ->
              encrypt(EncryptionKeys.isEncrypted(payload) ? known.decrypt(payload, file) : payload);
      Path parent = requireNonNull(file.getParent());
      disk.delete(copy);
      if (isSnapshot(file)) {
        byte[] content = renewal.apply(Files.readAllBytes(file));
        try (Disk.Output out = disk.create(copy)) {
          out.write(content, 0, content.length);
          out.sync();
        }
        // Delete the snapshot's MD5 file: Ratis tolerates a missing digest, but not a wrong one.
        disk.delete(MD5FileUtil.getDigestFileForFile(file.toFile()).toPath());
        disk.syncDirectory(parent);
      } else {
        try (SegmentedRaftLogOutputStream out =
            new SegmentedRaftLogOutputStream(
                copy.toFile(), false, ENTRY_MAX, ENTRY_MAX, ByteBuffer.allocate(ENTRY_MAX))) {
          for (LogEntryProto entry : entries(file)) {
            out.write(convert(entry, renewal));
          }
        }
        disk.truncate(copy, disk.size(copy)); // truncating to the same size fsyncs the copy
      }
      disk.rename(copy, file);
      disk.syncDirectory(parent);
    }
  }

  private static List<Path> files(Path directory) throws IOException {
    try (Stream<Path> all = Files.walk(directory.toRealPath())) {
      return all.filter(file -> isSnapshot(file) || LogSegmentPath.matchLogSegment(file) != null)
          .toList();
    }
  }

  private static boolean isSnapshot(Path file) {
    return String.valueOf(file.getFileName()).matches("snapshot\\.\\d+_\\d+")
        && requireNonNull(file.getParent()).endsWith("sm");
  }

  private static List<byte[]> payloads(Path file) throws IOException {
    Stream<byte[]> all =
        isSnapshot(file)
            ? Stream.of(Files.readAllBytes(file))
            : entries(file).stream().map(RaftEncryption::payload);
    return all.filter(payload -> payload.length > 0).toList();
  }

  private static List<LogEntryProto> entries(Path segment) throws IOException {
    List<LogEntryProto> entries = new ArrayList<>();
    LogSegment.readSegmentFile(
        segment.toFile(),
        LogSegmentPath.matchLogSegment(segment).getStartEnd(),
        SizeInBytes.valueOf(ENTRY_MAX),
        CorruptionPolicy.EXCEPTION,
        null,
        entries::add);
    return entries;
  }
}
