package probe

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch"
	cloudwatchtypes "github.com/aws/aws-sdk-go-v2/service/cloudwatch/types"
	"github.com/aws/smithy-go"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

const (
	// ageWindow is the time range of the CloudWatch query. SQS publishes the age once a minute, but
	// up to 15 minutes late for a queue that was idle.
	ageWindow = 15 * time.Minute
	// agePeriod is the resolution of the query.
	agePeriod = time.Minute
	// ageTimeout limits the query, so that a slow CloudWatch does not fail the probe.
	ageTimeout = time.Second
	// maxSQSRetention is the longest retention that SQS supports. Larger ages are invalid.
	maxSQSRetention = 14 * 24 * time.Hour
)

// readAge reads the age of the oldest message from CloudWatch. An error does not fail the probe, and
// is described in observation.Gaps instead.
func (q sqsQueue) readAge(ctx context.Context, observation *queuestate.Observation) {
	ctx, cancel := context.WithTimeout(ctx, ageTimeout)
	defer cancel()
	client := cloudwatch.New(cloudwatch.Options{
		Region: q.region, BaseEndpoint: q.cloudWatch(), Credentials: q.credentials, HTTPClient: q.http,
		Retryer: aws.NopRetryer{},
	})
	now := time.Now()
	response, err := client.GetMetricStatistics(ctx, &cloudwatch.GetMetricStatisticsInput{
		Namespace: aws.String("AWS/SQS"), MetricName: aws.String("ApproximateAgeOfOldestMessage"),
		Dimensions: []cloudwatchtypes.Dimension{{Name: aws.String("QueueName"), Value: &q.queue}},
		StartTime:  aws.Time(now.Add(-ageWindow)), EndTime: &now, Period: aws.Int32(int32(agePeriod.Seconds())),
		Statistics: []cloudwatchtypes.Statistic{cloudwatchtypes.StatisticMaximum},
	})
	var missing string
	if err != nil {
		missing = explainAge(err)
	} else if !readDatapoints(response.Datapoints, observation) {
		missing = fmt.Sprintf("CloudWatch has no value of the last %.0f minutes for the queue %s; "+
			"metrics arrive late after a queue was idle", ageWindow.Minutes(), q.queue)
	}
	if missing != "" {
		observation.AgeUnknown = true
		observation.AddGap("the age of the oldest message is not known: " + missing)
	}
}

// awsHost matches AWS host names, including VPC endpoints.
var awsHost = regexp.MustCompile(`(^|\.)(amazonaws\.(com|com\.cn|eu)|api\.aws|api\.amazonwebservices\.(com\.cn|eu))$`)

// cloudWatch returns the CloudWatch endpoint, or nil for the regional default. Emulators such as
// LocalStack serve all services at one address.
func (q sqsQueue) cloudWatch() *string {
	if q.endpoint == nil {
		return nil
	}
	if address, err := url.Parse(*q.endpoint); err == nil && awsHost.MatchString(strings.ToLower(address.Hostname())) {
		return nil
	}
	return q.endpoint
}

// readDatapoints records the latest valid age and reports whether there was one. The time is
// truncated to the metric's resolution of one minute, which keeps it stable between probes.
func readDatapoints(datapoints []cloudwatchtypes.Datapoint, observation *queuestate.Observation) bool {
	var newest *cloudwatchtypes.Datapoint
	for i := range datapoints {
		point := &datapoints[i]
		if point.Timestamp == nil || point.Maximum == nil ||
			!(*point.Maximum >= 0 && *point.Maximum <= maxSQSRetention.Seconds()) {
			continue
		}
		if newest == nil || point.Timestamp.After(*newest.Timestamp) {
			newest = point
		}
	}
	if newest == nil {
		return false
	}
	age := time.Duration(*newest.Maximum) * time.Second
	observation.UpdateOldest(newest.Timestamp.Add(-age).Truncate(time.Minute))
	return true
}

// explainAge describes a CloudWatch error. The text is stable between probes.
func explainAge(err error) string {
	var response smithy.APIError
	switch {
	case timedOut(err):
		return fmt.Sprintf("CloudWatch did not answer within %s", ageTimeout)
	case !errors.As(err, &response):
		return "CloudWatch cannot be reached or sent an invalid response: " +
			"check the network policy and any VPC endpoint for CloudWatch"
	case strings.Contains(response.ErrorCode(), "AccessDenied"):
		return "allow cloudwatch:GetMetricStatistics to the user of the DSN"
	case isCredentialError(response.ErrorCode()):
		return fmt.Sprintf("CloudWatch refused the credentials of the DSN (%s): check its region too",
			credentialCodes.FindString(response.ErrorCode()))
	default:
		return fmt.Sprintf("CloudWatch answered with %s", displayCode(response.ErrorCode()))
	}
}
