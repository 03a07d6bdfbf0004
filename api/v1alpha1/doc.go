// Package v1alpha1 defines the MessagingInbox resource, which declares the transports, database and
// retention of a consumer inbox. The generated CRD does all defaulting and validation. There is no
// webhook, so stored resources do not drift from their manifests.
//
// +kubebuilder:object:generate=true
// +groupName=messaginginbox.dev
package v1alpha1
