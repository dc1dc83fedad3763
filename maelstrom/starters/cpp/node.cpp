// A Maelstrom node that solves echo. Add the other challenges to it.
// c++ -std=c++17 -O2 -pthread -o node node.cpp
#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

// The fields of a message. Every value is the JSON text as it arrived.
using Object = std::map<std::string, std::string>;

std::string node_id;               // this node; known before the first request
std::vector<std::string> node_ids; // all nodes
std::mutex state; // for your state, since requests are handled at the same time; unlock it before a call

// Sends a message with these fields, such as "type":"news". The network may lose it.
void send(const std::string& dest, const std::string& fields);

// Sends a request and returns the reply; nothing if none arrives in time.
std::optional<Object> call(const std::string& dest, const std::string& fields, int timeout_ms = 1000);

// Retries a request in the background until it is answered. It may arrive more than once.
void deliver(const std::string& dest, const std::string& fields);

std::string text(const std::string& json);               // the text of a JSON string without escapes
std::vector<std::string> array(const std::string& json); // the values of a JSON array, each as JSON
Object object(const std::string& json);                  // the fields of a JSON object, each as JSON
std::string fields(const Object& body);                  // the fields of a message as text, to send it on

// Handles a request, in a thread of its own, and returns the fields of the reply. Nothing sends no reply.
std::optional<std::string> handle(const std::string& src, Object request) {
    (void)src; // a client, such as c2, or another node
    std::string type = text(request["type"]);
    // Eddy's player shows this state.
    if (type == "echo" && std::getenv("EDDY_STATE")) std::cerr << R"(state {"last":)" + request["echo"] + "}\n";
    if (type == "echo") return R"("type":"echo_ok","echo":)" + request["echo"];
    return R"("type":"error","code":10,"text":"unknown request")";
}

// Runs beside the handlers, for gossip and timers: for (;;) { std::this_thread::sleep_for(…); … }
void background() {}

void send(const std::string& dest, const std::string& fields) {
    static std::mutex output;
    std::lock_guard lock(output);
    std::cout << R"({"src":")" << node_id << R"(","dest":")" << dest << R"(","body":{)" << fields << "}}" << std::endl;
}

std::mutex open_calls_mutex; // guards the variables below
long last_msg_id = 0;
std::map<std::string, std::shared_ptr<std::promise<Object>>> open_calls;

std::optional<Object> call(const std::string& dest, const std::string& fields, int timeout_ms) {
    auto reply = std::make_shared<std::promise<Object>>();
    std::unique_lock lock(open_calls_mutex);
    std::string id = std::to_string(++last_msg_id);
    open_calls[id] = reply;
    lock.unlock();
    send(dest, fields + R"(,"msg_id":)" + id);
    auto arrived = reply->get_future();
    bool in_time = arrived.wait_for(std::chrono::milliseconds(timeout_ms)) == std::future_status::ready;
    lock.lock();
    open_calls.erase(id);
    return in_time ? std::optional(arrived.get()) : std::nullopt;
}

void deliver(const std::string& dest, const std::string& fields) {
    std::thread([=] { while (!call(dest, fields)); }).detach();
}

std::string text(const std::string& json) { return json.size() < 2 ? "" : json.substr(1, json.size() - 2); }

// Splits what is between the outer brackets at a separator, but not inside strings and inner brackets.
std::vector<std::string> split_json(const std::string& json, char separator) {
    std::vector<std::string> parts;
    auto add = [&](size_t start, size_t end) {
        size_t first = json.find_first_not_of(" \t\r", start);
        if (first < end) parts.push_back(json.substr(first, json.find_last_not_of(" \t\r", end - 1) - first + 1));
    };
    size_t depth = 0, start = 1, end = json.find_last_of("]}");
    bool quoted = false;
    for (size_t i = 1; i < end; i++) {
        char c = json[i];
        if (quoted && c == '\\') i++;
        else if (c == '"') quoted = !quoted;
        else if (quoted) continue;
        else if (c == '{' || c == '[') depth++;
        else if (c == '}' || c == ']') depth--;
        else if (c == separator && depth == 0) add(start, i), start = i + 1;
    }
    add(start, end);
    return parts;
}

std::vector<std::string> array(const std::string& json) { return split_json(json, ','); }

Object object(const std::string& json) {
    Object fields;
    for (auto& field : split_json(json, ',')) {
        auto pair = split_json("{" + field + "}", ':');
        fields[text(pair[0])] = pair[1];
    }
    return fields;
}

std::string fields(const Object& body) {
    std::string text;
    for (auto& [name, value] : body) text += (text.empty() ? "\"" : ",\"") + name + "\":" + value;
    return text;
}

void handle_and_reply(std::string src, Object request) {
    std::string id = request["msg_id"];
    request.erase("msg_id");
    auto reply = handle(src, request);
    if (reply && !id.empty()) send(src, *reply + R"(,"in_reply_to":)" + id);
}

int main() {
    for (std::string line; std::getline(std::cin, line);) {
        Object message = object(line), body = object(message["body"]);
        std::string src = text(message["src"]);
        if (auto id = body.extract("in_reply_to")) {
            std::lock_guard lock(open_calls_mutex);
            auto call = open_calls.find(id.mapped());
            if (call == open_calls.end()) continue;
            call->second->set_value(body);
            open_calls.erase(call); // a second reply finds nothing
        } else if (text(body["type"]) == "init") {
            node_id = text(body["node_id"]);
            for (auto& id : array(body["node_ids"])) node_ids.push_back(text(id));
            send(src, R"("type":"init_ok","in_reply_to":)" + body["msg_id"]);
            std::thread(background).detach();
        } else {
            std::thread(handle_and_reply, src, body).detach();
        }
    }
    std::_Exit(0); // other threads still use what a normal exit destroys
}
