package io.hydrion.cluster;

/**
 * The details that a node announces about itself, which may change.
 *
 * @param host an IP address that clients can reach
 * @param port for RESP
 * @param busPort for other nodes
 * @param hostname as announced; empty: none
 * @param zone its failure domain, such as a data center; empty: unknown
 * @param weight its capacity, which determines its share of the slots; 0: it gets none
 *     automatically
 */
public record NodeInfo(
    String host, int port, int busPort, String hostname, String zone, int weight) {}
