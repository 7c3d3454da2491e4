package controller

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/topicset"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// RegisterBroker handles BrokerRegistration: a new incarnation of a broker, or a repeated request of the registered one.
func (c *Core) RegisterBroker(s Step, req *kmsg.BrokerRegistrationRequest) Result {
	resp := kmsg.NewPtrBrokerRegistrationResponse()
	resp.Version = req.Version
	img := s.Image
	b := applicant(req, img.Features())
	if err := c.admit(s, req.ClusterID, b); err != nil {
		resp.ErrorCode = err.Code
		return Result{Response: resp, Err: err}
	}

	if err := admitToMirrors(img, b); err != nil {
		resp.ErrorCode = err.Code
		return Result{Response: resp, Err: err, Warnings: []string{err.Message}} // the response has no room for the cause
	}

	var recs []records.Versioned
	stored, known := img.Broker(b.ID)
	if known && stored.Incarnation == b.Incarnation {
		b.Epoch, b.Fenced, b.InControlledShutdown = stored.Epoch, stored.Fenced, stored.InControlledShutdown
		c.register(b.ID, b.Epoch, b.Fenced, s.NowMs)
	} else {
		b.Epoch, b.Fenced = s.NextOffset, true
		c.renew(b.ID, b.Epoch, s.NowMs, known && slices.ContainsFunc(b.Endpoints, func(e image.Endpoint) bool {
			old, ok := stored.Endpoint(e.Name)
			return ok && old.Host != e.Host
		}))
		c.soft.registeredMs[b.ID] = s.NowMs
		if !arrivesComplete(img, req) {
			recs = c.leaveAtRestart(img, b, stoppedCleanly(req, stored))
		}
	}
	recs = append(recs, c.keepDefaults(img, b.ID, b)...)
	resp.BrokerEpoch = b.Epoch
	return Result{Records: append(recs, b.Record(img.Features())), Response: resp, Atomic: true}
}

// applicant returns the registration that a request asks for, without epoch and status.
func applicant(req *kmsg.BrokerRegistrationRequest, f image.Features) *image.Broker {
	b := &image.Broker{ID: req.BrokerID, Incarnation: req.IncarnationID, Rack: req.Rack, MigratingZk: req.IsMigratingZkBroker}
	for _, l := range req.Listeners {
		b.Endpoints = append(b.Endpoints, image.Endpoint{Name: l.Name, Host: l.Host, Port: l.Port, Protocol: l.SecurityProtocol})
	}
	for _, r := range req.Features {
		b.Features = append(b.Features, image.FeatureRange{Name: r.Name, Min: r.MinSupportedVersion, Max: r.MaxSupportedVersion})
	}
	if f.Directories() {
		b.Dirs = directoryIDs(req.LogDirs)
	}
	return b
}

// stoppedCleanly reports whether the previous incarnation, nil if there is none, flushed its logs. Before v3 a broker cannot say.
func stoppedCleanly(req *kmsg.BrokerRegistrationRequest, previous *image.Broker) bool {
	return req.Version < 3 || previous != nil && req.PreviousBrokerEpoch == previous.Epoch
}

// leaveAtRestart returns the records that take a new incarnation of a broker out of every ISR. After an unclean stop
// it stays eligible only for the topics of which it has every acknowledged record on disk.
func (c *Core) leaveAtRestart(img *image.Image, b *image.Broker, isClean bool) []records.Versioned {
	flushed := b.FlushedTopics()
	var complete, lossy []image.PartitionID
	for _, id := range inISR(img, b.ID) {
		t, _ := img.TopicByID(id.Topic)
		if isClean || flushed.Has(t.Name) {
			complete = append(complete, id)
		} else {
			lossy = append(lossy, id)
		}
	}
	recs := c.changeAll(img, brokerLeft{id: b.ID}, complete)
	recs = append(recs, c.changeAll(img, brokerLeft{id: b.ID, lossy: true}, lossy)...)
	if isClean {
		return recs
	}
	return append(recs, c.revokeEligibility(img, b.ID, flushed)...)
}

// revokeEligibility returns the records that take a broker out of every ELR, except those of some topics.
func (c *Core) revokeEligibility(img *image.Image, id int32, except topicset.Set) []records.Versioned {
	eligible := matching(img.PartitionsOn(id), func(p *image.Partition) bool { return slices.Contains(p.ELR, id) })
	eligible = slices.DeleteFunc(eligible, func(partition image.PartitionID) bool {
		t, _ := img.TopicByID(partition.Topic)
		return except.Has(t.Name)
	})
	return c.changeAll(img, brokerLeft{id: id, lossy: true}, eligible)
}

// UnregisterBroker removes a broker's registration and session. Its replicas stay assigned to it.
// It also accepts a broker that a converted cluster still awaits.
func (c *Core) UnregisterBroker(s Step, req *kmsg.UnregisterBrokerRequest) Result {
	resp := kmsg.NewPtrUnregisterBrokerResponse()
	resp.Version = req.Version
	id := req.BrokerID
	b, registered := s.Image.Broker(id)
	if !registered && len(awaiting(s.Image, id)) == 0 {
		err := refuse(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", id)
		resp.ErrorCode, resp.ErrorMessage = err.Code, err.text()
		return Result{Response: resp, Err: err}
	}
	recs := c.changeAll(s.Image, brokerLeft{id: id}, inISR(s.Image, id))
	recs = append(recs, c.revokeEligibility(s.Image, id, topicset.Set{})...)
	if registered {
		recs = append(recs, c.keepDefaults(s.Image, id, nil)...)
		for _, f := range policy.PlanDeparture(s.Image, id) {
			recs = append(recs, protectionRecord(f.Key(), &f.Value))
		}
		recs = append(recs, records.Versioned{Record: &records.UnregisterBrokerRecord{BrokerID: id, BrokerEpoch: b.Epoch}})
	}
	recs = append(recs, forgetDrain(s.Image, id)...)
	running := registered && c.validSession(id, b.Epoch, s.NowMs)
	uncordoning, warnings := forgetCordon(s.Image, id, running)
	recs = append(recs, uncordoning...)
	recs = c.stopAwaiting(s.Image, id, recs)
	delete(c.soft.brokers, id)
	return Result{Records: recs, Response: resp, Warnings: warnings, Atomic: true}
}

// forgetCordon keeps a new broker from inheriting the cordon of an unregistered one with the same id. A broker that is
// still running registers again by itself, so its cordon stays.
func forgetCordon(img *image.Image, id int32, running bool) (recs []records.Versioned, warnings []string) {
	broker := image.Resource{Type: image.ResourceBroker, Name: strconv.Itoa(int(id))}
	if _, cordoned := img.Configs(broker.Type, broker.Name)[keyCordoned]; !cordoned {
		return nil, nil
	}
	if running {
		const format = "unregistered broker %d seems to be running, so its %s stays " +
			"and applies to any broker with its id"
		return nil, []string{fmt.Sprintf(format, id, keyCordoned)}
	}
	return []records.Versioned{image.ConfigRecord(broker, keyCordoned, nil)}, nil
}

// RegisterController handles ControllerRegistration (KIP-919).
func (c *Core) RegisterController(s Step, req *kmsg.ControllerRegistrationRequest) Result {
	resp := kmsg.NewPtrControllerRegistrationResponse()
	resp.Version = req.Version
	if !s.Image.Features().ControllerRegistrations() {
		err := refuse(kerr.UnsupportedVersion, "The current MetadataVersion is too old to support controller registrations.")
		resp.ErrorCode, resp.ErrorMessage = err.Code, err.text()
		return Result{Response: resp, Err: err}
	}
	reg := &image.Controller{ID: req.ControllerID, Incarnation: req.IncarnationID}
	for _, l := range req.Listeners {
		reg.Endpoints = append(reg.Endpoints, image.Endpoint{Name: l.Name, Host: l.Host, Port: l.Port, Protocol: l.SecurityProtocol})
	}
	for _, r := range req.Features {
		reg.Features = append(reg.Features, image.FeatureRange{Name: r.Name, Min: r.MinSupportedVersion, Max: r.MaxSupportedVersion})
	}
	return Result{Records: []records.Versioned{reg.Record()}, Response: resp, Atomic: true}
}

// UnregisterController removes a controller's registration (KIP-1312). It stays a voter, and registers again if it is running.
func (c *Core) UnregisterController(s Step, req *kmsg.UnregisterControllerRequest) Result {
	resp := kmsg.NewPtrUnregisterControllerResponse()
	resp.Version = req.Version
	var err *Error
	switch _, registered := s.Image.Controller(req.ControllerID); {
	case req.ControllerID == c.o.NodeID:
		err = refuse(kerr.InvalidRequest, "Controller cannot unregister itself while it is active.")
	case !s.Image.Features().ControllerUnregistrations():
		err = refuse(kerr.UnsupportedVersion, "The current MetadataVersion is too old to support controller unregistration.")
	case !registered:
		err = refuse(kerr.ControllerIDNotRegistered, "Controller ID %d is not currently registered.", req.ControllerID)
	default:
		resp.ErrorMessage = new("")
		record := &records.UnregisterControllerRecord{ControllerID: req.ControllerID}
		return Result{Records: []records.Versioned{{Record: record}}, Response: resp, Atomic: true}
	}
	resp.ErrorCode, resp.ErrorMessage = err.Code, err.text()
	return Result{Response: resp, Err: err}
}

// checkEpoch sees to it that a broker speaks with its registered epoch.
func checkEpoch(img *image.Image, broker int32, epoch int64) *Error {
	b, ok := img.Broker(broker)
	if !ok {
		return refuse(kerr.StaleBrokerEpoch, "No broker registration found for broker id %d", broker)
	}
	if b.Epoch != epoch {
		return refuse(kerr.StaleBrokerEpoch, "Expected broker epoch %d, but got broker epoch %d", b.Epoch, epoch)
	}
	return nil
}
