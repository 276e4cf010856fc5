// A service that appends its orders to a list of Redis, with `jedis` or `redisson`.
import java.net.URI;
import java.util.*;
import java.util.stream.Collectors;
import org.redisson.Redisson;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import redis.clients.jedis.*;

public class RedisService {
  public static void main(String[] args) throws Exception {
    URI url = URI.create(System.getenv("URL"));
    String key = System.getenv("NAME"), user = url.getUserInfo().split(":")[0], password = url.getUserInfo().split(":")[1];
    List<String> sentinels = Arrays.stream(System.getenv("SENTINELS").split(",")).filter(s -> !s.isEmpty()).toList();
    if (args[0].equals("jedis")) {
      UnifiedJedis jedis = sentinels.isEmpty() ? RedisClient.create(url)
          : RedisSentinelClient.builder().masterName(url.getHost()).sentinels(sentinels.stream().map(HostAndPort::from).collect(Collectors.toSet()))
              .clientConfig(DefaultJedisClientConfig.builder().user(user).password(password).build()).build();
      Http.serve(token -> jedis.rpush(key, token));
      return;
    }
    Config config = new Config().setUsername(user).setPassword(password);
    if (sentinels.isEmpty()) {
      config.useSingleServer().setAddress("redis://" + url.getHost() + ":" + url.getPort());
    } else {
      config.useSentinelServers().setMasterName(url.getHost())
          .addSentinelAddress(sentinels.stream().map(s -> "redis://" + s).toArray(String[]::new));
    }
    Http.serve(Redisson.create(config).getList(key, StringCodec.INSTANCE)::add);
  }
}
