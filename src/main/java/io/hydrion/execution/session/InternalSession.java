package io.hydrion.execution.session;

/** The session that represents the server itself. */
public final class InternalSession {
  public static final Session SESSION = new Session(0, new NoOutput(), SessionAddresses.NONE, 0);

  private InternalSession() {}
}
