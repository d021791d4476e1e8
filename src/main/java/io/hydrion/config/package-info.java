/**
 * Configuration: a table of every directive in redis.conf, the sources that can set a value (a file
 * in redis.conf, YAML or JSON syntax, standard input, environment variables, command-line flags, a
 * builder), and the live values behind CONFIG GET, SET and REWRITE.
 *
 * <p>Read in this order: {@link io.hydrion.config.Directive} is a row of the table, {@code
 * Directives} contains all rows, and {@code Kind} and its subclasses parse and print values. {@link
 * io.hydrion.config.Config} is the immutable configuration that a server starts with; {@code
 * ConfigLoader} creates it. {@link io.hydrion.config.Settings} holds the current values of a
 * running server: writers take one lock, readers read volatile fields. Texts are kept as strings
 * that preserve every byte, see {@link io.hydrion.util.text.ConfigText}.
 */
@NullMarked
package io.hydrion.config;

import org.jspecify.annotations.NullMarked;
