package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec"
)

// Differs implements recovery.UndeleteTarget. For a network it compares the requested settings and
// ignores the settings that dockerd chose.
func (l UndeleteTarget) Differs(ctx context.Context, v api.StoreObject, id string) (fields []string, err error) {
	err = l.Client.call(ctx, "inspect "+id, callTimeout, func(ctx context.Context) error {
		want, have, err := l.bothForms(ctx, v, id)
		if err != nil {
			return err
		}
		fields, err = differences(want, have)
		return err
	})
	return fields, err
}

// bothForms returns v and the live object as API types.
func (l UndeleteTarget) bothForms(ctx context.Context, v api.StoreObject, id string) (want, have any, err error) {
	switch v := v.(type) {
	case *api.Secret:
		spec, _ := spec.Secret(&v.Spec)
		have, err := l.secret(ctx, id)
		return spec, have, err
	case *api.Config:
		spec, _ := spec.Config(&v.Spec)
		r, err := l.Client.api.ConfigInspect(ctx, id, client.ConfigInspectOptions{})
		return spec, r.Config.Spec, err
	case *api.Network:
		o, _ := spec.Network(&v.Spec)
		r, err := l.Client.api.NetworkInspect(ctx, id, client.NetworkInspectOptions{})
		return o, requestedNetwork(o, r.Network.Network), err
	case *api.Service:
		request, err := spec.ServiceFor(&v.Spec, l.Client.api.ClientVersion())
		if err != nil {
			return nil, nil, err
		}
		r, err := l.Client.api.ServiceInspect(ctx, id, client.ServiceInspectOptions{})
		if err != nil {
			return nil, nil, err
		}
		if c := r.Service.Spec.TaskTemplate.ContainerSpec; c != nil {
			c.Image = normalizeImage(c.Image)
		}
		request.Spec.TaskTemplate.ContainerSpec.Image = normalizeImage(request.Spec.TaskTemplate.ContainerSpec.Image)
		want, wantErr := withOwnUpdateSettings(request.Spec)
		have, haveErr := withOwnUpdateSettings(r.Service.Spec)
		return want, have, errors.Join(wantErr, haveErr)
	}
	return nil, nil, fmt.Errorf("users cannot create a %T", v)
}

func (l UndeleteTarget) secret(ctx context.Context, id string) (any, error) {
	r, err := l.Client.api.SecretInspect(ctx, id, client.SecretInspectOptions{})
	if err != nil || r.Secret.Spec.Driver != nil {
		return r.Secret.Spec, err
	}
	if l.SecretData == nil {
		return nil, errors.New("the API does not reveal the content of a secret")
	}
	r.Secret.Spec.Data, err = l.SecretData(ctx, id)
	return r.Secret.Spec, err
}

// normalizeImage normalizes an image name as the client library does.
func normalizeImage(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image
	}
	return reference.FamiliarString(reference.TagNameOnly(named))
}

// requestedNetwork rebuilds the request for a live network. It omits the options and subnets that
// dockerd chose, unless want has them.
func requestedNetwork(want client.NetworkCreateOptions, n network.Network) client.NetworkCreateOptions {
	have := client.NetworkCreateOptions{
		Scope: n.Scope, Driver: n.Driver, Internal: n.Internal, Attachable: n.Attachable, Ingress: n.Ingress,
		ConfigFrom: n.ConfigFrom.Network, Labels: n.Labels, Options: maps.Clone(n.Options), IPAM: want.IPAM,
	}
	maps.DeleteFunc(have.Options, func(name, _ string) bool { return isChosen(name) && want.Options[name] == "" })
	if n.EnableIPv6 {
		have.EnableIPv6 = &n.EnableIPv6
	}
	if want.IPAM != nil && len(want.IPAM.Config) > 0 {
		ipam := n.IPAM
		for i := range min(len(ipam.Config), len(want.IPAM.Config)) {
			if !want.IPAM.Config[i].Gateway.IsValid() {
				ipam.Config = slices.Clone(ipam.Config)
				ipam.Config[i].Gateway = want.IPAM.Config[i].Gateway
			}
		}
		have.IPAM = &network.IPAM{Driver: want.IPAM.Driver, Options: want.IPAM.Options, Config: ipam.Config}
	}
	return have
}

// isChosen reports whether the overlay driver sets this option itself.
func isChosen(option string) bool {
	return option == "com.docker.network.driver.overlay.vxlanid_list"
}

// differences lists the fields that differ. Like dockerd, it treats nil as empty.
func differences(want, have any) ([]string, error) {
	a, err1 := jsonTree(want)
	b, err2 := jsonTree(have)
	return slices.Compact(slices.Sorted(slices.Values(compareTrees(a, b, "")))), errors.Join(err1, err2)
}

func jsonTree(v any) (any, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var t any
	return t, json.Unmarshal(text, &t)
}

func compareTrees(a, b any, path string) []string {
	if isEmpty(a) && isEmpty(b) {
		return nil
	}
	listA, okA := a.([]any)
	listB, okB := b.([]any)
	if okA && okB && len(listA) == len(listB) {
		var found []string
		for i := range listA {
			found = append(found, compareTrees(listA[i], listB[i], fmt.Sprintf("%s[%d]", path, i))...)
		}
		return found
	}
	mapA, okA := a.(map[string]any)
	mapB, okB := b.(map[string]any)
	if (okA || isEmpty(a)) && (okB || isEmpty(b)) {
		return compareMaps(mapA, mapB, path)
	}
	if okA || okB || fmt.Sprint(a) != fmt.Sprint(b) {
		return []string{path}
	}
	return nil
}

func compareMaps(a, b map[string]any, path string) []string {
	var found []string
	all := map[string]any{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	for name := range all {
		found = append(found, compareTrees(a[name], b[name], strings.TrimPrefix(path+"."+name, "."))...)
	}
	return found
}

func isEmpty(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, sub := range v {
			if !isEmpty(sub) {
				return false
			}
		}
		return true
	}
	return false
}
