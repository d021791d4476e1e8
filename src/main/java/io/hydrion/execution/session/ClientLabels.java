package io.hydrion.execution.session;

/** What a client calls itself (CLIENT SETNAME and SETINFO). Part of a {@link Session}. */
public final class ClientLabels {
  private volatile String name = "";

  private volatile String libraryName = "";

  private volatile String libraryVersion = "";

  /** The name that was set without a command. */
  private volatile String initialName = "";

  public String name() {
    return name;
  }

  public void setName(String value) {
    name = value;
  }

  /** Sets the name on behalf of the connection, so that it does not count as a command's change. */
  public void setInitialName(String value) {
    initialName = value;
    name = value;
  }

  /** Whether no command has changed a label. */
  boolean isPristine() {
    return name.equals(initialName) && libraryName.isEmpty() && libraryVersion.isEmpty();
  }

  public String libraryName() {
    return libraryName;
  }

  public void setLibraryName(String value) {
    libraryName = value;
  }

  public String libraryVersion() {
    return libraryVersion;
  }

  public void setLibraryVersion(String value) {
    libraryVersion = value;
  }

  public long bytes() {
    return (long) name.length() + libraryName.length() + libraryVersion.length();
  }
}
