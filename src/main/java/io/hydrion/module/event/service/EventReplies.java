package io.hydrion.module.event.service;

import io.hydrion.execution.session.Session;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.group.GroupException;
import io.hydrion.module.event.store.NoAnswerException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Writes events and subscription messages in RESP. */
public final class EventReplies {
  private static final byte[] POSITION = encoded("position");
  private static final byte[] STREAM = encoded("stream");
  private static final byte[] VERSION = encoded("version");
  private static final byte[] ID = encoded("id");
  private static final byte[] TYPE = encoded("type");
  private static final byte[] TIME = encoded("time");
  private static final byte[] METADATA = encoded("metadata");
  private static final byte[] DATA = encoded("data");

  private EventReplies() {}

  /** Encodes the name of a field once, since names are half of an event's elements. */
  private static byte[] encoded(String name) {
    RespWriter out = new RespWriter();
    out.bulk(name);
    return out.toBytes();
  }

  /** Writes an event as a RESP map. */
  public static void event(RespWriter out, Event event) {
    if (event.isCheckpoint()) {
      out.map(1);
      out.bulk("checkpoint");
      out.bulk(event.checkpoint());
      return;
    }
    boolean hasMetadata = !event.metadata().isEmpty();
    boolean isNotice = event.isDeletion() || event.isTruncation();
    out.map(7 + (hasMetadata ? 1 : 0) + (isNotice ? 1 : 0));
    out.raw(POSITION);
    out.integer(event.position());
    out.raw(STREAM);
    out.bulk(Bytes.utf8(event.stream()));
    out.raw(VERSION);
    out.integer(event.version());
    out.raw(ID);
    out.bulk(Bytes.utf8(event.id()));
    out.raw(TYPE);
    out.bulk(Bytes.utf8(event.type()));
    out.raw(TIME);
    out.integer(event.timeMillis());
    if (hasMetadata) {
      out.raw(METADATA);
      out.bulk(Bytes.utf8(event.metadata()));
    }
    out.raw(DATA);
    out.bulk(event.data());
    if (isNotice) {
      out.bulk(event.isDeletion() ? "deleted" : "truncated");
      out.integer(1);
    }
  }

  /**
   * An event that is pushed to a subscriber.
   *
   * @param stream what it has subscribed to; null: all events
   */
  static void message(RespWriter out, @Nullable String stream, Event event) {
    out.push(3);
    out.bulk(event.isCaughtUp() ? "caughtup" : event.isCheckpoint() ? "checkpoint" : "event");
    name(out, stream);
    if (event.isCaughtUp()) {
      out.nil();
    } else if (event.isCheckpoint()) {
      out.bulk(event.checkpoint());
    } else {
      event(out, event);
    }
  }

  /** Tells a subscriber why its subscription ends. */
  static void error(RespWriter out, @Nullable String stream, String error) {
    out.push(3);
    out.bulk("event.error");
    name(out, stream);
    out.bulk(Bytes.utf8(error));
  }

  /**
   * Tells a client that a subscription has begun or ended, and how many it has now.
   *
   * @param what the command in lower case
   */
  public static void confirmation(
      RespWriter out, String what, @Nullable String stream, Session session) {
    boolean muted = out.isMuted();
    out.setMuted(false); // like SUBSCRIBE, confirm despite CLIENT REPLY OFF
    out.push(3);
    out.bulk(what);
    name(out, stream);
    out.integer(session.subscriptions().eventSubscriptions());
    out.setMuted(muted);
  }

  private static void name(RespWriter out, @Nullable String stream) {
    if (stream == null) {
      out.nil();
    } else {
      out.bulk(Bytes.utf8(stream));
    }
  }

  /** The error reply for a failure of the store. */
  public static String error(Throwable thrown) {
    Throwable why =
        thrown instanceof CompletionException e && e.getCause() != null ? e.getCause() : thrown;
    if (why instanceof GroupException) {
      return String.valueOf(why.getMessage());
    } else if (why instanceof AppendException && why.getCause() instanceof NoAnswerException lost) {
      return "INDOUBT The events may or may not have been written: " + lost.getMessage();
    } else if (why instanceof AppendException refusal) {
      String text = String.valueOf(refusal.getMessage());
      return switch (refusal.reason()) {
        case WRONG_VERSION -> "WRONGVERSION " + withVersion(refusal);
        case STREAM_EXISTS -> "STREAMEXISTS " + withVersion(refusal);
        case STREAM_NOT_FOUND -> "NOSTREAM " + text;
        case DUPLICATE_ID -> "DUPLICATEID " + text;
        case BUSY -> "TRYAGAIN " + text;
        case NOT_WRITTEN, FAILED, DIVERGED -> "IOERR " + Printable.withoutDirectories(text);
        case READ_ONLY -> "READONLY " + text;
        case NO_REPLICAS, UNCONFIRMED -> text;
        case CLOSED -> "ERR " + text;
      };
    }
    return why instanceof IOException
        ? (why instanceof NoAnswerException ? "TRYAGAIN " : "IOERR ")
            + Printable.withoutDirectories(String.valueOf(why.getMessage()))
        : "ERR " + why.getMessage();
  }

  private static String withVersion(AppendException refusal) {
    return refusal.getMessage() + ", the current version is " + refusal.currentVersion();
  }
}
