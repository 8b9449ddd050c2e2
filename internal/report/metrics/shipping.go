package metrics

import (
	"strconv"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

func shippingMetrics() []metric {
	each := []string{"store"}
	return []metric{
		{
			name: "swarmdr_shipping_interval_seconds", agent: true,
			help: "The least time between two uploads of the log. Nothing while shipping is off.",
			collect: func(r *health.Report, emit series) {
				if s := r.Local.Shipping; s != nil {
					emit(s.Every.Seconds())
				}
			},
		},
		{
			name: "swarmdr_shipping_unshipped_seconds", agent: true, labels: each,
			help:    "Age of the oldest write that cannot be recovered from a store, 0 without one. Stores are numbered from 0, as configured.",
			collect: eachShippingStore(func(s health.ShippingStore) float64 { return s.Unshipped.Seconds() }),
		},
		{
			name: "swarmdr_shipping_active", agent: true, labels: each,
			help:    "1 if this manager ships to that store, 0 if it stands by.",
			collect: eachShippingStore(func(s health.ShippingStore) float64 { return boolValue(s.Active) }),
		},
	}
}

// eachShippingStore numbers the stores: long URLs would be cut to the same label.
func eachShippingStore(value func(health.ShippingStore) float64) func(*health.Report, series) {
	return func(r *health.Report, emit series) {
		if r.Local.Shipping == nil {
			return
		}
		for i, s := range r.Local.Shipping.Stores {
			emit(value(s), strconv.Itoa(i))
		}
	}
}
