module framework

go 1.23.0

require github.com/nats-io/nats.go v1.45.0
