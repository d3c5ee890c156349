// Paho's two Go clients in ordinary use: <url> <protocol level> <name> [listen].
package main

import (
	"context"
	"fmt"
	"log"
	"net/url"
	"os"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
	mqtt "github.com/eclipse/paho.mqtt.golang"
)

type message struct {
	payload string
	qos     byte
	retain  bool
}

// device is a connection with a lasting session, by either client.
type device struct {
	subscribe func()
	publish   func(message)
	leave     func()
}

var (
	address, level, name = os.Args[1], os.Args[2], os.Args[3]
	topic, filter        = name + "/a", name + "/#"
	received             = make(chan message, 100)
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func connect3(role string) device {
	options := mqtt.NewClientOptions().AddBroker(address).SetClientID(name + role).SetCleanSession(false)
	options.SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
		received <- message{string(m.Payload()), m.Qos(), m.Retained()}
	})
	client := mqtt.NewClient(options)
	wait := func(token mqtt.Token) { must(token.Wait(), token.Error()) }
	wait(client.Connect())
	return device{
		subscribe: func() { wait(client.Subscribe(filter, 2, nil)) },
		publish:   func(m message) { wait(client.Publish(topic, m.qos, m.retain, m.payload)) },
		leave:     func() { client.Disconnect(5000) },
	}
}

func receive5(r paho.PublishReceived) (bool, error) {
	if r.Packet.Properties.User.Get("unit") != "K" || r.Packet.Properties.ResponseTopic != "answers/1" {
		log.Fatalf("properties: %+v", r.Packet.Properties)
	}
	received <- message{string(r.Packet.Payload), r.Packet.QoS, r.Packet.Retain}
	return true, nil
}

func connect5(role string) device {
	ctx := context.Background()
	config := autopaho.ClientConfig{ServerUrls: []*url.URL{must(url.Parse(address))}, KeepAlive: 30, SessionExpiryInterval: 600}
	config.ClientID, config.OnPublishReceived = name+role, append(config.OnPublishReceived, receive5)
	config.OnConnectError = func(err error) { log.Fatal(err) }
	client := must(autopaho.NewConnection(ctx, config))
	must(0, client.AwaitConnection(ctx))
	properties := &paho.PublishProperties{ResponseTopic: "answers/1", User: paho.UserProperties{{Key: "unit", Value: "K"}}}
	return device{
		subscribe: func() {
			must(client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: 2}}}))
		},
		publish: func(m message) {
			must(client.Publish(ctx, &paho.Publish{Topic: topic, QoS: m.qos, Retain: m.retain, Payload: []byte(m.payload), Properties: properties}))
		},
		leave: func() { must(0, client.Disconnect(ctx)) },
	}
}

func expect(want message) {
	select {
	case got := <-received:
		if got != want {
			log.Fatalf("got %v instead of %v", got, want)
		}
	case <-time.After(20 * time.Second):
		log.Fatalf("waited in vain for %v", want)
	}
}

func main() {
	if len(os.Args) > 4 {
		listen()
	}
	connect := map[string]func(string) device{"4": connect3, "5": connect5}[level]
	sensor, app := connect("-sensor"), connect("-app")
	sensor.publish(message{"state", 1, true})
	app.subscribe()
	expect(message{"state", 1, true})
	for n := range 15 {
		m := message{fmt.Sprint(n), byte(2 - n/5), false}
		sensor.publish(m)
		expect(m)
	}
	app.leave()
	// The client does not wait until the server has seen it go.
	time.Sleep(200 * time.Millisecond)
	sensor.publish(message{"away", 2, false})
	app = connect("-app")
	expect(message{"away", 2, false})
	app.leave()
	sensor.leave()
}
