package example;

import jakarta.servlet.http.HttpSession;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

@RestController
public class Cart {
  /** Adds an item to the session's cart, and returns how many it has. */
  @PostMapping("/cart")
  public int add(HttpSession session) {
    int items = session.getAttribute("items") instanceof Integer before ? before + 1 : 1;
    session.setAttribute("items", items);
    return items;
  }
}
