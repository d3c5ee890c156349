// These are the versions that nats-server 2.15.4 is built with.
module tnatsd/test/go-keys

go 1.27.0

require (
	github.com/nats-io/jwt/v2 v2.9.1
	github.com/nats-io/nkeys v0.5.1
)

require (
	golang.org/x/crypto v0.52.0 // indirect
	golang.org/x/sys v0.45.0 // indirect
)
