package cli

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers"
	"github.com/messaginginbox/operator/internal/operator"
)

// operatorLabels selects the operator's Deployment. Both config/default and the Helm chart set this
// label.
var operatorLabels = client.MatchingLabels{"app.kubernetes.io/name": "messaging-inbox-operator"}

// jobImage returns the image settings that a manual Job inherits from the operator. If declared is
// set, it overrides the image name, and a failure to find the other settings is ignored.
func jobImage(
	ctx context.Context, kube client.Reader, inbox *v1alpha1.MessagingInbox, declared string,
) (controllers.JobImage, error) {
	image, err := inheritedImage(ctx, kube, inbox)
	if declared == "" {
		return image, err
	}
	image.Name, image.PullPolicy = declared, ""
	return image, nil
}

// inheritedImage returns the image of the resource's newest Job, falling back to the operator's
// Deployment.
func inheritedImage(ctx context.Context, kube client.Reader, inbox *v1alpha1.MessagingInbox) (controllers.JobImage, error) {
	image, found, err := controllers.NewestJobImage(ctx, kube, inbox)
	if err != nil || found {
		return image, err
	}
	var deployments appsv1.DeploymentList
	if err = kube.List(ctx, &deployments, operatorLabels); err != nil {
		return image, fmt.Errorf("no Job of %s is left to take the image from, and the operator's Deployment cannot "+
			"be found (name the image with --image): %w", inbox.Name, err)
	}
	images, err := deployedImages(deployments.Items)
	if err != nil {
		return image, err
	}
	if len(images) != 1 {
		return image, fmt.Errorf("no Job of %s is left to take the image from, and %s: name the image with --image",
			inbox.Name, candidates(images))
	}
	return images[0], nil
}

func candidates(images []controllers.JobImage) string {
	if len(images) == 0 {
		return "no Deployment in the cluster has the label app.kubernetes.io/name=messaging-inbox-operator"
	}
	names := make([]string, 0, len(images))
	for _, image := range images {
		names = append(names, image.Name)
	}
	return "the operator's Deployments use several images (" + strings.Join(names, ", ") + ")"
}

// deployedImages returns the distinct Job images of the deployed operators.
func deployedImages(deployments []appsv1.Deployment) ([]controllers.JobImage, error) {
	var images []controllers.JobImage
	for i := range deployments {
		for _, container := range deployments[i].Spec.Template.Spec.Containers {
			if !operator.IsManager(&container) {
				continue
			}
			image, err := operator.JobImageOf(&container)
			if err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(images, func(known controllers.JobImage) bool { return reflect.DeepEqual(known, image) }) {
				images = append(images, image)
			}
		}
	}
	return images, nil
}
