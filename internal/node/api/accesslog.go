package api

import (
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/accesslog"
)

// recordWrite notes in the access log that the client has appended records to a topic.
func (c *Call) recordWrite(t *image.Topic) {
	use := accesslog.Use{Topic: t.ID, Write: true}
	if c.accessLog.NeedsLine(&c.Conn.Uses, use) {
		c.accessLog.RecordUse(&c.Conn.Uses, use, c.describeClient(), t.Name, "")
	}
}

// recordReads notes the topics of which a consumer gets records. In a session, the request need not name them.
func (f *consumerFetch) recordReads() {
	c := f.call
	if !c.accessLog.Enabled() || f.size == 0 {
		return
	}
	for _, p := range f.order {
		use := accesslog.Use{Topic: p.topicID}
		if c.accessLog.NeedsLine(&c.Conn.Uses, use) && p.row.Size() > 0 {
			c.accessLog.RecordUse(&c.Conn.Uses, use, c.describeClient(), p.topic, "")
		}
	}
}

// recordReads notes the topics of which a member of a share group gets records.
func (x *shareExchange) recordReads(group string) {
	c := x.c
	for _, row := range x.rows {
		use := accesslog.Use{Topic: row.id.Topic}
		if row.fetched == nil || len(row.fetched.Regions) == 0 || !c.accessLog.NeedsLine(&c.Conn.Uses, use) {
			continue
		}
		name := use.Topic.String() // in case the topic has just been deleted
		if t, ok := x.h.Images.Image().TopicByID(use.Topic); ok {
			name = t.Name
		}
		c.accessLog.RecordUse(&c.Conn.Uses, use, c.describeClient(), name, group)
	}
}

func (c *Call) describeClient() accesslog.Client {
	from := c.sender()
	return accesslog.Client{Principal: from.Principal, ID: from.ID, Host: from.Host, Port: from.Port}
}
