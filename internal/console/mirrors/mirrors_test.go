package mirrors

import (
	"testing"

	"weir/internal/admin"
	"weir/internal/console/pagetest"
	"weir/internal/console/topics"
	"weir/internal/console/web"
	"weir/internal/metadata/mirror"
	"weir/weirtest"
)

func TestPagesShowAMirrorAndAConflict(t *testing.T) {
	source := weirtest.Start(t, weirtest.Topic("orders", 2), weirtest.Topic("both", 1))
	c := pagetest.New(t, weirtest.Start(t, weirtest.Topic("both", 1)).Bootstrap(), func(r *web.Router) { Register(r); topics.Register(r) })
	c.Await(linksPath, "No links")

	link, reader := mirror.Link{Name: "dr", Counter: 1, Topics: ".*"}, admin.MirrorReader(c.Client, 0)
	_, err := reader.Read(t.Context())
	if err == nil {
		link.Source, err = mirror.NewSource([]string{source.Bootstrap()}, nil)
	}
	if err == nil {
		err = reader.Write(t.Context(), link.Edits())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Await(linksPath, "of 2 partitions")
	c.Await(linksPath, "exist here already are not mirrored: both")
	c.Await(web.TopicURL("orders")+"&refresh=1", "This topic is a mirror")
}
