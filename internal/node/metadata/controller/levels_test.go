package controller

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

func activeAt(level int16) *env {
	e := newEnv(level, false)
	e.o.Supported[0].Max = image.MetadataLatest
	e.core = New(e.o)
	e.apply(e.core.Activate(e.step()))
	return e
}

func (e *env) setMetadataVersion(level int16, d direction) int16 {
	res := e.core.UpdateFeatures(e.step(), &kmsg.UpdateFeaturesRequest{Version: 2, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: image.FeatureMetadata, MaxVersionLevel: level, UpgradeType: int8(d)},
	}})
	e.apply(res)
	return res.Response.(*kmsg.UpdateFeaturesResponse).ErrorCode
}

func (e *env) registerController(id int32, newest int16) {
	e.apply(e.core.RegisterController(e.step(), &kmsg.ControllerRegistrationRequest{ControllerID: id,
		Features: []kmsg.ControllerRegistrationRequestFeature{{Name: image.FeatureMetadata, MinSupportedVersion: 7, MaxSupportedVersion: newest}}}))
}

// The results are those of Apache Kafka 4.4.0.
func TestLevelsOfKafka44(t *testing.T) {
	e := activeAt(30)
	e.registerController(2, 30)
	if e.setMetadataVersion(31, up) == 0 {
		t.Fatal("upgraded beyond a registered controller's range")
	}
	e.registerController(2, 33)
	for _, c := range []struct {
		level int16
		d     direction
		ok    bool
	}{{31, up, true}, {30, downSafely, true}, {32, up, true}, {31, downSafely, false}, {33, up, true}, {32, downUnsafely, false}, {34, up, false}} {
		if code := e.setMetadataVersion(c.level, c.d); (code == 0) != c.ok {
			t.Errorf("%+v: code %d", c, code)
		}
	}
}

func TestUnregisterController(t *testing.T) {
	e := activeAt(32)
	e.registerController(2, 33)
	expect := func(id int32, want error) {
		t.Helper()
		res := e.core.UnregisterController(e.step(), &kmsg.UnregisterControllerRequest{ControllerID: id})
		e.apply(res)
		if code := res.Response.(*kmsg.UnregisterControllerResponse).ErrorCode; !errors.Is(kerr.ErrorForCode(code), want) {
			t.Errorf("controller %d: code %d, want %v", id, code, want)
		}
	}
	expect(1, kerr.InvalidRequest)
	expect(2, kerr.UnsupportedVersion)
	e.setMetadataVersion(33, up)
	expect(1, kerr.InvalidRequest)
	expect(2, nil)
	expect(2, kerr.ControllerIDNotRegistered)
	for v := range e.img.Records {
		switch v.Record.(type) {
		case *records.RegisterControllerRecord, *records.UnregisterControllerRecord:
			t.Errorf("a snapshot has %T", v.Record)
		}
	}
}

func TestCIDRHostsNeedTheirLevel(t *testing.T) {
	e := activeAt(31)
	creation := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:a", Host: "10.0.0.0/8",
		Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}
	stored := ACLEntry(creation) // by an older release
	stored.ID = uuid.UUID{1}
	e.apply(Result{Records: []records.Versioned{image.ACLRecord(stored)}})
	expect := func(decision acl.Decision, results map[string]error) {
		t.Helper()
		who := acl.Subject{Principal: principal.User("a"), Host: netip.MustParseAddr("10.1.2.3")}
		if got := (acl.Policy{}).Decide(e.img.ACLs(), who, creation.Operation, creation.ResourceType, "t"); got != decision {
			t.Errorf("%v, want %v", got, decision)
		}
		for host, want := range results {
			creation.Host = host
			res := e.core.CreateACLs(e.step(), &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{creation}})
			if code := res.Response.(*kmsg.CreateACLsResponse).Results[0].ErrorCode; !errors.Is(kerr.ErrorForCode(code), want) {
				t.Errorf("host %q: code %d, want %v", host, code, want)
			}
		}
	}
	expect(acl.DeniedNoMatch, map[string]error{"11.0.0.0/8": kerr.UnsupportedVersion, "": nil})
	e.setMetadataVersion(32, up)
	expect(acl.Allowed, map[string]error{"11.0.0.0/8": nil, "11.0.0.0/33": kerr.InvalidRequest, "": kerr.InvalidRequest})
}

func TestDefaultBootstrapWarnsOnlyWhenUsed(t *testing.T) {
	e := newEnv(30, false)
	e.o.BootstrapLost = true
	for _, want := range []int{1, 0} {
		res := New(e.o).Activate(e.step())
		if e.apply(res); len(res.Warnings) != want {
			t.Errorf("warnings %q, want %d", res.Warnings, want)
		}
	}
}
