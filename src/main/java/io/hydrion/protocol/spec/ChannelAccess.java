package io.hydrion.protocol.spec;

/** How a command uses the pub/sub channels that its arguments name. */
public enum ChannelAccess {
  /** The command neither publishes nor subscribes to channels. */
  NONE,

  /** The command publishes to the channel in its first argument. */
  PUBLISH,

  /** All arguments are channels, to which the command subscribes. */
  SUBSCRIBE,

  /** All arguments are channel patterns, to which the command subscribes. */
  SUBSCRIBE_PATTERNS;

  public boolean subscribes() {
    return this == SUBSCRIBE || this == SUBSCRIBE_PATTERNS;
  }

  /** Returns how many arguments of a call, from index 1 on, are channels or patterns. */
  public int count(Arguments arguments) {
    return switch (this) {
      case NONE -> 0;
      case PUBLISH -> Math.min(1, arguments.argc() - 1);
      case SUBSCRIBE, SUBSCRIBE_PATTERNS -> arguments.argc() - 1;
    };
  }
}
