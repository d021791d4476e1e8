package io.hydrion.security.acl;

import static io.hydrion.config.Directives.ACLLOG_MAX_LEN;

import io.hydrion.config.Settings;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Records denied requests for ACL LOG and the INFO counters. Thread-safe. */
public final class AclLog {
  /** Similar denials within this time share one ACL LOG entry. */
  private static final long SIMILAR_MILLIS = 60_000;

  /** The number of recent ACL LOG entries that are searched for one to merge a new denial into. */
  private static final int SEARCHED_MAX = 10;

  /** Longer names of keys, channels and users, and descriptions of clients, are cut. */
  public static final int TEXT_MAX = 4096;

  /** Where a command was refused. */
  public enum Context {
    TOPLEVEL,
    MULTI,
    LUA;

    @Override
    public String toString() {
      return Bytes.lower(name());
    }
  }

  /**
   * An ACL LOG entry for one denial or several similar ones.
   *
   * @param object the command, key or channel, with one character per byte
   * @param client the last client, as CLIENT LIST shows it
   * @param id the entry's sequence number since startup
   */
  public record Entry(
      long count,
      Denial.Reason reason,
      Context context,
      String object,
      String user,
      String client,
      long id,
      long createdMillis,
      long updatedMillis) {
    private boolean isSimilar(
        Denial.Reason otherReason, Context otherContext, String otherObject, String otherUser) {
      return reason == otherReason
          && context == otherContext
          && object.equals(otherObject)
          && user.equals(otherUser);
    }
  }

  private final Settings settings;
  private final Deque<Entry> entries = new ArrayDeque<>();
  private final long[] counts = new long[Denial.Reason.values().length];
  private long nextId;

  AclLog(Settings settings) {
    this.settings = settings;
  }

  /**
   * Records a denial in the ACL log.
   *
   * @param client supplies the client's description, and is called only if needed
   */
  public synchronized void add(
      Denial.Reason reason,
      Context context,
      String object,
      String user,
      Supplier<String> client,
      long nowMillis) {
    counts[reason.ordinal()]++;
    if (settings.get(ACLLOG_MAX_LEN) > 0) {
      String what = cut(object);
      String who = cut(user);
      Entry old = takeSimilar(reason, context, what, who, nowMillis);
      long count = old == null ? 1 : old.count + 1;
      long id = old == null ? nextId++ : old.id;
      long created = old == null ? nowMillis : old.createdMillis;
      entries.addFirst(
          new Entry(count, reason, context, what, who, cut(client.get()), id, created, nowMillis));
    }
    while (entries.size() > settings.get(ACLLOG_MAX_LEN)) {
      entries.removeLast();
    }
  }

  private static String cut(String text) {
    return Printable.abbreviate(text, TEXT_MAX);
  }

  private @Nullable Entry takeSimilar(
      Denial.Reason reason, Context context, String object, String user, long nowMillis) {
    Iterator<Entry> newest = entries.iterator();
    for (int i = 0; i < SEARCHED_MAX && newest.hasNext(); i++) {
      Entry entry = newest.next();
      if (entry.isSimilar(reason, context, object, user)
          && Math.abs(nowMillis - entry.updatedMillis) <= SIMILAR_MILLIS) {
        newest.remove();
        return entry;
      }
    }
    return null;
  }

  /** The newest entries, newest first. */
  public synchronized List<Entry> newest(long count) {
    return new ArrayList<>(entries).subList(0, (int) Math.min(count, entries.size()));
  }

  public synchronized void clear() {
    entries.clear();
  }

  /** Returns the number of ACL denials with the given reason. */
  public synchronized long count(Denial.Reason reason) {
    return counts[reason.ordinal()];
  }

  /** Resets the counters (CONFIG RESETSTAT). */
  public synchronized void resetCounts() {
    Arrays.fill(counts, 0);
  }
}
