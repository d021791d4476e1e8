package io.hydrion.module.sketch.command;

import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.sketch.Quota;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Adds a command's items to a sketch one by one, stopping at the first failure. Only the items
 * before the failure are propagated to the AOF and replicas, and the error is the last element of
 * the reply.
 *
 * @param <T> the result of adding one item
 */
final class ItemBatch<T> {
  private final Request request;
  private final int first;
  private final int step;
  private final List<T> outcomes;
  private boolean hasChanged;
  private @Nullable String error;

  /**
   * Creates a batch over a command's item arguments.
   *
   * @param first the argument index of the first item
   * @param step the number of arguments per item
   */
  ItemBatch(Request request, int first, int step) {
    this.request = request;
    this.first = first;
    this.step = step;
    int count = (request.argc() - first) / step;
    request.budget().reserve((long) Long.BYTES * count);
    outcomes = new ArrayList<>(count);
  }

  /**
   * Adds the items until one fails.
   *
   * @param add adds the item at an argument index, or throws and changes nothing
   */
  ItemBatch<T> add(Entry entry, IntFunction<T> add, Predicate<T> isChange) {
    try {
      for (int i = first; i < request.argc(); i += step) {
        outcomes.add(addEvicting(add, i));
        hasChanged |= isChange.test(outcomes.getLast());
      }
    } catch (CommandError e) {
      error = e.getMessage();
    } catch (Quota.ExceededException e) {
      error = SketchAccess.TOO_MUCH_WORK;
    } catch (NoMemoryException e) {
      if (!hasChanged || request.isReplaying()) {
        throw e;
      }
      error = Errors.of(e);
    } finally {
      if (hasChanged) {
        request.db().signals().changedObject(entry);
      }
    }
    return this;
  }

  /** Once an item has been added, a cache evicts other keys if the value has to grow for more. */
  private T addEvicting(IntFunction<T> add, int i) {
    while (true) {
      try {
        return add.apply(i);
      } catch (NoMemoryException e) {
        if (!hasChanged || !request.memory().isShortOfFreeMemory(e)) {
          throw e;
        }
        boolean hasFreed = request.memory().reclaim(e.bytes());
        request.writeKey(1); // points the command's entry at its record again
        if (!hasFreed) {
          throw e;
        }
      }
    }
  }

  /**
   * Propagates the change to the AOF and replicas as the given command, followed by the key, the
   * given options and the items that succeeded.
   */
  ItemBatch<T> logAs(String command, String... words) {
    if (hasChanged) {
      int count = step * outcomes.size();
      Effects effect =
          request.propagation().effect(2 + words.length + count).word(command).argument(request, 1);
      for (String word : words) {
        effect.word(word);
      }
      effect.arguments(request, first, first + count);
    }
    return this;
  }

  /**
   * Writes the per-item results as an array, or as a single value if the command always takes
   * exactly one item.
   */
  void reply(RespWriter out, Consumer<T> element) {
    if (request.command().arity() < 0) {
      out.array(outcomes.size() + (error == null ? 0L : 1L));
    }
    outcomes.forEach(element);
    if (error != null) {
      // Do not count the error during replay: Redis also replicates adds that failed because the
      // filter was full.
      out.error(error, !request.isReplaying());
    }
  }
}
