package redelivery

// strategyDelays returns the maximum total delay of the transport's retry strategy.
func strategyDelays(t Transport, k kind) part {
	if t.Retry.Service != "" {
		return serviceDelays(t, k)
	}
	slowest := backoffOf(t, k)
	total := slowest.total(slowest.retries)
	if total.Value == overflow {
		return known(total).plus(unknown(retryField(t, "maxDelay")))
	}
	return known(total)
}

func serviceDelays(t Transport, k kind) part {
	if !t.Retry.MaxTotal.IsSet() {
		return unknown(retryField(t, "maxTotal"))
	}
	total := t.Retry.MaxTotal.or(0)
	if rounded := k.rounding.total; rounded != nil {
		total.Value = rounded(total.Value, t.Retry.MaxRetries.or(DefaultMaxRetries).Value)
	}
	return known(total)
}

func retryField(t Transport, field string) string {
	return t.Path + ".redelivery.retryStrategy." + field
}

func backoffOf(t Transport, k kind) backoff {
	retries := t.Retry.MaxRetries.or(DefaultMaxRetries)
	delay := t.Retry.Delay.or(DefaultDelay)
	maxDelay := t.Retry.MaxDelay.or(DefaultMaxDelay)
	multiplier := ratio(t.Retry.Multiplier, DefaultMultiplier)
	jitter := ratio(t.Retry.Jitter, DefaultJitter)

	limit := maxDelay.Value
	if longest := k.longestDelay; longest > 0 && (limit == 0 || limit > longest) {
		limit = longest
	}
	return backoff{
		retries:    retries.Value,
		delay:      wholeMilliseconds(delay.Value),
		limit:      wholeMilliseconds(limit),
		multiplier: max(multiplier.Value, One),
		jitter:     jitter.Value,
		rounding:   k.rounding,
		origin:     derivedOrigin(retries.Origin, delay.Origin, maxDelay.Origin, multiplier.Origin, jitter.Origin),
	}
}

func ratio(declared *Ratio, fallback Ratio) Sourced[Ratio] {
	if declared == nil {
		return byDefault(fallback)
	}
	return Sourced[Ratio]{Value: *declared, Origin: OriginDeclared}.or(fallback)
}
