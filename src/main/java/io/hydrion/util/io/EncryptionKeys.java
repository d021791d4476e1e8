package io.hydrion.util.io;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.util.ByteOrderMark;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * The master keys of a key file: one on each line, as 64 hexadecimal digits. The first encrypts,
 * and all decrypt. Immutable.
 *
 * <p>Each file or message has a key of its own, derived from a master key and the random salt in
 * its header by HKDF-Expand (RFC 5869) with SHA-256. The check, derived likewise, identifies the
 * master key.
 *
 * <pre>
 *   header: 0x89 "HYDENC", the digit of the version, salt 24 bytes, check 16 bytes
 * </pre>
 */
public final class EncryptionKeys {
  public static final FormatVersion FORMAT = new FormatVersion("encrypted file", 1);

  static final int HEADER = 48;
  static final int NONCE = 12;
  static final int TAG = 16;

  private static final byte[] MAGIC = ("\u0089HYDENC" + FORMAT.current()).getBytes(ISO_8859_1);
  private static final int VERSION_AT = MAGIC.length - 1;
  private static final int SALT = 24;
  private static final int CHECK_AT = MAGIC.length + SALT;
  private static final int KEY = 32;
  private static final int FILE_MAX = 64 * 1024;

  private final List<SecretKey> masters;
  private final Path source;

  private EncryptionKeys(List<SecretKey> masters, Path source) {
    this.masters = masters;
    this.source = source;
  }

  /** Holds the SecureRandom lazily, since a server without encryption keys does not need it. */
  private static final class Entropy {
    static final SecureRandom SOURCE = new SecureRandom();
  }

  static byte[] randomBytes(int count) {
    byte[] bytes = new byte[count];
    Entropy.SOURCE.nextBytes(bytes);
    return bytes;
  }

  // ---- the key file

  /** Reads a key file. Errors never quote its content. */
  public static EncryptionKeys read(Path file) throws IOException {
    byte[] content;
    try (InputStream in = Files.newInputStream(file)) {
      content = in.readNBytes(FILE_MAX + 1);
    }
    if (content.length > FILE_MAX) {
      throw new EncryptionException(file + " is too long for a key file");
    }
    List<SecretKey> masters = new ArrayList<>();
    List<String> lines = text(content).lines().map(String::strip).toList();
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i);
      if (line.matches("\\p{XDigit}{64}")) {
        masters.add(new SecretKeySpec(HexFormat.of().parseHex(line), "HmacSHA256"));
      } else if (!line.isEmpty() && !line.startsWith("#")) {
        throw new EncryptionException(
            "Line " + (i + 1) + " of " + file + " is not a key of 64 hexadecimal digits");
      }
    }
    if (masters.isEmpty()) {
      throw new EncryptionException("There is no key in " + file);
    }
    return new EncryptionKeys(List.copyOf(masters), file);
  }

  private static String text(byte[] content) {
    return new String(ByteOrderMark.toUtf8(content), ISO_8859_1);
  }

  /** Creates a key file, which must not exist, with a new key. Only its owner can read it. */
  public static void generate(Path file) throws IOException {
    writeWithNewKey(file, "");
    syncParent(file);
  }

  /** Atomically puts a new key in front of those in a key file; keeps its owner and permissions. */
  public static void rotate(Path link) throws IOException {
    Path file = link.toRealPath();
    read(file);
    Path next = file.resolveSibling(file.getFileName() + ".new");
    writeWithNewKey(next, text(Files.readAllBytes(file)));
    try {
      var view = Files.getFileAttributeView(next, PosixFileAttributeView.class);
      if (view != null) {
        PosixFileAttributes old = Files.readAttributes(file, PosixFileAttributes.class);
        view.setOwner(old.owner());
        view.setGroup(old.group());
        view.setPermissions(old.permissions());
      }
      PortableFiles.rename(next, file);
    } catch (IOException e) {
      Files.deleteIfExists(next);
      throw e;
    }
    syncParent(file);
  }

  private static void writeWithNewKey(Path file, String rest) throws IOException {
    String text = HexFormat.of().formatHex(randomBytes(KEY)) + "\n" + rest;
    try (FileChannel out = PortableFiles.create(file, 0600)) {
      for (ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(ISO_8859_1)); bytes.hasRemaining(); ) {
        out.write(bytes);
      }
      out.force(true);
    }
  }

  private static void syncParent(Path file) throws IOException {
    PortableFiles.syncDirectory(file.toAbsolutePath().resolveSibling("."));
  }

  // ---- headers

  /**
   * Whether the data starts with the encryption header's magic bytes, tolerating up to two corrupt
   * bytes.
   */
  public static boolean isEncrypted(byte[] start) {
    int equal = 0;
    for (int i = 0; i < Math.min(start.length, MAGIC.length); i++) {
      equal += start[i] == MAGIC[i] ? 1 : 0;
    }
    return equal >= MAGIC.length - 2;
  }

  /** Whether a whole file is at most a header, perhaps a torn one, and so holds no data. */
  static boolean isBlank(byte[] start, long length) {
    for (int i = 0; i < Math.min(start.length, MAGIC.length); i++) {
      if (start[i] != MAGIC[i] && start[i] != 0) {
        return false;
      }
    }
    return length <= HEADER;
  }

  /** Creates an encryption header with a random salt for the current (first) master key. */
  byte[] newHeader() {
    byte[] header = Arrays.copyOf(MAGIC, HEADER);
    System.arraycopy(randomBytes(SALT), 0, header, MAGIC.length, SALT);
    byte[] check = derive(masters.getFirst(), "check", header);
    System.arraycopy(check, 0, header, CHECK_AT, HEADER - CHECK_AT);
    return header;
  }

  /**
   * Returns the index of the master key that decrypts a file or message; 0 is the current key.
   *
   * @param start the first bytes of the file or message
   * @param name its name for error messages
   * @throws EncryptionException if it is unencrypted or uses none of these keys
   * @throws NewerFormatException if a later build encrypted it
   */
  public int indexOf(byte[] start, Object name) throws IOException {
    if (!isEncrypted(start)) {
      throw new EncryptionException(
          name
              + " is not encrypted, or its header is damaged. To encrypt existing data, start"
              + " once with 'encryption-migrate yes'.");
    }
    if (start.length >= HEADER) {
      checkFormat(start);
      int index = find(start);
      if (index >= 0) {
        return index;
      }
    }
    throw new EncryptionException(
        name + " is encrypted with a key that is not in " + source + ", or its header is damaged");
  }

  /** Checks a header's version. If its check fits the current one, only the digit is damaged. */
  private void checkFormat(byte[] header) throws NewerFormatException {
    int version = header[VERSION_AT] - '0';
    if (version > FORMAT.current()
        && version <= 9
        && Arrays.equals(header, 0, VERSION_AT, MAGIC, 0, VERSION_AT)) {
      byte[] asCurrent = Arrays.copyOf(header, HEADER);
      asCurrent[VERSION_AT] = MAGIC[VERSION_AT];
      if (find(asCurrent) < 0) {
        FORMAT.check(version);
      }
    }
  }

  /** Returns the index of the master key that a header's check identifies, or -1. */
  private int find(byte[] header) {
    for (int i = 0; i < masters.size(); i++) {
      byte[] check = Arrays.copyOf(derive(masters.get(i), "check", header), HEADER - CHECK_AT);
      if (MessageDigest.isEqual(check, Arrays.copyOfRange(header, CHECK_AT, HEADER))) {
        return i;
      }
    }
    return -1;
  }

  /** Derives the AES key of a file or message from its header. */
  SecretKey keyOf(byte[] header, Object name) throws IOException {
    return new SecretKeySpec(derive(masters.get(indexOf(header, name)), "key", header), "AES");
  }

  private static byte[] derive(SecretKey master, String purpose, byte[] header) {
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(master);
      mac.update(header, 0, CHECK_AT);
      mac.update(purpose.getBytes(ISO_8859_1));
      return mac.doFinal(new byte[] {1});
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  static Cipher newCipher() {
    try {
      return Cipher.getInstance("AES/GCM/NoPadding");
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  // ---- messages

  /** Encrypts a message with AES-GCM. Its key is used only once, so the nonce is zero. */
  public byte[] encrypt(byte[] message) throws IOException {
    byte[] sealed = Arrays.copyOf(newHeader(), HEADER + message.length + TAG);
    try {
      cipher(Cipher.ENCRYPT_MODE, sealed, "").doFinal(message, 0, message.length, sealed, HEADER);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    return sealed;
  }

  /**
   * Decrypts a message produced by {@link #encrypt}.
   *
   * @param name the name to use in error messages
   */
  public byte[] decrypt(byte[] sealed, Object name) throws IOException {
    try {
      return cipher(Cipher.DECRYPT_MODE, sealed, name)
          .doFinal(sealed, HEADER, sealed.length - HEADER);
    } catch (AEADBadTagException e) {
      throw new EncryptionException(name + " is damaged: its authentication has failed");
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private Cipher cipher(int mode, byte[] header, Object name)
      throws IOException, GeneralSecurityException {
    Cipher cipher = newCipher();
    cipher.init(mode, keyOf(header, name), new GCMParameterSpec(8 * TAG, new byte[NONCE]));
    return cipher;
  }
}
