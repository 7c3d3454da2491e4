package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Unprotect removes protections, and exempts the named topics that are internal or under a remaining prefix.
// It succeeds for protections that do not exist, but fails if a named topic stays protected.
func Unprotect(ctx context.Context, s *short.Session, names, prefixes []string) error {
	wanted, err := parseProtections(names, prefixes)
	if err != nil {
		return err
	}
	current, err := admin.ReadPolicy(ctx, s.Client)
	isHidden := client.IsUnauthorized(err)
	if isHidden {
		s.Hint("without DESCRIBE_CONFIGS on the cluster, no topic can be exempted from a prefix")
	} else if err != nil {
		return err
	}
	isLifted := func(p policy.Protection) bool { return slices.Contains(wanted, p) }
	after := current
	after.Protections = slices.DeleteFunc(slices.Clone(current.Protections), isLifted)
	exempt, err := planExemptions(ctx, s, after, names, isHidden)
	if err != nil {
		return err
	}
	var exempted []string
	for _, t := range exempt {
		if loss := admin.InternalContent(t.Name); loss != "" {
			s.Warnf("this lets clients delete the internal topic %s. If one does, %s.", t.Name, loss)
		} else {
			s.Warnf("a prefix protects topic %s. This exempts it, so that it can be deleted.", t.Name)
		}
		exempted = append(exempted, t.Name)
	}
	after.Exempt = slices.Concat(after.Exempt, exempted)
	isAbsent := func(p policy.Protection) bool { return current.Supported && !slices.Contains(current.Protections, p) }
	lifted := slices.DeleteFunc(slices.Clone(wanted), isAbsent)
	if err := s.PrintData(tabulateProtections(lifted, exempted...)); err != nil {
		return err
	}
	if s.DryRun {
		for _, p := range lifted {
			s.Reportf("Would remove the protection of %s.", nameProtection(p))
		}
	}
	if err := s.ConfirmIfWarned(ctx, "lift the protection"); err != nil {
		return err
	}
	if err := admin.LiftProtections(ctx, s.Client, wanted, exempt); err != nil {
		return err
	}
	current.Exempt = after.Exempt
	for _, p := range wanted {
		reportLifted(s, current, wanted, p)
	}
	return checkUnprotected(ctx, s, short.Unique(names))
}

// checkUnprotected finds what the policy does not show: a prefix that this client cannot read, or the registry's guard.
func checkUnprotected(ctx context.Context, s *short.Session, names []string) (err error) {
	if len(names) == 0 {
		return nil
	}
	admin.Await(ctx, func() bool {
		// A topic that is missing or hidden is left out.
		configs, unread := s.Client.TopicConfigs(ctx, client.AnyNode, names, policy.TopicKey)
		if configs == nil {
			err = cli.Wrap("the protections were removed, but the topics could not be checked: ", unread)
			return true
		}
		err = nil
		for _, name := range names {
			if reason := configs[name][policy.TopicKey]; reason != "" {
				err = errors.Join(err, fmt.Errorf("topic %s stays protected: %s", name, reason))
			}
		}
		return err == nil
	})
	return err
}

// planExemptions returns the named topics that would still be protected.
func planExemptions(
	ctx context.Context, s *short.Session, after admin.Policy, names []string, isHidden bool,
) ([]admin.Topic, error) {
	names = slices.DeleteFunc(short.Unique(names), func(name string) bool {
		isInternal := config.HoldsState(name) && (after.Supported || isHidden) && !slices.Contains(after.Exempt, name)
		return !isInternal && !after.Protects(name)
	})
	described, err := admin.DescribeTopics(ctx, s.Client, names...)
	if err != nil {
		return nil, err
	}
	var exempt []admin.Topic
	for i, t := range described {
		switch {
		case errors.Is(t.Err, admin.ErrNoTopic):
			s.Errorf("Note: there is no topic %s to exempt.", names[i])
		case t.Err != nil:
			return nil, t.Err
		default:
			exempt = append(exempt, t.Topic)
		}
	}
	return exempt, nil
}

func reportLifted(s *short.Session, current admin.Policy, lifted []policy.Protection, p policy.Protection) {
	switch {
	case !current.Supported:
		s.Reportf("Removed the protection of %s, if it had one.", nameProtection(p))
	case !p.IsPrefix && slices.Contains(current.Exempt, p.Name):
		s.Reportf("Topic %s is exempt from protection, until it is deleted or protected again.", p.Name)
		return
	case slices.Contains(current.Protections, p):
		s.Reportf("Removed the protection of %s.", nameProtection(p))
	default:
		s.Errorf("No protection was stored for %s; weir topic protections lists them.", nameProtection(p))
	}
	for _, other := range current.Protections {
		overlaps := other.CoversByPrefix(p.Name) || p.CoversByPrefix(other.Name)
		if overlaps && !slices.Contains(lifted, other) {
			s.Errorf("Note: the protection of %s remains.", nameProtection(other))
		}
	}
}
