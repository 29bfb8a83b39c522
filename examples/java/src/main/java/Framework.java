import module java.base;

import org.json.JSONObject;

/**
 * A framework that runs a command COUNT times, each with its number in INDEX.
 *
 * <pre>
 * mvn package
 * java -jar target/framework.jar NAME COUNT COMMAND
 * </pre>
 *
 * Meseta's docs/develop/scheduler-api.md explains each step.
 */
final class Framework {
  private static final Map<String, Double> TASK_SIZE = Map.of("cpus", 0.25, "mem", 32.0);
  // SUBSCRIBE would fail again with these errors.
  private static final Set<String> FINAL_ERRORS =
      Set.of("DENIED", "FRAMEWORK_REMOVED", "INVALID_FRAMEWORK", "INVALID_MESSAGE");
  // The command is not to blame for these.
  private static final Set<String> LOST_STATES =
      Set.of("TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_KILLED", "TASK_UNKNOWN");
  // How long to wait for an unreachable agent.
  private static final int UNREACHABLE_SECONDS = 30;

  private record Task(int index, JSONObject agentId) {}

  private final Broker broker;
  private final String frameworkId;
  private final String name;
  private final String command;
  private final Queue<Integer> waiting = new ArrayDeque<>(); // the indexes that need a task
  private final Map<String, Task> launched = new HashMap<>(); // by id, until the task has ended
  private String streamId; // of the current subscription
  private boolean greeted; // whether it has had its SUBSCRIBED event
  private long epoch; // of the master that accepted it
  private double patience; // the longest silence of that master, in seconds
  private long heardAt;
  private volatile Integer exitCode; // set to stop

  Framework(Broker broker, String frameworkId, String name, int count, String command) {
    this.broker = broker;
    this.frameworkId = frameworkId;
    this.name = name;
    this.command = command;
    for (int index = 0; index < count; index++) waiting.add(index);
  }

  int run() throws Failure, InterruptedException {
    while (exitCode == null) {
      if (streamId == null) subscribe();
      var event = broker.nextEvent();
      if (event != null) onEvent(event);
      else if ((System.nanoTime() - heardAt) / 1e9 > patience) {
        loseSubscription("the master is silent");
      }
      if (waiting.isEmpty() && launched.isEmpty()) exitCode = 0;
    }
    tearDown();
    return exitCode;
  }

  private void subscribe() throws Failure, InterruptedException {
    var info = Map.of(
        "id", id(frameworkId),
        "name", name,
        "role", Broker.variable("MESETA_FRAMEWORK_ROLE", "*"),
        "user", Broker.variable("MESETA_FRAMEWORK_USER", "nobody"),
        "checkpoint", true,
        "failover_timeout", 600,
        "capabilities", List.of(Map.of("type", "PARTITION_AWARE"), Map.of("type", "GPU_RESOURCES")));
    streamId = null;
    var subscribe = Map.of("framework_info", info, "reuse_id", epoch == 0);
    var answer = broker.request(call("SUBSCRIBE", subscribe));
    var error = answer.optJSONObject("error");
    if (error != null) {
      var message = error.getString("message");
      if (FINAL_ERRORS.contains(error.getString("code"))) throw new Failure(message);
      IO.println("cannot subscribe yet: " + message);
      return;
    }
    streamId = answer.getString("stream_id");
    epoch = answer.getLong("epoch");
    patience = 3 * answer.getJSONObject("subscribed").getDouble("heartbeat_interval_seconds");
    heardAt = System.nanoTime();
    greeted = false;
    IO.println("subscribed in epoch " + epoch);
  }

  private void loseSubscription(String reason) {
    if (streamId != null) IO.println("subscribing again: " + reason);
    streamId = null;
  }

  private void onEvent(JSONObject event) throws Failure {
    var type = event.getString("type");
    if (type.equals("RECONNECTED")) {
      loseSubscription("the connection was interrupted");
    } else if (type.equals("LEADER_ELECTED") && event.getLong("epoch") > epoch) {
      loseSubscription("another master leads");
    }
    // Other events may come from a former leader, or be meant for another instance.
    if (!event.optString("stream_id").equals(streamId)) return;
    heardAt = System.nanoTime();
    switch (type) {
      case "SUBSCRIBED" -> {
        if (greeted) loseSubscription("events were lost");
        else send("RECONCILE", Map.of("tasks", List.of()));
        greeted = true;
      }
      case "HEARTBEAT" -> reconcile();
      case "OFFERS" -> {
        for (var offer : event.getJSONObject("offers").getJSONArray("offers")) {
          onOffer((JSONObject) offer);
        }
      }
      case "UPDATE" -> onUpdate(event.getJSONObject("update").getJSONObject("status"));
      case "ERROR" -> {
        var error = event.getJSONObject("error");
        if (error.optString("code").equals("RATE_LIMITED")) loseSubscription("calls were dropped");
        else throw new Failure(error.getString("message"));
      }
      default -> {}
    }
  }

  /** Only a task that is named gets an answer if its launch was lost. */
  private void reconcile() {
    var tasks = new ArrayList<>();
    launched.forEach(
        (taskId, task) -> tasks.add(Map.of("task_id", id(taskId), "agent_id", task.agentId())));
    if (!tasks.isEmpty()) send("RECONCILE", Map.of("tasks", tasks));
  }

  private void onOffer(JSONObject offer) {
    int room = Integer.MAX_VALUE;
    for (var size : TASK_SIZE.entrySet()) {
      room = Math.min(room, (int) (amountIn(offer, size.getKey()) / size.getValue()));
    }
    var tasks = new ArrayList<>();
    while (!waiting.isEmpty() && tasks.size() < room) {
      tasks.add(newTask(waiting.remove(), offer.getJSONObject("agent_id")));
    }
    if (waiting.isEmpty()) send("SUPPRESS", Map.of());
    var offerIds = List.of(offer.get("id"));
    if (!tasks.isEmpty()) {
      var launch = Map.of("type", "LAUNCH", "launch", Map.of("task_infos", tasks));
      send("ACCEPT", Map.of("offer_ids", offerIds, "operations", List.of(launch)));
    } else {
      send("DECLINE", Map.of("offer_ids", offerIds));
    }
  }

  private Map<String, ?> newTask(int index, JSONObject agentId) {
    // Each attempt has its own id, so a late update cannot be mistaken for that of another.
    var taskId = index + "-" + UUID.randomUUID();
    launched.put(taskId, new Task(index, agentId));
    var resources = new ArrayList<>();
    TASK_SIZE.forEach((resource, size) ->
        resources.add(Map.of("name", resource, "type", "SCALAR", "scalar", Map.of("value", size))));
    var variables = List.of(Map.of("name", "INDEX", "value", String.valueOf(index)));
    return Map.of(
        "name", name + "-" + index,
        "task_id", id(taskId),
        "agent_id", agentId,
        "resources", resources,
        "command", Map.of("value", command, "environment", Map.of("variables", variables)));
  }

  private void onUpdate(JSONObject status) {
    var taskId = status.getJSONObject("task_id").getString("value");
    var state = status.getString("state");
    var task = launched.get(taskId);
    if (task != null) {
      // Reconciliation mostly repeats what is known.
      if (status.has("uuid") || !state.equals("TASK_RUNNING")) {
        var line = "task " + task.index() + ": " + state + " " + status.optString("message");
        IO.println(line.strip());
      }
      if (state.equals("TASK_FINISHED")) {
        launched.remove(taskId);
      } else if (state.equals("TASK_FAILED") || state.equals("TASK_ERROR")) {
        exitCode = 1;
      } else if (isLost(status)) {
        launched.remove(taskId);
        waiting.add(task.index());
        send("REVIVE", Map.of());
      }
    } else if (state.equals("TASK_RUNNING")) {
      // An earlier instance launched it, or it was replaced already.
      send("KILL", Map.of("task_id", id(taskId)));
    }
    if (status.has("uuid")) {
      send("ACKNOWLEDGE", new JSONObject(status, "agent_id", "task_id", "uuid").toMap());
    }
  }

  /** Ends the framework and kills its tasks. The leader may change meanwhile. */
  private void tearDown() throws Failure, InterruptedException {
    if (epoch == 0) return;
    for (int attempt = 0; attempt < 10; attempt++) {
      var error = broker.request(call("TEARDOWN", null)).optJSONObject("error");
      if (error == null || error.getString("code").equals("FRAMEWORK_REMOVED")) {
        IO.println("torn down");
        return;
      }
      switch (error.getString("code")) {
        case "NOT_SUBSCRIBED", "UNKNOWN_FRAMEWORK" -> subscribe();
        case "NO_LEADER" -> Thread.sleep(2000);
        default -> throw new Failure(error.getString("message"));
      }
    }
    throw new Failure("cannot tear down: the tasks run until the failover time-out ends");
  }

  private void send(String type, Map<String, ?> body) {
    broker.send(call(type, body));
  }

  private JSONObject call(String type, Map<String, ?> body) {
    var call = new JSONObject().put("type", type).put("framework_id", id(frameworkId));
    if (streamId != null) call.put("stream_id", streamId);
    if (body != null) call.put(type.toLowerCase(Locale.ROOT), body);
    return call;
  }

  private static Map<String, String> id(String value) {
    return Map.of("value", value);
  }

  /** Reconciliation repeats TASK_UNREACHABLE. Both times come from the master's clock. */
  private static boolean isLost(JSONObject status) {
    var state = status.getString("state");
    if (!state.equals("TASK_UNREACHABLE")) return LOST_STATES.contains(state);
    double since = status.getJSONObject("unreachable_time").getDouble("nanoseconds") / 1e9;
    return status.getDouble("timestamp") - since >= UNREACHABLE_SECONDS;
  }

  private static double amountIn(JSONObject offer, String name) {
    double amount = 0;
    for (var each : offer.getJSONArray("resources")) {
      if (each instanceof JSONObject resource && resource.getString("name").equals(name)) {
        amount += resource.getJSONObject("scalar").getDouble("value");
      }
    }
    return amount;
  }

  static void main(String[] args) throws InterruptedException {
    if (args.length != 3 || !args[1].matches("\\d{1,9}")) {
      System.err.println("usage: framework NAME COUNT COMMAND");
      System.exit(2);
    }
    var ended = new CompletableFuture<Void>();
    int exitCode = 1;
    var id = Broker.variable("MESETA_FRAMEWORK_ID", args[0]);
    try (var broker = new Broker(id)) {
      var framework = new Framework(broker, id, args[0], Integer.parseInt(args[1]), args[2]);
      // After Ctrl-C, the JVM exits as soon as this hook returns.
      Runtime.getRuntime().addShutdownHook(new Thread(() -> {
        framework.exitCode = 130;
        ended.join();
      }));
      broker.connect();
      exitCode = framework.run();
    } catch (Failure failure) {
      System.err.println("error: " + failure.getMessage());
    } finally {
      ended.complete(null);
    }
    System.exit(exitCode);
  }
}
