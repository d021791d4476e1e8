package io.hydrion.cli.backup;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Restores some keys of a backup into a deployment that is in use. It changes no setting there, so
 * keys go on expiring, and a second run continues a failed one. Not thread-safe.
 */
public final class PartialRestore {
  private final Restore backup;
  private final Progress progress;
  private final byte[] pattern;

  /** The only database of the backup to restore; null for all. */
  private final @Nullable Integer database;

  private long matches;

  /**
   * @param pattern selects keys as in SCAN; null for all
   * @param database selects a database by its number in the backup
   * @param store selects a database by the name of its store
   */
  public PartialRestore(
      Restore backup,
      @Nullable String pattern,
      @Nullable Integer database,
      @Nullable String store,
      Progress progress)
      throws TransferException {
    this.backup = backup;
    this.progress = progress;
    this.pattern = Bytes.utf8(pattern == null ? "*" : pattern);
    this.database = store == null ? database : Integer.valueOf(numberOf(store));
  }

  private int numberOf(String store) throws TransferException {
    for (StoreDefinition each : backup.stores()) {
      if (each.name().equals(store)) {
        return each.number();
      }
    }
    if (store.equals(StoreDefinition.DEFAULT_NAME)) {
      return 0;
    }
    throw new TransferException(
        "the backup has no store '%s'; its stores are %s"
            .formatted(
                store, backup.stores().stream().map(StoreDefinition::name).distinct().toList()));
  }

  /** Reports how many keys are selected. */
  public void count() throws IOException {
    forEachKey(key -> {});
    progress.say("Selected keys, including any that have expired: " + matches + ".");
  }

  /**
   * @param replaces whether to overwrite the keys that the target has
   * @param allowsEviction whether the target may evict other keys for them
   */
  public void into(Deployment target, boolean replaces, boolean allowsEviction) throws IOException {
    Destination destination = new Destination(target, progress, false);
    KeyMerge keys = new KeyMerge(replaces);
    try (CommandRouter router = destination.newRouter(client -> {})) {
      try {
        send(destination, router, keys, new Headroom(router, allowsEviction));
        destination.persist(router);
        destination.requireSamePrimaries(router);
      } finally {
        reportEvictions(
            destination, router); // sends the queued keys, which the counts must include
        progress.say(
            "Keys restored: %s%s. Expired since the backup: %s."
                .formatted(
                    keys.restored,
                    replaces
                        ? ", of which %s have replaced a key".formatted(keys.replaced)
                        : ". Left as the target has them, without --replace: " + keys.kept,
                    keys.expired));
      }
    }
    progress.say("Events, functions, search indexes, views and users are left as they were.");
  }

  private void reportEvictions(Destination destination, CommandRouter router) {
    try {
      long evicted = destination.evicted(router);
      if (evicted > 0) {
        progress.say("The target has evicted " + evicted + " keys meanwhile.");
      }
    } catch (IOException e) {
      progress.say("The target does not tell whether it has evicted keys: " + e.getMessage());
    }
  }

  private void send(Destination destination, CommandRouter router, KeyMerge keys, Headroom headroom)
      throws IOException {
    Map<Integer, Place> places = new HashMap<>();
    forEachKey(
        key -> {
          Place place = places.get(key.database());
          if (place == null) {
            place = place(router, key.database());
            places.put(key.database(), place);
          }
          destination.requireSupported(key);
          headroom.require(key, place.store);
          keys.add(router, place.database, key);
          progress.update(() -> "Read " + matches + " selected keys");
        });
  }

  /** A database of the target, and the name of its store if it has one. */
  private record Place(int database, @Nullable String store) {}

  /** Finds the place for a database of the backup. A store is found by its name, or created. */
  private Place place(CommandRouter router, int number) throws IOException {
    Map<String, Integer> own = TargetStores.numbers(router.primaries().getFirst());
    if (number == 0) {
      return new Place(0, StoreDefinition.DEFAULT_NAME);
    }
    for (StoreDefinition store : backup.stores()) {
      if (store.number() == number) {
        Integer found = own.get(store.name());
        return new Place(found != null ? found : create(router, store), store.name());
      }
    }
    if (own.containsValue(number)) {
      throw new TransferException("database " + number + " is a store in the target only");
    }
    return new Place(number, null);
  }

  /** Creates a store and returns its number. Clients know the old one, so it gets that if free. */
  private int create(CommandRouter router, StoreDefinition store) throws IOException {
    List<String> words = new ArrayList<>(List.of("STORE.CREATE", store.name()));
    words.addAll(store.options().words());
    NodeClient node = router.primaries().getFirst();
    Object[] numbered =
        Stream.concat(words.stream(), Stream.of("NUMBER", store.number())).toArray();
    if (node.attempt(numbered) instanceof ReplyError) {
      node.call(words.toArray());
    }
    TargetStores.await(router, store);
    int number = Objects.requireNonNull(TargetStores.numbers(node).get(store.name()));
    progress.say("Created the store '%s' as database %s.".formatted(store.name(), number));
    return number;
  }

  private void forEachKey(CommandRouter.Handler<RdbPayloads.Key> handler) throws IOException {
    backup.readKeys(
        name -> Glob.matches(pattern, name),
        new RdbPayloads.Sink() {
          @Override
          public void key(RdbPayloads.Key key) throws IOException {
            if (database == null || database == key.database()) {
              matches++;
              handler.accept(key);
            }
          }

          @Override
          public void function(byte[] code) {}

          @Override
          public void auxField(String name, RdbString value) {}
        });
    if (matches == 0) {
      throw new TransferException("the backup has no such keys");
    }
  }
}
