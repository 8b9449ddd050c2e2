package cause

import (
	"net/netip"
	"slices"
)

// Address is what is known about the address of a manager.
type Address struct {
	// Advertised is the address in the raft log. Local is the interface address that dockerd has recorded, if any.
	Advertised, Local netip.Addr
	// Host are the addresses of the host's interfaces.
	Host []netip.Addr
	// Reached means that the manager is known to be reachable at Advertised.
	Reached bool
}

// IsGone reports whether the host has lost the address. A host behind NAT never had it, but still has the local one.
func (a Address) IsGone() bool {
	switch {
	case a.has(a.Advertised):
		return false
	case a.Local.IsValid():
		return !a.has(a.Local)
	}
	return !a.Reached
}

// HasChanged reports whether the address is gone, the host has another one, and NAT is no likely explanation.
func (a Address) HasChanged() bool {
	wasOnHost := a.Local == a.Advertised
	return a.IsGone() && slices.ContainsFunc(a.Host, func(own netip.Addr) bool {
		isPublic := !own.IsPrivate() && own.Unmap().Is4() == a.Advertised.Is4()
		return own.IsGlobalUnicast() && (wasOnHost || a.Advertised.IsPrivate() || isPublic)
	})
}

// HasMoved reports whether the manager needs a new address. The only manager leads at any address, so nothing else shows that.
func (a Address) HasMoved(isOnlyManager bool) bool {
	if isOnlyManager {
		return a.IsGone()
	}
	return a.HasChanged()
}

func (a Address) has(addr netip.Addr) bool {
	return slices.ContainsFunc(a.Host, func(own netip.Addr) bool { return own.Unmap() == addr.Unmap() })
}

// IPOf reads IP or IP:PORT. It returns the zero value for any other text.
func IPOf(text string) netip.Addr {
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr()
	}
	ip, _ := netip.ParseAddr(text)
	return ip
}
