/**
 * TLS for every connection of a server. {@code Tls} follows the {@code tls-*} directives and holds
 * the current {@code TlsContexts}, which are immutable; a {@code TlsTransport} belongs to the event
 * loop of its connection.
 */
@NullMarked
package io.hydrion.security.tls;

import org.jspecify.annotations.NullMarked;
