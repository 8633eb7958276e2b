// The only program in the test images. It sleeps until it is stopped.
//
// With the argument -v it exits at once, as Kubernetes' pause program does. With an address as its
// argument, it first sends its Pod's name to that address, so that the tests learn of every start.
package main

import (
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	if len(os.Args) > 1 {
		if os.Args[1] == "-v" {
			return
		}
		if err := report(os.Args[1]); err != nil {
			log.Fatal(err)
		}
	}
	<-stop
}

func report(address string) error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	connection, err := net.Dial("udp", address)
	if err != nil {
		return err
	}
	defer connection.Close()
	_, err = connection.Write([]byte(name))
	return err
}
