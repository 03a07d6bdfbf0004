//go:build bench

package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/util/uuid"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// store is the URL of the API server's etcd. Finished Jobs and pods are written to it directly.
// Through the API server each pair takes four requests, which would make setup longer than the
// benchmark.
type store string

// put is a put request in an etcd transaction.
type put struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// copyRuns copies the finished Jobs and pods of one resource to another, in one transaction.
func (s store) copyRuns(ctx context.Context, runs []client.Object, from, to *v1alpha1.MessagingInbox) error {
	renamed := []string{
		string(from.UID), string(to.UID), from.Namespace, to.Namespace, from.Name, to.Name,
		string(from.Spec.Table.Name), string(to.Spec.Table.Name),
	}
	renamed = append(renamed, fmt.Sprintf("-prune-%.6s", from.UID), fmt.Sprintf("-prune-%.6s", to.UID))
	for _, object := range runs {
		renamed = append(renamed, string(object.GetUID()), string(uuid.NewUUID()))
	}
	names := strings.NewReplacer(renamed...)
	var transaction struct {
		Success []map[string]put `json:"success"`
	}
	for _, object := range runs {
		copied, err := copyOf(object, names)
		if err != nil {
			return err
		}
		transaction.Success = append(transaction.Success, map[string]put{"requestPut": copied})
	}
	body, err := json.Marshal(transaction)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, string(s)+"/v3/kv/txn", bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("the etcd transaction failed: %s", response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

// copyOf returns a request that stores a renamed copy of a Job or pod in the API server's encoding.
func copyOf(object client.Object, names *strings.Replacer) (put, error) {
	var copied client.Object = &corev1.Pod{}
	kind := corev1.SchemeGroupVersion.WithKind("Pod")
	if _, isJob := object.(*batchv1.Job); isJob {
		copied, kind = &batchv1.Job{}, batchv1.SchemeGroupVersion.WithKind("Job")
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		return put{}, err
	}
	if err = json.Unmarshal([]byte(names.Replace(string(encoded))), copied); err != nil {
		return put{}, err
	}
	copied.SetResourceVersion("") // assigned by etcd
	copied.GetObjectKind().SetGroupVersionKind(kind)
	stored, err := runtime.Encode(protobuf.NewSerializer(clientgoscheme.Scheme, clientgoscheme.Scheme), copied)
	key := fmt.Sprintf("/registry/%ss/%s/%s", strings.ToLower(kind.Kind), copied.GetNamespace(), copied.GetName())
	return put{Key: []byte(key), Value: stored}, err
}
