package cli

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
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
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/metrics"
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

// slowRecheck is how soon a resource that waits on a person is looked at again.
const slowRecheck = time.Minute

// jobDefaultsFlag is named by its error.
const jobDefaultsFlag = "job-defaults"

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
	jobImage       string
	jobDefaults    string
	maxConcurrent  int
	recheck        time.Duration
	watchSecrets   bool
	verbose        bool
	boundary       boundaryFlags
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
	flags.StringVar(&o.metricsAddress, "metrics-bind-address", ":8443", "address of the metrics; 0 turns them off")
	flags.BoolVar(&o.metricsSecure, "metrics-secure", true, "serve the metrics over TLS, to bearers of a token whom the API server allows to get /metrics; false: in plain HTTP to everybody")
	flags.StringVar(&o.metricsCertDir, "metrics-cert-dir", "", "folder with tls.crt and tls.key for the metrics; default: a certificate that the manager signs itself")
	flags.StringVar(&o.probeAddress, "health-probe-bind-address", ":8081", "address of the health and readiness probes")
	flags.StringVar(&o.pprofAddress, "pprof-bind-address", "", "address of Go's profiles (/debug/pprof), such as 127.0.0.1:6060, which kubectl port-forward reaches; empty: off. They ask for no login and show the process's memory: keep to the loopback")
	flags.BoolVar(&o.leaderElect, "leader-elect", false, "reconcile only while holding the lease "+leaderElectionID)
	flags.StringVar(&o.labelSelector, "watch-label-selector", "",
		"reconcile only resources with matching labels, such as messaginginbox.dev/shard=a; each selector has its own leader")
	flags.StringVar(&o.namespaces, "namespace", os.Getenv("WATCH_NAMESPACE"), "namespaces to watch, separated by commas; empty: all (default from WATCH_NAMESPACE)")
	flags.StringVar(&o.jobImage, "job-image", "", "image of the Jobs; default: that of the manager's own pod, found through POD_NAME and POD_NAMESPACE")
	flags.StringVar(&o.jobDefaults, jobDefaultsFlag, "", `settings of the Jobs' pods for each resource that does not declare them itself: a JSON object with the fields of spec.pruning.job, such as {"tolerations": [{"key": "batch", "operator": "Exists"}]}`)
	flags.IntVar(&o.maxConcurrent, "max-concurrent-reconciles", controllers.DefaultConcurrency, "resources that are reconciled at once; each waits for its own database most of the time")
	flags.BoolVar(&o.watchSecrets, "watch-secrets", true, "take up a changed Secret at once, which needs the right to list and watch the Secrets of all namespaces that are watched; false: at the next look, for which the right to get them is enough")
	flags.DurationVar(&o.recheck, "resync", 5*time.Minute, "how often a resource is looked at when nothing happens")
	flags.BoolVar(&o.verbose, "verbose", false, "log debug messages")
	o.boundary.add(flags)
	return command
}

func runManager(ctx context.Context, o managerOptions) error {
	if err := o.boundary.use(); err != nil {
		return err
	}
	if _, err := controllers.ParseJobDefaults(o.jobDefaults); err != nil {
		return fmt.Errorf("--%s: %w", jobDefaultsFlag, err)
	}
	// The standard library writes what a server of HTTP sent unasked to its own logger.
	stdlog.SetOutput(io.Discard)
	log := newLogger(o.verbose)
	ctrl.SetLogger(log)
	klog.SetLogger(log)
	if err := o.boundary.trace(ctx, func(err error) { log.V(1).Info("traces were lost", "error", err.Error()) }); err != nil {
		return err
	}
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
	ctx, stop := contextWithSignals(ctx)
	defer stop()

	image, err := findJobImage(ctx, config, scheme, o.jobImage)
	if err != nil {
		return err
	}
	image.Network, image.Defaults = o.boundary.Network, o.jobDefaults
	if err = checkDefinition(ctx, config, log); err != nil {
		return err
	}
	collector := &metrics.Collector{}
	options := ctrl.Options{
		Scheme:                        scheme,
		Cache:                         controllers.CacheOptions(selector, splitNamespaces(o.namespaces)...),
		Metrics:                       o.metricsServer(collector),
		HealthProbeBindAddress:        o.probeAddress,
		PprofBindAddress:              o.pprofAddress,
		LeaderElection:                o.leaderElect,
		LeaderElectionID:              leaseName(selector),
		LeaderElectionNamespace:       os.Getenv("POD_NAMESPACE"),
		LeaderElectionReleaseOnCancel: true, // the process ends right after the manager does
	}
	operator, err := ctrl.NewManager(config, options)
	if err != nil {
		return fmt.Errorf("making the manager: %w", err)
	}
	if err := assemble(ctx, operator, image, selector, collector, o); err != nil {
		return err
	}
	log.Info("starting", "version", version.String(), "jobImage", image.Name, "namespaces", o.namespaces)
	if err := operator.Start(ctx); err != nil {
		return fmt.Errorf("running the manager: %w", err)
	}
	return nil
}

// metricsServer says how the metrics are served: those of the process, and after them those of the resources.
func (o managerOptions) metricsServer(resources *metrics.Collector) server.Options {
	all := resources.Handler(ctrlmetrics.Registry)
	if !o.metricsSecure {
		return server.Options{BindAddress: o.metricsAddress, FilterProvider: func(*rest.Config, *http.Client) (server.Filter, error) {
			return func(logr.Logger, http.Handler) (http.Handler, error) { return all, nil }, nil
		}}
	}
	guarded := func(config *rest.Config, direct *http.Client) (server.Filter, error) {
		guard, err := filters.WithAuthenticationAndAuthorization(config, direct)
		return func(log logr.Logger, _ http.Handler) (http.Handler, error) { return guard(log, all) }, err
	}
	return server.Options{
		BindAddress: o.metricsAddress, SecureServing: true, CertDir: o.metricsCertDir, FilterProvider: guarded,
		// A scrape needs no HTTP/2, whose resets have been used to exhaust servers.
		TLSOpts: []func(*tls.Config){func(config *tls.Config) {
			config.MinVersion, config.NextProtos = tls.VersionTLS12, []string{"http/1.1"}
		}},
	}
}

// assemble adds the controller, the pools' housekeeping and the probes to the manager.
func assemble(ctx context.Context, operator ctrl.Manager, image controllers.JobImage, selector labels.Selector, collector *metrics.Collector, o managerOptions) error {
	// A pool that is closed between two looks is not watched meanwhile.
	pools := database.NewPools(database.PoolOptions{Limits: database.Short(), IdleTimeout: max(10*time.Minute, 2*o.recheck)})
	reconciler := &controllers.Reconciler{
		Client:           operator.GetClient(),
		Live:             operator.GetAPIReader(),
		Events:           operator.GetEventRecorder(controllers.ManagedBy),
		Pools:            pools,
		Image:            image,
		Clock:            time.Now,
		Recheck:          o.recheck,
		SecretsUnwatched: !o.watchSecrets,
		Namespaces:       splitNamespaces(o.namespaces),
		Selector:         selector,
		SlowRecheck:      min(slowRecheck, o.recheck),
		Metrics:          collector,
	}
	if err := reconciler.SetupWithManager(ctx, operator, o.maxConcurrent); err != nil {
		return err
	}
	if err := operator.Add(closeIdlePools(pools)); err != nil {
		return fmt.Errorf("adding the pools' housekeeping: %w", err)
	}
	if err := operator.AddHealthzCheck("reconciles", reconciler.CheckLiveness); err != nil {
		return fmt.Errorf("adding the health probe: %w", err)
	}
	if err := operator.AddReadyzCheck("cache", cacheSynced(operator)); err != nil {
		return fmt.Errorf("adding the readiness probe: %w", err)
	}
	return nil
}

// closeIdlePools closes the pools that nobody used for a while, and all at the end.
func closeIdlePools(pools *database.Pools) manager.RunnableFunc {
	return func(ctx context.Context) error {
		defer pools.Close()
		ticker := time.NewTicker(time.Minute)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-ticker.C:
				pools.CloseIdle()
			}
		}
	}
}

// newLogger writes JSON lines to standard error. Nothing that is logged holds a
// credential: errors of the database are redacted where they arise.
func newLogger(verbose bool) logr.Logger {
	level := slog.LevelInfo
	if verbose {
		level = slog.LevelDebug
	}
	return logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}

func newScheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering Kubernetes' types: %w", err)
	}
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering our types: %w", err)
	}
	return scheme, nil
}

func splitNamespaces(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// findJobImage is the declared image, else that of the manager's own pod, so that the
// Jobs are of the manager's version whatever installed it.
func findJobImage(ctx context.Context, config *rest.Config, scheme *runtime.Scheme, declared string) (controllers.JobImage, error) {
	if declared != "" {
		return controllers.JobImage{Name: declared}, nil
	}
	key := client.ObjectKey{Namespace: os.Getenv("POD_NAMESPACE"), Name: os.Getenv("POD_NAME")}
	if key.Namespace == "" || key.Name == "" {
		return controllers.JobImage{}, fmt.Errorf("the image of the Jobs is unknown: set --job-image, or POD_NAME and POD_NAMESPACE as config/manager does")
	}
	reader, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return controllers.JobImage{}, fmt.Errorf("connecting to the cluster: %w", err)
	}
	var pod corev1.Pod
	if err := reader.Get(ctx, key, &pod); err != nil {
		return controllers.JobImage{}, fmt.Errorf("reading the manager's own pod %s to find its image (set --job-image to do without): %w", key, err)
	}
	for i := range pod.Spec.Containers {
		if own := &pod.Spec.Containers[i]; runsManager(own) {
			return controllers.JobImage{Name: own.Image, PullPolicy: own.ImagePullPolicy}, nil
		}
	}
	return controllers.JobImage{}, fmt.Errorf("the image of the Jobs is unknown: no container of pod %s is called manager or has the argument manager; set --job-image", key)
}
