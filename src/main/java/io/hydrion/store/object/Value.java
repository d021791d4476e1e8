package io.hydrion.store.object;

/** A value that is not a string: an {@link ObjectValue}, or a collection in an arena. */
public interface Value {}
