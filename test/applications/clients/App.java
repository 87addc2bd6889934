import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.util.concurrent.ThreadLocalRandom;

/** HikariCP. Usage: App mariadb|mysql HOST PORT USER PASSWORD DATABASE CLIENT WORKERS */
public class App {
  public static void main(String[] a) throws Exception {
    HikariConfig config = new HikariConfig();
    config.setJdbcUrl("jdbc:" + a[0] + "://" + a[1] + ":" + a[2] + "/" + a[5]);
    config.setUsername(a[3]);
    config.setPassword(a[4]);
    config.setMaximumPoolSize(Integer.parseInt(a[7]));
    config.setAutoCommit(false);
    HikariDataSource pool = new HikariDataSource(config);
    for (int i = 0; i < Integer.parseInt(a[7]); i++) {
      int worker = i;
      Thread t = new Thread(() -> work(pool, a[6], worker));
      t.setDaemon(true);
      t.start();
    }
    while (System.in.read() >= 0) {}
  }

  static void work(HikariDataSource pool, String client, int worker) {
    for (int seq = 1; ; seq++) {
      long began = System.nanoTime();
      String failure = "";
      try (Connection c = pool.getConnection()) {
        c.createStatement().executeQuery("SELECT COUNT(*) FROM app WHERE client = 'none'").next();
        rest(5, 50);
        try (PreparedStatement s = c.prepareStatement("INSERT INTO app (client, worker, seq) VALUES (?, ?, ?)")) {
          s.setString(1, client);
          s.setInt(2, worker);
          s.setInt(3, seq);
          s.executeUpdate();
        }
        c.commit();
      } catch (Exception e) {
        String text = String.valueOf(e.getMessage()).replaceAll("\\s+", " ");
        failure = text.substring(0, Math.min(200, text.length()));
      }
      System.out.println(worker + " " + seq + " " + (System.nanoTime() - began) / 1000000 + " " + failure);
      rest(5, 30);
    }
  }

  static void rest(int least, int most) {
    try {
      Thread.sleep(ThreadLocalRandom.current().nextInt(least, most));
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
