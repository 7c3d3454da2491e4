// Package registryport is the HTTP listener of the schema registry. It takes its TLS settings and logins from one of the broker's
// listeners, decides requests by the ACLs of topics, and bounds what clients can make it hold.
package registryport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/broker/httplogin"
	"weir/internal/node/network"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/network/gate"
)

const (
	maxConnections = 4096
	maxHeaderBytes = 32 << 10
	headerTimeout  = 10 * time.Second
	readTimeout    = 30 * time.Second
	writeTimeout   = time.Minute
	idleTimeout    = 2 * time.Minute
	closeTimeout   = 2 * time.Second
)

// Listeners are the broker's listeners for clients; see secure.Security.
type Listeners interface {
	ClientListeners() []network.Listener
	SecurityOf(listener string) (network.Security, bool)
	PeerTLS(listener string) (func() *tls.Config, error)
}

// Options configures a Port.
type Options struct {
	Address   config.HostPort
	Choice    httplogin.Choice
	Listeners Listeners
	Server    string // see Port.Server
	// Hosts returns the names that the brokers advertise for a listener.
	Hosts      func(listener string) []string
	Authorizer Authorizer // nil allows everything
	Handler    func(http.ResponseWriter, *http.Request, registry.Access) (isChange bool)
	Changes    *adminlog.Log
	AccessLog  *accesslog.Log // may be nil
	Logger     *slog.Logger

	Limits         *limit.Set // may be nil
	MaxConnections int        // 0: 4,096
}

// Port is a bound socket and its HTTP server.
type Port struct {
	o        Options
	socket   net.Listener
	listener atomic.Pointer[string] // whose security applies
	server   http.Server
	served   chan error // nil before Serve
	peers    http.Transport
	logins   *httplogin.Logins
	bodies   *limit.Limit

	requests, refused, failed atomic.Int64
}

// BindError is a failure to open the registry's socket.
type BindError struct{ Err error }

func (e *BindError) Error() string { return config.KeyRegistryListener + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *BindError) Unwrap() error { return e.Err }

// Bind opens the socket. It accepts no connection before Serve.
func Bind(o Options) (*Port, error) {
	chosen, err := Choose(o.Choice, o.Listeners.ClientListeners())
	if err != nil {
		return nil, err
	}
	socket, err := net.Listen("tcp", o.Address.String())
	if err != nil {
		return nil, &BindError{Err: err}
	}
	p := &Port{o: o, logins: httplogin.New("schema registry", "registry_logins", o.Limits, o.Logger)}
	p.listener.Store(&chosen.Name)
	p.socket = gate.New(socket, o.Limits.Register(limit.Spec{
		Name: "registry_connections", Max: int64(cmp.Or(o.MaxConnections, maxConnections)), Setting: "ulimit -n",
		Effect: "idle connections to the schema registry are closed",
	}))
	p.bodies = o.Limits.Register(limit.Spec{Name: "registry_request_bytes", Max: bodyBudgetBytes, Effect: "requests to the schema registry wait"})
	p.server = http.Server{
		Handler: http.HandlerFunc(p.handle), ConnContext: newConnContext,
		DisableGeneralOptionsHandler: true, MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug), // any client can fail a handshake
	}
	p.peers = http.Transport{
		DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, DialTLSContext: p.dialTLS, IdleConnTimeout: idleTimeout / 2,
		MaxConnsPerHost: network.RegistryForwards, MaxIdleConnsPerHost: network.RegistryForwards, MaxIdleConns: network.RegistryForwards,
	}
	return p, nil
}

// Serve starts accepting. It chooses the listener again, because the stored configuration may have secured one since Bind.
func (p *Port) Serve() error {
	chosen, err := Choose(p.o.Choice, p.o.Listeners.ClientListeners())
	if err != nil {
		return err
	}
	p.listener.Store(&chosen.Name)
	p.o.Logger.Info("serving the schema registry", "url", p.URL(), "listener", chosen.Name, "protocol", chosen.Security.Protocol().String())
	switch {
	case p.socket.Addr().(*net.TCPAddr).IP.IsLoopback():
	case !chosen.Security.RequiresLogin():
		p.o.Logger.Warn("the schema registry accepts connections from other machines without authentication", "listener", chosen.Name)
	case chosen.Security.TLS == nil:
		p.o.Logger.Warn("clients send passwords and tokens to the schema registry unencrypted, even with SCRAM; use SASL_SSL", "listener", chosen.Name)
	}
	p.served = make(chan error, 1)
	go func() { p.served <- p.server.Serve(encrypter{p.socket, p}) }()
	return nil
}

// security returns the settings in force, which a dynamic configuration can change.
func (p *Port) security() (network.Security, error) {
	s, open := p.o.Listeners.SecurityOf(*p.listener.Load())
	if !open {
		return s, registry.Errorf(http.StatusServiceUnavailable, "The listener whose logins the registry uses was removed; restart the broker")
	}
	return s, nil
}

// URL returns the configured host with the bound port.
func (p *Port) URL() string {
	return p.scheme() + "://" + net.JoinHostPort(p.o.Address.Host, strconv.Itoa(p.socket.Addr().(*net.TCPAddr).Port))
}

// Server returns the header with which the port responds to OPTIONS /. That needs no login.
func (p *Port) Server() string { return p.o.Server }

func (p *Port) scheme() string {
	if s, err := p.security(); err == nil && s.TLS == nil {
		return "http"
	}
	return "https"
}

// Close gives running requests a moment, unless ctx has ended, and then cuts all connections.
func (p *Port) Close(ctx context.Context) error {
	if p.served == nil {
		return p.socket.Close()
	}
	defer p.peers.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	err := p.server.Shutdown(ctx)
	if ctx.Err() != nil {
		err = p.server.Close()
	}
	if served := <-p.served; !errors.Is(served, http.ErrServerClosed) {
		return errors.Join(err, served)
	}
	return err
}

// encrypter gives each connection the current certificates.
type encrypter struct {
	net.Listener
	port *Port
}

func (e encrypter) Accept() (net.Conn, error) {
	conn, err := e.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if s, err := e.port.security(); err == nil && s.TLS != nil {
		return tls.Server(conn, s.TLS()), nil
	}
	return conn, nil
}
