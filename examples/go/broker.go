package main

// The connection to the cluster's NATS brokers: login, TLS and JSON.

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

// Broker sends the calls of one framework, and puts its events into one channel.
type Broker struct {
	Events      chan Event
	client      *nats.Conn
	callSubject string
	unanswered  int // requests in a row
}

func Connect(frameworkID string) (*Broker, error) {
	url := cmp.Or(os.Getenv("MESETA_NATS_URL"), nats.DefaultURL)
	cluster := cmp.Or(os.Getenv("MESETA_CLUSTER"), "meseta")
	prefix := cluster + ".framework." + frameworkID
	b := &Broker{Events: make(chan Event, 256), callSubject: prefix + ".call"}
	options, err := loginOptions(os.Getenv("MESETA_NATS_CREDENTIALS"))
	if err != nil {
		return nil, err
	}
	options = append(options,
		nats.Timeout(10*time.Second),
		// By default, it takes minutes to notice that a broker's host is dead.
		nats.PingInterval(5*time.Second),
		nats.MaxReconnects(-1),
		// A broker that reloads its files refuses valid logins for a moment.
		nats.IgnoreAuthErrorAbort(),
		nats.ReconnectHandler(func(*nats.Conn) { b.Events <- Event{Type: "RECONNECTED"} }),
	)
	for attempt := 1; ; attempt++ {
		if b.client, err = nats.Connect(url, options...); err == nil {
			break
		}
		if attempt == 3 {
			advice := "Check MESETA_NATS_URL and MESETA_NATS_CREDENTIALS."
			return nil, fmt.Errorf("cannot log in at %s: %w\n%s", url, err, advice)
		}
		time.Sleep(time.Second)
	}
	for _, subject := range []string{prefix + ".event", cluster + ".events.leader.*"} {
		if _, err := b.client.Subscribe(subject, b.onMessage); err != nil {
			return nil, err
		}
	}
	// A broker reports a forbidden subject only later. The round trip waits for that.
	if err := b.client.Flush(); err != nil {
		return nil, err
	}
	if errors.Is(b.client.LastError(), nats.ErrPermissionViolation) {
		return nil, fmt.Errorf("the login is not for the framework %s of %s", frameworkID, cluster)
	}
	return b, nil
}

// A credentials file ends with the certificate of the cluster's authority.
func loginOptions(path string) ([]nats.Option, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if !bytes.Contains(text, []byte("BEGIN NATS USER JWT")) {
		return nil, fmt.Errorf("%s is not a credentials file", path)
	}
	options := []nats.Option{nats.UserCredentials(path)}
	if start := bytes.Index(text, []byte("-----BEGIN CERTIFICATE-----")); start >= 0 {
		authority := x509.NewCertPool()
		authority.AppendCertsFromPEM(text[start:])
		options = append(options, nats.Secure(&tls.Config{RootCAs: authority}))
	}
	return options, nil
}

// Send may lose the call, as a broker may. Reconciliation makes up for that.
func (b *Broker) Send(call Object) {
	if err := b.client.Publish(b.callSubject, encode(call)); err != nil {
		fmt.Printf("cannot send %s: %v\n", call["type"], err)
	}
}

// Request returns the master's answer, or an error in the same form.
func (b *Broker) Request(call Object) Event {
	var answer Event
	message, err := b.client.Request(b.callSubject, encode(call), 5*time.Second)
	if err != nil || json.Unmarshal(message.Data, &answer) != nil {
		// A broker that is cut off from the others still answers pings.
		if b.unanswered++; b.unanswered%3 == 0 && b.client.IsConnected() {
			_ = b.client.ForceReconnect()
		}
		return Event{Error: &Refusal{Code: "NO_LEADER", Message: "no master answers"}}
	}
	b.unanswered = 0
	return answer
}

func (b *Broker) Close() {
	b.client.Close()
}

func (b *Broker) onMessage(message *nats.Msg) {
	var event Event
	if err := json.Unmarshal(message.Data, &event); err != nil {
		fmt.Printf("cannot read an event: %v\n", err)
		return
	}
	b.Events <- event
}

func encode(call Object) []byte {
	data, err := json.Marshal(call)
	if err != nil {
		panic(err)
	}
	return data
}
