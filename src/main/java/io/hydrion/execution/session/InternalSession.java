package io.hydrion.execution.session;

/** The session that represents the server itself. */
public final class InternalSession {
  public static final Session SESSION =
      new Session(0, new NoOutput(), "?:0", "?:0", true, false, 0);

  private InternalSession() {}
}
