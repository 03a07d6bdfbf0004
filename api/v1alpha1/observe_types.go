package v1alpha1

// ObserveSpec configures how the operator probes a transport.
//
// +kubebuilder:validation:XValidation:rule="!has(self.sentinelUsername) || has(self.sentinelPasswordSecretRef)",message="sentinelUsername needs sentinelPasswordSecretRef: a sentinel asks for both"
type ObserveSpec struct {
	// urlSecretRef names the URL to probe: the transport's DSN or, for amqp, the URL of RabbitMQ's
	// management API. A doctrine transport needs no URL if its table is in the inbox's database.
	// +optional
	URLSecretRef *SecretKeyReference `json:"urlSecretRef,omitempty"`
	// caSecretRef names a PEM bundle of the CAs that verify the broker's certificate. Default: the
	// system's CAs. For a database, the default is spec.database.caSecretRef, unless the URL sets
	// sslrootcert or sslmode=disable.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`
	// clientCertificateSecretRef names the client certificate for a broker that requires one. The
	// URL must use TLS. Default: none, except that a doctrine DSN uses the certificate of the
	// inbox's connection. That certificate is never presented to another database.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`
	// sentinelPasswordSecretRef names the Redis Sentinel password, if the sentinels require one.
	// The password in the URL is for the Redis servers and is never sent to a sentinel.
	// +optional
	SentinelPasswordSecretRef *SecretKeyReference `json:"sentinelPasswordSecretRef,omitempty"`
	// sentinelUsername is the ACL user for the sentinels. Default: default.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	SentinelUsername string `json:"sentinelUsername,omitempty"`
	// virtualHost of an amqp queue. Default: the value in the URL, or /.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	VirtualHost string `json:"virtualHost,omitempty"`
	// queue of an amqp or sqs transport, or the tube of a beanstalkd transport.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Queue string `json:"queue,omitempty"`
	// stream of a redis transport. Default: the value in the URL, or messages.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Stream string `json:"stream,omitempty"`
	// group is the consumer group of a redis transport. Default: the value in the URL, or symfony.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Group string `json:"group,omitempty"`
	// table of a doctrine transport, as table or schema.table. The schema is required if the name
	// exists in several schemas. Default: the value in the URL, or messenger_messages.
	// +optional
	Table Identifier `json:"table,omitempty"`
	// queueName of a doctrine transport. Default: the value in the URL, or default.
	// +optional
	// +kubebuilder:validation:MaxLength=190
	QueueName string `json:"queueName,omitempty"`
}
