package io.hydrion.execution.session;

import io.hydrion.util.ByteKey;

/** A key of one database, which clients watch or are blocked on. */
public record DatabaseKey(int database, ByteKey key) {}
