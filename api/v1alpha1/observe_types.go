package v1alpha1

// ObserveSpec configures how the operator probes a transport.
type ObserveSpec struct {
	// secretRef names the URL to probe (default key: url): the transport's DSN, the database URL of a
	// doctrine transport outside the inbox's database, or the URL of RabbitMQ's management API with an
	// optional ?vhost=. Redis sentinels use the keys sentinel-username and sentinel-password, if present.
	// +optional
	SecretRef *SecretKeyReference `json:"secretRef,omitempty"`
	// caSecretRef names a PEM bundle of the CAs that verify the broker's certificate (default key:
	// ca.crt). Default: the system's CAs. For a database, the default is spec.database.caSecretRef,
	// unless the URL sets sslrootcert or sslmode=disable.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`
	// clientCertificateSecretRef names the client certificate for a broker that requires one. It has
	// no effect on a broker URL without TLS, or on a queue that uses the inbox's connection.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`
	// queue is the queue_name of a doctrine transport, the stream of a redis transport, or the queue
	// of an amqp transport. Default: the value in the URL, or Symfony's default. A Redis stream that
	// is scanned may be named messages only here, because that is usually the work queue.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Queue string `json:"queue,omitempty"`
	// group is the consumer group of a redis transport. Default: the value in the URL, or symfony.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Group string `json:"group,omitempty"`
	// table of a doctrine transport, as table or schema.table. The schema is required if the name
	// exists in several schemas. Default: the value in the URL, or messenger_messages.
	// +optional
	Table Identifier `json:"table,omitempty"`
}
