package holdfast

import (
	"strings"
	"testing"
)

func TestAHugeTokenFileIsRejected(t *testing.T) {
	must(readToken(writeFile(t, strings.Repeat("x", maxTokenFileBytes))))
	_, err := readToken(writeFile(t, strings.Repeat("x", maxTokenFileBytes+1)))
	if err == nil || !strings.Contains(err.Error(), "larger than 16 KiB") {
		t.Errorf("the error is %v, want it to name the limit", err)
	}
}
