package io.hydrion.command.connection;

import io.hydrion.testing.CommandTest;
import org.junit.jupiter.api.Test;

/** Tests the replies to valid and invalid uses of PING, ECHO, HELLO, CLIENT, RESET and PUBLISH. */
class ConnectionBasicsTest extends CommandTest {
  @Test
  void connection_answersAsRedis() {
    check("PONG", "PING");
    check("hello", "PING", "hello");
    check("-ERR wrong number of arguments for 'ping' command", "PING", "a", "b");
    check("hi", "ECHO", "hi");
    check("-ERR wrong number of arguments for 'echo' command", "ECHO");
    check(null, "CLIENT", "GETNAME");
    check("OK", "CLIENT", "SETNAME", "me");
    check("me", "CLIENT", "GETNAME");
    check(
        "-ERR Client names cannot contain spaces, newlines or special characters.",
        "CLIENT",
        "SETNAME",
        "a b");
    check("OK", "CLIENT", "SETNAME", "");
    check(null, "CLIENT", "GETNAME");
    check("-ERR unknown subcommand 'FOO'. Try CLIENT HELP.", "CLIENT", "FOO");
    check("-ERR wrong number of arguments for 'client' command", "CLIENT");
    check("OK", "SELECT", "1");
    check("OK", "SET", "k", "v");
    check("OK", "SELECT", "0");
    check(0L, "EXISTS", "k");
    check(
        "-ERR AUTH <password> called without any password configured for the default user. Are you"
            + " sure your configuration is correct?",
        "AUTH",
        "x");
    check("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "a", "b");
    check("RESET", "RESET");
    check("-ERR unknown command 'NOSUCH', with args beginning with: 'a' 'b' ", "NOSUCH", "a", "b");
    check("-ERR unknown command 'nosuch', with args beginning with: ", "nosuch");
    check("-ERR syntax error", "CLIENT", "REPLY", "FOO");
    check("-ERR syntax error", "CLIENT", "NO-EVICT", "x");
    check("OK", "CLIENT", "NO-EVICT", "on");
    check("OK", "CLIENT", "NO-EVICT", "off");
    check("-ERR No such client", "CLIENT", "KILL", "FOO");
    check("-ERR client-id should be greater than 0", "CLIENT", "KILL", "ID", "0");
    check("-ERR No such client", "CLIENT", "KILL", "1.2.3.4:5");
    check("-ERR Unknown client type 'foo'", "CLIENT", "LIST", "TYPE", "foo");
    check(0L, "CLIENT", "UNBLOCK", "99999");
    check("-ERR value is not an integer or out of range", "CLIENT", "UNBLOCK", "x");
    check("-ERR timeout is not an integer or out of range", "CLIENT", "PAUSE", "x");
    check("OK", "CLIENT", "UNPAUSE");
    check("-NOPROTO unsupported protocol version", "HELLO", "4");
    check("-ERR Protocol version is not an integer or out of range", "HELLO", "x");
    check("-ERR Syntax error in HELLO option 'FOO'", "HELLO", "2", "FOO");
  }

  @Test
  void publishing_answersAsRedis() {
    check(0L, "PUBLISH", "ch", "msg");
    check(0L, "SPUBLISH", "ch", "msg");
    check(list(), "PUBSUB", "CHANNELS");
    check(0L, "PUBSUB", "NUMPAT");
    check(list("a", 0L, "b", 0L), "PUBSUB", "NUMSUB", "a", "b");
    check(list(), "PUBSUB", "SHARDCHANNELS");
    check(list("a", 0L), "PUBSUB", "SHARDNUMSUB", "a");
    check(list(), "PUBSUB", "NUMSUB");
    check("-ERR unknown subcommand 'FOO'. Try PUBSUB HELP.", "PUBSUB", "FOO");
    check("-ERR wrong number of arguments for 'publish' command", "PUBLISH", "ch");
    check("-ERR wrong number of arguments for 'pubsub' command", "PUBSUB");
    check(
        "-ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.",
        "PUBSUB",
        "CHANNELS",
        "a",
        "b");
  }
}
