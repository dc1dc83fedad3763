// A broadcast node in the usual style: a goroutine per message, and a message per value and neighbor.
//
// With the argument "star", the first node is every other node's only neighbor. That takes about 24
// messages per operation on 25 nodes.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"
)

type Body struct {
	Type      string              `json:"type"`
	MsgID     int                 `json:"msg_id,omitempty"`
	InReplyTo int                 `json:"in_reply_to,omitempty"`
	NodeIDs   []string            `json:"node_ids,omitempty"`
	Topology  map[string][]string `json:"topology,omitempty"`
	Message   *int                `json:"message,omitempty"`
	Messages  *[]int              `json:"messages,omitempty"`
}

type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

var (
	lock      sync.Mutex // guards the variables below and stdout
	nodes     []string
	neighbors []string
	values    = []int{}
	seen      = map[int]bool{}
	retries   = map[int]*time.Timer{}
	lastID    int
)

func send(message Message) {
	if err := json.NewEncoder(os.Stdout).Encode(message); err != nil {
		log.Fatal(err)
	}
}

// gossip sends a value once per second until it is acknowledged.
func gossip(src, dest string, value *int) {
	lastID++
	id := lastID
	message := Message{src, dest, Body{Type: "broadcast", MsgID: id, Message: value}}
	send(message)
	retries[id] = time.AfterFunc(time.Second, func() {
		lock.Lock()
		defer lock.Unlock()
		if timer := retries[id]; timer != nil {
			send(message)
			timer.Reset(time.Second)
		}
	})
}

func handle(request Message) {
	lock.Lock()
	defer lock.Unlock()
	self, body := request.Dest, request.Body
	reply := Body{Type: body.Type + "_ok", InReplyTo: body.MsgID}
	switch body.Type {
	case "init":
		nodes = body.NodeIDs
	case "topology":
		if len(os.Args) < 2 || os.Args[1] != "star" {
			neighbors = body.Topology[self]
		} else if self == nodes[0] {
			neighbors = nodes[1:]
		} else {
			neighbors = nodes[:1]
		}
	case "read":
		reply.Messages = &values
	case "broadcast":
		if !seen[*body.Message] {
			seen[*body.Message] = true
			values = append(values, *body.Message)
			for _, neighbor := range neighbors {
				if neighbor != request.Src {
					gossip(self, neighbor, body.Message)
				}
			}
		}
	case "broadcast_ok":
		if timer := retries[body.InReplyTo]; timer != nil {
			timer.Stop()
			delete(retries, body.InReplyTo)
		}
		return
	}
	send(Message{self, request.Src, reply})
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var request Message
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		go handle(request)
	}
}
