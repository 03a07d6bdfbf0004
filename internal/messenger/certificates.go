package messenger

// CertificateFile is an option that names a file of the application for TLS.
type CertificateFile struct {
	// Key is its path, as it may be shown, and At where it stands.
	Key string
	At  Position
	// IsCA says that the file holds certificate authorities, not what a client shows.
	IsCA bool
}

// certificateOptions are the options of Symfony's AMQP and redis transports that name such files, those of
// redis below its option ssl. True is an authority.
var certificateOptions = map[string]bool{
	"cacert": true, "cafile": true, "capath": true, "cert": false, "local_cert": false, "local_pk": false, "key": false,
}

// CertificateFiles are the files that the options and the query of the transport name.
func (t *Transport) CertificateFiles() []CertificateFile {
	var files []CertificateFile
	add := func(name, key string, at Position) {
		if isAuthority, names := certificateOptions[name]; names {
			files = append(files, CertificateFile{Key: key, At: at, IsCA: isAuthority})
		}
	}
	for _, option := range t.written() {
		if t.SupportsOption(option.Name) && option.Field.IsSet() && len(option.Sub) == 0 {
			add(option.Name, option.shownKey(), option.keyAt())
		}
		for _, below := range option.below() {
			if option.Name == "ssl" && len(below.path) == 1 {
				add(below.path[0], below.key, below.at)
			}
		}
	}
	return files
}
