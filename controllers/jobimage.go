package controllers

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/job/jobconfig"
)

// JobImage holds the image and other settings that Jobs inherit from the operator.
type JobImage struct {
	Name       string
	PullPolicy corev1.PullPolicy
	// Network is the manager's egress policy and trace collector.
	Network jobconfig.Network
	// Defaults of the pods, as ParseJobDefaults reads them.
	Defaults string
}

// mark identifies this combination of image and defaults.
func (i JobImage) mark() string {
	if i.Defaults == "" {
		return i.Name
	}
	digest := sha256.Sum256([]byte(i.Defaults))
	return i.Name + " " + hex.EncodeToString(digest[:5])
}

// ParseJobDefaults reads the settings of the Jobs' pods for resources that do not declare them: a
// JSON object with the fields of spec.pruning.job; empty: none. The error names the field that is
// unknown, or that the API server would refuse.
func ParseJobDefaults(text string) (defaults v1alpha1.JobSpec, err error) {
	if text == "" {
		return defaults, nil
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err = decoder.Decode(&defaults); err != nil {
		return defaults, fmt.Errorf("it must be a JSON object with the fields of spec.pruning.job: %w", err)
	}
	if _, err = decoder.Token(); !errors.Is(err, io.EOF) {
		return defaults, errors.New("it must be one JSON object, and something follows it")
	}
	if problem := assessment.InvalidJob(&v1alpha1.MessagingInboxSpec{Pruning: v1alpha1.PruningSpec{Job: defaults}}); problem != "" {
		return defaults, errors.New(problem)
	}
	return defaults, nil
}

// jobSettings fills unset fields from the operator's defaults. Labels and annotations are merged,
// because a policy may require them on every pod.
func (i JobImage) jobSettings(declared v1alpha1.JobSpec) v1alpha1.JobSpec {
	settings, _ := ParseJobDefaults(i.Defaults) // the manager did not start with wrong ones
	settings.Resources = cmp.Or(declared.Resources, settings.Resources)
	settings.ServiceAccountName = cmp.Or(declared.ServiceAccountName, settings.ServiceAccountName)
	settings.PriorityClassName = cmp.Or(declared.PriorityClassName, settings.PriorityClassName)
	if declared.NodeSelector != nil {
		settings.NodeSelector = declared.NodeSelector
	}
	if declared.Tolerations != nil {
		settings.Tolerations = declared.Tolerations
	}
	if declared.ImagePullSecrets != nil {
		settings.ImagePullSecrets = declared.ImagePullSecrets
	}
	settings.PodLabels = joinedMaps(settings.PodLabels, declared.PodLabels)
	settings.PodAnnotations = joinedMaps(settings.PodAnnotations, declared.PodAnnotations)
	return settings
}

// joinedMaps merges maps. Later values win.
func joinedMaps(all ...map[string]string) map[string]string {
	joined := map[string]string{}
	for _, one := range all {
		maps.Copy(joined, one)
	}
	return joined
}
