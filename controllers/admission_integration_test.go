//go:build integration

package controllers

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// A webhook may reject with any status code. If it sets none, as Kyverno does, the API server uses
// 400. An unreachable webhook rejects everything.
func TestJob_ReportsWebhookRejection(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		respond  func(http.ResponseWriter, admissionv1.AdmissionReview)
		wantText string
	}{
		"without a code": {
			refuseWith(metav1.Status{Status: metav1.StatusFailure, Message: "validation error: CPU limits are required"}),
			"CPU limits are required",
		},
		"with a custom code": {
			refuseWith(metav1.Status{
				Status: metav1.StatusFailure, Message: "a label is missing", Code: http.StatusNotAcceptable,
			}),
			"a label is missing",
		},
		"unavailable": {func(response http.ResponseWriter, _ admissionv1.AdmissionReview) {
			response.WriteHeader(http.StatusBadGateway)
		}, "failed calling webhook"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newReconciled(t, "pruning: {schedule: '* * * * *'}")
			s.installJobWebhook(t, test.respond)
			s.advance(t, time.Minute)
			s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted, test.wantText)
			s.mustBe(t, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			must.Equal(t, len(s.jobs(t)), 0, "pruning Jobs")
		})
	}
}

// The status must not suggest that pruning has stopped while a Job that cannot be deleted still runs.
func TestJob_ReportsDeniedDeletion(t *testing.T) {
	t.Parallel()
	s := newReconciled(t, "pruning: {schedule: '* * * * *'}")
	s.advance(t, time.Minute)
	run := s.mustHaveJobs(t, 1)[0]
	s.installJobWebhook(t, refuseWith(metav1.Status{Status: metav1.StatusFailure, Message: "Jobs are protected"}))
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Suspend = true })
	_, err := s.reconcile(t)
	must.Fail(t, err, "Jobs are protected") // the error causes a prompt retry
	s.inbox = get(t, s.inbox)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunFailed, run.Name,
		"Jobs are protected", "kubectl -n "+run.Namespace+" delete job "+run.Name)
}

func refuseWith(result metav1.Status) func(http.ResponseWriter, admissionv1.AdmissionReview) {
	return func(response http.ResponseWriter, review admissionv1.AdmissionReview) {
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &result}
		review.Request = nil
		response.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(response).Encode(review) // the API server reports a missing response
	}
}

// installJobWebhook registers a webhook for Job creation and deletion in the resource's namespace, and
// waits until the API server uses it.
func (s *harness) installJobWebhook(t *testing.T, respond func(http.ResponseWriter, admissionv1.AdmissionReview)) {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(request.Body).Decode(&review); err != nil {
			t.Error(err)
		}
		respond(response, review)
	}))
	t.Cleanup(server.Close)
	none, fail := admissionregistrationv1.SideEffectClassNone, admissionregistrationv1.Fail
	webhook := &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: s.inbox.Namespace},
		Webhooks: []admissionregistrationv1.ValidatingWebhook{{
			Name: "policies.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: &none, FailurePolicy: &fail,
			ClientConfig: admissionregistrationv1.WebhookClientConfig{
				URL:      &server.URL,
				CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
			},
			NamespaceSelector: &metav1.LabelSelector{
				MatchLabels: map[string]string{"kubernetes.io/metadata.name": s.inbox.Namespace},
			},
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{
					admissionregistrationv1.Create, admissionregistrationv1.Delete,
				},
				Rule: admissionregistrationv1.Rule{
					APIGroups: []string{"batch"}, APIVersions: []string{"v1"}, Resources: []string{"jobs"},
				},
			}},
		}},
	}
	must.Succeed(t, kube.Create(t.Context(), webhook))
	t.Cleanup(func() { _ = kube.Delete(context.WithoutCancel(t.Context()), webhook) }) // affects only this test's namespace
	if !wait.Within(waitTimeout, 50*time.Millisecond, func() bool {
		return kube.Create(t.Context(), s.JobTemplate.Migrate(s.inbox, runconfig.Contract(&s.inbox.Spec), dbschema.Plan{}), client.DryRunAll) != nil
	}) {
		t.Fatal("the API server does not call the webhook")
	}
}

func TestJob_ReportsInvalidPodSettings(t *testing.T) {
	t.Parallel()
	s := newHarness(t, "pruning: {schedule: '* * * * *'}\n  job: {podLabels: {team: 'a b'}}")
	s.mustRefuse(t, `Invalid value: "a b"`)
	s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonRunNotStarted, "was rejected")

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Job.PodLabels = nil })
	s.step(t)
	must.Equal(t, len(s.jobs(t)), 1, "Jobs after the fix")
}

func TestJob_CRDValidatesPodNames(t *testing.T) {
	t.Parallel()
	namespace := newNamespace(t)
	inbox := newInbox(t, namespace, "")
	inbox.Spec.Job.ServiceAccountName = "Not_A_Name"
	must.Fail(t, kube.Create(t.Context(), inbox), "spec.job.serviceAccountName")
}
