// A service on Hibernate and HikariCP (`serve`), whose schema Flyway migrates (`migrate`).
import jakarta.persistence.*;
import java.nio.file.*;
import org.flywaydb.core.Flyway;
import org.hibernate.cfg.Configuration;

public class HibernateService {
  @Entity
  @Table(name = "orders")
  public static class Purchase {
    @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
    String token;
  }

  public static void main(String[] args) throws Exception {
    String url = System.getenv("URL");
    if (args[0].equals("migrate")) {
      int release = Integer.parseInt(System.getenv("RELEASE"));
      Files.writeString(Files.createDirectories(Path.of("sql")).resolve("V" + (release + 1) + "__release.sql"),
          release == 0 ? "CREATE TABLE orders (id bigserial PRIMARY KEY, token text)" : "ALTER TABLE orders ADD note_" + release + " text");
      Flyway.configure().dataSource(url, null, null).locations("filesystem:sql").load().migrate();
      return;
    }
    var sessions = new Configuration().addAnnotatedClass(Purchase.class).setProperty("hibernate.connection.url", url)
        .setProperty("hibernate.connection.provider_class", "hikari").buildSessionFactory();
    Http.serve(token -> sessions.inTransaction(session -> {
      session.find(Purchase.class, 1L);
      Purchase purchase = new Purchase();
      purchase.token = token;
      session.persist(purchase);
    }));
  }
}
