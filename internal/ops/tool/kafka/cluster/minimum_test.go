package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func unsetMinimum(ctx context.Context, s *short.Session) error {
	return Unset(ctx, s, AllBrokers, []string{setting.MinISRKey})
}

func TestBuiltInMinimumIsShownAndRestored(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("triple", 1))
	c := shorttest.Connect(t, nodes.Bootstrap())
	var plain short.Session
	create := func(name string, configs map[string]*string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error {
			_, err := kadm.NewClient(client.Library(s.Client)).CreateTopic(ctx, 1, 2, configs, name)
			return err
		}
	}
	set := func(value string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error {
			return Set(ctx, s, AllBrokers, []string{setting.MinISRKey + "=" + value})
		}
	}
	ofCluster := func(ctx context.Context, s *short.Session) error { return Config(ctx, s, AllBrokers, nil, false) }
	ofPair := func(ctx context.Context, s *short.Session) error {
		settings, err := setting.ReadToShow(ctx, s.Client, client.TopicResource("pair"))
		if err != nil {
			return err
		}
		table, err := short.SettingsTable(settings, nil, false)
		return errors.Join(err, s.Print(table))
	}
	c.Expect(plain, create("pair", nil), 0, ``)
	c.Expect(plain, create("own", map[string]*string{setting.MinISRKey: new("1")}), 0, ``)
	c.Await(plain, ofCluster, 0, `min.insync.replicas 2 - default`)
	c.Await(plain, ofPair, 0, `min.insync.replicas 1 - default`)

	c.Await(short.Session{DryRun: true}, set("2"), 0, `2 \(default\) 2 .*one replica is down: pair Dry run`)
	c.Expect(short.Session{Yes: true}, set("2"), 0, `Changed`)
	c.Await(plain, ofCluster, 0, `min.insync.replicas 2 - cluster`)
	c.Await(plain, ofPair, 0, `min.insync.replicas 2 - cluster`)
	c.Expect(plain, set(" 1"), 1, `only one disk has: triple .*--yes`)
	c.Expect(short.Session{Yes: true}, set("1"), 0, `Changed`)
	c.Await(plain, ofPair, 0, `min.insync.replicas 1 - cluster`)

	c.Expect(plain, unsetMinimum, 0, `The default is 2`)
	c.Await(plain, ofCluster, 0, `min.insync.replicas 2 - default`)
	c.Await(plain, ofPair, 0, `min.insync.replicas 1 - default`)
}

func TestUnsetDoesNotOverrideTheMinimumOfTheFile(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Setting(setting.MinISRKey, "3"))
	shorttest.Connect(t, nodes.Bootstrap()).Expect(short.Session{}, unsetMinimum, 1,
		`cannot be removed, because broker 1 was started with min.insync.replicas=3; .* restart them`)
}
