//go:build integration

package probe_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestSQS_CountsMessagesByState(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartSQS)
	client := sqsClient(server)
	create := func(name string, attributes map[string]string) *string {
		return createQueue(t, server, name, attributes)
	}
	create("dead", nil)
	queue := create("orders", map[string]string{
		"VisibilityTimeout": "5400", "MessageRetentionPeriod": "1209600",
		"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:000000000000:dead","maxReceiveCount":"7"}`,
	})
	for n := range 9 {
		delay := int32(0)
		if n >= 6 {
			delay = 900
		}
		must.Get(client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue,
			MessageBody: aws.String(strconv.Itoa(n)), DelaySeconds: delay})).Or(t)
	}
	must.Get(client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 2})).Or(t)
	at := "@" + server.Address()
	for name, test := range map[string]struct {
		dsn   string
		place probe.Place
	}{
		"DSN path": {"sqs://key:hunter2" + at + "/orders?sslmode=disable", probe.Place{}},
		"DSN query": {
			"sqs://" + server.Address() + "?sslmode=disable&queue_name=orders&access_key=key&secret_key=hunter2",
			probe.Place{},
		},
		"endpoint option": {
			"sqs://default/orders?access_key=key&secret_key=hunter2&endpoint=http://" + server.Address(), probe.Place{},
		},
		"spec field": {"sqs://key:hunter2" + at + "?sslmode=disable", probe.Place{Queue: "orders"}},
	} {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, newTarget(t, redelivery.SQS, test.dsn, test.place)), queuestate.Observation{
				Pending: 4, InFlight: 2,
				Settings:   queuestate.Settings{VisibilityTimeout: new(90 * time.Minute), KeepsHandled: true},
				AgeUnknown: true,
				Gaps: []string{"the age of the oldest message is not known: " +
					"CloudWatch cannot be reached or sent an invalid response: " +
					"check the network policy and any VPC endpoint for CloudWatch"},
			})
		})
	}
	t.Run("no such queue", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.SQS, "sqs://key:hunter2"+at+"/nothing?sslmode=disable", probe.Place{}),
			probe.ReasonQueueNotFound, "nothing")
	})
	t.Run("deleted queue", func(t *testing.T) {
		target := newTarget(t, redelivery.SQS, "sqs://key:hunter2"+at+"/dead?sslmode=disable", probe.Place{})
		mustProbe(t, target)
		url := queueURL(t, client, "dead")
		must.Get(client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: url})).Or(t)
		mustFail(t, target, probe.ReasonQueueNotFound, "dead")
	})
	t.Run("no credentials", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.SQS, "sqs://"+server.Address()+"/orders?sslmode=disable", probe.Place{}),
			probe.ReasonAuthenticationFailed, "access_key")
	})
	t.Run("connection refused", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.SQS, "sqs://key:hunter2@127.0.0.1:1/orders?sslmode=disable", probe.Place{}),
			probe.ReasonUnreachable, "127.0.0.1:1")
	})
}

func queueURL(t *testing.T, client *sqs.Client, name string) *string {
	t.Helper()
	found := must.Get(client.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name})).Or(t)
	return found.QueueUrl
}

func sqsClient(server *brokers.SQS) *sqs.Client {
	return sqs.New(sqs.Options{
		Region: "eu-west-1", BaseEndpoint: aws.String("http://" + server.Address()),
		Credentials: credentials.NewStaticCredentialsProvider("key", "hunter2", ""),
	})
}

func createQueue(t testing.TB, server *brokers.SQS, name string, attributes map[string]string) *string {
	t.Helper()
	created := must.Get(sqsClient(server).CreateQueue(t.Context(),
		&sqs.CreateQueueInput{QueueName: &name, Attributes: attributes})).Or(t)
	return created.QueueUrl
}
