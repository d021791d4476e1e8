package io.hydrion.protocol.spec;

import java.util.List;

/**
 * A module, as MODULE LIST, HELLO, INFO and COMMAND LIST show it.
 *
 * @param version 10,000 times the major version, plus 100 times the minor one, plus the patch
 * @param commands without their subcommands
 */
public record ModuleInfo(String name, int version, List<CommandSpec> commands) {}
