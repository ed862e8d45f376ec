// Prints addresses and the order of a map, from several threads, after collections and a fault.
package main

import (
	"fmt"
	"runtime/debug"
)

func work(lines chan string) {
	blocks := map[int][]byte{}
	defer func() { lines <- fmt.Sprint(recover(), &blocks[0][0]) }()
	for at := 0; at < 8; at++ {
		blocks[at] = make([]byte, 1<<18)
	}
	for at := range blocks {
		fmt.Print(at)
	}
	debug.FreeOSMemory()
	*(*int)(nil) = 1
}

func main() {
	lines := make(chan string)
	go work(lines)
	go work(lines)
	fmt.Println(<-lines, <-lines)
}
