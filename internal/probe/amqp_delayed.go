package probe

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

const (
	// delayQueuesPage is how many delay queues one request lists.
	delayQueuesPage = 100
	// delayQueuesLimit is how many of them one look adds up.
	delayQueuesLimit = 1000
	// defaultDelayPattern is Symfony's queue_name_pattern of delay queues.
	defaultDelayPattern = "delay_%exchange_name%_%routing_key%_%delay%"
)

// readDelayQueues adds up the queues of the exchange whose names match the pattern.
func (l *queueLook) readDelayQueues() error {
	query := url.Values{"use_regex": {"true"}, "page_size": {fmt.Sprint(delayQueuesPage)}, "name": {l.delayQueues()}, "columns": {"name,messages"}}
	for page := 1; ; page++ {
		query.Set("page", fmt.Sprint(page))
		listed, err := l.client.PagedListQueuesWithParametersIn(l.virtualHost(), query)
		if err != nil {
			return err
		}
		for i := range listed.Items {
			l.seen.Delayed += int64(listed.Items[i].Messages)
		}
		if page >= listed.PageCount {
			return nil
		}
		if page*delayQueuesPage >= delayQueuesLimit {
			l.seen.gap(fmt.Sprintf("there are %d delay queues; the messages of the first %d were counted", listed.FilteredCount, delayQueuesLimit))
			return nil
		}
	}
}

// delayQueues is a regular expression for the names of the delay queues: the pattern
// with the exchange's name and anything for the rest.
func (l *queueLook) delayQueues() string {
	pattern := defaultDelayPattern
	for _, option := range l.target.dsn.Query {
		if option.Name == "delay" && len(option.Sub) == 1 && option.Sub[0] == "queue_name_pattern" {
			pattern = option.Value
		}
	}
	expression := regexp.QuoteMeta(pattern)
	for placeholder, with := range map[string]string{
		"%exchange_name%": regexp.QuoteMeta(l.exchange()), "%routing_key%": ".*", "%delay%": "[0-9]+",
	} {
		expression = strings.ReplaceAll(expression, placeholder, with)
	}
	return "^" + expression + "(_delay|_retry)?$"
}

// exchange is the transport's exchange. Behind the URL of a management API only the
// queue's name is known, which is the exchange's unless the application says otherwise.
func (l *queueLook) exchange() string {
	if l.target.management != nil {
		return l.target.Place.Queue
	}
	return l.target.dsn.Exchange()
}
