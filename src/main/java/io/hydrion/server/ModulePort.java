package io.hydrion.server;

import java.util.function.Consumer;

/**
 * A TCP port on which a module speaks a protocol of its own. It is opened on the addresses of
 * {@code bind}.
 *
 * @param protocol the protocol's name, for the log
 * @param handler serves one client on a virtual thread; the connection closes when it returns
 */
public record ModulePort(String protocol, int number, Consumer<BlockingConnection> handler) {}
