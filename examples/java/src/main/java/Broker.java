import static java.nio.charset.StandardCharsets.UTF_8;

import module java.base;

import io.nats.client.AuthenticationException;
import io.nats.client.Connection;
import io.nats.client.ConnectionListener.Events;
import io.nats.client.ErrorListener;
import io.nats.client.Message;
import io.nats.client.Nats;
import io.nats.client.Options;
import org.json.JSONObject;

/**
 * The connection to the cluster's NATS brokers: login, TLS and JSON. It sends the calls of one
 * framework, and puts its events into one queue.
 */
final class Broker implements AutoCloseable, ErrorListener {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final String name;
  private final String cluster = variable("MESETA_CLUSTER", "meseta");
  private final String callSubject;
  private final BlockingQueue<JSONObject> events = new LinkedBlockingQueue<>();
  private Connection client;
  private volatile Exception lastError;
  private int unanswered; // requests in a row

  Broker(String name) {
    this.name = name;
    callSubject = cluster + ".framework." + name + ".call";
  }

  void connect() throws Failure, InterruptedException {
    var url = variable("MESETA_NATS_URL", "nats://127.0.0.1:4222");
    var credentials = variable("MESETA_NATS_CREDENTIALS", null);
    try {
      var options = Options.builder().servers(url.split(","));
      options.connectionTimeout(Duration.ofSeconds(10)).maxReconnects(-1).errorListener(this);
      // By default, it takes minutes to notice that a broker's host is dead.
      options.pingInterval(Duration.ofSeconds(5));
      options.connectionListener((_, event) -> onChange(event));
      if (credentials != null) {
        options.sslContext(trustAuthorityIn(credentials)).credentialPath(credentials);
      }
      client = logIn(options);
      var dispatcher = client.createDispatcher(message -> events.add(parse(message)));
      dispatcher.subscribe(cluster + ".framework." + name + ".event");
      dispatcher.subscribe(cluster + ".events.leader.*");
      // A broker reports a forbidden subject only later. The round trip waits for that.
      client.flush(Duration.ofSeconds(30));
    } catch (IOException | GeneralSecurityException | TimeoutException | RuntimeException error) {
      var cause = error instanceof AuthenticationException || lastError == null ? error : lastError;
      throw new Failure(
          "cannot log in at " + url + ": " + cause
              + "\nCheck MESETA_NATS_URL and MESETA_NATS_CREDENTIALS.");
    }
    if (String.valueOf(client.getLastError()).contains("Permissions Violation")) {
      throw new Failure("the login is not for the framework " + name + " of " + cluster);
    }
  }

  void send(JSONObject call) {
    client.publish(callSubject, call.toString().getBytes(UTF_8));
  }

  /** Returns the master's answer, or an error in the same form. */
  JSONObject request(JSONObject call) throws InterruptedException {
    var answer = client.request(callSubject, call.toString().getBytes(UTF_8), TIMEOUT);
    unanswered = answer == null ? unanswered + 1 : 0;
    if (answer != null) return parse(answer);
    if (unanswered % 3 == 0) changeBroker();
    return new JSONObject()
        .put("error", Map.of("code", "NO_LEADER", "message", "no master answers"));
  }

  /** Returns null after a second without events. */
  JSONObject nextEvent() throws Failure, InterruptedException {
    var event = events.poll(1, TimeUnit.SECONDS);
    if (client.getStatus() == Connection.Status.CLOSED) {
      throw new Failure("the broker closed the connection: " + client.getLastError());
    }
    return event;
  }

  @Override
  public void close() throws InterruptedException {
    if (client != null) client.close();
  }

  @Override
  public void exceptionOccurred(Connection connection, Exception error) {
    lastError = error;
  }

  /**
   * A broker that reloads refuses the logins under way. And on a busy host, a JVM that has just
   * started may be too slow for its first TLS handshake.
   */
  private static Connection logIn(Options.Builder options)
      throws IOException, InterruptedException {
    for (int attempt = 1; ; attempt++) {
      try {
        return Nats.connect(options.build());
      } catch (IOException error) {
        if (attempt == 3) throw error;
      }
    }
  }

  /** A broker that is cut off from the others still answers pings. */
  private void changeBroker() throws InterruptedException {
    try {
      if (client.getStatus() == Connection.Status.CONNECTED) client.forceReconnect();
    } catch (IOException error) {
      lastError = error;
    }
  }

  private void onChange(Events event) {
    if (event == Events.RECONNECTED) events.add(new JSONObject().put("type", "RECONNECTED"));
  }

  private static JSONObject parse(Message message) {
    return new JSONObject(new String(message.getData(), UTF_8));
  }

  static String variable(String name, String otherwise) {
    var value = System.getenv(name);
    return value == null || value.isEmpty() ? otherwise : value;
  }

  /** A credentials file ends with the certificate of the cluster's authority. */
  private static SSLContext trustAuthorityIn(String credentials)
      throws IOException, GeneralSecurityException {
    var text = Files.readString(Path.of(credentials));
    if (!text.contains("BEGIN NATS USER JWT")) {
      throw new IOException(credentials + " is not a credentials file");
    }
    int start = text.indexOf("-----BEGIN CERTIFICATE-----");
    if (start < 0) return null;
    var pem = new ByteArrayInputStream(text.substring(start).getBytes(UTF_8));
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(pem)) {
      store.setCertificateEntry("authority-" + store.size(), certificate);
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }
}
