package holdfast

import (
	"encoding/json"
	"os"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestTicksMatchThePublishedVectors(t *testing.T) {
	file, err := os.ReadFile("../conformance/ticks.json")
	if err != nil {
		t.Skip("the module is not inside the Holdfast repository")
	}
	var vectors []struct {
		Case, Zone string
		EveryMs    int64
		Time, Tick time.Time
	}
	if check(json.Unmarshal(file, &vectors)); len(vectors) == 0 {
		t.Fatal("there are no vectors")
	}
	c := newFakeNode(t).client()
	for _, v := range vectors {
		schedule := c.Schedule("j", Every(fromMillis(v.EveryMs)), InZone(v.Zone))
		run := must(schedule.Claim(testContext(t), v.Time))
		wantEqual(t, v.Case, run.ScheduledAt.UTC(), v.Tick)
		check(run.Release())
	}
}

func TestClaimRejectsTicksThatHostsCannotAgreeOn(t *testing.T) {
	c := newFakeNode(t).client()
	for _, options := range [][]ScheduleOption{
		{Every(0)}, {Every(-time.Hour)}, {Every(time.Millisecond)},
		{Every(time.Hour), InZone("Europe/Atlantis")}, {Every(time.Hour), InZone("Local")},
	} {
		_, err := c.Schedule("j", options...).Claim(testContext(t), time.Now())
		wantEqual(t, "the code", codeOf(err), "INVALID_PARAMETER")
	}
}

func TestClaimRejectsAFractionOfAMillisecondWithoutEvery(t *testing.T) {
	schedule := newFakeNode(t).client().Schedule("j")
	_, err := schedule.Claim(testContext(t), time.Unix(1_700_000_000, 1))
	wantEqual(t, "the code", codeOf(err), "INVALID_PARAMETER")
}
