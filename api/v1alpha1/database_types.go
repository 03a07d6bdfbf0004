package v1alpha1

// SecretKeyReference names a Secret in the resource's namespace, and optionally one of its keys.
// +kubebuilder:validation:XValidation:rule="!self.name.contains('/') && (!has(self.key) || !self.key.contains('/'))",message="must refer to a Secret; put the URL in that Secret"
type SecretKeyReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// key within the Secret. The default depends on the referencing field.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Key string `json:"key,omitempty"`
}

// ClientCertificateReference names a kubernetes.io/tls Secret in the resource's namespace. tls.crt
// holds the PEM client certificate and tls.key its unencrypted private key, each at most 32 KiB.
type ClientCertificateReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// DatabaseSpec configures the database connections.
type DatabaseSpec struct {
	// secretRef names the Secret with the credentials. If key is set, its value is a Doctrine
	// DATABASE_URL or a libpq URL. Otherwise the URL is read from DATABASE_URL, url, uri or
	// database-url. Without any of these, the keys are host (or endpoint), port, dbname (or database),
	// username (or user) and password. The Secrets of the other roles have the same format.
	// +required
	SecretRef SecretKeyReference `json:"secretRef"`

	// host is the server, as host or host:port, for Secrets that name none. It never overrides a
	// Secret, and passwords are never sent to it in clear text.
	// +optional
	// +kubebuilder:validation:MaxLength=259
	// +kubebuilder:validation:Pattern=`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$`
	Host string `json:"host,omitempty"`

	// name is the database, for Secrets that name none. If all roles use one Secret and it names a
	// database, the two must match.
	// +optional
	Name Identifier `json:"name,omitempty"`

	// sslMode is the minimum sslmode of every role. Default: the URL's sslmode, or prefer.
	// +optional
	// +kubebuilder:validation:Enum=require;verify-full
	SSLMode string `json:"sslMode,omitempty"`

	// migrationSecretRef names the credentials of a role that may change the schema.
	// Default: secretRef.
	// +optional
	MigrationSecretRef *SecretKeyReference `json:"migrationSecretRef,omitempty"`

	// pruningSecretRef names the credentials of the role that prunes and renews records, and
	// writes the lease row. It needs SELECT, INSERT, UPDATE and DELETE on the inbox table.
	// Default: secretRef.
	// +optional
	PruningSecretRef *SecretKeyReference `json:"pruningSecretRef,omitempty"`

	// handlerSecretRefs name the credentials that the message handlers use for writes. The
	// inbox only works if each of them connects to the inbox's database.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	HandlerSecretRefs []SecretKeyReference `json:"handlerSecretRefs,omitempty"`

	// caSecretRef names a PEM bundle of the CAs that verify the server's certificate (default key:
	// ca.crt). It enables verification and overrides the URL's sslrootcert. Default: the system's CAs.
	// +optional
	CASecretRef *SecretKeyReference `json:"caSecretRef,omitempty"`

	// clientCertificateSecretRef names the client certificate for a server that requires one
	// and implies TLS. If it is set and the Secret of another role has tls.crt and tls.key, that role
	// uses those instead.
	// +optional
	ClientCertificateSecretRef *ClientCertificateReference `json:"clientCertificateSecretRef,omitempty"`

	// schema is the PostgreSQL schema of the inbox table and the business keys. Default: the schema in
	// which the search_path of secretRef's connection finds the table, or else its current schema.
	// +optional
	Schema Identifier `json:"schema,omitempty"`
}

// Identifier is the name of a PostgreSQL object: 1 to 63 bytes, no NUL. Any
// other character is allowed, because the operator always quotes names.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:XValidation:rule="size(bytes(self)) <= 63",message="a PostgreSQL identifier has at most 63 bytes"
// +kubebuilder:validation:XValidation:rule="!self.contains('\\u0000')",message="a PostgreSQL identifier cannot contain a NUL character"
type Identifier string

// TableSpec names the inbox table, which must have the columns and keys that Symfony creates.
type TableSpec struct {
	// name of the table, without its schema. To select a schema, set spec.database.schema.
	// Default: messenger_inbox.
	// +optional
	// +default="messenger_inbox"
	// +kubebuilder:validation:XValidation:rule="!self.contains('.')",message="must not include a schema; set spec.database.schema instead"
	Name Identifier `json:"name,omitempty"`

	// owner is the role to which the operator assigns the table when it creates it. Set it if the
	// login roles are temporary, as with Vault. They must be members of this role.
	// +optional
	Owner Identifier `json:"owner,omitempty"`
}

// MigrationPolicy controls whether and when the operator migrates the table.
//
// +kubebuilder:validation:Enum=Apply;Plan;Verify
type MigrationPolicy string

const (
	// MigrationPolicyApply lets the operator apply its additive plan immediately.
	MigrationPolicyApply MigrationPolicy = "Apply"
	// MigrationPolicyPlan makes the operator wait until approvedPlan equals the plan's digest.
	MigrationPolicyPlan MigrationPolicy = "Plan"
	// MigrationPolicyVerify leaves the schema to the application's own migrations.
	MigrationPolicyVerify MigrationPolicy = "Verify"
)

// MigrationSpec configures the table's migrations.
type MigrationSpec struct {
	// policy is Apply (the operator applies its additive plan), Plan (it waits for
	// approvedPlan) or Verify (the application's migrations own the table). Default: Apply.
	// +optional
	// +default="Apply"
	Policy MigrationPolicy `json:"policy,omitempty"`
	// approvedPlan is the digest of the plan that may be applied under policy Plan: the
	// value of status.schema.plan.digest.
	// +optional
	// +kubebuilder:validation:Pattern=`^sha256:[0-9a-f]{64}$`
	ApprovedPlan string `json:"approvedPlan,omitempty"`
}
