// Command faults tests deduplication under injected faults. It uses real brokers and PostgreSQL,
// and runs consumers as separate processes so that they can be killed.
//
//	go run ./test/faults [--soak N] [--cycles N] [--brokers LIST] [--seed N]
//
// It prints the expected and actual outcome of each scenario, and exits with code 1 if any fails.
// It requires the packages postgresql, rabbitmq-server and redis-server.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/messaginginbox/operator/test/faults/brokers"
	"github.com/messaginginbox/operator/test/faults/worker"
)

func main() {
	worker.Main()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "faults:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, arguments []string) (err error) {
	flags := flag.NewFlagSet("faults", flag.ContinueOnError)
	soak := flags.Int("soak", 10, "`number` of random kill points per fault and broker")
	cycles := flags.Int("cycles", 4, "`number` of rounds of lost acknowledgements, downtime and redelivery while records are pruned")
	list := flags.String("brokers", "rabbitmq,redis,doctrine", "comma-separated `list` of brokers")
	seed := flags.Uint64("seed", rand.Uint64(), "random seed; timing still varies between runs") // #nosec G404 -- not a secret
	if err = flags.Parse(arguments); err != nil {
		return err
	}
	var kinds []brokers.Kind
	for name := range strings.SplitSeq(*list, ",") {
		kinds = append(kinds, brokers.Kind(name))
	}
	started := time.Now()
	fmt.Printf("starting PostgreSQL and %s; %d random kills per fault; seed %d\n", *list, *soak, *seed)
	e, err := startEnvironment(ctx, kinds)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.stop()) }()
	inbox, err := buildCLI(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, inbox.remove()) }()
	r := &reporter{out: os.Stdout}
	err = runAll(ctx, e, kinds, plan{kills: *soak, cycles: *cycles, seed: *seed, inbox: inbox}, r)
	fmt.Printf("%d passed, %d failed, in %s\n", r.passed, r.failed, time.Since(started).Round(time.Second))
	if r.failed > 0 {
		err = errors.Join(err, fmt.Errorf("%d scenarios failed", r.failed))
	}
	return err
}
