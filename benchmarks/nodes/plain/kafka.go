package main

import "encoding/json"

var (
	logs      = map[string][]int{}
	committed = map[string]int{}
)

// handleKafka solves challenge 5c. The first node holds all logs, and the others forward their requests to it.
func handleKafka(request Request, text json.RawMessage) Body {
	if self != nodes[0] {
		if reply := call(nodes[0], decode[Body](text)); reply != nil {
			return reply
		}
		return Body{"type": "error", "code": 0, "text": "the leader did not reply"}
	}
	state.Lock()
	defer state.Unlock()
	reply := Body{"type": request.Type + "_ok"}
	switch request.Type {
	case "send":
		reply["offset"] = len(logs[request.Key])
		logs[request.Key] = append(logs[request.Key], request.Msg)
	case "poll":
		reply["msgs"] = poll(request.Offsets)
	case "commit_offsets":
		for key, offset := range request.Offsets {
			if offset >= committed[key] {
				committed[key] = offset
			}
		}
	case "list_committed_offsets":
		offsets := map[string]int{}
		for _, key := range request.Keys {
			if offset, ok := committed[key]; ok {
				offsets[key] = offset
			}
		}
		reply["offsets"] = offsets
	}
	return reply
}

// poll returns the offsets and messages of each log. The bug skips the message at the requested offset.
func poll(offsets map[string]int) map[string][][2]int {
	messages := map[string][][2]int{}
	for key, from := range offsets {
		if *hasBug {
			from++
		}
		for offset := from; offset < len(logs[key]); offset++ {
			messages[key] = append(messages[key], [2]int{offset, logs[key][offset]})
		}
	}
	return messages
}
