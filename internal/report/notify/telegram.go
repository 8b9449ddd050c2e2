package notify

import (
	"cmp"
	"fmt"
	"net/http"
)

// sendTelegram watches the transport of the process, because the library reports only
// Telegram's own refusals. It reports success even if the network is down or a proxy
// answers.
func sendTelegram(o order) (why string) {
	transport := &failureRecorder{RoundTripper: http.DefaultTransport}
	http.DefaultTransport = transport
	why = sendWithLibrary(o)
	return cmp.Or(reason(transport.failure, o.URL), why)
}

type failureRecorder struct {
	http.RoundTripper
	failure error
}

func (f *failureRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := f.RoundTripper.RoundTrip(r)
	if err != nil {
		f.failure = err
	} else if response.StatusCode != http.StatusOK {
		f.failure = fmt.Errorf("status %d", response.StatusCode)
	}
	return response, err
}
