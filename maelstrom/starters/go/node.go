// A Maelstrom node that solves echo. Add the other challenges to it.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"
)

// Body holds the fields of a message. Numbers are json.Number, so that they keep all their digits.
type Body map[string]any

var (
	nodeID  string     // this node; known before the first request
	nodeIDs []string   // all nodes
	state   sync.Mutex // for your state, since requests are handled at the same time; unlock it before a call
)

// handle handles a request, in a goroutine of its own, and returns the reply. nil sends no reply.
func handle(src string, request Body) Body {
	switch request["type"] {
	case "echo":
		if os.Getenv("EDDY_STATE") != "" { // Eddy's player shows this state
			fmt.Fprintf(os.Stderr, "state {\"last\":%q}\n", request["echo"])
		}
		return Body{"type": "echo_ok", "echo": request["echo"]}
	default:
		return Body{"type": "error", "code": 10, "text": fmt.Sprint("unknown request ", request["type"])}
	}
}

// background runs beside the handlers, for gossip and timers: for range time.Tick(500 * time.Millisecond) { … }
func background() {}

// integer returns a number from a message, as in integer(request["delta"]). It panics on any other value.
func integer(value any) int {
	number, err := strconv.Atoi(string(value.(json.Number)))
	if err != nil {
		panic(err)
	}
	return number
}

// send sends a message, which the network may lose.
func send(dest string, body Body) {
	stdoutMutex.Lock()
	defer stdoutMutex.Unlock()
	json.NewEncoder(os.Stdout).Encode(Body{"src": nodeID, "dest": dest, "body": body})
}

// call sends a request and returns the reply; nil if none arrives in time.
func call(dest string, request Body, timeout time.Duration) Body {
	reply := make(chan Body, 1)
	openCallsMutex.Lock()
	lastMsgID++
	id := fmt.Sprint(lastMsgID)
	openCalls[id] = reply
	openCallsMutex.Unlock()
	defer func() {
		openCallsMutex.Lock()
		delete(openCalls, id)
		openCallsMutex.Unlock()
	}()
	send(dest, with(request, "msg_id", json.Number(id)))
	select {
	case body := <-reply:
		return body
	case <-time.After(timeout):
		return nil
	}
}

// deliver retries a request in the background until it is answered. It may arrive more than once.
func deliver(dest string, request Body) {
	go func() {
		for call(dest, request, time.Second) == nil {
		}
	}()
}

var (
	stdoutMutex    sync.Mutex // guards stdout
	openCallsMutex sync.Mutex // guards the variables below
	lastMsgID      int
	openCalls      = map[string]chan Body{}
)

// with returns a copy of a body with one more field.
func with(body Body, name string, value any) Body {
	copied := Body{name: value}
	for field, value := range body {
		if field != name {
			copied[field] = value
		}
	}
	return copied
}

func handleAndReply(src string, request Body) {
	id, ok := request["msg_id"]
	delete(request, "msg_id") // so that the request can be forwarded unchanged
	if reply := handle(src, request); ok && reply != nil {
		send(src, with(reply, "in_reply_to", id))
	}
}

func main() {
	lines := json.NewDecoder(os.Stdin)
	lines.UseNumber()
	for {
		var message struct {
			Src  string
			Body Body
		}
		if lines.Decode(&message) != nil {
			return
		}
		src, body := message.Src, message.Body
		if id, ok := body["in_reply_to"]; ok {
			openCallsMutex.Lock()
			if reply := openCalls[fmt.Sprint(id)]; reply != nil {
				select {
				case reply <- body:
				default: // a second reply
				}
			}
			openCallsMutex.Unlock()
		} else if body["type"] == "init" {
			nodeID = body["node_id"].(string)
			for _, id := range body["node_ids"].([]any) {
				nodeIDs = append(nodeIDs, id.(string))
			}
			send(src, Body{"type": "init_ok", "in_reply_to": body["msg_id"]})
			go background()
		} else {
			// Go runs the newest goroutine first. Without this wait, a read could overtake the message before it, and
			// miss the values in that message.
			started := make(chan struct{})
			go func() {
				close(started)
				handleAndReply(src, body)
			}()
			<-started
		}
	}
}
