/**
 * The JSON.* commands, and {@link io.hydrion.module.json.service.JsonValue}, a document as the
 * value of a key. The shard lock guards each key's reference to its document.
 */
@NullMarked
package io.hydrion.module.json.service;

import org.jspecify.annotations.NullMarked;
