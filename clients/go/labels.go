package holdfast

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file adds an interceptor's labels to a request, as far as a node is certain to accept them.

const (
	maxLabels         = 16
	maxLabelNameBytes = 64
	labelCharacters   = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._/-"
	// Both limits leave room below a node's limits on a request.
	maxLabelledBytes  = 1 << 20
	maxLabelledValues = 19_000
)

type label struct{ name, value string }

// validLabels returns the valid labels, sorted by name so that every client omits the same labels.
func validLabels(labels map[string]string) (valid []label) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		switch value := labels[name]; {
		case name == "" || len(name) > maxLabelNameBytes || strings.Trim(name, labelCharacters) != "":
		case strings.ContainsAny(name[:1], "._/-"):
		case strings.HasSuffix(name, "Base64"): // special to some nodes
		case len(value) <= maxTextBytes && utf8.ValidString(value):
			valid = append(valid, label{name, value})
		}
	}
	return valid
}

// withLabels returns a copy of request with further labels. Its own labels take precedence.
func withLabels(request fields, added []label) fields {
	own, ok := request["labels"].(map[string]string)
	if !ok && request["labels"] != nil {
		return request // Client.Call accepts any type.
	}
	labels := joinLabels(own, nil)
	for _, l := range added {
		if _, exists := labels[l.name]; !exists && len(labels) < maxLabels {
			labels[l.name] = l.value
		}
	}
	return withField(request, "labels", labels)
}

func joinLabels(defaults, own map[string]string) map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, defaults)
	maps.Copy(labels, own)
	return labels
}

func withField(f fields, name string, value any) fields {
	changed := make(fields, len(f)+1)
	maps.Copy(changed, f)
	changed[name] = value
	return changed
}

// mapList returns a copy of f in which change has been applied to each element of the named list.
func mapList(f fields, name string, change func(fields) fields) fields {
	list, ok := f[name].([]fields)
	if !ok {
		return f
	}
	changed := make([]fields, len(list))
	for i, one := range list {
		changed[i] = change(one)
	}
	return withField(f, name, changed)
}

// mapPushes returns a copy of params in which change has been applied to each push.
func mapPushes(op string, params fields, change func(fields) fields) fields {
	if op == "queue.push" {
		return change(params)
	}
	mapStep := func(step fields) fields {
		if push, ok := step["push"].(fields); ok {
			return withField(step, "push", change(push))
		} else if txn, ok := step["txn"].(fields); ok {
			return withField(step, "txn", mapPushes(op, txn, change))
		}
		return step
	}
	return mapList(mapList(params, "success", mapStep), "failure", mapStep)
}

// queueOf returns the first queue to which a request pushes, or "".
func queueOf(op string, params fields) (name string) {
	mapPushes(op, params, func(push fields) fields {
		if name == "" {
			name, _ = push["name"].(string)
		}
		return push
	})
	return name
}

// itemCountOf returns the number of items in a request, in all branches of a transaction.
func itemCountOf(op string, params fields) (count int) {
	mapPushes(op, params, func(push fields) fields {
		if items, ok := push["items"].([]fields); ok {
			count += len(items)
		} else {
			count++
		}
		return push
	})
	return count
}

// labelledPushes encodes params with labels on every pushed item. It returns nil if the request
// must be sent without them.
func labelledPushes(op string, params fields, added []label) []byte {
	if len(added) == 0 {
		return nil
	}
	labelItem := func(item fields) fields { return withLabels(item, added) }
	labelled := mapPushes(op, params, func(push fields) fields {
		if push["items"] == nil {
			return labelItem(push)
		}
		return mapList(push, "items", labelItem)
	})
	encoded, err := appendFields(nil, labelled)
	if err != nil || len(encoded) > maxLabelledBytes || valuesIn(encoded) > maxLabelledValues {
		return nil
	}
	return encoded
}

// valuesIn returns an upper bound for the number of values and field names in valid JSON.
func valuesIn(encoded []byte) int {
	count, inString := 1, false
	for i := 0; i < len(encoded); i++ {
		switch b := encoded[i]; {
		case b == '\\':
			i++
		case b == '"':
			inString = !inString
		case !inString && (b == '{' || b == '[' || b == ',' || b == ':'):
			count++
		}
	}
	return count
}
