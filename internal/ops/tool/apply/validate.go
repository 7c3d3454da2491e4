package apply

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// validate returns what the cluster would refuse. A dry run needs no right to make the changes.
func validate(ctx context.Context, s *short.Session, plan *manifest.Plan) (refusals []error, _ error) {
	refusals, err := createTopics(ctx, s.Client, plan.Create, true)
	if err != nil {
		return nil, err
	}
	results, err := admin.CallEach(listChecks(ctx, s.Client, plan), func(check func() error) (refusal, _ error) {
		err := check()
		if errors.As(err, new(*client.Error)) {
			return err, nil
		}
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	refusals = append(refusals, slices.DeleteFunc(results, func(err error) bool { return err == nil })...)
	if s.DryRun && slices.ContainsFunc(refusals, client.IsUnauthorized) {
		s.Hint("this client may not make all of these changes, so the cluster has not checked them all")
		refusals = slices.DeleteFunc(refusals, client.IsUnauthorized)
	}
	return refusals, nil
}

func listChecks(ctx context.Context, c *client.Client, plan *manifest.Plan) (checks []func() error) {
	for i, t := range slices.Concat(plan.Configure, plan.ConfigureUnlocked) {
		isStillProtected := i >= len(plan.Configure)
		checks = append(checks, func() error {
			err := c.CheckAlter(ctx, client.TopicResource(t.Name), listEdits(t)...)
			if isStillProtected && errors.Is(err, kerr.PolicyViolation) {
				return nil
			}
			return locateError(t, err)
		})
	}
	for _, g := range plan.Grow {
		checks = append(checks, func() error {
			return locateError(g.Topic, admin.AddPartitions(ctx, c, g.Name, g.Partitions, true))
		})
	}
	for _, q := range plan.Quotas {
		checks = append(checks, func() error { return setQuota(ctx, c, q, true) })
	}
	needsAlter := func(c manifest.Change) bool {
		return !slices.Contains([]string{"topic", "quota", manifest.KindSubject, manifest.KindRegistry}, c.Kind)
	}
	if slices.ContainsFunc(plan.Changes, needsAlter) {
		checks = append(checks, func() error { return checkClusterRight(ctx, c) })
	}
	return checks
}

// checkClusterRight stands in for the requests that have no validate-only form.
func checkClusterRight(ctx context.Context, c *client.Client) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := client.Send[*kmsg.DescribeClusterResponse](ctx, c, "describeCluster", req)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion): // an old cluster cannot tell in advance
		return nil
	case err != nil:
		return err
	case resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0:
		const text = "changing users, ACLs or protections needs ALTER on the cluster"
		return &client.Error{Code: kerr.ClusterAuthorizationFailed.Code, Text: text}
	}
	return nil
}

// locateError adds the line of the setting that an error names, or else the topic's.
func locateError(t manifest.Topic, err error) error {
	if err == nil {
		return nil
	}
	at := t.At
	for word := range strings.FieldsSeq(err.Error()) {
		if setting, isKey := t.Config[strings.Trim(word, `.,:;'"`)]; isKey {
			at = setting.At
			break
		}
	}
	return cli.Wrap(at.Sprintf("topic %s: ", t.Name), err)
}
