package metrics

import (
	"math"
	"runtime"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/procfs"
)

const (
	networkIdle = "kafka_network_socketserver_networkprocessoravgidle_percent"
	handlerIdle = "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"
	diskRead    = "kafka_server_kafkaserver_linux_disk_read_bytes"
	diskWritten = "kafka_server_kafkaserver_linux_disk_write_bytes"
)

var processTable = [...]desc{
	{handlerIdle, "Share, from 0 to 1, of GOMAXPROCS cores that the process did not use; recent.", noLabels},
	{networkIdle, "Equals the idle share of request handlers: both run on the same threads.", noLabels},
	{diskRead, "Bytes that the process read from storage; only where /proc/self/io exists.", noLabels},
	{diskWritten, "Bytes that the process wrote to storage; only where /proc/self/io exists.", noLabels},
}

// RegisterProcess exports the use of CPU and disks under Kafka's names.
func (r *Registry) RegisterProcess() {
	recent := newWindow(r.now(), cpuSeconds())
	r.show(processTable[:], func(e emitter) {
		first, last, length := recent.advance(r.now(), cpuSeconds)
		idle := max(0, 1-(last-first)/length.Seconds()/float64(runtime.GOMAXPROCS(0)))
		e.float(handlerIdle, idle)
		e.float(networkIdle, idle)
		if io, err := diskUse(); err == nil {
			e.gauge(diskRead, int64(io.ReadBytes))
			e.gauge(diskWritten, int64(io.WriteBytes))
		}
	})
}

func cpuSeconds() float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return math.NaN()
	}
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
}

func diskUse() (procfs.ProcIO, error) {
	self, err := procfs.Self()
	if err != nil {
		return procfs.ProcIO{}, err
	}
	return self.IO()
}

func (e emitter) float(name string, v float64, labels ...string) {
	e.ch <- prometheus.MustNewConstMetric(e.descs[name], prometheus.GaugeValue, v, labels...)
}
