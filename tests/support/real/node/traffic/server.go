// The HTTP server of `make e2e-requests`. Each response is the name of the server's Pod.
//
// After SIGTERM, the server accepts no new connection, and finishes the requests in progress.
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	address := flag.String("listen", "", "the address to listen on")
	startup := flag.Duration("startup", 0, "how long the server takes to start")
	work := flag.Duration("work", 0, "how long each request takes")
	fault := flag.String("crash-if-exists", "", "a file that exists only on a faulty node")
	flag.Parse()

	if _, err := os.Stat(*fault); err == nil {
		log.Fatalf("This node is faulty, because %s exists.", *fault)
	}
	pod, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	time.Sleep(*startup)

	stopping, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	http.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/", func(response http.ResponseWriter, _ *http.Request) {
		time.Sleep(*work)
		io.WriteString(response, pod)
	})
	server := &http.Server{Addr: *address}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-stopping.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
