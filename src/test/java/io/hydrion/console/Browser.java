package io.hydrion.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Program;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.Rectangle;
import org.openqa.selenium.WebDriverException;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.WindowType;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;

/** A headless Chromium, used as a person would. Each step waits until the page is ready for it. */
final class Browser implements AutoCloseable {
  /**
   * JavaScript that finds an element by its label. If a dialog is open, only the dialog is
   * searched.
   */
  private static final String FIND =
      """
      const [selector, label, near] = arguments;
      return [...(document.querySelector('dialog[open]') ?? document).querySelectorAll(selector)].find(each =>
        !each.disabled && each.ariaDisabled !== 'true'
        && [each.ariaLabel, each.name, each.innerText.trim(), each.querySelector('.name')?.innerText].includes(label)
        && (!near || each.closest('tr').innerText.includes(near)));
      """;

  private final ChromeDriver driver;

  Browser() {
    ChromeOptions options =
        new ChromeOptions()
            .setBinary(Program.CHROMIUM.path().toFile())
            .addArguments("--headless", "--disable-gpu", "--no-proxy-server")
            .addArguments("--window-size=1400,1000", "--disable-dev-shm-usage");
    if (System.getProperty("user.name").equals("root")) {
      options.addArguments("--no-sandbox"); // as root, Chromium starts only without its sandbox
    }
    options.setAcceptInsecureCerts(true); // the tests have their own certificate authority
    options.setCapability("goog:loggingPrefs", Map.of(LogType.BROWSER, "SEVERE"));
    driver =
        new ChromeDriver(
            new ChromeDriverService.Builder()
                .usingDriverExecutable(Program.CHROMEDRIVER.path().toFile())
                .withTimeout(Duration.ofMinutes(1))
                .build(),
            options);
  }

  static void eventually(ThrowingRunnable check) {
    await()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(40))
        .atMost(Duration.ofSeconds(60))
        // Retry if the page changed during the check.
        .ignoreExceptionsInstanceOf(WebDriverException.class)
        .untilAsserted(check);
  }

  /** Loads the web console from scratch at the given view. */
  void open(Hydrion server, String view) {
    open("http", server, view);
  }

  void open(String scheme, Hydrion server, String view) {
    driver.get("about:blank");
    driver.get(scheme + "://127.0.0.1:" + server.httpPort() + "/#/" + view);
  }

  /** Follows a link within the console. */
  void go(String view) {
    run("location.hash = '#/' + arguments[0]", view);
  }

  void logIn(String user, String password) {
    type("user", user);
    type("password", password + Keys.ENTER);
  }

  /** Runs a script in the page; a promise is awaited. */
  @Nullable Object run(String script, Object... arguments) {
    return driver.executeScript(script, arguments);
  }

  String text() {
    return String.valueOf(run("return document.body.innerText"));
  }

  void sees(String... texts) {
    eventually(() -> assertThat(text()).contains(texts));
  }

  void seesNo(String text) {
    eventually(() -> assertThat(text()).doesNotContain(text));
  }

  void has(String selector, int count) {
    eventually(() -> assertThat(driver.findElements(By.cssSelector(selector))).hasSize(count));
  }

  private WebElement find(String selector, String label, String near) {
    Object found = run(FIND, selector, label, near);
    assertThat(found).withFailMessage(() -> "no " + label + " in:\n" + text()).isNotNull();
    return (WebElement) Objects.requireNonNull(found);
  }

  void click(String label) {
    clickInRow("", label);
  }

  void clickInRow(String row, String label) {
    eventually(() -> find("button, a", label, row).click());
  }

  /** Clicks twice, and runs a step between the two clicks, as if the page were that fast. */
  void doubleClick(String label, Runnable between) {
    eventually(() -> find("button, a", label, ""));
    Rectangle box = find("button, a", label, "").getRect();
    mouseClick(box, 1);
    between.run();
    mouseClick(box, 2);
  }

  private void mouseClick(Rectangle box, int count) {
    int x = box.x + box.width / 2;
    int y = box.y + box.height / 2;
    for (String type : List.of("mousePressed", "mouseReleased")) {
      driver.executeCdpCommand(
          "Input.dispatchMouseEvent",
          Map.of("type", type, "x", x, "y", y, "button", "left", "clickCount", count));
    }
  }

  /** Sends what the keyboard repeats while Ctrl and Enter are held down. */
  void repeatControlEnter() {
    driver.executeCdpCommand(
        "Input.dispatchKeyEvent",
        Map.of(
            "type",
            "rawKeyDown",
            "key",
            "Enter",
            "windowsVirtualKeyCode",
            13,
            "modifiers",
            2,
            "autoRepeat",
            true));
  }

  /** Runs a step on the screen of a phone. */
  void onAPhone(Runnable step) {
    driver.executeCdpCommand(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", 390, "height", 740, "deviceScaleFactor", 1, "mobile", true));
    try {
      step.run();
    } finally {
      driver.executeCdpCommand("Emulation.clearDeviceMetricsOverride", Map.of());
    }
  }

  /** Waits until a JavaScript expression has a value. */
  void finds(String expression, Object value) {
    eventually(() -> assertThat(run("return " + expression)).as(expression).isEqualTo(value));
  }

  /** Submits the dialog, and waits until it has closed. */
  void confirm(String label) {
    click(label);
    eventually(
        () -> assertThat(run("return document.querySelector('dialog')?.innerText")).isNull());
  }

  /** Replaces the text of a field. */
  void type(String label, String text) {
    append(label, Keys.chord(Keys.CONTROL, "a") + Keys.BACK_SPACE + text);
  }

  void append(String label, CharSequence keys) {
    eventually(() -> find("input, textarea, select", label, "").sendKeys(keys));
  }

  void press(CharSequence keys) {
    driver.switchTo().activeElement().sendKeys(keys);
  }

  void upload(Path file) {
    has("input[type=file]", 1);
    driver.findElement(By.cssSelector("input[type=file]")).sendKeys(file.toString());
  }

  /** Clicks a download button, and returns the downloaded file decoded as Latin-1. */
  String download(String label, Path folder, String name) throws IOException {
    driver.executeCdpCommand(
        "Browser.setDownloadBehavior",
        Map.of("behavior", "allow", "downloadPath", folder.toString()));
    click(label);
    Path file = folder.resolve(name);
    // A download gets its final name only when it is complete.
    eventually(() -> assertThat(file).isNotEmptyFile());
    String content = Files.readString(file, StandardCharsets.ISO_8859_1);
    Files.delete(file);
    return content;
  }

  /** Runs a step while another tab is in front. */
  void whileHidden(Runnable step) {
    String own = driver.getWindowHandle();
    driver.switchTo().newWindow(WindowType.TAB);
    try {
      step.run();
    } finally {
      driver.close();
      driver.switchTo().window(own);
    }
  }

  /**
   * Returns the JavaScript exceptions and Content Security Policy violations since the last call.
   */
  List<String> errors() {
    return driver.manage().logs().get(LogType.BROWSER).getAll().stream()
        .map(LogEntry::getMessage)
        .filter(message -> !message.contains("Failed to load resource"))
        .toList();
  }

  @Override
  public void close() {
    driver.quit();
  }
}
