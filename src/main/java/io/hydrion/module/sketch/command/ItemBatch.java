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
 * Adds the items of a command one by one, up to the first that fails. Only those before it are
 * logged, and its error is the last element of the reply.
 *
 * @param <T> the outcome for an item
 */
final class ItemBatch<T> {
  private final Request request;
  private final int first;
  private final int step;
  private final List<T> outcomes;
  private boolean hasChanged;
  private @Nullable String error;

  /**
   * @param first the position of the first item
   * @param step how many arguments an item has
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
   * @param add adds the item at a position, or throws and changes nothing
   */
  ItemBatch<T> add(Entry entry, IntFunction<T> add, Predicate<T> isChange) {
    try {
      for (int i = first; i < request.argc(); i += step) {
        outcomes.add(add.apply(i));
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
        request.db().changedObject(entry);
      }
    }
    return this;
  }

  /** Logs a command with the key, some words, and the items that have not failed. */
  ItemBatch<T> logAs(String command, String... words) {
    if (hasChanged) {
      int count = step * outcomes.size();
      Effects effect = request.effect(2 + words.length + count).word(command).argument(request, 1);
      for (String word : words) {
        effect.word(word);
      }
      effect.arguments(request, first, first + count);
    }
    return this;
  }

  /** Replies an array, unless the command always has a single item. */
  void reply(RespWriter out, Consumer<T> element) {
    if (request.command().arity() < 0) {
      out.array(outcomes.size() + (error == null ? 0L : 1L));
    }
    outcomes.forEach(element);
    if (error != null) {
      out.error(error, !request.isReplaying()); // Redis replicates what has found a filter full
    }
  }
}
