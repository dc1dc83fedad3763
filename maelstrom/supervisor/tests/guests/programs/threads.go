// Prints what depends on the runtime's randomness and scheduling.
package main

import (
	"fmt"
	"runtime"
	"sync"
	"time"
)

func main() {
	var group sync.WaitGroup
	for key := range map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true, 7: true, 8: true, 9: true} {
		group.Add(1)
		go func(key int) {
			defer group.Done()
			time.Sleep(time.Minute)
			runtime.GC()
			fmt.Println(key, time.Now().UnixNano())
		}(key)
	}
	group.Wait()
}
