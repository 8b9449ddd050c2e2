package rpc

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
)

const (
	// volumesName is the TLS server name of the calls about volumes, which a worker answers too.
	volumesName = "volumes"
	volumesPath = "/v1/volumes"
)

// Volumes backs up and restores the data of this node for a manager. It is called concurrently.
type Volumes interface {
	// TrustsWithVolumes takes the place of IdentityOptions.Manager for these calls.
	TrustsWithVolumes(nodeID string) bool
	// ServeVolumes takes and returns the JSON of package ops/volume/node.
	ServeVolumes(ctx context.Context, request []byte, onStep func(string)) (result []byte, err error)
}

func (a *api) volumes(backend Volumes) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		request, err := io.ReadAll(r.Body)
		if err != nil || !json.Valid(request) {
			refuse(w, http.StatusBadRequest, codeRequest, "the request is not JSON, or is too large")
			return
		}
		s := a.open(w)
		defer s.close()
		result, err := backend.ServeVolumes(r.Context(), request, func(text string) { s.send(answer{Step: &Step{Text: clip(text)}}) })
		s.end(answer{Volumes: result}, err)
	}
}

// CallVolumes sends a request to the Volumes of a node of this cluster. It returns the same errors as a Client.
func CallVolumes(ctx context.Context, id *Identity, p Peer, request []byte, onStep func(string)) ([]byte, error) {
	last, _, err := callNode(ctx, id, p, volumesName, volumesPath, json.RawMessage(request), func(s Step) { onStep(s.Text) })
	if err == nil && last.Volumes == nil {
		err = wrapError(p, errDisconnected)
	}
	return last.Volumes, err
}
