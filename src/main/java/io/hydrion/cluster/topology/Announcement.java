package io.hydrion.cluster.topology;

import io.hydrion.config.Settings;
import io.hydrion.util.io.Addresses;

/** The information that a node announces to the others, based on its settings. */
public final class Announcement {
  private static final int BUS_PORT_DISTANCE = 10_000;

  private Announcement() {}

  public static NodeInfo of(Settings settings) {
    int port = portOr("cluster-announce-port", settings, settings.port());
    return new NodeInfo(
        host(settings),
        port,
        portOr("cluster-announce-bus-port", settings, busPort(settings)),
        settings.text("cluster-announce-hostname"),
        settings.text("cluster-zone"),
        (int) settings.number("cluster-weight"),
        settings.flag("cluster-replica-no-failover"));
  }

  /** The port on which this node listens for others. */
  public static int busPort(Settings settings) {
    return portOr("cluster-port", settings, settings.port() + BUS_PORT_DISTANCE);
  }

  private static int portOr(String directive, Settings settings, int otherwise) {
    int port = (int) settings.number(directive);
    return port == 0 ? otherwise : port;
  }

  private static String host(Settings settings) {
    String announced = settings.text("cluster-announce-ip");
    return announced.isEmpty() ? Addresses.reachable(settings.bind()) : announced;
  }
}
