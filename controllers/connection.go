package controllers

import (
	"cmp"
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/job/jobconfig"
	"github.com/messaginginbox/operator/internal/postgres"
)

// connection has the URL of one role, and the certificates for it.
type connection struct {
	url         v1alpha1.SecretKeyReference
	certificate *v1alpha1.ClientCertificateReference // nil: none is shown
}

func inboxConnection(spec *v1alpha1.MessagingInboxSpec) connection {
	return connection{spec.Database.URLSecretRef, spec.Database.ClientCertificateSecretRef}
}

func migrationConnection(spec *v1alpha1.MessagingInboxSpec) connection {
	declared := &spec.Database
	return connection{
		secretOr(declared.MigrationURLSecretRef, declared.URLSecretRef),
		cmp.Or(declared.MigrationClientCertificateSecretRef, declared.ClientCertificateSecretRef),
	}
}

func pruningConnection(spec *v1alpha1.MessagingInboxSpec) connection {
	declared := &spec.Database
	return connection{
		secretOr(declared.PruningURLSecretRef, declared.URLSecretRef),
		cmp.Or(declared.PruningClientCertificateSecretRef, declared.ClientCertificateSecretRef),
	}
}

// handlerConnection shows the inbox's own certificate: a handler's URL leads to the inbox's database.
func handlerConnection(spec *v1alpha1.MessagingInboxSpec, url v1alpha1.SecretKeyReference) connection {
	return connection{url, spec.Database.ClientCertificateSecretRef}
}

// clientCertificate reads a Secret of the type kubernetes.io/tls.
func (r *Reconciler) clientCertificate(ctx context.Context, namespace string, reference v1alpha1.ClientCertificateReference) (*postgres.ClientCertificate, *postgres.Failure) {
	ofCertificate, ofKey := keysOf(reference)
	certificate, failure := r.secretValue(ctx, namespace, ofCertificate, maxSecret)
	if failure != nil {
		return nil, failure
	}
	key, failure := r.secretValue(ctx, namespace, ofKey, maxSecret)
	if failure != nil {
		return nil, failure
	}
	parsed, err := postgres.ParseClientCertificate(certificate, key, r.Clock())
	var wrong *postgres.ClientCertificateError
	switch {
	case errors.As(err, &wrong) && wrong.InKey:
		return nil, inSecret(ofKey, err)
	case err != nil:
		return nil, inSecret(ofCertificate, err)
	}
	return parsed, nil
}

func keysOf(reference v1alpha1.ClientCertificateReference) (certificate, key v1alpha1.SecretKeyReference) {
	return v1alpha1.SecretKeyReference{Name: reference.Name, Key: corev1.TLSCertKey},
		v1alpha1.SecretKeyReference{Name: reference.Name, Key: corev1.TLSPrivateKeyKey}
}

// environment hands the credentials to a pod by reference, in variables that begin with the
// prefix: they appear in no argument and in no object but the Secret.
func (c connection) environment(prefix string) []corev1.EnvVar {
	return append([]corev1.EnvVar{fromSecret(prefix+jobconfig.URLSuffix, c.url)}, certificateEnv(prefix, c.certificate)...)
}

func certificateEnv(prefix string, reference *v1alpha1.ClientCertificateReference) []corev1.EnvVar {
	if reference == nil {
		return nil
	}
	certificate, key := keysOf(*reference)
	return []corev1.EnvVar{
		fromSecret(prefix+jobconfig.CertificateSuffix, certificate),
		fromSecret(prefix+jobconfig.KeySuffix, key),
	}
}
