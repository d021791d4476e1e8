package io.hydrion.protocol.spec;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A node of a command's argument tree, as in the {@code arguments} field of COMMAND DOCS.
 *
 * @param token the literal word before a value, or, for a pure token, without one; null when there
 *     is none, empty for the rare argument that is an empty string
 * @param keySpecIndex the index of the command's key spec that finds this argument, -1 if it is not
 *     a key
 * @param since the version that added this argument, null when it is as old as its command
 * @param deprecatedSince the version that deprecated it, null when it is not deprecated
 * @param children the alternatives of a {@link Type#ONEOF}, the parts of a {@link Type#BLOCK}
 */
public record ArgumentSpec(
    String name,
    Type type,
    @Nullable String token,
    boolean optional,
    boolean multiple,
    boolean multipleToken,
    int keySpecIndex,
    @Nullable String since,
    @Nullable String deprecatedSince,
    List<ArgumentSpec> children) {
  public ArgumentSpec {
    assert !name.isEmpty();
    assert type != Type.PURE_TOKEN || token != null;
    assert !multipleToken || (multiple && token != null);
    assert (type == Type.ONEOF || type == Type.BLOCK) != children.isEmpty();
    children = List.copyOf(children);
  }

  /** The type of an argument, named as in COMMAND DOCS. */
  public enum Type {
    STRING("string"),
    INTEGER("integer"),
    DOUBLE("double"),
    KEY("key"),
    PATTERN("pattern"),
    UNIX_TIME("unix-time"),
    PURE_TOKEN("pure-token"),
    ONEOF("oneof"),
    BLOCK("block");

    private final String wireName;

    Type(String wireName) {
      this.wireName = wireName;
    }

    public String wireName() {
      return wireName;
    }
  }

  /** The flags in the order in which COMMAND DOCS lists them; empty when the reply has no flags. */
  public List<String> flags() {
    if (!optional) {
      return multiple
          ? (multipleToken ? List.of("multiple", "multiple_token") : List.of("multiple"))
          : List.of();
    }
    if (!multiple) {
      return List.of("optional");
    }
    return multipleToken
        ? List.of("optional", "multiple", "multiple_token")
        : List.of("optional", "multiple");
  }
}
