package holdfasttest

import (
	"errors"
	"testing"
	"time"

	holdfast "holdfast/clients/go"
)

func TestStubReportsTheChosenDelay(t *testing.T) {
	item, stub := NewItem(t, 1)
	err := item.Fail(item.Context(), holdfast.RetryIn(errors.New("busy"), time.Minute))
	if err != nil || stub.Outcome() != Failed || stub.Delay() != time.Minute {
		t.Errorf("the item is %s for %v, and the error is %v", stub.Outcome(), stub.Delay(), err)
	}
}
