package messenger

import (
	"strings"
	"testing"
)

func TestLoad_ValidatesTransportKeys(t *testing.T) {
	for content, want := range map[string]string{
		"sign: true":                                  "",
		"sign: 'true'":                                "m.yaml:1:60: transports.t.sign is a string",
		"sign: '%env(bool:SIGN)%'":                    "",
		"priority: -5":                                "",
		"priority: '5'":                               "transports.t.priority is a string, not a number",
		"priority: '%env(PRIORITY)%'":                 "transports.t.priority is a variable of the wrong type: use %env(int:VARIABLE)%",
		"rate_limiter: orders":                        "",
		"rate_limiter: [orders]":                      "transports.t.rate_limiter is a list, not a scalar",
		"claim_check: { cache_pool: p, max_size: 1 }": "",
		"claim_check: { cache-pool: p, max_size: 1 }": "",
		"claim_check: { cache_pool: p }": "m.yaml:1:54: " +
			"transports.t.claim_check is missing max_size: set both cache_pool and max_size",
		"claim_check: ~": "transports.t.claim_check is missing cache_pool and max_size: set both",
		"claim_check: { cache_pool: p, max_size: 0 }":         "transports.t.claim_check.max_size is 0, but must be at least 1",
		"claim_check: { cache_pool: p, max_size: '1' }":       "transports.t.claim_check.max_size is a string, not a number",
		"claim_check: { cache_pool: '', max_size: 1 }":        "transports.t.claim_check.cache_pool is empty: set it to a service name",
		"claim_check: { cache_pool: p, max_size: 1, pol: ~ }": "transports.t.claim_check.pol is not a valid claim_check key",
		"retry_strategy: { service: s, jitter: 0.5 }":         "",
		"retry_strategy: { delay: 5s }": "transports.t.retry_strategy.delay is not a number: " +
			"use digits without a unit",
		"retry_strategy: { delay: '500' }": "transports.t.retry_strategy.delay is a string, not a number",
		"retry_strategy: { delay: true }":  "transports.t.retry_strategy.delay is not a number",
		"retry_strategy: { max_retrys: 3 }": "transports.t.retry_strategy.max_retrys is not a " +
			"valid retry_strategy option: did you mean max_retries?",
		"retry_strategy: { attempts: 3 }": "transports.t.retry_strategy.attempts is not a valid " +
			"retry_strategy option: use one of delay, jitter, max_delay, max_retries, multiplier, service",
		"retry_strategy: { multiplier: '%env(float:M)%' }": "transports.t.retry_strategy.multiplier cannot be a " +
			"variable, because Symfony validates it as 0",
		"retry_strategy: { jitter: '%env(float:J)%' }": "",
		"retry_strategy: { max_retries: '%env(RETRIES)%' }": "transports.t.retry_strategy.max_retries is a variable " +
			"of the wrong type: use %env(int:VARIABLE)%",
		"options: '%env(json:OPTIONS)%'":            "transports.t.options cannot be a variable, because it is a list or map",
		"serializer: '%env(default:s:SERIALIZER)%'": "transports.t.serializer is a variable that may be a list or map",
		"serializer: '%env(own:SERIALIZER)%'":       "",
	} {
		_, err := Load([]Source{
			{Name: "m.yaml", Content: []byte("framework: { messenger: { transports: { t: { dsn: x, " + content + " } } } }")},
		}, Options{})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", content, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "\n") {
			t.Errorf("%s is reported more than once: %v", content, err)
		}
	}
}
