package notify

import (
	"encoding/json"
	"errors"
	"net/http"
)

// joinTransport reads the result from the body of Join's answer, as Join's own client does.
// The library looks only at the status.
type joinTransport struct{ http.RoundTripper }

func (j joinTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := j.RoundTripper.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	var answer struct{ Success bool }
	if json.NewDecoder(response.Body).Decode(&answer) != nil || !answer.Success {
		return nil, errors.Join(errors.New("no success"), response.Body.Close())
	}
	return response, nil
}
