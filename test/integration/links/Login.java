// Logs in by each JDBC URL, and prints "true" or the error.
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;

public class Login {
  public static void main(String[] urls) {
    for (String url : urls) {
      try (Connection connection = DriverManager.getConnection(url)) {
        System.out.println(connection.isValid(30));
      } catch (SQLException error) {
        System.out.println(error.getMessage());
      }
    }
  }
}
