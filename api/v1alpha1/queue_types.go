package v1alpha1

// QueueSpec says where the messages of a Doctrine or Redis transport wait, so that runs can scan them.
type QueueSpec struct {
	// name is the queue_name of a doctrine transport, or the stream of a redis transport. Default: the
	// value in the URL, or Symfony's default. If the stream is Symfony's default, messages, you must
	// name it here, because that stream is usually the work queue.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Name string `json:"name,omitempty"`
	// table of a doctrine transport, as table or schema.table. The schema is required if the name
	// exists in several schemas. Default: the value in the URL, or messenger_messages.
	// +optional
	Table Identifier `json:"table,omitempty"`
	// secretRef names the queue's URL (default key: url): the DSN of a redis transport, or the database
	// URL of a doctrine transport outside the inbox's database. Redis sentinels use the keys
	// sentinel-username and sentinel-password, if present.
	// +optional
	SecretRef *SecretKeyReference `json:"secretRef,omitempty"`
	// caSecretRef names a PEM bundle of the CAs that verify the server's certificate (default key:
	// ca.crt). Default: the system's CAs. For a database, the default is spec.database.caSecretRef,
	// unless the URL sets sslrootcert or sslmode=disable. With a CA, a Redis URL must enable TLS.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`
	// clientCertificateSecretRef names the client certificate for a server that requires one. It has
	// no effect on a Redis URL without TLS, or on a queue that uses the inbox's connection.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`
}
