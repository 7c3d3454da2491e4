package controller

import (
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func TestOnlyAStoppedBrokerLosesItsCordonWhenItIsUnregistered(t *testing.T) {
	const stops = "heartbeat brokers=4 shutdown"
	set := func(broker, key, value string) records.Versioned {
		return image.ConfigRecord(image.Resource{Type: image.ResourceBroker, Name: broker}, key, &value)
	}
	for name, c := range map[string]struct {
		steps []string
		stays bool
	}{
		"it has shut down":               {[]string{stops}, false},
		"it has died":                    {[]string{"dead brokers=4"}, false},
		"it stopped before a failover":   {[]string{stops, "failover"}, false},
		"it runs":                        {nil, true},
		"it runs under a new controller": {[]string{"failover"}, true},
		"it runs, but is fenced":         {[]string{"heartbeat brokers=4 fence"}, true},
	} {
		e := newDrainEnv(t)
		e.apply(Result{Records: []records.Versioned{
			set("3", keyCordoned, "*"), set("4", keyCordoned, "*"), set("4", "num.io.threads", "9"),
		}})
		e.do(c.steps...)
		e.do("unregister 4")
		configs := e.img.Configs(image.ResourceBroker, "4")
		if _, stays := configs[keyCordoned]; stays != c.stays || configs["num.io.threads"] != "9" {
			t.Errorf("%s: its settings are %v\n%s", name, configs, &e.out)
		}
		if e.img.Configs(image.ResourceBroker, "3")[keyCordoned] != "*" {
			t.Errorf("%s: another broker has lost its cordon", name)
		}
	}
}
