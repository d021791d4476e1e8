/**
 * The JSON.* commands, and {@link io.hydrion.module.json.service.JsonValue}, a document as the
 * value of a key. The lock of its shard guards which document a key has.
 */
@NullMarked
package io.hydrion.module.json.service;

import org.jspecify.annotations.NullMarked;
