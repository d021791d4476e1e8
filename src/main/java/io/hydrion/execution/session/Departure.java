package io.hydrion.execution.session;

/**
 * How a client has left, from the weakest form to the strongest. A port reports it to {@link
 * Session#leave}, and {@link ClientWait.Reason} decides what follows.
 */
public enum Departure {
  /** The client has closed its sending side. It has probably gone, but may still be reading. */
  END_OF_INPUT,
  /** The thread of an embedded client has given up its current call. The session stays open. */
  INTERRUPT,
  /** The connection is gone, or its request has been cancelled. */
  DISCONNECT,
  /** The server has closed the client, so that none of its commands may begin. */
  CLOSE
}
