import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;

/** A Maelstrom node that solves echo. Add the other challenges to it. */
public class Node {
    /** This node, and all nodes; known before the first request. */
    static String nodeId;
    static List<String> nodeIds;

    /**
     * Handles a request and returns the fields of the reply; null sends no reply. Every value of a request is the
     * JSON text as it arrived. Requests are handled at the same time: keep state in concurrent collections, or
     * guard it with a lock that you release before a call.
     */
    static String handle(String src, Map<String, String> request) {
        switch (text(request.get("type"))) {
            case "echo":
                // Eddy's player shows this state.
                if (System.getenv("EDDY_STATE") != null) System.err.println("state {\"last\":" + request.get("echo") + "}");
                return "\"type\":\"echo_ok\",\"echo\":" + request.get("echo");
            default:
                return "\"type\":\"error\",\"code\":10,\"text\":\"unknown request\"";
        }
    }

    /** Runs beside the handlers, for gossip and timers: {@code while (true) { Thread.sleep(500); … }} */
    static void background() throws InterruptedException {}

    /** Sends a message with these fields, such as {@code "type":"news"}. The network may lose it. */
    static void send(String dest, String fields) {
        stdout.println("{\"src\":\"" + nodeId + "\",\"dest\":\"" + dest + "\",\"body\":{" + fields + "}}");
    }

    /** Sends a request and returns the reply; null if none arrives in time. */
    static Map<String, String> call(String dest, String fields, long timeoutMs) {
        String id = String.valueOf(lastMsgId.incrementAndGet());
        CompletableFuture<Map<String, String>> reply = new CompletableFuture<>();
        openCalls.put(id, reply);
        try {
            send(dest, fields + ",\"msg_id\":" + id);
            return reply.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (TimeoutException | InterruptedException | ExecutionException e) {
            return null;
        } finally {
            openCalls.remove(id);
        }
    }

    /** Retries a request in the background until it is answered. It may arrive more than once. */
    static void deliver(String dest, String fields) {
        spawn(() -> { while (call(dest, fields, 1000) == null); });
    }

    static final PrintStream stdout = // flushes every line
        new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);
    static final AtomicLong lastMsgId = new AtomicLong();
    static final Map<String, CompletableFuture<Map<String, String>>> openCalls = new ConcurrentHashMap<>();

    interface Task { void run() throws Exception; }

    /** Runs a task in a thread of its own. */
    static void spawn(Task task) {
        Thread thread = new Thread(() -> {
            try { task.run(); } catch (Exception e) { e.printStackTrace(); }
        });
        thread.setDaemon(true);
        thread.start();
    }

    /** Returns the text of a JSON string without escapes. */
    static String text(String json) { return json.substring(1, json.length() - 1); }

    /** Returns the fields of a JSON object, each value as JSON. */
    static Map<String, String> object(String json) {
        Map<String, String> fields = new LinkedHashMap<>();
        for (String field : splitJson(json, ',')) {
            List<String> pair = splitJson("{" + field + "}", ':');
            fields.put(text(pair.get(0)), pair.get(1));
        }
        return fields;
    }

    /** Returns the fields of a message as text, to send it on. */
    static String fields(Map<String, String> body) {
        StringJoiner fields = new StringJoiner(",");
        body.forEach((name, value) -> fields.add("\"" + name + "\":" + value));
        return fields.toString();
    }

    /** Returns the values of a JSON array, each as JSON. */
    static List<String> array(String json) { return splitJson(json, ','); }

    /** Splits what is between the outer brackets at a separator, but not inside strings and inner brackets. */
    static List<String> splitJson(String json, char separator) {
        List<String> parts = new ArrayList<>();
        int depth = 0, start = 1, end = json.length() - 1;
        boolean quoted = false;
        for (int i = 1; i < end; i++) {
            char c = json.charAt(i);
            if (quoted && c == '\\') i++;
            else if (c == '"') quoted = !quoted;
            else if (quoted) continue;
            else if (c == '{' || c == '[') depth++;
            else if (c == '}' || c == ']') depth--;
            else if (c == separator && depth == 0) {
                parts.add(json.substring(start, i).trim());
                start = i + 1;
            }
        }
        String last = json.substring(start, end).trim();
        if (!last.isEmpty()) parts.add(last);
        return parts;
    }

    static void handleAndReply(String src, Map<String, String> request) {
        String id = request.remove("msg_id");
        String reply = handle(src, request);
        if (reply != null && id != null) send(src, reply + ",\"in_reply_to\":" + id);
    }

    public static void main(String[] args) {
        for (Scanner lines = new Scanner(System.in, "UTF-8"); lines.hasNextLine();) {
            Map<String, String> message = object(lines.nextLine().trim());
            Map<String, String> body = object(message.get("body"));
            String src = text(message.get("src"));
            String repliesTo = body.remove("in_reply_to");
            if (repliesTo != null) {
                CompletableFuture<Map<String, String>> call = openCalls.get(repliesTo);
                if (call != null) call.complete(body);
            } else if (text(body.get("type")).equals("init")) {
                nodeId = text(body.get("node_id"));
                nodeIds = new ArrayList<>();
                for (String id : array(body.get("node_ids"))) nodeIds.add(text(id));
                send(src, "\"type\":\"init_ok\",\"in_reply_to\":" + body.get("msg_id"));
                spawn(Node::background);
            } else {
                spawn(() -> handleAndReply(src, body));
            }
        }
    }
}
