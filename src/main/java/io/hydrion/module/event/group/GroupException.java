package io.hydrion.module.event.group;

/**
 * Refuses an operation on a consumer group. The message begins with an error code, such as NOGROUP.
 */
public final class GroupException extends RuntimeException {
  private static final long serialVersionUID = 1;

  GroupException(String message) {
    super(message, null, false, false);
  }
}
