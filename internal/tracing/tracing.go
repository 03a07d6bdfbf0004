// Package tracing tells a collector of OpenTelemetry how long each part of the work took. Nobody pays for it while it
// is off: the spans are then those of the API, which do nothing.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/messaginginbox/operator/internal/boundary"
)

const scope = "github.com/messaginginbox/operator"

// ParentVariable is the environment variable with the span that a process belongs to, in the form of the HTTP header
// traceparent (W3C Trace Context).
const ParentVariable = "TRACEPARENT"

// exportLimit is the longest that one export takes, lastLimit that at the end of the process, for which a Pod that must go does not wait.
const (
	exportLimit = 5 * time.Second
	lastLimit   = time.Second
)

// Start sends the spans of this process to the collector at endpoint, the base URL of OTLP over HTTP such as
// http://collector:4318, until Stop. An empty endpoint leaves tracing off. A collector out of reach delays nothing:
// spans that do not fit into the queue are dropped, and lost is told why (nil: standard error is).
func Start(ctx context.Context, endpoint, version string, lost func(error)) error {
	if endpoint == "" {
		return nil
	}
	target, err := url.Parse(endpoint)
	if err != nil || target.Host == "" || target.User != nil || target.RawQuery != "" || (target.Scheme != "http" && target.Scheme != "https") {
		return errors.New("the collector of traces must be a URL without credentials or a query, such as http://collector:4318")
	}
	exporter, err := otlptracehttp.New(ctx,
		otlptracehttp.WithEndpointURL(target.JoinPath("v1/traces").String()),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: false}),
		otlptracehttp.WithHTTPClient(&http.Client{
			Timeout: exportLimit,
			// A collector must not redirect the operator to other hosts.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}))
	if err != nil {
		return fmt.Errorf("preparing the export of traces: %w", err)
	}
	if lost != nil {
		otel.SetErrorHandler(otel.ErrorHandlerFunc(lost))
	}
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(resource.NewSchemaless(
		attribute.String("service.name", "messaging-inbox-operator"), attribute.String("service.version", version),
	))))
	return nil
}

// Stop sends what is left, for at most a second. Call it at the end of the process.
func Stop() {
	provider, isOn := otel.GetTracerProvider().(*sdktrace.TracerProvider)
	if !isOn {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lastLimit)
	defer cancel()
	if err := provider.Shutdown(ctx); err != nil {
		otel.Handle(err)
	}
}

// Begin starts a span below that of ctx. Its end is told how the work ended, with a nil error when well. The first 300
// characters of the error leave the process: they must hold no credential.
func Begin(ctx context.Context, name string, attributes ...attribute.KeyValue) (context.Context, func(error, ...attribute.KeyValue)) {
	ctx, span := otel.Tracer(scope).Start(ctx, name, trace.WithAttributes(attributes...))
	return ctx, func(err error, outcome ...attribute.KeyValue) {
		span.SetAttributes(outcome...)
		if err != nil {
			span.SetStatus(codes.Error, boundary.Printable(err.Error()))
		}
		span.End()
	}
}

// Do does work in a span of its own.
func Do(ctx context.Context, name string, work func(context.Context) error) error {
	ctx, end := Begin(ctx, name)
	err := work(ctx)
	end(err)
	return err
}

// Parent is the span of ctx as ParentVariable has it, and empty while tracing is off.
func Parent(ctx context.Context) string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier.Get("traceparent")
}

// WithParent puts spans below the one that Parent returned in another process. What is no such text changes nothing.
func WithParent(ctx context.Context, parent string) context.Context {
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": parent})
}
