package io.hydrion.simulation;

import static io.hydrion.protocol.RespWriter.command;
import static io.hydrion.simulation.SimulatedProcess.current;

import io.hydrion.cluster.proxy.ForwardedClient;
import io.hydrion.cluster.proxy.ForwardingTransport;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Replies;
import io.hydrion.server.LocalConnection;
import io.hydrion.server.resp.RespServer;
import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The connections over which the proxy of a simulated process forwards commands. */
public final class SimulatedLinks implements ForwardingTransport {
  /** The event loop of the other node that serves the links. */
  private static final int LOOP = 1;

  private final SimulatedProcess process = current();
  private final Executor loop = process.newLoop();
  private final List<NodeLink> links = new ArrayList<>();

  private SimulatedLinks() {
    process.onExit(() -> links.forEach(NodeLink::hangUp));
  }

  @Replaces(RespServer.class)
  public static ForwardingTransport nodeLinks(RespServer server) {
    return new SimulatedLinks();
  }

  private NodeLink link(@Nullable ClientOutput client, String use, Node to) {
    return links.stream()
        .filter(link -> link.client == client && link.use.equals(use) && link.leadsTo(to))
        .findAny()
        .orElseGet(() -> new NodeLink(client, use, to, pushed -> {}));
  }

  @Override
  public Sender pooled(ForwardedClient caller, Node to, boolean isConstantTime) {
    return link(caller.output(), "pooled", to);
  }

  @Override
  public Link dedicated(ForwardedClient caller, Node to) {
    return link(caller.output(), "dedicated", to);
  }

  @Override
  public Sender forMessages(Node to) {
    return link(null, "messages", to);
  }

  @Override
  public Link listen(Node to, Consumer<byte[]> pushes) {
    return new NodeLink(null, "pushes", to, pushes);
  }

  private void close(Predicate<NodeLink> which) {
    links.stream().filter(which).toList().forEach(NodeLink::close);
  }

  @Override
  public void forget(ClientOutput output) {
    close(link -> link.client == output);
  }

  /** Does nothing: the commands of a client that has left complete as if it had stayed. */
  @Override
  public void tellDeparture(ClientOutput output) {}

  @Override
  public void probe(Node node) {
    close(link -> link.leadsTo(node) && !process.host.reaches(link.host));
  }

  @Override
  public void disconnect(Node node) {
    close(link -> link.leadsTo(node));
  }

  private final class NodeLink implements Link, LocalConnection.User {
    private final @Nullable ClientOutput client;
    private final String use;
    private final Node to;
    private final Consumer<byte[]> pushes;
    private final Host host;
    private final @Nullable SimulatedProcess server;
    private final Host.Pipe out;
    private final Host.Pipe in;
    private final Deque<Consumer<@Nullable OwnedBytes>> unanswered = new ArrayDeque<>();
    private @Nullable LocalConnection accepted;
    private boolean isClosed;

    NodeLink(@Nullable ClientOutput client, String use, Node to, Consumer<byte[]> pushes) {
      this.client = client;
      this.use = use;
      this.to = to;
      this.pushes = pushes;
      host = process.host.find(to.info().host());
      server = host.process != null && host.process.isAlive() ? host.process : null;
      out = process.host.pipeTo(host);
      in = host.pipeTo(process.host);
      links.add(this);
      if (server == null) {
        out.send(this::closed);
      } else {
        server.onExit(this::closed);
        onServer(this::accept);
      }
    }

    private void accept() {
      accepted = current().sockets.accept(LOOP, this);
      if (accepted == null) {
        closed();
      } else {
        accepted.session().cluster().setDirect(true);
      }
    }

    boolean leadsTo(Node node) {
      return to.id().equals(node.id());
    }

    private void onServer(Runnable task) {
      if (server != null) {
        out.send(() -> server.sockets.loop(LOOP).execute(task));
      }
    }

    private void onClient(Runnable task) {
      in.send(() -> loop.execute(task));
    }

    @Override
    public void send(
        ForwardedClient caller,
        long epoch,
        OwnedBytes commands,
        int count,
        Consumer<@Nullable OwnedBytes> then) {
      if (isClosed) {
        then.accept(NOT_SENT);
        return;
      }
      ByteArrayOutputStream request = new ByteArrayOutputStream();
      request.writeBytes(command("REPLCONF", "cluster-node", "", "", caller.acks().name()));
      if (epoch != 0) {
        request.writeBytes(command("REPLCONF", "cluster-epoch", Long.toString(epoch)));
      }
      request.writeBytes(command("REPLCONF", "cluster-database", "" + caller.database()));
      request.write(commands.array(), 0, commands.length());
      unanswered.add(then);
      onServer(
          () -> {
            if (accepted != null) {
              var _ =
                  accepted
                      .call(request.toByteArray())
                      .thenAccept(replies -> onClient(() -> answer(replies)));
            }
          });
    }

    private void answer(byte[] replies) {
      int last = 0;
      for (int end; (end = Replies.end(replies, last, replies.length)) < replies.length; ) {
        last = end;
      }
      if (!isClosed) {
        unanswered
            .remove()
            .accept(OwnedBytes.wrap(Arrays.copyOfRange(replies, last, replies.length)));
      }
    }

    @Override
    public void send(byte[] messages) {
      onClient(() -> pushes.accept(messages));
    }

    @Override
    public long clientId() {
      return accepted == null ? 0 : accepted.session().id();
    }

    @Override
    public boolean isClosed() {
      return isClosed;
    }

    @Override
    public void endOutput() {
      hangUp();
    }

    void hangUp() {
      onServer(
          () -> {
            if (accepted != null) {
              accepted.close();
            }
          });
    }

    @Override
    public void closed() {
      onClient(this::close);
    }

    @Override
    public void close() {
      if (!isClosed) {
        isClosed = true;
        links.remove(this);
        hangUp();
        loop.execute(
            () -> unanswered.forEach(then -> then.accept(server == null ? NOT_SENT : null)));
      }
    }
  }
}
