package holdfast

import (
	"context"
	"slices"
)

// A Txn is a transaction. If all comparisons in If are true, the steps in Then are executed, and
// otherwise the steps in Else. All of that happens atomically, at one revision.
type Txn struct {
	If         []Comparison
	Then, Else []Step
	// HeldBy, if set, makes the transaction fail with [ErrLost] unless it is still the holder.
	HeldBy Holder
}

// A Comparison tests a key in a transaction. Its operator is "=", "!=", "<" or ">".
type Comparison struct{ params fields }

// CompareValue compares the value of key. Every such comparison is false if the key does not exist.
func CompareValue(key, operator string, value []byte) Comparison {
	return Comparison{fields{"key": key, "target": "value", "op": operator, "value": value}}
}

// CompareVersion compares the [Record.Version] of key, which is 0 if the key does not exist.
func CompareVersion(key, operator string, version int64) Comparison {
	return Comparison{fields{"key": key, "target": "version", "op": operator, "to": version}}
}

// CompareRevision compares the [Record.ModRevision] of key, which is 0 if the key does not exist.
func CompareRevision(key, operator string, revision int64) Comparison {
	return Comparison{fields{"key": key, "target": "modRevision", "op": operator, "to": revision}}
}

// A Step is one operation in a transaction. Besides the functions of this package whose names end
// in Step, [Queue.PushStep] and [Sequence.NextStep] create steps.
type Step struct {
	kind   string
	params fields
	err    error   // reported when the step is used
	owner  *Client // the client of the step's queue or sequence, if it has one
}

// PutStep sets the value of key. A transaction may put each key only once. The only options that
// apply to a step are [TTL], [WithLease] and [KeepLease].
func PutStep(key string, value []byte, options ...PutOption) Step {
	params := fields{"key": key, "value": value}
	for _, option := range options {
		if err := option.applyPut(params); err != nil {
			return Step{err: err}
		}
	}
	return Step{kind: "put", params: params}
}

// GetStep reads key. Its result has no records if the key does not exist.
func GetStep(key string) Step { return Step{kind: "range", params: fields{"key": key}} }

// ListStep reads up to 10,000 keys that begin with prefix; see [StepResult.More].
func ListStep(prefix string) Step {
	return Step{kind: "range", params: fields{"prefix": prefix, "limit": 10_000}}
}

// DeleteStep deletes key.
func DeleteStep(key string) Step { return Step{kind: "delete", params: fields{"key": key}} }

// DeletePrefixStep deletes all keys that begin with prefix, except the keys of locks. The prefix
// must not be empty. Later steps may put the deleted keys.
func DeletePrefixStep(prefix string) Step {
	if prefix == "" {
		return Step{err: errEmptyPrefix()}
	}
	return Step{kind: "delete", params: fields{"prefix": prefix}}
}

// DeletePrefixAndLocksStep is like [DeletePrefixStep], but also deletes the keys of locks,
// elections and job runs. Their holders lose them.
func DeletePrefixAndLocksStep(prefix string) Step {
	step := DeletePrefixStep(prefix)
	if step.err == nil {
		step.params["locks"] = true
	}
	return step
}

func (c *Client) encodeSteps(steps []Step) ([]fields, error) {
	encoded := make([]fields, len(steps))
	for i, step := range steps {
		if step.err != nil {
			return nil, step.err
		}
		// The cluster would apply the step to the object of the same name in c's namespace.
		if step.owner != nil && step.owner.Namespace() != c.Namespace() {
			return nil, invalid("the step for %q is from a client in another namespace", step.params["name"])
		}
		encoded[i] = fields{step.kind: step.params}
	}
	return encoded, nil
}

// A TxnResult is the outcome of a transaction.
type TxnResult struct {
	// Succeeded reports whether all comparisons were true.
	Succeeded bool
	Revision  int64
	// Steps contains one result for each step that was executed.
	Steps []StepResult
}

// A StepResult is the result of a [Step]. Only the fields for the kind of the step are set.
type StepResult struct {
	// Records contains what a GetStep or ListStep has read. More reports whether a ListStep
	// matched further keys that did not fit in the response.
	Records []Record
	More    bool
	// Deleted is the number of keys that a deleting step has deleted.
	Deleted int
	// Pushed describes the item of a [Queue.PushStep].
	Pushed Pushed
	// Number is the number that a [Sequence.NextStep] has allocated.
	Number int64
}

// Txn executes a transaction. A false comparison is not an error; see [TxnResult.Succeeded].
func (kv *KV) Txn(ctx context.Context, txn Txn) (TxnResult, error) {
	steps, err := kv.c.encodeSteps(slices.Concat(txn.Then, txn.Else))
	if err != nil {
		return TxnResult{}, err
	}
	compare := make([]fields, len(txn.If))
	for i, comparison := range txn.If {
		compare[i] = comparison.params
	}
	n := len(txn.Then)
	params := fields{"compare": compare, "success": steps[:n], "failure": steps[n:]}
	if txn.HeldBy != nil {
		params["heldBy"] = parameterOf(txn.HeldBy)
	}
	var response struct {
		Succeeded bool
		Revision  int64
		Results   []struct {
			Range struct {
				Records []wireRecord
				More    bool
			}
			Delete struct{ Deleted int }
			Push   Pushed
			Draw   struct{ First int64 }
		}
	}
	if err := kv.c.Call(ctx, "kv.txn", params, &response); err != nil {
		return TxnResult{}, err
	}
	result := TxnResult{Succeeded: response.Succeeded, Revision: response.Revision}
	for _, r := range response.Results {
		step := StepResult{
			More: r.Range.More, Deleted: r.Delete.Deleted, Pushed: r.Push, Number: r.Draw.First,
		}
		for i := range r.Range.Records {
			step.Records = append(step.Records, r.Range.Records[i].record())
		}
		result.Steps = append(result.Steps, step)
	}
	return result, nil
}
