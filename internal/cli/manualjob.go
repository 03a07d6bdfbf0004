package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/internal/job/jobrun"
)

// pollInterval is the time between polls of a Job.
const pollInterval = time.Second

// pollTimeout limits one poll.
const pollTimeout = 30 * time.Second

// manualJob holds the options of commands that create a Job and wait for it.
type manualJob struct {
	*cluster
	output  *output
	image   string
	wait    bool
	timeout time.Duration
}

func newManualJob() *manualJob { return &manualJob{cluster: newCluster(), output: newOutput()} }

func (m *manualJob) addFlags(command *cobra.Command) {
	m.cluster.addFlags(command)
	m.output.addFlags(command)
	flags := command.Flags()
	flags.StringVar(&m.image, "image", "", "Job image (default: from the resource's newest Job, or the operator's Deployment)")
	flags.BoolVar(&m.wait, "wait", true, "wait for the Job to finish and print its result")
	flags.DurationVar(&m.timeout, "timeout", 15*time.Minute, "maximum time to wait; the Job keeps running afterwards")
}

// start reads the resource, finds the image, and creates the Job.
func (m *manualJob) start(
	ctx context.Context, name string,
	create func(*connection, *v1alpha1.MessagingInbox, controllers.JobImage) (*batchv1.Job, error),
) (*connection, *batchv1.Job, error) {
	if err := m.output.check(); err != nil {
		return nil, nil, err
	}
	if m.timeout <= 0 {
		return nil, nil, fmt.Errorf("--timeout is %s; it must be more than 0s (--wait=false does not wait)", m.timeout)
	}
	connected, err := m.connect()
	if err != nil {
		return nil, nil, err
	}
	inbox, err := connected.inbox(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	image, err := jobImage(ctx, connected, inbox, m.image)
	if err != nil {
		return nil, nil, err
	}
	job, err := create(connected, inbox, image)
	if err != nil {
		return nil, nil, err
	}
	job.SetGroupVersionKind(batchv1.SchemeGroupVersion.WithKind("Job"))
	return connected, job, nil
}

// announce reports the created Job. Machine-readable output is written only if no result follows.
func (m *manualJob) announce(command *cobra.Command, job *batchv1.Job) error {
	switch {
	case m.output.humanReadable():
		return printLine(command.OutOrStdout(), "job.batch/%s created", job.Name)
	case !m.wait || m.output.format == outputName:
		return m.output.print(command.OutOrStdout(), job)
	}
	return nil
}

// await polls the Job until it has a result. The wait timeout does not cancel a request in flight,
// because the error would then depend on timing.
func await[Result any](
	ctx context.Context, m *manualJob, kube client.Reader, job *batchv1.Job,
	result func(context.Context, client.Reader, *batchv1.Job) (*Result, error),
) (*Result, error) {
	timeUp := time.NewTimer(m.timeout)
	defer timeUp.Stop()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		found, err := poll(ctx, kube, job, result)
		if err != nil || found != nil {
			return found, err
		}
		select {
		case <-timeUp.C:
			return nil, m.timeoutError(ctx, kube, job)
		case <-ticker.C:
		}
	}
}

// poll reads the Job and its result, which is nil while the Job is active.
func poll[Result any](
	ctx context.Context, kube client.Reader, job *batchv1.Job,
	result func(context.Context, client.Reader, *batchv1.Job) (*Result, error),
) (*Result, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	err := kube.Get(ctx, client.ObjectKeyFromObject(job), job)
	switch {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("the Job %s was removed before its end: the operator does so when the spec changes, "+
			"and when the resource is suspended or no longer safe", job.Name)
	case err != nil:
		return nil, fmt.Errorf("waiting for Job %s: %w", job.Name, err)
	}
	return result(ctx, kube, job)
}

// timeoutError reports the wait timeout and, if known, why the Pod is waiting.
func (m *manualJob) timeoutError(ctx context.Context, kube client.Reader, job *batchv1.Job) error {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	reason, err := controllers.WhyNotStarted(ctx, kube, job)
	if err != nil {
		reason = err.Error()
	}
	message := fmt.Sprintf("Job %s has not ended after %s; it goes on. See kubectl describe job %s -n %s.",
		job.Name, m.timeout, job.Name, job.Namespace)
	if reason != "" {
		message += " " + reason
	}
	return &jobrun.ExitError{Code: exitTimeLimit, Err: errors.New(message)}
}

// withRefusalCode attaches the exit code to a controllers.Refusal. Other errors are returned unchanged.
func withRefusalCode(err error, refused int) error {
	var refusal *controllers.Refusal
	if errors.As(err, &refusal) {
		return &jobrun.ExitError{Code: refused, Err: fmt.Errorf("refused: %w", err)}
	}
	return err
}

func printLine(out io.Writer, format string, arguments ...any) error {
	if _, err := fmt.Fprintf(out, format+"\n", arguments...); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}
