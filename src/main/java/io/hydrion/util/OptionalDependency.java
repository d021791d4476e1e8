package io.hydrion.util;

/** What an application adds to the library for a part that a plain cache does without. */
public enum OptionalDependency {
  HTTP,
  SQL,
  CLUSTER,
  YAML,
  GPU,
  ROCKSDB,
  LZ4,
  ZSTD,
  SNAPPY,
  BROTLI;

  /** One line that says what to add, for Gradle and for Maven. */
  public String neededBy(String feature) {
    String coordinates = Version.property(name());
    String[] parts = coordinates.split(":", -1);
    return ("%s needs the dependency %s, in a pom.xml: <dependency><groupId>%s</groupId>"
            + "<artifactId>%s</artifactId><version>%s</version>%s</dependency>")
        .formatted(
            feature,
            coordinates,
            parts[0],
            parts[1],
            parts[2],
            parts.length > 3 ? "<classifier>" + parts[3] + "</classifier>" : "");
  }
}
