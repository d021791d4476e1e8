package io.hydrion.cli.backup;

import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Keeps the ACL users of an import's target in step with the source's. Not thread-safe. */
final class ImportedUsers {
  private final Deployment target;
  private final UserRules.Mode mode;
  private final Progress progress;

  /** The users that the target had before the import. */
  private final Set<String> own;

  /** The source's users at the last update. */
  private UserRules known = UserRules.of(Stream.of());

  ImportedUsers(Deployment target, CommandRouter to, UserRules.Mode mode, Progress progress)
      throws IOException {
    this.target = target;
    this.mode = mode;
    this.progress = progress;
    own = mode == UserRules.Mode.SKIP ? Set.of() : UserRules.of(to.primaries(), progress).names();
  }

  /**
   * Applies what has changed on the source since the last call.
   *
   * @param isLast whether the tool has opened its last connection to the target. Only then may its
   *     own user get another password
   */
  void update(CommandRouter from, boolean isLast) throws IOException {
    if (mode == UserRules.Mode.SKIP) {
      return;
    }
    boolean defersLogin = !isLast && mode == UserRules.Mode.REPLACE;
    UserRules now =
        UserRules.of(from.primaries(), progress)
            .only(name -> !defersLogin || !name.equals(target.user()));
    Set<String> deleted = new TreeSet<>(known.names());
    deleted.removeAll(now.names());
    deleted.removeAll(own);
    delete(deleted);
    UserRules changed = now.changedSince(known);
    create(changed.only(name -> !own.contains(name)), UserRules.Mode.REPLACE);
    create(changed.only(own::contains), mode);
    known = now;
  }

  private void create(UserRules users, UserRules.Mode how) throws IOException {
    if (users.count() > 0) {
      users.create(target, how, progress);
    }
  }

  private void delete(Set<String> names) throws IOException {
    if (names.isEmpty()) {
      return;
    }
    for (Member node : target.map().nodes()) {
      if (!node.hasFailed()) {
        try (NodeClient client = target.connect(node)) {
          client.call(Stream.concat(Stream.of("ACL", "DELUSER"), names.stream()).toArray());
          client.attempt("ACL", "SAVE");
        }
      }
    }
    progress.say("Users deleted, as on the source: " + names);
  }
}
