package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/moby/moby/client"
)

// tolerantAPI is Docker's client, except that it leaves out the values that its types cannot represent. dockerd
// stores some, such as a name as a DNS server, and the client would reject a whole list for one of them. An update
// must therefore start from the raw JSON, as EditService does.
type tolerantAPI struct{ *client.Client }

// answeredKey is the key of a context's *string, which gets the URI of a request that dockerd has accepted.
type answeredKey struct{}

func newAPI(options ...client.Opt) (tolerantAPI, error) {
	c, err := client.New(append(options, client.WithHTTPResponseHook(func(r *http.Response) {
		if uri, ok := r.Request.Context().Value(answeredKey{}).(*string); ok && r.StatusCode == http.StatusOK {
			*uri = r.Request.URL.RequestURI()
		}
	}))...)
	return tolerantAPI{c}, err
}

func (a tolerantAPI) ServiceList(ctx context.Context, o client.ServiceListOptions) (r client.ServiceListResult, err error) {
	err = tolerate(ctx, a, &r.Items, nil, func(ctx context.Context) error {
		r, err = a.Client.ServiceList(ctx, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) TaskList(ctx context.Context, o client.TaskListOptions) (r client.TaskListResult, err error) {
	err = tolerate(ctx, a, &r.Items, nil, func(ctx context.Context) error {
		r, err = a.Client.TaskList(ctx, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) NetworkList(ctx context.Context, o client.NetworkListOptions) (r client.NetworkListResult, err error) {
	err = tolerate(ctx, a, &r.Items, nil, func(ctx context.Context) error {
		r, err = a.Client.NetworkList(ctx, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) ContainerList(ctx context.Context, o client.ContainerListOptions) (r client.ContainerListResult, err error) {
	err = tolerate(ctx, a, &r.Items, nil, func(ctx context.Context) error {
		r, err = a.Client.ContainerList(ctx, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) ServiceInspect(ctx context.Context, id string, o client.ServiceInspectOptions) (r client.ServiceInspectResult, err error) {
	err = tolerate(ctx, a, &r.Service, &r.Raw, func(ctx context.Context) error {
		r, err = a.Client.ServiceInspect(ctx, id, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) NetworkInspect(ctx context.Context, id string, o client.NetworkInspectOptions) (r client.NetworkInspectResult, err error) {
	err = tolerate(ctx, a, &r.Network, &r.Raw, func(ctx context.Context) error {
		r, err = a.Client.NetworkInspect(ctx, id, o)
		return err
	})
	return r, err
}

func (a tolerantAPI) ContainerInspect(ctx context.Context, id string, o client.ContainerInspectOptions) (r client.ContainerInspectResult, err error) {
	err = tolerate(ctx, a, &r.Container, &r.Raw, func(ctx context.Context) error {
		r, err = a.Client.ContainerInspect(ctx, id, o)
		return err
	})
	return r, err
}

// tolerate makes a GET request. If only its decoding fails, tolerate fetches the answer again, because the client
// has discarded it, and decodes what it can. raw may be nil.
func tolerate[T any](ctx context.Context, a tolerantAPI, into *T, raw *json.RawMessage, request func(context.Context) error) error {
	var uri string
	err := request(context.WithValue(ctx, answeredKey{}, &uri))
	if err == nil || uri == "" || ctx.Err() != nil {
		return err
	}
	resp, err := a.roundTrip(ctx, http.MethodGet, uri, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err := statusError(resp); err != nil {
		return err
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if raw != nil {
		*raw = text
	}
	*into, err = decodePruned[T](text)
	return err
}

func decodePruned[T any](text []byte) (result T, err error) {
	var tree any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&tree); err != nil {
		return result, err
	}
	decode := func(v any, into *T) error {
		text, _ := json.Marshal(v) // it came from JSON
		return json.Unmarshal(text, into)
	}
	tree, _ = prune(tree, func(v any) bool { return decode(v, new(T)) == nil })
	err = decode(tree, &result)
	return result, err
}

// prune removes the smallest parts of a JSON value that keep it from fitting, and reports whether the rest fits.
func prune(value any, fits func(any) bool) (any, bool) {
	if fits(value) {
		return value, true
	}
	switch v := value.(type) {
	case map[string]any:
		kept := map[string]any{}
		for key, field := range v {
			if rest, ok := prune(field, func(x any) bool { return fits(map[string]any{key: x}) }); ok {
				kept[key] = rest
			}
		}
		return kept, fits(kept)
	case []any:
		kept := []any{}
		for _, item := range v {
			if rest, ok := prune(item, func(x any) bool { return fits([]any{x}) }); ok {
				kept = append(kept, rest)
			}
		}
		return kept, fits(kept)
	}
	return value, false
}
