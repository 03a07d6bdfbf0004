package operator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/controllers/jobs"
)

// findJobImage returns the declared image or, by default, the image of the manager's pod, so that
// Jobs run the same version as the manager.
func findJobImage(
	ctx context.Context, config *rest.Config, scheme *runtime.Scheme, declared string,
) (jobs.Template, error) {
	if declared != "" {
		return jobs.Template{Image: declared}, nil
	}
	key := client.ObjectKey{Namespace: os.Getenv("POD_NAMESPACE"), Name: os.Getenv("POD_NAME")}
	if key.Namespace == "" || key.Name == "" {
		return jobs.Template{}, errors.New("the Job image is unknown; set --job-image, or POD_NAME and POD_NAMESPACE")
	}
	reader, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return jobs.Template{}, fmt.Errorf("connecting to the cluster: %w", err)
	}
	var pod corev1.Pod
	if err := reader.Get(ctx, key, &pod); err != nil {
		return jobs.Template{}, fmt.Errorf("reading the image of pod %s: %w; set --job-image", key, err)
	}
	for i := range pod.Spec.Containers {
		if own := &pod.Spec.Containers[i]; own.Name == "manager" || slices.Contains(own.Args, "manager") {
			return jobs.Template{Image: own.Image, PullPolicy: own.ImagePullPolicy}, nil
		}
	}
	return jobs.Template{}, fmt.Errorf("pod %s has no manager container to take the Job image from; set --job-image", key)
}

// jobFlags are the manager's flags that affect its Jobs.
type jobFlags struct {
	image    string
	defaults string
	network  networkFlags
}

func (j *jobFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&j.image, "job-image", "",
		"image of the Jobs (default: the image of the manager's pod, named by POD_NAME and POD_NAMESPACE)")
	flags.StringVar(&j.defaults, "job-defaults", "",
		`defaults for spec.job as JSON, such as {"tolerations": [{"key": "batch", "operator": "Exists"}]}`)
	j.network.add(flags)
}
