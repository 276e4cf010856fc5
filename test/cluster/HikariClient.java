import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** HikariCP at its defaults but for time limits, told what pool_client.py is told and telling what that tells: FIRST TABLE HOST USER PASSWORD DATABASE. */
public class HikariClient {
  /** The clock of the other clients: nanoseconds since the machine started. */
  static long offset;

  static long clock() {
    return System.nanoTime() + offset;
  }

  public static void main(String[] args) throws Exception {
    String uptime = new String(java.nio.file.Files.readAllBytes(java.nio.file.Paths.get("/proc/uptime"))).split(" ")[0];
    offset = (long) (Double.parseDouble(uptime) * 1e9) - System.nanoTime();
    HikariConfig config = new HikariConfig();
    config.setJdbcUrl("jdbc:postgresql://" + args[2] + ":5432/" + args[5] + "?connectTimeout=2&socketTimeout=3");
    config.setUsername(args[3]);
    config.setPassword(args[4]);
    config.setValidationTimeout(250);  // it tests its nine idle connections in turn, by default for 5 s each
    HikariDataSource pool = new HikariDataSource(config);
    Thread end = new Thread(() -> {
      try {
        while (System.in.read() >= 0) {
          continue;
        }
      } catch (IOException closed) {
        // The same as its end.
      }
      System.exit(0);
    });
    end.setDaemon(true);
    end.start();
    for (long id = Long.parseLong(args[0]) + 1;; id++) {
      System.out.println("try " + id);
      long sent = clock();
      try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
        ResultSet row = statement.executeQuery("INSERT INTO " + args[1] + " (id, source, timeline) VALUES (" + id
            + ", 'pool', (SELECT ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int))"
            + " RETURNING timeline, host(inet_server_addr())");
        row.next();
        System.out.println("ack " + id + " " + sent + " " + clock() + " " + row.getString(2) + " " + row.getInt(1));
      } catch (SQLException failure) {
        System.out.println("bad " + failure.getSQLState() + " " + failure.getMessage().replace('\n', ' '));
      }
      Thread.sleep(20);
    }
  }
}
