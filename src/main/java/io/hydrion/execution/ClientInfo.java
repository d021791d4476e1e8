package io.hydrion.execution;

import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.tracking.Tracker;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.text.Printable;
import org.jspecify.annotations.Nullable;

/** A client as CLIENT LIST and CLIENT INFO show it: one line of {@code field=value} pairs. */
public final class ClientInfo {
  /*
   * Three fields need explanation, since clients have no buffers of their own: input and replies are
   * kept in buffers of the client's thread. So qbuf is the client's input that has not been processed,
   * wherever it is, and rbs and rbp are what its largest recent replies used of the thread's buffer,
   * rounded up as Redis would size a buffer for them.
   */

  /** Measured: the memory of an idle connection, including Netty's objects. */
  private static final long IDLE_BYTES = 2000;

  private static final int REPLY_BUFFER_MIN = 1024;
  private static final int REPLY_BUFFER_MAX = 16 * 1024;

  private ClientInfo() {}

  /** Returns a client's CLIENT LIST line, without the newline. */
  public static String of(Session session, Request request) {
    Sessions sessions = request.worker().context().sessions();
    boolean self = session == request.worker().current();
    long seconds = request.now() / 1000;
    long input = self ? request.worker().inputBytes() : session.buffers().queryBytes;
    long inputFree =
        self
            ? request.worker().inputFree()
            : Math.max(0, session.buffers().queryCapacity - session.buffers().queryBytes);
    long arguments = self ? argumentBytes(request) : 0;
    long pending = session.output().pendingBytes();
    boolean resizing = sessions.isReplyBufferResizing();
    long peak =
        session.buffers().replyPeak(request.now(), resizing ? sessions.replyPeakResetMillis() : -1);
    long queued = session.memory().queuedBytes() + session.memory().namesBytes();
    long memory = IDLE_BYTES + session.buffers().queryCapacity + arguments + queued + pending;
    StringBuilder to = new StringBuilder();
    to.append("id=").append(session.id());
    to.append(" addr=").append(session.address());
    to.append(" laddr=").append(session.addresses().local());
    to.append(" fd=").append(session.output().descriptor());
    // As in Redis, a label is checked and shown only up to its first zero byte.
    to.append(" name=").append(Printable.upToZero(session.labels().name()));
    to.append(" age=").append(Math.max(0, seconds - session.activity().createdMillis() / 1000));
    to.append(" idle=").append(Math.max(0, seconds - session.activity().lastActiveMillis() / 1000));
    to.append(" flags=").append(flags(session));
    to.append(" db=").append(session.database());
    to.append(" sub=").append(session.subscriptions().channelCount());
    to.append(" psub=").append(session.subscriptions().patternCount());
    to.append(" ssub=").append(session.subscriptions().shardChannelCount());
    to.append(" multi=").append(session.queuedCommands());
    to.append(" watch=").append(session.watched().watchedKeys());
    to.append(" qbuf=").append(input);
    to.append(" qbuf-free=").append(inputFree);
    to.append(" argv-mem=").append(arguments);
    to.append(" multi-mem=").append(session.memory().queuedBytes());
    to.append(" rbs=").append(bufferSize(peak));
    to.append(" rbp=").append(peak);
    to.append(" obl=").append(self ? request.worker().out().length() : 0);
    to.append(" oll=").append(session.output().pendingPieces());
    to.append(" omem=").append(pending);
    to.append(" tot-mem=").append(memory);
    to.append(" events=").append(pending > 0 ? "rw" : "r");
    to.append(" cmd=")
        .append(name(self ? request.worker().running() : session.activity().lastCommand()));
    to.append(" user=").append(session.auth().user());
    to.append(" redir=").append(Tracker.redirectOf(session));
    to.append(" resp=").append(session.isResp3() ? 3 : 2);
    to.append(" lib-name=").append(Printable.upToZero(session.labels().libraryName()));
    to.append(" lib-ver=").append(Printable.upToZero(session.labels().libraryVersion()));
    to.append(" io-thread=").append(session.output().ioThread());
    to.append(" tot-net-in=").append(session.activity().inputBytes);
    to.append(" tot-net-out=").append(session.activity().allOutputBytes());
    long uncounted = self ? request.worker().commandsInBatch() : 0;
    to.append(" tot-cmds=").append(session.activity().allCommands() + uncounted);
    return to.toString();
  }

  private static String name(@Nullable CommandSpec command) {
    return command == null ? "NULL" : command.fullName();
  }

  private static long argumentBytes(Request request) {
    long sum = 0;
    for (int i = 0; i < request.argc(); i++) {
      sum += request.length(i);
    }
    return sum;
  }

  private static int bufferSize(long peak) {
    int size = REPLY_BUFFER_MIN;
    while (size < peak && size < REPLY_BUFFER_MAX) {
      size *= 2;
    }
    return size;
  }

  /**
   * Returns the flags field of CLIENT LIST: a letter for each state that the client is in, or N for
   * none.
   */
  public static String flags(Session session) {
    StringBuilder flags = new StringBuilder();
    if (session.modes().isMonitor) {
      flags.append('O');
    }
    switch (session.peer()) {
      case REPLICA -> flags.append('S');
      case PRIMARY -> flags.append('M');
      case CLIENT, NODE -> {}
    }
    if (session.subscriptions().isSubscribed()) {
      flags.append('P');
    }
    if (session.isInTransaction()) {
      flags.append('x');
    }
    if (session.isSuspended()) {
      flags.append('b');
    }
    Tracker.Mode tracking = Tracker.optionsOf(session).mode();
    if (tracking != Tracker.Mode.OFF) {
      flags.append('t');
    }
    Tracker tracker = Tracker.of(session);
    if (tracker != null && tracker.isRedirectBroken()) {
      flags.append('R');
    }
    if (tracking == Tracker.Mode.BCAST) {
      flags.append('B');
    }
    if (session.watched().isDirty()) {
      flags.append('d');
    }
    if (session.isClosing()) {
      flags.append('c');
    }
    if (session.addresses().isUnix()) {
      flags.append('U');
    }
    if (session.modes().isNoEvict) {
      flags.append('e');
    }
    if (session.modes().isNoTouch) {
      flags.append('T');
    }
    if (session.modes().isImportSource) {
      flags.append('I');
    }
    return flags.isEmpty() ? "N" : flags.toString();
  }
}
