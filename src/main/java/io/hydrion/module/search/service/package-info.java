/** Connects search to a server: its commands, and what it reads from Redis's snapshots. */
@NullMarked
package io.hydrion.module.search.service;

import org.jspecify.annotations.NullMarked;
