package schedule

import (
	"errors"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// TestMain selects the zone data that time/tzdata embeds and the image uses. It describes current
// years by rules, whereas most systems list each transition, and package time treats the two differently.
func TestMain(m *testing.M) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	zones := filepath.Join(strings.TrimSpace(string(root)), "lib", "time", "zoneinfo.zip")
	_, missing := os.Stat(zones)
	if err = errors.Join(err, missing, os.Setenv("ZONEINFO", zones)); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

func TestParse_ExplainsErrors(t *testing.T) {
	cases := []struct {
		name, expression, zone string
		says                   []string
	}{
		{"no expression", "", "UTC", []string{`schedule ""`, "H/15 * * * *"}},
		{"four fields", "* * * *", "UTC", []string{`schedule "* * * *"`, "H/15 * * * *"}},
		{"six fields", "0 * * * * *", "UTC", []string{"not a cron expression", "H/15 * * * *"}},
		{"minute 60", "60 * * * *", "UTC", []string{"60", "H/15 * * * *"}},
		{"a word", "@sometimes", "UTC", []string{"@sometimes", "@hourly"}},
		{"an interval", "@every 15m", "UTC", []string{"@every 15m", "H/15 * * * *"}},
		{"a time zone inside", "CRON_TZ=Europe/Berlin 0 3 * * *", "UTC", []string{"own field"}},
		{"a time zone and nothing else", "TZ=UTC", "UTC", []string{"own field"}},
		{"hours that are too far apart", "0 H/25 * * *", "UTC", []string{`step "25"`, "from 1 to 24", "H/6"}},
		{"minutes that are too far apart", "H/90 * * * *", "UTC", []string{`step "90"`, "from 1 to 60", "H/15"}},
		{"H in the day field", "0 0 H * *", "UTC", []string{"not a cron expression"}},
		{"30 February", "0 0 30 2 *", "UTC", []string{"never fires", "0 3 1 * *"}},
		{"31 April and 31 June", "0 0 31 4,6 *", "Europe/Berlin", []string{"never fires"}},
		{"unknown zone", "@hourly", "Europe/Bielefeld", []string{`time zone "Europe/Bielefeld"`, "Europe/Berlin"}},
		{"no zone", "@hourly", "", []string{`time zone ""`, "UTC"}},
		{"the zone of the process", "@hourly", "Local", []string{`time zone "Local"`}},
		{"a path", "@hourly", "../etc/localtime", []string{"time zone"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse(c.expression, c.zone, 0)
			if err == nil {
				t.Fatalf("Parse(%q, %q) succeeded", c.expression, c.zone)
			}
			must.Contain(t, err.Error(), c.says...)
		})
	}
}

func TestNext_ReturnsFollowingTicks(t *testing.T) {
	cases := []struct {
		name, expression, zone, after string
		want                          []string
	}{
		{"every quarter of an hour", "*/15 * * * *", "UTC", "2026-03-01T10:14:59Z",
			[]string{"2026-03-01T10:15:00Z", "2026-03-01T10:30:00Z", "2026-03-01T10:45:00Z", "2026-03-01T11:00:00Z"}},
		{"a tick is not after itself", "@hourly", "UTC", "2026-03-01T10:00:00Z", []string{"2026-03-01T11:00:00Z"}},
		{"a fraction of a second before", "@hourly", "UTC", "2026-03-01T09:59:59.999999999Z", []string{"2026-03-01T10:00:00Z"}},
		{"daily in a zone", "0 3 * * *", "Asia/Kolkata", "2026-03-01T00:00:00Z", []string{"2026-03-01T21:30:00Z"}},
		{"over the end of a year", "@yearly", "UTC", "2026-01-01T00:00:00Z", []string{"2027-01-01T00:00:00Z"}},
		{"over the end of a leap year", "@yearly", "Europe/Berlin", "2028-01-01T00:00:00Z",
			[]string{"2028-12-31T23:00:00Z", "2029-12-31T23:00:00Z"}},
		{
			"either day field", "0 0 13 * 5", "UTC", "2026-02-06T00:00:00Z",
			[]string{"2026-02-13T00:00:00Z", "2026-02-20T00:00:00Z"},
		},
		{"29 February", "0 0 29 2 *", "UTC", "2024-03-01T00:00:00Z", []string{"2028-02-29T00:00:00Z"}},
		{"29 February around a century", "0 0 29 2 *", "UTC", "2096-03-01T00:00:00Z", []string{"2104-02-29T00:00:00Z"}},
		{"a skipped time ticks at the change", "30 2 * * *", "Europe/Berlin", "2026-03-28T02:00:00Z",
			[]string{"2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"}},
		{"a repeated time ticks twice", "30 2 * * *", "Europe/Berlin", "2026-10-24T02:00:00Z",
			[]string{"2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z", "2026-10-26T01:30:00Z"}},
		{"noon before and after the change", "0 12 * * *", "Europe/Berlin", "2026-03-28T00:00:00Z",
			[]string{"2026-03-28T11:00:00Z", "2026-03-29T10:00:00Z"}},
		{"a day without a midnight", "0 12 * * 5", "Africa/Cairo", "2026-04-23T12:00:00Z", []string{"2026-04-24T09:00:00Z"}},
		{"a change of half an hour", "15 2 * * *", "Australia/Lord_Howe", "2026-10-03T00:00:00Z",
			[]string{"2026-10-03T15:30:00Z", "2026-10-04T15:15:00Z"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := mustParse(t, c.expression, c.zone)
			at := instant(t, c.after)
			for _, want := range c.want {
				at = s.Next(at)
				if got := at.Format(time.RFC3339Nano); got != want {
					t.Fatalf("Next = %s, want %s", got, want)
				}
			}
		})
	}
}

// Resources that share a schedule get different but stable minutes.
func TestParse_ExpandsHPerResource(t *testing.T) {
	const minuteOfDay = 17*60 + 38 // 17:38
	cases := []struct {
		name, expression string
		want             []string
	}{
		{"a minute", "H * * * *", []string{"2026-03-01T00:38:00Z", "2026-03-01T01:38:00Z"}},
		{
			"some minutes", "H/15 * * * *",
			[]string{
				"2026-03-01T00:08:00Z", "2026-03-01T00:23:00Z", "2026-03-01T00:38:00Z", "2026-03-01T00:53:00Z",
				"2026-03-01T01:08:00Z",
			},
		},
		{"a time", "H H * * *", []string{"2026-03-01T17:38:00Z", "2026-03-02T17:38:00Z"}},
		{
			"some hours", "30 H/6 * * *",
			[]string{
				"2026-03-01T05:30:00Z", "2026-03-01T11:30:00Z", "2026-03-01T17:30:00Z", "2026-03-01T23:30:00Z",
				"2026-03-02T05:30:00Z",
			},
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := must.Get(Parse(c.expression, "UTC", minuteOfDay)).Or(t)
			at := instant(t, "2026-03-01T00:00:00Z")
			for _, want := range c.want {
				at = s.Next(at)
				must.Equal(t, at.Format(time.RFC3339), want, "tick")
			}
		})
	}
}

// Next must match a minute-by-minute search around UTC offset changes.
func TestSchedule_MatchesBruteForce(t *testing.T) {
	expressions := []string{
		"*/15 * * * *", "7 1-3 * * *", "30 2 * * *", "0 0 * * *", "59 23 * * 0", "0 12 1,15 * 5", "45 0 31 * *",
		"10,50 */6 * 3,4,10,11 *", "0 0 * * 1", "5 0 * * 6", "59 23 * * 6", "55 23 * * 4", "40 */2 * * *", "@hourly",
		"@weekly", "@monthly",
	}
	zones := []string{
		"UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Africa/Cairo", "Asia/Kolkata",
		"Pacific/Chatham", "America/St_Johns", "America/Santiago", "Pacific/Apia",
	}
	// The last entry is the week in which Samoa skipped a day.
	starts := []string{
		"2026-03-27T00:00:00Z", "2026-10-23T00:00:00Z", "2026-03-06T00:00:00Z", "2026-10-30T00:00:00Z",
		"2026-04-02T00:00:00Z", "2026-10-02T00:00:00Z", "2026-04-22T00:00:00Z", "2011-12-28T00:00:00Z",
	}
	const span = 96 * time.Hour
	for _, zone := range zones {
		for _, expression := range expressions {
			s := mustParse(t, expression, zone)
			for _, start := range starts {
				from := instant(t, start)
				ticks := scan(s, from, from.Add(span))
				for at := from; at.Before(from.Add(span)); at = at.Add(47*time.Minute + 11*time.Second) {
					compareWithScan(t, s, ticks, at)
				}
			}
		}
	}
}

// scan returns all ticks in (from, to].
func scan(s *Schedule, from, to time.Time) []time.Time {
	var ticks []time.Time
	for at := from.Add(time.Minute); !at.After(to); at = at.Add(time.Minute) {
		wall := at.Add(s.offsetAt(at))
		found := matches(s, wall)
		for skipped := at.Add(s.offsetAt(at.Add(-time.Minute))); skipped.Before(wall); skipped = skipped.Add(time.Minute) {
			found = found || matches(s, skipped)
		}
		if found {
			ticks = append(ticks, at)
		}
	}
	return ticks
}

func matches(s *Schedule, wall time.Time) bool {
	const star = 63
	has := func(set uint64, n int) bool { return set&(1<<n) != 0 }
	date, weekday := has(s.spec.Dom, wall.Day()), has(s.spec.Dow, int(wall.Weekday()))
	return has(s.spec.Minute, wall.Minute()) && has(s.spec.Hour, wall.Hour()) && has(s.spec.Month, int(wall.Month())) &&
		(date && weekday || (date || weekday) && !has(s.spec.Dom|s.spec.Dow, star))
}

func TestLongestInterval_BoundsEveryGap(t *testing.T) {
	for _, c := range []struct {
		expression, zone string
		want             time.Duration
	}{
		{"* * * * *", "UTC", time.Minute},
		{"H/15 * * * *", "Europe/Berlin", 15 * time.Minute},
		{"H/45 * * * *", "UTC", time.Hour},
		{"H * * * *", "Australia/Lord_Howe", 90 * time.Minute},
		{"0 H/7 * * *", "UTC", 10 * time.Hour},
		{"0 1,23 * * *", "Asia/Kolkata", 22 * time.Hour},
		{"H H * * *", "Europe/Berlin", 25 * time.Hour},
		{"@daily", "Africa/Cairo", 25 * time.Hour},
		{"0 9-17 * * 1-5", "UTC", 64 * time.Hour},
		{"@weekly", "America/New_York", 169 * time.Hour},
		{"0 0 31 * *", "UTC", 61 * day},
		{"@yearly", "Europe/Berlin", 366*day + time.Hour},
		{"0 0 29 2 *", "UTC", 1461 * day},
	} {
		for _, minuteOfDay := range []int{0, 2*60 + 30, 6*60 + 44} {
			s := must.Get(Parse(c.expression, c.zone, minuteOfDay)).Or(t)
			must.Equal(t, s.LongestInterval(), c.want, c.expression)
			tick := s.Next(instant(t, "2028-03-01T00:00:00Z"))
			for n := 0; n < 25_000 && tick.Year() < 2033; n++ {
				next := s.Next(tick)
				if gap := next.Sub(tick); gap <= 0 || gap > c.want {
					t.Fatalf("%q in %s: the tick after %s is %s", c.expression, c.zone, tick, next)
				}
				tick = next
			}
		}
	}
}

// compareWithScan checks Next(at) against the expected ticks.
func compareWithScan(t *testing.T, s *Schedule, ticks []time.Time, at time.Time) {
	t.Helper()
	passed := sort.Search(len(ticks), func(i int) bool { return ticks[i].After(at) })
	if next := s.Next(at); passed < len(ticks) && !next.Equal(ticks[passed]) {
		t.Fatalf("%s: Next(%s) = %s, a scan finds %s", s.zone, at, next, ticks[passed])
	}
}

func mustParse(t *testing.T, expression, zone string) *Schedule {
	t.Helper()
	return must.Get(Parse(expression, zone, 0)).Or(t)
}

func instant(t *testing.T, text string) time.Time {
	t.Helper()
	return must.Get(time.Parse(time.RFC3339Nano, text)).Or(t)
}
