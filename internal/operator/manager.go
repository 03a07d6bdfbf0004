package operator

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
	"github.com/messaginginbox/operator/internal/version"
)

// leaderElectionID is the name of the Lease of a manager without a label selector.
const leaderElectionID = "manager.messaginginbox.dev"

// leaseName returns the name of the Lease that managers with this selector compete for.
func leaseName(selector labels.Selector) string {
	if selector.Empty() {
		return leaderElectionID
	}
	digest := sha256.Sum256([]byte(selector.String()))
	return fmt.Sprintf("%s-%x", leaderElectionID, digest[:4])
}

// slowRecheck is the requeue interval of a resource that needs manual action.
const slowRecheck = time.Minute

// managerOptions are the flags of the manager.
type managerOptions struct {
	metricsAddress string
	metricsSecure  bool
	metricsCertDir string
	probeAddress   string
	pprofAddress   string
	leaderElect    bool
	labelSelector  string
	namespaces     string
	maxConcurrent  int
	recheck        time.Duration
	watchSecrets   bool
	verbose        bool
	jobs           jobFlags
}

func newManagerCommand() *cobra.Command {
	var o managerOptions
	command := &cobra.Command{
		Use:   "manager",
		Short: "Run the operator in the cluster",
		Args:  cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return runManager(command.Context(), o)
		},
	}
	flags := command.Flags()
	flags.StringVar(&o.metricsAddress, "metrics-bind-address", ":8443", "address of /metrics; 0 disables it")
	flags.BoolVar(&o.metricsSecure, "metrics-secure", true, "require TLS and a token that may get /metrics")
	flags.StringVar(&o.metricsCertDir, "metrics-cert-dir", "", "directory with tls.crt and tls.key (default: self-signed)")
	flags.StringVar(&o.probeAddress, "health-probe-bind-address", ":8081", "address of the health and readiness probes")
	flags.StringVar(&o.pprofAddress, "pprof-bind-address", "",
		"address of /debug/pprof, which is unauthenticated, so use loopback (default: disabled)")
	flags.BoolVar(&o.leaderElect, "leader-elect", false, "reconcile only while holding the lease "+leaderElectionID)
	flags.StringVar(&o.labelSelector, "watch-label-selector", "",
		"reconcile only resources with matching labels, such as messaginginbox.dev/shard=a; each selector has its own leader")
	flags.StringVar(&o.namespaces, "namespace", os.Getenv("WATCH_NAMESPACE"),
		"comma-separated namespaces to watch; empty: all (default from WATCH_NAMESPACE)")
	flags.IntVar(&o.maxConcurrent, "max-concurrent-reconciles", controllers.DefaultConcurrency,
		"maximum number of resources reconciled at once")
	flags.BoolVar(&o.watchSecrets, "watch-secrets", true,
		"reconcile when a Secret changes; needs list and watch on Secrets, not only get")
	o.recheck = 5 * time.Minute
	flags.Func("resync", "`duration` between reconciles of an unchanged resource (default 5m)", func(text string) (err error) {
		o.recheck, err = v1alpha1.ParseDuration(text)
		return err
	})
	flags.BoolVar(&o.verbose, "verbose", false, "log debug messages")
	o.jobs.add(flags)
	return command
}

func runManager(ctx context.Context, o managerOptions) error {
	egressPolicy, err := o.jobs.network.policy()
	if err != nil {
		return err
	}
	var defaults struct {
		v1alpha1.JobSpec
		PriorityClassName string `json:"priorityClassName"`
		Locked            bool   `json:"locked"`
	}
	if err = yaml.UnmarshalStrict([]byte(o.jobs.defaults), &defaults); err != nil {
		return fmt.Errorf("--job-defaults must be an object with locked, priorityClassName or fields of spec.job: %w", err)
	}
	// Silence the standard logger: net/http writes unsolicited responses from untrusted servers to it.
	stdlog.SetOutput(io.Discard)
	log := newLogger(o.verbose)
	ctrl.SetLogger(log)
	klog.SetLogger(log)
	selector, err := labels.Parse(o.labelSelector)
	if err != nil {
		return fmt.Errorf("--watch-label-selector: %w", err)
	}
	scheme, err := newScheme()
	if err != nil {
		return err
	}
	config, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("finding the cluster: %w", err)
	}
	template, err := findJobImage(ctx, config, scheme, o.jobs.image)
	if err != nil {
		return err
	}
	template.Network = o.jobs.network.Network
	template.Defaults = defaults.JobSpec
	template.PriorityClassName = defaults.PriorityClassName
	template.Locked = defaults.Locked
	if err = checkCRD(ctx, config, log); err != nil {
		return err
	}
	collector := &metrics.Collector{}
	if err = ctrlmetrics.Registry.Register(collector); err != nil {
		return fmt.Errorf("registering the metrics: %w", err)
	}
	options := ctrl.Options{
		Scheme:                        scheme,
		Cache:                         controllers.CacheOptions(selector, splitNamespaces(o.namespaces)...),
		Metrics:                       o.metricsServer(),
		HealthProbeBindAddress:        o.probeAddress,
		PprofBindAddress:              o.pprofAddress,
		LeaderElection:                o.leaderElect,
		LeaderElectionID:              leaseName(selector),
		LeaderElectionNamespace:       os.Getenv("POD_NAMESPACE"),
		LeaderElectionReleaseOnCancel: true, // the process ends right after the manager does
	}
	mgr, err := ctrl.NewManager(config, options)
	if err != nil {
		return fmt.Errorf("creating the manager: %w", err)
	}
	if err := setup(ctx, mgr, template, selector, collector, egressPolicy, o); err != nil {
		return err
	}
	log.Info("starting", "version", version.String(), "jobImage", template.Image, "namespaces", o.namespaces)
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("running the manager: %w", err)
	}
	return nil
}

// metricsServer configures the endpoint that serves process and per-resource metrics.
func (o managerOptions) metricsServer() server.Options {
	if !o.metricsSecure {
		return server.Options{BindAddress: o.metricsAddress}
	}
	return server.Options{
		BindAddress: o.metricsAddress, SecureServing: true, CertDir: o.metricsCertDir,
		FilterProvider: filters.WithAuthenticationAndAuthorization,
		// Disable HTTP/2: scrapes do not need it, and it permits rapid reset attacks.
		TLSOpts: []func(*tls.Config){func(config *tls.Config) {
			config.MinVersion = tls.VersionTLS12
			config.NextProtos = []string{"http/1.1"}
		}},
	}
}

// setup adds the controller and the health probes to the manager.
func setup(
	ctx context.Context, mgr ctrl.Manager, template jobs.Template, selector labels.Selector,
	collector *metrics.Collector, egressPolicy *egress.Policy, o managerOptions,
) error {
	reconciler := &controllers.Reconciler{
		Client:           mgr.GetClient(),
		Live:             mgr.GetAPIReader(),
		Events:           mgr.GetEventRecorder(jobs.ManagedBy),
		Gate:             postgres.NewGate(postgres.Short(), time.Now),
		Egress:           egressPolicy,
		JobTemplate:      template,
		Clock:            time.Now,
		Recheck:          o.recheck,
		SecretsUnwatched: !o.watchSecrets,
		Selector:         selector,
		SlowRecheck:      min(slowRecheck, o.recheck),
		Metrics:          collector,
	}
	if err := reconciler.SetupWithManager(ctx, mgr, o.maxConcurrent); err != nil {
		return err
	}
	if err := mgr.AddHealthzCheck("reconciles", reconciler.CheckLiveness); err != nil {
		return fmt.Errorf("adding the health probe: %w", err)
	}
	if err := mgr.AddReadyzCheck("cache", cacheSynced(mgr)); err != nil {
		return fmt.Errorf("adding the readiness probe: %w", err)
	}
	return nil
}

// cacheSynced fails until the informers have synced, so missing RBAC permissions keep the pod unready.
func cacheSynced(mgr ctrl.Manager) healthz.Checker {
	return func(request *http.Request) error {
		ctx, cancel := context.WithTimeout(request.Context(), time.Second)
		defer cancel()
		if !mgr.GetCache().WaitForCacheSync(ctx) {
			return errors.New("the cache has not synced yet")
		}
		return nil
	}
}

// newLogger writes JSON lines to standard error. Database errors are redacted at their source.
func newLogger(verbose bool) logr.Logger {
	level := slog.LevelInfo
	if verbose {
		level = slog.LevelDebug
	}
	return logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}

// newScheme returns a scheme with the built-in types and MessagingInbox.
func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering Kubernetes' types: %w", err)
	}
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering MessagingInbox: %w", err)
	}
	return scheme, nil
}

func splitNamespaces(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}
