package main

import (
	"context"
	"fmt"
	"net/url"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
	mqtt "github.com/eclipse/paho.mqtt.golang"
)

// listen prints what comes on the topic `name`, for ever. The clients connect again as they do by default.
func listen() {
	if level == "4" {
		show := func(_ mqtt.Client, m mqtt.Message) { fmt.Println(string(m.Payload())) }
		options := mqtt.NewClientOptions().AddBroker(address)
		options.SetOnConnectHandler(func(client mqtt.Client) { client.Subscribe(name, 0, show) })
		token := mqtt.NewClient(options).Connect()
		must(token.Wait(), token.Error())
	} else {
		config := autopaho.ClientConfig{ServerUrls: []*url.URL{must(url.Parse(address))}}
		config.OnConnectionUp = func(client *autopaho.ConnectionManager, _ *paho.Connack) {
			go client.Subscribe(context.Background(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: name}}})
		}
		config.OnPublishReceived = append(config.OnPublishReceived, func(r paho.PublishReceived) (bool, error) {
			fmt.Println(string(r.Packet.Payload))
			return true, nil
		})
		must(autopaho.NewConnection(context.Background(), config))
	}
	select {}
}
