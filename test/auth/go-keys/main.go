// Makes keys, signatures, boxes and JWTs with the official libraries. Data comes on standard input.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	verb, first, second := os.Args[1], os.Args[2], os.Args[3]
	input := must(io.ReadAll(os.Stdin))
	pair := func() nkeys.KeyPair { return must(nkeys.FromSeed([]byte(first))) }
	switch verb {
	case "pair":
		algorithm := map[string]nkeys.Alg{"ed": nkeys.AlgEd25519, "44": nkeys.AlgMLDSA44, "65": nkeys.AlgMLDSA65,
			"87": nkeys.AlgMLDSA87, "x": nkeys.AlgX25519, "wing": nkeys.AlgXWingMLDSA44}[second]
		made := must(nkeys.FromRawSeedWithAlg(nkeys.PrefixByte((first[0]-'A')<<3), algorithm, input))
		fmt.Printf("%s %s %s", must(made.Seed()), must(made.PublicKey()), must(made.ID()))
	case "sign":
		os.Stdout.Write(must(pair().SignWithContext(input, second)))
	case "seal":
		os.Stdout.Write(must(pair().Seal(input, second)))
	case "open":
		os.Stdout.Write(must(pair().Open(input, second)))
	case "request":
		os.Stdout.Write(must(json.Marshal(must(jwt.DecodeAuthorizationRequestClaims(string(input))))))
	default:
		claims := map[string]jwt.Claims{"operator": jwt.NewOperatorClaims(second), "account": jwt.NewAccountClaims(second),
			"user": jwt.NewUserClaims(second), "activation": jwt.NewActivationClaims(second),
			"response": jwt.NewAuthorizationResponseClaims(second), "generic": jwt.NewGenericClaims(second)}[verb]
		must(0, json.Unmarshal(input, claims))
		fmt.Print(must(claims.Encode(pair())))
	}
}
