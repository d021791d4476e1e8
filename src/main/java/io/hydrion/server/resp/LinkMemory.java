package io.hydrion.server.resp;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import java.util.function.LongSupplier;

/**
 * Counts what is on its way to or from another node as a client of its own, which may be evicted
 * like any other. Thread-safe.
 */
final class LinkMemory extends NoOutput {
  private final ClientMemory clients;
  private final LongSupplier unsent;
  private final Runnable evict;
  private final Session account;

  /**
   * @param node its address, for the log
   * @param evict frees the memory; it must not block
   */
  LinkMemory(ClientMemory clients, String node, LongSupplier unsent, Runnable evict) {
    this.clients = clients;
    this.unsent = unsent;
    this.evict = evict;
    account = new Session(0, this, new SessionAddresses(node, node, false, false), 0);
    account.labels().setName("link-to-node");
  }

  /** Counts it until {@link #end}. */
  void begin() {
    clients.track(account);
  }

  /** Reports that more bytes are unsent. */
  void update() {
    clients.update(account);
  }

  /** Counts the buffer for replies; false if it has been evicted instead. */
  boolean holdInput(long bytes) {
    account.buffers().queryCapacity = bytes;
    update();
    return !account.isCutOff();
  }

  void end() {
    clients.forget(account);
  }

  @Override
  public long pendingBytes() {
    return unsent.getAsLong();
  }

  @Override
  public void close(boolean gently) {
    evict.run();
  }
}
