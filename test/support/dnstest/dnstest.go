// Package dnstest runs a DNS server on loopback in place of a cluster's DNS.
package dnstest

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/test/support/must"
)

// ResolvConf is the resolv.conf of a pod in the namespace "manager".
const ResolvConf = "nameserver 10.96.0.10\n" +
	"search manager.svc.cluster.local svc.cluster.local cluster.local node.test\noptions ndots:5\n"

// InPod returns policy as in a pod with ResolvConf, whose DNS server runs until the end of the test.
// records maps names to IPv4 addresses, separated by commas; any other value makes the server fail.
func InPod(t *testing.T, policy egress.Policy, records map[string]string) *egress.Policy {
	t.Helper()
	server := must.Get(new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")).Or(t)
	must.Cleanup(t, server.Close)
	go serve(server, records)
	policy.Search = egress.ClusterSearch(ResolvConf)
	policy.Resolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
	return &policy
}

func serve(server net.PacketConn, records map[string]string) {
	buffer := make([]byte, 1500)
	for {
		n, client, err := server.ReadFrom(buffer)
		if err != nil {
			return
		}
		var message dnsmessage.Message
		if message.Unpack(buffer[:n]) != nil || len(message.Questions) != 1 {
			continue
		}
		question := message.Questions[0]
		message.Response, message.Authoritative, message.Additionals = true, true, nil
		record, exists := records[strings.TrimSuffix(question.Name.String(), ".")]
		answers, err := addressRecords(question, record)
		switch {
		case !exists:
			message.RCode = dnsmessage.RCodeNameError
		case err != nil:
			message.RCode = dnsmessage.RCodeServerFailure
		case question.Type == dnsmessage.TypeA:
			message.Answers = answers
		}
		if packed, packErr := message.Pack(); packErr == nil {
			_, _ = server.WriteTo(packed, client) // the client retries
		}
	}
}

func addressRecords(question dnsmessage.Question, addresses string) ([]dnsmessage.Resource, error) {
	var records []dnsmessage.Resource
	for text := range strings.SplitSeq(addresses, ",") {
		address, err := netip.ParseAddr(text)
		if err != nil {
			return nil, err
		}
		records = append(records, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
			Body:   &dnsmessage.AResource{A: address.As4()},
		})
	}
	return records, nil
}
