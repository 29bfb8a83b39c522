// A framework that runs a command COUNT times, each with its number in INDEX.
// It needs GCC 16 and CMake 4.4.
//
//     apt install make pkg-config libnats-dev nlohmann-json3-dev
//     cmake -B build && cmake --build build
//     build/framework NAME COUNT COMMAND
//
// Meseta's docs/develop/scheduler-api.md explains each step.

#include <algorithm>
#include <atomic>
#include <cctype>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <format>
#include <limits>
#include <map>
#include <print>
#include <random>
#include <set>
#include <thread>

#include "broker.hpp"

namespace {

using Clock = std::chrono::steady_clock;

const std::map<std::string, double> kTaskSize = {{"cpus", 0.25}, {"mem", 32}};
// SUBSCRIBE would fail again with these errors.
const std::set<std::string> kFinalErrors = {"DENIED", "FRAMEWORK_REMOVED", "INVALID_FRAMEWORK",
                                            "INVALID_MESSAGE"};
// The command is not to blame for these.
const std::set<std::string> kLostStates = {"TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR",
                                           "TASK_KILLED", "TASK_UNKNOWN"};
// How long to wait for an unreachable agent.
constexpr int kUnreachableSeconds = 30;

constexpr int kRunning = -1;
std::atomic<int> exit_code = kRunning;  // set to stop; global because signal handlers do that

json id(const std::string& value) { return {{"value", value}}; }

// Reconciliation repeats TASK_UNREACHABLE. Both times come from the master's clock.
bool is_lost(const json& status) {
  std::string state = status.at("state");
  if (state != "TASK_UNREACHABLE") return kLostStates.contains(state);
  double since = status.at("unreachable_time").at("nanoseconds").get<double>() / 1e9;
  return status.at("timestamp").get<double>() - since >= kUnreachableSeconds;
}

double amount_in(const json& offer, const std::string& name) {
  double amount = 0;
  for (const auto& resource : offer.at("resources")) {
    if (resource.at("name") == name) amount += resource.at("scalar").at("value").get<double>();
  }
  return amount;
}

class Framework {
 public:
  Framework(Broker& broker, std::string id, std::string name, unsigned count, std::string command)
      : broker_(broker), id_(std::move(id)), name_(std::move(name)), command_(std::move(command)) {
    for (unsigned index = 0; index < count; ++index) waiting_.push(index);
  }

  int run() {
    while (exit_code == kRunning) {
      if (!stream_id_) subscribe();
      if (auto event = broker_.next_event()) on_event(*event);
      else if (Clock::now() - heard_at_ > patience_) lose_subscription("the master is silent");
      if (waiting_.empty() && launched_.empty()) exit_code = 0;
    }
    tear_down();
    return exit_code;
  }

 private:
  struct Task {
    unsigned index;
    json agent_id;
  };

  void subscribe() {
    json info = {{"id", id(id_)},
                 {"name", name_},
                 {"role", variable("MESETA_FRAMEWORK_ROLE", "*")},
                 {"user", variable("MESETA_FRAMEWORK_USER", "nobody")},
                 {"checkpoint", true},
                 {"failover_timeout", 600},
                 {"capabilities", json::array({{{"type", "PARTITION_AWARE"}}, {{"type", "GPU_RESOURCES"}}})}};
    stream_id_.reset();
    json subscribe = {{"framework_info", info}, {"reuse_id", epoch_ == 0}};
    json answer = broker_.request(call("SUBSCRIBE", subscribe));
    if (answer.contains("error")) {
      std::string code = answer["error"]["code"], message = answer["error"]["message"];
      if (kFinalErrors.contains(code)) throw Failure(message);
      std::println("cannot subscribe yet: {}", message);
      return;
    }
    stream_id_ = answer["stream_id"].get<std::string>();
    epoch_ = answer["epoch"];
    double interval = answer["subscribed"]["heartbeat_interval_seconds"];
    patience_ = std::chrono::duration<double>(3 * interval);
    heard_at_ = Clock::now();
    greeted_ = false;
    std::println("subscribed in epoch {}", epoch_);
  }

  void lose_subscription(const std::string& reason) {
    if (stream_id_) std::println("subscribing again: {}", reason);
    stream_id_.reset();
  }

  void on_event(const json& event) {
    std::string type = event.at("type");
    if (type == "RECONNECTED") {
      lose_subscription("the connection was interrupted");
    } else if (type == "LEADER_ELECTED" && event.at("epoch") > epoch_) {
      lose_subscription("another master leads");
    }
    // Other events may come from a former leader, or be meant for another instance.
    if (event.value("stream_id", "") != stream_id_) return;
    heard_at_ = Clock::now();
    if (type == "SUBSCRIBED") {
      if (greeted_) lose_subscription("events were lost");
      else send("RECONCILE", {{"tasks", json::array()}});
      greeted_ = true;
    } else if (type == "HEARTBEAT") {
      reconcile();
    } else if (type == "OFFERS") {
      for (const auto& offer : event.at("offers").at("offers")) on_offer(offer);
    } else if (type == "UPDATE") {
      on_update(event.at("update").at("status"));
    } else if (type == "ERROR") {
      const json& error = event.at("error");
      if (error.value("code", "") == "RATE_LIMITED") lose_subscription("calls were dropped");
      else throw Failure(error.at("message").get<std::string>());
    }
  }

  // Only a task that is named gets an answer if its launch was lost.
  void reconcile() {
    json tasks = json::array();
    for (const auto& [task_id, task] : launched_) {
      tasks.push_back({{"task_id", id(task_id)}, {"agent_id", task.agent_id}});
    }
    if (!tasks.empty()) send("RECONCILE", {{"tasks", tasks}});
  }

  void on_offer(const json& offer) {
    auto room = std::numeric_limits<size_t>::max();
    for (const auto& [name, size] : kTaskSize) {
      room = std::min(room, static_cast<size_t>(amount_in(offer, name) / size));
    }
    json tasks = json::array();
    while (!waiting_.empty() && tasks.size() < room) {
      tasks.push_back(new_task(waiting_.front(), offer.at("agent_id")));
      waiting_.pop();
    }
    if (waiting_.empty()) send("SUPPRESS", json::object());
    json offer_ids = json::array({offer.at("id")});
    if (!tasks.empty()) {
      json launch = {{"type", "LAUNCH"}, {"launch", {{"task_infos", tasks}}}};
      send("ACCEPT", {{"offer_ids", offer_ids}, {"operations", json::array({launch})}});
    } else {
      send("DECLINE", {{"offer_ids", offer_ids}});
    }
  }

  json new_task(unsigned index, const json& agent_id) {
    // Each attempt has its own id, so a late update cannot be mistaken for that of another.
    auto task_id = std::format("{}-{:016x}", index, random_());
    launched_[task_id] = {index, agent_id};
    json resources = json::array();
    for (const auto& [name, size] : kTaskSize) {
      resources.push_back({{"name", name}, {"type", "SCALAR"}, {"scalar", {{"value", size}}}});
    }
    json variables = json::array({{{"name", "INDEX"}, {"value", std::to_string(index)}}});
    return {{"name", std::format("{}-{}", name_, index)},
            {"task_id", id(task_id)},
            {"agent_id", agent_id},
            {"resources", resources},
            {"command", {{"value", command_}, {"environment", {{"variables", variables}}}}}};
  }

  void on_update(const json& status) {
    std::string task_id = status.at("task_id").at("value"), state = status.at("state");
    if (auto found = launched_.find(task_id); found != launched_.end()) {
      unsigned index = found->second.index;
      // Reconciliation mostly repeats what is known.
      if (status.contains("uuid") || state != "TASK_RUNNING") {
        auto message = status.contains("message") ? " " + status.value("message", "") : "";
        std::println("task {}: {}{}", index, state, message);
      }
      if (state == "TASK_FINISHED") {
        launched_.erase(found);
      } else if (state == "TASK_FAILED" || state == "TASK_ERROR") {
        exit_code = 1;
      } else if (is_lost(status)) {
        launched_.erase(found);
        waiting_.push(index);
        send("REVIVE", json::object());
      }
    } else if (state == "TASK_RUNNING") {
      // An earlier instance launched it, or it was replaced already.
      send("KILL", {{"task_id", id(task_id)}});
    }
    if (status.contains("uuid")) {
      json acknowledge;
      for (auto field : {"agent_id", "task_id", "uuid"}) acknowledge[field] = status.at(field);
      send("ACKNOWLEDGE", acknowledge);
    }
  }

  // Ends the framework and kills its tasks. The leader may change meanwhile.
  void tear_down() {
    if (epoch_ == 0) return;
    for (int attempt = 0; attempt < 10; ++attempt) {
      json error = broker_.request(call("TEARDOWN"))["error"];
      if (error.is_null() || error["code"] == "FRAMEWORK_REMOVED") return std::println("torn down");
      if (error["code"] == "NOT_SUBSCRIBED" || error["code"] == "UNKNOWN_FRAMEWORK") subscribe();
      else if (error["code"] == "NO_LEADER") std::this_thread::sleep_for(std::chrono::seconds(2));
      else throw Failure(error["message"].get<std::string>());
    }
    throw Failure("cannot tear down: the tasks run until the failover time-out ends");
  }

  void send(const std::string& type, const json& body) { broker_.send(call(type, body)); }

  json call(std::string type, const json& body = nullptr) const {
    json call = {{"type", type}, {"framework_id", id(id_)}};
    if (stream_id_) call["stream_id"] = *stream_id_;
    for (char& letter : type) letter = std::tolower(letter);
    if (!body.is_null()) call[type] = body;
    return call;
  }

  Broker& broker_;
  const std::string id_;
  const std::string name_;
  const std::string command_;
  std::queue<unsigned> waiting_;              // the indexes that need a task
  std::map<std::string, Task> launched_;      // by id, until the task has ended
  std::optional<std::string> stream_id_;      // of the current subscription
  bool greeted_ = false;                      // whether it has had its SUBSCRIBED event
  std::uint64_t epoch_ = 0;                   // of the master that accepted it
  std::chrono::duration<double> patience_{};  // the longest silence of that master
  Clock::time_point heard_at_;
  std::mt19937_64 random_{std::random_device{}()};
};

std::optional<unsigned> parse_count(std::string_view text) {
  unsigned count = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return count;
}

}  // namespace

int main(int argc, char* argv[]) {
  auto count = argc == 4 ? parse_count(argv[2]) : std::nullopt;
  if (!count) {
    std::println(stderr, "usage: framework NAME COUNT COMMAND");
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  for (int number : {SIGINT, SIGTERM}) std::signal(number, [](int got) { exit_code = 128 + got; });
  try {
    std::string framework_id = variable("MESETA_FRAMEWORK_ID", argv[1]);
    Broker broker(framework_id);
    broker.connect();
    return Framework(broker, framework_id, argv[1], *count, argv[3]).run();
  } catch (const Failure& failure) {
    std::println(stderr, "error: {}", failure.what());
    return 1;
  }
}
