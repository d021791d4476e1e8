package io.hydrion.cli;

import io.hydrion.cli.backup.Deployment;
import io.hydrion.cli.backup.PartialRestore;
import io.hydrion.cli.backup.Progress;
import io.hydrion.cli.backup.Restore;
import io.hydrion.cli.backup.UserRules;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.Tool;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptedDisk;
import io.hydrion.util.io.EncryptionKeys;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code hydrion restore} command, which runs a {@link Restore} or a part of one. */
@Command(
    name = "restore",
    sortOptions = false,
    description =
        "Checks a backup, and puts it into a running server or cluster of any size that is empty."
            + " With --match, --db or --store, it restores only those keys, and the target may be"
            + " in use.")
public final class RestoreTool extends Tool {
  static final String USERS =
      "add: create the users that the target lacks (default); replace: also overwrite existing"
          + " users; skip";

  @Parameters(index = "0", paramLabel = "FOLDER")
  private Path folder = Path.of("");

  @Option(names = "--check", description = "only check the backup; needs no server")
  private boolean onlyChecks;

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description = "the key file of an encrypted backup")
  private @Nullable Path keyFile;

  @Option(names = "--users", paramLabel = "add|replace|skip", description = USERS)
  private UserRules.@Nullable Mode users;

  @Option(names = "--allow-eviction", description = "for a cache that cannot hold all keys")
  private boolean allowsEviction;

  @Option(
      names = "--match",
      paramLabel = "PATTERN",
      description = "only the keys that match, as in SCAN")
  private @Nullable String pattern;

  @Option(names = "--db", paramLabel = "NUMBER", description = "only the keys of this database")
  private @Nullable Integer database;

  @Option(names = "--store", paramLabel = "NAME", description = "only the keys of this store")
  private @Nullable String store;

  @Option(names = "--replace", description = "overwrite the selected keys that the target has")
  private boolean replaces;

  public RestoreTool(PrintStream out) {
    super(out);
  }

  @Override
  protected @Nullable String validate() {
    if (database != null && store != null) {
      return "give either --db or --store";
    } else if (replaces && !isPartial()) {
      return "--replace needs --match, --db or --store; --match '*' selects all keys";
    } else if (users != null && isPartial()) {
      return "--users needs a whole restore: --match, --db and --store restore only keys";
    }
    return server.validate();
  }

  private boolean isPartial() {
    return pattern != null || database != null || store != null;
  }

  @Override
  protected int run() {
    try {
      Disk disk = new FileDisk();
      Disk decrypting =
          keyFile == null ? null : new EncryptedDisk(disk, EncryptionKeys.read(keyFile));
      Progress progress = new Progress(out::println, Clock.system());
      Restore restore = new Restore(disk, decrypting, folder, progress);
      if (isPartial()) {
        PartialRestore part = new PartialRestore(restore, pattern, database, store, progress);
        if (onlyChecks) {
          part.count();
        } else {
          part.into(Deployment.of(server), replaces, allowsEviction);
        }
      } else if (!onlyChecks) {
        restore.into(
            Deployment.of(server), users == null ? UserRules.Mode.ADD : users, allowsEviction);
      }
      return 0;
    } catch (IOException e) {
      out.println(
          (onlyChecks ? "The check has failed: " : "The restore has failed: ")
              + Printable.line(OsErrors.textWithFile(e)));
      return 1;
    }
  }
}
