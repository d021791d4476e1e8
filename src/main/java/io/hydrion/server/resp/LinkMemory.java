package io.hydrion.server.resp;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import java.util.function.LongSupplier;

/**
 * Accounts for the data in transit to or from another node as a separate client, which may be
 * evicted like any other client. Thread-safe.
 */
final class LinkMemory extends NoOutput {
  private final ClientMemory clients;
  private final LongSupplier unsent;
  private final Runnable evict;
  private final Session account;

  /**
   * @param node the other node's address, for the server log
   * @param evict frees the link's memory; must not block
   */
  LinkMemory(ClientMemory clients, String node, LongSupplier unsent, Runnable evict) {
    this.clients = clients;
    this.unsent = unsent;
    this.evict = evict;
    account = new Session(0, this, new SessionAddresses(node, node, false, false), 0);
    account.labels().setName("link-to-node");
  }

  /** Starts counting the link's buffers as client memory, until {@link #end}. */
  void begin() {
    clients.track(account);
  }

  /** Updates the client memory accounting after the link's unsent data has grown. */
  void update() {
    clients.update(account);
  }

  /**
   * Charges the buffer for incoming replies to the link. Returns false if the link has been
   * evicted.
   */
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
