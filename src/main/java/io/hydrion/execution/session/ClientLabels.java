package io.hydrion.execution.session;

/** What a client calls itself (CLIENT SETNAME and SETINFO). Part of a {@link Session}. */
public final class ClientLabels {
  private volatile String name = "";

  private volatile String libraryName = "";

  private volatile String libraryVersion = "";

  /** The client name assigned by the connection itself rather than by CLIENT SETNAME. */
  private volatile String initialName = "";

  public String name() {
    return name;
  }

  public void setName(String value) {
    name = value;
  }

  /** Sets the client's initial name. Unlike CLIENT SETNAME, this leaves the session pristine. */
  public void setInitialName(String value) {
    initialName = value;
    name = value;
  }

  /** Whether the client name, library name and library version still have their initial values. */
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
