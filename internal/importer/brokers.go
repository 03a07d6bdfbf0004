package importer

import (
	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// noteAccess says what else the operator needs to look where the workers look: it has neither the
// application's files nor its role.
func (d *declaring) noteAccess() {
	noted := map[bool]bool{}
	for _, file := range d.transport.CertificateFiles() {
		if noted[file.IsCA] {
			continue
		}
		noted[file.IsCA] = true
		if file.IsCA {
			d.note("observe.caSecretRef", file.At, "%s names a file of the application: put the authorities in it, in PEM, into a Secret, and name it here", file.Key)
			continue
		}
		d.note("observe.clientCertificateSecretRef", file.At, "%s names a file of the application: put certificate and key into a Secret of the type kubernetes.io/tls, and name it here", file.Key)
	}
}

// hasRole says that the workers have a role in AWS: the DSN is known, and has no keys.
func hasRole(transport *messenger.Transport) bool {
	_, known := transport.DSN.Value.Known()
	return transport.Type() == redelivery.SQS && known && !transport.HasCredentials()
}
