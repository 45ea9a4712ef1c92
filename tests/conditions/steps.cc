#include "tests/conditions/steps.h"

#include <algorithm>
#include <map>
#include <stdexcept>

#include "admin/data/write_tokens.h"
#include "core/access/sts.h"
#include "core/access/users.h"
#include "core/base/number.h"
#include "core/events/mover.h"
#include "tests/conditions/race_node.h"
#include "tests/conditions/recovery_steps.h"

namespace keelson::races {

namespace {

// Returns the text from the end of `begin` up to the next character of `ends`, or nothing.
std::string text_after(const std::string& text, std::string_view begin, const char* ends) {
  const std::size_t at = text.find(begin);
  if (at == std::string::npos) return "";
  const std::size_t from = at + begin.size();
  return text.substr(from, text.find_first_of(ends, from) - from);
}

// Ids and times differ from run to run. They are the long words that contain a digit.
std::string without_ids(const std::string& text) {
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find_first_of("<>\"', \n&", at), text.size());
    const std::string_view word = std::string_view(text).substr(at, end - at);
    const bool is_id = word.size() >= 10 && word.find_first_of("0123456789") != std::string::npos;
    result.append(is_id ? "#" : word).append(text, end, 1);
    at = end + 1;
  }
  return result;
}

std::string with_ids(std::string text, const RaceWorld& world) {
  for (std::size_t at = text.find('$'); at != std::string::npos; at = text.find('$', at)) {
    text.replace(at, 2, world.ids.at(static_cast<std::size_t>(text[at + 1] - '1')));
  }
  return text;
}

std::string with_filling(std::string text) {
  const std::size_t at = text.rfind('{');
  const auto size =
      parse_number<std::size_t>(text_after(text.substr(std::min(at, text.size())), "{", "}"));
  if (size) text.replace(at, text.find('}', at) + 1 - at, *size, 'x');
  return text;
}

void keep_ids(const api::HttpResponse& response, RaceWorld& world) {
  for (std::string id : {std::string(response.headers.get("x-amz-version-id")),
                         text_after(response.body, "<UploadId>", "<"),
                         text_after(response.body, "\"ReceiptHandle\":\"", "\""),
                         text_after(response.body, "\"TaskHandle\":\"", "\"")}) {
    if (!id.empty()) world.ids.push_back(std::move(id));
  }
}

// Returns the status, and the body or the error's code.
std::string ask(api::HttpHandler& service, const api::HttpRequest& request, RaceNode& node) {
  api::HttpResponse response = service.handle(request, node.deadline());
  node.world.scheduler.sleep_for(std::chrono::milliseconds(1));
  const std::string status = std::to_string(response.status) + " ";
  if (response.status >= 300) {
    return status + text_after(response.body, "<Code>", "<") + text_after(response.body, "#", "\"");
  }
  keep_ids(response, node.world);
  while (response.source) {
    const auto piece = response.source->next(node.deadline());
    if (!piece) return "500 the body broke off";
    if (piece->empty()) break;
    response.body += *piece;
  }
  return status + without_ids(response.body);
}

api::HttpHeaders parse_headers(std::string text) {
  api::HttpHeaders headers;
  while (!text.empty()) {
    const std::string name = take_until(text, ": ");
    headers.add(name, take_until(text, " | "));
  }
  return headers;
}

std::string ask_s3(std::string text, RaceNode& node) {
  const std::string method = take_until(text, " ");
  const std::string target = take_until(text, " |");
  std::string body = take_until(text, " | ");
  body.erase(0, 1);
  return ask(node.s3, api::make_request(method, target, parse_headers(text), body), node);
}

std::string ask_json(api::HttpHandler& service, const std::string& prefix, std::string text,
                     RaceNode& node) {
  const std::string action = take_until(text, " ");
  std::string body = "{" + take_until(text, " | ") + "}";
  std::replace(body.begin(), body.end(), '\'', '"');
  api::HttpHeaders headers = parse_headers(text);
  headers.add("X-Amz-Target", prefix + action);
  return ask(service, api::make_request("POST", "/", headers, body), node);
}

std::string ask_sns(const std::string& form, RaceNode& node) {
  const api::HttpHeaders headers = parse_headers("Content-Type: application/x-www-form-urlencoded");
  return ask(node.sqs, api::make_request("POST", "/", headers, "Version=2010-03-31&Action=" + form),
             node);
}

void abandon(const Step& request, RaceNode& node) {
  TaskGroup client(node.world.scheduler);
  Event is_written(node.world.scheduler);
  node.store.before_write = [&] {
    if (is_written.is_set()) return;
    is_written.set();
    node.world.scheduler.sleep_for(std::chrono::microseconds(1));
  };
  client.spawn("client", [&] {
    request.run(node);
    is_written.set();
  });
  (void)is_written.wait(Deadline::never());
  client.stop();
  node.world.scheduler.sleep_for(std::chrono::milliseconds(1));
  node.store.before_write = nullptr;
}

void move_events(RaceNode& node) {
  api::events::Mover mover(node.sqs.context(), node.store, node.world.leadership, node.metrics, {});
  mover.start();
  node.world.scheduler.sleep_for(std::chrono::milliseconds(2500));
  while (node.store.is_held) node.world.scheduler.sleep_for(std::chrono::seconds(1));
  node.world.scheduler.sleep_for(std::chrono::milliseconds(1));  // The held move ends.
}

// Each time that the write is carried out, it leaves a row.
void write_as_admin(RaceNode& node) {
  RaceWorld& world = node.world;
  const auto carry_out = [&] {
    world.store.values["done/" + world.chance.identifier()] = {};
    return api::HttpResponse{};
  };
  admin::WriteTokens(world.clock, world.scheduler, world.chance, node.store)
      .once({.who = "root", .token = "t", .asked = "a"}, carry_out, node.deadline());
}

void begin_session(RaceNode& node) {
  const api::HttpRequest request = api::make_request(
      "POST", "/", parse_headers("Content-Type: application/x-www-form-urlencoded"),
      "Version=2011-06-15&Action=GetSessionToken");
  access::SessionService(nullptr, node.world.clock, node.world.chance, node.store)
      .handle(request, "id", node.deadline());
}

// Returns false if there is no such job.
bool run_job(const std::string& name, RaceNode& node) {
  const std::map<std::string_view, std::function<void()>> jobs = {
      {"collect", [&] { (void)node.s3_janitor.collect(); }},
      {"expire", [&] { (void)node.expirer.expire(); }},
      {"move_events", [&] { move_events(node); }},
      {"work_off_tables", [&] { (void)node.dynamodb_janitor.work_off(); }},
      {"sweep_tables", [&] { (void)node.dynamodb_janitor.sweep(); }},
      {"tend_streams", [&] { (void)node.dynamodb_janitor.tend_streams(); }},
      {"work_off_queues", [&] { (void)node.sqs_janitor.work_off(); }},
      {"sweep_queues", [&] { (void)node.sqs_janitor.sweep(); }},
      {"admin_write", [&] { write_as_admin(node); }},
      {"begin_session", [&] { begin_session(node); }},
  };
  if (jobs.contains(name)) jobs.at(name)();
  return jobs.contains(name);
}

std::string call(const std::string& name, RaceNode& node) {
  if (run_job(name, node)) return "";
  access::Users users(node.world.clock, node.world.chance, node.store);
  const auto status = [](bool is_done) { return is_done ? "200" : "400"; };
  if (name == "create_user") {
    const auto is_new = users.create("u", node.deadline());
    return status(is_new && *is_new);
  }
  if (name == "remove_user") return status(users.remove("u", node.deadline()).has_value());
  if (name == "add_user_key") return status(users.add_key("u", node.deadline()).has_value());
  if (name == "find_user") return status(users.find("u", node.deadline()).has_value());
  throw std::runtime_error("unknown call: " + name);
}

std::string run_step(std::string text, RaceNode& node) {
  text = with_filling(with_ids(std::move(text), node.world));
  const std::string kind = take_until(text, " ");
  if (kind == "s3") return ask_s3(text, node);
  if (kind == "dynamodb") return ask_json(node.dynamodb, "DynamoDB_20120810.", text, node);
  if (kind == "sqs") return ask_json(node.sqs, "AmazonSQS.", text, node);
  if (kind == "sns") return ask_sns(text, node);
  if (kind == "do") return call(text, node);
  if (run_recovery_step(kind, text, node)) return "";
  if (kind == "ignore") {
    run_step(text, node);
    return "";
  }
  if (kind == "abandoned") {
    abandon(parse_step(text), node);
    return "";
  }
  if (kind != "sleep") throw std::runtime_error("unknown step: " + kind);
  node.world.scheduler.sleep_for(std::chrono::seconds(std::stol(text)));
  return "";
}

}  // namespace

Step parse_step(const std::string& text) {
  return {text.substr(0, 48), [text](RaceNode& node) { return run_step(text, node); }};
}

Step as_one_step(Steps steps) {
  std::string name;
  for (const Step& step : steps) name += (name.empty() ? "" : "; ") + step.name;
  return {name, [steps = std::move(steps)](RaceNode& node) {
            std::string answers;
            for (const Step& step : steps) answers += step.run(node);
            return answers;
          }};
}

std::string take_until(std::string& text, std::string_view separator) {
  const std::size_t end = std::min(text.find(separator), text.size());
  std::string before = text.substr(0, end);
  text.erase(0, end + separator.size());
  return before;
}

}  // namespace keelson::races
