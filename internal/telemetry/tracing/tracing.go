// Package tracing exports OpenTelemetry spans. While tracing is disabled, spans are no-ops.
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

	"github.com/messaginginbox/operator/internal/display"
)

const scope = "github.com/messaginginbox/operator"

// ParentVariable is the environment variable with the span that a process belongs to, in the form of the HTTP header
// traceparent (W3C Trace Context).
const ParentVariable = "TRACEPARENT"

// exportTimeout limits one export. shutdownTimeout limits the final export, which must not delay
// Pod termination.
const (
	exportTimeout   = 5 * time.Second
	shutdownTimeout = time.Second
)

// Start exports spans until Stop. endpoint is an OTLP/HTTP base URL such as http://collector:4318;
// empty disables tracing. An unreachable collector never blocks: spans that overflow the queue are
// dropped. Errors go to onError, or to standard error if onError is nil.
func Start(ctx context.Context, endpoint, version string, onError func(error)) error {
	if endpoint == "" {
		return nil
	}
	target, err := url.Parse(endpoint)
	if err != nil || target.Host == "" || target.User != nil || target.RawQuery != "" ||
		(target.Scheme != "http" && target.Scheme != "https") {
		return errors.New("the trace endpoint must be a URL without credentials or a query, such as http://collector:4318")
	}
	exporter, err := otlptracehttp.New(ctx,
		otlptracehttp.WithEndpointURL(target.JoinPath("v1/traces").String()),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: false}),
		otlptracehttp.WithHTTPClient(&http.Client{
			Timeout: exportTimeout,
			// A collector must not redirect the operator to other hosts.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}))
	if err != nil {
		return fmt.Errorf("creating the trace exporter: %w", err)
	}
	if onError != nil {
		otel.SetErrorHandler(otel.ErrorHandlerFunc(onError))
	}
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(resource.NewSchemaless(
		attribute.String("service.name", "messaging-inbox-operator"), attribute.String("service.version", version),
	))))
	return nil
}

// Stop flushes pending spans for at most a second. Call it before the process exits.
func Stop() {
	provider, isOn := otel.GetTracerProvider().(*sdktrace.TracerProvider)
	if !isOn {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if err := provider.Shutdown(ctx); err != nil {
		otel.Handle(err)
	}
}

// Begin starts a child span of ctx. Call the returned function with the operation's error, or nil.
// The first 300 characters of the error are exported and must not contain credentials.
func Begin(ctx context.Context, name string, attributes ...attribute.KeyValue) (context.Context, func(error, ...attribute.KeyValue)) {
	ctx, span := otel.Tracer(scope).Start(ctx, name, trace.WithAttributes(attributes...))
	return ctx, func(err error, outcome ...attribute.KeyValue) {
		span.SetAttributes(outcome...)
		if err != nil {
			span.SetStatus(codes.Error, display.Printable(err.Error()))
		}
		span.End()
	}
}

// Do calls work in a new span.
func Do(ctx context.Context, name string, work func(context.Context) error) error {
	ctx, end := Begin(ctx, name)
	err := work(ctx)
	end(err)
	return err
}

// Parent returns the span of ctx in the format of ParentVariable, or "" if tracing is disabled.
func Parent(ctx context.Context) string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier.Get("traceparent")
}

// WithParent continues the trace that Parent returned in another process. It ignores invalid input.
func WithParent(ctx context.Context, parent string) context.Context {
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": parent})
}
