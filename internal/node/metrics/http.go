package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/node/network/gate"
)

// Check says whether a node is well: nil, or what is wrong. It is called from any goroutine and must not block.
type Check func() error

// Server answers /metrics, /livez and /readyz on a listener of its own. It is made, and its address bound, by Serve.
type Server struct {
	ln     net.Listener
	http   http.Server
	served chan error
}

// Routes is what a Server serves besides /metrics.
type Routes struct {
	Live   Check // fails when the process should be restarted
	Ready  Check // fails when it should get no traffic (still recovering, fenced, stopping)
	InSync Check // fails while a rolling restart should not go on to the next node
	Pprof  bool  // serve /debug/pprof/
	Guard  Guard // nil: anybody may read everything, without TLS

	Limits         *limit.Set // may be nil
	MaxConnections int        // 0: 256
}

const (
	maxConnections = 256
	maxScrapes     = 4
	writeTimeout   = time.Minute
)

// Serve binds addr (host:port) and serves until Shutdown.
func Serve(addr string, r *Registry, routes Routes) (*Server, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("metrics listener: %w", err)
	}
	ln = gate.New(ln, routes.Limits.Register(limit.Spec{
		Name: "metrics_connections", Max: int64(cmp.Or(routes.MaxConnections, maxConnections)), Setting: "ulimit -n",
		Effect: "idle connections to the metrics port are closed",
	}))
	if routes.Guard != nil {
		ln = dualListener{ln, routes.Guard.TLS}
	}
	scrapes := routes.Limits.Register(limit.Spec{Name: "metrics_scrapes", Max: maxScrapes, Effect: "scrapes wait for each other"})
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", guardNames(routes.Guard, takeTurns(scrapes, r.Handler())))
	mux.HandleFunc("GET /livez", health(routes.Live))
	mux.HandleFunc("GET /readyz", health(routes.Ready))
	mux.HandleFunc("GET /insyncz", health(routes.InSync))
	if routes.Pprof {
		// Not pprof.Cmdline: an --override on the command line can hold a password.
		mux.Handle("GET /debug/pprof/", guardAll(routes.Guard, pprof.Index))
		mux.Handle("GET /debug/pprof/profile", guardAll(routes.Guard, pprof.Profile))
		mux.Handle("GET /debug/pprof/trace", guardAll(routes.Guard, pprof.Trace))
	}
	s := &Server{ln: ln, served: make(chan error, 1), http: http.Server{
		DisableGeneralOptionsHandler: true, // it would read a body
		Handler:                      refuseBodies(mux),
		ConnContext:                  newConnContext,
		ReadHeaderTimeout:            10 * time.Second,
		WriteTimeout:                 writeTimeout,
		IdleTimeout:                  time.Minute,
		MaxHeaderBytes:               16 << 10,
	}}
	go func() { s.served <- s.http.Serve(ln) }()
	return s, nil
}

// refuseBodies ends a request that announces a body, which no route reads and net/http would wait for without a deadline.
func refuseBodies(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 {
			next.ServeHTTP(w, r)
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // fails only if the connection is closed already
		w.Header().Set("Connection", "close")
		http.Error(w, "This port accepts no request body.", http.StatusBadRequest)
	})
}

// takeTurns bounds the requests that run at a time.
func takeTurns(turns *limit.Limit, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client, _, _ := net.SplitHostPort(r.RemoteAddr) // a TCP address always has a port
		ctx, cancel := context.WithTimeout(r.Context(), writeTimeout/2)
		defer cancel()
		if turns.Acquire(ctx, client, 1) != nil {
			http.Error(w, "Too many scrapes are running.", http.StatusServiceUnavailable)
			return
		}
		defer turns.Release(client, 1)
		defer gate.HoldRequest(r)()
		next.ServeHTTP(w, r)
	})
}

// Addr is where the server listens.
func (s *Server) Addr() net.Addr { return s.ln.Addr() }

// Shutdown stops accepting and waits for running scrapes until ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	if served := <-s.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

func health(check Check) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if err := check(); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			// The prober may have gone; there is nobody else to tell.
			_, _ = fmt.Fprintln(w, err)
			return
		}
		_, _ = io.WriteString(w, "ok\n")
	}
}
