// A counter in lin-kv that handles every line in a new goroutine, init included. It keeps nothing in memory, so no crash
// can hurt it, but it exits if a request arrives before it has answered init.
//
// Its argument says what init waits for: nothing, "service", "reply", "greeting" or "heartbeat".
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

type object = map[string]any

type message struct {
	Src  string `json:"src,omitempty"`
	Dest string `json:"dest"`
	Body object `json:"body"`
}

var (
	name    string
	isReady atomic.Bool
	lastID  atomic.Int64
	calls   sync.Map
	heard   = make(chan bool, 1)
)

func send(dest string, body object) {
	if err := json.NewEncoder(os.Stdout).Encode(message{name, dest, body}); err != nil {
		log.Fatal(err)
	}
}

func call(dest string, body object) chan object {
	id, reply := float64(lastID.Add(1)), make(chan object, 1)
	calls.Store(id, reply)
	body["msg_id"] = id
	send(dest, body)
	return reply
}

func readSum() float64 {
	reply := <-call("lin-kv", object{"type": "read", "key": "sum"})
	if reply["type"] == "cas_ok" {
		log.Fatal("a read got the reply to another request")
	}
	sum, _ := reply["value"].(float64)
	return sum
}

func initialize(request message) {
	name = request.Dest
	peer := "n0"
	if name == peer {
		peer = "n1"
	}
	if len(os.Args) > 1 {
		await(os.Args[1], peer)
	}
	isReady.Store(true)
	go func() {
		for range time.Tick(300 * time.Millisecond) {
			send(peer, object{"type": "hello"})
		}
	}()
}

func await(event string, peer string) {
	switch {
	case event == "service":
		readSum()
	case event == "reply":
		<-call(peer, object{"type": "ping"})
	case event == "greeting":
		send(peer, object{"type": "greet"})
		<-heard
	case event == "heartbeat" && name == "n1":
		<-heard
	}
}

func handle(request message) {
	body := request.Body
	if id, isReply := body["in_reply_to"]; isReply {
		if reply, isAwaited := calls.LoadAndDelete(id); isAwaited {
			reply.(chan object) <- body
		}
		return
	}
	kind := body["type"].(string)
	if kind != "init" && (name == "" || request.Src[0] == 'c' && !isReady.Load()) {
		log.Fatalf("%s overtook init", kind)
	}
	reply := object{"type": kind + "_ok", "in_reply_to": body["msg_id"]}
	switch kind {
	case "init":
		initialize(request)
	case "greet":
		reply = object{"type": "hello"}
	case "hello":
		select {
		case heard <- true:
		default:
		}
		return
	case "read":
		reply["value"] = readSum()
	case "add":
		for isDone := false; !isDone; {
			sum := readSum()
			swap := object{"type": "cas", "key": "sum", "from": sum, "to": sum + body["delta"].(float64), "create_if_not_exists": true}
			isDone = (<-call("lin-kv", swap))["type"] == "cas_ok"
		}
	}
	send(request.Src, reply)
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request message
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		go handle(request)
	}
}
