// What the Java services share: POST /orders answers 200, or 500 with the exception and its causes.
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.Executors;

class Http {
  interface Orders {
    void add(String token) throws Exception;
  }

  static void serve(Orders orders) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))), 0);
    server.createContext("/orders", call -> {
      String error = "";
      try {
        orders.add(new String(call.getRequestBody().readAllBytes()).replaceAll(".*token=", ""));
      } catch (Exception e) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) error += cause + " ";
      }
      call.sendResponseHeaders(error.isEmpty() ? 200 : 500, 0);
      call.getResponseBody().write(error.getBytes());
      call.close();
    });
    server.setExecutor(Executors.newCachedThreadPool());
    server.start();
  }
}
