package io.hydrion.execution.session;

/** Whether a client gets replies (CLIENT REPLY). Part of a {@link Session}. */
public final class ReplyControl {
  /** The mode set by CLIENT REPLY. */
  enum ReplyMode {
    ON,
    OFF,
    SKIP_NEXT,
    SKIPPING
  }

  private volatile ReplyMode replyMode = ReplyMode.ON;
  private final Session session;

  ReplyControl(Session session) {
    this.session = session;
  }

  /** Turns replies on (CLIENT REPLY ON). */
  public void replyOn() {
    setReplyMode(ReplyMode.ON);
  }

  /** Turns replies off (CLIENT REPLY OFF). */
  public void replyOff() {
    setReplyMode(ReplyMode.OFF);
  }

  /** Drops the reply to the next command, unless replies are off (CLIENT REPLY SKIP). */
  public void skipNextReply() {
    if (replyMode != ReplyMode.OFF) {
      setReplyMode(ReplyMode.SKIP_NEXT);
    }
  }

  /** Whether replies are on. */
  public boolean takesReplies() {
    return replyMode == ReplyMode.ON;
  }

  /** Begins the reply to a command; returns whether to drop it. */
  public boolean beginReply() {
    if (replyMode == ReplyMode.SKIP_NEXT) {
      replyMode = ReplyMode.SKIPPING;
    }
    return replyMode != ReplyMode.ON;
  }

  /**
   * Updates the CLIENT REPLY SKIP state after a command, unless the client is blocked and its reply
   * is still to come.
   */
  public void endReply() {
    if (replyMode == ReplyMode.SKIPPING && !session.awaitsReply()) {
      setReplyMode(session.isPostponed() ? ReplyMode.SKIP_NEXT : ReplyMode.ON);
    }
  }

  private void setReplyMode(ReplyMode mode) {
    replyMode = mode;
    session.restrict(Session.MUTED, mode != ReplyMode.ON);
  }

  /** Ends CLIENT REPLY SKIP once a blocking command has replied. */
  void resume() {
    if (replyMode == ReplyMode.SKIPPING) {
      setReplyMode(ReplyMode.ON);
    }
  }
}
