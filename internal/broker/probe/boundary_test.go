package probe

import (
	"errors"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestProbe_RefusesCloudMetadataAddress(t *testing.T) {
	for rawURL, kind := range map[string]redelivery.Type{
		"redis://169.254.169.254:80/orders":                        redelivery.Redis,
		"rediss://169.254.169.254:80/orders":                       redelivery.Redis,
		"redis://[::ffff:169.254.169.254]:80/orders":               redelivery.Redis,
		"beanstalkd://169.254.169.254:80":                          redelivery.Beanstalkd,
		"http://u:p@169.254.169.254":                               redelivery.AMQP,
		"http://u:p@[fd00:ec2::254]":                               redelivery.AMQP,
		"amqp://u:p@169.254.169.254/%2f":                           redelivery.AMQP,
		"sqs://k:s@169.254.169.254/orders?sslmode=disable":         redelivery.SQS,
		"sqs://k:s@default/orders?endpoint=http://169.254.169.254": redelivery.SQS,
	} {
		target := must.Get(NewTarget("orders", kind, rawURL, Place{Queue: "orders"})).Or(t)
		_, err := Probe(t.Context(), target)
		var failure *Failure
		if !errors.As(err, &failure) || failure.Reason != ReasonAddressNotAllowed ||
			!strings.Contains(failure.Message, "--allow-link-local") {
			t.Errorf("%s: %v", rawURL, err)
		}
	}
}

func TestPages_ShrinksOversizedPage(t *testing.T) {
	pages, refused := &Pages{}, newRESPConn(nil, 0).inspect([]byte("$999999999\r\n"))
	if pages.Next() != 1 || pages.Smaller(refused) {
		t.Error("a page of one message cannot be smaller")
	}
	pages.Saw(10)
	for _, want := range []int64{4, 16, 64} {
		if size := pages.Next(); size != want {
			t.Fatalf("a page of %d, want %d", size, want)
		}
	}
	if !pages.Smaller(refused) || pages.Next() != 16 || !pages.Smaller(refused) || pages.Next() != 4 {
		t.Error("the pages do not become smaller")
	}
	if pages.Next() != 4 || pages.Smaller(nil) || pages.Smaller(errors.New("another")) {
		t.Error("only a page that is too large makes the next one smaller")
	}
}
