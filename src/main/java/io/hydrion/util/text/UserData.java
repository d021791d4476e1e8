package io.hydrion.util.text;

/**
 * A parameter of a log message that may hold a key, a value, or the name of a client or a user.
 * With {@code hide-user-data-from-log}, it is redacted, as is any text in single quotes.
 */
public record UserData(String text) {
  @Override
  public String toString() {
    return text;
  }
}
