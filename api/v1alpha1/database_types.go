package v1alpha1

// SecretKeyReference names one key of a Secret in the resource's own namespace.
// +kubebuilder:validation:XValidation:rule="!self.name.contains('/') && (!has(self.key) || !self.key.contains('/'))",message="name and key are those of a Secret: write the URL into the Secret, and not here"
type SecretKeyReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// key within the Secret.
	// +optional
	// +default="url"
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Key string `json:"key"`
}

// ClientCertificateReference names a Secret of the type kubernetes.io/tls in the resource's
// own namespace: a client's certificate in PEM under the key tls.crt (at most 32 KiB, with
// its intermediate certificates), and its private key under tls.key (at most 16 KiB, without
// a passphrase).
type ClientCertificateReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// DatabaseSpec says how to reach the database.
//
// +kubebuilder:validation:XValidation:rule="!has(self.migrationClientCertificateSecretRef) || has(self.migrationURLSecretRef)",message="migrationClientCertificateSecretRef is that of the role in migrationURLSecretRef: declare both, or neither"
// +kubebuilder:validation:XValidation:rule="!has(self.pruningClientCertificateSecretRef) || has(self.pruningURLSecretRef)",message="pruningClientCertificateSecretRef is that of the role in pruningURLSecretRef: declare both, or neither"
type DatabaseSpec struct {
	// urlSecretRef names the connection URL: a libpq URL, libpq keywords, or a
	// Doctrine DATABASE_URL such as postgresql://user:password@host/app?serverVersion=16.
	// +required
	URLSecretRef SecretKeyReference `json:"urlSecretRef"`

	// migrationURLSecretRef names the URL of a role that may change the schema.
	// Default: urlSecretRef.
	// +optional
	MigrationURLSecretRef *SecretKeyReference `json:"migrationURLSecretRef,omitempty"`

	// pruningURLSecretRef names the URL of the role that prunes and renews records and writes the
	// retention lease. It needs SELECT, INSERT, UPDATE and DELETE on the inbox table.
	// Default: urlSecretRef.
	// +optional
	PruningURLSecretRef *SecretKeyReference `json:"pruningURLSecretRef,omitempty"`

	// handlerURLSecretRefs name the connections that the handlers write through.
	// The inbox protects nothing unless each of them reaches the inbox's own database.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +listMapKey=key
	// +kubebuilder:validation:MaxItems=32
	HandlerURLSecretRefs []SecretKeyReference `json:"handlerURLSecretRefs,omitempty"`

	// caSecretRef names a PEM bundle of the CAs that verify the server's
	// certificate, for the operator and for its Jobs. Default: the URL's sslrootcert,
	// else the system's certificates.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`

	// clientCertificateSecretRef names the client certificate for a server that asks for
	// one (hostssl ... cert, or clientcert=verify-ca). The operator and its Jobs use it.
	// Connections with it are always encrypted. Default: none.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`

	// migrationClientCertificateSecretRef names the certificate of the role in
	// migrationURLSecretRef. Default: clientCertificateSecretRef.
	// +optional
	MigrationClientCertificateSecretRef *ClientCertificateReference `json:"migrationClientCertificateSecretRef,omitempty"`

	// pruningClientCertificateSecretRef names the certificate of the role in
	// pruningURLSecretRef. Default: clientCertificateSecretRef.
	// +optional
	PruningClientCertificateSecretRef *ClientCertificateReference `json:"pruningClientCertificateSecretRef,omitempty"`

	// schema is the PostgreSQL schema of the inbox table.
	// +optional
	// +default="public"
	Schema Identifier `json:"schema"`
}

// Identifier is the name of a PostgreSQL object: 1 to 63 bytes, no NUL. Any
// other character is allowed, because the operator always quotes names.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:XValidation:rule="size(bytes(self)) <= 63",message="a PostgreSQL identifier has at most 63 bytes"
// +kubebuilder:validation:XValidation:rule="!self.contains('\\u0000')",message="a PostgreSQL identifier cannot contain a NUL character"
type Identifier string

// TableSpec names the inbox table and its columns.
type TableSpec struct {
	// name of the table.
	// +optional
	// +default="messenger_inbox"
	Name Identifier `json:"name"`

	// columns says which columns hold the transport, the message's id and the time.
	// +optional
	// +default={}
	Columns ColumnsSpec `json:"columns"`

	// timeZone in which a processedAt column of type timestamp without time zone is
	// written: an IANA name. It has no effect on a timestamp with time zone.
	// +optional
	// +default="UTC"
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	TimeZone string `json:"timeZone"`

	// timestampIndex is the name of the index on transport and processedAt. Set it when a
	// migration of the application makes that index, so that both use the same one.
	// Default: the name that Doctrine generates for Symfony's index.
	// +optional
	TimestampIndex Identifier `json:"timestampIndex,omitempty"`
}

// ColumnsSpec names the three columns of the inbox.
//
// +kubebuilder:validation:XValidation:rule="!has(self.transport) || !has(self.messageID) || !has(self.processedAt) || (self.transport != self.messageID && self.messageID != self.processedAt && self.transport != self.processedAt)",message="transport, messageID and processedAt must be three different columns"
type ColumnsSpec struct {
	// transport is the column with the transport's name. Default: consumer.
	// +optional
	// +default="consumer"
	Transport Identifier `json:"transport"`
	// messageID is the column with the message's id. Default: message_id.
	// +optional
	// +default="message_id"
	MessageID Identifier `json:"messageID"`
	// processedAt is the column with the time at which the message was handled.
	// Default: handled_at.
	// +optional
	// +default="handled_at"
	ProcessedAt Identifier `json:"processedAt"`
}

// SchemaPolicy says who applies the table's migrations.
//
// +kubebuilder:validation:Enum=Apply;Plan;Observe
type SchemaPolicy string

const (
	// SchemaPolicyApply lets the operator apply its additive plan at once.
	SchemaPolicyApply SchemaPolicy = "Apply"
	// SchemaPolicyPlan makes the operator wait until approvedPlan equals the plan's digest.
	SchemaPolicyPlan SchemaPolicy = "Plan"
	// SchemaPolicyObserve leaves the schema to the application's own migrations.
	SchemaPolicyObserve SchemaPolicy = "Observe"
)

// SchemaSpec says who owns the table's migrations.
type SchemaSpec struct {
	// policy is Apply (the operator applies its additive plan), Plan (it waits for
	// approvedPlan) or Observe (the application's migrations own the table).
	// +optional
	// +default="Apply"
	Policy SchemaPolicy `json:"policy"`
	// approvedPlan is the digest of the plan that may be applied under policy Plan: the
	// value of status.schema.plan.digest.
	// +optional
	// +kubebuilder:validation:Pattern=`^sha256:[0-9a-f]{64}$`
	ApprovedPlan string `json:"approvedPlan,omitempty"`
}
