package io.hydrion.cli;

import io.hydrion.tool.Tool;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Makes a key for encryption at rest. */
@Command(
    name = "keygen",
    description =
        "Writes a new key for encryption-key-file to FILE, which must not exist. Keep a copy:"
            + " without the key, the data is lost.")
public final class Keygen extends Tool {
  @Parameters(paramLabel = "FILE")
  private String file = "";

  @Option(
      names = "--rotate",
      description = "puts the new key in front of those in an existing FILE, which still decrypt")
  private boolean rotates;

  public Keygen(PrintStream out) {
    super(out);
  }

  @Override
  protected int run() {
    try {
      if (rotates) {
        EncryptionKeys.rotate(Path.of(file));
      } else {
        EncryptionKeys.generate(Path.of(file));
      }
      out.print("Wrote a new key to " + file + "\n");
      return 0;
    } catch (IOException e) {
      out.print("Cannot write a key: " + OsErrors.textWithFile(e) + "\n");
      return 1;
    }
  }
}
