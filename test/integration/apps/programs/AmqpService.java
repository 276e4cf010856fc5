// RabbitMQ's Java client with its automatic recovery: `serve` publishes with confirms to a quorum queue, and `work` consumes.
import com.rabbitmq.client.*;
import java.nio.file.*;
import java.util.Map;

public class AmqpService {
  public static void main(String[] args) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(System.getenv("URL"));
    factory.setRequestedHeartbeat(Integer.parseInt(System.getenv("SETTINGS").replaceAll("\\D", "")));
    Connection connection = factory.newConnection();
    Channel channel = connection.createChannel();
    String queue = channel.queueDeclare(System.getenv("NAME"), true, false, false, Map.of("x-queue-type", "quorum")).getQueue();
    if (args[0].equals("work")) {
      channel.basicConsume(queue, false, (tag, message) -> {
        Files.writeString(Path.of("done"), new String(message.getBody()) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        channel.basicAck(message.getEnvelope().getDeliveryTag(), false);
      }, tag -> System.exit(1));
      return;
    }
    Http.serve(token -> {
      try (Channel own = connection.createChannel()) {
        own.confirmSelect();
        own.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, token.getBytes());
        own.waitForConfirmsOrDie(5000);
      }
    });
  }
}
