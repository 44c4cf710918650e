// redigo: go run scenario.go NAME PORT PORT PORT
package main

import (
	"log"
	"os"

	"github.com/gomodule/redigo/redis"
)

func main() {
	for i, port := range os.Args[2:] {
		connection, err := redis.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			log.Fatal(err)
		}
		connection.Send("MULTI")
		connection.Send("INCR", "redigo")
		if replies, err := redis.Ints(connection.Do("EXEC")); err != nil || replies[0] != i+1 {
			log.Fatal(replies, err)
		}
	}
}
