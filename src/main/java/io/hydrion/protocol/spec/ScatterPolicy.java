package io.hydrion.protocol.spec;

/**
 * How a cluster runs a command that spans several nodes. The request_policy and response_policy
 * tips cannot serve for this: they are Redis's advice to clients, and many commands that have them,
 * such as PING and CONFIG SET, are not scattered.
 */
public record ScatterPolicy(Target target, Merge merge) {
  /** The policy of commands that run on one node. */
  public static final ScatterPolicy NONE = new ScatterPolicy(Target.ONE_NODE, Merge.FIRST);

  /** The nodes to which the command is sent. */
  public enum Target {
    /** The command runs on a single cluster node. */
    ONE_NODE,

    /** The command is split by the slots of its keys, and each part goes to its slot's owner. */
    KEY_OWNERS,

    /**
     * Like {@link #KEY_OWNERS}, but only if cluster-split-commands is enabled, because the command
     * is no longer atomic when it is split.
     */
    KEY_OWNERS_IF_ALLOWED,

    /** The command goes to every primary that has slots. */
    PRIMARIES,

    /**
     * The command goes to every primary, as with {@link #PRIMARIES}, but only if some of the
     * client's writes have been forwarded to other nodes.
     */
    PRIMARIES_AFTER_WRITES,

    /** The command goes to every node that may run the client's scripts. */
    SCRIPT_NODES,

    /** Each call goes to the owner of the slot that its cursor has reached. */
    CURSOR_OWNER
  }

  /**
   * How the nodes' replies are merged. Unless stated otherwise, any error stands for all replies.
   */
  public enum Merge {
    /** The first node's reply stands for all replies. */
    FIRST,

    /** A single success is enough. Without one, an error other than NOTBUSY is preferred. */
    ONE_SUCCEEDED,

    /** One of the non-null replies is picked at random. */
    RANDOM,

    /** The integer replies are added. */
    SUM,

    /** The smallest integer is returned, element by element for arrays. */
    MIN,

    /** The array replies are concatenated. */
    CONCATENATE,

    /** The replies have one element per key, and the elements are put in the order of the keys. */
    KEY_ORDER
  }
}
