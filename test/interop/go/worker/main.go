// worker <url> <name> <domain> publishes jobs and works them off, for test/maintenance/applications.ts.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func work(msg jetstream.Msg) {
	fmt.Println("received", string(msg.Data()), must(msg.Metadata()).NumDelivered)
	if err := msg.Ack(); err != nil {
		fmt.Println("ack:", err)
	}
}

func publish(js jetstream.JetStream, subject string, job int) {
	if _, err := js.Publish(context.Background(), subject, []byte(strconv.Itoa(job))); err != nil {
		fmt.Println("publish:", err)
	} else {
		fmt.Println("sent", job)
	}
}

func main() {
	url, name, domain := os.Args[1], os.Args[2], os.Args[3]
	js := must(jetstream.New(must(nats.Connect(url))))
	if domain != "" {
		js = must(jetstream.NewWithDomain(js.Conn(), domain))
	}
	consumer := must(js.Consumer(context.Background(), "JOBS", name))
	must(consumer.Consume(work, jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) {
		fmt.Println("consume:", err)
	})))
	go func() {
		for job := 1; ; job++ {
			publish(js, "jobs."+name, job)
			time.Sleep(50 * time.Millisecond)
		}
	}()
	must(io.Copy(io.Discard, os.Stdin))
}
