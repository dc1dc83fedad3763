// Plain solutions to challenges 5c and 6c: a goroutine for each request, encoding/json, and no batching.
// The flag -bug adds a bug to each, which shows within the first seconds of a run.
//
//	go build -o plain benchmarks/nodes/plain/*.go
//	eddy test 6c --bin ./plain -- -bug
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"
	"sync"
	"time"
)

// Body holds the fields of an outgoing message.
type Body map[string]any

// Request holds the fields of any incoming request.
type Request struct {
	Type      string
	MsgID     int      `json:"msg_id"`
	InReplyTo int      `json:"in_reply_to"`
	NodeID    string   `json:"node_id"`
	NodeIDs   []string `json:"node_ids"`

	Key     string
	Msg     int
	Keys    []string
	Offsets map[string]int

	Txn    [][3]any
	Clock  int
	Writes map[int]any
}

var (
	hasBug = flag.Bool("bug", false, "add a bug to each solution")
	self   string
	nodes  []string
	state  sync.Mutex // guards the state of the solutions

	network sync.Mutex // guards stdout and the variables below
	lastID  int
	calls   = map[int]chan Body{}
)

func decode[T any](text json.RawMessage) (value T) {
	if err := json.Unmarshal(text, &value); err != nil {
		log.Fatal(err)
	}
	return value
}

func send(dest string, body Body) {
	network.Lock()
	defer network.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(Body{"src": self, "dest": dest, "body": body}); err != nil {
		log.Fatal(err)
	}
}

// call sends a request and returns the reply, or nil if none arrives within a second.
func call(dest string, request Body) Body {
	reply := make(chan Body, 1)
	network.Lock()
	lastID++
	id := lastID
	calls[id] = reply
	network.Unlock()

	request["msg_id"] = id
	send(dest, request)
	timeout := time.NewTimer(time.Second)
	defer timeout.Stop()
	select {
	case body := <-reply:
		return body
	case <-timeout.C:
		endCall(id)
		return nil
	}
}

// endCall removes a call and returns its channel, or nil if the call has already ended.
func endCall(id int) chan Body {
	network.Lock()
	defer network.Unlock()
	reply := calls[id]
	delete(calls, id)
	return reply
}

func handle(src string, text json.RawMessage) {
	request := decode[Request](text)
	if request.InReplyTo != 0 {
		if reply := endCall(request.InReplyTo); reply != nil {
			reply <- decode[Body](text)
		}
		return
	}
	var reply Body
	switch request.Type {
	case "init":
		self, nodes = request.NodeID, request.NodeIDs
		reply = Body{"type": "init_ok"}
	case "send", "poll", "commit_offsets", "list_committed_offsets":
		reply = handleKafka(request, text)
	case "txn":
		reply = execute(request.Txn)
	case "replicate":
		reply = merge(src, request)
	default:
		reply = Body{"type": "error", "code": 10, "text": "unknown request " + request.Type}
	}
	reply["in_reply_to"] = request.MsgID
	send(src, reply)
}

func main() {
	flag.Parse()
	lines := json.NewDecoder(os.Stdin)
	for {
		var message struct {
			Src  string
			Body json.RawMessage
		}
		if err := lines.Decode(&message); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go handle(message.Src, message.Body)
	}
}
