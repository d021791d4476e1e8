package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.Type;

/** A column of a relation. */
public record Field(String name, Type type) {}
