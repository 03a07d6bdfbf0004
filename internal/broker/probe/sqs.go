package probe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

// probeSQS reads the queue's attributes from SQS and the age of its oldest message from CloudWatch.
// It uses only the DSN's credentials. Otherwise, everyone who can create a resource could act with
// the operator's own AWS permissions.
func probeSQS(ctx context.Context, target Target) (queuestate.Observation, error) {
	q, err := parseSQS(target)
	if err != nil {
		return queuestate.Observation{}, err
	}
	connection := newSingleConnection(target)
	defer connection.close()
	q.http = &http.Client{Transport: connection}
	client := sqs.New(sqs.Options{
		Region: q.region, BaseEndpoint: q.endpoint, Credentials: q.credentials, HTTPClient: q.http,
		Retryer: aws.NopRetryer{}, // the next probe is the retry
	})
	queueURL, err := q.queueURL(ctx, client)
	if err != nil {
		return queuestate.Observation{}, q.explain(target, err)
	}
	response, err := client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: queueURL, AttributeNames: []sqstypes.QueueAttributeName{sqstypes.QueueAttributeNameAll},
	})
	if err != nil {
		return queuestate.Observation{}, q.explain(target, err)
	}
	observation, err := readAttributes(response.Attributes)
	if err != nil {
		return queuestate.Observation{}, failed(ReasonUnexpectedError, "%s: the attributes of the queue %s: %s",
			target.Broker(), q.queue, err)
	}
	if observation.Pending+observation.InFlight > 0 {
		q.readAge(ctx, &observation)
	}
	return observation, nil
}

// sqsQueue holds the location of an SQS queue and the credentials for it.
type sqsQueue struct {
	region, account, queue string
	url                    string  // set if the DSN is a queue URL
	endpoint               *string // nil for the default regional endpoint
	credentials            aws.CredentialsProvider
	http                   *http.Client
}

var serviceHost = regexp.MustCompile(`^sqs\.([\w-]+)\.amazonaws\.(?:com|com\.cn|eu)$`)

// parseSQS interprets the DSN as Symfony's SQS transport does.
func parseSQS(target Target) (sqsQueue, error) {
	dsn := target.dsn
	user, password := dsn.Login()
	host, parts := dsn.Host, strings.Split(strings.Trim(dsn.Path, "/"), "/")
	q := sqsQueue{
		region:  target.option("region", "eu-west-1"),
		account: target.option("account", ""),
		queue:   cmp.Or(target.Place.Queue, target.option("queue_name", "messages")),
		credentials: credentials.NewStaticCredentialsProvider(
			cmp.Or(user, target.option("access_key", "")), cmp.Or(password, target.option("secret_key", "")),
			target.option("session_token", "")),
	}
	if len(parts) == 2 {
		q.account = parts[0]
	}
	if found := serviceHost.FindStringSubmatch(host); found != nil {
		q.region = found[1]
		if len(parts) == 2 && target.Place.Queue == "" {
			q.url = "https://" + host + "/" + strings.Join(parts, "/")
		}
	} else if host != "default" && host != "" {
		scheme := "https://"
		if target.option("sslmode", "") == "disable" {
			scheme = "http://"
		}
		q.endpoint = aws.String(scheme + host)
	}
	if endpoint := target.option("endpoint", ""); endpoint != "" && q.url == "" {
		q.endpoint = aws.String(endpoint)
	}
	if retrieved, err := q.credentials.Retrieve(context.Background()); err != nil || !retrieved.HasKeys() {
		return sqsQueue{}, failed(ReasonAuthenticationFailed,
			"the DSN has no access_key and secret_key: "+
				"add them, because the operator never uses its own AWS credentials")
	}
	return q, nil
}

func (q sqsQueue) queueURL(ctx context.Context, client *sqs.Client) (*string, error) {
	if q.url != "" {
		return &q.url, nil
	}
	input := &sqs.GetQueueUrlInput{QueueName: &q.queue}
	if q.account != "" {
		input.QueueOwnerAWSAccountId = &q.account
	}
	response, err := client.GetQueueUrl(ctx, input)
	if err != nil {
		return nil, err
	}
	return response.QueueUrl, nil
}

func readAttributes(attributes map[string]string) (queuestate.Observation, error) {
	var observation queuestate.Observation
	for name, count := range map[sqstypes.QueueAttributeName]*int64{
		sqstypes.QueueAttributeNameApproximateNumberOfMessages:           &observation.Pending,
		sqstypes.QueueAttributeNameApproximateNumberOfMessagesNotVisible: &observation.InFlight,
	} {
		var err error
		if *count, err = strconv.ParseInt(attributes[string(name)], 10, 64); err != nil {
			return queuestate.Observation{}, fmt.Errorf("%s is not a number", name)
		}
	}
	timeout := attributes[string(sqstypes.QueueAttributeNameVisibilityTimeout)]
	if seconds, err := strconv.ParseInt(timeout, 10, 32); err == nil {
		observation.Settings.VisibilityTimeout = new(time.Duration(seconds) * time.Second)
	}
	var redrive struct {
		DeadLetterTargetARN string `json:"deadLetterTargetArn"`
	}
	policy := attributes[string(sqstypes.QueueAttributeNameRedrivePolicy)]
	if err := json.Unmarshal([]byte(cmp.Or(policy, "{}")), &redrive); err == nil {
		observation.Settings.KeepsHandled = redrive.DeadLetterTargetARN != ""
	}
	return observation, nil
}

// explain converts an SQS API error into a Failure. Other errors are returned unchanged.
func (q sqsQueue) explain(target Target, err error) error {
	var (
		response smithy.APIError
		reply    *smithyhttp.ResponseError
	)
	if !errors.As(err, &response) {
		return err
	}
	code := response.ErrorCode()
	switch {
	case strings.Contains(code, "NonExistentQueue"), strings.Contains(code, "QueueDoesNotExist"):
		return failed(ReasonQueueNotFound,
			"%s has no queue %s in the region %s: check observe.queue, or the DSN's path",
			target.Broker(), q.queue, q.region)
	case strings.Contains(code, "AccessDenied"):
		return failed(ReasonPermissionDenied,
			"%s: allow sqs:GetQueueUrl and sqs:GetQueueAttributes on the queue %s to the user of the DSN",
			target.Broker(), q.queue)
	case isCredentialError(code):
		return failed(ReasonAuthenticationFailed, "%s refused the credentials of the DSN (%s)",
			target.Broker(), credentialCodes.FindString(code))
	case errors.As(err, &reply) && reply.HTTPStatusCode() >= 500:
		return failed(ReasonUnexpectedError, "%s responded with status %d", target.Broker(), reply.HTTPStatusCode())
	}
	return failed(ReasonUnexpectedError, "%s rejected the request with %s", target.Broker(), displayCode(code))
}

// knownCodes matches the SQS and CloudWatch error codes that messages may quote, in addition to
// credentialCodes. Arbitrary server text is never displayed.
var knownCodes = regexp.MustCompile(`RequestThrottled|Throttl(ing|ed)(Exception)?|TooManyRequests(Exception)?|` +
	`OverLimit|InternalFailure|InternalServiceFault|ServiceUnavailable|OptInRequired|RequestExpired|InvalidAction|` +
	`InvalidAddress|InvalidAttributeName|InvalidParameter(Value|Combination)|InvalidQueryParameter|InvalidSecurity|` +
	`MissingAction|MissingParameter|MissingRequiredParameter|UnsupportedOperation|ValidationError|KmsDisabled|` +
	`KmsAccessDenied|KmsNotFound|KmsOptInRequired|KmsThrottled|KmsInvalidState|KmsInvalidKeyUsage`)

// displayCode returns the known part of an error code, or a placeholder.
func displayCode(code string) string {
	return cmp.Or(knownCodes.FindString(code), "an unknown error code")
}

// isCredentialError reports whether an AWS error code means a wrong key, a wrong secret or an expired
// token. The codes vary between services.
func isCredentialError(code string) bool { return credentialCodes.MatchString(code) }

var credentialCodes = regexp.MustCompile(`InvalidClientTokenId|UnrecognizedClient|InvalidSignature|` +
	`SignatureDoesNotMatch|IncompleteSignature|MissingAuthenticationToken|ExpiredToken`)
