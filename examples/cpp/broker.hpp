// The connection to the cluster's NATS brokers: login, TLS and JSON.
#pragma once

#include <nats/nats.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <format>
#include <fstream>
#include <iterator>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <queue>
#include <ranges>
#include <stdexcept>
#include <string>
#include <vector>

using nlohmann::json;

// Ends the program with a message.
struct Failure : std::runtime_error {
  using runtime_error::runtime_error;
};

inline std::string variable(const char* name, const char* otherwise) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

// Sends the calls of one framework, and puts its events into one queue.
class Broker {
 public:
  explicit Broker(const std::string& name)
      : name_(name), call_subject_(cluster_ + ".framework." + name + ".call") {}

  ~Broker() {
    disconnect();
    natsOptions_Destroy(options_);
    // The library's threads must not call this object any more.
    nats_CloseAndWait(0);
  }

  void connect() {
    auto url = variable("MESETA_NATS_URL", "nats://127.0.0.1:4222");
    auto credentials = variable("MESETA_NATS_CREDENTIALS", "");
    try {
      check(natsOptions_Create(&options_));
      urls_ = url | std::views::split(',') | std::ranges::to<std::vector<std::string>>();
      set_servers();
      // So that it tries the brokers in turn.
      check(natsOptions_SetNoRandomize(options_, true));
      check(natsOptions_SetTimeout(options_, 10000));
      // By default, it takes minutes to notice that a broker's host is dead.
      check(natsOptions_SetPingInterval(options_, 5000));
      check(natsOptions_SetMaxReconnect(options_, -1));
      check(natsOptions_SetReconnectedCB(options_, on_reconnected, this));
      check(natsOptions_SetErrorHandler(options_, [](auto...) {}, nullptr));
      if (!credentials.empty()) {
        trust_authority_in(credentials);
        check(natsOptions_SetUserCredentialsFromFiles(options_, credentials.c_str(), nullptr));
      }
      // libnats 3.4 fails one valid login in 256: it omits a signature that starts with a zero byte.
      auto status = NATS_ERR;
      for (int attempt = 0; attempt < 3 && status != NATS_OK; ++attempt) {
        status = natsConnection_Connect(&client_, options_);
      }
      check(status);
      listen();
      // A broker reports a forbidden subject only later. The round trip waits for that.
      check(natsConnection_Flush(client_));
    } catch (const Failure& error) {
      throw Failure(std::format(
          "cannot log in at {}: {}\nCheck MESETA_NATS_URL and MESETA_NATS_CREDENTIALS.", url,
          error.what()));
    }
    if (last_error().contains("Permissions Violation")) {
      throw Failure(std::format("the login is not for the framework {} of {}", name_, cluster_));
    }
  }

  void send(const json& call) {
    check(natsConnection_PublishString(client_, call_subject_.c_str(), call.dump().c_str()));
  }

  // Returns the master's answer, or an error in the same form.
  json request(const json& call) {
    natsMsg* answer = nullptr;
    auto status = natsConnection_RequestString(&answer, client_, call_subject_.c_str(),
                                               call.dump().c_str(), kTimeoutMs);
    unanswered_ = status == NATS_OK ? 0 : unanswered_ + 1;
    if (status == NATS_OK) return parse(answer);
    if (unanswered_ % 3 == 0) change_broker();
    return {{"error", {{"code", "NO_LEADER"}, {"message", "no master answers"}}}};
  }

  // Returns nothing after a second without events.
  std::optional<json> next_event() {
    if (natsConnection_IsClosed(client_)) {
      throw Failure("the broker closed the connection: " + last_error());
    }
    std::unique_lock lock(mutex_);
    if (!arrived_.wait_for(lock, std::chrono::seconds(1), [this] { return !events_.empty(); })) {
      return std::nullopt;
    }
    std::optional<json> event(std::in_place, std::move(events_.front()));
    events_.pop();
    return event;
  }

 private:
  static constexpr int kTimeoutMs = 5000;

  // A credentials file ends with the certificate of the cluster's authority.
  void trust_authority_in(const std::string& credentials) {
    std::ifstream file(credentials);
    if (!file) throw Failure("cannot read " + credentials);
    std::string text(std::istreambuf_iterator<char>(file), {});
    if (!text.contains("BEGIN NATS USER JWT")) {
      throw Failure(credentials + " is not a credentials file");
    }
    auto start = text.find("-----BEGIN CERTIFICATE-----");
    if (start == std::string::npos) return;
    check(natsOptions_SetSecure(options_, true));
    check(natsOptions_SetCATrustedCertificates(options_, text.c_str() + start));
  }

  void set_servers() {
    std::vector<const char*> servers;
    for (const auto& each : urls_) servers.push_back(each.c_str());
    check(natsOptions_SetServers(options_, servers.data(), servers.size()));
  }

  void listen() {
    for (auto subject : {".framework." + name_ + ".event", std::string(".events.leader.*")}) {
      auto& subscription = subscriptions_.emplace_back();
      check(natsConnection_Subscribe(&subscription, client_, (cluster_ + subject).c_str(),
                                     on_message, this));
    }
  }

  void disconnect() {
    for (auto* subscription : subscriptions_) natsSubscription_Destroy(subscription);
    subscriptions_.clear();
    natsConnection_Destroy(client_);
  }

  // A broker that is cut off from the others still answers pings. libnats 3.4 cannot move a
  // connection, so this opens another.
  void change_broker() {
    if (urls_.size() < 2) return;
    std::ranges::rotate(urls_, urls_.begin() + 1);
    set_servers();
    natsConnection* next = nullptr;
    if (natsConnection_Connect(&next, options_) != NATS_OK) return;
    disconnect();
    client_ = next;
    listen();
  }

  // The library calls these two on its own threads.
  static void on_message(natsConnection*, natsSubscription*, natsMsg* message, void* self) {
    static_cast<Broker*>(self)->push(parse(message));
  }

  static void on_reconnected(natsConnection*, void* self) {
    static_cast<Broker*>(self)->push({{"type", "RECONNECTED"}});
  }

  void push(json event) {
    std::lock_guard lock(mutex_);
    events_.push(std::move(event));
    arrived_.notify_one();
  }

  std::string last_error() {
    const char* text = nullptr;
    natsConnection_GetLastError(client_, &text);
    return text != nullptr ? text : "";
  }

  static json parse(natsMsg* message) {
    std::unique_ptr<natsMsg, decltype(&natsMsg_Destroy)> owner(message, natsMsg_Destroy);
    const char* data = natsMsg_GetData(message);
    return json::parse(data, data + natsMsg_GetDataLength(message));
  }

  static void check(natsStatus status) {
    if (status == NATS_OK) return;
    const char* details = nats_GetLastError(nullptr);
    throw Failure(details != nullptr ? details : natsStatus_GetText(status));
  }

  const std::string name_;
  const std::string cluster_ = variable("MESETA_CLUSTER", "meseta");
  const std::string call_subject_;
  std::vector<std::string> urls_;
  int unanswered_ = 0;  // requests in a row
  natsOptions* options_ = nullptr;
  natsConnection* client_ = nullptr;
  std::vector<natsSubscription*> subscriptions_;
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::queue<json> events_;
};
