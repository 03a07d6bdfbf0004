package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/run/runner"
)

const (
	// pollInterval is the time between reads of the status.
	pollInterval = 500 * time.Millisecond
	// pollTimeout limits one read.
	pollTimeout = 30 * time.Second
)

const requestHelp = `The command sets the annotation ` + v1alpha1.RequestAnnotation + ` and waits for
status.lastRequest, which -o json and -o yaml print. An active run finishes
first.`

// runRequest holds the options of kubectl inbox prune.
type runRequest struct {
	*cluster
	output  *output
	wait    bool
	timeout time.Duration
}

func newRunRequest(command *cobra.Command) *runRequest {
	r := &runRequest{cluster: newCluster(), output: newOutput()}
	command.Args = exactlyOneName
	command.ValidArgsFunction = r.completeName
	r.addFlags(command)
	r.output.addFlags(command)
	command.Flags().BoolVar(&r.wait, "wait", true, "wait for the run to finish and print its result")
	addDurationFlag(command, &r.timeout, "timeout", 15*time.Minute, "maximum time to wait; the request stays in effect")
	return r
}

func newPruneNowCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "prune NAME (--now | --dry-run)",
		Short: "Ask the operator for a pruning run now",
		Long: `Asks the operator for a pruning run and prints its result. The operator refuses
the request whenever it would not delete records on schedule. A dry run also
works while spec.pruning.suspend is true.

` + requestHelp + `

Exit code 0: the run completed. 3: the run ended early with work left, or
--timeout expired. 4: pruning was refused. 1: an error or a failed scan of the
queues.`,
		Example: `  kubectl inbox prune orders -n shop --dry-run
  kubectl inbox prune orders -n shop --now`,
	}
	request := newRunRequest(command)
	now := command.Flags().Bool("now", false, "delete expired records")
	dryRun := command.Flags().Bool("dry-run", false, "count expired records without deleting them; overrides --now")
	command.RunE = func(_ *cobra.Command, arguments []string) error {
		kind := v1alpha1.RequestPrune
		if *dryRun {
			kind = v1alpha1.RequestDryRun
		} else if !*now {
			return errors.New("choose a mode: add --now to delete expired records, or --dry-run to count them")
		}
		return request.run(command, inboxName(arguments[0]), kind)
	}
	return command
}

// run requests a run and prints its outcome.
func (r *runRequest) run(command *cobra.Command, name, kind string) error {
	if err := r.output.check(); err != nil {
		return err
	}
	if r.timeout <= 0 {
		return fmt.Errorf("--timeout is %s; it must be more than 0s (--wait=false does not wait)", r.timeout)
	}
	connected, err := r.connect()
	if err != nil {
		return err
	}
	ctx := command.Context()
	out := command.OutOrStdout()
	id := kind + "@" + time.Now().UTC().Format(time.RFC3339Nano)
	inbox, err := connected.annotate(ctx, name, v1alpha1.RequestAnnotation, id)
	if err != nil {
		return err
	}
	switch {
	case r.output.humanReadable():
		err = printLine(out, "%s %s requested", resourceName(name), kind)
	case !r.wait || r.output.format == outputName:
		err = r.output.print(out, inbox)
	}
	if err != nil || !r.wait {
		return err
	}
	outcome, err := r.await(ctx, connected, name, id)
	if err != nil {
		return err
	}
	summary := outcome.Result + ": " + display.OneLine(outcome.Message)
	exitCodes := map[string]int{
		string(v1alpha1.RunDone): exitDone, string(v1alpha1.RunIncomplete): exitIncomplete, string(v1alpha1.RunRefused): exitRefused,
	}
	switch code, known := exitCodes[outcome.Result]; {
	case !known:
		err = errors.New(summary)
	case code != exitDone:
		err = &runner.ExitError{Code: code, Err: errors.New(summary)}
	case r.output.humanReadable():
		err = printLine(out, "%s", summary)
	}
	return errors.Join(err, r.output.printValue(out, outcome))
}

// annotate sets an annotation and returns the updated resource.
func (c *connection) annotate(ctx context.Context, name, key, value string) (*v1alpha1.MessagingInbox, error) {
	annotations := map[string]string{key: value}
	inbox, err := c.patch(ctx, name, map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if err != nil {
		return nil, fmt.Errorf("annotating %s in namespace %s: %w", name, c.namespace, err)
	}
	return inbox, nil
}

// await polls the resource until the request has a result.
func (r *runRequest) await(ctx context.Context, connected *connection, name, id string) (*v1alpha1.RequestStatus, error) {
	progress := "the operator has not started the run"
	for deadline := time.Now().Add(r.timeout); time.Now().Before(deadline); time.Sleep(pollInterval) {
		bounded, cancel := context.WithTimeout(ctx, pollTimeout)
		inbox, err := connected.inbox(bounded, name)
		cancel()
		if err != nil {
			return nil, err
		}
		switch last := cmp.Or(inbox.Status.LastRequest, &v1alpha1.RequestStatus{}); {
		case last.ID == id && last.Result != "":
			return last, nil
		case last.ID == id:
			progress = "Job " + last.Job + " has not finished"
		case inbox.Annotations[v1alpha1.RequestAnnotation] != id:
			return nil, errors.New("another client replaced or removed the request; run the command again")
		}
	}
	err := fmt.Errorf("%s after %s; run kubectl inbox status %s -n %s", progress, r.timeout, name, connected.namespace)
	return nil, &runner.ExitError{Code: exitIncomplete, Err: err}
}
