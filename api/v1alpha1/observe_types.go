package v1alpha1

// ObserveSpec says where the operator may look at a transport.
//
// +kubebuilder:validation:XValidation:rule="!has(self.sentinelUsername) || has(self.sentinelPasswordSecretRef)",message="sentinelUsername needs sentinelPasswordSecretRef: a sentinel asks for both"
type ObserveSpec struct {
	// urlSecretRef names the URL at which to look: the transport's DSN, or for amqp the
	// URL of RabbitMQ's management API. A doctrine transport needs no URL when its table is in
	// the inbox's own database.
	// +optional
	URLSecretRef *SecretKeyReference `json:"urlSecretRef,omitempty"`
	// caSecretRef names the certificate authorities, in PEM, that sign the broker's
	// certificate. Default: the public ones; for a database those of
	// spec.database.caSecretRef, unless its URL has sslrootcert or sslmode=disable.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`
	// clientCertificateSecretRef names the client certificate for a broker that asks for
	// one. The URL must use TLS. Default: none; for a doctrine DSN
	// that of the inbox's own connection, which is never shown to another database.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`
	// sentinelPasswordSecretRef names the password of the sentinels of a redis transport, when they
	// ask for one. The password in the URL is the servers' own, and is never sent to a sentinel.
	// +optional
	SentinelPasswordSecretRef *SecretKeyReference `json:"sentinelPasswordSecretRef,omitempty"`
	// sentinelUsername is the ACL user of that password. Default: default.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	SentinelUsername string `json:"sentinelUsername,omitempty"`
	// virtualHost of an amqp queue. Default: the URL's, else /.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	VirtualHost string `json:"virtualHost,omitempty"`
	// queue of an amqp or sqs transport, or the tube of a beanstalkd transport.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Queue string `json:"queue,omitempty"`
	// stream of a redis transport. Default: the URL's, else messages.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Stream string `json:"stream,omitempty"`
	// group of a redis transport. Default: the URL's, else symfony.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	Group string `json:"group,omitempty"`
	// table of a doctrine transport, as table or schema.table. Default: the URL's, else
	// messenger_messages. Where two schemas have a table of the name, the schema is needed.
	// +optional
	Table Identifier `json:"table,omitempty"`
	// queueName of a doctrine transport. Default: the URL's, else default.
	// +optional
	// +kubebuilder:validation:MaxLength=190
	QueueName string `json:"queueName,omitempty"`
}
