// Races and deadlocks in Java. "Bugs NAME" runs one, and "Bugs NAME fixed" its corrected form.
import java.util.concurrent.ConcurrentHashMap;

public class Bugs extends Thread {
  static final Object[] LOCKS = {new Object(), new Object()};
  static final ConcurrentHashMap<String, Integer> OWNERS = new ConcurrentHashMap<>();
  static String[] arguments;
  static int count;
  int number;

  @Override
  public void run() {
    synchronized (arguments.length > 1 ? Bugs.class : this) {
      if (arguments[0].equals("lost_update")) {
        count++;
      } else if (arguments[0].equals("check_then_act")) {
        if (!OWNERS.containsKey("seat") && OWNERS.put("seat", number) != null) System.exit(1);
      } else {
        synchronized (LOCKS[number]) {
          synchronized (LOCKS[1 - number]) {
            count++;
          }
        }
      }
    }
  }

  public static void main(String[] given) throws InterruptedException {
    arguments = given;
    Bugs[] threads = {new Bugs(), new Bugs()};
    // With WARM_UP=N, N harmless calls of the same code come first.
    for (int left = Integer.parseInt(System.getenv().getOrDefault("WARM_UP", "0")); left > 0; --left) {
      threads[0].run();
      OWNERS.clear();
      count = 0;
    }
    threads[1].number = 1;
    for (Bugs thread : threads) thread.start();
    for (Bugs thread : threads) thread.join();
    System.exit(count == 1 ? 1 : 0);
  }
}
