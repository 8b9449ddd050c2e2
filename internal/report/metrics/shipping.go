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
			help: "Minimum interval between two uploads of the raft log. Absent while shipping is off.",
			collect: func(r *health.Report, emit series) {
				if s := r.Local.Shipping; s != nil {
					emit(s.Every.Seconds())
				}
			},
		},
		{
			name: "swarmdr_shipping_unshipped_seconds", agent: true, labels: each,
			help:    "Age of the oldest write that cannot be recovered from a store, or 0 if there is none. Stores are numbered from 0 in the order of the configuration.",
			collect: eachShippingStore(func(s health.ShippingStore) float64 { return s.Unshipped.Seconds() }),
		},
		{
			name: "swarmdr_shipping_active", agent: true, labels: each,
			help:    "1 if this manager ships to the store, 0 if it is a standby.",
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
