import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletionException;

/**
 * Event-sourced bank accounts. Each account is an append-only event stream, and its balance is the
 * sum of its events.
 */
public final class BankAccount {
  private static final String USAGE =
      """
      run                                 shows all of these
      run open ACCOUNT [OWNER]            opens an account
      run deposit ACCOUNT AMOUNT [NOTE]   pays in
      run withdraw ACCOUNT AMOUNT [NOTE]  pays out, if there is enough
      run balance ACCOUNT
      run history ACCOUNT                 what has happened to it
      run all                             what has happened to all of them\
      """;

  /** An account's balance and the number of events from which it was computed. */
  private record State(long balance, long version) {}

  private final EventStore store;

  private BankAccount(EventStore store) {
    this.store = store;
  }

  public static void main(String[] args) throws IOException {
    Path directory = Path.of(System.getProperty("accounts", "accounts"));
    try (EventStore store = EventStore.open(directory)) {
      BankAccount bank = new BankAccount(store);
      if (args.length == 0) {
        bank.showAll();
      } else {
        bank.run(args);
      }
    } catch (IllegalArgumentException e) {
      System.err.println(e.getMessage());
      System.exit(1);
    }
  }

  private void showAll() throws IOException {
    String account = "demo-" + UUID.randomUUID().toString().substring(0, 8);
    for (String command : List.of("open %s", "deposit %s 100", "withdraw %s 30", "balance %s")) {
      String line = command.formatted(account);
      System.out.println("> " + line);
      run(line.split(" "));
    }
    System.out.println("> history " + account);
    run("history", account);
    System.out.println("> all");
    run("all");
  }

  private void run(String... args) throws IOException {
    switch (args[0] + " " + args.length) {
      case "open 2", "open 3" -> open(args[1], note(args, 2));
      case "deposit 3", "deposit 4" -> change(args[1], amount(args[2]), "deposited", note(args, 3));
      case "withdraw 3", "withdraw 4" ->
          change(args[1], -amount(args[2]), "withdrawn", note(args, 3));
      case "balance 2" -> System.out.println(state(args[1]).balance());
      case "history 2" -> print(Selection.stream(args[1], 0));
      case "all 1" -> print(Selection.all(0));
      default -> throw new IllegalArgumentException(USAGE);
    }
  }

  private static String note(String[] args, int at) {
    return at < args.length ? " " + args[at] : "";
  }

  private static long amount(String text) {
    if (!text.matches("0*[1-9][0-9]{0,14}")) {
      throw new IllegalArgumentException(
          "an amount must be a whole number from 1 to 999999999999999");
    }
    return Long.parseLong(text);
  }

  private void open(String account, String owner) {
    if (!append(account, "opened", 0, owner, EventStore.NO_STREAM)) {
      throw new IllegalArgumentException("there is an account " + account);
    }
  }

  /**
   * Checks the current balance and appends the change. Retries if another writer has changed the
   * account in between.
   */
  private void change(String account, long amount, String type, String note) throws IOException {
    State state;
    do {
      state = state(account);
      if (state.balance() + amount < 0) {
        throw new IllegalArgumentException("only " + state.balance() + " left");
      } else if (state.balance() > Long.MAX_VALUE - Math.max(amount, 0)) {
        throw new IllegalArgumentException("the account is full");
      }
    } while (!append(account, type, amount, note, state.version()));
  }

  /** Appends an event only if the account is still at the expected version. */
  private boolean append(
      String account, String type, long amount, String note, long expectedVersion) {
    byte[] data = "%+d%s".formatted(amount, note).getBytes(StandardCharsets.UTF_8);
    NewEvent event = new NewEvent(UUID.randomUUID().toString(), type, data);
    try {
      store.append(account, event, expectedVersion).join();
      return true;
    } catch (CompletionException e) {
      if (e.getCause() instanceof AppendException refusal
          && (refusal.reason() == Reason.WRONG_VERSION
              || refusal.reason() == Reason.STREAM_EXISTS)) {
        return false;
      }
      throw e;
    }
  }

  private State state(String account) throws IOException {
    State state = new State(0, 0);
    for (List<Event> page; !(page = page(Selection.stream(account, state.version()))).isEmpty(); ) {
      for (Event event : page) {
        state = new State(state.balance() + amount(event), event.version() + 1);
      }
    }
    if (state.version() == 0) {
      throw new IllegalArgumentException("there is no account " + account);
    }
    return state;
  }

  private static long amount(Event event) {
    return Long.parseLong(text(event).split(" ", 2)[0]);
  }

  /** Returns the event's data as text: a signed amount and an optional note. */
  private static String text(Event event) {
    return new String(event.data(), StandardCharsets.UTF_8);
  }

  private List<Event> page(Selection from) throws IOException {
    return store.read(from, 1000);
  }

  private void print(Selection from) throws IOException {
    Selection next = from;
    for (List<Event> page; !(page = page(next)).isEmpty(); ) {
      for (Event event : page) {
        System.out.println(event.stream() + " " + event.type() + " " + text(event));
      }
      Event last = page.getLast();
      next =
          from.stream() == null
              ? Selection.all(last.position() + 1)
              : Selection.stream(from.stream(), last.version() + 1);
    }
  }
}
