package controllers

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// connect gives the observer a connection or a connection failure. It returns false if the reconcile
// must wait, because other reconciles are using the server.
func (r *Reconciler) connect(ctx context.Context, s *scope) (admitted bool) {
	config, err := r.resolver(ctx, s.Inbox).Database(nil)
	if err != nil {
		s.ConnectionFailed(err)
		return true
	}
	s.config = config
	r.resetBackoffIfChanged(s)
	s.pool, err = r.Gate.Open(ctx, config)
	switch {
	case errors.Is(err, postgres.ErrBusy):
		log.FromContext(ctx).V(1).Info("waiting for the database server", "reason", err.Error())
		return false
	case err != nil:
		s.ConnectionFailed(err)
	default:
		s.Connected(ctx, s.pool, config, r.wallTime)
	}
	return true
}

// resetBackoffIfChanged lets a changed Secret or a new request be tried at once, even if the server
// was unreachable.
func (r *Reconciler) resetBackoffIfChanged(s *scope) {
	m := r.memoryOf(s.Inbox)
	fingerprint := s.config.Fingerprint()
	request := policy.RequestID(s.Inbox)
	seenBefore := m.fingerprint != ""
	secretChanged := fingerprint != m.fingerprint
	newRequest := request != "" && request != m.request
	if seenBefore && (secretChanged || newRequest) {
		r.Gate.ResetBackoff(s.config)
	}
	m.fingerprint = fingerprint
	m.request = request
}

// disconnect closes the reconcile's connection, if it has one.
func (s *scope) disconnect() {
	if s.pool != nil {
		s.pool.Close()
	}
}

// resolver builds a resource's connections from the Secrets in its namespace.
func (r *Reconciler) resolver(ctx context.Context, inbox *v1alpha1.MessagingInbox) credentials.Resolver {
	return credentials.Resolver{
		Spec: inbox.Spec.Database, Dialer: egress.Dialer{Policy: r.Egress, Namespace: inbox.Namespace}, Now: r.Clock(),
		Read: func(name string) (map[string][]byte, error) { return r.readSecret(ctx, inbox.Namespace, name) },
	}
}

// databaseConfig returns the connection of a role. If role is nil, spec.database.secretRef applies.
func (r *Reconciler) databaseConfig(
	ctx context.Context, inbox *v1alpha1.MessagingInbox, role *v1alpha1.SecretKeyReference,
) (*postgres.Config, *errclass.Failure) {
	config, err := r.resolver(ctx, inbox).Database(role)
	return config, observe.Failure(err)
}

func (r *Reconciler) readSecret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	secret := &corev1.Secret{}
	err := r.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, secret)
	switch {
	case apierrors.IsNotFound(err):
		return nil, &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonSecretNotFound,
			Message: fmt.Sprintf("Secret %s does not exist in namespace %s. "+
				"Correct its name in the spec, or create it. The operator notices a new Secret %s.",
				name, namespace, r.secretRecheckHint())}
	case apierrors.IsForbidden(err):
		return nil, &errclass.Failure{Class: errclass.WaitingOnUser, Reason: v1alpha1.ReasonSecretForbidden,
			Message: fmt.Sprintf(
				"The manager may not read Secret %s. Ask an administrator of namespace %s to run: %s",
				name, namespace, secretBindingCommand(namespace, err),
			)}
	case err != nil:
		return nil, &errclass.Failure{Class: errclass.Transient, Reason: v1alpha1.ReasonUnexpectedError,
			Message: fmt.Sprintf("Secret %s could not be read: %v", name, err)}
	}
	return secret.Data, nil
}

// secretRecheckHint describes how soon the operator detects a newly created Secret.
func (r *Reconciler) secretRecheckHint() string {
	if r.SecretsUnwatched {
		return "within a minute"
	}
	return "at once"
}

// refusedAccount extracts the ServiceAccount from a Forbidden error. The manager is not configured
// with its own account name.
var refusedAccount = regexp.MustCompile(`User "system:serviceaccount:([^":]+:[^":]+)"`)

// secretBindingCommand returns the kubectl command that binds the secrets-per-namespace component's
// ClusterRole in a namespace.
func secretBindingCommand(namespace string, refusal error) string {
	account := "messaging-inbox-system:messaging-inbox-manager"
	if found := refusedAccount.FindStringSubmatch(refusal.Error()); found != nil {
		account = found[1]
	}
	return fmt.Sprintf(
		"kubectl -n %s create rolebinding messaging-inbox-secret-reader --clusterrole=messaging-inbox-secret-reader "+
			"--serviceaccount=%s",
		namespace, account,
	)
}
