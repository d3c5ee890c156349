module tnatsd/test/go-keys

go 1.27.0

require (
	github.com/nats-io/jwt/v2 v2.10.0
	github.com/nats-io/nkeys v1.0.0
)

require (
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
