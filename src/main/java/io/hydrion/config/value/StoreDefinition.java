package io.hydrion.config.value;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A named store as STORE.CREATE, the configuration and snapshots describe it.
 *
 * @param number its database; {@link #ANY_NUMBER} if the server is to choose one
 * @param id in a cluster, distinguishes the store from earlier ones with the same name or number;
 *     or {@link #NO_ID}
 */
public record StoreDefinition(String name, int number, StoreOptions options, long id) {
  /** The name of database 0. */
  public static final String DEFAULT_NAME = "default";

  public static final int ANY_NUMBER = -1;
  public static final long NO_ID = 0;

  /** The exclusive upper bound of store IDs. */
  public static final long ID_LIMIT = 1_000_000_000_000_000_000L;

  /** The maximum length of a store name. */
  public static final int NAME_MAX = 64;

  /** The definition of the default store (database 0) before any STORE.ALTER. */
  public static final StoreDefinition DEFAULT =
      new StoreDefinition(DEFAULT_NAME, 0, StoreOptions.PLAIN);

  /**
   * Validates the definition.
   *
   * @throws IllegalArgumentException with a message for the client
   */
  public StoreDefinition {
    if (!isName(name)) {
      throw new IllegalArgumentException(
          "the name of a store begins with a letter, and has up to 64 letters, digits, '_', '-'"
              + " and '.'");
    } else if (name.equals(DEFAULT_NAME) != (number == 0)) {
      throw new IllegalArgumentException("database 0 is the store 'default'");
    } else if (number == 0 && !options.persists()) {
      throw new IllegalArgumentException(
          "the directives save and appendonly decide whether the default store is persisted");
    }
  }

  public StoreDefinition(String name, int number, StoreOptions options) {
    this(name, number, options, NO_ID);
  }

  /** The same store with other options. */
  public StoreDefinition with(StoreOptions next) {
    return new StoreDefinition(name, number, next, id);
  }

  public StoreDefinition withId(long next) {
    return new StoreDefinition(name, number, options, next);
  }

  /** Whether a store can have this name. */
  public static boolean isName(String text) {
    return text.length() <= NAME_MAX && text.matches("[A-Za-z][\\w.-]*");
  }

  /**
   * Parses the arguments of STORE.CREATE: a name, and pairs of an option and its value.
   *
   * @throws IllegalArgumentException with a message for the client
   */
  public static StoreDefinition of(List<String> words) {
    String name = words.getFirst();
    int number = name.equals(DEFAULT_NAME) ? 0 : ANY_NUMBER;
    List<String> options = new ArrayList<>();
    long id = NO_ID;
    for (int i = 1; i < words.size(); i += 2) {
      if (words.get(i).equals("id")
          && i + 1 < words.size()
          && words.get(i + 1).matches("\\d{1,18}")) {
        id = Long.parseLong(words.get(i + 1));
      } else if (!words.get(i).equalsIgnoreCase("number")) {
        options.addAll(words.subList(i, Math.min(i + 2, words.size())));
      } else if (i + 1 < words.size() && words.get(i + 1).matches("\\d{1,9}")) {
        number = Integer.parseInt(words.get(i + 1));
      } else {
        throw new IllegalArgumentException("NUMBER must be the number of a database");
      }
    }
    return new StoreDefinition(name, number, StoreOptions.PLAIN.with(options), id);
  }

  /** Parses a store definition in the format of {@link #text}. */
  public static StoreDefinition of(String text) {
    return of(List.of(text.split(" ", -1)));
  }

  /**
   * Returns this definition as the arguments that {@link #of(List)} parses. The store must already
   * have its database number.
   */
  public List<String> words() {
    List<String> words = new ArrayList<>(List.of(name, "number", Integer.toString(number)));
    words.addAll(options.words());
    if (id != NO_ID) {
      words.addAll(List.of("id", Long.toString(id)));
    }
    return words;
  }

  /** Returns the command that creates this store on another server. */
  public List<String> command() {
    return number == 0
        ? alteration()
        : Stream.concat(Stream.of("STORE.CREATE"), words().stream()).toList();
  }

  /** Returns the STORE.ALTER command that sets this store's options. */
  public List<String> alteration() {
    return Stream.concat(Stream.of("STORE.ALTER", name), options.words().stream()).toList();
  }

  /** Returns the definition as one line of space-separated arguments. */
  public String text() {
    return String.join(" ", words());
  }
}
