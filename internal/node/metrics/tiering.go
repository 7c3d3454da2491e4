package metrics

import "context"

// TieredTopic is how a broker uses remote storage for a topic. Sizes are those of the partitions that it leads.
type TieredTopic struct {
	Topic string

	StoredBytes, StoredSegments   int64
	PendingBytes, PendingSegments int64
	ExpiredBytes, ExpiredSegments int64
	WaitSeconds                   int64

	Copies, CopiedBytes, CopyErrors    int64
	Fetches, FetchedBytes, FetchErrors int64
	Deletes, DeleteErrors              int64
}

const remotePrefix = "kafka_server_brokertopicmetrics_remote"

var tieredColumns = []column[TieredTopic]{
	{remotePrefix + "logsizebytes", "Bytes in remote storage, before its compression.", func(t *TieredTopic) int64 { return t.StoredBytes }},
	{remotePrefix + "logmetadatacount", "Segments in remote storage.", func(t *TieredTopic) int64 { return t.StoredSegments }},
	{remotePrefix + "copylagbytes", "Bytes of closed segments that are not uploaded.", func(t *TieredTopic) int64 { return t.PendingBytes }},
	{remotePrefix + "copylagsegments", "Closed segments that are not uploaded.", func(t *TieredTopic) int64 { return t.PendingSegments }},
	{remotePrefix + "deletelagbytes", "Bytes of remote segments that wait for their deletion.", func(t *TieredTopic) int64 { return t.ExpiredBytes }},
	{remotePrefix + "deletelagsegments", "Remote segments that wait for their deletion.", func(t *TieredTopic) int64 { return t.ExpiredSegments }},
	{"weir_remote_upload_wait_seconds", "How long the oldest segment that is due for its upload has waited.",
		func(t *TieredTopic) int64 { return t.WaitSeconds }},
	{remotePrefix + "copyrequests_total", "Uploads of segments.", func(t *TieredTopic) int64 { return t.Copies }},
	{remotePrefix + "copybytes_total", "Bytes of uploaded segments.", func(t *TieredTopic) int64 { return t.CopiedBytes }},
	{remotePrefix + "copyerrors_total", "Uploads that failed.", func(t *TieredTopic) int64 { return t.CopyErrors }},
	{remotePrefix + "fetchrequests_total", "Reads of remote records.", func(t *TieredTopic) int64 { return t.Fetches }},
	{remotePrefix + "fetchbytes_total", "Bytes of remote records that were read.", func(t *TieredTopic) int64 { return t.FetchedBytes }},
	{remotePrefix + "fetcherrors_total", "Reads of remote records that failed.", func(t *TieredTopic) int64 { return t.FetchErrors }},
	{remotePrefix + "deleterequests_total", "Deletions of remote segments.", func(t *TieredTopic) int64 { return t.Deletes }},
	{remotePrefix + "deleteerrors_total", "Deletions of remote segments that failed.", func(t *TieredTopic) int64 { return t.DeleteErrors }},
}

// RegisterTiering shows the tiered topics. It is called once; f, at every scrape, must not block.
func (r *Registry) RegisterTiering(f func() []TieredTopic) {
	r.streams = append(r.streams, func(_ context.Context, w *seriesWriter) {
		writeColumns(w, f(), func(l labelSet, t *TieredTopic) labelSet { return appendLabel(l, "topic", t.Topic) }, tieredColumns)
	})
}
