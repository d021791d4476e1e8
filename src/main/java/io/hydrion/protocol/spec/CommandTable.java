package io.hydrion.protocol.spec;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** All commands by name. Immutable once the server is running. */
public final class CommandTable {
  /*
   * Names are looked up directly in the bytes of the request: a hash of the lower-cased bytes is
   * the index into a table at most a quarter full, where the name is compared.
   */
  private static final int NAME_MAX = 64;

  /** The most commands and subcommands that a table can hold; every ID is below it. */
  public static final int CAPACITY = 768;

  private final Map<String, CommandSpec> byName = new LinkedHashMap<>();
  private final Map<String, CommandSpec> renamedByName = new HashMap<>();
  private final List<CommandSpec> all = new ArrayList<>();
  private final List<ModuleInfo> modules = new ArrayList<>();
  private Bucket[] buckets = new Bucket[1];
  private int mask;

  private record Bucket(byte[] name, CommandSpec command) {}

  /**
   * Fills the table; called once, before any command runs.
   *
   * @param commands all top-level commands, which contain their subcommands
   * @param renamed maps original to new names, in lower case; an empty new name removes the command
   */
  public void define(Collection<CommandSpec> commands, Map<String, String> renamed) {
    for (CommandSpec command : commands) {
      String name = Bytes.lower(renamed.getOrDefault(command.name(), command.name()));
      if (!name.equals(command.name())) {
        renamedByName.put(command.name(), command);
      }
      // Disabled commands get an ID too, so that IDs are the same in all servers of a process.
      add(command);
      command.subcommands().values().forEach(this::add);
      if (!name.isEmpty() && byName.put(name, command) != null) {
        throw new IllegalStateException("two commands named " + name);
      }
    }
    mask = Integer.highestOneBit(byName.size() * 8) - 1;
    buckets = new Bucket[mask + 1];
    byName.forEach(
        (name, command) -> {
          byte[] bytes = Bytes.of(name);
          int at = hash(bytes, 0, bytes.length) & mask;
          while (buckets[at] != null) {
            at = (at + 1) & mask;
          }
          buckets[at] = new Bucket(bytes, command);
        });
  }

  /** Records a module; called before any command runs. */
  public void addModule(ModuleInfo module) {
    modules.add(module);
  }

  public List<ModuleInfo> modules() {
    return modules;
  }

  private void add(CommandSpec command) {
    if (all.size() == CAPACITY) {
      throw new IllegalStateException("more than " + CAPACITY + " commands");
    }
    command.setId(all.size());
    all.add(command);
  }

  private static int hash(byte[] a, int off, int len) {
    int h = len;
    for (int i = off, end = off + len; i < end; i++) {
      h = h * 31 + (a[i] | 0x20);
    }
    return h ^ h >>> 15;
  }

  /** The command with this name, ignoring case, or null. */
  public @Nullable CommandSpec find(byte[] a, int off, int len) {
    if (len > NAME_MAX) {
      return null;
    }
    for (int at = hash(a, off, len) & mask; ; at = (at + 1) & mask) {
      Bucket bucket = buckets[at];
      if (bucket == null) {
        return null;
      }
      byte[] name = bucket.name;
      if (name.length == len && equalIgnoreCase(a, off, name)) {
        return bucket.command;
      }
    }
  }

  /** The command that has this name now, or had it before commands were renamed or removed. */
  public @Nullable CommandSpec findOriginal(byte[] a, int off, int len) {
    CommandSpec command = find(a, off, len);
    return command != null || renamedByName.isEmpty()
        ? command
        : renamedByName.get(Bytes.lower(Bytes.string(a, off, len)));
  }

  /**
   * A command by the name that it had before commands were renamed, or its subcommand by {@code
   * container|name}, ignoring case. Takes time proportional to the number of commands.
   */
  public @Nullable CommandSpec findByOriginalName(String name) {
    return all.stream()
        .filter(command -> command.fullName().equalsIgnoreCase(name))
        .findFirst()
        .orElse(null);
  }

  /** Whether the command that had this lower-case name has been renamed or removed. */
  public boolean isRenamed(String name) {
    return renamedByName.containsKey(name);
  }

  /** Whether any commands have been renamed or removed. */
  public boolean isRenaming() {
    return !renamedByName.isEmpty();
  }

  private static boolean equalIgnoreCase(byte[] a, int off, byte[] name) {
    for (int i = 0; i < name.length; i++) {
      if (a[off + i] != name[i] && Bytes.lower(a[off + i]) != name[i]) {
        return false;
      }
    }
    return true;
  }

  /** A command by name, or a subcommand by {@code container|name}, ignoring case. */
  public @Nullable CommandSpec find(String name) {
    String lower = Bytes.lower(name);
    int bar = lower.indexOf('|');
    if (bar < 0) {
      return byName.get(lower);
    }
    CommandSpec container = byName.get(lower.substring(0, bar));
    return container == null ? null : container.subcommands().get(lower.substring(bar + 1));
  }

  /** The commands without their subcommands. */
  public Collection<CommandSpec> commands() {
    return Collections.unmodifiableCollection(byName.values());
  }

  /** Commands and subcommands, including removed ones; the index is {@link CommandSpec#id}. */
  public List<CommandSpec> all() {
    return Collections.unmodifiableList(all);
  }
}
