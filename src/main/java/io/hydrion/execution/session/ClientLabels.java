package io.hydrion.execution.session;

/** What a client calls itself (CLIENT SETNAME and SETINFO). Part of a {@link Session}. */
public final class ClientLabels {
  private volatile String name = "";

  private volatile String libraryName = "";

  private volatile String libraryVersion = "";

  public String name() {
    return name;
  }

  public void setName(String value) {
    name = value;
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
